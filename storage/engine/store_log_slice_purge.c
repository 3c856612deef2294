/* store_log_slice_purge: one transaction of a purge. See store_log_purge.c for when it may run, and
 * store_log_slice.c. */
#include "storage/engine/store_log_slice.h"

#include "proto/base/number.h"
#include "storage/disk/fault_guard.h"
#include "storage/record_counts.h"

/* Most pages that a purge slice dirties; half a MB, behind which a sync of the log may wait. */
#define PURGE_PAGES_MAX 128u
/* Cost of reading one zone's summary in a purge, counted as this many records. */
#define PURGE_ZONE_RECORDS 64u

static struct store_range purge_range(const struct purge *purge, uint32_t zone)
{
    struct store_range range = zone_range(zone);

    range.first = range.first > purge->range.first ? range.first : purge->range.first;
    range.last = range.last < purge->range.last ? range.last : purge->range.last;
    return range;
}

/* Until the walk has ended, or the slice is full. */
static int purge_records(struct slice_run *run, struct purge_place *at)
{
    struct lmdb_purge *walk = &at->walk;
    struct lmdb_record rec;

    walk->seeks = true;
    run->n_ahead = 0;
    while (!walk->ended && !slice_is_full(run)) {
        bool removes;
        int rc;

        if (slice_reads_ahead(run))
            read_ahead_of_walk(run->s, walk->range, slice_of(walk->after, walk->after_len));
        rc = layers_txn_purge_next(&run->txn, walk, &run->n, min_u64(run->n_max, run->n_ahead),
                                   &rec);
        if (rc != 0)
            return rc;
        if (!rec.store_key.len)
            continue;
        removes = purge_rule_apply(walk->what, rec.key.bucket, &rec.state) == PURGE_RULE_REMOVED;
        rc = removes ? slice_delete(run, &rec) : slice_hollow(run, &rec);
        if (rc != 0)
            return rc;
        run->n_purged += removes;
        run->n_changes++;
        schedule_note_records(run->s, WORK_CLEANUP, 1);
        walk->ended = !at->reads_all && !run->recount && run->zone->info.n_tombstones == 0;
    }
    return 0;
}

/* Sets up the walk, or ends it at once if the zone's summary shows nothing to purge. */
static void begin_walk(const struct slice_run *run, const struct purge *purge,
                       struct purge_place *at)
{
    const struct store_purge *what = &purge->what;
    const struct store_info *info = &run->zone->info;
    uint64_t expiry_ms = purge_rule_reach(what).expiry_ms;

    at->begun = true;
    at->dates = info->n_expiring > 0 && info->first_end_ms <= expiry_ms;
    at->reads_all =
        at->dates || run->recount || record_counts_has_any(&run->zone->buckets, what->dropped);
    at->walk.purged = purge_range(purge, at->zone);
    at->walk.range = at->dates ? zone_range(at->zone) : at->walk.purged;
    at->walk.what = what;
    at->walk.ended = !at->reads_all && (info->n_tombstones == 0 || what->closed.hlc == 0);
    purge_expiries_init(&at->walk.ends, expiry_ms);
}

/* Renews what the summary knows only roughly, after a walk over all its records. */
static void end_walk(struct slice_run *run, const struct purge_place *at)
{
    if (at->dates) {
        purge_expiries_tell(&at->walk.ends, &run->zone->info);
        run->zone->n_unseen = 0;
    }
    run->recount |= run->zone->buckets.is_partial;
    run->n_changes += at->dates || run->zone->buckets.is_partial;
}

/* Purges the interval's part of the chunk at at->chunk, or moves on if that has nothing to
 * purge. */
