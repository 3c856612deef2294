/* store_log_slice: one transaction of the apply thread.
 *
 * A slice covers a contiguous range of keys, so it dirties few pages for many records. It also
 * writes the summaries of the zones that it touches, so records, counts and leaves agree after any
 * crash. It merges by version (a replayed record may be on disk already), and reads the old record
 * from the page that it rewrites anyway.
 *
 * A zone's wipes come first, oldest first, then those of its entries that are newer than them. A
 * wipe's number is written into the summary by the transaction that deletes its last record: after
 * a crash it is done once more from the start, or known to be done.
 *
 * A slice is limited in records and in dirty pages, because the log's syncs wait behind a long
 * transaction. Dirty pages are estimated from the addresses of consecutive records. The pages of
 * large values that are replaced count too: the digest needs the whole old value, which may have to
 * be read from disk.
 *
 * The entries of indexes change in the transaction of their records (local_index_writer.h).
 *
 * Own records count in chunks instead of the summary (chunk_writer.h). They are written as part of
 * their band's last zone, whose summary keeps their highest version and the number of their wipes.
 *
 * An old record or summary that fails its checksum does not stop a slice. The new record is known
 * to be newer, or is a heal (store.h), and the zone is then recounted. A load's records are not
 * known to be newer, so a load leaves damaged records in place and reports an error.
 */
#include "proto/base/bytes.h"
#include "proto/base/number.h"
#include "storage/engine/store_log_impl.h"
#include "storage/engine/store_log_schedule.h"

#include "storage/disk/fault_guard.h"
#include "storage/engine/chunk_writer.h"
#include "storage/merge.h"
#include "storage/record_counts.h"

/* Most pages that a purge slice dirties; half a MB, behind which a sync of the log may wait. */
#define PURGE_PAGES_MAX 128u
/* Records that a purge changes before it offers its core: about 100 us. */
#define PURGE_YIELD_RECORDS 64u
/* Most pages that a load slice dirties: 8 MB. Sorted records fill adjacent pages, which are quick
 * to write. With half as many, loads are about a tenth slower. */
#define LOAD_PAGES_MAX 2000u
/* Cost of reading one zone's summary in a purge, counted as this many records. */
#define PURGE_ZONE_RECORDS 64u
/* Most misplaced records removed per transaction, because each removal re-reads the zone. */
#define SLICE_REMOVED_MAX 64u

struct slice_run {
    struct store_log *s;
    struct lmdb_txn txn;
    struct zone *zone;
    struct chunk_writer chunks;
    uint32_t number; /* of the zone */
    bool recount;    /* its summary is not to be trusted */
    bool spares;     /* leave damaged records in place and set met_damage */
    bool fences;     /* pages are to become full: lmdb_txn_fence */
    bool met_damage;
    bool unsure; /* the zone has records out of order, and the faulty ones are unknown */
    size_t n, n_max, pages_max;
    size_t n_ahead;        /* the value of n up to which pages are read ahead */
    size_t n_purged;       /* records removed */
    size_t n_changes;      /* of a purge: records removed or hollowed, and summaries renewed */
    uint64_t n_expiring;   /* expiring records written to the zone */
    uint64_t first_end_ms; /* their earliest moment */
    unsigned n_removed;    /* misplaced records removed */
};

static bool run_is_full(const struct slice_run *run)
{
    return run->n >= run->n_max || run->txn.n_pages >= run->pages_max;
}

/* True if the caller is to read ahead now. */
static bool run_reads_ahead(struct slice_run *run)
{
    if (run->n < run->n_ahead)
        return false;
    run->n_ahead = run->n + APPLY_AHEAD_RECORDS;
    return true;
}

/* ---- zones (all return LMDB codes) --------------------------------------------------------- */

