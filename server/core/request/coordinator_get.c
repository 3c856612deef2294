/* coordinator_get: answers a client's get. It asks replicas of the key and replies with the newest
 * version, after writing that version back to them if they disagree. A replica is called a slot,
 * and W is the number of slots that the request's consistency level needs: two of three at quorum.
 *
 *   READ    ask one slot for the value, the others for their version only
 *   FETCH   if the slot with the newest version did not send the value, ask it for the value
 *   BACK    if the slots disagree, write the newest state back until W slots hold it
 *   reply   with the value, or "not found" if the key is absent, deleted or expired (expiry.h)
 *
 * Why versions suffice: equal versions are the same write, and a record's checksum is verified when
 * it is read.
 *
 * Why the write-back comes before the reply: once W slots hold a value, no later quorum read can
 * return an older one, even if the write itself was never acknowledged. The state is written back
 * under its own version, so merging it anywhere is harmless. Slots beyond W get it too, but the
 * client does not wait for them (background_read_repair.c).
 *
 * A strong key is never written back. If W slots have the same version, that is the answer. If they
 * differ, the value looks expired, or it is an intent, the get passes to the leader (../strong/).
 * A get at `one` shows an intent's old state.
 *
 * Late replies to an earlier stage are ignored. The rare cases are explained where they are
 * handled: slots without space (get_goes_without), a value older than deletions that a slot has
 * purged (get_contradiction), a newer write that arrives during the write-back (get_recv), a slow
 * fetch (get_review_fetch).
 */
#include "server/core/record/intent.h"
#include "server/core/request/background_read_repair.h"
#include "server/core/request/expiry.h"
#include "server/core/request/feed_read.h"
#include "server/core/request/hedge.h"
#include "server/core/request/txn_quorum_read.h"

#include <assert.h>

static void get_decide(struct worker *w, struct op *op, struct effects *out);

/* ---- asking -------------------------------------------------------------------------------- */

/* True if a slot has sent the whole state, or was asked for it and is not late yet. */
static bool get_has_full(const struct worker *w, const struct op *op)
{
    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct op_slot *s = &op->slots[i];

        if (s->full && (s->phase == PHASE_DONE ||
                        (s->phase == PHASE_ASKED && !hedge_is_due(w, op, s->asked_ms))))
            return true;
    }
    return false;
}

static void get_ask(struct worker *w, struct op *op, uint32_t slot, struct effects *out)
{
    struct wire_peer msg;

    op->slots[slot].full =
        op->stage == STAGE_FETCH || (!txn_read_is_brief(op) && !get_has_full(w, op));
    msg.type = PEER_GET;
    msg.u.get.key = op->key;
    msg.u.get.brief = !op->slots[slot].full;
    msg.u.get.validates = op_validates(op);
    msg.u.get.cleans = op->cleans;
    op_ask(w, op, slot, &msg, out);
}

/* ---- replying ------------------------------------------------------------------------------ */

/* True if a slot has dropped the value of this version, or has a floor that forgets it. */
static bool get_is_gone(const struct op *op, const struct state *state)
{
    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct quorum_answer *a = &op->slots[i].answer;

        if (a->answered && (a->absent ? purge_floor_forgets(a->floor, state)
                                      : a->hollow && !version_compare(a->version, state->version)))
            return true;
    }
    return state->hollow;
}

/* Replies with a state that `replicas` slots hold. state may borrow from the current event. */
static void get_reply(struct worker *w, struct op *op, const struct state *state, uint32_t replicas,
                      struct effects *out)
{
    struct wire_response res = {.type = RESULT_GET};
    struct wire_get_result *get = &res.u.get;
    struct state old;

    if (op_is_look(op)) {
        txn_read_reply(w, op, state, state->expires_ms && get_is_gone(op, state), out);
        return;
    }
    if (state->intent && op_is_linearizable(op)) {
        op_to_leader(w, op);
        return;
    }
    if (state->intent) {
        old = intent_outcome(state, false);
        state = &old;
    }
    get->replicas = replicas;
    get->version = state_shown_version(state);
    get->found = state->kind != STATE_NONE && !state->deleted;
    if (state->expires_ms) {
        bool judged =
            get_is_gone(op, state) || expiry_left_ms(w, op, state->expires_ms, &get->ttl_ms);

        if (op_is_linearizable(op) && get->ttl_ms == 0) {
            op_to_leader(w, op);
            return;
        }
        if (!judged) {
            expiry_refuse(w, op, out);
            return;
        }
        get->found = get->ttl_ms > 0;
        get->expires_ms = get->found ? state->expires_ms : 0;
    }
    if (get->found) {
        get->value = state->value;
        get->type = state->type;
    }
    op_reply(w, op, &res, out);
}

