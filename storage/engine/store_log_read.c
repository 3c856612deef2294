/* store_log_read: get, scan and sums over an owner's active table, frozen table and snapshot.
 *
 * The first of the three that has a key has its newest state, because a put is compared with the
 * older sources before it is stored. The exception is a load, which bypasses the tables. During a
 * load, and for entries older than its end, both table and disk are read and the newer version
 * wins. A range that a wipe in the tables covers is not looked up on disk, where its records may
 * still exist.
 *
 * The snapshot is taken once per wake-up, after applied tables have been dropped. A frozen table
 * may coexist with a snapshot that shows its records; in the opposite order a key would vanish for
 * a moment. Everything read from disk is durable. A table entry reveals its LSN, and so does a wipe
 * that hides a key.
 */
#include "proto/base/bytes.h"
#include "proto/base/number.h"
#include "proto/os/clocks.h"
#include "storage/engine/store_log_impl.h"

#include <assert.h>
#include <stdlib.h>

#include "storage/merge.h"
#include "storage/range_fold.h"
#include "storage/record_counts.h"
#include "storage/scan_page.h"
#include "storage/scan_span.h"

/* Keys that a get_many prefetches together: about as many loads from memory as a core can have
 * under way. */
#define PREFETCH_KEYS 16u

void part_begin(struct store_log *s, uint32_t queue)
{
    struct part *p = &s->parts[queue];

    if (p->read)
        return;
    part_chores(s, queue);
    p->read = true;
}

int part_look(struct store_log *s, uint32_t queue)
{
    part_begin(s, queue);
    return lmdb_snapshot_open(&s->env, queue) ? 0 : layers_snapshot_next(&s->layers, queue);
}

void part_end(struct store_log *s, uint32_t queue)
{
    if (s->parts[queue].n_disk_reads >= GETS_PER_LOOK) {
        s->parts[queue].n_disk_reads = 0;
        lmdb_note_gets(&s->env, queue);
    }
    layers_snapshots_end(&s->layers, queue);
    s->parts[queue].read = false;
    part_free_retired(&s->parts[queue]);
    /* These outcomes could not be reaped while the queue held all its snapshots. */
    if (atomic_load(&s->parts[queue].has_loaded) || part_has_purged(&s->parts[queue]))
        s->config.notify(s->config.ctx, queue);
    part_chores(s, queue);
}

void store_log_read_end(struct store *store, uint32_t queue)
{
    _Atomic uint64_t *n = &log_of(store)->parts[queue].n_read_ends;

    atomic_store_explicit(n, atomic_load_explicit(n, memory_order_relaxed) + 1,
                          memory_order_relaxed);
    part_end(log_of(store), queue);
}

/* The key's entry in the active table, else in the frozen one, or NULL. Most keys are in neither,
 * so the lookup in the data file begins to load its memory meanwhile. */
static inline __attribute__((always_inline)) const struct memtable_entry *
tables_find(const struct store_log *s, uint32_t queue, uint64_t token, struct slice store_key,
            uint64_t hash)
{
    const struct part *p = &s->parts[queue];
    const struct memtable_entry *e;

    if (!p->frozen && table_is_empty(p->active))
        return NULL;
    lmdb_env_prefetch(&s->env, queue, hash);
    if (table_find(p->active, store_key, hash, &e) == 0 && p->frozen &&
        !table_is_behind(p->frozen, token))
        table_find(p->frozen, store_key, hash, &e);
    return e;
}

/* The wipe in the tables that hides what the disk holds, or NULL. */
static inline const struct table_wipe *disk_hidden_by(const struct part *p, uint64_t token,
                                                      struct slice store_key)
{
    const struct table *tables[2] = {p->active, p->frozen};

    if (!p->active->n_wipes && !(p->frozen && p->frozen->n_wipes))
        return NULL;
    for (int i = 0; i < 2 && tables[i]; i++) {
        const struct table_wipe *w = tables[i]->n_wipes ? table_wiped(tables[i], store_key) : NULL;

        if (w && !w->done && !table_is_behind(tables[i], token))
            return w;
    }
    return NULL;
}

