/* watch: the change feed functions of quoit.h. It runs a watcher on a handle: sends its requests,
 * and polls.
 *
 * As in scan_executor.c, requests are submitted only during the application's calls, never in a
 * callback. A watch uses at most half of the handle's max_requests. Within a page, quoit_watch_next
 * makes no system call; before it returns the first event of a page, it sends the next requests.
 */
#include <stdlib.h>

#include "client/library/handle.h"
#include "client/library/scan/query_args.h"
#include "client/library/watch/watcher.h"
#include "client/library/watch_history.h"
#include "client/library/watch_start.h"
#include "proto/base/array.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"
#include "proto/level.h"
#include "proto/results/sized.h"
#include "proto/scan_window.h"
#include "proto/version.h"

#define STALE_PAUSE_MS 20u /* before the ring is asked for again, if a node's was too old */
/* Long polls on one connection, beyond which watches poll. Other requests need room among the
 * SESSION_CONN_FLIGHT_MAX. A sync sends a request beside each long poll, and a node that has
 * stopped reading the connection resumes only at half that number. */
#define LONG_POLLS_MAX 896u
#define LONG_POLLS_SYNCED_MAX 256u
#define NO_FEED "the bucket has no change feed: `quoit admin bucket set %.*s --feed 1d` turns it on"

/* A request that the session holds. */
struct flight {
    struct flight *next;
    struct quoit_watch *watch;
    uint64_t id;
    bool has_ended, is_long_poll, is_catch_up;
};

struct quoit_watch {
    struct quoit *q;
    struct quoit_options options; /* with the handle's defaults filled in */
    struct wire_id trace_id;      /* the handle's, when the watch began */
    struct query query;
    struct watcher *watcher;
    struct flight *flights;
    uint64_t now_ms;        /* when the clock was read last */
    uint64_t limit, actual; /* of the node's TOO_OLD */
    struct buf token;
    bool has_synced;
    bool has_failed; /* a call has returned a final failure; a read-ahead can meet it earlier */
};

static int tell_failure(struct quoit_watch *w, struct quoit_result *ret)
{
    const char *text;
    int code = watcher_failure(w->watcher, &text);

    w->has_failed = watcher_has_failed(w->watcher);
    handle_tell(w->q, code, text, ret);
    if (ret && code == -ERR_TOO_OLD) {
        ret->limit = w->limit;
        ret->actual = w->actual;
    }
    return code;
}

/* ---- requests ------------------------------------------------------------------------------ */

static void end_flight(struct flight *f)
{
    f->has_ended = true;
    f->watch->q->n_catch_up_requests -= f->is_catch_up;
}

static void take_answer(const struct session_done *done)
{
    struct flight *f = done->told;

    end_flight(f);
    if (done->code == -ERR_TOO_OLD && watcher_awaits(f->watch->watcher, f->id)) {
        f->watch->limit = done->limit;
        f->watch->actual = done->actual;
    }
    if (done->attempts > 1)
        watcher_note_retried(f->watch->watcher, f->id);
    if (done->code < 0)
        watcher_failed(f->watch->watcher, client_uv_clock(), f->id, done->code, done->text);
    else
        watcher_answer(f->watch->watcher, client_uv_clock(), f->id, done->response);
}

static bool is_long_poll(const struct watcher_ask *ask)
{
    return ask->request.op == OP_CHANGES && ask->request.u.changes->wait_ms > 0;
}

static void submit(struct quoit_watch *w, const struct watcher_ask *ask)
{
    struct flight *f = malloc(sizeof(*f));
    struct session_request req = {.wire = ask->request,
                                  .timeout_ms = ask->timeout_ms,
                                  .lane = w->options.lane,
                                  .flags = w->options.flags | SESSION_PAGE | SESSION_HASTY,
                                  .take = take_answer,
                                  .told = f};
    struct wire_changes_request changes;
    int e = -ERR_NO_MEMORY;

    req.wire.trace_id = w->trace_id;
    req.wire.mirror = w->q->read_mirror;
    req.wire.key.bucket = w->options.bucket; /* it may have BUCKET_ITSELF */
    if (req.wire.op == OP_CHANGES) {
        changes = *ask->request.u.changes;
        changes.bucket = w->options.bucket;
        req.wire.u.changes = &changes;
        req.flags |= SESSION_FAIL_FAST; /* probes wait for nodes, with a shorter time-out */
    }
    if (f)
        e = session_submit(&w->q->session, w->now_ms, &req);
    if (e < 0) {
        free(f);
        watcher_failed(w->watcher, w->now_ms, ask->id, e, (struct slice){0});
        return;
    }
    *f = (struct flight){.next = w->flights,
                         .watch = w,
                         .id = ask->id,
                         .is_long_poll = is_long_poll(ask),
                         .is_catch_up = ask->request.op == OP_SCAN};
    w->q->n_catch_up_requests += f->is_catch_up;
    w->flights = f;
}

