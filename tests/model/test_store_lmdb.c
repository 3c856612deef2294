/* test_store_lmdb: the data file under a store: snapshots and the pages that they hold, a map that
 * is too small, a transaction without memory, and what is left of a store whose disk has failed.
 *
 * Loads go straight into the file, each in a transaction of its own.
 */
#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "storage/disk/suspect.h"
#include "storage/engine/store_log_impl.h"
#include "storage/lmdb/store_lmdb_impl.h"
#include "tests/model/fault_store.h"
#include "tests/model/log_shim.h"

static struct store_item item_of(const char *name, uint64_t hlc, struct slice value)
{
    struct store_op op = rig_merge_op(slice_str(name), hlc, value);

    return (struct store_item){.token = op.token, .key = op.key, .state = op.state};
}

static int load(struct rig *rig, uint64_t hlc)
{
    struct store_item item = item_of("k", hlc, slice_str("v"));

    return rig_load(rig, &item, 1);
}

static struct store_stats stats_of(struct rig *rig)
{
    struct store_stats stats;

    assert_int_equal(rig->s->ops->stats(rig->s, 0, &stats), 0);
    return stats;
}

/* ---- order --------------------------------------------------------------------------------- */

static int sign(int n)
{
    return (n > 0) - (n < 0);
}

/* A key of 0 to 11 bytes, in which one byte differs from the others: each number names one. */
#define ODD_KEYS (12u * 11u * 3u)

static MDB_val odd_key(unsigned number, uint8_t bytes[11])
{
    static const uint8_t odd[] = {0x00, 0x80, 0xff};

    memset(bytes, 0x7f, 11);
    bytes[number / 3 % 11] = odd[number % 3];
    return (MDB_val){.mv_size = number / 33, .mv_data = bytes};
}

/* Files that were written with LMDB's own comparison, which "meta" has, must read the same. */
static void records_are_ordered_as_lmdb_orders_them(void **state)
{
    uint8_t x[11], y[11];
    struct lmdb_env *e;
    struct rig rig;
    MDB_txn *txn;

    rig_open(&rig, RIG_LOG, RIG_MAP_BYTES);
    e = &log_of(rig.s)->env;
    assert_int_equal(mdb_txn_begin(e->env, NULL, MDB_RDONLY, &txn), 0);
    for (unsigned i = 0; i < ODD_KEYS * ODD_KEYS; i++) {
        MDB_val a = odd_key(i / ODD_KEYS, x), b = odd_key(i % ODD_KEYS, y);

        assert_int_equal(sign(mdb_cmp(txn, e->kv, &a, &b)), sign(mdb_cmp(txn, e->meta, &a, &b)));
    }
    mdb_txn_abort(txn);
    rig_close(&rig);
}

/* ---- snapshots ----------------------------------------------------------------------------- */

/* What is reaped is seen, so each load beside a read takes another snapshot. One too many is reaped
 * when the others have been given back. */
static void snapshots_between_two_read_ends_are_bounded(void **state)
{
    struct store_item last = item_of("k", SNAPSHOTS_MAX + 1, slice_str("v"));
    struct store_done done;
    struct rig rig;

    rig_open(&rig, RIG_LOG, RIG_MAP_BYTES);
    for (uint64_t hlc = 1; hlc <= SNAPSHOTS_MAX; hlc++) {
        assert_int_equal(load(&rig, hlc), 0);
        assert_int_equal(rig_get(&rig, "k").version.hlc, hlc);
    }
    assert_int_equal(rig.s->ops->load(rig.s, 0, 1, &last, 1), 0);
    while (!atomic_load(&log_of(rig.s)->parts[0].has_loaded))
        rig_wait_notified(&rig, 0);
    assert_int_equal(rig.s->ops->reap(rig.s, 0, &done, 1), 0);
    assert_int_equal(rig_get(&rig, "k").version.hlc, SNAPSHOTS_MAX);
    rig.s->ops->read_end(rig.s, 0);
    rig_reap(&rig, 0, &done, 1);
    assert_int_equal(rig_get(&rig, "k").version.hlc, SNAPSHOTS_MAX + 1);
    rig_close(&rig);
}

