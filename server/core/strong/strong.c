/* strong: dispatches replies, timers and wake-ups to the file that handles an operation's stage.
 *
 * An operation takes one step per unit of work. The reply that completes a round does not start
 * what follows: it wakes the operation, which continues from worker.runnable. So the effects of one
 * unit are bounded, however long a key's queue is.
 */
#include "server/core/strong/strong_impl.h"

#include "server/core/record/intent.h"
#include "server/core/record/txn_decision.h"
#include "server/core/request/coordinator.h"
#include "server/core/request/partition_state.h"
#include "server/core/request/slow_trace.h"
#include "server/core/ring/txn_homes.h"
#include "server/core/strong/evaluate.h"

#include <assert.h>
#include <stdlib.h>

void strong_wake(struct worker *w, struct op *op)
{
    list_remove(&op->strong.link);
    list_append(&w->runnable, &op->strong.link);
}

void strong_note_write(struct worker *w)
{
    list_splice(&w->runnable, &w->strong->lingering);
}

void strong_leave_key(struct worker *w, struct op *op)
{
    struct strong_key *key = op->strong.key;
    bool was_first = key && key->queue.next == &op->strong.in_key;

    if (!key)
        return;
    list_remove(&op->strong.in_key);
    key->n_queued--;
    lock_wait_uncount_reservation(w, op);
    op->strong.key = NULL;
    op->strong.open = (struct version){0};
    if (list_empty(&key->queue))
        key_table_rest(w, &w->strong->keys, key);
    else if (was_first)
        strong_wake(w, list_entry(key->queue.next, struct op, strong.in_key));
}

/* ---- events -------------------------------------------------------------------------------- */

static void step(struct worker *w, struct op *op, struct effects *out)
{
    list_remove(&op->strong.link);
    if (op->stage == STAGE_NEW) { /* a LOOK */
        coordinator_begin(w, op, out);
        return;
    }
    if (op->stage == STAGE_ROUTE) {
        route_choose(w, op, out);
        return;
    }
    if (op->stage == STAGE_TERM || op->stage == STAGE_PAUSED || op->stage == STAGE_HELD)
        op_move(op, STAGE_QUEUED);
    if (op->strong.is_chosen)
        evaluate_answer(w, op, out);
    else
        leader_step(w, op, out);
}

static void expire(struct worker *w, struct op *op, struct effects *out)
{
    if (op->stage == STAGE_ELECT)
        election_abandon(w, op);
    else if (op->stage == STAGE_ACCEPT)
        leader_abandon(w, op);
    if (op->strong.is_chosen)
        evaluate_answer(w, op, out);
    else if (op->stage == STAGE_HANDED && strong_writes(op))
        answer_unknown(w, op, NULL, out);
    else if (op->stage == STAGE_ROUTE && op->strong.lacks_clock)
        answer_error(w, op, ERR_CLOCK, out);
    else
        answer_error(w, op, ERR_DEADLINE, out);
}

void strong_go_on(struct worker *w, struct effects *out)
{
    struct op *op;

    if (list_empty(&w->runnable)) {
        route_settle(w, out);
        return;
    }
    op = list_entry(w->runnable.next, struct op, strong.link);
    slow_trace_note(w, op, SLOW_TRACE_NO_SLOT);
    if (w->now_ms >= op->deadline_ms)
        expire(w, op, out);
    else
        step(w, op, out);
}

void strong_review(struct worker *w, struct op *op, struct effects *out)
{
    if (op->stage == STAGE_HANDED)
        route_review(w, op, out);
    else if (op->stage == STAGE_ELECT)
        election_review(w, op, out);
    else if (op->stage == STAGE_QUESTION)
        quorum_read_review(w, op, out);
    else if (op->stage == STAGE_ACCEPT)
        leader_review(w, op, out);
    else if (op->stage == STAGE_ROUTE && op_is_own(op) &&
             partition_state_change_of(w, op) != PARTITION_STATE_SAME)
        strong_wake(w, op); /* it may be pausing after a refusal by an ended slot */
    else if (op->stage == STAGE_HELD)
        strong_wake(w, op);
}

void strong_timer(struct worker *w, struct op *op, struct effects *out)
{
    if (w->now_ms >= op->deadline_ms) {
        expire(w, op, out);
        return;
    }
    op_arm(w, op, op->deadline_ms);
    if (op->stage == STAGE_ROUTE || op->stage == STAGE_TERM || op->stage == STAGE_PAUSED ||
        op->stage == STAGE_HELD)
        strong_wake(w, op);
    else
        strong_review(w, op, out);
}

void strong_recv_reply(struct worker *w, struct op *op, uint32_t slot, const struct wire_peer *msg,
                       struct effects *out)
{
    if (op->stage == STAGE_HANDED) {
        route_recv(w, op, slot, msg, out);
        return;
    }
    round_recv(w, op, slot, msg);
    if (op->stage == STAGE_QUESTION && op->slots[slot].phase == PHASE_DONE &&
        !quorum_read_keep(w, op, slot, msg))
        answer_error(w, op, ERR_OVERLOADED, out);
    else if (!round_only_waits(op, slot))
        strong_review(w, op, out);
}

void strong_recv_refusal(struct worker *w, const struct wire_peer *msg)
{
    election_heard(w, msg->replica.partition, msg->term);
}

/* ---- what waits for whom ------------------------------------------------------------------- */

