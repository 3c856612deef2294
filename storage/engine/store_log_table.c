/* store_log_table: a memtable and the wipes that lie over it.
 *
 * A wipe deletes no entries. It is stored with its LSN and hides older entries. So a wipe is cheap,
 * borrowed bytes stay valid, and the apply thread finds wipes and entries in their order. Wipes are
 * kept per zone for two reasons: each zone's summary records which wipes are done, and a joining
 * node wipes one partition after the other, so a lookup should check only the wipes of its own
 * zone.
 *
 * A table has one memtable for each sixteenth of the ring. The apply thread walks a frozen table in
 * key order, and each finished sixteenth is freed at once for the next table. So a table may take
 * nearly all of the budget before it is frozen. The fuller the table, the more of its records share
 * a page on disk, and pages written are the cost of a put.
 */
#include "proto/base/array.h"
#include "proto/base/number.h"
#include "storage/engine/store_log_impl.h"

#include <assert.h>
#include <stdlib.h>

/* A table's filter takes this part of the budget, in addition to it: 14 bits for each record of 100
 * bytes in a full table. */
#define FILTER_PART_OF_BUDGET 128u

struct table *table_new(void)
{
    struct table *t = calloc(1, sizeof(*t));

    if (!t)
        return NULL;
    t->oldest_tombstone = UINT64_MAX;
    t->oldest_expiring = t->first_end_ms = UINT64_MAX;
    for (uint32_t i = 0; i < TABLE_RANGES; i++) {
        t->ranges[i] = memtable_new();
        if (!t->ranges[i]) {
            table_free(t);
            return NULL;
        }
    }
    return t;
}

void table_free(struct table *t)
{
    if (!t)
        return;
    for (uint32_t i = 0; i < TABLE_RANGES; i++) {
        memtable_free(t->ranges[i]);
        memtable_free(t->derived[i]);
    }
    for (size_t i = 0; i < t->n_wipes; i++)
        free(t->wipes[i].bounds);
    key_filter_deinit(&t->filter);
    free(t->spare_bounds);
    free(t->wipes);
    free(t);
}

/* ---- records ------------------------------------------------------------------------------- */

static uint32_t range_of(uint64_t token)
{
    return (uint32_t)(token >> (64 - TABLE_RANGE_BITS));
}

/* The range of a store key, from the first byte of its big-endian token. */
static uint32_t range_of_key(struct slice store_key)
{
    return store_key.len ? store_key.data[0] >> (8 - TABLE_RANGE_BITS) : 0;
}

size_t table_count(const struct table *t)
{
    size_t n = 0;

    for (uint32_t i = 0; i < TABLE_RANGES; i++)
        n += t->ranges[i] ? memtable_count(t->ranges[i]) : 0;
    return n;
}

size_t table_range_bytes(const struct table *t, uint64_t token)
{
    const struct memtable *derived = t->derived[range_of(token)];

    return memtable_bytes(t->ranges[range_of(token)]) + (derived ? memtable_bytes(derived) : 0);
}

void table_need_add(struct table_need *need, uint64_t token, size_t bytes)
{
    need->n[range_of(token)]++;
    need->bytes[range_of(token)] += bytes;
    need->ranges |= 1ull << range_of(token);
}

/* False: out of memory. Not inlined, which would cost each put. */
__attribute__((noinline)) static bool size_by_budget(struct table *t, uint64_t budget)
{
    t->range_bytes = (size_t)(budget / TABLE_RANGES);
    for (uint32_t i = 0; i < TABLE_RANGES; i++)
        memtable_expect(t->ranges[i], t->range_bytes);
    return key_filter_init(&t->filter, (uint32_t)(budget / FILTER_PART_OF_BUDGET));
}

