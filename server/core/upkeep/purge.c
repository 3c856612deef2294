/* purge: the driver's side of a round. purge.h explains the steps, replica_purge.c has the slots'
 * side.
 *
 *   IDLE --due--> INFO --worth it--> OPEN -> LIST -> [DETAIL ...] -> FREEZE -> CLOSE -> IDLE
 *                   |                 |        ^__________|____________|  entered since, or busy
 *                   '--------------<--'--<-----|  no reply, an error, another ring
 *
 * Replies are only noted when they arrive. purge_go_on acts on them, where there is room for
 * effects.
 *
 * A model of this protocol (tests/spin/purge.pml) covers one key, three slots, every order of
 * pushes, slow pulls, and two rounds side by side. In it, each of these mistakes brings a deleted
 * value back:
 *
 *   - a round of only a majority, or one that leaves out a slot that is down
 *   - a floor that is not synced
 *   - repair that pushes
 *   - trusting a list although a record has entered since
 *   - "absent" replies that do not carry the closed floor
 *   - no freeze, while replies to requests from before the closing are still taken
 *
 * A frozen slot that thaws by itself, after a time-out or a restart, brings nothing back.
 */
#include "server/core/upkeep/purge.h"
#include "proto/level.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/floor.h"
#include <assert.h>
#include <stdlib.h>

/* The stage says what a round waits for. Each step (OPEN to SETTLE) takes ASKED once or more.
 *
 *   INFO <--> IDLE --a round is worth it--> WAITING <--> ASKED (repeats)
 *              ^----- closed or abandoned -----'-----------'
 *
 * In a row, ASKED may go to WAITING by way of CUT.
 */
static const uint16_t moves[] = {
    [PURGE_IDLE] = 1u << PURGE_INFO | 1u << PURGE_WAITING,
    [PURGE_INFO] = 1u << PURGE_IDLE,
    [PURGE_CUT] = 1u << PURGE_WAITING | 1u << PURGE_IDLE,
    [PURGE_ASKED] = 1u << PURGE_CUT | 1u << PURGE_ASKED | 1u << PURGE_WAITING | 1u << PURGE_IDLE,
    [PURGE_WAITING] = 1u << PURGE_ASKED | 1u << PURGE_IDLE,
};

void purge_round_move(struct purge_round *r, enum purge_stage to)
{
    assert(moves[r->stage] & 1u << to);
    r->stage = (uint8_t)to;
}

static uint64_t question_of(const struct purge_round *r, uint32_t slot)
{
    return id_make(OWNER_PURGE, r->question << 3 | slot);
}

_Static_assert(LIMIT_SLOTS_MAX <= 8, "a slot's number fits into three bits of a question");

struct purge_row {
    struct digest_descent descent;
    struct digest_sums cut;
};

static struct purge_row *row_of(const struct purge_round *r)
{
    return (struct purge_row *)(void *)r->row->data;
}

static bool is_left_out(const struct purge_round *r, uint32_t slot)
{
    return r->by_majority && r->slots[slot].is_left_out;
}

/* ---- ends ---------------------------------------------------------------------------------- */

static void forget_lists(struct worker *w, struct purge_round *r)
{
    worker_bury(w, r->reference);
    r->reference = NULL;
}

void purge_round_end(struct worker *w, struct purge_round *r, bool closed)
{
    struct purge *pu = w->purge;

    forget_lists(w, r);
    worker_bury(w, r->row);
    r->row = NULL;
    w->stats.n_purge_rounds += closed && !r->settles;
    if (r->by_majority && !r->timeline)
        closed = false;
    w->stats.n_settling_rounds += closed && r->settles;
    w->stats.n_majority_rounds += closed && r->by_majority;
    w->stats.n_purges_abandoned += !closed && !r->opens_only;
    if ((closed && !r->settles) || r->opens_only)
        pu->turns[r->partition].n_passed = 0;
    purge_round_move(r, PURGE_IDLE);
}

/* ---- asking -------------------------------------------------------------------------------- */

