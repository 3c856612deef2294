/* feed_outage: outages that are staged at the end of a run with --timelines --feed. Random faults
 * seldom last long enough to bring these about. See feed.h, and timelines.c for the rules.
 *
 *   crash      A node stays down. Tokens must pass all writes, and readers resume from them. The
 *              watermarks also rise while programs are busy, and slots differ for a while. The
 *              readers may then stay away until the kept floor has passed their watermarks.
 *   partition  A node is cut off, so it stays on its timelines, and takes writes at `one`. It
 *              returns with them after the tokens have passed them. The readers resume either when
 *              all slots have them, or at once and with a second node down.
 *   move       A slot moves away and back, to a process that still remembers its timeline.
 *   rival      A second driver opens a round with the floor of the last one. No slot may join it.
 */
#include "tests/sim/feed.h"

#include "client/library/watch/watcher_state.h"
#include "proto/base/number.h"
#include "server/core/upkeep/floor.h"

/* Time in which a node that starts catches up with a few keys. */
#define START_US (5 * SECOND)
/* Time for a few settling rounds, whose floors pass all writes from before. */
#define ROUNDS_US (3 * SECOND)
/* Time in which all slots get the result of a round, or a link comes up. */
#define SPREAD_US (400 * MS)
/* Time for two moves, each of which may have to begin again. */
#define MOVES_US (120 * SECOND)
/* The ids of real rounds are odd. */
#define RIVAL_ROUND 2u

/* A floor that a wrong clock has opened keeps slots from joining rounds until that time. */
static bool survives_a_node(const struct world *w)
{
    for (uint32_t p = 0; p < ring_wire(rings_newest(w))->n_partitions; p++) {
        struct ring_entry e;

        ring_lookup(rings_newest(w), p, &e);
        if (e.n_counted > 0 && e.n_ready < 3)
            return false;
    }
    return !feed_has_wrong_clocks(w);
}

static struct node *member_node(struct world *w, uint32_t member)
{
    const struct ring *ring = rings_newest(w);

    return &w->nodes[ring_member_node(ring, member % (uint32_t)ring_wire(ring)->n_members)];
}

/* Stops the readers with their tokens saved, until that much later. True if some token has a
 * watermark. */
static bool stop_readers(struct world *w, uint64_t away_us)
{
    bool has_watermark = false;

    for (struct reader *r = w->feed->readers; r < w->feed->readers + FEED_READERS; r++) {
        for (size_t i = 0; r->is_open && feed_can_read(w, r) && i < r->watcher->watch_spans.n; i++)
            has_watermark |= r->watcher->watch_spans.list[i]->mark.timeline.watermark != 0;
        if (feed_has_bucket(w, r))
            feed_reader_stop(w, r, w->now_us + away_us);
    }
    return has_watermark;
}

/* For ROUNDS_US, the disks of all other nodes refuse all keys. */
static void jam_others(struct world *w, const struct node *n)
{
    for (uint32_t key = 0; key < w->n_keys; key++)
        w->rests.keys[key] = (struct rest){
            .jammed = ~(1u << n->index), .jammed_us = w->now_us + ROUNDS_US, .is_staged = true};
}

/* ---- crash --------------------------------------------------------------------------------- */

static void write_while_readers_are_busy(struct world *w, const struct node *up)
{
    for (struct reader *r = w->feed->readers; r < w->feed->readers + FEED_READERS; r++)
        r->busy_us = max_u64(r->busy_us, w->now_us + ROUNDS_US);
    feed_write_all(w, OP_PUT, LEVEL_QUORUM, up->index);
    feed_await_readers(w);
}

static void write_to_one_slot(struct world *w, const struct node *up)
{
    jam_others(w, up);
    feed_write_all(w, OP_PUT, LEVEL_ONE, up->index);
    feed_await_readers(w);
}

static void resume_from_watermarks(struct world *w)
{
    uint64_t n_used = w->stats.covers[COVER_TIMELINE_USED];
    bool has_watermark = stop_readers(w, SPREAD_US);

    sim_run_for(w, SPREAD_US + 100 * MS);
    feed_await_readers(w);
    if (has_watermark && n_used == w->stats.covers[COVER_TIMELINE_USED])
        sim_fail(w, "no reader resumes from its watermark while a node is down");
    w->stats.covers[COVER_TIMELINE_OUTAGE] += has_watermark;
}

static void stage_crash(struct world *w, struct node *down, const struct node *up)
{
    uint64_t keep_ms = w->feed->keep_ms, away_us = START_US;

    sim_trace(w, "readers settle while %s stays down", down->name);
    node_crash(w, down);
    w->feed->is_settling = w->feed->is_outage = true;
    feed_await_readers(w);
    write_while_readers_are_busy(w, up);
    write_to_one_slot(w, up);
    resume_from_watermarks(w);
    if (keep_ms * MS < START_US) {
        away_us += FEED_STEPS_MS(keep_ms) * MS;
        stop_readers(w, away_us);
    }
    w->feed->is_settling = w->feed->is_outage = false;
    node_start(w, down);
    sim_run_for(w, away_us);
    feed_settle(w);
}