int table_reserve(struct table *t, const struct table_need *need, uint64_t budget)
{
    int r = 0;

    for (uint64_t left = need->ranges; r == 0 && left; left &= left - 1) {
        uint32_t i = (uint32_t)__builtin_ctzll(left);

        if (!t->filter.words && !size_by_budget(t, budget))
            return -ERR_NO_MEMORY;
        r = memtable_reserve(t->ranges[i], need->n[i], need->bytes[i]);
    }
    return r;
}

/* Notes from which floor on a purge has to wait for this table. */
static inline void note_purgeable(struct table *t, const struct state *state)
{
    uint64_t stamp = state_stamp(state);

    if (state->deleted && stamp < t->oldest_tombstone)
        t->oldest_tombstone = stamp;
    if (state->expires_ms && stamp < t->oldest_expiring)
        t->oldest_expiring = stamp;
    if (state->expires_ms && state->expires_ms < t->first_end_ms)
        t->first_end_ms = state->expires_ms;
}

const struct memtable_entry *table_put(struct table *t, struct slice store_key,
                                       const struct state *state, uint64_t lsn, struct blob *owner)
{
    struct memtable *m = t->ranges[range_of_key(store_key)];
    uint64_t hash = store_key_hash(store_key);
    const struct memtable_entry *e;

    __builtin_prefetch(key_filter_word(&t->filter, hash), 1);
    t->n_bytes -= memtable_bytes(m);
    e = memtable_put(m, store_key, state, lsn, owner);
    t->n_bytes += memtable_bytes(m);
    key_filter_add(&t->filter, hash);
    note_purgeable(t, state);
    return e;
}

bool table_put_newer(struct table *t, struct slice store_key, const struct state *state,
                     uint64_t lsn)
{
    struct memtable *m = t->ranges[range_of_key(store_key)];
    bool put;

    key_filter_add(&t->filter, store_key_hash(store_key));
    t->n_bytes -= memtable_bytes(m);
    put = memtable_put_newer(m, store_key, state, lsn) != NULL;
    t->n_bytes += memtable_bytes(m);
    note_purgeable(t, state);
    return put;
}

int table_put_derived(struct table *t, struct slice store_key, struct slice entry)
{
    struct memtable **m = &t->derived[range_of_key(store_key)];

    if (!*m && (*m = memtable_new_derived()))
        memtable_expect(*m, t->range_bytes);
    if (!*m || memtable_reserve(*m, 1, entry.len) < 0)
        return -ERR_NO_MEMORY;
    t->n_bytes -= memtable_bytes(*m);
    memtable_put_newer(*m, entry, &(struct state){0}, 0);
    t->n_bytes += memtable_bytes(*m);
    return 0;
}

const struct memtable *table_derived(const struct table *t, struct slice store_key)
{
    return t->derived[range_of_key(store_key)];
}

const struct memtable_entry *table_get(const struct table *t, struct slice store_key)
{
    const struct memtable *m = t->ranges[range_of_key(store_key)];

    return m ? memtable_get(m, store_key) : NULL;
}

/* If the current range has ended, moves to the first entry of a later range. */
static void skip_to_entry(struct table_iter *it)
{
    while (!it->it.entry && ++it->range < TABLE_RANGES)
        if (it->table->ranges[it->range])
            memtable_seek(it->table->ranges[it->range], (struct slice){0}, &it->it);
    it->entry = it->it.entry;
}

void table_seek(const struct table *t, struct slice from, struct table_iter *ret)
{
    *ret = (struct table_iter){.table = t, .range = range_of_key(from)};
    if (t->ranges[ret->range])
        memtable_seek(t->ranges[ret->range], from, &ret->it);
    skip_to_entry(ret);
}

void table_next(struct table_iter *it)
{
    memtable_next(&it->it);
    skip_to_entry(it);
}

void table_skip(struct table_iter *it, uint32_t n)
{
    memtable_skip(&it->it, n);
    skip_to_entry(it);
}

/* If the current range has ended, moves to the last entry of an earlier range. */
static void skip_back_to_entry(struct table_iter *it)
{
    while (!it->it.entry && it->range > 0)
        if (it->table->ranges[--it->range])
            memtable_seek_below(it->table->ranges[it->range], (struct slice){0}, &it->it);
    it->entry = it->it.entry;
}

