/* test_store_log_full: a full disk and a full map under a store, on a tmpfs of this test's own. It
 * is mounted in a private mount namespace, so it goes away with the process and nobody else sees
 * it. Without the right to do so the test is skipped.
 *
 * A put is acknowledged before it has its place in the data file. So what was acknowledged
 * must outlast a disk on which it cannot be applied: closing, opening, and the way back once there
 * is room.
 */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "storage/disk/headroom.h"
#include "storage/disk/suspect.h"
#include "storage/lmdb/store_lmdb_env.h"
#include "storage/log/clean_mark.h"
#include "storage/log/log.h"
#include "tests/model/fault_store.h"
#include "tests/model/log_shim.h"

#define FS_MIB 160u
#define LOG_FS_MIB 24u /* of a segment and a half */
#define WAIT_S 120     /* what takes longer never comes */
#define BALLAST_STEP (256u << 10)
/* Larger values stay out of sorted runs. */
#define VALUE_BYTES (rig_has_runs() ? 15u << 10 : 32u << 10)
#define DELETED_HLC 100u
#define OVERWRITES 6000u /* twice what fits the map, and more */
#define PASS_KEYS 300u
#define PASS_SLICE 16u
#define PASS_LARGE 500000u /* of the values that find no room */
#define PASS_ROOM (480u << 10)

struct world {
    char dir[64]; /* where the file system is mounted */
    uint64_t map_bytes;
    struct fault_store f;
    uint8_t *value;
    size_t len;
    bool some_large;    /* a few of the second half of the ring have PASS_LARGE bytes */
    uint64_t n_stored;  /* keys 0 .. n_stored - 1 are acknowledged, of len_of bytes */
    uint64_t n_deleted; /* and the first of them deleted again */
    uint64_t fact;      /* the last acknowledged */
};

static bool mount_tmpfs(const char *dir, unsigned mib)
{
    char options[64];

    snprintf(options, sizeof(options), "size=%um,mode=0700", mib);
    return mount("quoit-test", dir, "tmpfs", 0, options) == 0;
}

static bool write_text(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool ok = fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text);

    if (fd >= 0)
        close(fd);
    return ok;
}

/* A namespace in which this user is root, where the kernel lets anyone have one. */
static bool enter_user_namespace(void)
{
    unsigned uid = geteuid(), gid = getegid();
    char uid_map[32], gid_map[32];

    snprintf(uid_map, sizeof(uid_map), "0 %u 1\n", uid);
    snprintf(gid_map, sizeof(gid_map), "0 %u 1\n", gid);
    return unshare(CLONE_NEWUSER | CLONE_NEWNS) == 0 &&
           write_text("/proc/self/setgroups", "deny") &&
           write_text("/proc/self/uid_map", uid_map) && write_text("/proc/self/gid_map", gid_map);
}

/* Makes mounts of this process its own, and finds out whether it may mount at all. */
static bool enter_namespace(void)
{
    if (unshare(CLONE_NEWNS) != 0 && !enter_user_namespace())
        return false;
    return mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 && mount_tmpfs("/mnt", 1) &&
           umount("/mnt") == 0;
}

static void start(struct world *w)
{
    char why[STORE_WHY_BYTES];

    if (fault_store_open(&w->f, w->dir, w->map_bytes, false, why) != 0)
        fail_msg("%s", why);
}

static void set_up_disk(struct world *w, uint64_t map_bytes, size_t len)
{
    struct test_random random = {.s = 1};

    *w = (struct world){.map_bytes = map_bytes, .len = len, .value = calloc(2, LIMIT_VALUE_BYTES)};
    assert_non_null(w->value);
    for (size_t at = 0; rig_has_runs() && at < (size_t)2 * LIMIT_VALUE_BYTES; at += 8)
        bytes_put_le(w->value + at, test_random_u64(&random), 8);
    rig_dir_make(w->dir);
    if (!mount_tmpfs(w->dir, FS_MIB))
        fail_msg("mount: %s", strerror(errno));
}

static void set_up(struct world *w, uint64_t map_bytes, size_t len)
{
    set_up_disk(w, map_bytes, len);
    start(w);
}

