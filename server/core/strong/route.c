/* route: forwards an operation to the worker that should lead its partition.
 *
 * That is the worker of the first READY slot, starting at the primary, whose node is up, healthy
 * and not slow. Nodes with the same view of the cluster therefore choose the same leader, which is
 * also the one that clients try first. Whoever receives a request starts a term if it has none. If
 * nodes choose differently, their leaders alternate, which is slow but safe.
 *
 * A write is forwarded once. It goes to another node only after a refusal that says "not begun";
 * without a reply its outcome is unknown. A read, or a transaction step, may be sent any number of
 * times.
 *
 * No slot holds the write of an operation that is being routed, so it may follow its key into
 * another partition (../request/partition_state.h).
 *
 * After a split or merge, a queued request may belong to another node's leader. It is then sent
 * back, since two leaders would end each other's terms. If its write is outstanding, the client
 * retries it there. It stays only if a retry could not determine the outcome of that write.
 */
#include "server/core/strong/strong_impl.h"

#include "proto/base/number.h"
#include "server/core/record/txn_items.h"
#include "server/core/record/update_rule.h"
#include "server/core/request/coordinator.h"
#include "server/core/request/fence_check.h"
#include "server/core/request/partition_state.h"
#include "server/core/ring/lead.h"
#include "server/core/ring/txn_homes.h"
#include "server/core/seam/strong_repair_queue.h"
#include "server/core/txn/txn.h"

#include <assert.h>

/* A node that refuses for a temporary reason is asked again until the pauses add up to this time,
 * which outlasts the seal of a move. Then the next one is asked. */
#define ROUTE_WAITS_MS 127u
_Static_assert(ROUTE_WAITS_MS + COORDINATOR_RETRY_MAX_MS <= UINT8_MAX, "fits op_strong.waited_ms");
/* A leader's deadline is earlier than the front's by 1/ROUTE_MARGIN_PARTS of the time left, at most
 * by ROUTE_MARGIN_MS and their distance, so that its "nothing was written" still arrives. */
#define ROUTE_MARGIN_PARTS 8u
#define ROUTE_MARGIN_MS 100u

#define TEXT_DROPPED "the answer to the write was lost, and its partition has been dropped since"

/* ---- the asking side ----------------------------------------------------------------------- */

static bool is_unwell(const struct worker *w, uint32_t node)
{
    return node < WORKER_NODES_MAX && (w->nodes[node].suspect || w->nodes[node].clock_off);
}

/* The slot whose node is to lead, or -1. A slow node comes before one that may not answer. */
static int choose_slot(const struct worker *w, const struct op *op)
{
    int slow = -1, unwell = -1;

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        uint32_t slot = (op->entry.primary + i) % op->entry.n_slots;

        if (op->entry.slots[slot].state != SLOT_READY || op->strong.passed >> slot & 1 ||
            !op_slot_reachable(w, op, slot))
            continue;
        if (is_unwell(w, op->entry.slots[slot].node))
            unwell = unwell < 0 ? (int)slot : unwell;
        else if (w->nodes[op->entry.slots[slot].node].slow)
            slow = slow < 0 ? (int)slot : slow;
        else
            return (int)slot;
    }
    return slow < 0 ? unwell : slow;
}

/* A second copy of a step that waits its turn would take the key again when the first is over. */
static bool is_resent(const struct op *op)
{
    return !strong_writes(op) && !strong_waits_turn(op);
}

static void hand_on(struct worker *w, struct op *op, uint32_t slot, struct effects *out)
{
    struct wire_peer msg;

    msg.type = PEER_LEAD;
    msg.u.lead = (struct wire_lead){.key = op->key,
                                    .value = op->strong.value,
                                    .update = op->strong.update,
                                    .attempt = op->strong.attempt,
                                    .until = op->until == UINT64_MAX ? 0 : op->until,
                                    .mirror = op->mirror,
                                    .level = (enum wire_level)op->level,
                                    .cleans = op->cleans};
    op_ask(w, op, slot, &msg, out);
    if (is_resent(op))
        op_arm(w, op, w->now_ms + op_resend_ms(w, op, slot));
}

static enum partition_state_need need_of(const struct op *op)
{
    const struct op_strong *s = &op->strong;
    struct txn_items_needs needs;

