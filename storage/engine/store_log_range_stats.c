/* store_log_range_stats: counts, digests, sizes and split points of a key range in a bucket with
 * its own partitions (owner's thread).
 *
 * A digest is computed piece by piece. For a chunk that is entirely inside the range, the stored
 * summary is used, corrected by one lookup for each memtable entry in it. Everything else is read
 * record by record: the chunks at both ends, gaps, damaged chunks, chunks under a wipe or with many
 * memtable entries, and chunks from which a filter may omit something.
 */
#include "storage/engine/store_log_impl.h"

#include "proto/base/number.h"
#include "storage/merge.h"
#include "storage/range_fold.h"
#include "storage/record_counts.h"
#include "storage/store_check.h"

/* Work, in the units of STORE_SUM_BUDGET: of a piece, of an entry that is looked up on disk, and
 * the bytes of a value that count as one more record. */
#define WORK_PIECE 1u
#define WORK_LOOKUP 2u
#define WORK_VALUE_BYTES 2048u
/* Work after which a stretch (digest_cache.h) ends: with the next piece, and at the latest. */
#define STRETCH_WORK 256u
#define STRETCH_WORK_MAX 1024u
/* Work after which counts are estimated: what the sums of a large shared partition may take. */
#define INFO_WORK_MAX 32768u
/* An estimated weight looks up one in a *stride* of small entries: the records that it has counted,
 * divided by WEIGHT_LOOKUPS, within these limits. If all entries replace other records, it is then
 * off by 1 to 2 %; by more only if they are few, and not at all if they are new. */
#define WEIGHT_STRIDE_MIN 16u
#define WEIGHT_STRIDE_MAX 1024u
#define WEIGHT_LOOKUPS 2048u
/* Entries that are read for one unit of work. */
#define WORK_ENTRIES 8u

struct summing {
    struct store_log *s;
    uint32_t queue;
    const struct store_filter *filter; /* may be NULL */
    struct store_buckets *buckets;     /* may be NULL */
    struct chunk_summary total;        /* info.lsn included */
    struct store_bound at;             /* all below is summed */
    size_t work, work_max;             /* a walk stops at work_max */
    uint64_t bytes_max;                /* and before a record that takes the total above this */
    bool is_full;                      /* it has done that */
    /* of one walk */
    struct range_fold fold;
    bool has_begun, has_stopped;
    int error;
};

static struct store_range interval_of(struct slice low, struct slice high)
{
    uint64_t token = store_cursor_token(low);

    return (struct store_range){token, token, low, high};
}

static struct slice lower(struct slice a, struct slice b)
{
    return slice_compare(a, b) < 0 ? a : b;
}

static bool is_before(const struct summing *m, struct slice end)
{
    return slice_compare(store_bound_slice(&m->at), end) < 0;
}

static bool fits(const struct summing *m, uint64_t n_bytes)
{
    return m->total.info.n_bytes + n_bytes <= m->bytes_max;
}

static void reveal(struct summing *m, uint64_t lsn)
{
    m->total.info.lsn = max_u64(m->total.info.lsn, lsn);
}

/* ---- the entries of both tables ------------------------------------------------------------ */

/* Goes through the active table, then the frozen one. */
struct entries {
    const struct part *p;
    struct store_range range;
    struct table_iter it;
    bool in_frozen;
};

static const struct memtable_entry *entries_settle(struct entries *e)
{
    while (!e->it.entry || slice_compare(memtable_key(e->it.entry), e->range.high) >= 0) {
        if (e->in_frozen || !e->p->frozen)
            return NULL;
        e->in_frozen = true;
        table_seek(e->p->frozen, e->range.low, &e->it);
    }
    return e->it.entry;
}

static const struct memtable_entry *entries_first(struct entries *e, const struct part *p,
                                                  struct store_range range)
{
    *e = (struct entries){.p = p, .range = range};
    table_seek(p->active, range.low, &e->it);
    return entries_settle(e);
}

static const struct memtable_entry *entries_next(struct entries *e)
{
    table_next(&e->it);
    return entries_settle(e);
}

/* ---- a piece ------------------------------------------------------------------------------- */

