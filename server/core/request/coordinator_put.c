/* coordinator_put: answers a client's put or delete. It stamps a version, sends the write to all
 * slots that are up (READY and JOINING), and replies when W READY slots have it on disk.
 *
 *   STAMP --(clock)--> WRITE --W acks--> reply
 *                        |--superseded, and no majority can have stored it--> stamp above the
 *                        |                highest seen, as state; WRITE again (next round)
 *                        |--too few slots left--> error
 *
 * An acknowledged write is newer than every write acknowledged at quorum before it began, whatever
 * the clocks do. There are two cases:
 *
 *   1. A majority has stored it. None of these slots had anything newer then, and one of them is
 *      in every other majority, so the version is good. A newer record on another slot is a
 *      concurrent write, and counts as an ack.
 *   2. A majority never had it, and has newer records: a clock is or was behind, or another write
 *      was quicker. The write is stamped once more, above the highest version seen. After that,
 *      "superseded" by a record means a concurrent write, and counts as an ack.
 *
 * No reader must see a value, then another, then the first again. A get at quorum returns only what
 * a majority has held. So in case 1 the write may have been read, and keeps its version. In case 2
 * it was not read under its old version and never will be. While neither case is certain, the
 * remaining slots are waited for, as long as their replies usually take. If one stays silent or is
 * unreachable, the write is stamped anew blindly (TRACE_RESTAMP_BLIND), and its value may reappear.
 * The same holds at level one, which waits for no other slot. It also holds if a slot's "never had
 * it" is doubted: the slot was down or has moved since the stamp, so it may have forgotten the
 * write (recent_writes.h), or the slots that make a majority have changed.
 *
 * "Superseded" by a purge floor means that nothing was stored. It never counts: stamp again.
 *
 * A re-stamped write is sent as state, not first-hand: no replica's clock guard refuses it and no
 * clock adopts its time. So a key poisoned by a clock that ran ahead stays writable.
 *
 * An unreachable slot misses the write, and the other replicas may never notice an outage. So this
 * worker tells the slot's node when it is reachable again (worker.c), and that node then compares.
 *
 * A client that may retry a write sends `until`: the latest time, by our clock, with which the
 * write may be stamped. Its next attempt is to get a version above that, and so wins however late
 * this one is handled. A version past `until` is refused, at the first stamp or a later one. There
 * is no exception, because a paused machine resumes with the time from before the pause. If a newer
 * record is in the way, the refusal names the version that the write would have needed, so that the
 * client can allow it: a poisoned key stays writable for that client too.
 *
 * A delete with a stamp is one step of a range delete, and must spare what is newer than the stamp.
 * Its version is the highest with that time, and it is sent as state: a newer record counts as an
 * ack. Sending it again changes nothing. Only a purge floor makes it rise, to just above the floor,
 * and only after a majority has shown that the key has no version in between. A slot with a record
 * above the floor shows nothing: that record may have replaced one that a quorum has acknowledged.
 *
 * The delete of an entry of a global index (global_index_entry.h) is such a delete, but lies
 * directly above one version. It rises only above a floor that a slot of each majority has, so that
 * no put below that can still be acknowledged. Otherwise it waits for its deadline, and the entry
 * stays.
 */
#include "server/core/request/epoch_read.h"
#include "server/core/request/expiry.h"
#include "server/core/request/global_index_entry.h"

/* ---- asking -------------------------------------------------------------------------------- */

/* From now on the slot may hold the write. */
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

/* Sends the write to every slot that has not replied and is due. Returns when the next is due. */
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
            op->doubted |= (uint8_t)(1u << i); /* a get may write it back there before a restart */
            if (op->entry.slots[i].node < WORKER_NODES_MAX)
                w->nodes[op->entry.slots[i].node].missed = true;
            continue;
        }
        if (s->phase == PHASE_RETRY) {
            due = op_retry_ms(op, s);
        } else if (s->phase == PHASE_ASKED) {
            due = op_resend_due_ms(w, op, i);
        }
        if (due <= w->now_ms) {
            s->lost = s->lost || s->phase == PHASE_ASKED;
            put_ask(w, op, i, out);
            due = op_resend_due_ms(w, op, i);
        }
        next = due < next ? due : next;
    }
    return next;
}

/* ---- stamping ------------------------------------------------------------------------------ */

void put_renew_clock(struct worker *w, struct effects *out)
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