static enum strong_wait wait_of(const struct op *op)
{
    if (op->stage == STAGE_ROUTE || op->stage == STAGE_HANDED)
        return STRONG_WAIT_LEADER;
    if (op->stage == STAGE_TERM || op->stage == STAGE_ELECT)
        return STRONG_WAIT_TERM;
    if (op->stage != STAGE_QUEUED && op->stage != STAGE_PAUSED && op->stage != STAGE_HELD)
        return STRONG_WAIT_REPLICAS;
    return op->strong.key->known && copy_state(op->strong.key->known)->intent
               ? STRONG_WAIT_TRANSACTION
               : STRONG_WAIT_KEY;
}

/* A node that is down, and holds the decision for the intent on this key; or UINT32_MAX. Only a
 * majority of those replicas can free the key of a silent coordinator. */
static uint32_t missing_decider(const struct worker *w, const struct strong_key *held)
{
    struct intent intent = intent_read(copy_state(held->known));
    uint8_t bytes[DECISION_KEY_BYTES];
    struct key key = decision_key(&intent.id, intent.home, bytes);
    struct ring_entry entry;

    if (intent.home > txn_homes_last(ring_wire(w->ring)))
        return UINT32_MAX;
    ring_lookup(w->ring, ring_locate(w->ring, &key).partition, &entry);
    for (uint32_t i = 0; i < entry.n_slots; i++)
        if (entry.slots[i].state == SLOT_READY && !worker_node_up(w, entry.slots[i].node))
            return entry.slots[i].node;
    return UINT32_MAX;
}

/* A node whose answer the operation lacks, another node rather than this one; or UINT32_MAX. */
static uint32_t awaited_node(const struct worker *w, const struct op *op)
{
    uint32_t node = UINT32_MAX;

    if (wait_of(op) == STRONG_WAIT_TRANSACTION)
        return missing_decider(w, op->strong.key);
    if (op->stage != STAGE_HANDED && op->stage < STAGE_ELECT)
        return node;
    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if ((op->slots[i].phase == PHASE_ASKED || op->slots[i].phase == PHASE_RETRY) &&
            (node == UINT32_MAX || node == w->node))
            node = op->entry.slots[i].node;
    return node;
}

void strong_measure(const struct worker *w, struct worker_stats *ret)
{
    ret->waits.longest_node = UINT32_MAX;
    if (!w->has_strong)
        return;
    for (uint32_t p = 0; w->strong->terms && p < ring_wire(w->ring)->n_partitions; p++) {
        struct ring_entry entry;

        if (!w->strong->terms[p].number)
            continue;
        ring_lookup(w->ring, p, &entry);
        ret->n_led += election_term_held(w, p, entry.fence) != 0;
    }
    for (const struct op *op = w->ops; op < w->ops + w->ops_high; op++) {
        if (!op->used || !op_is_led(op))
            continue;
        ret->waits.n_waiting[wait_of(op)]++;
        if (w->now_ms - op->begun_ms <= ret->waits.longest_ms)
            continue;
        ret->waits.longest_ms = w->now_ms - op->begun_ms;
        ret->waits.longest_for = wait_of(op);
        ret->waits.longest_node = awaited_node(w, op);
    }
}

/* ---- the invariant ------------------------------------------------------------------------- */

void strong_key_invariant(const struct worker *w, const struct strong_key *key)
{
    const struct state *known = key->known ? copy_state(key->known) : NULL;
    const struct op *writer = NULL;
    uint64_t batch_stamp = 0;
    uint32_t n = 0;

    assert(!key->batched && list_empty(&key->queue) != list_empty(&key->resting));
    assert(!known || (known->version.hlc <= key->term && !key->hides_intent));
    assert(key->confirmed <= w->strong->n_arrived);
    for (const struct list *at = key->queue.next; at != &key->queue; at = at->next, n++) {
        const struct op *op = list_entry(at, struct op, strong.in_key);
        const struct op_strong *s = &op->strong;

        assert(op->used && s->key == key);
        assert(op->stage == STAGE_QUEUED || (n == 0 && op->stage > STAGE_QUEUED));
        if (op->stage == STAGE_ACCEPT) {
            writer = op;
            batch_stamp = s->restamps ? 0 : s->result.version.hlc;
        }
        if (!strong_is_open(op))
            continue;
        assert(s->open.actor > s->attempt.mark); /* T10 */
        if (writer && version_compare(s->open, writer->state.version) == 0) {
            assert(!s->is_chosen && s->result.version.hlc > batch_stamp); /* T14 */
            batch_stamp = s->result.version.hlc;
        }
    }
    assert(n == key->n_queued);
    if (writer && known && key->term == writer->strong.term)
        assert(writer->state.version.actor > known->version.actor); /* T10 */
}

/* ---- life ---------------------------------------------------------------------------------- */

int strong_init(struct worker *w, size_t known_bytes)
{
    w->strong = calloc(1, sizeof *w->strong);
    if (!w->strong)
        return -ERR_NO_MEMORY;
    list_init(&w->strong->lingering);
    key_table_init(&w->strong->keys, known_bytes ? known_bytes : WORKER_KNOWN_BYTES);
    return 0;
}

void strong_deinit(struct worker *w)
{
    if (!w->strong)
        return;
    key_table_deinit(&w->strong->keys);
    free(w->strong->terms);
    free(w->strong);
}
