/* call: see call.h. The marker and its results are the last items, so the others keep their
 * numbers. */
#include "client/command/gateway/call.h"

#include "client/command/gateway/bucket_ids.h"
#include "client/command/gateway/idempotency.h"
#include "client/command/gateway/server.h"
#include "client/library/refusal_reason.h"
#include "client/library/txn_stored_results.h"
#include "proto/bucket_definition.h"
#include "proto/os/clocks.h"

#define FIRST_ITEM "item 1: " /* as the library names it in an error */

static void advance(struct call *c);

static size_t n_items(const struct call *c)
{
    return c->n_ops + (c->marker != NULL) + c->stores_results;
}

static struct operation *item_at(const struct call *c, size_t i)
{
    return i < c->n_ops ? &c->ops[i] : &c->marker[i - c->n_ops];
}

static int read_marker(struct call *c, const struct operation *m, quoit_callback callback)
{
    struct quoit_options o = {.level = QUOIT_QUORUM,
                              .timeout_ms = c->options.timeout_ms,
                              .bucket = c->marker->bucket_id,
                              .sort_key = m->sort_key.data,
                              .sort_key_len = m->sort_key.len};

    quoit_trace(c->x->q, c->x->trace);
    return quoit_get_async(c->x->q, m->key.data, m->key.len, &o, callback, c);
}

/* ---- replays ------------------------------------------------------------------------------- */

/* After a 200 the client would not ask again, so a failure is an unknown outcome. */
static void on_stored_results(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    struct call *c = ctx;
    struct quoit_item_result *results = exchange_alloc(c->x, c->n_ops * sizeof(*results));

    (void)q;
    if (r->code < 0 || !results)
        c->problem = problem_of(-QUOIT_ERR_UNKNOWN_OUTCOME,
                                "the write has taken effect, but its result cannot be read now: "
                                "retry with the same Idempotency-Key");
    else if (r->code == 0 &&
             idempotency_results(slice_of(r->value, r->value_len), c->n_ops, results))
        c->results = results;
    c->on_done(c);
}

static void replay(struct call *c)
{
    int code;

    c->problem.status = 0;
    c->item = QUOIT_NO_ITEM;
    c->current.hlc = 0;
    c->is_replayed = true;
    if (!c->marker || !c->stores_results)
        c->on_done(c);
    else if ((code = read_marker(c, &c->marker[1], on_stored_results)) < 0)
        on_stored_results(c->x->q, &(struct quoit_result){.code = code}, c);
}

/* ---- refusals ------------------------------------------------------------------------------ */

static void replace_problem(struct call *c, struct problem p)
{
    c->problem = p;
    c->item = QUOIT_NO_ITEM;
    c->current.hlc = 0;
}

static bool is_marker_item(const struct call *c)
{
    return c->item >= c->n_ops && c->item != QUOIT_NO_ITEM;
}

/* No retry helps against a wrong setup, so it is reported as such. */
static struct problem marker_problem(const struct call *c, int code, const char *text)
{
    struct problem p = problem_of(code, text);

    if (code == -QUOIT_ERR_UNKNOWN_BUCKET || code == -QUOIT_ERR_NOT_STRONG) {
        monitoring_unusable_bucket(c->x);
        return problem_of(-QUOIT_ERR_UNSUPPORTED,
                          "the --idempotency-bucket is missing or not strong");
    }
    if (code == -QUOIT_ERR_DENIED)
        p.detail = text_format("Idempotency-Key needs read and write on the prefix \"%s:\" in "
                               "bucket %s",
                               c->x->user, c->marker->bucket);
    else if (code != -QUOIT_ERR_LOGIN)
        p = problem_of_unread_marker(p.detail.s);
    return p;
}

static void on_marker(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    struct call *c = ctx;
    struct slice ours = slice_of(c->marker->update.value, c->marker->update.value_len);

    (void)q;
    if (r->code == 0 && slice_equal(slice_of(r->value, r->value_len), ours)) {
        replay(c);
        return;
    }
    if (r->code == 0)
        replace_problem(c, (struct problem){.status = 422,
                                            .code = "KEY_REUSED",
                                            .detail = {"this Idempotency-Key was used for a "
                                                       "different request, or was cancelled"}});
    else if (r->code != QUOIT_NOT_FOUND)
        replace_problem(c, marker_problem(c, r->code, r->text));
    else if (c->item == c->n_ops && c->problem.status == 412)
        replace_problem(c, problem_of_unread_marker("its marker has just expired"));
    else if (is_marker_item(c))
        text_append(&c->problem.detail, " (this item is the marker of the Idempotency-Key)");
    c->on_done(c);
}

/* This attempt has written nothing. But it may have been refused because an earlier one has, for
 * example by If-Match or by a quota. */
