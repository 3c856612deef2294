/* txn_steps: the leader's side of a transaction step (../txn/step.h): evaluates it against the
 * chosen record.
 *
 * A step is never in doubt or outstanding. If its round fails, it is evaluated again in the next
 * term, and finds its own write if that was chosen. If that write surfaces later, it is equivalent
 * to a step that arrived late.
 */
#include "server/core/strong/strong_impl.h"

#include "proto/base/number.h"
#include "server/core/record/intent.h"
#include "server/core/record/txn_decision.h"
#include "server/core/record/txn_items.h"
#include "server/core/strong/evaluate.h"

#include <assert.h>

/* The longest wait of an APPLY or a CLOSE for another write, whose messages and syncs it shares. */
#define LINGER_MS 2u

/* The answer is kept in the operation. */
struct step_verdict {
    struct blob *holder; /* of next.value, with a reference; NULL: the step writes nothing */
    struct state next;   /* without a version. No origin: it gets that version */
    uint64_t above;      /* its stamp lies above this, too */
    bool has_expired;    /* the answer takes the record's value for absent */
};

/* ---- keys ---------------------------------------------------------------------------------- */

static void show(struct op *op, const struct state *state, uint64_t time_ms)
{
    struct wire_update_result *result = &op->strong.result;

    result->existed = !state->deleted;
    result->version = state_shown_version(state);
    result->type = state->type;
    result->expires_ms = state->expires_ms;
    result->time_ms = time_ms;
    result->stored_bytes = (uint32_t)state->value.len;
    if (op->strong.update.gives_old)
        result->value = state->value;
}

static void judge_held(struct worker *w, struct op *op, const struct state *record)
{
    struct intent intent;

    op->strong.result.intent = record->origin;
    if (!lock_wait_is_own(op, record))
        return;
    if (op->strong.update.kind == UPDATE_LOOK) {
        lock_wait_renew(w, op->strong.key);
        return;
    }
    intent = intent_read(record);
    show(op, &intent.before, intent.time_ms);
    op->strong.result.done = true;
}

static int hold_key(struct op *op, const struct intent *intent, struct step_verdict *ret)
{
    if (intent_bytes(intent) > LIMIT_VALUE_BYTES)
        return ERR_VALUE_TOO_LARGE;
    ret->holder = blob_new(intent_bytes(intent));
    if (!ret->holder)
        return ERR_NO_MEMORY;
    intent_write(intent, ret->holder->data);
    ret->next = (struct state){.kind = STATE_STRONG,
                               .intent = true,
                               .value = blob_slice(ret->holder),
                               .request_id = op->strong.attempt.id};
    op->strong.result.done = true;
    op->strong.key->stays = true;
    return 0;
}

/* Writes nothing if an item is refused. The coordinator finds out which. */
static int take(struct op *op, const struct state *before, uint64_t time_ms,
                struct step_verdict *ret)
{
    struct txn_items_walk walk;
    struct intent intent;
    int err;

    txn_items_begin(&walk, &op->key, op->strong.value, before, time_ms);
    while (txn_items_next(&walk))
        if (txn_items_refuse(&walk)) {
            txn_items_end(&walk);
            return walk.error == ERR_NO_MEMORY ? ERR_NO_MEMORY : 0;
        }
    op->strong.is_spared = !walk.adds_data;
    intent = (struct intent){.id = walk.head.id,
                             .mark = op->strong.attempt.mark,
                             .time_ms = time_ms,
                             .place = walk.head.place,
                             .home = walk.head.home,
                             .changes = walk.changes,
                             .before = *before,
                             .after = walk.state};
    err = hold_key(op, &intent, ret);
    txn_items_end(&walk);
    return err;
}

/* A smaller hash or set has lost members. */
static bool adds_data(const struct intent *intent)
{
    const struct state *before = &intent->before, *after = &intent->after;

    return !after->deleted && !slice_equal(before->value, after->value) &&
           !(after->type != TYPE_STRING && after->value.len < before->value.len);
}

/* AMEND replaces only the intent that it names (X9). One of its pass that changes the key is what
 * an earlier copy of this step has left. */
static int judge_amend(struct op *op, const struct state *record, struct step_verdict *ret)
{
    struct state sent = {.intent = true, .value = op->strong.value};
    struct intent intent;

    if (sent.value.len < STATE_INTENT_BYTES)
        return ERR_BAD_REQUEST;
    if (!lock_wait_is_own(op, record))
        return 0;
    intent = intent_read(record);
    op->strong.result.intent = record->origin;
    op->strong.result.done = intent.changes;
    if (version_compare(record->origin, op->strong.update.if_version) != 0)
        return 0;
    intent.changes = true;
    intent.after = intent_read(&sent).after;
    op->strong.is_spared = !adds_data(&intent);
    return hold_key(op, &intent, ret);
}

/* LOOK and TAKE. */
static int judge_key(struct worker *w, struct op *op, const struct state *record,
                     struct step_verdict *ret)
{
    bool takes = op->strong.update.kind == UPDATE_TAKE;
    struct txn_items_needs needs = {0};
    struct state before = *record;
    uint64_t time_ms = 0;

