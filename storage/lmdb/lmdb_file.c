/* lmdb_file: see lmdb_file.h.
 *
 * The writer opens the file without LMDB's own syncs, which is safe because nobody relies on the
 * file before lmdb_file_finish has synced it. It commits and syncs every few megabytes all the
 * same: that bounds LMDB's dirty pages, and the writes behind which a sync of the log may wait.
 */
#include "storage/lmdb/lmdb_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "storage/lmdb/store_lmdb_impl.h"

#define DATABASE "blocks"
#define SYNC_BYTES (2u << 20)

_Static_assert(LMDB_FILE_PAGE_OVERHEAD == LMDB_PAGE_HEADER_BYTES, "the header of a large value");

bool lmdb_file_is_supported(void)
{
    return lmdb_layout_is_known();
}

/* ---- writing ------------------------------------------------------------------------------- */

/* The map takes only address space. A value may leave half of its pages unused. */
static int begin(struct lmdb_file_writer *w, size_t len)
{
    uint64_t most = 4 * (w->bytes + len + SYNC_BYTES);
    int rc = mdb_env_set_mapsize(w->env, most - most % SYNC_BYTES);

    if (rc == 0)
        rc = mdb_txn_begin(w->env, NULL, 0, &w->txn);
    return rc == 0 ? mdb_dbi_open(w->txn, DATABASE, MDB_CREATE, &w->dbi) : rc;
}

static int commit(struct lmdb_file_writer *w)
{
    int rc = lmdb_commit(w->txn);

    w->txn = NULL;
    w->unsynced_bytes = 0;
    return rc == 0 ? mdb_env_sync(w->env, 1) : rc;
}

int lmdb_file_create(struct lmdb_file_writer *w, const char *path)
{
    MDB_stat st;
    int rc;

    *w = (struct lmdb_file_writer){0};
    rc = mdb_env_create(&w->env);
    if (rc == 0)
        rc = mdb_env_set_maxdbs(w->env, 1);
    if (rc == 0)
        rc = mdb_env_open(w->env, path, MDB_NOSUBDIR | MDB_NOLOCK | MDB_NOSYNC, 0600);
    if (rc == 0)
        rc = mdb_env_stat(w->env, &st);
    if (rc == 0)
        w->page_bytes = st.ms_psize;
    return rc;
}

int lmdb_file_append(struct lmdb_file_writer *w, struct slice key, size_t len, uint8_t **ret_value)
{
    MDB_val k = lmdb_val(key), v = {.mv_size = len};
    int rc = w->txn && w->unsynced_bytes + len > SYNC_BYTES ? commit(w) : 0;

    if (rc == 0 && !w->txn)
        rc = begin(w, len);
    if (rc == 0)
        rc = mdb_put(w->txn, w->dbi, &k, &v, MDB_APPEND | MDB_RESERVE);
    w->bytes += len;
    w->unsynced_bytes += len;
    *ret_value = v.mv_data;
    return rc;
}

static int measure(const struct lmdb_file_writer *w, struct lmdb_file_shape *ret)
{
    struct lmdb_tree tree;
    mdb_filehandle_t fd;
    struct stat file;
    bool is_known;

    if (mdb_env_get_fd(w->env, &fd) != 0 || fstat(fd, &file) != 0)
        return EIO;
    is_known = lmdb_tree_of(w->txn, DATABASE, &tree) && tree.depth <= LMDB_FILE_DEPTH_MAX;
    if (is_known)
        *ret =
            (struct lmdb_file_shape){(uint64_t)file.st_size, tree.root, w->page_bytes, tree.depth};
    return is_known ? 0 : MDB_INCOMPATIBLE;
}

int lmdb_file_finish(struct lmdb_file_writer *w, struct lmdb_file_shape *ret)
{
    int rc = commit(w);

    if (rc == 0)
        rc = mdb_txn_begin(w->env, NULL, MDB_RDONLY, &w->txn);
    return rc == 0 ? measure(w, ret) : rc;
}

void lmdb_file_writer_close(struct lmdb_file_writer *w)
{
    if (w->txn)
        mdb_txn_abort(w->txn);
    if (w->env)
        mdb_env_close(w->env);
    *w = (struct lmdb_file_writer){0};
}

/* ---- opening ------------------------------------------------------------------------------- */

static int map(struct lmdb_file *f, int fd)
{
    struct stat file;
    void *at;

    if (fstat(fd, &file) != 0)
        return -ERR_IO;
    if ((uint64_t)file.st_size < f->shape.bytes)
        return -ERR_CORRUPT;
    at = mmap(NULL, f->shape.bytes, PROT_READ, MAP_SHARED, fd, 0);
    if (at == MAP_FAILED)
        return errno == ENOMEM ? -ERR_NO_MEMORY : -ERR_IO;
    (void)madvise(at, f->shape.bytes, MADV_RANDOM);
    f->map = at;
    return 0;
}

