/* coordinator: the two-phase commit coordinator: drives a transaction through its steps. It keeps
 * nothing on disk.
 *
 * Each stage starts some steps, and the last reply starts the next stage. A **pass** is rounds 1
 * and 2. The first pass is optimistic: it runs in parallel and locks only the keys that it writes.
 * After a conflict comes a pessimistic (*careful*) pass, which locks all keys one by one and waits
 * for each.
 *
 * The client's deadline ends only its own operation. Steps in flight still complete, and the keys
 * are then unlocked.
 */
#include "server/core/txn/txn_impl.h"

#include "proto/base/number.h"
#include "proto/level.h"
#include "proto/order_key.h"
#include "server/core/request/fence_check.h"
#include "server/core/request/slow_trace.h"

#include <assert.h>

/* Passes of a read-only transaction before the careful one, which has to write. */
#define TXN_READ_PASSES 3u
/* Each of those may wait in the queues of its keys, and the careful one does so again. So they
 * begin only within this part of the time-out: the first eighth. */
#define TXN_READ_PARTS 8u

/* Keys whose values, of any size, a worker can hold at once (WORKER_INFLIGHT_BYTES). With more, an
 * overload may be the pass's own doing, and a careful pass gets through. */
#define TXN_SURE_KEYS 2u

/* Time between two questions whether a commit barrier still holds. */
#define TXN_PAUSE_MS 20u
/* It waits here for this part of its time-out. A longer wait would look like overload. */
#define TXN_PAUSE_PARTS (2u * ADMISSION_LATE_PART)

#define TEXT_PAUSED "a backup has paused transactions, for 3 s at most; nothing was written"
#define TEXT_CLOSED                                                                                \
    "the key is in a closed range of its bucket, which a transaction can neither read nor write: " \
    "leave it out. `quoit admin partitions BUCKET` shows what is open"

/* ---- asking -------------------------------------------------------------------------------- */

static void ask_from(struct worker *w, struct txn *txn, const struct wire_lead *step,
                     struct blob *bytes, uint32_t place, uint64_t deadline_ms)
{
    if (step_begin(w, step, bytes, deadline_ms, &txn->asker, place))
        txn->n_asked++;
    else
        reply_keep_error(txn, &(struct wire_error){.code = ERR_OVERLOADED, .retryable = true}, 0);
}

/* For a step whose bytes lie in the transaction. */
static void ask(struct worker *w, struct txn *txn, const struct wire_lead *step, uint32_t place,
                uint64_t deadline_ms)
{
    ask_from(w, txn, step, txn->asker.home, place, deadline_ms);
}

/* Sends a step whose answer changes nothing. What it fails to do is left to those who meet the
 * intent, and to the sweeper. */
static void tell(struct worker *w, const struct txn *txn, const struct key *key, uint8_t kind)
{
    struct wire_lead step = {.key = *key, .update.kind = kind, .attempt.id = txn->pass_id};

    (void)step_begin(w, &step, txn->asker.home, w->now_ms + STEP_MS, NULL, 0);
}

static void tell_taken(struct worker *w, const struct txn *txn, uint8_t kind)
{
    for (uint32_t i = 0; i < txn->n_begun; i++)
        if (txn->keys[i].sight.was_taken)
            tell(w, txn, &txn->keys[i].key, kind);
}

static void take_next(struct worker *w, struct txn *txn)
{
    struct txn_key *key = &txn->keys[txn->n_begun];
    struct wire_lead step = {.key = key->key,
                             .update = {.kind = UPDATE_LOOK,
                                        .gives_old = key->needs.value,
                                        .waits = txn->is_careful || !txn->writes}};

    assert(!txn->is_careful || txn->n_asked == 0); /* X8 */
    key->sight = (struct txn_sight){.was_taken = key->needs.write || txn->is_careful};
    if (key->sight.was_taken) {
        step.update.kind = UPDATE_TAKE;
        step.update.is_vouched = txn->is_ahead;
        step.update.amount = (int64_t)txn->reservation;
        step.value = key->items;
        step.attempt = (struct wire_attempt){.id = txn->pass_id, .mark = txn->attempt.mark};
    }
    ask(w, txn, &step, txn->n_begun++, txn->deadline_ms);
}