    if (s->update.kind == UPDATE_TAKE && txn_items_survey(s->value, &needs) && needs.space)
        return PARTITION_STATE_NEEDS_ROOM;
    if (strong_is_step(op))
        return PARTITION_STATE_NEEDS_SLOTS;
    return strong_writes(op) && s->update.kind != UPDATE_DELETE ? PARTITION_STATE_NEEDS_ROOM
                                                                : PARTITION_STATE_NEEDS_NOTHING;
}

/* Answers for a key that has no row, or one that waits. */
static void answer_without_slots(struct worker *w, struct op *op, struct effects *out)
{
    const struct op_strong *s = &op->strong;
    struct wire_error error = partition_state_error(w, op, need_of(op), out);
    struct ruling ruling;

    if (error.code) {
        answer_with(w, op, &(struct wire_lead_reply){.error = error}, out);
    } else if (s->attempt.doubt_last) {
        answer_unknown(w, op, TEXT_DROPPED, out);
    } else {
        (void)update_rule_apply(&(struct update_rule_input){.update = &s->update}, &ruling);
        answer_result(w, op, &ruling.result, out);
    }
}

/* What the slots of an ended row have said does not hold for the key's new one. */
static enum partition_state_change follow_key(const struct worker *w, struct op *op)
{
    enum partition_state_change change = partition_state_relocate(w, op);

    assert(change != PARTITION_STATE_MOVED || !op->strong.key); /* T15 */
    if (change != PARTITION_STATE_SAME)
        op->strong.passed = op->strong.n_waits = op->strong.waited_ms = 0;
    return change;
}

/* False: the operation has ended, or waits. Scans and upkeep ask about one record, and do not
 * follow its key into another area. */
static bool finds_row(struct worker *w, struct op *op, struct effects *out)
{
    bool has_moved = follow_key(w, op) == PARTITION_STATE_MOVED,
         is_closed = op->partition == RING_CLOSED;

    if (is_closed && op->key.bucket == BUCKET_HOMES) { /* our ring lacks the home (D3) */
        answer_error(w, op, ERR_NOT_YET, out);
        return false;
    }
    if (op->strong.asker == ASKER_INTERNAL && (has_moved || is_closed)) {
        answer_error(w, op, ERR_NOT_YET, out);
        return false;
    }
    if (!is_closed && !ring_row_waits(w->ring, op->partition))
        return true;
    if (strong_frees(&op->strong.update)) /* the intent was dropped with its row */
        answer_result(w, op, &(struct wire_update_result){0}, out);
    else if (!is_closed || !partition_state_asks_voters(w, op))
        answer_without_slots(w, op, out);
    return false;
}

void route_choose(struct worker *w, struct op *op, struct effects *out)
{
    int slot;

    if (w->has_switch && trash_of_bucket(ring_wire(w->ring), op->key.bucket) &&
        !partition_state_enters_trash(op)) {
        answer_error(w, op, ERR_UNKNOWN_BUCKET, out);
        return;
    }
    if (op_is_own(op) && !finds_row(w, op, out))
        return;
    op_enter(w, op);
    op->need = (uint8_t)quorum_need((enum wire_level)op->level, op->entry.n_counted);
    slot = choose_slot(w, op);
    if (slot < 0 || op->round >= STRONG_ROUNDS_MAX) {
        answer_error(w, op, op->strong.lacks_clock ? ERR_CLOCK : ERR_NO_QUORUM, out);
        return;
    }
    op->holder = (uint32_t)slot;
    if (op->entry.slots[slot].node == w->node &&
        ring_owner(w->ring, op->partition, w->n_workers) == w->index) {
        if (op->strong.update.kind == UPDATE_TXN) /* so its front coordinates it */
            answer_error(w, op, ERR_NOT_OWNER, out);
        else
            leader_enqueue(w, op, out);
        return;
    }
    if (strong_reserves(op) && !lock_wait_count_reservation(w)) {
        answer_result(w, op, &(struct wire_update_result){0}, out); /* and reserves nothing */
        return;
    }
    w->stats.n_handed += op->entry.slots[slot].node != w->node;
    op_move(op, STAGE_HANDED);
    op->round++;
    hand_on(w, op, op->holder, out);
}