static bool visit(void *ctx, const struct part_visit *v)
{
    struct summing *m = ctx;

    m->error = !v->state && m->filter ? -ERR_CORRUPT : 0;
    m->is_full = v->state && !fits(m, m->fold.info.n_bytes + record_counts_bytes(v->key, v->state));
    m->has_stopped =
        m->error < 0 || m->is_full || (m->work >= m->work_max && m->has_begun && v->state);
    if (m->has_stopped) {
        store_bound_set(&m->at, v->store_key);
        return false;
    }
    m->has_begun = true;
    m->work += 1 + (v->state ? v->state->value.len / WORK_VALUE_BYTES : 0);
    reveal(m, v->lsn);
    if (v->state && range_filter_admits(m->filter, v->state))
        range_fold_add(&m->fold, v->token, v->key, v->state, 0);
    return true;
}

static int walk(struct summing *m, struct store_range range)
{
    struct chunk_summary walked = {0};
    int r;

    range_fold_init(&m->fold, range, &walked.digest);
    m->fold.buckets = m->buckets;
    m->has_begun = m->has_stopped = false;
    m->error = 0;
    r = part_walk(m->s, m->queue, range, visit, m);
    walked.info = m->fold.info;
    chunk_join(&m->total, &walked);
    if (!m->has_stopped)
        store_bound_set(&m->at, r >= 0 ? range.high : (struct slice){0});
    return r < 0 ? r : m->error;
}

/* Corrects the chunk for one key that the tables hold. */
static int overlay_entry(struct summing *m, struct slice store_key, struct chunk_summary *chunk)
{
    struct state old, now;
    struct key key;
    uint64_t token, lsn = 0;
    int r = store_key_decode(store_key, &token, &key);

    m->work += WORK_LOOKUP;
    if (r == 0)
        r = layers_peek(&m->s->layers, m->queue, store_key, &old);
    if (r == 0)
        r = part_find(m->s, m->queue, token, store_key, &now, &lsn);
    if (r != 0)
        return r;
    m->work += (old.value.len + now.value.len) / WORK_VALUE_BYTES;
    reveal(m, lsn);
    chunk_change(chunk, &key, &old,
                 range_filter_admits(m->filter, &now) ? &now : &(struct state){0});
    return 0;
}

/* Corrects the chunk by the tables' entries. False: walking it is cheaper, or has to tell why that
 * fails. */
static bool overlay(struct summing *m, struct store_range range, struct chunk_summary *chunk)
{
    const struct part *p = &m->s->parts[m->queue];
    struct entries all, counted;
    const struct memtable_entry *e = entries_first(&all, p, range);
    uint64_t n = 0;

    counted = all;
    for (const struct memtable_entry *at = e; at; at = entries_next(&counted))
        if (++n * WORK_LOOKUP > chunk->info.n_records)
            return false;
    for (; e; e = entries_next(&all)) {
        bool is_done = all.in_frozen && table_get(p->active, memtable_key(e));

        if (!is_done && overlay_entry(m, memtable_key(e), chunk) < 0)
            return false;
    }
    return true;
}

static bool is_whole(const struct summing *m, const struct lmdb_piece *piece,
                     struct store_range range)
{
    const struct store_filter *filter = m->filter;

    return piece->kind == LMDB_PIECE_CHUNK &&
           slice_equal(range.low, store_bound_slice(&piece->low)) &&
           slice_equal(range.high, store_bound_slice(&piece->high)) &&
           !part_is_wiped(&m->s->parts[m->queue], range) &&
           (!filter || (piece->chunk.info.max_version.hlc <= filter->floor &&
                        !chunk_may_be_forgotten(&piece->chunk, filter->closed)));
}

static void add_chunk(struct summing *m, const struct lmdb_piece *piece)
{
    const struct store_info *info = &piece->chunk.info;

    chunk_join(&m->total, &piece->chunk);
    if (m->buckets && info->n_records > 0)
        record_counts_add_bucket(
            m->buckets, (struct store_bucket){(uint32_t)bytes_get_be(piece->low.bytes + 8, 4),
                                              info->n_records, info->n_tombstones, info->n_bytes});
}

/* A new snapshot is needed if damage has broken the last one. */
static int find_piece(struct store_log *s, uint32_t queue, struct slice key, struct lmdb_piece *ret)
{
    int r = part_look(s, queue);

    return r < 0 ? r : lmdb_env_piece(&s->env, queue, key, ret);
}

