/* store_lmdb_erase: clears the *slack* of pages: the unused middle of a leaf or branch, and the end
 * of a large value's last page.
 *
 * Slack holds old bytes for two reasons. A delete moves the other entries and leaves the rest as it
 * was. And LMDB reuses its buffers for dirty pages without clearing them, so any page may show a
 * piece of any earlier one. So the buffers are cleared first; pages that are written from then on
 * hold nothing older. Then the trees are walked, and the slack is overwritten in place, under the
 * write lock. Nobody reads those bytes, so neither a snapshot nor a torn write notices.
 */
#include "storage/lmdb/store_lmdb_erase.h"

#include <errno.h>
#include <unistd.h>

#include "proto/base/number.h"
#include "storage/disk/fault_guard.h"
#include "storage/lmdb/store_lmdb_impl.h"

/* Pages that one step visits: some milliseconds, and a write that the log's syncs wait behind. */
#define STEP_PAGES 256u
/* Clear buffers in a row after which there are taken to be no more old ones. */
#define CLEAR_IN_A_ROW 1024u
/* LMDB never has more dirty pages. */
#define BUFFERS_MAX (1u << 17)
/* The transaction's own tree takes some buffers, and others in each round. */
#define BUFFER_ROUNDS 3u
#define ZERO_BYTES (64u << 10)

static const uint8_t zeros[ZERO_BYTES];

/* NULL stands for the free list and for the list of databases, which are small. */
static const char *const trees[] = {
    NULL, NULL, LMDB_KV_NAME, LMDB_META_NAME, LMDB_ZONES_NAME, LMDB_DERIVED_NAME};
#define N_TREES (sizeof(trees) / sizeof(*trees))

static bool is_clear(struct slice bytes)
{
    return bytes.len <= sizeof(zeros) && memcmp(bytes.data, zeros, bytes.len) == 0;
}

int lmdb_write_zeros(int fd, uint64_t from, uint64_t to)
{
    while (from < to) {
        ssize_t n = pwrite(fd, zeros, min_u64(to - from, sizeof(zeros)), (off_t)from);

        if (n < 0 && errno != EINTR)
            return lmdb_err(errno);
        from += n > 0 ? (uint64_t)n : 0;
    }
    return 0;
}

/* ---- LMDB's buffers ------------------------------------------------------------------------ */

/* Takes at least *n buffers, as values of one page each, and clears them. The abort frees them. */
static int clear_buffers_once(struct lmdb_env *e, uint64_t *n)
{
    uint8_t key[1 + sizeof(*n)] = {UINT8_MAX};
    uint64_t i = 0, n_clear = 0;
    MDB_txn *txn;
    int rc = mdb_txn_begin(e->env, NULL, 0, &txn);

    if (rc != 0)
        return rc;
    for (; rc == 0 && i < BUFFERS_MAX && (i < *n || n_clear < CLEAR_IN_A_ROW); i++) {
        MDB_val k = {sizeof(key), key}, v = {e->page_bytes - LMDB_PAGE_HEADER_BYTES};

        bytes_put_be(key + 1, i, sizeof(i));
        rc = mdb_put(txn, e->meta, &k, &v,
                     MDB_RESERVE | MDB_APPEND); /* no split, which would use one */
        n_clear = rc == 0 && is_clear(lmdb_slice(v)) ? n_clear + 1 : 0;
        if (rc == 0)
            memset(v.mv_data, 0, v.mv_size);
    }
    mdb_txn_abort(txn);
    *n = i;
    return rc == MDB_MAP_FULL ? 0 : rc; /* no transaction has had more pages than a small map */
}

static int clear_buffers(struct lmdb_env *e)
{
    uint64_t n = 0;
    int rc = 0;

    for (unsigned i = 0; rc == 0 && i < BUFFER_ROUNDS; i++)
        rc = clear_buffers_once(e, &n);
    return lmdb_err(rc);
}

/* ---- the trees ----------------------------------------------------------------------------- */

struct sweep {
    const struct lmdb_env *e;
    mdb_filehandle_t fd;
    size_t n_pages;
    bool has_written;
    int r;
};

