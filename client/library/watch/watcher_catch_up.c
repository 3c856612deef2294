/* watcher_catch_up: reads the changes that a change feed consumer has missed, by scanning a key
 * range page by page, before it starts to follow new writes. See watcher.h.
 *
 * The first request, a *probe*, asks where the range is stored and which replica to follow. The
 * response has that replica's position in its journal (its in-memory log of recent writes), and its
 * settled watermark (the time up to which it has all writes). Both predate the pages. So any write
 * that the pages miss is in the journal after that position, and above that watermark. While
 * a replica is down, the response also has a later watermark on which a majority has agreed, with
 * its timeline. The range keeps both, and sends both with its next catch-up.
 *
 * A page names its source too, as it was before the page was read. So a lazy watch on the shared
 * ring sends no probes, which halves the requests for a small bucket.
 */
#include <stdlib.h>

#include "client/library/scan/walk.h"
#include "client/library/session/partition_map_cache.h"
#include "client/library/watch/watcher_state.h"
#include "proto/base/array.h"
#include "proto/base/number.h"

/* Failures in a row after which a span no longer asks for the replica that it has followed. */
#define FAITHFUL_FAILURES 2u

/* ---- asking -------------------------------------------------------------------------------- */

void catching_line_up(struct watcher *w)
{
    const struct watcher_config *c = &w->config;

    w->n_flights = 0;
    for (enum watcher_lane lane = 0; lane < WATCHER_N_LANES; lane++) {
        w->windows[lane].line = (struct watch_span_queue){0};
        scan_window_init(&w->windows[lane].pace,
                         lane == WATCHER_RETRIES ? SCAN_WINDOW_MIN : c->window,
                         walk_full_page_bytes(c->bytes_max), c->timeout_ms);
    }
    for (size_t i = 0; i < w->watch_spans.n; i++) {
        struct watch_span *s = w->watch_spans.list[i];
        enum watcher_lane lane = s->step == WATCH_SPAN_PROBE ? WATCHER_PROBES : WATCHER_PAGES;

        if (s->step == WATCH_SPAN_PROBE || s->step == WATCH_SPAN_PAGES)
            watch_span_queue_append(&w->windows[s->code ? WATCHER_RETRIES : lane].line, s);
    }
}

/* A probe must find a span's bounds and area. It also gives a time to a span that has none, for the
 * tokens that a follower takes during its listing. */
void catching_skip_probes(struct watcher *w)
{
    if (w->is_quiet || watcher_has_areas(w))
        return;
    for (size_t i = 0; i < w->watch_spans.n; i++) {
        struct watch_span *s = w->watch_spans.list[i];

        s->is_unprobed = s->mark.is_begun || (w->config.once && !w->is_resumed);
        s->step = s->is_unprobed ? WATCH_SPAN_PAGES : WATCH_SPAN_PROBE;
    }
}

void catching_check_closed(struct watcher *w, uint64_t now_ms)
{
    bool is_blind = now_ms >= w->closed_ms && w->n_journals == 0;

    if (w->config.once || !watcher_is_open(w))
        return;
    if (now_ms >= w->closed_ms)
        w->closed_ms = now_ms + WATCHER_CLOSED_MS;
    if (!is_blind && w->epoch <= w->closed_epoch)
        return;
    w->closed_epoch = WATCHER_NEVER;
    for (size_t i = 0; i < w->watch_spans.n; i++) {
        struct watch_span *s = w->watch_spans.list[i];

        if (s->step != WATCH_SPAN_CLOSED)
            continue;
        if (is_blind || s->epoch < w->epoch) {
            s->step = WATCH_SPAN_PROBE;
            watch_span_queue_append(&w->windows[WATCHER_PROBES].line, s);
        } else {
            w->closed_epoch = min_u64(w->closed_epoch, s->epoch);
        }
    }
}

static bool has_room_for_page(const struct watcher *w)
{
    size_t n_asked = w->windows[WATCHER_PAGES].pace.n_asked;

    if (w->is_probing || w->has_dropped)
        return false;
    return (n_asked == 0 && !w->first) ||
           w->bytes + (n_asked + 1) * w->expected_bytes <= w->config.bytes_max;
}

