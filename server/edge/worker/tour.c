/* tour: see tour.h. */
#include "server/edge/worker/tour.h"

#include "proto/number.h"
#include "server/core/value/ring.h"
#include "server/edge/worker/worker_loop.h"

struct letter *tour_new(uint32_t from, uint32_t n_sizes_max)
{
    struct blob *blob = blob_new(sizeof(struct tour) + n_sizes_max * sizeof(struct wire_size));
    struct letter *letter = blob ? letter_new(LETTER_QUESTION, from) : NULL;

    if (!letter) {
        blob_unref(blob);
        return NULL;
    }
    letter->u.question.is_tour = true;
    letter->u.question.counts = blob;
    *tour_of(letter) = (struct tour){.workers.epoch = UINT64_MAX, .n_sizes_max = n_sizes_max};
    return letter;
}

struct tour *tour_of(const struct letter *letter)
{
    return letter->u.question.is_tour ? (struct tour *)(void *)letter->u.question.counts->data
                                      : NULL;
}

void tour_visit(struct worker_loop *wl, struct tour *t)
{
    struct worker_stats stats;

    worker_stats(wl->core, &stats);
    t->workers.epoch = min_u64(t->workers.epoch, wl->ring ? ring_epoch(wl->ring) : 0);
    t->workers.hlc = max_u64(t->workers.hlc, worker_clock(wl->core));
    t->workers.high = max_u64(t->workers.high, worker_own_high(wl->core));
    t->is_untidy |= stats.n_untidy > 0;
}

void tour_count(struct worker_loop *wl, struct tour *t, uint32_t partition)
{
    const struct wire_bound *bound = ring_bound(wl->ring, partition);
    struct store *s = wl->node->store;
    struct store_info info;

    if (!bound || (t->bucket && bound->bucket != t->bucket) || t->n_sizes == t->n_sizes_max ||
        ring_owner(wl->ring, partition, wl->node->n_workers) != wl->index ||
        ring_home(wl->ring, partition, 0).stay != STAY_READY)
        return;
    wl->read = true;
    if (s->ops->vnode_info(s, wl->index, ring_range(wl->ring, partition), &info) < 0)
        return;
    t->sizes[t->n_sizes++] =
        (struct wire_size){.partition = partition,
                           .fence = ring_wire(wl->ring)->fence[partition],
                           .n_records = minus_u64(info.n_records, info.n_tombstones),
                           .n_bytes = info.n_bytes};
}