/* Wall time at which this write stops waiting for the renewal of the lease; 0: none is under way. A
 * client that has allowed much time prefers a slow disk to a refusal. */
static uint64_t put_stalls_ms(const struct worker *w, const struct op *op)
{
    return clock_stalls_ms(&w->clock, op->deadline_ms - op->begun_ms);
}

static void put_wait_for_clock(struct worker *w, struct op *op, int verdict, struct effects *out)
{
    uint64_t again_ms = w->clock.refused_ms ? w->now_ms + CLOCK_AGAIN_MS : op->deadline_ms;
    uint64_t stalls_ms = verdict == CLOCK_WAIT_LEASE ? put_stalls_ms(w, op) : 0;

    if (stalls_ms && stalls_ms <= w->wall_ms) { /* other nodes can stamp it */
        op_reply_error(w, op, ERR_CLOCK, out);
        return;
    }
    if (stalls_ms)
        again_ms = w->now_ms + (stalls_ms - w->wall_ms);
    if (op->stage != STAGE_STAMP) {
        uint64_t patience_ms = op->deadline_ms - op->begun_ms;

        if (list_empty(&w->stamping) || patience_ms > w->stamping_patience_ms)
            w->stamping_patience_ms = patience_ms;
        op_move(op, STAGE_STAMP);
        list_append(&w->stamping, &op->stamping);
        worker_trace(out, TRACE_CLOCK_WAIT, w->clock.bound_ms, w->wall_ms);
    }
    /* A lease wakes the operation when it is durable, unless it must be requested again. The wait
     * for the wall clock is polled each millisecond; it lasts a few hundred after a start. */
    op_arm(w, op, verdict == CLOCK_WAIT_START ? w->now_ms + 1 : again_ms);
}

/* True if too few of the slots that are up have space. The write would be stored on those and
 * then fail. If none has space it is sent all the same: their refusals say how many bytes are
 * missing. */
static bool put_lacks_space(const struct worker *w, const struct op *op)
{
    uint32_t n_roomy = 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        n_roomy += op->entry.slots[i].state == SLOT_READY && op_slot_reachable(w, op, i) &&
                   !w->nodes[op->entry.slots[i].node].full;
    return !op->state.deleted && n_roomy > 0 && n_roomy < op->need;
}

/* 0, or why the write is refused before it is sent. */
static int put_check_slots(const struct worker *w, const struct op *op)
{
    uint32_t up = 0, joining = 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        joining += ring_slot_fills(&op->entry.slots[i]);
        up += op->entry.slots[i].state == SLOT_READY && op_slot_reachable(w, op, i);
    }
    if (up < op->need || (op->level == LEVEL_ALL && joining))
        return ERR_NO_QUORUM;
    return up < op->entry.n_counted && put_lacks_space(w, op) ? ERR_NO_SPACE : 0;
}

/* Gives the write its first version. False: it has ended, or waits for the clock. */
static bool put_take_version(struct worker *w, struct op *op, struct effects *out)
{
    int verdict;

    /* When the request came, our clock may not have been judged yet, and so adopted nothing. */
    clock_adopt(&w->clock, w->wall_ms, op->seen);
    verdict = clock_stamp(&w->clock, w->wall_ms, &op->state.version);
    if (verdict < 0) {
        op_reply_error(w, op, -verdict, out);
        return false;
    }
    put_renew_clock(w, out);
    if (verdict > 0) {
        put_wait_for_clock(w, op, verdict, out);
        return false;
    }
    if (op->state.version.hlc > op->until) {
        op_reply_error(w, op, ERR_DEADLINE, out);
        return false;
    }
    if (op->ttl_ms && !expiry_after(w, op->need, op->ttl_ms, &op->state.expires_ms)) {
        expiry_refuse(w, op, out);
        return false;
    }
    if (op->is_entry)
        op->state.version.actor = entry_put_actor(op->state.version.actor);
    list_remove(&op->stamping);
    op->first_hand = true;
    op->doubted = 0;
    return true;
}

/* A mirror's write has its version, and is not sent yet: N4 of ../ring/write_fence.h. */
static void put_ask_voters(struct worker *w, struct op *op, struct effects *out)
{
    if (epoch_read_has_voters(w))
        epoch_read_wait(w, op);
    else
        op_reply_error(w, op, ERR_NO_QUORUM, out);
}