static bool is_due(const struct watcher *w, enum watcher_lane lane, uint64_t now_ms,
                   struct scan_window_request *ret)
{
    const struct watch_span *s = w->windows[lane].line.first;
    const struct scan_window *pace = &w->windows[lane].pace;

    if (!s || (w->asked_max && pace->n_asked >= w->asked_max) ||
        !scan_window_ask(pace, now_ms, s->cursor.len > 0, ret))
        return false;
    if (lane == WATCHER_PAGES)
        return has_room_for_page(w);
    return lane == WATCHER_PROBES || now_ms >= s->again_ms;
}

static struct wire_since since_of(const struct watcher *w, const struct watch_span *s)
{
    bool is_open = s->mark.is_begun && (s->mark.area || !watcher_has_areas(w));
    struct wire_since since = {.feed = w->config.feed,
                               .epoch = w->epoch,
                               .time = s->mark.time,
                               .lists = s->mark.lists,
                               .deletes = is_open && !s->is_fresh,
                               .area = s->mark.area,
                               .replica = w->config.replica,
                               .probes = s->step == WATCH_SPAN_PROBE,
                               .timeline = s->mark.timeline,
                               .history = w->history};

    if (s->n_failures < FAITHFUL_FAILURES)
        since.node = s->source.node;
    if (w->is_quiet) /* a replica that was just born has no settled floor */
        since.time = max_u64(since.time, s->source.kept);
    return since;
}

static struct wire_scan_request request_of(struct watcher *w, const struct watcher_flight *flight)
{
    const struct watch_span *s = flight->watch_span;
    const struct watcher_config *c = &w->config;
    struct wire_scan_request scan = {.is_range = true,
                                     .range = c->range,
                                     .gives =
                                         c->keys_only || w->is_quiet ? GIVES_KEYS : GIVES_VALUES,
                                     .limit = c->page_records,
                                     .cursor = buf_slice(&s->cursor),
                                     .since = &w->since};

    scan.page_bytes = walk_page_bytes(&w->windows[flight->lane].pace, &flight->share);
    w->since = since_of(w, s);
    if (c->range.key.len > 0)
        return scan;
    w->select = (struct wire_selection){.key_start = c->keys.low,
                                        .key_end = c->keys.high,
                                        .low = s->span.low,
                                        .high = s->span.high};
    scan.select = &w->select;
    if (!watcher_has_areas(w)) {
        scan.partition = s->partition;
        scan.n_partitions = c->n_partitions;
    }
    return scan;
}

/* A page that is due again goes back to its line, which minds the memory. */
static void wake_pages(struct watcher *w, uint64_t now_ms)
{
    struct watch_span_queue *paused = &w->windows[WATCHER_RETRIES].line;

    while (paused->first && paused->first->step == WATCH_SPAN_PAGES &&
           now_ms >= paused->first->again_ms && (w->has_dropped || w->bytes >= w->config.bytes_max))
        watch_span_queue_append(&w->windows[WATCHER_PAGES].line, watch_span_queue_take(paused));
}

bool catching_ask(struct watcher *w, uint64_t now_ms, struct watcher_ask *ret)
{
    wake_pages(w, now_ms);
    for (enum watcher_lane lane = 0; lane < WATCHER_N_LANES; lane++) {
        struct watcher_window *window = &w->windows[lane];
        struct scan_window_request share;
        struct watcher_flight *grown, *flight;

        if (!is_due(w, lane, now_ms, &share))
            continue;
        grown = array_grow(w->flights, &w->flights_cap, w->n_flights + 1, sizeof(*grown));
        if (!grown) {
            watcher_fail(w, -ERR_NO_MEMORY, (struct slice){0});
            return false;
        }
        w->flights = grown;
        flight = &grown[w->n_flights++];
        *flight = (struct watcher_flight){.id = ++w->last_id,
                                          .watch_span = watch_span_queue_take(&window->line),
                                          .epoch = w->epoch,
                                          .lane = lane,
                                          .share = share};
        scan_window_sent(&window->pace, &share);
        *ret = (struct watcher_ask){.id = flight->id,
                                    .request = {.op = OP_SCAN, .u.scan = request_of(w, flight)},
                                    .timeout_ms = w->config.timeout_ms};
        return true;
    }
    return false;
}

