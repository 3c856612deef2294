/* resume_token: encodes a consumer's position in the change feed as text, so that any process can
 * resume from it. Pure.
 *
 * Like a page token, it is base64url of some bytes and their checksum, and is untrusted input.
 * Fixed-size numbers are big-endian; `v` is a varint, 7 bits per byte, lowest first:
 *
 *     1   only with a history: FORMAT_HISTORY, then 8 bytes of its id, and its positions
 *     1   format, FORMAT or FORMAT_TIMELINES; so the text begins with 'W'
 *     16  the cluster id
 *     v   bucket        v  feed        v  hash of the query        v  epoch
 *     v   number of runs. A run is adjacent spans with the same checkpoint. For each:
 *         v   its flags, and above them its time minus that of the previous run, in ms: twice an
 *             increase, or twice a decrease less 1
 *         v   with HAS_COUNTER: the counter of its time
 *         v   with HAS_LENGTH: the number of its partitions, on the shared ring; otherwise 1
 *         v   with FORMAT_TIMELINES: its quorum watermark minus its time; 0: it has none
 *         8   if it has one: the id of its timeline
 *         v   in a bucket with its own partitions: its area; and, except for the last run,
 *         v   the length of its high bound, then the bytes
 *     16  for each event that the next watch could see again, oldest first: its hash (dedup.h)
 *
 * It contains no journal positions: a watch catches up when it is opened, and gets new ones then.
 * FORMAT_TIMELINES is written only if some span needs it, so that version 0.3 can read the others.
 * Likewise there is no history below cluster level 7, so that version 0.4 can read those tokens.
 */
#include "client/library/scan/page_token.h"
#include "client/library/watch/watcher_state.h"
#include "proto/base/bytes.h"
#include "proto/base/number.h"

#define FORMAT 0x58u
#define FORMAT_TIMELINES 0x59u
#define FORMAT_HISTORY 0x5au
#define FORMAT_LAST 0x5bu /* the highest that begins with 'W' */
/* Events in the token of a watch without `once`, which a program may store many times a second. */
#define FOLLOWING_EVENTS 256u
#define HASH_BYTES 16u
#define TIMELINE_ID_BYTES 8u
#define HISTORY_BYTES (1u + 8u + LIMIT_HISTORY_BYTES)
#define NUMBER_BYTES_MAX 10u
#define COUNTER_MASK ((1u << VERSION_COUNTER_BITS) - 1)

enum {
    IS_BEGUN = 1,
    LISTS = 2,
    HAS_COUNTER = 4,
    HAS_LENGTH = 8,
    FLAG_BITS = 4
};

static uint32_t query_hash(const struct watcher_config *c)
{
    return page_token_hash_query(c->bucket, &c->range, c->keys);
}

/* ---- writing ------------------------------------------------------------------------------- */

/* The room has been reserved. */
static void put_number(struct buf *b, uint64_t number)
{
    for (; number >= 0x80; number >>= 7)
        b->data[b->len++] = (uint8_t)(number | 0x80);
    b->data[b->len++] = (uint8_t)number;
}

static void put_history(struct buf *b, const struct wire_feed_history *history)
{
    if (!history->id)
        return;
    b->data[b->len] = FORMAT_HISTORY;
    bytes_put_be(b->data + b->len + 1, history->id, 8);
    memcpy(b->data + b->len + 9, history->positions, LIMIT_HISTORY_BYTES);
    b->len += HISTORY_BYTES;
}

/* The index behind the run that begins at i. */
static size_t run_end(const struct watch_spans *all, size_t i)
{
    struct watch_span_checkpoint a = all->list[i]->mark;

    while (++i < all->n) {
        struct watch_span_checkpoint b = all->list[i]->mark;

        if (a.is_begun != b.is_begun || a.lists != b.lists || a.area != b.area ||
            a.time != b.time || a.timeline.id != b.timeline.id ||
            a.timeline.watermark != b.timeline.watermark)
            break;
    }
    return i;
}

static bool has_timelines(const struct watch_spans *all)
{
    for (size_t i = 0; i < all->n; i++) {
        if (all->list[i]->mark.timeline.watermark)
            return true;
    }
    return false;
}