static void tear_down_disk(struct world *w)
{
    umount(w->dir);
    rmdir(w->dir);
    free(w->value);
}

static void tear_down(struct world *w)
{
    fault_store_close(&w->f);
    tear_down_disk(w);
}

static void restart(struct world *w)
{
    fault_store_close(&w->f);
    start(w);
}

static struct store_op numbered(uint64_t i, char name[24], uint64_t hlc, struct slice value)
{
    snprintf(name, 24, "%llu", (unsigned long long)i);
    return rig_merge_op(slice_str(name), hlc, value);
}

static size_t len_of(const struct world *w, uint64_t token)
{
    return w->some_large && token > UINT64_MAX / 2 && token % 32 == 0 ? PASS_LARGE : w->len;
}

/* Each key has other bytes, so that no dictionary compresses them. */
static struct slice value_of(const struct world *w, uint64_t i, size_t len)
{
    return slice_of(w->value + i * len % LIMIT_VALUE_BYTES, len);
}

static int put(struct world *w, uint64_t i, uint64_t hlc, size_t len)
{
    char name[24];
    struct store_op op = numbered(i, name, hlc, value_of(w, i, len));

    return fault_store_do(&w->f, &op);
}

static int delete (struct world *w, uint64_t i)
{
    char name[24];
    struct store_op op = numbered(i, name, DELETED_HLC, (struct slice){0});

    op.state.deleted = true;
    return fault_store_do(&w->f, &op);
}

static int set_fact(struct world *w)
{
    uint64_t value = w->fact + 1;
    struct store_op op = {.type = STORE_OP_META,
                          .name = slice_str("fact"),
                          .value = slice_of((const uint8_t *)&value, sizeof(value))};
    int r = fault_store_do(&w->f, &op);

    w->fact += r == 0;
    return r;
}

static bool tells_that_puts_are_refused(struct world *w)
{
    struct store_stats stats;

    assert_int_equal(w->f.s->ops->stats(w->f.s, 0, &stats), 0);
    return stats.space_low;
}

static bool tells_that_the_map_is_full(struct world *w)
{
    struct store_stats stats;

    assert_int_equal(w->f.s->ops->stats(w->f.s, 0, &stats), 0);
    return stats.map_low;
}

static void put_until_refused(struct world *w)
{
    int r;

    while ((r = put(w, w->n_stored, 1, w->len)) == 0)
        w->n_stored++;
    assert_int_equal(r, -ERR_NO_SPACE);
}

static void delete_one(struct world *w)
{
    assert_int_equal(delete (w, w->n_deleted), 0);
    w->n_deleted++;
}

/* The store finds out by itself that there is room; the disk may need a moment. */
static void put_with_patience(struct world *w)
{
    time_t until = time(NULL) + WAIT_S;
    int r;

    while ((r = put(w, w->n_stored, 1, w->len)) == -ERR_NO_SPACE && time(NULL) < until)
        continue;
    assert_int_equal(r, 0);
    w->n_stored++;
}

static void assert_all_there(struct world *w)
{
    struct store *s = w->f.s;
    struct buf b;

    for (uint64_t i = 0; i < w->n_stored; i++) {
        char name[24];
        struct store_op op = numbered(i, name, 1, (struct slice){0});
        struct state state;
        uint64_t lsn;

        assert_int_equal(s->ops->get(s, 0, op.token, &op.key, &state, &lsn), 0);
        assert_int_equal(state.kind, STATE_LWW);
        assert_int_equal(state.deleted, i < w->n_deleted);
        assert_int_equal(state.value.len, i < w->n_deleted ? 0 : len_of(w, op.token));
        if (i % 64 == 0)
            s->ops->read_end(s, 0);
    }
    s->ops->read_end(s, 0);
    buf_init(&b);
    assert_int_equal(s->ops->meta_get(s, 0, slice_str("fact"), &b), w->fact ? 0 : 1);
    assert_true(!w->fact || memcmp(b.data, &w->fact, sizeof(w->fact)) == 0);
    buf_deinit(&b);
    s->ops->read_end(s, 0);
}