/* A walk that misses a page ends at once. It costs the work of its chunk all the same, or the try
 * would go on and ask for hundreds of chunks that the turn never comes to. */
static int walk_chunk(struct summing *m, struct store_range range, const struct store_info *chunk)
{
    uint64_t work = m->work + max_u64(chunk->n_records, chunk->n_bytes / WORK_VALUE_BYTES);
    int r = walk(m, range);

    if (lmdb_try_has_missed(&m->s->env, m->queue))
        m->work = (size_t)max_u64(m->work, work);
    return r;
}

/* Moves m->at up: over one piece at most, and not beyond `end`. */
static int step(struct summing *m, struct slice end)
{
    struct store_bound low = m->at;
    struct lmdb_piece piece;
    struct store_range range;
    int r = find_piece(m->s, m->queue, store_bound_slice(&low), &piece);

    m->work += WORK_PIECE;
    if (r != 0) {
        m->at.len = 0;
        return r;
    }
    range = interval_of(store_bound_slice(&low), lower(store_bound_slice(&piece.high), end));
    if (!is_whole(m, &piece, range) || !overlay(m, range, &piece.chunk) ||
        !fits(m, piece.chunk.info.n_bytes))
        return walk_chunk(m, range, &piece.chunk.info);
    add_chunk(m, &piece);
    store_bound_set(&m->at, range.high);
    return 0;
}

/* ---- sums ---------------------------------------------------------------------------------- */

static int summing_begin(struct summing *m, struct store *store, uint32_t queue,
                         struct store_range range)
{
    int r = store_check_range(&range);

    *m = (struct summing){.s = log_of(store), .queue = queue, .bytes_max = UINT64_MAX};
    if (r < 0 || !store_range_is_interval(&range))
        return -ERR_BAD_REQUEST;
    part_begin(m->s, queue);
    store_bound_set(&m->at, range.low);
    reveal(m, part_wipe_to_wait_for(m->s, &m->s->parts[queue], range));
    return 0;
}

/* Sums one stretch below `end`. keeps: it overlaps no known one, and is to become one. */
static int sum_stretch(struct summing *m, struct slice end, size_t work_max, bool keeps)
{
    struct store_bound low = m->at;
    struct cached_digest sum = {.low = store_bound_slice(&low),
                                .digest = m->total.digest,
                                .n_records = m->total.info.n_records};
    size_t begin = m->work;
    int r;

    m->work_max = (size_t)min_u64(work_max, begin + STRETCH_WORK_MAX);
    do
        r = step(m, end);
    while (r == 0 && is_before(m, end) && m->work < work_max && m->work < begin + STRETCH_WORK);
    sum.high = store_bound_slice(&m->at);
    sum.digest ^= m->total.digest;
    sum.n_records = m->total.info.n_records - sum.n_records;
    sum.work = m->work - begin;
    if (r == 0 && keeps && sum.work >= m->s->chunk_records / 8 &&
        !lmdb_try_has_missed(&m->s->env, m->queue))
        digest_cache_add(&m->s->parts[m->queue].known, &sum);
    return r;
}

/* Moves m->at up by a stretch, known or not. */
static int sum_on(struct summing *m, struct slice end, size_t work_max, bool uses_known)
{
    struct part *p = &m->s->parts[m->queue];
    struct slice at = store_bound_slice(&m->at);
    struct cached_digest *known = uses_known ? digest_cache_from(&p->known, at) : NULL;
    int order = known ? slice_compare(known->low, at) : 0;

    if (!known)
        return sum_stretch(m, end, work_max, uses_known);
    if (order > 0)
        return sum_stretch(m, lower(known->low, end), work_max, true);
    if (order < 0 || slice_compare(known->high, end) > 0)
        return sum_stretch(m, lower(known->high, end), work_max, false);
    known->n_puts = 0;
    m->work += WORK_PIECE;
    m->total.digest ^= known->digest;
    m->total.info.n_records += known->n_records;
    reveal(m, atomic_load_explicit(&p->active_last, memory_order_relaxed));
    store_bound_set(&m->at, known->high);
    return 0;
}

