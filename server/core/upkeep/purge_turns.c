/* purge_turns: which partition has its purge round next, and when. See purge.h.
 *
 * Each partition has one turn per age, or PURGE_EXPIRING_TURNS if it has records with a moment. At
 * its turn the driver counts its tombstones and expired records, and begins a round if they are
 * worth it. The other nodes check whether their last purge left such records behind. Turns are
 * spread at random over the age, so they rarely need pacing. Turns that come late or together wait
 * for one of the PURGE_ROUNDS entries, and for a pause after each other.
 *
 * When a node is full, all its partitions have their turn at once, and again every few seconds,
 * until none has tombstones or expired records that are worth a round.
 *
 * Settling rounds have no turns. Once a minute a pass goes over all partitions, and begins one
 * where it is needed. Each ring begins a pass too, since it may bring a feed, a split or the end of
 * a move.
 */
#include "proto/base/number.h"
#include "proto/level.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/purge.h"
#include <stdlib.h>

/* Most waiting purges that lengthen the pause between two rounds, so that rounds never stop. */
#define BACKLOG_MAX 8u

/* ---- the next ------------------------------------------------------------------------------ */

static bool has_clock_off(const struct worker *w, uint32_t node)
{
    if (node == w->node)
        return clock_is_off(&w->clock, w->wall_ms);
    return node < WORKER_NODES_MAX && w->nodes[node].clock_off;
}

bool purge_drives(const struct worker *w, uint32_t partition, bool is_strong)
{
    struct ring_entry entry;

    if (ring_owner(w->ring, partition, w->n_workers) != w->index)
        return false;
    ring_lookup(w->ring, partition, &entry);
    for (uint32_t i = 0; i < entry.n_slots; i++) {
        const struct ring_slot *s = &entry.slots[(entry.primary + i) % entry.n_slots];

        if (s->state == SLOT_READY && worker_node_up(w, s->node) && !has_clock_off(w, s->node) &&
            !(is_strong && worker_node_barred(w, s->node, &entry)))
            return s->node == w->node;
    }
    return false;
}

/* True if we drive the partition's rounds, and no slot is being filled or moved. While a slot is
 * away, a round can only open, and is made only if its floor has a moment. */
static bool may_begin(const struct worker *w, struct purge_round *r)
{
    const struct ring_entry *entry = &r->entry;

    if (ring_move(w->ring, r->partition))
        return false;
    ring_lookup(w->ring, r->partition, &r->entry);
    r->opens_only = false;
    for (uint32_t i = 0; i < entry->n_slots; i++) {
        const struct ring_slot *s = &entry->slots[i];

        if (s->state == SLOT_NONE)
            continue;
        if (s->state != SLOT_READY)
            return false;
        r->opens_only |= !worker_node_up(w, s->node);
    }
    if (r->opens_only && !purge_next_floor(w, r->partition).expiry_ms)
        return false;
    return purge_drives(w, r->partition, false);
}

static bool is_under_way(const struct purge *pu, uint32_t partition, bool settles)
{
    for (uint32_t i = 0; i < pu->n_rounds; i++)
        if (pu->rounds[i].stage != PURGE_IDLE && pu->rounds[i].partition == partition &&
            pu->rounds[i].settles == settles)
            return true;
    return false;
}

/* True if a node that holds the partition is full. */
static bool is_on_full_node(const struct worker *w, uint32_t partition)
{
    struct ring_entry entry;

    ring_lookup(w->ring, partition, &entry);
    for (uint32_t i = 0; i < entry.n_slots; i++)
        if (entry.slots[i].state != SLOT_NONE && entry.slots[i].node < WORKER_NODES_MAX &&
            w->nodes[entry.slots[i].node].full)
            return true;
    return false;
}

void purge_room_changed(struct worker *w)
{
    struct purge *pu = w->purge;

    for (uint32_t p = 0; pu->turns && p < pu->n; p++) {
        if (pu->turns[p].due_ms == UINT64_MAX || pu->turns[p].pressed || !is_on_full_node(w, p))
            continue;
        pu->turns[p].pressed = true;
        pu->turns[p].due_ms = pu->look_ms = w->now_ms;
    }
    purge_note_due(w);
}

/* True if the partition's turn has work to do. Records that the last round released are not
 * counted again before they are gone: a second round would read them all on every slot. */
