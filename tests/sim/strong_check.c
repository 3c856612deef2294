/* strong_check: what must hold of the keys in a strong bucket.
 *
 *   linear     the history of each key has an order (search.h). It holds every write, and every
 *              read at quorum or all; each key that a scan's page covers is a read. A search that
 *              runs out of steps is a failure
 *   real       a read at `one`, and every disk, shows a value only with the version and moment that
 *              it was written with; a stored version stands for one write
 *   durable    when a node answers, the version that it shows is synced on a majority
 *   once       a write that a node has shown is not done again after a drop and an open
 *   answered   once all is healed, and in runs without faults, every task gets a result
 *
 * check.c's rules `owned`, `answered` and `tidy` hold for these keys too, and so does repair.
 * strong_terms.c has the rules for the messages of leaders and slots.
 */
#include "tests/sim/txn.h"

#include "proto/base/err.h"
#include "proto/scan_cursor.h"

#include <inttypes.h>

/* Steps of a search for each operation of the history. Two or three are usual. */
#define STEPS_PER_OP 200u

/* Shown versions have the two numbers of stored ones, the other way round. */
static struct version turned(struct version v)
{
    return (struct version){.hlc = v.actor, .actor = v.hlc};
}

/* ---- writes ------------------------------------------------------------------------------ */

const struct search_write *strong_find_write(const struct world *w, uint32_t key,
                                             struct version shown)
{
    const struct strong_past *k = strong_past_of(w, key);

    for (size_t i = k->history.n_writes; i-- > 0;)
        if (version_compare(k->history.writes[i].version, shown) == 0)
            return &k->history.writes[i];
    return NULL;
}

static bool has_value(const struct search_write *write, struct search_value value)
{
    return !write->deletes && write->value.is_text == value.is_text &&
           write->value.number == value.number;
}

static bool is_plain(uint64_t request_id)
{
    return request_id && request_id < TXN_REQUEST_ID;
}

static void check_once(struct world *w, uint32_t key, uint64_t request_id)
{
    uint32_t area = is_plain(request_id) ? w->strong->tasks[request_id - 1].shown_area : 0;

    if (area && area != order_area(check_token(w, key)))
        sim_fail(w, "task %" PRIu64 " is done before a drop, and again after the open",
                 request_id - 1);
}

static void note_shown(struct world *w, uint32_t key, struct version shown)
{
    const struct search_write *write = strong_find_write(w, key, shown);

    if (w->parts && write && is_plain(write->request_id))
        w->strong->tasks[write->request_id - 1].shown_area = order_area(check_token(w, key));
}

static void note_state(struct world *w, uint32_t key, const struct state *state)
{
    struct strong_past *k = strong_past_of(w, key);
    struct search_history *h = &k->history;
    struct search_write write = {.version = turned(state->origin),
                                 .request_id = state->request_id,
                                 .since_us = strong_now_us(w),
                                 .deletes = state->deleted,
                                 .expires_ms = state->expires_ms};
    const struct search_write *known = strong_find_write(w, key, write.version);

    if (state->kind != STATE_STRONG ||
        (!state_is_gone(state) && !strong_read_value(state->value, &write.value)))
        sim_fail(w, "a disk is given a record of key %u that no task wrote", key);
    if (!known) {
        check_once(w, key, write.request_id);
        h->writes = strong_grow(h->writes, h->n_writes, &k->cap_writes, sizeof(*h->writes));
        h->writes[h->n_writes++] = write;
    } else if ((known->request_id != write.request_id &&
                (known->request_id < TXN_REQUEST_ID || write.request_id)) ||
               (!state_is_gone(state) &&
                (!has_value(known, write.value) || known->expires_ms != write.expires_ms))) {
        sim_fail(w, "version %" PRIx64 " of key %u stands for two writes", write.version.hlc, key);
    }
    if (known && !write.request_id)
        txn_check_listed(w, known);
    w->stats.covers[COVER_STRONG_RESTAMPED] += version_compare(state->origin, state->version) != 0;
}

uint64_t strong_note_stored(struct world *w, uint32_t key, const struct state *state)
{
    struct state after;

    if (!state->intent)
        note_state(w, key, state);
    else if (txn_note_intent(w, state, &after))
        note_state(w, key, &after);
    return turned(state->origin).hlc;
}

/* ---- answers ----------------------------------------------------------------------------- */

bool strong_is_void(const struct world *w, const struct task *t, uint32_t key)
{
    return expiry_is_dropped(w, key) ||
           parts_is_void(w, key, t->eras[key - strong_first_key(w)], t->node);
}

