/* leader: executes the requests for one strong key, in order.
 *
 * Each step checks what the first request in the key's queue still needs, and obtains it:
 *
 *   a term               leader_election.c. A retry needs one above its attempts' marks
 *   the chosen record    quorum_read.c, unless it is known in this term or the write is blind
 *   an unlocked key      lock_wait.c, while that record is an intent or the key is reserved
 *   its turn             if it edits a large value: a pause follows each such edit on a worker
 *   a doubt resolved     the record is the write in doubt, or is older, or nobody can tell
 *   a deletion           if the value has expired: no answer says "absent" until that is chosen
 *   its write            one round, shared with later requests (group_commit.h); or, without one,
 *   a confirmation       of the term, by any round that began after the request arrived
 *
 * A write whose round fails may still become chosen, in this term or a later one, so the term ends.
 * The request stays first, and in the next term it finds out what happened to its write. It does so
 * for its whole batch; if it has ended in the meantime, the next request of the batch does.
 */
#include "server/core/strong/strong_impl.h"

#include "proto/base/number.h"
#include "server/core/record/txn_items.h"
#include "server/core/request/fence_check.h"
#include "server/core/request/partition_state.h"
#include "server/core/strong/batched_write.h"
#include "server/core/strong/group_commit.h"
#include "server/core/strong/redis_commands.h"

#include <assert.h>

#define TEXT_OVERWRITTEN "the answer to the write was lost, and the key has been written since"
#define TEXT_VALUE_GONE                                                                            \
    "the write was done, but its answer was lost, and the value for that answer is gone"
#define TEXT_NOT_ALL "the write was done, but only a majority of the replicas has confirmed it"

/* WATCHes of an absent key share a tombstone for this long, so that a crowd of them costs one
 * write. A WATCH ends that much earlier than the purge age. */
#define WATCH_SHARE_MS 100u
/* An edit of a value of this length takes about a millisecond, for which other keys wait. */
#define LARGE_VALUE_BYTES (1u << 20)
/* Bytes for which the next such edit waits a millisecond. The pause counts from the start of the
 * edit, so it must outlast the parsing of the densest JSON. */
#define BYTES_PER_PAUSE_MS (128u << 10)

/* True if `op` is a read that its front has sent again, and the first one still waits here. */
static bool is_second_copy(const struct worker *w, const struct strong_key *key,
                           const struct op *op)
{
    const struct addr *from = &op->strong.from;

    if (op->strong.asker != ASKER_PEER || op->strong.update.kind != UPDATE_GET)
        return false;
    for (const struct list *at = key->queue.next; at != &key->queue; at = at->next) {
        const struct op *old = list_entry(at, struct op, strong.in_key);
        const struct addr *was = &old->strong.from;

        if (w->now_ms - old->begun_ms < COORDINATOR_RESEND_MS / 2)
            return false; /* too young to have been sent again, as are those behind it */
        if (old->id == op->id && old->strong.asker == ASKER_PEER && was->kind == from->kind &&
            was->node == from->node && was->worker == from->worker && was->link == from->link)
            return true;
    }
    return false;
}

/* One key gets half of the worker's admission at most: its queue must not shut others out. The
 * steps for which that queue waits are exempt. */
static bool is_queue_full(const struct worker *w, const struct strong_key *key, const struct op *op)
{
    if (key->n_queued < (w->writes.limit + 1) / 2 || strong_frees(&op->strong.update))
        return false;
    return op->strong.update.kind != UPDATE_TAKE || w->now_ms >= key->reserved_ms ||
           key->reservation != strong_reservation(op);
}

/* True if the step is answered at once: a heartbeat, or a reservation that finds no room. */
static bool skips_queue(struct worker *w, struct strong_key *key, const struct op *step)
{
    if (!strong_reserves(step))
        return lock_wait_takes_sign(w, key, step);
    return is_queue_full(w, key, step) || !lock_wait_count_reservation(w);
}

void leader_join_queue(struct worker *w, struct strong_key *key, struct op *op)
{
    key->n_queued++;
    op_move(op, STAGE_QUEUED);
    op->strong.key = key;
    op->strong.arrival = ++w->strong->n_arrived;
    key->stays |= strong_writes(op) && update_rule_looks(&op->strong.update);
    list_append(&key->queue, &op->strong.in_key);
}

