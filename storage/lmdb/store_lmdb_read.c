/* store_lmdb_read: snapshots and reading on the caller's thread.
 *
 * A queue reads from a read-only transaction that lmdb_snapshot_next begins (renews) and
 * lmdb_snapshots_end resets; it may hold SNAPSHOTS_MAX of them, and reads from the newest.
 *
 * LMDB shows a transaction to readers only after its meta page is on disk, so whatever is read is
 * durable.
 *
 * A get asks the queue's address cache for the record's address, and else searches from the root.
 * Sorting a wake-up's gets for one cursor is 4 to 13 % slower: keys are hashed, so two gets rarely
 * share a leaf.
 *
 * The cache only replaces the search: an address leads to the very bytes that a search would find
 * (address_cache.h), and the open snapshot keeps them in place. That needs the pages that all
 * commits up to the snapshot have freed, and they are noted just after each commit. So a commit
 * announces itself before it can be seen, and a snapshot of it does without the cache if it is
 * taken before the announcement is withdrawn.
 *
 * Lengths and checksums are verified before anything is returned. A page that LMDB
 * itself rejects is -ERR_CORRUPT and makes the snapshot unusable; a page that is missing from the
 * file is handled by fault_guard.
 */
#include "storage/lmdb/store_lmdb_impl.h"

#include <assert.h>
#include <stdlib.h>
#include <unistd.h>

#include "storage/disk/fault_guard.h"
#include "storage/key_filter.h"

/* Least record size for read-ahead. Below it the call costs as much as it saves. */
#define AHEAD_FROM_BYTES (16u << 10)
#define CACHE_LINE_BYTES 64u
/* Bytes of an entry that are asked for at once: its key and a small value. */
#define ENTRY_PREFETCH_BYTES (4 * CACHE_LINE_BYTES)
/* Most neighbours that one search adds to the index: a page of 4 KiB has no more records. */
#define NEIGHBOURS_MAX 96u

/* The map has no read-ahead, because most records are small and scattered; a large record would
 * wait for each page in turn. The first page is left out on purpose: waiting for a page that is
 * being read already is no major fault, and major faults are how cold data is detected. Asking
 * whether the pages are in memory costs a tenth of a needless advice. */
static void read_ahead(struct slice bytes)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE), first = page - (uintptr_t)bytes.data % page;

    if (first >= bytes.len)
        return;
    bytes = slice_of(bytes.data + first, bytes.len - first);
    if (lmdb_is_in_memory(bytes) != 1)
        lmdb_advise(bytes);
}

/* Not inlined, which would cost each small record. */
__attribute__((noinline)) static int decode_large(struct slice store_key, struct slice record,
                                                  struct state *ret)
{
    if (record.len <= RECORD_HEADER_BYTES_MAX + LIMIT_VALUE_BYTES)
        read_ahead(record);
    return record_decode(store_key, record, ret);
}

int lmdb_record_decode(struct slice store_key, struct slice record, struct state *ret)
{
    return record.len >= AHEAD_FROM_BYTES ? decode_large(store_key, record, ret)
                                          : record_decode(store_key, record, ret);
}

int lmdb_readers_init(struct lmdb_env *e)
{
    e->readers = aligned_alloc(64, e->n_queues * sizeof(*e->readers));
    if (!e->readers)
        return -ERR_NO_MEMORY;
    memset(e->readers, 0, e->n_queues * sizeof(*e->readers));
    return 0;
}

void lmdb_readers_deinit(struct lmdb_env *e)
{
    for (uint32_t q = 0; e->readers && q < e->n_queues; q++) {
        for (unsigned i = 0; i < e->readers[q].n_txn; i++)
            mdb_txn_abort(e->readers[q].txn[i]);
        address_cache_deinit(&e->readers[q].index);
        free(e->readers[q].cold.missing.list);
    }
    address_cache_freed_deinit(&e->freed);
    free(e->readers);
    e->readers = NULL;
}

void lmdb_index_reads(struct lmdb_env *e, uint32_t n, uint64_t bytes)
{
    assert(n <= e->n_queues);
    if (!e->map || !address_cache_freed_init(&e->freed, (size_t)bytes))
        return;
    e->n_indexes = n;
    for (uint32_t q = 0; q < e->n_indexes; q++)
        e->readers[q].index =
            (struct address_cache){.bytes_max = (size_t)(bytes / n), .freed = &e->freed};
}

/* For a snapshot that was just taken: true if the pages freed up to it are noted. LMDB chooses the
 * number first and then copies one of its two meta pages, so a snapshot that two commits have
 * overtaken may show a later one than its number says. */
