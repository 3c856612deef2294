/* Part of quoit.h: buckets with partitions of their own, tags and pins. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- partitions of a bucket ----------------------------------------------------------------- */

/* How a bucket is cut into partitions. All but the first need level 5 of the cluster. */
enum quoit_scheme {
    QUOIT_SCHEME_SHARED = 0, /* by the hash of the key, on the ring that such buckets share */
    QUOIT_SCHEME_RANGE = 1,  /* by the key */
    QUOIT_SCHEME_LIST = 2,   /* by the key's first part, up to its first ':' */
    QUOIT_SCHEME_HASH = 3    /* by the hash of the key, into partitions of its own */
};

/* The scheme of a bucket, which its id tells. A time bucket is a LIST whose policy has `every`. */
QUOIT_API enum quoit_scheme quoit_bucket_scheme(uint32_t id);

struct quoit_bytes {
    const void *data;
    size_t len;
};

struct quoit_names {
    const char *const *names;
    size_t n;
};

/* The time that a first part of a time bucket names, in UTC. */
enum quoit_period {
    QUOIT_PERIOD_NONE = 0,
    QUOIT_PERIOD_HOUR = 1,  /* 2026-12-29T13 */
    QUOIT_PERIOD_DAY = 2,   /* 2026-12-29 */
    QUOIT_PERIOD_MONTH = 3, /* 2026-12 */
    QUOIT_PERIOD_YEAR = 4   /* 2026 */
};

#define QUOIT_PERIOD_NAME_BYTES 14u /* the longest name, with its zero byte */

/* Writes the name of the period that contains `ms`, in milliseconds since 1970. In a time bucket,
 * that name and a ':' start the key. Returns 0, or -QUOIT_ERR_BAD_REQUEST if `every` is no period,
 * or the time is after the year 9899. Since 0.4.0. */
QUOIT_API int quoit_period_name(enum quoit_period every, uint64_t ms,
                                char ret[QUOIT_PERIOD_NAME_BYTES]);

/* Archived periods (fences.h), from `first` to below `end`, counted from 1970. Since 0.4.0. */
struct quoit_archive_mark {
    uint32_t first, end;
    uint64_t id; /* the archiver's name for the copy. Neighbours with one id are joined */
};

/* What the cluster's steward does by itself with the partitions of a bucket. A policy that the
 * library tells has the defaults filled in, and "" for no tag. */
struct quoit_policy {
    size_t size;          /* sizeof(struct quoit_policy), set by the program */
    bool is_manual;       /* it does nothing at all */
    uint64_t split_bytes; /* a larger partition is split; 0: 512 MiB */
    uint32_t split_rate;  /* so is one with more requests a second; 0: 5000 */
    /* The rest is for a time bucket. */
    enum quoit_period every; /* never changes */
    uint32_t n_ahead;        /* periods that are open beyond the present one; 0: 2, of hours 24 */
    uint64_t keep_ms;        /* a period is dropped this long after its end; 0: never */
    const char *cold;        /* it is pinned to this tag cold_after_ms after its end; NULL: never */
    uint64_t cold_after_ms;
    /* Of a new period, as in struct quoit_layout, which goes first if it has them. */
    uint32_t n_parts, n_replicas;
    const char *tag;
    /* Since 0.4.0: the periods that a write may open, because no operator has dropped them. Pairs
     * of a first period and the one after the last, counted from 1970; a last range may have no
     * end. Only a new bucket takes them. None: all periods, or with `intervals` no past one. */
    const uint32_t *on_demand;
    size_t n_on_demand;
    const char *lead; /* of a new period, as in struct quoit_layout. Since 0.4.0 */
    /* Since 0.4.0: ascending. Only a new bucket takes them. */
    const struct quoit_archive_mark *archived;
    size_t n_archived;
};

struct quoit_interval;

/* The partitions of a new bucket. */
struct quoit_layout {
    size_t size; /* sizeof(struct quoit_layout), set by the program */
    enum quoit_scheme scheme;
    const struct quoit_bytes *at; /* RANGE: keys, LIST: first parts, at which partitions begin */
    size_t n_at;
    const struct quoit_bytes *listed; /* LIST: first parts that get partitions of their own */
    size_t n_listed;
    bool is_only_listed; /* LIST: the keys of other first parts are closed */
    uint32_t n_parts;    /* partitions of a HASH bucket, or of each listed part; 0: one */
    uint32_t n_replicas; /* 0: as many as the shared ring has */
    const char *tag;     /* only nodes with this tag hold the partitions; NULL: any node */
    const struct quoit_policy *policy; /* NULL: the defaults */
    /* The whole map, in the place of all above but scheme and policy: ascending intervals as
     * quoit_map tells them with details. Only low, is_closed, tag, lead, n_replicas and is_auto are
     * read. A time bucket then has just these periods, until the steward opens more. */
    const struct quoit_interval *const *intervals;
    size_t n_intervals;
    /* Since 0.4.0, with level 6: primaries are preferably on nodes with this tag, or in this
     * region. "auto": the steward chooses; NULL: on any node. `intervals` have their own. */
    const char *lead;
};

