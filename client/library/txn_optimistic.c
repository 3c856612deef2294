/* txn_optimistic: implements quoit_transact, an optimistic transaction: it reruns the application's
 * body until it commits with its reads unchanged.
 *
 * A run reads with plain gets and locks no key. Its commit is one transaction: a check for each key
 * that it read, followed by its updates. A failed check invalidates the run. Where possible, a
 * key's first update carries the check as its condition, so that the key takes only one item.
 *
 * Any other outcome that stale reads could have caused is trusted only after the checks alone have
 * passed: an abort, a failed call in the body, or a refused update. For a refused update it is not
 * enough that the checks came first, since a node examines all keys at once and may report any one
 * that fails.
 *
 * After FREE_RUNS void runs, each run reserves the keys of the one before it. The checks stay.
 */
#include <stdio.h>
#include <stdlib.h>

#include "client/library/spread.h"
#include "client/library/txn.h"
#include "client/library/update_convert.h"
#include "proto/base/array.h"
#include "proto/base/backoff.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"
#include "proto/query/patch.h"
#include "proto/results/sized.h"

/* The pause after a void run is random, up to a bound that doubles from the first to the last. */
#define PAUSE_FIRST_MS 4u
#define PAUSE_MAX_MS 128u
/* Runs without a reservation. One conflict is no sign of starvation, and a reservation makes other
 * writers wait for this program. */
#define FREE_RUNS 2u
/* The lease is what a program that dies costs the others, so the first is short. If that run fails
 * too, the body may be slow, and has no time for many more. */
#define LEASE_FIRST_MS 50u
#define LEASE_MAX_MS 1000u
/* A commit gets at least this time, or the whole timeout if that is less: one that is sent just
 * before the timeout would end with an unknown outcome. */
#define COMMIT_MIN_MS 1000u
#define TEXT_TOO_BUSY "others kept changing the keys that were read; nothing was written"

struct read {
    struct slice value;
    struct quoit_expiry expiry;
};

/* A result with its own texts, so that it outlives later requests. */
struct ending {
    struct quoit_result result;
    struct quoit_txn told;
    char text[SESSION_TEXT_BYTES], node[LIMIT_ADDRESS_BYTES + 1];
};

/* The items that a run commits. Updates have the same indexes as in quoit_tx.items. */
struct commit {
    struct wire_txn_item *items; /* both lie in the run's arena */
    size_t *origins;             /* of each item's condition, in quoit_tx.items */
    size_t first, n;
};

struct reservation {
    uint64_t id; /* 0: the present run has none */
    uint32_t lease_ms;
    struct arena arena; /* holds the keys */
    struct wire_txn_item *keys;
    size_t n_keys;
};

struct quoit_tx {
    struct quoit *q;
    struct quoit_options options; /* timeout_ms is set */
    uint64_t deadline_ms;
    uint64_t ask_ms; /* when a pause asks next whether to stop */
    bool is_refused; /* a reservation has failed, so no more are asked for */
    /* Of the present run: */
    struct reservation reservation;
    struct arena arena;
    struct wire_txn_item *items; /* n_reads checks, then n_updates updates */
    struct read *reads;
    size_t n_reads, n_updates, items_cap, reads_cap;
    struct commit commit;
    struct ending end; /* while the body runs: the first failure of its calls, or code 0 */
};

static struct quoit_result plain_result(int code, const char *text)
{
    return (struct quoit_result){
        .code = code, .text = text, .node = "", .name = "", .software = ""};
}

static int end_with(struct quoit_tx *tx, const struct quoit_result *result)
{
    struct ending *e = &tx->end;

    e->result = plain_result(result->code,
                             c_string_copy(e->text, sizeof(e->text), slice_str(result->text)));
    e->result.node = c_string_copy(e->node, sizeof(e->node), slice_str(result->node));
    e->result.limit = result->limit;
    e->result.actual = result->actual;
    e->result.attempts = result->attempts;
    e->told = (struct quoit_txn){.item = QUOIT_NO_ITEM, .text = ""};
    return result->code;
}

