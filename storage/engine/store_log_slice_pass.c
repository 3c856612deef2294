/* store_log_slice_pass: one transaction of a pass. See store_log_slice.c.
 *
 * A zone's wipes come first, oldest first, then those of its entries that are newer than them. A
 * wipe's number is written into the summary by the transaction that deletes its last record: after
 * a crash it is done once more from the start, or known to be done.
 *
 * A slice that flushes to sorted runs is limited by its memory instead of its records. It ends with
 * a key range where it can, so that a pass adds one run to each.
 */
#include "storage/engine/store_log_slice.h"

#include "storage/disk/fault_guard.h"

/* A flush ends with a key range from this multiple of layers.shared_bytes on. */
#define RUN_SHARES 4u

/* ---- wipes --------------------------------------------------------------------------------- */

/* Deletes the first entry that searches miss or that is damaged, if it is in the range or is a
 * stray next to it. Damaged entries that cannot be removed safely stay. *ret_more: one was
 * found. */
static int wipe_hidden(struct slice_run *run, struct store_range range, bool *ret_more)
{
    struct scan_span_tokens bytes;
    struct scan_span span = scan_span_of(&range, &bytes);
    struct lmdb_record rec;
    struct lmdb_sift sift;
    int rc;

    *ret_more = false;
    lmdb_txn_sift(&run->txn.tree, range, &sift);
    sift.strays = true;
    for (rc = lmdb_sift_next(&sift, &rec); rc == 0; rc = lmdb_sift_next(&sift, &rec)) {
        bool inside =
            !scan_span_is_below(&span, rec.store_key) && !scan_span_is_above(&span, rec.store_key);

        if (rec.error == 0 && inside) {
            *ret_more = run->recount = true;
            return slice_delete(run, &rec);
        }
        if (rec.error == 0 || !(inside || rec.order == LMDB_MISPLACED))
            continue;
        run->recount = true;
        if (rec.error == -ERR_FORMAT) { /* intact, only of a newer format */
            *ret_more = true;
            return lmdb_txn_delete(&run->txn.tree);
        }
        rc = lmdb_txn_remove(&run->txn.tree, ret_more);
        /* Retry in a fresh transaction, which can judge better. */
        if (rc == 0 && !*ret_more && run->txn.tree.touched) {
            run->n = run->n_max;
            *ret_more = true;
        }
        if (rc != 0 || *ret_more)
            return rc;
    }
    return rc == LMDB_SIFT_END ? 0 : rc;
}

/* Deletes the range's records in the tree: by searches while those find intact ones, then by
 * wipe_hidden. *ret_more: the slice is full and records may remain. */
static int wipe_in_tree(struct slice_run *run, struct store_range range, bool *ret_more)
{
    struct lmdb_record rec;
    int rc;

    run->n_ahead = 0;
    for (*ret_more = true; *ret_more && !slice_is_full(run); run->n += *ret_more) {
        rc = layers_txn_seek_in_tree(&run->txn, range, &rec);
        if (rc == 0 && rec.store_key.len && slice_reads_ahead(run))
            read_ahead_of_walk(run->s, range, rec.store_key);
        if (rc == 0 && rec.store_key.len && rec.error == 0)
            rc = slice_delete(run, &rec);
        else if (rc == 0)
            rc = wipe_hidden(run, range, ret_more);
        if (rc != 0)
            return rc;
    }
    return 0;
}

/* Likewise in the runs. Their delete markers would have to be passed again by each slice, so it
 * goes on at *from. */
static int wipe_in_runs(struct slice_run *run, struct store_range range, struct store_bound *from,
                        bool *ret_more)
{
    struct scan_span_tokens bytes;
    struct scan_span span = scan_span_of(&range, &bytes);
    struct lmdb_record rec;
    int rc;

    if (from->len > 0)
        span.low = store_bound_slice(from);
    rc = layers_txn_next_in_runs(&run->txn, &span, &rec);
    for (; rc == 0 && rec.store_key.len > 0 && !slice_is_full(run); run->n++) {
        run->recount |= rec.error < 0;
        rc = rec.error < 0 ? layers_txn_delete(&run->txn, rec.store_key) : slice_delete(run, &rec);
        if (rc == 0)
            rc = layers_txn_next_in_runs(&run->txn, NULL, &rec);
    }
    *ret_more = rec.store_key.len > 0;
    store_bound_set(from, rec.store_key);
    return rc;
}