static void take_wave(struct worker *w, struct txn *txn)
{
    do
        take_next(w, txn);
    while (!txn->is_careful && txn->n_begun < txn->n_keys && txn->n_begun % TXN_WAVE_STEPS);
}

static bool needs_care(const struct worker *w, const struct txn *txn)
{
    uint64_t begun_ms = txn->op->begun_ms;

    return txn->writes || txn->n_passes == TXN_READ_PASSES ||
           (w->now_ms - begun_ms) * TXN_READ_PARTS > txn->deadline_ms - begun_ms;
}

/* Lets the decision's leader read it now. COMMIT would need a round of its own for that, while all
 * keys are locked. An optimistic pass does so with round 2, if that needs no further message. */
static void prefetch_decision(struct worker *w, const struct txn *txn)
{
    tell(w, txn, &txn->decision_key, UPDATE_BAR);
}

static void begin_pass(struct worker *w, struct txn *txn)
{
    txn->stage = TXN_STAGE_TAKE;
    txn->is_careful = txn->n_passes > 0 && needs_care(w, txn);
    txn->n_passes++;
    txn->pass_id = prng_next(&w->prng) | 1;
    txn->trouble = TROUBLE_NONE;
    txn->n_begun = 0;
    txn->n_value_bytes = 0;
    w->stats.n_txn_careful += txn->is_careful;
    take_wave(w, txn);
    if (txn->is_careful && txn->writes)
        prefetch_decision(w, txn);
}

static void begin_check(struct worker *w, struct txn *txn)
{
    assert(txn->n_begun == txn->n_keys && txn->n_asked == 0 && !txn->trouble); /* X1 */
    txn->stage = TXN_STAGE_CHECK;
    txn->n_checked = 0;
    txn->commits = txn->shown.commands.len > 0 ? read_modify_write_prepare(w, txn) : txn->writes;
    if (txn->results_key)
        read_modify_write_store_results(w, txn);
}

static void check_wave(struct worker *w, struct txn *txn)
{
    while (txn->n_checked < txn->n_keys && txn->n_asked < TXN_WAVE_STEPS && !txn->trouble) {
        const struct txn_key *key = &txn->keys[txn->n_checked];
        struct wire_lead step = {.key = key->key, .update.kind = UPDATE_LOOK};
        struct blob *bytes = txn->asker.home;

        step.update.is_vouched = txn->commits;
        if (key->sight.amendment.len > 0) {
            step = read_modify_write_step(txn, key);
            bytes = txn->op->strong.found[TXN_FOUND_AMENDMENTS];
        }
        ask_from(w, txn, &step, bytes, txn->n_checked++, txn->deadline_ms);
    }
    if (txn->n_checked == txn->n_keys && txn->commits && !txn->is_careful && !txn->trouble &&
        worker_is_first_slot(w, ring_locate(w->ring, &txn->decision_key).partition))
        prefetch_decision(w, txn);
}

/* False if the key's partition has been dropped, and its intent with it. */
static bool list_key(const struct worker *w, const struct key *key, struct decision_intent *ret)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    const struct wire_bound *bound;
    uint32_t partition;

    ret->bucket = key->bucket;
    ret->first = key->partition;
    ret->second = key->sort;
    if (!bucket_is_own(key->bucket))
        return true;
    partition = ring_locate(w->ring, key).partition;
    bound = partition == RING_CLOSED ? NULL : ring_bound(w->ring, partition);
    if (!bound)
        return false;
    ret->first = bound->low;
    ret->second = wire_bounds_high(ring->bounds, ring->n_bounds, (size_t)(bound - ring->bounds));
    return true;
}

/* The step may outlast the client's deadline: only its answer lets us free the keys. Its mark
 * stands in the intents already. */
