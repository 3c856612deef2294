/* chunk_writer: see chunk_writer.h.
 *
 * A chunk is split by recounting its records when it is closed. By then it may have received all
 * records of a transaction, as happens when keys ascend; they are read once, and yield many chunks.
 */
#include "storage/engine/chunk_writer.h"

#include "proto/base/number.h"
#include "storage/record_counts.h"

/* Sizes in eighths of the largest chunk. A recount ends a chunk above CUT, so one that has just
 * overflowed gives two. A chunk up to SMALL joins the one before, if both stay within JOINED. */
#define EIGHTHS_FULL 8u
#define EIGHTHS_CUT 5u
#define EIGHTHS_JOINED 4u
#define EIGHTHS_SMALL 2u

static struct store_range range_of(const struct store_bound *low, const struct store_bound *high)
{
    uint64_t token = store_cursor_token(store_bound_slice(low));

    return (struct store_range){token, token, store_bound_slice(low), store_bound_slice(high)};
}

static void raise_zone(struct chunk_writer *w, struct version version)
{
    if (version_compare(version, w->zone->info.max_version) > 0)
        w->zone->info.max_version = version;
}

/* n_replaced: tombstones of the stored chunk that this one replaces. */
static int put_chunk(struct chunk_writer *w, const struct store_bound *low,
                     const struct chunk_summary *chunk, uint64_t n_replaced)
{
    raise_zone(w, chunk->info.max_version);
    w->zone->n_own_tombstones =
        minus_u64(w->zone->n_own_tombstones + chunk->info.n_tombstones, n_replaced);
    return lmdb_txn_chunk_put(&w->txn->tree, store_bound_slice(low), chunk);
}

static int delete_chunks(struct chunk_writer *w, struct store_range range)
{
    uint64_t n_tombstones;
    int rc = lmdb_txn_chunks_delete(&w->txn->tree, range, &n_tombstones);

    w->zone->n_own_tombstones = minus_u64(w->zone->n_own_tombstones, n_tombstones);
    return rc;
}

/* ---- counting anew ------------------------------------------------------------------------- */

/* The chunk that a recount is filling. */
struct count {
    struct store_bound low;
    struct chunk_summary chunk;
    struct purge_expiries ends;
};

static void count_begin(const struct chunk_writer *w, struct count *c, struct slice low)
{
    store_bound_set(&c->low, low);
    c->chunk = (struct chunk_summary){0};
    purge_expiries_init(&c->ends, w->floor_ms);
}

static int count_end(struct chunk_writer *w, struct count *c)
{
    if (c->chunk.info.n_records == 0)
        return 0;
    purge_expiries_tell(&c->ends, &c->chunk.info);
    c->chunk.n_unseen = 0;
    return put_chunk(w, &c->low, &c->chunk, 0);
}

static int count_record(struct chunk_writer *w, struct count *c, const struct lmdb_record *rec)
{
    const struct state none = {0};
    bool is_same_area = chunk_same_area(rec->store_key, store_bound_slice(&c->low));
    uint64_t n_bytes = c->chunk.info.n_bytes;
    int rc = 0;

    if (!is_same_area || chunk_exceeds(&c->chunk, w->records_max, EIGHTHS_CUT) ||
        (n_bytes > 0 && n_bytes + record_counts_bytes(&rec->key, &rec->state) > CHUNK_BYTES_MAX)) {
        rc = count_end(w, c);
        count_begin(
            w, c, is_same_area ? rec->store_key : slice_of(rec->store_key.data, STORE_AREA_BYTES));
    }
    chunk_change(&c->chunk, &rec->key, &none, &rec->state);
    if (record_counts_is_expiring(&rec->state))
        purge_expiries_add(&c->ends, rec->state.expires_ms, 1);
    return rc;
}

/* The range begins and ends where pieces do. */
static int recount(struct chunk_writer *w, struct store_range range)
{
    struct lmdb_record rec;
    struct layers_sift sift;
    struct count c;
    int rc = delete_chunks(w, range);

    if (rc != 0)
        return rc;
    count_begin(w, &c, range.low);
    rc = layers_txn_sift_aside(w->txn, range, &sift);
    while (rc == 0 && (rc = layers_sift_next(&sift, &rec)) == 0) {
        w->is_unsure = w->is_unsure || rec.order != LMDB_IN_ORDER;
        if (rec.error == 0 && rec.order == LMDB_IN_ORDER)
            rc = count_record(w, &c, &rec);
    }
    layers_sift_end(&sift);
    return rc == LMDB_SIFT_END ? count_end(w, &c) : rc;
}

static int remove_misplaced(struct chunk_writer *w, struct store_range range, bool *ret_removed)
{
    struct lmdb_record rec;
    struct lmdb_sift sift;
    int rc = 0;

    *ret_removed = false;
    lmdb_txn_sift(&w->txn->tree, range, &sift);
    while (rc == 0 && !*ret_removed && (rc = lmdb_sift_next(&sift, &rec)) == 0)
        if (rec.order == LMDB_MISPLACED)
            rc = lmdb_txn_remove(&w->txn->tree, ret_removed);
    return rc == LMDB_SIFT_END ? 0 : rc;
}