static bool take_turn(struct worker *w, struct purge_round *r, uint32_t partition)
{
    struct purge *pu = w->purge;

    floor_purge_dropped(w, partition); /* a crash or a late write may have left records */
    if (is_under_way(pu, partition, false) || floor_is_purging(w, partition))
        return false;
    r->partition = partition;
    r->settles = r->by_majority = false;
    r->drives = may_begin(w, r);
    pu->turns[partition].n_passed += r->drives;
    return r->drives || floor_wants_look(w, partition);
}

/* Pause after a turn: short enough for all partitions to have theirs within an age, even if all are
 * due at once. */
static uint64_t pause_ms(const struct purge *pu, uint64_t age_ms, bool hurries)
{
    uint64_t share_ms = age_ms / pu->n;
    uint64_t most_ms = hurries ? PURGE_PRESSED_PAUSE_MS : PURGE_PAUSE_MS;

    return share_ms < most_ms ? share_ms : most_ms;
}

/* Pause after a round has begun. Its messages and syncs disturb clients on all its nodes. So under
 * load a worker begins them no faster than it must to give its part of the partitions one round per
 * age. A round that comes later removes more.
 *
 * Nor should rounds run ahead of the store. Each node would work off its backlog in its own order,
 * and repair and later rounds would read all that differs meanwhile. */
static uint64_t round_pause_ms(const struct worker *w)
{
    const struct purge *pu = w->purge;
    uint64_t n_drivers = (uint64_t)w->n_workers * ring_wire(w->ring)->n_members;
    uint64_t ms = min_u64(pu->age_ms * n_drivers / pu->n, PURGE_PAUSE_MS);

    ms *= 1 + min_u32(w->floors->n_due, BACKLOG_MAX);
    return ms * scheduler_load(&w->scheduler, w->now_ms) / SCHEDULER_WINDOW_MS;
}

static uint64_t period_ms(const struct purge *pu, const struct purge_turn *turn)
{
    return turn->pressed && pu->age_ms > PURGE_PRESSED_TURN_MS ? PURGE_PRESSED_TURN_MS : pu->age_ms;
}

/* The next partition whose turn has come; false: none. Notes when to look again. */
static bool next_turn(struct worker *w, struct purge_round *r)
{
    struct purge *pu = w->purge;
    uint64_t next_ms = UINT64_MAX;

    for (uint32_t k = 0; k < pu->n; k++) {
        uint32_t p = pu->cursor;
        struct purge_turn *turn = &pu->turns[p];

        pu->cursor = p + 1 < pu->n ? p + 1 : 0;
        if (turn->due_ms <= w->now_ms) {
            turn->due_ms = w->now_ms + period_ms(pu, turn);
            if (take_turn(w, r, p)) {
                pu->look_ms = w->now_ms + pause_ms(pu, pu->age_ms, turn->pressed);
                if (!turn->pressed)
                    pu->look_ms = max_u64(
                        pu->look_ms, scheduler_next_ms(&w->scheduler, WORK_CLEANUP, w->now_ms));
                return true;
            }
        }
        next_ms = turn->due_ms < next_ms ? turn->due_ms : next_ms;
    }
    pu->look_ms = next_ms > w->now_ms + PURGE_BATCH_MS ? next_ms : w->now_ms + PURGE_BATCH_MS;
    return false;
}

/* ---- is it worth it? ----------------------------------------------------------------------- */

/* Counts the partition's records. For a partition smaller than a zone the whole zone is counted,
 * which is cheap; its other partitions are probably alike. */
static void ask_info(struct worker *w, struct purge_round *r, struct effects *out)
{
    struct effect *e = worker_emit(out, EFFECT_INFO);
    uint64_t zone = UINT64_MAX / STORE_ZONES;

    purge_round_move(r, PURGE_INFO);
    r->question = ++w->purge->n_questions;
    e->u.info.cookie = id_make(OWNER_PURGE, r->question);
    e->u.info.range = ring_range(w->ring, r->partition);
    e->u.info.feeds = w->floors->feeds;
    if (!ring_row(w->ring, r->partition) && e->u.info.range.last - e->u.info.range.first < zone)
        e->u.info.range =
            (struct store_range){e->u.info.range.first & ~zone, e->u.info.range.first | zone};
}

