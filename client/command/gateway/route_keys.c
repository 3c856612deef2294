/* route_keys: the routes of one key, and transactions. Each is one call. */
#include <inttypes.h>

#include "client/command/gateway/call.h"
#include "client/command/gateway/idempotency.h"

static void reply_failure(const struct call *c)
{
    struct envelope e = {0};

    problem_open(&e, NULL, &c->problem);
    envelope_version(&e, c->current, 0);
    if (c->is_transaction && c->item < c->n_ops)
        envelope_int(&e, "item", c->item);
    if (c->ticket)
        envelope_text(&e, "ticket", c->ticket);
    if (c->current.hlc && !c->is_transaction)
        exchange_add_header(c->x, "ETag", etag_of(&c->current).s);
    problem_finish(c->x, &c->problem, &e);
}

static void reply_value(struct call *c)
{
    const struct preconditions *p = &c->ops->preconditions;
    const struct quoit_item_result *r = c->results;
    struct slice value = slice_of(r->value, r->value_len);

    if (p->match && !etag_list_has(p->match, &r->version)) {
        c->problem = problem_of(QUOIT_CONFLICT, "the key has another version");
        c->current = r->version;
        reply_failure(c);
        return;
    }
    exchange_add_header(c->x, "ETag", etag_of(&r->version).s);
    if (r->expires_ms)
        exchange_add_header(c->x, "Quoit-Expires-Ms", text_format("%" PRIu64, r->expires_ms).s);
    if (etag_list_has(p->none_match, &r->version))
        exchange_reply(c->x, 304, NULL, value); /* only its length is sent */
    else
        exchange_reply(c->x, 200, envelope_is_json(value) ? MEDIA_JSON : "application/octet-stream",
                       value);
}

static void reply_results(const struct call *c)
{
    struct envelope e = {0};

    envelope_open(&e, NULL, '{');
    if (c->is_transaction)
        envelope_text(&e, "outcome", "done");
    if (!c->results) {
        envelope_bool(&e, "replayed", true);
    } else if (c->is_transaction) {
        envelope_open(&e, "items", '[');
        for (size_t i = 0; i < c->n_ops; i++) {
            envelope_open(&e, NULL, '{');
            operation_write_result(&c->ops[i], &c->results[i], &e);
            envelope_close(&e, '}');
        }
        envelope_close(&e, ']');
    } else {
        operation_write_result(c->ops, c->results, &e);
        if (c->ops->update.kind != QUOIT_UPDATE_DEL)
            exchange_add_header(c->x, "ETag", etag_of(&c->results->version).s);
    }
    envelope_close(&e, '}');
    problem_or_json(c->x, &e, operations_write(c->ops, c->n_ops));
}

static void on_done(struct call *c)
{
    if (c->problem.status)
        reply_failure(c);
    else if (c->is_transaction || operation_writes(c->ops))
        reply_results(c);
    else
        reply_value(c);
}

static void on_gone(struct exchange *x)
{
    call_cancel_reads(x->state);
}

static void start(struct args *query, struct operation *ops, size_t n, struct quoit_options options)
{
    struct exchange *x = query->x;
    struct operation *marker = idempotency_marker(query, ops, n);
    struct call *c = args_end(query) ? args_alloc(query, sizeof(*c)) : NULL;

    if (!c) {
        problem_send(x, query->problem);
        return;
    }
    *c = (struct call){.x = x,
                       .ops = ops,
                       .n_ops = n,
                       .marker = marker,
                       .is_transaction = x->target.route == ROUTE_transaction,
                       .options = options,
                       .on_done = on_done};
    x->state = c;
    x->on_gone = on_gone;
    call_start(c);
}

static void start_one(struct exchange *x, enum quoit_update_kind kind)
{
    struct quoit_options options;
    struct problem problem = {0};
    struct operation *op;
    struct args query;

    args_of_query(&query, x, &problem);
    options = args_options(&query);
    op = args_alloc(&query, sizeof(*op));
    if (op)
        operation_of_request(op, kind, &query);
    start(&query, op, 1, options);
}

void route_get(struct exchange *x)
{
    start_one(x, QUOIT_UPDATE_GET);
}

void route_put(struct exchange *x)
{
    start_one(x, QUOIT_UPDATE_PUT);
}

void route_delete(struct exchange *x)
{
    start_one(x, QUOIT_UPDATE_DEL);
}

void route_patch(struct exchange *x)
{
    start_one(x, QUOIT_UPDATE_PATCH);
}

void route_increment(struct exchange *x)
{
    start_one(x, QUOIT_UPDATE_ADD);
}

void route_expire(struct exchange *x)
{
    start_one(x, QUOIT_UPDATE_EXPIRE);
}

void route_transaction(struct exchange *x)
{
    struct quoit_options options = {0};
    struct problem problem = {0};
    struct operation *ops;
    struct args query;
    size_t n;

    args_of_query(&query, x, &problem);
    options.timeout_ms = args_timeout_ms(&query);
    ops = operations_of_request(&query, true, &n);
    if (ops)
        start(&query, ops, n, options);
    else
        operations_refuse(&query, n);
}
