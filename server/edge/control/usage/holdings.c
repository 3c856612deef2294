/* holdings: see holdings.h.
 *
 * The store does not know which pages belong to which bucket. So the node's disk usage is divided
 * among the buckets in proportion to what their records would take in full pages.
 */
#include "server/edge/control/usage/holdings.h"

#include "server/core/ring/buckets.h"
#include "server/core/ring/ring.h"
#include "server/edge/control/usage/usage_tracker.h"
#include "server/edge/worker/stock.h"

void holdings_take(struct holdings *h, const struct letter *letter)
{
    blob_unref(h->stocks[letter->from]);
    h->stocks[letter->from] = blob_ref(letter->u.stock);
}

void holdings_deinit(struct holdings *h)
{
    for (uint32_t i = 0; i < LIMIT_WORKERS_MAX; i++)
        blob_unref(h->stocks[i]);
}

static const struct stock *stock_at(const struct usage_tracker *u, uint32_t worker)
{
    static const struct stock none = {.is_partial = true};

    return u->holdings.stocks[worker] ? stock_of(u->holdings.stocks[worker]) : &none;
}

uint64_t holdings_count_tombstones(const struct usage_tracker *u)
{
    uint64_t n = 0;

    for (uint32_t w = 0; w < u->node->n_workers; w++)
        for (uint32_t i = 0; i < stock_at(u, w)->n_buckets; i++)
            n += stock_at(u, w)->buckets[i].n_tombstones;
    return n;
}

/* A partition with another fence version may have been split, or have left. */
static int tell_partitions(const struct usage_tracker *u, const struct wire_ring *ring,
                           struct arena *arena, struct wire_activity_result *ret)
{
    struct wire_hot_partition *all;
    size_t n = 0;

    for (uint32_t w = 0; w < u->node->n_workers; w++)
        n += stock_at(u, w)->n_partitions;
    all = arena_alloc(arena, (n + 1) * sizeof(*all));
    if (!all)
        return -ERR_NO_MEMORY;
    ret->partitions = all;
    ret->n_partitions = 0;
    for (uint32_t w = 0; w < u->node->n_workers; w++) {
        const struct stock *s = stock_at(u, w);

        for (const struct stock_partition *p = s->partitions; p < s->partitions + s->n_partitions;
             p++)
            if (p->partition < ring->n_partitions && p->fence == ring->fence[p->partition])
                all[ret->n_partitions++] = (struct wire_hot_partition){.partition = p->partition,
                                                                       .counted = true,
                                                                       .n_records = p->n_records,
                                                                       .n_bytes = p->n_bytes};
    }
    return 0;
}

/* Adds a worker's counts, with the bytes in full pages as disk_bytes. Returns the sum of those, of
 * dropped buckets too. */
static uint64_t add_stock(const struct stock *s, const struct wire_ring *ring, uint64_t wall_ms,
                          struct wire_hot_bucket *all)
{
    uint64_t sum = 0;

    for (const struct stock_bucket *b = s->buckets; b < s->buckets + s->n_buckets; b++) {
        uint64_t bytes = b->n_bytes + (b->n_records + b->n_tombstones) * HOLDINGS_RECORD_BYTES;
        int at = buckets_find(ring, b->id);

        sum += bytes;
        if (at < 0)
            continue;
        all[at].n_records += b->n_records;
        all[at].n_bytes += b->n_bytes;
        all[at].disk_bytes += bytes;
        all[at].may_have_expired |= b->first_end_ms && b->first_end_ms <= wall_ms;
    }
    return sum;
}

static int tell_buckets(struct usage_tracker *u, const struct wire_ring *ring, struct arena *arena,
                        struct wire_activity_result *ret)
{
    struct wire_hot_bucket *all = arena_alloc(arena, ring->n_buckets * sizeof(*all));
    bool is_counted = true;
    uint64_t sum = 0;

    if (!all)
        return -ERR_NO_MEMORY;
    for (uint32_t w = 0; w < u->node->n_workers; w++)
        is_counted &= !stock_at(u, w)->is_partial;
    for (size_t i = 0; i < ring->n_buckets; i++) {
        struct bucket b = wire_ring_bucket(ring, i);

        all[i] = (struct wire_hot_bucket){.bucket = b.id, .name = b.name, .counted = is_counted};
    }
    for (uint32_t w = 0; is_counted && w < u->node->n_workers; w++)
        sum += add_stock(stock_at(u, w), ring, loop_wall_ms(u->loop), all);
    for (size_t i = 0; sum > 0 && i < ring->n_buckets; i++)
        all[i].disk_bytes =
            (uint64_t)((double)all[i].disk_bytes / (double)sum * (double)u->load.now.n_bytes);
    ret->buckets = all;
    ret->n_buckets = ring->n_buckets;
    return 0;
}

int holdings_look(struct usage_tracker *u, const struct wire_activity_request *req,
                  struct arena *arena, struct wire_activity_result *ret)
{
    int rc = 0;

    if (u->cluster->serving && req->parts & ACTIVITY_PARTITIONS)
        rc = tell_partitions(u, ring_wire(u->cluster->ring), arena, ret);
    if (rc == 0 && u->cluster->serving && req->parts & ACTIVITY_BUCKETS)
        rc = tell_buckets(u, ring_wire(u->cluster->ring), arena, ret);
    return rc;
}