int lmdb_file_open(struct lmdb_file *f, const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC), r;

    if (fd < 0 && errno == ENOENT)
        return -ERR_CORRUPT;
    if (fd < 0)
        return errno == ENOMEM || errno == EMFILE || errno == ENFILE ? -ERR_NO_MEMORY : -ERR_IO;
    r = map(f, fd);
    close(fd);
    return r;
}

void lmdb_file_close(struct lmdb_file *f)
{
    if (f->map)
        munmap((void *)(uintptr_t)f->map, f->shape.bytes);
    f->map = NULL;
}

void lmdb_file_read_ahead(struct slice bytes)
{
    lmdb_advise(bytes);
}

/* ---- a cursor ------------------------------------------------------------------------------ */

static struct lmdb_page page_at(const struct lmdb_file_cursor *c, unsigned level)
{
    const struct lmdb_file_shape *shape = &c->file->shape;

    return (struct lmdb_page){slice_of(c->path[level].page, shape->page_bytes),
                              (size_t)c->path[level].n_entries, level + 1 == shape->depth};
}

/* Adds a page to the path. */
static int enter(struct lmdb_file_cursor *c, uint64_t number)
{
    const struct lmdb_file_shape *shape = &c->file->shape;
    struct lmdb_page page;
    const uint8_t *bytes;

    if (number >= shape->bytes / shape->page_bytes)
        return -ERR_CORRUPT;
    bytes = c->file->map + number * shape->page_bytes;
    if (!lmdb_may_touch(c->check, slice_of(bytes, shape->page_bytes)))
        return -ERR_NOT_YET;
    if (!lmdb_page_open(bytes, shape->page_bytes, &page) ||
        page.is_leaf != (c->n_levels + 1 == shape->depth))
        return -ERR_CORRUPT;
    c->path[c->n_levels].page = bytes;
    c->path[c->n_levels++].n_entries = (int)page.n_entries;
    return 0;
}

static int take_value(struct lmdb_file_cursor *c, const struct lmdb_entry *entry)
{
    const struct lmdb_file *f = c->file;
    const uint8_t *at = entry->key.data + entry->key.len;
    const uint8_t *end = c->path[c->n_levels - 1].page + f->shape.page_bytes;

    if (entry->page >= f->shape.bytes / f->shape.page_bytes)
        return -ERR_CORRUPT;
    if (entry->page > 0) {
        at = f->map + entry->page * f->shape.page_bytes + LMDB_PAGE_HEADER_BYTES;
        end = f->map + f->shape.bytes;
    }
    c->key = entry->key;
    c->value = slice_of(at, entry->value_len);
    return entry->value_len <= (size_t)(end - at) ? 0 : -ERR_CORRUPT;
}

/* The number of entries at or below the key. A branch's first entry has no key, and counts. */
static int count_up_to(const struct lmdb_page *page, struct slice key)
{
    size_t low = !page->is_leaf, high = page->n_entries;
    struct lmdb_entry entry;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (!lmdb_page_entry(page, middle, &entry) || scan_key_compare(entry.key, key) > 0)
            high = middle;
        else
            low = middle + 1;
    }
    return (int)low;
}

/* Goes down from the last position of the path: to the key if there is one, else along an edge. */
static int descend(struct lmdb_file_cursor *c, const struct slice *key, bool reverse)
{
    for (;;) {
        struct lmdb_page page = page_at(c, c->n_levels - 1);
        int *index = &c->path[c->n_levels - 1].index, r;
        struct lmdb_entry entry;

        if (key)
            *index = count_up_to(&page, *key) - 1;
        if (key && page.is_leaf)
            return 0;
        if (!lmdb_page_entry(&page, (size_t)*index, &entry))
            return -ERR_CORRUPT;
        if (page.is_leaf)
            return take_value(c, &entry);
        r = enter(c, entry.page);
        if (r < 0)
            return r;
        c->path[c->n_levels - 1].index = reverse ? c->path[c->n_levels - 1].n_entries - 1 : 0;
    }
}

int lmdb_file_seek(struct lmdb_file_cursor *c, struct slice key)
{
    int r;

    c->n_levels = 0;
    r = enter(c, c->file->shape.root);
    if (r == 0)
        r = descend(c, &key, false);
    return r == 0 ? lmdb_file_step(c, false) : r;
}

int lmdb_file_step(struct lmdb_file_cursor *c, bool reverse)
{
    for (unsigned n = c->n_levels; n > 0; n--) {
        int next = c->path[n - 1].index + (reverse ? -1 : 1);

        c->n_levels = n;
        if (next >= 0 && next < c->path[n - 1].n_entries) {
            c->path[n - 1].index = next;
            return descend(c, NULL, reverse);
        }
        if (n == 1)
            c->path[0].index = reverse ? -1 : c->path[0].n_entries;
    }
    return LMDB_FILE_END;
}
