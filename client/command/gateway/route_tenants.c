/* route_tenants: shows, opens, pins and limits one tenant of a list bucket.
 *
 * Each route makes one change at most, and none if the tenant already is as asked, so it may be
 * repeated. All answer with the tenant's state.
 */
#include <poll.h>

#include "client/command/gateway/args.h"
#include "client/command/gateway/pool.h"
#include "client/command/shared/schema/apply.h"
#include "proto/order_key.h"
#include "proto/order_span.h"
#include "proto/os/clocks.h"

#define OPEN_CHECK_MS 20 /* between two checks whether new partitions accept writes */

struct tenant {
    struct exchange *x;
    struct quoit *q;
    struct quoit_options options;
    struct quoit_edit edit; /* has the bucket and the tenant for every route */
    struct quoit_limit limit;
    uint32_t limit_fields;
    struct quoit_map map; /* narrowed to the tenant's intervals */
    uint64_t epoch;       /* the map must be newer than this */
    bool has_changed;
    struct quoit_result result;
    struct envelope reply;
};

/* ---- the request --------------------------------------------------------------------------- */

static void read_placement(struct quoit_edit *e, struct args *body)
{
    e->tag = args_text(body, "on");
    e->lead = args_text(body, "lead");
    e->n_replicas = (uint32_t)args_number(body, "replicas", 1, LIMIT_REPLICAS_MAX);
    if (e->kind == QUOIT_CHANGE_OPEN)
        e->n_parts = (uint32_t)args_number(body, "parts", 1, LIMIT_PARTITIONS_MAX);
    else
        e->index_tag = args_text(body, "index_on");
    if ((e->tag && !*e->tag) || (e->lead && !*e->lead) || (e->index_tag && !*e->index_tag))
        args_refuse(body, "a tag is empty: write any for no pin");
    if (e->kind == QUOIT_CHANGE_PIN && !e->tag && !e->lead && !e->n_replicas)
        args_refuse(body, "a pin needs `on`, `lead` or `replicas`");
}

/* 0 is refused: it would read as "nothing is allowed", and mean "no limit". */
static uint64_t read_limit_value(struct tenant *t, struct args *body, const char *name,
                                 enum quoit_limit_field field, uint64_t max)
{
    struct slice json = args_json(body, name);

    t->limit_fields |= json.data ? field : 0;
    return !json.data || slice_equal(json, slice_str("null")) ? 0 : args_number(body, name, 1, max);
}

static void read_limit(struct tenant *t, struct args *body)
{
    struct quoit_limit *l = &t->limit;

    l->quota_bytes = read_limit_value(t, body, "quota_bytes", QUOIT_LIMIT_QUOTA, LIMIT_QUOTA_BYTES);
    l->rate = read_limit_value(t, body, "rate", QUOIT_LIMIT_RATE, LIMIT_RATE_MAX);
    l->byte_rate =
        read_limit_value(t, body, "byte_rate", QUOIT_LIMIT_BYTE_RATE, LIMIT_BYTE_RATE_MAX);
    if (args_end(body) && !t->limit_fields)
        args_refuse(body, "a limit needs `quota_bytes`, `rate` or `byte_rate`");
}

static bool read_request(struct tenant *t, struct problem *problem)
{
    struct slice name = t->x->target.key;
    enum route route = t->x->target.route;
    struct args query, body;

    args_of_query(&query, t->x, problem);
    t->options.timeout_ms = args_timeout_ms(&query);
    if (!order_is_first_part(name))
        args_refuse(&query, "a tenant is what comes before the first colon of its keys: 1 to 64 "
                            "bytes, without a colon or a zero byte");
    t->edit.prefix = (struct quoit_bytes){name.data, name.len};
    t->limit.first_part = (const char *)name.data;
    args_of_json(&body, t->x, t->x->body, problem);
    if (route == ROUTE_limit) {
        read_limit(t, &body);
    } else if (route != ROUTE_tenant) {
        t->edit.kind = route == ROUTE_open ? QUOIT_CHANGE_OPEN : QUOIT_CHANGE_PIN;
        read_placement(&t->edit, &body);
    }
    return args_end(&query) && args_end(&body);
}

