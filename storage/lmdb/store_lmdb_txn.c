/* store_lmdb_txn: one write transaction, on the apply thread. The exception is lmdb_env_number_put,
 * from any thread: LMDB has one writer at a time, so it runs between two transactions of the apply
 * thread, and it does not update the counts.
 *
 * Records are encoded straight into the page that LMDB hands out (MDB_RESERVE).
 *
 * The commit is LMDB's: data pages, fdatasync, then the meta page through an O_DSYNC descriptor. A
 * failure of that last write makes LMDB refuse every later transaction (MDB_PANIC), which is how a
 * repeated attempt tells it from a full disk.
 *
 * LMDB writes many pages with one call. At the end of a disk or quota the kernel writes what fits
 * and reports no error, which LMDB turns into EIO. A failing disk or a failed sync does set errno,
 * so EIO without errno is taken as a short write for lack of space. If the cause was something
 * else, the retry reports it: an uncommitted transaction is forgotten, and the next one writes all
 * its pages anew.
 *
 * A wipe seeks again after each delete: LMDB 0.9.24 has had bugs in going on with a cursor that
 * deleted.
 */
#include "proto/base/bytes.h"
#include "storage/lmdb/store_lmdb_impl.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#define PAGE_BYTES 4096
#define BLOCK_BYTES 512u /* of st_blocks, on any file system */

int lmdb_txn_begin(struct lmdb_env *e, struct lmdb_txn *ret)
{
    int rc;

    *ret = (struct lmdb_txn){.e = e};
    rc = mdb_txn_begin(e->env, NULL, 0, &ret->txn);
    if (rc != 0)
        return rc;
    rc = mdb_cursor_open(ret->txn, e->kv, &ret->kv);
    if (rc != 0)
        mdb_txn_abort(ret->txn);
    return rc;
}

void lmdb_txn_abort(struct lmdb_txn *t)
{
    if (t->kv)
        mdb_cursor_close(t->kv);
    mdb_txn_abort(t->txn);
}

/* Bytes of the trees and the meta pages (the free list's content is not counted), and records. */
static int count(struct lmdb_env *e, MDB_txn *txn, uint64_t *ret_used, uint64_t *ret_records,
                 uint64_t *ret_summaries)
{
    /* 0: free list, 1: the names of the others */
    const MDB_dbi dbis[] = {0, 1, e->kv, e->meta, e->zones, atomic_load(&e->derived)};
    size_t n = sizeof(dbis) / sizeof(dbis[0]) - !atomic_load(&e->derived);
    uint64_t pages = 2;
    MDB_stat st = {0};

    for (size_t i = 0; i < n; i++) {
        int rc = mdb_stat(txn, dbis[i], &st);

        if (rc != 0)
            return rc;
        pages += st.ms_branch_pages + st.ms_leaf_pages + st.ms_overflow_pages;
        if (dbis[i] == e->kv)
            *ret_records = st.ms_entries;
        if (dbis[i] == e->zones && e->spare_bytes)
            *ret_summaries = (uint64_t)st.ms_overflow_pages * st.ms_psize;
    }
    *ret_used = pages * st.ms_psize;
    return 0;
}

void lmdb_note_file(struct lmdb_env *e)
{
    uint64_t bytes, on_disk;
    mdb_filehandle_t fd;
    MDB_envinfo info;
    struct stat file;
    MDB_stat st;

    if (mdb_env_info(e->env, &info) != 0 || mdb_env_stat(e->env, &st) != 0 ||
        mdb_env_get_fd(e->env, &fd) != 0 || fstat(fd, &file) != 0)
        return;
    bytes = (info.me_last_pgno + 1) * st.ms_psize;
    on_disk = (uint64_t)file.st_blocks * BLOCK_BYTES; /* less where there are holes */
    atomic_store_explicit(&e->file_bytes, bytes < on_disk ? bytes : on_disk, memory_order_relaxed);
    atomic_store_explicit(&e->hole_bytes, bytes > on_disk ? bytes - on_disk : 0,
                          memory_order_relaxed);
    atomic_store_explicit(&e->newest, info.me_last_txnid, memory_order_relaxed);
}