/* Reading in each wake-up, while the writer goes on, does not make the file grow for ever. */
static void pages_are_used_again_after_read_end(void **state)
{
    struct store_stats stats;
    struct rig rig;
    uint64_t bytes = 0;

    rig_open(&rig, RIG_LOG, RIG_MAP_BYTES);
    for (uint64_t hlc = 1; hlc < 400; hlc++) {
        assert_int_equal(load(&rig, hlc), 0);
        assert_int_equal(rig_get(&rig, "k").version.hlc, hlc);
        rig.s->ops->read_end(rig.s, 0);
        stats = stats_of(&rig);
        if (hlc == 50)
            bytes = stats.used_bytes + stats.free_bytes;
    }
    assert_int_equal(stats.used_bytes + stats.free_bytes, bytes);
    rig_close(&rig);
}

/* What a snapshot that is held keeps from the writer is told: how far behind it is, and, once it is
 * given back, the pages that may be used again. */
static void a_snapshot_that_is_held_is_told(void **state)
{
    struct store_stats held, given_back;
    struct rig rig;

    rig_open(&rig, RIG_LOG, RIG_MAP_BYTES);
    assert_int_equal(load(&rig, 1), 0);
    assert_int_equal(rig_get(&rig, "k").version.hlc, 1);
    for (uint64_t hlc = 2; hlc < 7; hlc++)
        assert_int_equal(load(&rig, hlc), 0);
    held = stats_of(&rig);
    rig.s->ops->read_end(rig.s, 0);
    given_back = stats_of(&rig);
    assert_int_equal(held.snapshot_age, 5);
    assert_int_equal(given_back.snapshot_age, 0);
    assert_true(given_back.free_bytes > 0);
    assert_true(given_back.free_bytes + given_back.used_bytes <= given_back.map_bytes);
    rig_close(&rig);
}

/* Another process that reads the file: begins when it is told where, says so, and goes on. */
static pid_t fork_reader(int pipe_in[2], int pipe_out[2])
{
    char dir[64], c = 1;
    MDB_env *env;
    MDB_txn *txn;
    pid_t pid;

    assert_true(pipe(pipe_in) == 0 && pipe(pipe_out) == 0);
    pid = fork();
    assert_true(pid >= 0);
    if (pid > 0)
        return pid;
    if (read(pipe_in[0], dir, sizeof(dir)) != sizeof(dir) || mdb_env_create(&env) != 0 ||
        mdb_env_open(env, dir, MDB_RDONLY, 0600) != 0 ||
        mdb_txn_begin(env, NULL, MDB_RDONLY, &txn) != 0 || write(pipe_out[1], &c, 1) != 1)
        _exit(1);
    for (;;)
        pause();
}

/* The store looks once a second. */
static void wait_for_age(struct rig *rig, uint64_t age)
{
    time_t until = time(NULL) + RIG_WAIT_S;

    while (stats_of(rig).snapshot_age != age && time(NULL) < until)
        sched_yield();
    assert_int_equal(stats_of(rig).snapshot_age, age);
}

/* As mdb_copy: the file grows as long as it is at work, and not for ever if it is killed. */
static void a_snapshot_of_another_process_is_told_and_ends_with_it(void **state)
{
    int in[2] = {0}, out[2] = {0}, status;
    pid_t pid = fork_reader(in, out); /* before there are threads */
    struct rig rig;
    char c;

    rig_open(&rig, RIG_LOG, RIG_MAP_BYTES);
    assert_int_equal(write(in[1], rig.dir, sizeof(rig.dir)), sizeof(rig.dir));
    assert_int_equal(read(out[0], &c, 1), 1);
    for (uint64_t hlc = 1; hlc < 6; hlc++)
        assert_int_equal(load(&rig, hlc), 0);
    wait_for_age(&rig, 5);
    kill(pid, SIGKILL);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    wait_for_age(&rig, 0);
    rig_close(&rig);
    for (int i = 0; i < 2; i++) {
        close(in[i]);
        close(out[i]);
    }
}