/* ---- the tenant's partitions --------------------------------------------------------------- */

static int refuse(struct tenant *t, int code, const char *text)
{
    t->result = (struct quoit_result){.code = code, .text = text};
    return code;
}

static bool holds_tenant(const struct tenant *t, const struct quoit_interval *v)
{
    uint8_t low[LIMIT_FIRST_PART_BYTES + 1] = {0}, high[LIMIT_FIRST_PART_BYTES + 1] = {0};
    struct slice name = t->x->target.key;
    struct order_span own = {slice_of(low, name.len + 1), slice_of(high, name.len + 1)};
    struct order_span span = {slice_of(v->low.data, v->low.len),
                              slice_of(v->high.data, v->high.len)};

    *slice_put(low, name) = 0;
    *slice_put(high, name) = 1;
    return !order_span_is_empty(order_span_common(own, span));
}

static int fetch_map(struct tenant *t)
{
    struct quoit_map *map = &t->map;

    if (quoit_map(t->q, t->edit.bucket, true, map, &t->options, &t->result) < 0)
        return t->result.code;
    for (; map->n_intervals > 0 && !holds_tenant(t, map->intervals[0]); map->n_intervals--)
        map->intervals++;
    while (map->n_intervals > 0 && !holds_tenant(t, map->intervals[map->n_intervals - 1]))
        map->n_intervals--;
    return map->n_intervals > 0
               ? 0
               : refuse(t, -QUOIT_ERR_DENIED, "you may not read the keys of this tenant");
}

struct tenant_state {
    bool is_closed, is_opening, is_moving;
    bool is_as_asked; /* in its placement */
};

static bool has_tag(const char *asked, const char *tag)
{
    return !asked || !strcmp(asked, *tag ? tag : "any");
}

static struct tenant_state state_of(const struct tenant *t)
{
    struct tenant_state s = {.is_as_asked = true};

    for (size_t i = 0; i < t->map.n_intervals; i++) {
        const struct quoit_interval *v = t->map.intervals[i];

        s.is_closed |= v->is_closed;
        s.is_opening |= v->is_opening;
        s.is_moving |= v->targets.n > 0;
        s.is_as_asked &= has_tag(t->edit.tag, v->tag) && has_tag(t->edit.lead, v->lead) &&
                         (!t->edit.n_replicas || t->edit.n_replicas == v->n_replicas);
    }
    return s;
}

static void write_texts(struct envelope *e, const char *name, const char *const *texts, size_t n)
{
    envelope_open(e, name, '[');
    for (size_t i = 0; i < n; i++)
        envelope_text(e, NULL, texts[i]);
    envelope_close(e, ']');
}

static int place(struct tenant *t)
{
    struct tenant_state s = state_of(t);
    const struct quoit_plan *plan;
    int code;

    if (!s.is_closed && s.is_as_asked && !t->edit.index_tag)
        return 0;
    if (!s.is_closed && t->edit.kind == QUOIT_CHANGE_OPEN)
        return refuse(t, -QUOIT_ERR_REFUSED,
                      "the tenant is already open, with another placement: pin it to move it");
    code = apply_edits_alone(t->q, &t->edit, 1, &t->result);
    plan = t->result.plan;
    if (code == -QUOIT_ERR_REFUSED && plan && plan->n_refusals > 0)
        return refuse(t, code, plan->refusals[0]);
    if (code < 0)
        return code;
    t->has_changed = true;
    t->epoch = plan->epoch;
    write_texts(&t->reply, "warnings", plan->warnings, plan->n_warnings);
    return 0;
}

/* Until the map shows the change, and an opened tenant accepts writes. */
static int await_change(struct tenant *t)
{
    uint32_t timeout_ms = t->options.timeout_ms;
    uint64_t until_ms = clock_ms() + (timeout_ms ? timeout_ms : t->x->config->cluster.timeout_ms);
    struct tenant_state s = state_of(t);

    while ((t->map.epoch <= t->epoch && (s.is_closed || !s.is_as_asked)) || s.is_opening) {
        if (clock_ms() >= until_ms)
            return refuse(t, -QUOIT_ERR_UNKNOWN_OUTCOME, "other nodes have not confirmed it yet");
        poll(NULL, 0, OPEN_CHECK_MS);
        if (fetch_map(t) < 0)
            return t->result.code;
        s = state_of(t);
    }
    return 0;
}

