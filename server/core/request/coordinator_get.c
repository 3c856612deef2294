/* coordinator_get: reads of one key.
 *
 *   READ --W answers agree, state at hand--> reply
 *     |    W answers agree, none whole ----> FETCH the state from a holder --> (as below)
 *     |    W answers disagree -------------> FETCH the newest if needed --> BACK: write it to slots
 *     |                                      until W hold it --> reply; READ if one has a newer one
 *     '--all absent------------------------> reply "not found"
 *
 * One slot is asked for the whole state and the others for its version: equal versions are one
 * write, and what is on disk is checked when it is read. A get at quorum or all answers
 * a value only once W slots hold it: then no later quorum read can return an older one, although
 * the write that it saw may never have been acknowledged. What is written back is the state as it
 * is, under its own version: merging it anywhere is harmless. Slots beyond W get it after the
 * answer, within bounds: write_back.c.
 *
 * A slot without space refuses to be written to. Where so many refuse that the newest state cannot
 * have been acknowledged at quorum, nor answered by a read before, all slots are asked anew, and
 * the answer is the newest state that a majority holds (HELD_ASKED): a write that most slots lack
 * counts as one that is still under way. That takes no room, so a full cluster can be read however
 * long it is full. Where some slot cannot be asked, it may hold that state as well. Then the full
 * ones are asked once more to take it, and told that it is needed: they use some of what they keep
 * free for deletes. Else a full node would make unreadable what the others have acknowledged.
 *
 * A fetch that is slow is hedged like any read: the next slot is asked for its whole state in the
 * same round, and the announced one is still waited for. Only a slot that goes down or refuses is
 * given up.
 *
 * A slot that answers absent says up to where deletions are closed (quorum.c). A live value below
 * that was deleted and purged between the two answers; then all are asked anew. If it is so once
 * more, one of the slots has lost the record, or another has brought an old one back: that is
 * damage, and answered as such, not as "not found".
 *
 * A slot that answers "superseded" has a newer state, and never had the one that was written back
 * (../replica/kept.h). Its write may have been told so, and get another stamp for it: then this
 * state must not be shown under the old one. So all is read anew, which finds the newer one.
 *
 * Each change of stage starts a new round, so that answers to the stage before match nothing.
 */
#include "server/core/request/hedge.h"
#include "server/core/request/write_back.h"

static void get_decide(struct worker *w, struct op *op, struct effects *out);

/* ---- asking -------------------------------------------------------------------------------- */

/* Somebody has sent the whole state, or was asked for it a moment ago. */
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

    op->slots[slot].full = op->stage == STAGE_FETCH || !get_has_full(w, op);
    msg.type = PEER_GET;
    msg.u.get.key = op->key;
    msg.u.get.brief = !op->slots[slot].full;
    op_ask(w, op, slot, &msg, out);
}

/* ---- replying ------------------------------------------------------------------------------ */

/* What is known and held by `replicas` slots. state may borrow from the event under way. */
static void get_reply(struct worker *w, struct op *op, const struct state *state, uint32_t replicas,
                      struct effects *out)
{
    struct wire_response res = {.type = RESULT_GET};

    res.u.get.replicas = replicas;
    if (state->kind != STATE_NONE) {
        res.u.get.found = !state->deleted;
        res.u.get.version = state->version;
        if (!state->deleted)
            res.u.get.value = state->value;
    }
    op_reply(w, op, &res, out);
}

/* ---- stages -------------------------------------------------------------------------------- */

static void get_new_round(struct op *op, enum op_stage stage)
{
    op_move(op, stage);
    op->round++;
    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (op->slots[i].phase == PHASE_ASKED) /* its answer will match nothing */
            op->slots[i].phase = PHASE_IDLE;
}