/* ---- room and memory ----------------------------------------------------------------------- */

static void a_map_too_small_for_the_data_takes_deletes_and_no_puts(void **state)
{
    struct store_item big;
    uint8_t *value = calloc(1, LIMIT_VALUE_BYTES);
    struct rig rig;

    assert_non_null(value);
    big = item_of("big", 1, slice_of(value, LIMIT_VALUE_BYTES));
    rig_open(&rig, RIG_LOG, RIG_MAP_BYTES);
    assert_int_equal(rig_load(&rig, &big, 1), 0);
    rig.map_bytes = 1; /* the least is STORE_LMDB_MAP_MIN, less than the value */
    rig_reopen(&rig);
    assert_true(slice_equal(rig_get(&rig, "big").value, big.state.value));
    rig.s->ops->read_end(rig.s, 0);
    assert_int_equal(rig_put(&rig, "k", 1, "v").error, -ERR_NO_SPACE);
    assert_int_equal(rig_delete(&rig, "big", 2).error, 0);
    rig_reopen(&rig); /* brings it to disk */
    assert_int_equal(rig_put(&rig, "k", 1, "v").error, 0);
    rig_close(&rig);
    free(value);
}

int __real_lmdb_txn_begin(struct lmdb_env *e, struct lmdb_txn *ret);
int __wrap_lmdb_txn_begin(struct lmdb_env *e, struct lmdb_txn *ret);

static _Atomic int n_without_memory;

int __wrap_lmdb_txn_begin(struct lmdb_env *e, struct lmdb_txn *ret)
{
    if (atomic_load(&n_without_memory) == 0)
        return __real_lmdb_txn_begin(e, ret);
    atomic_fetch_sub(&n_without_memory, 1);
    return ENOMEM;
}

/* Of what the log has taken nothing is lost: the pass is tried again. */
static void without_memory_a_load_is_refused_and_a_pass_waits(void **state)
{
    uint64_t token = rig_token(slice_str("k"));
    struct rig rig;

    rig_open(&rig, RIG_LOG, RIG_MAP_BYTES);
    atomic_store(&n_without_memory, 1);
    assert_int_equal(load(&rig, 1), -ERR_NO_MEMORY);
    assert_int_equal(load(&rig, 1), 0);
    rig_wipe(&rig, token, token);
    rig_put(&rig, "k", 2, "v");
    atomic_store(&n_without_memory, 2);
    assert_int_equal(load(&rig, 1), 0); /* behind the wipe, which a pass brings to disk */
    assert_int_equal(atomic_load(&n_without_memory), 0);
    assert_int_equal(rig_get(&rig, "k").version.hlc, 2);
    rig_close(&rig);
}

/* ---- after a fatal failure, should config.fatal come back ---------------------------------- */

static void wait_fatal(struct rig *rig)
{
    pthread_mutex_lock(&rig->lock);
    while (!rig->fatal[0])
        pthread_cond_wait(&rig->woken, &rig->lock);
    pthread_mutex_unlock(&rig->lock);
}

static void assert_takes_nothing_more(struct rig *rig)
{
    struct store_op clock = {.type = STORE_OP_CLOCK, .clock = 1};
    struct store_item item = item_of("k", 9, slice_str("v"));
    struct store *s = rig->s;
    struct store_done done;
    uint64_t lsn;

    for (uint32_t q = 0; q <= RIG_WORKERS; q++) {
        assert_int_equal(s->ops->submit(s, q, &clock, 1, &lsn), -ERR_IO);
        assert_int_equal(s->ops->reap(s, q, &done, 1), 0);
    }
    assert_int_equal(s->ops->load(s, 0, 1, &item, 1), -ERR_IO);
    assert_int_equal(s->ops->wipe(s, 0, 1, (struct store_range){0, UINT64_MAX}), -ERR_IO);
}