static int purge_chunk(struct slice_run *run, const struct purge *purge, struct purge_place *at)
{
    struct slice low = store_bound_slice(&at->chunk), high;
    struct purge_floor reach = purge_rule_reach(&purge->what);
    struct lmdb_piece piece;
    const struct store_info *info = &piece.chunk.info;
    bool dates;
    int rc = lmdb_txn_piece(&run->txn.tree, low, &piece);

    if (rc != 0)
        return rc;
    run->n++;
    high = store_bound_slice(&piece.high);
    high = slice_compare(high, purge->range.high) < 0 ? high : purge->range.high;
    dates = info->n_expiring > 0 && info->first_end_ms <= reach.expiry_ms;
    at->walk.range = (struct store_range){purge->range.first, purge->range.last, low, high};
    at->walk.what = &purge->what;
    at->reads_all = true;
    at->walk.ended =
        piece.kind == LMDB_PIECE_GAP ||
        (piece.kind == LMDB_PIECE_CHUNK && !dates &&
         !chunk_may_be_forgotten(&piece.chunk, purge->what.closed) &&
         !bucket_ids_have(purge->what.dropped, (uint32_t)bytes_get_be(low.data + 8, 4)));
    rc = purge_records(run, at);
    if (rc == 0 && at->walk.ended && dates) {
        rc = chunk_writer_enter(&run->chunks, low);
        run->chunks.recounts = true;
        run->n += info->n_records;
        run->n_changes++;
    }
    if (at->walk.ended) {
        store_bound_set(&at->chunk, high);
        at->walk.after_len = 0;
        at->walk.is_second = false;
    }
    return rc == 0 ? chunk_writer_close(&run->chunks) : rc;
}

static int purge_chunks(struct slice_run *run, const struct purge *purge, struct purge_place *at)
{
    int rc = 0;

    run->chunks.floor_ms = purge_rule_reach(&purge->what).expiry_ms;
    for (;;) {
        at->walk.ended = slice_compare(store_bound_slice(&at->chunk), purge->range.high) >= 0;
        if (rc != 0 || at->walk.ended || slice_is_full(run))
            return rc;
        rc = purge_chunk(run, purge, at);
    }
}

static int purge_hashed(struct slice_run *run, const struct purge *purge, struct purge_place *at)
{
    int rc;

    if (!at->begun)
        begin_walk(run, purge, at);
    rc = purge_records(run, at);
    if (rc == 0 && at->walk.ended && at->reads_all)
        end_walk(run, at);
    return rc;
}

static int purge_zone(struct slice_run *run, const struct purge *purge, struct purge_place *at)
{
    size_t n_before = run->n_changes;
    int rc = slice_zone_begin(run, at->zone);

    if (rc == 0)
        rc = store_range_is_interval(&purge->range) ? purge_chunks(run, purge, at)
                                                    : purge_hashed(run, purge, at);
    return rc == 0 && run->n_changes > n_before ? slice_zone_end(run) : rc;
}

static int purge_zones(struct slice_run *run, const struct purge *purge, struct purge_place *at,
                       struct pass_place *place)
{
    uint32_t last = zone_of(purge->range.last);
    bool said = true;
    uint64_t seq;

    while (at->zone <= last && !slice_is_full(run)) {
        int rc;

        if (!purge_is_settled(run->s, at->zone, &seq))
            break;
        rc = purge_zone(run, purge, at);
        if (rc != 0)
            return rc;
        run->n += PURGE_ZONE_RECORDS;
        if (seq > place->seq_of[at->zone]) {
            pass_place_raise(place, at->zone, seq);
            said = false;
        }
        if (at->walk.ended)
            *at = (struct purge_place){.zone = at->zone + 1};
    }
    return said || run->n_changes == 0 ? 0 : slice_put_place(run, place);
}

int slice_purge(struct store_log *s, struct purge *purge, size_t records_max,
                char why[COMMIT_WHY_BYTES])
{
    struct slice_run run = {.s = s,
                            .zone = s->apply.zone,
                            .n_max = records_max,
                            .pages_max = schedule_pages(s, PURGE_PAGES_MAX)};
    struct pass_place place = s->apply.pass.place;
    struct purge_place at = purge->at;
    int r, rc;

    fault_guard_enter();
    rc = layers_txn_begin(&s->layers, &run.txn);
    r = lmdb_txn_result(rc, false, why);
    if (rc == 0)
        rc = purge_zones(&run, purge, &at, &place);
    if (r == COMMIT_OK && rc == 0 && run.n_changes == 0)
        layers_txn_abort(&run.txn); /* nothing was purged, so nothing is written */
    else if (r == COMMIT_OK)
        r = slice_end(&run, rc, why);
    fault_guard_leave();
    if (r != COMMIT_OK)
        return r;
    purge->at = at;
    if (run.n_changes)
        s->apply.pass.place = place;
    atomic_fetch_add_explicit(&s->counts.n_purged, run.n_purged, memory_order_relaxed);
    return COMMIT_OK;
}
