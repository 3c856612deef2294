/* cell_writer: see cell_writer.h.
 *
 * A cell is cut by counting its records anew, when it is closed. By then it may have taken all the
 * records of a transaction, as it does when keys ascend; they are read once, and give many cells.
 */
#include "storage/engine/cell_writer.h"

#include "proto/base/number.h"
#include "storage/tally.h"

/* Sizes in eighths of the largest cell. A recount ends a cell above CUT, so one that has just
 * overflowed gives two. A cell up to SMALL joins the one before, if both stay within JOINED. */
#define EIGHTHS_FULL 8u
#define EIGHTHS_CUT 5u
#define EIGHTHS_JOINED 4u
#define EIGHTHS_SMALL 2u

static struct store_range range_of(const struct store_bound *low, const struct store_bound *high)
{
    uint64_t token = store_cursor_token(store_bound_slice(low));

    return (struct store_range){token, token, store_bound_slice(low), store_bound_slice(high)};
}

static void raise_zone(struct cell_writer *w, struct version version)
{
    if (version_compare(version, w->zone->info.max_version) > 0)
        w->zone->info.max_version = version;
}

/* n_replaced: tombstones of the stored cell that this one replaces. */
static int put_cell(struct cell_writer *w, const struct store_bound *low, const struct cell *cell,
                    uint64_t n_replaced)
{
    raise_zone(w, cell->info.max_version);
    w->zone->n_own_tombstones =
        minus_u64(w->zone->n_own_tombstones + cell->info.n_tombstones, n_replaced);
    return lmdb_txn_cell_put(w->txn, store_bound_slice(low), cell);
}

static int delete_cells(struct cell_writer *w, struct store_range range)
{
    uint64_t n_tombstones;
    int rc = lmdb_txn_cells_delete(w->txn, range, &n_tombstones);

    w->zone->n_own_tombstones = minus_u64(w->zone->n_own_tombstones, n_tombstones);
    return rc;
}

/* ---- counting anew ------------------------------------------------------------------------- */

/* The cell that a recount is filling. */
struct count {
    struct store_bound low;
    struct cell cell;
    struct fate_ends ends;
};

static void count_begin(const struct cell_writer *w, struct count *c, struct slice low)
{
    store_bound_set(&c->low, low);
    c->cell = (struct cell){0};
    fate_ends_init(&c->ends, w->floor_ms);
}

static int count_end(struct cell_writer *w, struct count *c)
{
    if (c->cell.info.n_records == 0)
        return 0;
    fate_ends_tell(&c->ends, &c->cell.info);
    c->cell.n_unseen = 0;
    return put_cell(w, &c->low, &c->cell, 0);
}

static int count_record(struct cell_writer *w, struct count *c, const struct lmdb_record *rec)
{
    const struct state none = {0};
    bool is_same_area = cell_same_area(rec->store_key, store_bound_slice(&c->low));
    uint64_t n_bytes = c->cell.info.n_bytes;
    int rc = 0;

    if (!is_same_area || cell_exceeds(&c->cell, w->records_max, EIGHTHS_CUT) ||
        (n_bytes > 0 && n_bytes + tally_bytes(&rec->key, &rec->state) > CELL_BYTES_MAX)) {
        rc = count_end(w, c);
        count_begin(
            w, c, is_same_area ? rec->store_key : slice_of(rec->store_key.data, STORE_AREA_BYTES));
    }
    cell_change(&c->cell, &rec->key, &none, &rec->state);
    if (tally_is_expiring(&rec->state))
        fate_ends_add(&c->ends, rec->state.expires_ms, 1);
    return rc;
}

/* The range begins and ends where pieces do. */
static int recount(struct cell_writer *w, struct store_range range)
{
    struct lmdb_record rec;
    struct lmdb_sift sift;
    struct count c;
    int rc = delete_cells(w, range);

    if (rc != 0)
        return rc;
    count_begin(w, &c, range.low);
    rc = lmdb_txn_sift_aside(w->txn, range, &sift);
    while (rc == 0 && (rc = lmdb_sift_next(&sift, &rec)) == 0) {
        w->is_unsure = w->is_unsure || rec.order != LMDB_IN_ORDER;
        if (rec.error == 0 && rec.order == LMDB_IN_ORDER)
            rc = count_record(w, &c, &rec);
    }
    lmdb_sift_end(&sift);
    return rc == LMDB_SIFT_END ? count_end(w, &c) : rc;
}

static int remove_misplaced(struct cell_writer *w, struct store_range range, bool *ret_removed)
{
    struct lmdb_record rec;
    struct lmdb_sift sift;
    int rc = 0;

    *ret_removed = false;
    lmdb_txn_sift(w->txn, range, &sift);
    while (rc == 0 && !*ret_removed && (rc = lmdb_sift_next(&sift, &rec)) == 0)
        if (rec.order == LMDB_MISPLACED)
            rc = lmdb_txn_remove(w->txn, ret_removed);
    return rc == LMDB_SIFT_END ? 0 : rc;
}

