/* txn_check: what must hold of transactions, beside the rules of strong_check.c. See txn.h.
 *
 *   serial     all keys together have one order (search.h) of transactions and plain requests. It
 *              has each transaction that was told to be done, with or without its results, and none
 *              that was told to be not done. A search that runs out of steps is a failure
 *   certain    after one attempt was done, no other is done again, refused, or told "not done"
 *   listed     no client, at any level, and no disk is given a transaction's value before a disk
 *              was given a decision that lists its intent. The bytes of an intent are no value that
 *              anybody wrote
 *   closed     a decision gets a moment only when no majority holds one of its intents, and nothing
 *              is committed after it
 *   barred     "not done" and "forgotten" are told only after a disk was given a bar
 *   fair       in runs without faults each transaction gets its result at the first attempt that
 *              has a good mark, unless a new term lets a blind put replace its intent, or it times
 *              out in a queue of transactions between regions (strong_client.c)
 *
 * A key that is dropped while a transaction is under way is *void* for it: what it has read there
 * is not judged, and its write may be in any later era of the key, or in none.
 */
#include "tests/sim/txn.h"

#include "proto/base/err.h"
#include "server/core/record/intent.h"
#include "server/core/record/txn_decision.h"

#include <inttypes.h>

/* Steps of the search for each operation of the history. Less than two are usual. */
#define STEPS_PER_OP 200u

/* Called whenever the transaction is seen to be under way. */
static void note_void(const struct world *w, const struct task *t)
{
    for (uint32_t key = strong_first_key(w); key < w->n_keys; key++)
        t->txn->void_keys |= (uint64_t)strong_is_void(w, t, key) << key;
}

/* ---- disks ------------------------------------------------------------------------------- */

bool txn_note_intent(struct world *w, const struct state *record, struct state *ret)
{
    struct intent intent = intent_read(record);
    const struct task *t = txn_task_of(w, &intent.id);

    if (!t) {
        sim_fail(w, "a disk is given an intent of no transaction");
        return false;
    }
    sim_trace(w, "  intent %" PRIx64 " of task %" PRIu64 " at place %u, changes %d",
              record->origin.actor, t->what.name, intent.place, intent.changes);
    w->stats.covers[COVER_TXN_HELD] += !intent.changes;
    *ret = intent.after;
    ret->origin = record->origin;
    ret->version = record->version;
    ret->request_id = TXN_REQUEST_ID + t->what.name;
    return intent.changes;
}

static void note_lock(struct world *w, uint32_t key, const struct state *record)
{
    struct intent intent = intent_read(record);
    const struct task *t = txn_task_of(w, &intent.id);

    w->txn->n_locks[key - strong_first_key(w)]++;
    if (t) /* else txn_note_intent fails the run */
        t->txn->n_locks++;
}

void txn_note_stored(struct world *w, uint32_t node, uint32_t key, const struct state *state)
{
    const struct written *held = check_written(w, w->nodes[node].disk.shadow.current[key], key);

    if (held && !version_is_none(held->intent) && !state->intent &&
        state->origin.hlc > held->version.hlc)
        w->txn->replaced_us = strong_now_us(w);
    if (state->intent && version_compare(state->origin, state->version) == 0 &&
        !check_written(w, state->version, key))
        note_lock(w, key, state);
}

static bool needs_key(const struct task *t, uint32_t key)
{
    for (uint32_t i = 0; t->txn && i < t->txn->n_items; i++)
        if (t->txn->items[i].key == key)
            return true;
    return !t->txn && (t->op == OP_SCAN || t->key == key);
}

uint32_t txn_n_locks_of_others(const struct world *w, const struct task *t)
{
    uint32_t n = 0;

    for (uint32_t key = strong_first_key(w); w->txn && key < w->n_keys; key++)
        if (needs_key(t, key))
            n += w->txn->n_locks[key - strong_first_key(w)];
    return n - (t->txn ? t->txn->n_locks : 0);
}

static bool lists(const struct txn *x, struct version origin)
{
    for (uint32_t i = 0; i < x->n_listed; i++)
        if (version_compare(x->listed[i], origin) == 0)
            return true;
    return false;
}

static bool is_closed(const struct txn *x)
{
    return !version_is_none(x->closed);
}