/* The entry of the operation's key, in whose queue all earlier requests are. NULL: no memory. */
static struct strong_key *open_key(struct worker *w, const struct op *op)
{
    struct key_table *keys = &w->strong->keys;
    struct strong_key *key = key_table_find(keys, op->token, &op->key);

    if (!election_prepare(w, op->partition))
        return NULL;
    if (key && key->batched)
        key->batched->hand_over(w, key->batched);
    return key_table_enter(keys, key, op->token, &op->key);
}

void leader_enqueue(struct worker *w, struct op *op, struct effects *out)
{
    struct strong_key *key = open_key(w, op);

    if (key && strong_is_step(op) && skips_queue(w, key, op)) {
        if (list_empty(&key->queue))
            key_table_rest(w, &w->strong->keys, key);
        answer_result(w, op, &(struct wire_update_result){0}, out);
        return;
    }
    if (key && is_second_copy(w, key, op)) { /* the answer to the first one serves both */
        op_free(w, op);
        return;
    }
    if (!key || is_queue_full(w, key, op)) {
        answer_error(w, op, key ? ERR_OVERLOADED : ERR_NO_MEMORY, out);
        return;
    }
    leader_join_queue(w, key, op);
    if (key->queue.next == &op->strong.in_key)
        leader_step(w, op, out);
    else
        lock_wait_enqueued(w, op);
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
    strong_note_write(w);
    round_begin(w, op, STAGE_ACCEPT, op->state.version.hlc, need);
    leader_review(w, op, out);
}

/* Writes the record of the copy anew, to op.need slots. */
static void restamp(struct worker *w, struct op *op, uint64_t term, struct blob *copy, bool expires,
                    struct effects *out)
{
    const struct state *old = copy_state(copy);

    assert(term == election_term_of(w, op->partition)->number); /* T6 */
    op->state = *old;
    if (expires || old->hollow)
        op->state = strong_tombstone(old);
    op->state.version = election_stamp(w, op->partition, old->version.actor);
    op->strong.restamps = true;
    w->stats.n_rewritten++;
    assert(version_compare(op->state.origin, old->origin) == 0); /* T9 */
    write_state(w, op, copy, op->need, out);
}

void leader_restamp(struct worker *w, struct op *op, uint64_t term, struct blob *copy, bool expires,
                    struct effects *out)
{
    op->need = (uint8_t)strong_majority(op);
    restamp(w, op, term, copy, expires, out);
}

/* 0, or why the client's write is refused before it is sent. A write for which too few slots have
 * space would be stored on those and then fail, which ends the term. If no slot has space it is
 * sent all the same: their refusals say how many bytes are missing. */
static int check_slots(const struct worker *w, const struct op *op, bool adds_data)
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
    return adds_data && n_roomy > 0 && n_roomy < op->need ? ERR_NO_SPACE : 0;
}

/* Begins the client's write, and takes the requests behind it along. known: what the verdict is
 * about, or NULL. */
static void write_verdict(struct worker *w, struct op *op, const struct evaluation *verdict,
                          struct blob *known, struct effects *out)
{
    struct blob *record;
    int err;

    op->need = (uint8_t)quorum_need((enum wire_level)op->level, op->entry.n_counted);
    err = op->until < election_now(w) ? ERR_DEADLINE : check_slots(w, op, verdict->adds_data);
    if (!err)
        err = evaluate_keep(w, op, verdict, known);
    if (err) {
        answer_error(w, op, err, out);
        return;
    }
    op->strong.restamps = false;
    record = group_commit_fill(w, op);
    if (record)
        op->state = *copy_state(record);
    write_state(w, op, record ? record : op->strong.shown, op->need, out);
    worker_bury(w, record);
}

void leader_write(struct worker *w, struct op *op, struct blob *holder, struct effects *out)
{
    int err = check_slots(w, op, !op->strong.is_spared);

    op->strong.restamps = false;
    if (err)
        answer_error(w, op, err, out);
    else
        write_state(w, op, holder, op->need, out);
}

void leader_abandon(struct worker *w, struct op *op)
{
    if (!op_tally(op).maybe) {
        group_commit_dissolve(op, op->state.version);
        return;
    }
    election_end_term(w, op->partition, op->strong.term);
    if (!op->strong.restamps && !strong_is_step(op))
        op->strong.open = op->state.version;
}