/* ---- partition ----------------------------------------------------------------------------- */

static void set_cut_off(struct world *w, const struct node *n, bool is_cut_off)
{
    for (uint32_t i = 0; i < w->n_nodes; i++) {
        if (i == n->index)
            continue;
        net_block(w, i, n->index, is_cut_off);
        net_block(w, n->index, i, is_cut_off);
        if (is_cut_off) {
            net_break(w, i, n->index, MS);
            net_break(w, n->index, i, MS);
        }
    }
}

/* second: the node that is down while the readers resume, or NULL. The jam then keeps rounds from
 * succeeding, so the slots that are left stay on one timeline, at different watermarks. */
static void stage_partition(struct world *w, uint32_t member, struct node *second)
{
    const struct node *lone = member_node(w, member);

    sim_trace(w, "%s takes writes while it is cut off", lone->name);
    w->feed->is_settling = true;
    feed_await_readers(w);
    set_cut_off(w, lone, true);
    /* The others run no rounds unless they have writes too. */
    feed_write_all(w, OP_PUT, LEVEL_QUORUM, member_node(w, member + 1)->index);
    feed_write_all(w, OP_PUT, LEVEL_ONE, lone->index);
    sim_run_for(w, ROUNDS_US);
    stop_readers(w, second ? SPREAD_US : START_US);
    set_cut_off(w, lone, false);
    if (second) {
        node_crash(w, second);
        jam_others(w, lone);
        sim_run_for(w, ROUNDS_US);
        node_start(w, second);
    }
    sim_run_for(w, START_US);
    feed_settle(w);
}

/* ---- move ---------------------------------------------------------------------------------- */

/* With one node to spare, the second move is back to the first node. */
static void stage_moves(struct world *w, uint32_t key)
{
    uint64_t limit_us = w->now_us + MOVES_US;
    struct ring_entry e;
    int node;

    if (!w->moves || check_is_dropped(w, key))
        return;
    ring_lookup(rings_newest(w), check_partition(w, key), &e);
    node = (int)e.slots[e.primary].node;
    for (uint32_t i = 0; i < 2 && node >= 0; i++) {
        node = rings_move_away(w, check_partition(w, key), (uint32_t)node);
        while (!w->failed && rings_unfinished(w) > 0) {
            if (w->now_us > limit_us)
                sim_fail(w, "the slot of key %u does not move although everything is healed", key);
            sim_run_for(w, 100 * MS);
        }
        sim_run_for(w, SPREAD_US);
    }
}

/* ---- rival --------------------------------------------------------------------------------- */

/* Real drivers choose the same floor only if they begin in the same millisecond, so the rival's
 * request is made here. Its link does not exist, and the reply is lost. */
static void open_rival_round(struct world *w, uint32_t partition, struct node *n)
{
    const struct ring *ring = rings_newest(w);
    struct ring_home home = ring_home(ring, partition, n->index);
    uint32_t worker = ring_owner(ring, partition, n->n_workers);
    const struct floor *f = n->alive ? floor_of(n->workers[worker], partition) : NULL;
    struct wire_peer msg = {
        .type = PEER_PURGE,
        .ring_epoch = ring_epoch(ring),
        .replica = {partition, home.slot, home.incarnation, ring_wire(ring)->fence[partition]},
        .u.purge = {.step = PURGE_OPEN, .round = RIVAL_ROUND, .by_majority = true}};
    struct event in = {.type = EVENT_PEER, .u.peer = {.from.kind = ADDR_LINK, .msg = &msg}};

    if (!f || !f->timeline.round)
        return;
    msg.u.purge.floor.hlc = f->opened.hlc;
    node_step(w, n, worker, &in);
    if (f->timeline.round == RIVAL_ROUND)
        sim_fail(w, "%s joins two rounds of partition %u that have one floor", n->name, partition);
}

/* ---- all of them --------------------------------------------------------------------------- */

void feed_stage_outages(struct world *w)
{
    uint32_t member;

    if (!w->options.timelines || w->failed || !survives_a_node(w))
        return;
    if (majority_restore_vote(w))
        sim_run_for(w, START_US);
    member = (uint32_t)sim_below(w, ring_wire(rings_newest(w))->n_members);
    for (uint32_t key = 0; key < w->n_keys; key++)
        if (!check_is_dropped(w, key))
            open_rival_round(w, check_partition(w, key), member_node(w, member));
    stage_moves(w, 0);
    stage_crash(w, member_node(w, member), member_node(w, member + 1));
    stage_partition(w, member, NULL);
    stage_partition(w, member + 1, member_node(w, member + 2));
}
