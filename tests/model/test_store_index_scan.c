/* test_store_index_scan: indexes of a node's store, in the situations that the model does not have:
 * records in tables, on disk, in loads and in a replay; builds that stop half way; damage; a full
 * map. test_store_twin compares the rest with the model, and test_store_kill kills builds.
 *
 * Record i has the value {"n":i % N_VALUES}, unless a test says otherwise.
 */
#include <lmdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "storage/engine/store_log_impl.h"
#include "tests/model/fault_tamper.h"
#include "tests/model/index_rig.h"

#define N_RECORDS 600u
#define N_VALUES 30u
#define BATCH 200u
#define TEXT_BYTES 32u
#define OTHER_BUCKET 5u
#define OWN_BUCKET (BUCKET_OWN | (uint32_t)SCHEME_RANGE << BUCKET_NUMBER_BITS | 6u)

static const struct rig_area area = {3, OWN_BUCKET, 2};
static struct path field;
static struct store_index by_n, own_by_n;
static const struct store_index stamps = {.bucket = BUCKET_DEFAULT};

/* ---- what the store is made to meet -------------------------------------------------------- */

static atomic_int n_build_slices; /* that find room; negative: all */
static atomic_int entry_failure;  /* what writing an entry gives instead; 0: it works */
static bool has_no_memory;

bool __real_store_log_has_room_to_build(const struct store_log *s);
bool __wrap_store_log_has_room_to_build(const struct store_log *s);
int __real_lmdb_txn_entry_put(struct lmdb_txn *t, struct slice entry, bool *ret_done);
int __wrap_lmdb_txn_entry_put(struct lmdb_txn *t, struct slice entry, bool *ret_done);
struct memtable *__real_memtable_new_derived(void);
struct memtable *__wrap_memtable_new_derived(void);

bool __wrap_store_log_has_room_to_build(const struct store_log *s)
{
    if (n_build_slices == 0)
        return false;
    if (n_build_slices > 0)
        n_build_slices--;
    return __real_store_log_has_room_to_build(s);
}

int __wrap_lmdb_txn_entry_put(struct lmdb_txn *t, struct slice entry, bool *ret_done)
{
    int rc = entry_failure;

    *ret_done = false;
    return rc ? rc : __real_lmdb_txn_entry_put(t, entry, ret_done);
}

struct memtable *__wrap_memtable_new_derived(void)
{
    return has_no_memory ? NULL : __real_memtable_new_derived();
}

/* ---- records ------------------------------------------------------------------------------- */

struct text {
    char key[TEXT_BYTES], value[TEXT_BYTES];
};

static struct store_op op_of(uint32_t bucket, unsigned i, uint64_t hlc, unsigned n, struct text *t)
{
    struct store_op op;

    snprintf(t->key, sizeof(t->key), "key-%u", i);
    snprintf(t->value, sizeof(t->value), "{\"n\":%u}", n);
    op = rig_merge_op(slice_str(t->key), hlc, slice_str(t->value));
    op.key.bucket = bucket;
    op.token = bucket_is_own(bucket) ? rig_area_token(area, op.key.partition) : op.token;
    return op;
}

/* Puts or deletes the records first .. first + BATCH - 1. Returns how many were stored. */
static unsigned write_batch(struct rig *rig, uint32_t bucket, unsigned first, uint64_t hlc,
                            bool deletes)
{
    struct text texts[BATCH];
    struct store_op ops[BATCH];
    struct store_done dones[BATCH];
    unsigned n = 0;
    uint64_t lsn;

    for (unsigned i = 0; i < BATCH; i++) {
        ops[i] = op_of(bucket, first + i, hlc, (first + i) % N_VALUES, &texts[i]);
        ops[i].state.deleted = deletes;
        ops[i].state.value.len *= !deletes;
    }
    assert_int_equal(rig_submit(rig, 0, ops, BATCH, &lsn), 0);
    rig_reap(rig, 0, dones, BATCH);
    for (unsigned i = 0; i < BATCH; i++)
        n += dones[i].error == 0;
    return n;
}

static void put_records(struct rig *rig, uint32_t bucket, unsigned first, unsigned n, uint64_t hlc)
{
    for (unsigned i = first; i < first + n; i += BATCH)
        assert_int_equal(write_batch(rig, bucket, i, hlc, false), BATCH);
}