static uint32_t answer_ms(const struct worker *w, const struct purge_round *r)
{
    uint32_t half_ms = (uint32_t)(w->purge->age_ms / 2);

    if (r->step != PURGE_LIST || (r->n_leaves == 0 && !r->row))
        return PURGE_ANSWER_MS;
    return half_ms > PURGE_LIST_MS ? half_ms : PURGE_LIST_MS;
}

static void ask(struct worker *w, const struct purge_round *r, uint32_t slot, struct effects *out)
{
    const struct ring_slot *s = &r->entry.slots[slot];
    struct wire_peer msg = {.type = PEER_PURGE};
    struct addr to = {.kind = ADDR_SELF, .node = w->node, .worker = w->index};

    if (s->node != w->node)
        to =
            (struct addr){.kind = ADDR_NODE,
                          .node = s->node,
                          .worker = ring_owner(w->ring, r->partition, w->nodes[s->node].n_workers)};
    msg.id = question_of(r, slot);
    msg.deadline_ms = answer_ms(w, r);
    msg.hlc = w->clock.last;
    msg.ring_epoch = ring_epoch(w->ring);
    msg.replica = (struct wire_replica){.partition = r->partition,
                                        .slot = slot,
                                        .incarnation = s->incarnation,
                                        .fence = r->entry.fence};
    msg.u.purge.step = r->step;
    msg.u.purge.floor = r->floor;
    if (r->step == PURGE_CLOSE)
        msg.u.purge.kept = r->kept;
    msg.u.purge.round = r->id;
    msg.u.purge.by_majority = r->by_majority;
    if (r->timeline) {
        msg.u.purge.timeline = r->timeline;
        msg.u.purge.entered = r->slots[slot].entered;
    }
    if (r->step == PURGE_LIST) {
        msg.u.purge.root_only = r->root_only;
        msg.u.purge.leaves = r->leaves;
        msg.u.purge.n_leaves = r->n_leaves;
    }
    if (r->step == PURGE_LIST && r->row) {
        msg.u.purge.low = digest_descent_interval(&row_of(r)->descent).low;
        msg.u.purge.high = digest_descent_interval(&row_of(r)->descent).high;
    }
    worker_send(w, to, &msg, NULL, out);
}

static void ask_all(struct worker *w, struct purge_round *r, struct effects *out)
{
    forget_lists(w, r);
    purge_round_move(r, PURGE_ASKED);
    r->question = ++w->purge->n_questions;
    r->until_ms = w->now_ms + answer_ms(w, r);
    r->error = 0;
    r->entered_since = r->is_overtaken = false;
    memset(r->brought, 0, sizeof r->brought);
    memset(r->views, 0, sizeof r->views);
    memset(r->differs, 0, r->n_all * sizeof *r->differs);
    r->n_differ = 0;
    for (uint32_t i = 0; i < r->entry.n_slots; i++)
        r->slots[i].answered = r->entry.slots[i].state != SLOT_READY || is_left_out(r, i) ||
                               (r->opens_only && !worker_node_up(w, r->entry.slots[i].node));
    for (uint32_t i = 0; i < r->entry.n_slots; i++)
        if (!r->slots[i].answered)
            ask(w, r, i, out);
}

/* ---- answers ------------------------------------------------------------------------------- */

bool purge_round_holds(const struct worker *w, const struct purge_round *r)
{
    struct ring_entry e;

    if (w->purge->n_shared != wire_ring_n_shared(ring_wire(w->ring)) ||
        r->partition >= ring_wire(w->ring)->n_partitions)
        return false;
    ring_lookup(w->ring, r->partition, &e);
    if (e.fence != r->entry.fence || e.n_slots != r->entry.n_slots ||
        (ring_move(w->ring, r->partition) && !r->by_majority))
        return false;
    for (uint32_t i = 0; i < e.n_slots; i++)
        if (e.slots[i].incarnation != r->entry.slots[i].incarnation ||
            e.slots[i].node != r->entry.slots[i].node ||
            e.slots[i].state != r->entry.slots[i].state ||
            (e.slots[i].state == SLOT_READY && !r->opens_only && !is_left_out(r, i) &&
             !worker_node_up(w, e.slots[i].node)))
            return false;
    return true;
}