int cell_writer_recount(struct cell_writer *w, struct slice first, struct slice last,
                        unsigned n_misplaced)
{
    struct lmdb_piece from, to;
    bool removed = true;
    int rc = cell_writer_close(w);

    if (rc == 0)
        rc = lmdb_txn_piece(w->txn, first, &from);
    if (rc == 0)
        rc = lmdb_txn_piece(w->txn, last, &to);
    for (; rc == 0 && removed && n_misplaced > 0; n_misplaced--)
        rc = remove_misplaced(w, range_of(&from.low, &to.high), &removed);
    return rc == 0 ? recount(w, range_of(&from.low, &to.high)) : rc;
}

int cell_writer_tell_zone(struct cell_writer *w, uint32_t band)
{
    struct store_band_bytes bytes;
    struct store_range range = store_band_range(band, &bytes);
    struct store_bound at;
    uint64_t n_tombstones = 0;
    int rc = cell_writer_close(w);

    store_bound_set(&at, range.low);
    while (rc == 0 && slice_compare(store_bound_slice(&at), range.high) < 0) {
        rc = lmdb_txn_piece(w->txn, store_bound_slice(&at), &w->piece);
        if (rc == 0 && w->piece.kind == LMDB_PIECE_DAMAGED) {
            rc = recount(w, range_of(&w->piece.low, &w->piece.high));
            continue;
        }
        raise_zone(w, w->piece.cell.info.max_version);
        n_tombstones += w->piece.cell.info.n_tombstones;
        at = w->piece.high;
    }
    w->zone->n_own_tombstones = n_tombstones;
    return rc;
}

/* ---- the open cell ------------------------------------------------------------------------- */

int cell_writer_enter(struct cell_writer *w, struct slice store_key)
{
    int rc;

    if (w->is_open && slice_compare(store_key, store_bound_slice(&w->piece.high)) < 0 &&
        slice_compare(store_key, store_bound_slice(&w->piece.low)) >= 0)
        return 0;
    rc = cell_writer_close(w);
    if (rc == 0)
        rc = lmdb_txn_piece(w->txn, store_key, &w->piece);
    if (rc != 0)
        return rc;
    if (w->piece.kind == LMDB_PIECE_GAP)
        cell_end_with_area(store_key, &w->piece.high);
    w->is_open = true;
    w->has_changed = false;
    w->recounts = w->piece.kind == LMDB_PIECE_DAMAGED;
    w->before = w->piece.cell.info;
    return 0;
}

void cell_writer_change(struct cell_writer *w, const struct key *key, const struct state *old,
                        const struct state *new)
{
    /* A record that no cell counts: the data file was changed while the store was stopped. */
    w->recounts = w->recounts || (old->kind != STATE_NONE && w->piece.cell.info.n_records == 0);
    w->has_changed = true;
    cell_change(&w->piece.cell, key, old, new);
    raise_zone(w, new->version);
}

/* Writes the open cell, which has become small: as part of the one before it, if that has room. */
static int join_or_put(struct cell_writer *w)
{
    struct lmdb_piece *open = &w->piece, left;
    int rc = lmdb_txn_piece_below(w->txn, store_bound_slice(&open->low), &left);
    uint64_t n_replaced;

    if (rc != 0)
        return rc;
    n_replaced = left.cell.info.n_tombstones;
    cell_join(&left.cell, &open->cell);
    if (left.kind != LMDB_PIECE_CELL || cell_exceeds(&left.cell, w->records_max, EIGHTHS_JOINED))
        return put_cell(w, &open->low, &open->cell, w->before.n_tombstones);
    rc = delete_cells(w, range_of(&open->low, &open->high));
    return rc == 0 ? put_cell(w, &left.low, &left.cell, n_replaced) : rc;
}

int cell_writer_close(struct cell_writer *w)
{
    const struct cell *cell = &w->piece.cell;
    bool is_due = w->is_open && (w->has_changed || w->recounts);

    w->is_open = false;
    if (!is_due)
        return 0;
    if (w->recounts || cell->info.n_records == 0 ||
        cell_exceeds(cell, w->records_max, EIGHTHS_FULL))
        return recount(w, range_of(&w->piece.low, &w->piece.high));
    if (cell->info.n_records < w->before.n_records &&
        !cell_exceeds(cell, w->records_max, EIGHTHS_SMALL))
        return join_or_put(w);
    return put_cell(w, &w->piece.low, cell, w->before.n_tombstones);
}