static void put_one(struct rig *rig, unsigned i, uint64_t hlc, unsigned n)
{
    struct text text;
    struct store_op op = op_of(BUCKET_DEFAULT, i, hlc, n, &text);

    assert_int_equal(rig_do(rig, &op).error, 0);
}

static struct slice store_key_of(unsigned i, uint8_t out[STORE_KEY_BYTES_MAX])
{
    struct text text;
    struct store_op op = op_of(BUCKET_DEFAULT, i, 1, 0, &text);

    return slice_of(out, store_key_encode(op.token, &op.key, out));
}

/* ---- the store ----------------------------------------------------------------------------- */

static void begin_with(struct rig *rig, uint64_t map_bytes)
{
    n_build_slices = -1;
    entry_failure = 0;
    has_no_memory = false;
    rig_open(rig, RIG_LOG, map_bytes);
    rig_mark_own(rig->s);
}

static void define(struct rig *rig, const struct store_index *list, size_t n)
{
    assert_int_equal(rig->s->ops->define(rig->s, list, n), 0);
}

/* N_RECORDS on disk, and by_n built. */
static void begin_built(struct rig *rig)
{
    begin_with(rig, RIG_MAP_BYTES);
    put_records(rig, BUCKET_DEFAULT, 0, N_RECORDS, 10);
    rig_reopen(rig);
    define(rig, &by_n, 1);
    assert_int_equal(rig_wait_built(rig, &by_n).n_entries, N_RECORDS);
}

static struct store_stats stats_of(struct rig *rig)
{
    struct store_stats stats;

    assert_int_equal(rig->s->ops->stats(rig->s, 0, &stats), 0);
    return stats;
}

static void write_tables(struct rig *rig)
{
    struct part *p = &log_of(rig->s)->parts[0];

    for (time_t since = 0; p->frozen || !table_is_empty(p->active); rig_be_patient(rig, &since))
        if (!table_is_empty(p->active))
            atomic_store(&p->wants_freeze, true);
}

/* Entries in the data file, with a mark or without. */
static size_t n_entries_on_disk(struct rig *rig)
{
    struct lmdb_env *e = &log_of(rig->s)->env;
    MDB_txn *txn;
    MDB_stat st;

    assert_int_equal(mdb_txn_begin(e->env, NULL, MDB_RDONLY, &txn), 0);
    assert_int_equal(mdb_stat(txn, e->derived, &st), 0);
    mdb_txn_abort(txn);
    return st.ms_entries;
}

static void wait_paused(struct rig *rig, const struct store_index *index)
{
    for (time_t since = 0; !rig_index_info(rig, index).is_paused;)
        rig_be_patient(rig, &since);
}

static struct slice number(int64_t n, uint8_t out[INDEX_VALUE_BYTES_MAX])
{
    return slice_of(
        out, index_value_of_datum(&(struct datum){.type = DATUM_INTEGER, .integer = n}, out));
}

/* Prepares a scan of all the index's bucket for low <= n <= high. */
static void aim(struct index_scan *scan, const struct store_index *index, int64_t low, int64_t high)
{
    static struct rig_bounds bounds;
    uint8_t a[INDEX_VALUE_BYTES_MAX], b[INDEX_VALUE_BYTES_MAX];

    *scan = (struct index_scan){.what = {.range = {0, UINT64_MAX}, .bytes_max = 1 << 20}, .cap = 7};
    if (bucket_is_own(index->bucket))
        scan->what.range = rig_area_range(area, &bounds);
    index_scan_add(scan, index, number(low, a), number(high, b));
}

static void run(struct rig *rig, struct index_scan *scan)
{
    const char *fault = index_scan_check(rig->s, 0, scan);

    rig->s->ops->read_end(rig->s, 0);
    if (fault)
        fail_msg("%s", fault);
}

/* Returns the number of records given, among which are all that match. */
static size_t n_given(struct rig *rig, const struct store_index *index, int64_t low, int64_t high)
{
    struct index_scan scan;

    aim(&scan, index, low, high);
    run(rig, &scan);
    return scan.n_given;
}