/* Which leaves differ from the first list that came. */
static void take_list(struct purge_round *r, const uint64_t *digests, uint32_t n)
{
    const uint64_t *first;

    if (!r->reference) {
        r->reference = blob_copy(slice_of(digests, n * sizeof *digests));
        if (!r->reference)
            r->error = ERR_NO_MEMORY;
        return;
    }
    first = (const uint64_t *)(const void *)r->reference->data;
    for (uint32_t i = 0; i < n; i++)
        if (first[i] != digests[i] && !r->differs[i]) {
            r->differs[i] = true;
            r->n_differ++;
        }
}

/* Nodes of 0.3 and earlier send all leaves. */
static void take_root(struct purge_round *r, const struct wire_purge_reply *reply)
{
    uint64_t root = tree_digest(reply->digests, (uint32_t)reply->n_digests);

    take_list(r, &root, 1);
}

static void take_answer(struct purge_round *r, struct purge_slot *s, const struct wire_peer *msg)
{
    uint32_t n = r->n_leaves ? r->n_leaves : r->n_all;

    if (r->step != PURGE_LIST && r->step != PURGE_FREEZE)
        return;
    if (!s->listed) {
        s->listed = true;
        s->entered = msg->u.purge_reply.entered;
    }
    r->entered_since |= s->entered != msg->u.purge_reply.entered;
    if (r->step == PURGE_FREEZE) {
        r->is_overtaken |= !msg->u.purge_reply.has_joined;
        r->brought[msg->replica.slot] = msg->u.purge_reply.timeline;
        return;
    }
    if (r->root_only && (msg->u.purge_reply.n_digests == 1 || msg->u.purge_reply.n_digests == n))
        take_root(r, &msg->u.purge_reply);
    else if (msg->u.purge_reply.n_digests == n)
        take_list(r, msg->u.purge_reply.digests, n);
    else
        r->error = ERR_BAD_REQUEST;
}

/* See purge_round.views. Only detailed lists count, since writes in flight make the others
 * differ. */
static uint64_t view_of(const struct purge_round *r, const struct purge_slot *s,
                        const struct wire_purge_reply *reply)
{
    uint64_t view = 0;

    if (r->step != PURGE_OPEN && s->entered != reply->entered)
        return 0;
    for (size_t i = 0; r->n_leaves > 0 && i < reply->n_digests; i++)
        view ^= reply->digests[i];
    return view | 1;
}

static bool all_answered(const struct purge_round *r)
{
    for (uint32_t i = 0; i < r->entry.n_slots; i++)
        if (!r->slots[i].answered)
            return false;
    return true;
}

static bool has_asked(const struct purge_round *r, const struct wire_peer *msg)
{
    uint32_t slot = msg->replica.slot;

    return r->stage == PURGE_ASKED && slot < r->entry.n_slots && !r->slots[slot].answered &&
           msg->id == question_of(r, slot) && msg->replica.partition == r->partition &&
           msg->replica.incarnation == r->entry.slots[slot].incarnation &&
           msg->replica.fence == r->entry.fence;
}

void purge_recv_reply(struct worker *w, const struct wire_peer *msg)
{
    struct purge_round *r = w->purge->rounds, *end = r + w->purge->n_rounds;
    struct purge_slot *s;
    int error = msg->error;

    while (r < end && !has_asked(r, msg))
        r++;
    if (r == end)
        return;
    s = &r->slots[msg->replica.slot];
    s->answered = true;
    if (all_answered(r))
        r->until_ms = w->now_ms;
    purge_note_due(w);
    /* That ring may have a new feed: feed_watermarks.c. */
    if (!error && r->step == PURGE_FREEZE && !r->settles && msg->ring_epoch > ring_epoch(w->ring))
        error = ERR_NOT_YET;
    if (!error) {
        take_answer(r, s, msg);
        r->views[msg->replica.slot] = view_of(r, s, &msg->u.purge_reply);
    } else if (!r->error || r->error == ERR_NOT_YET) {
        r->error = error;
    }
}

