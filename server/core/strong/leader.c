/* leader: carries out the requests for one key, one after the other.
 *
 * Each step looks at what the first request of the key's queue still lacks, and gets that:
 *
 *   a term               term.c. For a repeat, one above the marks of the attempts in doubt
 *   the chosen record    question.c, unless it is known in this term or the request does not look
 *   a doubt resolved     the record is the write in doubt, or is older, or nobody can tell
 *   a deletion           if the value has expired: no answer says "absent" before that is chosen
 *   its write            one round; or, if it writes nothing,
 *   a confirmation       of the term, by any round that began after the request came
 *
 * A write whose round fails may still become chosen, in this term or a later one. So the term ends.
 * The request stays first, and under the next term it finds out what has become of its write.
 */
#include "server/core/strong/strong_impl.h"

#include "server/core/strong/rule.h"
#include "server/core/upkeep/floor.h"

#include <assert.h>

#define TEXT_OVERWRITTEN "the answer to the write was lost, and the key has been written since"
#define TEXT_VALUE_GONE                                                                            \
    "the write was done, but its answer was lost, and the value for that answer is gone"
#define TEXT_NOT_ALL "the write was done, but only a majority of the replicas has confirmed it"

void leader_enqueue(struct worker *w, struct op *op, struct effects *out)
{
    struct strong *all = w->strong;
    struct strong_key *key =
        term_prepare(w, op->partition) ? keys_open(&all->keys, op->token, &op->key) : NULL;

    /* One key gets half of the worker's admission at most: its queue must not shut others out. */
    if (!key || key->n_queued >= (w->writes.limit + 1) / 2) {
        answer_error(w, op, key ? ERR_OVERLOADED : ERR_NO_MEMORY, out);
        return;
    }
    key->n_queued++;
    op_move(op, STAGE_QUEUED);
    op->strong.key = key;
    op->strong.arrival = ++all->n_arrived;
    key->stays |= strong_writes(op) && rule_looks(&op->strong.update);
    list_append(&key->queue, &op->strong.in_key);
    if (key->queue.next == &op->strong.in_key)
        leader_step(w, op, out);
}

void leader_give_up(struct worker *w, struct op *op, int err, struct effects *out)
{
    if (err == ERR_TERM)
        round_end(w, op);
    else if (err == ERR_NO_QUORUM || err == ERR_IO)
        route_pass(w, op, err, out);
    else
        answer_error(w, op, err, out);
}

/* ---- writing ------------------------------------------------------------------------------- */

/* Sends op.state. `holder` is the blob of its value, unless that is the request's. */
static void write_state(struct worker *w, struct op *op, struct blob *holder, uint32_t need,
                        struct effects *out)
{
    worker_bury(w, op->value);
    op->value = blob_ref(holder);
    round_begin(w, op, STAGE_ACCEPT, op->state.version.hlc, need);
    leader_review(w, op, out);
}

void leader_restamp(struct worker *w, struct op *op, uint64_t term, struct blob *copy, bool expires,
                    struct effects *out)
{
    const struct state *old = copy_state(copy);

    assert(term == term_of(w, op->partition)->number);
    op->state = *old;
    if (expires || old->hollow)
        op->state = (struct state){.kind = STATE_STRONG,
                                   .deleted = true,
                                   .origin = old->origin,
                                   .request_id = old->request_id};
    op->state.version = term_stamp(w, op->partition, old->version.actor);
    op->strong.restamps = true;
    w->stats.n_rewritten++;
    write_state(w, op, copy, strong_majority(op), out);
}

/* 0, or why the client's write is refused before it is sent. A write for which too few slots have
 * space would be stored on those and then fail, which ends the term. If no slot has space it is
 * sent all the same: their refusals say how many bytes are missing. */
