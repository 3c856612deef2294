/* holdings: see holdings.h.
 *
 * The store does not know which pages belong to which bucket. So the node's disk usage is divided
 * among the buckets in proportion to what their records would take in full pages.
 */
#include "server/edge/control/usage/holdings.h"

#include "server/core/ring/ring.h"
#include "server/edge/control/usage/usage_tracker.h"
#include "server/edge/worker/usage_walk.h"

void holdings_take(struct holdings *h, const struct letter *letter)
{
    blob_unref(h->snapshots[letter->from]);
    h->snapshots[letter->from] = blob_ref(letter->u.usage);
}

void holdings_deinit(struct holdings *h)
{
    for (uint32_t i = 0; i < LIMIT_WORKERS_MAX; i++)
        blob_unref(h->snapshots[i]);
}

static const struct usage_snapshot *snapshot_of(const struct usage_tracker *u, uint32_t worker)
{
    static const struct usage_snapshot none = {.buckets.is_partial = true};
    const struct blob *blob = u->holdings.snapshots[worker];

    return blob ? (const struct usage_snapshot *)(const void *)blob->data : &none;
}

struct data_usage holdings_of(const struct usage_tracker *u, uint32_t bucket)
{
    struct data_usage parts[LIMIT_WORKERS_MAX];

    for (uint32_t w = 0; w < u->node->n_workers; w++) {
        const struct usage_list *all = &snapshot_of(u, w)->buckets;

        parts[w] = bucket ? usage_find(all->rows, all->n, bucket) : usage_total(all->rows, all->n);
    }
    return usage_total(parts, u->node->n_workers);
}

/* A partition with another fence version may have been split, or have left. */
static int tell_partitions(const struct usage_tracker *u, const struct wire_ring *ring,
                           struct arena *arena, struct wire_activity_result *ret)
{
    struct wire_hot_partition *all;
    size_t n = 0;

    for (uint32_t w = 0; w < u->node->n_workers; w++)
        n += snapshot_of(u, w)->n_partitions;
    all = arena_alloc(arena, (n + 1) * sizeof(*all));
    if (!all)
        return -ERR_NO_MEMORY;
    ret->partitions = all;
    ret->n_partitions = 0;
    for (uint32_t w = 0; w < u->node->n_workers; w++) {
        const struct usage_snapshot *s = snapshot_of(u, w);

        for (const struct usage_partition *p = s->partitions; p < s->partitions + s->n_partitions;
             p++)
            if (p->partition < ring->n_partitions && p->fence == ring->fence[p->partition])
                all[ret->n_partitions++] = (struct wire_hot_partition){.partition = p->partition,
                                                                       .counted = true,
                                                                       .n_records = p->n_records,
                                                                       .n_bytes = p->n_bytes};
    }
    return 0;
}

static double full_page_bytes(struct data_usage held)
{
    return (double)(held.n_bytes + (held.n_records + held.n_tombstones) * HOLDINGS_RECORD_BYTES);
}

static int tell_buckets(struct usage_tracker *u, const struct wire_ring *ring, struct arena *arena,
                        struct wire_activity_result *ret)
{
    struct wire_hot_bucket *all = arena_alloc(arena, ring->n_buckets * sizeof(*all));
    bool is_counted = true;
    double sum = full_page_bytes(holdings_of(u, 0));

    if (!all)
        return -ERR_NO_MEMORY;
    for (uint32_t w = 0; w < u->node->n_workers; w++)
        is_counted &= !snapshot_of(u, w)->buckets.is_partial;
    for (size_t i = 0; i < ring->n_buckets; i++) {
        struct bucket b = wire_ring_bucket(ring, i);
        struct data_usage held = is_counted ? holdings_of(u, b.id) : (struct data_usage){0};
        double share = sum > 0 ? full_page_bytes(held) / sum : 0;

        all[i] = (struct wire_hot_bucket){
            .bucket = b.id,
            .name = b.name,
            .counted = is_counted,
            .n_records = held.n_records,
            .n_bytes = held.n_bytes,
            .disk_bytes = (uint64_t)(share * (double)u->load.now.n_bytes),
            .may_have_expired = held.first_end_ms && held.first_end_ms <= loop_wall_ms(u->loop)};
    }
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