static bool must_look_twice(const struct part *p, uint64_t lsn)
{
    return p->n_loading > 0 || lsn <= p->loaded_lsn;
}

static inline int disk_get(struct store_log *s, uint32_t queue, struct slice store_key,
                           uint64_t hash, enum layers_use use, struct state *ret)
{
    int r = lmdb_snapshot_open(&s->env, queue) ? 0 : layers_snapshot_next(&s->layers, queue);

    s->parts[queue].n_disk_reads++;
    return r == 0 ? layers_get(&s->layers, queue, store_key, hash, use, ret) : r;
}

/* Replaces a table's state by that on disk, if a load has stored a newer one. */
__attribute__((noinline)) static int merge_loaded(struct store_log *s, uint32_t queue,
                                                  struct slice store_key, uint64_t hash,
                                                  struct state *state, uint64_t *lsn)
{
    struct state disk;
    int r = disk_get(s, queue, store_key, hash, LAYERS_LEND, &disk);

    if (r == 0 && merge_states(state, &disk) == OUTCOME_STORED) {
        *state = disk;
        *lsn = 0;
    }
    return r;
}

/* part_find within an open read. hash: the store_key_hash. */
static inline __attribute__((always_inline)) int find(struct store_log *s, uint32_t queue,
                                                      uint64_t token, struct slice store_key,
                                                      uint64_t hash, struct state *ret,
                                                      uint64_t *ret_lsn)
{
    const struct part *p = &s->parts[queue];
    const struct memtable_entry *e = tables_find(s, queue, token, store_key, hash);
    const struct table_wipe *hidden_by = disk_hidden_by(p, token, store_key);
    int r = 0;

    if (e) {
        *ret = memtable_state(e);
        *ret_lsn = e->lsn;
        if (hidden_by || !must_look_twice(p, e->lsn))
            return 0;
        return merge_loaded(s, queue, store_key, hash, ret, ret_lsn);
    }
    *ret_lsn = hidden_by ? hidden_by->lsn : 0;
    if (!hidden_by && !layers_get_cached(&s->layers, queue, store_key, hash, ret))
        r = disk_get(s, queue, store_key, hash, LAYERS_CACHE, ret);
    if (hidden_by || r < 0)
        *ret = (struct state){0};
    return r;
}

int part_find(struct store_log *s, uint32_t queue, uint64_t token, struct slice store_key,
              struct state *ret, uint64_t *ret_lsn)
{
    part_begin(s, queue);
    return find(s, queue, token, store_key, store_key_hash(store_key), ret, ret_lsn);
}

bool part_needs_disk(struct store_log *s, uint32_t queue, uint64_t token, struct slice store_key)
{
    const struct part *p = &s->parts[queue];
    const struct memtable_entry *e;

    if (disk_hidden_by(p, token, store_key))
        return false;
    e = tables_find(s, queue, token, store_key, store_key_hash(store_key));
    return !e || must_look_twice(p, e->lsn);
}

int store_log_get(struct store *store, uint32_t queue, uint64_t token, const struct key *key,
                  struct state *ret, uint64_t *ret_lsn)
{
    uint8_t bytes[STORE_KEY_BYTES_MAX];
    size_t len = store_key_encode(token, key, bytes);

    struct store_log *s = log_of(store);
    int r = part_find(s, queue, token, slice_of(bytes, len), ret, ret_lsn);

    *ret_lsn = store_log_lsn_to_wait_for(s, *ret_lsn);
    return r;
}

