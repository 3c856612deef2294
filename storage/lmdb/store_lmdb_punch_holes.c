/* store_lmdb_punch_holes: gives unused pages of the data file back to the file system.
 *
 * LMDB's file never shrinks, so holes are punched into it. It keeps its length, and a hole gets
 * blocks again when LMDB writes there.
 *
 * LMDB's free list has a record for each commit, with the pages that the commit replaced. A page is
 * punched only if the next write transaction could overwrite it: its record is older than the last
 * commit and than every open snapshot, of any process. So no reader needs it, and neither of the
 * two commits that a start after a crash may find. The write lock is held meanwhile, so that the
 * page stays unused.
 *
 * A sweep goes through the file in steps. Pages are reused between two steps, so each step reads
 * the free list again, and marks the pages of its part of the file in a bitmap.
 */
#include "storage/lmdb/store_lmdb_impl.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/number.h"
#include "storage/disk/fault_guard.h"

#define META_PAGES 2u
/* Pages that one step looks at: a bitmap of 128 KiB. */
#define WINDOW_PAGES (1u << 20)
/* Most holes and bytes of one step: some milliseconds, in which reads of uncached pages wait. Both
 * grow with each WINDOW_PAGES of the free list, or reading the list would take most of the time. */
#define STEP_HOLES 128u
#define STEP_BYTES (16u << 20)

struct step {
    mdb_filehandle_t fd;
    uint64_t page_bytes, block_bytes; /* a part of a block cannot be freed */
    uint64_t n_pages, n_free;         /* of the whole file */
    uint64_t first, end;              /* the window's pages */
    uint64_t given;
    bool erases; /* what cannot become a hole is cleared */
    int r;       /* of that */
    uint8_t is_free[WINDOW_PAGES / 8];
};

/* False: the record is damaged. */
static bool mark_pages(struct step *s, const MDB_val *record)
{
    size_t room = record->mv_size / sizeof(uint64_t);
    uint64_t above = s->n_pages, n;

    if (room == 0 || (n = lmdb_number_at(record, 0)) >= room)
        return false;
    for (size_t i = 1; i <= n; i++) {
        uint64_t page = lmdb_number_at(record, i);

        if (page >= above || page < META_PAGES)
            return false;
        if (page >= s->first && page < s->end)
            s->is_free[(page - s->first) / 8] |= (uint8_t)(1u << (page - s->first) % 8);
        above = page;
    }
    s->n_free += n;
    return true;
}

/* Only a read-only transaction may read the list. It also counts as a snapshot of the last commit.
 * False: no page may be punched. */
static bool read_free_list(struct lmdb_env *e, struct step *s)
{
    MDB_cursor *cursor;
    uint64_t oldest;
    MDB_txn *txn;
    MDB_val k, v;
    int rc;

    if (mdb_txn_begin(e->env, NULL, MDB_RDONLY, &txn) != 0)
        return false;
    oldest = lmdb_oldest_snapshot(e);
    rc = mdb_cursor_open(txn, LMDB_FREE_LIST_DBI, &cursor);
    if (rc == 0) {
        while ((rc = mdb_cursor_get(cursor, &k, &v, MDB_NEXT)) == 0 && k.mv_size == sizeof(oldest))
            if (lmdb_number_at(&k, 0) < oldest && !mark_pages(s, &v))
                break;
        mdb_cursor_close(cursor);
    }
    mdb_txn_abort(txn);
    return rc == MDB_NOTFOUND;
}

/* The first page from `page` on that is free, or that is not; else the end of the window. */
static uint64_t find(const struct step *s, uint64_t page, bool is_free)
{
    while (page < s->end &&
           (s->is_free[(page - s->first) / 8] >> (page - s->first) % 8 & 1u) != is_free)
        page++;
    return page;
}

/* The first page from `page` on that is not a hole yet. */
static uint64_t skip_holes(const struct step *s, uint64_t page)
{
    off_t at = lseek(s->fd, (off_t)(page * s->page_bytes), SEEK_DATA);

    return at >= 0 ? (uint64_t)at / s->page_bytes : errno == ENXIO ? s->n_pages : page;
}

