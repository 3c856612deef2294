/* round: sends one message from a leader to all READY slots, and counts their replies.
 *
 * An election, a quorum read and a write are each one round, in one term and under one fence
 * version. Slots are counted, never nodes: a slot that has moved is asked again, and counts once. A
 * new fence version ends the round. Nothing is resent under it, or in a term that has ended.
 *
 * For a write, op_slot.maybe says whether the slot may hold it. It is cleared only if the slot
 * refused the only message that was sent.
 */
#include "server/core/strong/strong_impl.h"

#include <assert.h>

void round_begin(struct worker *w, struct op *op, enum op_stage stage, uint64_t term, uint32_t need)
{
    assert(2 * need > op->entry.n_counted); /* T1, T5 */
    op_move(op, stage);
    op->round++;
    op->need = (uint8_t)need;
    op->split_ms = 0;
    op->strong.term = term;
    op->strong.covers = w->strong->n_arrived;
    for (uint32_t s = 0; s < op->entry.n_slots; s++)
        op->slots[s] = (struct op_slot){.phase = PHASE_IDLE};
}

void round_end(struct worker *w, struct op *op)
{
    op_move(op, STAGE_QUEUED);
    op_arm(w, op, op->deadline_ms);
    strong_wake(w, op);
}

/* ---- asking -------------------------------------------------------------------------------- */

static void ask(struct worker *w, struct op *op, uint32_t slot, struct effects *out)
{
    const struct op_strong *s = &op->strong;
    struct wire_peer *msg = op_ask_in_place(w, op, slot, out);

    if (op->stage == STAGE_ACCEPT) {
        const struct term *t = &w->strong->terms[op->partition];

        assert(op->state.version.hlc == t->number && op->entry.fence == t->fence); /* T5, T6, T16 */
        msg->type = PEER_PUT;
        msg->u.put.key = op->key;
        msg->u.put.state = op->state;
        msg->u.put.first_hand = false;
        msg->u.put.source = 0;
        msg->u.put.needed = s->restamps || strong_needs_reserve(&s->update, s->is_spared);
        op->slots[slot].maybe = true;
    } else if (op->stage == STAGE_QUESTION) {
        msg->type = PEER_GET;
        msg->term = s->term;
        msg->u.get.key = op->key;
        msg->u.get.validates = op_validates(op);
        msg->u.get.cleans = op->cleans;
        msg->u.get.brief =
            s->confirms || (!s->wants_values && op->entry.slots[slot].node != w->node);
    } else {
        msg->type = PEER_PROMISE;
        msg->term = s->term;
    }
}

static bool has_term(const struct worker *w, const struct op *op)
{
    return op->stage == STAGE_ELECT ||
           election_term_held(w, op->partition, op->entry.fence) == op->strong.term;
}

static void refuse(struct op_slot *s, int err)
{
    s->refusal = (uint16_t)err;
    s->phase = op_refusal_passes(err) ? PHASE_RETRY : PHASE_REFUSED;
}

/* When the slot is to be asked, or asked again; or an earlier time that has not come yet. A promise
 * is asked for once: a slot that has given it refuses a second request. */
static uint64_t due_ms_of(const struct worker *w, const struct op *op, uint32_t slot)
{
    const struct op_slot *s = &op->slots[slot];

    if (s->phase == PHASE_RETRY)
        return op_retry_ms(op, s);
    if (s->phase != PHASE_ASKED)
        return w->now_ms;
    return op->stage == STAGE_ELECT ? UINT64_MAX : op_resend_due_ms(w, op, slot);
}

/* Asks the slot if that is due. Returns when it is due next. */
static uint64_t ask_if_due(struct worker *w, struct op *op, uint32_t slot, struct effects *out)
{
    struct op_slot *s = &op->slots[slot];
    uint32_t node = op->entry.slots[slot].node;
    uint64_t due_ms;

    if (!op_slot_reachable(w, op, slot)) {
        s->lost = s->lost || s->phase == PHASE_ASKED;
        s->phase = PHASE_DOWN;
        if (op->stage == STAGE_ACCEPT && node < WORKER_NODES_MAX)
            w->nodes[node].missed = true;
        return UINT64_MAX;
    }
    due_ms = due_ms_of(w, op, slot);
    if (due_ms > w->now_ms)
        return due_ms;
    s->lost = s->lost || s->phase == PHASE_ASKED;
    if (!has_term(w, op)) {
        refuse(s, ERR_TERM);
        return UINT64_MAX;
    }
    ask(w, op, slot, out);
    return due_ms_of(w, op, slot);
}

/* Takes over the slots' new places. False: the fence version has changed. */
static bool follow_ring(const struct worker *w, struct op *op)
{
    struct ring_entry now;

    ring_lookup(w->ring, op->partition, &now);
    if (now.fence != op->entry.fence || now.n_slots != op->entry.n_slots)
        return false;
    for (uint32_t s = 0; s < now.n_slots; s++)
        if (now.slots[s].incarnation != op->entry.slots[s].incarnation) {
            op->slots[s].lost = op->slots[s].maybe;
            op->slots[s].phase = PHASE_IDLE;
        }
    op->entry = now;
    return true;
}

