/* bucket_log: see bucket_log.h. */
#include "server/edge/control/bucket_log.h"

#include <inttypes.h>

#include "server/core/placement/cuts.h"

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

/* True if the bound has a partition in `ring` that `other` lacks, though it has the bucket. */
static bool is_only_in(const struct wire_ring *ring, const struct wire_bound *b,
                       const struct wire_ring *other)
{
    const struct wire_row *row =
        b->partition < other->n_partitions ? wire_ring_row(other, b->partition) : NULL;
    struct bucket unused;

    return b->partition && (!row || row->area != wire_ring_row(ring, b->partition)->area) &&
           find(other, b->bucket, &unused);
}

/* One line for each run of neighbouring partitions that `other` lacks. */
static void tell_only_in(struct logger *log, const char *what, const struct wire_ring *ring,
                         const struct wire_ring *other, uint64_t epoch)
{
    for (size_t first = 0, end = 0; first < ring->n_bounds; first = ++end) {
        struct cut cut = cuts_at(ring, first);

        while (end < ring->n_bounds && ring->bounds[end].bucket == cut.bucket &&
               is_only_in(ring, &ring->bounds[end], other))
            end++;
        if (end == first)
            continue;
        cut.high = cuts_at(ring, --end).high;
        log_info(log, what, "keys=%s partitions=%zu epoch=%" PRIu64,
                 LOG_STR(cuts_show_cut(ring, cut).s), end - first + 1, epoch);
    }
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
    tell_only_in(log, "partitions were dropped; their records are removed", before, after,
                 after->epoch);
    tell_only_in(log, "partitions were opened", after, before, after->epoch);
}