static bool has_tombstones_due(const struct purge_turn *turn, const struct store_info *info)
{
    uint32_t share = turn->pressed ? PURGE_PRESSED_SHARE : PURGE_SHARE;

    return info->n_tombstones > 0 &&
           (info->n_tombstones * share >= info->n_records || turn->n_passed >= PURGE_PERIODS_MAX);
}

/* On a full node any expired record is worth a round: a few values may take all the space. */
static bool has_expired_due(const struct purge_turn *turn, const struct store_info *info,
                            uint64_t expiry_ms)
{
    if (info->n_expiring == 0 || info->first_end_ms > expiry_ms)
        return false;
    return turn->pressed || turn->n_passed >= PURGE_PERIODS_MAX ||
           (info->due_ms <= expiry_ms && info->n_expiring * PURGE_SHARE >= info->n_records);
}

static bool is_worth_it(const struct worker *w, const struct purge_round *r,
                        const struct store_info *info)
{
    const struct purge_turn *turn = &w->purge->turns[r->partition];
    struct purge_floor floor = purge_next_floor(w, r->partition);

    return has_expired_due(turn, info, floor.expiry_ms) ||
           (!r->opens_only && has_tombstones_due(turn, info)) ||
           (!r->opens_only && floor_step_is_due(w, r->partition, floor.hlc));
}

static void hasten_turn(struct worker *w, struct purge_turn *turn)
{
    struct purge *pu = w->purge;
    uint64_t due_ms = w->now_ms + pu->age_ms / PURGE_EXPIRING_TURNS;

    turn->due_ms = due_ms < turn->due_ms ? due_ms : turn->due_ms;
    pu->look_ms = due_ms < pu->look_ms ? due_ms : pu->look_ms;
}

/* A floor is permanent, so it is never taken from a clock that may be wrong, or that was set less
 * than an age ago or while this node was down: records that are seconds old would pass for
 * older. */
static void take_info(struct worker *w, struct purge_round *r, const struct store_info *info)
{
    struct purge *pu = w->purge;
    struct purge_turn *turn = &pu->turns[r->partition];
    uint64_t age_ms = purge_age_ms(pu, r->partition);

    if (!r->drives || r->opens_only)
        floor_looked(w, r->partition, info);
    if (!r->drives)
        return;
    if (info->n_expiring > 0)
        hasten_turn(w, turn);
    if (turn->pressed && has_expired_due(turn, info, w->wall_ms) &&
        !purge_next_floor(w, r->partition).expiry_ms)
        w->keeps_expired_ms = w->now_ms + PURGE_KEPT_TOLD_MS;
    if (!is_worth_it(w, r, info))
        turn->pressed = turn->pressed && is_on_full_node(w, r->partition);
    else if (purge_round_holds(w, r) && clock_ran_for(&w->clock, w->now_ms, age_ms) &&
             w->wall_ms > age_ms)
        purge_round_open(w, r, purge_next_floor(w, r->partition));
    if (r->stage != PURGE_IDLE && !turn->pressed)
        pu->look_ms = max_u64(pu->look_ms, w->now_ms + round_pause_ms(w));
}

void purge_recv_info(struct worker *w, const struct event *in)
{
    struct purge_round *r = w->purge->rounds, *end = r + w->purge->n_rounds;

    while (r < end &&
           (r->stage != PURGE_INFO || id_make(OWNER_PURGE, r->question) != in->u.info.cookie))
        r++;
    if (r == end)
        return;
    purge_round_move(r, PURGE_IDLE);
    if (!in->u.info.error)
        take_info(w, r, &in->u.info.info);
    purge_note_due(w);
}

/* ---- settling rounds ----------------------------------------------------------------------- */

static uint64_t settle_ms(const struct purge *pu)
{
    return pu->age_ms < PURGE_SETTLE_MS ? pu->age_ms : PURGE_SETTLE_MS;
}

/* True if other slots may have records of which ours has no note. */
static bool misses_writes(const struct worker *w)
{
    return w->nodes[w->node].full && ring_wire(w->ring)->level >= LEVEL_TIMELINES;
}

/* A floor that would rise by little from `from` is left as it is, however often rings come. Rounds
 * by majority go on while any record is above the settled floor, even without new writes: we would
 * not know if another slot had left the timeline. */