/* True if the only slots that may hold the write have yet to reply: they may still refuse it. */
static bool may_become_certain(const struct op *op, const struct op_tally *t)
{
    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (op->slots[i].maybe && (op->slots[i].phase != PHASE_ASKED || op->slots[i].lost))
            return false;
    return t->maybe;
}

bool round_only_waits(const struct op *op, uint32_t slot)
{
    uint32_t n_done = 0, n_asked = 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        n_done += op->slots[i].phase == PHASE_DONE;
        n_asked += op->slots[i].phase == PHASE_ASKED;
    }
    return op->slots[slot].phase == PHASE_DONE && n_done < op->need && n_done + n_asked >= op->need;
}

enum round_state round_go_on(struct worker *w, struct op *op, uint64_t latest_ms,
                             struct effects *out)
{
    struct op_tally t;

    if (op->strong.epoch != ring_epoch(w->ring) && !follow_ring(w, op))
        return ROUND_LOST;
    op->strong.epoch = ring_epoch(w->ring);
    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        uint8_t phase = op->slots[i].phase;
        uint64_t due_ms;

        if (op->entry.slots[i].state != SLOT_READY || phase == PHASE_DONE || phase == PHASE_REFUSED)
            continue;
        due_ms = ask_if_due(w, op, i, out);
        latest_ms = due_ms < latest_ms ? due_ms : latest_ms;
    }
    op_arm(w, op, latest_ms);
    t = op_tally(op);
    if (t.done >= op->need)
        return ROUND_WON;
    return t.done + t.asked + t.retry >= op->need || may_become_certain(op, &t) ? ROUND_OPEN
                                                                                : ROUND_LOST;
}

int round_refusal(const struct worker *w, const struct op *op)
{
    int refusal = op_tally(op).refusal;

    if (op->strong.epoch != ring_epoch(w->ring)) /* follow_ring has failed */
        return ERR_TERM;
    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (op->slots[i].phase == PHASE_REFUSED && op->slots[i].refusal == ERR_TERM)
            return ERR_TERM;
    return refusal && !op_refusal_passes(refusal) && refusal != ERR_SHUTTING_DOWN ? refusal
                                                                                  : ERR_NO_QUORUM;
}

/* ---- replies ------------------------------------------------------------------------------- */

/* A record of a later term shows that our term is over, whatever the slot has promised: it may
 * have come by repair. Returns the lowest term that can succeed there, or 0 if the reply counts. */
static uint64_t term_in_the_way(const struct op *op, const struct wire_peer *msg)
{
    uint64_t term = op->strong.term;

    if (msg->type == PEER_PUT_REPLY && msg->u.put_reply.outcome >= OUTCOME_SUPERSEDED)
        return msg->u.put_reply.version.hlc + 1;
    if (msg->type == PEER_GET_REPLY && msg->u.get_reply.found != FOUND_ABSENT &&
        msg->u.get_reply.state.version.hlc > term)
        return msg->u.get_reply.state.version.hlc;
    return 0;
}

void round_recv(struct worker *w, struct op *op, uint32_t slot, const struct wire_peer *msg)
{
    struct op_slot *s = &op->slots[slot];
    struct term *t = election_term_of(w, op->partition);
    uint64_t lowest = msg->error ? 0 : term_in_the_way(op, msg);

    /* T5: coordinator_op_of has dropped all other replies. */
    assert(s->phase != PHASE_DONE && msg->replica.fence == op->entry.fence);
    if (msg->type == PEER_PROMISE_REPLY && !msg->error && msg->term != op->strong.term)
        return;
    if (lowest)
        election_heard(w, op->partition, lowest);
    if (msg->error == ERR_UNKNOWN_OUTCOME) { /* stored, but the slot's promise is not on disk */
        s->lost = true;
        refuse(s, ERR_NOT_YET);
    } else if (msg->error || lowest) {
        s->maybe = s->maybe && s->lost;
        refuse(s, lowest ? ERR_TERM : msg->error);
    } else {
        if (op->stage == STAGE_ACCEPT && s->tries == 1)
            latency_add(&w->nodes[op->entry.slots[slot].node].writes, w->now_ms,
                        w->now_ms - s->asked_ms);
        if (op->stage == STAGE_ELECT && msg->u.promise_reply_high > t->stamp)
            t->stamp = msg->u.promise_reply_high;
        if (op->stage != STAGE_ELECT && op_validates(op))
            op->strong.meets_barrier |= op->stage == STAGE_ACCEPT ? msg->u.put_reply.meets_barrier
                                                                  : msg->u.get_reply.meets_barrier;
        s->maybe = op->stage == STAGE_ACCEPT;
        s->phase = PHASE_DONE;
    }
}