/* ---- stages -------------------------------------------------------------------------------- */

static void get_new_round(struct op *op, enum op_stage stage)
{
    op_move(op, stage);
    op->round++;
    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (op->slots[i].phase == PHASE_ASKED) /* its reply will match nothing */
            op->slots[i].phase = PHASE_IDLE;
}

static uint32_t fetch_hedge_ms(const struct worker *w, const struct op *op, uint32_t slot)
{
    return COORDINATOR_FETCH_HEDGE_MS + worker_distance_ms(w, op->entry.slots[slot].node);
}

/* Asks for the value of a slot that has sent only its version. */
static void get_fetch(struct worker *w, struct op *op, uint32_t slot, struct effects *out)
{
    get_new_round(op, STAGE_FETCH);
    op->slots[slot].tries = 0;
    get_ask(w, op, slot, out);
    op_arm(w, op, w->now_ms + fetch_hedge_ms(w, op, slot));
}

static void get_back_ask(struct worker *w, struct op *op, uint32_t slot, struct effects *out)
{
    struct wire_peer msg;

    msg.type = PEER_PUT;
    msg.u.put.key = op->key;
    msg.u.put.state = op->state;
    msg.u.put.first_hand = false;
    msg.u.put.source = 1 + op->holder;
    msg.u.put.needed = op->slots[slot].needed;
    op_ask(w, op, slot, &msg, out);
}

/* Begins the write-back. Slots that hold the newest state become DONE. Of the slots that replied
 * with an older one, just enough to reach W are written to. holder: a slot with the newest
 * state. */
static void get_back(struct worker *w, struct op *op, uint32_t holder, struct effects *out)
{
    uint32_t n = op->entry.n_slots;
    struct quorum_answer top = op->slots[holder].answer;
    uint32_t written = 0, done = 0;

    assert(!op->is_strong); /* T4 */
    get_new_round(op, STAGE_BACK);
    op->holder = holder;
    for (uint32_t i = 0; i < n; i++) {
        op->slots[i].tries = 0;
        op->slots[i].needed = false;
        op->slots[i].phase = quorum_holds(&op->slots[i].answer, &top) ? PHASE_DONE : PHASE_IDLE;
        done += op->slots[i].phase == PHASE_DONE && op->entry.slots[i].state == SLOT_READY;
    }
    for (uint32_t i = 0; i < n && done + written < op->need; i++) {
        if (op->slots[i].phase != PHASE_IDLE || !op->slots[i].answer.answered ||
            op->entry.slots[i].state != SLOT_READY || !op_slot_reachable(w, op, i))
            continue;
        get_back_ask(w, op, i, out);
        written++;
    }
    w->stats.n_read_repairs++;
    worker_trace(out, TRACE_READ_REPAIR, op->partition, written);
    get_decide(w, op, out);
}

/* Keeps a copy of the state if it is the newest whole one seen. False: no room for it. */
static bool get_keep(struct worker *w, struct op *op, const struct state *state)
{
    struct blob *copy;

    if (op->have_state && version_compare(op->state.version, state->version) >= 0)
        return true;
    if (!op_charge(w, op, state->value.len))
        return false;
    copy = state->value.len ? blob_copy(state->value) : NULL;
    if (state->value.len && !copy)
        return false;
    worker_bury(w, op->value);
    op->value = copy;
    op->state = *state;
    op->state.value = blob_slice(copy);
    op->have_state = true;
    return true;
}

/* True if a slot that announced this version has been asked for its value. */
static bool get_is_coming(const struct op *op, struct version newest)
{
    for (uint32_t i = 0; op->stage == STAGE_FETCH && i < op->entry.n_slots; i++)
        if (op->slots[i].phase == PHASE_ASKED && op->slots[i].answer.answered &&
            version_compare(op->slots[i].answer.version, newest) == 0)
            return true;
    return false;
}

static void get_drop_state(struct worker *w, struct op *op)
{
    worker_bury(w, op->value);
    op->value = NULL;
    op->have_state = false;
}

/* Drops all replies and reads again. The kept state is dropped too: the slots that reply now may
 * hold an older one, and would be mistaken for its holders. */
static void get_again(struct worker *w, struct op *op, struct effects *out)
{
    get_drop_state(w, op);
    get_new_round(op, STAGE_READ);
    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        op->slots[i].answer.answered = false;
        if (op->slots[i].phase == PHASE_DONE)
            op->slots[i].phase = PHASE_IDLE;
    }
    read_review(w, op, get_ask, out);
}

