/* test_store_expiry: what a purge does to expired records and to those of dropped buckets.
 *
 * The cases of the first part run against the model and a node's store. Those of the second part
 * are about tables, log, slices and summaries, which only a node's store has. Each case ends with a
 * check of the whole store: counts and leaves are those of a scan, and a scrub finds no damage.
 *
 * All records are written at WRITTEN_MS unless a case says otherwise.
 */
#include <unistd.h>

#include "storage/lmdb/store_lmdb_env.h"
#include "storage/merge.h"
#include "storage/zone.h"
#include "tests/model/log_shim.h"
#include "tests/model/scrub_rig.h"

#define WRITTEN_MS 100u
#define FLOOR_MS 2000u /* the clock of all floors */
#define LATE_MS 900000u
#define ZONE 5u
#define SLICE_RECORDS 100u
#define SEGMENT_BYTES (1u << 20)
#define HLC(ms) ((uint64_t)(ms) << 16)

/* A record. Its number is its key, and its leaf in ZONE. */
struct sample {
    unsigned number;
    uint32_t bucket; /* 0: the default */
    uint64_t written_ms, expires_ms;
    size_t len; /* of the value; 0: 20 */
    bool deleted, hollow;
};

enum left {
    GONE,
    HOLLOW,
    WHOLE
};

static uint8_t values[LIMIT_VALUE_BYTES];

static uint64_t token_of_number(unsigned number)
{
    return zone_range(ZONE).first + ((uint64_t)number << (64 - STORE_LEAF_BITS));
}

/* The result borrows *s and hash. */
static struct store_op op_of(const struct sample *s, uint8_t hash[STATE_HASH_BYTES])
{
    size_t len = s->len ? s->len : 20;
    struct store_op op = rig_merge_op(slice_of(&s->number, sizeof(s->number)),
                                      HLC(s->written_ms ? s->written_ms : WRITTEN_MS),
                                      slice_of(values, s->deleted ? 0 : len));

    op.token = token_of_number(s->number);
    op.key.bucket = s->bucket ? s->bucket : BUCKET_DEFAULT;
    op.state.deleted = s->deleted;
    op.state.expires_ms = s->expires_ms;
    if (s->hollow)
        op.state = merge_hollow(&op.state, hash);
    return op;
}

static struct store_done try_put(struct rig *rig, struct sample s)
{
    uint8_t hash[STATE_HASH_BYTES];
    struct store_op op = op_of(&s, hash);

    return rig_do(rig, &op);
}

static void put(struct rig *rig, struct sample s)
{
    assert_int_equal(try_put(rig, s).outcome, OUTCOME_STORED);
}

/* Puts records like `s` with the numbers from s.number up to `end`. */
static void put_many(struct rig *rig, struct sample s, unsigned end)
{
    for (; s.number < end; s.number++)
        put(rig, s);
}

/* What is left of the record. Fails if its key holds anything else. */
static enum left left_of(struct rig *rig, struct sample s)
{
    uint8_t hash[STATE_HASH_BYTES];
    struct store_op op = op_of(&s, hash);
    struct state found;
    uint64_t lsn;

    assert_int_equal(rig->s->ops->get(rig->s, 0, op.token, &op.key, &found, &lsn), 0);
    if (found.kind != STATE_NONE) {
        assert_int_equal(found.expires_ms, s.expires_ms);
        assert_int_equal(merge_digest(&op.key, &found), merge_digest(&op.key, &op.state));
        assert_true(found.hollow || slice_equal(found.value, op.state.value));
    }
    rig->s->ops->read_end(rig->s, 0);
    return found.kind == STATE_NONE ? GONE : found.hollow ? HOLLOW : WHOLE;
}

/* Floors by their moments. closed_ms 0: no floor has been closed. */
static struct store_purge floors(uint64_t closed_ms, uint64_t opened_ms)
{
    return (struct store_purge){.closed = {closed_ms ? HLC(FLOOR_MS) : 0, closed_ms},
                                .opened = {HLC(FLOOR_MS), opened_ms}};
}

static void purge(struct rig *rig, uint64_t closed_ms, uint64_t opened_ms)
{
    struct store_purge what = floors(closed_ms, opened_ms);

    rig_purge_with(rig, zone_range(ZONE), &what);
}