/* A leader that was replaced may still write a commit, in a term below that of the close. */
static void note_commit(struct world *w, const struct task *t, const struct state *state)
{
    struct slice intents = decision_read(state->value).intents;
    struct txn *x = t->txn;

    if (state->expires_ms || (is_closed(x) && version_compare(state->origin, x->closed) > 0))
        sim_fail(w, "task %" PRIu64 " is committed with a moment, or again", t->what.name);
    if (version_compare(state->version, x->commit) <= 0)
        return;
    note_void(w, t);
    txn_ambush_commit(w, t);
    x->commit = state->version;
    x->n_listed = 0;
    for (struct decision_intent intent; decision_next(&intents, &intent);)
        x->listed[x->n_listed++] = intent.origin;
}

/* True if a majority has the intent that the latest commit lists for the key. */
static bool is_held(const struct world *w, const struct txn *x, uint32_t key)
{
    struct ring_entry e;
    uint32_t n = 0;

    ring_lookup(rings_newest(w), check_partition(w, key), &e);
    for (const struct ring_slot *s = e.slots; s < e.slots + e.n_slots; s++) {
        const struct written *held =
            s->state == SLOT_READY
                ? check_written(w, w->nodes[s->node].disk.shadow.current[key], key)
                : NULL;

        n += held && lists(x, held->intent);
    }
    return n > e.n_counted / 2;
}

static void note_close(struct world *w, const struct task *t, const struct state *state)
{
    if (is_closed(t->txn))
        return;
    t->txn->closed = state->origin;
    for (const struct task *item = t->txn->items; item < t->txn->items + t->txn->n_items; item++)
        if (!check_is_dropped(w, item->key) && is_held(w, t->txn, item->key))
            sim_fail(w, "task %" PRIu64 " is closed while it holds key %u", t->what.name,
                     item->key);
}

void txn_note_decision(struct world *w, const struct store_op *op)
{
    struct decision decision = decision_read(op->state.value);
    struct wire_id id = {0};
    const struct task *t;

    if (op->key.sort.len == WIRE_ID_BYTES)
        memcpy(id.b, op->key.sort.data, WIRE_ID_BYTES);
    t = w->txn ? txn_task_of(w, &id) : NULL;
    if (state_is_gone(&op->state) && t)
        return;
    if (!t || decision.kind == DECISION_NONE) {
        sim_fail(w, "a disk is given a decision of no transaction");
        return;
    }
    sim_trace(w, "  decision %d of task %" PRIu64 " under %" PRIx64 ".%" PRIx64, decision.kind,
              t->what.name, op->state.version.hlc, op->state.version.actor);
    w->stats.covers[COVER_HOME] += op->key.bucket != BUCKET_DECISIONS;
    w->stats.covers[COVER_TXN_BARRED] += decision.kind == DECISION_BARRED;
    if (memcmp(&id, &t->txn->id, sizeof(id)) != 0)
        return; /* of an attempt that has had no effect */
    t->txn->was_barred |= decision.kind == DECISION_BARRED;
    if (decision.kind == DECISION_COMMITTED)
        note_commit(w, t, &op->state);
    if (decision.kind == DECISION_CLOSED)
        note_close(w, t, &op->state);
}

void txn_check_listed(struct world *w, const struct search_write *write)
{
    struct version origin = {.hlc = write->version.actor, .actor = write->version.hlc};
    uint64_t name = write->request_id - TXN_REQUEST_ID;

    if (write->request_id >= TXN_REQUEST_ID && !lists(w->strong->tasks[name].txn, origin))
        sim_fail(w, "a value of task %" PRIu64 " counts, and no decision lists its intent", name);
}

/* ---- answers ----------------------------------------------------------------------------- */

void txn_check_outcome(struct world *w, const struct task *t, const struct wire_response *res)
{
    struct txn *x = t->txn;
    const struct wire_txn_result *result = &res->u.txn;
    enum wire_txn_outcome outcome = res->error.code ? TXN_REFUSED : result->outcome;
    bool is_sound;

    if (res->error.code)
        is_sound = !x->asks && res->error.item >= 1 && res->error.item <= x->n_items;
    else if (outcome == TXN_DONE)
        is_sound = !x->asks && result->n_results == x->n_items;
    else if (outcome == TXN_REFUSED)
        is_sound = !x->asks && result->n_results == 1 && result->refused < x->n_items &&
                   !result->results[0].done && result->results[0].value.len == 0;
    else /* a commit that is sent twice may find its own receipt */
        is_sound = outcome == TXN_NOT_DONE ? x->asks : t->is_in_doubt || is_closed(x);
    if (!is_sound)
        sim_fail(w, "task %" PRIu64 " gets outcome %d in a form that does not fit", t->what.name,
                 outcome);
    if (outcome == TXN_NOT_DONE && !x->was_barred)
        sim_fail(w, "task %" PRIu64 " is told to be not done, without a bar", t->what.name);
    if (x->was_done && outcome != TXN_DONE_BEFORE)
        sim_fail(w, "task %" PRIu64 " was done, and now has outcome %d", t->what.name, outcome);
    x->was_done |= t->what.kind != UPDATE_GET && x->n_listed > 0 &&
                   (outcome == TXN_DONE || outcome == TXN_DONE_BEFORE);
}

