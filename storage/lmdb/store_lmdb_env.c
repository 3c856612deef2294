/* store_lmdb_env: opening the environment, and what it is made of.
 *
 * Before anything is served, opening makes sure of three things. The directory can be trusted: no
 * SUSPECT mark, STORE says that the data file belongs there, no newer format. Pages that an earlier
 * process left in the page cache are synced, or a read could show data that a power cut then loses.
 * And no dead reader pins pages.
 *
 * Never: WRITEMAP (a stray write corrupts, a full disk is SIGBUS), NOSYNC, resizing the map.
 */
#include "storage/lmdb/store_lmdb_env.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/base/number.h"
#include "storage/disk/fault_guard.h"
#include "storage/disk/fs_kind.h"
#include "storage/disk/store_dir.h"
#include "storage/disk/suspect.h"
#include "storage/lmdb/store_lmdb_impl.h"

/* Room for the summaries of all zones, of three pages of 4 KiB each, and for a copy of each that a
 * transaction has replaced. */
#define SUMMARIES_SPARE_BYTES (2ull * STORE_ZONES * 3 * 4096)

/* A quarter of a process's address space. Network file systems report exabytes. */
#define MAP_BYTES_MAX (32ull << 40)

#define READERS_SPARE 16u
#define DATABASES_MAX 4u

int lmdb_err(int rc)
{
    switch (rc) {
    case 0:
        return 0;
    case ENOMEM:
    case EMFILE: /* when a sorted run is made */
    case ENFILE:
        return -ERR_NO_MEMORY;
    case MDB_MAP_FULL:
    case ENOSPC:
    case EDQUOT:
    case EFBIG: /* ulimit -f */
        return -ERR_NO_SPACE;
    case MDB_READERS_FULL:
        return -ERR_FULL;
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_CURSOR_FULL:
    case MDB_INVALID:
    case MDB_VERSION_MISMATCH:
    case MDB_BAD_TXN:
    case MDB_BAD_VALSIZE:
        return -ERR_CORRUPT;
    default:
        return -ERR_IO;
    }
}

struct slice lmdb_fact_name(struct slice name, uint8_t out[META_NAME_BYTES_MAX])
{
    memcpy(out, "f:", META_PREFIX_BYTES);
    memcpy(out + META_PREFIX_BYTES, name.data, name.len);
    return slice_of(out, META_PREFIX_BYTES + name.len);
}

/* Called by LMDB when an assertion about its pages fails, before it would abort. */
static void on_assert(MDB_env *env, const char *text)
{
    struct lmdb_env *e = mdb_env_get_userctx(env);
    char sentence[STORE_WHY_BYTES];

    snprintf(sentence, sizeof(sentence),
             "store %.200s: the data file is damaged (LMDB: %.100s): move it away and let the node "
             "be replaced, or restore the directory from a backup",
             e->dir, text);
    e->damaged(e->ctx, sentence);
    _exit(1); /* only if that came back: LMDB must not go on */
}

void lmdb_env_guard_faults(struct lmdb_env *e)
{
    char path[1024];
    mdb_filehandle_t fd;

    if (mdb_env_get_fd(e->env, &fd) != 0)
        return;
    snprintf(path, sizeof(path), "%s/" STORE_DIR_DATA, e->dir);
    fault_guard_install(fd, path);
}

bool lmdb_env_warning(struct lmdb_env *e, char why[FS_KIND_WHY_BYTES])
{
    mdb_filehandle_t fd;

    if (mdb_env_get_fd(e->env, &fd) == 0 && fs_kind_warning(fd, e->dir, why))
        return true;
    snprintf(why, FS_KIND_WHY_BYTES,
             "the system call mincore is not allowed, so scans of uncached data delay all reads: "
             "add it to the service's SystemCallFilter");
    return e->map && lmdb_is_in_memory(slice_of(e->map, 1)) < 0;
}

/* ---- tokens -------------------------------------------------------------------------------- */