static int compare_id(const void *key, const void *flight)
{
    uint64_t a = *(const uint64_t *)key, b = ((const struct watcher_flight *)flight)->id;

    return (a > b) - (a < b);
}

struct watcher_flight *catching_find(const struct watcher *w, uint64_t id)
{
    if (w->n_flights == 0)
        return NULL;
    return bsearch(&id, w->flights, w->n_flights, sizeof(*w->flights), compare_id);
}

bool catching_land(struct watcher *w, uint64_t id, struct watcher_flight *ret)
{
    struct watcher_flight *flight = catching_find(w, id);

    if (!flight)
        return false;
    *ret = *flight;
    w->n_flights--;
    memmove(flight, flight + 1, (size_t)(w->flights + w->n_flights - flight) * sizeof(*flight));
    return true;
}

void catching_failed(struct watcher *w, uint64_t now_ms, const struct watcher_flight *flight,
                     int code, struct slice text)
{
    struct watcher_window *window = &w->windows[flight->lane];

    if (scan_window_failed(&window->pace, &flight->share, code))
        watch_span_queue_prepend(&window->line, flight->watch_span);
    else
        watcher_retry(w, flight->watch_span, now_ms, code, text);
}

void catching_abandon(struct watch_span *s)
{
    /* its position is good only with all pages from that replica */
    if (s->step == WATCH_SPAN_PAGES || s->step == WATCH_SPAN_TAKING)
        s->source.journal = 0;
    if (s->cursor.len > 0)
        s->is_fresh = false;
    buf_deinit(&s->cursor);
    s->is_unprobed = false;
    s->step = WATCH_SPAN_PROBE;
}

/* ---- answers to probes --------------------------------------------------------------------- */

/* True if the answer is from the replica that the span follows, and its position holds. */
static bool is_from_source(const struct watch_span *s, const struct wire_source *source)
{
    return s->source.journal != 0 && source->journal == s->source.journal &&
           source->partition == s->partition && source->tenure <= s->source.position;
}

static void note_dropped(struct watcher *w, struct watch_span *s)
{
    watch_span_note_success(s);
    s->step = WATCH_SPAN_DROPPED;
    w->has_dropped = true;
}

static void note_closed(struct watcher *w, struct watch_span *s, uint64_t now_ms, uint64_t epoch)
{
    size_t i = watch_spans_find(&w->watch_spans, s->span.low);
    struct watch_span *before = i > 0 ? w->watch_spans.list[i - 1] : NULL;

    if (s->mark.area && !w->is_quiet) {
        note_dropped(w, s);
        return;
    }
    watch_span_note_success(s);
    s->mark = (struct watch_span_checkpoint){.is_begun = true};
    s->source = (struct watch_span_source){0};
    s->step = WATCH_SPAN_CLOSED;
    s->epoch = epoch;
    s->is_fresh = false;
    watcher_note_caught_up(w, s);
    w->closed_epoch = min_u64(w->closed_epoch, epoch);
    if (!w->config.once)
        w->closed_ms = now_ms + WATCHER_CLOSED_MS;
    /* or a bucket that drops a period each day would take ever more probes */
    if (before && before->step == WATCH_SPAN_CLOSED &&
        watch_spans_join(&w->watch_spans, i - 1, i) == 0)
        before->epoch = min_u64(before->epoch, epoch);
}

/* False: the span has no pages to read. */
static bool note_open(struct watcher *w, struct watch_span *s, const struct wire_source *source)
{
    bool has_area = source->area == s->mark.area || !watcher_has_areas(w);

    if (!s->mark.is_begun && w->is_resumed && !watcher_has_areas(w)) {
        /* after a crash the program has more than its token, so it needs the deletions */
        s->mark = (struct watch_span_checkpoint){true, true, source->area, source->kept, {0}};
    } else if (!s->mark.is_begun || w->is_quiet) {
        s->mark = (struct watch_span_checkpoint){true, s->mark.lists, source->area, 0, {0}};
        watch_span_advance(s, source->settled, source->timeline);
        s->is_fresh = s->mark.lists;
    } else if (!has_area && s->mark.area) {
        note_dropped(w, s);
        return false;
    } else if (!has_area) { /* it has been opened, so all its records are news */
        s->mark = (struct watch_span_checkpoint){true, true, source->area, source->kept, {0}};
    } else if (is_from_source(s, source)) {
        following_join(w, s);
        return false;
    }
    watch_span_note_success(s);
    s->mark.area = source->area;
    s->partition = source->partition;
    s->source = (struct watch_span_source){source->node,    source->journal, source->position,
                                           source->settled, source->kept,    source->timeline};
    s->has_strayed = s->is_unprobed = false;
    s->step = WATCH_SPAN_PAGES;
    return true;
}