/* The slot that holds the newest state answered without the value: ask it for that. */
static void get_fetch(struct worker *w, struct op *op, uint32_t slot, struct effects *out)
{
    get_new_round(op, STAGE_FETCH);
    op->slots[slot].tries = 0;
    get_ask(w, op, slot, out);
    op_arm(w, op, w->now_ms + COORDINATOR_FETCH_HEDGE_MS);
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

/* Holders become DONE; of the slots that answered with less, as many as are needed are written to;
 * the rest stands by. holder: has the newest. */
static void get_back(struct worker *w, struct op *op, uint32_t holder, struct effects *out)
{
    uint32_t n = op->entry.n_slots;
    struct quorum_answer top = op->slots[holder].answer;
    uint32_t written = 0, done = 0;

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

/* Keeps the state if it is the newest whole one so far. False: no room for it. */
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

/* A slot that announced this version has been asked for the whole of it. */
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

/* Drops all answers, and reads anew. The state goes too: those that answer now may have an older
 * one, and would be taken for its holders. */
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

/* A live value and an absence that closes over it. */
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

/* The whole state that an answer tells of, if it is at hand. */
static const struct state *get_state_of(const struct op *op, const struct quorum_answer *answer,
                                        const struct state *fresh)
{
    if (fresh && version_compare(fresh->version, answer->version) == 0)
        return fresh;
    return op->have_state && version_compare(op->state.version, answer->version) == 0 ? &op->state
                                                                                      : NULL;
}

/* ---- without room -------------------------------------------------------------------------- */

bool get_goes_without(struct worker *w, struct op *op, struct effects *out)
{
    uint32_t n_lacking = 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        n_lacking += op->entry.slots[i].state == SLOT_READY &&
                     op->slots[i].phase == PHASE_REFUSED && op->slots[i].refusal == ERR_NO_SPACE;
    /* A read at `all` is to see what a single slot has acknowledged. */
    if (op->held != HELD_NOT_ASKED || op->level == LEVEL_ALL ||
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

/* Answers with what a majority holds, as soon as that is certain. */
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
    if (view.newest >= 0 && view.dead && !answers[view.newest].deleted) {
        get_contradiction(w, op, out);
        return;
    }
    if (view.newest < 0 || view.dead) {
        get_reply(w, op, &(struct state){0}, view.n_answered, out);
        return;
    }
    state = get_state_of(op, &answers[view.newest], fresh);
    if (!state && get_is_coming(op, answers[view.newest].version))
        return;
    if (!state)
        get_fetch(w, op, (uint32_t)view.newest, out);
    else if (view.agree)
        get_reply(w, op, state, view.n_answered, out);
    else if (state == fresh && !get_keep(w, op, fresh))
        op_reply_error(w, op, ERR_OVERLOADED, out);
    else
        get_back(w, op, (uint32_t)view.newest, out);
}

/* READ and FETCH decide on answers, BACK on holders. */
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
    write_back_rest(w, op, out);
    get_reply(w, op, &op->state, t.done, out);
}

/* ---- answers ------------------------------------------------------------------------------- */

static void get_take(struct op *op, uint32_t slot, const struct wire_peer *msg)
{
    struct quorum_answer *a = &op->slots[slot].answer;

    *a = (struct quorum_answer){.answered = true};
    if (msg->u.get_reply.found == FOUND_ABSENT) {
        a->absent = true;
        a->floor = msg->u.get_reply.floor;
        return;
    }
    a->version = msg->u.get_reply.state.version;
    a->deleted = msg->u.get_reply.state.deleted;
}

static void get_recv_read(struct worker *w, struct op *op, uint32_t slot,
                          const struct wire_peer *msg, struct effects *out)
{
    const struct state *state = &msg->u.get_reply.state;
    uint32_t generation = op->generation, round = op->round;
    bool whole = msg->u.get_reply.found == FOUND_STATE ||
                 (msg->u.get_reply.found == FOUND_BRIEF && state->deleted);

    if (op->stage == STAGE_READ)
        hedge_answered(w, op, slot);
    op->slots[slot].phase = PHASE_DONE;
    get_take(op, slot, msg);
    /* The last answer goes out as it lies in the store's map or in the message; earlier ones wait
     * for it in a copy. If all are asked anew, they may have less than this one did. */
    get_decide_read(w, op, whole ? state : NULL, out);
    if (whole && op->used && op->generation == generation && op->round == round &&
        op->stage == STAGE_READ)
        get_keep(w, op, state); /* no room: it is fetched once it can go out at once */
}

static void get_fetch_failed(struct worker *w, struct op *op, uint32_t slot, int err,
                             struct effects *out)
{
    /* The slot that held the newest state is of no use any more: W others must answer. */
    op->slots[slot].answer.answered = false;
    get_new_round(op, STAGE_READ);
    if (op->held == HELD_ASKED) { /* which counts all answers, not the first W */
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

/* Those that are still to answer may have gone, and nothing else would decide then. */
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
        read_refused(w, op, slot, ERR_NOT_YET, get_back_ask, out); /* it holds nothing */
    } else if (op->stage == STAGE_BACK && msg->u.put_reply.outcome == OUTCOME_SUPERSEDED) {
        get_forget(w, op); /* it has something newer, and has never had this */
        get_again(w, op, out);
    } else if (op->stage == STAGE_BACK) {
        op->slots[slot].phase = PHASE_DONE;
        get_decide(w, op, out);
    } else {
        get_recv_read(w, op, slot, msg, out);
    }
    get_settle_held(w, op, generation, out);
}

/* Begins to read anew under another fence version. A state from before it must go too: it would be
 * taken for the newest of the new round, and slots that hold less for its holders. */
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
    op->held = HELD_NOT_ASKED;
    read_start(w, op, get_ask, out);
}

/* Slots that went down take their announcements with them; then hedge, and ask again. */
static void get_review_fetch(struct worker *w, struct op *op, struct effects *out)
{
    uint64_t next = op->deadline_ms;
    int other;

    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (op->slots[i].phase == PHASE_ASKED && !op_slot_reachable(w, op, i)) {
            get_fetch_failed(w, op, i, 0, out);
            return;
        }
    if (op_tally(op).asked == 0) { /* a new incarnation took the place of the one asked */
        get_decide(w, op, out);
        return;
    }
    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        struct op_slot *s = &op->slots[i];

        if (s->phase != PHASE_ASKED)
            continue;
        if (read_silent_ms(w, op, i) <= w->now_ms)
            read_ask_instead(w, op, i, get_ask, out);
        else if (s->tries == 1 && s->asked_ms + COORDINATOR_FETCH_HEDGE_MS <= w->now_ms &&
                 (other = read_pick(w, op)) >= 0 && hedge_take(w))
            get_ask(w, op, (uint32_t)other, out);
    }
    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct op_slot *s = &op->slots[i];
        uint64_t hedge = s->asked_ms + COORDINATOR_FETCH_HEDGE_MS;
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