static int end_with_code(struct quoit_tx *tx, int code, const char *text)
{
    struct quoit_result result = plain_result(code, text ? text : err_text(code));

    return end_with(tx, &result);
}

/* `code` is a refusal of txn.h. */
static int end_refused(struct quoit_tx *tx, int code)
{
    struct quoit_result result;

    txn_wait(tx->q, code, &result);
    return end_with(tx, &result);
}

static uint32_t left_ms(const struct quoit_tx *tx)
{
    return (uint32_t)minus_u64(tx->deadline_ms, client_uv_clock());
}

/* ---- the calls of a body ------------------------------------------------------------------- */

static bool keep(struct arena *arena, struct slice *bytes)
{
    if (bytes->len > 0)
        bytes->data = (const uint8_t *)c_string_keep(arena, *bytes);
    return bytes->len == 0 || bytes->data;
}

static bool is_same_key(const struct key *a, const struct key *b)
{
    return a->bucket == b->bucket && slice_equal(a->partition, b->partition) &&
           slice_equal(a->sort, b->sort);
}

static int read_item(struct quoit_tx *tx, struct quoit_item item, const struct quoit_options *o,
                     struct wire_txn_item *ret)
{
    int r = tx->end.result.code;

    if (r < 0)
        return r;
    if (o && o->flags & SPREAD_FLAG)
        return end_with_code(tx, -ERR_BAD_REQUEST, SPREAD_ONLY_SINGLE);
    if (o) {
        item.bucket = o->bucket;
        item.sort_key = o->sort_key;
        item.sort_key_len = o->sort_key_len;
    }
    r = txn_read_item(tx->q, &item, tx->options.bucket, &tx->arena, ret);
    return r < 0 ? end_refused(tx, r) : 0;
}

static bool grow(struct quoit_tx *tx)
{
    struct wire_txn_item *items =
        array_grow(tx->items, &tx->items_cap, tx->n_reads + tx->n_updates + 1, sizeof(*items));
    struct read *reads = array_grow(tx->reads, &tx->reads_cap, tx->n_reads + 1, sizeof(*reads));

    tx->items = items ? items : tx->items;
    tx->reads = reads ? reads : tx->reads;
    return items && reads;
}

/* Makes sure that there is room for one more read or update, and gives it bytes of its own. */
static int admit(struct quoit_tx *tx, size_t n_before, struct wire_txn_item *item)
{
    int r = txn_check_count(tx->q, n_before + 1);

    if (r < 0)
        return end_refused(tx, r);
    if (!grow(tx) || !keep(&tx->arena, &item->key.partition) ||
        !keep(&tx->arena, &item->key.sort) || !keep(&tx->arena, &item->value) ||
        !keep(&tx->arena, &item->update.if_value))
        return end_with_code(tx, -ERR_NO_MEMORY, NULL);
    return 0;
}

int quoit_tx_update(struct quoit_tx *tx, const void *key, size_t key_len,
                    const struct quoit_update *update, const struct quoit_options *options)
{
    struct wire_txn_item item = {0};
    int r = read_item(tx, (struct quoit_item){.key = key, .key_len = key_len, .update = update},
                      options, &item);

    if (r == 0 && item.update.kind == UPDATE_GET)
        r = end_with_code(tx, -ERR_BAD_REQUEST, "quoit_tx_update takes no GET: use quoit_tx_get");
    if (r == 0)
        r = admit(tx, tx->n_updates, &item);
    if (r == 0)
        tx->items[tx->n_reads + tx->n_updates++] = item;
    return r;
}

