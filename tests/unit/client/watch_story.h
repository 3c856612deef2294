/* A watcher, a program that keeps a copy, and a model of a cluster that answers its requests.
 *
 * The bucket has N_KEYS keys, "a:0" to "f:7", whose order keys ascend in every scheme. Each lies in
 * a row, or in none if it is closed. One clock gives versions and positions, and a key is in its
 * node's journal at its last version. A cursor is the index of the next key.
 */
#ifndef QUOIT_TESTS_WATCH_STORY_H
#define QUOIT_TESTS_WATCH_STORY_H

#include "tests/unit/test.h"

#include "client/library/watch/watcher_state.h"
#include "proto/base/number.h"

#define PART_KEYS 8u
#define N_KEYS 48u
#define N_ROWS 1024u
#define N_NODES 3u
#define FLIGHTS_MAX (SCAN_WINDOW_MAX + 64u)
#define TIMEOUT_MS 1000u
#define FEED 77u
#define CLOSED UINT32_MAX

struct row {
    uint32_t area, node;
    uint64_t tenure, settled, settled_at, kept;
    struct wire_timeline timeline;
    uint64_t timeline_at;
    int refusal;  /* of probes and pages; it is lost too */
    bool is_mute; /* they get no answer */
};

struct flight {
    uint64_t id, until_ms;
    struct buf frame;
};

static struct story {
    /* The cluster. */
    struct row rows[N_ROWS];
    uint32_t row_of[N_KEYS], n_rows, n_areas;
    struct state states[N_KEYS];
    char keys[N_KEYS][4];
    uint8_t order_keys[N_KEYS + 1][5];
    struct slice bounds[N_KEYS + 1]; /* the lowest order key behind the key before */
    uint64_t clock, epoch, journals[N_NODES], now_ms;
    struct flight flights[FLIGHTS_MAX];
    uint32_t n_flights, n_flights_most, n_probes, n_pages, n_changes;
    /* The program. */
    struct watcher_config config;
    struct watcher *w;
    uint64_t copy[N_KEYS], newest[N_KEYS]; /* versions; 0 in the copy: no value */
    char told[1024];                       /* its events, as long as they fit */
    enum watcher_step step;                /* the last one */
    struct buf token;
} t;

/* Allocations of the watcher until one fails. */
static unsigned left = UINT32_MAX;
static bool is_in_watcher;

#define WATCHER(call)                                                                              \
    do {                                                                                           \
        is_in_watcher = true;                                                                      \
        call;                                                                                      \
        is_in_watcher = false;                                                                     \
    } while (0)

void *__real_malloc(size_t n);
void *__real_realloc(void *p, size_t n);
void *__real_calloc(size_t n, size_t size);
void *__wrap_malloc(size_t n);
void *__wrap_realloc(void *p, size_t n);
void *__wrap_calloc(size_t n, size_t size);

void *__wrap_malloc(size_t n)
{
    return is_in_watcher && left-- == 0 ? NULL : __real_malloc(n);
}

void *__wrap_realloc(void *p, size_t n)
{
    return is_in_watcher && left-- == 0 ? NULL : __real_realloc(p, n);
}

void *__wrap_calloc(size_t n, size_t size)
{
    return is_in_watcher && left-- == 0 ? NULL : __real_calloc(n, size);
}

/* ---- the cluster --------------------------------------------------------------------------- */

static inline uint32_t index_of(const char *key)
{
    return (uint32_t)(key[0] - 'a') * PART_KEYS + (uint32_t)(key[2] - '0');
}

static inline struct row *row_of(const char *key)
{
    return &t.rows[t.row_of[index_of(key)]];
}

static inline uint64_t tick(void)
{
    return t.clock += version_hlc_from_ms(1) + t.clock % 3;
}

static inline void write_key(uint32_t i, bool deletes)
{
    if (t.row_of[i] != CLOSED)
        t.states[i] = (struct state){
            .version = {tick(), 1}, .deleted = deletes, .value = slice_str(deletes ? "" : "v")};
}

