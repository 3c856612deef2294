/* coordinator_put: put and delete.
 *
 *   STAMP --(clock)--> WRITE --W acks--> reply
 *                        |--superseded, and no majority can have stored it--> stamp above the
 *                        |                highest seen, as state; WRITE again (next round)
 *                        |--too few slots left--> error
 *
 * The write goes to all slots that are up, READY and JOINING, and is acknowledged when W READY
 * slots have it durable. An acknowledged write is newer than every write acknowledged at quorum
 * before it began, whatever the clocks do:
 *
 *   A majority has stored it. Each of these slots had nothing newer then, and one of them is in
 *   every other majority: so the stamp is good, and a newer record that other slots have is a
 *   concurrent write, as good as an ack.
 *   A majority never had it, and has newer records. Some clock is or was behind, or another write
 *   was quicker: it is stamped once more, above the highest version seen. After that, superseded
 *   by a record is a concurrent write.
 *
 * Nobody must see a value, then another one, and then the first again. A get at quorum returns what
 * a majority has had, so a write of the first kind may have been read and keeps its stamp; one of
 * the second kind was not, and never will be under its old one. While neither is certain the slots
 * that are still to answer are waited for, as long as answers take. If one is silent for longer, or
 * cannot be reached, the write is stamped anew blindly (TRACE_RESTAMP_BLIND), and its value may
 * return. So it is at level one, which waits for nobody.
 *
 * Superseded by a purge floor stored nothing and never counts: stamp again.
 *
 * A slot that cannot be reached goes without. Its fellow replicas need not know of it: they may
 * reach it. So its node is told when we reach it again (worker.c), and compares what it has.
 *
 * The re-stamped version goes out as state, which no replica's clock guard refuses and no clock
 * adopts: a key poisoned by a clock that ran ahead stays writable.
 *
 * A client that will send a write again says `until` when it may be stamped, in our own time: the
 * next attempt is to get a version above that, and so to win however late this one comes to us, or
 * we to it. What is past it is refused, whether stamped for the first time or again. No clock may
 * make an exception, for a machine that was paused goes on with the time of before. Where a record
 * is in the way the refusal says which version the write would have needed, so that the client can
 * allow it: a poisoned key stays writable for it, too.
 */
#include "server/core/request/op.h"

/* ---- asking -------------------------------------------------------------------------------- */

static void put_ask(struct worker *w, struct op *op, uint32_t slot, struct effects *out)
{
    struct wire_peer msg;

    msg.type = PEER_PUT;
    msg.u.put.key = op->key;
    msg.u.put.state = op->state;
    msg.u.put.first_hand = op->first_hand;
    msg.u.put.source = 0;
    msg.u.put.needed = false;
    op->slots[slot].maybe = true;
    op_ask(w, op, slot, &msg, out);
}

/* Asks every slot that has not answered and is due; returns when to look again. */
static uint64_t put_ask_due(struct worker *w, struct op *op, struct effects *out)
{
    uint64_t next = op->deadline_ms;

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        struct op_slot *s = &op->slots[i];
        uint64_t due = w->now_ms;

        if (op->entry.slots[i].state == SLOT_NONE || s->phase == PHASE_DONE ||
            s->phase == PHASE_REFUSED)
            continue;
        if (!op_slot_reachable(w, op, i)) {
            s->lost = s->lost || s->phase == PHASE_ASKED; /* it may have arrived all the same */
            s->phase = PHASE_DOWN;
            if (op->entry.slots[i].node < WORKER_NODES_MAX)
                w->nodes[op->entry.slots[i].node].missed = true;
            continue;
        }
        if (s->phase == PHASE_RETRY) {
            due = s->asked_ms + op_backoff_ms(s);
        } else if (s->phase == PHASE_ASKED) {
            due = s->asked_ms + op_resend_ms(w, op, i);
        }
        if (due <= w->now_ms) {
            s->lost = s->lost || s->phase == PHASE_ASKED;
            put_ask(w, op, i, out);
            due = w->now_ms + op_resend_ms(w, op, i);
        }
        next = due < next ? due : next;
    }
    return next;
}

/* ---- stamping ------------------------------------------------------------------------------ */

static void put_renew_clock(struct worker *w, struct effects *out)
{
    uint64_t bound = clock_renewal(&w->clock, w->wall_ms);
    struct effect *e;

    if (!bound)
        return;
    e = worker_emit(out, EFFECT_STORE);
    e->u.store.type = STORE_OP_CLOCK;
    e->u.store.cookie = id_make(OWNER_CLOCK, 0);
    e->u.store.until_ms = 0;
    e->u.store.clock = bound;
    e->u.store.owner = NULL;
}