/* Gets a key that the run has not read yet, and appends its check to the others. */
static int fetch(struct quoit_tx *tx, struct key key)
{
    struct wire_txn_item check = {.key = key, .update.kind = UPDATE_CHECK};
    struct quoit_options o = tx->options;
    struct quoit_result got;
    struct read read;
    int r = admit(tx, tx->n_reads, &check);

    if (r < 0)
        return r;
    o.bucket = key.bucket;
    o.sort_key = check.key.sort.data;
    o.sort_key_len = key.sort.len;
    o.timeout_ms = left_ms(tx);
    if (o.timeout_ms == 0)
        return end_with_code(tx, -ERR_DEADLINE, NULL);
    if (quoit_get(tx->q, check.key.partition.data, key.partition.len, &o, &got) < 0)
        return end_with(tx, &got);
    read = (struct read){.value = slice_of(got.value, got.value_len), .expiry = tx->q->kept_expiry};
    if (!keep(&tx->arena, &read.value))
        return end_with_code(tx, -ERR_NO_MEMORY, NULL);
    check.update.condition = got.code == 0 ? IF_VERSION : IF_ABSENT;
    if (got.code == 0)
        check.update.if_version = (struct version){got.version.hlc, got.version.actor};
    memmove(&tx->items[tx->n_reads + 1], &tx->items[tx->n_reads], tx->n_updates * sizeof(check));
    tx->items[tx->n_reads] = check;
    tx->reads[tx->n_reads++] = read;
    return 0;
}

/* The key as the cluster had it when this run first asked. */
static int show_read(struct quoit_tx *tx, const struct key *key, struct quoit_result *out)
{
    const struct wire_update *check;
    size_t i = 0;

    while (i < tx->n_reads && !is_same_key(&tx->items[i].key, key))
        i++;
    if (i == tx->n_reads && fetch(tx, *key) < 0)
        return tx->end.result.code;
    check = &tx->items[i].update;
    out->code = check->condition == IF_ABSENT ? QUOIT_NOT_FOUND : 0;
    out->value = tx->reads[i].value.data;
    out->value_len = tx->reads[i].value.len;
    out->version = (struct quoit_version){check->if_version.hlc, check->if_version.actor};
    tx->q->kept_expiry = tx->reads[i].expiry;
    return 0;
}

/* *value is a packed patch, and becomes the document that it makes of `before`. */
static int apply_patch(struct quoit_tx *tx, const struct quoit_result *before, struct slice *value)
{
    struct slice document =
        before->code == 0 ? slice_of(before->value, before->value_len) : slice_str("{}");
    struct blob *patched = NULL;
    int r = patch_apply(*value, document, &patched);

    if (r == 0) {
        *value = blob_slice(patched);
        r = keep(&tx->arena, value) ? 0 : -ERR_NO_MEMORY;
    }
    blob_unref(patched);
    return r < 0 ? end_with_code(tx, r, patch_error_text(-r)) : 0;
}

/* Changes *out as the update will change its key. */
static int show_update(struct quoit_tx *tx, const struct wire_txn_item *item,
                       struct quoit_result *out)
{
    struct slice value = item->value;
    int64_t sum = 0;

    if (item->update.kind == UPDATE_PATCH &&
        (out->code == 0 || patch_has_flag(value, PATCH_UPSERT))) {
        if (apply_patch(tx, out, &value) < 0)
            return tx->end.result.code;
    } else if (item->update.kind > UPDATE_ADD) {
        return 0;
    }
    if (item->update.kind == UPDATE_ADD) {
        char *digits = arena_alloc(&tx->arena, UPDATE_NUMBER_BYTES + 1);

        if (!digits)
            return end_with_code(tx, -ERR_NO_MEMORY, NULL);
        if (out->code == 0 && !update_read_sum(slice_of(out->value, out->value_len), &sum))
            return end_with_code(tx, -ERR_NOT_NUMBER, NULL);
        if (__builtin_add_overflow(sum, item->update.amount, &sum))
            return end_with_code(tx, -ERR_OVERFLOW, NULL);
        snprintf(digits, UPDATE_NUMBER_BYTES + 1, "%lld", (long long)sum);
        value = slice_str(digits);
    }
    *out = plain_result(item->update.kind == UPDATE_DELETE ? QUOIT_NOT_FOUND : 0, "");
    out->value = value.data;
    out->value_len = value.len;
    handle_forget(tx->q);
    return 0;
}

