/* cutover: the mode `sim --cutover`. The strong bucket is switched to a copy, and back, again and
 * again (server/core/ring/bucket_cutover.h).
 *
 *     PAUSE --> all have reached it --> SWITCH --> RESUME, as early as the nodes allow --> a rest
 *
 * Just before a SWITCH, some nodes stop getting rings. Mostly the network is partitioned between
 * them and the others too, and often it heals before they hear of the switch.
 *
 *   fenced  from the RESUME on the copy may have writes. So until the switch back no member answers
 *           a request for the old bucket that began later, unless it is at level one
 *
 * The copy stays empty, since the clients of the simulator know their buckets by id. They retry
 * until their bucket is back, and all other rules hold through that.
 */
#include "tests/sim/txn.h"

#include "proto/level.h"
#include "server/core/placement/job.h"
#include "server/core/ring/bucket_cutover.h"
#include "server/core/ring/buckets.h"

#include <stdlib.h>

#define DEAF_US (3 * SECOND) /* longest time for which a node gets no ring */
#define PROBES 12u           /* gets of the old bucket, in one rest */
#define FINISH_US (30 * SECOND)

enum cutover_stage {
    CUTOVER_RESTING,
    CUTOVER_PAUSED,
    CUTOVER_SWITCHED
};

struct cutover {
    enum cutover_stage stage;
    uint32_t bucket;   /* of the keys */
    uint32_t from, to; /* of the switch that is under way, or comes next */
    uint64_t epoch;    /* that the members are asked for */
    uint32_t reached;  /* a bit for each node that has it */
    uint32_t side;     /* a bit for each node that is cut off; 0: the network is whole */
    uint64_t heal_us, deaf_us[SIM_NODES_MAX];
    uint64_t open_us; /* since when the copy takes writes; SIM_NEVER: it takes none */
    uint32_t n_probes;
};

static void look_again(struct world *w, uint64_t after_us)
{
    sim_push(w, w->now_us + after_us, (struct item){.type = ITEM_CUTOVER});
}

void cutover_init(struct world *w)
{
    const struct wire_bucket_request order = {
        .order = BUCKET_CREATE, .bucket = {.name = slice_str("copy"), .kind = BUCKET_STRONG}};
    struct ring *first = w->rings[0];
    struct wire_ring ring = *ring_wire(first);
    struct cutover *c;
    struct arena arena;

    if (!w->options.cutover || w->is_calm)
        return;
    c = w->cutover = calloc(1, sizeof(*c));
    arena_init(&arena, JOB_ARENA_BUDGET);
    ring.level = LEVEL_FEED;
    if (!c || buckets_change(&ring, &order, &arena, &c->to) < 0 ||
        ring_new(&ring, members_intern, w, &w->rings[0]) < 0)
        abort();
    ring_unref(first);
    arena_deinit(&arena);
    c->bucket = c->from = parts_bucket(w, SIM_BUCKET_STRONG);
    c->open_us = SIM_NEVER;
    look_again(w, SECOND + sim_below(w, SECOND));
}

/* ---- the nodes that do not hear of it ---------------------------------------------------- */

static void set_side(struct world *w, uint32_t side)
{
    uint32_t cut = side ? side : w->cutover->side;

    for (uint32_t a = 0; a < w->n_nodes; a++)
        for (uint32_t b = 0; b < w->n_nodes; b++)
            if ((cut >> a & 1) != (cut >> b & 1))
                net_block(w, a, b, side != 0);
    w->cutover->side = side;
}

static void cut_off(struct world *w)
{
    struct cutover *c = w->cutover;
    uint32_t side = (uint32_t)sim_below(w, 1u << w->n_nodes);

    for (uint32_t i = 0; i < w->n_nodes; i++)
        if (side >> i & 1)
            c->deaf_us[i] = w->now_us + sim_below(w, DEAF_US);
    c->heal_us = w->now_us + sim_below(w, DEAF_US);
    if (c->side || sim_chance(w, 300))
        return;
    sim_trace(w, "nodes %x are cut off", side);
    set_side(w, side);
}

bool cutover_delays_ring(struct world *w, const struct item *item)
{
    if (!w->cutover || w->healed || w->cutover->deaf_us[item->node] <= w->now_us)
        return false;
    sim_push(w, w->now_us + 20 * MS, *item);
    return true;
}

/* ---- the operator ------------------------------------------------------------------------ */

static struct wire_bucket_request order_of(const struct cutover *c, enum wire_bucket_order kind)
{
    return (struct wire_bucket_request){.order = kind, .bucket.id = c->from, .copy = c->to};
}

