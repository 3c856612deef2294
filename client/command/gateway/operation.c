/* operation: see operation.h. */
#include "client/command/gateway/operation.h"

#include <strings.h>

#include "client/command/shared/cli/condition.h"
#include "client/command/shared/text/ttl.h"

#define MEDIA_MERGE_PATCH "application/merge-patch+json"
#define BATCH_ITEMS_MAX 1000u /* parsing them blocks the event loop for some milliseconds */
#define N_BATCH_KINDS 3u

static const struct {
    const char *name;
    enum quoit_update_kind kind;
} kinds[] = {{"get", QUOIT_UPDATE_GET},       {"put", QUOIT_UPDATE_PUT},
             {"delete", QUOIT_UPDATE_DEL},    {"check", QUOIT_UPDATE_CHECK},
             {"increment", QUOIT_UPDATE_ADD}, {"patch", QUOIT_UPDATE_PATCH},
             {"expire", QUOIT_UPDATE_EXPIRE}};

/* ---- parts --------------------------------------------------------------------------------- */

static void set_value(struct quoit_update *u, struct slice value)
{
    u->value = value.data;
    u->value_len = value.len;
}

static void set_condition(struct quoit_update *u, enum quoit_condition condition, struct args *a)
{
    if (u->condition != QUOIT_IF_ANY)
        args_refuse(a,
                    "an operation takes one condition: for more, use a transaction with `check`");
    u->condition = condition;
}

static void read_where(struct quoit_update *u, struct args *a)
{
    const char *where = args_text(a, "where");
    size_t n_parameters;
    const struct quoit_value *parameters = args_parameters(a, &n_parameters);

    if (where) {
        set_condition(u, QUOIT_IF_MATCHES, a);
        u->where = where;
        u->parameters = parameters;
        u->n_parameters = n_parameters;
    }
    if (n_parameters > 0 && !where)
        args_refuse(a, "`params` needs `where`");
}

static void read_if_value(struct quoit_update *u, struct args *a)
{
    struct slice value = a->is_json ? args_value(a, "if_value") : args_bytes(a, "if_value");

    if (value.data) {
        set_condition(u, QUOIT_IF_VALUE, a);
        u->if_value = value.data;
        u->if_value_len = value.len;
    }
}

static void read_at_least(struct quoit_update *u, struct args *a)
{
    if (args_int(a, "if_at_least", &u->at_least))
        set_condition(u, QUOIT_IF_AT_LEAST, a);
}

static void read_ttl(struct operation *op, struct args *a)
{
    const char *ttl;

    if (!operation_writes(op) || op->update.kind == QUOIT_UPDATE_DEL)
        return;
    ttl = args_text(a, "ttl");
    op->life.size = sizeof(op->life);
    op->life.expires_ms = args_number(a, "expires_ms", 1, QUOIT_EXPIRES_MS_MAX);
    if (ttl && op->life.expires_ms)
        args_refuse(a, "give `ttl` or `expires_ms`, not both");
    else if (ttl ? !ttl_parse(ttl, &op->life) : op->life.expires_ms > 0)
        op->update.life = &op->life;
    else if (ttl || op->update.kind == QUOIT_UPDATE_EXPIRE)
        args_refuse(a, "`ttl` must be a duration with its unit, from 1ms to 100y, or never");
    if (op->update.kind != QUOIT_UPDATE_EXPIRE)
        op->update.keeps_life = args_bool(a, "keep_ttl");
}

static void read_return_old(struct quoit_update *u, struct args *a)
{
    if (u->kind == QUOIT_UPDATE_PUT || u->kind == QUOIT_UPDATE_DEL)
        u->gives_old = args_bool(a, "return_old");
}

/* By RFC 7396 anything but an object replaces the document, also a list of RFC 6902. */
static void set_merge(struct quoit_update *u, struct slice merge, struct args *a)
{
    size_t at = 0;

    while (at < merge.len && merge.data[at] <= ' ')
        at++;
    if (at == merge.len || merge.data[at] != '{')
        args_refuse(a, "a merge patch must be a JSON object: to replace the value, use put");
    set_value(u, merge);
}

