/* store_lmdb_local_index: see store_lmdb_local_index.h. */
#include "storage/lmdb/store_lmdb_local_index.h"

#include <errno.h>

#include "proto/base/array.h"
#include "storage/disk/fault_guard.h"
#include "storage/lmdb/store_lmdb_impl.h"

#define PAGE_BYTES 4096u

/* ---- marks --------------------------------------------------------------------------------- */

static bool is_mark_name(struct slice name)
{
    struct slice prefix = slice_str(LOCAL_INDEX_MARK_PREFIX);

    return name.len >= prefix.len && memcmp(name.data, prefix.data, prefix.len) == 0;
}

static int marks_add(struct local_index_marks *marks, struct slice name, struct slice fact)
{
    struct local_index_mark *list =
        array_grow(marks->list, &marks->cap, marks->n + 1, sizeof(*list));
    struct slice value;

    if (!list)
        return ENOMEM;
    marks->list = list;
    if (fact_decode(name, fact, &value) == 0 &&
        local_index_mark_decode(name, value, &list[marks->n]))
        marks->n++;
    return 0;
}

/* It goes on to the end of "meta", where few facts follow, so that a damaged name hides no mark. */
static int marks_read(const struct lmdb_env *e, MDB_txn *txn, struct local_index_marks *marks)
{
    MDB_val k = lmdb_val(slice_str(LOCAL_INDEX_MARK_PREFIX)), v;
    MDB_cursor *cursor;
    int rc = mdb_cursor_open(txn, e->meta, &cursor);

    marks->n = 0;
    if (rc != 0)
        return rc;
    rc = mdb_cursor_get(cursor, &k, &v, MDB_SET_RANGE);
    while (rc == 0) {
        if (is_mark_name(lmdb_slice(k)))
            rc = marks_add(marks, lmdb_slice(k), lmdb_slice(v));
        if (rc == 0)
            rc = mdb_cursor_get(cursor, &k, &v, MDB_NEXT);
    }
    mdb_cursor_close(cursor);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

bool lmdb_env_mark(struct lmdb_env *e, uint32_t queue, uint32_t bucket, uint32_t id,
                   struct local_index_mark *ret)
{
    uint8_t bytes[LOCAL_INDEX_MARK_NAME_BYTES];
    struct slice name = local_index_mark_name(bucket, id, bytes), value;

    return lmdb_env_fact(e, queue, name, &value) == 0 && local_index_mark_decode(name, value, ret);
}

int lmdb_env_marks(struct lmdb_env *e, uint32_t queue, struct local_index_marks *marks)
{
    int rc;

    fault_guard_enter();
    rc = marks_read(e, lmdb_snapshot_txn(e, queue), marks);
    fault_guard_leave();
    return lmdb_err(rc);
}

int lmdb_txn_marks(struct lmdb_txn *t, struct local_index_marks *marks)
{
    return marks_read(t->e, t->txn, marks);
}

int lmdb_txn_mark_put(struct lmdb_txn *t, const struct local_index_mark *mark)
{
    uint8_t name[LOCAL_INDEX_MARK_NAME_BYTES], value[LOCAL_INDEX_MARK_BYTES_MAX];

    return lmdb_txn_fact_put(t, local_index_mark_name(mark->bucket, mark->id, name),
                             local_index_mark_encode(mark, value));
}

int lmdb_txn_mark_delete(struct lmdb_txn *t, const struct local_index_mark *mark)
{
    uint8_t name[LOCAL_INDEX_MARK_NAME_BYTES];

    return lmdb_txn_fact_delete(t, local_index_mark_name(mark->bucket, mark->id, name));
}

/* ---- reading entries ----------------------------------------------------------------------- */

/* Moves to the first entry, or on from the n-th. MDB_NOTFOUND also if a try misses its page. */
static int move(struct lmdb_env *e, uint32_t queue, MDB_cursor *cursor, size_t n, size_t *n_cached,
                MDB_val *k)
{
    if (*n_cached == 0 && (*n_cached = lmdb_try_entries(e, queue, lmdb_slice(*k), n)) == 0)
        return MDB_NOTFOUND;
    --*n_cached;
    return mdb_cursor_get(cursor, k, NULL, n == 0 ? MDB_SET_RANGE : MDB_NEXT);
}

int lmdb_env_entries(struct lmdb_env *e, uint32_t queue, struct slice from,
                     bool (*visit)(void *ctx, struct slice entry), void *ctx)
{
    size_t n = 0, n_cached = lmdb_is_trying(e, queue) ? 0 : SIZE_MAX;
    MDB_val k = lmdb_val(from);
    MDB_cursor *cursor;
    int rc;

    fault_guard_enter();
    rc = mdb_cursor_open(lmdb_snapshot_txn(e, queue), atomic_load(&e->derived), &cursor);
    if (rc == 0) {
        do
            rc = move(e, queue, cursor, n++, &n_cached, &k);
        while (rc == 0 && visit(ctx, lmdb_slice(k)));
        mdb_cursor_close(cursor);
    }
    fault_guard_leave();
    rc = rc == MDB_NOTFOUND ? 0 : rc;
    e->readers[queue].broken |= rc != 0;
    return lmdb_err(rc);
}

int lmdb_env_find_entry(struct lmdb_env *e, uint32_t queue, struct slice entry)
{
    MDB_val k = lmdb_val(entry), v;
    int rc = mdb_get(lmdb_snapshot_txn(e, queue), atomic_load(&e->derived), &k, &v);

    return rc == MDB_NOTFOUND ? 1 : lmdb_err(rc);
}

/* ---- writing entries ----------------------------------------------------------------------- */

int lmdb_txn_commit_derived(struct lmdb_txn *t)
{
    MDB_dbi dbi;
    int rc = mdb_dbi_open(t->txn, LMDB_DERIVED_NAME, MDB_CREATE, &dbi);

    if (rc != 0) {
        lmdb_txn_abort(t);
        return rc;
    }
    rc = lmdb_txn_commit(t);
    if (rc == 0)
        atomic_store(&t->e->derived, dbi);
    return rc;
}

uint64_t lmdb_txn_number(const struct lmdb_txn *t)
{
    return mdb_txn_id(t->txn);
}

/* The end of the transaction closes the cursor. */
static int open_cursor(struct lmdb_txn *t)
{
    return t->derived ? 0 : mdb_cursor_open(t->txn, atomic_load(&t->e->derived), &t->derived);
}

/* Counts the page of the cursor's entry, unless its address has been seen. Entries come in no
 * order, so that the last address would not do, as it does for records. */
static int count_page(struct lmdb_txn *t)
{
    MDB_val k;
    int rc = mdb_cursor_get(t->derived, &k, NULL, MDB_GET_CURRENT);
    size_t bit;

    if (rc != 0)
        return rc;
    bit = (uintptr_t)k.mv_data / PAGE_BYTES % (8 * sizeof(t->derived_pages));
    t->n_pages += !(t->derived_pages[bit / 8] & 1u << bit % 8);
    t->derived_pages[bit / 8] |= (uint8_t)(1u << bit % 8);
    return 0;
}

int lmdb_txn_entry_put(struct lmdb_txn *t, struct slice entry, bool *ret_done)
{
    MDB_val k = lmdb_val(entry), v = lmdb_val(slice_str(""));
    int rc = open_cursor(t);

    if (rc == 0)
        rc = mdb_cursor_put(t->derived, &k, &v, MDB_NOOVERWRITE);
    *ret_done = rc == 0;
    return rc == 0 ? count_page(t) : rc == MDB_KEYEXIST ? 0 : rc;
}

int lmdb_txn_entry_delete_found(struct lmdb_txn *t)
{
    int rc = count_page(t);

    return rc == 0 ? mdb_cursor_del(t->derived, 0) : rc;
}

int lmdb_txn_entry_delete(struct lmdb_txn *t, struct slice entry, bool *ret_done)
{
    MDB_val k = lmdb_val(entry);
    int rc = open_cursor(t);

    if (rc == 0)
        rc = mdb_cursor_get(t->derived, &k, NULL, MDB_SET);
    *ret_done = rc == 0;
    return rc == 0 ? lmdb_txn_entry_delete_found(t) : rc == MDB_NOTFOUND ? 0 : rc;
}

int lmdb_txn_entry_first(struct lmdb_txn *t, uint32_t serial, uint32_t *ret_serial)
{
    uint8_t bytes[LOCAL_INDEX_SERIAL_BYTES];
    MDB_val k = {.mv_size = sizeof(bytes), .mv_data = bytes};
    int rc = open_cursor(t);

    bytes_put_be(bytes, serial, sizeof(bytes));
    if (rc == 0)
        rc = mdb_cursor_get(t->derived, &k, NULL, MDB_SET_RANGE);
    *ret_serial = 0;
    if (rc == 0 && k.mv_size >= sizeof(bytes) && bytes_get_be(k.mv_data, sizeof(bytes)) >= serial)
        *ret_serial = (uint32_t)bytes_get_be(k.mv_data, sizeof(bytes));
    return rc == MDB_NOTFOUND ? 0 : rc;
}

int lmdb_txn_entry_any(struct lmdb_txn *t, struct slice *ret)
{
    MDB_val k;
    int rc = open_cursor(t);

    if (rc == 0)
        rc = mdb_cursor_get(t->derived, &k, NULL, MDB_FIRST);
    *ret = rc == 0 ? lmdb_slice(k) : (struct slice){0};
    return rc == MDB_NOTFOUND ? 0 : rc;
}
