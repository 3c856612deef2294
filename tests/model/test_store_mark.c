/* test_store_mark: the format for which a directory is marked: in the file STORE and in the fact
 * s:format.
 *
 * A directory of the released version is one whose two places say STORE_FORMAT_RELEASED: nothing
 * else in it differs.
 */
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "storage/disk/store_dir.h"
#include "storage/disk/suspect.h"
#include "storage/lmdb/store_lmdb_env.h"
#include "tests/model/fault_store.h"
#include "tests/model/log_disk.h"
#include "tests/model/log_shim.h"

#define N_KEYS 30u
#define OLD STORE_FORMAT_RELEASED
#define FIRST STORE_FORMAT_FIRST
#define SECOND (STORE_FORMAT_FIRST + 1)
#define CALLS_MAX 20u
#define EXIT_NOT_REACHED 20

struct world {
    char dir[64];
    struct fault_store f;
};

/* ---- a directory --------------------------------------------------------------------------- */

static void start(struct world *w)
{
    char why[STORE_WHY_BYTES];

    if (fault_store_open(&w->f, w->dir, FAULT_MAP_BYTES, false, why) != 0)
        fail_msg("%s", why);
}

static void write_store_file(const char *dir, uint32_t format)
{
    char path[128];
    FILE *file;

    snprintf(path, sizeof(path), "%s/" STORE_DIR_NAME, dir);
    if (!format) {
        assert_int_equal(unlink(path), 0);
        return;
    }
    file = fopen(path, "w");
    assert_non_null(file);
    fprintf(file, "quoit store %u\n", format);
    fclose(file);
}

/* Of a store that is stopped. in_dir 0: there is no file STORE. */
static void set_marks(const char *dir, uint32_t in_dir, uint32_t in_data)
{
    struct store_lmdb_options options = {.dir = dir, .map_bytes = FAULT_MAP_BYTES};
    struct lmdb_env e = {.n_queues = 1, .dir = dir};
    char why[STORE_WHY_BYTES];

    assert_int_equal(lmdb_env_open(&e, &options, why), 0);
    assert_int_equal(lmdb_env_number_put(&e, META_NAME_FORMAT, in_data), 0);
    lmdb_env_close(&e);
    write_store_file(dir, in_dir);
}

static void assert_marks(const char *dir, uint32_t format)
{
    struct store_lmdb_options options = {.dir = dir, .map_bytes = FAULT_MAP_BYTES};
    struct lmdb_env e = {.n_queues = 1, .dir = dir};
    char why[STORE_WHY_BYTES];

    assert_int_equal(lmdb_env_open(&e, &options, why), 0);
    assert_int_equal(e.dir_format, format);
    assert_int_equal(e.fact_format, format);
    lmdb_env_close(&e);
}

static void put_all(struct world *w, uint64_t hlc)
{
    uint8_t bytes[FAULT_VALUE_MAX];
    char name[16];

    for (unsigned i = 0; i < N_KEYS; i++) {
        struct store_op op = fault_put(i, hlc, name, bytes);

        assert_int_equal(fault_store_do(&w->f, &op), 0);
    }
}

static void assert_whole(struct world *w, uint64_t hlc)
{
    char what[128];

    for (unsigned i = 0; i < N_KEYS; i++)
        if (fault_check(w->f.s, i, hlc, what) != 0)
            fail_msg("%s", what);
    w->f.s->ops->read_end(w->f.s, 0);
    if (fault_check_sums(w->f.s, what) != 0)
        fail_msg("%s", what);
}

static void set_up_new(struct world *w)
{
    rig_dir_make(w->dir);
    start(w);
    put_all(w, 1);
}

/* As the released version leaves it. */
static void set_up_old(struct world *w)
{
    set_up_new(w);
    fault_store_close(&w->f);
    set_marks(w->dir, OLD, OLD);
    start(w);
}

static void tear_down(struct world *w)
{
    fault_store_close(&w->f);
    rig_dir_remove(w->dir);
}

static int mark(struct world *w, uint32_t format)
{
    char why[STORE_WHY_BYTES] = "";
    int r = w->f.s->ops->mark(w->f.s, format, why);

    assert_true((r == 0) == (why[0] == 0));
    return r;
}

static uint32_t format_of(struct world *w)
{
    return w->f.s->ops->format(w->f.s);
}

/* ---- marks --------------------------------------------------------------------------------- */

static void a_new_store_is_marked_for_the_first_level(void **state)
{
    struct world w;

    set_up_new(&w);
    assert_int_equal(format_of(&w), FIRST);
    fault_store_close(&w.f);
    assert_marks(w.dir, FIRST);
    start(&w);
    tear_down(&w);
}