static void read_patch(struct quoit_update *u, struct args *a)
{
    struct slice merge = args_json(a, "merge");
    struct quoit_increment *list;
    struct args amounts;

    if (merge.data)
        set_merge(u, merge, a);
    u->upsert = args_bool(a, "upsert");
    u->gives_new = args_bool(a, "returning");
    args_of_json(&amounts, a->x, args_json(a, "increment"), a->problem);
    list = amounts.n > 0 ? args_alloc(a, amounts.n * sizeof(*list)) : NULL;
    u->increments = list;
    for (size_t i = 0; list && i < amounts.n; i++) {
        char *amount = args_alloc(a, amounts.list[i].value.len + 1);

        if (!amount)
            return;
        slice_put((uint8_t *)amount, amounts.list[i].value);
        list[u->n_increments++] = (struct quoit_increment){amounts.list[i].name, amount};
    }
}

static void read_amount(struct quoit_update *u, struct args *a)
{
    if (!args_int(a, "by", &u->amount))
        u->amount = 1;
}

/* The library would refuse it too, but without a sentence. */
static void validate(const struct quoit_update *u, struct args *a)
{
    struct quoit_mistake m = {.size = sizeof(m)};

    if (!args_end(a) || quoit_update_validate(u, &m) != -QUOIT_ERR_BAD_REQUEST)
        return;
    if (m.has_place)
        args_refuse(a, "`where`, at byte %zu: %s", m.offset, m.text);
    else
        args_refuse(a, "%s", m.text);
}

static void refuse_header(struct args *a, const char *name)
{
    if (exchange_header(a->x, name))
        args_refuse(a, "this operation takes no %s header", name);
}

static void refuse_media(struct args *a, const char *why)
{
    if (a->problem->status)
        return;
    args_refuse(a, "%s", why);
    a->problem->status = 415;
}

/* Ignoring these would write something else than the client means. */
static void check_write_headers(struct args *a)
{
    const char *encoding = exchange_header(a->x, "Content-Encoding");

    if (encoding && strcasecmp(encoding, "identity") != 0)
        refuse_media(a, "a request body must not have a Content-Encoding");
    refuse_header(a, "Content-Range");
    if (!exchange_header(a->x, "If-Match"))
        refuse_header(a, "If-Unmodified-Since");
}

/* ---- a key's route ------------------------------------------------------------------------- */

static void read_json_body(struct operation *op, const struct args *query)
{
    struct args body;

    args_of_json(&body, query->x, query->x->body, query->problem);
    if (op->update.kind == QUOIT_UPDATE_EXPIRE) {
        read_ttl(op, &body);
    } else if (op->update.kind == QUOIT_UPDATE_ADD) {
        read_amount(&op->update, &body);
        read_at_least(&op->update, &body);
    } else {
        read_patch(&op->update, &body);
        read_where(&op->update, &body);
    }
    args_end(&body);
}

static void read_body(struct operation *op, struct args *query)
{
    const struct exchange *x = query->x;
    struct quoit_update *u = &op->update;

    if (u->kind == QUOIT_UPDATE_PUT) {
        set_value(u, x->body);
    } else if (u->kind == QUOIT_UPDATE_DEL) {
        if (x->body.len > 0)
            args_refuse(query, "DELETE takes no body");
    } else if (exchange_has_type(x, MEDIA_JSON)) {
        read_json_body(op, query);
    } else if (u->kind == QUOIT_UPDATE_PATCH && exchange_has_type(x, MEDIA_MERGE_PATCH)) {
        set_merge(u, x->body, query);
    } else {
        refuse_media(query, "PATCH needs the Content-Type " MEDIA_MERGE_PATCH " or " MEDIA_JSON);
    }
}

void operation_of_request(struct operation *op, enum quoit_update_kind kind, struct args *query)
{
    struct preconditions *p = &op->preconditions;

    op->update = (struct quoit_update){.size = sizeof(op->update), .kind = kind};
    op->bucket = query->x->target.bucket;
    op->key = args_path_key(query);
    op->sort_key = args_bytes(query, "sort");
    p->match = exchange_header(query->x, "If-Match");
    p->none_match = exchange_header(query->x, "If-None-Match");
    if (!etag_list_is_valid(p->match) || !etag_list_is_valid(p->none_match))
        args_refuse(query, "If-Match and If-None-Match take * or ETags, with their double quotes");
    if (!operation_writes(op))
        return;
    check_write_headers(query);
    if (p->match || p->none_match)
        etag_first_condition(p, &op->update);
    read_where(&op->update, query);
    read_if_value(&op->update, query);
    read_at_least(&op->update, query);
    read_return_old(&op->update, query);
    if (kind != QUOIT_UPDATE_EXPIRE)
        read_ttl(op, query);
    read_body(op, query);
    validate(&op->update, query);
}

/* ---- items --------------------------------------------------------------------------------- */