void lmdb_file_stats(const struct lmdb_env *e, struct store_stats *ret)
{
    uint64_t file_bytes = atomic_load_explicit(&e->file_bytes, memory_order_relaxed);

    /* The two counters are not updated together, so used_bytes may be the larger. */
    ret->free_bytes = file_bytes > ret->used_bytes ? file_bytes - ret->used_bytes : 0;
    ret->snapshot_age = lmdb_snapshot_age(e);
}

int lmdb_commit(MDB_txn *txn)
{
    int rc;

    errno = 0;
    rc = mdb_txn_commit(txn);
    return rc == EIO && errno == 0 ? ENOSPC : rc; /* a short write, see above */
}

/* Commits a transaction that may have freed pages with cached addresses (store_lmdb_read.c). */
static int commit_records(struct lmdb_env *e, MDB_txn *txn)
{
    uint64_t number = mdb_txn_id(txn);
    int rc;

    atomic_store(&e->unnoted, number);
    rc = lmdb_commit(txn);
    if (rc == 0)
        lmdb_note_freed_pages(e, number);
    atomic_store(&e->unnoted, 0);
    return rc;
}

int lmdb_txn_commit(struct lmdb_txn *t)
{
    struct lmdb_env *e = t->e;
    uint64_t used = 0, n_records = 0, summaries = 0;
    int rc = count(e, t->txn, &used, &n_records, &summaries);

    mdb_cursor_close(t->kv);
    if (rc != 0) {
        mdb_txn_abort(t->txn);
        return rc;
    }
    rc = t->touched && e->n_indexes > 0 ? commit_records(e, t->txn) : lmdb_commit(t->txn);
    if (rc != 0)
        return rc;
    atomic_store_explicit(&e->used_bytes, used, memory_order_relaxed);
    atomic_store_explicit(&e->summary_bytes, summaries, memory_order_relaxed);
    atomic_store_explicit(&e->n_records, n_records, memory_order_relaxed);
    lmdb_note_file(e);
    return 0;
}

/* MDB_KEYEXIST: *ret is what is there. */
static int put_record(struct lmdb_txn *t, struct slice store_key, const struct state *state,
                      unsigned flags, struct slice *ret)
{
    MDB_val k = lmdb_val(store_key);
    MDB_val v = {.mv_size = record_header_bytes(state) + state->value.len};
    uint8_t *out;
    int rc = mdb_cursor_put(t->kv, &k, &v, MDB_RESERVE | flags);

    t->touched = true;
    if (rc == MDB_KEYEXIST)
        *ret = lmdb_slice(v);
    if (rc != 0)
        return rc;
    out = v.mv_data;
    if (!t->where || out - t->where >= PAGE_BYTES || t->where - out >= PAGE_BYTES)
        t->n_pages += 1 + state->value.len / PAGE_BYTES;
    t->where = out;
    record_header_encode(store_key, state, out);
    slice_put(out + record_header_bytes(state), state->value);
    return 0;
}

int lmdb_txn_insert(struct lmdb_txn *t, struct slice store_key, const struct state *state,
                    struct state *ret, int *ret_error)
{
    struct slice there;
    int rc = put_record(t, store_key, state, MDB_NOOVERWRITE, &there);

    *ret = (struct state){0};
    *ret_error = 0;
    if (rc == 0)
        return LMDB_INSERTED;
    if (rc == MDB_KEYEXIST) {
        t->n_pages += there.len / PAGE_BYTES;
        *ret_error = lmdb_record_decode(store_key, there, ret);
        return 0;
    }
    return rc;
}