/* True if only the owner's puts change the interval. Forgets the sums from before a rebuild. */
static bool is_quiet(struct store_log *s, uint32_t queue, struct store_range range)
{
    struct part *p = &s->parts[queue];
    uint64_t n_remade = atomic_load(&s->n_cells_remade);

    if (n_remade != p->n_cells_remade) {
        digest_cache_clear(&p->known);
        if (!part_renew_snapshot(s, queue))
            return false;
        p->n_cells_remade = n_remade;
    }
    return !part_is_loading(p, range) && !part_is_purging(p, range);
}

int store_log_sum(struct store *store, uint32_t queue, struct store_range range,
                  const struct store_filter *filter, size_t *budget, struct store_sum *ret)
{
    /* The lookups for a chunk are not stopped by the budget. */
    size_t n_ahead = (size_t)min_u64(max_u64(*budget, CHUNK_RECORDS_MAX), STORE_SUM_BUDGET);
    struct summing m;
    int r = summing_begin(&m, store, queue, range);
    bool uses_known, goes_on;

    if (r < 0)
        return r;
    lmdb_try_expect(&m.s->env, queue, n_ahead, n_ahead * WORK_VALUE_BYTES);
    m.filter = filter;
    uses_known = !filter && is_quiet(m.s, queue, range);
    for (goes_on = is_before(&m, range.high); goes_on && r == 0 && (!m.work || m.work < *budget);
         goes_on = is_before(&m, range.high))
        r = sum_on(&m, range.high, *budget, uses_known);
    *budget = (size_t)minus_u64(*budget, m.work);
    ret->digest = m.total.digest;
    ret->n_records = m.total.info.n_records;
    ret->lsn = store_log_lsn_to_wait_for(m.s, m.total.info.lsn);
    store_bound_set(&ret->rest, goes_on ? store_bound_slice(&m.at) : (struct slice){0});
    return r;
}

int range_stats_digest(struct store *store, uint32_t queue, struct store_range range, uint64_t *ret,
                       uint64_t *ret_lsn)
{
    size_t budget = SIZE_MAX;
    struct store_sum sum;
    int r = store_log_sum(store, queue, range, NULL, &budget, &sum);

    if (r != 0)
        return r;
    *ret = sum.digest;
    *ret_lsn = sum.lsn;
    return 0;
}

/* ---- counts -------------------------------------------------------------------------------- */

/* Adds the rest without reading a record: chunks count wholly, and every entry as a new record. */
static int estimate(struct summing *m, struct slice end)
{
    struct store_bound low = m->at;
    struct store_range range = interval_of(store_bound_slice(&low), end);
    struct lmdb_piece piece;
    struct entries all;

    range_fold_init(&m->fold, range, NULL);
    m->fold.buckets = m->buckets;
    for (const struct memtable_entry *e = entries_first(&all, &m->s->parts[m->queue], range); e;
         e = entries_next(&all)) {
        struct state state = memtable_state(e);
        struct key key;
        uint64_t token;

        reveal(m, e->lsn);
        if (store_key_decode(memtable_key(e), &token, &key) == 0)
            range_fold_add(&m->fold, token, &key, &state, 0);
    }
    record_counts_join(&m->total.info, &m->fold.info);
    while (is_before(m, end)) {
        int r = find_piece(m->s, m->queue, store_bound_slice(&m->at), &piece);

        if (r != 0)
            return r;
        add_chunk(m, &piece);
        m->at = piece.high;
    }
    return 0;
}

int range_stats_info(struct store *store, uint32_t queue, struct store_range range,
                     struct store_info *ret, struct store_buckets *buckets)
{
    struct summing m;
    struct version highest;
    int r = summing_begin(&m, store, queue, range);

    if (r < 0)
        return r;
    m.buckets = buckets;
    m.work_max = INFO_WORK_MAX;
    while (r == 0 && is_before(&m, range.high) && m.work < m.work_max)
        r = step(&m, range.high);
    if (r == 0 && is_before(&m, range.high))
        r = estimate(&m, range.high);
    if (r < 0)
        return r;
    *ret = m.total.info;
    ret->lsn = store_log_lsn_to_wait_for(m.s, ret->lsn);
    highest = m.s->band_max[order_band(range.first)].highest;
    if (highest.hlc != UINT64_MAX && version_compare(highest, ret->max_version) > 0)
        ret->max_version = highest;
    return 0;
}

/* ---- weights ------------------------------------------------------------------------------- */