void txn_check_forgotten(struct world *w, const struct task *t)
{
    w->stats.covers[COVER_TXN_FORGOTTEN]++;
    if (!t->txn->was_barred)
        sim_fail(w, "task %" PRIu64 " is told to be forgotten, without a bar", t->what.name);
}

/* True if one of the items from `first` to `end` may change the key. */
static bool writes(const struct task *first, const struct task *end, uint32_t key)
{
    while (first < end && (first->key != key || first->what.kind >= UPDATE_GET))
        first++;
    return first < end;
}

static void see(struct world *w, const struct txn *x, struct task *item,
                const struct wire_update_result *res)
{
    struct search_seen *seen = &item->what.seen;
    bool is_own = writes(x->items, item, item->key);

    *seen = (struct search_seen){.has_existence = true, .exists = res->existed};
    if (!res->existed)
        return;
    if (res->done || !is_own)
        seen->version = res->version;
    if (item->what.kind == UPDATE_CHECK && res->value.len)
        sim_fail(w, "a check of task %" PRIu64 " is shown a value", item->what.name);
    if (item->what.kind != UPDATE_GET || !res->done)
        return;
    seen->has_moment = !is_own;
    seen->expires_ms = res->expires_ms;
    strong_see_value(w, seen, res->value);
    if (!is_own)
        strong_past_of(w, item->key)->latest = *seen;
}

static void note_item(struct world *w, const struct txn *x, struct task *item,
                      const struct wire_update_result *res)
{
    struct search_op *op = &item->what;
    const struct search_write *write = strong_find_write(w, item->key, res->version);
    struct search_seen sum = {0};

    if (!res->done)
        sim_fail(w, "task %" PRIu64 " is done, and one of its items is not", op->name);
    if (op->kind >= UPDATE_GET || (op->kind == UPDATE_DELETE && !res->existed)) {
        op->outcome = SEARCH_UNCHANGED;
        see(w, x, item, res);
        return;
    }
    op->outcome = SEARCH_WROTE;
    op->version = res->version;
    op->seen.exists = res->existed;
    op->seen.has_existence = item->gives_old || op->kind != UPDATE_PUT || op->condition != IF_ANY;
    if (item->gives_old && res->existed)
        strong_see_value(w, &op->seen, res->value);
    if (op->kind == UPDATE_ADD)
        strong_see_value(w, &sum, res->value);
    op->sum = sum.value.number;
    if (!write || write->deletes || writes(item + 1, x->items + x->n_items, item->key) ||
        (x->void_keys >> item->key & 1))
        return;
    check_raise_floor(w, item->key, (struct version){res->version.actor, res->version.hlc});
    if (write->expires_ms != res->expires_ms)
        sim_fail(w, "task %" PRIu64 " is told a moment that no disk has", op->name);
    strong_past_of(w, item->key)->latest =
        (struct search_seen){.version = write->version, .value = write->value};
}

/* Only the refused item and those before it on its key stay. */
static void note_refusal(struct world *w, struct txn *x, const struct wire_response *res)
{
    int code = res->error.code;
    struct task *refused = &x->items[code ? res->error.item - 1 : res->u.txn.refused];
    uint32_t n = 0;

    w->stats.covers[COVER_TXN_REFUSED]++;
    refused->what.outcome = code == ERR_OVERFLOW ? SEARCH_OVERFLOW
                            : code               ? SEARCH_NOT_NUMBER
                                                 : SEARCH_REFUSED;
    if (!code)
        see(w, x, refused, &res->u.txn.results[0]);
    for (const struct task *item = x->items; item <= refused; item++)
        if (item->key == refused->key && !(x->void_keys >> item->key & 1))
            x->items[n++] = *item;
    x->n_items = n;
}