/* Damaged records leave their counts behind, so in the end an interval's chunks are made anew: only
 * those at its two ends have records. */
static int wipe(struct slice_run *run, struct store_range range, struct pass *pass, bool *ret_more)
{
    int rc = wipe_in_tree(run, range, ret_more);

    if (rc == 0 && !*ret_more)
        rc = wipe_in_runs(run, range, &pass->wiped, ret_more);
    if (rc != 0 || *ret_more || !store_range_is_interval(&range))
        return rc;
    return chunk_writer_recount(&run->chunks, range.low, range.high, 0);
}

/* ---- the pass ------------------------------------------------------------------------------ */

static int apply_wipes(struct slice_run *run, const struct table *t, struct pass *pass,
                       bool *ret_more)
{
    const struct table_wipe *w;

    *ret_more = false;
    while ((w = table_next_wipe(t, pass->zone, pass->wipe))) {
        int rc = wipe(run, w->range, pass, ret_more);

        if (rc != 0 || *ret_more)
            return rc;
        run->zone->wiped = w->number > run->zone->wiped ? w->number : run->zone->wiped;
        run->s->zone_wiped[pass->zone] = run->zone->wiped;
        pass->wipe = (uint32_t)(w - t->wipes) + 1;
    }
    return 0;
}

/* A slice that flushes is long, so the puts must not wait for its end. */
static void between_records(struct slice_run *run, const struct pass *pass)
{
    if (run->s->layers.flushes) {
        pass_publish_progress(run->s, pass);
        compactor_slow_down(run->s);
    }
    read_ahead_of_pass(run->s, pass);
}

static int apply_entries(struct slice_run *run, const struct table *t, struct pass *pass,
                         bool *ret_more)
{
    struct store_range range = zone_range(pass->zone);
    struct slice from = slice_of(pass->after, pass->after_len);
    struct table_iter it;
    uint64_t token;
    struct key key;

    table_seek(t, from, &it);
    if (it.entry && slice_equal(memtable_key(it.entry), from))
        table_next(&it);
    for (*ret_more = true; it.entry; table_next(&it)) {
        struct slice store_key = memtable_key(it.entry);
        struct state state = memtable_state(it.entry);
        int rc;

        if (store_key_decode(store_key, &token, &key) < 0 || token > range.last)
            break;
        if (slice_is_full(run))
            return 0;
        if (slice_reads_ahead(run))
            between_records(run, pass);
        pass->n_applied++;
        pass->written += table_disk_bytes(store_key.len, &state);
        if (t->n_wipes == 0 || table_judge(t, store_key, it.entry) == 1) {
            rc = slice_merge(run, token, &key, store_key, &state);
            if (rc != 0)
                return rc;
        }
        pass->after_len = store_key.len;
        memcpy(pass->after, store_key.data, store_key.len);
    }
    *ret_more = false;
    return 0;
}

static void pass_to_zone(struct pass *pass, uint32_t zone)
{
    uint64_t first = zone < ZONES ? zone_range(zone).first : 0;

    if (zone % TABLE_RANGE_ZONES == 0)
        pass->n_applied = 0;
    pass->zone = zone;
    pass->wipe = 0;
    pass->after_len = 8; /* shorter than any key: below the zone's first */
    bytes_put_token(pass->after, first);
}

/* True if the table has nothing left to apply in the pass's zone. */
static bool zone_is_quiet(const struct table *t, const struct pass *pass)
{
    struct table_iter it;
    uint64_t token;
    struct key key;

    if (!t)
        return true;
    if (table_next_wipe(t, pass->zone, pass->wipe))
        return false;
    table_seek(t, slice_of(pass->after, pass->after_len), &it);
    return !it.entry || store_key_decode(memtable_key(it.entry), &token, &key) < 0 ||
           zone_of(token) != pass->zone;
}