static enum quoit_update_kind read_kind(struct args *a, bool is_transaction)
{
    const char *name = args_text(a, "op");
    size_t n = is_transaction ? sizeof(kinds) / sizeof(kinds[0]) : N_BATCH_KINDS;

    for (size_t i = 0; name && i < n; i++)
        if (!strcmp(name, kinds[i].name))
            return kinds[i].kind;
    args_refuse(a, "`op` must be get, put%s or delete",
                is_transaction ? ", check, increment, patch, expire" : "");
    return QUOIT_UPDATE_GET;
}

static void read_conditions(struct quoit_update *u, struct args *a)
{
    const char *version = args_text(a, "if_version");

    if (version)
        set_condition(u, QUOIT_IF_VERSION, a);
    if (version && !condition_parse_version(version, &u->if_version))
        args_refuse(a, "`if_version` must be a version: an ETag without its quotes");
    if (args_bool(a, "if_absent"))
        set_condition(u, QUOIT_IF_ABSENT, a);
    if (args_bool(a, "if_present"))
        set_condition(u, QUOIT_IF_PRESENT, a);
    read_at_least(u, a);
    read_if_value(u, a);
    read_where(u, a);
}

static void read_item(struct operation *op, struct args *a, bool is_transaction)
{
    struct quoit_update *u = &op->update;

    *u = (struct quoit_update){.size = sizeof(*u), .kind = read_kind(a, is_transaction)};
    op->bucket = args_text(a, "bucket");
    op->key = args_bytes(a, "key");
    op->sort_key = args_bytes(a, "sort_key");
    if (!op->bucket || !op->key.data)
        args_refuse(a, "an item needs `bucket`, and `key` or `key_b64`");
    read_ttl(op, a);
    if (u->kind == QUOIT_UPDATE_PUT) {
        set_value(u, args_value(a, "value"));
        if (!u->value)
            args_refuse(a, "a put needs `value` or `value_b64`");
    } else if (u->kind == QUOIT_UPDATE_ADD) {
        read_amount(u, a);
    } else if (u->kind == QUOIT_UPDATE_PATCH) {
        read_patch(u, a);
    }
    if (is_transaction) {
        read_conditions(u, a);
        read_return_old(u, a);
    }
    validate(u, a);
}

struct operation *operations_of_request(struct args *query, bool is_transaction, size_t *ret_n)
{
    const struct slice *items;
    struct operation *ops;
    struct args a;
    size_t n;

    *ret_n = QUOIT_NO_ITEM;
    args_end(query);
    check_write_headers(query);
    refuse_header(query, "If-Match");
    refuse_header(query, "If-None-Match");
    if (!is_transaction)
        refuse_header(query, "Idempotency-Key");
    args_of_json(&a, query->x, query->x->body, query->problem);
    items =
        args_array(&a, "items", is_transaction ? QUOIT_TXN_LARGE_ITEMS_MAX : BATCH_ITEMS_MAX, &n);
    if (!args_end(&a) || !items) {
        args_refuse(&a, "the body needs an array `items`");
        return NULL;
    }
    ops = args_alloc(&a, (n + 1) * sizeof(*ops));
    if (!ops)
        return NULL;
    for (*ret_n = 0; *ret_n < n; ++*ret_n) {
        args_of_json(&a, query->x, items[*ret_n], query->problem);
        read_item(&ops[*ret_n], &a, is_transaction);
        if (query->problem->status)
            return NULL;
    }
    return ops;
}

void operations_refuse(const struct args *query, size_t item)
{
    struct envelope e = {0};

    if (item == QUOIT_NO_ITEM || query->problem->status != 400) {
        problem_send(query->x, query->problem);
        return;
    }
    problem_open(&e, NULL, query->problem);
    envelope_int(&e, "item", item);
    problem_finish(query->x, query->problem, &e);
}

void operation_write_result(const struct operation *op, const struct quoit_item_result *result,
                            struct envelope *e)
{
    const struct quoit_update *u = &op->update;

    if (result->existed != QUOIT_EXISTED_NOT_KNOWN)
        envelope_bool(e, "existed", result->existed == QUOIT_EXISTED_YES);
    if (!operation_writes(op) && result->existed == QUOIT_EXISTED_NO)
        return;
    if (u->kind == QUOIT_UPDATE_GET || result->value_len > 0 ||
        (u->gives_old && result->existed == QUOIT_EXISTED_YES))
        envelope_value(e, "value", slice_of(result->value, result->value_len));
    envelope_version(e, result->version, result->expires_ms);
}