static bool wants_settling(const struct worker *w, uint32_t partition, uint64_t from, uint64_t hlc)
{
    const struct floor *f = floor_of(w, partition);
    uint64_t settled = floor_settled(w, partition), rise_ms;

    if (!f || hlc <= from || !floor_settles(w, partition))
        return false;
    rise_ms = version_wall_ms(hlc - from);
    return rise_ms >= settle_ms(w->purge) / 2 &&
           (f->fed > settled || misses_writes(w) || rise_ms >= PURGE_IDLE_SETTLE_MS ||
            (floor_has_feed(w, partition) &&
             rise_ms >= w->floors->keep_ms / PURGE_IDLE_SETTLE_PARTS));
}

/* True if we are to begin a settling round with this floor: of all slots, or else by majority. */
static bool may_settle(const struct worker *w, struct purge_round *r, uint64_t hlc)
{
    uint32_t p = r->partition;

    if (!wants_settling(w, p, floor_settled(w, p), hlc) || is_under_way(w->purge, p, true) ||
        !purge_drives(w, p, false))
        return false;
    r->by_majority = !may_begin(w, r) || r->opens_only;
    r->opens_only = false;
    ring_lookup(w->ring, p, &r->entry);
    return !r->by_majority ||
           (ring_wire(w->ring)->level >= LEVEL_TIMELINES && worker_reaches_majority(w, p) &&
            wants_settling(w, p, timeline_reach(w, p), hlc));
}

static void begin_pass(struct worker *w, bool hurries)
{
    struct purge *pu = w->purge;

    pu->pass.n_left = pu->n;
    pu->pass.begun_ms = w->now_ms;
    pu->pass.look_ms = w->has_feed ? w->now_ms : UINT64_MAX;
    pu->pass.hurries = hurries;
}

/* Begins the next settling round of the pass. The clock is needed as in take_info. */
static void pass_go_on(struct worker *w, struct purge_round *r)
{
    struct purge *pu = w->purge;
    uint64_t age_ms = settle_ms(pu), hlc;

    if (!clock_ran_for(&w->clock, w->now_ms, age_ms) || w->wall_ms <= age_ms) {
        pu->pass.look_ms = w->now_ms + PURGE_AGAIN_MS;
        return;
    }
    hlc = version_hlc_from_ms(w->wall_ms - age_ms);
    if (pu->pass.n_left == 0)
        begin_pass(w, false);
    while (pu->pass.n_left > 0) {
        r->partition = pu->pass.cursor = (pu->pass.cursor + 1) % pu->n;
        pu->pass.n_left--;
        if (!may_settle(w, r, hlc))
            continue;
        r->drives = r->settles = true;
        purge_round_open(w, r, (struct purge_floor){.hlc = hlc});
        break;
    }
    pu->pass.look_ms = pu->pass.n_left > 0 ? w->now_ms + pause_ms(pu, age_ms, pu->pass.hurries)
                                           : pu->pass.begun_ms + age_ms;
}

/* ---- what becomes runnable ----------------------------------------------------------------- */

static struct purge_round *idle_round(struct purge *pu)
{
    for (uint32_t i = 0; i < pu->n_rounds; i++)
        if (pu->rounds[i].stage == PURGE_IDLE)
            return &pu->rounds[i];
    return NULL;
}

static uint64_t round_due_ms(const struct purge_round *r)
{
    return r->stage == PURGE_ASKED || r->stage == PURGE_WAITING ? r->until_ms : UINT64_MAX;
}

void purge_note_due(struct worker *w)
{
    struct purge *pu = w->purge;
    uint64_t look_ms = pu->pass.look_ms < pu->look_ms ? pu->pass.look_ms : pu->look_ms;

    pu->due_ms = idle_round(pu) ? look_ms : UINT64_MAX;
    for (uint32_t i = 0; i < pu->n_rounds; i++) {
        uint64_t ms = round_due_ms(&pu->rounds[i]);

        pu->due_ms = ms < pu->due_ms ? ms : pu->due_ms;
    }
}

void purge_go_on(struct worker *w, struct effects *out)
{
    struct purge *pu = w->purge;
    struct purge_round *r = pu->rounds, *end = r + pu->n_rounds;

    while (r < end && round_due_ms(r) > w->now_ms)
        r++;
    if (r < end)
        purge_round_go_on(w, r, out);
    else if ((r = idle_round(pu)) && pu->pass.look_ms <= w->now_ms &&
             pu->pass.look_ms <= pu->look_ms)
        pass_go_on(w, r);
    else if (r && pu->look_ms <= w->now_ms && next_turn(w, r))
        ask_info(w, r, out);
    purge_note_due(w);
}