/* Adds the zone's intact records to its summary. Stops early after removing a misplaced entry. */
static int count_until_removed(struct slice_run *run, bool *ret_removed)
{
    struct lmdb_sift sift;
    struct lmdb_record rec;
    struct state none = {0};
    int rc;

    *ret_removed = run->unsure = false;
    lmdb_txn_sift(&run->txn, zone_range(run->number), &sift);
    for (rc = lmdb_sift_next(&sift, &rec); rc == 0; rc = lmdb_sift_next(&sift, &rec)) {
        if (rec.order == LMDB_MISPLACED && run->n_removed < SLICE_REMOVED_MAX) {
            rc = lmdb_txn_remove(&run->txn, ret_removed);
            if (rc != 0 || *ret_removed)
                return rc;
        }
        run->unsure = run->unsure || rec.order != LMDB_IN_ORDER;
        if (rec.error == 0 && zone_of(rec.token) == run->number)
            zone_change(run->zone, rec.token, &rec.key, &none, &rec.state);
    }
    return rc == LMDB_SIFT_END ? 0 : rc;
}

/* Rebuilds the summary from the intact records. Keeps max_version, wiped and what is of chunks. */
static int zone_recount(struct slice_run *run)
{
    struct zone *z = run->zone;
    struct version max = z->info.max_version;
    uint64_t wiped = z->wiped, n_own_tombstones = z->n_own_tombstones;
    bool removed;
    int rc;

    do {
        zone_clear(z);
        z->info.max_version = max;
        z->wiped = wiped;
        z->n_own_tombstones = n_own_tombstones;
        rc = count_until_removed(run, &removed);
        run->n_removed += removed;
    } while (rc == 0 && removed);
    return rc;
}

static int zone_begin(struct slice_run *run, uint32_t number)
{
    struct slice bytes;
    int rc = lmdb_txn_zone_get(&run->txn, number, &bytes);

    run->number = number;
    run->recount = false;
    run->n_expiring = 0;
    run->first_end_ms = UINT64_MAX;
    run->chunks.txn = &run->txn;
    run->chunks.zone = run->zone;
    run->chunks.records_max = run->s->chunk_records;
    zone_clear(run->zone);
    if (rc == 0 && bytes.data && zone_decode(bytes, number, run->zone) < 0) {
        zone_clear(run->zone);
        run->recount = true;
        /* A zone whose summary was damaged at open has no pending wipes. */
        if (run->s->zone_wiped[number] != WIPE_UNKNOWN)
            run->zone->wiped = run->s->zone_wiped[number];
        if (zone_ends_band(number))
            rc = chunk_writer_tell_zone(&run->chunks, order_band(zone_range(number).last));
    }
    return rc;
}

static int zone_end(struct slice_run *run)
{
    uint8_t bytes[ZONE_BYTES_MAX];
    int rc = chunk_writer_close(&run->chunks);
    size_t len;

    if (rc == 0 && run->recount)
        rc = zone_recount(run);
    if (rc != 0)
        return rc;
    len = zone_encode(run->zone, run->number, bytes);
    if (run->n_expiring > 0)
        purge_note_moments(run->s, run->number, run->first_end_ms, run->n_expiring);
    /* If the transaction fails, this count is corrected when the zone is next written. */
    atomic_store_explicit(&run->s->zone_tombstones[run->number],
                          run->zone->info.n_tombstones + run->zone->n_own_tombstones,
                          memory_order_relaxed);
    run->txn.n_pages += 1 + len / 4096;
    return lmdb_txn_zone_put(&run->txn, run->number, slice_of(bytes, len));
}

/* ---- records ------------------------------------------------------------------------------- */

/* Call before a record is written or deleted. */
static int record_begin(struct slice_run *run, const struct key *key, struct slice store_key)
{
    return bucket_is_own(key->bucket) ? chunk_writer_enter(&run->chunks, store_key) : 0;
}

static void record_change(struct slice_run *run, uint64_t token, const struct key *key,
                          struct slice store_key, const struct state *old, const struct state *new)
{
    if (lmdb_has_derived(&run->s->env))
        local_index_writer_change(&run->s->indexes.writer, &run->txn, key->bucket, store_key, old,
                                  new);
    if (bucket_is_own(key->bucket))
        chunk_writer_change(&run->chunks, key, old, new);
    else
        zone_change(run->zone, token, key, old, new);
}

static int merge_record(struct slice_run *run, uint64_t token, const struct key *key,
                        struct slice store_key, const struct state *state)
{
    struct state old;
    int error, rc = record_begin(run, key, store_key);

