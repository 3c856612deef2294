/* Part of quoit.h: the status of the cluster. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- status of the cluster ------------------------------------------------------------------ */

enum quoit_verdict {
    QUOIT_HEALTHY = 1,    /* every partition has all its replicas, nothing is wrong */
    QUOIT_DEGRADED = 2,   /* something is wrong; everything can be read and written at quorum */
    QUOIT_UNAVAILABLE = 3 /* some partitions cannot be read or written at quorum */
};

enum quoit_state {
    QUOIT_UNHEARD = 0, /* not heard from since the answering node started */
    QUOIT_UP = 1,
    QUOIT_SUSPECT = 2, /* suspected to be down, for about a second; counts as up */
    QUOIT_DOWN = 3,
    QUOIT_STOPPED = 4 /* it announced its shutdown */
};

struct quoit_member {
    uint8_t id[16];
    const char *name, *zone;
    const char *client, *peer; /* "host:port" for clients, between nodes */
    const char *software;      /* "": not known */
    uint32_t weight;
    enum quoit_state state;
    uint64_t state_ms; /* time in this state */
    int64_t heard_ms;  /* time since the answering node last heard from it; -1: never */
    bool candidate;    /* in no ring yet: it holds nothing */
    bool voter;
    uint32_t n_slots, n_joining; /* replicas that it holds; of these, those being filled */
    uint64_t boot;               /* number of starts on its data directory */
    bool has_load;               /* the fields below are set, from its last report (seconds old) */
    uint64_t n_keys, n_bytes;    /* records, deleted ones included; bytes of its data files */
    uint64_t ops_per_s, p99_us;  /* rate and latency of the client requests that it answers */
    uint32_t disk_percent;       /* used share of the space for writes; 100: writes are refused */
    bool no_space, clock_off;    /* refuses writes: disk full; clients' writes: clock wrong */
    bool hangs;                  /* one of its threads, or its disk, does not respond */
    bool behind;                 /* it lacks the writes of a time when it was away or full */
};

struct quoit_problem {
    uint32_t kind;                     /* as in proto/quoit.proto; 0: a kind of a newer version */
    const struct quoit_member *member; /* NULL: the problem is not one member's */
    const char *text, *advice;
};

struct quoit_replica {
    uint32_t slot;
    const struct quoit_member *member;
    uint64_t incarnation;
    bool joining; /* being filled: serves nothing yet */
    bool counted; /* the fields below are set: only for the answering node's replicas */
    uint64_t n_records, n_tombstones; /* records, deleted ones included; deleted ones */
    uint64_t digest;                  /* hash of its records: equal where replicas agree */
};

struct quoit_partition {
    uint32_t fence;
    uint32_t primary; /* slot of the primary replica */
    uint32_t n_live;  /* replicas that serve, on members that are up */
    uint32_t n_replicas;
    struct quoit_replica replicas[QUOIT_OWNERS_MAX]; /* in order of slot */
};

/* A bucket, and what the answering node's replicas hold of it. For the whole cluster, multiply by
 * n_partitions / n_counted of the status. The counts of a bucket with partitions of its own are
 * 0: quoit_map has them. */
struct quoit_bucket_status {
    struct quoit_bucket bucket;
    uint64_t n_records; /* without deleted ones; expired ones count until they are purged */
    uint64_t n_bytes;   /* of their keys and values, and the keys of tombstones */
};

/* What a request to a strong bucket waits for. */
enum quoit_wait {
    QUOIT_WAIT_NONE = 0,     /* nothing waits, or the reason is of a newer version */
    QUOIT_WAIT_LEADER = 1,   /* the answer of the partition's leader */
    QUOIT_WAIT_TERM = 2,     /* its node's election as leader */
    QUOIT_WAIT_KEY = 3,      /* earlier requests for the same key */
    QUOIT_WAIT_REPLICAS = 4, /* the answers of a majority of the replicas */
    /* The end of a transaction that holds its key. Only in quoit_status.waits */
    QUOIT_WAIT_TRANSACTION = 5
};

