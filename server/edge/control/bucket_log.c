/* bucket_log: see bucket_log.h. */
#include "server/edge/control/bucket_log.h"

#include <inttypes.h>

static bool find(const struct wire_ring *ring, uint32_t id, struct bucket *ret)
{
    for (size_t i = 0; i < ring->n_buckets; i++) {
        if (ring->buckets[i] == id) {
            *ret = wire_ring_bucket(ring, i);
            return true;
        }
    }
    return false;
}

static void tell(struct logger *log, const char *what, const struct bucket *b, uint64_t epoch)
{
    log_info(log, what, "bucket=%s id=%u ttl_ms=%" PRIu64 " epoch=%" PRIu64 " kind=%s",
             LOG_SLICE(b->name), b->id, b->ttl_ms, epoch,
             b->kind == BUCKET_STRONG ? "strong" : "lww");
}

void bucket_log_changes(struct logger *log, const struct wire_ring *before,
                        const struct wire_ring *after)
{
    struct bucket old, now;

    for (size_t i = 0; i < before->n_buckets; i++) {
        old = wire_ring_bucket(before, i);
        if (!find(after, old.id, &now))
            tell(log, "a bucket was dropped; its records are removed", &old, after->epoch);
    }
    for (size_t i = 0; i < after->n_buckets; i++) {
        now = wire_ring_bucket(after, i);
        if (!find(before, now.id, &old))
            tell(log, "a bucket was created", &now, after->epoch);
        else if (old.ttl_ms != now.ttl_ms)
            tell(log, "a bucket has a new time to live", &now, after->epoch);
    }
}