    if (record->intent) {
        judge_held(w, op, record);
        return 0;
    }
    if (takes && lock_wait_is_reserved(w, op)) { /* to the coordinator, the key is locked */
        op->strong.result.intent.hlc = op->strong.key->reservation;
        return 0;
    }
    if (takes && !txn_items_survey(op->strong.value, &needs))
        return ERR_BAD_REQUEST;
    if (takes && lock_wait_is_forsaken(w, op))
        return ERR_DEADLINE;
    if ((record->expires_ms || needs.time) &&
        !clock_expiry_ms(&w->clock, w->now_ms, strong_majority(op) == 1, &time_ms))
        return ERR_CLOCK;
    ret->has_expired = evaluate_has_expired(w, op->partition, record, time_ms);
    if (ret->has_expired)
        before = strong_tombstone(record);
    show(op, &before, time_ms);
    return takes ? take(op, &before, time_ms, ret) : 0;
}

/* APPLY and UNDO change only the intent that they name (X3). */
static void judge_finish(struct op *op, struct blob *known, struct step_verdict *ret)
{
    const struct wire_update *update = &op->strong.update;
    const struct state *record = copy_state(known);

    if (!record->intent)
        return;
    if (version_is_none(update->if_version)
            ? !lock_wait_is_own(op, record)
            : version_compare(record->origin, update->if_version) != 0)
        return;
    ret->next = intent_outcome(record, update->kind == UPDATE_APPLY);
    ret->holder = blob_ref(known);
    op->strong.result.done = true;
}

/* ---- decisions ----------------------------------------------------------------------------- */

/* Writes a decision, which is the answer too. */
static int decide(const struct worker *w, struct op *op, struct slice value, bool expires,
                  struct step_verdict *ret)
{
    assert(!expires || decision_read(value).kind != DECISION_COMMITTED); /* X6 */
    ret->holder = blob_copy(value);
    if (!ret->holder)
        return ERR_NO_MEMORY;
    ret->next = (struct state){.kind = STATE_STRONG, .value = blob_slice(ret->holder)};
    if (expires)
        ret->next.expires_ms = version_wall_ms(election_now(w)) + w->outcome_ms;
    op->strong.key->stays = !expires;
    op->strong.result.value = ret->next.value;
    return 0;
}

/* True for a COMMIT that may have succeeded on replicas that its home has lost since. A refusal
 * would have the transaction run again (D4). */
static bool may_be_lost(const struct worker *w, const struct op *op)
{
    const struct wire_row *row = ring_row(w->ring, op->partition);

    return row && op->strong.update.kind == UPDATE_COMMIT &&
           decision_read(op->strong.value).epoch < row->loss_epoch;
}

/* No clock judges a decision's moment: one that is still there is still true. */
static int judge_decision(const struct worker *w, struct op *op, const struct state *record,
                          struct step_verdict *ret)
{
    struct op_strong *s = &op->strong;
    struct slice value = slice_of(record->value.data, record->hollow ? 0 : record->value.len);
    struct decision d = decision_read(value);
    uint64_t lost_hlc = ring_born_hlc(w->ring, op->partition);
    uint8_t bytes[DECISION_HEAD_BYTES];

    if (d.kind < DECISION_COMMITTED && may_be_lost(w, op))
        return ERR_NOT_YET;
    s->result.value = value;
    s->key->stays |= d.kind == DECISION_NONE && s->update.kind == UPDATE_BAR; /* for its COMMIT */
    if (s->update.kind == UPDATE_CLOSE) {
        if (d.kind != DECISION_COMMITTED)
            return 0;
        d.kind = DECISION_CLOSED;
    } else if (d.kind >= DECISION_COMMITTED || !s->attempt.mark ||
               (d.kind == DECISION_BARRED && d.bar > s->attempt.mark && d.forgotten >= lost_hlc)) {
        s->result.done = s->update.kind == UPDATE_COMMIT && slice_equal(s->result.value, s->value);
        return 0;
    } else {
        if (d.kind == DECISION_NONE) /* the tombstone or floor stands for a bar (X5) */
            d.bar = d.forgotten = record->origin.actor;
        d.forgotten = max_u64(d.forgotten, lost_hlc); /* a survivor's record may be stale (D4) */
        d.bar = max_u64(d.bar, lost_hlc);
        s->result.done = s->update.kind == UPDATE_COMMIT && d.bar <= s->attempt.mark;
        d.kind = DECISION_BARRED;
        d.bar = ret->above = max_u64(d.bar, s->attempt.mark + 1);
        if (s->result.done)
            return decide(w, op, s->value, false, ret);
    }
    return decide(w, op, slice_of(bytes, (size_t)(decision_write(&d, bytes) - bytes)), true, ret);
}

/* ---- carrying out -------------------------------------------------------------------------- */

/* True if the step names this intent: by its origin or, without one, by its pass. */
static bool names_intent(const struct op *op, const struct state *record)
{
    struct version named = op->strong.update.if_version;

    if (version_is_none(named))
        return lock_wait_is_own(op, record);
    return record->intent && version_compare(record->origin, named) == 0;
}

