/* store_lmdb_freed_pages: tells the address caches which pages a commit has freed.
 *
 * LMDB records them itself, in its database 0: the key is the number of the commit, and the value
 * is a count and that many page numbers. So nothing here depends on which pages LMDB copies for a
 * put or a delete. Later commits reuse and rewrite these lists, and a list is believed only in the
 * snapshot of its own commit. If it cannot be read there, all pages count as freed.
 */
#include "storage/lmdb/store_lmdb_impl.h"

#define FREE_LIST_DBI 0u

static size_t number_at(const MDB_val *list, size_t i)
{
    size_t number;

    memcpy(&number, (const uint8_t *)list->mv_data + i * sizeof(number), sizeof(number));
    return number;
}

static bool note_list(struct lmdb_env *e, MDB_cursor *lists, uint64_t commit)
{
    MDB_val k, v;
    uintptr_t map;
    size_t n;

    if (mdb_cursor_get(lists, &k, &v, MDB_LAST) != 0 || k.mv_size != sizeof(size_t) ||
        number_at(&k, 0) != commit || v.mv_size < sizeof(size_t))
        return false;
    n = number_at(&v, 0);
    if (n >= v.mv_size / sizeof(size_t))
        return false;
    map = lmdb_map_of(k.mv_data, e->page_bytes);
    for (size_t i = 1; i <= n; i++)
        freed_pages_note(&e->freed, map + number_at(&v, i) * e->page_bytes, e->page_bytes, commit);
    return true;
}

void lmdb_note_freed_pages(struct lmdb_env *e, uint64_t commit)
{
    bool is_noted = false;
    MDB_cursor *lists;
    MDB_txn *txn;

    if (mdb_txn_begin(e->env, NULL, MDB_RDONLY, &txn) == 0) {
        if (mdb_txn_id(txn) == commit && mdb_cursor_open(txn, FREE_LIST_DBI, &lists) == 0) {
            is_noted = note_list(e, lists, commit);
            mdb_cursor_close(lists);
        }
        mdb_txn_abort(txn);
    }
    if (!is_noted)
        freed_pages_note_all(&e->freed, commit);
}