static void the_released_version_can_go_on_until_the_directory_is_marked(void **state)
{
    struct world w;

    set_up_old(&w);
    assert_int_equal(format_of(&w), OLD);
    assert_whole(&w, 1);
    put_all(&w, 2);
    fault_store_close(&w.f);
    assert_marks(w.dir, OLD);
    start(&w);
    assert_int_equal(mark(&w, FIRST), 0);
    assert_int_equal(format_of(&w), FIRST);
    put_all(&w, 3);
    fault_store_close(&w.f);
    assert_marks(w.dir, FIRST);
    start(&w);
    assert_whole(&w, 3);
    tear_down(&w);
}

static void a_mark_is_never_lowered_and_never_unknown(void **state)
{
    struct world w;

    set_up_new(&w);
    assert_int_equal(mark(&w, SECOND), 0);
    assert_int_equal(mark(&w, SECOND), 0);
    assert_int_equal(mark(&w, FIRST), 0);
    assert_int_equal(format_of(&w), SECOND);
    assert_int_equal(mark(&w, store_format_max() + 1), -ERR_FORMAT);
    assert_int_equal(format_of(&w), SECOND);
    fault_store_close(&w.f);
    assert_marks(w.dir, SECOND);
    start(&w);
    tear_down(&w);
}

static void the_higher_of_two_marks_counts(void **state)
{
    static const uint32_t cases[][3] = {
        {OLD, FIRST, FIRST}, {FIRST, OLD, FIRST}, {SECOND, OLD, SECOND},
        {0, OLD, OLD},       {0, SECOND, SECOND},
    };
    struct world w;

    set_up_new(&w);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        fault_store_close(&w.f);
        set_marks(w.dir, cases[i][0], cases[i][1]);
        start(&w);
        assert_int_equal(format_of(&w), cases[i][2]);
        assert_whole(&w, 1);
        fault_store_close(&w.f);
        assert_marks(w.dir, cases[i][2]);
        start(&w);
    }
    tear_down(&w);
}

/* ---- beside the apply ---------------------------------------------------------------------- */

static void *mark_first(void *arg)
{
    assert_int_equal(mark(arg, FIRST), 0);
    return NULL;
}

static void a_mark_waits_for_the_transaction_at_hand(void **state)
{
    uint8_t bytes[FAULT_VALUE_MAX];
    char name[16];
    struct store_op op = fault_put(0, 2, name, bytes);
    struct store_item item = {.token = op.token, .key = op.key, .state = op.state};
    struct store_done done;
    pthread_t thread;
    struct world w;

    set_up_old(&w);
    log_shim_hold_data_sync(0);
    assert_int_equal(w.f.s->ops->load(w.f.s, 0, 7, &item, 1), 0);
    log_shim_wait_held();
    assert_int_equal(pthread_create(&thread, NULL, mark_first, &w), 0);
    assert_int_equal(format_of(&w), OLD);
    log_shim_let_go();
    pthread_join(thread, NULL);
    assert_int_equal(format_of(&w), FIRST);
    fault_store_reap(&w.f, &done, 1);
    assert_int_equal(done.error, 0);
    fault_store_close(&w.f);
    assert_marks(w.dir, FIRST);
    start(&w);
    assert_whole(&w, 1);
    tear_down(&w);
}

/* ---- power cuts ---------------------------------------------------------------------------- */

static void check_image(struct world *image, bool marked, unsigned n_of[2])
{
    uint32_t format;

    start(image);
    format = format_of(image);
    assert_true(format == FIRST || (format == OLD && !marked));
    assert_whole(image, 1);
    fault_store_close(&image->f);
    assert_marks(image->dir, format);
    n_of[format == FIRST]++;
}

static void a_power_cut_leaves_the_old_or_the_new_mark(void **state)
{
    static const enum log_disk_cut cuts[] = {LOG_DISK_STRICT, LOG_DISK_RANDOM, LOG_DISK_RANDOM,
                                             LOG_DISK_KILLED};
    struct log_shim_journal journal = {0};
    struct test_random random = {.s = 1};
    struct world w, image;
    struct log_disk disk;
    unsigned n_of[2] = {0};
    bool marked = false;

    fault_engine.log_beside = true;
    set_up_old(&w);
    fault_store_close(&w.f);
    log_disk_load(&disk, w.dir);
    disk.journal = &journal;
    log_shim_record(&journal, w.dir);
    start(&w);
    assert_int_equal(mark(&w, FIRST), 0);
    log_shim_mark(0, 0);
    fault_store_close(&w.f);
    log_shim_record(NULL, NULL);
    rig_dir_make_in_memory(image.dir);
    for (size_t at = 0; at < journal.n; at++) {
        log_disk_event(&disk, at);
        marked = marked || journal.events[at].kind == LOG_SHIM_MARK;
        for (size_t c = 0; c < ARRAY_LEN(cuts); c++) {
            log_disk_save(&disk, image.dir, cuts[c], 0, &random);
            check_image(&image, marked, n_of);
        }
    }
    assert_true(n_of[0] > 5 && n_of[1] > 5);
    log_disk_deinit(&disk);
    log_shim_journal_deinit(&journal);
    rig_dir_remove(image.dir);
    rig_dir_remove(w.dir);
    fault_engine.log_beside = false;
}

