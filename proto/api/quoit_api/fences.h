/* Part of quoit.h: write fences and archive marks. Since 0.4.0; they need level 6. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- write fences and archive marks --------------------------------------------------------- */

/* Keys behind a write fence can be read, but writes and drops fail with -QUOIT_ERR_REFUSED. Once
 * the fence is confirmed, a read at QUOIT_QUORUM sees every write that was or will be acknowledged
 * at that level. A read at QUOIT_ALL also sees those at QUOIT_ONE.
 *
 * An archive mark says that a period's records are stored outside the cluster. Requests for them
 * fail with -QUOIT_ERR_ARCHIVED, unless they have QUOIT_LIVE_ONLY. To bring a period back, open it,
 * write its records with that flag, and forget the mark. Every order may be repeated. */
enum quoit_fence_order {
    QUOIT_FENCE_SET = 0,     /* fence the keys. Repeat it until the fence is confirmed */
    QUOIT_FENCE_LIFT = 1,    /* end the fences that overlap the keys */
    QUOIT_FENCE_ARCHIVE = 2, /* erase and mark the periods, if their confirmed fence still holds */
    QUOIT_FENCE_MARK = 3,    /* mark periods that are closed or in a standby */
    QUOIT_FENCE_FORGET = 4   /* remove the periods' marks */
};

struct quoit_fence_request {
    size_t size; /* sizeof(struct quoit_fence_request), set by the program */
    enum quoit_fence_order order;
    /* As in struct quoit_edit. A bucket on the shared ring is fenced only as a whole. */
    uint32_t bucket;
    struct quoit_bytes prefix, start, end;
    uint64_t generation; /* ARCHIVE, LIFT: of the fence that is meant. LIFT: 0 means any */
    uint64_t archive_id; /* ARCHIVE, MARK: as in struct quoit_archive_mark */
    /* ARCHIVE, unless it is 0: the periods go to the trash, for this time or its grace period if
     * that is longer. An undrop then removes their marks. Needs level 7. Since 0.5.0. */
    uint64_t keep_ms;
};

/* The fence of exactly the request's keys, after the order. */
struct quoit_fence {
    size_t size;         /* sizeof(struct quoit_fence), set by the program */
    uint64_t generation; /* higher for each new fence; 0: there is none */
    bool is_confirmed;   /* by a majority of the replicas of each partition */
};

/* Needs the admin permission on the bucket. *told (may be NULL) is written on success, before the
 * callback runs. */
QUOIT_API int quoit_fence_async(struct quoit *q, const struct quoit_fence_request *request,
                                struct quoit_fence *told, const struct quoit_options *options,
                                quoit_callback callback, void *ctx);
QUOIT_API int quoit_fence(struct quoit *q, const struct quoit_fence_request *request,
                          struct quoit_fence *told, const struct quoit_options *options,
                          struct quoit_result *ret);

/* Gives all later requests of the handle QUOIT_LIVE_ONLY, or ends that. */
QUOIT_API void quoit_set_live_only(struct quoit *q, bool is_on);
