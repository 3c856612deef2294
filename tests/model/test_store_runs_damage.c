/* test_store_runs_damage: flipped bits in sorted runs, in their manifest and in dictionaries. A key
 * then reads as it was last written, or as damaged: never as an older value, and never as absent.
 *
 *     test_store_runs_damage [ROUNDS [SEED]]
 */
#include <fcntl.h>
#include <lmdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "tests/model/fault_tamper.h"
#include "tests/model/runs_rig.h"

#define ROUNDS 12u
#define ROUNDS_QUICK 2u
#define FLIPS 40u

static struct runs_rig r;
static struct test_random dice = {.s = 1};
static unsigned n_rounds;

/* Leaves the store stopped. Few records are replaced, so that no compaction drops the old ones. */
static void fill(void)
{
    runs_open_rig(&r, STORE_RUNS_ALWAYS);
    runs_put(&r, 1);
    runs_compact(&r);
    runs_put(&r, 19);
    runs_remove(&r, 23);
    runs_put(&r, 29);
    rig_stop(&r.rig);
}

static void flip(const char *path, off_t at)
{
    int fd = open(path, O_RDWR);
    uint8_t byte;

    assert_int_equal(pread(fd, &byte, 1, at), 1);
    byte ^= (uint8_t)(1u << test_random_below(&dice, 8));
    assert_int_equal(pwrite(fd, &byte, 1, at), 1);
    close(fd);
}

/* Half of the flips hit the start of a page, where its structure is. */
static void flip_in_runs(void)
{
    glob_t files = runs_files(&r, "run.*");

    for (unsigned n = 0; n < FLIPS; n++) {
        const char *path = files.gl_pathv[test_random_below(&dice, (uint32_t)files.gl_pathc)];
        struct stat st;
        off_t at;

        assert_int_equal(stat(path, &st), 0);
        at = (off_t)test_random_below(&dice, (uint32_t)st.st_size);
        flip(path, n % 2 ? at : at / 4096 * 4096 + at % 128);
    }
    globfree(&files);
}

static unsigned count_damaged(void)
{
    unsigned n = 0;

    for (unsigned i = 0; i < RUNS_KEYS; i++)
        n += !runs_is_intact(&r, i);
    return n;
}

/* As the other replicas would. Returns the number of gaps that it has closed. */
static size_t heal(void)
{
    struct store *s = r.rig.s;
    struct store_gap gaps[STORE_GAPS_MAX];
    size_t n_gaps = s->ops->gaps(s, gaps);
    struct runs_record record;

    r.clock++;
    for (unsigned i = 0; i < RUNS_KEYS; i++) {
        if (runs_is_intact(&r, i))
            continue;
        runs_record(i, r.hlc[i] = r.clock, &record);
        record.op.heal = true;
        assert_int_equal(rig_do(&r.rig, &record.op).error, 0);
    }
    for (size_t i = 0; i < n_gaps; i++) {
        s->ops->close_gap(s, gaps[i].serial, store_bound_slice(&gaps[i].high));
        RUNS_WAIT(runs_stats(&r).runs.n_gaps == n_gaps - i - 1);
    }
    return n_gaps;
}

/* Rebuilds the summaries that count a healed record twice. */
static void scrub(void)
{
    struct store_scrub found = {0};

    runs_flush(&r);
    do {
        found = rig_scrub(&r.rig, 0, &found.next, SIZE_MAX);
        assert_int_equal(found.n_bad, 0);
    } while (found.next.zone != 0 || found.zone == 0);
}

static void damage_in_runs_uncovers_nothing_and_is_healed(void **state)
{
    size_t n_damaged = 0, n_gaps = 0;

    for (unsigned round = 0; round < n_rounds; round++) {
        fill();
        flip_in_runs();
        runs_start(&r, STORE_RUNS_ALWAYS);
        n_damaged += count_damaged();
        runs_compact(&r);
        count_damaged();
        runs_restart(&r, STORE_RUNS_ALWAYS);
        n_gaps += heal();
        scrub();
        runs_assert_whole(&r);
        rig_close(&r.rig);
    }
    print_message("# %zu damaged keys, %zu gaps\n", n_damaged, n_gaps);
    assert_true(n_damaged > 0 && n_gaps > 0);
}