/* What lies at one store key: the beginning of a chunk, and an entry of each table. */
struct load_at {
    int64_t n_records, n_bytes;
    uint64_t first_end_ms;
    int64_t n_tombstones;
};

static void add_state(struct load_at *l, const struct key *key, const struct state *state,
                      int64_t times)
{
    struct store_info info = {0};

    if (state->kind != STATE_NONE)
        record_counts_add(&info, NULL, key, state);
    l->n_records += times * (int64_t)(info.n_records - info.n_tombstones);
    l->n_tombstones += times * (int64_t)info.n_tombstones;
    l->n_bytes += times * (int64_t)info.n_bytes;
}

static uint64_t stride_after(int64_t n_counted)
{
    uint64_t stride = n_counted > 0 ? (uint64_t)n_counted / WEIGHT_LOOKUPS : 0;

    return min_u64(max_u64(stride, WEIGHT_STRIDE_MIN), WEIGHT_STRIDE_MAX);
}

/* Adds an entry, less what it replaces on disk. The entries that are looked up are chosen by their
 * LSN, so that the choice does not depend on where a turn begins. */
static void add_entry(struct summing *m, const struct memtable_entry *e, int64_t n_counted,
                      struct load_at *l)
{
    uint64_t stride = e->value_len >= WORK_VALUE_BYTES ? 1 : stride_after(n_counted);
    struct state state = memtable_state(e);
    struct key key;
    uint64_t token;

    if (store_key_decode(memtable_key(e), &token, &key) < 0)
        return;
    add_state(l, &key, &state, 1);
    if (record_counts_is_expiring(&state))
        l->first_end_ms = store_earlier_end(l->first_end_ms, state.expires_ms);
    if (mix_u64(e->lsn) % stride != 0)
        return;
    m->work += WORK_LOOKUP;
    if (layers_peek(&m->s->layers, m->queue, memtable_key(e), &state) != 0)
        return;
    m->work += state.value.len / WORK_VALUE_BYTES;
    add_state(l, &key, &state, -(int64_t)stride);
}

/* Finds the first chunk that begins at or above `from`. If there is none, it begins at `end`. */
static int find_chunk(struct summing *m, struct store_bound from, struct slice end,
                      struct lmdb_piece *ret)
{
    for (; slice_compare(store_bound_slice(&from), end) < 0; from = ret->high) {
        int r = find_piece(m->s, m->queue, store_bound_slice(&from), ret);

        m->work += WORK_PIECE;
        if (r != 0 || (ret->kind == LMDB_PIECE_CHUNK &&
                       slice_equal(store_bound_slice(&ret->low), store_bound_slice(&from))))
            return r;
    }
    store_bound_set(&ret->low, end);
    return 0;
}

/* Goes through the chunks and both tables side by side. A chunk counts where it begins. */
static int weigh_roughly(struct summing *m, struct slice end, struct store_weight *weight)
{
    const struct part *p = &m->s->parts[m->queue];
    struct table_iter its[2] = {0};
    struct lmdb_piece piece;
    int r = find_chunk(m, m->at, end, &piece);

    table_seek(p->active, store_bound_slice(&m->at), &its[0]);
    if (p->frozen)
        table_seek(p->frozen, store_bound_slice(&m->at), &its[1]);
    for (size_t n = 0; r == 0; m->work += ++n % WORK_ENTRIES == 0) {
        struct slice at = lower(store_bound_slice(&piece.low), end);
        const struct memtable_entry *newest = NULL;
        const struct store_info *chunk = &piece.chunk.info;
        struct load_at l = {0};
        bool has_chunk;

        for (int i = 1; i >= 0; i--)
            if (its[i].entry && slice_compare(memtable_key(its[i].entry), at) <= 0) {
                newest = its[i].entry;
                at = memtable_key(newest);
            }
        store_bound_set(&m->at, at);
        if (!is_before(m, end) || (n > 0 && m->work >= m->work_max))
            break;
        has_chunk = slice_equal(at, store_bound_slice(&piece.low));
        if (has_chunk)
            l = (struct load_at){(int64_t)(chunk->n_records - chunk->n_tombstones),
                                 (int64_t)chunk->n_bytes, store_first_end_ms(chunk),
                                 (int64_t)chunk->n_tombstones};
        if (newest)
            add_entry(m, newest, weight->n_records, &l);
        m->is_full = weight->n_bytes + l.n_bytes > weight->bytes_max;
        if (m->is_full)
            break;
        weight->n_records += l.n_records;
        weight->n_tombstones += l.n_tombstones;
        weight->n_bytes += l.n_bytes;
        weight->first_end_ms = store_earlier_end(weight->first_end_ms, l.first_end_ms);
        for (int i = 0; i < 2; i++)
            if (its[i].entry && slice_equal(memtable_key(its[i].entry), at))
                table_next(&its[i]);
        if (has_chunk)
            r = find_chunk(m, piece.high, end, &piece);
    }
    return r;
}