static void begin_commit(struct worker *w, struct txn *txn)
{
    struct decision decision = {.kind = DECISION_COMMITTED, .epoch = ring_epoch(w->ring)};
    struct wire_lead step = {.key = txn->decision_key,
                             .update = {.kind = UPDATE_COMMIT, .is_vouched = true},
                             .attempt.mark = txn->attempt.mark};
    uint8_t *end = decision_write(&decision, txn->decision);

    assert(txn->stage == TXN_STAGE_CHECK && txn->n_asked == 0 && !txn->trouble); /* X1 */
    assert(txn->n_checked == txn->n_keys);
    for (uint32_t i = 0; i < txn->n_keys; i++) {
        struct decision_intent listed = {.place = i, .origin = txn->keys[i].sight.intent};

        if (txn->keys[i].sight.was_taken && list_key(w, &txn->keys[i].key, &listed))
            end = decision_write_intent(&listed, end);
    }
    step.value = slice_of(txn->decision, (size_t)(end - txn->decision));
    ask(w, txn, &step, 0, max_u64(txn->deadline_ms, w->now_ms + STEP_MS));
    if (txn->n_asked > 0)
        txn->stage = TXN_STAGE_COMMIT;
}

/* kind: UPDATE_APPLY or UPDATE_UNDO. */
static void begin_finish(struct worker *w, struct txn *txn, uint8_t kind)
{
    txn->stage = kind == UPDATE_APPLY ? TXN_STAGE_APPLY : TXN_STAGE_UNDO;
    for (uint32_t i = 0; i < txn->n_keys; i++) {
        const struct txn_key *key = &txn->keys[i];
        struct wire_lead step = {.key = key->key,
                                 .update = {.kind = kind, .if_version = key->sight.intent}};

        if (key->sight.was_taken)
            ask(w, txn, &step, i, w->now_ms + STEP_MS);
    }
}

/* ---- stages -------------------------------------------------------------------------------- */

/* Waiting transactions must leave room for plain writes. The client retries the others. */
static void pause_or_refuse(struct worker *w, struct txn *txn)
{
    struct wire_error error = {
        .code = ERR_NOT_YET, .text = slice_str(TEXT_PAUSED), .retryable = true};
    uint64_t begun_ms = txn->op->begun_ms;

    if (w->stopping || w->n_writes > w->writes.limit / 2 ||
        w->write_bytes > w->inflight_bytes_max / 4 ||
        (w->now_ms + TXN_PAUSE_MS - begun_ms) * TXN_PAUSE_PARTS > txn->deadline_ms - begun_ms) {
        reply_keep_error(txn, &error, 0);
        return;
    }
    txn->stage = TXN_STAGE_PAUSE;
    txn->n_begun = 0;
    op_arm(w, txn->op, w->now_ms + TXN_PAUSE_MS);
}

/* A read is enough to find out, and is in nobody's way. */
static void ask_barrier(struct worker *w, struct txn *txn)
{
    struct wire_lead step = {.key = txn->keys[txn->paused_key - 1].key,
                             .update = {.kind = UPDATE_LOOK, .is_vouched = true}};

    txn->trouble = TROUBLE_NONE;
    ask(w, txn, &step, txn->paused_key - 1, txn->deadline_ms);
}

/* No commit has been sent for this pass, so its intents are ours to undo (X4). The next pass need
 * not wait for that: its intents have another name. */
static void end_pass(struct worker *w, struct txn *txn, struct effects *out)
{
    assert(txn->stage < TXN_STAGE_COMMIT); /* X4 */
    tell_taken(w, txn, UPDATE_UNDO);
    if (txn->op && txn->trouble == TROUBLE_CONFLICT && !txn->is_careful) {
        begin_pass(w, txn);
        return;
    }
    txn->stage = TXN_STAGE_OVER;
    if (txn->op && txn->trouble == TROUBLE_BARRIER)
        pause_or_refuse(w, txn);
    if (txn->stage == TXN_STAGE_PAUSE)
        return;
    if (txn->trouble)
        reply_trouble(w, txn, out);
    else
        reply_outcome(w, txn, TXN_DONE, out);
}