static void put_timeline(struct buf *b, const struct watch_span_checkpoint *mark)
{
    put_number(b, minus_u64(mark->timeline.watermark, mark->time));
    if (mark->timeline.watermark <= mark->time)
        return;
    bytes_put_be(b->data + b->len, mark->timeline.id, TIMELINE_ID_BYTES);
    b->len += TIMELINE_ID_BYTES;
}

static void put_runs(const struct watcher *w, uint8_t format, struct buf *b)
{
    const struct watch_spans *all = &w->watch_spans;
    uint64_t n_runs = 0, last_ms = 0;

    for (size_t i = 0; i < all->n; i = run_end(all, i))
        n_runs++;
    put_number(b, n_runs);
    for (size_t i = 0, end; i < all->n; i = end) {
        struct watch_span_checkpoint mark = all->list[i]->mark;
        uint64_t ms = version_wall_ms(mark.time), counter = mark.time & COUNTER_MASK;
        uint64_t step = ms >= last_ms ? 2 * (ms - last_ms) : 2 * (last_ms - ms) - 1;
        bool has_length;

        end = run_end(all, i);
        has_length = !watcher_has_areas(w) && end - i > 1;
        put_number(b, step << FLAG_BITS | (mark.is_begun ? IS_BEGUN : 0) |
                          (mark.lists ? LISTS : 0) | (counter ? HAS_COUNTER : 0) |
                          (has_length ? HAS_LENGTH : 0));
        last_ms = ms;
        if (counter)
            put_number(b, counter);
        if (has_length)
            put_number(b, end - i);
        if (format == FORMAT_TIMELINES)
            put_timeline(b, &mark);
        if (watcher_has_areas(w))
            put_number(b, mark.area);
        if (watcher_has_areas(w) && end < all->n) {
            put_number(b, all->list[end]->span.low.len);
            buf_append_slice(b, all->list[end]->span.low);
        }
    }
}

static uint64_t lowest_time(const struct watcher *w)
{
    uint64_t time = UINT64_MAX;

    for (size_t i = 0; i < w->watch_spans.n; i++) {
        const struct watch_span_checkpoint *mark = &w->watch_spans.list[i]->mark;

        if (mark->is_begun && (mark->area || !watcher_has_areas(w)))
            time = min_u64(time, max_u64(mark->time, mark->timeline.watermark));
    }
    return time;
}

/* An event of the last token that a whole catch-up has not met is not met again. */
static void put_events(const struct watcher *w, uint32_t n, struct buf *b)
{
    uint64_t time = lowest_time(w);

    for (uint32_t i = w->dedup.n - n; i < w->dedup.n; i++) {
        const struct dedup_event *event = dedup_at(&w->dedup, i);

        if (event->hlc ? event->hlc <= time : w->n_behind == 0)
            continue;
        bytes_put_be(b->data + b->len, event->hash.words[0], 8);
        bytes_put_be(b->data + b->len + 8, event->hash.words[1], 8);
        b->len += HASH_BYTES;
    }
}

int watcher_token(const struct watcher *w, struct buf *out)
{
    const struct watcher_config *c = &w->config;
    uint32_t n_events = c->once ? w->dedup.n : min_u32(w->dedup.n, FOLLOWING_EVENTS);
    size_t size = 1 + WIRE_ID_BYTES + 5 * NUMBER_BYTES_MAX + (size_t)n_events * HASH_BYTES;
    uint8_t format = has_timelines(&w->watch_spans) ? FORMAT_TIMELINES : FORMAT;
    struct buf b = {0};
    int r;

    for (size_t i = 0; i < w->watch_spans.n; i++)
        size +=
            5 * (size_t)NUMBER_BYTES_MAX + TIMELINE_ID_BYTES + w->watch_spans.list[i]->span.low.len;
    if (buf_reserve(&b, HISTORY_BYTES + size) < 0)
        return -ERR_NO_MEMORY;
    put_history(&b, &w->history);
    b.data[b.len++] = format;
    buf_append(&b, c->cluster.b, WIRE_ID_BYTES);
    put_number(&b, c->bucket);
    put_number(&b, c->feed);
    put_number(&b, query_hash(c));
    put_number(&b, w->epoch);
    put_runs(w, format, &b);
    put_events(w, n_events, &b);
    r = page_token_seal(&b, out);
    buf_deinit(&b);
    return r;
}

