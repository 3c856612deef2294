/* query_filter: see query_filter.h. */
#include "server/core/replica/query_filter.h"

#include "proto/base/number.h"
#include "proto/query/program_terms.h"
#include "proto/query/time_order.h"
#include "server/core/record/records.h"
#include "server/core/ring/indexes.h"
#include "server/core/upkeep/floor.h"
#include "storage/merge.h"

/* A slot that follows may read 1.5 times the page of the first, so that it reaches the same place
 * although it has records that the first lacks. */
#define FIRST_RECORDS (LIMIT_SCAN_PAGE_RECORDS * 2 / 3)
#define FOLLOWER_BYTES (LIMIT_SCAN_PAGE_BYTES * 3 / 2)

/* ---- before the read ----------------------------------------------------------------------- */

static struct index_bound *next_bounds(struct query_filter_by_index *v)
{
    return &v->bounds[2 * v->via.n];
}

static void add_range(struct query_filter_by_index *v, uint32_t bucket, uint32_t index)
{
    const struct index_bound *bounds = next_bounds(v);

    v->via.bucket = bucket;
    v->via.ranges[v->via.n++] = (struct store_entries){
        .index = index, .low = index_bound_slice(bounds), .high = index_bound_slice(bounds + 1)};
}

static void add_sample(struct query_filter_by_index *v, struct slice time)
{
    add_range(v, v->via.bucket, v->via.ranges[0].index);
    v->via.ranges[v->via.n - 1].is_sample = true;
    v->via.ranges[v->via.n - 1].time = time;
}

/* The witnesses of the first range. A class that the condition names is not skipped by mistake. */
static void add_witnesses(struct query_filter_by_index *v, const struct program *p, size_t path)
{
    _Static_assert(STORE_RANGES_MAX >= 4 + TIME_ORDER_SAMPLES, "two of classes, one of stamps");
    const struct datum classes[] = {datum_boolean(false), datum_real(0),
                                    datum_string(slice_str(""))};
    struct slice ends[] = {v->via.ranges[0].low, v->via.ranges[0].high};
    struct time_sample samples[TIME_ORDER_SAMPLES];
    size_t n = 0;

    for (size_t i = 0; i < sizeof(classes) / sizeof(classes[0]); i++) {
        if (p->classes[path] >> classes[i].type & 1)
            continue;
        index_class_bounds(&classes[i], next_bounds(v), next_bounds(v) + 1);
        add_sample(v, (struct slice){0});
    }
    if (p->timed_paths >> path & 1)
        n = time_order_samples(index_value_text(ends[0]), index_value_text(ends[1]), samples);
    for (size_t i = 0; i < n; i++) {
        struct datum from = datum_string(slice_str(samples[i].from));
        struct index_bound *bounds = next_bounds(v);

        index_class_bounds(&from, bounds, bounds + 1);
        bounds->len = (uint8_t)index_value_of_datum(&from, bounds->bytes);
        if (samples[i].is_below)
            bounds[1] = v->bounds[0];
        add_sample(v, ends[samples[i].is_of_high]);
    }
}

void query_filter_by_stamps(struct query_filter_by_index *v, uint32_t bucket, uint64_t hlc)
{
    struct index_bound *bounds = next_bounds(v);

    bounds[0].len = (uint8_t)index_value_of_stamp(hlc + (hlc < UINT64_MAX), bounds[0].bytes);
    bounds[1].len = (uint8_t)index_value_of_stamp(UINT64_MAX, bounds[1].bytes);
    add_range(v, bucket, 0);
}

/* The range follows from the program itself, so no index that a request names changes an answer. */
static void choose_via(const struct worker *w, struct query_filter *s, uint32_t bucket)
{
    const struct bucket *b = NULL;
    const struct bucket_index *index =
        s->asked.index ? indexes_find(ring_wire(w->ring), s->asked.index, &b) : NULL;
    struct index_bound *bounds = s->via.bounds;
    bool is_equality;
    size_t at = 0;

    s->via.via.n = 0;
    if (!index || index->entries || b->id != bucket ||
        !program_range(&s->program, index->path, bounds, bounds + 1, &is_equality))
        return;
    add_range(&s->via, bucket, index->id);
    add_witnesses(&s->via, &s->program, program_next_term(&s->program, index->path, &at)->path);
    if (s->is_strong)
        query_filter_by_stamps(&s->via, bucket, s->final);
}

_Static_assert(offsetof(struct blob, data) % _Alignof(struct query_filter) == 0,
               "the bytes of a blob are aligned for a sieve");

static void keep_request(struct query_filter *s, const struct wire_sieve *asked)
{
    uint8_t *at = s->bytes;

    s->asked = *asked;
    s->asked.program = slice_keep(&at, asked->program);
    s->asked.exact = slice_keep(&at, asked->exact);
    s->asked.only = slice_keep(&at, asked->only);
    s->asked.key_start = slice_keep(&at, asked->key_start);
    s->asked.key_end = slice_keep(&at, asked->key_end);
    s->asked.until = slice_keep(&at, asked->until);
}

/* A slot that follows uses the first one's times as far as it can, so that their digests agree. */
static void choose_final(const struct worker *w, struct query_filter *s, uint32_t partition)
{
    uint64_t own = timeline_of(w, partition).watermark;

    s->sieved = (struct wire_sieved){.settled = s->asked.settled,
                                     .watermark = min_u64(s->asked.watermark, own)};
    if (s->is_strong && !s->asked.follows) {
        s->sieved.settled = floor_settled(w, partition);
        s->sieved.watermark = own > s->sieved.settled ? own : 0;
    }
    s->final = max_u64(s->sieved.settled, s->sieved.watermark);
}

