/* listing: see listing.h. Its page token is sealed like a walk's (page_token.h), and has:
 *
 *     u8 PAGE_TOKEN_LISTING | u32 hash of the query | u8 phase | u8 length | the run
 *     u8 length of the run's order value, while its ties are read
 *     if a record was given, a row (row_codec.h): its key, its sort key and its order value
 */
#include "client/select/listing.h"

#include <stdlib.h>

#include "proto/base/array.h"
#include "proto/base/bytes.h"
#include "proto/base/number.h"
#include "proto/query/index_position.h"
#include "proto/query/row_codec.h"

/* Of a run that is held although it could be read in its own direction: one page of a lookup. */
#define TIES_MAX 32u
/* Stale entries that a listing passes before it may end early, however short its time is. A
 * page of deleted entries costs no more than one of stale ones, and counts as that. */
#define STALE_MAX 2048u
#define STALE_OF_PAGE_MAX 32u
/* Entries that a request asks for after a page that has mostly passed deleted ones. */
#define SKIP_ENTRIES 1024u
#define TOKEN_HEAD_BYTES 7u

enum phase {
    PHASE_AT,
    PHASE_IN_TIES,
    PHASE_PAST,
    N_PHASES
};

struct held {
    struct listing_record record;
    struct datum order;
    struct index_position position;
    uint8_t bytes[];
};

struct place {
    uint8_t len;
    uint8_t bytes[LIMIT_POSITION_BYTES];
};

struct listing {
    struct select_plan *plan;
    struct scan_executor *reader;
    struct order_span bounds; /* of the condition */
    /* Where a new walk begins. While ties are read, `at` begins with their value, `tied`. */
    enum phase phase;
    struct place at, tied;
    struct held *last; /* was taken last; or NULL */
    /* The present walk. */
    struct place from, to, reached;
    bool skips;
    /* The present run. */
    struct held **run;
    size_t n, cap, n_taken, bytes;
    bool is_sorted, has_lost_rows; /* it has ended; it had more records than were wanted */
    uint32_t n_stale;
    bool is_done, is_cut_short;
    struct buf token;
};

static struct slice slice_at(const struct place *place)
{
    return slice_of(place->bytes, place->len);
}

static void set_place(struct place *place, struct slice bytes)
{
    place->len = (uint8_t)bytes.len;
    slice_put(place->bytes, bytes);
}

/* ---- runs ---------------------------------------------------------------------------------- */

static struct slice value_of(const struct held *h)
{
    return slice_of(h->position.bytes, h->position.value_len);
}

/* is_packed: in place of its value, the record has its order value as a row. NULL: no memory. */
static struct held *hold(const struct listing *l, struct listing_record record, bool is_packed)
{
    struct held *h =
        malloc(sizeof(*h) + record.key.partition.len + record.key.sort.len + record.value.len);
    uint8_t *at;

    if (!h)
        return NULL;
    at = h->bytes;
    h->record = (struct listing_record){.key.partition = slice_keep(&at, record.key.partition)};
    h->record.key.sort = slice_keep(&at, record.key.sort);
    h->record.value = slice_keep(&at, record.value);
    if (is_packed)
        (void)row_unpack(h->record.value, 1, &h->order);
    else
        h->order = index_fields_find(l->plan->fields.order, &h->record.key, h->record.value);
    index_position_of(&l->plan->fields, &h->order, &h->record.key, &h->position);
    return h;
}

static int compare(const struct listing *l, const struct held *a, const struct held *b)
{
    const struct key *x = &a->record.key, *y = &b->record.key;
    int c = slice_compare(value_of(a), value_of(b));

    c = c || a->position.is_exact ? c : datum_compare(&a->order, &b->order);
    if (c != 0)
        return l->plan->order.descends ? -c : c;
    c = slice_compare(x->partition, y->partition);
    c = c ? c : slice_compare(x->sort, y->sort);
    return l->plan->order.ties_descend ? -c : c;
}

static int by_order(const void *a, const void *b, void *l)
{
    return compare(l, *(struct held *const *)a, *(struct held *const *)b);
}

/* True if the walk meets the ties of this record against their direction. */
static bool is_against_ties(const struct listing *l, const struct held *h)
{
    return h->position.is_exact && l->phase != PHASE_IN_TIES &&
           l->plan->order.descends != l->plan->order.ties_descend;
}