void lmdb_env_know_tokens(struct lmdb_env *e, const struct token_space *space)
{
    if (atomic_load_explicit(&e->knows_tokens, memory_order_relaxed))
        return;
    e->space = *space;
    atomic_store_explicit(&e->knows_tokens, true, memory_order_release);
}

bool lmdb_env_is_stray(const struct lmdb_env *e, struct slice store_key)
{
    uint64_t token;
    struct key key;

    if (!atomic_load_explicit(&e->knows_tokens, memory_order_acquire))
        return false;
    if (store_key_decode(store_key, &token, &key) < 0)
        return true;
    token ^= token_of(&e->space, key.bucket, key.partition);
    return (bucket_is_own(key.bucket) ? order_hash(token) : token) != 0;
}

/* ---- sentences ----------------------------------------------------------------------------- */

static int explain(char *why, int error, const char *dir, const char *what)
{
    snprintf(why, STORE_WHY_BYTES, "store %.200s: %.256s", dir, what);
    return error;
}

static int explain_mdb(char *why, const char *dir, const char *step, int rc)
{
    int r = lmdb_err(rc);

    if (rc == 0)
        return 0;
    snprintf(why, STORE_WHY_BYTES, "store %.256s: %s: %s%s", dir, step, mdb_strerror(rc),
             r == -ERR_CORRUPT
                 ? ": the data file is damaged; restore it or let the node be replaced"
                 : "");
    return r;
}

/* Like explain_mdb, and marks the directory SUSPECT after EIO, as a failure after open would. A
 * full disk needs no mark: open writes only while creating the store, and creation starts over. */
static int explain_disk(char *why, const char *dir, const char *step, int rc)
{
    char sentence[STORE_WHY_BYTES];
    int r = explain_mdb(why, dir, step, rc);

    if (rc == EIO) {
        memcpy(sentence, why, STORE_WHY_BYTES);
        suspect_mark_told(dir, sentence, why, STORE_WHY_BYTES);
    }
    return r;
}

/* ---- opening ------------------------------------------------------------------------------- */

/* A copy by `cp` may share blocks with lock.mdb. LMDB writes that file through a map, so a full
 * disk would end the process. Must run before LMDB opens the file, because closing a file drops all
 * of the process's locks on it. */
static void unshare_lock(const char *dir)
{
    char path[4096];
    int fd;

    if (snprintf(path, sizeof(path), "%s/" STORE_DIR_LOCK, dir) >= (int)sizeof(path))
        return;
    fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return;
    (void)fs_kind_unshare(fd);
    close(fd);
}

/* The map needs address space, not memory, but that can be limited too. */
static int explain_map(char *why, const char *dir, uint64_t map_bytes)
{
    snprintf(why, STORE_WHY_BYTES,
             "store %.200s: cannot map the data file: %llu MiB exceed the address space limit of "
             "this process (ulimit -v). Start with a smaller --map-size",
             dir, (unsigned long long)(map_bytes >> 20));
    return -ERR_NO_MEMORY;
}

/* LMDB 0.9 and 1.0 take each other's files for no files of LMDB at all. */
static int explain_other_lmdb(char *why, const char *dir, int rc)
{
    snprintf(
        why, STORE_WHY_BYTES,
        "store %.150s: cannot open: %s. This node runs with %.40s, and 0.9 and 1.0 cannot read "
        "each other's files. If LMDB was not changed, the data file is damaged; restore it or "
        "let the node be replaced",
        dir, mdb_strerror(rc), mdb_version(NULL, NULL, NULL));
    return -ERR_CORRUPT;
}

