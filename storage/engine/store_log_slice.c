/* store_log_slice: one transaction of the apply thread.
 *
 * A slice covers a contiguous range of keys, so it dirties few pages for many records. It also
 * writes the summaries of the zones that it touches, so records, counts and leaves agree after any
 * crash. It merges by version (a replayed record may be on disk already), and reads the old record
 * from the page that it rewrites anyway.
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
#include "storage/engine/store_log_slice.h"

#include "proto/base/number.h"
#include "storage/disk/fault_guard.h"
#include "storage/merge.h"
#include "storage/record_counts.h"

/* Most misplaced records removed per transaction, because each removal re-reads the zone. */
#define SLICE_REMOVED_MAX 64u

/* ---- zones (all return LMDB codes) --------------------------------------------------------- */

/* Adds the zone's intact records to its summary. Stops early after removing a misplaced entry. */
static int count_until_removed(struct slice_run *run, bool *ret_removed)
{
    struct layers_sift sift;
    struct lmdb_record rec;
    struct state none = {0};
    int rc;

    *ret_removed = run->unsure = false;
    layers_txn_sift(&run->txn, zone_range(run->number), (struct slice){0}, &sift);
    while ((rc = layers_sift_next(&sift, &rec)) == 0) {
        if (rec.order == LMDB_MISPLACED && run->n_removed < SLICE_REMOVED_MAX) {
            rc = lmdb_txn_remove(&run->txn.tree, ret_removed);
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

int slice_zone_begin(struct slice_run *run, uint32_t number)
{
    struct slice bytes;
    int rc = lmdb_txn_zone_get(&run->txn.tree, number, &bytes);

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

int slice_zone_end(struct slice_run *run)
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
    run->txn.tree.n_pages += 1 + len / 4096;
    return lmdb_txn_zone_put(&run->txn.tree, run->number, slice_of(bytes, len));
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

int slice_merge(struct slice_run *run, uint64_t token, const struct key *key,
                struct slice store_key, const struct state *state)
{
    struct state old;
    int error, rc = record_begin(run, key, store_key);

    if (rc != 0)
        return rc;
    rc = layers_txn_insert(&run->txn, store_key, state, &old, &error);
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
    return layers_txn_replace(&run->txn, store_key, state);
}

int slice_delete(struct slice_run *run, const struct lmdb_record *rec)
{
    struct state none = {0};
    int rc = record_begin(run, &rec->key, rec->store_key);

    if (rc != 0)
        return rc;
    record_change(run, rec->token, &rec->key, rec->store_key, &rec->state, &none);
    return layers_txn_delete(&run->txn, rec->store_key);
}

int slice_hollow(struct slice_run *run, const struct lmdb_record *rec)
{
    uint8_t hash[STATE_HASH_BYTES], store_key[STORE_KEY_BYTES_MAX];
    struct state hollow = merge_hollow(&rec->state, hash);
    int rc = record_begin(run, &rec->key, rec->store_key);

    if (rc != 0)
        return rc;
    record_change(run, rec->token, &rec->key, rec->store_key, &rec->state, &hollow);
    memcpy(store_key, rec->store_key.data, rec->store_key.len); /* it lies in the page to change */
    return layers_txn_replace(&run->txn, slice_of(store_key, rec->store_key.len), &hollow);
}

/* ---- transactions -------------------------------------------------------------------------- */

int slice_put_place(struct slice_run *run, const struct pass_place *place)
{
    uint8_t bytes[PASS_PLACE_BYTES];

    return lmdb_txn_fact_put(&run->txn.tree, slice_str(META_NAME_PLACE),
                             pass_place_encode(place, bytes));
}

int slice_end(struct slice_run *run, int rc, char why[COMMIT_WHY_BYTES])
{
    rc = local_index_writer_close(&run->s->indexes.writer, rc);
    if (rc == 0)
        return lmdb_txn_result(layers_txn_commit(&run->txn), true, why);
    layers_txn_abort(&run->txn);
    return lmdb_txn_result(rc, false, why);
}

/* ---- rebuilding a summary ------------------------------------------------------------------ */

static int remake(struct slice_run *run, const struct remake *what, struct version *ret_before)
{
    int rc = slice_zone_begin(run, what->zone);

    /* What chunks have told a summary that was lost is news to the owner, too. */
    *ret_before = !run->recount ? run->zone->info.max_version : (struct version){0};
    if (what->first.len == 0)
        run->recount = true;
    else if (rc == 0)
        rc = chunk_writer_recount(&run->chunks, store_bound_slice(&what->first),
                                  store_bound_slice(&what->last), SLICE_REMOVED_MAX);
    return rc == 0 ? slice_zone_end(run) : rc;
}

int slice_remake(struct store_log *s, struct remake *what, char why[COMMIT_WHY_BYTES])
{
    struct slice_run run = {.s = s, .zone = s->apply.zone};
    struct version before = {0};
    int r, rc;

    what->error = 0;
    fault_guard_enter();
    rc = layers_txn_begin(&s->layers, &run.txn);
    if (rc == 0) {
        rc = remake(&run, what, &before);
        what->error =
            run.unsure || run.chunks.is_unsure || lmdb_err(rc) == -ERR_CORRUPT ? -ERR_CORRUPT : 0;
        r = slice_end(&run, rc, why);
    } else {
        r = lmdb_txn_result(rc, false, why);
    }
    fault_guard_leave();
    if (r == COMMIT_OK && version_compare(run.zone->info.max_version, before) > 0)
        zone_tell_owner(s, what->zone, run.zone->info.max_version);
    if (r == COMMIT_OK)
        runs_convert_again(s); /* a damaged key may have hidden records from the conversion */
    if (r == COMMIT_OK && what->first.len > 0)
        atomic_fetch_add(&s->n_cells_remade, 1);
    /* A rebuild that damage stopped leaves the store no worse than before; other errors count. */
    return lmdb_err(rc) == -ERR_CORRUPT ? COMMIT_OK : r;
}