void strong_default_life(const struct world *w, uint32_t key, struct search_op *op)
{
    if (wire_life_is_set(&op->life))
        return;
    op->keeps_life |= op->kind == UPDATE_ADD;
    if (strong_past_of(w, key)->bucket == SIM_BUCKET_STRONG)
        op->life.ttl_ms = w->strong->bucket_ttl_ms;
}

void strong_trace_op(struct world *w, uint32_t key, const struct search_op *op)
{
    sim_trace(w, "  key %u: outcome %d, wrote %" PRIx64 "; exists %d, saw %" PRIx64 " %" PRId64,
              key, op->outcome, op->version.hlc, op->seen.has_existence ? op->seen.exists : -1,
              op->seen.version.hlc, op->seen.value.number);
}

static void add_op(struct world *w, uint32_t key, struct search_op op)
{
    struct strong_past *k = strong_past_of(w, key);
    struct search_history *h = &k->history;

    op.answer_us = strong_now_us(w);
    strong_default_life(w, key, &op);
    h->ops = strong_grow(h->ops, h->n_ops, &k->cap_ops, sizeof(*h->ops));
    h->ops[h->n_ops++] = op;
    strong_trace_op(w, key, &op);
}

void strong_note_unknown(struct world *w, const struct task *t)
{
    if (t->txn)
        txn_note_result(w, t, NULL);
    else
        add_op(w, t->key, t->what);
}

void strong_see_value(struct world *w, struct search_seen *seen, struct slice value)
{
    seen->has_value = true;
    if (!strong_read_value(value, &seen->value))
        sim_fail(w, "a client is shown a value that nobody wrote");
}

/* value NULL: it was not sent. */
static struct search_seen present(struct world *w, struct version v, const struct slice *value,
                                  uint64_t expires_ms)
{
    struct search_seen seen = {.has_existence = true,
                               .exists = true,
                               .has_moment = true,
                               .version = v,
                               .expires_ms = expires_ms};

    if (value)
        strong_see_value(w, &seen, *value);
    return seen;
}

void strong_note_unchanged(struct world *w, const struct task *t, uint32_t key,
                           struct search_seen seen)
{
    struct strong_past *k = strong_past_of(w, key);
    const struct search_write *write = seen.exists ? strong_find_write(w, key, seen.version) : NULL;
    struct search_op op = t->what;

    if (strong_is_void(w, t, key))
        return;
    if (seen.exists && (!write || write->deletes || write->expires_ms != seen.expires_ms ||
                        (seen.has_value && !has_value(write, seen.value))))
        sim_fail(w, "task %" PRIu64 " is shown what was not written to key %u", op.name, key);
    if (write)
        txn_check_listed(w, write);
    if (seen.has_value)
        k->latest = seen;
    if (t->level == LEVEL_ONE && op.kind == UPDATE_GET)
        return;
    if (seen.exists)
        check_raise_floor(w, key, turned(seen.version));
    op.outcome = SEARCH_UNCHANGED;
    op.seen = seen;
    op.seen.has_existence = !seen.missed;
    add_op(w, key, op);
}

/* A write is done. told: the value that the key has now; NULL: the answer does not say. */
static void note_wrote(struct world *w, const struct task *t, struct search_op op,
                       uint64_t expires_ms, const struct search_value *told)
{
    struct strong_past *k = strong_past_of(w, t->key);
    const struct search_write *write = strong_find_write(w, t->key, op.version);

    /* The tombstone of an expired value has no moment, so a repeat is told a later one. */
    if (write && write->expires_ms && expires_ms && t->is_in_doubt)
        expires_ms = write->expires_ms;
    if (!write || write->expires_ms != expires_ms || (told && !has_value(write, *told))) {
        sim_fail(w, "task %" PRIu64 " is told of a write that no disk has", op.name);
        return;
    }
    w->stats.covers[COVER_STRONG_WROTE]++;
    if (!write->deletes)
        k->latest = (struct search_seen){.version = op.version, .value = write->value};
    check_raise_floor(w, t->key, turned(op.version));
    op.outcome = SEARCH_WROTE;
    add_op(w, t->key, op);
}

