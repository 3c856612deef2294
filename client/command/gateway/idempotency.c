/* idempotency: see idempotency.h. */
#include "client/command/gateway/idempotency.h"

#include "proto/tls/crypto.h"
#include "proto/wire/stored_results.h"

#define MARKER_TTL_MS (UINT64_C(24) * 3600 * 1000)
#define HASH_BYTES ACCESS_SECRET_BYTES
#define N_FIRST_PARTS 9u /* all that 0.4.0 knows. A request without the others hashes only these */

struct marker {
    struct operation op[2];
    struct text key, value;
};

static struct slice or_empty(const char *text)
{
    return slice_str(text ? text : "");
}

/* Covers all that decides what is written, so neither the timeout nor how the URL is escaped. */
static bool fingerprint(const struct exchange *x, const struct operation *first,
                        uint8_t ret[HASH_BYTES])
{
    const uint8_t form[] = {x->target.route == ROUTE_transaction, (uint8_t)first->update.kind,
                            x->target.route == ROUTE_patch && exchange_has_type(x, MEDIA_JSON)};
    const struct slice parts[] = {slice_of(form, sizeof(form)),
                                  slice_str(first->bucket),
                                  first->key,
                                  first->sort_key,
                                  or_empty(first->preconditions.match),
                                  or_empty(first->preconditions.none_match),
                                  target_param(&x->target, "ttl"),
                                  target_param(&x->target, "where"),
                                  x->body,
                                  target_param(&x->target, "params"),
                                  target_param(&x->target, "expires_ms"),
                                  target_param(&x->target, "keep_ttl"),
                                  target_param(&x->target, "if_value"),
                                  target_param(&x->target, "if_at_least"),
                                  target_param(&x->target, "return_old")};
    uint8_t hashes[sizeof(parts) / sizeof(parts[0])][HASH_BYTES] = {0};
    size_t n = N_FIRST_PARTS;

    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        if (parts[i].len > 0 && crypto_sha256(parts[i], hashes[i]) < 0)
            return false;
        n = parts[i].data && i >= n ? i + 1 : n;
    }
    return crypto_sha256(slice_of(hashes, n * HASH_BYTES), ret) == 0;
}

/* A client or proxy that resends by itself would apply these twice, or get a false refusal. */
static void require_header(struct args *query, const struct operation *ops)
{
    if (query->x->config->requires_idempotency_key &&
        (query->x->target.route == ROUTE_transaction || !operation_is_plain(ops)))
        *query->problem = (struct problem){
            .status = 428,
            .code = "KEY_REQUIRED",
            .detail = {"this gateway requires an Idempotency-Key header for all writes but plain "
                       "puts and deletes"}};
}

struct operation *idempotency_marker(struct args *query, const struct operation *ops, size_t n)
{
    const struct exchange *x = query->x;
    const char *header = exchange_header(x, "Idempotency-Key");
    uint8_t key[HASH_BYTES], value[HASH_BYTES];
    struct marker *m;

    if (query->problem->status || (n > 0 && !operations_write(ops, n)))
        return NULL;
    if (!header && n > 0)
        require_header(query, ops);
    if (!header)
        return NULL;
    if (!x->config->idempotency_bucket)
        *query->problem = problem_of(-QUOIT_ERR_UNSUPPORTED,
                                     "Idempotency-Key needs a gateway with --idempotency-bucket");
    if (!*header)
        args_refuse(query, "Idempotency-Key is empty");
    if (n == QUOIT_TXN_LARGE_ITEMS_MAX)
        args_refuse(query, "a transaction with an Idempotency-Key has at most %zu items", n - 1);
    m = query->problem->status ? NULL : args_alloc(query, sizeof(*m));
    if (!m)
        return NULL;
    if (crypto_sha256(slice_str(header), key) < 0 || (n > 0 && !fingerprint(x, ops, value))) {
        *query->problem = problem_of(-QUOIT_ERR_NO_MEMORY, NULL);
        return NULL;
    }
    m->key = text_format("%s:%s", x->user, text_hex(key, sizeof(key)).s);
    m->value = n > 0 ? text_hex(value, sizeof(value)) : text_format("cancelled");
    m->op[0] = m->op[1] = (struct operation){
        .bucket = x->config->idempotency_bucket,
        .key = slice_str(m->key.s),
        .life = {.size = sizeof(m->op->life), .ttl_ms = MARKER_TTL_MS},
        .update = {.size = sizeof(m->op->update), .kind = QUOIT_UPDATE_PUT, .life = &m->op->life}};
    m->op[0].update.condition = QUOIT_IF_ABSENT;
    m->op[0].update.value = m->value.s;
    m->op[0].update.value_len = strlen(m->value.s);
    m->op[1].sort_key = slice_str("results");
    return m->op;
}

bool idempotency_results(struct slice stored, size_t n, struct quoit_item_result *ret)
{
    struct stored_result r;
    size_t n_found = 0;

    while (stored_result_take(&stored, &r)) {
        if (r.index >= n)
            continue;
        ret[r.index] = (struct quoit_item_result){.value = r.value.data,
                                                  .value_len = r.value.len,
                                                  .version = {r.hlc, r.actor},
                                                  .expires_ms = r.expires_ms,
                                                  .existed = (enum quoit_existed)r.existed};
        n_found++;
    }
    return n_found == n;
}