/* What a member does for strong buckets, from its last report. The counts are since its start. */
struct quoit_strong_status {
    uint64_t n_terms;     /* times that it became leader of a partition */
    uint64_t n_settled;   /* reads that it answered as leader, as the replicas left them open */
    uint64_t n_conflicts; /* conditions that failed */
    uint32_t n_led;       /* partitions that it leads */
    uint32_t n_waiting;   /* requests under way */
    uint32_t longest_ms;  /* time so far of the request that has waited longest */
    enum quoit_wait longest_for;
    const struct quoit_member *longest_on; /* a member that has not answered it, or NULL */
};

struct quoit_member_tags {
    const char *const *tags; /* ascending */
    size_t n_tags;
    bool is_only; /* it holds nothing but partitions that are pinned to one of them */
};

struct quoit_policy;

enum quoit_balance_by {
    QUOIT_BALANCE_BY_NONE = 0,
    QUOIT_BALANCE_BY_LOAD = 1, /* the requests that a node's replicas serve */
    QUOIT_BALANCE_BY_SIZE = 2  /* the bytes in them */
};

/* The balance that the cluster makes by itself. */
struct quoit_auto_balance {
    enum quoit_balance_by by; /* NONE: it is off */
    uint64_t budget_bytes;    /* most bytes that it copies in an hour */
};

/* A parked member has the weight 0, and gets no replicas and no vote, but it does not leave.
 * This list and the next two may get further values. */
enum quoit_parked {
    QUOIT_PARKED_NONE = 0,
    QUOIT_PARKED_SPARE = 1, /* it takes the replicas of the next member that is marked out */
    QUOIT_PARKED_OUT = 2    /* it was down for the delay of self-healing */
};

enum quoit_heal_state {
    QUOIT_HEALING_NONE = 0,
    QUOIT_HEALING_COUNTDOWN = 1,  /* down; it is marked out in left_ms */
    QUOIT_HEALING_HELD = 2,       /* down; a guard keeps replicas from being rebuilt */
    QUOIT_HEALING_REBUILDING = 3, /* down and out; a job rebuilds its replicas */
    QUOIT_HEALING_OUT = 4,        /* down without a replica; or up, and it stays out */
    QUOIT_HEALING_RETURNING = 5,  /* up and out; in left_ms it is put to use, or becomes a spare */
    QUOIT_HEALING_SPARE = 6,
    QUOIT_HEALING_MAINTENANCE = 7 /* which ends in left_ms */
};

/* Why replicas of a member are not rebuilt. `quoit admin heal --help` explains each. */
enum quoit_heal_guard {
    QUOIT_GUARD_NONE = 0,
    QUOIT_GUARD_OFF = 1,
    QUOIT_GUARD_MAINTENANCE = 2,
    QUOIT_GUARD_VOTERS = 3,
    QUOIT_GUARD_ZONE_DOWN = 4,
    QUOIT_GUARD_MANY_DOWN = 5,
    QUOIT_GUARD_FEW_NODES = 6,
    QUOIT_GUARD_JOB_PAUSED = 7,
    QUOIT_GUARD_FEW_REPLICAS = 8,
    QUOIT_GUARD_NO_TARGET = 9,
    QUOIT_GUARD_PIN = 10,
    QUOIT_GUARD_ZONE_SPREAD = 11,
    QUOIT_GUARD_DISK = 12,
    QUOIT_GUARD_NO_MAJORITY = 13
};

/* What self-healing does about a member. Since 0.4.0. */
struct quoit_healing {
    enum quoit_parked parked;
    enum quoit_heal_state state;
    enum quoit_heal_guard guard;
    uint64_t left_ms;
    const char *text;   /* the state in a sentence, or "" */
    const char *advice; /* the command that overrides it, or "" */
};

/* The sorted runs of a member, which hold its data once that has outgrown memory. All zero without
 * them. Since 0.4.0. */
struct quoit_runs {
    uint64_t n_runs;         /* files */
    uint64_t logical_bytes;  /* keys and values of their live records, before compression */
    uint64_t physical_bytes; /* of the files */
    uint64_t debt_bytes;     /* the input of the compactions that are due */
};

/* What would stop if all members of one region were lost, and no others. Since 0.4.0. */
struct quoit_region_loss {
    const char *region;
    uint32_t n_no_quorum;  /* partitions that would have no majority of their replicas */
    uint32_t n_no_replica; /* those of them that would have no replica at all */
    uint32_t n_pinned;     /* those of n_no_quorum that are pinned to a tag */
    bool stops_voters;     /* no majority of the voters would be left */
};