static int check_slots(const struct worker *w, const struct op *op, const struct state *state)
{
    uint32_t n_up = 0, n_roomy = 0, n_filling = 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        bool is_up = op->entry.slots[i].state == SLOT_READY && op_slot_reachable(w, op, i);

        n_up += is_up;
        n_roomy += is_up && !w->nodes[op->entry.slots[i].node].full;
        n_filling += ring_slot_fills(&op->entry.slots[i]);
    }
    if (n_up < op->need || (op->level == LEVEL_ALL && n_filling > 0))
        return ERR_NO_QUORUM;
    if (state->deleted || op->strong.update.kind == UPDATE_EXPIRE) /* may use reserved space */
        return 0;
    return n_roomy > 0 && n_roomy < op->need ? ERR_NO_SPACE : 0;
}

/* Begins the client's write. known: the copy that the ruling borrows from, or NULL. */
static void write_ruling(struct worker *w, struct op *op, const struct ruling *ruling,
                         struct blob *known, struct effects *out)
{
    struct op_strong *s = &op->strong;
    uint64_t above = known ? copy_state(known)->version.actor : 0;
    int err;

    op->need = (uint8_t)quorum_need((enum wire_level)op->level, op->entry.n_counted);
    err = op->until < term_now(w) ? ERR_DEADLINE : check_slots(w, op, &ruling->next);
    if (err) {
        answer_error(w, op, err, out);
        return;
    }
    op->state = ruling->next;
    s->result = ruling->result;
    worker_bury(w, s->shown);
    s->shown = s->update.kind == UPDATE_ADD ? blob_copy(ruling->next.value) : blob_ref(known);
    if (s->update.kind == UPDATE_ADD && !s->shown) {
        answer_error(w, op, ERR_NO_MEMORY, out);
        return;
    }
    if (s->update.kind == UPDATE_ADD)
        op->state.value = s->result.value = blob_slice(s->shown);
    op->state.version =
        term_stamp(w, op->partition, above > s->attempt.mark ? above : s->attempt.mark);
    op->state.origin = op->state.version;
    op->state.request_id = s->attempt.id;
    s->result.version = state_shown_version(&op->state);
    s->restamps = false;
    write_state(w, op, s->shown, op->need, out);
}

void leader_abandon(struct worker *w, struct op *op)
{
    if (!op_tally(op).maybe)
        return;
    term_end(w, op->partition, op->strong.term);
    if (!op->strong.restamps)
        op->strong.open = op->state.version;
}

static void note_chosen(struct worker *w, struct op *op)
{
    struct strong_key *key = op->strong.key;
    bool is_needed = key->stays || op->strong.restamps || key->queue.prev != &op->strong.in_key;

    keys_know(w, key, op->strong.term, is_needed ? copy_new(&op->state) : NULL);
    key->confirmed = op->strong.covers;
}

void leader_review(struct worker *w, struct op *op, struct effects *out)
{
    enum round_state state = round_go_on(w, op, UINT64_MAX, out);
    struct op_strong *s = &op->strong;
    int err;

    if (state == ROUND_OPEN)
        return;
    if (state == ROUND_WON) {
        note_chosen(w, op);
        s->result.replicas = op_tally(op).done;
        if (s->restamps)
            round_end(w, op);
        else
            answer_result(w, op, &s->result, out);
        return;
    }
    err = round_refusal(w, op);
    leader_abandon(w, op);
    if (s->restamps || !strong_is_open(op)) {
        leader_give_up(w, op, err, out);
        return;
    }
    s->refusal = err == ERR_TERM || err == ERR_NO_QUORUM ? 0 : err;
    round_end(w, op);
}

/* ---- deciding ------------------------------------------------------------------------------ */

/* Answers from the known record, without a write. */
static void answer_known(struct worker *w, struct op *op, struct wire_update_result *result,
                         struct effects *out)
{
    worker_bury(w, op->strong.shown);
    op->strong.shown = blob_ref(op->strong.key->known);
    result->replicas = strong_majority(op);
    answer_result(w, op, result, out);
}

/* Answers upkeep with the chosen version, after writing the record anew if it is older than the one
 * asked for. A chosen record stays chosen, so this needs no confirmation of the term. */
static void settle(struct worker *w, struct op *op, uint64_t term, struct blob *known,
                   struct effects *out)
{
    struct wire_update_result result = {.version = copy_state(known)->version};