/* One slot has a live value, while another replies "absent" with a closed purge floor at or above
 * that value's version (quorum.c). The key may have been deleted and purged between the two
 * replies, so the get reads again. If it happens twice, one slot has lost the record or another has
 * brought an old one back. That is reported as CORRUPT, not as "not found". */
static void get_contradiction(struct worker *w, struct op *op, struct effects *out)
{
    if (op->reread) {
        worker_trace(out, TRACE_CONTRADICTION, op->partition, op->token);
        op_reply_error(w, op, ERR_CORRUPT, out);
        return;
    }
    op->reread = true;
    get_again(w, op, out);
}

/* The newest record lies at or below the floor of a slot that lacks it. That is no contradiction if
 * it has expired: a slot that was just filled may have the floor's clock before its moment. */
static void get_decide_dead(struct worker *w, struct op *op, const struct quorum_answer *newest,
                            const struct quorum_view *view, struct effects *out)
{
    bool is_gone = quorum_is_gone(newest, view->floor);
    uint64_t left_ms = 1;

    if (!is_gone && newest->expires_ms && !expiry_left_ms(w, op, newest->expires_ms, &left_ms))
        expiry_refuse(w, op, out);
    else if (is_gone || left_ms == 0)
        get_reply(w, op, &(struct state){0}, view->n_answered, out);
    else
        get_contradiction(w, op, out);
}

/* The whole state of the version that `answer` names, or NULL if it is not at hand. */
static const struct state *get_state_of(const struct op *op, const struct quorum_answer *answer,
                                        const struct state *fresh)
{
    if (fresh && version_compare(fresh->version, answer->version) == 0)
        return fresh;
    return op->have_state && version_compare(op->state.version, answer->version) == 0 ? &op->state
                                                                                      : NULL;
}

/* ---- without space ------------------------------------------------------------------------- */

/* A slot without space refuses a write-back. If that leaves fewer than W slots, the newest state
 * cannot have been acknowledged at quorum, nor returned by an earlier read. Then all slots are read
 * again (HELD_ASKED), and the reply is the newest state that a majority holds: a write that most
 * slots lack counts as still under way. This needs no space, so a full cluster stays readable.
 *
 * A slot that cannot be asked may hold the newest state too, so the replies may not decide
 * (HELD_UNKNOWN). Then the full slots are asked once more to store it, out of the space that they
 * reserve for deletes (read_insists). Otherwise one full node would make unreadable what the others
 * have acknowledged.
 */
bool get_goes_without(struct worker *w, struct op *op, struct effects *out)
{
    uint32_t n_lacking = 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        n_lacking += op->entry.slots[i].state == SLOT_READY &&
                     op->slots[i].phase == PHASE_REFUSED && op->slots[i].refusal == ERR_NO_SPACE;
    /* A read at `all` is to see what a single slot has acknowledged, and a feed's read what the
     * followed slot holds. */
    if (op->held != HELD_NOT_ASKED || op->level == LEVEL_ALL || op->required ||
        op->entry.n_counted - n_lacking >= op->need)
        return false;
    op->held = HELD_ASKED;
    worker_trace(out, TRACE_NO_ROOM, op->partition, 0);
    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        op->slots[i].phase = PHASE_IDLE; /* to be read, it needs no room */
        op->slots[i].tries = 0;
    }
    get_again(w, op, out);
    return true;
}

/* Replies with the state that a majority holds, as soon as that is certain. */
static void get_decide_held(struct worker *w, struct op *op, const struct quorum_answer *answers,
                            const struct state *fresh, struct effects *out)
{
    static const struct state nothing;
    struct op_tally t = op_tally(op);
    const struct state *state;
    struct quorum_held held;

    if (!quorum_held(answers, op->entry.n_slots, op->entry.n_counted, op->need, &held)) {
        if (t.asked + t.retry > 0)
            return;
        op->held = HELD_UNKNOWN;
        get_again(w, op, out);
        return;
    }
    state = answers[held.answer].absent ? &nothing : get_state_of(op, &answers[held.answer], fresh);
    if (state)
        get_reply(w, op, state, held.n_holding, out);
    else if (!get_is_coming(op, answers[held.answer].version))
        get_fetch(w, op, (uint32_t)held.answer, out);
}

/* ---- deciding ------------------------------------------------------------------------------ */