static void note_chosen(struct worker *w, struct op *op)
{
    struct strong_key *key = op->strong.key;
    bool is_needed =
        (key->stays && (op->state.intent || op->state.value.len <= KEY_TABLE_VALUE_BYTES_MAX)) ||
        op->strong.restamps || key->queue.prev != &op->strong.in_key;

    key_table_learn(w, key, op->strong.term, is_needed ? &op->state : NULL);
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
        s->is_on_all |= op->need > strong_majority(op);
        if (op->state.intent && !s->restamps)
            lock_wait_begin(op);
        if (s->restamps)
            round_end(w, op);
        else
            group_commit_answer(w, op, op->state.version, op_tally(op).done, out);
        return;
    }
    err = round_refusal(w, op);
    leader_abandon(w, op);
    if (s->restamps || !strong_is_open(op)) {
        leader_give_up(w, op, err, out);
        return;
    }
    assert(election_term_of(w, op->partition)->number != s->term); /* T6 */
    s->refusal = err == ERR_TERM || err == ERR_NO_QUORUM ? 0 : err;
    round_end(w, op);
}

/* ---- deciding ------------------------------------------------------------------------------ */

/* The number of slots that are known to have the chosen record. */
static uint32_t n_holders(const struct op *op)
{
    return op->strong.is_on_all ? op->entry.n_counted : strong_majority(op);
}

/* Answers from the known record, without a write. */
static void answer_known(struct worker *w, struct op *op, struct wire_update_result *result,
                         struct effects *out)
{
    worker_bury(w, op->strong.shown);
    op->strong.shown = blob_ref(op->strong.key->known);
    result->replicas = n_holders(op);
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

/* A write at `all` is chosen, but only a majority is known to have it. Its round can fail in a
 * healthy cluster: after a split, at a purge floor, or at a slot that has promised the term of a
 * failed election. So it is written again if all slots are up. */
static void confirm_by_all(struct worker *w, struct op *op, struct effects *out)
{
    op->need = (uint8_t)op->entry.n_counted;
    if (!check_slots(w, op, update_rule_adds_data(&op->strong.update)))
        restamp(w, op, op->strong.key->term, op->strong.key->known, false, out);
    else
        answer_unknown(w, op, TEXT_NOT_ALL, out);
}

/* An earlier attempt of the commands has written the known record. */
static void answer_recalled(struct worker *w, struct op *op, const struct state *written,
                            struct effects *out)
{
    struct wire_update_result result = {.done = true,
                                        .version = state_shown_version(written),
                                        .expires_ms = written->expires_ms,
                                        .replicas = n_holders(op)};

    worker_bury(w, op->strong.shown);
    op->strong.shown = commands_recall(op->strong.value, written);
    result.value = blob_slice(op->strong.shown);
    answer_result(w, op, &result, out);
}

/* Finds out what has become of the writes in doubt: our open one, and the client's earlier
 * attempts. False: none of them is in the key's history so far, and the request goes on. */
static bool answer_doubt(struct worker *w, struct op *op, const struct state *chosen,
                         struct effects *out)
{
    struct op_strong *s = &op->strong;
    uint64_t before = s->attempt.doubt_last ? s->attempt.doubt_first : UINT64_MAX, time_ms = 0;
    bool is_open_write = strong_is_carried(op) && version_compare(chosen->origin, s->open) == 0;
    bool is_earlier_attempt = s->attempt.id && chosen->request_id == s->attempt.id;
    struct wire_update_result result;

    if (strong_is_carried(op) && s->open.actor - 1 < before)
        before = s->open.actor - 1;
    if ((is_open_write || is_earlier_attempt) && strong_writes_to_all(op) &&
        n_holders(op) < op->entry.n_counted) {
        confirm_by_all(w, op, out);
    } else if (is_open_write) {
        group_commit_answer(w, op, s->open, n_holders(op), out);
    } else if (is_earlier_attempt && s->update.kind == UPDATE_COMMANDS) {
        answer_recalled(w, op, chosen, out);
    } else if (is_earlier_attempt) {
        (void)clock_expiry_ms(&w->clock, w->now_ms, true, &time_ms);
        if (update_rule_recall(&s->update, s->value, chosen, time_ms ? time_ms : w->wall_ms,
                               &result))
            answer_known(w, op, &result, out);
        else
            answer_unknown(w, op, TEXT_VALUE_GONE, out);
    } else if (chosen->origin.actor <= before) {
        return false;
    } else if (strong_is_carried(op) && !s->changes) {
        s->open = (struct version){0}; /* it is judged anew; the writes of its batch stay open */
        strong_wake(w, op);
    } else {
        answer_unknown(w, op, TEXT_OVERWRITTEN, out);
    }
    return true;
}

static void answer_unwritten(struct worker *w, struct op *op, const struct evaluation *verdict,
                             struct blob *known, struct effects *out)
{
    uint64_t term = copy_state(known)->version.hlc, doubted = op->strong.attempt.doubt_last;