/* Once around the ring. */
static void scrub_all(struct rig *rig)
{
    struct store_scrub_place at = {0};

    do {
        struct store_scrub slice = rig_scrub(rig, 0, &at, STORE_SCRUB_BYTES_MAX);

        assert_int_equal(slice.error, 0);
        at = slice.next;
    } while (at.zone != 0 || !store_scrub_at_zone(&at));
}

static void wait_warned(struct rig *rig, const char *words)
{
    for (time_t since = 0; !rig_has_warned(rig, words);)
        rig_be_patient(rig, &since);
}

/* ---- scans --------------------------------------------------------------------------------- */

static void a_scan_gives_only_the_records_in_its_bounds(void **state)
{
    struct index_scan scan;
    struct rig rig;

    begin_built(&rig);
    put_records(&rig, BUCKET_DEFAULT, N_RECORDS, N_RECORDS, 11); /* these stay in the table */
    put_records(&rig, OTHER_BUCKET, 0, BATCH, 12);
    assert_int_equal(n_given(&rig, &by_n, 4, 4), 2 * N_RECORDS / N_VALUES);
    assert_int_equal(n_given(&rig, &by_n, 4, 6), 6 * N_RECORDS / N_VALUES);
    assert_int_equal(n_given(&rig, &by_n, N_VALUES, 99), 0);
    assert_true(stats_of(&rig).n_sifted > 0);
    assert_int_equal(stats_of(&rig).n_unsifted, 0);
    aim(&scan, &by_n, 4, 4);
    scan.what.reverse = true;
    run(&rig, &scan);
    assert_int_equal(stats_of(&rig).n_unsifted, scan.n_pages);
    rig_close(&rig);
}

static void a_frozen_table_is_searched_too(void **state)
{
    struct lmdb_txn blocker;
    struct rig rig;

    begin_built(&rig);
    put_one(&rig, 1, 11, 77);
    assert_int_equal(lmdb_txn_begin(&log_of(rig.s)->env, &blocker), 0); /* no pass can begin */
    atomic_store(&log_of(rig.s)->parts[0].wants_freeze, true);
    rig.s->ops->read_end(rig.s, 0);
    assert_non_null(log_of(rig.s)->parts[0].frozen);
    assert_int_equal(n_given(&rig, &by_n, 77, 77), 1);
    lmdb_txn_abort(&blocker);
    rig_close(&rig);
}

/* Were it left out, the page would reveal the put without its LSN. */
static void a_record_that_no_longer_matches_is_given_until_it_is_on_disk(void **state)
{
    struct rig rig;

    begin_built(&rig);
    put_one(&rig, 4, 11, 77);
    put_one(&rig, 4, 12, 78);
    assert_int_equal(n_given(&rig, &by_n, 4, 4), N_RECORDS / N_VALUES);
    assert_int_equal(n_given(&rig, &by_n, 77, 77), 1);
    write_tables(&rig);
    assert_int_equal(n_given(&rig, &by_n, 4, 4), N_RECORDS / N_VALUES - 1);
    assert_int_equal(n_given(&rig, &by_n, 77, 77), 0);
    assert_int_equal(n_entries_on_disk(&rig), N_RECORDS);
    rig_close(&rig);
}

static void loaded_records_have_entries_and_wiped_ones_have_none(void **state)
{
    struct text text;
    struct store_op op = op_of(BUCKET_DEFAULT, N_RECORDS, 11, 77, &text);
    struct rig rig;

    begin_built(&rig);
    assert_int_equal(rig_load(&rig, &(struct store_item){op.token, op.key, op.state}, 1), 0);
    assert_int_equal(n_given(&rig, &by_n, 77, 77), 1);
    rig_wipe(&rig, 0, UINT64_MAX);
    assert_int_equal(n_given(&rig, &by_n, 0, 99), 0);
    rig_reopen(&rig);
    assert_int_equal(n_entries_on_disk(&rig), 0);
    assert_int_equal(rig_index_info(&rig, &by_n).n_bytes, 0);
    rig_close(&rig);
}

static void a_replay_knows_the_indexes(void **state)
{
    struct rig rig;

    begin_built(&rig);
    put_one(&rig, 1, 11, 77);
    rig_kill_and_reopen(&rig);
    assert_int_equal(n_given(&rig, &by_n, 77, 77), 1);
    define(&rig, &by_n, 1);
    assert_int_equal(n_given(&rig, &by_n, 77, 77), 1);
    rig_close(&rig);
}