static void get_decide_read(struct worker *w, struct op *op, const struct state *fresh,
                            struct effects *out)
{
    struct quorum_answer answers[LIMIT_SLOTS_MAX];
    struct quorum_view view;
    const struct state *state;

    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        answers[i] = op->slots[i].answer;
    if (op->held == HELD_ASKED) {
        get_decide_held(w, op, answers, fresh, out);
        return;
    }
    view = quorum_merge(answers, op->entry.n_slots);
    if (view.n_answered < op->need)
        return;
    if (op->required && feed_read_waits(op))
        return;
    if (op_is_linearizable(op) && (view.dead || !view.agree)) {
        op_to_leader(w, op);
        return;
    }
    if (view.newest >= 0 && view.dead) {
        get_decide_dead(w, op, &answers[view.newest], &view, out);
        return;
    }
    if (view.newest < 0) {
        get_reply(w, op, &(struct state){0}, view.n_answered, out);
        return;
    }
    state = get_state_of(op, &answers[view.newest], fresh);
    if (!state && get_is_coming(op, answers[view.newest].version))
        return;
    if (!state)
        get_fetch(w, op, (uint32_t)view.newest, out);
    else if (view.agree || op->is_strong)
        get_reply(w, op, state, view.n_answered, out);
    else if (state == fresh && !get_keep(w, op, fresh))
        op_reply_error(w, op, ERR_OVERLOADED, out);
    else
        get_back(w, op, (uint32_t)view.newest, out);
}

/* READ and FETCH decide by the slots' replies, BACK by the number of slots that hold the state. */
static void get_decide(struct worker *w, struct op *op, struct effects *out)
{
    struct op_tally t;

    if (op->stage != STAGE_BACK) {
        get_decide_read(w, op, NULL, out);
        return;
    }
    t = op_tally(op);
    if (t.done < op->need) {
        read_review(w, op, get_back_ask, out);
        return;
    }
    background_repair_rest(w, op, out);
    get_reply(w, op, &op->state, t.done, out);
}

/* ---- answers ------------------------------------------------------------------------------- */

static void get_take(struct worker *w, struct op *op, uint32_t slot,
                     const struct wire_peer_get_reply *reply)
{
    if (op->stage == STAGE_READ)
        hedge_answered(w, op, slot);
    op->slots[slot].phase = PHASE_DONE;
    op->slots[slot].answer = get_answer_of(reply);
}

static bool get_awaits_earlier_slot(const struct op *op, uint32_t slot)
{
    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (op->slots[i].phase == PHASE_ASKED && op->slots[i].asked_ms < op->slots[slot].asked_ms)
            return true;
    return false;
}

static void get_recv_read(struct worker *w, struct op *op, uint32_t slot,
                          const struct wire_peer *msg, struct effects *out)
{
    const struct state *state = &msg->u.get_reply.state;
    uint32_t generation = op->generation, round = op->round;
    bool whole =
        msg->u.get_reply.found == FOUND_STATE ||
        (msg->u.get_reply.found == FOUND_BRIEF && (state->deleted || txn_read_is_brief(op)));

    get_take(w, op, slot, &msg->u.get_reply);
    /* The deciding reply's value goes out without a copy, from the store's map or the message.
     * Earlier values are copied, unless the read has begun again: the new replies may be older than
     * this one. */
    get_decide_read(w, op, whole ? state : NULL, out);
    if (!op->used || op->generation != generation || op->round != round || op->stage != STAGE_READ)
        return;
    if (whole)
        get_keep(w, op, state); /* no room: it is fetched again when it can go out at once */
    /* A get from a batch asks its own slot last, which must not put off the others' hedge. */
    if (op->entry.slots[slot].node == w->node && get_awaits_earlier_slot(op, slot))
        read_review(w, op, get_ask, out);
}

static void get_fetch_failed(struct worker *w, struct op *op, uint32_t slot, int err,
                             struct effects *out)
{
    /* The slot that held the newest state has failed: W other slots must reply. */
    op->slots[slot].answer.answered = false;
    get_new_round(op, STAGE_READ);
    if (op->held == HELD_ASKED) { /* this needs the replies of all slots, not the first W */
        op->slots[slot].phase = PHASE_DOWN;
        op->held = HELD_UNKNOWN;
        get_again(w, op, out);
    } else if (err) {
        read_refused(w, op, slot, err, get_ask, out);
    } else {
        op->slots[slot].phase = PHASE_DOWN;
        read_review(w, op, get_ask, out);
    }
}