    assert(!doubted || term > doubted); /* T7 */
    if (strong_is_watch(op) && copy_state(known)->deleted)
        assert(term == op->strong.key->term); /* T17 */

    (void)evaluate_keep(w, op, verdict, known); /* only a write needs memory */
    op->strong.result.replicas = strong_majority(op);
    evaluate_answer(w, op, out);
}

/* True if the request must not be answered before the known record is written anew in this term. An
 * attempt in doubt may lie on a minority, and come up in a later term, until the key has a record
 * above it. So may anybody's write, which the WATCH of an absent key would miss (T17). */
static bool needs_restamp(const struct worker *w, const struct op *op, uint64_t term,
                          const struct state *known)
{
    const struct op_strong *s = &op->strong;

    if (!strong_is_watch(op) || !known->deleted)
        return s->attempt.doubt_last && known->version.hlc <= s->attempt.doubt_last;
    return known->version.hlc != term ||
           (!s->restamps &&
            known->version.actor + version_hlc_from_ms(WATCH_SHARE_MS) < election_now(w));
}

/* A script's verdict is kept meanwhile, so that it does not run twice. */
static void confirm_term(struct worker *w, struct op *op, uint64_t term,
                         const struct evaluation *verdict, struct blob *known, struct effects *out)
{
    if (verdict->has_script) {
        (void)evaluate_keep(w, op, verdict, known);
        op->strong.result.replicas = strong_majority(op);
        op->strong.has_verdict = true;
        op->strong.judged = copy_state(known)->version;
    }
    quorum_read_start(w, op, term, true, out);
}

/* known: the chosen record; NULL only for a request that does not look at it. */
static void carry_out(struct worker *w, struct op *op, uint64_t term, struct blob *known,
                      struct effects *out)
{
    const struct op_strong *s = &op->strong;
    struct evaluation verdict;

    assert(!known || s->key->term == term); /* T6 */
    if (known && s->has_verdict && s->arrival <= s->key->confirmed &&
        version_compare(s->judged, copy_state(known)->version) == 0) {
        evaluate_answer(w, op, out);
        return;
    }
    if (!evaluate_find(w, op, known, &verdict)) {
        route_pass(w, op, ERR_CLOCK, out);
        return;
    }
    assert(known || verdict.ruling.writes);
    if (verdict.ruling.writes)
        write_verdict(w, op, &verdict, known, out);
    else if (verdict.has_expired || needs_restamp(w, op, term, copy_state(known)))
        leader_restamp(w, op, term, known, verdict.has_expired, out);
    else if (s->arrival > s->key->confirmed)
        confirm_term(w, op, term, &verdict, known, out);
    else
        answer_unwritten(w, op, &verdict, known, out);
    blob_unref(verdict.made);
}

/* Rules out our open write, which is not chosen: gives the key a chosen record above it. Then the
 * request is tried again, or refused, and the others of its batch are judged anew. */
static void close_open(struct worker *w, struct op *op, uint64_t term, struct blob *known,
                       struct effects *out)
{
    if (version_compare(copy_state(known)->version, op->strong.open) < 0) {
        leader_restamp(w, op, term, known, false, out);
        return;
    }
    group_commit_dissolve(op, op->strong.open);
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
    struct term *t = election_term_of(w, op->partition);
    uint64_t term = election_term_held(w, op->partition, op->entry.fence),
             doubted = s->attempt.doubt_last;