static void note_write(struct world *w, const struct task *t, const struct wire_write_result *res)
{
    const struct search_write *write = strong_find_write(w, t->key, res->version);
    struct search_op op = t->what;

    if (op.condition == IF_NOT_AFTER && res->existed == EXISTED_YES && write && !write->deletes) {
        strong_note_unchanged(w, t, t->key, present(w, res->version, NULL, write->expires_ms));
        return;
    }
    op.version = res->version;
    if (t->op == OP_DELETE && res->existed == EXISTED_NOT_KNOWN)
        sim_fail(w, "task %" PRIu64 " is not told whether its key existed", op.name);
    if (t->op == OP_PUT || res->existed == EXISTED_YES) {
        note_wrote(w, t, op, res->expires_ms, NULL);
        return;
    }
    strong_note_unchanged(w, t, t->key, (struct search_seen){0});
}

static void note_update(struct world *w, const struct task *t, const struct wire_update_result *res)
{
    struct search_op op = t->what;
    struct search_seen sum = {0}, absent = {0};

    if (!res->done || (op.kind == UPDATE_DELETE && !res->existed)) {
        w->stats.covers[COVER_STRONG_CONFLICT] += !res->done;
        if (res->done != (op.kind == UPDATE_DELETE && !res->existed && op.condition <= IF_ABSENT))
            sim_fail(w, "task %" PRIu64 " is told the wrong one of done and not done", op.name);
        strong_note_unchanged(w, t, t->key,
                              res->existed ? present(w, res->version, &res->value, res->expires_ms)
                                           : absent);
        return;
    }
    op.version = res->version;
    op.seen.exists = res->existed;
    /* The record does not say what it replaced, so a repeat cannot. */
    op.seen.has_existence =
        t->gives_old || (!t->is_in_doubt && (op.kind != UPDATE_PUT || op.condition != IF_ANY));
    if (t->gives_old && res->existed)
        strong_see_value(w, &op.seen, res->value);
    if (op.kind == UPDATE_ADD)
        strong_see_value(w, &sum, res->value);
    note_wrote(w, t, op, res->expires_ms, sum.has_value ? &sum.value : NULL);
}

static bool select_covers(const struct world *w, const struct task *t, struct slice cursor,
                          uint32_t key)
{
    struct key k = strong_key(w, key);
    uint8_t bytes[ORDER_KEY_BYTES];
    struct slice order = order_key(k.bucket, k.partition, check_token(w, key), bytes);
    struct cursor c;

    if (!t->scan.range.reverse && slice_compare(k.partition, strong_key(w, t->key).partition) < 0)
        return false;
    if (cursor.len == 0)
        return true;
    return cursor_read(cursor, &c) && c.kind == CURSOR_BOUND &&
           (slice_compare(order, c.key.partition) < 0) != t->scan.range.reverse;
}

/* True if the page says that the key is absent, given that it has no record of it. */
static bool covers(const struct world *w, const struct task *t, const struct wire_scan_result *page,
                   uint32_t key)
{
    const struct range *range = &t->scan.range;
    struct key k = strong_key(w, key);
    int order;

    if (k.bucket != strong_key(w, t->key).bucket)
        return false;
    if (t->selects)
        return select_covers(w, t, page->cursor, key);
    if (check_partition(w, key) != check_partition(w, t->key) ||
        (range->key.len && slice_compare(range->key, k.partition) != 0))
        return false;
    if (page->cursor.len == 0 || page->n_records == 0 || range->key.len == 0)
        return page->cursor.len == 0;
    order = slice_compare(k.sort, page->records[page->n_records - 1].key.sort);
    return range->reverse ? order > 0 : order < 0;
}

static void note_page(struct world *w, const struct task *t, const struct wire_scan_result *page)
{
    bool is_shown[SIM_KEYS_MAX] = {false};

    w->stats.covers[COVER_STRONG_SCANNED]++;
    for (size_t i = 0; i < page->n_records; i++) {
        const struct wire_record *r = &page->records[i];
        int key = strong_key_index(w, &r->key);

        if (key < 0 || is_shown[key]) {
            sim_fail(w, "task %" PRIu64 " scans a key that is not there", t->what.name);
            return;
        }
        is_shown[key] = true;
        strong_note_unchanged(w, t, (uint32_t)key,
                              present(w, r->state.version,
                                      t->scan.gives == GIVES_VALUES ? &r->state.value : NULL,
                                      r->state.expires_ms));
    }
    for (uint32_t key = strong_first_key(w); key < w->n_keys; key++)
        if (!is_shown[key] && covers(w, t, page, key))
            strong_note_unchanged(w, t, key, (struct search_seen){0});
}