/* The least round trip between members of two zones, or of one. Since 0.4.0. */
struct quoit_round_trip {
    const char *zone, *other_zone; /* in byte order */
    uint64_t us;
};

/* The cluster as the answering node sees it. */
struct quoit_status {
    enum quoit_verdict verdict;
    const char *text; /* the verdict in a sentence */
    uint8_t node_id[16], cluster_id[16];
    uint64_t epoch;
    uint32_t n_partitions, n_replicas;        /* n_replicas: wanted for each partition */
    uint32_t n_up;                            /* members that are up */
    uint32_t n_by_live[QUOIT_OWNERS_MAX + 1]; /* [i]: partitions with i live replicas */
    uint32_t n_no_quorum, n_no_write;         /* partitions that cannot be read, or written */
    size_t n_members, n_problems, n_candidates;
    const struct quoit_member *members;
    const struct quoit_member *candidates; /* only candidates that are up */
    const struct quoit_problem *problems;
    const struct quoit_partition *partitions; /* [n_partitions], or NULL unless asked for */
    uint32_t level, level_possible;           /* see quoit_upgrade; 0: the node is too old to say */
    const struct quoit_bucket_status *buckets; /* by id; none from a node of 0.1.0 */
    size_t n_buckets;
    uint32_t n_counted; /* partitions that the buckets' counts cover; 0: there are no counts */
    const struct quoit_strong_status *strong; /* [n_members], in the order of `members` */
    const struct quoit_member_tags *tags;     /* likewise */
    /* Partitions that belong to buckets. n_by_live, n_no_quorum and n_no_write count them too;
     * n_partitions and `partitions` are of the shared ring alone. */
    uint32_t n_own_partitions;
    const struct quoit_policy *const *policies; /* [n_buckets]; NULL: of the shared ring */
    /* [n_members]: strong[i].longest_for, or a more exact reason. That field stays within
     * QUOIT_WAIT_REPLICAS, since programs index tables by it. This list may get further values. */
    const enum quoit_wait *waits;
    const struct quoit_bucket_state *const *states; /* [n_buckets] */
    struct quoit_auto_balance auto_balance;
    /* Since 0.4.0: sentences about the work that waits for members that are down. */
    const char *const *pending;
    size_t n_pending;
    uint64_t heal_after_ms;                     /* the delay of self-healing; 0: it is off */
    const struct quoit_healing *const *healing; /* [n_members] */
    /* [n_buckets]: n_bytes without the tombstones and expired records that were found, as a quota
     * counts them. NULL without counts, or from a node before 0.4.0. */
    const uint64_t *live_bytes;
    const struct quoit_runs *const *runs; /* [n_members] */
    /* The pairs of zones that have been measured, ascending; none if there is only one zone. */
    const struct quoit_round_trip *const *round_trips;
    size_t n_round_trips;
    /* Ascending by region. None unless zones name at least two regions, as "eu/a" does. */
    const struct quoit_region_loss *const *region_losses;
    size_t n_region_losses;
    const char *lead;   /* tag or region of the shared ring's primaries; "": none */
    uint64_t backup_ms; /* when the oldest of the buckets' last backups began; 0: none had one */
    uint64_t trash_ms;  /* the grace period of drops; 0: the trash is off */
    uint32_t n_trashed; /* drops that can be undone */
    const struct quoit_standby *const *standbys; /* standby.h; promoted ones too */
    size_t n_standbys;
    /* The oldest of the buckets' last restore points; 0: no backup follows any. Since 0.5.0. */
    uint64_t restore_point_ms;
};

/* Asks any endpoint. With `partitions`, the reply lists each partition's replicas too (some hundred
 * KiB), and the buckets have counts. */
QUOIT_API int quoit_status_async(struct quoit *q, bool partitions,
                                 const struct quoit_options *options, quoit_callback callback,
                                 void *ctx);
QUOIT_API int quoit_status(struct quoit *q, bool partitions, const struct quoit_options *options,
                           struct quoit_result *ret);
