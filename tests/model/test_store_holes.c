/* test_store_holes: unused pages of the data file return to the file system, and no others. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "storage/disk/store_dir.h"
#include "storage/lmdb/store_lmdb_impl.h"
#include "tests/model/log_shim.h"
#include "tests/model/store_rig.h"

#define N_VALUES 1000u
#define VALUE_BYTES 3000u /* one page each */
#define PAGE_BYTES 4096u
#define META_COMMIT_AT 144u /* where a meta page has the number of its commit */

static struct lmdb_env env;
static char dir[64];

static void open_env(void)
{
    char why[STORE_WHY_BYTES];

    env = (struct lmdb_env){.dir = dir, .n_queues = 1};
    assert_int_equal(lmdb_env_open(&env, &(struct store_lmdb_options){dir, RIG_MAP_BYTES}, why), 0);
}

static int fd_of_env(void)
{
    int fd;

    assert_int_equal(mdb_env_get_fd(env.env, &fd), 0);
    return fd;
}

static uint64_t pages_on_disk(void)
{
    struct stat file;

    assert_int_equal(fstat(fd_of_env(), &file), 0);
    return (uint64_t)file.st_blocks * 512 / PAGE_BYTES;
}

/* One commit that fills every step-th value with this byte, or deletes it if that is 0. */
static void commit(uint32_t step, uint8_t byte)
{
    MDB_txn *txn;

    assert_int_equal(mdb_txn_begin(env.env, NULL, 0, &txn), 0);
    for (uint32_t i = 0; i < N_VALUES; i += step) {
        MDB_val k = {sizeof(i), &i}, v = {.mv_size = VALUE_BYTES};

        assert_int_equal(
            byte ? mdb_put(txn, env.kv, &k, &v, MDB_RESERVE) : mdb_del(txn, env.kv, &k, NULL), 0);
        if (byte)
            memset(v.mv_data, byte, VALUE_BYTES);
    }
    assert_int_equal(mdb_txn_commit(txn), 0);
}

static void commit_nothing_much(void)
{
    assert_int_equal(lmdb_env_number_put(&env, "s:test", 1), 0);
}

static MDB_txn *snapshot(void)
{
    MDB_txn *txn;

    assert_int_equal(mdb_txn_begin(env.env, NULL, MDB_RDONLY, &txn), 0);
    return txn;
}

/* Ends the snapshot. */
static void assert_values(MDB_txn *txn, uint32_t first, uint32_t step, uint8_t byte)
{
    uint8_t wanted[VALUE_BYTES];

    memset(wanted, byte, sizeof(wanted));
    for (uint32_t i = first; i < N_VALUES; i += step) {
        MDB_val k = {sizeof(i), &i}, v;

        assert_int_equal(mdb_get(txn, env.kv, &k, &v), 0);
        assert_memory_equal(v.mv_data, wanted, VALUE_BYTES);
    }
    mdb_txn_abort(txn);
}

/* Returns the pages given back. */
static uint64_t sweep(void)
{
    uint64_t at = 0, given = 0;

    do
        given += lmdb_give_back(&env, &at);
    while (at != 0);
    return given / PAGE_BYTES;
}

static int set_up(void **state)
{
    rig_dir_make_in_memory(dir);
    open_env();
    commit(1, 'a');
    return 0;
}

static int tear_down(void **state)
{
    lmdb_env_close(&env);
    rig_dir_remove(dir);
    return 0;
}

static void single_pages_return_in_steps_and_are_used_again(void **state)
{
    uint64_t before = pages_on_disk(), at = 0;

    commit(2, 0);
    commit_nothing_much();
    assert_in_range(lmdb_give_back(&env, &at) / PAGE_BYTES, 1, N_VALUES / 4);
    assert_int_not_equal(at, 0);
    sweep();
    assert_in_range(pages_on_disk(), N_VALUES / 2, before - N_VALUES * 45 / 100);
    assert_int_equal(sweep(), 0); /* a hole counts once */
    assert_values(snapshot(), 1, 2, 'a');
    commit(2, 'a');
    assert_values(snapshot(), 0, 1, 'a');
}

static void a_commit_between_two_steps_keeps_the_pages_that_it_takes(void **state)
{
    uint64_t at = 0;

    commit(2, 0);
    commit_nothing_much();
    lmdb_give_back(&env, &at);
    commit(2, 'a');
    while (at != 0)
        lmdb_give_back(&env, &at);
    assert_values(snapshot(), 0, 1, 'a');
}

static void a_snapshot_keeps_its_pages(void **state)
{
    MDB_txn *txn = snapshot();

    commit(1, 0);
    commit_nothing_much();
    commit_nothing_much();
    sweep();
    assert_values(txn, 0, 1, 'a');
    assert_true(sweep() >= N_VALUES);
}

/* A start falls back on it if the last meta page is lost. */
static void the_commit_before_the_last_stays_whole(void **state)
{
    const uint64_t none = 0;
    MDB_envinfo info;

    commit(1, 0);
    sweep();
    assert_int_equal(mdb_env_info(env.env, &info), 0);
    assert_int_equal(pwrite(fd_of_env(), &none, sizeof(none),
                            (off_t)(info.me_last_txnid % 2 * env.page_bytes + META_COMMIT_AT)),
                     sizeof(none));
    lmdb_env_close(&env);
    open_env();
    assert_values(snapshot(), 0, 1, 'a');
}

static void a_refused_hole_ends_the_sweep(void **state)
{
    static const int errors[] = {EOPNOTSUPP, ENOSPC};

    commit(2, 0);
    commit_nothing_much();
    for (size_t i = 0; i < ARRAY_LEN(errors); i++) {
        uint64_t at = 0;

        log_shim_fail(LOG_SHIM_RESERVE, 1, errors[i], true);
        assert_int_equal(lmdb_give_back(&env, &at), 0);
        assert_int_equal(at, 0);
        log_shim_heal();
    }
    assert_true(sweep() >= N_VALUES / 2);
}

static void a_free_list_out_of_order_is_not_believed(void **state)
{
    MDB_cursor *cursor;
    MDB_txn *txn;
    MDB_val k, v;
    uint64_t page = N_VALUES / 2;

    commit(2, 0);
    commit_nothing_much();
    txn = snapshot();
    assert_int_equal(mdb_cursor_open(txn, 0, &cursor), 0);
    do
        assert_int_equal(mdb_cursor_get(cursor, &k, &v, MDB_NEXT), 0);
    while (v.mv_size < N_VALUES / 2 * sizeof(page));
    assert_int_equal(
        pwrite(fd_of_env(), &page, sizeof(page), (const uint8_t *)v.mv_data - env.map + 80),
        sizeof(page));
    mdb_cursor_close(cursor);
    mdb_txn_abort(txn);
    assert_int_equal(sweep(), 0);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(single_pages_return_in_steps_and_are_used_again),
        CASE(a_commit_between_two_steps_keeps_the_pages_that_it_takes),
        CASE(a_snapshot_keeps_its_pages),
        CASE(the_commit_before_the_last_stays_whole),
        CASE(a_refused_hole_ends_the_sweep),
        CASE(a_free_list_out_of_order_is_not_believed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