/* Flips a bit in one copy of each fact of the manifest. Returns their number. */
static size_t flip_in_manifest(uint8_t copy)
{
    MDB_val key = {strlen("s:runs"), (void *)"s:runs"}, value;
    MDB_cursor *cursor;
    MDB_env *env;
    MDB_txn *txn;
    MDB_dbi dbi;
    size_t n = 0;

    assert_int_equal(mdb_env_create(&env), 0);
    assert_int_equal(mdb_env_set_maxdbs(env, 1), 0);
    assert_int_equal(mdb_env_open(env, r.rig.dir, MDB_WRITEMAP, 0600), 0);
    assert_int_equal(mdb_txn_begin(env, NULL, MDB_RDONLY, &txn), 0);
    assert_int_equal(mdb_dbi_open(txn, "meta", 0, &dbi), 0);
    assert_int_equal(mdb_cursor_open(txn, dbi, &cursor), 0);
    for (int op = MDB_SET_RANGE; mdb_cursor_get(cursor, &key, &value, op) == 0; op = MDB_NEXT) {
        const char *name = key.mv_data;

        if (strncmp(name, "s:runs", strlen("s:runs")) != 0 ||
            (uint8_t)name[key.mv_size - 1] != copy)
            continue;
        ((uint8_t *)value.mv_data)[test_random_below(&dice, (uint32_t)value.mv_size)] ^= 1;
        n++;
    }
    mdb_cursor_close(cursor);
    mdb_txn_abort(txn);
    mdb_env_close(env);
    return n;
}

static int open_again(void)
{
    struct store_log_options options = {.lmdb.dir = r.rig.dir, .segment_bytes = rig_segment_bytes};
    struct store_config config = {0};
    char why[STORE_WHY_BYTES];
    struct store *s;

    return store_log_open(&config, &options, &s, why);
}

static void one_damaged_copy_of_the_manifest_is_replaced_but_two_are_refused(void **state)
{
    fill();
    for (uint8_t copy = 0; copy < 2; copy++) {
        assert_true(flip_in_manifest(copy) > 0);
        runs_start(&r, STORE_RUNS_ALWAYS);
        runs_assert_whole(&r);
        runs_put(&r, 1000);
        rig_stop(&r.rig);
    }
    flip_in_manifest(0);
    flip_in_manifest(1);
    assert_int_equal(open_again(), -ERR_CORRUPT);
    rig_dir_remove(r.rig.dir);
}

static void convert_with_damage(enum fault_tampering kind)
{
    struct fault_tampered which[3];

    runs_open_rig(&r, STORE_RUNS_AUTO);
    runs_put(&r, 1);
    rig_stop(&r.rig);
    fault_tamper(r.rig.dir, kind, ARRAY_LEN(which), &dice, which);
    runs_start(&r, STORE_RUNS_ALWAYS);
    RUNS_WAIT(runs_stats(&r).runs.n_runs > 0 && !runs_stats(&r).runs.is_converting);
}

static void a_conversion_passes_pages_that_cannot_be_read(void **state)
{
    convert_with_damage(TAMPER_PLACE);
    assert_true(rig_has_warned(&r.rig, "are not converted"));
    assert_int_equal(count_damaged(), 3);
    assert_true(runs_stats(&r).runs.logical_bytes > RUNS_KEYS * 170);
    rig_close(&r.rig);
}

static void a_wipe_removes_the_damaged_records_that_a_conversion_has_left(void **state)
{
    for (unsigned in_key = 0; in_key < 2; in_key++) {
        convert_with_damage(in_key ? TAMPER_KEY_IN_PLACE : TAMPER_RECORD);
        rig_wipe(&r.rig, 0, UINT64_MAX);
        runs_flush(&r);
        memset(r.hlc, 0, sizeof(r.hlc));
        runs_assert_whole(&r);
        rig_close(&r.rig);
    }
}

static void a_missing_run_is_refused(void **state)
{
    glob_t files;

    fill();
    runs_start(&r, STORE_RUNS_ALWAYS); /* removes those that are not listed */
    runs_compact(&r);
    rig_stop(&r.rig);
    files = runs_files(&r, "run.*");
    assert_int_equal(unlink(files.gl_pathv[0]), 0);
    globfree(&files);
    assert_int_equal(open_again(), -ERR_CORRUPT);
    rig_dir_remove(r.rig.dir);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(damage_in_runs_uncovers_nothing_and_is_healed),
        cmocka_unit_test(one_damaged_copy_of_the_manifest_is_replaced_but_two_are_refused),
        cmocka_unit_test(a_conversion_passes_pages_that_cannot_be_read),
        cmocka_unit_test(a_wipe_removes_the_damaged_records_that_a_conversion_has_left),
        cmocka_unit_test(a_missing_run_is_refused),
    };

    n_rounds = test_is_quick() ? ROUNDS_QUICK : ROUNDS;
    if (argc > 1)
        n_rounds = (unsigned)strtoul(argv[1], NULL, 10);
    if (argc > 2)
        dice.s = strtoull(argv[2], NULL, 0);
    rig_prefer_memory();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