int quoit_tx_get(struct quoit_tx *tx, const void *key, size_t key_len,
                 const struct quoit_options *options, struct quoit_result *ret)
{
    struct quoit_result out = plain_result(0, "");
    struct wire_txn_item get = {0};
    int r = read_item(tx, (struct quoit_item){.key = key, .key_len = key_len}, options, &get);

    handle_forget(tx->q);
    if (r == 0)
        r = show_read(tx, &get.key, &out);
    for (size_t i = tx->n_reads; r == 0 && i < tx->n_reads + tx->n_updates; i++)
        if (is_same_key(&tx->items[i].key, &get.key))
            r = show_update(tx, &tx->items[i], &out);
    if (r < 0)
        out = tx->end.result;
    if (ret)
        *ret = out;
    return out.code;
}

/* ---- runs ---------------------------------------------------------------------------------- */

/* The index of the update that can carry the check of this read, or 0. It has no other cause for a
 * conflict, as an EXPIRE or PATCH would have. */
static size_t carrier_of(const struct quoit_tx *tx, size_t read)
{
    for (size_t i = tx->n_reads; i < tx->n_reads + tx->n_updates; i++) {
        const struct wire_update *u = &tx->items[i].update;

        if (is_same_key(&tx->items[i].key, &tx->items[read].key))
            return u->kind <= UPDATE_ADD && u->condition == IF_ANY ? i : 0;
    }
    return 0;
}

/* Fills tx->commit. Too many items end the run. */
static void plan_commit(struct quoit_tx *tx)
{
    struct commit *c = &tx->commit;
    size_t end = tx->n_reads + tx->n_updates;
    int r;

    c->items = arena_alloc(&tx->arena, end * sizeof(*c->items));
    c->origins = arena_alloc(&tx->arena, end * sizeof(*c->origins));
    if (!c->items || !c->origins) {
        end_with_code(tx, -ERR_NO_MEMORY, NULL);
        return;
    }
    c->first = tx->n_reads;
    for (size_t i = c->first; i < end; i++) {
        c->items[i] = tx->items[i];
        c->origins[i] = i;
    }
    for (size_t read = tx->n_reads; read-- > 0;) {
        size_t at = carrier_of(tx, read);

        if (at == 0) {
            at = --c->first;
            c->items[at] = tx->items[read];
        }
        c->items[at].update.condition = tx->items[read].update.condition;
        c->items[at].update.if_version = tx->items[read].update.if_version;
        c->origins[at] = read;
    }
    c->n = end - c->first;
    r = txn_check_count(tx->q, c->n);
    if (r < 0)
        end_refused(tx, r);
}

static void send_items(struct quoit_tx *tx, const struct wire_txn_item *items, size_t n,
                       struct quoit_txn *ret_told, struct quoit_result *ret)
{
    struct wire_txn_request txn = {.items = items, .n_items = n};
    struct quoit_options o = tx->options;

    txn.reservation = wire_txn_writes(&txn) ? tx->reservation.id : 0;
    o.timeout_ms = (uint32_t)max_u64(left_ms(tx), min_u32(o.timeout_ms, COMMIT_MIN_MS));
    *ret_told = (struct quoit_txn){.size = sizeof(*ret_told), .item = QUOIT_NO_ITEM};
    txn_wait(tx->q, txn_submit(tx->q, txn, ret_told, &o, handle_on_waited, NULL), ret);
}

/* ret_told->item is an index of tx->items: the read's, if the check that an update carries
 * fails. */
static void send_commit(struct quoit_tx *tx, struct quoit_txn *ret_told, struct quoit_result *ret)
{
    const struct commit *c = &tx->commit;

    send_items(tx, &c->items[c->first], c->n, ret_told, ret);
    if (ret_told->item >= c->n)
        return;
    ret_told->item += c->first;
    if (ret->code == QUOIT_CONFLICT || ret_told->item < tx->n_reads)
        ret_told->item = c->origins[ret_told->item];
}