void store_log_get_many(struct store *store, uint32_t queue, struct store_reads *reads)
{
    struct store_log *s = log_of(store);
    uint8_t bytes[STORE_READS_MAX * STORE_KEY_BYTES_MAX], *at = bytes;
    struct slice keys[STORE_READS_MAX];
    uint64_t hashes[STORE_READS_MAX];
    const size_t n = reads->n;

    assert(n <= STORE_READS_MAX);
    for (size_t i = 0; i < n; i++) {
        keys[i] = slice_of(at, store_key_encode(reads->tokens[i], &reads->keys[i], at));
        at += keys[i].len;
        hashes[i] = store_key_hash(keys[i]);
    }
    part_begin(s, queue);
    for (size_t i = 0; i < n; i++) {
        struct store_read *got = &reads->found[i];

        if (i % PREFETCH_KEYS == 0 && n - i > 1)
            layers_prefetch_records(&s->layers, queue, &hashes[i], min_u64(n - i, PREFETCH_KEYS));
        got->error = find(s, queue, reads->tokens[i], keys[i], hashes[i], &got->state, &got->lsn);
        got->lsn = store_log_lsn_to_wait_for(s, got->lsn);
    }
}

/* ---- the merged walk ----------------------------------------------------------------------- */

/* The three sources of a part side by side, in the order of a span. */
struct merge_walk {
    struct store_log *s;
    uint32_t queue;
    struct scan_span span;
    const struct table *table[2];
    struct table_iter it[2]; /* entry NULL: past the end of the span */
    struct layers_walk disk;
    int disk_r;      /* last result of the disk walk: 0 a record, 1 the end, negative */
    bool has_wipes;  /* one of the tables has some */
    bool passes_own; /* the span is of tokens, and reaches over the own records of a band */
    struct scan_span_tokens skipped; /* the start of the disk walk, after a skip */
    /* the current record */
    struct slice store_key;
    const struct memtable_entry *in_table[2]; /* its entries, or NULL */
    bool on_disk;
    uint64_t token;
    struct key key;
    struct state state;
    uint64_t lsn;
};

static void stop_at_end(const struct scan_span *span, struct table_iter *it)
{
    if (it->entry && scan_span_is_past_end(span, memtable_key(it->entry)))
        it->entry = NULL;
}

static void seek_start(const struct table *t, const struct scan_span *span, struct table_iter *it)
{
    if (span->reverse)
        table_seek_below(t, span->high, it);
    else
        table_seek(t, span->low, it);
    stop_at_end(span, it);
}

static int walk_open(struct merge_walk *w, struct store_log *s, uint32_t queue,
                     const struct store_range *range, const struct scan_span *span,
                     enum layers_use use)
{
    struct part *p = &s->parts[queue];
    int r = part_look(s, queue);

    if (r < 0)
        return r;
    *w =
        (struct merge_walk){.s = s, .queue = queue, .span = *span, .table = {p->active, p->frozen}};
    for (int i = 0; i < 2 && w->table[i]; i++) {
        seek_start(w->table[i], span, &w->it[i]);
        w->has_wipes |= w->table[i]->n_wipes > 0;
    }
    w->passes_own = order_band(range->first) != order_band(range->last);
    w->disk_r = layers_walk_first(&s->layers, queue, span, use, &w->disk);
    return 0;
}

static void walk_close(struct merge_walk *w)
{
    if (w->disk.tree.met_stray)
        apply_give_stray(w->s, w->disk.tree.stray);
    layers_walk_end(&w->s->layers, w->queue, &w->disk, w->disk_r);
}

/* Takes the key that comes first among the three as the current one, and notes which sources stand
 * on it. False: all are at their end. */
static bool walk_pick(struct merge_walk *w)
{
    w->on_disk = w->disk_r <= 0;
    if (w->on_disk)
        w->store_key = w->disk.at->store_key;
    w->in_table[0] = w->in_table[1] = NULL;
    for (int i = 0; i < 2; i++) {
        const struct memtable_entry *e = w->it[i].entry;
        int order;

        if (!e)
            continue;
        order = w->store_key.len ? scan_span_order(&w->span, memtable_key(e), w->store_key) : -1;
        if (order < 0) {
            w->store_key = memtable_key(e);
            w->on_disk = false;
            w->in_table[0] = NULL;
        }
        if (order <= 0)
            w->in_table[i] = e;
    }
    return w->store_key.len > 0;
}