static void drop(struct rig *rig, uint32_t first, uint32_t last)
{
    const uint32_t range[] = {first, last};

    rig_purge_with(rig, zone_range(ZONE), &(struct store_purge){.dropped = {range, 1}});
}

static struct store_info info_of(struct rig *rig, struct store_buckets *buckets)
{
    struct store_info info;

    if (buckets)
        *buckets = (struct store_buckets){0};
    assert_int_equal(rig->s->ops->bucket_info(rig->s, 0, zone_range(ZONE), &info, buckets), 0);
    rig->s->ops->read_end(rig->s, 0);
    return info;
}

static struct store_stats stats_of(struct rig *rig)
{
    struct store_stats stats;

    assert_int_equal(rig->s->ops->stats(rig->s, 0, &stats), 0);
    return stats;
}

static void assert_sums_are_true(struct rig *rig)
{
    static struct wire_record items[ZONE_LEAVES];
    struct store_page page = {.items = items, .cap = ARRAY_LEN(items)};
    struct store_scan what;
    struct store_info told = info_of(rig, NULL), counted = {0};
    uint64_t leaves[ZONE_LEAVES], lsn;
    unsigned number;

    assert_int_equal(rig->s->ops->leaves(rig->s, 0, zone_range(ZONE), leaves, &lsn), 0);
    what = (struct store_scan){.range = zone_range(ZONE), .bytes_max = SIZE_MAX};
    assert_int_equal(rig->s->ops->scan(rig->s, 0, &what, &page), 0);
    assert_false(page.more);
    for (size_t i = 0; i < page.n; i++) {
        const struct state *s = &items[i].state;

        memcpy(&number, items[i].key.partition.data, sizeof(number));
        leaves[number] ^= merge_digest(&items[i].key, s);
        counted.n_tombstones += s->deleted || s->hollow;
        counted.n_bytes += sizeof(number) + s->value.len;
        if (s->expires_ms && !s->hollow) {
            counted.n_expiring++;
            assert_true(told.first_end_ms <= s->expires_ms);
        }
    }
    rig->s->ops->read_end(rig->s, 0);
    assert_int_equal(told.n_records, page.n);
    assert_int_equal(told.n_tombstones, counted.n_tombstones);
    assert_int_equal(told.n_expiring, counted.n_expiring);
    assert_int_equal(told.n_bytes, counted.n_bytes);
    for (size_t i = 0; i < ZONE_LEAVES; i++)
        assert_int_equal(leaves[i], 0);
}

static void assert_whole(struct rig *rig)
{
    struct store_scrub_place at = {.zone = ZONE};

    assert_sums_are_true(rig);
    while (at.zone == ZONE) {
        struct store_scrub slice = rig_scrub(rig, SCRUB_QUEUE, &at, SIZE_MAX);

        assert_int_equal(slice.error, 0);
        assert_int_equal(slice.n_bad, 0);
        assert_false(slice.remade);
        at = slice.next;
    }
}

/* ---- both engines -------------------------------------------------------------------------- */

/* What a closed floor at 500 ms and an opened one at 1000 ms leave. */
static const struct {
    struct sample s;
    enum left left;
} fates[] = {
    {{.number = 0}, WHOLE},
    {{.number = 1, .deleted = true}, GONE},
    {{.number = 2, .deleted = true, .written_ms = FLOOR_MS + 1}, WHOLE},
    {{.number = 3, .expires_ms = 500}, GONE},
    {{.number = 4, .expires_ms = 501}, HOLLOW},
    {{.number = 5, .expires_ms = 1000, .len = 1}, HOLLOW},
    {{.number = 6, .expires_ms = 1001}, WHOLE},
    {{.number = 7, .expires_ms = 1, .written_ms = FLOOR_MS}, GONE},
    {{.number = 8, .expires_ms = 1, .written_ms = FLOOR_MS + 1}, WHOLE},
    {{.number = 9, .expires_ms = 500, .hollow = true}, GONE},
    {{.number = 10, .expires_ms = 501, .hollow = true}, HOLLOW},
    {{.number = 11, .expires_ms = 600, .bucket = 7, .len = 50000}, HOLLOW},
    {{.number = 12, .expires_ms = 400, .bucket = 7, .len = 50000}, GONE},
    {{.number = 13, .expires_ms = LIMIT_EXPIRES_MS, .len = 50000}, WHOLE},
};