void purge_node_gone(struct worker *w, uint32_t node)
{
    struct purge *pu = w->purge;

    for (struct purge_round *r = pu->rounds; r < pu->rounds + pu->n_rounds; r++)
        for (uint32_t i = 0; r->stage == PURGE_ASKED && i < r->entry.n_slots; i++)
            if (!r->slots[i].answered && r->entry.slots[i].node == node)
                r->until_ms = w->now_ms;
    purge_note_due(w);
}

/* ---- deciding ------------------------------------------------------------------------------ */

/* Has our slot compared with all others soon, which shows them whether they lack something. Done
 * once per round only: slots that are about to fetch put off others' comparisons with them. */
static void compare_soon(struct worker *w, const struct purge_round *r)
{
    for (uint32_t i = 0; i < r->entry.n_slots; i++)
        if (r->entry.slots[i].state == SLOT_READY && r->entry.slots[i].node != w->node &&
            !is_left_out(r, i))
            antientropy_heard(w, r->partition, i, false);
}

/* Repeats the step after a pause; afresh: from the first LIST. */
static void repeat_step(struct worker *w, struct purge_round *r, bool afresh)
{
    if (afresh) {
        r->step = PURGE_LIST;
        r->n_leaves = r->n_sifted = 0;
        if (r->row)
            digest_descent_init(&row_of(r)->descent, ring_range(w->ring, r->partition));
        for (uint32_t i = 0; i < r->entry.n_slots; i++)
            r->slots[i].listed = false;
    }
    purge_round_move(r, PURGE_WAITING);
    r->until_ms = w->now_ms + PURGE_AGAIN_MS;
}

/* Leaves out the slots whose last reply differs from that of a majority. False: there is no such
 * slot, or no such majority. */
static bool leave_out_minority(struct purge_round *r)
{
    uint64_t view = timeline_majority(r->views, r->entry.n_slots, r->entry.n_counted);
    bool has_left_out = false;

    for (uint32_t i = 0; view && i < r->entry.n_slots; i++)
        if (r->entry.slots[i].state == SLOT_READY && !is_left_out(r, i) && r->views[i] != view)
            has_left_out = r->by_majority = r->slots[i].is_left_out = true;
    return has_left_out;
}

/* The step has failed. That ends the round, unless it can still give a majority a watermark. */
static void give_up(struct worker *w, struct purge_round *r)
{
    if (r->id && r->step < PURGE_CLOSE && leave_out_minority(r)) {
        r->n_tries = 0;
        repeat_step(w, r, true);
    } else {
        purge_round_end(w, r, r->step >= PURGE_CLOSE); /* a missed CLOSE is learned later */
    }
}

/* Repeats the step, up to PURGE_TRIES times. */
static void again(struct worker *w, struct purge_round *r, bool afresh)
{
    if (++r->n_tries > PURGE_TRIES) {
        give_up(w, r);
        return;
    }
    if (r->n_tries == 1)
        compare_soon(w, r);
    repeat_step(w, r, afresh);
}

/* Narrows r->leaves to the leaves that differ. */
static void note_differing(struct purge_round *r)
{
    uint32_t n = r->n_leaves ? r->n_leaves : r->n_all, k = 0;

    for (uint32_t i = 0; i < n; i++)
        if (r->differs[i])
            r->leaves[k++] = r->n_leaves ? r->leaves[i] : i;
    assert(k == r->n_differ && k <= PURGE_DIFFER_MAX);
    r->n_leaves = k;
}