/* The current key's entry as tables_find would give it, or NULL. */
static const struct memtable_entry *walk_entry(const struct merge_walk *w)
{
    if (!w->has_wipes)
        return w->in_table[0] ? w->in_table[0] : w->in_table[1];
    for (int i = 0; i < 2 && w->table[i]; i++) {
        int found = table_judge(w->table[i], w->store_key, w->in_table[i]);

        if (found != 0)
            return found == 1 ? w->in_table[i] : NULL;
    }
    return NULL;
}

/* The wipe that hides the record at which the disk walk stands, or NULL. */
static const struct table_wipe *walk_hides_disk(const struct merge_walk *w, uint64_t token)
{
    return w->has_wipes ? disk_hidden_by(&w->s->parts[w->queue], token, w->disk.at->store_key)
                        : NULL;
}

/* Merges the sources' states of the current key. 0, or the disk walk's error. */
static int walk_merge(struct merge_walk *w)
{
    const struct memtable_entry *e;

    if (w->on_disk && w->disk_r == 0) {
        w->token = w->disk.at->token;
        w->key = w->disk.at->key;
    } else if (store_key_decode(w->store_key, &w->token, &w->key) < 0) {
        return -ERR_CORRUPT;
    }
    e = walk_entry(w);
    w->state = e ? memtable_state(e) : (struct state){0};
    w->lsn = e ? e->lsn : 0;
    if (!w->on_disk || walk_hides_disk(w, w->token) ||
        (e && !must_look_twice(&w->s->parts[w->queue], e->lsn)))
        return 0;
    if (w->disk_r < 0)
        return w->disk_r;
    if (!e || merge_states(&w->state, &w->disk.at->state) == OUTCOME_STORED) {
        w->state = w->disk.at->state;
        w->lsn = 0;
    }
    return 0;
}

/* Moves the disk walk past ranges that a wipe in the tables covers but has not deleted yet. */
static void skip_wiped(struct merge_walk *w)
{
    const struct table_wipe *wipe;

    while (w->disk_r == 0 && (wipe = walk_hides_disk(w, w->disk.at->token))) {
        struct scan_span wiped = scan_span_of(&wipe->range, &w->skipped);

        w->disk_r = layers_walk_skip(&w->disk, &wiped);
    }
}

/* Moves the sources that stand on the current key past all own records of its band. */
static void pass_own(struct merge_walk *w)
{
    uint64_t last = store_cursor_token(w->store_key);
    struct scan_span_tokens here = {0}, *bytes = w->on_disk ? &w->skipped : &here;
    struct scan_span rest = w->span, own = {.high = slice_of(bytes->first, sizeof(bytes->first))};

    own.low = scan_span_of(&(struct store_range){.first = last, .last = last}, bytes).high;
    bytes_put_token(bytes->first, last + 1); /* a span ends before those of the last band */
    scan_span_skip(&rest, &own);
    for (int i = 0; i < 2; i++)
        if (w->in_table[i])
            seek_start(w->table[i], &rest, &w->it[i]);
    if (w->on_disk)
        w->disk_r = layers_walk_skip(&w->disk, &own);
}

/* Past the current key, in every source that stands on it. */
static void walk_step(struct merge_walk *w)
{
    for (int i = 0; i < 2; i++) {
        if (!w->in_table[i])
            continue;
        if (w->span.reverse)
            table_prev(&w->it[i]);
        else
            table_next(&w->it[i]);
        stop_at_end(&w->span, &w->it[i]);
    }
    if (w->on_disk)
        w->disk_r = layers_walk_next(&w->disk);
}

/* The next record that is there. 0; 1: the end; negative: w->store_key names the bad record, or is
 * empty. Call walk_step between. */
