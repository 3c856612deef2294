/* test_edge_data_path_check: a directory that is deleted, replaced or moved under a running node is
 * missed, and known again when it is back. */
#include "server/edge/process/data_path_check.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/test.h"

static char root[64];

#define PATH_BYTES 128

static void path_of(const char *name, char out[PATH_BYTES])
{
    assert_in_range(snprintf(out, PATH_BYTES, "%s/%s", root, name), 1, PATH_BYTES - 1);
}

static void make_file(const char *name)
{
    char path[PATH_BYTES];
    int fd;

    path_of(name, path);
    fd = open(path, O_CREAT | O_WRONLY, 0600);
    assert_true(fd >= 0);
    close(fd);
}

static void make_dir(const char *name)
{
    char path[PATH_BYTES];

    path_of(name, path);
    assert_int_equal(mkdir(path, 0700), 0);
}

static void set_aside(const char *from, const char *to)
{
    char a[PATH_BYTES], b[PATH_BYTES];

    path_of(from, a);
    path_of(to, b);
    assert_int_equal(rename(a, b), 0);
}

static void make_node(void)
{
    make_dir("n");
    make_dir("n/store");
    make_dir("n/store/log");
    make_file("n/store/log/log.000001");
    make_file("n/store/data.mdb");
    make_file("n/LOCK");
}

static void drop(struct data_paths *a)
{
    struct disk disk = {0};

    snprintf(disk.dir, sizeof(disk.dir), "%s/n", root);
    snprintf(disk.store, sizeof(disk.store), "%s/n/store", root);
    data_paths_record(a, &disk, "");
    assert_null(data_paths_lost(a));
}

static int set_up(void **state)
{
    snprintf(root, sizeof(root), "/tmp/quoit-anchor-XXXXXX");
    assert_non_null(mkdtemp(root));
    make_node();
    return 0;
}

static int tear_down(void **state)
{
    char command[128];

    snprintf(command, sizeof(command), "rm -rf %s", root);
    return system(command);
}

static void a_directory_that_is_moved_is_missed_until_it_is_back(void **state)
{
    struct data_paths a;

    drop(&a);
    set_aside("n", "elsewhere");
    assert_non_null(data_paths_lost(&a));
    set_aside("elsewhere", "n");
    assert_null(data_paths_lost(&a));
}

/* As a file system that is mounted over it, or a backup that is put in its place. */
static void another_directory_in_its_place_is_not_taken_for_it(void **state)
{
    struct data_paths a;

    drop(&a);
    set_aside("n", "elsewhere");
    make_node();
    assert_non_null(data_paths_lost(&a));
}

static void a_single_file_is_missed(void **state)
{
    static const char *const files[] = {"n/LOCK", "n/store/data.mdb", "n/store/log/log.000001"};
    struct data_paths a;

    drop(&a);
    for (uint32_t i = 0; i < ARRAY_LEN(files); i++) {
        set_aside(files[i], "file");
        assert_non_null(data_paths_lost(&a));
        set_aside("file", files[i]);
        assert_null(data_paths_lost(&a));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_directory_that_is_moved_is_missed_until_it_is_back,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(another_directory_in_its_place_is_not_taken_for_it, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_single_file_is_missed, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