/* ---- the response -------------------------------------------------------------------------- */

static void write_partitions(struct tenant *t)
{
    struct envelope *e = &t->reply;
    struct tenant_state s = state_of(t);

    envelope_bool(e, "open", !s.is_closed && !s.is_opening);
    envelope_bool(e, "moving", s.is_moving);
    envelope_open(e, "partitions", '[');
    for (size_t i = 0; i < t->map.n_intervals; i++) {
        const struct quoit_interval *v = t->map.intervals[i];

        if (v->is_closed)
            continue;
        envelope_open(e, NULL, '{');
        if (*v->tag)
            envelope_text(e, "on", v->tag);
        if (*v->lead)
            envelope_text(e, "lead", v->lead);
        envelope_int(e, "replicas", v->n_replicas);
        write_texts(e, "nodes", v->nodes.names, v->nodes.n);
        envelope_close(e, '}');
    }
    envelope_close(e, ']');
}

static void write_limit(struct envelope *e, const struct quoit_limits *told)
{
    const struct quoit_limit *l = told->n_limits > 0 ? told->limits[0] : NULL;

    envelope_open(e, "limit", '{');
    if (l && l->quota_bytes)
        envelope_int(e, "quota_bytes", l->quota_bytes);
    if (l && l->rate)
        envelope_int(e, "rate", l->rate);
    if (l && l->byte_rate)
        envelope_int(e, "byte_rate", l->byte_rate);
    if (l && l->has_bytes)
        envelope_int(e, "used_bytes", l->used_bytes);
    envelope_close(e, '}');
}

static int run(struct tenant *t)
{
    struct quoit_limits limits = {.size = sizeof(limits)};
    struct quoit_result *r = &t->result;

    if (quoit_bucket_id(t->q, t->x->target.bucket, &t->edit.bucket, &t->options, r) < 0)
        return r->code;
    if (quoit_bucket_scheme(t->edit.bucket) != QUOIT_SCHEME_LIST)
        return refuse(t, -QUOIT_ERR_REFUSED, "only a bucket created with --by list has tenants");
    t->limit.bucket = t->edit.bucket;
    envelope_open(&t->reply, NULL, '{');
    if (fetch_map(t) < 0 || (t->edit.kind && (place(t) < 0 || await_change(t) < 0)))
        return r->code;
    write_partitions(t);
    if ((t->limit_fields
             ? quoit_limit_set(t->q, &t->limit, t->limit_fields, &limits, &t->options, r)
             : quoit_limit_list(t->q, &t->limit, true, &limits, &t->options, r)) < 0)
        return r->code;
    t->has_changed |= t->limit_fields != 0;
    write_limit(&t->reply, &limits);
    envelope_close(&t->reply, '}');
    return 0;
}

static void serve(struct exchange *x)
{
    struct tenant t = {.x = x,
                       .edit.size = sizeof(t.edit),
                       .limit.size = sizeof(t.limit),
                       .map.size = sizeof(t.map)};
    struct problem problem = {0};

    t.q = read_request(&t, &problem) ? pool_borrow(x, t.options.timeout_ms, &problem) : NULL;
    if (t.q) {
        int code = run(&t);

        if (code < 0)
            problem = problem_of(t.has_changed ? -QUOIT_ERR_UNKNOWN_OUTCOME : code, t.result.text);
        pool_return(x, t.q, code);
    }
    if (problem.status == 504)
        text_append(&problem.detail, "; it is safe to repeat the request");
    if (problem.status) {
        buf_deinit(&t.reply.out);
        problem_send(x, &problem);
    } else {
        problem_or_json(x, &t.reply, t.has_changed);
    }
}

void route_tenant(struct exchange *x)
{
    pool_run(x, SHARE_THREAD, serve);
}

void route_open(struct exchange *x)
{
    route_tenant(x);
}

void route_pin(struct exchange *x)
{
    route_tenant(x);
}

void route_limit(struct exchange *x)
{
    route_tenant(x);
}