/* Begins stages until one has to wait for answers. */
static void go_on(struct worker *w, struct txn *txn, struct effects *out)
{
    while (txn->n_asked == 0 && txn->stage != TXN_STAGE_OVER) {
        if (txn->stage == TXN_STAGE_APPLY) {
            if (!txn->trouble)
                tell(w, txn, &txn->decision_key, UPDATE_CLOSE);
            txn->stage = TXN_STAGE_OVER;
        } else if (txn->stage == TXN_STAGE_UNDO) {
            reply_unknown(w, txn, false, out);
            txn->stage = TXN_STAGE_OVER;
        } else if (txn->stage == TXN_STAGE_CHECK && txn->n_checked < txn->n_keys && !txn->trouble &&
                   txn->op) {
            check_wave(w, txn);
        } else if (txn->trouble || !txn->op || (txn->stage == TXN_STAGE_CHECK && !txn->commits)) {
            end_pass(w, txn, out);
            if (txn->stage == TXN_STAGE_PAUSE)
                return;
        } else if (txn->stage == TXN_STAGE_BAR || txn->stage == TXN_STAGE_PAUSE) {
            begin_pass(w, txn);
        } else if (txn->n_begun < txn->n_keys) {
            take_wave(w, txn);
        } else if (txn->stage == TXN_STAGE_TAKE) {
            begin_check(w, txn);
        } else {
            begin_commit(w, txn);
        }
    }
}

/* ---- answers ------------------------------------------------------------------------------- */

static void note_conflict(struct txn *txn)
{
    if (!txn->trouble)
        txn->trouble = TROUBLE_CONFLICT;
}

static void note_barrier(struct worker *w, struct txn *txn, uint32_t place)
{
    w->stats.n_txn_paused += txn->paused_key == 0;
    txn->paused_key = place + 1;
    if (txn->trouble < TROUBLE_BARRIER)
        txn->trouble = TROUBLE_BARRIER;
}

/* A key that is only read may lie in the period that the write of another key is opening. So from
 * level 6 on NOT_YET replaces a refusal, which the retry gets again if it still holds. */
static void recv_key_error(const struct worker *w, struct txn *txn, const struct txn_key *key,
                           struct wire_error error)
{
    if (error.code == ERR_OVERLOADED && !txn->is_careful && txn->n_keys > TXN_SURE_KEYS) {
        note_conflict(txn);
        return;
    }
    if (error.code == ERR_NOT_YET && txn->trouble == TROUBLE_ERROR &&
        txn->error.code == ERR_REFUSED && ring_wire(w->ring)->level >= LEVEL_ON_DEMAND)
        txn->trouble = TROUBLE_NONE;
    if (error.code == ERR_REFUSED && !key->needs.space &&
        !slice_equal(error.text, slice_str(FENCE_CHECK_REFUSED)))
        error.text = slice_str(TEXT_CLOSED);
    reply_keep_error(txn, &error, key->first_item + 1);
}

static void recv_taken(struct worker *w, struct txn *txn, struct txn_key *key, uint64_t token,
                       const struct wire_update_result *shown)
{
    if (!shown->done && !version_is_none(shown->intent)) {
        key->sight.was_taken = false;
        note_conflict(txn);
        return;
    }
    key->sight.intent = shown->intent;
    key->sight.existed = shown->existed;
    key->sight.version = shown->version;
    key->sight.token = token;
    reply_keep_results(w, txn, key, shown);
}

/* X1. */
static bool is_unchanged(const struct txn_sight *sight, uint64_t token,
                         const struct wire_update_result *shown)
{
    if (token != sight->token || version_compare(shown->intent, sight->intent) != 0)
        return false;
    if (sight->was_taken)
        return !version_is_none(shown->intent);
    return shown->existed == sight->existed && version_compare(shown->version, sight->version) == 0;
}

/* X9. The decision lists the amended intent. */
static void recv_amended(struct txn *txn, struct txn_sight *sight, uint64_t token,
                         const struct wire_update_result *shown)
{
    if (shown->done && token == sight->token)
        sight->intent = shown->intent;
    else
        note_conflict(txn);
}

/* Answers the client by a decision that does not commit the present attempt. first_mark: of the
 * earliest attempt that may have sent a commit. False: none has committed, and none ever will. */
