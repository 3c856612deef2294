/* idempotency: see idempotency.h. */
#include "client/command/gateway/idempotency.h"

#include "proto/tls/crypto.h"

#define MARKER_TTL_MS (UINT64_C(24) * 3600 * 1000)
#define HASH_BYTES ACCESS_SECRET_BYTES

struct marker {
    struct operation op;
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
                                  x->body};
    uint8_t hashes[sizeof(parts) / sizeof(parts[0])][HASH_BYTES] = {0};

    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        if (parts[i].len > 0 && crypto_sha256(parts[i], hashes[i]) < 0)
            return false;
    return crypto_sha256(slice_of(hashes, sizeof(hashes)), ret) == 0;
}

struct operation *idempotency_marker(struct args *query, const struct operation *ops, size_t n)
{
    const struct exchange *x = query->x;
    const char *header = exchange_header(x, "Idempotency-Key");
    uint8_t key[HASH_BYTES], value[HASH_BYTES];
    struct marker *m;

    if (!header || query->problem->status || !operations_write(ops, n))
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
    if (crypto_sha256(slice_str(header), key) < 0 || !fingerprint(x, ops, value)) {
        *query->problem = problem_of(-QUOIT_ERR_NO_MEMORY, NULL);
        return NULL;
    }
    m->key = text_format("%s:%s", x->user, text_hex(key, sizeof(key)).s);
    m->value = text_hex(value, sizeof(value));
    m->op = (struct operation){.bucket = x->config->idempotency_bucket,
                               .key = slice_str(m->key.s),
                               .life = {.size = sizeof(m->op.life), .ttl_ms = MARKER_TTL_MS},
                               .update = {.size = sizeof(m->op.update),
                                          .kind = QUOIT_UPDATE_PUT,
                                          .condition = QUOIT_IF_ABSENT,
                                          .value = m->value.s,
                                          .value_len = strlen(m->value.s),
                                          .life = &m->op.life}};
    return &m->op;
}