/* The bytes with which the positions of its run begin. */
static struct slice run_of(const struct listing *l, const struct held *h)
{
    return is_against_ties(l, h) ? value_of(h) : index_position_slice(&h->position);
}

/* Keeps the first n records. */
static void cut_run(struct listing *l, size_t n)
{
    for (; l->n > n; l->n--) {
        l->bytes -= l->run[l->n - 1] ? sizeof(struct held) + l->run[l->n - 1]->record.value.len : 0;
        free(l->run[l->n - 1]);
    }
}

static void clear_run(struct listing *l)
{
    cut_run(l, 0);
    l->n_taken = l->bytes = 0;
    l->is_sorted = l->has_lost_rows = false;
}

static void end_run(struct listing *l)
{
    qsort_r(l->run, l->n, sizeof(struct held *), by_order, l);
    l->is_sorted = true;
}

/* Takes `h`. Of a long run, only as many records as are wanted stay. */
static int add_to_run(struct listing *l, struct held *h, uint64_t n_wanted)
{
    struct held **run = array_grow(l->run, &l->cap, l->n + 1, sizeof(struct held *));

    if (!run) {
        free(h);
        return -ERR_NO_MEMORY;
    }
    l->run = run;
    run[l->n++] = h;
    l->bytes += sizeof(*h) + h->record.value.len;
    if (l->n > n_wanted &&
        (l->n - n_wanted > n_wanted + TIES_MAX || l->bytes > LISTING_BYTES_MAX)) {
        qsort_r(run, l->n, sizeof(struct held *), by_order, l);
        cut_run(l, n_wanted);
        l->has_lost_rows = true;
    }
    return l->bytes > LISTING_BYTES_MAX ? -ERR_FULL : 0;
}

/* ---- walks --------------------------------------------------------------------------------- */

/* The positions that begin with these bytes. */
static struct order_span span_of(struct slice prefix, uint8_t room[LIMIT_POSITION_BYTES])
{
    return (struct order_span){prefix, scan_range_prefix_end(prefix, room)};
}

int listing_start(struct listing *l, const struct walk_config *config)
{
    struct wire_question *question = &l->plan->match.question;
    uint8_t rooms[2][LIMIT_POSITION_BYTES];
    struct order_span at = span_of(slice_at(&l->at), rooms[0]), left = {0};
    bool is_past = l->phase == PHASE_PAST;

    question->reverse =
        l->phase == PHASE_IN_TIES ? l->plan->order.ties_descend : l->plan->order.descends;
    if (question->reverse)
        left.high = is_past ? at.low : at.high;
    else
        left.low = is_past ? at.high : at.low;
    if (l->phase == PHASE_IN_TIES)
        left = order_span_common(left, span_of(slice_at(&l->tied), rooms[1]));
    left = order_span_common(left, l->bounds);
    set_place(&l->from, left.low);
    set_place(&l->to, left.high);
    question->low = slice_at(&l->from);
    question->high = slice_at(&l->to);
    l->reached.len = 0;
    l->skips = false;
    clear_run(l);
    session_withdraw(&l->reader->q->session, l->reader);
    return scan_executor_start(l->reader, config);
}

static int begin_ties(struct listing *l)
{
    const struct held *first = l->run[0];
    bool has_begun = l->last && slice_equal(value_of(l->last), value_of(first));

    l->phase = PHASE_IN_TIES;
    set_place(&l->tied, value_of(first));
    set_place(&l->at, has_begun ? index_position_slice(&l->last->position) : value_of(first));
    return listing_start(l, &l->reader->walk.config);
}

static int end_ties(struct listing *l)
{
    l->phase = PHASE_PAST;
    l->at = l->tied;
    return listing_start(l, &l->reader->walk.config);
}

/* The next walk begins with this run. */
static void move_to(struct listing *l, struct slice run)
{
    l->phase = l->phase == PHASE_PAST ? PHASE_AT : l->phase;
    set_place(&l->at, run);
}

void listing_note_page(struct listing *l, const struct wire_scan_result *page)
{
    set_place(&l->reached, page->position);
    l->n_stale += min_u32(page->n_stale, STALE_OF_PAGE_MAX);
    l->skips = page->n_stale > STALE_OF_PAGE_MAX;
}

/* One record more than is wanted shows where the last run ends, and whether a token is needed. A
 * page that continues another also reads its last record again. */
