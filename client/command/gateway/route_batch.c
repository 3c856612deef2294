/* route_batch: runs independent gets, puts and deletes, each with its own status.
 *
 * Items start in order, and one waits for an earlier item of its key. None starts after the
 * timeout, or once the client is gone. Results are written as they arrive, and sorted at the end.
 */
#include "client/command/gateway/call.h"
#include "proto/os/clocks.h"

#define WINDOW 64u /* items in flight: they share syncs, and leave room for other requests */

struct batch {
    struct exchange *x;
    struct quoit_options options;
    struct operation *ops;
    size_t n_ops, n_started, n_done, n_calls;
    struct call *calls; /* one without `ops` is free */
    uint64_t deadline_ms;
    bool is_starting, is_full;
    struct envelope results;
    struct {
        size_t begin, end;
    } spans[]; /* of each item in `results` */
};

static void advance(struct batch *b);

static void write_result(struct batch *b, const struct call *c)
{
    struct envelope *e = &b->results;

    e->needs_comma = false;
    envelope_open(e, NULL, '{');
    envelope_int(e, "status", c->problem.status ? c->problem.status : 200);
    if (c->problem.status) {
        envelope_text(e, "code", c->problem.code);
        envelope_text(e, "detail", c->problem.detail.s);
    } else {
        operation_write_result(c->ops, c->results, e);
    }
    envelope_close(e, '}');
}

static struct problem no_room(void)
{
    return problem_of(-QUOIT_ERR_FULL, "the response has no room for this value: ask for it again");
}

/* Only a value is left out for lack of room, never the outcome of a write. */
static void on_done(struct call *c)
{
    struct batch *b = c->x->state;
    struct buf *out = &b->results.out;
    size_t i = (size_t)(c->ops - b->ops), begin = out->len;

    write_result(b, c);
    if (!c->problem.status && !operation_writes(c->ops) &&
        (out->len > GATEWAY_BODY_BYTES_MAX || !exchange_charge(b->x, out->len - begin))) {
        b->is_full = true;
        out->len = begin;
        c->problem = no_room();
        write_result(b, c);
    }
    b->spans[i].begin = begin;
    b->spans[i].end = out->len;
    b->n_done++;
    c->ops = NULL;
    if (!b->is_starting)
        advance(b);
}

static void finish(struct batch *b)
{
    struct envelope e = {.has_failed = b->results.has_failed};

    envelope_open(&e, NULL, '{');
    envelope_open(&e, "items", '[');
    for (size_t i = 0; i < b->n_ops && !e.has_failed; i++)
        envelope_json(
            &e, NULL,
            slice_of(b->results.out.data + b->spans[i].begin, b->spans[i].end - b->spans[i].begin));
    envelope_close(&e, ']');
    envelope_close(&e, '}');
    buf_deinit(&b->results.out);
    problem_or_json(b->x, &e, operations_write(b->ops, b->n_ops));
}

/* NULL: the operation has to wait. */
static struct call *call_for(struct batch *b, const struct operation *op)
{
    struct call *unused = NULL;

    for (struct call *c = b->calls; c < b->calls + b->n_calls; c++) {
        if (!c->ops)
            unused = c;
        else if (slice_equal(c->ops->key, op->key) && slice_equal(c->ops->sort_key, op->sort_key) &&
                 !strcmp(c->ops->bucket, op->bucket))
            return NULL;
    }
    return unused;
}

static void advance(struct batch *b)
{
    struct call *c;

    b->is_starting = true;
    while (b->n_started < b->n_ops && (c = call_for(b, &b->ops[b->n_started]))) {
        *c = (struct call){.x = b->x,
                           .ops = &b->ops[b->n_started++],
                           .n_ops = 1,
                           .options = b->options,
                           .on_done = on_done};
        if (clock_ms() > b->deadline_ms || exchange_is_gone(b->x))
            c->problem = problem_of(-QUOIT_ERR_DEADLINE, "not sent: the batch has timed out");
        else if (b->is_full && !operation_writes(c->ops))
            c->problem = no_room();
        if (c->problem.status)
            c->on_done(c);
        else
            call_start(c);
    }
    b->is_starting = false;
    if (b->n_done == b->n_ops)
        finish(b);
}

static void on_gone(struct exchange *x)
{
    const struct batch *b = x->state;

    for (size_t i = 0; i < b->n_calls; i++)
        if (b->calls[i].ops)
            call_cancel_reads(&b->calls[i]);
}

void route_batch(struct exchange *x)
{
    struct quoit_options options;
    struct problem problem = {0};
    struct operation *ops;
    struct args query;
    struct batch *b;
    size_t n;

    args_of_query(&query, x, &problem);
    options = args_options(&query);
    ops = operations_of_request(&query, false, &n);
    b = ops ? args_alloc(&query, sizeof(*b) + n * sizeof(b->spans[0])) : NULL;
    if (b) {
        *b = (struct batch){.x = x,
                            .options = options,
                            .ops = ops,
                            .n_ops = n,
                            .n_calls = n < WINDOW ? n + 1 : WINDOW,
                            .deadline_ms = call_deadline_ms(x, &options)};
        b->calls = args_alloc(&query, b->n_calls * sizeof(*b->calls));
    }
    if (!b || !b->calls) {
        operations_refuse(&query, n);
        return;
    }
    x->state = b;
    x->on_gone = on_gone;
    advance(b);
}