int lmdb_txn_replace(struct lmdb_txn *t, struct slice store_key, const struct state *state)
{
    struct slice none;

    return put_record(t, store_key, state, MDB_CURRENT, &none);
}

int lmdb_txn_fact_put(struct lmdb_txn *t, struct slice name, struct slice value)
{
    MDB_val k = lmdb_val(name), v = {.mv_size = FACT_HEADER_BYTES + value.len};
    int rc = mdb_put(t->txn, t->e->meta, &k, &v, MDB_RESERVE);

    if (rc != 0)
        return rc;
    fact_header_encode(name, value, v.mv_data);
    slice_put((uint8_t *)v.mv_data + FACT_HEADER_BYTES, value);
    return 0;
}

int lmdb_txn_fact_delete(struct lmdb_txn *t, struct slice name)
{
    MDB_val k = lmdb_val(name);
    int rc = mdb_del(t->txn, t->e->meta, &k, NULL);

    return rc == MDB_NOTFOUND ? 0 : rc;
}

int lmdb_txn_number_put(struct lmdb_txn *t, const char *name, uint64_t number)
{
    uint8_t bytes[8];

    bytes_put_le(bytes, number, sizeof(bytes));
    return lmdb_txn_fact_put(t, slice_str(name), slice_of(bytes, sizeof(bytes)));
}

int lmdb_env_number_put(struct lmdb_env *e, const char *name, uint64_t number)
{
    struct lmdb_txn t = {.e = e};
    int rc = mdb_txn_begin(e->env, NULL, 0, &t.txn);

    if (rc != 0)
        return rc;
    rc = lmdb_txn_number_put(&t, name, number);
    if (rc == 0)
        return lmdb_commit(t.txn);
    mdb_txn_abort(t.txn);
    return rc;
}

static void decode(struct lmdb_txn *t, MDB_val k, MDB_val v, struct lmdb_record *ret)
{
    t->n_pages += v.mv_size / PAGE_BYTES;
    ret->store_key = lmdb_slice(k);
    ret->error = store_key_decode(ret->store_key, &ret->token, &ret->key);
    if (ret->error == 0)
        ret->error = lmdb_record_decode(ret->store_key, lmdb_slice(v), &ret->state);
}