int chunk_writer_recount(struct chunk_writer *w, struct slice first, struct slice last,
                         unsigned n_misplaced)
{
    struct lmdb_piece from, to;
    bool removed = true;
    int rc = chunk_writer_close(w);

    if (rc == 0)
        rc = lmdb_txn_piece(&w->txn->tree, first, &from);
    if (rc == 0)
        rc = lmdb_txn_piece(&w->txn->tree, last, &to);
    for (; rc == 0 && removed && n_misplaced > 0; n_misplaced--)
        rc = remove_misplaced(w, range_of(&from.low, &to.high), &removed);
    return rc == 0 ? recount(w, range_of(&from.low, &to.high)) : rc;
}

int chunk_writer_tell_zone(struct chunk_writer *w, uint32_t band)
{
    struct store_band_bytes bytes;
    struct store_range range = store_band_range(band, &bytes);
    struct store_bound at;
    uint64_t n_tombstones = 0;
    int rc = chunk_writer_close(w);

    store_bound_set(&at, range.low);
    while (rc == 0 && slice_compare(store_bound_slice(&at), range.high) < 0) {
        rc = lmdb_txn_piece(&w->txn->tree, store_bound_slice(&at), &w->piece);
        if (rc == 0 && w->piece.kind == LMDB_PIECE_DAMAGED) {
            rc = recount(w, range_of(&w->piece.low, &w->piece.high));
            continue;
        }
        raise_zone(w, w->piece.chunk.info.max_version);
        n_tombstones += w->piece.chunk.info.n_tombstones;
        at = w->piece.high;
    }
    w->zone->n_own_tombstones = n_tombstones;
    return rc;
}

/* ---- the open chunk ------------------------------------------------------------------------- */

int chunk_writer_enter(struct chunk_writer *w, struct slice store_key)
{
    int rc;

    if (w->is_open && slice_compare(store_key, store_bound_slice(&w->piece.high)) < 0 &&
        slice_compare(store_key, store_bound_slice(&w->piece.low)) >= 0)
        return 0;
    rc = chunk_writer_close(w);
    if (rc == 0)
        rc = lmdb_txn_piece(&w->txn->tree, store_key, &w->piece);
    if (rc != 0)
        return rc;
    if (w->piece.kind == LMDB_PIECE_GAP)
        chunk_end_with_area(store_key, &w->piece.high);
    w->is_open = true;
    w->has_changed = false;
    w->recounts = w->piece.kind == LMDB_PIECE_DAMAGED;
    w->before = w->piece.chunk.info;
    return 0;
}

void chunk_writer_change(struct chunk_writer *w, const struct key *key, const struct state *old,
                         const struct state *new)
{
    /* A record that no chunk counts: the data file was changed while the store was stopped. */
    w->recounts = w->recounts || (old->kind != STATE_NONE && w->piece.chunk.info.n_records == 0);
    w->has_changed = true;
    chunk_change(&w->piece.chunk, key, old, new);
    raise_zone(w, new->version);
}

/* Writes the open chunk, which has become small: as part of the one before it, if that has room. */
static int join_or_put(struct chunk_writer *w)
{
    struct lmdb_piece *open = &w->piece, left;
    int rc = lmdb_txn_piece_below(&w->txn->tree, store_bound_slice(&open->low), &left);
    uint64_t n_replaced;

    if (rc != 0)
        return rc;
    n_replaced = left.chunk.info.n_tombstones;
    chunk_join(&left.chunk, &open->chunk);
    if (left.kind != LMDB_PIECE_CHUNK || chunk_exceeds(&left.chunk, w->records_max, EIGHTHS_JOINED))
        return put_chunk(w, &open->low, &open->chunk, w->before.n_tombstones);
    rc = delete_chunks(w, range_of(&open->low, &open->high));
    return rc == 0 ? put_chunk(w, &left.low, &left.chunk, n_replaced) : rc;
}

int chunk_writer_close(struct chunk_writer *w)
{
    const struct chunk_summary *chunk = &w->piece.chunk;
    bool is_due = w->is_open && (w->has_changed || w->recounts);

    w->is_open = false;
    if (!is_due)
        return 0;
    if (w->recounts || chunk->info.n_records == 0 ||
        chunk_exceeds(chunk, w->records_max, EIGHTHS_FULL))
        return recount(w, range_of(&w->piece.low, &w->piece.high));
    if (chunk->info.n_records < w->before.n_records &&
        !chunk_exceeds(chunk, w->records_max, EIGHTHS_SMALL))
        return join_or_put(w);
    return put_chunk(w, &w->piece.low, chunk, w->before.n_tombstones);
}
