/* timelines: `sim --timelines`, which goes with --feed and --queries. The cluster is at the level
 * at which feeds and indexes advance with a majority (server/core/upkeep/feed_timeline.h). It has
 * at least three replicas, and a node that crashes often stays down for many settling rounds.
 *
 * These rules hold besides those of feed_check.c and queries_index.c:
 *
 *   vouched    a slot that is on a reader's timeline, at least as far, holds no record up to the
 *              reader's watermark that its copy lacks. The same goes for an index's checkpoint
 *   majority   a page starts from a watermark only if a majority of the slots was on that timeline,
 *              at least as far, at some time during the request
 *   filled     a slot that is being filled is on no timeline
 *   progress   while one node stays down, tokens pass all writes, and catch-ups start from them.
 *              feed_outage.c stages that at the end of the run
 */
#include "tests/sim/feed.h"

#include "proto/base/number.h"
#include "proto/level.h"
#include "server/core/upkeep/feed_timeline.h"

#include <inttypes.h>
#include <stdlib.h>

#define REPLICAS_MIN 3u

void timelines_draw_cluster(struct world *w)
{
    if (!w->options.timelines)
        return;
    w->enabled[FAULT_CRASH] |= !w->is_calm;
    w->replicas = (uint32_t)max_u64(w->replicas, REPLICAS_MIN);
    if (!w->options.n_nodes)
        w->n_nodes = (uint32_t)max_u64(w->n_nodes, REPLICAS_MIN);
}

void timelines_init(struct world *w)
{
    struct ring *first = w->rings[0];
    struct wire_ring ring = *ring_wire(first);

    if (!w->options.timelines)
        return;
    ring.level = w->options.txn && w->options.feed ? LEVEL_SYNTHETIC_TOMBSTONES : LEVEL_TIMELINES;
    if (ring_new(&ring, members_intern, w, &w->rings[0]) < 0)
        abort();
    ring_unref(first);
}

bool timelines_vouches(const struct world *w, const struct node *n, uint32_t key,
                       struct wire_timeline timeline)
{
    for (uint32_t i = 0; timeline.watermark && n->alive && i < n->n_workers; i++) {
        const struct ring *ring = worker_ring(n->workers[i]);

        if (ring &&
            timeline_covers(timeline_of(n->workers[i], check_partition_in(w, ring, key)), timeline))
            return true;
    }
    return false;
}

/* Ids are random, so the partition need not be known. */
static void note_voucher(const struct node *n, uint32_t worker, struct question *q)
{
    for (uint32_t p = 0; p < SIM_ROWS_MAX && !(q->vouchers >> n->index & 1); p++)
        if (timeline_covers(timeline_of(n->workers[worker], p), q->timeline))
            q->vouchers |= 1u << n->index;
}

void timelines_note_asked(const struct world *w, struct question *q)
{
    for (const struct node *n = w->nodes; q->timeline.watermark && n < w->nodes + w->n_nodes; n++)
        for (uint32_t i = 0; n->alive && i < n->n_workers; i++)
            note_voucher(n, i, q);
}

static void check_filled(struct world *w, const struct node *n, const struct worker *worker)
{
    const struct ring *ring = worker_ring(worker);

    for (size_t i = 0; ring && i < ring_wire(ring)->n_steps; i++) {
        uint32_t p = ring_wire(ring)->steps[i].partition;

        if (timeline_of(worker, p).id && ring_home(ring, p, n->index).stay != STAY_READY)
            sim_fail(w, "%s is on a timeline of partition %u while it is being filled", n->name, p);
    }
}

void timelines_look(struct world *w, const struct node *n, uint32_t worker)
{
    if (!w->options.timelines || !w->feed)
        return;
    check_filled(w, n, n->workers[worker]);
    for (struct reader *r = w->feed->readers; r < w->feed->readers + FEED_READERS; r++)
        for (size_t i = 0; i < r->n_questions; i++)
            if (r->questions[i].timeline.watermark)
                note_voucher(n, worker, &r->questions[i]);
}

void timelines_check_page(struct world *w, const struct question *q, const struct worker *worker,
                          const struct wire_source *source)
{
    uint32_t n = (uint32_t)__builtin_popcount(q->vouchers);
    struct ring_entry e;

    w->stats.covers[COVER_TIMELINE_USED] += source->from_watermark;
    w->stats.covers[COVER_TIMELINE_FALLBACK] +=
        q->deletes && q->timeline.watermark > q->time && !source->from_watermark;
    if (!source->from_watermark)
        return;
    ring_lookup(worker_ring(worker), source->partition, &e);
    if (n <= e.n_counted / 2)
        sim_fail(w, "call %" PRIu64 " starts from a watermark that only %u slots have had", q->call,
                 n);
}