/* Makes the answer to send_items the end of the run. Only updates have numbers for the program. */
static void end_with_answer(struct quoit_tx *tx, const struct quoit_txn *told,
                            const struct quoit_result *result)
{
    struct ending *e = &tx->end;

    end_with(tx, result);
    memcpy(e->told.ticket, told->ticket, sizeof(told->ticket));
    if (result->code == QUOIT_DONE_BEFORE)
        e->result.code = 0;
    if (told->item == QUOIT_NO_ITEM)
        return;
    e->text[0] = '\0';
    if (told->item >= tx->n_reads)
        e->told.item = told->item - tx->n_reads;
    if (result->code >= 0)
        return;
    if (told->item >= tx->n_reads)
        c_string_append(e->text, sizeof(e->text), "update %zu: ", e->told.item + 1);
    else
        c_string_append(e->text, sizeof(e->text), "read %zu: ", told->item + 1);
    c_string_append(e->text, sizeof(e->text), "%s", txn_text_after_item(result->text));
}

/* False: a key has changed. A failure of the check itself becomes the end of the run. */
static bool reads_hold(struct quoit_tx *tx)
{
    struct quoit_result result;
    struct quoit_txn told;

    send_items(tx, tx->items, tx->n_reads, &told, &result);
    if (result.code < 0)
        end_with_answer(tx, &told, &result);
    return result.code != QUOIT_CONFLICT;
}

/* False: the run is void. Otherwise tx->end is its outcome. */
static bool run_once(struct quoit_tx *tx, quoit_tx_body body, void *ctx)
{
    struct quoit_result result;
    struct quoit_txn told;
    int r;

    arena_reset(&tx->arena, SIZE_MAX);
    tx->n_reads = tx->n_updates = 0;
    end_with_code(tx, 0, "");
    r = body(tx, ctx);
    if (tx->end.result.code == -ERR_CLOSED || tx->end.result.code == -ERR_DEADLINE)
        return true;
    if (tx->end.result.code == 0 && r != 0)
        end_with_code(tx, r, r < 0 ? "the body of the transaction has failed" : "");
    if (tx->end.result.code == 0 && tx->n_updates > 0)
        plan_commit(tx);
    if (tx->end.result.code != 0 || tx->n_updates == 0)
        return tx->n_reads < 2 || reads_hold(tx); /* a lone read has an instant of its own */
    send_commit(tx, &told, &result);
    if (result.code == QUOIT_CONFLICT && told.item < tx->n_reads)
        return false;
    end_with_answer(tx, &told, &result);
    return tx->end.told.item == QUOIT_NO_ITEM || tx->n_reads == 0 || reads_hold(tx);
}

/* ---- between runs -------------------------------------------------------------------------- */

/* lease_ms 0 releases the keys. */
static bool send_reservation(struct quoit_tx *tx, uint32_t lease_ms, uint32_t timeout_ms)
{
    const struct reservation *r = &tx->reservation;
    struct wire_txn_request txn = {
        .items = r->keys, .n_items = r->n_keys, .reservation = r->id, .reserve_ms = lease_ms};
    struct quoit_options o = tx->options;

    o.timeout_ms = timeout_ms;
    return txn_wait(tx->q, txn_submit(tx->q, txn, NULL, &o, handle_on_waited, NULL), NULL) == 0;
}

/* Lists each key of the last run once. False: no memory. */
static bool list_keys(struct quoit_tx *tx)
{
    struct reservation *r = &tx->reservation;

    arena_reset(&r->arena, SIZE_MAX);
    r->n_keys = 0;
    r->keys = arena_alloc(&r->arena, (tx->n_reads + tx->n_updates) * sizeof(*r->keys));
    if (!r->keys)
        return false;
    for (size_t i = 0; i < tx->n_reads + tx->n_updates && r->n_keys < LIMIT_TXN_ITEMS; i++) {
        struct key key = tx->items[i].key;
        size_t at = 0;

        while (at < r->n_keys && !is_same_key(&r->keys[at].key, &key))
            at++;
        if (at < r->n_keys)
            continue;
        if (!keep(&r->arena, &key.partition) || !keep(&r->arena, &key.sort))
            return false;
        r->keys[r->n_keys++] = (struct wire_txn_item){
            .key = key, .update = {.kind = UPDATE_CHECK, .condition = IF_ABSENT}};
    }
    return true;
}