/* Begins the first round once the clock gives a version; the deadline's timer stays armed. */
void put_stamp(struct worker *w, struct op *op, struct effects *out)
{
    int err;

    if (!put_take_version(w, op, out))
        return;
    /* The quorum may have gone during the wait for the clock. */
    err = op->stage == STAGE_STAMP ? put_check_slots(w, op) : 0;
    if (err) {
        op_reply_error(w, op, err, out);
        return;
    }
    op_move(op, STAGE_WRITE);
    if (op->mirror)
        put_ask_voters(w, op, out);
    else
        op_arm(w, op, put_ask_due(w, op, out));
}

/* The version of a delete with a stamp: above all others of that time. */
static struct version put_version_at(uint64_t hlc)
{
    return (struct version){.hlc = hlc, .actor = VERSION_ACTOR_STAMPED};
}

/* No replica's clock guard sees a stamp, so it must pass ours. Our clock adopts it, and passes it
 * on to the slots. A later put then needs no forced version, which no clock would know of and the
 * next range delete could miss. */
static void put_start_stamped(struct worker *w, struct op *op, struct effects *out)
{
    if (!clock_is_trusted(&w->clock) ||
        (op->stamp > w->clock.last && !clock_guards(w->wall_ms + w->clock.behind_ms, op->stamp))) {
        op_reply_error(w, op, ERR_CLOCK, out);
        return;
    }
    clock_adopt(&w->clock, w->wall_ms, op->stamp);
    op->state.version = put_version_at(op->stamp);
    op_move(op, STAGE_WRITE);
    put_review(w, op, out);
}

static void put_set_kind(struct op *op)
{
    op->state.kind = STATE_LWW;
    op->state.deleted = op->kind == OP_DELETE;
}

/* False: the write has been refused. */
static bool put_may_start(struct worker *w, struct op *op, struct effects *out)
{
    int err = put_check_slots(w, op);

    if (err)
        op_reply_error(w, op, err, out);
    return !err;
}

void put_start(struct worker *w, struct op *op, struct effects *out)
{
    put_set_kind(op);
    if (!put_may_start(w, op, out))
        return;
    if (op->mirror) { /* only a round after its stamp counts */
        op->epoch_round = 0;
        list_remove(&op->sharing);
    }
    if (op->stamp && op->is_entry) { /* it has its version */
        op_move(op, STAGE_WRITE);
        put_review(w, op, out);
        return;
    }
    if (op->stamp) {
        put_start_stamped(w, op, out);
        return;
    }
    if (!list_empty(&w->stamping)) { /* first come, first stamped */
        put_wait_for_clock(w, op, CLOCK_WAIT_LEASE, out);
        return;
    }
    put_stamp(w, op, out);
}

/* A version just above `highest`, which our clock cannot or must not reach. It must differ from
 * every other version of this key. It differs from normal versions by its actor, which also names
 * this start of the node, and from other forced versions by a counter in its low bits: a repetition
 * takes 65,536 re-stamped writes and the same millisecond. */
static struct version put_force_version(struct worker *w, uint64_t highest)
{
    uint64_t n = w->forced_n++;
    uint64_t ms = version_wall_ms(highest) + 1;

    if (ms > version_wall_ms(UINT64_MAX)) /* no honest clock: there is nothing above it */
        return (struct version){0};
    return (struct version){.hlc = version_hlc_from_ms(ms) | (n & 0xffff),
                            .actor = w->forced_actor};
}

/* The floor by which the slot has refused the write, or 0. */
static uint64_t put_floor_of(const struct op *op, uint32_t slot)
{
    const struct op_slot *s = &op->slots[slot];

    return op->entry.slots[slot].state == SLOT_READY && s->phase == PHASE_DONE &&
                   s->outcome == OUTCOME_SUPERSEDED_FLOOR
               ? s->answer.version.hlc
               : 0;
}

/* The highest floor that a slot of each majority has, or 0. No later put of an entry is
 * acknowledged below it. The slots of an idle partition may keep different floors for ever. */
static uint64_t put_common_floor(const struct op *op)
{
    uint32_t n_others = op->entry.n_counted - quorum_need(LEVEL_QUORUM, op->entry.n_counted);
    uint64_t common = 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        uint32_t n = 0;

        for (uint32_t k = 0; k < op->entry.n_slots; k++)
            n += put_floor_of(op, k) >= put_floor_of(op, i);
        if (n > n_others && put_floor_of(op, i) > common)
            common = put_floor_of(op, i);
    }
    return common;
}

/* The least version of a delete with a stamp that no floor has refused; of an entry's, the least
 * above the common floor. */
