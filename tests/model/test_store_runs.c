/* test_store_runs: a store with sorted runs: conversion, space, the record cache, and erasure. The
 * twin test and the fault suites run with sorted runs too (QUOIT_TEST_RUNS).
 */
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>

#include "storage/engine/store_log_impl.h"
#include "tests/model/runs_rig.h"

static struct runs_rig r;

static void fill(enum store_runs_mode mode)
{
    runs_open_rig(&r, mode);
    runs_put(&r, 1);
    runs_put(&r, 3);
    runs_remove(&r, 7);
}

static uint64_t logical_bytes(void)
{
    struct runs_record record;
    uint8_t key[STORE_CURSOR_BYTES_MAX];
    uint64_t n = 0;

    for (unsigned i = 0; i < RUNS_KEYS; i++) {
        runs_record(i, r.hlc[i], &record);
        if (r.hlc[i])
            n += store_cursor_encode(0, &record.op.key, key) + record.op.state.value.len;
    }
    return n;
}

static void wait_until_all_is_in_runs(void)
{
    runs_flush(&r);
    RUNS_WAIT(!runs_stats(&r).runs.is_converting &&
              runs_stats(&r).runs.logical_bytes == logical_bytes());
}

/* ---- conversion ---------------------------------------------------------------------------- */

static void a_store_that_fits_in_memory_has_no_runs(void **state)
{
    fill(STORE_RUNS_AUTO);
    runs_restart(&r, STORE_RUNS_AUTO);
    runs_put(&r, 1);
    runs_compact(&r);
    assert_int_equal(runs_stats(&r).flushed_bytes, 0);
    rig_close(&r.rig);
}

static void records_move_to_runs_and_back_while_they_are_written(void **state)
{
    fill(STORE_RUNS_AUTO);
    runs_restart(&r, STORE_RUNS_ALWAYS);
    runs_put(&r, 5);
    runs_assert_whole(&r);
    wait_until_all_is_in_runs();
    runs_restart(&r, STORE_RUNS_AUTO);
    runs_put(&r, 1);
    wait_until_all_is_in_runs();
    runs_assert_whole(&r);

    runs_restart(&r, STORE_RUNS_NEVER);
    runs_put(&r, 11);
    runs_assert_whole(&r);
    RUNS_WAIT(runs_stats(&r).runs.n_runs == 0);
    runs_restart(&r, STORE_RUNS_AUTO);
    runs_assert_whole(&r);
    rig_close(&r.rig);
}

