/* watcher: see watcher.h. This file has the life cycle, failure handling, and the queue of events.
 */
#include <assert.h>
#include <stdlib.h>

#include "client/library/watch/watcher_state.h"
#include "proto/base/backoff.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"

#define BYTES_MAX ((size_t)16 << 20) /* that are read ahead, whatever the program allows */
#define SWITCHED_TEXT "the bucket has been cut over to a copy of it, which has another change feed"

/* ---- life ---------------------------------------------------------------------------------- */

static int begin_spans(struct watcher *w, struct order_span span)
{
    const struct watcher_config *c = &w->config;
    uint32_t n = c->range.key.len > 0 || watcher_has_areas(w) ? 1 : c->n_partitions;

    for (uint32_t i = 0; i < n && !order_span_is_empty(span); i++) {
        if (!watch_spans_add(&w->watch_spans, span,
                             (struct watch_span_checkpoint){.lists = c->initial}))
            return -ERR_NO_MEMORY;
    }
    w->is_quiet = !c->initial && w->watch_spans.n > 0;
    return 0;
}

int watcher_new(const struct watcher_config *config, const char *token, struct watcher **ret,
                const char **ret_why)
{
    struct order_room room;
    struct order_span span =
        order_span_of(config->bucket, config->range.prefix, config->keys, &room);
    struct watcher *w = calloc(1, sizeof(*w));
    int r;

    *ret_why = err_text(-ERR_NO_MEMORY);
    if (!w)
        return -ERR_NO_MEMORY;
    w->config = *config;
    if (config->bytes_max == 0 || config->bytes_max > BYTES_MAX)
        w->config.bytes_max = BYTES_MAX;
    if (config->requests_max == 0)
        w->config.requests_max = UINT32_MAX;
    w->dedup.n_max = config->n_remembered ? config->n_remembered : WATCHER_REMEMBERED;
    w->epoch = config->epoch;
    w->expected_bytes = LIMIT_SCAN_PAGE_BYTES;
    w->closed_epoch = w->closed_ms = WATCHER_NEVER;
    arena_init(&w->lists, SIZE_MAX);
    r = token ? resume_token_read(w, token, span, ret_why) : begin_spans(w, span);
    if (r < 0) {
        watcher_free(w);
        return r;
    }
    w->is_resumed = token != NULL;
    w->n_behind = w->watch_spans.n;
    if (config->lazy)
        catching_skip_probes(w);
    catching_line_up(w);
    w->is_probing = w->windows[WATCHER_PROBES].line.first != NULL;
    *ret = w;
    return 0;
}

/* Journals and floors belong to slots, which the buckets of the shared ring have in common. */
void watcher_begin_beside(struct watcher *w, const struct watcher *other)
{
    assert(w->last_id == 0 && watcher_is_open(other));
    assert(!watcher_has_areas(w) && w->watch_spans.n == other->watch_spans.n);
    w->history = other->history;
    w->begun = other->begun;
    w->is_probing = w->is_quiet = false;
    for (size_t i = 0; i < w->watch_spans.n; i++) {
        const struct watch_span *theirs = other->watch_spans.list[i];
        struct watch_span *s = w->watch_spans.list[i];

        s->mark = theirs->mark;
        s->is_unprobed = false;
        s->step = WATCH_SPAN_PROBE;
        if (theirs->step != WATCH_SPAN_FOLLOW)
            continue;
        s->source = theirs->source;
        watcher_note_caught_up(w, s);
        following_join(w, s);
    }
    catching_line_up(w);
}

static void batch_free(struct watcher_batch *b)
{
    if (b)
        free(b->page);
    free(b);
}

void watcher_free(struct watcher *w)
{
    if (!w)
        return;
    while (w->first) {
        struct watcher_batch *b = w->first;

        w->first = b->next;
        batch_free(b);
    }
    batch_free(w->gone);
    free(w->flights);
    following_deinit(w);
    watch_spans_deinit(&w->watch_spans);
    dedup_deinit(&w->dedup);
    failed_partitions_deinit(&w->gaps);
    arena_deinit(&w->lists);
    free(w);
}

bool watcher_is_open(const struct watcher *w)
{
    return !w->is_probing && !w->is_quiet;
}

void watcher_note_caught_up(struct watcher *w, struct watch_span *s)
{
    w->n_behind -= s->is_behind;
    s->is_behind = false;
}

/* ---- failures ------------------------------------------------------------------------------ */

void watcher_fail(struct watcher *w, int code, struct slice text)
{
    if (w->code)
        return;
    w->code = code;
    c_string_copy(w->text, sizeof(w->text), text.len ? text : slice_str(err_text(code)));
}