static void clear(struct sweep *s, struct slice slack)
{
    uint64_t at = (uint64_t)(slack.data - s->e->map);

    if (s->r < 0 || is_clear(slack))
        return;
    s->r = lmdb_write_zeros(s->fd, at, at + slack.len);
    s->has_written = true;
}

/* The cursor asks before it enters a page, which is when that is cleared. */
static bool clear_page(void *sweep, struct slice page)
{
    struct sweep *s = sweep;

    s->n_pages++;
    if (lmdb_page_number_is_right(s->e, page.data))
        clear(s, lmdb_page_slack(page));
    return true;
}

static void clear_value(struct sweep *s, struct slice value)
{
    size_t page_bytes = s->e->page_bytes, end = (LMDB_PAGE_HEADER_BYTES + value.len) % page_bytes;
    MDB_val v = lmdb_val(value);

    if ((uintptr_t)value.data % page_bytes != LMDB_PAGE_HEADER_BYTES)
        return;
    s->n_pages++;
    if (end > 0 && lmdb_page_number_is_right(s->e, value.data) &&
        lmdb_value_has_pages(&v, page_bytes))
        clear(s, slice_of(value.data + value.len, page_bytes - end));
}

/* Goes on in the tree. True: it has ended. */
static bool sweep_tree(struct sweep *s, const struct lmdb_file *tree, struct lmdb_erasure *at)
{
    const struct lmdb_page_check each = {clear_page, s};
    struct lmdb_file_cursor c = {.file = tree, .check = &each};
    int r = lmdb_file_seek(&c, slice_of(at->after, at->after_len));

    for (; r != LMDB_FILE_END && s->r == 0; r = lmdb_file_step(&c, false)) {
        if (r < 0) {
            s->r = r;
            break;
        }
        clear_value(s, c.value);
        if (trees[at->tree] && s->n_pages >= STEP_PAGES && c.key.len <= sizeof(at->after) &&
            slice_compare(c.key, slice_of(at->after, at->after_len)) > 0) {
            at->after_len = (size_t)(slice_put(at->after, c.key) - at->after);
            return false;
        }
    }
    return true;
}

/* Under the write lock, so `txn` shows the last commit. */
static int take_step(struct lmdb_env *e, MDB_txn *txn, struct lmdb_erasure *at)
{
    struct sweep s = {.e = e};
    struct lmdb_tree tree;
    MDB_envinfo info;
    bool has_pages = trees[at->tree] ? lmdb_tree_of(txn, trees[at->tree], &tree)
                                     : lmdb_own_tree_of(e, mdb_txn_id(txn), at->tree, &tree);

    if (mdb_env_get_fd(e->env, &s.fd) != 0 || mdb_env_info(e->env, &info) != 0)
        return -ERR_IO;
    if (has_pages && tree.depth > LMDB_FILE_DEPTH_MAX)
        return -ERR_CORRUPT;
    if (!has_pages || sweep_tree(&s,
                                 &(struct lmdb_file){e->map,
                                                     {(info.me_last_pgno + 1) * e->page_bytes,
                                                      tree.root, e->page_bytes, tree.depth}},
                                 at)) {
        at->after_len = 0;
        at->has_ended = ++at->tree == N_TREES;
    }
    at->bytes += s.n_pages * e->page_bytes;
    return s.r == 0 && s.has_written && fdatasync(s.fd) != 0 ? lmdb_err(errno) : s.r;
}

int lmdb_erase_slack(struct lmdb_env *e, struct lmdb_erasure *at)
{
    MDB_txn *lock = NULL, *txn;
    int r;

    if (!e->map)
        return -ERR_UNSUPPORTED;
    fault_guard_enter();
    r = at->has_begun ? 0 : clear_buffers(e);
    at->has_begun = true;
    if (r == 0)
        r = lmdb_err(mdb_txn_begin(e->env, NULL, 0, &lock));
    if (r == 0)
        r = lmdb_err(mdb_txn_begin(e->env, NULL, MDB_RDONLY, &txn));
    if (r == 0) {
        r = take_step(e, txn, at);
        mdb_txn_abort(txn);
    }
    if (lock)
        mdb_txn_abort(lock);
    fault_guard_leave();
    return r;
}