static void a_store_that_failed_acknowledges_nothing_more_and_can_be_closed(void **state)
{
    const enum log_shim_kind kinds[] = {LOG_SHIM_GROUP, LOG_SHIM_DATA_SYNC};

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        struct store_op op = rig_merge_op(slice_str("k"), 2, slice_str("v"));
        struct store_item item = item_of("k", 3, slice_str("v"));
        char why[STORE_WHY_BYTES];
        struct fault_store f;
        struct rig rig;
        uint64_t durable, lsn;

        rig_open(&rig, RIG_LOG, RIG_MAP_BYTES);
        rig_put(&rig, "k", 1, "v");
        durable = rig.s->ops->durable(rig.s);
        log_shim_fail(kinds[i], 1, EIO, false);
        if (kinds[i] == LOG_SHIM_GROUP)
            assert_int_equal(rig.s->ops->submit(rig.s, 0, &op, 1, &lsn), 0);
        else
            assert_int_equal(rig.s->ops->load(rig.s, 0, 1, &item, 1), 0);
        wait_fatal(&rig);
        assert_non_null(strstr(rig.fatal, rig.dir));
        assert_non_null(strstr(rig.fatal, SUSPECT_NAME));
        assert_takes_nothing_more(&rig);
        assert_int_equal(rig.s->ops->durable(rig.s), durable);
        rig_stop(&rig);
        assert_int_equal(fault_store_open(&f, rig.dir, FAULT_MAP_BYTES, false, why), -ERR_SUSPECT);
        rig_dir_remove(rig.dir);
    }
}

/* Nothing can be written there any more, as when the file system went read-only. */
static void a_mark_that_cannot_be_made_is_told(void **state)
{
    struct store_op op = rig_merge_op(slice_str("k"), 1, slice_str("v"));
    char elsewhere[80];
    struct rig rig;
    uint64_t lsn;

    rig_open(&rig, RIG_LOG, RIG_MAP_BYTES);
    snprintf(elsewhere, sizeof(elsewhere), "%s-moved", rig.dir);
    assert_int_equal(rename(rig.dir, elsewhere), 0);
    log_shim_fail(LOG_SHIM_GROUP, 1, EIO, false);
    assert_int_equal(rig.s->ops->submit(rig.s, 0, &op, 1, &lsn), 0);
    wait_fatal(&rig);
    assert_non_null(strstr(rig.fatal, "could NOT be marked " SUSPECT_NAME));
    assert_non_null(strstr(rig.fatal, strerror(ENOENT)));
    assert_int_equal(rename(elsewhere, rig.dir), 0);
    rig_close(&rig);
}

static void a_directory_that_is_not_there_is_a_sentence(void **state)
{
    char why[STORE_WHY_BYTES];
    struct fault_store f;

    assert_int_equal(fault_store_open(&f, "/nowhere/at/all", 0, false, why), -ERR_IO);
    assert_non_null(strstr(why, "/nowhere/at/all"));
    assert_non_null(strstr(why, "No such file or directory"));
}

/* ---- faults that are not the file's -------------------------------------------------------- */

/* The kernel is to see this fault, not UBSan. */
__attribute__((no_sanitize("undefined"))) static void fault_elsewhere(const void *arg, int fd)
{
    struct fault_store f;
    char why[STORE_WHY_BYTES];
    volatile int *nowhere = (volatile int *)(uintptr_t) * (const uint64_t *)arg;

    fault_guarded = true;
    if (fault_store_open(&f, getenv("FAULT_DIR"), FAULT_MAP_BYTES, false, why) != 0)
        _exit(FAULT_EXIT_OPEN);
    if (nowhere)
        raise(SIGSEGV); /* sent, not earned: whatever the address */
    *nowhere = 1;
}

