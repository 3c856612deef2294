/* buckets: the asynchronous functions that list, create, change, switch and drop buckets. */
#include "client/library/handle.h"
#include "proto/results/partitions.h"
#include "proto/results/sized.h"

/* `asked` lacks only the bucket. */
static int submit_bucket(struct quoit *q, struct wire_bucket_request asked,
                         const struct quoit_bucket *bucket, struct quoit_buckets *told,
                         const struct quoit_options *options, quoit_callback callback, void *ctx)
{
    struct wire_request req = {.op = OP_BUCKET, .u.bucket = &asked};

    if (told && !sized_valid(told))
        return handle_wrong(q, WIRE_MALFORMED "the size of struct quoit_buckets was not set");
    if (bucket)
        asked.bucket = (struct bucket){.id = bucket_plain_id(bucket->id),
                                       .kind = bucket->kind,
                                       .name = slice_str(bucket->name ? bucket->name : ""),
                                       .ttl_ms = bucket->ttl_ms,
                                       .policy = asked.bucket.policy,
                                       .feed_ms = asked.bucket.feed_ms,
                                       .is_redis = asked.bucket.is_redis,
                                       .is_restoring = asked.bucket.is_restoring};
    return handle_submit_admin(q, &req, told, 0, options, callback, ctx);
}

int quoit_buckets_async(struct quoit *q, enum quoit_bucket_order order,
                        const struct quoit_bucket *bucket, struct quoit_buckets *told,
                        const struct quoit_options *options, quoit_callback callback, void *ctx)
{
    struct wire_bucket_request asked = {.order = (enum wire_bucket_order)order};

    if (order == QUOIT_BUCKET_DROP_NOW)
        asked = (struct wire_bucket_request){.order = BUCKET_DROP, .is_now = true};
    if (order == QUOIT_BUCKET_REDIS_ON || order == QUOIT_BUCKET_REDIS_OFF)
        asked = (struct wire_bucket_request){.order = BUCKET_SET_REDIS,
                                             .bucket.is_redis = order == QUOIT_BUCKET_REDIS_ON};
    if (order == QUOIT_BUCKET_RESTORING_ON || order == QUOIT_BUCKET_RESTORING_OFF)
        asked =
            (struct wire_bucket_request){.order = BUCKET_SET_RESTORING,
                                         .bucket.is_restoring = order == QUOIT_BUCKET_RESTORING_ON};
    return submit_bucket(q, asked, bucket, told, options, callback, ctx);
}

int quoit_note_restore_point_async(struct quoit *q, const char *bucket, uint64_t age_ms,
                                   const struct quoit_options *options, quoit_callback callback,
                                   void *ctx)
{
    struct wire_bucket_request asked = {.order = BUCKET_NOTE_RESTORE_POINT,
                                        .followed = slice_str(bucket ? bucket : ""),
                                        .backup_age_ms = age_ms};
    struct wire_request req = {.op = OP_BUCKET, .u.bucket = &asked};

    if (bucket && !bucket_name_is_valid(asked.followed))
        return handle_wrong(q, WIRE_MALFORMED "that is no name of a bucket");
    return handle_submit_admin(q, &req, NULL, 0, options, callback, ctx);
}

int quoit_bucket_create_async(struct quoit *q, const struct quoit_bucket *bucket,
                              const struct quoit_layout *layout, struct quoit_buckets *told,
                              const struct quoit_options *options, quoit_callback callback,
                              void *ctx)
{
    struct wire_bucket_request asked = {.order = BUCKET_CREATE};
    struct arena arena = {0};
    int r;

    arena_reset(&arena, HANDLE_RESULT_BYTES);
    r = partitions_read_layout(layout, &arena, &asked, &q->wrong);
    if (r == 0)
        r = submit_bucket(q, asked, bucket, told, options, callback, ctx);
    arena_deinit(&arena);
    return r;
}

int quoit_bucket_set_policy_async(struct quoit *q, const struct quoit_bucket *bucket,
                                  const struct quoit_policy *policy, uint32_t fields,
                                  struct quoit_buckets *told, const struct quoit_options *options,
                                  quoit_callback callback, void *ctx)
{
    struct wire_policy ours;
    struct wire_bucket_request asked = {
        .order = BUCKET_SET_POLICY, .bucket.policy = &ours, .sets = fields};
    int r = partitions_read_policy(policy, &ours, &q->wrong);

    return r < 0 ? r : submit_bucket(q, asked, bucket, told, options, callback, ctx);
}

int quoit_bucket_set_feed_async(struct quoit *q, const struct quoit_bucket *bucket,
                                uint64_t feed_ms, struct quoit_buckets *told,
                                const struct quoit_options *options, quoit_callback callback,
                                void *ctx)
{
    struct wire_bucket_request asked = {.order = BUCKET_SET_FEED, .bucket.feed_ms = feed_ms};

    return submit_bucket(q, asked, bucket, told, options, callback, ctx);
}

int quoit_bucket_switch_async(struct quoit *q, enum quoit_switch_step step,
                              const struct quoit_bucket *bucket, uint32_t copy, uint64_t pause,
                              struct quoit_buckets *told, const struct quoit_options *options,
                              quoit_callback callback, void *ctx)
{
    static const enum wire_bucket_order orders[] = {BUCKET_PAUSE, BUCKET_SWITCH, BUCKET_RESUME,
                                                    BUCKET_PAUSE};
    struct wire_bucket_request asked = {.copy = bucket_plain_id(copy), .pause = pause};

    if ((unsigned int)step > QUOIT_SWITCH_PAUSE_FOR)
        return handle_wrong(q, WIRE_MALFORMED "a cutover has no such step");
    if (step == QUOIT_SWITCH_PAUSE_FOR) {
        if (pause == 0 || pause > UINT32_MAX)
            return handle_wrong(q,
                                WIRE_MALFORMED "the time limit of a pause is from 1 ms to 49 days");
        asked.pause_limit_ms = (uint32_t)pause;
        asked.pause = 0;
    }
    asked.order = orders[step];
    return submit_bucket(q, asked, bucket, told, options, callback, ctx);
}