/* Cuts the span if the bound lies within it. *ret_rest is the part behind the bound, or NULL. */
static bool cut(struct watcher *w, struct watch_span *s, struct slice bound,
                struct watch_span **ret_rest)
{
    size_t i = watch_spans_find(&w->watch_spans, s->span.low);

    *ret_rest = NULL;
    if (!watch_span_is_cut_by(s, bound))
        return true;
    if (watch_spans_cut(&w->watch_spans, i, bound) < 0) {
        watcher_fail(w, -ERR_NO_MEMORY, (struct slice){0});
        return false;
    }
    *ret_rest = w->watch_spans.list[i + 1];
    (*ret_rest)->is_fresh = s->is_fresh;
    w->n_behind += s->is_behind;
    return true;
}

/* True if a partition ends where the map's i-th interval begins. A map that is cut to a user's
 * prefixes has other bounds too. A span between those could look dropped. */
static bool follows_partition(const struct map *map, size_t i)
{
    const struct map_interval *before = &map->intervals[i - 1], *in = &map->intervals[i];

    return before->partition && before->partition != in->partition &&
           slice_equal(before->span.high, in->span.low);
}

/* Queues the keys behind a probed partition. A probe finds only one partition, so an opening watch
 * cuts them where its map says that the next probes would, and sends those together. */
static void probe_rest(struct watcher *w, struct watch_span *s)
{
    const struct watcher_config *c = &w->config;
    const struct map *map = c->maps && w->is_probing ? map_cache_find(c->maps, c->bucket) : NULL;

    watch_span_queue_append(&w->windows[WATCHER_PROBES].line, s);
    for (size_t i = 1; map && map->epoch >= c->epoch && i < map->n_intervals; i++) {
        struct slice bound = map->intervals[i].span.low;

        if (!watch_span_is_cut_by(s, bound) || !follows_partition(map, i))
            continue;
        if (!cut(w, s, bound, &s) || !s)
            return;
        watch_span_queue_append(&w->windows[WATCHER_PROBES].line, s);
    }
}

static void take_probe(struct watcher *w, uint64_t now_ms, const struct watcher_flight *flight,
                       const struct wire_source *source)
{
    struct watch_span *s = flight->watch_span, *rest = NULL;

    if (watcher_has_areas(w) && source->area == 0) {
        note_closed(w, s, now_ms, flight->epoch);
        return;
    }
    if (watcher_has_intervals(w)) {
        struct order_span told = {source->low, source->high};

        if (order_span_is_empty(order_span_common(s->span, told))) {
            watcher_retry(w, s, now_ms, -ERR_INTERNAL, slice_str("the node returned other keys"));
            return;
        }
        if (!cut(w, s, told.low, &rest))
            return;
        if (rest) {
            note_closed(w, s, now_ms, flight->epoch);
            s = rest;
        }
        if (!cut(w, s, told.high, &rest))
            return;
        if (rest)
            probe_rest(w, rest);
    }
    if (source->journal && note_open(w, s, source))
        watch_span_queue_append(&w->windows[WATCHER_PAGES].line, s);
    else if (!source->journal && rest) /* the answer had only the bounds */
        watch_span_queue_append(&w->windows[WATCHER_PROBES].line, s);
    else if (!source->journal)
        watcher_retry(w, s, now_ms, -ERR_INTERNAL, slice_str("the node named no replica"));
}

/* ---- answers to pages ---------------------------------------------------------------------- */

