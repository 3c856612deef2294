/* problem: see problem.h. */
#include "client/command/gateway/problem.h"

#define MEDIA_PROBLEM "application/problem+json"
#define CODES_MAX 20 /* of one status */
#define E(name) (-QUOIT_ERR_##name)

/* The first row is the default. Without a `type`, RFC 9457 asks for the status phrase as title. */
static const struct status {
    unsigned number;
    const char *title;
    int codes[CODES_MAX];
} statuses[] = {
    {500, "Internal Server Error", {0}},
    {400, "Bad Request", {E(BAD_REQUEST), E(KEY_EMPTY), E(KEY_TOO_LARGE)}},
    {401, "Unauthorized", {E(LOGIN)}},
    {403, "Forbidden", {E(DENIED)}},
    {404, "Not Found", {QUOIT_NOT_FOUND, E(UNKNOWN_BUCKET)}},
    {405, "Method Not Allowed", {0}},
    {408, "Request Timeout", {0}},
    {409,
     "Conflict",
     {E(NOT_STRONG), E(NOT_NUMBER), E(NOT_JSON), E(OVERFLOW), E(WRONG_TYPE), E(REFUSED),
      E(ARCHIVED), E(STANDBY)}},
    {410, "Gone", {E(TOO_OLD)}},
    {412, "Precondition Failed", {QUOIT_CONFLICT}},
    {413, "Content Too Large", {E(VALUE_TOO_LARGE), E(FRAME_TOO_LARGE)}},
    {415, "Unsupported Media Type", {0}},
    {422, "Unprocessable Content", {0}},
    {428, "Precondition Required", {0}},
    {429, "Too Many Requests", {0}},
    {431, "Request Header Fields Too Large", {0}},
    {501, "Not Implemented", {E(UNSUPPORTED), E(LEVEL), E(LEVEL_LOW)}},
    {503,
     "Service Unavailable",
     {E(OVERLOADED), E(TOO_MANY_CONNECTIONS), E(DEADLINE), E(NO_QUORUM), E(CLOCK), E(NOT_OWNER),
      E(NOT_YET), E(NOT_READY), E(SHUTTING_DOWN), E(NO_MEMORY), E(UNREACHABLE), E(CLOSED), E(FULL),
      E(SLOW), E(SUSPECT), E(SWITCHED), E(STALE_PLAN)}},
    {504, "Gateway Timeout", {E(UNKNOWN_OUTCOME)}},
    {507, "Insufficient Storage", {E(NO_SPACE)}},
};
#define N_STATUSES (sizeof(statuses) / sizeof(statuses[0]))

static unsigned status_of(int code)
{
    for (size_t i = 0; i < N_STATUSES; i++)
        for (size_t j = 0; j < CODES_MAX; j++)
            if (statuses[i].codes[j] == code)
                return statuses[i].number;
    return statuses[0].number;
}

static const char *title_of(unsigned status)
{
    for (size_t i = 0; i < N_STATUSES; i++)
        if (statuses[i].number == status)
            return statuses[i].title;
    return statuses[0].title;
}

struct problem problem_of(int code, const char *text)
{
    uint32_t wait_ms = quoit_retry_after_ms(code, text);

    return (struct problem){.status = wait_ms ? 429 : status_of(code),
                            .code = quoit_error_name(code),
                            .retry_after_s = wait_ms / 1000 + (wait_ms % 1000 > 0),
                            .detail =
                                text_format("%s", text && *text ? text : quoit_error_text(code))};
}

struct problem problem_of_unread_marker(const char *why)
{
    struct problem p = problem_of(E(UNKNOWN_OUTCOME),
                                  "this attempt wrote nothing, but an earlier one may have: retry "
                                  "with the same Idempotency-Key");

    text_append(&p.detail, " (%s)", why);
    return p;
}

void problem_open(struct envelope *e, const char *name, const struct problem *p)
{
    envelope_open(e, name, '{');
    envelope_text(e, "title", title_of(p->status));
    envelope_int(e, "status", p->status);
    envelope_text(e, "code", p->code);
    envelope_text(e, "detail", p->detail.s);
}

/* A browser's EventSource gives up after any status but 200, and reconnects after a stream ends. */
static bool finishes_as_event(struct exchange *x, const struct problem *p, struct envelope *e)
{
    const char *accept = x->target.route == ROUTE_watch ? exchange_header(x, "Accept") : NULL;
    struct envelope stream = {0};

    if ((p->status != 429 && p->status != 503) || !accept || strcmp(accept, MEDIA_EVENTS) != 0)
        return false;
    envelope_literal(&stream, text_format("retry: %u000\nevent: error\ndata: ",
                                          p->retry_after_s ? p->retry_after_s : 1)
                                  .s);
    envelope_json(&stream, NULL, buf_slice(&e->out));
    envelope_literal(&stream, "\n");
    exchange_reply(x, 200, MEDIA_EVENTS,
                   e->has_failed || stream.has_failed ? slice_str("") : buf_slice(&stream.out));
    buf_deinit(&stream.out);
    buf_deinit(&e->out);
    return true;
}

void problem_finish(struct exchange *x, const struct problem *p, struct envelope *e)
{
    envelope_literal(e, "}\n");
    if (finishes_as_event(x, p, e))
        return;
    if (p->status == 429 || p->status == 503)
        exchange_add_header(x, "Retry-After",
                            text_format("%u", p->retry_after_s ? p->retry_after_s : 1).s);
    if (e->has_failed)
        exchange_reply(x, p->status, NULL, slice_str(""));
    else
        exchange_reply(x, p->status, MEDIA_PROBLEM, buf_slice(&e->out));
    buf_deinit(&e->out);
}

static bool may_be_retry(const struct exchange *x)
{
    enum route r = x->target.route;

    return (r == ROUTE_put || r == ROUTE_delete || r == ROUTE_patch || r == ROUTE_increment ||
            r == ROUTE_expire || r == ROUTE_transaction || r == ROUTE_cancel) &&
           exchange_header(x, "Idempotency-Key");
}

void problem_send(struct exchange *x, const struct problem *p)
{
    struct problem sent = *p;
    struct envelope e = {0};

    if ((p->status == 500 || p->status == 503) && may_be_retry(x))
        sent = problem_of_unread_marker(p->detail.s);
    else if (p->status >= 500 && x->target.route == ROUTE_outcome)
        sent = problem_of(E(UNKNOWN_OUTCOME), p->detail.s);
    problem_open(&e, NULL, &sent);
    problem_finish(x, &sent, &e);
}

void problem_reply(struct exchange *x, unsigned status, const char *code, const char *detail)
{
    struct problem p = {.status = status, .code = code, .detail = text_format("%s", detail)};

    problem_send(x, &p);
}

void problem_reply_code(struct exchange *x, int code, const char *text)
{
    struct problem p = problem_of(code, text);

    problem_send(x, &p);
}

void problem_or_json(struct exchange *x, struct envelope *e, bool has_written)
{
    envelope_literal(e, "\n");
    if (e->has_failed)
        problem_reply_code(x, has_written ? E(UNKNOWN_OUTCOME) : E(NO_MEMORY),
                           "the request has run, but the gateway has no memory for its response");
    else
        exchange_reply(x, 200, MEDIA_JSON, buf_slice(&e->out));
    buf_deinit(&e->out);
}