static inline void put(const char *key)
{
    write_key(index_of(key), false);
}

static inline void del(const char *key)
{
    write_key(index_of(key), true);
}

static inline void settle(void)
{
    for (uint32_t i = 0; i < t.n_rows; i++) {
        t.rows[i].settled = tick();
        t.rows[i].settled_at = tick();
    }
}

/* A round by majority, in every row. */
static inline void advance(uint64_t id)
{
    for (uint32_t i = 0; i < t.n_rows; i++) {
        t.rows[i].timeline = (struct wire_timeline){id + i, tick()};
        t.rows[i].timeline_at = tick();
    }
}

/* Gives the keys from `first` to before `end` one new row; area 0 closes them. The rows that they
 * had begin a new tenure. This is a split, a merge, a drop or an opening. */
static inline void assign(uint32_t first, uint32_t end, uint32_t area)
{
    uint32_t row = area ? t.n_rows++ : CLOSED;

    assert_true(t.n_rows <= N_ROWS);
    if (area)
        t.rows[row] = (struct row){.area = area, .node = row % N_NODES, .tenure = tick()};
    for (uint32_t i = first; i < end; i++) {
        if (t.row_of[i] != CLOSED)
            t.rows[t.row_of[i]].tenure = tick();
        if (!area)
            t.states[i] = (struct state){0};
        t.row_of[i] = row;
    }
    t.epoch++;
}

static inline struct slice order_key_of(uint32_t i)
{
    return bucket_scheme(t.config.bucket) == SCHEME_RANGE ? slice_str(t.keys[i])
                                                          : slice_of(t.order_keys[i], 5);
}

static inline bool is_wanted(uint32_t i, uint32_t partition, struct order_span span)
{
    if (t.config.range.key.len > 0)
        return slice_equal(t.config.range.key, slice_str(t.keys[i]));
    if (!bucket_is_own(t.config.bucket))
        return t.row_of[i] == partition;
    return order_span_has(span, order_key_of(i));
}

/* True if the key is wanted, or another that could lie between it and the next. */
static inline bool lies_in(uint32_t i, struct order_span span)
{
    struct order_span around = {t.bounds[i], t.bounds[i + 1]};

    return t.config.range.key.len > 0 ? is_wanted(i, 0, span)
                                      : !order_span_is_empty(order_span_common(span, around));
}

static inline struct wire_record record_of(uint32_t i)
{
    return (struct wire_record){.key.partition = slice_str(t.keys[i]), .state = t.states[i]};
}

/* The source of the first open key from `first` on; *ret_end is the key behind its row. */
static inline struct wire_source source_of(const struct wire_scan_request *scan, uint32_t first,
                                           uint32_t *ret_end)
{
    struct order_span span = {0};
    struct wire_source source = {.partition = scan->partition};
    uint32_t end = N_KEYS;

    if (scan->select)
        span = (struct order_span){scan->select->low, scan->select->high};
    if (bucket_is_own(t.config.bucket) || !scan->select) {
        while (first < N_KEYS && (t.row_of[first] == CLOSED || !lies_in(first, span)))
            first++;
        if (first == N_KEYS)
            return (struct wire_source){0};
        source.partition = t.row_of[first];
    }
    if (bucket_is_own(t.config.bucket) && scan->select) {
        for (end = first; end < N_KEYS && t.row_of[end] == source.partition;)
            end++;
        span = order_span_common(span, (struct order_span){t.bounds[first], t.bounds[end]});
        source.low = span.low;
        source.high = span.high;
    }
    const struct row *row = &t.rows[source.partition];
    source.area = row->area;
    source.node.b[0] = (uint8_t)(1 + row->node);
    source.journal = t.journals[row->node];
    source.position = t.clock;
    source.tenure = row->tenure;
    source.settled = row->settled;
    source.kept = row->kept;
    source.timeline = timeline_above(row->timeline, row->settled);
    *ret_end = end;
    return source;
}