static void put_wait_for_clock(struct worker *w, struct op *op, int verdict, struct effects *out)
{
    uint64_t again_ms = w->clock.refused_ms ? w->now_ms + CLOCK_AGAIN_MS : op->deadline_ms;
    uint64_t stalls_ms = verdict == CLOCK_WAIT_LEASE ? clock_stalls_ms(&w->clock) : 0;

    if (stalls_ms && stalls_ms <= w->wall_ms) { /* other nodes can stamp it */
        op_reply_error(w, op, ERR_CLOCK, out);
        return;
    }
    if (stalls_ms)
        again_ms = w->now_ms + (stalls_ms - w->wall_ms);
    if (op->stage != STAGE_STAMP) {
        op_move(op, STAGE_STAMP);
        list_append(&w->stamping, &op->stamping);
        worker_trace(out, TRACE_CLOCK_WAIT, w->clock.bound_ms, w->wall_ms);
    }
    /* A lease wakes us up when it is durable, unless it has to be asked for again; the wall clock
     * must be looked at, each millisecond for the few hundred that this lasts after a start. */
    op_arm(w, op, verdict == CLOCK_WAIT_START ? w->now_ms + 1 : again_ms);
}

static bool put_has_quorum(const struct worker *w, const struct op *op)
{
    uint32_t up = 0, joining = 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        joining += ring_slot_fills(&op->entry.slots[i]);
        up += op->entry.slots[i].state == SLOT_READY && op_slot_reachable(w, op, i);
    }
    return up >= op->need && !(op->level == LEVEL_ALL && joining);
}

/* Begins the first round once the clock gives a version; the deadline's timer stays armed. */
void put_stamp(struct worker *w, struct op *op, struct effects *out)
{
    int verdict;

    /* When it came our clock may have been yet to be judged, and have taken over nothing. */
    clock_adopt(&w->clock, w->wall_ms, op->seen);
    verdict = clock_stamp(&w->clock, w->wall_ms, &op->state.version);
    if (verdict < 0) {
        op_reply_error(w, op, -verdict, out);
        return;
    }
    put_renew_clock(w, out);
    if (verdict > 0) {
        put_wait_for_clock(w, op, verdict, out);
        return;
    }
    if (op->state.version.hlc > op->until) {
        op_reply_error(w, op, ERR_DEADLINE, out);
        return;
    }
    list_remove(&op->stamping);
    if (!put_has_quorum(w, op)) { /* it was there when the wait for the clock began */
        op_reply_error(w, op, ERR_NO_QUORUM, out);
        return;
    }
    op_move(op, STAGE_WRITE);
    op->first_hand = true;
    put_review(w, op, out);
}

void put_start(struct worker *w, struct op *op, struct effects *out)
{
    op->state.kind = STATE_LWW;
    op->state.deleted = op->kind == OP_DELETE;
    if (!put_has_quorum(w, op)) {
        op_reply_error(w, op, ERR_NO_QUORUM, out);
        return;
    }
    if (!list_empty(&w->stamping)) { /* in turn: who came first is stamped first */
        put_wait_for_clock(w, op, CLOCK_WAIT_LEASE, out);
        return;
    }
    put_stamp(w, op, out);
}

/* A version just above `highest` that our clock cannot or must not reach. It must differ from every
 * other version of this key. From normal stamps it differs by its actor, which also names this
 * start of the node; from other forced ones by its low bits, a running number: a repetition takes
 * 65,536 re-stamped writes and the same millisecond. */
static struct version put_force_version(struct worker *w, uint64_t highest)
{
    uint64_t n = w->forced_n++;
    uint64_t ms = version_wall_ms(highest) + 1;

    if (ms > version_wall_ms(UINT64_MAX)) /* no honest clock: there is nothing above it */
        return (struct version){0};
    return (struct version){.hlc = version_hlc_from_ms(ms) | (n & 0xffff),
                            .actor = w->forced_actor};
}

/* Above the highest version seen, and not below our own clock. 0, or why there is none. unseen: no
 * get can have returned the write under the stamp that it had. */
