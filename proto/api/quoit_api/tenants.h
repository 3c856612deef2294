/* Part of quoit.h: limits for tenants. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- limits for tenants -------------------------------------------------------------------- */

/* What a tenant may use of the whole cluster. All limits that match a request apply. */
struct quoit_limit {
    size_t size; /* sizeof(struct quoit_limit), set by the program */
    /* Its subject is a user, a bucket, or one first part of a list bucket. NULL counts as "". */
    const char *user;       /* "": the limit is a bucket's */
    uint32_t bucket;        /* from quoit_bucket_id; 0 without a user: the default bucket */
    const char *first_part; /* without its ':'; "": the whole bucket */
    uint64_t quota_bytes;   /* of keys and values, in one replica; 0: no quota */
    uint64_t rate;          /* requests a second; 0: any */
    uint64_t byte_rate;     /* bytes a second; 0: any */
    /* The rest is only told. */
    uint64_t id; /* never used twice; it stays when the figures change */
    const char *bucket_name;
    /* False without `details`, or if the user may reach only some of the limit's keys. The fields
     * below are then 0 and "". */
    bool has_use;
    bool has_bytes; /* used_bytes was measured */
    bool is_full;   /* writes are refused for the quota */
    uint64_t used_bytes, used_rate, used_byte_rate;
    uint64_t n_over_rate, n_over_quota; /* requests refused since the nodes were started */
    const char *why;                    /* what used_bytes leaves out; "": nothing */
};

/* Its lists are valid until the next of the calls below. */
struct quoit_limits {
    size_t size;                             /* sizeof(struct quoit_limits), set by the program */
    uint64_t epoch;                          /* of the ring that has these limits */
    const struct quoit_limit *const *limits; /* those of users first, then by bucket */
    size_t n_limits;
    struct quoit_names unheard; /* with details: members whose share of the use is missing */
};

/* Lists the limits of the subject `of`, those of a bucket with those of its first parts; with NULL
 * all. A user without the right monitor gets its own, and those for keys that it has a right for.
 * `details` adds their use. *told is written on success, before the callback runs, so it must stay
 * valid until then. -QUOIT_ERR_UNSUPPORTED: the node is too old to have any. */
QUOIT_API int quoit_limit_list_async(struct quoit *q, const struct quoit_limit *of, bool details,
                                     struct quoit_limits *told, const struct quoit_options *options,
                                     quoit_callback callback, void *ctx);
QUOIT_API int quoit_limit_list(struct quoit *q, const struct quoit_limit *of, bool details,
                               struct quoit_limits *told, const struct quoit_options *options,
                               struct quoit_result *ret);

enum quoit_limit_field {
    QUOIT_LIMIT_QUOTA = 1,
    QUOIT_LIMIT_RATE = 2,
    QUOIT_LIMIT_BYTE_RATE = 4,
    QUOIT_LIMIT_ALL = 7
};

/* Sets the figures that `fields` names, a sum of enum quoit_limit_field; the others stay. A limit
 * whose three figures are 0 afterwards is removed. `told` may be NULL; it gets the limit that the
 * subject has now, if any. Needs the right admin for the cluster, and level 5. An id from before a
 * switch names the retired bucket, not its successor.
 *
 * -QUOIT_ERR_REFUSED: there is no such user, or the cluster has 4096 limits.
 * -QUOIT_ERR_UNKNOWN_OUTCOME: it is safe to repeat the call.
 * -QUOIT_ERR_BAD_REQUEST: the subject or a figure is not possible, or a size was not set.
 * -QUOIT_ERR_UNKNOWN_BUCKET, -QUOIT_ERR_LEVEL_LOW, -QUOIT_ERR_UNSUPPORTED: as for quoit_buckets. */
QUOIT_API int quoit_limit_set_async(struct quoit *q, const struct quoit_limit *limit,
                                    uint32_t fields, struct quoit_limits *told,
                                    const struct quoit_options *options, quoit_callback callback,
                                    void *ctx);
QUOIT_API int quoit_limit_set(struct quoit *q, const struct quoit_limit *limit, uint32_t fields,
                              struct quoit_limits *told, const struct quoit_options *options,
                              struct quoit_result *ret);
