/* route_keys: the routes of one key, and transactions. Each is one call. */
#include <inttypes.h>

#include "client/command/gateway/call.h"
#include "client/command/gateway/idempotency.h"

#define LEASE_MS_MAX 1000u /* the nodes grant no more */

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

static bool reserves(const struct call *c)
{
    return c->reservation && !operations_write(c->ops, c->n_ops);
}

static void reply_results(const struct call *c)
{
    struct envelope e = {0};

    envelope_open(&e, NULL, '{');
    if (c->is_transaction)
        envelope_text(&e, "outcome", "done");
    if (c->is_replayed)
        envelope_bool(&e, "replayed", true);
    if (c->results && c->is_transaction && !reserves(c)) {
        envelope_open(&e, "items", '[');
        for (size_t i = 0; i < c->n_ops; i++) {
            envelope_open(&e, NULL, '{');
            operation_write_result(&c->ops[i], &c->results[i], &e);
            envelope_close(&e, '}');
        }
        envelope_close(&e, ']');
    } else if (c->results && !c->is_transaction) {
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

/* A marker of another value is that of a request which has committed. */
static void on_cancelled(struct call *c)
{
    struct envelope e = {0};

    if (c->problem.status && c->problem.status != 422) {
        problem_send(c->x, &c->problem);
        return;
    }
    envelope_open(&e, NULL, '{');
    envelope_text(&e, "outcome", c->problem.status ? "done" : "not_done");
    envelope_close(&e, '}');
    problem_or_json(c->x, &e, true);
}

static void on_gone(struct exchange *x)
{
    call_cancel_reads(x->state);
}

/* `asked` has the operations and their options. */
static void start(struct args *query, struct call asked)
{
    struct exchange *x = query->x;
    struct operation *marker = idempotency_marker(query, asked.ops, asked.n_ops);
    struct call *c = args_end(query) ? args_alloc(query, sizeof(*c)) : NULL;

    if (!c) {
        problem_send(x, query->problem);
        return;
    }
    *c = asked;
    c->x = x;
    c->marker = marker;
    c->on_done = x->target.route == ROUTE_cancel ? on_cancelled : on_done;
    x->state = c;
    x->on_gone = on_gone;
    call_start(c);
}

static uint32_t read_spread(struct args *query, enum quoit_update_kind kind)
{
    uint64_t n = args_number(query, "spread", 2, QUOIT_SPREAD_MAX);

    if (n && kind != QUOIT_UPDATE_GET && exchange_header(query->x, "Idempotency-Key"))
        args_refuse(query, "`spread` cannot be combined with an Idempotency-Key, because "
                           "transactions do not support spread keys");
    return n ? QUOIT_SPREAD(n) : 0;
}

static void start_one(struct exchange *x, enum quoit_update_kind kind)
{
    struct call asked = {.n_ops = 1};
    struct problem problem = {0};
    struct args query;

    args_of_query(&query, x, &problem);
    asked.options = args_options(&query);
    asked.options.flags |= read_spread(&query, kind);
    asked.ops = args_alloc(&query, sizeof(*asked.ops));
    if (asked.ops)
        operation_of_request(asked.ops, kind, &query);
    start(&query, asked);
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
    struct call asked = {.is_transaction = true};
    struct problem problem = {0};
    struct args query;

    args_of_query(&query, x, &problem);
    asked.options.timeout_ms = args_timeout_ms(&query);
    asked.reservation = args_number(&query, "reservation", 1, INT64_MAX);
    asked.lease_ms = (uint32_t)args_number(&query, "lease_ms", 0, LEASE_MS_MAX);
    if (asked.lease_ms && !asked.reservation)
        args_refuse(&query, "`lease_ms` needs `reservation`");
    asked.ops = operations_of_request(&query, true, &asked.n_ops);
    if (asked.ops && asked.n_ops == 0)
        problem_reply_code(x, -QUOIT_ERR_BAD_REQUEST,
                           "the transaction is empty: it needs at least one item");
    else if (asked.ops)
        start(&query, asked);
    else
        operations_refuse(&query, asked.n_ops);
}

void route_cancel(struct exchange *x)
{
    struct call asked = {0};
    struct problem problem = {0};
    struct args query, body;

    args_of_query(&query, x, &problem);
    asked.options.timeout_ms = args_timeout_ms(&query);
    args_of_json(&body, x, x->body, &problem);
    if (args_end(&body) && !exchange_header(x, "Idempotency-Key"))
        args_refuse(&query, "send the Idempotency-Key of the write to cancel, as a header");
    start(&query, asked);
}