/* Takes so much of the file system, or what is left of it to the last page. */
static void add_ballast(const struct world *w, uint64_t bytes)
{
    char path[128];
    size_t step = BALLAST_STEP;
    int fd;

    snprintf(path, sizeof(path), "%s/ballast", w->dir);
    fd = open(path, O_WRONLY | O_CREAT | O_APPEND, 0600);
    assert_true(fd >= 0);
    while (step && bytes) {
        ssize_t n = write(fd, w->value, step < bytes ? step : bytes);

        if (n <= 0)
            step /= 2;
        else
            bytes -= (uint64_t)n;
    }
    close(fd);
}

static void remove_ballast(const struct world *w)
{
    char path[128];

    snprintf(path, sizeof(path), "%s/ballast", w->dir);
    assert_int_equal(unlink(path), 0);
}

static void a_full_disk_takes_deletes_and_facts_and_loses_nothing(void **state)
{
    struct world w;

    set_up(&w, 1ull << 30, VALUE_BYTES);
    add_ballast(&w, 4u << 20); /* so that there is something to remove */
    put_until_refused(&w);
    print_message("# %llu MiB of %u stored before puts were refused\n",
                  (unsigned long long)(w.n_stored * w.len >> 20), FS_MIB);
    assert_true(w.n_stored * w.len > (uint64_t)(FS_MIB << 20) / 4);
    for (unsigned i = 0; i < 100; i++) {
        delete_one(&w);
        assert_int_equal(set_fact(&w), 0);
    }
    add_ballast(&w, UINT64_MAX);
    for (unsigned i = 0; i < 100; i++) { /* the log has made its room before */
        delete_one(&w);
        assert_int_equal(set_fact(&w), 0);
    }
    put_until_refused(&w); /* it has not looked at the disk for a moment */
    assert_all_there(&w);
    restart(&w); /* on a full disk */
    assert_all_there(&w);
    put_until_refused(&w);
    delete_one(&w);
    restart(&w);
    assert_all_there(&w);
    remove_ballast(&w);
    for (uint64_t i = w.n_deleted; i < w.n_stored; i++) /* the file does not shrink */
        delete_one(&w);
    put_with_patience(&w);
    restart(&w);
    assert_all_there(&w);
    tear_down(&w);
}

static bool has_reserve(const struct world *w)
{
    char path[128];

    snprintf(path, sizeof(path), "%s/reserve", w->dir);
    return access(path, F_OK) == 0;
}

/* What the log has taken has to find its place in the data file. */
static void the_reserve_is_given_up_for_facts_and_comes_back(void **state)
{
    time_t until = time(NULL) + WAIT_S;
    struct store_op large = {.type = STORE_OP_META};
    const char *name = "large-fact";
    struct world w;

    set_up(&w, 1ull << 30, VALUE_BYTES);
    add_ballast(&w, (FS_MIB << 20) / 8); /* what an operator could remove */
    put_until_refused(&w);
    restart(&w);
    assert_true(has_reserve(&w));
    large.value = slice_of(w.value, 1u << 20); /* larger than any page left over */
    /* Sorted runs may give back more space after the ballast: each fact then takes some of it. */
    for (size_t n = 1; n <= (rig_has_runs() ? strlen(name) : 1) && has_reserve(&w); n++) {
        add_ballast(&w, UINT64_MAX);
        assert_true(has_reserve(&w) || rig_has_runs()); /* a compaction may need it first */
        large.name = slice_of(name, n);
        assert_int_equal(fault_store_do(&w.f, &large), 0);
        restart(&w);
    }
    assert_false(has_reserve(&w));
    remove_ballast(&w);
    while (!has_reserve(&w) && time(NULL) < until)
        delete_one(&w);
    assert_true(has_reserve(&w));
    put_with_patience(&w);
    assert_all_there(&w);
    tear_down(&w);
}

/* All its room is in the data file, which does not shrink. */
static void a_disk_that_was_full_takes_puts_when_all_is_deleted(void **state)
{
    uint64_t n_full;
    struct world w;

    set_up(&w, 1ull << 30, VALUE_BYTES);
    put_until_refused(&w);
    assert_false(tells_that_the_map_is_full(&w));
    n_full = w.n_stored;
    while (w.n_deleted < w.n_stored)
        delete_one(&w);
    put_with_patience(&w);
    while (w.n_stored < n_full + n_full / 2) /* nearly as many as there were */
        put_with_patience(&w);
    restart(&w);
    assert_all_there(&w);
    tear_down(&w);
}