static inline void answer(uint64_t id, struct wire_response *res)
{
    res->ring_epoch = t.epoch;
    res->now = t.clock;
    WATCHER(watcher_answer(t.w, t.now_ms, id, res));
}

static inline void refuse(uint64_t id, int code)
{
    WATCHER(watcher_failed(t.w, t.now_ms, id, code, slice_str("n2 is down")));
}

/* False: it gets no answer yet. */
static inline bool serve_scan(const struct flight *f, const struct wire_scan_request *scan)
{
    const struct wire_since *since = scan->since;
    uint32_t i = scan->cursor.len ? scan->cursor.data[0] : 0, end = 0;
    struct wire_source source = source_of(scan, i, &end);
    const struct row *row = &t.rows[source.partition];
    struct wire_record records[N_KEYS];
    struct wire_response res = {.type = RESULT_SCAN,
                                .u.scan = {.records = records, .source = &source}};
    struct order_span span = {0};
    uint64_t time = since->time;
    uint8_t cursor;

    if (timeline_covers(row->timeline, since->timeline))
        time = max_u64(time, since->timeline.watermark);
    if (scan->select)
        span = (struct order_span){scan->select->low, scan->select->high};
    if (end && row->is_mute && t.now_ms < f->until_ms)
        return false;
    *(since->probes ? &t.n_probes : &t.n_pages) += 1;
    if (end && (row->refusal || row->is_mute)) {
        refuse(f->id, row->is_mute ? -ERR_DEADLINE : row->refusal);
        return true;
    }
    if (since->deletes && since->area == source.area && source.kept > time) {
        refuse(f->id, -ERR_TOO_OLD);
        return true;
    }
    for (; i < N_KEYS && !since->probes && since->area == source.area; i++) {
        const struct state *s = &t.states[i];

        if (!is_wanted(i, source.partition, span) || t.row_of[i] == CLOSED)
            continue;
        if (i >= end || (scan->limit && res.u.scan.n_records == scan->limit)) {
            cursor = (uint8_t)i;
            res.u.scan.cursor = slice_of(&cursor, 1);
            break;
        }
        if (s->version.hlc > time ? !s->deleted || since->deletes
                                  : since->lists && s->version.hlc && !s->deleted)
            records[res.u.scan.n_records++] = record_of(i);
    }
    answer(f->id, &res);
    return true;
}

static inline bool serve_changes(const struct flight *f, const struct wire_changes_request *req,
                                 uint64_t epoch)
{
    static uint32_t lost[N_ROWS], risen[N_ROWS];
    static uint64_t settled[N_ROWS];
    static struct wire_advance advances[N_ROWS];
    struct wire_record records[N_KEYS];
    struct wire_response res = {.type = RESULT_CHANGES};
    struct wire_changes_result *r = &res.u.changes;

    *r = (struct wire_changes_result){.records = records,
                                      .position = t.clock,
                                      .lost = lost,
                                      .risen = risen,
                                      .settled = settled,
                                      .at_end = true,
                                      .advances = advances};
    for (uint32_t k = 0; k < req->n_partitions; k++) {
        const struct row *row = &t.rows[req->partitions[k]];
        uint64_t position = req->position + (req->ahead ? req->ahead[k] : 0);
        struct order_span span = {0};

        if (req->journal != t.journals[row->node] || position < row->tenure || row->refusal) {
            lost[r->n_lost++] = k;
            continue;
        }
        if (req->n_bounds)
            span = (struct order_span){req->bounds[2 * k], req->bounds[2 * k + 1]};
        for (uint32_t i = 0; i < N_KEYS; i++) {
            if (is_wanted(i, req->partitions[k], span) && t.states[i].version.hlc > position)
                records[r->n_records++] = record_of(i);
        }
        if (row->settled_at > position) {
            settled[r->n_risen] = row->settled;
            risen[r->n_risen++] = k;
        }
        if (row->timeline_at > position)
            advances[r->n_advances++] = (struct wire_advance){k, row->timeline};
    }
    if (r->n_records + r->n_lost + r->n_risen + r->n_advances == 0 && t.now_ms < f->until_ms &&
        epoch == t.epoch)
        return false;
    answer(f->id, &res);
    return true;
}

