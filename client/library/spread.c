/* spread: see spread.h. */
#include "client/library/spread.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/library/scan/query_args.h"
#include "client/library/txn.h"
#include "client/library/update_convert.h"
#include "proto/base/c_string.h"
#include "proto/spread_key.h"

/* NOLINTNEXTLINE(misc-redundant-expression): equal by value, which is the point */
_Static_assert(QUOIT_SPREAD_MAX == SPREAD_KEYS_MAX, "limit");

#define N_SHIFT 8u /* as in QUOIT_SPREAD */

/* ---- the request --------------------------------------------------------------------------- */

static const char *why_not_for_counter(const struct wire_request *req)
{
    if (req->op == OP_UPDATE && req->u.update.condition != IF_ANY)
        return "a spread counter takes no condition, since no node knows its sum: keep a counter "
               "that needs one under a single key";
    if (req->op == OP_PUT || (req->op == OP_UPDATE && req->u.update.kind != UPDATE_ADD))
        return "records spread by their sort keys: give one. Without it the key is a counter, "
               "which takes only add, get and delete";
    return NULL;
}

static const char *why_wrong(const struct quoit *q, const struct wire_request *req,
                             const struct quoit_options *o, uint32_t n)
{
    const char *why = handle_why_wrong(q, o);

    if (req->op != OP_GET && req->op != OP_PUT && req->op != OP_DELETE && req->op != OP_UPDATE)
        return SPREAD_ONLY_SINGLE;
    if (!why)
        why = query_spread_fault(bucket_cache_follow(&q->session.bucket_cache, o->bucket), n);
    return why || o->sort_key_len > 0 ? why : why_not_for_counter(req);
}

/* Gets or deletes all shares of a counter. */
static int submit_shares(struct quoit *q, const struct wire_request *asked, uint32_t n,
                         const struct quoit_options *o, quoit_callback callback, void *ctx)
{
    struct wire_txn_item items[SPREAD_KEYS_MAX];
    struct wire_txn_request txn = {.items = items, .n_items = n};
    size_t len = asked->key.partition.len + spread_key_suffix_bytes(n);
    uint8_t *keys;
    int r;

    q->wrong = "the sum of a counter is a transaction, which always runs at quorum: ask for no "
               "other consistency";
    if (o->level && o->level != QUOIT_QUORUM)
        return -ERR_BAD_REQUEST;
    if (bucket_cache_find(&q->session.bucket_cache,
                          bucket_cache_follow(&q->session.bucket_cache, o->bucket)) ==
        BUCKET_CACHE_OTHER)
        return -ERR_NOT_STRONG;
    keys = malloc(n * len);
    if (!keys)
        return -ERR_NO_MEMORY;
    for (uint32_t i = 0; i < n; i++)
        items[i] = (struct wire_txn_item){
            .key = {.bucket = o->bucket,
                    .partition = spread_key_derive(asked->key.partition, i, n, keys + i * len)},
            .update.kind = asked->op == OP_GET ? UPDATE_GET : UPDATE_DELETE};
    r = txn_submit(q, txn, (void *)q->sum, o, callback, ctx);
    free(keys);
    return r;
}

int spread_submit(struct quoit *q, struct session_request *req, const struct quoit_options *o,
                  quoit_callback callback, void *ctx)
{
    struct slice key = req->wire.key.partition, sort = slice_of(o->sort_key, o->sort_key_len);
    uint32_t n = o->flags >> N_SHIFT, index;
    struct quoit_options plain = *o;
    uint8_t derived[LIMIT_KEY_BYTES];

    plain.flags &= SPREAD_FLAG - 1;
    q->wrong = why_wrong(q, &req->wire, &plain, n);
    if (q->wrong)
        return -ERR_BAD_REQUEST;
    if (key.len == 0)
        return -ERR_KEY_EMPTY;
    q->actual = key.len + spread_key_suffix_bytes(n) + sort.len;
    if (key.len > LIMIT_KEY_BYTES || sort.len > LIMIT_KEY_BYTES || q->actual > LIMIT_KEY_BYTES)
        return -ERR_KEY_TOO_LARGE;
    if (sort.len == 0 && req->wire.op != OP_UPDATE)
        return submit_shares(q, &req->wire, n, &plain, callback, ctx);
    index = sort.len > 0 ? spread_key_index(sort, n) : pool_random(&q->session.pool, n);
    req->told = sort.len > 0 ? NULL : q->sum;
    req->wire.key.partition = spread_key_derive(key, index, n, derived);
    return handle_submit(q, req, &plain, callback, ctx);
}

/* ---- the answer ---------------------------------------------------------------------------- */

/* Only the whole sum must fit: shares of both signs may lead out of the range and back. */
static int add_up(struct quoit *q, const struct wire_txn_result *shares, struct quoit_result *out)
{
    int64_t sum = 0, share;
    int n_wraps = 0, code = QUOIT_NOT_FOUND;

    for (size_t i = 0; i < shares->n_results; i++) {
        if (!shares->results[i].existed)
            continue;
        if (!update_read_sum(shares->results[i].value, &share)) {
            snprintf(q->text, sizeof(q->text),
                     "the counter has no sum: its key that ends with :~%02zuof%zu holds no whole "
                     "number of 64 bits. Correct or delete that key",
                     i, shares->n_results);
            out->text = q->text;
            return -ERR_NOT_NUMBER;
        }
        if (__builtin_add_overflow(sum, share, &sum))
            n_wraps += share < 0 ? -1 : 1;
        code = 0;
    }
    if (n_wraps != 0) {
        out->text = "the sum of the counter does not fit 64 bits: add the other way, or delete it";
        return -ERR_OVERFLOW;
    }
    if (code == 0) {
        out->value_len = (size_t)snprintf(q->sum, sizeof(q->sum), "%" PRId64, sum);
        out->value = q->sum;
    }
    return code;
}

void spread_tell(struct quoit *q, const struct session_done *done, struct quoit_result *out)
{
    q->existed = QUOIT_EXISTED_NOT_KNOWN;
    if (out->code == 0 && done->op == OP_UPDATE)
        out->replicas = done->response->u.update.replicas;
    else if (out->code == 0 && !done->is_write)
        out->code = add_up(q, &done->response->u.txn, out);
}

int quoit_spread_sum(struct quoit *q, const void *key, size_t key_len, uint32_t n, int64_t *ret_sum,
                     const struct quoit_options *options, struct quoit_result *ret)
{
    struct quoit_options o = options ? *options : (struct quoit_options){0};
    struct quoit_result result;

    o.flags = (o.flags & (SPREAD_FLAG - 1)) | QUOIT_SPREAD(n <= SPREAD_KEYS_MAX ? n : 0);
    o.sort_key_len = 0;
    if (quoit_get(q, key, key_len, &o, &result) >= 0) {
        result.code = 0;
        if (ret_sum && !update_read_sum(slice_of(result.value, result.value_len), ret_sum))
            *ret_sum = 0;
    }
    if (ret)
        *ret = result;
    return result.code;
}