void catching_end(struct watcher *w, struct watch_span *s, uint64_t now_ms)
{
    watch_span_advance(s, s->source.settled, s->source.timeline);
    s->mark.lists = s->is_fresh = false;
    watcher_note_caught_up(w, s);
    if (w->config.once) {
        s->step = WATCH_SPAN_DONE;
    } else if (!s->has_strayed) {
        following_join(w, s);
    } else if (w->is_quiet) { /* it is lined up when the watch is open */
        catching_abandon(s);
    } else {
        watcher_lose(w, s, now_ms);
    }
}

/* What was written before the watch began is no news, also when a later catch-up meets it. */
static void remember_quietly(struct watcher *w, const struct wire_scan_result *page)
{
    for (size_t i = 0; i < page->n_records; i++) {
        const struct wire_record *r = &page->records[i];
        struct quoit_event event = {
            .kind = r->state.deleted ? QUOIT_EVENT_DEL : QUOIT_EVENT_PUT,
            .record = {.key = r->key.partition.data,
                       .key_len = r->key.partition.len,
                       .sort_key = r->key.sort.data,
                       .sort_key_len = r->key.sort.len,
                       .version = {r->state.version.hlc, r->state.version.actor}},
            .expires_ms = r->state.expires_ms};

        if (r->state.version.hlc > 0 && r->state.version.hlc <= w->begun)
            dedup_add(&w->dedup, dedup_hash_of(&event), r->state.version.hlc);
    }
}

/* False: the watcher has failed. */
static bool queue_page(struct watcher *w, struct watch_span *s, const struct wire_scan_result *page)
{
    struct watcher_batch *b;

    if (page->n_records == 0 && page->cursor.len > 0)
        return true;
    b = watcher_queue(w, page->records, page->n_records, 0);
    if (!b)
        return false;
    b->settled = max_u64(s->mark.time, s->source.settled);
    b->is_fresh = s->is_fresh;
    b->ends = page->cursor.len == 0 ? s : NULL;
    return true;
}

static void take_page(struct watcher *w, uint64_t now_ms, struct watch_span *s,
                      const struct wire_scan_result *page)
{
    if (page->source->area != s->mark.area) {
        watcher_lose(w, s, now_ms);
        return;
    }
    if (s->is_unprobed)
        (void)note_open(w, s, page->source);
    if (page->cursor.len > 0 && slice_equal(page->cursor, buf_slice(&s->cursor))) {
        watcher_retry(w, s, now_ms, -ERR_INTERNAL, slice_str(WALK_STANDS_STILL));
        return;
    }
    watch_span_note_success(s);
    if (!is_from_source(s, page->source)) {
        s->has_strayed = true;
    } else if (s->cursor.len == 0 && !w->is_quiet) { /* the probe may lie minutes back */
        s->source.timeline = page->source->timeline;
        s->source.position = page->source->position;
        s->source.settled = page->source->settled;
    }
    w->expected_bytes = max_u64(w->expected_bytes - w->expected_bytes / 8, page_bytes(page));
    if (buf_reserve(&s->cursor, page->cursor.len) < 0)
        watcher_fail(w, -ERR_NO_MEMORY, (struct slice){0});
    if (w->is_quiet)
        remember_quietly(w, page);
    if (w->code || (!w->is_quiet && !queue_page(w, s, page)))
        return;
    if (page->cursor.len > 0) {
        s->cursor.len = 0;
        buf_append_slice(&s->cursor, page->cursor);
        watch_span_queue_prepend(&w->windows[WATCHER_PAGES].line, s);
        return;
    }
    buf_deinit(&s->cursor);
    s->step = WATCH_SPAN_TAKING;
    if (w->is_quiet)
        catching_end(w, s, now_ms);
}

void catching_answer(struct watcher *w, uint64_t now_ms, const struct watcher_flight *flight,
                     const struct wire_response *res)
{
    bool is_probe = flight->watch_span->step == WATCH_SPAN_PROBE;

    scan_window_answered(&w->windows[flight->lane].pace, &flight->share, now_ms,
                         page_bytes(&res->u.scan), !is_probe && res->u.scan.cursor.len > 0);
    if (is_probe)
        take_probe(w, now_ms, flight, res->u.scan.source);
    else
        take_page(w, now_ms, flight->watch_span, &res->u.scan);
}
