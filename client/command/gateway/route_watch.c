/* route_watch: a bucket's change feed as server-sent events.
 *
 * An event id is a resume token, and covers only what precedes it in the stream. A token has
 * kilobytes, so most events carry none; a later block without data then brings the id up to date.
 * While the client does not read, the thread blocks, and asks the nodes for nothing more.
 */
#include "client/command/gateway/pool.h"
#include "client/command/gateway/records.h"
#include "proto/os/clocks.h"

#define ID_EVERY_MS 1000u
#define HEARTBEAT_MS 15000u         /* well below the idle timeout of common proxies */
#define READ_AHEAD_BYTES (1u << 20) /* the library's default is too much for 256 watches */

struct feed {
    struct exchange *x;
    struct quoit_query query;
    struct quoit_watch_how how;
    struct quoit_options options;
    struct quoit *q;
    struct quoit_watch *watch;
    struct envelope pending;
    uint64_t id_ms;    /* when the last id was written */
    bool is_id_behind; /* events have followed it */
};

static void end_block(struct feed *f, bool has_id)
{
    const char *token = has_id ? quoit_watch_token(f->watch) : NULL;

    if (token) {
        envelope_literal(&f->pending, "id: ");
        envelope_literal(&f->pending, token);
        envelope_literal(&f->pending, "\n");
        f->id_ms = clock_ms();
    }
    f->pending.has_failed |= has_id && !token;
    f->is_id_behind = !has_id;
    envelope_literal(&f->pending, "\n");
}

static void write_event(struct feed *f, const struct quoit_event *event)
{
    struct envelope *e = &f->pending;

    switch (event->kind) {
    case QUOIT_EVENT_PUT:
        envelope_literal(e, "event: put\ndata: ");
        records_write(e, &event->record, !f->query.keys_only, event->type, event->expires_ms);
        break;
    case QUOIT_EVENT_DEL:
        envelope_literal(e, "event: delete\ndata: ");
        records_write(e, &event->record, false, QUOIT_TYPE_STRING, 0);
        break;
    case QUOIT_EVENT_DROP:
        envelope_literal(e, "event: drop\ndata: {");
        envelope_bytes(e, "start", slice_of(event->start, event->start_len));
        envelope_bytes(e, "end", slice_of(event->end, event->end_len));
        envelope_bool(e, "by_first_part", event->by_first_part);
        envelope_close(e, '}');
        break;
    case QUOIT_EVENT_READY:
        envelope_literal(e, "event: ready\ndata: {}");
        break;
    }
    envelope_literal(e, "\n");
    end_block(f, event->kind == QUOIT_EVENT_READY || clock_ms() - f->id_ms >= ID_EVERY_MS);
}

static void write_error(struct feed *f, const struct quoit_result *result)
{
    struct problem p = problem_of(result->code, result->text);

    envelope_literal(&f->pending, "event: error\ndata: ");
    problem_open(&f->pending, NULL, &p);
    envelope_literal(&f->pending, "}\n\n");
}

static bool flush(struct feed *f)
{
    struct buf *out = &f->pending.out;
    bool is_sent =
        !f->pending.has_failed && (out->len == 0 || exchange_write(f->x, buf_slice(out)));

    buf_deinit(out); /* an idle watch must not hold on to the room of a large value */
    return is_sent;
}

/* False if the stream has broken off. */
static bool follow(struct feed *f)
{
    /* With this id, a client that is cut off before its first event loses nothing. */
    envelope_literal(&f->pending, "retry: 1000\n");
    end_block(f, true);
    while (!quoit_watch_has_failed(f->watch) && !exchange_is_stopping(f->x)) {
        struct quoit_event event = {.size = sizeof(event)};
        struct quoit_result result;
        int r = quoit_watch_next(f->watch, f->pending.out.len ? 0 : POOL_TICK_MS, &event, &result);

        if (r == 0)
            write_event(f, &event);
        else if (r < 0)
            write_error(f, &result);
        if (r == 0 && f->pending.out.len < POOL_CHUNK_BYTES && !f->pending.has_failed)
            continue;
        if (clock_ms() - f->id_ms >= (f->is_id_behind ? ID_EVERY_MS : HEARTBEAT_MS)) {
            envelope_literal(&f->pending, ": heartbeat\n");
            end_block(f, true);
        }
        if (!flush(f) || exchange_is_gone(f->x))
            return false;
    }
    end_block(f, true);
    return flush(f);
}

static bool read_request(struct feed *f, struct problem *p)
{
    const char *header = exchange_header(f->x, "Last-Event-ID"), *token = NULL;
    struct args a;

    args_of_query(&a, f->x, p);
    f->options = args_options(&a);
    f->query = records_query(&a);
    f->how.initial = args_bool(&a, "initial");
    if (args_end(&a) && f->x->target.route == ROUTE_watch_post) {
        args_of_json(&a, f->x, f->x->body, p);
        token = args_text(&a, "token");
    }
    /* A client that reconnects by itself repeats its URL and body, so the header is newer. */
    f->how.token = header && *header ? header : token && *token ? token : NULL;
    f->how.initial &= !f->how.token;
    return args_end(&a);
}

static bool is_unwanted(void *x)
{
    return exchange_is_gone(x) || exchange_is_stopping(x);
}

static bool open_watch(struct feed *f, struct problem *ret_problem)
{
    struct quoit_config config = f->x->config->cluster;
    char why[QUOIT_WHY_BYTES] = "";
    struct quoit_result result = {.text = why};
    int r;

    config.max_bytes = READ_AHEAD_BYTES;
    r = quoit_new_secure(&config, &f->x->security, why, &f->q);
    if (r == 0) {
        quoit_trace(f->q, f->x->trace);
        quoit_stop_when(f->q, is_unwanted, f->x);
        r = quoit_bucket_id(f->q, f->x->target.bucket, &f->options.bucket, &f->options, &result);
        if (r == 0)
            r = quoit_watch_open(f->q, &f->query, &f->how, &f->options, &f->watch, &result);
        quoit_stop_when(f->q, NULL, NULL);
    }
    if (r < 0)
        *ret_problem = problem_of(r, result.text);
    return r == 0;
}

static void serve(struct exchange *x)
{
    struct feed f = {.x = x, .how = {.size = sizeof(f.how)}, .pending = {.is_one_line = true}};
    struct problem p = {0};

    if (!read_request(&f, &p) || !open_watch(&f, &p)) {
        problem_send(x, &p);
    } else if (x->is_head) {
        exchange_reply(x, 200, MEDIA_EVENTS, slice_str(""));
    } else {
        exchange_add_header(x, "X-Accel-Buffering", "no");
        exchange_stream(x, MEDIA_EVENTS);
        exchange_end(x, follow(&f));
    }
    quoit_watch_close(f.watch);
    quoit_free(f.q);
}

void route_watch(struct exchange *x)
{
    pool_run(x, SHARE_WATCH, serve);
}

void route_watch_post(struct exchange *x)
{
    route_watch(x);
}