/* The node of op.holder has not begun the request, because of `err`. */
static void choose_again(struct worker *w, struct op *op, int err, struct effects *out)
{
    struct op_strong *s = &op->strong;
    bool passes = op_refusal_passes(err) || err == ERR_CLOCK;

    if (op->stage == STAGE_HANDED)
        lock_wait_uncount_reservation(w, op);
    op_move(op, STAGE_ROUTE);
    op->round++;
    s->lacks_clock = err == ERR_CLOCK;
    if (err == ERR_OVERLOADED || err == ERR_UNKNOWN_BUCKET || err == ERR_DEADLINE) {
        answer_error(w, op, err, out); /* another leader would not help */
        return;
    }
    if (passes && s->waited_ms < ROUTE_WAITS_MS) {
        uint64_t ms = op_pause_ms(op, err, s->n_waits++);

        s->waited_ms += (uint8_t)ms;
        op_arm(w, op, w->now_ms + ms);
        return;
    }
    s->passed |= (uint8_t)(1u << op->holder);
    s->n_waits = s->waited_ms = 0;
    if (choose_slot(w, op) < 0 && passes) /* they are all asked again, until the deadline */
        s->passed = 0;
    if (choose_slot(w, op) < 0) {
        answer_error(w, op, err == ERR_IO ? err : ERR_NO_QUORUM, out);
        return;
    }
    op_arm(w, op, op->deadline_ms);
    strong_wake(w, op);
}

void route_recv(struct worker *w, struct op *op, uint32_t slot, const struct wire_peer *msg,
                struct effects *out)
{
    if (slot != op->holder)
        return;
    if (msg->error)
        choose_again(w, op, msg->error, out);
    else
        answer_with(w, op, &msg->u.lead_reply, out);
}

/* Leaves a leader that is down or suspect, and sends an unanswered read again. A write that its
 * client will not repeat stays with a suspect leader, which may still answer. */
void route_review(struct worker *w, struct op *op, struct effects *out)
{
    uint32_t slot = op->holder, node = op->entry.slots[slot].node;
    bool may_repeat = !strong_writes(op) || op->strong.attempt.id;
    uint64_t silent_ms = op->slots[slot].asked_ms + op_resend_ms(w, op, slot);

    if (!op_slot_reachable(w, op, slot) ||
        (may_repeat && w->nodes[node].suspect && choose_slot(w, op) != (int)slot)) {
        if (strong_writes(op))
            answer_unknown(w, op, NULL, out);
        else
            choose_again(w, op, ERR_UNREACHABLE, out);
    } else if (is_resent(op) && silent_ms <= w->now_ms) {
        hand_on(w, op, slot, out);
    } else if (is_resent(op)) {
        op_arm(w, op, silent_ms);
    }
}

void route_settle(struct worker *w, struct effects *out)
{
    struct strong_repair_wish wish = strong_repair_take(w);
    struct op *op =
        w->stopping ? NULL
                    : op_new_internal(w, wish.store_key, wish.cookie, w->now_ms + STRONG_REPAIR_MS);

    if (!op) {
        blob_unref(wish.store_key);
        answer_inside(w, wish.cookie, &(struct wire_lead_reply){.error.code = ERR_OVERLOADED}, out);
        return;
    }
    op->strong.update = (struct wire_update){.kind = UPDATE_SETTLE, .if_version = wish.at_least};
}

/* ---- the leader's side --------------------------------------------------------------------- */

static bool needs_this_leader(const struct op *op)
{
    return strong_is_open(op) &&
           (!op->strong.attempt.id || update_rule_shows_old(&op->strong.update));
}

bool route_stays(struct worker *w, struct op *op)
{
    enum partition_state_change change = partition_state_change_of(w, op);
    int slot;

    if (change != PARTITION_STATE_CUT)
        return change == PARTITION_STATE_SAME && !ring_row_waits(w->ring, op->partition);
    (void)follow_key(w, op);
    op_enter(w, op);
    slot = ring_entry_slot(&op->entry, w->node);
    if (slot < 0 || ring_row_waits(w->ring, op->partition) || !election_prepare(w, op->partition))
        return false;
    op->holder = (uint32_t)slot;
    return choose_slot(w, op) == slot || needs_this_leader(op);
}