static struct store_index_info wait_built_by_other_queue(struct rig *rig)
{
    struct store_index_info info = {0};

    for (time_t since = time(NULL); !info.is_built && time(NULL) - since < RIG_WAIT_S;) {
        rig->s->ops->index_info(rig->s, 1, by_n.bucket, by_n.id, &info);
        rig->s->ops->read_end(rig->s, 1);
        usleep(1000);
    }
    assert_true(info.is_built);
    return info;
}

static void a_table_that_is_older_than_the_index_is_scanned(void **state)
{
    struct rig rig;

    begin_with(&rig, RIG_MAP_BYTES);
    put_records(&rig, BUCKET_DEFAULT, 0, N_RECORDS, 10);
    define(&rig, &by_n, 1);
    wait_built_by_other_queue(&rig); /* the owner hears of the index only when it is built */
    for (time_t since = 0; n_given(&rig, &by_n, 4, 4) > N_RECORDS / N_VALUES;)
        rig_be_patient(&rig, &since);
    rig_close(&rig);
}

static void a_built_index_awaits_the_flush_of_older_tables(void **state)
{
    struct rig rig;

    begin_with(&rig, RIG_MAP_BYTES);
    put_records(&rig, BUCKET_DEFAULT, 0, N_RECORDS, 10);
    define(&rig, &by_n, 1);
    rig.s->ops->reap(rig.s, 0, NULL, 0); /* the owner keeps the frozen table until its next call */
    assert_true(wait_built_by_other_queue(&rig).awaits_flush);
    for (time_t since = 0; rig_index_info(&rig, &by_n).awaits_flush;)
        rig_be_patient(&rig, &since);
    assert_int_equal(n_given(&rig, &by_n, 4, 4), N_RECORDS / N_VALUES);
    rig_close(&rig);
}

static void a_put_without_memory_for_its_entry_is_stored_and_found(void **state)
{
    struct lmdb_txn blocker;
    struct rig rig;

    begin_built(&rig);
    assert_int_equal(lmdb_txn_begin(&log_of(rig.s)->env, &blocker), 0);
    has_no_memory = true;
    put_one(&rig, 1, 11, 77);
    assert_int_equal(n_given(&rig, &by_n, 77, 77), N_RECORDS);
    lmdb_txn_abort(&blocker);
    write_tables(&rig);
    assert_int_equal(n_given(&rig, &by_n, 77, 77), 1);
    rig_close(&rig);
}

static void stamps_find_tombstones_and_intents(void **state)
{
    const struct store_index both[] = {by_n, stamps};
    static const uint8_t held[100];
    struct index_scan scan;
    struct store_op intent = rig_merge_op(slice_str("held"), 5, slice_of(held, sizeof(held)));
    struct rig rig;

    begin_built(&rig);
    define(&rig, both, 2);
    rig_wait_built(&rig, &stamps);
    intent.state.kind = STATE_STRONG;
    intent.state.origin = intent.state.version;
    intent.state.intent = true;
    assert_int_equal(rig_do(&rig, &intent).error, 0);
    assert_int_equal(rig_delete(&rig, "key-1", 11).error, 0);
    for (int is_on_disk = 0; is_on_disk < 2; is_on_disk++) {
        aim(&scan, &by_n, 4, 4);
        index_scan_add_stamps(&scan, BUCKET_DEFAULT, 11, UINT64_MAX);
        run(&rig, &scan);
        assert_int_equal(scan.n_given, N_RECORDS / N_VALUES + 2);
        write_tables(&rig);
    }
    assert_int_equal(rig_index_info(&rig, &stamps).n_entries, N_RECORDS + 1);
    assert_int_equal(rig_index_info(&rig, &by_n).n_entries, N_RECORDS - 1);
    rig_close(&rig);
}