void strong_note_result(struct world *w, const struct task *t, const struct wire_response *res)
{
    const struct wire_get_result *get = &res->u.get;
    struct search_op op = t->what;

    if (t->txn) {
        txn_note_result(w, t, res);
    } else if (op.kind != UPDATE_GET && strong_is_void(w, t, t->key)) {
        strong_note_unknown(w, t);
    } else if (res->error.code) {
        w->stats.covers[COVER_STRONG_NO_SUM]++;
        op.outcome = res->error.code == ERR_OVERFLOW ? SEARCH_OVERFLOW : SEARCH_NOT_NUMBER;
        add_op(w, t->key, op);
    } else if (t->op == OP_GET && get->found) {
        strong_note_unchanged(w, t, t->key, present(w, get->version, &get->value, get->expires_ms));
    } else if (t->op == OP_GET) {
        strong_note_unchanged(w, t, t->key, (struct search_seen){0});
    } else if (t->op == OP_SCAN) {
        note_page(w, t, &res->u.scan);
    } else if (t->op == OP_UPDATE) {
        note_update(w, t, &res->u.update);
    } else {
        note_write(w, t, &res->u.write);
    }
}

void strong_check_reply(struct world *w, const struct node *n, uint64_t id,
                        const struct wire_response *res)
{
    const struct call *c = &w->history.calls[id];
    struct version v = {0};

    if (res->error.code)
        return;
    if (c->op == OP_GET && c->level != LEVEL_ONE && res->u.get.found)
        v = res->u.get.version;
    else if (c->op == OP_UPDATE && res->u.update.existed)
        v = res->u.update.version;
    else if (c->op == OP_PUT)
        v = res->u.write.version;
    note_shown(w, c->key, c->op == OP_UPDATE ? res->u.update.version : v);
    if (parts_is_void(w, c->key, c->era, c->node) || expiry_is_dropped(w, c->key))
        return;
    if (!version_is_none(v) && check_holders(w, c, turned(v)) < strong_least_majority(w))
        sim_fail(w, "%s answers call %" PRIu64 " with a version that is durable on %u slots only",
                 n->name, id, check_holders(w, c, turned(v)));
}

/* ---- the end ----------------------------------------------------------------------------- */

/* Without verdicts, or without a second slot, a node goes by its own clock. */
uint64_t strong_slack_us(const struct world *w)
{
    if (w->stats.covers[COVER_MISLED])
        return SEARCH_ANY_TIME;
    if (w->enabled[FAULT_BAD_CLOCK])
        return w->options.expiry && strong_least_majority(w) > 1 ? MS * 3 * LIMIT_CLOCK_AHEAD_MS
                                                                 : SEARCH_ANY_TIME;
    return w->one_clock ? 5 * MS : 250 * MS;
}

static void check_history(struct world *w, uint32_t key)
{
    struct search_history *h = &strong_past_of(w, key)->history;
    enum search_verdict verdict;
    uint64_t name;

    if (w->txn) {
        txn_collect(w, key);
        return;
    }
    h->slack_us = strong_slack_us(w);
    verdict = search_order(h, STEPS_PER_OP * (h->n_ops + 1), &name);
    if (verdict != SEARCH_FOUND)
        sim_fail(w, "key %u is not linearizable: no order takes task %" PRIu64 " in%s", key, name,
                 verdict == SEARCH_OUT_OF_STEPS ? ", within the search's steps" : "");
}

void strong_check_histories(struct world *w)
{
    for (uint32_t key = w->n_keys - w->n_strong_keys; key < w->n_keys && !w->failed; key++)
        check_history(w, key);
    if (w->txn && !w->failed)
        txn_check_history(w);
}

/* A write without an answer may belong to the old history, or to the new one. */
void strong_forget(struct world *w, uint32_t key)
{
    struct search_history *h;
    size_t n = 0;

    if (!strong_has(w, key))
        return;
    h = &strong_past_of(w, key)->history;
    for (const struct task *t = w->strong->tasks; t && t < w->strong->tasks + w->strong->n_tasks;
         t++)
        if (t->key == key && !t->txn && !t->has_ended && t->what.kind != UPDATE_GET)
            strong_note_unknown(w, t);
    check_history(w, key);
    for (size_t i = 0; i < h->n_ops; i++)
        if (h->ops[i].outcome == SEARCH_UNKNOWN && w->strong->tasks[h->ops[i].name].has_ended)
            h->ops[n++] = h->ops[i];
    h->n_ops = n;
    h->n_writes = 0;
}