/* ---- disks that are full, or fail ---------------------------------------------------------- */

static void without_room_the_mark_is_as_before(void **state)
{
    static const enum log_shim_kind kinds[] = {LOG_SHIM_STORE, LOG_SHIM_DATA};

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        struct world w;

        set_up_old(&w);
        log_shim_fail(kinds[i], 1, ENOSPC, true);
        assert_int_equal(mark(&w, FIRST), -ERR_NO_SPACE);
        assert_true(log_shim_has_failed());
        assert_int_equal(format_of(&w), OLD);
        log_shim_heal();
        fault_store_close(&w.f);
        assert_marks(w.dir, OLD);
        start(&w);
        assert_int_equal(mark(&w, FIRST), 0);
        tear_down(&w);
    }
}

struct plan {
    const char *dir;
    enum log_shim_kind kind;
    unsigned k;
};

static void run_plan(const void *arg, int fd)
{
    const struct plan *p = arg;
    char why[STORE_WHY_BYTES];
    struct fault_store f;

    if (fault_store_open(&f, p->dir, FAULT_MAP_BYTES, false, why) != 0)
        _exit(FAULT_EXIT_OPEN);
    log_shim_fail(p->kind, p->k, EIO, false);
    if (f.s->ops->mark(f.s, FIRST, why) != 0)
        _exit(FAULT_EXIT_UNEXPECTED); /* config.fatal does not return */
    _exit(log_shim_has_failed() ? 0 : EXIT_NOT_REACHED);
}

/* How the child ended; the directory is made anew. */
static int run_failing(enum log_shim_kind kind, unsigned k, bool *ret_suspect)
{
    struct fault_acks acks = {0};
    struct fault_child child;
    struct world w;
    struct plan p = {.dir = w.dir, .kind = kind, .k = k};
    char why[256];
    int status;

    set_up_old(&w);
    fault_store_close(&w.f);
    child = fault_child_start(run_plan, &p);
    status = fault_child_end(&child, &acks);
    *ret_suspect = suspect_is_marked(w.dir, why, sizeof(why));
    rig_dir_remove(w.dir);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

/* But for the room that is made for the next mark, when this one is durable. */
static void a_disk_that_fails_under_a_mark_is_fatal(void **state)
{
    static const struct {
        enum log_shim_kind kind;
        unsigned n_fatal;
    } cases[] = {{LOG_SHIM_STORE, 3},
                 {LOG_SHIM_DIR_SYNC, 1},
                 {LOG_SHIM_DATA, 1},
                 {LOG_SHIM_DATA_SYNC, 1},
                 {LOG_SHIM_META, 1}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        unsigned n_fatal = 0;
        bool suspect;
        int status;

        for (unsigned k = 1; k < CALLS_MAX; k++) {
            status = run_failing(cases[i].kind, k, &suspect);
            if (status == EXIT_NOT_REACHED)
                break;
            assert_int_equal(suspect, status == FAULT_EXIT_SENTENCE);
            assert_true(suspect || (status == 0 && cases[i].kind == LOG_SHIM_STORE));
            n_fatal += suspect;
        }
        assert_int_equal(status, EXIT_NOT_REACHED);
        assert_true(n_fatal >= cases[i].n_fatal);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_store_is_marked_for_the_first_level),
        cmocka_unit_test(the_released_version_can_go_on_until_the_directory_is_marked),
        cmocka_unit_test(a_mark_is_never_lowered_and_never_unknown),
        cmocka_unit_test(the_higher_of_two_marks_counts),
        cmocka_unit_test(a_mark_waits_for_the_transaction_at_hand),
        cmocka_unit_test(a_power_cut_leaves_the_old_or_the_new_mark),
        cmocka_unit_test(without_room_the_mark_is_as_before),
        cmocka_unit_test(a_disk_that_fails_under_a_mark_is_fatal),
    };

    fault_engine = (struct fault_engine){.few_zones = true,
                                         .tables_bytes = 64u << 10,
                                         .segment_bytes = 64u << 10,
                                         .log_bytes_max = 256u << 10,
                                         .slice_records = 6};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