/* Decides a HELD_ASKED read if the slots still to reply have gone: no other event would. */
static void get_settle_held(struct worker *w, struct op *op, uint32_t generation,
                            struct effects *out)
{
    if (op->used && op->generation == generation && op->held == HELD_ASKED &&
        op->stage == STAGE_READ)
        get_decide(w, op, out);
}

void get_recv(struct worker *w, struct op *op, uint32_t slot, const struct wire_peer *msg,
              struct effects *out)
{
    uint32_t generation = op->generation;

    if (op->stage == STAGE_FETCH && msg->error) {
        get_fetch_failed(w, op, slot, msg->error, out);
    } else if (msg->error) {
        read_refused(w, op, slot, msg->error, op->stage == STAGE_BACK ? get_back_ask : get_ask,
                     out);
    } else if (op->stage == STAGE_BACK && msg->u.put_reply.outcome == OUTCOME_SUPERSEDED_FLOOR) {
        read_refused(w, op, slot, ERR_NOT_YET, get_back_ask, out); /* it stored nothing */
    } else if (op->stage == STAGE_BACK && msg->u.put_reply.outcome == OUTCOME_SUPERSEDED) {
        /* The slot has a newer state and never had ours (../replica/recent_writes.h). The put that
         * wrote ours may have got the same reply and been stamped anew, so our state must not be
         * shown under its old version. Reading again finds the newer state. */
        get_forget(w, op);
        get_again(w, op, out);
    } else if (op->stage == STAGE_BACK) {
        op->slots[slot].phase = PHASE_DONE;
        get_decide(w, op, out);
    } else {
        if (msg->u.get_reply.meets_barrier)
            op->strong.meets_barrier = true;
        get_recv_read(w, op, slot, msg, out);
    }
    get_settle_held(w, op, generation, out);
}

/* Prepares to read again, under another fence version or after a superseded write-back. The kept
 * state is dropped: it would be mistaken for the newest of the new round, and slots with an older
 * one for its holders. */
void get_forget(struct worker *w, struct op *op)
{
    get_drop_state(w, op);
    op->held = HELD_NOT_ASKED;
    op_move(op, STAGE_READ);
}

/* ---- start and review ---------------------------------------------------------------------- */

void get_start(struct worker *w, struct op *op, struct effects *out)
{
    op_move(op, STAGE_READ);
    op->reread = false;
    op->spreads = op->spreads || ring_entry_slot(&op->entry, w->node) >= 0;
    read_start(w, op, get_ask, out);
}

/* A slow fetch is hedged like any read: the next slot is asked for its whole state in the same
 * round, and the first is still waited for. Only a slot that goes down or refuses is given up,
 * together with the version that it announced. */
static void get_review_fetch(struct worker *w, struct op *op, struct effects *out)
{
    uint64_t next = op->deadline_ms;
    int other, err = op->required ? feed_read_refusal(w, op) : 0;

    if (err) { /* the slot that a feed follows has moved, so no reply can decide */
        op_reply_error(w, op, err, out);
        return;
    }
    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (op->slots[i].phase == PHASE_ASKED && !op_slot_reachable(w, op, i)) {
            get_fetch_failed(w, op, i, 0, out);
            return;
        }
    if (op_tally(op).asked == 0) { /* a new incarnation took the place of the one asked */
        op_arm(w, op, next);       /* deciding may only wait */
        get_decide(w, op, out);
        return;
    }
    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        struct op_slot *s = &op->slots[i];

        if (s->phase != PHASE_ASKED)
            continue;
        if (read_silent_ms(w, op, i) <= w->now_ms)
            read_ask_instead(w, op, i, get_ask, out);
        else if (s->tries == 1 && s->asked_ms + fetch_hedge_ms(w, op, i) <= w->now_ms &&
                 (other = read_pick(w, op)) >= 0 && hedge_take(w))
            get_ask(w, op, (uint32_t)other, out);
    }
    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct op_slot *s = &op->slots[i];
        uint64_t hedge = s->asked_ms + fetch_hedge_ms(w, op, i);
        uint64_t due = read_silent_ms(w, op, i);

        if (s->phase != PHASE_ASKED)
            continue;
        if (hedge > w->now_ms && read_pick(w, op) >= 0)
            due = hedge;
        next = due < next ? due : next;
    }
    op_arm(w, op, next);
}

void get_review(struct worker *w, struct op *op, struct effects *out)
{
    uint32_t generation = op->generation;

    if (op->stage == STAGE_FETCH)
        get_review_fetch(w, op, out);
    else
        read_review(w, op, op->stage == STAGE_BACK ? get_back_ask : get_ask, out);
    get_settle_held(w, op, generation, out);
}