bool route_has_lost_lead(const struct worker *w, const struct op *op)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    int ours = ring_entry_slot(&op->entry, w->node), best = choose_slot(w, op);

    return lead_of(ring, op->partition).len > 0 && ours >= 0 && best >= 0 && !strong_is_open(op) &&
           lead_allows(ring, op->partition, (uint32_t)best) &&
           !lead_allows(ring, op->partition, (uint32_t)ours);
}

void route_pass(struct worker *w, struct op *op, int err, struct effects *out)
{
    if (strong_is_open(op)) {
        answer_unknown(w, op, NULL, out);
        return;
    }
    strong_leave_key(w, op);
    if (op->stage != STAGE_QUEUED)
        op_move(op, STAGE_QUEUED);
    if (op->strong.asker != ASKER_PEER) {
        choose_again(w, op, err, out);
        return;
    }
    answer_not_begun(w, op->strong.from, op->id, &op->strong.replica, err, out);
    op_end(w, op);
}

static struct wire_request request_of(const struct worker *w, const struct wire_peer *msg,
                                      uint64_t until_ms, uint32_t distance_ms)
{
    const struct wire_lead *lead = &msg->u.lead;
    uint32_t ms = until_ms ? (uint32_t)(until_ms - w->now_ms) : LIMIT_DEADLINE_DEFAULT_MS;
    uint32_t margin_ms = min_u32(ms / ROUTE_MARGIN_PARTS, ROUTE_MARGIN_MS + distance_ms);

    return (struct wire_request){.id = msg->id,
                                 .deadline_ms = ms - margin_ms,
                                 .ring_epoch = msg->ring_epoch,
                                 .until = lead->until,
                                 .mirror = lead->mirror,
                                 .attempt = lead->attempt,
                                 .op = update_kind_writes(lead->update.kind) ? OP_UPDATE : OP_GET,
                                 .level = lead->level,
                                 .key = lead->key,
                                 .value = lead->value,
                                 .u.update = lead->update,
                                 .is_handed = true,
                                 .is_needed = strong_frees(&lead->update)};
}

void strong_recv_lead(struct worker *w, struct addr from, const struct wire_peer *msg,
                      uint64_t until_ms, struct effects *out)
{
    struct wire_request req = request_of(w, msg, until_ms, worker_distance_ms(w, from.node));
    struct op *op = NULL;
    bool may_be_lifted = (w->has_fence || (req.mirror && w->ring)) &&
                         msg->ring_epoch > ring_epoch(w->ring) &&
                         fence_check_is_fenced(w, &req.key, req.mirror);
    int err;

    if (req.u.update.kind == UPDATE_TXN) {
        txn_recv_forwarded(w, from, &msg->replica, &req, out);
        return;
    }
    err = may_be_lifted ? ERR_NOT_YET : coordinator_admit(w, &req, 0, &op, out);
    if (op && (!op->is_strong || op->partition != msg->replica.partition)) {
        op_free(w, op);
        op = NULL;
        err = ERR_BAD_REQUEST;
    }
    if (!op) {
        answer_not_begun(w, from, msg->id, &msg->replica, err, out);
        return;
    }
    if (req.op == OP_GET) {
        op->strong.update = (struct wire_update){.kind = req.u.update.kind,
                                                 .condition = req.u.update.condition,
                                                 .gives_old = req.u.update.gives_old,
                                                 .waits = req.u.update.waits,
                                                 .is_vouched = req.u.update.is_vouched,
                                                 .amount = req.u.update.amount,
                                                 .life = req.u.update.life,
                                                 .if_version = req.u.update.if_version};
        op->strong.attempt = (struct wire_attempt){.id = req.attempt.id, .mark = req.attempt.mark};
    }
    if (msg->ring_epoch > ring_epoch(w->ring))
        handover_expect(w, op->partition);
    op->cleans = msg->u.lead.cleans;
    op->strong.asker = ASKER_PEER;
    op->strong.from = from;
    op->strong.replica = msg->replica;
    op_move(op, STAGE_ROUTE);
    op_arm(w, op, op->deadline_ms);
    leader_enqueue(w, op, out);
}