/* Frees the whole blocks among these bytes. False: the file system refuses, or erasing fails. */
static bool free_bytes(struct step *s, uint64_t from, uint64_t to)
{
    uint64_t low = (from + s->block_bytes - 1) / s->block_bytes * s->block_bytes;
    uint64_t high = to / s->block_bytes * s->block_bytes;
    bool is_hole = high > low && fallocate(s->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                                           (off_t)low, (off_t)(high - low)) == 0;

    s->given += is_hole ? high - low : s->erases ? to - from : 0;
    if (!s->erases)
        return is_hole || high <= low;
    s->r = lmdb_write_zeros(s->fd, from, is_hole ? low : to);
    if (s->r == 0 && is_hole)
        s->r = lmdb_write_zeros(s->fd, high, to);
    return s->r == 0;
}

/* Returns the page at which the next step begins; n_pages if the file system refuses a hole. */
static uint64_t punch(struct step *s)
{
    uint64_t scale = 1 + s->n_free / WINDOW_PAGES, page = s->first, n_holes = 0;

    while (n_holes < STEP_HOLES * scale && s->given < STEP_BYTES * scale &&
           (page = find(s, page, true)) < s->end) {
        uint64_t data = skip_holes(s, page), first = page, given = s->given;

        if (data > page) {
            page = data;
            continue;
        }
        page = min_u64(find(s, page, false), page + STEP_BYTES / s->page_bytes);
        if (!free_bytes(s, first * s->page_bytes, page * s->page_bytes))
            return s->n_pages;
        n_holes += s->given > given;
    }
    return page;
}

/* Under the write lock. Returns where the next step begins, or 0. */
static uint64_t take_step(struct lmdb_env *e, struct step *s, uint64_t first)
{
    MDB_envinfo info;
    struct stat file;
    MDB_stat st;
    uint64_t next;

    if (mdb_env_get_fd(e->env, &s->fd) != 0 || fstat(s->fd, &file) != 0 ||
        mdb_env_info(e->env, &info) != 0 || mdb_env_stat(e->env, &st) != 0)
        return 0;
    s->page_bytes = st.ms_psize;
    s->block_bytes = max_u64((uint64_t)file.st_blksize, s->page_bytes);
    s->n_pages = info.me_last_pgno + 1;
    s->first = first;
    s->end = min_u64(first + WINDOW_PAGES, s->n_pages);
    s->r = 0;
    if (!read_free_list(e, s)) {
        s->r = -ERR_CORRUPT;
        return 0;
    }
    next = punch(s);
    /* A failed commit may have left pages behind the last one. */
    if (s->erases && s->r == 0 && next >= s->n_pages)
        (void)free_bytes(s, s->n_pages * s->page_bytes, (uint64_t)file.st_size);
    if (s->erases && s->r == 0 && fdatasync(s->fd) != 0)
        s->r = lmdb_err(errno);
    return next < s->n_pages ? next : 0;
}

static int sweep(struct lmdb_env *e, uint64_t *at, bool erases, uint64_t *ret_given)
{
    /* The map is found only if the first page looks as it should, whatever the version says. */
    struct step *s = lmdb_layout_is_known() && e->map ? calloc(1, sizeof(*s)) : NULL;
    uint64_t first = *at;
    MDB_txn *lock;
    int r;

    *at = *ret_given = 0;
    if (!s)
        return e->map ? -ERR_NO_MEMORY : -ERR_UNSUPPORTED;
    s->erases = erases;
    s->r = -ERR_IO;
    fault_guard_enter();
    if (mdb_txn_begin(e->env, NULL, 0, &lock) == 0) {
        *at = take_step(e, s, first);
        mdb_txn_abort(lock);
    }
    fault_guard_leave();
    *ret_given = s->given;
    r = s->r;
    free(s);
    lmdb_note_file(e);
    return r;
}

uint64_t lmdb_give_back(struct lmdb_env *e, uint64_t *at)
{
    uint64_t given;

    (void)sweep(e, at, false, &given);
    return given;
}

int lmdb_erase_free_pages(struct lmdb_env *e, uint64_t *at)
{
    uint64_t given;

    return sweep(e, at, true, &given);
}