    if (version_compare(result.version, op->strong.update.if_version) < 0)
        leader_restamp(w, op, term, known, false, out);
    else
        answer_known(w, op, &result, out);
}

/* Finds out what has become of the writes in doubt: our open one, and the client's earlier
 * attempts. False: none of them is in the key's history so far, and the request goes on. */
static bool answer_doubt(struct worker *w, struct op *op, const struct state *chosen,
                         struct effects *out)
{
    const struct op_strong *s = &op->strong;
    uint64_t before = s->attempt.doubt_last ? s->attempt.doubt_first : UINT64_MAX, time_ms = 0;
    bool is_open_write = strong_is_open(op) && version_compare(chosen->origin, s->open) == 0;
    bool is_earlier_attempt = s->attempt.id && chosen->request_id == s->attempt.id;
    struct wire_update_result result = s->result;

    if (strong_is_open(op) && s->open.actor - 1 < before)
        before = s->open.actor - 1;
    if ((is_open_write || is_earlier_attempt) && op->level == LEVEL_ALL &&
        strong_majority(op) < op->entry.n_counted) {
        answer_unknown(w, op, TEXT_NOT_ALL, out);
    } else if (is_open_write) {
        result.replicas = strong_majority(op);
        answer_result(w, op, &result, out);
    } else if (is_earlier_attempt) {
        (void)clock_expiry_ms(&w->clock, w->now_ms, true, &time_ms);
        if (rule_recall(&s->update, chosen, time_ms ? time_ms : w->wall_ms, &result))
            answer_known(w, op, &result, out);
        else
            answer_unknown(w, op, TEXT_VALUE_GONE, out);
    } else if (chosen->origin.actor > before) {
        answer_unknown(w, op, TEXT_OVERWRITTEN, out);
    } else {
        return false;
    }
    return true;
}

/* True if the value has expired by the clock, or by our slot's opened purge floor. No slot removes
 * a value before all slots have opened such a floor. */
static bool has_expired(const struct worker *w, const struct op *op, const struct state *state,
                        uint64_t time_ms)
{
    return state->expires_ms && (state->hollow || state->expires_ms <= time_ms ||
                                 state->expires_ms <= floor_of(w, op->partition)->opened.expiry_ms);
}

static void answer_unwritten(struct worker *w, struct op *op, int rc, struct ruling *ruling,
                             struct effects *out)
{
    const struct state *chosen = copy_state(op->strong.key->known);

    if (rc < 0) {
        answer_error(w, op, -rc, out);
        return;
    }
    if (chosen->deleted && !version_is_none(chosen->version))
        ruling->result.version = state_shown_version(chosen);
    w->stats.n_settled += !strong_writes(op);
    w->stats.n_conflicts += !ruling->result.done && op->strong.update.condition != IF_ANY &&
                            op->strong.update.condition != IF_NOT_AFTER;
    answer_known(w, op, &ruling->result, out);
}

/* known: the chosen record; NULL only for a request that does not look at it. */
static void carry_out(struct worker *w, struct op *op, uint64_t term, struct blob *known,
                      struct effects *out)
{
    const struct op_strong *s = &op->strong;
    const struct state *chosen = known && rule_looks(&s->update) ? copy_state(known) : NULL;
    struct rule_input in = {.update = &s->update,
                            .value = s->value,
                            .bucket_ttl_ms = ring_bucket_ttl_ms(w->ring, op->key.bucket)};
    struct ruling ruling;
    bool expired;
    int rc;