/* Others have taken what was free beside the data file, which does not shrink. Sorted runs do, so
 * there the others come before the deletes. */
static void a_store_that_is_emptied_on_a_disk_that_others_fill_takes_puts(void **state)
{
    struct world w;

    set_up(&w, 1ull << 30, VALUE_BYTES);
    put_until_refused(&w);
    if (rig_has_runs())
        add_ballast(&w, UINT64_MAX);
    while (w.n_deleted < w.n_stored)
        delete_one(&w);
    restart(&w);
    if (!rig_has_runs())
        add_ballast(&w, UINT64_MAX);
    for (uint64_t n = w.n_stored / 4; n > 0; n--)
        put_with_patience(&w);
    assert_all_there(&w);
    restart(&w);
    assert_all_there(&w);
    tear_down(&w);
}

/* Does to a closed store what its apply thread does in the background. */
static void punch_holes(const struct world *w)
{
    struct lmdb_env env = {.dir = w->dir, .n_queues = 1};
    uint64_t at = 0;
    char why[STORE_WHY_BYTES];

    assert_int_equal(lmdb_env_open(&env, &(struct store_lmdb_options){w->dir, w->map_bytes}, why),
                     0);
    do
        lmdb_give_back(&env, &at);
    while (at != 0);
    lmdb_env_close(&env);
}

/* Each round writes into holes, and all of them together write more than the reserve. */
static void deletes_reach_a_data_file_with_holes_on_a_disk_that_others_fill(void **state)
{
    struct store_stats stats;
    struct world w;
    char name[24];

    set_up(&w, 1ull << 30, VALUE_BYTES);
    put_until_refused(&w);
    while (w.n_deleted < w.n_stored)
        delete_one(&w);
    fault_store_close(&w.f);
    punch_holes(&w);
    add_ballast(&w, UINT64_MAX);
    start(&w);
    for (uint64_t round = 1; round <= 4; round++) {
        for (uint64_t i = 0; i < w.n_stored; i++) {
            struct store_op op = numbered(i, name, DELETED_HLC + round, (struct slice){0});

            op.state.deleted = true;
            assert_int_equal(fault_store_do(&w.f, &op), 0);
        }
        restart(&w);
        assert_int_equal(w.f.s->ops->stats(w.f.s, 0, &stats), 0);
        assert_int_equal(stats.n_in_memory, 0); /* nothing was left to replay */
    }
    assert_all_there(&w);
    tear_down(&w);
}

static bool has_segment(const struct world *w, unsigned number)
{
    char path[128];

    snprintf(path, sizeof(path), "%s/log/log.%06u", w->dir, number);
    return access(path, F_OK) == 0;
}

static uint64_t free_bytes(const struct world *w)
{
    struct statvfs v;

    assert_int_equal(statvfs(w->dir, &v), 0);
    return (uint64_t)v.f_bavail * v.f_frsize;
}

static uint64_t data_file_mib(const struct world *w)
{
    char path[128];
    struct stat file;

    snprintf(path, sizeof(path), "%s/data.mdb", w->dir);
    assert_int_equal(stat(path, &file), 0);
    return (uint64_t)file.st_blocks * 512 >> 20;
}

static void an_idle_store_returns_space_that_a_busy_one_would_keep(void **state)
{
    time_t until = time(NULL) + WAIT_S;
    uint64_t rest_mib; /* all but the values; tombstones and zone summaries stay */
    struct world w;

    set_up(&w, 1ull << 30, 32u << 10);
    for (; w.n_stored < 600; w.n_stored++)
        assert_int_equal(put(&w, w.n_stored, 1, w.len), 0);
    restart(&w); /* writes the tables out */
    assert_in_range(data_file_mib(&w), 22, 30);
    rest_mib = data_file_mib(&w) - (w.n_stored * w.len >> 20);
    while (w.n_deleted < w.n_stored)
        delete_one(&w);
    restart(&w);
    while (data_file_mib(&w) > rest_mib && time(NULL) < until)
        sched_yield();
    assert_in_range(data_file_mib(&w), 0, rest_mib);
    assert_all_there(&w);
    tear_down(&w);
}

