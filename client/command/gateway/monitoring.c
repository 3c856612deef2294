/* monitoring: the log, the metrics, and the routes that need no login.
 *
 * Neither the log nor the metrics show keys, values or SQL.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/command/gateway/problem.h"
#include "client/command/gateway/server.h"
#include "proto/os/clocks.h"

#define STATUS_END 600u
#define STATUS_UNANSWERED 499u /* as in nginx: the connection closed first */
#define N_BOUNDS (sizeof(bounds_s) / sizeof(bounds_s[0]))
#define ROUTE_NAME(name, ...) #name,
#define TEXT_TYPE "text/plain; charset=utf-8"
#define DURATION "quoit_gateway_request_duration_seconds"
#define SHARE_USED "quoit_gateway_share_used"
#define SHARE_REFUSALS "quoit_gateway_share_refusals_total"

static const char *const route_names[] = {ROUTES(ROUTE_NAME) "none"};
static const double bounds_s[] = {0.00025, 0.001, 0.0025, 0.01, 0.025, 0.1, 0.25, 1, 2.5, 10};
static const uint8_t openapi[] = {
#include "client/command/gateway/openapi_bytes.h"
};

struct route_metrics {
    _Atomic uint64_t by_status[STATUS_END], by_duration[N_BOUNDS + 1], total_us;
};

void monitoring_log(const char *level, const char *format, ...)
{
    char line[TEXT_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(line, sizeof(line), format, args);
    va_end(args);
    fprintf(stderr, "%s %s %s\n", text_moment(clock_wall_ms()).s, level, text_safe(line).s);
}

void monitoring_unusable_bucket(struct exchange *x)
{
    if (!atomic_exchange(&request_of(x)->loop->server->has_warned, true))
        monitoring_log("warn",
                       "the --idempotency-bucket %s is missing or not strong, so clients cannot "
                       "retry writes safely",
                       x->config->idempotency_bucket);
}

struct route_metrics *monitoring_new(void)
{
    return calloc(ROUTE_NONE + 1, sizeof(struct route_metrics));
}

void monitoring_record(const struct request *r)
{
    const struct exchange *x = &r->x;
    struct route_metrics *m = &r->loop->server->metrics[x->target.route];
    unsigned status = r->is_responding ? r->status : STATUS_UNANSWERED;
    uint64_t us = (clock_ns() - r->start_ns) / 1000;
    size_t i = 0;

    while (i < N_BOUNDS && (double)us > bounds_s[i] * 1e6)
        i++;
    m->by_status[status % STATUS_END]++;
    m->by_duration[i]++;
    m->total_us += us;
    if (x->config->logs_requests)
        monitoring_log("info",
                       "request method=%s route=%s status=%u us=%" PRIu64
                       " from=%s user=%s trace=%.55s",
                       r->method, route_names[x->target.route], status, us, x->address, x->user,
                       x->trace ? x->trace : "");
}

static void print_family(FILE *to, const char *name, const char *type, const char *help)
{
    fprintf(to, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static void print_gauge(FILE *to, const char *name, size_t value, const char *help)
{
    print_family(to, name, "gauge", help);
    fprintf(to, "%s %zu\n", name, value);
}

static void print_durations(FILE *to, const char *route, const struct route_metrics *m)
{
    uint64_t n = 0;

    for (size_t i = 0; i <= N_BOUNDS; i++) {
        n += m->by_duration[i];
        fprintf(to, DURATION "_bucket{route=\"%s\",le=\"%s\"} %" PRIu64 "\n", route,
                i < N_BOUNDS ? text_format("%g", bounds_s[i]).s : "+Inf", n);
    }
    fprintf(to, DURATION "_sum{route=\"%s\"} %.6f\n", route, (double)m->total_us / 1e6);
    fprintf(to, DURATION "_count{route=\"%s\"} %" PRIu64 "\n", route, n);
}

static void print_shares(FILE *to, struct shares *shares)
{
    struct share_usage usage[SHARE_N_RESOURCES];

    print_family(to, SHARE_USED, "gauge", "What all users together hold of a resource.");
    for (enum share_resource i = 0; i < SHARE_N_RESOURCES; i++) {
        usage[i] = shares_usage(shares, i);
        fprintf(to, SHARE_USED "{resource=\"%s\"} %" PRIu64 "\n", usage[i].name, usage[i].used);
    }
    print_family(to, SHARE_REFUSALS, "counter", "Refusals because a user's share was used up.");
    for (size_t i = 0; i < SHARE_N_RESOURCES; i++)
        fprintf(to, SHARE_REFUSALS "{resource=\"%s\"} %" PRIu64 "\n", usage[i].name,
                usage[i].n_refused);
}

static void print_metrics(FILE *to, const struct server *s)
{
    print_gauge(to, "quoit_gateway_ready", s->is_ready, "1 if a node answered the last ping.");
    print_gauge(to, "quoit_gateway_connections", s->n_connections, "Open HTTP connections.");
    print_gauge(to, "quoit_gateway_connections_max", s->connections_max, "The connection limit.");
    print_gauge(to, "quoit_gateway_requests_in_flight", s->n_requests, "Unfinished requests.");
    print_gauge(to, "quoit_gateway_buffered_bytes",
                shares_usage(s->config.shares, SHARE_MEMORY).used,
                "Memory that large requests and responses hold.");
    print_shares(to, s->config.shares);
    print_family(to, "quoit_gateway_requests_total", "counter", "Finished requests.");
    for (size_t r = 0; r <= ROUTE_NONE; r++)
        for (unsigned status = 0; status < STATUS_END; status++)
            if (s->metrics[r].by_status[status] > 0)
                fprintf(to,
                        "quoit_gateway_requests_total{route=\"%s\",status=\"%u\"} %" PRIu64 "\n",
                        route_names[r], status, s->metrics[r].by_status[status]);
    print_family(to, DURATION, "histogram", "From the request line to the end of the response.");
    for (size_t r = 0; r <= ROUTE_NONE; r++)
        if (s->metrics[r].total_us > 0)
            print_durations(to, route_names[r], &s->metrics[r]);
}

void route_metrics(struct exchange *x)
{
    char *page = NULL;
    size_t len = 0;
    FILE *to = open_memstream(&page, &len);

    if (to)
        print_metrics(to, request_of(x)->loop->server);
    if (to && fclose(to) == 0 && page)
        exchange_reply(x, 200, TEXT_TYPE "; version=0.0.4", slice_of(page, len));
    else
        exchange_request_refuse_memory(request_of(x));
    free(page);
}

void route_healthz(struct exchange *x)
{
    exchange_reply(x, 200, TEXT_TYPE, slice_str("ok\n"));
}

void route_readyz(struct exchange *x)
{
    struct slice writable = target_param(&x->target, "writable");

    if (writable.len > 0)
        problem_reply(x, 400, "BAD_REQUEST", "`writable` takes a bucket only on a node's /readyz");
    else if (exchange_is_stopping(x))
        problem_reply(x, 503, "SHUTTING_DOWN", "the gateway is stopping");
    else if (!request_of(x)->loop->server->is_ready)
        problem_reply(x, 503, "NOT_READY", "the gateway reaches no serving node; its log says why");
    else if (writable.data && request_of(x)->loop->server->has_standby)
        problem_reply(x, 503, "NOT_READY", "the cluster is a read-only standby");
    else
        exchange_reply(x, 200, TEXT_TYPE, slice_str("ready\n"));
}

void route_openapi(struct exchange *x)
{
    exchange_reply(x, 200, "application/json", slice_of(openapi, sizeof(openapi)));
}