static void refuse(struct call *c, int code, const char *text)
{
    const struct operation *m = c->marker;
    size_t i = c->item == QUOIT_NO_ITEM && c->n_ops == 1 ? 0 : c->item;

    /* A single write is a transaction only because of its marker, or for a client's convenience. */
    if (c->n_ops == 1 && code == -QUOIT_ERR_NOT_STRONG)
        text = NULL;
    else if (c->n_ops == 1 && text && slice_begins(slice_str(text), slice_str(FIRST_ITEM)))
        text += strlen(FIRST_ITEM);
    c->problem = problem_of(code, text);
    if ((code == -QUOIT_ERR_NOT_STRONG || code == -QUOIT_ERR_UNKNOWN_BUCKET) && i < c->n_ops)
        c->problem.detail =
            text_format("bucket %s: %s", text_safe(c->ops[i].bucket).s, c->problem.detail.s);
    if (m && m->bucket_id && (!is_marker_item(c) || code != -QUOIT_ERR_NOT_STRONG)) {
        if (code == -QUOIT_ERR_NOT_STRONG && !c->is_transaction)
            c->problem.detail =
                text_format("a write with an Idempotency-Key needs a strong bucket");
        code = read_marker(c, m, on_marker);
        if (code == 0)
            return;
        text = NULL;
    }
    if (m)
        replace_problem(c, marker_problem(c, code, text));
    c->on_done(c);
}

/* The name may now belong to another bucket. True: start again. */
static bool renew_ids(struct call *c, int code)
{
    if (c->has_renewed_ids || (code != -QUOIT_ERR_UNKNOWN_BUCKET && code != -QUOIT_ERR_SWITCHED &&
                               code != -QUOIT_ERR_NOT_STRONG))
        return false;
    c->has_renewed_ids = true;
    c->x->bucket_cache->len = 0;
    for (size_t i = 0; i < n_items(c); i++)
        item_at(c, i)->bucket_id = 0;
    return true;
}

/* The results must not make a transaction too large for a cluster below level 7. True: send it
 * again without them. */
static bool drop_results(struct call *c, int code)
{
    if (!c->stores_results || n_items(c) != QUOIT_TXN_ITEMS_MAX + 1 ||
        (code != -QUOIT_ERR_LEVEL_LOW && code != -QUOIT_ERR_BAD_REQUEST))
        return false;
    c->stores_results = false;
    return true;
}

/* A patch or an expire that finds no key is also reported as a conflict. */
static void recv_conflict(struct call *c, const struct quoit_item_result *found)
{
    const struct quoit_version *current =
        found->existed == QUOIT_EXISTED_YES ? &found->version : NULL;
    struct operation *op = &c->ops[c->item];
    enum quoit_condition was = op->update.condition;
    const struct preconditions *p = &op->preconditions;

    if (!c->is_transaction && !current && (was == QUOIT_IF_ANY || was == QUOIT_IF_ABSENT)) {
        refuse(c, QUOIT_NOT_FOUND, NULL);
    } else if (!(p->match || p->none_match) || !etag_next_condition(p, current, &op->update)) {
        if (current)
            c->current = *current;
        refuse(c, QUOIT_CONFLICT, current ? NULL : "the key does not exist; nothing was written");
    } else if (clock_ms() >= c->deadline_ms) {
        refuse(c, -QUOIT_ERR_DEADLINE, "other writers kept changing the key; nothing was written");
    } else {
        advance(c);
    }
}

/* ---- sending ------------------------------------------------------------------------------- */

static bool uses_txn(const struct call *c)
{
    return c->is_transaction || c->marker;
}

static const struct quoit_item_result *single_result(struct call *c, const struct quoit *q,
                                                     const struct quoit_result *r)
{
    struct quoit_expiry expiry = {.size = sizeof(expiry)};

    quoit_expiry(q, &expiry);
    c->result = (struct quoit_item_result){.value = r->value,
                                           .value_len = r->value_len,
                                           .version = r->version,
                                           .expires_ms = expiry.expires_ms,
                                           .existed = operation_writes(c->ops) ? quoit_existed(q)
                                                                               : QUOIT_EXISTED_YES};
    return &c->result;
}

static void on_result(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    struct call *c = ctx;
    const struct quoit_item_result *results = uses_txn(c) ? c->txn.results : single_result(c, q, r);

    c->item = uses_txn(c) ? c->txn.item : 0;
    if (r->code == 0) {
        c->results = results;
        c->on_done(c);
    } else if (r->code == QUOIT_DONE_BEFORE) {
        replay(c);
    } else if (r->code == -QUOIT_ERR_UNKNOWN_OUTCOME) {
        c->problem = problem_of(r->code, r->text);
        /* With a marker, "not done" would hold only for this attempt. */
        if (!c->marker && c->txn.ticket[0])
            c->ticket = c->txn.ticket;
        c->on_done(c);
    } else if (r->code == QUOIT_CONFLICT && c->item < c->n_ops) {
        recv_conflict(c, results);
    } else if (renew_ids(c, r->code) || drop_results(c, r->code)) {
        advance(c);
    } else {
        refuse(c, r->code, r->text);
    }
}