static void put_fates(struct rig *rig)
{
    for (size_t i = 0; i < ARRAY_LEN(fates); i++)
        put(rig, fates[i].s);
}

static void purge_fates(struct rig *rig)
{
    purge(rig, 500, 1000);
    for (size_t i = 0; i < ARRAY_LEN(fates); i++)
        assert_int_equal(left_of(rig, fates[i].s), fates[i].left);
}

static void records_in_memory_meet_their_fate(void **state)
{
    put_fates(*state);
    assert_sums_are_true(*state);
    purge_fates(*state);
    assert_int_equal(stats_of(*state).n_purged, 5);
}

static void records_on_disk_meet_their_fate(void **state)
{
    put_fates(*state);
    rig_reopen(*state);
    purge_fates(*state);
    rig_reopen(*state);
    purge_fates(*state);
}

/* As an import brings it: the floor's moment covers its expiry, but not its version. */
static void a_record_that_expired_before_it_was_written_goes(void **state)
{
    const struct sample s = {.expires_ms = 400, .written_ms = 1500};

    put(*state, s);
    purge(*state, 500, 500);
    assert_int_equal(left_of(*state, s), GONE);
}

static void a_closed_floor_needs_no_opened_one(void **state)
{
    const struct sample s = {.expires_ms = 400};

    put(*state, s);
    rig_purge_with(*state, zone_range(ZONE), &(struct store_purge){.closed = {HLC(FLOOR_MS), 500}});
    assert_int_equal(left_of(*state, s), GONE);
}

static void a_hollow_record_is_still_the_same_write(void **state)
{
    const struct sample s = {.expires_ms = 400}, newer = {.written_ms = WRITTEN_MS + 1};
    struct rig *rig = *state;

    put(rig, s);
    put(rig, (struct sample){.number = 1, .deleted = true});
    purge(rig, 0, 500);
    assert_int_equal(info_of(rig, NULL).n_tombstones, 2); /* an opened floor removes nothing */
    assert_int_equal(try_put(rig, s).outcome, OUTCOME_DUPLICATE);
    assert_int_equal(try_put(rig, (struct sample){.written_ms = 1}).outcome, OUTCOME_SUPERSEDED);
    assert_int_equal(left_of(rig, s), HOLLOW);
    put(rig, newer);
    purge(rig, 500, 500);
    assert_int_equal(left_of(rig, newer), WHOLE);
}

static void loaded_records_keep_moment_and_hollowness(void **state)
{
    static uint8_t hashes[ARRAY_LEN(fates)][STATE_HASH_BYTES];
    struct store_item items[ARRAY_LEN(fates)];

    for (size_t i = 0; i < ARRAY_LEN(fates); i++) {
        struct store_op op = op_of(&fates[i].s, hashes[i]);

        items[i] = (struct store_item){.token = op.token, .key = op.key, .state = op.state};
    }
    assert_int_equal(rig_load(*state, items, ARRAY_LEN(items)), 0);
    for (size_t i = 0; i < ARRAY_LEN(fates); i++)
        assert_int_equal(left_of(*state, fates[i].s), fates[i].s.hollow ? HOLLOW : WHOLE);
    purge_fates(*state);
}

static void unsound_states_are_refused(void **state)
{
    static const struct state bad[] = {
        {.kind = STATE_LWW, .deleted = true, .expires_ms = 1},
        {.kind = STATE_LWW, .hollow = true, .value = {values, STATE_HASH_BYTES}},
        {.kind = STATE_LWW, .hollow = true, .expires_ms = 1, .value = {values, 7}},
        {.kind = STATE_LWW, .expires_ms = LIMIT_EXPIRES_MS + 1}};
    struct rig *rig = *state;
    uint64_t lsn;

    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        struct store_op op = rig_merge_op(slice_str("k"), 1, (struct slice){0});

        op.state = bad[i];
        assert_int_equal(rig_submit(rig, 0, &op, 1, &lsn), -ERR_BAD_REQUEST);
    }
}

