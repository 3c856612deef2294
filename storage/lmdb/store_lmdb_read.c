/* store_lmdb_read: snapshots and reading on the caller's thread.
 *
 * A queue reads from a read-only transaction that lmdb_snapshot_next begins (renews) and
 * lmdb_snapshots_end resets; it may hold SNAPSHOTS_MAX of them, and reads from the newest.
 *
 * LMDB shows a transaction to readers only after its meta page is on disk, so whatever is read is
 * durable.
 *
 * Each get searches from the root. Sorting a wake-up's gets for one cursor is 4 to 13 % slower:
 * keys are hashed, so two gets rarely share a leaf. Prefetching a page gains nothing in a node.
 *
 * Lengths and checksums are verified before anything is returned. A page that LMDB
 * itself rejects is -ERR_CORRUPT and makes the snapshot unusable; a page that is missing from the
 * file is handled by fault_guard.
 */
#include "storage/lmdb/store_lmdb_impl.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "storage/disk/fault_guard.h"

/* Least record size for read-ahead. Below it the call costs as much as it saves. */
#define AHEAD_FROM_BYTES (16u << 10)
/* Bytes per madvise call: the kernel's default read-ahead, and its limit for one call. */
#define AHEAD_STEP_BYTES (128u << 10)

/* The map has no read-ahead, because most records are small and scattered; a large record would
 * wait for each page in turn. The first page is left out on purpose: waiting for a page that is
 * being read already is no major fault, and major faults are how cold data is detected (cold.h). */
static void read_ahead(struct slice bytes)
{
    uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE), at = (uintptr_t)bytes.data;
    uintptr_t end = at + bytes.len;

    for (at += page - at % page; at < end; at += AHEAD_STEP_BYTES)
        (void)madvise((void *)at, end - at < AHEAD_STEP_BYTES ? end - at : AHEAD_STEP_BYTES,
                      MADV_WILLNEED);
}

int lmdb_record_decode(struct slice store_key, struct slice record, struct state *ret)
{
    if (record.len >= AHEAD_FROM_BYTES && record.len <= RECORD_HEADER_BYTES_MAX + LIMIT_VALUE_BYTES)
        read_ahead(record);
    return record_decode(store_key, record, ret);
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
    }
    free(e->readers);
    e->readers = NULL;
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
    if (r->n_open == 0)
        atomic_store_explicit(&r->oldest, mdb_txn_id(r->txn[0]), memory_order_relaxed);
    r->n_open++;
    r->broken = false;
    return 0;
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

int lmdb_env_get(struct lmdb_env *e, uint32_t queue, struct slice store_key, struct state *ret)
{
    MDB_val k = lmdb_val(store_key), v;
    int rc, r = 0;

    *ret = (struct state){0};
    fault_guard_enter();
    rc = mdb_get(lmdb_snapshot_txn(e, queue), e->kv, &k, &v);
    if (rc == 0)
        r = lmdb_record_decode(store_key, lmdb_slice(v), ret);
    fault_guard_leave();
    if (rc == 0 || rc == MDB_NOTFOUND)
        return r;
    e->readers[queue].broken = true;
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

    fault_guard_enter();
    r = lmdb_zone_get(e, lmdb_snapshot_txn(e, queue), number, ret);
    fault_guard_leave();
    return r;
}
