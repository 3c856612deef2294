/* bucket_lookup: see bucket_lookup.h. The request to create the bucket goes to the control thread
 * like an operator's, so it appears in the audit log. Nobody waits for its response: the commands
 * are retried, and find the bucket in a later ring. */
#include "server/edge/redis/bucket_lookup.h"

#include "proto/base/err.h"
#include "proto/level.h"
#include "server/edge/worker/question.h"
#include <stdarg.h>
#include <stdio.h>

/* Deadline of the order. Below that of a command, which can then tell why it has failed. */
#define ORDER_MS 2000u

__attribute__((format(printf, 4, 5))) static int
refuse(struct worker_loop *wl, struct wire_error *ret, int code, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(wl->doorway.why, sizeof(wl->doorway.why), format, args);
    va_end(args);
    *ret = (struct wire_error){
        .code = code, .text = slice_str(wl->doorway.why), .retryable = err_retryable(code)};
    return -code;
}

/* Any refusal may pass: the name may have been taken in a ring that is on its way here. */
static int create(struct worker_loop *wl, const char *name, struct wire_error *ret)
{
    const struct wire_bucket_request order = {
        .order = BUCKET_CREATE, .bucket = {.name = slice_str(name), .kind = BUCKET_STRONG}};
    struct wire_request req = {.op = OP_BUCKET, .deadline_ms = ORDER_MS, .u.bucket = &order};

    question_ask_own(wl, &req);
    return refuse(wl, ret, ERR_NOT_YET, "the node could not create the bucket `%s` yet: %s", name,
                  wl->own.refusal[0] ? wl->own.refusal : "the voters have not decided; try again");
}

/* NULL if the bucket can hold the keys of Redis clients. */
static const char *fault_of(const struct wire_ring *ring, const struct bucket *b)
{
    if (b->kind != BUCKET_STRONG)
        return "is not strong";
    if (bucket_is_own(b->id))
        return "has partitions of its own (--by)";
    return bucket_successor(ring->definitions, ring->n_buckets, b->id)
               ? "was retired by `quoit bucket copy`"
               : NULL;
}

static int look_up(struct redis_bucket *bucket, struct worker_loop *wl, struct wire_error *ret)
{
    const char *name = wl->node->config.redis_bucket, *fault;
    const struct wire_ring *ring = ring_wire(wl->ring);
    int at = wire_ring_find_bucket(ring, slice_str(name));
    struct bucket found;

    if (ring->level < LEVEL_TXN)
        return refuse(wl, ret, ERR_LEVEL_LOW,
                      "Redis clients need level %u, and the cluster has level %u. Upgrade all "
                      "nodes; then `quoit admin upgrade %u` raises it",
                      LEVEL_TXN, ring->level, LEVEL_TXN);
    if (at < 0)
        return create(wl, name, ret);
    found = wire_ring_bucket(ring, (size_t)at);
    if ((fault = fault_of(ring, &found)))
        return refuse(wl, ret, ERR_CONFIG,
                      "the bucket `%s` %s, and Redis clients need a strong bucket on the shared "
                      "ring. Start quoitd with another name in --redis-bucket: the node creates "
                      "a bucket that is missing",
                      name, fault);
    *bucket = (struct redis_bucket){.epoch = ring->epoch, .id = found.id, .ttl_ms = found.ttl_ms};
    return 0;
}

int redis_bucket_find(struct redis_bucket *bucket, struct worker_loop *wl, struct auth *auth,
                      struct wire_error *ret)
{
    int rc;

    if (!wl->ring)
        return refuse(wl, ret, ERR_NOT_READY, "%s. `quoit admin status` shows details",
                      err_text(ERR_NOT_READY));
    if (bucket->epoch == ring_epoch(wl->ring))
        return 0;
    rc = auth_admit_user(auth, "a command of Redis"); /* a stranger creates no bucket */
    if (rc == 0)
        return look_up(bucket, wl, ret);
    *ret = (struct wire_error){
        .code = -rc, .text = slice_str(wl->doorway.why), .retryable = err_retryable(rc)};
    return rc;
}