static void a_range_smaller_than_a_zone_is_purged_alone(void **state)
{
    const uint32_t dropped[] = {7, 7};
    struct store_purge what = floors(500, 1000);
    struct rig *rig = *state;
    struct sample s[30];

    what.dropped = (struct bucket_ids){dropped, 1};
    for (unsigned i = 0; i < ARRAY_LEN(s); i++) {
        s[i] = (struct sample){.number = i, .expires_ms = i % 3 ? 400 * (i % 3) : 0};
        s[i].bucket = i % 3 ? 0 : 7;
        put(rig, s[i]);
    }
    rig_purge_with(rig, (struct store_range){token_of_number(10), token_of_number(20) - 1}, &what);
    for (unsigned i = 0; i < ARRAY_LEN(s); i++)
        assert_int_equal(left_of(rig, s[i]), i / 10 != 1 ? WHOLE : i % 3 == 2 ? HOLLOW : GONE);
    assert_whole(rig);
    rig_purge_with(rig, zone_range(ZONE), &what);
    assert_int_equal(info_of(rig, NULL).n_records, 10);
}

static void a_dropped_bucket_goes_whatever_its_versions(void **state)
{
    struct rig *rig = *state;
    struct sample s[24];

    for (unsigned i = 0; i < ARRAY_LEN(s); i++) {
        s[i] = (struct sample){.number = i / 4, .bucket = 1 + i % 4, .written_ms = LATE_MS};
        s[i].deleted = i % 3 == 0;
        s[i].expires_ms = i % 3 == 1 ? LATE_MS : 0;
        put(rig, s[i]);
        if (i == ARRAY_LEN(s) / 2)
            rig_reopen(rig); /* half on disk, half in memory */
    }
    drop(rig, 3, 3);
    for (unsigned i = 0; i < ARRAY_LEN(s); i++)
        assert_int_equal(left_of(rig, s[i]), s[i].bucket == 3 ? GONE : WHOLE);
    put(rig, (struct sample){.number = 50, .bucket = 2});
    drop(rig, 2, 3);
    assert_int_equal(info_of(rig, NULL).n_records, ARRAY_LEN(s) / 2);
}

static void assert_bucket(struct store_bucket b, struct store_bucket want)
{
    assert_int_equal(b.id, want.id);
    assert_int_equal(b.n_records, want.n_records);
    assert_int_equal(b.n_tombstones, want.n_tombstones);
    assert_int_equal(b.n_bytes, want.n_bytes);
}

static void records_are_counted_by_bucket(void **state)
{
    static struct store_buckets b;
    struct rig *rig = *state;

    put_many(rig, (struct sample){0}, 5);
    put_many(rig, (struct sample){.bucket = 9, .len = 96, .expires_ms = 600}, 3);
    put_many(rig, (struct sample){.bucket = 2, .len = 6}, 4);
    rig_reopen(rig);
    put(rig, (struct sample){.bucket = 2, .deleted = true, .written_ms = WRITTEN_MS + 1});
    assert_int_equal(info_of(rig, &b).n_records, 12);
    assert_int_equal(b.n, 2);
    assert_bucket(b.list[0], (struct store_bucket){2, 4, 1, 34});
    assert_bucket(b.list[1], (struct store_bucket){9, 3, 0, 300});
    purge(rig, 500, 1000);
    info_of(rig, &b);
    assert_bucket(b.list[0], (struct store_bucket){2, 3, 0, 30});
    assert_bucket(b.list[1], (struct store_bucket){9, 3, 3, 36});
    purge(rig, 1000, 1000);
    info_of(rig, &b);
    assert_int_equal(b.n, 1);
}

static void a_bucket_that_found_the_list_full_is_dropped_too(void **state)
{
    const uint32_t last = STORE_BUCKETS_MAX + 10;
    static struct store_buckets b;
    struct rig *rig = *state;

    for (uint32_t id = 2; id <= last; id++)
        put(rig, (struct sample){.number = id, .bucket = id});
    rig_reopen(rig);
    info_of(rig, &b);
    assert_true(b.is_partial);
    drop(rig, last, last);
    assert_int_equal(info_of(rig, &b).n_records, last - 2);
    drop(rig, 100, last);
    assert_int_equal(info_of(rig, &b).n_records, 98);
    assert_false(b.is_partial);
    assert_int_equal(b.n, 98);
}