static void one_value_in_a_large_area_is_never_too_much(void **state)
{
    const unsigned n = 18000;
    struct index_scan scan;
    struct rig rig;

    begin_with(&rig, RIG_MAP_BYTES);
    define(&rig, (struct store_index[]){own_by_n, {.bucket = OWN_BUCKET}}, 2);
    rig_wait_built(&rig, &own_by_n);
    put_records(&rig, OWN_BUCKET, 0, n / 2, 10);
    write_tables(&rig);
    put_records(&rig, OWN_BUCKET, n / 2, n / 2, 10);
    aim(&scan, &own_by_n, 4, 9);
    scan.cap = INDEX_RIG_PAGE_MAX;
    run(&rig, &scan);
    assert_int_equal(scan.n_given, 6 * n / N_VALUES);
    scan.via.n = 0;
    index_scan_add_stamps(&scan, OWN_BUCKET, 10, 10); /* all have this value */
    run(&rig, &scan);
    assert_int_equal(stats_of(&rig).n_unsifted, 0);
    aim(&scan, &own_by_n, 1, N_VALUES);
    scan.cap = INDEX_RIG_PAGE_MAX;
    run(&rig, &scan);
    assert_int_equal(stats_of(&rig).n_unsifted, scan.n_pages);
    rig_close(&rig);
}

/* ---- builds -------------------------------------------------------------------------------- */

static void nothing_is_built_before_the_directory_is_marked(void **state)
{
    struct rig rig;

    n_build_slices = -1;
    rig_open(&rig, RIG_LOG, RIG_MAP_BYTES);
    define(&rig, &by_n, 1);
    put_records(&rig, BUCKET_DEFAULT, 0, N_RECORDS, 10);
    write_tables(&rig);
    assert_int_equal(n_given(&rig, &by_n, 4, 4), N_RECORDS);
    rig_reopen(&rig);
    assert_false(lmdb_has_derived(&log_of(rig.s)->env));
    rig_close(&rig);
}

static void a_build_that_stops_in_a_zone_hides_nothing_and_goes_on_after_a_kill(void **state)
{
    const struct store_index *indexes[] = {&by_n, &own_by_n};

    rig_slice_records = 100;
    for (size_t i = 0; i < ARRAY_LEN(indexes); i++) {
        const struct store_index *index = indexes[i];
        struct store_index_info half;
        struct rig rig;

        begin_with(&rig, RIG_MAP_BYTES);
        put_records(&rig, index->bucket, 0, N_RECORDS, 10);
        write_tables(&rig);
        n_build_slices = 5;
        define(&rig, index, 1);
        wait_paused(&rig, index);
        half = rig_index_info(&rig, index);
        assert_in_range(half.n_entries, 1, N_RECORDS - 1);
        assert_in_range(half.permille, 1, 999);
        assert_true(n_given(&rig, index, 4, 4) > N_RECORDS / N_VALUES);
        put_records(&rig, index->bucket, N_RECORDS, N_RECORDS, 11); /* on both sides of the mark */
        write_tables(&rig);
        rig_kill_and_reopen(&rig);
        assert_int_equal(rig_index_info(&rig, index).permille, half.permille);
        n_build_slices = -1;
        rig_slice_records = 0;
        rig_reopen(&rig);
        rig_slice_records = 100;
        assert_int_equal(rig_wait_built(&rig, index).n_entries, 2 * N_RECORDS);
        assert_int_equal(n_given(&rig, index, 4, 4), 2 * N_RECORDS / N_VALUES);
        rig_close(&rig);
    }
    rig_slice_records = 0;
}

static void a_dropped_index_gives_its_space_back_and_may_come_again(void **state)
{
    const struct store_index both[] = {by_n, stamps};
    uint64_t used_bytes;
    struct rig rig;

    begin_built(&rig);
    used_bytes = stats_of(&rig).used_bytes;
    define(&rig, both, 2);
    assert_true(rig_wait_built(&rig, &stamps).n_bytes > 0);
    for (time_t since = 0; stats_of(&rig).used_bytes < used_bytes + N_RECORDS * 40;)
        rig_be_patient(&rig, &since);
    define(&rig, &by_n, 1);
    assert_false(rig_index_info(&rig, &stamps).is_built);
    for (time_t since = 0; n_entries_on_disk(&rig) > N_RECORDS;)
        rig_be_patient(&rig, &since);
    put_records(&rig, BUCKET_DEFAULT, N_RECORDS, BATCH, 11);
    write_tables(&rig);
    define(&rig, both, 2);
    assert_int_equal(rig_wait_built(&rig, &stamps).n_entries, N_RECORDS + BATCH);
    assert_int_equal(n_entries_on_disk(&rig), 2 * (N_RECORDS + BATCH));
    rig_close(&rig);
}