static void pause_span(struct watcher *w, struct watch_span *s, uint64_t now_ms, uint32_t n_before)
{
    uint32_t pause_ms = backoff_ms(WATCHER_PAUSE_FIRST_MS, WATCHER_PAUSE_MAX_MS, n_before);

    s->again_ms = now_ms + backoff_jitter(pause_ms, w->config.jitter);
    watch_span_queue_append(&w->windows[WATCHER_RETRIES].line, s);
}

void watcher_retry(struct watcher *w, struct watch_span *s, uint64_t now_ms, int code,
                   struct slice text)
{
    pause_span(w, s, now_ms, s->n_failures);
    watch_span_note_failure(s, now_ms, code, text);
    /* Time alone is no trouble: the program may have been away since a single failure. */
    if (now_ms >= s->failing_ms + w->config.timeout_ms && now_ms >= w->trouble_ms) {
        w->has_trouble = true;
        w->trouble_ms = now_ms + w->config.timeout_ms;
    }
}

void watcher_lose(struct watcher *w, struct watch_span *s, uint64_t now_ms)
{
    catching_abandon(s);
    if (s->n_losses++ == 0) {
        watch_span_queue_append(&w->windows[WATCHER_PROBES].line, s);
        return;
    }
    s->source = (struct watch_span_source){0};
    pause_span(w, s, now_ms, s->n_losses - 2);
}

static bool is_final(int code)
{
    switch (-code) {
    case ERR_ARCHIVED:
    case ERR_TOO_OLD:
    case ERR_UNKNOWN_BUCKET:
    case ERR_DENIED:
    case ERR_LOGIN:
    case ERR_BAD_REQUEST:
    case ERR_KEY_TOO_LARGE:
    case ERR_UNSUPPORTED:
    case ERR_LEVEL_LOW:
        return true;
    default:
        return false;
    }
}

static bool has_failing(const struct watcher *w)
{
    for (size_t i = 0; i < w->watch_spans.n; i++) {
        if (w->watch_spans.list[i]->code)
            return true;
    }
    return false;
}

int watcher_progress(struct watcher *w, struct quoit_progress *ret)
{
    struct quoit_progress progress = {
        .size = sizeof(progress), .n_records = w->n_events, .text = "", .unheard = ""};

    failed_partitions_deinit(&w->gaps);
    for (size_t i = 0; i < w->watch_spans.n; i++) {
        const struct watch_span *s = w->watch_spans.list[i];

        if (s->step == WATCH_SPAN_CLOSED)
            continue;
        if (s->code && failed_partitions_add(&w->gaps, progress.n_partitions, NULL, s->code,
                                             s->text ? s->text : err_text(s->code)) < 0)
            return -ERR_NO_MEMORY;
        progress.n_partitions++;
        progress.n_done += !s->is_behind;
    }
    if (w->gaps.n > 0 && !w->code)
        failed_partitions_describe(&w->gaps, progress.n_partitions, w->text, sizeof(w->text));
    if (w->gaps.n > 0 || w->code)
        progress.text = w->text;
    progress.gaps = w->gaps.list;
    progress.n_gaps = w->gaps.n;
    *ret = progress;
    return 0;
}

bool watcher_has_failed(const struct watcher *w)
{
    return w->code != 0;
}

int watcher_failure(struct watcher *w, const char **ret_text)
{
    struct quoit_progress progress;

    *ret_text = w->text;
    if (w->code)
        return w->code;
    if (watcher_progress(w, &progress) < 0) {
        *ret_text = err_text(-ERR_NO_MEMORY);
        return -ERR_NO_MEMORY;
    }
    *ret_text = progress.text;
    return progress.n_gaps > 0 ? progress.gaps[0].code : 0;
}

/* ---- requests ------------------------------------------------------------------------------ */

void watcher_limit_catch_up(struct watcher *w, uint32_t n_max)
{
    w->asked_max = n_max;
}

bool watcher_ask(struct watcher *w, uint64_t now_ms, struct watcher_ask *ret)
{
    bool follows_first = w->last_id % 2 == 0; /* with few requests to spare, both get some */

    if (w->code || w->n_following + w->n_flights >= w->config.requests_max)
        return false;
    catching_check_closed(w, now_ms);
    if (!(follows_first && following_ask(w, now_ms, ret)) && !catching_ask(w, now_ms, ret) &&
        !following_ask(w, now_ms, ret))
        return false;
    ret->request.key.bucket = w->config.bucket;
    ret->request.level = w->config.level;
    return true;
}

bool watcher_awaits(const struct watcher *w, uint64_t id)
{
    return !w->code && (following_find(w, id) || catching_find(w, id));
}

void watcher_note_retried(struct watcher *w, uint64_t id)
{
    const struct watcher_flight *flight = catching_find(w, id);

    if (flight)
        scan_window_back_off(&w->windows[flight->lane].pace, &flight->share);
}