    if (rc != 0)
        return rc;
    rc = lmdb_txn_insert(&run->txn, store_key, state, &old, &error);
    run->n++;
    if (record_counts_is_expiring(state) && !bucket_is_own(key->bucket)) {
        run->n_expiring++;
        run->first_end_ms = min_u64(run->first_end_ms, state->expires_ms);
    }
    if (rc == LMDB_INSERTED) {
        record_change(run, token, key, store_key, &old, state);
        return 0;
    }
    if (rc != 0)
        return rc;
    if (error < 0 && run->spares) {
        run->met_damage = true;
        return 0;
    }
    if (error < 0) {
        *(bucket_is_own(key->bucket) ? &run->chunks.recounts : &run->recount) = true;
        old = (struct state){0};
    }
    if (merge_states(&old, state) != OUTCOME_STORED)
        return 0;
    record_change(run, token, key, store_key, &old, state);
    return lmdb_txn_replace(&run->txn, store_key, state);
}

static int wipe_whole(struct slice_run *run, const struct lmdb_record *rec)
{
    struct state none = {0};
    int rc = record_begin(run, &rec->key, rec->store_key);

    if (rc != 0)
        return rc;
    record_change(run, rec->token, &rec->key, rec->store_key, &rec->state, &none);
    return lmdb_txn_delete(&run->txn);
}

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
    lmdb_txn_sift(&run->txn, range, &sift);
    sift.strays = true;
    for (rc = lmdb_sift_next(&sift, &rec); rc == 0; rc = lmdb_sift_next(&sift, &rec)) {
        bool inside =
            !scan_span_is_below(&span, rec.store_key) && !scan_span_is_above(&span, rec.store_key);

        if (rec.error == 0 && inside) {
            *ret_more = run->recount = true;
            return wipe_whole(run, &rec);
        }
        if (rec.error == 0 || !(inside || rec.order == LMDB_MISPLACED))
            continue;
        run->recount = true;
        if (rec.error == -ERR_FORMAT) { /* intact, only of a newer format */
            *ret_more = true;
            return lmdb_txn_delete(&run->txn);
        }
        rc = lmdb_txn_remove(&run->txn, ret_more);
        /* Retry in a fresh transaction, which can judge better. */
        if (rc == 0 && !*ret_more && run->txn.touched) {
            run->n = run->n_max;
            *ret_more = true;
        }
        if (rc != 0 || *ret_more)
            return rc;
    }
    return rc == LMDB_SIFT_END ? 0 : rc;
}

/* Deletes the range's records: by searches while those find intact ones, then by wipe_hidden.
 * *ret_more: the slice is full and records may remain. Damaged records leave their counts behind,
 * so in the end an interval's chunks are made anew: only those at its two ends have records. */
static int wipe_records(struct slice_run *run, struct store_range range, bool *ret_more)
{
    struct lmdb_record rec;
    int rc;

    run->n_ahead = 0;
    for (*ret_more = true; *ret_more && !run_is_full(run); run->n += *ret_more) {
        rc = lmdb_txn_seek(&run->txn, range, (struct slice){0}, &rec);
        if (rc == 0 && rec.store_key.len && run_reads_ahead(run))
            read_ahead_of_walk(run->s, range, rec.store_key);
        if (rc == 0 && rec.store_key.len && rec.error == 0)
            rc = wipe_whole(run, &rec);
        else if (rc == 0)
            rc = wipe_hidden(run, range, ret_more);
        if (rc != 0)
            return rc;
    }
    if (*ret_more || !store_range_is_interval(&range))
        return 0;
    return chunk_writer_recount(&run->chunks, range.low, range.high, 0);
}

/* ---- a pass -------------------------------------------------------------------------------- */