/* ---- damage -------------------------------------------------------------------------------- */

static void remove_first_entry(const char *dir)
{
    MDB_cursor *cursor;
    MDB_env *env;
    MDB_txn *txn;
    MDB_dbi dbi;
    MDB_val k, v;

    assert_int_equal(mdb_env_create(&env), 0);
    assert_int_equal(mdb_env_set_maxdbs(env, 1), 0);
    assert_int_equal(mdb_env_open(env, dir, 0, 0600), 0);
    assert_int_equal(mdb_txn_begin(env, NULL, 0, &txn), 0);
    assert_int_equal(mdb_dbi_open(txn, "derived", 0, &dbi), 0);
    assert_int_equal(mdb_cursor_open(txn, dbi, &cursor), 0);
    assert_int_equal(mdb_cursor_get(cursor, &k, &v, MDB_FIRST), 0);
    assert_int_equal(mdb_cursor_del(cursor, 0), 0);
    assert_int_equal(mdb_txn_commit(txn), 0);
    mdb_env_close(env);
}

static void the_scrub_heals_a_missing_entry(void **state)
{
    struct index_scan scan;
    struct rig rig;

    begin_built(&rig);
    rig_stop(&rig);
    remove_first_entry(rig.dir);
    rig_start(&rig);
    aim(&scan, &by_n, 0, N_VALUES);
    assert_non_null(index_scan_check(rig.s, 0, &scan));
    rig.s->ops->read_end(rig.s, 0);
    scrub_all(&rig);
    wait_warned(&rig, "an entry of an index is missing");
    rig_wait_built(&rig, &by_n);
    run(&rig, &scan);
    assert_int_equal(n_entries_on_disk(&rig), N_RECORDS);
    rig_close(&rig);
}

/* Scans for a value that no record has. */
static int scan_for_nothing(struct rig *rig, struct store_bound *ret_cursor)
{
    struct wire_record item;
    struct store_page page = {.items = &item, .cap = 1};
    struct index_scan scan;
    int r;

    aim(&scan, &by_n, 77, 77);
    scan.what.via = &scan.via;
    r = rig->s->ops->scan(rig->s, 0, &scan.what, &page);
    rig->s->ops->read_end(rig->s, 0);
    store_bound_set(ret_cursor, slice_of(page.cursor, page.cursor_len));
    return r;
}

static void a_record_that_was_damaged_before_the_build_is_not_taken_for_absent(void **state)
{
    uint8_t bytes[STORE_KEY_BYTES_MAX];
    struct slice key = store_key_of(1, bytes);
    struct test_random random = {.s = 1};
    struct text text;
    struct store_op heal = op_of(BUCKET_DEFAULT, 1, 10, 1, &text);
    struct store_bound named;
    struct rig rig;

    begin_with(&rig, RIG_MAP_BYTES);
    put_records(&rig, BUCKET_DEFAULT, 0, N_RECORDS, 10);
    rig_stop(&rig);
    fault_tamper_one(rig.dir, TAMPER_RECORD, key, &random);
    rig_start(&rig);
    define(&rig, &by_n, 1);
    rig_wait_built(&rig, &by_n);
    assert_int_equal(scan_for_nothing(&rig, &named), -ERR_CORRUPT);
    assert_true(slice_equal(store_bound_slice(&named), key));
    heal.heal = true;
    assert_int_equal(rig_do(&rig, &heal).error, 0);
    write_tables(&rig);
    assert_int_equal(n_given(&rig, &by_n, 77, 77), 0);
    assert_int_equal(n_entries_on_disk(&rig), N_RECORDS);
    rig_close(&rig);
}

