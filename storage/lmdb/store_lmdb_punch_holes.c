/* store_lmdb_punch_holes: gives unused pages of the data file back to the file system.
 *
 * LMDB's file never shrinks. If other programs fill the disk, the file's unused pages are of little
 * help even to the store: large values, the log and the reserve need space outside the file. So
 * holes are punched into the file. It keeps its length, and a hole gets blocks again when LMDB
 * writes there.
 *
 * LMDB decides which pages are safe to drop: a write transaction allocates pages as for a large
 * value. LMDB would overwrite these pages, so no reader and no crash recovery needs them. The pages
 * are punched out, and the transaction is aborted.
 */
#include "storage/lmdb/store_lmdb_impl.h"

#include <fcntl.h>
#include <stdio.h>

#include "storage/disk/fault_guard.h"

/* Largest and smallest run of pages to allocate. The size is halved when no such run is left. */
#define RUN_BYTES_MAX (1u << 20)
#define RUN_BYTES_MIN (64u << 10)

struct holes {
    struct lmdb_txn txn;
    mdb_filehandle_t fd;
    uint64_t page_bytes, end; /* of the file, as of the last commit */
    unsigned n_runs;
};

/* Allocates a run of free pages. MDB_MAP_FULL: there is no run of that length. */
static int take_run(struct holes *h, size_t bytes, uint64_t *ret_offset)
{
    char name[32];
    MDB_val k = {.mv_data = name}, v = {.mv_size = bytes - LMDB_PAGE_HEADER_BYTES};
    uint64_t page;
    int rc;

    k.mv_size = (size_t)snprintf(name, sizeof(name), "s:hole %u", h->n_runs++);
    rc = mdb_put(h->txn.txn, h->txn.e->meta, &k, &v, MDB_RESERVE);
    if (rc != 0)
        return rc;
    if (!lmdb_value_pages(&v, h->page_bytes, true, &page))
        return MDB_INCOMPATIBLE;
    *ret_offset = page * h->page_bytes;
    return *ret_offset + bytes > h->end ? MDB_MAP_FULL
                                        : 0; /* beyond: it would make the file grow */
}

static uint64_t make_holes(struct holes *h, uint64_t wanted)
{
    uint64_t given = 0, offset;
    size_t run = RUN_BYTES_MAX;

    while (given < wanted && run >= RUN_BYTES_MIN) {
        int rc = take_run(h, run, &offset);

        if (rc == MDB_MAP_FULL) {
            run /= 2;
            continue;
        }
        if (rc != 0 || fallocate(h->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)offset,
                                 (off_t)run) != 0)
            break;
        given += run;
    }
    return given;
}

uint64_t lmdb_give_back(struct lmdb_env *e, uint64_t bytes)
{
    struct holes h = {0};
    uint64_t given = 0;
    MDB_envinfo info;
    MDB_stat st;

    if (!lmdb_layout_is_known() || mdb_env_get_fd(e->env, &h.fd) != 0 ||
        mdb_env_info(e->env, &info) != 0 || mdb_env_stat(e->env, &st) != 0)
        return 0;
    h.page_bytes = st.ms_psize;
    h.end = (info.me_last_pgno + 1) * st.ms_psize;
    fault_guard_enter();
    if (lmdb_txn_begin(e, &h.txn) == 0) {
        given = make_holes(&h, bytes);
        lmdb_txn_abort(&h.txn);
    }
    fault_guard_leave();
    lmdb_note_file(e);
    return given;
}