static int apply_wipes(struct slice_run *run, const struct table *t, struct pass *pass,
                       bool *ret_more)
{
    const struct table_wipe *w;

    *ret_more = false;
    while ((w = table_next_wipe(t, pass->zone, pass->wipe))) {
        int rc = wipe_records(run, w->range, ret_more);

        if (rc != 0 || *ret_more)
            return rc;
        run->zone->wiped = w->number > run->zone->wiped ? w->number : run->zone->wiped;
        run->s->zone_wiped[pass->zone] = run->zone->wiped;
        pass->wipe = (uint32_t)(w - t->wipes) + 1;
    }
    return 0;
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
        if (run_is_full(run))
            return 0;
        if (run_reads_ahead(run))
            read_ahead_of_pass(run->s, pass);
        pass->n_applied++;
        pass->written += table_disk_bytes(store_key.len, &state);
        if (t->n_wipes == 0 || table_judge(t, store_key, it.entry) == 1) {
            rc = merge_record(run, token, &key, store_key, &state);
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
    int rc = zone_begin(run, pass->zone);

    if (rc == 0)
        rc = apply_wipes(run, t, pass, ret_more);
    if (rc == 0 && !*ret_more)
        rc = apply_entries(run, t, pass, ret_more);
    return rc == 0 ? zone_end(run) : rc;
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
    rc = facts_write(s, &run->txn, pass->durable);
    if (rc == 0)
        rc = lmdb_txn_number_put(&run->txn, META_NAME_APPLIED, pass->seq);
    pass->finished = rc == 0;
    pass->written = pass->written_at_end; /* includes entries that were replaced in memory */
    return rc;
}

/* Writes s:place, so that a replay skips what passes have written. */
static int put_place(struct slice_run *run, const struct pass_place *place)
{
    uint8_t bytes[PASS_PLACE_BYTES];

    return lmdb_txn_fact_put(&run->txn, slice_str(META_NAME_PLACE),
                             pass_place_encode(place, bytes));
}

/* Records that the zone is completely applied, and moves to the next. */
static void end_zone(struct pass *pass, uint32_t part)
{
    pass_place_raise(&pass->place, pass->zone, pass->seq_of[part]);
    pass_to_zone(pass, pass->zone + 1);
}

static int fill(struct slice_run *run, struct pass *pass)
{
    uint32_t begin = pass->zone;
    bool more = false;
    int rc = 0;

    if (pass->after_len == 0)
        pass_to_zone(pass, pass->zone);
    while (pass->zone < ZONES && !run_is_full(run)) {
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
    }
    if (pass->zone > begin)
        rc = put_place(run, &pass->place);
    return rc == 0 && pass->zone == ZONES ? finish_pass(run, pass) : rc;
}

/* ---- a purge ------------------------------------------------------------------------------- */

static struct store_range purge_range(const struct purge *purge, uint32_t zone)
{
    struct store_range range = zone_range(zone);

    range.first = range.first > purge->range.first ? range.first : purge->range.first;
    range.last = range.last < purge->range.last ? range.last : purge->range.last;
    return range;
}

static int hollow_record(struct slice_run *run, const struct lmdb_record *rec)
{
    uint8_t hash[STATE_HASH_BYTES], store_key[STORE_KEY_BYTES_MAX];
    struct state hollow = merge_hollow(&rec->state, hash);
    int rc = record_begin(run, &rec->key, rec->store_key);

    if (rc != 0)
        return rc;
    record_change(run, rec->token, &rec->key, rec->store_key, &rec->state, &hollow);
    memcpy(store_key, rec->store_key.data, rec->store_key.len); /* it lies in the page to change */
    return lmdb_txn_replace(&run->txn, slice_of(store_key, rec->store_key.len), &hollow);
}

/* Until the walk has ended, or the slice is full. */
static int purge_records(struct slice_run *run, struct purge_place *at)
{
    struct lmdb_purge *walk = &at->walk;
    struct lmdb_record rec;

    walk->seeks = true;
    run->n_ahead = 0;
    while (!walk->ended && !run_is_full(run)) {
        bool removes;
        int rc;

        if (run_reads_ahead(run))
            read_ahead_of_walk(run->s, walk->range, slice_of(walk->after, walk->after_len));
        rc = lmdb_txn_purge_next(&run->txn, walk, &run->n, min_u64(run->n_max, run->n_ahead), &rec);
        if (rc != 0)
            return rc;
        if (!rec.store_key.len)
            continue;
        removes = purge_rule_apply(walk->what, rec.key.bucket, &rec.state) == PURGE_RULE_REMOVED;
        rc = removes ? wipe_whole(run, &rec) : hollow_record(run, &rec);
        if (rc != 0)
            return rc;
        run->n_purged += removes;
        if (++run->n_changes % PURGE_YIELD_RECORDS == 0)
            schedule_yield(run->s);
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
    int rc = lmdb_txn_piece(&run->txn, low, &piece);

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
    }
    return rc == 0 ? chunk_writer_close(&run->chunks) : rc;
}

static int purge_chunks(struct slice_run *run, const struct purge *purge, struct purge_place *at)
{
    int rc = 0;

    run->chunks.floor_ms = purge_rule_reach(&purge->what).expiry_ms;
    for (;;) {
        at->walk.ended = slice_compare(store_bound_slice(&at->chunk), purge->range.high) >= 0;
        if (rc != 0 || at->walk.ended || run_is_full(run))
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
    int rc = zone_begin(run, at->zone);

    if (rc == 0)
        rc = store_range_is_interval(&purge->range) ? purge_chunks(run, purge, at)
                                                    : purge_hashed(run, purge, at);
    return rc == 0 && run->n_changes > n_before ? zone_end(run) : rc;
}

static int purge_zones(struct slice_run *run, const struct purge *purge, struct purge_place *at,
                       struct pass_place *place)
{
    uint32_t last = zone_of(purge->range.last);
    bool said = true;
    uint64_t seq;

    while (at->zone <= last && !run_is_full(run)) {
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
    return said || run->n_changes == 0 ? 0 : put_place(run, place);
}

/* ---- transactions -------------------------------------------------------------------------- */

/* Commits the transaction if rc, the result of filling it, is 0; otherwise aborts it. */
static int run_end(struct slice_run *run, int rc, char why[COMMIT_WHY_BYTES])
{
    rc = local_index_writer_close(&run->s->indexes.writer, rc);
    if (rc == 0)
        return lmdb_txn_result(lmdb_txn_commit(&run->txn), true, why);
    lmdb_txn_abort(&run->txn);
    return lmdb_txn_result(rc, false, why);
}

int slice_apply(struct store_log *s, struct pass *pass, size_t records_max,
                char why[COMMIT_WHY_BYTES])
{
    struct slice_run run = {
        .s = s, .zone = s->apply.zone, .n_max = records_max, .pages_max = pass->pages_max};
    struct pass next = *pass;
    int r, rc;

    fault_guard_enter();
    rc = lmdb_txn_begin(&s->env, &run.txn);
    r = rc == 0 ? run_end(&run, fill(&run, &next), why) : lmdb_txn_result(rc, false, why);
    fault_guard_leave();
    if (r == COMMIT_OK)
        *pass = next;
    return r;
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
    rc = lmdb_txn_begin(&s->env, &run.txn);
    r = lmdb_txn_result(rc, false, why);
    if (rc == 0)
        rc = purge_zones(&run, purge, &at, &place);
    if (r == COMMIT_OK && rc == 0 && run.n_changes == 0)
        lmdb_txn_abort(&run.txn); /* nothing was purged, so nothing is written */
    else if (r == COMMIT_OK)
        r = run_end(&run, rc, why);
    fault_guard_leave();
    if (r != COMMIT_OK)
        return r;
    purge->at = at;
    if (run.n_changes)
        s->apply.pass.place = place;
    atomic_fetch_add_explicit(&s->counts.n_purged, run.n_purged, memory_order_relaxed);
    return COMMIT_OK;
}

/* Sets a fence if the load's last item is in the zone that begins now. */
static int load_fence(struct slice_run *run, const struct load *load, struct lmdb_fence *ret)
{
    struct slice last = load->items[load->n - 1].key;

    ret->len = 0;
    if (!run->fences || zone_of(store_cursor_token(last)) != run->number)
        return 0;
    return lmdb_txn_fence(&run->txn, last, ret);
}

static int load_zone_end(struct slice_run *run, struct lmdb_fence *fence)
{
    int rc = lmdb_txn_fence_end(&run->txn, fence);

    return rc == 0 ? zone_end(run) : rc;
}

static int load_items(struct slice_run *run, struct load *load)
{
    struct lmdb_fence fence = {0};
    bool open = false;
    int rc = 0;

    run->met_damage = false;
    run->n_ahead = 0;
    for (; rc == 0 && load->tried_item < load->n && !run_is_full(run); load->tried_item++) {
        const struct load_item *item = &load->items[load->tried_item];
        uint64_t token;
        struct key key;

        if (store_key_decode(item->key, &token, &key) < 0)
            continue; /* cannot happen: load_new encoded the key */
        if (run_reads_ahead(run))
            read_ahead_of_load(run->s, load);
        if (open && zone_of(token) != run->number) {
            rc = load_zone_end(run, &fence);
            open = false;
        }
        if (rc == 0 && !open)
            rc = zone_begin(run, zone_of(token));
        if (rc == 0 && !open)
            rc = load_fence(run, load, &fence);
        open = true;
        if (rc == 0)
            rc = merge_record(run, token, &key, item->key, &item->state);
    }
    load->met_damage = run->met_damage;
    return rc == 0 && open ? load_zone_end(run, &fence) : rc;
}

static int load_all(struct slice_run *run, struct load *loads)
{
    int rc = 0;

    for (struct load *load = loads; load; load = load->next) {
        load->tried_item = load->next_item;
        load->met_damage = false;
    }
    for (struct load *load = loads; rc == 0 && load && !run_is_full(run); load = load->next)
        rc = load_items(run, load);
    return rc;
}

/* Runs one transaction of loads. *ret_lost: a fence was lost and nothing was written; retry without
 * fences. */
static int try_load(struct store_log *s, struct load *loads, size_t records_max, bool fences,
                    bool *ret_lost, char why[COMMIT_WHY_BYTES])
{
    struct slice_run run = {.s = s,
                            .zone = s->apply.zone,
                            .n_max = records_max,
                            .pages_max = LOAD_PAGES_MAX,
                            .spares = true,
                            .fences = fences};
    int rc = lmdb_txn_begin(&s->env, &run.txn);

    *ret_lost = false;
    if (rc != 0)
        return lmdb_txn_result(rc, false, why);
    rc = load_all(&run, loads);
    *ret_lost = rc == LMDB_FENCE_LOST;
    return run_end(&run, rc, why);
}

int slice_load(struct store_log *s, struct load *loads, size_t records_max,
               char why[COMMIT_WHY_BYTES])
{
    bool lost;
    int r;

    fault_guard_enter();
    r = try_load(s, loads, records_max, true, &lost, why);
    if (lost)
        r = try_load(s, loads, records_max, false, &lost, why);
    fault_guard_leave();
    for (struct load *load = loads; r == COMMIT_OK && load; load = load->next) {
        load->next_item = load->tried_item;
        if (load->met_damage)
            load->error = -ERR_CORRUPT;
    }
    return r;
}

/* ---- rebuilding a summary ------------------------------------------------------------------ */

static int remake(struct slice_run *run, const struct remake *what, struct version *ret_before)
{
    int rc = zone_begin(run, what->zone);

    /* What chunks have told a summary that was lost is news to the owner, too. */
    *ret_before = !run->recount ? run->zone->info.max_version : (struct version){0};
    if (what->first.len == 0)
        run->recount = true;
    else if (rc == 0)
        rc = chunk_writer_recount(&run->chunks, store_bound_slice(&what->first),
                                  store_bound_slice(&what->last), SLICE_REMOVED_MAX);
    return rc == 0 ? zone_end(run) : rc;
}

int slice_remake(struct store_log *s, struct remake *what, char why[COMMIT_WHY_BYTES])
{
    struct slice_run run = {.s = s, .zone = s->apply.zone};
    struct version before = {0};
    int r, rc;

    what->error = 0;
    fault_guard_enter();
    rc = lmdb_txn_begin(&s->env, &run.txn);
    if (rc == 0) {
        rc = remake(&run, what, &before);
        what->error =
            run.unsure || run.chunks.is_unsure || lmdb_err(rc) == -ERR_CORRUPT ? -ERR_CORRUPT : 0;
        r = run_end(&run, rc, why);
    } else {
        r = lmdb_txn_result(rc, false, why);
    }
    fault_guard_leave();
    if (r == COMMIT_OK && version_compare(run.zone->info.max_version, before) > 0)
        zone_tell_owner(s, what->zone, run.zone->info.max_version);
    if (r == COMMIT_OK && what->first.len > 0)
        atomic_fetch_add(&s->n_cells_remade, 1);
    /* A rebuild that damage stopped leaves the store no worse than before; other errors count. */
    return lmdb_err(rc) == -ERR_CORRUPT ? COMMIT_OK : r;
}