static int walk_next(struct merge_walk *w)
{
    int r;

    for (;;) {
        w->store_key = (struct slice){0};
        skip_wiped(w);
        if (w->disk_r < 0 && w->disk.at->store_key.len == 0)
            return w->disk_r; /* the next key on disk is unknown */
        if (!walk_pick(w))
            return 1;
        if (w->passes_own && store_key_is_own(w->store_key)) {
            pass_own(w);
            continue;
        }
        r = walk_merge(w);
        if (r < 0 || w->state.kind != STATE_NONE)
            return r;
        walk_step(w);
    }
}

/* ---- scan ---------------------------------------------------------------------------------- */

static int page_fill(struct scan_page *fill, struct merge_walk *w)
{
    int r = walk_next(w);

    while (r == 0 && scan_page_add(fill, w->store_key, &w->key, &w->state, w->lsn)) {
        walk_step(w);
        r = walk_next(w);
    }
    return scan_page_end(fill, r, w->store_key);
}

uint64_t part_wipe_to_wait_for(const struct store_log *s, const struct part *p,
                               struct store_range range)
{
    const struct table *tables[2] = {p->active, p->frozen};
    uint64_t durable = log_durable(s->log);

    for (int i = 0; i < 2 && tables[i]; i++) {
        for (size_t n = tables[i]->n_wipes; n-- > 0;) {
            const struct table_wipe *w = &tables[i]->wipes[n];

            if (w->lsn <= durable)
                return 0;
            if (w->range.first <= range.last && w->range.last >= range.first)
                return w->lsn;
        }
    }
    return 0;
}

/* Fills the rest of the page with all records of the span. */
static int scan_all(struct store_log *s, uint32_t queue, const struct store_range *range,
                    const struct scan_span *span, struct scan_page *fill)
{
    struct merge_walk w;
    int r = walk_open(&w, s, queue, range, span, LAYERS_LEND);

    if (r < 0)
        return r;
    r = page_fill(fill, &w);
    walk_close(&w);
    return r;
}

int store_log_scan(struct store *store, uint32_t queue, const struct store_scan *what,
                   struct store_page *page)
{
    struct store_log *s = log_of(store);
    struct scan_span_bytes bytes;
    struct scan_span span;
    struct scan_page fill;
    bool is_filled;
    int r = scan_span_init(what, &bytes, &span);

    if (r < 0)
        return r;
    scan_page_begin(&fill, page, what, clock_ns);
    r = part_look(s, queue);
    if (r < 0)
        return r;
    page->lsn = part_wipe_to_wait_for(s, &s->parts[queue], what->range);
    lmdb_try_expect(&s->env, queue, page->cap + 1, what->bytes_max);
    is_filled = what->via && index_scan_fill(s, queue, what, &span, &bytes.tokens, &fill);
    r = is_filled ? scan_page_end(&fill, 0, (struct slice){0})
                  : scan_all(s, queue, &what->range, &span, &fill);
    if (what->via && !lmdb_try_has_missed(&s->env, queue))
        atomic_fetch_add_explicit(is_filled ? &s->counts.n_sifted : &s->counts.n_unsifted, 1,
                                  memory_order_relaxed);
    page->lsn = store_log_lsn_to_wait_for(s, page->lsn);
    return r;
}

/* ---- sums ---------------------------------------------------------------------------------- */

int part_walk(struct store_log *s, uint32_t queue, struct store_range range,
              bool (*visit)(void *ctx, const struct part_visit *v), void *ctx)
{
    struct scan_span_tokens bytes;
    struct scan_span span = scan_span_of(&range, &bytes);
    struct merge_walk w;
    int r = walk_open(&w, s, queue, &range, &span, LAYERS_PEEK);

    if (r < 0)
        return r;
    r = walk_next(&w);
    for (; r == 0 || (r == -ERR_CORRUPT && w.store_key.len > 0); r = walk_next(&w)) {
        struct part_visit v = {w.store_key, r == 0 ? &w.state : NULL, &w.key, w.token, w.lsn};

        r = 0;
        if (!visit(ctx, &v))
            break;
        walk_step(&w);
    }
    walk_close(&w);
    return r < 0 ? r : 0;
}