void table_seek_below(const struct table *t, struct slice below, struct table_iter *ret)
{
    *ret = (struct table_iter){.table = t,
                               .range = below.len ? range_of_key(below) : TABLE_RANGES - 1};
    if (t->ranges[ret->range])
        memtable_seek_below(t->ranges[ret->range], below, &ret->it);
    skip_back_to_entry(ret);
}

void table_prev(struct table_iter *it)
{
    memtable_prev(it->table->ranges[it->range], &it->it);
    skip_back_to_entry(it);
}

void table_give_back(struct table *t, uint32_t n)
{
    for (; t->n_given_back < n; t->n_given_back++) {
        uint32_t i = t->n_given_back;

        t->n_bytes -= table_range_bytes(t, zone_range(i * TABLE_RANGE_ZONES).first);
        memtable_free(t->ranges[i]);
        memtable_free(t->derived[i]);
        t->ranges[i] = t->derived[i] = NULL;
    }
}

#define PAGE_BYTES 4096u
#define PAGE_HEADER_BYTES 16u
/* LMDB keeps at least two entries in a page; what is larger gets pages of its own. */
#define ENTRY_BYTES_MAX 2000u
/* Pages in the middle of a tree are about three quarters full. */
#define FILL_PART 3u

uint64_t table_disk_bytes(size_t key_len, const struct state *state)
{
    uint64_t record = record_header_bytes(state) + state->value.len, entry = key_len + record + 16;

    if (entry <= ENTRY_BYTES_MAX)
        return entry + entry / FILL_PART;
    return key_len + 32 + (record + PAGE_HEADER_BYTES + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES;
}

__attribute__((flatten)) void part_note_put(struct part *p, uint32_t bucket, struct slice store_key,
                                            const struct state *state)
{
    uint64_t bytes = table_disk_bytes(store_key.len, state);

    if (p->indexes)
        bytes += local_index_derive(p, bucket, store_key, state);
    p->active->disk_bytes += bytes;
    /* Only the owner writes it. */
    atomic_store_explicit(&p->bytes, atomic_load_explicit(&p->bytes, memory_order_relaxed) + bytes,
                          memory_order_relaxed);
}

/* ---- wipes --------------------------------------------------------------------------------- */

static bool wipe_reaches(const struct store_range *range, struct slice store_key, uint64_t token)
{
    if (store_range_is_interval(range))
        return slice_compare(range->low, store_key) <= 0 &&
               slice_compare(store_key, range->high) < 0;
    return token >= range->first && token <= range->last && !store_key_is_own(store_key);
}

const struct table_wipe *table_wiped(const struct table *t, struct slice store_key)
{
    uint64_t token = store_cursor_token(store_key);

    for (uint32_t i = t->wipes_of[zone_of(token)].newest; i; i = t->wipes[i - 1].older)
        if (wipe_reaches(&t->wipes[i - 1].range, store_key, token))
            return &t->wipes[i - 1];
    return NULL;
}

const struct table_wipe *table_next_wipe(const struct table *t, uint32_t zone, uint32_t place)
{
    uint32_t i = place ? t->wipes[place - 1].newer : t->wipes_of[zone].oldest;

    while (i && t->wipes[i - 1].done)
        i = t->wipes[i - 1].newer;
    return i ? &t->wipes[i - 1] : NULL;
}

static bool concerns(const struct store_range *wiped, const struct store_range *range)
{
    return store_range_is_interval(range) ? store_intervals_overlap(wiped, range)
                                          : !store_range_is_interval(wiped);
}

uint64_t table_last_wipe(const struct table *t, struct store_range range)
{
    uint64_t lsn = 0;

    for (uint32_t z = zone_of(range.first); t->n_wipes && z <= zone_of(range.last); z++) {
        uint32_t i = t->wipes_of[z].newest;

        while (i && !concerns(&t->wipes[i - 1].range, &range))
            i = t->wipes[i - 1].older;
        if (i && t->wipes[i - 1].lsn > lsn)
            lsn = t->wipes[i - 1].lsn;
    }
    return lsn;
}

int table_judge(const struct table *t, struct slice store_key, const struct memtable_entry *e)
{
    const struct table_wipe *w = t->n_wipes ? table_wiped(t, store_key) : NULL;

    if (e && (!w || e->lsn > w->lsn))
        return 1;
    return w && !w->done ? 2 : 0;
}

int table_reserve_wipe(struct table *t, struct store_range range)
{
    size_t need = t->n_wipes + zone_of(range.last) - zone_of(range.first) + 1;
    struct table_wipe *grown = array_grow(t->wipes, &t->cap_wipes, need, sizeof(*grown));

    if (!grown)
        return -ERR_NO_MEMORY;
    t->wipes = grown;
    if (!store_range_is_interval(&range) || t->spare_bounds)
        return 0;
    t->spare_bounds = malloc(2 * sizeof(*t->spare_bounds));
    return t->spare_bounds ? 0 : -ERR_NO_MEMORY;
}

static bool covers(const struct store_range *a, const struct store_range *b)
{
    if (store_range_is_interval(a) != store_range_is_interval(b))
        return false;
    return a->first <= b->first && a->last >= b->last && slice_compare(a->low, b->low) <= 0 &&
           slice_compare(a->high, b->high) >= 0;
}

/* Makes the wipe that of an interval, in the reserved bounds. */
static void keep_bounds(struct table *t, struct table_wipe *w, struct store_range range)
{
    assert(t->spare_bounds); /* an interval lies in one zone */
    w->bounds = t->spare_bounds;
    t->spare_bounds = NULL;
    store_bound_set(&w->bounds[0], range.low);
    store_bound_set(&w->bounds[1], range.high);
    w->range.low = store_bound_slice(&w->bounds[0]);
    w->range.high = store_bound_slice(&w->bounds[1]);
}

static void forget_wipe(struct table *t, uint32_t zone, const struct table_wipe *w)
{
    *(w->newer ? &t->wipes[w->newer - 1].older : &t->wipes_of[zone].newest) = w->older;
    *(w->older ? &t->wipes[w->older - 1].newer : &t->wipes_of[zone].oldest) = w->newer;
}

/* Adds the zone's newest wipe and unlinks the wipes that it covers, which need neither lookup nor
 * applying. A zone that is wiped again and again thus has one wipe. */
static void add_wipe(struct table *t, struct table_wipe new)
{
    uint32_t zone = zone_of(new.range.first), place = (uint32_t)t->n_wipes + 1;
    const struct table_wipe *w;

    for (uint32_t i = t->wipes_of[zone].newest; i; i = w->older) {
        w = &t->wipes[i - 1];
        if (covers(&new.range, &w->range))
            forget_wipe(t, zone, w);
    }
    new.older = t->wipes_of[zone].newest;
    *(new.older ? &t->wipes[new.older - 1].newer : &t->wipes_of[zone].oldest) = place;
    t->wipes_of[zone].newest = place;
    t->wipes[t->n_wipes++] = new;
}

int table_wipe(struct table *t, struct store_range range, uint64_t lsn, uint64_t number, bool done)
{
    int r = table_reserve_wipe(t, range);

    if (r < 0)
        return r;
    for (uint32_t z = zone_of(range.first); z <= zone_of(range.last); z++) {
        struct table_wipe w = {.range = zone_range(z), .lsn = lsn, .number = number, .done = done};

        w.range.first = max_u64(w.range.first, range.first);
        w.range.last = min_u64(w.range.last, range.last);
        if (store_range_is_interval(&range))
            keep_bounds(t, &w, range);
        add_wipe(t, w);
    }
    if (lsn > t->lsn_last)
        t->lsn_last = lsn;
    return 0;
}