/* Puts large records until the store refuses one, also after a restart. Returns their number. */
static unsigned fill_up(struct rig *rig, struct sample s)
{
    for (unsigned n_refused = 0; n_refused < 2;) {
        if (rig->engine == RIG_MEM && s.number == 10)
            store_mem_set_full(rig->s, true);
        if (try_put(rig, s).error == 0) {
            n_refused = 0;
            s.number++;
        } else if (++n_refused < 2) {
            rig_reopen(rig);
        }
    }
    return s.number;
}

static void a_full_store_takes_hollow_records_and_makes_them(void **state)
{
    const struct sample large = {.expires_ms = 400, .len = 200000};
    struct sample more = {.number = 1000, .expires_ms = 400, .len = 200000};
    struct rig *rig = *state;
    unsigned n;

    rig_close(rig);
    rig_open(rig, rig->engine, STORE_LMDB_MAP_MIN);
    n = fill_up(rig, large);
    assert_int_equal(try_put(rig, more).error, -ERR_NO_SPACE);
    more.hollow = true;
    put(rig, more);
    purge(rig, 0, 500);
    assert_int_equal(info_of(rig, NULL).n_tombstones, n + 1);
    assert_int_equal(left_of(rig, large), HOLLOW);
    if (rig->engine == RIG_LOG) /* the values' pages are free again */
        put(rig, (struct sample){.number = 1001, .len = 200000});
}

/* ---- a node's store ------------------------------------------------------------------------ */

static _Atomic uint64_t n_looks;

int __real_lmdb_txn_purge_next(struct lmdb_txn *t, struct lmdb_purge *p, size_t *n, size_t n_max,
                               struct lmdb_record *ret);
int __wrap_lmdb_txn_purge_next(struct lmdb_txn *t, struct lmdb_purge *p, size_t *n, size_t n_max,
                               struct lmdb_record *ret);

int __wrap_lmdb_txn_purge_next(struct lmdb_txn *t, struct lmdb_purge *p, size_t *n, size_t n_max,
                               struct lmdb_record *ret)
{
    size_t before = *n;
    int rc = __real_lmdb_txn_purge_next(t, p, n, n_max, ret);

    n_looks += *n - before;
    return rc;
}

static void the_largest_value_is_replayed_and_hollowed(void **state)
{
    const struct sample s = {.expires_ms = 400, .len = LIMIT_VALUE_BYTES};
    struct rig *rig = *state;

    rig_close(rig);
    rig_segment_bytes = 0;
    rig_open(rig, RIG_LOG, RIG_MAP_BYTES);
    put(rig, s);
    rig_kill_and_reopen(rig);
    assert_int_equal(left_of(rig, s), WHOLE);
    purge(rig, 0, 500);
    assert_int_equal(left_of(rig, s), HOLLOW);
    assert_true(stats_of(rig).used_bytes < LIMIT_VALUE_BYTES / 8);
}

static void a_crash_brings_back_nothing_that_an_expired_record_hid(void **state)
{
    struct rig *rig = *state;

    for (size_t i = 0; i < ARRAY_LEN(fates); i++)
        put(rig, (struct sample){fates[i].s.number, fates[i].s.bucket, .written_ms = 1});
    put_fates(rig);
    for (unsigned round = 0; round < 3; round++) {
        rig_kill_and_reopen(rig);
        for (size_t i = 0; i < ARRAY_LEN(fates); i++)
            assert_true(left_of(rig, fates[i].s) >= fates[i].left);
        assert_whole(rig);
        purge_fates(rig);
    }
}