    if (((chosen && chosen->expires_ms) || rule_needs_time(&s->update, in.bucket_ttl_ms)) &&
        !clock_expiry_ms(&w->clock, w->now_ms, strong_majority(op) == 1, &in.time_ms)) {
        route_pass(w, op, ERR_CLOCK, out);
        return;
    }
    expired = chosen && has_expired(w, op, chosen, in.time_ms);
    in.present = chosen && !chosen->deleted && !expired ? chosen : NULL;
    rc = rule_apply(&in, &ruling);
    if (rc == 0 && ruling.writes) {
        write_ruling(w, op, &ruling, known, out);
        return;
    }
    assert(chosen);
    /* An attempt in doubt may lie on a minority, and come up in a later term, until the key has a
     * record above it. */
    if (expired || (s->attempt.doubt_last && chosen->version.hlc <= s->attempt.doubt_last))
        leader_restamp(w, op, term, known, expired, out);
    else if (s->arrival > s->key->confirmed)
        question_start(w, op, term, true, out);
    else
        answer_unwritten(w, op, rc, &ruling, out);
}

/* Rules out our open write, which is not chosen: gives the key a chosen record above it. Then the
 * request is tried again, or refused. */
static void close_open(struct worker *w, struct op *op, uint64_t term, struct blob *known,
                       struct effects *out)
{
    if (version_compare(copy_state(known)->version, op->strong.open) < 0) {
        leader_restamp(w, op, term, known, false, out);
        return;
    }
    op->strong.open = (struct version){0};
    if (op->strong.refusal)
        answer_error(w, op, op->strong.refusal, out);
    else
        strong_wake(w, op);
}

/* ---- the step ------------------------------------------------------------------------------ */

static bool reaches_majority(const struct worker *w, const struct op *op)
{
    uint32_t n_up = 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        n_up += op->entry.slots[i].state == SLOT_READY && op_slot_reachable(w, op, i);
    return n_up >= strong_majority(op);
}

/* Returns the term in which the request may go on. 0: it waits for one, or has ended. */
static uint64_t get_term(struct worker *w, struct op *op, struct effects *out)
{
    const struct op_strong *s = &op->strong;
    struct term *t = term_of(w, op->partition);
    uint64_t term = term_held(w, op->partition, op->entry.fence), doubted = s->attempt.doubt_last;

    if (s->update.kind == UPDATE_SETTLE && s->update.if_version.hlc > term) {
        term_heard(w, op->partition, s->update.if_version.hlc);
        term = 0;
    }
    if (term && doubted > term && doubted > term_latest(w)) {
        answer_unknown(w, op, NULL, out); /* a term so far ahead would stay in the way for ever */
        return 0;
    }
    if (term > doubted)
        return term;
    if (doubted && (term || doubted <= term_latest(w))) {
        t->heard = doubted > t->heard ? doubted : t->heard;
        t->is_forced = true;
    }
    term_take(w, op, out);
    return 0;
}

/* True if the attempt may be carried out in this term. Otherwise it has been refused. */
static bool fits_mark(struct worker *w, struct op *op, uint64_t term, struct effects *out)
{
    uint64_t mark = op->strong.attempt.mark, now;

    if (!mark || mark == term || (mark > term && mark <= term_latest(w)))
        return true;
    now = term_now(w);
    answer_mark(w, op, now > term ? now : term, out);
    return false;
}

void leader_step(struct worker *w, struct op *op, struct effects *out)
{
    struct op_strong *s = &op->strong;
    bool is_doubted = strong_is_open(op) || s->attempt.doubt_last;
    struct blob *known;
    uint64_t term;

    op_enter(w, op);
    s->epoch = ring_epoch(w->ring);
    op->need = (uint8_t)strong_majority(op);
    if (!reaches_majority(w, op) || op->round >= STRONG_ROUNDS_MAX) {
        route_pass(w, op, ERR_NO_QUORUM, out);
        return;
    }
    term = get_term(w, op, out);
    if (!term || (!strong_is_open(op) && !fits_mark(w, op, term, out)))
        return;
    known = s->key->term == term ? s->key->known : NULL;
    if (!known && (is_doubted || rule_looks(&s->update)))
        question_start(w, op, term, false, out);
    else if (known && s->update.kind == UPDATE_SETTLE)
        settle(w, op, term, known, out);
    else if (known && is_doubted && answer_doubt(w, op, copy_state(known), out))
        return;
    else if (known && strong_is_open(op))
        close_open(w, op, term, known, out);
    else
        carry_out(w, op, term, known, out);
}