/* The first refusal may rest on the estimate for the tables, while the disk still has room. */
static void put_until_the_disk_is_full(struct world *w)
{
    uint64_t full = headroom_kept_bytes(FS_MIB << 20) + fault_engine.segment_bytes;
    time_t until = time(NULL) + WAIT_S;

    while (free_bytes(w) > full && time(NULL) < until)
        put_until_refused(w);
    assert_true(free_bytes(w) <= full);
}

/* Tables come to the data file late, so the log grows while there is room. */
static void a_log_that_has_grown_gives_its_room_to_puts(void **state)
{
    struct fault_engine before = fault_engine;
    time_t until = time(NULL) + WAIT_S;
    struct world w;

    fault_engine.tables_bytes = 256u << 20;
    fault_engine.segment_bytes = FS_MIB << 20 >> 5; /* a small part of what is there for puts */
    fault_engine.log_bytes_max = 1ull << 30;
    set_up(&w, 1ull << 30, VALUE_BYTES);
    while (!has_segment(&w, 3)) {
        assert_int_equal(put(&w, w.n_stored, 1, w.len), 0);
        w.n_stored++;
    }
    put_until_the_disk_is_full(&w);
    /* Deletes of stored keys would free the disk, and the log could then keep its segment. */
    for (uint64_t absent = w.n_stored + 1; has_segment(&w, 3) && time(NULL) < until; absent++)
        assert_int_equal(delete (&w, absent), 0);
    assert_false(has_segment(&w, 3));
    restart(&w);
    assert_all_there(&w);
    tear_down(&w);
    fault_engine = before;
}

/* Nothing has made the log grow before: it goes round in what a new one is given. */
static void deletes_go_on_for_more_than_a_log_if_the_disk_was_full_early(void **state)
{
    time_t until = time(NULL) + WAIT_S;
    char name[24], second[128];
    struct world w;

    set_up(&w, 1ull << 30, VALUE_BYTES);
    snprintf(second, sizeof(second), "%s/log/log.000002", w.dir);
    while (access(second, F_OK) != 0 && time(NULL) < until)
        sched_yield(); /* what is written would make it grow */
    add_ballast(&w, UINT64_MAX);
    for (uint64_t i = 0; i < 3 * fault_engine.segment_bytes / LOG_BLOCK_BYTES; i++) {
        struct store_op op = numbered(0, name, i + 1, (struct slice){0});

        op.state.deleted = true;
        assert_int_equal(fault_store_do(&w.f, &op), 0);
    }
    remove_ballast(&w);
    tear_down(&w);
}

static void a_full_map_refuses_puts_and_a_wipe_makes_room(void **state)
{
    struct world w;
    struct store_done done;

    set_up(&w, 64ull << 20, 4000);
    put_until_refused(&w);
    assert_true(tells_that_the_map_is_full(&w));
    print_message("# %llu KiB of a map of 64 MiB stored before puts were refused\n",
                  (unsigned long long)(w.n_stored * w.len >> 10));
    for (unsigned i = 0; i < 100; i++)
        delete_one(&w);
    assert_int_equal(set_fact(&w), 0);
    assert_all_there(&w);
    restart(&w);
    assert_all_there(&w);
    assert_int_equal(w.f.s->ops->wipe(w.f.s, 0, 1, (struct store_range){0, UINT64_MAX}), 0);
    fault_store_reap(&w.f, &done, 1);
    assert_int_equal(done.error, 0);
    w.n_stored = w.n_deleted = 0;
    put_with_patience(&w);
    restart(&w);
    assert_all_there(&w);
    tear_down(&w);
}

static int put_needed(struct world *w)
{
    char name[24];
    struct store_op op = numbered(w->n_stored, name, 1, value_of(w, w->n_stored, w->len));

    op.needed = true;
    return fault_store_do(&w->f, &op);
}