static bool fold_record(void *ctx, const struct part_visit *v)
{
    if (v->state) /* damaged records are left out, as in a rebuilt summary */
        range_fold_add(ctx, v->token, v->key, v->state, v->lsn);
    return true;
}

/* A bit for each bucket, by its id modulo 64, of which the summary may count a record. */
static uint64_t buckets_of(const struct zone *z)
{
    uint64_t bits = z->buckets.is_partial ? UINT64_MAX : (uint64_t)1 << BUCKET_DEFAULT % 64;

    for (uint32_t i = 0; i < z->buckets.n; i++)
        bits |= (uint64_t)1 << z->buckets.list[i].id % 64;
    return bits;
}

/* Updates *z, a zone's summary from disk, with the entries of the tables. No wipe is under way in
 * the zone. Clients wait meanwhile, so it avoids the lookups whose result is known: a new bucket or
 * index may have thousands of entries here. */
static int zone_overlay(struct store_log *s, uint32_t queue, uint32_t number, struct zone *z,
                        uint64_t *ret_lsn)
{
    struct part *p = &s->parts[queue];
    const struct table *tables[2] = {p->active, p->frozen};
    struct store_range range = zone_range(number);
    struct table_iter it;
    struct state old, now;
    struct key key;
    uint64_t token, lsn, on_disk = buckets_of(z);
    uint8_t first[8];

    bytes_put_token(first, range.first);
    for (int i = 0; i < 2 && tables[i]; i++) {
        table_seek(tables[i], slice_of(first, sizeof(first)), &it);
        for (; it.entry; table_next(&it)) {
            struct slice store_key = memtable_key(it.entry);
            int r = store_key_decode(store_key, &token, &key);

            if (r < 0)
                return r;
            if (token > range.last || bucket_is_own(key.bucket))
                break;
            if (i == 1 && table_get(p->active, store_key))
                continue; /* counted with the active table */
            old = (struct state){0};
            now = memtable_state(it.entry);
            lsn = it.entry->lsn;
            if (on_disk >> key.bucket % 64 & 1)
                r = layers_peek(&s->layers, queue, store_key, &old);
            if (r < 0)
                return r;
            if (must_look_twice(p, lsn) && merge_states(&now, &old) == OUTCOME_STORED) {
                now = old;
                lsn = 0;
            }
            zone_change(z, token, &key, &old, &now);
            *ret_lsn = lsn > *ret_lsn ? lsn : *ret_lsn;
        }
    }
    return 0;
}

/* A whole zone: what is on disk, and the tables' entries over it. */
static int zone_sum(struct store_log *s, uint32_t queue, uint32_t number, struct zone *z,
                    uint64_t *ret_lsn)
{
    struct slice bytes;
    int r = part_look(s, queue);

    *ret_lsn = 0;
    zone_clear(z);
    if (r < 0)
        return r;
    r = lmdb_env_zone(&s->env, queue, number, &bytes);
    if (r == 0)
        r = zone_decode(bytes, number, z);
    return r < 0 ? r : zone_overlay(s, queue, number, z, ret_lsn);
}

static void fold_zone(struct range_fold *f, uint32_t number, const struct zone *z, uint64_t lsn)
{
    uint64_t first = range_leaf(zone_range(number).first) - f->first_leaf;

    range_fold_reveal(f, lsn);
    record_counts_join(&f->info, &z->info);
    if (f->buckets)
        record_counts_join_buckets(f->buckets, &z->buckets);
    for (uint32_t i = 0; f->leaves && i < ZONE_LEAVES; i++)
        f->leaves[first + i] ^= z->leaves[i];
}

