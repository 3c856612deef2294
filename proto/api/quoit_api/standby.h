/* Part of quoit.h: standbys, as `quoit mirror` keeps them. Since 0.4.0; they need level 6. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- standbys ------------------------------------------------------------------------------- */

/* A standby is a bucket, or one tenant's keys, that can be read, but that only its mirror may write
 * or drop. Other writes get -QUOIT_ERR_STANDBY, and other drops -QUOIT_ERR_REFUSED. Until a change
 * is confirmed, nobody may write.
 *
 * An unacknowledged write of an earlier mirror may still appear. It never replaces a write made
 * after the confirmation, and a read at QUOIT_ALL after the confirmation does not miss it. */
enum quoit_standby_state {
    QUOIT_STANDBY_NONE = 0,      /* SET: remove one that is DRAINING, or PROMOTED and confirmed */
    QUOIT_STANDBY_FOLLOWING = 1, /* only this state admits a mirror */
    QUOIT_STANDBY_DRAINING = 2,  /* the source of an unfinished switchover */
    QUOIT_STANDBY_DIVERGED = 3,  /* a former source, whose differences are not exported yet */
    QUOIT_STANDBY_PROMOTED = 4   /* writable once it is confirmed */
};

struct quoit_standby {
    uint32_t bucket;
    struct quoit_bytes prefix; /* empty: the whole bucket */
    enum quoit_standby_state state;
    bool is_confirmed;   /* by a majority of the replicas of each partition */
    uint64_t generation; /* rises with each change by SET */
    uint64_t since;      /* the generation since which it has had this state and peer */
    uint64_t peer, mirror;
    /* By this cluster's clock, since 1970; 0: never. They start over when it begins to follow. */
    uint64_t reported_ms;  /* the last NOTE, or when it began to follow */
    uint64_t caught_up_ms; /* when the mirror last had caught up */
    uint64_t complete_ms;  /* no write of the source before this time is missing */
    /* Since 0.5.0; they need level 7. */
    const char *primary; /* where a switchover has moved the writes; "": not known */
    uint64_t stopped_ms; /* when a switchover that has not ended stopped the writes; 0: none */
};

enum quoit_standby_order {
    QUOIT_STANDBY_LIST = 0,
    /* Gives all targets the state, peer and mirror, atomically. Those that have them already are
     * left alone, so repeat it until all are confirmed. -QUOIT_ERR_STANDBY: one of the others does
     * not have the expected generation. While a whole bucket is a standby, only its mirror may SET
     * a tenant in it, to FOLLOWING or NONE, and needs no generation. That takes effect when the
     * bucket is promoted, and needs level 7. */
    QUOIT_STANDBY_SET = 1,
    /* Records the targets' times. -QUOIT_ERR_STANDBY: one of them does not follow `mirror`. */
    QUOIT_STANDBY_NOTE = 2
};

struct quoit_standby_target {
    uint32_t bucket;
    struct quoit_bytes prefix; /* as in struct quoit_edit; empty on the shared ring */
    uint64_t generation;       /* SET: the expected one; 0: these keys are not listed */
    uint64_t caught_up_age_ms, complete_age_ms; /* NOTE; 0: leave that time as it is */
};

struct quoit_standby_request {
    size_t size; /* sizeof(struct quoit_standby_request), set by the program */
    enum quoit_standby_order order;
    enum quoit_standby_state state;
    const struct quoit_standby_target *targets; /* at most 256 */
    size_t n_targets;
    uint64_t peer;   /* identifies the other cluster; nodes only store it */
    uint64_t mirror; /* a random id, new for each start of a mirror; 0: nobody may write */
    /* Since 0.5.0. The peer's endpoints, for people: at most 262 printable bytes, or NULL. They
     * stay as long as the state and the peer. A switchover lasts from DRAINING until a SET to
     * another state lacks a mirror or a primary. */
    const char *primary;
};

/* All standbys after the order. Valid until the handle's next such result. */
struct quoit_standbys {
    size_t size; /* sizeof(struct quoit_standbys), set by the program */
    uint64_t epoch;
    const struct quoit_standby *const *list;
    size_t n;
};

/* Needs the admin permission on the cluster, or monitor for LIST. Every order is linearizable.
 * *told (may be NULL) is written on success, before the callback runs. */
QUOIT_API int quoit_standby_async(struct quoit *q, const struct quoit_standby_request *request,
                                  struct quoit_standbys *told, const struct quoit_options *options,
                                  quoit_callback callback, void *ctx);
QUOIT_API int quoit_standby(struct quoit *q, const struct quoit_standby_request *request,
                            struct quoit_standbys *told, const struct quoit_options *options,
                            struct quoit_result *ret);

/* Requests that are submitted from now on are this mirror's; 0: nobody's. Its writes and drops
 * succeed only in standbys that follow it, and need the admin permission besides. It has no writing
 * transactions. A bucket that it creates follows it from the start, with the peer 0. */
QUOIT_API void quoit_set_mirror(struct quoit *q, uint64_t mirror);