/* And leaves the other half to deletes. */
static void what_a_read_needs_uses_half_of_what_puts_leave(void **state)
{
    struct store_stats stats;
    struct world w;
    uint64_t n_puts;
    int r;

    set_up(&w, 64ull << 20, 4000);
    put_until_refused(&w);
    n_puts = w.n_stored;
    while ((r = put_needed(&w)) == 0)
        w.n_stored++;
    assert_int_equal(r, -ERR_NO_SPACE);
    print_message("# %llu KiB more stored for reads\n",
                  (unsigned long long)((w.n_stored - n_puts) * w.len >> 10));
    assert_true(w.n_stored - n_puts > 100);
    restart(&w); /* what waited in the tables was counted with more than it takes */
    assert_int_equal(w.f.s->ops->stats(w.f.s, 0, &stats), 0);
    assert_true(stats.used_bytes < w.map_bytes / 100 * 94);
    while (w.n_deleted < w.n_stored / 2)
        delete_one(&w);
    restart(&w);
    assert_all_there(&w);
    tear_down(&w);
}

/* One segment fits there, so nothing is ever released. */
static void a_full_disk_of_the_log_is_told(void **state)
{
    struct fault_engine before = fault_engine;
    struct world w;
    char log_dir[128];

    fault_engine.log_bytes_max = 1ull << 30;
    set_up_disk(&w, 64ull << 20, VALUE_BYTES); /* with less room than its file system */
    snprintf(log_dir, sizeof(log_dir), "%s/log", w.dir);
    assert_int_equal(mkdir(log_dir, 0700), 0);
    assert_true(mount_tmpfs(log_dir, LOG_FS_MIB));
    start(&w);
    assert_false(tells_that_puts_are_refused(&w));
    put_until_refused(&w);
    assert_true(tells_that_puts_are_refused(&w));
    assert_false(tells_that_the_map_is_full(&w));
    fault_store_close(&w.f);
    umount(log_dir);
    tear_down_disk(&w);
    fault_engine = before;
}

/* Two fit: the log goes round in them as fast as its records come to the data file. */
static void a_small_disk_of_the_log_refuses_nothing(void **state)
{
    struct fault_engine before = fault_engine;
    char log_dir[128];
    struct world w;

    fault_engine.log_bytes_max = 1ull << 30;
    fault_engine.tables_bytes = 256u << 20; /* the log is full first */
    set_up_disk(&w, 1ull << 30, VALUE_BYTES);
    snprintf(log_dir, sizeof(log_dir), "%s/log", w.dir);
    assert_int_equal(mkdir(log_dir, 0700), 0);
    assert_true(mount_tmpfs(log_dir, 2 * LOG_FS_MIB));
    start(&w);
    for (uint64_t i = 0; i < 3 * (2 * LOG_FS_MIB << 20) / VALUE_BYTES; i++)
        assert_int_equal(put(&w, i % PASS_KEYS, i + 1, w.len), 0);
    fault_store_close(&w.f);
    umount(log_dir);
    tear_down_disk(&w);
    fault_engine = before;
}

/* What waits in the tables counts against the room, but here it is one key. It has to be written
 * out to tell, however busy the store is with what needs no room. */
static void overwriting_goes_on_while_there_is_room_for_it(void **state)
{
    const struct timespec between = {.tv_nsec = 50000000};
    struct fault_engine before = fault_engine;
    struct world w;

    fault_engine.tables_bytes = 256u << 20; /* never full here */
    set_up(&w, 16ull << 20, 4000);
    for (uint64_t hlc = 1; hlc <= OVERWRITES; hlc++) {
        time_t until = time(NULL) + WAIT_S / 2;
        int r;

        while ((r = put(&w, 0, hlc, w.len)) == -ERR_NO_SPACE && time(NULL) < until) {
            delete_one(&w);
            nanosleep(&between, NULL); /* never idle, and never much */
        }
        assert_int_equal(r, 0);
    }
    tear_down(&w);
    fault_engine = before;
}

