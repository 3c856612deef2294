/* The shell's history file. */
#include "tests/unit/test.h"

#include <errno.h>
#include <ftw.h>
#include <sys/stat.h>

#include "client/command/shell/history.h"

static int make_home(void **state)
{
    char *home = NULL;

    if (asprintf(&home, "%s/quoit-history-XXXXXX", getenv("TMPDIR") ?: "/tmp") < 0)
        return -1;
    *state = home;
    return mkdtemp(home) ? 0 : -1;
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    return remove(path);
}

static int remove_home(void **state)
{
    int r = nftw(*state, remove_one, 8, FTW_DEPTH | FTW_PHYS);

    free(*state);
    return r;
}

static void expect_path(const char *named, const char *state, const char *home, const char *wanted)
{
    struct history_file h;

    history_file_init(&h, named, state, home);
    assert_string_equal(h.path, wanted);
}

static void the_environment_says_where_it_is(void **state)
{
    expect_path("mine", "/s", "/h", "mine");
    expect_path("", "/s", "/h", "");
    expect_path(NULL, "/s", "/h", "/s/quoit/history");
    expect_path(NULL, "relative", "/h", "/h/.local/state/quoit/history");
    expect_path(NULL, "", "", "");
    expect_path(NULL, NULL, NULL, "");
}

static void lines_come_back_from_a_file_that_only_its_owner_reads(void **state)
{
    char longest[HISTORY_LINE_BYTES_MAX + 1];
    struct history_file h;
    struct buf text = {0};
    struct stat st;

    memset(longest, 'x', sizeof(longest));
    history_file_init(&h, NULL, NULL, *state);
    assert_int_equal(history_file_add(&h, slice_str("get a")), 0);
    assert_int_equal(chmod(h.path, 0644), 0);
    assert_int_equal(history_file_add(&h, slice_str("get 'two\nlines'")), 0);
    assert_int_equal(history_file_add(&h, slice_of(longest, sizeof(longest))), 0);
    assert_int_equal(history_file_add(&h, slice_str("get b")), 0);
    history_file_read(&h, &text);
    assert_true(slice_equal(buf_slice(&text), slice_str("get a\nget b\n")));
    assert_int_equal(stat(h.path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    buf_deinit(&text);
}

static void a_missing_home_is_not_made_and_a_pipe_is_left_alone(void **state)
{
    struct history_file h;
    struct buf text = {0};
    char path[PATH_MAX];
    struct stat st;

    snprintf(path, sizeof(path), "%s/none", (char *)*state);
    history_file_init(&h, NULL, NULL, path);
    assert_int_equal(history_file_add(&h, slice_str("get a")), -ENOENT);
    assert_int_equal(mkfifo(path, 0600), 0);
    assert_int_equal(chmod(path, 0644), 0);
    history_file_init(&h, path, NULL, NULL);
    assert_int_equal(history_file_add(&h, slice_str("get a")), 0);
    history_file_read(&h, &text);
    assert_int_equal(text.len, 0);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0644);
}

static void a_full_file_keeps_its_newest_lines_whole(void **state)
{
    const size_t line_len = 1000, n_lines = 3 * HISTORY_FILE_BYTES_MAX / line_len;
    struct history_file h;
    struct buf text = {0};
    char line[1024];
    struct stat st;

    history_file_init(&h, NULL, *state, NULL);
    for (size_t i = 0; i < n_lines; i++) {
        snprintf(line, sizeof(line), "get %0995zu", i);
        assert_int_equal(history_file_add(&h, slice_str(line)), 0);
        assert_int_equal(stat(h.path, &st), 0);
        assert_true(st.st_size <= HISTORY_FILE_BYTES_MAX);
    }
    history_file_read(&h, &text);
    assert_true(text.len >= HISTORY_FILE_BYTES_MAX / 2 && text.len % line_len == 0);
    for (size_t at = 0; at < text.len; at += line_len) {
        snprintf(line, sizeof(line), "get %0995zu\n", n_lines - (text.len - at) / line_len);
        assert_memory_equal(text.data + at, line, line_len);
    }
    buf_deinit(&text);
}

#define IN_HOME(test) cmocka_unit_test_setup_teardown(test, make_home, remove_home)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_environment_says_where_it_is),
        IN_HOME(lines_come_back_from_a_file_that_only_its_owner_reads),
        IN_HOME(a_missing_home_is_not_made_and_a_pipe_is_left_alone),
        IN_HOME(a_full_file_keeps_its_newest_lines_whole),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