/* Waits for the keys of the last run. n: of the reservations before this one. */
static bool reserve(struct quoit_tx *tx, uint32_t n)
{
    struct reservation *r = &tx->reservation;
    uint32_t timeout_ms = left_ms(tx);

    if (tx->is_refused || timeout_ms == 0 || !list_keys(tx))
        return false;
    r->id = session_next_id(&tx->q->session);
    r->lease_ms = n == 0 ? LEASE_FIRST_MS : LEASE_MAX_MS;
    tx->is_refused = !send_reservation(tx, r->lease_ms, timeout_ms);
    if (tx->is_refused)
        r->id = 0;
    return !tx->is_refused;
}

/* A commit has released only the keys that it wrote. After a failure, the lease does the rest. */
static void release(struct quoit_tx *tx)
{
    if (tx->reservation.id && !tx->q->stop.has_said)
        (void)send_reservation(tx, 0, tx->reservation.lease_ms);
    tx->reservation.id = 0;
}

/* Serves the handle's other requests meanwhile. False: the program has stopped the call. */
static bool pause_for(struct quoit_tx *tx, uint32_t ms)
{
    struct quoit *q = tx->q;
    uint64_t until_ms = client_uv_clock() + ms, now_ms;

    q->stop.ask_ms = tx->ask_ms; /* the requests between the pauses are too quick to ask */
    while (!q->stop.has_said && !handle_is_to_stop(q) && (now_ms = client_uv_clock()) < until_ms)
        handle_turn(q, handle_wait_ms(q, until_ms - now_ms));
    tx->ask_ms = q->stop.ask_ms;
    return !q->stop.has_said;
}

static void run(struct quoit_tx *tx, quoit_tx_body body, void *ctx)
{
    for (uint32_t n = 0; !run_once(tx, body, ctx); n++) {
        uint32_t pause_ms =
            pool_random(&tx->q->session.pool, backoff_ms(PAUSE_FIRST_MS, PAUSE_MAX_MS, n));

        release(tx);
        if (n + 1 >= FREE_RUNS && !tx->q->stop.has_said && reserve(tx, n + 1 - FREE_RUNS))
            pause_ms = 0;
        if (!pause_for(tx, min_u32(pause_ms, left_ms(tx)))) {
            end_with_code(tx, -ERR_CLOSED, SESSION_STOPPED);
            return;
        }
        if (left_ms(tx) == 0) {
            end_with_code(tx, -ERR_DEADLINE, TEXT_TOO_BUSY);
            return;
        }
    }
}

int quoit_transact(struct quoit *q, quoit_tx_body body, void *ctx, struct quoit_txn *told,
                   const struct quoit_options *options, struct quoit_result *ret)
{
    struct quoit_result result;
    struct quoit_tx *tx;
    int r = txn_begin(q, told, options);

    if (r < 0 || q->in_turn)
        return txn_wait(q, r, ret);
    q->wrong = WIRE_MALFORMED "quoit_transact needs a body";
    tx = body ? calloc(1, sizeof(*tx)) : NULL;
    if (!tx)
        return handle_refuse(q, body ? -ERR_NO_MEMORY : -ERR_BAD_REQUEST, ret);
    tx->q = q;
    if (options)
        tx->options = *options;
    tx->options.level = QUOIT_QUORUM;
    if (tx->options.timeout_ms == 0)
        tx->options.timeout_ms = q->config.timeout_ms;
    tx->deadline_ms = client_uv_clock() + tx->options.timeout_ms;
    handle_begin_wait(q);
    tx->ask_ms = q->stop.ask_ms;
    run(tx, body, ctx);
    release(tx);
    handle_forget(q);
    result = tx->end.result;
    result.text = c_string_copy(q->kept_text, sizeof(q->kept_text), slice_str(result.text));
    result.node = c_string_copy(q->kept_node, sizeof(q->kept_node), slice_str(result.node));
    if (told)
        sized_write(told, &tx->end.told, sizeof(tx->end.told));
    if (ret)
        *ret = result;
    arena_deinit(&tx->arena);
    arena_deinit(&tx->reservation.arena);
    free(tx->items);
    free(tx->reads);
    free(tx);
    return result.code;
}