/* A pass in the middle: its table still has all that it had, and most of it is on disk as well. */
static void what_is_written_out_meanwhile_counts_once(void **state)
{
    const uint64_t map_bytes = 32u << 20, len = 64u << 10;
    struct fault_engine before = fault_engine;
    struct world w;

    fault_engine.tables_bytes = 256u << 20; /* frozen when they fill half of the room */
    fault_engine.slice_records = PASS_SLICE;
    set_up(&w, map_bytes, len);
    log_shim_hold_data_sync((unsigned)(map_bytes / 3 / len / PASS_SLICE));
    while (w.n_stored < map_bytes / 2 / len) {
        assert_int_equal(put(&w, w.n_stored, 1, len), 0);
        w.n_stored++;
    }
    log_shim_wait_held();
    put_until_refused(&w);
    log_shim_let_go();
    print_message("# %llu of 32 MiB stored before puts were refused\n",
                  (unsigned long long)(w.n_stored * len >> 20));
    assert_true(w.n_stored * len > map_bytes / 3 * 2);
    assert_all_there(&w);
    tear_down(&w);
    fault_engine = before;
}

/* A quota, which no file system tells. */
static void a_pass_that_finds_no_room_stops_puts_whatever_the_disk_tells(void **state)
{
    struct world w;

    set_up(&w, 1ull << 30, VALUE_BYTES);
    log_shim_fail(LOG_SHIM_DATA, 1, EDQUOT, true);
    put_until_refused(&w);
    assert_true(tells_that_puts_are_refused(&w));
    delete_one(&w);
    assert_int_equal(set_fact(&w), 0);
    log_shim_heal();
    put_with_patience(&w);
    restart(&w);
    assert_all_there(&w);
    tear_down(&w);
}

#define LITTLE_ROOM (4u << 20)

struct failing {
    struct world *w;
    enum log_shim_kind kind;
};

static void close_on_a_failing_disk(const void *arg, int fd)
{
    const struct failing *failing = arg;
    struct world *w = failing->w;
    char why[STORE_WHY_BYTES];

    if (fault_store_open(&w->f, w->dir, w->map_bytes, false, why) != 0)
        _exit(FAULT_EXIT_OPEN);
    if (delete (w, 0) != 0)
        _exit(FAULT_EXIT_UNEXPECTED);
    log_shim_fail(failing->kind, 1, EIO, false);
    fault_store_close(&w->f);
}

/* Little room is not no room: what fails there is the disk, and is not tried again. */
static void a_disk_with_little_room_that_fails_is_not_taken_for_full(void **state)
{
    const enum log_shim_kind kinds[] = {LOG_SHIM_DATA, LOG_SHIM_DATA_SYNC};

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        struct failing failing = {.kind = kinds[i]};
        struct fault_acks none = {0};
        struct fault_child child;
        struct store_stats stats;
        struct world w;
        char why[256];
        int status;

        set_up(&w, 64ull << 20, VALUE_BYTES);
        assert_int_equal(w.f.s->ops->stats(w.f.s, 0, &stats), 0);
        fault_store_close(&w.f);
        add_ballast(&w, stats.fs_free_bytes - LITTLE_ROOM);
        failing.w = &w;
        child = fault_child_start(close_on_a_failing_disk, &failing);
        status = fault_child_end(&child, &none);
        assert_true(WIFEXITED(status));
        assert_int_equal(WEXITSTATUS(status), FAULT_EXIT_SENTENCE);
        assert_true(suspect_is_marked(w.dir, why, sizeof(why)));
        tear_down_disk(&w);
    }
}

static void large_values_are_refused_while_they_still_fit(void **state)
{
    struct world w;

    set_up(&w, 32ull << 20, LIMIT_VALUE_BYTES);
    put_until_refused(&w);
    assert_true(tells_that_puts_are_refused(&w));
    assert_true(w.n_stored >= 1);
    assert_int_equal(put(&w, UINT64_MAX, 1, 1000), 0); /* smaller ones go on */
    assert_all_there(&w);
    restart(&w);
    assert_all_there(&w);
    while (w.n_deleted < w.n_stored)
        delete_one(&w);
    w.len = 1000;
    put_with_patience(&w);
    w.len = LIMIT_VALUE_BYTES;
    tear_down(&w);
}