/* ---- reading ------------------------------------------------------------------------------- */

struct input {
    struct slice left;
    bool is_damaged, has_timelines;
    uint64_t last_ms;
};

static struct slice take_bytes(struct input *in, size_t len)
{
    struct slice bytes = {0};

    in->is_damaged |= !slice_take(&in->left, len, &bytes);
    return bytes;
}

/* 0 if it is not there, or above max. */
static uint64_t take_number(struct input *in, uint64_t max)
{
    uint64_t number = 0;

    for (unsigned shift = 0; shift < 64 && in->left.len > 0; shift += 7) {
        uint8_t byte = in->left.data[0];

        in->left = slice_from(in->left, 1);
        number |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80 && number <= max)
            return number;
        if (byte < 0x80)
            break;
    }
    in->is_damaged = true;
    return 0;
}

static struct wire_timeline take_timeline(struct input *in, uint64_t time)
{
    uint64_t ahead = take_number(in, UINT64_MAX - time);
    struct slice id = take_bytes(in, ahead ? TIMELINE_ID_BYTES : 0);

    if (id.len == 0)
        return (struct wire_timeline){0};
    return (struct wire_timeline){bytes_get_be(id.data, TIMELINE_ID_BYTES), time + ahead};
}

/* *left: the order keys that no run has had yet. */
static int take_run(struct watcher *w, struct input *in, bool is_last, struct order_span *left)
{
    uint64_t head = take_number(in, UINT64_MAX), step = head >> FLAG_BITS, n = 1;
    struct watch_span_checkpoint mark = {.is_begun = head & IS_BEGUN, .lists = head & LISTS};
    struct order_span span = *left;

    in->last_ms = step % 2 ? in->last_ms - (step + 1) / 2 : in->last_ms + step / 2;
    in->is_damaged |= in->last_ms > version_wall_ms(UINT64_MAX);
    mark.time = version_hlc_from_ms(in->last_ms);
    if (head & HAS_COUNTER)
        mark.time |= take_number(in, COUNTER_MASK);
    if (head & HAS_LENGTH)
        n = take_number(in, watcher_has_areas(w) ? 1 : LIMIT_PARTITIONS_MAX);
    if (in->has_timelines)
        mark.timeline = take_timeline(in, mark.time);
    if (watcher_has_areas(w))
        mark.area = (uint32_t)take_number(in, mark.is_begun ? UINT32_MAX : 0);
    /* After a crash the program has more than its token. As closed, it is listed with deletions. */
    mark.is_begun |= watcher_has_areas(w);
    if (watcher_has_areas(w) && !is_last) {
        span.high = left->low = take_bytes(in, take_number(in, LIMIT_KEY_BYTES));
        in->is_damaged |=
            span.high.len == 0 || order_span_is_empty(span) || order_span_is_empty(*left);
    }
    if (in->is_damaged || n == 0 || w->watch_spans.n + n > LIMIT_SPANS_MAX)
        return -ERR_BAD_REQUEST;
    while (n-- > 0) {
        if (!watch_spans_add(&w->watch_spans, span, mark))
            return -ERR_NO_MEMORY;
    }
    return 0;
}

static int take_body(struct watcher *w, struct input *in, struct order_span span)
{
    uint64_t n_runs = take_number(in, LIMIT_SPANS_MAX);
    size_t n_wanted = w->config.range.key.len > 0 ? 1 : w->config.n_partitions;
    bool is_empty = order_span_is_empty(span);
    int r = 0;

    for (uint64_t i = 0; i < n_runs && r == 0; i++)
        r = take_run(w, in, i + 1 == n_runs, &span);
    if (r < 0)
        return r;
    if (in->is_damaged || in->left.len % HASH_BYTES != 0 ||
        (watcher_has_intervals(w) ? (n_runs == 0) != is_empty : w->watch_spans.n != n_wanted))
        return -ERR_BAD_REQUEST;
    for (const uint8_t *at = in->left.data; at < in->left.data + in->left.len; at += HASH_BYTES) {
        struct dedup_hash hash = {{bytes_get_be(at, 8), bytes_get_be(at + 8, 8)}};

        dedup_add(&w->dedup, hash, 0);
    }
    return 0;
}