int query_filter_new(const struct worker *w, const struct wire_peer *msg, struct blob **ret)
{
    const struct wire_scan *scan = &msg->u.scan;
    const struct wire_sieve *asked = scan->sieve;
    struct query_filter *s;

    if (!ring_has_bucket(w->ring, scan->bucket)) /* its kind is not known */
        return ring_has_dropped(w->ring, scan->bucket) ? ERR_UNKNOWN_BUCKET : ERR_NOT_YET;
    *ret = blob_new(sizeof *s + asked->program.len + asked->exact.len + asked->only.len +
                    asked->key_start.len + asked->key_end.len + asked->until.len);
    if (!*ret)
        return ERR_NO_MEMORY;
    s = (struct query_filter *)(void *)(*ret)->data;
    keep_request(s, asked);
    if (!program_read_question(s->asked.program, s->asked.exact, asked->qualified, &s->program))
        return ERR_BAD_REQUEST;
    s->is_strong = ring_bucket_is_strong(w->ring, scan->bucket);
    s->is_brief = scan->brief;
    s->limit = scan->limit && !asked->follows ? scan->limit : UINT32_MAX;
    s->page_bytes = scan->page_bytes && !asked->follows ? scan->page_bytes : UINT32_MAX;
    s->tally = (struct wire_tally){0};
    choose_final(w, s, msg->replica.partition);
    choose_via(w, s, scan->bucket);
    return 0;
}

uint32_t query_filter_narrow(struct query_filter *s, struct store_scan *what)
{
    struct slice until = s->asked.until;

    what->via = s->via.via.n > 0 ? &s->via.via : NULL;
    what->bytes_max = s->asked.follows ? FOLLOWER_BYTES : LIMIT_SCAN_PAGE_BYTES;
    if (until.len > 0 && what->reverse) {
        what->low = until;
    } else if (until.len > 0) {
        *slice_put(s->cursor, until) = 0; /* the least store key above it */
        what->high = until.len < STORE_CURSOR_BYTES_MAX ? slice_of(s->cursor, until.len + 1)
                                                        : scan_range_prefix_end(until, s->cursor);
    }
    return s->asked.follows ? LIMIT_SCAN_PAGE_RECORDS : FIRST_RECORDS;
}

/* ---- after the read ------------------------------------------------------------------------ */

static bool is_wanted(const struct query_filter *s, const struct key *key)
{
    return order_span_has((struct order_span){s->asked.key_start, s->asked.key_end},
                          key->partition) &&
           (s->asked.only.len == 0 || scan_prefixes_have(s->asked.only, key->partition));
}

/* True if the record is proposed. Makes its state what is sent. */
static bool proposes(struct query_filter *s, struct wire_record *r)
{
    struct state *state = &r->state;

    if (state->intent) {
        state->value = state_brief_value(state);
        s->tally.n_read++;
        return true;
    }
    if (!state_is_gone(state) &&
        program_matches(&s->program, &r->key, state->value, s->asked.follows ? NULL : &s->tally)) {
        if (s->is_brief)
            state->value = (struct slice){0};
        return true;
    }
    if (!s->is_strong || state_stamp(state) <= s->final)
        return false;
    *state = (struct state){
        .kind = state->kind, .deleted = true, .version = state->version, .origin = state->origin};
    return true;
}

/* 0 for a record that no program could propose. Slots purge deletions at different times. */
static uint64_t digest_of(const struct query_filter *s, const struct wire_record *r)
{
    bool is_settled = !s->is_strong || state_stamp(&r->state) <= s->final;

    if (!is_wanted(s, &r->key) || (state_is_gone(&r->state) && is_settled))
        return 0;
    return merge_digest(&r->key, &(struct state){.kind = STATE_LWW, .version = r->state.version});
}

/* True if a slot that follows has the records of the first, and so would propose the same. */
static bool has_the_same(const struct query_filter *s, const struct wire_scan_reply *reply)
{
    uint64_t digest = 0;

    for (size_t i = 0; i < reply->n_records; i++)
        digest ^= digest_of(s, &reply->records[i]);
    return digest == s->asked.digest && slice_equal(reply->cursor, s->asked.until);
}

static void propose(const struct worker *w, struct query_filter *s, struct wire_record *records,
                    struct wire_scan_reply *reply)
{
    size_t n = 0, n_given = 0, bytes = 0, i = 0;

    for (; i < reply->n_records && n_given < s->limit && bytes < s->page_bytes; i++) {
        s->sieved.digest ^= digest_of(s, &records[i]);
        if (!is_wanted(s, &records[i].key) || !proposes(s, &records[i]))
            continue;
        if (!records[i].state.deleted) {
            n_given++;
            bytes += record_bytes(&records[i]);
        }
        records[n++] = records[i];
    }
    if (i < reply->n_records) {
        const struct key *last = &records[n - 1].key;

        reply->cursor =
            slice_of(s->cursor, store_cursor_encode(ring_token(w->ring, last), last, s->cursor));
    }
    reply->n_records = n;
}

void query_filter_run(const struct worker *w, struct query_filter *s, struct wire_record *records,
                      bool is_sifted, struct wire_scan_reply *reply)
{
    if (reply->cursor.len == 0)
        reply->cursor = s->asked.until;
    s->sieved.is_same = s->asked.follows && has_the_same(s, reply);
    if (s->sieved.is_same)
        reply->n_records = 0;
    else
        propose(w, s, records, reply);
    s->tally.is_sifted = is_sifted;
    s->sieved.tally = s->asked.follows ? NULL : &s->tally;
    reply->sieved = &s->sieved;
}