/* Like quoit_buckets with QUOIT_BUCKET_CREATE, for a bucket of any scheme. -QUOIT_ERR_REFUSED also
 * means that the layout is wrong, or too few nodes have the tag; the text says what to do. */
QUOIT_API int quoit_bucket_create_async(struct quoit *q, const struct quoit_bucket *bucket,
                                        const struct quoit_layout *layout,
                                        struct quoit_buckets *told,
                                        const struct quoit_options *options,
                                        quoit_callback callback, void *ctx);
QUOIT_API int quoit_bucket_create(struct quoit *q, const struct quoit_bucket *bucket,
                                  const struct quoit_layout *layout, struct quoit_buckets *told,
                                  const struct quoit_options *options, struct quoit_result *ret);

/* The fields of struct quoit_policy, as bits. */
enum quoit_policy_field {
    QUOIT_POLICY_IS_MANUAL = 1,
    QUOIT_POLICY_SPLIT_BYTES = 2,
    QUOIT_POLICY_SPLIT_RATE = 4,
    QUOIT_POLICY_PARTS = 8,
    QUOIT_POLICY_AHEAD = 16,
    QUOIT_POLICY_KEEP = 32,
    QUOIT_POLICY_COLD = 64,
    QUOIT_POLICY_COLD_AFTER = 128,
    QUOIT_POLICY_TAG = 256,
    QUOIT_POLICY_REPLICAS = 512,
    QUOIT_POLICY_LEAD = 1024 /* since 0.4.0 */
};

/* Like quoit_buckets with QUOIT_BUCKET_SET, but leaves the time to live, and sets those fields of
 * the bucket's policy whose bits are in `fields`. */
QUOIT_API int quoit_bucket_set_policy_async(struct quoit *q, const struct quoit_bucket *bucket,
                                            const struct quoit_policy *policy, uint32_t fields,
                                            struct quoit_buckets *told,
                                            const struct quoit_options *options,
                                            quoit_callback callback, void *ctx);
QUOIT_API int quoit_bucket_set_policy(struct quoit *q, const struct quoit_bucket *bucket,
                                      const struct quoit_policy *policy, uint32_t fields,
                                      struct quoit_buckets *told,
                                      const struct quoit_options *options,
                                      struct quoit_result *ret);

/* Why a partition that is too large or too busy cannot be split. */
enum quoit_obstacle {
    QUOIT_OBSTACLE_NONE = 0,        /* or one of a newer version */
    QUOIT_OBSTACLE_LARGE_KEY = 1,   /* its records belong to one key */
    QUOIT_OBSTACLE_HOT_KEY = 2,     /* most requests are for one key */
    QUOIT_OBSTACLE_GROWING_END = 3, /* most requests are for the newest keys, at one end */
    QUOIT_OBSTACLE_NO_ROOM = 4      /* the cluster may have no more partitions or bounds */
};

/* An interval of a bucket: one of its partitions, or closed. The bounds of a RANGE bucket are keys.
 * Those of the others are a first part (none in a HASH bucket), a zero byte and up to three bytes
 * of a hash; or a first part and the byte 1, which lies behind all keys of that part. Later
 * versions add fields at the end, so lists hold pointers to intervals. */
struct quoit_interval {
    uint32_t bucket;
    struct quoit_bytes low, high; /* `high` is outside; empty: the start, the end of the bucket */
    bool is_closed;               /* it has no partition: it reads as empty, and takes no put */
    bool is_opening;              /* it takes no write until other nodes have confirmed it */
    uint32_t partition;
    struct quoit_names nodes; /* that serve it, the primary first; in a map only */
    /* The rest is empty in a map without details, and so are the names of the nodes. */
    struct quoit_names targets; /* nodes that a job has yet to give it to; in a map only */
    const char *bucket_name;
    const char *tag;     /* that it is pinned to; "": none */
    uint32_t n_replicas; /* wanted */
    bool is_counted;     /* the next three fields are set */
    uint64_t n_records, n_bytes;
    uint32_t requests_per_s; /* at its busiest node; in a map only */
    bool is_part;            /* in a plan: the counts are those of a wider partition */
    bool is_auto;            /* the steward has set `low`, and may remove it */
    enum quoit_obstacle obstacle;
    /* Since 0.4.0: n_replicas was given for this partition, or is that of the shared ring. An older
     * node sets neither. */
    bool has_own_replicas, has_shared_replicas;
    /* Since 0.4.0: n_bytes without the tombstones and expired records that were found, as a quota
     * counts them. An older node does not report it. */
    bool has_live_bytes;
    uint64_t live_bytes;
    const char *lead; /* as in struct quoit_layout; "": none. Since 0.4.0 */
};