/* Wiped, then written, and the apply in the middle of it; what it has behind it is given back. */
static void pass_set_up(struct world *w)
{
    struct store_item item = {.token = 77,
                              .key = rig_key(slice_str("loaded")),
                              .state = {.kind = STATE_LWW, .version = {.hlc = 1}}};
    struct store_done done;
    struct store *s;

    set_up(w, 1ull << 30, 20);
    w->some_large = true;
    s = w->f.s;
    assert_int_equal(s->ops->load(s, 0, 7, &item, 1), 0); /* for there to be something to wipe */
    fault_store_reap(&w->f, &done, 1);
    assert_int_equal(s->ops->wipe(s, 0, 1, (struct store_range){0, UINT64_MAX}), 0);
    fault_store_reap(&w->f, &done, 1);
    for (w->n_stored = 0; w->n_stored < PASS_KEYS; w->n_stored++) {
        char name[24];
        struct store_op op = numbered(w->n_stored, name, 1, (struct slice){0});

        assert_int_equal(put(w, w->n_stored, 1, len_of(w, op.token)), 0);
    }
    log_shim_hold_data_sync(PASS_KEYS / PASS_SLICE / 2);
    assert_int_equal(s->ops->load(s, 0, 7, &item, 1), 0); /* freezes */
    log_shim_wait_held();
    s->ops->read_end(s, 0);
}

/* There is room for what the pass has behind it, once more, but not for the rest: to begin it again
 * would wipe what came after the wipe and has been given back. */
static void a_stop_on_a_full_disk_in_the_middle_of_a_pass_loses_nothing(void **state)
{
    struct fault_engine before = fault_engine;
    struct store_stats stats;
    struct world w;
    char reserve[128], mark[128];

    fault_engine.slice_records = PASS_SLICE;
    pass_set_up(&w);
    assert_all_there(&w);
    snprintf(reserve, sizeof(reserve), "%s/reserve", w.dir);
    assert_int_equal(unlink(reserve), 0); /* as if given up before */
    assert_int_equal(w.f.s->ops->stats(w.f.s, 0, &stats), 0);
    add_ballast(&w, stats.fs_free_bytes - PASS_ROOM);
    log_shim_let_go();
    fault_store_close(&w.f);
    snprintf(mark, sizeof(mark), "%s/" CLEAN_MARK_NAME, w.dir);
    assert_int_equal(access(mark, F_OK), -1); /* there was no room */
    remove_ballast(&w);
    start(&w);
    assert_all_there(&w);
    tear_down(&w);
    fault_engine = before;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_disk_takes_deletes_and_facts_and_loses_nothing),
        cmocka_unit_test(the_reserve_is_given_up_for_facts_and_comes_back),
        cmocka_unit_test(a_disk_that_was_full_takes_puts_when_all_is_deleted),
        cmocka_unit_test(a_store_that_is_emptied_on_a_disk_that_others_fill_takes_puts),
        cmocka_unit_test(deletes_reach_a_data_file_with_holes_on_a_disk_that_others_fill),
        cmocka_unit_test(an_idle_store_returns_space_that_a_busy_one_would_keep),
        cmocka_unit_test(a_log_that_has_grown_gives_its_room_to_puts),
        cmocka_unit_test(deletes_go_on_for_more_than_a_log_if_the_disk_was_full_early),
        cmocka_unit_test(a_full_map_refuses_puts_and_a_wipe_makes_room),
        cmocka_unit_test(what_a_read_needs_uses_half_of_what_puts_leave),
        cmocka_unit_test(a_full_disk_of_the_log_is_told),
        cmocka_unit_test(a_small_disk_of_the_log_refuses_nothing),
        cmocka_unit_test(overwriting_goes_on_while_there_is_room_for_it),
        cmocka_unit_test(what_is_written_out_meanwhile_counts_once),
        cmocka_unit_test(a_pass_that_finds_no_room_stops_puts_whatever_the_disk_tells),
        cmocka_unit_test(a_disk_with_little_room_that_fails_is_not_taken_for_full),
        cmocka_unit_test(large_values_are_refused_while_they_still_fit),
        cmocka_unit_test(a_stop_on_a_full_disk_in_the_middle_of_a_pass_loses_nothing),
    };

    rig_range_bytes = 0; /* it follows from the size of the disk */
    /* Values of 8 MiB must fit a segment. */
    fault_engine = (struct fault_engine){
        .tables_bytes = 4u << 20, .segment_bytes = 20u << 20, .log_bytes_max = 40u << 20};
    if (!enter_namespace()) {
        printf("1..0 # SKIP no right to a mount namespace: %s\n", strerror(errno));
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