/* ---- life ---------------------------------------------------------------------------------- */

static void end_all(struct worker *w)
{
    struct purge *pu = w->purge;

    for (uint32_t i = 0; i < pu->n_rounds; i++)
        if (pu->rounds[i].stage == PURGE_INFO)
            purge_round_move(&pu->rounds[i], PURGE_IDLE);
        else if (pu->rounds[i].stage != PURGE_IDLE)
            purge_round_end(w, &pu->rounds[i], false);
    pu->n_rounds = 0;
}

/* Sets up the rounds for a shared ring of n partitions, and forgets all turns. False: no memory. */
static bool take_shape(struct worker *w, uint32_t n)
{
    struct purge *pu = w->purge;
    size_t n_leaves = ring_n_leaves(w->ring);

    end_all(w);
    free(pu->turns);
    free(pu->differs);
    pu->turns = NULL;
    pu->n = pu->n_shared = pu->cursor = 0;
    pu->differs = calloc(2 * PURGE_ROUNDS * n_leaves, sizeof *pu->differs);
    if (!pu->differs)
        return false;
    pu->n_shared = n;
    pu->n_rounds = PURGE_ROUNDS;
    for (uint32_t i = 0; i < pu->n_rounds; i++) {
        pu->rounds[i].differs = pu->differs + 2 * i * n_leaves;
        pu->rounds[i].left = pu->rounds[i].differs + n_leaves;
    }
    return true;
}

/* False: no memory. */
static bool add_turns(struct worker *w, uint32_t n)
{
    struct purge *pu = w->purge;
    struct purge_turn *turns = realloc(pu->turns, n * sizeof *turns);

    if (!turns)
        return false;
    pu->turns = turns;
    for (; pu->n < n; pu->n++)
        turns[pu->n] = (struct purge_turn){.due_ms = UINT64_MAX};
    pu->look_ms = w->now_ms;
    return true;
}

/* Gives a turn, at a random time within an age, to each partition that this worker has come to own:
 * it is new, or has changed its band. */
static void follow_owners(struct worker *w)
{
    struct purge *pu = w->purge;

    for (uint32_t p = 0; p < pu->n; p++) {
        if (ring_owner(w->ring, p, w->n_workers) != w->index) {
            pu->turns[p] = (struct purge_turn){.due_ms = UINT64_MAX};
        } else if (pu->turns[p].due_ms == UINT64_MAX) {
            pu->turns[p].due_ms = w->now_ms + prng_below(&w->prng, pu->age_ms);
            pu->look_ms = w->now_ms;
        }
    }
}

int purge_recv_ring(struct worker *w)
{
    struct purge *pu = w->purge;
    const struct wire_ring *ring = ring_wire(w->ring);
    uint32_t n_shared = wire_ring_n_shared(ring);
    bool afresh = pu->n_shared != n_shared || pu->n > ring->n_partitions;
    bool grows = afresh || pu->n != ring->n_partitions;

    if (pu->age_ms == 0)
        return 0;
    if ((afresh && !take_shape(w, n_shared)) || (grows && !add_turns(w, ring->n_partitions)))
        return -ERR_NO_MEMORY;
    follow_owners(w);
    if (grows)
        purge_room_changed(w);
    begin_pass(w, true);
    purge_note_due(w);
    return 0;
}

int purge_init(struct worker *w, const struct worker_config *config)
{
    w->purge = calloc(1, sizeof *w->purge);
    if (!w->purge)
        return -ERR_NO_MEMORY;
    w->purge->age_ms = config->purge_age_ms;
    w->purge->trust_ms = config->clock_trust_ms ? config->clock_trust_ms : WORKER_CLOCK_TRUST_MS;
    return 0;
}

void purge_deinit(struct worker *w)
{
    struct purge *pu = w->purge;

    if (!pu)
        return;
    for (uint32_t i = 0; i < PURGE_ROUNDS; i++) {
        blob_unref(pu->rounds[i].reference);
        blob_unref(pu->rounds[i].row);
    }
    free(pu->turns);
    free(pu->differs);
    free(pu);
}