/* Frees the requests that have ended, and those that the watcher, if any, has withdrawn. Each sync
 * withdraws the long polls, but their nodes keep them. So they stay in the session, and count. */
static void sweep(struct quoit_watch *w)
{
    for (struct flight **link = &w->flights; *link;) {
        struct flight *f = *link;

        if (!f->has_ended && w->watcher &&
            ((f->is_long_poll && w->has_synced) || watcher_awaits(w->watcher, f->id))) {
            link = &f->next;
            continue;
        }
        if (!f->has_ended) {
            session_withdraw(&w->q->session, f);
            end_flight(f);
        }
        *link = f->next;
        free(f);
    }
}

static bool may_wait(const struct quoit_watch *w, const struct wire_id *node)
{
    const struct session *s = &w->q->session;
    uint32_t n = pool_n_long_polls(&s->pool, node);

    return w->has_synced ? n < LONG_POLLS_SYNCED_MAX && s->n_pending < s->config.requests_max / 2
                         : n < LONG_POLLS_MAX;
}

/* After a node's failure, the watches of hundreds of buckets catch up at once. Together they get
 * about one watch's widest window. More would overload the nodes, time out, and start over. */
static uint32_t catch_up_limit(const struct quoit *q)
{
    if (q->n_catch_up_requests >= SCAN_WINDOW_MAX)
        return 1;
    return q->session.n_pending >= q->session.config.requests_max / 2 ? SCAN_WINDOW_MIN : 0;
}

static void submit_all(struct quoit_watch *w)
{
    const struct session *s = &w->q->session;
    struct watcher_ask ask;

    while (session_has_room(s, 0)) {
        watcher_limit_catch_up(w->watcher, catch_up_limit(w->q));
        if (!watcher_ask(w->watcher, w->now_ms, &ask))
            break;
        if (is_long_poll(&ask) && !may_wait(w, &ask.request.u.changes->node))
            watcher_postpone(w->watcher, w->now_ms, ask.id);
        else
            submit(w, &ask);
    }
    sweep(w);
}

/* Sends what the watcher asks for, and runs one turn of the handle, which ends by until_ms. */
static void poll_until(struct quoit_watch *w, uint64_t until_ms)
{
    submit_all(w);
    until_ms = min_u64(until_ms, watcher_wake_ms(w->watcher, w->now_ms));
    until_ms = min_u64(until_ms, w->now_ms + w->options.timeout_ms);
    handle_turn(w->q, handle_wait_ms(w->q, minus_u64(until_ms, w->now_ms)));
    w->now_ms = client_uv_clock();
}

/* ---- opening ------------------------------------------------------------------------------- */

static bool has_newest_ring(const struct session *s)
{
    return s->route && route_ring(s->route)->epoch >= s->epoch_seen;
}

/* Fetches a ring that is as new as any of which the handle has heard. */
static int fetch_ring(struct quoit_watch *w, struct quoit_result *ret)
{
    const struct session *s = &w->q->session;
    uint64_t until_ms = client_uv_clock() + w->options.timeout_ms;

    for (;;) {
        uint64_t epoch = s->epoch_seen;
        struct session_request req = {.wire.op = OP_RING};
        int e = handle_wait_for(
            w->q, handle_submit(w->q, &req, &w->options, handle_on_waited, NULL), ret);

        if (e < 0 || route_ring(s->route)->epoch >= epoch)
            return e;
        if (client_uv_clock() >= until_ms)
            return handle_tell(w->q, -ERR_NOT_YET, err_text(-ERR_NOT_YET), ret);
        handle_turn(w->q, STALE_PAUSE_MS);
    }
}

static int make_watcher(struct quoit_watch *w, const struct quoit_watch_how *how,
                        struct quoit_result *ret)
{
    const struct wire_ring *ring = route_ring(w->q->session.route);
    int at = array_search_u32(ring->buckets, ring->n_buckets, w->query.bucket);
    struct bucket bucket = wire_ring_bucket(ring, at < 0 ? 0 : (size_t)at);
    struct watcher_config config = {.cluster = ring->cluster_id,
                                    .bucket = w->query.bucket,
                                    .feed = bucket.feed,
                                    .epoch = ring->epoch,
                                    .n_partitions = ring->n_partitions,
                                    .maps = &w->q->session.maps,
                                    .range = w->query.range,
                                    .keys = w->query.keys,
                                    .level =
                                        w->options.level == QUOIT_ALL ? LEVEL_ALL : LEVEL_QUORUM,
                                    .keys_only = w->query.keys_only,
                                    .initial = how->initial,
                                    .once = how->once,
                                    .lazy = how->lazy,
                                    .n_remembered = how->n_remembered,
                                    .replica = how->replica,
                                    .timeout_ms = w->options.timeout_ms,
                                    .requests_max = (w->q->session.config.requests_max + 1) / 2,
                                    .bytes_max = w->q->config.max_bytes,
                                    .jitter = pool_random(&w->q->session.pool, UINT32_MAX)};
    char text[sizeof(NO_FEED) + LIMIT_NAME_BYTES] = "";
    const char *why;
    int e;