static void tables_with_nothing_due_stay_in_memory(void **state)
{
    struct rig *rig = *state;

    drop(rig, 2, 2);
    put(rig, (struct sample){.expires_ms = 501});
    purge(rig, 500, 500);
    drop(rig, 2, 2);
    assert_int_equal(stats_of(rig).n_in_memory, 1);
    rig_reopen(rig);
    put(rig, (struct sample){.expires_ms = 1, .written_ms = FLOOR_MS + 1});
    purge(rig, 500, 500);
    assert_int_equal(stats_of(rig).n_in_memory, 1);
}

static void a_zone_that_was_read_is_not_read_again_before_its_time(void **state)
{
    struct rig *rig = *state;
    struct store_info info;

    put_many(rig, (struct sample){.expires_ms = 400}, 10);
    put(rig, (struct sample){.number = 10, .expires_ms = 1500, .bucket = 2});
    put_many(rig, (struct sample){.number = 11, .expires_ms = LATE_MS}, 200);
    rig_reopen(rig);
    n_looks = 0;
    purge(rig, 399, 399);
    drop(rig, 3, 9);
    assert_int_equal(n_looks, 0);
    purge(rig, 500, 500);
    assert_int_equal(n_looks, 200);
    rig_reopen(rig);
    info = info_of(rig, NULL);
    assert_int_equal(info.first_end_ms, 1500);
    assert_in_range(info.due_ms, LATE_MS / 2, LATE_MS);
    purge(rig, 1499, 1499);
    assert_int_equal(n_looks, 200);
    purge(rig, 1500, 1500);
    assert_int_equal(info_of(rig, NULL).first_end_ms, LATE_MS);
}

/* The first record was replaced, so the summary's bound is too low and nothing is due. */
static void a_purge_that_finds_nothing_renews_the_summary_too(void **state)
{
    struct rig *rig = *state;

    put_many(rig, (struct sample){.expires_ms = 400}, 2);
    rig_reopen(rig);
    put_many(rig, (struct sample){.expires_ms = LATE_MS, .written_ms = WRITTEN_MS + 1}, 2);
    rig_reopen(rig);
    assert_int_equal(info_of(rig, NULL).first_end_ms, 400);
    purge(rig, 500, 500);
    assert_int_equal(info_of(rig, NULL).first_end_ms, LATE_MS);
}

/* The records arrive behind the walk, which will not see them. They are a third of what is left. */
static void puts_during_a_purge_count_in_the_renewed_summary(void **state)
{
    static struct sample s[100];
    static struct store_op ops[ARRAY_LEN(s)];
    static struct store_done dones[ARRAY_LEN(s)];
    const struct store_purge what = floors(500, 500);
    const struct sample tombstone = {.number = ZONE_LEAVES, .deleted = true};
    struct rig *rig = *state;
    struct store_info info;
    uint64_t lsn;

    put_many(rig, (struct sample){.number = 100, .expires_ms = 400}, 800);
    put_many(rig, (struct sample){.number = 800}, 1000);
    rig_reopen(rig);
    log_shim_hold_data_sync(0);
    assert_int_equal(rig->s->ops->purge(rig->s, RIG_WORKERS, 7, zone_range(ZONE), &what), 0);
    log_shim_wait_held();
    for (unsigned i = 0; i < ARRAY_LEN(s); i++) {
        s[i] = (struct sample){.number = i, .expires_ms = 700};
        ops[i] = op_of(&s[i], NULL);
    }
    assert_int_equal(rig_submit(rig, 0, ops, ARRAY_LEN(ops), &lsn), 0);
    rig_reap(rig, 0, dones, ARRAY_LEN(ops));
    /* The owner's purge of a tombstone in the next zone sends its table to disk. */
    put(rig, tombstone);
    assert_int_equal(rig->s->ops->purge(rig->s, 0, 8, zone_range(ZONE + 1), &what), 0);
    log_shim_let_go();
    rig_reap(rig, 0, dones, 1);
    rig_reap(rig, RIG_WORKERS, dones, 1);
    rig_reopen(rig);
    info = info_of(rig, NULL);
    assert_int_equal(info.n_records, 300);
    assert_int_equal(info.first_end_ms, 700);
    assert_int_equal(info.due_ms, 700);
}