int lmdb_txn_find(struct lmdb_txn *t, struct slice store_key, struct lmdb_record *ret)
{
    MDB_val k = lmdb_val(store_key), v;
    int rc = mdb_cursor_get(t->kv, &k, &v, MDB_SET_KEY);

    *ret = (struct lmdb_record){0};
    if (rc == 0)
        decode(t, k, v, ret);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

/* Moves to the first entry from `from` on that is not `after`. */
static int seek(struct lmdb_txn *t, struct slice from, struct slice after, MDB_val *k, MDB_val *v)
{
    int rc;

    *k = lmdb_val(from);
    rc = mdb_cursor_get(t->kv, k, v, from.len > 0 ? MDB_SET_RANGE : MDB_FIRST);
    if (rc == 0 && slice_equal(lmdb_slice(*k), after))
        rc = mdb_cursor_get(t->kv, k, v, MDB_NEXT);
    if (rc == 0 && slice_compare(lmdb_slice(*k), from) < 0)
        return MDB_NOTFOUND; /* damage has led the search astray */
    return rc;
}

int lmdb_txn_seek(struct lmdb_txn *t, struct store_range range, struct slice after,
                  struct lmdb_record *ret)
{
    struct scan_span_tokens bytes;
    struct scan_span span = scan_span_of(&range, &bytes);
    MDB_val k, v;
    int rc = seek(t, slice_compare(after, span.low) < 0 ? span.low : after, after, &k, &v);

    *ret = (struct lmdb_record){0};
    if (rc == 0 && !(k.mv_size >= sizeof(range.last) && scan_span_is_above(&span, lmdb_slice(k))))
        decode(t, k, v, ret);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

int lmdb_txn_seek_small(struct lmdb_txn *t, struct slice after, size_t len_max,
                        struct lmdb_record *ret)
{
    MDB_val k, v;
    int rc = seek(t, after, after, &k, &v);

    *ret = (struct lmdb_record){0};
    if (rc == 0 && v.mv_size > len_max)
        *ret = (struct lmdb_record){lmdb_slice(k), -ERR_VALUE_TOO_LARGE};
    else if (rc == 0)
        decode(t, k, v, ret);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

int lmdb_txn_delete(struct lmdb_txn *t)
{
    t->touched = true;
    return mdb_cursor_del(t->kv, 0);
}

int lmdb_txn_fence(struct lmdb_txn *t, struct slice store_key, struct lmdb_fence *ret)
{
    MDB_val k = {.mv_data = ret->key}, v = {0};
    int rc;

    ret->len = 0;
    if (store_key.len == sizeof(ret->key))
        return 0;
    memcpy(ret->key, store_key.data, store_key.len);
    ret->key[store_key.len] = 0;
    k.mv_size = store_key.len + 1;
    rc = mdb_cursor_put(t->kv, &k, &v, MDB_NOOVERWRITE);
    t->touched = true;
    if (rc == 0)
        ret->len = k.mv_size;
    return rc == MDB_KEYEXIST ? 0 : rc;
}

int lmdb_txn_fence_end(struct lmdb_txn *t, struct lmdb_fence *fence)
{
    MDB_val k = {.mv_size = fence->len, .mv_data = fence->key}, v;
    int rc = fence->len ? mdb_cursor_get(t->kv, &k, &v, MDB_SET) : 0;

    if (rc == 0 && fence->len)
        rc = mdb_cursor_del(t->kv, 0);
    fence->len = 0;
    return rc == MDB_NOTFOUND ? LMDB_FENCE_LOST : rc;
}

static MDB_val zone_key(uint32_t number, uint8_t out[LMDB_ZONE_KEY_BYTES])
{
    bytes_put_be(out, number, LMDB_ZONE_KEY_BYTES);
    return (MDB_val){.mv_size = LMDB_ZONE_KEY_BYTES, .mv_data = out};
}

int lmdb_txn_zone_put(struct lmdb_txn *t, uint32_t number, struct slice bytes)
{
    uint8_t key[LMDB_ZONE_KEY_BYTES];
    MDB_val k = zone_key(number, key), v = lmdb_val(bytes);

    return mdb_put(t->txn, t->e->zones, &k, &v, 0);
}

int lmdb_txn_zone_get(struct lmdb_txn *t, uint32_t number, struct slice *ret)
{
    uint8_t key[LMDB_ZONE_KEY_BYTES];
    MDB_val k = zone_key(number, key), v;
    int rc = mdb_get(t->txn, t->e->zones, &k, &v);

    *ret = rc == 0 ? lmdb_slice(v) : (struct slice){0};
    return rc == MDB_NOTFOUND ? 0 : rc;
}

int lmdb_zone_get(struct lmdb_env *e, MDB_txn *txn, uint32_t number, struct slice *ret)
{
    struct lmdb_txn t = {.e = e, .txn = txn};
    int rc = lmdb_txn_zone_get(&t, number, ret);

    return rc != 0 ? lmdb_err(rc) : ret->data ? 0 : 1;
}

int lmdb_txn_result(int rc, bool committing, char why[COMMIT_WHY_BYTES])
{
    int r = lmdb_err(rc);

    if (rc == 0)
        return COMMIT_OK;
    snprintf(why, COMMIT_WHY_BYTES, "%s failed: %s",
             committing ? "writing or syncing a transaction" : "a transaction", mdb_strerror(rc));
    if (r == -ERR_NO_SPACE)
        return COMMIT_FULL;
    if (r == -ERR_NO_MEMORY)
        return COMMIT_NO_MEMORY;
    return r;
}