static int apply_zone(struct slice_run *run, const struct table *t, struct pass *pass,
                      bool *ret_more)
{
    int rc = slice_zone_begin(run, pass->zone);

    if (rc == 0)
        rc = apply_wipes(run, t, pass, ret_more);
    if (rc == 0 && !*ret_more)
        rc = apply_entries(run, t, pass, ret_more);
    return rc == 0 ? slice_zone_end(run) : rc;
}

/* The LSN up to which a crash needs no replay: all operations are durable and, in every part, on
 * disk. `durable` is read first, because later operations get higher LSNs. Facts up to `durable`
 * are written in the same transaction. */
static uint64_t applied_lsn(struct store_log *s, const struct pass *pass)
{
    uint64_t lsn = pass->durable, first;

    for (uint32_t q = 0; q < s->n_parts; q++) {
        first = atomic_load(&s->parts[q].active_first);
        lsn = first <= lsn ? first - 1 : lsn;
        first = pass->tables[q] ? LSN_NONE : atomic_load(&s->parts[q].frozen_first);
        lsn = first <= lsn ? first - 1 : lsn;
    }
    return lsn;
}

static int finish_pass(struct slice_run *run, struct pass *pass)
{
    struct store_log *s = run->s;
    int rc;

    pass->durable = log_durable(s->log);
    pass->seq = log_seq_of(s->log, applied_lsn(s, pass));
    rc = facts_write(s, &run->txn.tree, pass->durable);
    if (rc == 0)
        rc = lmdb_txn_number_put(&run->txn.tree, META_NAME_APPLIED, pass->seq);
    pass->finished = rc == 0;
    pass->written = pass->written_at_end; /* includes entries that were replaced in memory */
    return rc;
}

/* Records that the zone is completely applied, and moves to the next. */
static void end_zone(struct pass *pass, uint32_t part)
{
    pass_place_raise(&pass->place, pass->zone, pass->seq_of[part]);
    pass_to_zone(pass, pass->zone + 1);
}

/* True if a flush has enough for a run, and the pass has just come to another key range. */
static bool ends_run(const struct slice_run *run, const struct pass *pass)
{
    const struct run_set *set = run->txn.draft;
    uint8_t before[8];

    if (!set || run_buffer_bytes(&run->txn.buffer) < RUN_SHARES * run->s->layers.shared_bytes)
        return false;
    bytes_put_token(before, zone_range(pass->zone - 1).first);
    return run_set_locate(set, RUN_RECORDS, slice_of(before, sizeof(before))) !=
           run_set_locate(set, RUN_RECORDS, slice_of(pass->after, pass->after_len));
}

static int fill(struct slice_run *run, struct pass *pass)
{
    uint32_t begin = pass->zone;
    bool more = false;
    int rc = 0;

    if (pass->after_len == 0)
        pass_to_zone(pass, pass->zone);
    while (pass->zone < ZONES && !slice_is_full(run)) {
        uint32_t part = part_of(run->s, zone_range(pass->zone).first);
        const struct table *t = pass->tables[part];

        if (zone_is_quiet(t, pass)) {
            end_zone(pass, part);
            continue;
        }
        rc = apply_zone(run, t, pass, &more);
        if (rc != 0)
            return rc;
        if (!more)
            end_zone(pass, part);
        if (!more && ends_run(run, pass))
            break;
    }
    if (pass->zone > begin)
        rc = slice_put_place(run, &pass->place);
    return rc == 0 && pass->zone == ZONES ? finish_pass(run, pass) : rc;
}

int slice_apply(struct store_log *s, struct pass *pass, size_t records_max,
                char why[COMMIT_WHY_BYTES])
{
    struct slice_run run = {
        .s = s, .zone = s->apply.zone, .n_max = records_max, .pages_max = pass->pages_max};
    struct pass next = *pass;
    int r, rc;

    if (s->layers.flushes && records_max == SLICE_RECORDS_MAX) {
        run.n_max = SIZE_MAX / 2; /* n may be set to it, and then counts on */
        run.pages_max = pace_pages(0);
    }
    fault_guard_enter();
    rc = layers_txn_begin(&s->layers, &run.txn);
    run.txn.is_pass = true;
    r = rc == 0 ? slice_end(&run, fill(&run, &next), why) : lmdb_txn_result(rc, false, why);
    fault_guard_leave();
    if (r == COMMIT_OK)
        *pass = next;
    return r;
}