static bool tell_decided(struct worker *w, struct txn *txn, const struct decision *decision,
                         uint64_t first_mark, struct effects *out)
{
    if (decision->kind >= DECISION_COMMITTED)
        reply_outcome(w, txn, TXN_DONE_BEFORE, out);
    else if (decision->kind == DECISION_NONE || decision_may_have_expired(decision, first_mark))
        reply_unknown(w, txn, false, out);
    else
        return false;
    return true;
}

static void recv_bar(struct worker *w, struct txn *txn, struct slice value, struct effects *out)
{
    struct decision decision = decision_read(value);
    uint64_t first_mark = txn->attempt.doubt_last ? txn->attempt.doubt_first : UINT64_MAX;

    txn->stage = TXN_STAGE_OVER;
    if (tell_decided(w, txn, &decision, first_mark, out))
        return;
    if (txn->n_keys == 0)
        reply_outcome(w, txn, TXN_NOT_DONE, out);
    else if (txn->is_ahead ? txn->attempt.mark != decision.bar : txn->attempt.mark < decision.bar)
        reply_mark(w, txn, decision.bar, out);
    else
        txn->stage = TXN_STAGE_BAR;
}

/* Attempts whose marks are too far ahead to be barred stay in doubt until their time. */
static void recv_bar_error(struct worker *w, struct txn *txn, const struct wire_error *error,
                           struct effects *out)
{
    if (error->code == ERR_CLOCK && txn->attempt.doubt_last > clock_latest(&w->clock, w->wall_ms))
        reply_unknown(w, txn, true, out);
    reply_keep_error(txn, error, 0);
}

static void recv_commit(struct worker *w, struct txn *txn, const struct wire_lead_reply *reply,
                        struct effects *out)
{
    struct decision decision = decision_read(reply->result.value);

    txn->stage = TXN_STAGE_OVER;
    if (reply->error.code) {
        reply_unknown(w, txn, true, out);
    } else if (reply->result.done) {
        w->stats.n_txn_committed++;
        reply_outcome(w, txn, TXN_DONE, out);
        begin_finish(w, txn, UPDATE_APPLY);
    } else if (decision_may_have_expired(&decision, txn->attempt.mark)) {
        txn->bar = decision.bar;
        begin_finish(w, txn, UPDATE_UNDO);
    } else {
        w->stats.n_txn_barred += decision.kind == DECISION_BARRED;
        tell_taken(w, txn, UPDATE_UNDO);
        if (!tell_decided(w, txn, &decision, txn->attempt.mark, out))
            reply_mark(w, txn, decision.bar, out);
    }
}

/* A commit is forgotten only after its intents are gone (X6). So one that was still there shows
 * that the attempt has never been committed. */
static void recv_undone(struct worker *w, struct txn *txn, const struct wire_lead_reply *reply,
                        struct effects *out)
{
    if (!reply->error.code && reply->result.done)
        reply_mark(w, txn, txn->bar, out);
}

static void recv_answer(struct worker *w, struct op_internal *asker, const struct op *step,
                        const struct wire_lead_reply *reply, struct effects *out)
{
    struct txn *txn = txn_of(asker);
    struct txn_key *key = &txn->keys[step->id];

    txn->n_asked--;
    if (txn->op)
        slow_trace_note(w, txn->op, SLOW_TRACE_NO_SLOT);
    if (txn->stage == TXN_STAGE_TAKE)
        reply_note_stored(txn, key, reply->result.stored_bytes);
    if (txn->stage == TXN_STAGE_COMMIT)
        recv_commit(w, txn, reply, out);
    else if (txn->stage == TXN_STAGE_APPLY)
        txn->trouble = step_has_finished(reply) ? txn->trouble : TROUBLE_ERROR;
    else if (txn->stage == TXN_STAGE_UNDO)
        recv_undone(w, txn, reply, out);
    else if (reply->error.code && txn->stage == TXN_STAGE_BAR)
        recv_bar_error(w, txn, &reply->error, out);
    else if (reply->error.code)
        recv_key_error(w, txn, key, reply->error);
    else if (txn->stage == TXN_STAGE_BAR)
        recv_bar(w, txn, reply->result.value, out);
    else if (reply->result.meets_barrier)
        note_barrier(w, txn, (uint32_t)step->id);
    else if (txn->stage == TXN_STAGE_PAUSE)
        txn->n_passes--; /* the pass that has met the barrier is made again */
    else if (key->sight.amendment.len > 0)
        recv_amended(txn, &key->sight, step->token, &reply->result);
    else if (txn->stage == TXN_STAGE_TAKE)
        recv_taken(w, txn, key, step->token, &reply->result);
    else if (!is_unchanged(&key->sight, step->token, &reply->result))
        note_conflict(txn);
    go_on(w, txn, out);
}

