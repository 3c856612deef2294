/* feed_catch_up: see feed_catch_up.h. */
#include "server/core/request/feed_catch_up.h"

#include "proto/base/number.h"
#include "proto/level.h"
#include "proto/wire/timeline.h"
#include "server/core/request/feed_read.h"
#include "server/core/request/scan_route.h"

#define TEXT_FORGOTTEN                                                                             \
    "the resume token is too old: deletes since then have been purged. Start over"

/* ---- where the page starts ----------------------------------------------------------------- */

void catch_up_take(struct op *op, const struct wire_since *since)
{
    struct op_catch_up *c = op->scan.catch_up;

    c->since = *since;
    c->since.timeline = timeline_above(since->timeline, since->time);
    if (since->lists && !since->deletes) /* no time plays a part */
        c->since.timeline = (struct wire_timeline){0};
    c->has_passed_over = false;
}

uint64_t catch_up_time(const struct op *op)
{
    const struct wire_since *since = &op->scan.catch_up->since;

    return max_u64(since->time, since->timeline.watermark);
}

bool catch_up_recv(struct op *op, uint32_t slot, const struct wire_place *place)
{
    struct op_catch_up *c = op->scan.catch_up;

    c->places[slot] = *place;
    if (!c->since.timeline.watermark || timeline_covers(place->timeline, c->since.timeline))
        return true;
    c->has_passed_over = true;
    op->slots[slot].phase = PHASE_REFUSED;
    op->slots[slot].refusal = ERR_NOT_YET;
    return false;
}

/* True if a slot's reply has shown that a page from the consumer's time would be TOO_OLD. */
static bool needs_watermark(const struct op *op)
{
    const struct op_catch_up *c = op->scan.catch_up;

    for (uint32_t i = 0; c->since.deletes && i < op->entry.n_slots; i++)
        if (op->slots[i].phase == PHASE_DONE && c->places[i].kept > c->since.time)
            return true;
    return false;
}

/* True if the slot's page counts, or may soon. A slow one is waited for only if there is no other
 * way: a consumer is better served by repeats than by a delay, and by a delay than by TOO_OLD. */
static bool may_count(const struct worker *w, const struct op *op, uint32_t slot)
{
    const struct op_slot *s = &op->slots[slot];

    if (s->phase == PHASE_DONE)
        return true;
    if (op->entry.slots[slot].state != SLOT_READY || !op_slot_reachable(w, op, slot) ||
        s->phase == PHASE_REFUSED)
        return false;
    if (s->phase == PHASE_ASKED && s->tries == 1 && w->now_ms < read_silent_ms(w, op, slot))
        return true;
    return (s->phase != PHASE_ASKED && s->phase != PHASE_RETRY) || needs_watermark(op);
}

bool catch_up_falls_back(struct worker *w, struct op *op)
{
    struct op_catch_up *c = op->scan.catch_up;
    int required = c->since.replica ? feed_read_slot(op) : -1;
    uint32_t n = 0;

    if (!c->since.timeline.watermark || !c->has_passed_over)
        return false;
    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        n += may_count(w, op, i);
    if (n >= op->need && (required < 0 || op->slots[required].phase != PHASE_REFUSED))
        return false;
    c->since.timeline = (struct wire_timeline){0};
    memset(op->slots, 0, sizeof op->slots);
    w->stats.n_fallbacks++;
    return true;
}

/* ---- the source ---------------------------------------------------------------------------- */

static bool may_be_source(const struct worker *w, const struct op *op, int slot)
{
    return slot >= 0 && op->entry.slots[slot].state == SLOT_READY &&
           op_slot_reachable(w, op, (uint32_t)slot) &&
           !w->nodes[op->entry.slots[slot].node].suspect;
}

/* A full slot refuses puts, so its journal does not list them. */
static bool is_full(const struct worker *w, const struct op *op, uint32_t slot)
{
    uint32_t node = op->entry.slots[slot].node;

    return node < WORKER_NODES_MAX && w->nodes[node].full &&
           ring_wire(w->ring)->level >= LEVEL_TIMELINES;
}

/* The incarnation of the n-th READY slot, from 0 and counted round; 0: there is none. */
static uint64_t nth_ready(const struct ring_entry *entry, uint32_t n)
{
    for (uint32_t i = 0, k = 0; i < entry->n_slots; i++)
        if (entry->slots[i].state == SLOT_READY && k++ == n % entry->n_ready)
            return entry->slots[i].incarnation;
    return 0;
}

/* A consumer asks its nearest replica, so that is a better source than a primary in another
 * zone. */
static int default_source(const struct worker *w, const struct op *op)
{
    uint32_t primary = op->entry.slots[op->entry.primary].node;
    int own = ring_entry_slot(&op->entry, w->node);

    if (primary < WORKER_NODES_MAX && !w->nodes[primary].near && may_be_source(w, op, own))
        return own;
    return (int)op->entry.primary;
}

void catch_up_choose(const struct worker *w, struct op *op)
{
    uint32_t replica = op->scan.catch_up->since.replica;
    int member = ring_member_of(w->ring, &op->scan.catch_up->since.node);
    int slot =
        member < 0 ? -1 : ring_entry_slot(&op->entry, ring_member_node(w->ring, (uint32_t)member));

    if (!may_be_source(w, op, slot))
        slot = default_source(w, op);
    for (uint32_t i = 0; i < op->entry.n_slots && is_full(w, op, (uint32_t)slot); i++)
        if (may_be_source(w, op, (int)i) && !is_full(w, op, i))
            slot = (int)i;
    op->required = replica                      ? nth_ready(&op->entry, replica - 1)
                   : may_be_source(w, op, slot) ? op->entry.slots[slot].incarnation
                                                : 0;
}