static void check_opening(struct watcher *w)
{
    const struct watcher_window *probes = &w->windows[WATCHER_PROBES];

    if (!probes->line.first && probes->pace.n_asked == 0)
        w->is_probing = false;
    if (w->is_quiet && w->n_behind == 0) {
        w->is_quiet = false;
        catching_line_up(w);
    }
}

void watcher_answer(struct watcher *w, uint64_t now_ms, uint64_t id,
                    const struct wire_response *res)
{
    struct watcher_journal *j = following_find(w, id);
    const struct wire_feed_history *history;
    struct watcher_flight flight;

    if (w->code)
        return;
    if (j ? res->type != RESULT_CHANGES : res->type != RESULT_SCAN || !res->u.scan.source) {
        watcher_failed(w, now_ms, id, -ERR_INTERNAL, slice_str("the node's answer has no source"));
        return;
    }
    w->epoch = max_u64(w->epoch, res->ring_epoch);
    history = j ? res->u.changes.history : &res->u.scan.source->history;
    if (history && history->id)
        w->history = *history;
    if (w->begun == 0)
        w->begun = max_u64(res->now, res->hlc);
    if (j)
        following_answer(w, now_ms, j, &res->u.changes);
    else if (catching_land(w, id, &flight))
        catching_answer(w, now_ms, &flight, res);
    check_opening(w);
}

void watcher_failed(struct watcher *w, uint64_t now_ms, uint64_t id, int code, struct slice text)
{
    struct watcher_journal *j = following_find(w, id);
    struct watcher_flight flight;

    if (!watcher_awaits(w, id))
        return;
    if (code == -ERR_SWITCHED)
        watcher_fail(w, -ERR_TOO_OLD, slice_str(SWITCHED_TEXT));
    else if (is_final(code))
        watcher_fail(w, code, text);
    else if (j)
        following_failed(w, now_ms, j, code, text);
    else if (catching_land(w, id, &flight))
        catching_failed(w, now_ms, &flight, code, text);
    if (!w->code)
        check_opening(w);
}

uint64_t watcher_wake_ms(const struct watcher *w, uint64_t now_ms)
{
    const struct watch_span *paused = w->windows[WATCHER_RETRIES].line.first;
    const uint64_t times[] = {following_wake_ms(w, now_ms), w->closed_ms,
                              paused ? paused->again_ms : WATCHER_NEVER};
    uint64_t wake_ms = WATCHER_NEVER;

    for (size_t i = 0; i < sizeof(times) / sizeof(times[0]) && !w->code; i++) {
        if (times[i] > now_ms)
            wake_ms = min_u64(wake_ms, times[i]);
    }
    return wake_ms;
}

/* ---- events -------------------------------------------------------------------------------- */

struct watcher_batch *watcher_queue(struct watcher *w, const struct wire_record *records,
                                    size_t n_records, size_t n_rises)
{
    struct watcher_batch *b = calloc(1, sizeof(*b) + n_rises * sizeof(b->rises[0]));

    if (b)
        b->page =
            page_new(&(struct wire_scan_result){.records = records, .n_records = n_records}, 0);
    if (!b || !b->page) {
        free(b);
        watcher_fail(w, -ERR_NO_MEMORY, (struct slice){0});
        return NULL;
    }
    if (w->first)
        w->last->next = b;
    else
        w->first = b;
    w->last = b;
    w->bytes += b->page->bytes;
    return b;
}

/* The program has all records of the first batch. */
static struct watcher_batch *finish_batch(struct watcher *w, uint64_t now_ms)
{
    struct watcher_batch *b = w->first;

    w->first = b->next;
    w->bytes -= b->page->bytes;
    if (w->sync_last == b)
        w->sync_last = NULL;
    for (size_t i = 0; i < b->n_rises; i++)
        watch_span_advance(b->rises[i].watch_span, b->rises[i].time, b->rises[i].timeline);
    if (b->ends)
        catching_end(w, b->ends, now_ms);
    return b;
}

/* Also remembers the event, if it can come again. */
static bool is_repeat(struct watcher *w, const struct watcher_batch *b,
                      const struct quoit_event *event)
{
    uint64_t hlc = event->record.version.hlc;
    bool may_return = hlc > b->settled;
    struct dedup_event *known;
    struct dedup_hash hash;

    if (hlc == 0 || (!may_return && (b->is_fresh || w->dedup.n == 0)))
        return false;
    hash = dedup_hash_of(event);
    known = dedup_find(&w->dedup, hash);
    if (known && may_return)
        known->hlc = hlc;
    else if (may_return)
        dedup_add(&w->dedup, hash, hlc);
    return known != NULL;
}