/* ---- the client's operation ---------------------------------------------------------------- */

/* A mark that lies far behind may be below a purge floor. One that is far ahead would take the
 * stamps of the decision's partition along, unless they are there: a floor stays ahead after all
 * clocks were. The least bar shows that, since it names the floor. */
void txn_start(struct worker *w, struct txn *txn, struct effects *out)
{
    const struct wire_attempt *attempt = &txn->attempt;
    bool doubts = attempt->doubt_last && (txn->writes || txn->n_keys == 0);
    bool is_behind = minus_u64(clock_told(&w->clock, w->wall_ms), attempt->mark) >
                     version_hlc_from_ms(LIMIT_DEADLINE_MAX_MS);
    struct wire_lead bar = {.key = txn->decision_key,
                            .update.kind = UPDATE_BAR,
                            .attempt.mark = doubts ? attempt->doubt_last : 1};

    txn->asker.recv = recv_answer;
    txn->is_ahead = attempt->mark > clock_latest(&w->clock, w->wall_ms);
    if (doubts && !w->has_strong) {
        reply_unknown(w, txn, false, out);
        return;
    }
    if (txn->n_keys > 0 && (is_behind || (txn->is_ahead && !txn->writes))) {
        reply_mark(w, txn, 0, out);
        return;
    }
    op_arm(w, txn->op, w->now_ms + TXN_RENEW_MS);
    if (doubts || txn->is_ahead)
        ask(w, txn, &bar, 0, txn->deadline_ms);
    go_on(w, txn, out);
}

void txn_timer(struct worker *w, struct op *op, struct effects *out)
{
    struct txn *txn = txn_of(op->strong.internal);

    if (w->now_ms < op->deadline_ms && txn->stage == TXN_STAGE_QUEUED) {
        admit_start(w, txn, out);
    } else if (w->now_ms < op->deadline_ms) {
        if (txn->stage == TXN_STAGE_RESERVE)
            reservation_renew(w, txn, TXN_PATIENCE_MS);
        else
            tell_taken(w, txn, UPDATE_LOOK);
        op_arm(w, op, w->now_ms + TXN_RENEW_MS);
        if (txn->stage == TXN_STAGE_PAUSE && txn->n_asked == 0) {
            ask_barrier(w, txn);
            go_on(w, txn, out);
        }
    } else if (txn->stage >= TXN_STAGE_COMMIT) {
        reply_unknown(w, txn, true, out);
    } else {
        reply_keep_error(txn, &(struct wire_error){.code = ERR_DEADLINE, .retryable = true}, 0);
        reply_trouble(w, txn, out);
    }
}

/* ---- the invariant ------------------------------------------------------------------------- */

void txn_invariant(const struct txn *txn)
{
    assert(txn->n_begun <= txn->n_keys);
    assert(!txn->op || (txn->op->used && txn->op->stage == STAGE_TXN));
    assert(!txn->op || (txn->stage != TXN_STAGE_APPLY && txn->stage != TXN_STAGE_OVER));
    if (txn->stage == TXN_STAGE_RESERVE || txn->stage == TXN_STAGE_PAUSE ||
        txn->stage == TXN_STAGE_QUEUED || txn->stage >= TXN_STAGE_FORWARDED)
        return;
    assert(txn->n_asked > 0);
    if (txn->stage < TXN_STAGE_COMMIT)
        return;
    assert(txn->commits && txn->n_begun == txn->n_keys);
    for (const struct txn_key *key = txn->keys; key < txn->keys + txn->n_keys; key++) {
        assert(key->sight.was_taken == (key->needs.write || txn->is_careful)); /* X8 */
        assert(key->sight.was_taken == !version_is_none(key->sight.intent));   /* X3 */
    }
}