    if (s->update.kind == UPDATE_SETTLE && s->update.if_version.hlc > term) {
        election_heard(w, op->partition, s->update.if_version.hlc);
        term = 0;
    }
    if (term && doubted > term && doubted > election_latest_mark(w)) {
        answer_unknown(w, op, NULL, out); /* a term so far ahead would stay in the way for ever */
        return 0;
    }
    if (term > doubted)
        return term;
    if (doubted && (term || doubted <= election_latest_mark(w))) {
        t->heard = doubted > t->heard ? doubted : t->heard;
        t->is_forced = true;
    }
    election_take(w, op, out);
    return 0;
}

/* True if the attempt may be carried out in this term. Otherwise it has been refused. */
static bool fits_mark(struct worker *w, struct op *op, uint64_t term, struct effects *out)
{
    uint64_t now;

    if (election_fits_mark(w, term, op->strong.attempt.mark))
        return true;
    now = election_now(w);
    answer_mark(w, op, now > term ? now : term, out);
    return false;
}

static bool may_change_key(const struct op *op)
{
    struct txn_items_needs needs;

    if (op->strong.update.kind == UPDATE_TAKE)
        return txn_items_survey(op->strong.value, &needs) && needs.write;
    return strong_writes(op) || op->strong.update.kind == UPDATE_AMEND;
}

/* For a key behind a write fence (../ring/write_fence.h, N2). True: the request has ended. */
static bool ends_at_fence(struct worker *w, struct op *op, struct effects *out)
{
    if (!may_change_key(op)) {
        op->strong.open = (struct version){0}; /* or it would answer the writes of its batch */
        return false;
    }
    if (strong_is_open(op) || op->strong.attempt.doubt_last)
        answer_unknown(w, op, FENCE_CHECK_UNKNOWN, out);
    else
        answer_with(w, op, &(struct wire_lead_reply){.error = fence_check_refusal(w, op)}, out);
    return true;
}

/* True if the request waits for the pause after the worker's last edit of a large value. Otherwise
 * it goes on, and such an edit begins the next pause. Long scripts (../redis/eval.c) have another
 * one: they are refused during it, so they would never get ahead of an edit that waits. */
static bool waits_for_pause(struct worker *w, struct op *op, const struct state *known)
{
    const struct op_strong *s = &op->strong;
    bool edits = update_reads_fields(&s->update) || s->update.kind == UPDATE_COMMANDS ||
                 s->update.kind == UPDATE_EXPIRE || s->update.kind == UPDATE_TAKE;

    if (known->value.len < LARGE_VALUE_BYTES || !edits || s->has_verdict || w->stopping)
        return false;
    if (w->now_ms >= w->large_edit_ms) {
        w->large_edit_ms = w->now_ms + known->value.len / BYTES_PER_PAUSE_MS;
        return false;
    }
    op_move(op, STAGE_PAUSED);
    op_arm(w, op, min_u64(w->large_edit_ms, op->deadline_ms));
    return true;
}

void leader_step(struct worker *w, struct op *op, struct effects *out)
{
    struct op_strong *s = &op->strong;
    bool is_doubted = strong_is_carried(op) || s->attempt.doubt_last;
    struct blob *known;
    uint64_t term;

    if (op_is_own(op) && !route_stays(w, op)) {
        route_pass(w, op, ERR_NOT_YET, out);
        return;
    }
    op_enter(w, op);
    s->epoch = ring_epoch(w->ring);
    if ((w->has_fence || op->mirror) && fence_check_is_fenced(w, &op->key, op->mirror) &&
        ends_at_fence(w, op, out))
        return;
    op->need = (uint8_t)strong_majority(op);
    if (!reaches_majority(w, op) || op->round >= STRONG_ROUNDS_MAX) {
        route_pass(w, op, ERR_NO_QUORUM, out);
        return;
    }
    term = get_term(w, op, out);
    if (!term || (!strong_is_carried(op) && !strong_is_step(op) && !fits_mark(w, op, term, out)))
        return;
    known = s->key->term == term ? s->key->known : NULL;
    if (!known && (is_doubted || update_rule_looks(&s->update) || s->key->hides_intent))
        quorum_read_start(w, op, term, false, out);
    else if ((s->key->reservation || (known && copy_state(known)->intent)) &&
             lock_wait_stops(w, op, known))
        lock_wait_wait(w, op, known, out);
    else if (known && waits_for_pause(w, op, copy_state(known)))
        return;
    else if (known && strong_is_step(op))
        txn_steps_carry_out(w, op, term, known, out);
    else if (known && s->update.kind == UPDATE_SETTLE)
        settle(w, op, term, known, out);
    else if (known && is_doubted && answer_doubt(w, op, copy_state(known), out))
        return;
    else if (known && strong_is_carried(op))
        close_open(w, op, term, known, out);
    else
        carry_out(w, op, term, known, out);
}