/* Its lists are valid until the next quoit_map. */
struct quoit_map {
    size_t size;    /* sizeof(struct quoit_map), set by the program */
    uint64_t epoch; /* of the ring that has this map */
    const struct quoit_interval *const *intervals; /* ascending by bucket, then by `low` */
    size_t n_intervals;
    /* With details: members that have not answered, and members that may still have records of
     * partitions that have left them or were dropped. */
    struct quoit_names unheard, untidy;
    /* Since 0.5.0, with details: the tenants that are read-only because another cluster is their
     * primary (standby.h). Only bucket, prefix, state and primary are set. */
    const struct quoit_standby *const *standby_tenants;
    size_t n_standby_tenants;
};

/* Fetches the intervals of a bucket, or with 0 those of all. A bucket on the shared ring has none.
 * A user who is no monitor gets only what it may read. For `details` the node asks all members.
 * *told is written on success, before the callback runs, so it must stay valid until then. */
QUOIT_API int quoit_map_async(struct quoit *q, uint32_t bucket, bool details,
                              struct quoit_map *told, const struct quoit_options *options,
                              quoit_callback callback, void *ctx);
QUOIT_API int quoit_map(struct quoit *q, uint32_t bucket, bool details, struct quoit_map *told,
                        const struct quoit_options *options, struct quoit_result *ret);

/* A change of any kind. Its first fields are those of struct quoit_change. */
struct quoit_edit {
    size_t size; /* sizeof(struct quoit_edit), set by the program */
    enum quoit_change_kind kind;
    const char *node, *by;
    uint32_t weight;
    struct quoit_names tags; /* TAG, UNTAG; an UNTAG without them or is_only removes all */
    bool is_only; /* TAG: the node holds only what is pinned to its tags. UNTAG: no longer */
    /* PIN and those after it name keys of a bucket: by a prefix, by `start` and the excluded `end`,
     * or by the number of a partition. With none of these they mean all its keys. In a LIST bucket
     * the three are whole first parts. */
    uint32_t bucket;
    struct quoit_bytes prefix, start, end;
    uint32_t partition;
    const char *tag;     /* PIN, OPEN; "any": no pin; NULL: PIN keeps it, OPEN sets none */
    uint32_t n_replicas; /* PIN: may only rise; 0: as it is. OPEN: 0: as the shared ring has */
    uint32_t n_parts;    /* OPEN of one first part, or in a HASH bucket: partitions; 0: one */
    /* SPLIT cuts at both ends of the keys, as PIN and DROP do, and each of their partitions into
     * n_parts. Or it cuts at these, as in struct quoit_layout. */
    const struct quoit_bytes *at;
    size_t n_at;
    /* PIN, also without tag and n_replicas: the new tag of the bucket's global indexes, as in
     * struct quoit_index. NULL: they keep theirs. */
    const char *index_tag;
    /* The three kinds of balance take no field above but `kind`. */
    enum quoit_balance_by balance_by; /* BALANCE; AUTO_BALANCE, which NONE turns off */
    uint64_t budget_bytes;            /* AUTO_BALANCE: of an hour; 0: as it is */
    /* The commit of a BALANCE plans anew, by the figures of that moment. With has_shown it copies
     * at most a quarter more than the n_steps and n_bytes of the plan that was agreed to. */
    bool has_shown;
    uint32_t shown_steps;
    uint64_t shown_bytes;
    bool is_spare; /* ADD: the candidate becomes a spare. Needs level 6. Since 0.4.0 */
    /* REMOVE, REPLACE: go on even if the nodes with this flag held most replicas of some commit
     * records. Unfinished transactions may then be undone or half applied. Since 0.4.0. */
    bool accepts_loss;
    /* PIN, OPEN, LEAD: as in struct quoit_layout; "any": none; NULL: as it is. A PIN with nothing
     * else copies no data. Since 0.4.0. */
    const char *lead;
    bool is_now; /* DROP: erase at once, also keys that are in the trash. Since 0.4.0 */
};

/* Like quoit_plan, for changes of all kinds. */
QUOIT_API int quoit_plan_edits_async(struct quoit *q, const struct quoit_edit *edits,
                                     size_t n_edits, uint64_t commit_epoch,
                                     const struct quoit_options *options, quoit_callback callback,
                                     void *ctx);
QUOIT_API int quoit_plan_edits(struct quoit *q, const struct quoit_edit *edits, size_t n_edits,
                               uint64_t commit_epoch, const struct quoit_options *options,
                               struct quoit_result *ret);