static bool take_event(struct watcher *w, uint64_t now_ms, struct quoit_event *ret)
{
    while (w->first) {
        struct page *page = w->first->page;
        bool has_one = false;

        while (page->n_left > 0 && !has_one) {
            *ret = (struct quoit_event){.size = sizeof(*ret)};
            page_take(page, &ret->record, &ret->expires_ms);
            ret->kind = page->was_deleted ? QUOIT_EVENT_DEL : QUOIT_EVENT_PUT;
            ret->type = (enum quoit_type)page->taken_type;
            has_one = !is_repeat(w, w->first, ret);
        }
        if (page->n_left == 0) {
            batch_free(w->gone);
            w->gone = finish_batch(w, now_ms);
        }
        if (has_one) {
            w->n_events++;
            return true;
        }
    }
    return false;
}

/* Closed keys may have been opened in a ring that no followed node has reported yet. One new probe
 * is enough: a node checks its ring before it answers "closed", and a newer ring has the other
 * spans probed too. Probes in flight may have been answered before the opening. */
static void recheck_closed(struct watcher *w)
{
    for (size_t i = 0; i < w->n_flights; i++)
        w->flights[i].epoch = 0;
    for (size_t i = w->watch_spans.n; i-- > 0;) {
        if (w->watch_spans.list[i]->step == WATCH_SPAN_CLOSED) {
            w->watch_spans.list[i]->epoch = w->closed_epoch = 0;
            break;
        }
    }
}

void watcher_sync(struct watcher *w)
{
    w->has_told_ready = false;
    w->is_syncing = !w->config.once;
    for (size_t i = 0; i < w->watch_spans.n; i++)
        w->watch_spans.list[i]->is_synced = false;
    recheck_closed(w);
    following_sync(w);
}

/* A sync waits for each span once: during a rebalance they may never all follow at the same time.
 * With a named replica they must, since a move can give its number to a node with other writes. */
static bool is_ready(const struct watcher *w)
{
    if (w->has_told_ready || w->n_behind > 0)
        return false;
    if (!w->is_syncing)
        return true;
    if (watcher_is_in_page(w)) /* saves a pass over the spans for each event */
        return false;
    if (w->sync_last || w->has_dropped || w->epoch > w->closed_epoch)
        return false;
    if (w->config.replica && (w->first || !following_is_synced(w)))
        return false;
    for (size_t i = 0; i < w->watch_spans.n; i++) {
        const struct watch_span *s = w->watch_spans.list[i];
        bool is_read = w->config.replica ? s->step == WATCH_SPAN_FOLLOW : s->is_synced;

        if (!is_read && s->step != WATCH_SPAN_CLOSED)
            return false;
    }
    return true;
}

enum watcher_step watcher_next(struct watcher *w, uint64_t now_ms, struct quoit_event *ret)
{
    if (w->code)
        return WATCHER_FAILED;
    if (w->has_trouble) {
        w->has_trouble = false;
        if (has_failing(w))
            return WATCHER_TROUBLE;
    }
    if (!watcher_is_open(w))
        return WATCHER_WAIT;
    if (!is_ready(w) &&
        (take_event(w, now_ms, ret) || (w->has_dropped && watcher_take_drop(w, ret))))
        return WATCHER_EVENT;
    if (w->code)
        return WATCHER_FAILED;
    if (!is_ready(w))
        return WATCHER_WAIT;
    if (w->config.once)
        return WATCHER_END;
    w->has_told_ready = true;
    w->is_syncing = false;
    *ret = (struct quoit_event){.size = sizeof(*ret), .kind = QUOIT_EVENT_READY};
    return WATCHER_EVENT;
}

/* A new or restarted replica has no watermark for a while. A watch that begins with the present
 * owes no earlier write, and a later one has a version above `begun`, less the clocks' errors. */
uint64_t watcher_complete_hlc(const struct watcher *w)
{
    uint64_t hlc = UINT64_MAX, least = version_hlc_from_ms(1);

    if (!w->is_resumed && !w->config.initial)
        least =
            max_u64(least, minus_u64(w->begun, version_hlc_from_ms(2ull * LIMIT_CLOCK_AHEAD_MS)));

    for (size_t i = 0; i < w->watch_spans.n; i++) {
        const struct watch_span *s = w->watch_spans.list[i];

        if (s->step == WATCH_SPAN_CLOSED)
            continue;
        if (s->mark.lists)
            return 0;
        hlc = min_u64(hlc, max_u64(s->mark.time, s->mark.timeline.watermark));
    }
    return hlc == UINT64_MAX ? w->begun : max_u64(hlc, least);
}

uint64_t watcher_history_id(const struct watcher *w)
{
    return w->history.id;
}

bool watcher_is_in_page(const struct watcher *w)
{
    return w->first && w->first->page->at != w->first->page->data;
}
