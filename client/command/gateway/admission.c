/* admission: the checks that a request passes before it reaches its handler. */
#include "client/command/gateway/problem.h"
#include "client/command/gateway/server.h"
#include "proto/tls/crypto.h"

static void answer_options(struct exchange *x)
{
    const char *asked = exchange_header(x, "Access-Control-Request-Headers");

    if (exchange_header(x, "Origin")) {
        exchange_add_header(x, "Access-Control-Allow-Methods", x->target.allow);
        exchange_add_header(x, "Access-Control-Max-Age", "600");
        if (asked && *asked)
            exchange_add_header(x, "Access-Control-Allow-Headers", asked);
    }
    exchange_reply(x, 204, NULL, slice_of(NULL, 0));
}

static void check_route(struct request *r)
{
    struct exchange *x = &r->x;
    const char *why = NULL, *coding = exchange_header(x, "Content-Encoding");
    unsigned status = target_parse(r->method, r->url, &x->target, &why);

    if (status == 405)
        exchange_add_header(x, "Allow", x->target.allow);
    if (status == 405 && !strcmp(r->method, "OPTIONS"))
        answer_options(x);
    else if (status == 405)
        problem_reply(x, status, "METHOD_NOT_ALLOWED", why);
    else if (status)
        problem_reply(x, status, status == 404 ? "NO_ROUTE" : "BAD_REQUEST", why);
    else if (!strcmp(r->method, "POST") && !exchange_has_type(x, "application/json"))
        problem_reply(x, 415, "UNSUPPORTED_MEDIA_TYPE",
                      "POST needs Content-Type: application/json");
    else if (coding && strcasecmp(coding, "identity") != 0)
        problem_reply(x, 415, "UNSUPPORTED_MEDIA_TYPE", "send the body without Content-Encoding");
    else if (exchange_header(x, "Content-Range"))
        problem_reply(x, 400, "BAD_REQUEST", "a value is written whole, without Content-Range");
    else if (route_is_open(x->target.route) && r->is_admitted_first)
        problem_reply(x, 400, "BAD_REQUEST", "this route takes no body");
}

void admission_check_headers(struct request *r)
{
    struct exchange *x = &r->x;
    const char *chunked = exchange_header(x, "Transfer-Encoding");
    const char *trace = exchange_header(x, "traceparent");
    uint64_t len;
    bool is_framed = headers_body_length(exchange_header(x, "Content-Length"), chunked, &len);

    /* A refusal before the body ends the connection, so a small body is read first. */
    r->is_admitted_first =
        !is_framed || chunked || len > REQUEST_SMALL_BYTES || exchange_header(x, "Expect");
    x->is_head = !strcmp(r->method, "HEAD");
    x->trace = quoit_trace(NULL, trace) == 0 ? trace : NULL;
    r->caller =
        headers_caller(x->config, r->connection->peer, exchange_header(x, "X-Forwarded-For"));
    cidr_ip_text(&r->caller, r->address);
    if (!is_framed)
        problem_reply(x, 400, "BAD_REQUEST",
                      "a body needs either one Content-Length, or Transfer-Encoding: chunked");
    else if (!headers_allow_host(x->config, exchange_header(x, "Host")))
        problem_reply(x, 403, "HOST_NOT_ALLOWED",
                      "this host name is not in the gateway's --allow-host");
    else if (!headers_allow_origin(x->config, exchange_header(x, "Origin"),
                                   exchange_header(x, "Sec-Fetch-Site")))
        problem_reply(x, 403, "ORIGIN_NOT_ALLOWED",
                      "the origin of this web page is not in the gateway's --allow-origin");
    else if (len > GATEWAY_BODY_BYTES_MAX)
        exchange_request_refuse_size(r);
    else
        check_route(r);
}

static void find_login(struct request *r)
{
    struct connection *c = r->connection;
    uint64_t previous_id = memcmp(&c->caller, &r->caller, sizeof(c->caller)) == 0 ? c->login_id : 0;
    struct credentials wanted;
    const char *why =
        headers_credentials(r->x.config, exchange_header(&r->x, "Authorization"), &wanted);

    if (why)
        problem_reply_code(&r->x, -QUOIT_ERR_LOGIN, why);
    else
        r->login =
            login_cache_get(&r->loop->logins, &wanted, &r->caller, previous_id, r->loop->now_ms);
    /* Every other route asks a node, which checks the login itself. */
    if (r->login)
        r->needs_fresh_login = !login_cache_renew(r->login, r->x.target.route == ROUTE_query ||
                                                                r->x.target.route == ROUTE_execute);
    c->login_id = r->login ? r->login->id : 0;
    c->caller = r->caller;
    crypto_wipe(&wanted, sizeof(wanted));
}

static bool take_connection_share(struct request *r)
{
    if (!r->has_connection_share)
        r->has_connection_share = share_take(r->x.share, SHARE_CONNECTION, 1);
    if (!r->has_connection_share) {
        struct problem p = share_problem(r->x.share, SHARE_CONNECTION);

        problem_send(&r->x, &p);
    }
    return r->has_connection_share;
}

bool admission_log_in(struct request *r)
{
    r->awaits_login = false;
    if (r->status || route_is_open(r->x.target.route))
        return !r->status;
    if (!r->login)
        find_login(r);
    if (!r->login || r->login->is_pending || (r->needs_fresh_login && r->login->is_renewing)) {
        r->awaits_login = !r->status;
        return false;
    }
    if (r->login->code < 0 && (r->login->is_refused || r->needs_fresh_login)) {
        struct problem p = problem_of(r->login->code, r->login->why.s);

        if (r->login->code == -QUOIT_ERR_OVERLOADED && strstr(p.detail.s, "wrong passwords"))
            p.status = 429;
        exchange_delay_reply(&r->x);
        problem_send(&r->x, &p);
        return false;
    }
    r->needs_fresh_login = false;
    r->x.share = r->login->share;
    r->x.q = r->login->q;
    r->x.bucket_cache = &r->login->bucket_cache;
    r->x.user = r->login->user;
    r->x.security = login_cache_security(r->login, r->address);
    return take_connection_share(r);
}