static bool is_noted(struct lmdb_env *e, uint64_t commit)
{
    uint64_t unnoted = atomic_load(&e->unnoted);
    MDB_envinfo info;

    return (unnoted == 0 || unnoted > commit) && mdb_env_info(e->env, &info) == 0 &&
           info.me_last_txnid <= commit + 1;
}

int lmdb_snapshot_next(struct lmdb_env *e, uint32_t queue)
{
    struct reader *r = &e->readers[queue];
    int rc;

    if (r->n_open == SNAPSHOTS_MAX)
        return -ERR_FULL;
    if (r->n_open < r->n_txn) {
        rc = mdb_txn_renew(r->txn[r->n_open]);
    } else {
        rc = mdb_txn_begin(e->env, NULL, MDB_RDONLY, &r->txn[r->n_open]);
        r->n_txn += rc == 0;
    }
    if (rc != 0)
        return lmdb_err(rc);
    /* Both in full order, so that `unnoted` is read after the snapshot was taken. */
    atomic_store(&r->oldest, mdb_txn_id(r->txn[0]));
    r->index.commit = mdb_txn_id(r->txn[r->n_open]);
    r->uses_index = queue < e->n_indexes && is_noted(e, r->index.commit);
    r->n_open++;
    r->broken = false;
    return 0;
}

void lmdb_snapshot_undo(struct lmdb_env *e, uint32_t queue)
{
    struct reader *r = &e->readers[queue];

    mdb_txn_reset(r->txn[--r->n_open]);
    r->uses_index = false;
    r->broken = true;
}

uint64_t lmdb_snapshot_commit(const struct lmdb_env *e, uint32_t queue)
{
    return e->readers[queue].index.commit;
}

bool lmdb_snapshot_open(const struct lmdb_env *e, uint32_t queue)
{
    return e->readers[queue].n_open > 0 && !e->readers[queue].broken;
}

void lmdb_snapshots_end(struct lmdb_env *e, uint32_t queue)
{
    struct reader *r = &e->readers[queue];

    for (unsigned i = 0; i < r->n_open; i++)
        mdb_txn_reset(r->txn[i]);
    r->n_open = 0;
    atomic_store_explicit(&r->oldest, 0, memory_order_relaxed);
}

uint64_t lmdb_snapshot_age(const struct lmdb_env *e)
{
    uint64_t newest = atomic_load_explicit(&e->newest, memory_order_relaxed), oldest = newest;
    uint64_t others;

    for (uint32_t q = 0; q < e->n_queues; q++) {
        uint64_t at = atomic_load_explicit(&e->readers[q].oldest, memory_order_relaxed);

        oldest = at != 0 && at < oldest ? at : oldest;
    }
    others = atomic_load_explicit(&e->others_oldest, memory_order_relaxed);
    oldest = others != 0 && others < oldest ? others : oldest;
    return newest - oldest;
}

MDB_txn *lmdb_snapshot_txn(struct lmdb_env *e, uint32_t queue)
{
    struct reader *r = &e->readers[queue];

    assert(r->n_open > 0);
    return r->txn[r->n_open - 1];
}

/* Finds a record by a search. Returns an LMDB code. */
static int search(struct lmdb_env *e, uint32_t queue, struct slice store_key, struct slice *ret)
{
    MDB_val k = lmdb_val(store_key), v;
    int rc = mdb_get(lmdb_snapshot_txn(e, queue), e->kv, &k, &v);

    if (rc == 0)
        *ret = lmdb_slice(v);
    return rc;
}

/* The page is in memory, so a record of it is added in a small part of the time of a search. If
 * its keys are out of order, it may hold two versions of a record, and only a search may choose. */
static void index_neighbours(struct lmdb_env *e, struct address_cache *index, const void *entry)
{
    const void *entries[NEIGHBOURS_MAX];
    struct slice keys[NEIGHBOURS_MAX];
    uint64_t hashes[NEIGHBOURS_MAX];
    size_t n = lmdb_entries_beside(entry, e->page_bytes, NEIGHBOURS_MAX, entries, keys);

    for (size_t i = 0; i < n; i++) {
        if (i > 0 && scan_key_compare(keys[i - 1], keys[i]) >= 0)
            return;
        hashes[i] = store_key_hash(keys[i]);
    }
    address_cache_add_neighbours(index, hashes, entries, n);
}

/* Like address_cache_find, and starts to load the entry. That cannot fault, and so needs no
 * snapshot. Inlined, or gcc might drop a call whose result is not used. */
