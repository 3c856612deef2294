/* What a process may use of its machine: files as the kernel writes them, in both forms. */
#include "tests/unit/test.h"

#include "proto/base/limits.h"
#include "server/edge/loop/loop.h"
#include "server/edge/process/cgroup.h"
#include "server/edge/process/machine.h"
#include <ftw.h>
#include <sched.h>
#include <sys/stat.h>
#include <unistd.h>

#define GIB (1ull << 30)

static char root[] = "/tmp/quoit-machine-XXXXXX";

static int begin(void **state)
{
    memcpy(root + sizeof(root) - 7, "XXXXXX", 6);
    return mkdtemp(root) ? 0 : -1;
}

static int remove_one(const char *path, const struct stat *unused, int type, struct FTW *ftw)
{
    return remove(path);
}

static int end(void **state)
{
    return nftw(root, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

/* A file under root, with the folders that lead to it. */
static void file(const char *path, const char *text)
{
    char full[512];
    FILE *f;

    snprintf(full, sizeof(full), "%s/%s", root, path);
    for (char *at = strchr(full + strlen(root) + 1, '/'); at; at = strchr(at + 1, '/')) {
        *at = '\0';
        mkdir(full, 0700);
        *at = '/';
    }
    f = fopen(full, "w");
    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

static void expect(uint64_t cpu_thousandths, uint64_t memory_bytes)
{
    struct cgroup_limits got;

    cgroup_read(root, &got);
    assert_true(got.cpu_thousandths == cpu_thousandths);
    assert_true(got.memory_bytes == memory_bytes);
}

#define V2_MOUNT "30 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"

static void a_machine_without_groups_has_no_limits(void **state)
{
    expect(UINT64_MAX, UINT64_MAX);
    file("proc/self/cgroup", "0::/\n");
    file("proc/self/mountinfo",
         "22 1 254:1 / / rw,relatime shared:1 - ext4 /dev/vda1 rw\n" V2_MOUNT);
    expect(UINT64_MAX, UINT64_MAX);
}

static void the_tightest_limit_up_the_tree_counts(void **state)
{
    file("proc/self/cgroup", "0::/pods.slice/pod 1/quoit\n");
    file("proc/self/mountinfo", V2_MOUNT);
    file("sys/fs/cgroup/pods.slice/cpu.max", "150000 100000\n");
    file("sys/fs/cgroup/pods.slice/memory.max", "8589934592\n");
    file("sys/fs/cgroup/pods.slice/pod 1/cpu.max", "max 100000\n");
    file("sys/fs/cgroup/pods.slice/pod 1/memory.max", "2147483648\n");
    file("sys/fs/cgroup/pods.slice/pod 1/quoit/cpu.max", "400000 100000\n");
    file("sys/fs/cgroup/pods.slice/pod 1/quoit/memory.max", "max\n");
    file("sys/fs/cgroup/other/memory.max", "1\n");
    expect(1500, 2 * GIB);
}

static void limits_of_a_container_stand_where_its_groups_are_mounted(void **state)
{
    file("proc/self/cgroup", "0::/\n"); /* a namespace of its own */
    file("proc/self/mountinfo", V2_MOUNT);
    file("sys/fs/cgroup/cpu.max", "200000 100000\n");
    file("sys/fs/cgroup/memory.max", "1073741824\n");
    expect(2000, GIB);
    /* the path of the machine, of which nothing else is mounted */
    file("proc/self/cgroup", "0::/docker/abc\n");
    expect(2000, GIB);
    file("proc/self/mountinfo", "30 23 0:26 /docker/abc /sys/fs/cgroup ro - cgroup2 cgroup rw\n");
    expect(2000, GIB);
    file("proc/self/mountinfo", "30 23 0:26 /docker/xyz /sys/fs/cgroup ro - cgroup2 cgroup rw\n");
    expect(2000, GIB);
}

static void version_1_has_a_tree_for_each_controller(void **state)
{
    file("proc/self/cgroup", "9:cpuset:/wrong\n4:memory:/m/x\n2:cpu,cpuacct:/c\n1:name=systemd:/s\n"
                             "0::/s\n");
    file("proc/self/mountinfo",
         "33 32 0:30 / /sys/fs/cgroup/cpuset rw - cgroup cgroup rw,cpuset\n"
         "34 32 0:31 / /sys/fs/cgroup/cpu\\040and\\040more rw - cgroup cgroup rw,cpu,cpuacct\n"
         "36 32 0:33 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n"
         "42 32 0:39 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n");
    file("sys/fs/cgroup/cpu and more/cpu.cfs_quota_us", "-1\n");
    file("sys/fs/cgroup/cpu and more/cpu.cfs_period_us", "100000\n");
    file("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
    expect(UINT64_MAX, 9223372036854771712ull); /* more than any machine has */
    file("sys/fs/cgroup/cpu and more/c/cpu.cfs_quota_us", "25000\n");
    file("sys/fs/cgroup/cpu and more/c/cpu.cfs_period_us", "50000\n");
    file("sys/fs/cgroup/memory/m/memory.limit_in_bytes", "3221225472\n");
    file("sys/fs/cgroup/memory/m/x/memory.limit_in_bytes", "4294967296\n");
    expect(500, 3 * GIB);
}

static void the_limit_above_which_a_process_is_stalled_counts(void **state)
{
    file("proc/self/cgroup", "0::/quoit\n");
    file("proc/self/mountinfo", V2_MOUNT);
    file("sys/fs/cgroup/quoit/memory.max", "2147483648\n");
    file("sys/fs/cgroup/quoit/memory.high", "max\n");
    expect(UINT64_MAX, 2 * GIB);
    file("sys/fs/cgroup/quoit/memory.high", "1073741824\n");
    expect(UINT64_MAX, GIB);
}

static void version_1_shows_the_limit_of_a_group_above_the_mount(void **state)
{
    file("proc/self/cgroup", "4:memory:/task/quoit\n");
    file("proc/self/mountinfo", "36 32 0:33 /task/quoit /memory ro - cgroup cgroup rw,memory\n");
    file("memory/memory.limit_in_bytes", "9223372036854771712\n");
    file("memory/memory.stat", "cache 4096\nhierarchical_memory_limit 1073741824\ntotal_rss 1\n");
    expect(UINT64_MAX, GIB);
}

static void nonsense_is_no_limit(void **state)
{
    file("proc/self/cgroup", "nonsense\n0:\n0::/\n");
    file("proc/self/mountinfo", "\n - \n1 - cgroup2 x y\n" V2_MOUNT);
    file("sys/fs/cgroup/cpu.max", "100000 0\n");
    file("sys/fs/cgroup/memory.max", "plenty\n");
    expect(UINT64_MAX, UINT64_MAX);
    file("sys/fs/cgroup/cpu.max", "");
    file("sys/fs/cgroup/memory.max", "");
    expect(UINT64_MAX, UINT64_MAX);
}

/* The mask of this process is narrowed, for the rest of its time. */
static void a_process_has_the_processors_that_mask_and_group_allow(void **state)
{
    struct machine all, m;
    cpu_set_t before, one;

    machine_look(root, &all);
    assert_true(all.processors >= 1 && all.processors <= all.processors_all);
    assert_true(all.memory_bytes == all.memory_bytes_all && all.memory_bytes > 0);

    file("proc/self/cgroup", "0::/\n");
    file("proc/self/mountinfo", V2_MOUNT);
    file("sys/fs/cgroup/cpu.max", "10000 100000\n");
    file("sys/fs/cgroup/memory.max", "67108864\n");
    machine_look(root, &m);
    assert_int_equal(m.processors, 1);
    assert_int_equal(m.memory_bytes, 64 << 20);
    assert_int_equal(m.processors_all, all.processors_all);

    file("sys/fs/cgroup/cpu.max", "6400000 100000\n");
    assert_int_equal(sched_getaffinity(0, sizeof(before), &before), 0);
    CPU_ZERO(&one);
    for (int i = 0; CPU_COUNT(&one) == 0; i++)
        if (CPU_ISSET(i, &before))
            CPU_SET(i, &one);
    assert_int_equal(sched_setaffinity(0, sizeof(one), &one), 0);
    machine_look(root, &m);
    assert_int_equal(m.processors, 1);
}

static void workers_are_limited_by_processors_and_by_memory(void **state)
{
    assert_int_equal(machine_workers(&(struct machine){1, 16 * GIB}), 1);
    assert_int_equal(machine_workers(&(struct machine){8, 16 * GIB}), 7);
    assert_int_equal(machine_workers(&(struct machine){1024, 1024 * GIB}), LIMIT_WORKERS_MAX);
    assert_int_equal(machine_workers(&(struct machine){64, GIB}), 4);
    assert_int_equal(machine_workers(&(struct machine){64, GIB / 8}), 1);
    assert_true(LOOP_BYTES_ALL / 100 * LOOP_PERCENT_LEAST <= MACHINE_WORKER_BYTES / 2);
}

#define IN_ROOT(test) cmocka_unit_test_setup_teardown(test, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_ROOT(a_machine_without_groups_has_no_limits),
        IN_ROOT(the_tightest_limit_up_the_tree_counts),
        IN_ROOT(limits_of_a_container_stand_where_its_groups_are_mounted),
        IN_ROOT(version_1_has_a_tree_for_each_controller),
        IN_ROOT(the_limit_above_which_a_process_is_stalled_counts),
        IN_ROOT(version_1_shows_the_limit_of_a_group_above_the_mount),
        IN_ROOT(nonsense_is_no_limit),
        IN_ROOT(a_process_has_the_processors_that_mask_and_group_allow),
        cmocka_unit_test(workers_are_limited_by_processors_and_by_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