static void write_step(struct worker *w, struct op *op, const struct step_verdict *verdict,
                       const struct blob *known, struct effects *out)
{
    uint8_t kind = op->strong.update.kind;

    assert(kind != UPDATE_LOOK); /* X10 */
    if (kind == UPDATE_AMEND || kind == UPDATE_APPLY || kind == UPDATE_UNDO)
        assert(names_intent(op, copy_state(known))); /* X3, X9 */
    op->state = verdict->next;
    op->state.version =
        election_stamp(w, op->partition, max_u64(verdict->above, copy_state(known)->version.actor));
    if (version_is_none(op->state.origin))
        op->state.origin = op->state.version;
    if (op->state.intent)
        op->strong.result.intent = op->state.origin;
    leader_write(w, op, verdict->holder, out);
    worker_bury(w, verdict->holder);
}

/* The bar of such a mark would take the stamps of its partition along. */
static bool is_too_far_ahead(const struct worker *w, const struct op *op)
{
    const struct term *t = election_term_of(w, op->partition);

    return !op->strong.update.is_vouched &&
           op->strong.attempt.mark > max_u64(election_latest_mark(w), max_u64(t->number, t->stamp));
}

static void clear_answer(struct worker *w, struct op_strong *s, struct blob *known)
{
    worker_bury(w, s->shown);
    s->shown = blob_ref(known);
    s->result = (struct wire_update_result){0};
    s->error = 0;
    s->is_spared = true;
}

/* The APPLY stays in the queue, and finds its intent gone once this write is chosen. */
bool txn_steps_take_over(struct worker *w, struct op *op, struct blob *known, struct effects *out)
{
    struct state applied = intent_outcome(copy_state(known), true);
    struct step_verdict verdict = {0};

    clear_answer(w, &op->strong, known);
    if (is_too_far_ahead(w, op) || judge_key(w, op, &applied, &verdict) || !verdict.holder)
        return false;
    write_step(w, op, &verdict, known, out);
    return true;
}

/* True for a TAKE that has found the key locked. That answer only ends a pass, which is always
 * safe, so it needs no confirmation of the term (X11). */
static bool is_conflict(const struct op_strong *s)
{
    return s->update.kind == UPDATE_TAKE && !s->result.done && !version_is_none(s->result.intent);
}

/* No client waits for these steps, unless its request is queued behind them (lock_wait_enqueued).
 * On a quiet worker no write would come, and a reader of the key would only wait longer. */
static bool lingers(const struct worker *w, const struct op *op)
{
    const struct op_strong *s = &op->strong;

    return (s->update.kind == UPDATE_APPLY || s->update.kind == UPDATE_CLOSE) && w->n_writes > 0 &&
           !s->has_lingered && s->key->n_queued == 1 && !w->stopping;
}

void txn_steps_carry_out(struct worker *w, struct op *op, uint64_t term, struct blob *known,
                         struct effects *out)
{
    struct op_strong *s = &op->strong;
    struct step_verdict verdict = {0};

    assert(s->key->term == term); /* T6 */
    if (is_too_far_ahead(w, op)) {
        answer_error(w, op, ERR_CLOCK, out);
        return;
    }
    if (lingers(w, op)) {
        s->has_lingered = true;
        op_move(op, STAGE_PAUSED);
        op_arm(w, op, w->now_ms + LINGER_MS);
        list_append(&w->strong->lingering, &s->link);
        return;
    }
    if (s->update.kind == UPDATE_LOOK && strong_reservation(op)) {
        if (lock_wait_reserve(w, op))
            answer_result(w, op, &(struct wire_update_result){0}, out);
        return;
    }
    clear_answer(w, s, known);
    if (s->update.kind >= UPDATE_COMMIT)
        s->error = judge_decision(w, op, copy_state(known), &verdict);
    else if (s->update.kind >= UPDATE_APPLY)
        judge_finish(op, known, &verdict);
    else if (s->update.kind == UPDATE_AMEND)
        s->error = judge_amend(op, copy_state(known), &verdict);
    else
        s->error = judge_key(w, op, copy_state(known), &verdict);
    /* X5: a floor is no answer to a bar. */
    if (s->update.kind == UPDATE_BAR && s->attempt.mark && !s->error && !verdict.holder)
        assert(decision_read(copy_state(known)->value).kind != DECISION_NONE);
    if (s->update.kind == UPDATE_CLOSE || (s->update.kind == UPDATE_COMMIT && s->result.done))
        s->result.value = (struct slice){0}; /* nobody reads it */
    if (s->error == ERR_CLOCK)
        route_pass(w, op, ERR_CLOCK, out);
    else if (verdict.holder)
        write_step(w, op, &verdict, known, out);
    else if (verdict.has_expired)
        leader_restamp(w, op, term, known, true, out);
    else if ((s->arrival > s->key->confirmed && !is_conflict(s)) ||
             (op_validates(op) && !s->has_asked))
        quorum_read_start(w, op, term, true, out);
    else
        evaluate_answer(w, op, out);
}