/* Takes the lists of a row's present part. False: that was the last, and all slots agree. */
static bool descend(struct worker *w, struct purge_round *r, struct effects *out)
{
    struct purge_row *row = row_of(r);

    if (!r->differs[0]) {
        digest_descent_done(&row->descent);
        r->n_leaves = 0;
        if (digest_descent_next(&row->descent) == PART_NOTHING)
            return false;
        ask_all(w, r, out);
    } else if (r->n_leaves == 0) {
        purge_round_move(r, PURGE_CUT);
        digest_sums_init(&row->cut, digest_descent_interval(&row->descent));
        row->cut.cuts = true;
        digest_sums_emit(&row->cut, id_make(OWNER_PURGE, r->question), out);
    } else if (++r->n_quick < PURGE_QUICK_TRIES) {
        ask_all(w, r, out);
    } else {
        again(w, r, false);
    }
    return true;
}

void purge_recv_cut(struct worker *w, const struct event *in)
{
    struct purge_round *r = w->purge->rounds, *end = r + w->purge->n_rounds;
    enum part_need needs[LIMIT_COMPARE_SUMS];

    while (r < end &&
           (r->stage != PURGE_CUT || id_make(OWNER_PURGE, r->question) != in->u.summed.cookie))
        r++;
    if (r == end)
        return;
    for (uint32_t i = 0; i < LIMIT_COMPARE_SUMS; i++)
        needs[i] = PART_COMPARE;
    if (!in->u.summed.error)
        digest_sums_take(&row_of(r)->cut, in->u.summed.result);
    if (!digest_descent_split(&row_of(r)->descent, &row_of(r)->cut, needs))
        note_differing(r); /* DETAIL */
    r->n_quick = 0;
    purge_round_move(r, PURGE_WAITING);
    r->until_ms = w->now_ms;
    purge_note_due(w);
}

/* Takes the lists of a shared partition with a feed. False: no leaf is left, and all agree. */
static bool sift(struct worker *w, struct purge_round *r, struct effects *out)
{
    uint32_t n_left = 0;

    if (r->n_leaves > 0 && r->n_differ > 0) {
        note_differing(r);
        if (++r->n_quick < PURGE_QUICK_TRIES)
            ask_all(w, r, out);
        else
            again(w, r, false);
        return true;
    }
    for (uint32_t i = 0; r->n_leaves == 0 && i < r->n_all; i++) {
        r->left[i] = r->differs[i] && (r->n_sifted == 0 || r->left[i]);
        n_left += r->left[i];
    }
    if (n_left * PURGE_SIFT_SHARE > r->n_all && ++r->n_sifted < PURGE_QUICK_TRIES) {
        ask_all(w, r, out);
        return true;
    }
    r->n_leaves = r->n_quick = r->n_differ = 0;
    for (uint32_t i = 0; i < r->n_all && r->n_leaves < PURGE_DIFFER_MAX; i++)
        if (r->left[i]) {
            r->left[i] = false;
            r->leaves[r->n_leaves++] = i;
        }
    if (r->n_leaves > 0)
        ask_all(w, r, out);
    return r->n_leaves > 0;
}

static void decide_list(struct worker *w, struct purge_round *r, struct effects *out)
{
    bool whole = r->n_leaves == 0;

    if (r->entered_since || (r->n_differ > PURGE_DIFFER_MAX && !r->sifts)) {
        again(w, r, true);
        return;
    }
    if (r->root_only && r->n_differ > 0) {
        r->root_only = false;
        ask_all(w, r, out);
        return;
    }
    if ((r->row && descend(w, r, out)) || (r->sifts && sift(w, r, out)))
        return;
    if (r->n_differ == 0) {
        r->step = PURGE_FREEZE;
        ask_all(w, r, out);
        return;
    }
    note_differing(r);
    if (whole)
        ask_all(w, r, out); /* at once: what differs is likely to lie above the floor */
    else
        again(w, r, false);
}