static uint32_t area_of(const struct op *op)
{
    if (!op->scan.aim)
        return 0;
    return op->scan.aim->feed_area && !op->is_inside ? op->scan.aim->feed_area
                                                     : order_area(op->token);
}

bool catch_up_probes(const struct op *op)
{
    return op->scan.catch_up->since.probes || op->scan.catch_up->since.area != area_of(op);
}

bool catch_up_tells_bounds(struct worker *w, struct op *op, struct effects *out)
{
    struct op_catch_up *c = op->scan.catch_up;
    const struct scan_route *aim = op->scan.aim;
    struct wire_response res = {.type = RESULT_SCAN, .u.scan.source = &c->source};

    if (!c->since.probes || aim->beyond.kind == CURSOR_NONE)
        return false;
    c->source = (struct wire_source){.partition = op->partition,
                                     .area = area_of(op),
                                     .low = aim->part.low,
                                     .high = aim->part.high};
    op_reply(w, op, &res, out);
    return true;
}

void catch_up_ask(const struct op *op, struct wire_scan *scan)
{
    const struct wire_since *since = &op->scan.catch_up->since;

    scan->feed = since->feed;
    scan->since = since->lists ? 0 : catch_up_time(op);
    scan->probes = catch_up_probes(op);
}

bool catch_up_waits(const struct worker *w, const struct op *op)
{
    int slot = feed_read_slot(op);

    if (slot < 0 || op->slots[slot].phase != PHASE_ASKED ||
        !op_slot_reachable(w, op, (uint32_t)slot))
        return false;
    return op->scan.catch_up->since.replica ||
           (op->slots[slot].tries == 1 && w->now_ms < read_silent_ms(w, op, (uint32_t)slot));
}

/* The chosen slot if it has answered, else the first that has, from the primary on. One that is
 * not full is preferred. */
static uint32_t source_slot(const struct worker *w, const struct op *op)
{
    int chosen = feed_read_slot(op);
    uint32_t slot = op->entry.primary;

    if (chosen >= 0 && op->slots[chosen].phase == PHASE_DONE)
        return (uint32_t)chosen;
    while (op->slots[slot].phase != PHASE_DONE)
        slot = (slot + 1) % op->entry.n_slots;
    for (uint32_t i = 0; i < op->entry.n_slots && is_full(w, op, slot); i++)
        if (op->slots[i].phase == PHASE_DONE && !is_full(w, op, i))
            slot = i;
    return slot;
}

/* The highest kept floor of the slots that have answered. */
static uint64_t kept_of(const struct op *op)
{
    uint64_t kept = 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (op->slots[i].phase == PHASE_DONE)
            kept = max_u64(kept, op->scan.catch_up->places[i].kept);
    return kept;
}

/* The latest quorum watermark of the slots that have answered. The source may be full or behind,
 * and so be left out of rounds. Any slot's will do, since its page is read as the source's is. */
static struct wire_timeline latest_timeline(const struct op *op)
{
    const struct wire_place *places = op->scan.catch_up->places;
    struct wire_timeline latest = {0};

    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (op->slots[i].phase == PHASE_DONE)
            latest = timeline_later(latest, timeline_above(places[i].timeline, places[i].settled));
    return latest;
}

static void take_source(const struct worker *w, struct op *op)
{
    struct op_catch_up *c = op->scan.catch_up;
    uint32_t slot = source_slot(w, op);
    const struct wire_place *place = &c->places[slot];
    const struct wire_ring *ring = ring_wire(w->ring);

    op->required = op->entry.slots[slot].incarnation;
    c->source = (struct wire_source){.partition = op->partition,
                                     .area = area_of(op),
                                     .journal = place->journal,
                                     .position = place->position,
                                     .tenure = place->tenure,
                                     .settled = place->settled,
                                     .history = c->since.history,
                                     .kept = kept_of(op)};
    c->source.timeline = timeline_above(latest_timeline(op), place->settled);
    c->source.from_watermark = c->since.timeline.watermark != 0;
    for (uint32_t i = 0; i < ring->n_members; i++) /* op.entry may be of an older ring */
        if (ring_member_node(w->ring, i) == op->entry.slots[slot].node)
            c->source.node = ring->members[i].id;
    if (op->scan.aim) {
        c->source.low = op->scan.aim->part.low;
        c->source.high = op->scan.aim->part.high;
    }
}

bool catch_up_goes_on(struct worker *w, struct op *op, struct effects *out)
{
    struct op_catch_up *c = op->scan.catch_up;
    struct wire_response res = {0};

    if (c->since.replica && op->entry.slots[source_slot(w, op)].incarnation != op->required) {
        op_reply_error(w, op, ERR_NOT_YET, out);
        return false;
    }
    take_source(w, op);
    if (c->since.deletes && c->since.area == c->source.area && c->source.kept > catch_up_time(op)) {
        res.error = (struct wire_error){.code = ERR_TOO_OLD,
                                        .text = slice_str(TEXT_FORGOTTEN),
                                        .limit = version_wall_ms(c->source.kept),
                                        .actual = version_wall_ms(catch_up_time(op))};
    } else if (catch_up_probes(op)) {
        res.type = RESULT_SCAN;
        res.u.scan.source = &c->source;
    } else {
        return true;
    }
    op_reply(w, op, &res, out);
    return false;
}