/* Packs what the watcher asks for, so that the rules of the wire hold for it. */
static inline void send_all(void)
{
    for (;;) {
        struct watcher_ask ask;
        struct flight *f = &t.flights[t.n_flights];
        bool has_one, is_changes;

        WATCHER(has_one = watcher_ask(t.w, t.now_ms, &ask));
        if (!has_one)
            return;
        assert_true(t.n_flights++ < FLIGHTS_MAX);
        t.n_flights_most = (uint32_t)max_u64(t.n_flights_most, t.n_flights);
        is_changes = ask.request.op == OP_CHANGES;
        t.n_changes += is_changes;
        *f = (struct flight){
            .id = ask.id,
            .until_ms = t.now_ms + (is_changes ? ask.request.u.changes->wait_ms : ask.timeout_ms)};
        ask.request.id = ask.id;
        ask.request.ring_epoch = t.epoch;
        assert_int_equal(wire_request_pack(&ask.request, &f->frame), 0);
    }
}

static inline void land(uint32_t i)
{
    buf_deinit(&t.flights[i].frame);
    memmove(t.flights + i, t.flights + i + 1, (--t.n_flights - i) * sizeof(t.flights[0]));
}

/* Answers the i-th request, if the cluster would. */
static inline bool serve(uint32_t i)
{
    const struct flight *f = &t.flights[i];
    struct wire_request req;
    struct arena arena;
    bool has_ended = !watcher_awaits(t.w, f->id);

    arena_init(&arena, 1u << 20);
    assert_int_equal(wire_request_unpack(slice_from(buf_slice(&f->frame), 4), &arena, &req), 0);
    if (!has_ended)
        has_ended = req.op == OP_SCAN ? serve_scan(f, &req.u.scan)
                                      : serve_changes(f, req.u.changes, req.ring_epoch);
    arena_deinit(&arena);
    if (has_ended)
        land(i);
    return has_ended;
}

/* Answers requests until none can be. The program takes nothing. */
static inline void serve_all(void)
{
    send_all();
    for (uint32_t i = 0; i < t.n_flights;) {
        i = serve(i) ? 0 : i + 1;
        send_all();
    }
}

/* ---- the program --------------------------------------------------------------------------- */

static inline void tell(const char *word, const void *bytes, size_t len)
{
    if (strlen(t.told) + 32 < sizeof(t.told))
        test_note(t.told, sizeof(t.told), "%s%.*s", word, (int)len, len ? (const char *)bytes : "");
}

/* Takes one event, if there is one. */
static inline bool take(void)
{
    struct quoit_event e;

    WATCHER(t.step = watcher_next(t.w, t.now_ms, &e));
    if (t.step == WATCHER_TROUBLE)
        tell(" trouble", "", 0);
    if (t.step != WATCHER_EVENT)
        return t.step == WATCHER_TROUBLE;
    if (e.kind == QUOIT_EVENT_READY) {
        tell(" ready", "", 0);
    } else if (e.kind == QUOIT_EVENT_DROP) {
        tell(e.by_first_part ? " drop parts " : " drop ", e.start, e.start_len);
        tell("..", e.end, e.end_len);
        for (uint32_t i = 0; i < N_KEYS; i++)
            t.copy[i] = watcher_drops(&e, slice_str(t.keys[i])) ? 0 : t.copy[i];
    } else {
        uint32_t i = index_of(e.record.key);

        tell(e.kind == QUOIT_EVENT_PUT ? " +" : " -", e.record.key, e.record.key_len);
        assert_true(e.record.version.hlc >= t.newest[i]);
        t.newest[i] = e.record.version.hlc;
        t.copy[i] = e.kind == QUOIT_EVENT_PUT ? e.record.version.hlc : 0;
    }
    return true;
}