static void decide(struct world *w, enum wire_bucket_order kind, enum cutover_stage stage)
{
    static const char *const words[] = {"resumed", "paused", "switched"};
    struct cutover *c = w->cutover;
    struct wire_bucket_request order = order_of(c, kind);
    struct job_edit e;
    struct arena arena;

    rings_open_edit(w, &e, &arena);
    if (cutover_change(&e.next, &order, verdict_true_ms(w), &arena) < 0)
        abort();
    sim_trace(w, "bucket %x is %s", c->from, words[stage]);
    c->stage = stage;
    c->epoch = e.next.epoch;
    c->reached = 0;
    e.is_edited = true;
    rings_close_edit(w, &e, &arena);
}

/* Notes by member who has reached the epoch. True if all have. */
static bool ask_members(struct world *w, bool *ret_has_confirmed)
{
    struct cutover *c = w->cutover;
    bool have_all = true;

    for (uint32_t m = 0; m < ring_wire(rings_newest(w))->n_members; m++) {
        uint32_t i = ring_member_node(rings_newest(w), m);

        c->reached |= (uint32_t)node_has_reached(w, &w->nodes[i], c->epoch) << i;
        ret_has_confirmed[m] = c->reached >> i & 1;
        have_all &= ret_has_confirmed[m];
    }
    return have_all;
}

static void resume(struct world *w, bool have_all)
{
    struct cutover *c = w->cutover;
    uint32_t retired = c->from;

    decide(w, BUCKET_RESUME, CUTOVER_RESTING);
    c->from = c->to;
    c->to = retired;
    c->open_us = retired == c->bucket ? w->now_us : SIM_NEVER;
    c->n_probes = PROBES;
    w->stats.covers[COVER_CUTOVER_EARLY] += retired == c->bucket && !have_all;
}

static void probe(struct world *w)
{
    uint32_t key = strong_draw_key(w), node = (uint32_t)sim_below(w, w->n_nodes);

    if (w->cutover->open_us != SIM_NEVER && expiry_bucket(w, key) == w->cutover->bucket)
        strong_offer(w, OP_GET, key, node);
}

static bool is_over(const struct world *w)
{
    const struct cutover *c = w->cutover;

    return c->stage == CUTOVER_RESTING && c->from == c->bucket &&
           (w->healed || !rings_have_room(w));
}

void cutover_act(struct world *w)
{
    struct cutover *c = w->cutover;
    struct wire_bucket_request order = order_of(c, BUCKET_RESUME);
    bool has_confirmed[SIM_NODES_MAX], have_all = ask_members(w, has_confirmed);

    if (c->side && (w->now_us >= c->heal_us || is_over(w)))
        set_side(w, 0);
    if (is_over(w))
        return;
    if (c->stage == CUTOVER_RESTING && c->n_probes > 0 && !w->healed) {
        c->n_probes--;
        probe(w);
    } else if (c->stage == CUTOVER_RESTING) {
        decide(w, BUCKET_PAUSE, CUTOVER_PAUSED);
    } else if (c->stage == CUTOVER_PAUSED && have_all) {
        if (c->from == c->bucket && !w->healed)
            cut_off(w);
        c->open_us = SIM_NEVER;
        decide(w, BUCKET_SWITCH, CUTOVER_SWITCHED);
    } else if (c->stage == CUTOVER_SWITCHED &&
               cutover_may_resume(ring_wire(rings_newest(w)), &order, has_confirmed)) {
        resume(w, have_all);
    }
    look_again(w, 1 + sim_below(w, c->stage == CUTOVER_RESTING ? 150 * MS : 20 * MS));
}

void cutover_finish(struct world *w)
{
    uint64_t limit_us = w->now_us + FINISH_US;

    if (!w->cutover)
        return;
    while (!w->failed && !is_over(w) && w->now_us < limit_us)
        sim_run_for(w, 100 * MS);
    if (!is_over(w))
        sim_fail(w, "a cutover does not end although everything is healed");
    sim_run_for(w, SECOND); /* until all know */
}

/* ---- what must hold ---------------------------------------------------------------------- */

/* A transaction that is refused shows only the key of the refused item. */
static bool shows_old_bucket(const struct world *w, const struct call *call,
                             const struct wire_response *res)
{
    const struct txn *x = call->op == OP_TXN ? w->strong->tasks[call->task - 1].txn : NULL;
    uint32_t bucket = w->cutover->bucket;

    for (uint32_t i = 0; x && !x->asks && i < x->n_items; i++)
        if (expiry_bucket(w, x->items[i].key) == bucket &&
            (res->u.txn.outcome != TXN_REFUSED || res->u.txn.refused == i))
            return true;
    return !x && call->task && call->level != LEVEL_ONE && expiry_bucket(w, call->key) == bucket;
}

void cutover_check_reply(struct world *w, const struct node *n, uint64_t id,
                         const struct wire_response *res)
{
    const struct call *call = &w->history.calls[id];

    if (w->cutover && !res->error.code && call->start_us >= w->cutover->open_us &&
        members_has(w, w->n_rings - 1, n) && shows_old_bucket(w, call, res))
        sim_fail(w, "%s answers call %llu from the old bucket although the copy takes writes",
                 n->name, (unsigned long long)id);
}