    if (ring->level < LEVEL_FEED)
        return handle_tell(w->q, -ERR_LEVEL_LOW, SESSION_NO_FEEDS, ret);
    if (at < 0)
        return handle_tell(w->q, -ERR_UNKNOWN_BUCKET, err_text(-ERR_UNKNOWN_BUCKET), ret);
    if (!config.feed && !how->token) {
        c_string_append(text, sizeof(text), NO_FEED, (int)bucket.name.len,
                        (const char *)bucket.name.data);
        return handle_tell(w->q, -ERR_REFUSED, text, ret);
    }
    e = watcher_new(&config, how->token, &w->watcher, &why);
    return handle_tell(w->q, e, why, ret);
}

static int await_open(struct quoit_watch *w, struct quoit_result *ret)
{
    struct quoit_event none;

    handle_begin_wait(w->q);
    w->now_ms = client_uv_clock();
    while (!watcher_is_open(w->watcher)) {
        if (watcher_next(w->watcher, w->now_ms, &none) != WATCHER_WAIT)
            return tell_failure(w, ret);
        if (handle_is_to_stop(w->q))
            return handle_tell(w->q, -ERR_CLOSED, SESSION_STOPPED, ret);
        poll_until(w, WATCHER_NEVER);
    }
    return handle_tell(w->q, 0, "", ret);
}

/* Returns why the watch is refused, or NULL. Static. */
static const char *read_how(const struct quoit_watch_how *theirs, struct quoit_watch_how *ret)
{
    *ret = (struct quoit_watch_how){0};
    if (theirs && !sized_valid(theirs))
        return WIRE_MALFORMED "the size of struct quoit_watch_how was not set";
    if (theirs && !sized_read(ret, sizeof(*ret), theirs))
        return WIRE_MALFORMED "how: a field is set that this version of libquoit does not know";
    return NULL;
}

static int read_query(struct quoit_watch *w, const struct quoit_query *theirs,
                      struct quoit_result *ret)
{
    const struct quoit_query all = {.size = sizeof(all)};
    const struct query *query = &w->query;
    const char *why;
    int e;

    w->options.bucket = bucket_cache_follow(&w->q->session.bucket_cache, w->options.bucket);
    query_deinit(&w->query);
    e = query_init(&w->query, theirs ? theirs : &all, w->options.bucket, &why);
    if (e == 0 && (query->range.reverse || query->limit || query->deadline_ms || query->has_token))
        return handle_tell(
            w->q, -ERR_BAD_REQUEST,
            WIRE_MALFORMED "the query of a watch has no reverse, limit, deadline or page", ret);
    if (e == 0 && query->n_spread)
        return handle_tell(w->q, -ERR_BAD_REQUEST,
                           "a watch takes no `spread`: watch the prefix KEY:~ instead", ret);
    return handle_tell(w->q, e, why, ret);
}

int quoit_watch_open(struct quoit *q, const struct quoit_query *query,
                     const struct quoit_watch_how *how, const struct quoit_options *options,
                     struct quoit_watch **ret_watch, struct quoit_result *ret)
{
    struct quoit_options o = options ? *options : (struct quoit_options){0};
    const char *why = q->in_turn ? HANDLE_IN_CALLBACK : handle_why_wrong(q, &o);
    struct quoit_watch_how ours;
    struct quoit_watch *w;
    int e;

    if (!why)
        why = ret_watch ? read_how(how, &ours) : WIRE_MALFORMED "ret_watch is NULL";
    if (why)
        return handle_tell(q, -ERR_BAD_REQUEST, why, ret);
    w = calloc(1, sizeof(*w));
    if (!w)
        return handle_tell(q, -ERR_NO_MEMORY, err_text(-ERR_NO_MEMORY), ret);
    o.bucket = o.bucket ? o.bucket : BUCKET_DEFAULT;
    o.level = o.level ? o.level : q->config.level;
    o.timeout_ms = o.timeout_ms ? o.timeout_ms : q->config.timeout_ms;
    w->q = q;
    w->options = o;
    w->trace_id = q->trace_id;
    e = read_query(w, query, ret);
    ours.lazy = ours.lazy && (ours.token || ours.initial);
    e = e < 0 || (ours.lazy && has_newest_ring(&q->session)) ? e : fetch_ring(w, ret);
    e = e < 0 ? e : read_query(w, query, ret); /* the ring may tell of a switch */
    e = e < 0 ? e : make_watcher(w, &ours, ret);
    e = e < 0 || ours.lazy ? e : await_open(w, ret);
    if (e < 0) {
        quoit_watch_close(w);
        return e;
    }
    *ret_watch = w;
    return 0;
}