/* Returns the rest of the token. */
static struct slice take_history(struct slice bytes, struct wire_feed_history *ret)
{
    if (bytes.len <= HISTORY_BYTES || bytes.data[0] != FORMAT_HISTORY)
        return bytes;
    ret->id = bytes_get_be(bytes.data + 1, 8);
    memcpy(ret->positions, bytes.data + 9, LIMIT_HISTORY_BYTES);
    return slice_from(bytes, HISTORY_BYTES);
}

static int refuse(int code, const char *why, const char **ret_why)
{
    *ret_why = why;
    return code;
}

/* Leaves *ret_why alone if the token is damaged. */
static int unpack(struct watcher *w, struct slice bytes, struct order_span span,
                  const char **ret_why)
{
    const struct watcher_config *c = &w->config;
    struct input in = {.left = take_history(bytes, &w->history)};
    struct slice format = take_bytes(&in, 1), cluster = take_bytes(&in, WIRE_ID_BYTES);
    uint64_t bucket = take_number(&in, UINT32_MAX), feed = take_number(&in, UINT64_MAX);
    uint64_t hash = take_number(&in, UINT32_MAX), epoch = take_number(&in, UINT64_MAX);

    if (format.len == 0 || format.data[0] < FORMAT || format.data[0] > FORMAT_LAST)
        return refuse(-ERR_BAD_REQUEST, "this is not a resume token", ret_why);
    if (format.data[0] > FORMAT_TIMELINES)
        return refuse(-ERR_BAD_REQUEST, "the resume token was created by a newer version of quoit",
                      ret_why);
    if (in.is_damaged)
        return -ERR_BAD_REQUEST;
    if (!slice_equal(cluster, slice_of(c->cluster.b, WIRE_ID_BYTES)))
        return refuse(-ERR_TOO_OLD, "the resume token belongs to another cluster", ret_why);
    if (bucket != c->bucket)
        return refuse(-ERR_TOO_OLD,
                      "the resume token belongs to another bucket, or to one that had this name "
                      "before it was dropped or cut over to a copy",
                      ret_why);
    if (hash != query_hash(c))
        return refuse(
            -ERR_BAD_REQUEST,
            "the resume token belongs to another watch: key, prefix and bounds must stay the same",
            ret_why);
    if (feed != c->feed)
        return refuse(
            -ERR_TOO_OLD,
            "the resume token is too old: the bucket's change feed has been turned off since",
            ret_why);
    w->epoch = max_u64(w->epoch, epoch);
    in.has_timelines = format.data[0] == FORMAT_TIMELINES;
    return take_body(w, &in, span);
}

int resume_token_read(struct watcher *w, const char *text, struct order_span span,
                      const char **ret_why)
{
    struct buf bytes = {0};
    int r = page_token_unseal(slice_str(text), &bytes);

    *ret_why = "the resume token is damaged";
    if (r == 0)
        r = unpack(w, buf_slice(&bytes), span, ret_why);
    if (r == -ERR_NO_MEMORY)
        *ret_why = err_text(r);
    buf_deinit(&bytes);
    return r;
}

int watcher_renew_token(const struct watcher *w, const char *token, struct buf *out)
{
    struct buf old = {0}, b = {0};
    struct wire_feed_history replaced;
    int r = page_token_unseal(slice_str(token), &old);

    if (r == 0)
        r = buf_reserve(&b, HISTORY_BYTES + old.len);
    if (r == 0) {
        put_history(&b, &w->history);
        buf_append_slice(&b, take_history(buf_slice(&old), &replaced));
        r = page_token_seal(&b, out);
    }
    buf_deinit(&old);
    buf_deinit(&b);
    return r;
}