static int send_txn(struct call *c)
{
    struct quoit_item items[QUOIT_TXN_LARGE_ITEMS_MAX];
    int r;

    for (size_t i = 0; i < n_items(c); i++) {
        const struct operation *op = item_at(c, i);

        items[i] = (struct quoit_item){op->bucket_id,     op->key.data,     op->key.len,
                                       op->sort_key.data, op->sort_key.len, &op->update};
    }
    r = c->stores_results
            ? txn_storing_results_async(c->x->q, items, n_items(c), c->reservation, &c->txn,
                                        &c->options, on_result, c)
            : quoit_txn_reserved_async(c->x->q, items, n_items(c), c->reservation, c->lease_ms,
                                       &c->txn, &c->options, on_result, c);
    c->item = c->txn.item;
    return r;
}

static int send_single(struct call *c)
{
    const struct quoit_update *u = &c->ops->update;
    struct quoit_options o = c->options;
    struct slice key = c->ops->key;
    struct quoit *q = c->x->q;

    o.bucket = c->ops->bucket_id;
    o.sort_key = c->ops->sort_key.data;
    o.sort_key_len = c->ops->sort_key.len;
    if (u->kind == QUOIT_UPDATE_GET)
        return quoit_get_async(q, key.data, key.len, &o, on_result, c);
    if (u->kind == QUOIT_UPDATE_PUT && operation_is_plain(c->ops))
        return quoit_put_timed_async(q, key.data, key.len, u->value, u->value_len, u->life, &o,
                                     on_result, c);
    if (operation_is_plain(c->ops))
        return quoit_del_async(q, key.data, key.len, &o, on_result, c);
    return quoit_update_async(q, key.data, key.len, u, &o, on_result, c);
}

/* ---- bucket ids ---------------------------------------------------------------------------- */

static void on_buckets(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    struct call *c = ctx;
    struct operation *op = item_at(c, c->item);
    uint64_t now_ms = clock_ms();

    (void)q;
    if (r->code != 0 || !bucket_ids_store(c->x->bucket_cache, &c->buckets, now_ms)) {
        refuse(c, r->code ? r->code : -QUOIT_ERR_NO_MEMORY, r->text);
        return;
    }
    op->bucket_id = bucket_ids_find(c->x->bucket_cache, op->bucket, now_ms);
    if (op->bucket_id)
        advance(c);
    else
        refuse(c, -QUOIT_ERR_UNKNOWN_BUCKET, NULL);
}

/* Queues a look-up, or the operations if all ids are known. The marker's id comes first, since a
 * refusal needs it. */
static int send_next(struct call *c)
{
    struct quoit_options look_up = {.timeout_ms = c->options.timeout_ms}; /* no flag of the key */
    uint64_t now_ms = clock_ms();

    c->txn = (struct quoit_txn){.size = sizeof(c->txn)};
    for (size_t i = 0; i < n_items(c); i++) {
        struct operation *op;

        c->item = (c->n_ops + i) % n_items(c);
        op = item_at(c, c->item);
        if (!op->bucket_id)
            op->bucket_id = bucket_ids_find(c->x->bucket_cache, op->bucket, now_ms);
        if (op->bucket_id)
            continue;
        if (!bucket_name_is_valid(slice_str(op->bucket))) {
            c->has_renewed_ids = true;
            return -QUOIT_ERR_UNKNOWN_BUCKET;
        }
        return quoit_buckets_async(c->x->q, QUOIT_BUCKET_FIND,
                                   &(struct quoit_bucket){.name = op->bucket}, &c->buckets,
                                   &look_up, on_buckets, c);
    }
    quoit_trace(c->x->q, c->x->trace);
    return uses_txn(c) ? send_txn(c) : send_single(c);
}

static void advance(struct call *c)
{
    int r = send_next(c);

    if (renew_ids(c, r))
        r = send_next(c);
    if (r == -QUOIT_ERR_BAD_REQUEST && !uses_txn(c))
        refuse(c, r, refusal_reason(c->x->q));
    else if (r < 0)
        refuse(c, r, c->txn.text);
}

uint64_t call_deadline_ms(const struct exchange *x, const struct quoit_options *options)
{
    return clock_ms() + (options->timeout_ms ? options->timeout_ms : x->config->cluster.timeout_ms);
}

void call_start(struct call *c)
{
    c->buckets.size = sizeof(c->buckets);
    c->stores_results = c->marker && c->n_ops > 0 && c->n_ops + 2 <= QUOIT_TXN_LARGE_ITEMS_MAX;
    c->deadline_ms = call_deadline_ms(c->x, &c->options);
    advance(c);
}

void call_cancel_reads(const struct call *c)
{
    if (c->marker || operations_write(c->ops, c->n_ops))
        return;
    quoit_cancel(c->x->q, on_buckets, c);
    quoit_cancel(c->x->q, on_result, c);
}