static int environment_open(struct lmdb_env *e, const struct store_lmdb_options *o, char *why)
{
    unsigned flags = MDB_NOTLS | MDB_NORDAHEAD;
    int rc = mdb_env_create(&e->env), n_dead;

    if (rc != 0)
        return explain_mdb(why, o->dir, "cannot make an environment", rc);
    mdb_env_set_userctx(e->env, e);
    mdb_env_set_assert(e->env, on_assert);
    mdb_env_set_maxdbs(e->env, DATABASES_MAX);
    mdb_env_set_maxreaders(e->env, e->n_queues * SNAPSHOTS_MAX + READERS_SPARE);
    rc = mdb_env_set_mapsize(e->env, e->map_bytes + e->spare_bytes);
    if (rc != 0)
        return explain_mdb(why, o->dir, "cannot use this map size", rc);
    unshare_lock(o->dir);
    rc = mdb_env_open(e->env, o->dir, flags, 0600);
    if (rc == ENOMEM)
        return explain_map(why, o->dir, e->map_bytes);
    if (rc == MDB_INVALID || rc == MDB_VERSION_MISMATCH)
        return explain_other_lmdb(why, o->dir, rc);
    if (rc != 0)
        return explain_disk(why, o->dir, "cannot open", rc);
    lmdb_env_guard_faults(e); /* until opened */
    /* A process that was killed may have left pages in the page cache that no sync covers yet: what
     * we read from now on must be on disk. */
    rc = mdb_env_sync(e->env, 1);
    if (rc != 0)
        return explain_disk(why, o->dir, "cannot sync what an earlier process wrote", rc);
    return explain_mdb(why, o->dir, "cannot check its readers", mdb_reader_check(e->env, &n_dead));
}

/* ret untouched if the fact was never set. */
static int fact_get_u64(struct lmdb_env *e, MDB_txn *txn, const char *name, uint64_t *ret)
{
    struct slice value;
    int r = lmdb_fact_get(e, txn, slice_str(name), &value);

    if (r != 0)
        return r < 0 ? r : 0;
    if (value.len != 8)
        return -ERR_CORRUPT;
    *ret = bytes_get_le(value.data, 8);
    return 0;
}

/* In the first transaction: the databases, the format, the clock. */
static int check_format(struct lmdb_env *e, struct lmdb_txn *t, char *why)
{
    uint64_t found = 0;
    int r = fact_get_u64(e, t->txn, META_NAME_FORMAT, &found), rc;

    if (r == 0)
        r = fact_get_u64(e, t->txn, META_NAME_CLOCK, &e->clock);
    if (r == -ERR_FORMAT)
        found = UINT64_MAX; /* a fact in a newer format */
    else if (r < 0)
        return explain(why, r, e->dir, "its metadata cannot be read: the data file is damaged");
    if (found && (found < STORE_FORMAT_RELEASED || found > store_format_max()))
        return explain(why, -ERR_FORMAT, e->dir, STORE_FORMAT_WHY);
    e->fact_format = found ? (uint32_t)found : e->dir_format ? e->dir_format : STORE_FORMAT_FIRST;
    rc = found ? 0 : lmdb_txn_number_put(t, META_NAME_FORMAT, e->fact_format);
    return explain_mdb(why, e->dir, "cannot write the format", rc);
}

