/* store_lmdb_chunks: finds, writes and deletes chunk summaries (storage/chunk_summary.h).
 *
 * They are stored in the LMDB database "zones", after the zone summaries, whose keys are lower. A
 * corrupt key can mislead a search, so only *sound* entries serve as bounds: intact chunks of the
 * band being searched, and entries that do not belong to that band. A search steps back to a sound
 * entry at or below its key, then forward to one above it. The key range between the two is a
 * *piece*, and includes any corrupt entries that lie there.
 */
#include "storage/lmdb/store_lmdb_impl.h"

#include "storage/disk/fault_guard.h"

/* A cursor among the chunks, for a search in one band. */
struct finder {
    MDB_cursor *cursor;
    uint32_t band;
    /* the cursor's entry */
    struct slice key;
    bool is_chunk; /* an intact chunk of the band */
    bool is_sound; /* that, or no concern of the band: a summary, or a chunk of another band */
    struct chunk_summary chunk;
};

/* True if the cursor's entry is a summary, or a chunk of another band, intact or not. A chunk whose
 * checksum would be right in this band is one of this band, with a damaged key. */
static bool is_foreign(const struct finder *f, struct slice value)
{
    struct store_bound here;
    struct chunk_summary chunk;

    if (!store_key_is_own(f->key) || order_band(store_cursor_token(f->key)) == f->band)
        return f->key.len == LMDB_ZONE_KEY_BYTES;
    store_bound_set(&here, f->key);
    bytes_put_token(here.bytes, order_band_last(f->band));
    return chunk_decode(value, store_bound_slice(&here), &chunk) != 0;
}

static int move(struct finder *f, MDB_cursor_op op)
{
    MDB_val k = lmdb_val(f->key), v;
    int rc = mdb_cursor_get(f->cursor, &k, &v, op);

    if (rc != 0)
        return rc;
    f->key = lmdb_slice(k);
    f->is_sound = is_foreign(f, lmdb_slice(v));
    f->is_chunk = !f->is_sound && chunk_decode(lmdb_slice(v), f->key, &f->chunk) == 0;
    f->is_sound |= f->is_chunk;
    return 0;
}

/* Moves to a sound entry below the key, or to the first of all. MDB_NOTFOUND: there is no entry. */
static int back_up(struct finder *f, struct slice key)
{
    int rc;

    f->key = key;
    rc = move(f, MDB_SET_RANGE);
    if (rc == MDB_NOTFOUND)
        rc = move(f, MDB_LAST);
    while (rc == 0 && !(f->is_sound && slice_compare(f->key, key) < 0))
        rc = move(f, MDB_PREV);
    return rc == MDB_NOTFOUND ? move(f, MDB_FIRST) : rc;
}

static int finder_open(struct finder *f, const struct lmdb_env *e, MDB_txn *txn, struct slice key)
{
    *f = (struct finder){.band = order_band(store_cursor_token(key))};
    return mdb_cursor_open(txn, e->zones, &f->cursor);
}

/* Sets *ret to all from the last sound entry before the key to the next one, within the band.
 * is_below: an entry with this very key does not count as before it. */
static int find_between(struct finder *f, struct slice key, bool is_below, struct lmdb_piece *ret)
{
    struct store_band_bytes bytes;
    struct store_range band = store_band_range(f->band, &bytes);
    struct slice low = band.low, high = band.high;
    int rc;

    ret->kind = LMDB_PIECE_GAP;
    for (rc = back_up(f, key); rc == 0; rc = move(f, MDB_NEXT)) {
        if (!f->is_sound) {
            ret->kind = LMDB_PIECE_DAMAGED;
        } else if (slice_compare(f->key, key) >= (is_below ? 0 : 1)) {
            high = f->is_chunk ? f->key : high;
            break;
        } else {
            ret->kind = f->is_chunk ? LMDB_PIECE_CHUNK : LMDB_PIECE_GAP;
            ret->chunk = f->chunk;
            low = f->is_chunk ? f->key : band.low;
        }
    }
    store_bound_set(&ret->low, low);
    store_bound_set(&ret->high, high);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

static int find(const struct lmdb_env *e, MDB_txn *txn, struct slice key, bool is_below,
                struct lmdb_piece *ret)
{
    struct finder f;
    int rc = finder_open(&f, e, txn, key);

    if (rc != 0)
        return rc;
    rc = find_between(&f, key, is_below, ret);
    mdb_cursor_close(f.cursor);
    if (ret->kind == LMDB_PIECE_CHUNK && chunk_same_area(key, store_bound_slice(&ret->low))) {
        chunk_end_with_area(key, &ret->high);
        return rc;
    }
    ret->chunk = (struct chunk_summary){0};
    if (ret->kind != LMDB_PIECE_DAMAGED) {
        ret->kind = LMDB_PIECE_GAP;
        store_bound_set(
            &ret->low, slice_of(key.data, key.len < STORE_AREA_BYTES ? key.len : STORE_AREA_BYTES));
    }
    return rc;
}

int lmdb_env_piece(struct lmdb_env *e, uint32_t queue, struct slice key, struct lmdb_piece *ret)
{
    int rc;

    if (lmdb_is_trying(e, queue) && !lmdb_try_piece(e, queue, key))
        return -ERR_NOT_YET; /* a gap would have the caller walk the records */
    fault_guard_enter();
    rc = find(e, lmdb_snapshot_txn(e, queue), key, false, ret);
    fault_guard_leave();
    e->readers[queue].broken |= rc != 0;
    return lmdb_err(rc);
}

int lmdb_txn_piece(struct lmdb_txn *t, struct slice key, struct lmdb_piece *ret)
{
    return find(t->e, t->txn, key, false, ret);
}

int lmdb_txn_piece_below(struct lmdb_txn *t, struct slice key, struct lmdb_piece *ret)
{
    return find(t->e, t->txn, key, true, ret);
}

int lmdb_txn_chunk_put(struct lmdb_txn *t, struct slice low, const struct chunk_summary *chunk)
{
    uint8_t bytes[CHUNK_ENCODED_BYTES];
    MDB_val k = lmdb_val(low), v = lmdb_val(slice_of(bytes, sizeof(bytes)));

    chunk_encode(chunk, low, bytes);
    return mdb_put(t->txn, t->e->zones, &k, &v, 0);
}

/* Moves to the first entry from the chunk at `low` on, or from where that would be. */
static int first_from(struct finder *f, struct slice low)
{
    int rc = back_up(f, low);

    while (rc == 0 && f->is_sound && slice_compare(f->key, low) < 0)
        rc = move(f, MDB_NEXT);
    return rc;
}

int lmdb_txn_chunks_delete(struct lmdb_txn *t, struct store_range range, uint64_t *ret_n_tombstones)
{
    struct finder f;
    int rc = finder_open(&f, t->e, t->txn, range.low);

    *ret_n_tombstones = 0;
    if (rc != 0)
        return rc;
    /* It searches again after each delete, as a wipe does (store_lmdb_txn.c). */
    while (rc == 0 && (rc = first_from(&f, range.low)) == 0 &&
           (!f.is_sound || (f.is_chunk && slice_compare(f.key, range.high) < 0))) {
        *ret_n_tombstones += f.is_chunk ? f.chunk.info.n_tombstones : 0;
        rc = mdb_cursor_del(f.cursor, 0);
    }
    mdb_cursor_close(f.cursor);
    return rc == MDB_NOTFOUND ? 0 : rc;
}