/* Each start converts a little more than the one before, and is killed. */
static void kill_while_converting(enum store_runs_mode mode)
{
    const uint64_t all = logical_bytes();

    for (uint64_t part = 1; part <= 3; part++) {
        uint64_t goal = all * part / 4;
        pid_t child;
        int status;

        rig_stop(&r.rig);
        fflush(NULL);
        child = fork();
        if (child == 0) {
            rig_slice_records = 50;
            runs_start(&r, mode);
            RUNS_WAIT(mode == STORE_RUNS_ALWAYS ? runs_stats(&r).runs.logical_bytes >= goal
                                                : runs_stats(&r).runs.logical_bytes <= all - goal);
            raise(SIGKILL);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
        rig_slice_records = 1; /* so that this start gets hardly further */
        runs_start(&r, mode);
        runs_assert_whole(&r);
    }
    rig_slice_records = 0;
    runs_restart(&r, mode);
}

static void a_conversion_that_is_killed_loses_nothing(void **state)
{
    fill(STORE_RUNS_AUTO);
    kill_while_converting(STORE_RUNS_ALWAYS);
    wait_until_all_is_in_runs();
    kill_while_converting(STORE_RUNS_NEVER);
    RUNS_WAIT(runs_stats(&r).runs.n_runs == 0);
    runs_assert_whole(&r);
    rig_close(&r.rig);
}

/* ---- space and reads ----------------------------------------------------------------------- */

static void overwritten_and_wiped_records_give_their_space_back(void **state)
{
    uint64_t compacted;
    glob_t files;

    fill(STORE_RUNS_ALWAYS);
    runs_compact(&r);
    compacted = runs_stats(&r).runs.bytes;
    for (unsigned i = 0; i < 6; i++)
        runs_put(&r, 1);
    wait_until_all_is_in_runs();
    RUNS_WAIT(runs_stats(&r).runs.debt_bytes == 0);
    assert_in_range(runs_stats(&r).runs.bytes, 1, 4 * compacted);
    rig_wipe(&r.rig, 0, UINT64_MAX);
    runs_flush(&r);
    RUNS_WAIT(runs_stats(&r).runs.n_runs == 0);
    runs_restart(&r, STORE_RUNS_ALWAYS);
    files = runs_files(&r, "run.*");
    assert_int_equal(files.gl_pathc, 0);
    globfree(&files);
    rig_close(&r.rig);
}

static void cached_records_follow_puts_loads_purges_and_wipes(void **state)
{
    struct runs_record record;

    fill(STORE_RUNS_ALWAYS);
    for (unsigned round = 0; round < 4; round++) {
        runs_compact(&r);
        runs_assert_whole(&r);
        runs_assert_whole(&r);
        if (round == 0) {
            runs_put(&r, 2);
        } else if (round == 1) {
            runs_record(1, r.hlc[1] = ++r.clock, &record);
            assert_int_equal(
                rig_load(&r.rig,
                         &(struct store_item){record.op.token, record.op.key, record.op.state}, 1),
                0);
        } else if (round == 2) {
            runs_remove(&r, 2);
        } else {
            rig_wipe(&r.rig, 0, UINT64_MAX);
            memset(r.hlc, 0, sizeof(r.hlc));
        }
        runs_assert_whole(&r);
    }
    runs_compact(&r);
    runs_assert_whole(&r);
    rig_close(&r.rig);
}

/* ---- backpressure -------------------------------------------------------------------------- */

static void flushes_pause_while_compaction_is_behind_and_only_then(void **state)
{
    struct compactor *compactor;
    uint64_t n_pauses;

    runs_open_rig(&r, STORE_RUNS_ALWAYS);
    compactor = &log_of(r.rig.s)->compactor;
    atomic_store(&compactor->is_held, true);
    runs_put(&r, 1);
    assert_false(runs_stats(&r).runs.slows_writes);
    for (unsigned n = 0; !runs_stats(&r).runs.slows_writes; n++) {
        assert_in_range(n, 0, 10 * COMPACTION_RUNS_MIN);
        runs_put(&r, 1);
        runs_flush(&r);
    }
    assert_true(runs_stats(&r).runs.debt_bytes > 0);
    runs_assert_whole(&r);

    compactor_relax(compactor);
    RUNS_WAIT(runs_stats(&r).runs.debt_bytes == 0);
    n_pauses = runs_stats(&r).n_flush_pauses;
    assert_true(n_pauses > 0);
    runs_put(&r, 2);
    runs_flush(&r);
    assert_int_equal(runs_stats(&r).n_flush_pauses, n_pauses);
    runs_assert_whole(&r);
    rig_close(&r.rig);
}

/* ---- erasure ------------------------------------------------------------------------------- */

#define SECRETS 600u
#define SECRET_BYTES 24u

/* Random bytes stay as they are in a compressed value, and a dictionary keeps what is frequent. */
static struct slice secret_of(unsigned i, uint8_t out[SECRET_BYTES])
{
    struct test_random random = {.s = i % 2 ? i : 0};

    for (size_t k = 0; k < SECRET_BYTES; k++)
        out[k] = (uint8_t)test_random_u64(&random);
    return slice_of(out, SECRET_BYTES);
}

/* Empty if the file is gone, as a run may be by now. */
static struct buf content_of(const char *path)
{
    FILE *file = fopen(path, "r");
    struct buf content = {0};
    uint8_t bytes[1u << 16];

    for (size_t n; file && (n = fread(bytes, 1, sizeof(bytes), file)) > 0;)
        assert_int_equal(buf_append(&content, bytes, n), 0);
    if (file)
        fclose(file);
    return content;
}

static size_t count_secrets(void)
{
    static const char *const patterns[] = {"data.mdb", "run.*", "log/*"};
    uint8_t bytes[SECRET_BYTES];
    size_t n = 0;

    for (size_t p = 0; p < ARRAY_LEN(patterns); p++) {
        glob_t files = runs_files(&r, patterns[p]);

        for (size_t f = 0; f < files.gl_pathc; f++) {
            struct buf content = content_of(files.gl_pathv[f]);

            for (unsigned i = 0; i < SECRETS && content.len > 0; i += 13)
                n += memmem(content.data, content.len, secret_of(i, bytes).data, SECRET_BYTES) !=
                     NULL;
            buf_deinit(&content);
        }
        globfree(&files);
    }
    return n;
}

/* Some values are too large for a run, and take pages of their own in the data file. */
static void put_secrets(void)
{
    static uint8_t value[20000];
    struct runs_record record;

    r.clock++;
    for (unsigned i = 0; i < SECRETS; i++) {
        size_t len = i % 39 == 0 ? sizeof(value) : 200;

        runs_record(i, r.clock, &record);
        memcpy(value, record.value, 200);
        secret_of(i, value + len - SECRET_BYTES);
        record.op.state.value = slice_of(value, len);
        assert_int_equal(rig_do(&r.rig, &record.op).error, 0);
    }
    runs_flush(&r);
}

static void compaction_erases_old_values(enum store_runs_mode before, enum store_runs_mode mode)
{
    runs_open_rig(&r, before);
    put_secrets();
    runs_restart(&r, mode);
    runs_remove(&r, 2);
    runs_put(&r, 1);
    assert_true(count_secrets() > 0);
    runs_compact(&r);
    assert_int_equal(count_secrets(), 0);
    runs_assert_whole(&r);
    runs_restart(&r, mode);
    runs_assert_whole(&r);
    rig_close(&r.rig);
}

static void compaction_erases_old_values_in_the_tree(void **state)
{
    compaction_erases_old_values(STORE_RUNS_AUTO, STORE_RUNS_AUTO);
}

static void compaction_erases_old_values_in_runs(void **state)
{
    compaction_erases_old_values(STORE_RUNS_ALWAYS, STORE_RUNS_ALWAYS);
}

static void compaction_erases_old_values_during_a_conversion(void **state)
{
    compaction_erases_old_values(STORE_RUNS_AUTO, STORE_RUNS_ALWAYS);
    compaction_erases_old_values(STORE_RUNS_ALWAYS, STORE_RUNS_NEVER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_store_that_fits_in_memory_has_no_runs),
        cmocka_unit_test(records_move_to_runs_and_back_while_they_are_written),
        cmocka_unit_test(a_conversion_that_is_killed_loses_nothing),
        cmocka_unit_test(overwritten_and_wiped_records_give_their_space_back),
        cmocka_unit_test(cached_records_follow_puts_loads_purges_and_wipes),
        cmocka_unit_test(flushes_pause_while_compaction_is_behind_and_only_then),
        cmocka_unit_test(compaction_erases_old_values_in_the_tree),
        cmocka_unit_test(compaction_erases_old_values_in_runs),
        cmocka_unit_test(compaction_erases_old_values_during_a_conversion),
    };

    rig_prefer_memory();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
