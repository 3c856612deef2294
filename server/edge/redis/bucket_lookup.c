/* bucket_lookup: see bucket_lookup.h. The request to create the bucket goes to the control thread
 * like an operator's, so it appears in the audit log. Nobody waits for its response: the commands
 * are retried, and find the bucket in a later ring. */
#include "server/edge/redis/bucket_lookup.h"

#include "proto/base/err.h"
#include "proto/level.h"
#include "server/core/redis/databases.h"
#include "server/core/ring/write_fence.h"
#include "server/edge/redis/connection.h"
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
static int create(struct worker_loop *wl, const char *name, bool is_marked, struct wire_error *ret)
{
    const struct wire_bucket_request order = {
        .order = BUCKET_CREATE,
        .bucket = {.name = slice_str(name), .kind = BUCKET_STRONG, .is_redis = is_marked}};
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

bool redis_bucket_is_standby(const struct worker_loop *wl)
{
    const struct wire_write_fence *fence;
    const struct wire_ring *ring;
    int at;

    if (!wl->ring)
        return false;
    ring = ring_wire(wl->ring);
    at = wire_ring_find_bucket(ring, slice_str(wl->node->config.redis_bucket));
    fence =
        write_fence_find(ring, at < 0 ? BUCKET_DEFAULT : ring->buckets[at], (struct order_span){0});
    return fence && fence->state;
}

/* Grants name buckets by id, so only a grant on all buckets covers one that is still missing. */
int redis_bucket_admit(const struct redis_bucket *bucket, struct worker_loop *wl, struct auth *auth,
                       uint32_t rights, struct wire_error *ret)
{
    const struct key anywhere = {.partition = slice_str("")};

    for (uint32_t right = RIGHT_READ; right <= rights; right <<= 1)
        if (rights & right && auth_permits(auth, right, &anywhere, NULL))
            return 0;
    return refuse(wl, ret, ERR_DENIED,
                  "database %u does not exist, and you lack the permission to create it. An "
                  "operator can run `quoit admin bucket create %s --kind strong "
                  "--redis-database on`, and grant you that bucket",
                  bucket->database,
                  database_name(wl->node->config.redis_bucket, bucket->database).s);
}

int redis_bucket_create(const struct redis_bucket *bucket, struct worker_loop *wl,
                        struct wire_error *ret)
{
    const char *base = wl->node->config.redis_bucket;
    uint32_t database = bucket->database;
    struct database_name name = database_name(base, database);

    if (redis_bucket_is_standby(wl)) /* the new bucket would be writable in both clusters */
        return refuse(wl, ret, ERR_STANDBY,
                      "database %u does not exist in this read-only standby. Use it in the primary "
                      "cluster first",
                      database);
    if (database_state(ring_wire(wl->ring), base, 0) == DATABASE_MISSING)
        return create(wl, base, database_marks_base(base), ret);
    return create(wl, name.s, true, ret);
}

static int refuse_database(struct worker_loop *wl, uint32_t database, struct wire_error *ret)
{
    char advice[LIMIT_ERROR_TEXT_BYTES] = "";

    database_advise(ring_wire(wl->ring), wl->node->config.redis_bucket, database, advice,
                    sizeof(advice));
    redis_connections_count_refusal(wl, REDIS_REFUSED_DATABASE);
    return refuse(wl, ret, ERR_CONFIG, "database %u is not enabled. An operator can enable it: %s",
                  database, advice);
}

static int note_missing(struct redis_bucket *bucket, struct worker_loop *wl, struct wire_error *ret)
{
    const struct wire_ring *ring = ring_wire(wl->ring);
    int at = wire_ring_find_bucket(ring, slice_str(wl->node->config.redis_bucket));

    *bucket = (struct redis_bucket){.database = bucket->database,
                                    .payer = at < 0 ? 0 : ring->buckets[at]};
    return refuse(wl, ret, ERR_UNKNOWN_BUCKET, "database %u does not exist", bucket->database);
}

static int look_up(struct redis_bucket *bucket, struct worker_loop *wl, struct wire_error *ret)
{
    const char *base = wl->node->config.redis_bucket, *fault;
    struct database_name name = database_name(base, bucket->database);
    const struct wire_ring *ring = ring_wire(wl->ring);
    enum database_state state = database_state(ring, base, bucket->database);
    const struct wire_write_fence *fence;
    struct bucket found;

    if (ring->level < LEVEL_TXN)
        return refuse(wl, ret, ERR_LEVEL_LOW,
                      "Redis clients need level %u, and the cluster has level %u. Upgrade all "
                      "nodes; then `quoit admin upgrade %u` raises it",
                      LEVEL_TXN, ring->level, LEVEL_TXN);
    if (state == DATABASE_MISSING)
        return bucket->database ? note_missing(bucket, wl, ret)
                                : redis_bucket_create(bucket, wl, ret);
    if (state != DATABASE_EXISTS)
        return refuse_database(wl, bucket->database, ret);
    found = wire_ring_bucket(ring, (size_t)wire_ring_find_bucket(ring, slice_str(name.s)));
    if ((fault = fault_of(ring, &found)))
        return refuse(wl, ret, ERR_CONFIG,
                      "the bucket `%s` %s, and Redis clients need a strong bucket on the shared "
                      "ring. Start quoitd with another name in --redis-bucket: the node creates "
                      "a bucket that is missing",
                      name.s, fault);
    fence = write_fence_find(ring, found.id, (struct order_span){0});
    *bucket = (struct redis_bucket){.epoch = ring->epoch,
                                    .id = found.id,
                                    .payer = found.id,
                                    .database = bucket->database,
                                    .ttl_ms = found.ttl_ms,
                                    .is_standby = fence && fence->state &&
                                                  fence->state != STANDBY_PROMOTED &&
                                                  !write_fence_awaits_quiet(fence)};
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