static struct version put_above_floors(const struct op *op)
{
    uint64_t hlc = op->state.version.hlc;

    if (op->is_entry && put_common_floor(op) < hlc)
        return op->state.version;
    if (op->is_entry)
        return (struct version){.hlc = put_common_floor(op) + 1, .actor = ENTRY_RISEN_ACTOR};
    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct op_slot *s = &op->slots[i];

        if (s->phase == PHASE_DONE && s->outcome == OUTCOME_SUPERSEDED_FLOOR &&
            s->answer.version.hlc >= hlc)
            hlc = s->answer.version.hlc + 1;
    }
    return put_version_at(hlc);
}

/* True if a delete with a stamp would, above the floors, cover a record that it must spare. A slot
 * that has that very version has it from an earlier attempt. */
static bool put_would_overreach(const struct op *op)
{
    struct version risen = op->stamp ? put_above_floors(op) : (struct version){0};

    for (uint32_t i = 0; op->stamp && i < op->entry.n_slots; i++) {
        const struct op_slot *s = &op->slots[i];

        if (s->phase == PHASE_DONE && s->outcome == OUTCOME_SUPERSEDED &&
            version_compare(s->answer.version, risen) < 0)
            return true;
    }
    return false;
}

/* True if a delete with a stamp need not wait for more slots before it rises: all have replied, or
 * a majority has nothing above the risen version. */
static bool put_is_clear_to_rise(const struct op *op, const struct op_tally *t)
{
    struct version risen = put_above_floors(op);
    uint32_t n_clear = 0;

    if (op->is_entry)
        return version_compare(risen, op->state.version) > 0;
    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct op_slot *s = &op->slots[i];

        n_clear += op->entry.slots[i].state == SLOT_READY && s->phase == PHASE_DONE &&
                   version_compare(s->answer.version, risen) <= 0;
    }
    return t->done == op->entry.n_counted ||
           n_clear >= quorum_need(LEVEL_QUORUM, op->entry.n_counted);
}

/* Stamps the write above the highest version seen, and not below our own clock. Returns 0, or the
 * error if there is no such version. unseen: no get can have returned the write under its previous
 * version. */
static int put_restamp(struct worker *w, struct op *op, bool unseen, struct effects *out)
{
    uint64_t highest = op->state.version.hlc;
    struct version own;

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct op_slot *s = &op->slots[i];

        if (s->phase == PHASE_DONE && s->answer.version.hlc > highest)
            highest = s->answer.version.hlc;
    }
    if (op->stamp)
        op->state.version = put_above_floors(op);
    else if (!op->mirror && clock_stamp(&w->clock, w->wall_ms, &own) == CLOCK_OK &&
             own.hlc > highest)
        op->state.version = own;
    else
        op->state.version = put_force_version(w, highest);
    if (op->is_entry && !op->stamp && !version_is_none(op->state.version))
        op->state.version.actor = entry_put_actor(op->state.version.actor);
    op->first_hand = false;
    op->doubted = 0;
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
    res.u.write.expires_ms = op->state.expires_ms;
    op_reply(w, op, &res, out);
}

/* Replies when there is no version for another round. If the client's `until` forbade it, the reply
 * names the version needed, and `last`, the highest version that the write did get. */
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

static void put_reply_overreach(struct worker *w, struct op *op, struct effects *out)
{
    struct wire_response res = {.error = {.code = ERR_NO_QUORUM, .retryable = true}};

    res.error.text = slice_str("the range delete has run for longer than the purge age, and the "
                               "replicas disagree whether this record was written since it began");
    op_reply(w, op, &res, out);
}

static uint32_t put_majority(const struct op *op)
{
    return quorum_need(LEVEL_QUORUM, op->entry.n_counted);
}

/* The time until which the slot is waited for after others have replied "superseded". Takes at most
 * half of the remaining time, because the next round needs some too. */
static uint64_t put_patience_ends_ms(const struct worker *w, const struct op *op, uint32_t slot)
{
    uint64_t half_ms = (op->deadline_ms - op->split_ms) / 2;
    uint64_t ms = op_patience_ms(w, op, slot);

    return op->split_ms + (ms < half_ms ? ms : half_ms);
}

_Static_assert(LIMIT_SLOTS_MAX <= 8, "op.doubted has a bit for each slot");