static int put_restamp(struct worker *w, struct op *op, bool unseen, struct effects *out)
{
    uint64_t highest = op->state.version.hlc;
    struct version own;

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct op_slot *s = &op->slots[i];

        if (s->phase == PHASE_DONE && s->answer.version.hlc > highest)
            highest = s->answer.version.hlc;
    }
    if (clock_stamp(&w->clock, w->wall_ms, &own) == CLOCK_OK && own.hlc > highest)
        op->state.version = own;
    else
        op->state.version = put_force_version(w, highest);
    op->first_hand = false;
    op->round++;
    op->split_ms = 0;
    w->stats.n_restamped++;
    worker_trace(out, unseen ? TRACE_RESTAMP : TRACE_RESTAMP_BLIND, op->partition,
                 op->state.version.hlc);
    if (version_is_none(op->state.version))
        return ERR_CLOCK;
    if (op->state.version.hlc > op->until)
        return ERR_DEADLINE;
    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        struct op_slot *s = &op->slots[i];

        s->lost = s->maybe;
        s->phase = PHASE_IDLE;
        s->outcome = OUTCOME_NONE;
        s->tries = 0;
    }
    return 0;
}

/* ---- deciding ------------------------------------------------------------------------------ */

static void put_reply(struct worker *w, struct op *op, uint32_t acks, struct effects *out)
{
    struct wire_response res = {.type = RESULT_WRITE};

    res.u.write.version = op->state.version;
    res.u.write.replicas = acks;
    op_reply(w, op, &res, out);
}

/* There was no version for another round, or none that the client allows: then it is told which,
 * and `last`, the highest that the write did get. */
static void put_reply_no_stamp(struct worker *w, struct op *op, int err, uint64_t last, bool maybe,
                               struct effects *out)
{
    int code = maybe ? ERR_UNKNOWN_OUTCOME : err;
    struct wire_response res = {.error = {.code = code,
                                          .text = slice_str(err_text(code)),
                                          .retryable = err_retryable(code)}};

    if (err == ERR_DEADLINE) {
        res.error.limit = last;
        res.error.actual = op->state.version.hlc;
    }
    op_reply(w, op, &res, out);
}

static uint32_t put_majority(const struct op *op)
{
    return quorum_need(LEVEL_QUORUM, op->entry.n_counted);
}

/* Until when the slot is waited for since some have answered "superseded". At most half of the time
 * that is left: the next stamp needs some as well. */
static uint64_t put_patience_ends_ms(const struct worker *w, const struct op *op, uint32_t slot)
{
    uint64_t half_ms = (op->deadline_ms - op->split_ms) / 2;
    uint64_t ms = op_patience_ms(w, op, slot);

    return op->split_ms + (ms < half_ms ? ms : half_ms);
}

/* What the slots have said of the write under its present stamp. */
struct put_answers {
    uint32_t stored; /* have it, or had it */
    uint32_t hidden; /* never had it, for they have a newer record */
    uint32_t never;  /* hidden, or below a purge floor; and no message to them went unanswered */
    uint32_t late;   /* may yet answer in the time that this takes */
};

static struct put_answers put_answers(const struct worker *w, const struct op *op)
{
    struct put_answers a = {0};

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct op_slot *s = &op->slots[i];

        if (op->entry.slots[i].state != SLOT_READY)
            continue;
        if (s->phase != PHASE_DONE) {
            a.late += s->phase != PHASE_REFUSED && s->phase != PHASE_DOWN &&
                      w->now_ms < put_patience_ends_ms(w, op, i);
            continue;
        }
        a.stored += s->outcome == OUTCOME_STORED || s->outcome == OUTCOME_DUPLICATE;
        a.hidden += s->outcome == OUTCOME_SUPERSEDED &&
                    version_compare(s->answer.version, op->state.version) > 0;
        a.never += s->outcome >= OUTCOME_SUPERSEDED && !s->lost;
    }
    return a;
}

/* Once the write is known to be newer than all that was acknowledged before it began, a newer
 * record is a concurrent write: as good as an ack. That is so when a majority has stored it, or
 * when it was stamped anew. (Not "from the second round on": a new ring begins a round under the
 * same stamp.) */
static uint32_t put_acks(const struct op *op, const struct put_answers *a)
{
    return a->stored + (!op->first_hand || a->stored >= put_majority(op) ? a->hidden : 0);
}

/* W acks cannot be had any more. If the only slots that may hold the write are still to answer,
 * they are waited for: their refusal turns "unknown" into "nothing was written". */
