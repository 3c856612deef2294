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

/* The scheme of a bucket, which its id tells. */
QUOIT_API enum quoit_scheme quoit_bucket_scheme(uint32_t id);

struct quoit_bytes {
    const void *data;
    size_t len;
};

struct quoit_names {
    const char *const *names;
    size_t n;
};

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

/* An interval of a bucket: one of its partitions, or closed. The bounds of a RANGE bucket are keys.
 * Those of the others are a first part (none in a HASH bucket), a zero byte and up to three bytes
 * of a hash; or a first part and the byte 1, which lies behind all keys of that part. Later
 * versions add fields at the end, so lists hold pointers to intervals. */
struct quoit_interval {
    uint32_t bucket;
    struct quoit_bytes low, high; /* `high` is outside; empty: the start, the end of the bucket */
    bool is_closed;               /* it has no partition: it reads as empty, and takes no put */
    bool is_opening;              /* it takes no write until all members have heard of it */
    uint32_t partition;
    struct quoit_names nodes; /* that serve it, the primary first; in a map only */
    /* The rest is empty in a map without details, and so are the names of the nodes. */
    struct quoit_names targets; /* nodes that a job has yet to give it to; in a map only */
    const char *bucket_name;
    const char *tag;     /* that it is pinned to; "": none */
    uint32_t n_replicas; /* wanted */
    bool is_counted;     /* the next two fields are set */
    uint64_t n_records, n_bytes;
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
    /* PIN, OPEN, DROP name keys of a bucket: by a prefix, by `start` and the excluded `end`, or by
     * the number of a partition. With none of these they mean all its keys. In a LIST bucket the
     * three are whole first parts. */
    uint32_t bucket;
    struct quoit_bytes prefix, start, end;
    uint32_t partition;
    const char *tag;     /* PIN, OPEN; "any": no pin; NULL: PIN keeps it, OPEN sets none */
    uint32_t n_replicas; /* PIN: may only rise; 0: as it is. OPEN: 0: as the shared ring has */
    uint32_t n_parts;    /* OPEN of one first part, or in a HASH bucket: partitions; 0: one */
};

/* Like quoit_plan, for changes of all kinds. */
QUOIT_API int quoit_plan_edits_async(struct quoit *q, const struct quoit_edit *edits,
                                     size_t n_edits, uint64_t commit_epoch,
                                     const struct quoit_options *options, quoit_callback callback,
                                     void *ctx);
QUOIT_API int quoit_plan_edits(struct quoit *q, const struct quoit_edit *edits, size_t n_edits,
                               uint64_t commit_epoch, const struct quoit_options *options,
                               struct quoit_result *ret);