static void a_fault_of_the_program_itself_still_kills_it(void **state)
{
    char dir[64];

    rig_dir_make(dir);
    setenv("FAULT_DIR", dir, 1);
    for (uint64_t raised = 0; raised < 2; raised++) {
        struct fault_acks none = {0};
        struct fault_child child = fault_child_start(fault_elsewhere, &raised);
        int status = fault_child_end(&child, &none);

        assert_true(WIFSIGNALED(status));
        assert_int_equal(WTERMSIG(status), SIGSEGV);
    }
    rig_dir_remove(dir);
}

/* ---- versions of LMDB ---------------------------------------------------------------------- */

static int version[3] = {0, 9, 24};

/* Takes the place of the library's function. */
char *mdb_version(int *major, int *minor, int *patch)
{
    static char text[] = "LMDB of the test";

    if (major) {
        *major = version[0];
        *minor = version[1];
        *patch = version[2];
    }
    return text;
}

static void commit_value(struct lmdb_env *e, const char *key, size_t len)
{
    MDB_val k = lmdb_val(slice_str(key)), v = {.mv_size = len};
    MDB_txn *txn;

    assert_int_equal(mdb_txn_begin(e->env, NULL, 0, &txn), 0);
    assert_int_equal(mdb_put(txn, e->kv, &k, &v, MDB_RESERVE), 0);
    memset(v.mv_data, 'v', len);
    assert_int_equal(mdb_txn_commit(txn), 0);
}

static bool removes_first(struct lmdb_env *e)
{
    struct lmdb_txn t;
    bool is_removed;
    MDB_val k, v;

    assert_int_equal(lmdb_txn_begin(e, &t), 0);
    assert_int_equal(mdb_cursor_get(t.kv, &k, &v, MDB_FIRST), 0);
    assert_int_equal(lmdb_txn_remove(&t, &is_removed), 0);
    lmdb_txn_abort(&t);
    return is_removed;
}

static void pages_are_punched_and_read_only_under_a_version_that_is_known(void **state)
{
    static const int versions[][4] = {{1, 0, 0, false}, {0, 9, 90, false}, {0, 9, 35, true}};
    char dir[64], why[STORE_WHY_BYTES];
    struct lmdb_env e = {.dir = dir, .n_queues = 1};

    rig_dir_make(dir);
    assert_int_equal(lmdb_env_open(&e, &(struct store_lmdb_options){dir, RIG_MAP_BYTES}, why), 0);
    commit_value(&e, "first", 3u << 20);
    for (int i = 0; i < 4; i++) /* its pages are free after some more commits */
        commit_value(&e, "first", 1);
    for (size_t i = 0; i < sizeof(versions) / sizeof(versions[0]); i++) {
        memcpy(version, versions[i], sizeof(version));
        assert_int_equal(lmdb_give_back(&e, &(uint64_t){0}) > 0, versions[i][3]);
        assert_int_equal(removes_first(&e), versions[i][3]);
        assert_int_equal(lmdb_layout_warning(why), !versions[i][3]);
    }
    lmdb_env_close(&e);
    rig_dir_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(records_are_ordered_as_lmdb_orders_them),
        cmocka_unit_test(snapshots_between_two_read_ends_are_bounded),
        cmocka_unit_test(pages_are_used_again_after_read_end),
        cmocka_unit_test(a_snapshot_that_is_held_is_told),
        cmocka_unit_test(a_snapshot_of_another_process_is_told_and_ends_with_it),
        cmocka_unit_test(a_map_too_small_for_the_data_takes_deletes_and_no_puts),
        cmocka_unit_test(without_memory_a_load_is_refused_and_a_pass_waits),
        cmocka_unit_test(a_store_that_failed_acknowledges_nothing_more_and_can_be_closed),
        cmocka_unit_test(a_mark_that_cannot_be_made_is_told),
        cmocka_unit_test(a_directory_that_is_not_there_is_a_sentence),
        cmocka_unit_test(a_fault_of_the_program_itself_still_kills_it),
        cmocka_unit_test(pages_are_punched_and_read_only_under_a_version_that_is_known),
    };

    /* Syncs fail here because we say so. */
    rig_prefer_memory();
    rig_segment_bytes = 1u << 20;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