void quoit_watch_close(struct quoit_watch *w)
{
    if (!w)
        return;
    watcher_free(w->watcher);
    w->watcher = NULL;
    sweep(w);
    query_deinit(&w->query);
    buf_deinit(&w->token);
    free(w);
}

/* ---- events -------------------------------------------------------------------------------- */

/* Returns WATCHER_WAIT if the time is up, or if the program has stopped the call. */
static enum watcher_step await_event(struct quoit_watch *w, int wait_ms, struct quoit_event *ret)
{
    uint64_t until_ms;
    enum watcher_step step;
    bool has_polled = false;

    handle_begin_wait(w->q);
    w->now_ms = client_uv_clock();
    until_ms = wait_ms < 0 ? WATCHER_NEVER : w->now_ms + (uint64_t)wait_ms;
    while ((step = watcher_next(w->watcher, w->now_ms, ret)) == WATCHER_WAIT) {
        if ((has_polled && w->now_ms >= until_ms) || handle_is_to_stop(w->q))
            break;
        poll_until(w, until_ms);
        has_polled = true;
    }
    if (step == WATCHER_EVENT)
        poll_until(w, 0); /* the nodes work while the program does */
    else
        submit_all(w); /* quoit_wait_ms tells of them */
    return step;
}

int quoit_watch_next(struct quoit_watch *w, int wait_ms, struct quoit_event *event,
                     struct quoit_result *ret)
{
    const char *why = w->q->in_turn ? HANDLE_IN_CALLBACK : NULL;
    enum watcher_step step = WATCHER_WAIT;
    struct quoit_event ours;

    if (!event || !sized_valid(event))
        why = WIRE_MALFORMED "the size of struct quoit_event was not set";
    if (!why && watcher_is_in_page(w->watcher))
        step = watcher_next(w->watcher, w->now_ms, &ours);
    if (!why && step == WATCHER_WAIT)
        why = handle_why_wrong(w->q, &w->options);
    if (why)
        return handle_tell(w->q, -ERR_BAD_REQUEST, why, ret);
    if (step == WATCHER_WAIT)
        step = await_event(w, wait_ms, &ours);
    switch (step) {
    case WATCHER_EVENT:
        sized_write(event, &ours, sizeof(ours));
        return handle_tell(w->q, 0, "", ret);
    case WATCHER_END:
        return handle_tell(w->q, QUOIT_END, "", ret);
    case WATCHER_WAIT:
        return handle_tell(w->q, w->q->stop.has_said ? -ERR_CLOSED : QUOIT_NOT_FOUND,
                           SESSION_STOPPED, ret);
    default:
        return tell_failure(w, ret);
    }
}

bool quoit_watch_has_failed(const struct quoit_watch *w)
{
    return w->has_failed;
}

void quoit_watch_sync(struct quoit_watch *w)
{
    w->has_synced = true;
    watcher_sync(w->watcher);
}

const char *quoit_watch_token(struct quoit_watch *w)
{
    return watcher_token(w->watcher, &w->token) < 0 ? NULL : (const char *)w->token.data;
}

void watch_begin_beside(struct quoit_watch *w, const struct quoit_watch *other)
{
    watcher_begin_beside(w->watcher, other->watcher);
}

uint64_t watch_history_id(const struct quoit_watch *w)
{
    return watcher_history_id(w->watcher);
}

const char *watch_renew_token(struct quoit_watch *w, const char *token)
{
    return watcher_renew_token(w->watcher, token, &w->token) < 0 ? NULL
                                                                 : (const char *)w->token.data;
}

uint64_t quoit_watch_complete_ms(const struct quoit_watch *w)
{
    return version_wall_ms(watcher_complete_hlc(w->watcher));
}

int quoit_watch_progress(struct quoit_watch *w, struct quoit_progress *ret)
{
    struct quoit_progress progress;
    int e = ret && sized_valid(ret) ? watcher_progress(w->watcher, &progress) : -ERR_BAD_REQUEST;

    if (e == 0)
        sized_write(ret, &progress, sizeof(progress));
    return e;
}

bool quoit_event_drops(const struct quoit_event *event, const void *key, size_t key_len)
{
    return watcher_drops(event, slice_of(key, key_len));
}