static int weigh_exactly(struct summing *m, struct slice end, struct store_weight *weight)
{
    int r = 0;

    m->bytes_max = weight->n_bytes < weight->bytes_max
                       ? (uint64_t)weight->bytes_max - (uint64_t)weight->n_bytes
                       : 0;
    while (r == 0 && is_before(m, end) && !m->is_full && (!m->work || m->work < m->work_max))
        r = step(m, end);
    weight->n_records += (int64_t)(m->total.info.n_records - m->total.info.n_tombstones);
    weight->n_tombstones += (int64_t)m->total.info.n_tombstones;
    weight->n_bytes += (int64_t)m->total.info.n_bytes;
    weight->first_end_ms =
        store_earlier_end(weight->first_end_ms, store_first_end_ms(&m->total.info));
    return r;
}

int store_log_weigh(struct store *store, uint32_t queue, struct store_range range, size_t *budget,
                    struct store_weight *weight)
{
    struct summing m;
    int r = summing_begin(&m, store, queue, range);

    if (r < 0)
        return r;
    m.work_max = *budget;
    if (weight->estimates && !part_is_wiped(&m.s->parts[queue], range))
        r = weigh_roughly(&m, range.high, weight);
    else
        r = weigh_exactly(&m, range.high, weight);
    *budget = (size_t)minus_u64(*budget, m.work);
    weight->is_full = m.is_full;
    store_bound_set(&weight->rest,
                    is_before(&m, range.high) ? store_bound_slice(&m.at) : (struct slice){0});
    return r;
}

/* ---- cuts ---------------------------------------------------------------------------------- */

/* Keeps every stride-th of the possible bounds, and doubles the stride when the list is full. */
struct cutting {
    struct store_cut *cut;
    uint64_t n_seen, stride;
};

static void offer(struct cutting *c, struct slice bound)
{
    struct store_cut *cut = c->cut;

    if (++c->n_seen % c->stride != 0)
        return;
    if (cut->n == STORE_CUT_PARTS - 1) {
        cut->n /= 2;
        for (uint32_t i = 0; i < cut->n; i++)
            cut->bounds[i] = cut->bounds[2 * i + 1];
        c->stride *= 2;
    }
    store_bound_set(&cut->bounds[cut->n++], bound);
}

/* A bound is possible where a chunk begins, and after each half chunk of entries of a table. */
int store_log_cut(struct store *store, uint32_t queue, struct store_range range,
                  struct store_cut *ret)
{
    struct cutting c = {.cut = ret, .stride = 1};
    struct table_iter its[2] = {0};
    struct lmdb_piece piece = {0};
    struct summing m;
    int r = summing_begin(&m, store, queue, range);
    const struct part *p = &m.s->parts[queue];

    ret->n = 0;
    if (r < 0)
        return r;
    table_seek(p->active, range.low, &its[0]);
    if (p->frozen)
        table_seek(p->frozen, range.low, &its[1]);
    for (bool is_first = true; is_before(&m, range.high); is_first = false) {
        struct slice at = store_bound_slice(&m.at), next;

        if (slice_compare(store_bound_slice(&piece.high), at) <= 0) {
            r = find_piece(m.s, queue, at, &piece);
            if (r != 0)
                return r;
        }
        if (!is_first)
            offer(&c, at);
        next = store_bound_slice(&piece.high);
        for (int i = 0; i < 2; i++) {
            if (its[i].entry && (is_first || slice_equal(memtable_key(its[i].entry), at)))
                table_skip(&its[i], m.s->chunk_records / 2);
            next = its[i].entry ? lower(memtable_key(its[i].entry), next) : next;
        }
        store_bound_set(&m.at, next);
    }
    return 0;
}