static void size_requests(struct listing *l, uint64_t n_wanted)
{
    struct walk *w = &l->reader->walk;
    uint64_t n = n_wanted > l->n ? n_wanted - l->n : l->n;

    w->config.limit = n_wanted == PROGRAM_NO_LIMIT ? 0 : w->n_records + 2 + min_u64(n, TIES_MAX);
    if (w->n_lanes > 0)
        walk_lane(w, 0)->limit_least = l->skips ? SKIP_ENTRIES : 0;
}

/* ---- steps --------------------------------------------------------------------------------- */

/* The walk has a record. If that ends the run, it stays there for the next one. */
static int read_record(struct listing *l, uint64_t n_wanted)
{
    struct quoit_record next = walk_peek(&l->reader->walk);
    struct listing_record record = {.key.partition = slice_of(next.key, next.key_len),
                                    .key.sort = slice_of(next.sort_key, next.sort_key_len),
                                    .value = slice_of(next.value, next.value_len)};
    struct held *h = hold(l, record, false);
    int e;

    if (!h)
        return -ERR_NO_MEMORY;
    if (l->n > 0 && !slice_equal(run_of(l, h), run_of(l, l->run[0]))) {
        free(h);
        end_run(l);
        return 0;
    }
    walk_take(&l->reader->walk, &next);
    if (l->last && compare(l, h, l->last) <= 0) {
        free(h);
        return 0;
    }
    e = add_to_run(l, h, n_wanted);
    if (e < 0)
        return e;
    if (is_against_ties(l, l->run[0]))
        return l->n > TIES_MAX ? begin_ties(l) : 0;
    if (l->run[0]->position.is_unique)
        end_run(l);
    return 0;
}

/* All records that have come are read, and the last cursor shows how far that is. Returns
 * LISTING_WAIT or LISTING_END; or 0 or a failure if there is more to do. */
static int read_cursor(struct listing *l, bool may_cut)
{
    struct slice reached = slice_at(&l->reached);
    bool has_had_enough = may_cut && l->n_stale >= STALE_MAX;

    if (reached.len == 0)
        return LISTING_WAIT;
    if (l->n > 0 && !slice_begins(reached, run_of(l, l->run[0]))) {
        end_run(l);
        return 0;
    }
    if (l->n > 0)
        return has_had_enough && is_against_ties(l, l->run[0]) ? begin_ties(l) : LISTING_WAIT;
    l->is_cut_short = has_had_enough && !slice_equal(reached, slice_at(&l->at));
    move_to(l, reached);
    l->reached.len = 0;
    return l->is_cut_short ? LISTING_END : LISTING_WAIT;
}

/* The walk has ended. Returns as read_cursor. */
static int read_end(struct listing *l)
{
    if (scan_executor_outcome(l->reader) < 0) {
        clear_run(l);
        return LISTING_END;
    }
    if (l->n > 0) {
        end_run(l);
        return 0;
    }
    if (l->phase == PHASE_IN_TIES)
        return end_ties(l);
    l->is_done = true;
    return LISTING_END;
}

/* A failure beyond the limit is no gap, and the last page needs no token. */
static int end_at_limit(struct listing *l)
{
    struct walk *w = &l->reader->walk;

    w->config.limit = w->n_records;
    scan_executor_advance(l->reader);
    l->is_done =
        l->n_taken == l->n && l->phase != PHASE_IN_TIES && w->n_lanes == 0 && !l->has_lost_rows;
    return LISTING_END;
}

int listing_next(struct listing *l, uint64_t n_wanted, bool may_cut, struct listing_record *ret)
{
    /* A client that filters cannot tell how many records it needs. */
    uint64_t n_kept = l->plan->pushdown.filters ? PROGRAM_NO_LIMIT : n_wanted;
    int e = 0;

    if (n_wanted == 0)
        return end_at_limit(l);
    if (l->is_sorted && l->n_taken == l->n && l->has_lost_rows) /* some of the rest gave no row */
        e = listing_start(l, &l->reader->walk.config);
    if (l->is_sorted && l->n_taken == l->n)
        clear_run(l);
    while (e == 0 && !l->is_sorted) {
        enum walk_step step;

        size_requests(l, n_kept);
        step = scan_executor_advance(l->reader);
        e = step == WALK_RECORD ? read_record(l, n_kept)
            : step == WALK_WAIT ? read_cursor(l, may_cut)
                                : read_end(l);
    }
    if (e == 0)
        *ret = l->run[l->n_taken]->record;
    return e;
}