static void decide(struct worker *w, struct purge_round *r, struct effects *out)
{
    /* A settling round follows a new ring at once, which other slots may still lack. */
    if ((r->error == ERR_NOT_YET && (r->step == PURGE_LIST || r->step == PURGE_FREEZE)) ||
        (r->error && r->settles && r->step == PURGE_OPEN)) {
        again(w, r, false);
        return;
    }
    if (r->error || r->opens_only || !purge_round_holds(w, r)) {
        give_up(w, r);
        return;
    }
    switch (r->step) {
    case PURGE_NONE:
        break;
    case PURGE_OPEN:
        r->step = PURGE_LIST;
        ask_all(w, r, out);
        break;
    case PURGE_LIST:
        decide_list(w, r, out);
        break;
    case PURGE_FREEZE:
        if (r->entered_since) {
            again(w, r, true);
            break;
        }
        r->step = r->settles ? PURGE_SETTLE : PURGE_CLOSE;
        r->kept = floor_kept_after(w, r->partition, r->floor.hlc);
        if (r->id && !r->is_overtaken) {
            r->timeline = timeline_majority(r->brought, r->entry.n_slots, r->entry.n_counted);
            r->timeline = r->timeline ? r->timeline : r->id;
        }
        ask_all(w, r, out);
        break;
    case PURGE_CLOSE:
    case PURGE_SETTLE:
        purge_round_end(w, r, true);
        break;
    }
}

/* ---- what becomes runnable ----------------------------------------------------------------- */

uint64_t purge_age_ms(const struct purge *pu, uint32_t partition)
{
    return pu->turns[partition].pressed && pu->age_ms > PURGE_PRESSED_AGE_MS ? PURGE_PRESSED_AGE_MS
                                                                             : pu->age_ms;
}

/* The floor comes from our own clock, even if others say that it is behind. Of two nodes, the one
 * that is ahead says so too, and no floor may lie in the future. */
struct purge_floor purge_next_floor(const struct worker *w, uint32_t partition)
{
    uint64_t age_ms = purge_age_ms(w->purge, partition);
    uint64_t ms = w->wall_ms > age_ms ? w->wall_ms - age_ms : 0;
    bool expires = ring_wire(w->ring)->level >= LEVEL_BUCKETS &&
                   clock_is_steady(&w->clock, w->now_ms, w->purge->trust_ms);

    return (struct purge_floor){.hlc = version_hlc_from_ms(ms), .expiry_ms = expires ? ms : 0};
}

static bool crosses_zones(const struct worker *w, const struct ring_entry *entry)
{
    for (uint32_t i = 0; i < entry->n_slots; i++)
        if (entry->slots[i].state == SLOT_READY && worker_node_up(w, entry->slots[i].node) &&
            !w->nodes[entry->slots[i].node].near)
            return true;
    return false;
}

void purge_round_open(struct worker *w, struct purge_round *r, struct purge_floor floor)
{
    if (ring_row(w->ring, r->partition)) {
        r->row = blob_new(sizeof(struct purge_row));
        if (!r->row)
            return; /* at its next turn */
        digest_descent_init(&row_of(r)->descent, ring_range(w->ring, r->partition));
    }
    r->floor = floor;
    r->sifts = !r->row && floor_settles(w, r->partition);
    r->root_only = !r->row && crosses_zones(w, &r->entry);
    r->step = PURGE_OPEN;
    r->n_leaves = r->n_tries = r->n_sifted = 0;
    r->n_all = r->row ? 1 : ring_n_leaves(w->ring);
    memset(r->slots, 0, sizeof r->slots);
    for (uint32_t i = 0; i < r->entry.n_slots; i++)
        r->slots[i].is_left_out = r->by_majority && !worker_node_up(w, r->entry.slots[i].node);
    r->id =
        r->settles && ring_wire(w->ring)->level >= LEVEL_TIMELINES ? prng_next(&w->prng) | 1 : 0;
    if (r->id)
        r->floor.hlc = timeline_next_floor(w, r->partition, floor.hlc);
    r->timeline = 0;
    purge_round_move(r, PURGE_WAITING);
    r->until_ms = w->now_ms;
}

void purge_round_go_on(struct worker *w, struct purge_round *r, struct effects *out)
{
    if (r->stage == PURGE_ASKED && all_answered(r))
        decide(w, r, out);
    else if (r->stage == PURGE_ASKED)
        give_up(w, r);
    else if (purge_round_holds(w, r))
        ask_all(w, r, out);
    else
        purge_round_end(w, r, false);
}