static void records_are_written_without_entries_that_cannot_be(void **state)
{
    const int failures[] = {MDB_MAP_FULL, MDB_CORRUPTED};

    for (size_t i = 0; i < ARRAY_LEN(failures); i++) {
        struct rig rig;

        begin_built(&rig);
        n_build_slices = 0;
        entry_failure = failures[i];
        put_one(&rig, 1, 11, 77);
        write_tables(&rig);
        wait_warned(&rig, "Its indexes are removed and rebuilt");
        assert_int_equal(n_given(&rig, &by_n, 77, 77), N_RECORDS);
        entry_failure = 0;
        n_build_slices = -1;
        rig_reopen(&rig);
        define(&rig, &by_n, 1);
        rig_wait_built(&rig, &by_n);
        assert_int_equal(n_given(&rig, &by_n, 77, 77), 1);
        assert_int_equal(n_entries_on_disk(&rig), N_RECORDS);
        rig_close(&rig);
    }
}

/* ---- a full map ---------------------------------------------------------------------------- */

/* Puts until the store refuses, also with empty tables. Returns the number of keys tried. They are
 * own records, because the summaries of all zones would not fit into a small map. */
static unsigned fill(struct rig *rig)
{
    unsigned n = 0;

    do {
        while (write_batch(rig, OWN_BUCKET, n, 10, false) > 0)
            n += BATCH;
        write_tables(rig);
    } while (stats_of(rig).room_bytes > stats_of(rig).map_bytes / 50);
    return n;
}

static void a_full_map_pauses_builds_and_takes_deletes(void **state)
{
    const struct store_index both[] = {own_by_n, {.bucket = OWN_BUCKET}};
    struct rig_bounds bounds;
    struct rig rig;
    unsigned n;

    rig_slice_records = 100; /* a larger transaction would not fit into the map's last pages */
    begin_with(&rig, STORE_LMDB_MAP_MIN);
    define(&rig, &both[1], 1);
    rig_wait_built(&rig, &both[1]);
    n = fill(&rig);
    assert_true(n > N_RECORDS);
    define(&rig, both, 2);
    wait_paused(&rig, &own_by_n);
    assert_int_equal(rig_index_info(&rig, &own_by_n).n_entries, 0);
    for (unsigned i = 0; i < n; i += BATCH)
        assert_int_equal(write_batch(&rig, OWN_BUCKET, i, 11, true), BATCH);
    rig_purge_with(&rig, rig_area_range(area, &bounds), RIG_TOMBSTONES(11));
    assert_int_equal(rig_wait_built(&rig, &both[0]).n_entries, 0);
    assert_int_equal(rig_wait_built(&rig, &both[1]).n_entries, 0);
    put_records(&rig, OWN_BUCKET, 0, N_RECORDS, 12);
    assert_int_equal(n_given(&rig, &own_by_n, 4, 4), N_RECORDS / N_VALUES);
    rig_close(&rig);
    rig_slice_records = 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_scan_gives_only_the_records_in_its_bounds),
        cmocka_unit_test(a_frozen_table_is_searched_too),
        cmocka_unit_test(a_record_that_no_longer_matches_is_given_until_it_is_on_disk),
        cmocka_unit_test(loaded_records_have_entries_and_wiped_ones_have_none),
        cmocka_unit_test(a_replay_knows_the_indexes),
        cmocka_unit_test(a_table_that_is_older_than_the_index_is_scanned),
        cmocka_unit_test(a_built_index_awaits_the_flush_of_older_tables),
        cmocka_unit_test(a_put_without_memory_for_its_entry_is_stored_and_found),
        cmocka_unit_test(stamps_find_tombstones_and_intents),
        cmocka_unit_test(one_value_in_a_large_area_is_never_too_much),
        cmocka_unit_test(nothing_is_built_before_the_directory_is_marked),
        cmocka_unit_test(a_build_that_stops_in_a_zone_hides_nothing_and_goes_on_after_a_kill),
        cmocka_unit_test(a_dropped_index_gives_its_space_back_and_may_come_again),
        cmocka_unit_test(the_scrub_heals_a_missing_entry),
        cmocka_unit_test(a_record_that_was_damaged_before_the_build_is_not_taken_for_absent),
        cmocka_unit_test(records_are_written_without_entries_that_cannot_be),
        cmocka_unit_test(a_full_map_pauses_builds_and_takes_deletes),
    };
    size_t at;

    if (path_parse(slice_str("n"), &field, &at))
        return 1;
    by_n = (struct store_index){BUCKET_DEFAULT, 1, path_slice(&field)};
    own_by_n = (struct store_index){OWN_BUCKET, 2, path_slice(&field)};
    rig_segment_bytes = 1u << 20;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