void listing_take(struct listing *l)
{
    free(l->last);
    l->last = l->run[l->n_taken];
    l->run[l->n_taken++] = NULL;
    move_to(l, run_of(l, l->last));
}

void listing_put_back(struct listing *l)
{
    struct walk *w = &l->reader->walk;

    if (!w->stop_code && listing_start(l, &w->config) < 0)
        w->lacks_memory = true;
    clear_run(l);
}

bool listing_is_cut_short(const struct listing *l)
{
    return l->is_cut_short;
}

/* ---- page tokens --------------------------------------------------------------------------- */

static int pack(const struct listing *l, struct buf *out)
{
    uint8_t head[TOKEN_HEAD_BYTES] = {PAGE_TOKEN_LISTING, [5] = (uint8_t)l->phase, l->at.len};
    struct datum key, sort;

    bytes_put_be(head + 1, l->reader->query.token.query_hash, 4);
    if (buf_append(out, head, sizeof(head)) < 0 || buf_append_slice(out, slice_at(&l->at)) < 0 ||
        buf_append(out, &l->tied.len, 1) < 0)
        return -ERR_NO_MEMORY;
    if (!l->last)
        return 0;
    key = datum_string(l->last->record.key.partition);
    sort = datum_string(l->last->record.key.sort);
    return row_append(out, &key) < 0 || row_append(out, &sort) < 0
               ? -ERR_NO_MEMORY
               : row_append(out, &l->last->order);
}

int listing_token(struct listing *l, const char **ret)
{
    struct buf bytes = {0};
    int e = l->is_done ? 0 : pack(l, &bytes);

    if (e == 0 && !l->is_done)
        e = page_token_seal(&bytes, &l->token);
    buf_deinit(&bytes);
    *ret = e == 0 && !l->is_done ? (const char *)l->token.data : NULL;
    return e;
}

static int unpack_last(struct listing *l, struct slice row)
{
    struct datum key, sort, order;
    struct listing_record record;

    if (!row_take(&row, &key) || !row_take(&row, &sort) || key.type != DATUM_STRING ||
        sort.type != DATUM_STRING || !row_unpack(row, 1, &order))
        return -ERR_BAD_REQUEST;
    record = (struct listing_record){{.partition = key.bytes, .sort = sort.bytes}, row};
    l->last = hold(l, record, true);
    return l->last ? 0 : -ERR_NO_MEMORY;
}

static int unpack(struct listing *l, struct slice bytes, const char **ret_why)
{
    struct slice head, at, n_tied;

    if (!slice_take(&bytes, TOKEN_HEAD_BYTES, &head))
        return -ERR_BAD_REQUEST;
    if (head.data[0] != PAGE_TOKEN_LISTING ||
        bytes_get_be(head.data + 1, 4) != l->reader->query.token.query_hash) {
        *ret_why = QUERY_OTHER_SELECT;
        return -ERR_BAD_REQUEST;
    }
    if (head.data[5] >= N_PHASES || head.data[6] > LIMIT_POSITION_BYTES ||
        !slice_take(&bytes, head.data[6], &at) || !slice_take(&bytes, 1, &n_tied))
        return -ERR_BAD_REQUEST;
    l->phase = (enum phase)head.data[5];
    set_place(&l->at, at);
    set_place(&l->tied, slice_of(at.data, min_u64(n_tied.data[0], at.len)));
    return bytes.len > 0 ? unpack_last(l, bytes) : 0;
}

int listing_new(struct select_plan *plan, struct scan_executor *reader, const char *token,
                struct listing **ret, const char **ret_why)
{
    struct listing *l = calloc(1, sizeof(*l));
    struct buf bytes = {0};
    int e = l ? 0 : -ERR_NO_MEMORY;

    *ret_why = PAGE_TOKEN_DAMAGED;
    if (l)
        *l = (struct listing){.plan = plan,
                              .reader = reader,
                              .bounds = {plan->match.question.low, plan->match.question.high}};
    if (e == 0 && token && (e = page_token_unseal(slice_str(token), &bytes)) == 0)
        e = unpack(l, buf_slice(&bytes), ret_why);
    buf_deinit(&bytes);
    if (e == -ERR_NO_MEMORY)
        *ret_why = err_text(e);
    if (e < 0)
        listing_free(l);
    else
        *ret = l;
    return e;
}

void listing_free(struct listing *l)
{
    if (!l)
        return;
    clear_run(l);
    free(l->run);
    free(l->last);
    buf_deinit(&l->token);
    free(l);
}