static inline __attribute__((always_inline)) const uint8_t *
find_cached(const struct address_cache *index, uint64_t hash)
{
    const uint8_t *entry = address_cache_find(index, hash);

    for (size_t at = CACHE_LINE_BYTES; entry && at < ENTRY_PREFETCH_BYTES; at += CACHE_LINE_BYTES)
        __builtin_prefetch(entry + at);
    return entry;
}

/* Like search, and adds the record's address to the queue's index. Not inlined, which would cost
 * each get that finds it there. */
__attribute__((noinline)) static int search_and_index(struct lmdb_env *e, uint32_t queue,
                                                      struct slice store_key, uint64_t hash,
                                                      struct slice *ret)
{
    struct address_cache *index = &e->readers[queue].index;
    int rc = search(e, queue, store_key, ret);
    const uint8_t *entry;
    uint64_t n_records;

    entry = rc == 0 ? lmdb_entry_of(*ret, store_key.len) : NULL;
    if (!entry || !lmdb_page_number_is_right(e, entry)) /* or LMDB would free another page */
        return rc;
    n_records = atomic_load_explicit(&e->n_records, memory_order_relaxed) / e->n_indexes;
    if (address_cache_add(index, hash, entry, n_records))
        index_neighbours(e, index, entry);
    return 0;
}

/* Like search, but asks the queue's index first. */
static int find_indexed(struct lmdb_env *e, uint32_t queue, struct slice store_key, uint64_t hash,
                        struct slice *ret)
{
    const uint8_t *entry = find_cached(&e->readers[queue].index, hash);

    if (entry && lmdb_entry_value(entry, store_key, ret))
        return 0;
    return search_and_index(e, queue, store_key, hash, ret);
}

void lmdb_env_prefetch(const struct lmdb_env *e, uint32_t queue, uint64_t hash)
{
    address_cache_prefetch(&e->readers[queue].index, hash);
}

void lmdb_env_prefetch_records(const struct lmdb_env *e, uint32_t queue, const uint64_t *hashes,
                               size_t n)
{
    for (size_t i = 0; i < n; i++)
        lmdb_env_prefetch(e, queue, hashes[i]);
    for (size_t i = 0; i < n; i++)
        (void)find_cached(&e->readers[queue].index, hashes[i]);
}

int lmdb_env_get(struct lmdb_env *e, uint32_t queue, struct slice store_key, uint64_t hash,
                 struct state *ret)
{
    struct reader *reader = &e->readers[queue];
    struct slice record;
    int rc, r = 0;

    assert(reader->n_open > 0);
    *ret = (struct state){0};
    if (reader->cold.is_trying && !lmdb_try_record(e, queue, store_key))
        return 0;
    fault_guard_enter();
    rc = reader->uses_index ? find_indexed(e, queue, store_key, hash, &record)
                            : search(e, queue, store_key, &record);
    if (rc == 0)
        r = lmdb_record_decode(store_key, record, ret);
    if (r == -ERR_CORRUPT && reader->uses_index) { /* perhaps a neighbour with a damaged key */
        rc = search(e, queue, store_key, &record);
        r = rc == 0 ? lmdb_record_decode(store_key, record, ret) : 0;
    }
    fault_guard_leave();
    if (rc == 0 || rc == MDB_NOTFOUND)
        return r;
    reader->broken = true;
    return lmdb_err(rc);
}

int lmdb_fact_get(struct lmdb_env *e, MDB_txn *txn, struct slice name, struct slice *ret)
{
    MDB_val k = lmdb_val(name), v;
    int rc = mdb_get(txn, e->meta, &k, &v);

    if (rc == MDB_NOTFOUND)
        return 1;
    return rc == 0 ? fact_decode(name, lmdb_slice(v), ret) : lmdb_err(rc);
}

int lmdb_env_fact(struct lmdb_env *e, uint32_t queue, struct slice name, struct slice *ret)
{
    int r;

    fault_guard_enter();
    r = lmdb_fact_get(e, lmdb_snapshot_txn(e, queue), name, ret);
    fault_guard_leave();
    return r;
}

int lmdb_env_zone(struct lmdb_env *e, uint32_t queue, uint32_t number, struct slice *ret)
{
    int r;

    if (lmdb_is_trying(e, queue) && !lmdb_try_zone(e, queue, number))
        return 1;
    fault_guard_enter();
    r = lmdb_zone_get(e, lmdb_snapshot_txn(e, queue), number, ret);
    fault_guard_leave();
    return r;
}
