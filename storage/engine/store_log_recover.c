/* store_log_recover: replays the log of the previous process into the tables.
 *
 * Every record after the applied sequence number is merged into the tables again, by version. Some
 * may be on disk already. That is harmless: the apply thread merges by version too, and until then
 * reads look at both. Records that passes had written (pass_place) are skipped, because their
 * memory had been reused. A wipe hides the table entries before it. A wipe that is done (its number
 * is in the zone's summary) does not hide the data file, whose records came later. Tables are
 * chosen by token, because the number of workers may have changed.
 *
 * The log's id is written into the data file before anything is appended, so a log and a data file
 * that do not belong together are refused. A new log counts its groups from 1 on: the same
 * transaction resets the applied positions of the old log.
 */
#include "proto/base/bytes.h"
#include "storage/engine/store_log_impl.h"

#include <stdio.h>
#include <stdlib.h>

#include "storage/disk/fault_guard.h"
#include "storage/log/clean_mark.h"

/* Notes a replayed record. The disk may hold a newer state from a load, which is not in the log. */
static void note_record(struct store_log *s, uint32_t zone, uint64_t lsn)
{
    struct part *p = &s->parts[part_of(s, zone_range(zone).first)];

    atomic_store(&p->active_last, lsn);
    p->loaded_lsn = lsn;
    atomic_store(&s->zone_unsettled[zone], lsn);
}

static void note_entry(struct part *p, uint64_t lsn)
{
    if (atomic_load(&p->active_first) == LSN_NONE)
        atomic_store(&p->active_first, lsn);
    p->active->lsn_last = lsn;
}

static int replay_state(struct store_log *s, uint64_t seq, uint64_t lsn, struct slice store_key,
                        struct state state)
{
    const struct memtable_entry *e;
    struct table_need need = {0};
    struct part *p;
    struct key key = {0};
    uint64_t token = 0;
    int r = store_key_decode(store_key, &token, &key);

    if (r < 0)
        return r;
    p = &s->parts[part_of(s, token)];
    zone_saw(s, token, key.bucket, state.version);
    if (pass_place_is_behind(&s->apply.pass.place, token, seq))
        return 0;
    note_record(s, zone_of(token), lsn);
    if (p->active->n_wipes > 0 &&
        table_find(p->active, store_key, store_key_hash(store_key), &e) >= 0 && e &&
        version_compare(e->version, state.version) >= 0)
        return 0;
    table_need_add(&need, token, store_key.len + state.value.len);
    r = table_reserve(p->active, &need, atomic_load(&s->part_bytes_max));
    if (r < 0)
        return r;
    if (p->active->n_wipes > 0)
        table_put(p->active, store_key, &state, lsn, NULL);
    else if (!table_put_newer(p->active, store_key, &state, lsn))
        return 0;
    part_note_put(p, key.bucket, store_key, &state);
    note_entry(p, lsn);
    return 0;
}

static int replay_wipe(struct store_log *s, uint64_t lsn, struct slice payload)
{
    struct store_range range;
    uint64_t number;
    int r = log_record_wipe_decode(payload, &range, &number);

    if (r == 0 && range.first > range.last)
        r = -ERR_CORRUPT;
    if (r < 0)
        return r;
    if (number > atomic_load(&s->wipe_number))
        atomic_store(&s->wipe_number, number);
    for (uint32_t z = zone_of(range.first); r == 0 && z <= zone_of(range.last); z++) {
        struct store_range zone = zone_range(z);
        struct part *p = &s->parts[part_of(s, zone.first)];

        if (s->zone_wiped[z] == WIPE_UNKNOWN)
            return -ERR_CORRUPT; /* repeating the wipe might delete records loaded since */
        zone.first = zone.first > range.first ? zone.first : range.first;
        zone.last = zone.last < range.last ? zone.last : range.last;
        zone.low = range.low;
        zone.high = range.high;
        r = table_wipe(p->active, zone, lsn, number, number <= s->zone_wiped[z]);
        if (r == 0) {
            note_record(s, z, lsn);
            note_entry(p, lsn);
        }
    }
    return r;
}

static int on_record(void *ctx, struct log_pos pos, uint64_t lsn, uint8_t type,
                     struct slice payload)
{
    struct store_log *s = ctx;
    struct slice name, value, store_key;
    struct state state;
    int r;

    switch ((enum log_type)type) {
    case LOG_STATE:
        r = log_record_state_decode(payload, &store_key, &state);
        return r < 0 ? r : replay_state(s, pos.seq, lsn, store_key, state);
    case LOG_STATES:
        do {
            r = log_record_states_take(&payload, &store_key, &state);
            r = r < 0 ? r : replay_state(s, pos.seq, lsn, store_key, state);
        } while (r == 0 && payload.len > 0);
        return r;
    case LOG_FACT:
        r = log_record_fact_decode(payload, &name, &value);
        return r < 0 ? r : facts_replay(s, name, value, lsn);
    case LOG_WIPE:
        return replay_wipe(s, lsn, payload);
    }
    return -ERR_FORMAT;
}

/* ---- what the data file says --------------------------------------------------------------- */

static int read_number(struct store_log *s, const char *name, uint64_t *ret)
{
    struct slice value;
    int r = lmdb_env_fact(&s->env, 0, slice_str(name), &value);

    *ret = 0;
    if (r != 0)
        return r < 0 ? r : 0;
    if (value.len != 8)
        return -ERR_CORRUPT;
    *ret = bytes_get_le(value.data, 8);
    return 0;
}

