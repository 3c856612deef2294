/* feed_pause: pauses of a bucket, as before a switch to its copy. See feed.h.
 *
 *     PAUSE --> each member is asked, late and at any moment --> all have reached it --> RESUME
 *
 *   quiet   from then until the ring that resumes, no member acknowledges a write to the bucket. So
 *           a reader that begins then has all of them, by the rule `ready` of feed_check.c
 *
 * The names are not exchanged here, but in cutover.c.
 */
#include "tests/sim/feed.h"

#include "server/core/placement/job.h"
#include "server/core/ring/bucket_cutover.h"
#include "server/core/ring/buckets.h"
#include "tests/sim/txn.h"

#include <stdlib.h>

static void look_again(struct world *w, uint64_t after_us)
{
    sim_push(w, w->now_us + after_us, (struct item){.type = ITEM_PAUSE});
}

void feed_pause_init(struct world *w, struct wire_ring *first, struct arena *arena)
{
    const struct wire_bucket_request order = {.order = BUCKET_CREATE,
                                              .bucket.name = slice_str("copy")};
    struct pause_run *p = &w->feed->pause;

    p->bucket = w->feed->readers[0].config.bucket;
    if (p->bucket == BUCKET_DEFAULT || w->is_calm || !sim_chance(w, 400))
        return;
    if (buckets_change(first, &order, arena, &p->copy) < 0)
        abort();
    look_again(w, SECOND + sim_below(w, 2 * SECOND));
}

static void decide(struct world *w, enum wire_bucket_order kind)
{
    struct pause_run *p = &w->feed->pause;
    struct wire_bucket_request order = {.order = kind, .bucket.id = p->bucket, .copy = p->copy};
    struct job_edit e;
    struct arena arena;

    rings_open_edit(w, &e, &arena);
    if (cutover_change(&e.next, &order, verdict_true_ms(w), &arena) < 0)
        abort();
    sim_trace(w, "bucket %x is %s", p->bucket, kind == BUCKET_PAUSE ? "paused" : "resumed");
    p->epoch = kind == BUCKET_PAUSE ? e.next.epoch : 0;
    p->reached = 0;
    p->is_quiet = false;
    e.is_edited = true;
    rings_close_edit(w, &e, &arena);
}

/* True once all members have said so. */
static bool ask_members(struct world *w)
{
    struct pause_run *p = &w->feed->pause;
    bool have_all = true;

    for (uint32_t i = 0; i < w->n_nodes; i++) {
        p->reached |= (uint32_t)node_has_reached(w, &w->nodes[i], p->epoch) << i;
        have_all &= (p->reached >> i & 1) || !members_has(w, w->n_rings - 1, &w->nodes[i]);
    }
    return have_all;
}

void feed_pause_act(struct world *w)
{
    struct pause_run *p = &w->feed->pause;

    if (ring_has_dropped(rings_newest(w), p->bucket)) {
        p->is_quiet = false;
    } else if (p->epoch && (p->is_quiet || w->healed || sim_chance(w, 2))) {
        decide(w, BUCKET_RESUME);
        look_again(w, SECOND + sim_below(w, 2 * SECOND));
    } else if (p->epoch) {
        p->is_quiet = ask_members(w);
        w->stats.covers[COVER_FEED_QUIET] += p->is_quiet;
        look_again(w, 1 + sim_below(w, p->is_quiet ? SECOND : 10 * MS));
    } else if (!w->healed && rings_have_room(w)) {
        decide(w, BUCKET_PAUSE);
        look_again(w, 1);
    }
}

static bool writes(const struct world *w, const struct call *c, uint32_t bucket)
{
    const struct txn *x = c->op == OP_TXN ? w->strong->tasks[c->task - 1].txn : NULL;

    for (uint32_t i = 0; x && !x->asks && i < x->n_items; i++)
        if (expiry_bucket(w, x->items[i].key) == bucket && x->items[i].what.kind < UPDATE_GET)
            return true;
    return !x && op_writes(c->op) && expiry_bucket(w, c->key) == bucket;
}

void feed_pause_check_reply(struct world *w, const struct node *n, uint64_t id,
                            const struct wire_response *res)
{
    if (w->feed && w->feed->pause.is_quiet && !res->error.code &&
        members_has(w, w->n_rings - 1, n) &&
        writes(w, &w->history.calls[id], w->feed->pause.bucket))
        sim_fail(w, "%s acknowledges call %llu although all have reached the pause", n->name,
                 (unsigned long long)id);
}
