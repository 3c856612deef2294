/* Part of quoit.h: the trash, which keeps dropped buckets and partitions. Since 0.4.0. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- the trash ------------------------------------------------------------------------------ */

/* If the cluster has a grace period, a drop can be undone until that has passed. To clients the
 * data is dropped at once. Its keys cannot be opened or deleted meanwhile, but a bucket's name can
 * be reused. Records go on expiring. */
#define QUOIT_TRASH_MS_MIN 1000u
#define QUOIT_TRASH_MS_MAX 31622400000ull /* 366 days */

enum quoit_trash_order {
    QUOIT_TRASH_LIST = 0,
    QUOIT_TRASH_SET_GRACE = 1,     /* for later drops; 0 turns the trash off, and erases nothing */
    QUOIT_TRASH_UNDROP_BUCKET = 2, /* as `name`, with its old id, indexes, limits and grants */
    QUOIT_TRASH_UNDROP_KEYS = 3,   /* the dropped partitions within some keys of `bucket` */
    QUOIT_TRASH_ERASE = 4          /* all items with this `bucket` and `drop` */
};

struct quoit_trash_request {
    size_t size; /* sizeof(struct quoit_trash_request), set by the program */
    enum quoit_trash_order order;
    uint32_t bucket;
    uint64_t grace_ms, drop;
    const char *name;
    struct quoit_bytes prefix, start, end; /* UNDROP_KEYS: as in struct quoit_edit */
};

/* A dropped bucket, or adjacent partitions of one drop. */
struct quoit_trash_item {
    uint64_t drop; /* the number of the drop */
    bool is_bucket;
    /* Only bucket, bucket_name and the bounds are set, and for LIST the counts. */
    const struct quoit_interval *keys;
    uint64_t dropped_ms, until_ms; /* since 1970 */
    const char *by;                /* the requester, as in struct quoit_job, or "steward" */
};

/* Its list is valid until the next quoit_trash. */
struct quoit_trash {
    size_t size; /* sizeof(struct quoit_trash), set by the program */
    uint64_t epoch;
    uint64_t grace_ms;                           /* 0: the trash is off */
    const struct quoit_trash_item *const *items; /* oldest first */
    size_t n_items;
};

/* Lists the trash, which needs the permission `monitor`, or changes it, which needs `admin` for the
 * cluster. *told is written on success, before the callback runs, so it must stay valid until then;
 * it may be NULL.
 *
 * -QUOIT_ERR_REFUSED: it is not in the trash, or the name is taken; the text says what to do.
 * -QUOIT_ERR_UNKNOWN_OUTCOME: it is safe to repeat the call.
 * -QUOIT_ERR_BAD_REQUEST: a field does not suit the order, or a size was not set.
 * -QUOIT_ERR_LEVEL_LOW: a grace period needs level 6.
 * -QUOIT_ERR_UNSUPPORTED: the node is older than 0.4.0. */
QUOIT_API int quoit_trash_async(struct quoit *q, const struct quoit_trash_request *request,
                                struct quoit_trash *told, const struct quoit_options *options,
                                quoit_callback callback, void *ctx);
QUOIT_API int quoit_trash(struct quoit *q, const struct quoit_trash_request *request,
                          struct quoit_trash *told, const struct quoit_options *options,
                          struct quoit_result *ret);