bool part_is_wiped(const struct part *p, struct store_range range)
{
    return table_last_wipe(p->active, range) || (p->frozen && table_last_wipe(p->frozen, range));
}

/* Whole zones from their summaries, the rest by walking. */
static int sum_range(struct store_log *s, uint32_t queue, struct store_range range,
                     struct range_fold *f)
{
    struct part *p = &s->parts[queue];
    struct zone *z = malloc(sizeof(*z));
    int r = z ? 0 : -ERR_NO_MEMORY;
    uint64_t lsn;

    range_fold_reveal(f, part_wipe_to_wait_for(s, p, range));
    for (uint32_t n = zone_of(range.first); r == 0 && n <= zone_of(range.last); n++) {
        struct store_range zone = zone_range(n), part = zone;

        part.first = part.first > range.first ? part.first : range.first;
        part.last = part.last < range.last ? part.last : range.last;
        if (part.first != zone.first || part.last != zone.last || part_is_wiped(p, zone)) {
            r = part_walk(s, queue, part, fold_record, f);
            continue;
        }
        r = zone_sum(s, queue, n, z, &lsn);
        if (r == 0)
            fold_zone(f, n, z, lsn);
        else if (r == -ERR_CORRUPT) /* the summary or a record is damaged: walk instead */
            r = part_walk(s, queue, zone, fold_record, f);
    }
    free(z);
    f->info.lsn = store_log_lsn_to_wait_for(s, f->info.lsn);
    return r;
}

/* Raises *max to the highest version that the range's zones have ever seen. Zones whose summary was
 * damaged are skipped: only their records are known. */
static void raise_to_zones(const struct store_log *s, struct store_range range, struct version *max)
{
    for (uint32_t n = zone_of(range.first); n <= zone_of(range.last); n++) {
        struct version highest = zone_highest(s, n);

        if (highest.hlc != UINT64_MAX && version_compare(highest, *max) > 0)
            *max = highest;
    }
}

int store_log_bucket_info(struct store *store, uint32_t queue, struct store_range range,
                          struct store_info *ret, struct store_buckets *buckets)
{
    struct store_log *s = log_of(store);
    struct range_fold f;
    int r;

    if (store_range_is_interval(&range))
        return range_stats_info(store, queue, range, ret, buckets);
    range_fold_init(&f, range, NULL);
    f.buckets = buckets;
    r = sum_range(s, queue, range, &f);
    if (r < 0)
        return r;
    raise_to_zones(s, range, &f.info.max_version);
    *ret = f.info;
    return 0;
}

int store_log_vnode_info(struct store *store, uint32_t queue, struct store_range range,
                         struct store_info *ret)
{
    return store_log_bucket_info(store, queue, range, ret, NULL);
}

int store_log_meta_get(struct store *store, uint32_t queue, struct slice name, struct buf *out)
{
    struct store_log *s = log_of(store);
    uint8_t bytes[META_NAME_BYTES_MAX];
    struct slice value = {0};
    int r;

    if (name.len == 0 || name.len > STORE_META_NAME_MAX)
        return 1;
    name = lmdb_fact_name(name, bytes);
    r = facts_get(s, name, out);
    if (r <= 0)
        return r;
    r = part_look(s, queue);
    if (r == 0)
        r = lmdb_env_fact(&s->env, queue, name, &value);
    return r == 0 ? buf_append_slice(out, value) : r;
}

int store_log_leaves(struct store *store, uint32_t queue, struct store_range range, uint64_t *ret,
                     uint64_t *ret_lsn)
{
    struct range_fold f;
    int r;

    if (store_range_is_interval(&range))
        return range_stats_digest(store, queue, range, ret, ret_lsn);
    range_fold_init(&f, range, ret);
    r = sum_range(log_of(store), queue, range, &f);
    if (r == 0)
        *ret_lsn = f.info.lsn;
    return r;
}