void txn_note_result(struct world *w, const struct task *t, const struct wire_response *res)
{
    struct txn *x = t->txn;
    enum wire_txn_outcome outcome = !res              ? TXN_NONE
                                    : res->error.code ? TXN_REFUSED
                                                      : res->u.txn.outcome;

    note_void(w, t);
    x->is_in_history = outcome != TXN_NOT_DONE;
    w->stats.covers[COVER_TXN_NOT_DONE] += outcome == TXN_NOT_DONE;
    w->stats.covers[COVER_TXN_DONE_BEFORE] += outcome == TXN_DONE_BEFORE;
    w->stats.covers[t->what.kind == UPDATE_GET ? COVER_TXN_READ : COVER_TXN_DONE] +=
        outcome == TXN_DONE;
    for (uint32_t i = 0; res && !w->failed && i < x->n_items; i++) {
        struct search_op *op = &x->items[i].what;

        op->answer_us = strong_now_us(w);
        op->outcome = SEARCH_MET;
        if (outcome == TXN_DONE)
            note_item(w, x, &x->items[i], &res->u.txn.results[i]);
    }
    if (outcome == TXN_REFUSED && !w->failed)
        note_refusal(w, x, res);
    sim_trace(w, "  outcome %d, void keys %" PRIx64, outcome, x->void_keys);
    for (const struct task *item = x->items; res && item < x->items + x->n_items; item++)
        strong_trace_op(w, item->key, &item->what);
}

/* ---- the history ------------------------------------------------------------------------- */

static uint32_t key_in_era(const struct world *w, uint32_t key, uint32_t era)
{
    return era / 2 * STRONG_KEYS_MAX + key - strong_first_key(w);
}

static void add_op(struct txn_run *run, struct search_op op, uint32_t key)
{
    struct search_history *h = &run->history;

    op.key = key;
    h->ops = strong_grow(h->ops, h->n_ops, &run->cap_ops, sizeof(*h->ops));
    h->ops[h->n_ops++] = op;
}

void txn_collect(struct world *w, uint32_t key)
{
    uint32_t era = parts_era(w, key);
    const struct search_history *own = &strong_past_of(w, key)->history;
    struct search_history *h = &w->txn->history;

    for (size_t i = 0; i < own->n_ops; i++)
        add_op(w->txn, own->ops[i], key_in_era(w, key, era));
    for (size_t i = 0; i < own->n_writes; i++) {
        h->writes = strong_grow(h->writes, h->n_writes, &w->txn->cap_writes, sizeof(*h->writes));
        h->writes[h->n_writes] = own->writes[i];
        h->writes[h->n_writes++].key = key_in_era(w, key, era);
    }
}

static void add_item(struct world *w, const struct task *t, const struct task *item)
{
    uint32_t era = t->eras[item->key - strong_first_key(w)];
    struct search_op op = item->what;

    strong_default_life(w, item->key, &op);
    if (!(t->txn->void_keys >> item->key & 1)) {
        add_op(w->txn, op, key_in_era(w, item->key, era));
        return;
    }
    w->stats.covers[COVER_TXN_VOID]++;
    op.outcome = SEARCH_UNKNOWN;
    op.seen = (struct search_seen){0};
    for (; era / 2 <= parts_era(w, item->key) / 2; era += 2) {
        op.group = item->what.group + 1 + key_in_era(w, item->key, era);
        add_op(w->txn, op, key_in_era(w, item->key, era));
    }
}

void txn_check_history(struct world *w)
{
    struct search_history *h = &w->txn->history;
    enum search_verdict verdict;
    uint64_t name;

    for (size_t i = 0; i < w->strong->n_tasks; i++) {
        const struct task *t = &w->strong->tasks[i];

        for (uint32_t k = 0; t->txn && t->txn->is_in_history && k < t->txn->n_items; k++)
            add_item(w, t, &t->txn->items[k]);
    }
    h->slack_us = strong_slack_us(w);
    verdict = search_order(h, STEPS_PER_OP * (h->n_ops + 1), &name);
    if (verdict != SEARCH_FOUND)
        sim_fail(w, "the keys have no serial order: none takes task %" PRIu64 " in%s", name,
                 verdict == SEARCH_OUT_OF_STEPS ? ", within the search's steps" : "");
}