/* A few expiring records are not worth a purge, until the others are gone. */
static void records_that_are_left_alone_become_due(void **state)
{
    struct rig *rig = *state;

    put(rig, (struct sample){.expires_ms = 400});
    put_many(rig, (struct sample){.number = 1, .expires_ms = LATE_MS}, 3);
    put_many(rig, (struct sample){.bucket = 2}, 100);
    purge(rig, 500, 500);
    assert_int_equal(info_of(rig, NULL).due_ms, UINT64_MAX);
    drop(rig, 2, 2);
    assert_int_equal(info_of(rig, NULL).due_ms, LATE_MS);
}

static void a_damaged_summary_hides_nothing_from_a_purge(void **state)
{
    struct fault_tampered bad;
    struct rig *rig = *state;

    put_many(rig, (struct sample){.expires_ms = 400}, 3 * SLICE_RECORDS);
    scrub_tamper(rig, TAMPER_SUMMARY, 1, 1, &bad);
    purge(rig, 500, 500);
    assert_int_equal(info_of(rig, NULL).n_records, 0);
}

/* A hash of a damaged value would make the damage look like an intact record. */
static void a_damaged_record_is_not_hollowed(void **state)
{
    const struct store_scrub_place at = {.zone = ZONE};
    struct fault_tampered bad;
    struct rig *rig = *state;

    put_many(rig, (struct sample){.expires_ms = 400, .len = 1000}, 10);
    scrub_tamper(rig, TAMPER_RECORD, 1, 1, &bad);
    purge(rig, 0, 500);
    assert_int_equal(info_of(rig, NULL).n_tombstones, 9);
    assert_int_equal(rig_scrub(rig, SCRUB_QUEUE, &at, SIZE_MAX).n_bad, 1);
    rig_wipe(rig, 0, UINT64_MAX);
    rig_reopen(rig);
}

/* ---- the table ----------------------------------------------------------------------------- */

static int set_up(void **state, enum rig_engine engine)
{
    static struct rig rig;

    rig_segment_bytes = SEGMENT_BYTES;
    rig_open(&rig, engine, RIG_MAP_BYTES);
    *state = &rig;
    return 0;
}

static int set_up_mem(void **state)
{
    return set_up(state, RIG_MEM);
}

static int set_up_log(void **state)
{
    return set_up(state, RIG_LOG);
}

static int tear_down(void **state)
{
    assert_whole(*state);
    rig_close(*state);
    return 0;
}

#define CASE(engine, run)                                                                          \
    {                                                                                              \
#engine ": " #run, run, set_up_##engine, tear_down, NULL                                   \
    }
#define BOTH(run) CASE(mem, run), CASE(log, run)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOTH(records_in_memory_meet_their_fate),
        BOTH(records_on_disk_meet_their_fate),
        BOTH(a_record_that_expired_before_it_was_written_goes),
        BOTH(a_closed_floor_needs_no_opened_one),
        BOTH(a_hollow_record_is_still_the_same_write),
        BOTH(loaded_records_keep_moment_and_hollowness),
        BOTH(unsound_states_are_refused),
        BOTH(a_range_smaller_than_a_zone_is_purged_alone),
        BOTH(a_dropped_bucket_goes_whatever_its_versions),
        BOTH(records_are_counted_by_bucket),
        BOTH(a_bucket_that_found_the_list_full_is_dropped_too),
        BOTH(a_full_store_takes_hollow_records_and_makes_them),
        CASE(log, the_largest_value_is_replayed_and_hollowed),
        CASE(log, a_crash_brings_back_nothing_that_an_expired_record_hid),
        CASE(log, tables_with_nothing_due_stay_in_memory),
        CASE(log, a_zone_that_was_read_is_not_read_again_before_its_time),
        CASE(log, a_purge_that_finds_nothing_renews_the_summary_too),
        CASE(log, puts_during_a_purge_count_in_the_renewed_summary),
        CASE(log, records_that_are_left_alone_become_due),
        CASE(log, a_damaged_summary_hides_nothing_from_a_purge),
        CASE(log, a_damaged_record_is_not_hollowed),
    };

    /* Syncs are held here, not needed. */
    rig_prefer_memory();
    for (size_t i = 0; i < sizeof(values); i++)
        values[i] = (uint8_t)(i % 251);
    rig_slice_records = SLICE_RECORDS;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