static int read_place(struct store_log *s)
{
    struct slice value;
    int r = lmdb_env_fact(&s->env, 0, slice_str(META_NAME_PLACE), &value);

    return r == 0 ? pass_place_decode(value, &s->apply.pass.place) : r < 0 ? r : 0;
}

/* A damaged summary is rebuilt when its zone is next written. Until then every put in the zone
 * looks up the old record. */
static int read_zone(struct store_log *s, uint32_t number)
{
    struct store_info info;
    struct slice bytes;
    struct version none = {0};
    uint64_t wiped = 0;
    int r = lmdb_env_zone(&s->env, 0, number, &bytes);

    if (r != 0)
        return r < 0 ? r : 0;
    r = zone_decode_info(bytes, number, &info, &wiped);
    if (r == -ERR_CORRUPT) {
        zone_saw_in_any(s, number, (struct version){UINT64_MAX, UINT64_MAX});
        s->zone_wiped[number] = WIPE_UNKNOWN;
        return 0;
    }
    if (r < 0)
        return r;
    info.n_tombstones += zone_own_tombstones(bytes);
    if (info.n_records + info.n_tombstones > 0 || version_compare(info.max_version, none) > 0)
        zone_saw_in_any(s, number, info.max_version);
    atomic_store_explicit(&s->zone_tombstones[number], info.n_tombstones, memory_order_relaxed);
    s->zone_wiped[number] = wiped;
    if (wiped > atomic_load(&s->wipe_number))
        atomic_store(&s->wipe_number, wiped);
    return 0;
}

static int read_all(struct store_log *s)
{
    int r = lmdb_snapshot_next(&s->env, 0);

    if (r < 0)
        return r;
    r = read_number(s, META_NAME_LOG_ID, &s->log_id);
    if (r == 0)
        r = read_number(s, META_NAME_APPLIED, &s->applied_seq);
    if (r == 0)
        r = read_place(s);
    if (r == 0)
        r = indexes_recover(s);
    for (uint32_t z = 0; r == 0 && z < ZONES; z++)
        r = read_zone(s, z);
    lmdb_snapshots_end(&s->env, 0);
    return r;
}

static int put_new_log(struct store_log *s, uint64_t id)
{
    uint8_t bytes[PASS_PLACE_BYTES];
    struct lmdb_txn t;
    int rc = lmdb_txn_begin(&s->env, &t);

    if (rc != 0)
        return rc;
    rc = lmdb_txn_number_put(&t, META_NAME_LOG_ID, id);
    if (rc == 0)
        rc = lmdb_txn_number_put(&t, META_NAME_APPLIED, 0);
    if (rc == 0)
        rc = lmdb_txn_fact_put(&t, slice_str(META_NAME_PLACE),
                               pass_place_encode(&s->apply.pass.place, bytes));
    if (rc == 0)
        return lmdb_txn_commit(&t);
    lmdb_txn_abort(&t);
    return rc;
}

static int write_new_log(struct store_log *s, uint64_t id)
{
    int rc;

    s->log_id = id;
    s->applied_seq = 0;
    memset(&s->apply.pass.place, 0, sizeof(s->apply.pass.place));
    fault_guard_enter();
    rc = put_new_log(s, id);
    fault_guard_leave();
    return lmdb_err(rc);
}

/* An empty log directory is fine for a backup without its log, but may be an unmounted device. */
static void warn_of_new_log(struct store_log *s, const char *dir)
{
    char sentence[STORE_WHY_BYTES];

    snprintf(sentence, sizeof(sentence),
             "the log directory %.150s was empty: a new log was begun there. If its device is not "
             "mounted, or this is the wrong directory, stop this node, and empty the right "
             "directory before the next start: the data file has all that its log held",
             dir);
    if (s->config.warn)
        s->config.warn(s->config.ctx, sentence);
}

int store_log_recover(struct store_log *s, const struct log_options *options, char *why)
{
    struct log_replay replay = {.record = on_record, .ctx = s};
    char log_why[LOG_WHY_BYTES] = "";
    uint64_t id;
    int r = read_all(s);

    if (r < 0) {
        snprintf(why, STORE_WHY_BYTES, "store %.200s: its metadata cannot be read", s->dir);
        return r;
    }
    replay.log_id = s->log_id;
    replay.applied_seq = s->applied_seq;
    replay.known_seq = pass_place_last(&s->apply.pass.place);
    replay.stopped = clean_mark_read(s->dir, s->log_id, &replay.last);
    r = log_open(options, &replay, &s->log, &id, log_why);
    if (r < 0) {
        snprintf(why, STORE_WHY_BYTES, "store %.150s: %.340s", s->dir, log_why);
        return r;
    }
    if (id != s->log_id && s->log_id != 0)
        warn_of_new_log(s, options->dir);
    r = id == s->log_id ? 0 : write_new_log(s, id);
    if (r < 0)
        snprintf(why, STORE_WHY_BYTES, "store %.200s: cannot write the id of its log", s->dir);
    if (r == 0 && !clean_mark_clear(s->dir)) { /* before anything is appended */
        snprintf(why, STORE_WHY_BYTES, "store %.200s: cannot remove " CLEAN_MARK_NAME " from it",
                 s->dir);
        r = -ERR_IO;
    }
    return r;
}