static int databases_make(struct lmdb_env *e, MDB_txn *txn)
{
    MDB_dbi derived = 0;
    int rc = mdb_dbi_open(txn, LMDB_KV_NAME, MDB_CREATE, &e->kv);

    if (rc == 0)
        rc = mdb_set_compare(txn, e->kv, lmdb_key_order);
    if (rc == 0)
        rc = mdb_dbi_open(txn, LMDB_META_NAME, MDB_CREATE, &e->meta);
    if (rc == 0)
        rc = mdb_dbi_open(txn, LMDB_ZONES_NAME, MDB_CREATE, &e->zones);
    if (rc == 0)
        rc = mdb_dbi_open(txn, LMDB_DERIVED_NAME, 0, &derived);
    atomic_store(&e->derived, derived);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

static int databases_open(struct lmdb_env *e, char *why)
{
    struct lmdb_txn t = {.e = e};
    int rc = mdb_txn_begin(e->env, NULL, 0, &t.txn), r;

    if (rc != 0)
        return explain_mdb(why, e->dir, "cannot begin", rc);
    rc = databases_make(e, t.txn);
    if (rc == 0)
        rc = mdb_cursor_open(t.txn, e->kv, &t.kv);
    r = rc == 0 ? check_format(e, &t, why)
                : explain_mdb(why, e->dir, "cannot open its databases", rc);
    if (r < 0) {
        lmdb_txn_abort(&t);
        return r;
    }
    return explain_disk(why, e->dir, "cannot write", lmdb_txn_commit(&t));
}

static int check_suspect(const struct store_lmdb_options *o, char *why)
{
    char reason[256];

    if (!suspect_is_marked(o->dir, reason, sizeof(reason)) || o->accept_suspect)
        return 0;
    snprintf(why, STORE_WHY_BYTES,
             "store %.150s is marked " SUSPECT_NAME " (%.200s): a write or sync failed here, so "
             "acknowledged writes may be missing; let the node be replaced, or accept the loss",
             o->dir, reason);
    return -ERR_SUSPECT;
}

/* The data file, made if the directory is new. */
static int data_open(struct lmdb_env *e, const struct store_lmdb_options *o, char *why)
{
    char what[STORE_DIR_WHY_BYTES];
    int is_new = store_dir_begin(o->dir, &e->dir_format, what), r;
    MDB_stat st;

    if (is_new < 0)
        return explain(why, is_new, o->dir, what);
    fault_guard_enter();
    r = environment_open(e, o, why);
    if (r == 0)
        r = databases_open(e, why);
    if (r == 0 && mdb_env_stat(e->env, &st) == 0) {
        e->page_bytes = st.ms_psize;
        e->map = lmdb_find_map(e->env);
    }
    fault_guard_leave();
    fault_guard_remove();
    if (r < 0 || !is_new)
        return r;
    e->dir_format = e->fact_format;
    r = store_dir_mark(o->dir, e->dir_format, what);
    return r < 0 ? explain(why, r, o->dir, what) : 0;
}

/* Twice the file system, which may grow. An attempt shows whether there is that much address space,
 * and as much again for all else. */
static uint64_t default_map_bytes(const struct store_lmdb_options *o)
{
    struct statvfs fs;
    uint64_t bytes = 0;
    void *room;

    if (o->maps_all && statvfs(o->dir, &fs) == 0)
        bytes = min_u64((uint64_t)fs.f_blocks * fs.f_frsize, MAP_BYTES_MAX / 2) * 2;
    for (; bytes > STORE_LMDB_MAP_DEFAULT; bytes /= 2) {
        room = mmap(NULL, 2 * bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        if (room != MAP_FAILED && munmap(room, 2 * bytes) == 0)
            return bytes;
    }
    return STORE_LMDB_MAP_DEFAULT;
}

/* A map that the data fills to the last page could not even take deletes, so one that is too small
 * is made somewhat larger than the data: puts are then refused, and deletes make room. */
static uint64_t choose_map_bytes(const struct store_lmdb_options *o, uint64_t spare_bytes)
{
    uint64_t bytes = o->map_bytes ? o->map_bytes : default_map_bytes(o), least;
    uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    char path[4096];
    struct stat st;

    if (bytes < STORE_LMDB_MAP_MIN)
        bytes = STORE_LMDB_MAP_MIN;
    if (snprintf(path, sizeof(path), "%s/" STORE_DIR_DATA, o->dir) < (int)sizeof(path) &&
        stat(path, &st) == 0) {
        least = (uint64_t)st.st_size + (uint64_t)st.st_size / 8;
        bytes = bytes + spare_bytes < least ? least - spare_bytes : bytes;
    }
    return bytes - bytes % page;
}

int lmdb_env_open(struct lmdb_env *e, const struct store_lmdb_options *options, char *why)
{
    int r = check_suspect(options, why);

    if (r < 0)
        return r;
    e->spare_bytes = options->adds_summaries ? SUMMARIES_SPARE_BYTES : 0;
    e->map_bytes = choose_map_bytes(options, e->spare_bytes);
    r = lmdb_readers_init(e);
    if (r < 0)
        return explain(why, r, options->dir, "out of memory");
    r = data_open(e, options, why);
    if (r == 0 && options->accept_suspect)
        suspect_clear(options->dir);
    return r;
}

void lmdb_env_close(struct lmdb_env *e)
{
    lmdb_readers_deinit(e);
    if (e->env)
        mdb_env_close(e->env);
    e->env = NULL;
}