/* Lets both work for this time, and wakes the watcher only when it has asked for that. */
static inline void pass(uint64_t ms)
{
    for (uint64_t until_ms = t.now_ms + ms;;) {
        uint64_t next_ms;

        for (uint64_t last_id = UINT64_MAX; last_id != t.w->last_id;) {
            last_id = t.w->last_id;
            serve_all();
            while (take())
                ;
            send_all();
        }
        if (t.now_ms == until_ms)
            return;
        next_ms = min_u64(until_ms, watcher_wake_ms(t.w, t.now_ms));
        for (uint32_t i = 0; i < t.n_flights; i++)
            next_ms = min_u64(next_ms, t.flights[i].until_ms);
        assert_true(next_ms > t.now_ms);
        t.now_ms = next_ms;
    }
}

/* The events of the next half second. */
#define EXPECT(events)                                                                             \
    do {                                                                                           \
        pass(500);                                                                                 \
        assert_string_equal(t.told + (*t.told == ' '), events);                                    \
        *t.told = '\0';                                                                            \
    } while (0)

static inline void assert_copy_is_equal(void)
{
    for (uint32_t i = 0; i < N_KEYS; i++)
        assert_int_equal(t.copy[i], t.states[i].deleted ? 0 : t.states[i].version.hlc);
}

static inline void close_watch(void)
{
    watcher_free(t.w);
    t.w = NULL;
    while (t.n_flights > 0)
        land(0);
}

static inline int open_watch(const char *token, const char **ret_why)
{
    int r;

    close_watch();
    t.config.epoch = t.epoch;
    WATCHER(r = watcher_new(&t.config, token, &t.w, ret_why));
    return r;
}

static inline void begin_watch(void)
{
    const char *why;

    assert_int_equal(open_watch(NULL, &why), 0);
}

static inline const char *token(void)
{
    assert_int_equal(watcher_token(t.w, &t.token), 0);
    return (const char *)t.token.data;
}

static inline void resume(void)
{
    const char *why;

    assert_int_equal(open_watch(token(), &why), 0);
}

static inline void end_story(void)
{
    close_watch();
    buf_deinit(&t.token);
}

/* A bucket of its own has a row for each half of a first part; the shared ring has n_shared. */
static inline void begin_story(enum scheme scheme, uint32_t n_shared)
{
    end_story();
    t = (struct story){.config = {.bucket = bucket_id(scheme, 5),
                                  .feed = FEED,
                                  .n_partitions = n_shared,
                                  .level = LEVEL_QUORUM,
                                  .initial = true,
                                  .timeout_ms = TIMEOUT_MS},
                       .clock = version_hlc_from_ms(1800000000000u),
                       .epoch = 1,
                       .journals = {11, 12, 13}};
    for (uint32_t i = 0; i < N_KEYS; i++) {
        uint8_t *order = t.order_keys[i];

        snprintf(t.keys[i], sizeof(t.keys[i]), "%c:%c", 'a' + i / PART_KEYS, '0' + i % PART_KEYS);
        order[0] = scheme == SCHEME_HASH ? 0 : (uint8_t)t.keys[i][0];
        order[2] = (uint8_t)(scheme == SCHEME_HASH ? i : i % PART_KEYS);
        t.bounds[i] = i ? order_key_of(i) : (struct slice){0};
        if (scheme != SCHEME_HASH && i > 0 && i % PART_KEYS == 0)
            t.bounds[i].len = scheme == SCHEME_LIST ? 2 : 1;
        t.row_of[i] = scheme == SCHEME_SHARED ? i : CLOSED;
    }
    for (; scheme == SCHEME_SHARED && t.n_rows < n_shared; t.n_rows++)
        t.rows[t.n_rows].node = t.n_rows % N_NODES;
    for (uint32_t i = 0; scheme != SCHEME_SHARED && i < N_KEYS; i += PART_KEYS / 2)
        assign(i, i + PART_KEYS / 2, ++t.n_areas);
    settle();
}

#endif