/* The slots' replies to the write under its present version. */
struct put_answers {
    uint32_t stored; /* have it, or had it */
    uint32_t hidden; /* never had it, for they have a newer record */
    uint32_t never;  /* hidden, or below a purge floor; neither doubted nor with a lost message */
    uint32_t late;   /* from op.split_ms on: have not replied, and are still waited for */
};

static struct put_answers put_answers(const struct worker *w, const struct op *op)
{
    struct put_answers a = {0};

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct op_slot *s = &op->slots[i];

        if (op->entry.slots[i].state != SLOT_READY)
            continue;
        if (s->phase != PHASE_DONE) {
            a.late += op->split_ms && s->phase != PHASE_REFUSED && s->phase != PHASE_DOWN &&
                      w->now_ms < put_patience_ends_ms(w, op, i);
            continue;
        }
        a.stored += s->outcome == OUTCOME_STORED || s->outcome == OUTCOME_DUPLICATE;
        a.hidden += s->outcome == OUTCOME_SUPERSEDED &&
                    version_compare(s->answer.version, op->state.version) > 0;
        a.never += s->outcome >= OUTCOME_SUPERSEDED && !s->lost && !(op->doubted >> i & 1);
    }
    return a;
}

/* Counts acks. A newer record on a slot counts too, as a concurrent write, once this write is known
 * to be newer than all that were acknowledged before it began. That is known when a majority has
 * stored it, or when it was stamped anew. (The round number does not tell: a new ring begins a
 * round under the same version.) */
static uint32_t put_acks(const struct op *op, const struct put_answers *a)
{
    return a->stored + (!op->first_hand || a->stored >= put_majority(op) ? a->hidden : 0);
}

/* Ends a write that can no longer get W acks. Returns false, and waits, if the only slots that may
 * hold the write have yet to reply: their refusal turns "unknown" into "nothing was written". */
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
    else if (put_would_overreach(op))
        put_reply_overreach(w, op, out);
    else
        op_reply_error(w, op, ERR_NO_QUORUM, out);
    return true;
}

/* True if no majority has, had or will have the write under its present version. Then no get at
 * quorum has returned it, and none will. */
static bool put_is_unseen(const struct op *op, const struct put_answers *a)
{
    return op->entry.n_counted - a->never < put_majority(op);
}

/* Called when W slots have replied without W acks. True: stamp again now. If W is less than a
 * majority, as at level one, that is at once. */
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
    struct put_answers a = put_answers(w, op);
    uint32_t acks = put_acks(op, &a);
    struct op_tally t;
    bool may_restamp;

    if (acks >= op->need) {
        put_reply(w, op, acks, out);
        return true;
    }
    t = op_tally(op);
    may_restamp = op->round < COORDINATOR_ROUNDS_MAX && !put_would_overreach(op);
    if (t.done >= op->need && may_restamp) {
        uint64_t last = op->state.version.hlc;
        int err;

        if (op->stamp && !put_is_clear_to_rise(op, &t))
            return false;
        if (!put_is_beaten(w, op, &a))
            return false;
        err = put_restamp(w, op, put_is_unseen(op, &a), out);
        if (err)
            put_reply_no_stamp(w, op, err, last, t.maybe, out);
        return err != 0;
    }
    /* A superseded slot will take the next version. Slots that are down may return within the
     * deadline, but it is better to fail at once while no slot can hold the write, or if a slot is
     * full: every put would wait for its whole deadline, and none would name the cause. */
    if ((may_restamp ? t.done : acks) + t.asked + t.retry + t.idle +
            (t.maybe && t.refusal != ERR_NO_SPACE ? t.down : 0) <
        op->need)
        return put_give_up(w, op, &t, out);
    return false;
}

/* Sends what is due, and arms the timer for the next resend or the end of a wait for a slot. */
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
        /* Behind a write that waits longer, its turn would come too late. */
        if (w->stamping.next != &op->stamping &&
            put_stalls_ms(w, op) < clock_stalls_ms(&w->clock, w->stamping_patience_ms))
            put_wait_for_clock(w, op, CLOCK_WAIT_LEASE, out);
        else
            op_arm(w, op, op->deadline_ms); /* drain_stamping looks at it in turn */
        return;
    }
    if (op->mirror && !epoch_read_covers(w, op)) {
        put_ask_voters(w, op, out);
        return;
    }
    put_go_on(w, op, out);
    if (!put_decide(w, op, out)) /* which may have begun a round: ask for it */
        put_go_on(w, op, out);
}

/* The slot refused before storing anything. It may still hold the write, but only if an earlier
 * message went unanswered. */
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