static bool put_give_up(struct worker *w, struct op *op, const struct op_tally *t,
                        struct effects *out)
{
    bool settled = t->asked == 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        settled = settled || (op->slots[i].maybe && op->slots[i].phase != PHASE_ASKED);
    if (!settled)
        return false;
    if (t->maybe)
        op_reply_error(w, op, ERR_UNKNOWN_OUTCOME, out);
    else if (t->refusal && !op_refusal_passes(t->refusal))
        op_reply_error(w, op, t->refusal, out);
    else
        op_reply_error(w, op, ERR_NO_QUORUM, out);
    return true;
}

/* No majority has the write under its present stamp, had it, or will have it. So no get at quorum
 * has returned it, nor will. */
static bool put_is_unseen(const struct op *op, const struct put_answers *a)
{
    return op->entry.n_counted - a->never < put_majority(op);
}

/* W slots have answered, and that is no ack. True: it is time for another stamp. At level one that
 * is at once. */
static bool put_is_beaten(struct worker *w, struct op *op, struct put_answers *a)
{
    if (op->need < put_majority(op))
        return true;
    if (!op->split_ms) {
        op->split_ms = w->now_ms;
        *a = put_answers(w, op);
    }
    return a->late == 0 || put_is_unseen(op, a);
}

/* True when the operation has ended. */
static bool put_decide(struct worker *w, struct op *op, struct effects *out)
{
    struct op_tally t = op_tally(op);
    struct put_answers a = put_answers(w, op);
    uint32_t acks = put_acks(op, &a);
    bool may_restamp = op->round < COORDINATOR_ROUNDS_MAX;

    if (acks >= op->need) {
        put_reply(w, op, acks, out);
        return true;
    }
    if (t.done >= op->need && may_restamp) {
        uint64_t last = op->state.version.hlc;
        int err;

        if (!put_is_beaten(w, op, &a))
            return false;
        err = put_restamp(w, op, put_is_unseen(op, &a), out);
        if (err)
            put_reply_no_stamp(w, op, err, last, t.maybe, out);
        return err != 0;
    }
    /* A superseded slot will take the next stamp. Slots that are down may come back within the
     * deadline; as long as nobody can hold the write it is better to say so at once. */
    if ((may_restamp ? t.done : acks) + t.asked + t.retry + t.idle + (t.maybe ? t.down : 0) <
        op->need)
        return put_give_up(w, op, &t, out);
    return false;
}

/* Asks who is due, and looks again then, or when the patience with a slot ends. */
static void put_go_on(struct worker *w, struct op *op, struct effects *out)
{
    uint64_t next = put_ask_due(w, op, out);

    for (uint32_t i = 0; op->split_ms && i < op->entry.n_slots; i++) {
        uint64_t ends = put_patience_ends_ms(w, op, i);

        if (op->slots[i].phase != PHASE_DONE && ends > w->now_ms && ends < next)
            next = ends;
    }
    op_arm(w, op, next);
}

void put_review(struct worker *w, struct op *op, struct effects *out)
{
    if (op->stage == STAGE_STAMP) {
        op_arm(w, op, op->deadline_ms); /* drain_stamping looks at it in turn */
        return;
    }
    put_go_on(w, op, out);
    if (!put_decide(w, op, out)) /* which may have begun a round: ask for it */
        put_go_on(w, op, out);
}

/* A refusal before anything was stored. The slot may still hold the write from an earlier message,
 * but only if one went unanswered. */
static void put_refused(struct op *op, uint32_t slot, int err)
{
    struct op_slot *s = &op->slots[slot];

    s->refusal = (uint16_t)err;
    s->phase = op_refusal_passes(err) ? PHASE_RETRY : PHASE_REFUSED;
    if (!s->lost)
        s->maybe = false;
}

void put_recv(struct worker *w, struct op *op, uint32_t slot, const struct wire_peer *msg,
              struct effects *out)
{
    struct op_slot *s = &op->slots[slot];
    uint8_t round = op->round;

    if (msg->error) {
        put_refused(op, slot, msg->error);
    } else {
        if (s->tries == 1 && s->phase == PHASE_ASKED)
            latency_add(&w->nodes[op->entry.slots[slot].node].writes, w->now_ms,
                        w->now_ms - s->asked_ms);
        s->phase = PHASE_DONE;
        s->outcome = (uint8_t)msg->u.put_reply.outcome;
        s->answer.version = msg->u.put_reply.version;
        if (s->outcome >= OUTCOME_SUPERSEDED && !s->lost) /* it kept nothing of it */
            s->maybe = false;
    }
    if (put_decide(w, op, out))
        return;
    if (msg->error || op->round != round || op->split_ms)
        put_go_on(w, op, out);
}
