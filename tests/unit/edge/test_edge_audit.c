/* test_edge_audit: what an entry looks like, where it goes, and which are left out in a flood. */
#include "server/edge/security/audit.h"

#include "proto/base/err.h"
#include "server/edge/security/audit_file.h"
#include "server/edge/security/audit_quota.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

static struct audit_entry entry_of(enum audit_kind kind, const char *who, const char *from)
{
    return (struct audit_entry){
        .kind = kind, .who = slice_str(who), .from = from, .what = "put", .outcome = "denied"};
}

/* ---- quotas -------------------------------------------------------------------------------- */

static unsigned n_taken(struct audit_quota *q, struct audit_entry entry, unsigned n)
{
    unsigned taken = 0;

    while (n-- > 0)
        taken += audit_quota_take(q, &entry, 5);
    return taken;
}

static void a_flood_uses_up_its_own_quota_only(void **state)
{
    struct audit_quota *q = calloc(1, sizeof(*q));

    assert_non_null(q);
    assert_int_equal(n_taken(q, entry_of(AUDIT_REFUSAL, "ann", "a:1"), 1000),
                     AUDIT_SOURCE_ENTRIES_MAX);
    assert_int_equal(q->until_ms, 5 + AUDIT_WINDOW_MS);
    assert_int_equal(n_taken(q, entry_of(AUDIT_REFUSAL, "ann", "b:1"), 1), 0);
    assert_int_equal(n_taken(q, entry_of(AUDIT_LOGIN, "ann", "a:1"), 1), 1);
    assert_int_equal(n_taken(q, entry_of(AUDIT_REFUSAL, "bob", "a:1"), 1), 1);
    assert_int_equal(n_taken(q, entry_of(AUDIT_CHANGE, "ann", "a:1"), 1000), 1000);
    assert_int_equal(n_taken(q, entry_of(AUDIT_REFUSAL, "", "ann:1"), 1000),
                     AUDIT_SOURCE_ENTRIES_MAX);
    assert_int_equal(n_taken(q, entry_of(AUDIT_REFUSAL, "", "ann:2"), 1), 0);
    audit_quota_reset(q);
    assert_int_equal(n_taken(q, entry_of(AUDIT_REFUSAL, "ann", "a:1"), 1), 1);
    free(q);
}

static void strangers_are_bounded_together_and_push_out_no_user(void **state)
{
    struct audit_quota *q = calloc(1, sizeof(*q));
    uint64_t taken = 0;
    char from[32];

    assert_non_null(q);
    for (unsigned i = 0; i < 3000; i++) {
        snprintf(from, sizeof(from), "[2001:db8::%x]:1", i);
        taken += n_taken(q, entry_of(AUDIT_REFUSAL, "", from), 5);
    }
    assert_int_equal(taken, AUDIT_STRANGER_ENTRIES_MAX);
    uint64_t left_out = q->n_left_out;

    for (uint32_t i = 0; i < q->n_sources; i++)
        left_out += q->sources[i].n_left_out;
    assert_int_equal(taken + left_out, 15000);
    assert_int_equal(n_taken(q, entry_of(AUDIT_REFUSAL, "ann", from), 1), 1);
    free(q);
}

/* ---- writing ------------------------------------------------------------------------------- */

struct rig {
    struct logger log;
    struct audit *audit;
    int fds[2];
    char dir[32], path[64], moved[64];
    char text[1u << 17];
};

static int set_up(void **state)
{
    struct rig *r = calloc(1, sizeof(*r));

    assert_non_null(r);
    assert_int_equal(pipe2(r->fds, O_NONBLOCK), 0);
    log_init(&r->log, LOG_ERROR, r->fds[1]);
    snprintf(r->dir, sizeof(r->dir), "/tmp/quoit-audit-XXXXXX");
    assert_non_null(mkdtemp(r->dir));
    snprintf(r->path, sizeof(r->path), "%s/audit", r->dir);
    snprintf(r->moved, sizeof(r->moved), "%s/audit.1", r->dir);
    *state = r;
    return 0;
}

static void finish(struct rig *r)
{
    audit_free(r->audit);
    r->audit = NULL;
}

static int tear_down(void **state)
{
    struct rig *r = *state;

    finish(r);
    log_deinit(&r->log);
    close(r->fds[0]);
    close(r->fds[1]);
    unlink(r->path);
    unlink(r->moved);
    rmdir(r->dir);
    free(r);
    return 0;
}

static void begin(struct rig *r, const char *path)
{
    char why[AUDIT_WHY_BYTES];

    assert_int_equal(audit_new(&r->log, path, &r->audit, why), 0);
}

static void note(struct rig *r, enum audit_kind kind, const char *who)
{
    struct audit_entry entry = entry_of(kind, who, "192.0.2.1:5");

    audit_write(r->audit, &entry);
}

static struct audit_counts wait_written(struct rig *r, uint64_t n)
{
    struct audit_counts counts;

    for (unsigned ms = 0; audit_count(r->audit, &counts), counts.written < n; ms++) {
        assert_true(ms < 60000);
        poll(NULL, 0, 1);
    }
    return counts;
}

static const char *text_of_fd(struct rig *r, int fd)
{
    ssize_t n = read(fd, r->text, sizeof(r->text) - 1);

    r->text[n > 0 ? n : 0] = '\0';
    return r->text;
}

static const char *text_of_file(struct rig *r, const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    assert_true(fd >= 0);
    text_of_fd(r, fd);
    close(fd);
    return r->text;
}

static unsigned n_times(const char *text, const char *part)
{
    unsigned n = 0;

    for (; (text = strstr(text, part)) != NULL; text++)
        n++;
    return n;
}

static void an_entry_is_one_line_of_the_log_whatever_its_level(void **state)
{
    struct rig *r = *state;
    struct audit_entry entry = entry_of(AUDIT_REFUSAL, "ann", "192.0.2.1:5");

    audit_write(NULL, &entry);
    entry.bucket = 3;
    entry.key = slice_of("a\n\"b\" who=root\0\x1b", 16);
    entry.why = "it lacks write";
    begin(r, "");
    audit_write(r->audit, &entry);
    finish(r);
    assert_string_equal(
        strchr(text_of_fd(r, r->fds[0]), ' '),
        " level=info msg=\"quoitd: audit\" kind=refusal who=ann from=192.0.2.1:5 "
        "what=put outcome=denied bucket=3 key=\"a\\x0a\\\"b\\\" who=root\\x00\\x1b\" "
        "why=\"it lacks write\"\n");
}

static void a_file_is_private_and_has_json_whatever_the_bytes(void **state)
{
    struct rig *r = *state;
    char odd[1000] = {0};
    struct audit_entry entry = {
        AUDIT_REFUSAL, slice_of(odd, 999), odd, odd, slice_of(odd, 999), 3, "denied", odd};
    struct stat st;

    memset(odd, 0xff, sizeof(odd) - 1);
    begin(r, r->path);
    audit_write(r->audit, &entry);
    finish(r);
    assert_int_equal(stat(r->path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    json_t *line = json_loads(text_of_file(r, r->path), 0, NULL);

    assert_non_null(line);
    assert_int_equal(json_integer_value(json_object_get(line, "bucket")), 3);
    assert_string_equal(json_string_value(json_object_get(line, "outcome")), "denied");
    assert_memory_equal(json_string_value(json_object_get(line, "why")), "\\xff\\xff", 8);
    json_decref(line);
    assert_string_equal(text_of_fd(r, r->fds[0]), "");
}

static void a_file_that_was_rotated_away_is_made_again(void **state)
{
    struct rig *r = *state;

    begin(r, r->path);
    note(r, AUDIT_LOGIN, "ann");
    wait_written(r, 1);
    assert_int_equal(rename(r->path, r->moved), 0);
    note(r, AUDIT_LOGIN, "bob");
    finish(r);
    assert_int_equal(n_times(text_of_file(r, r->moved), "\n"), 1);
    assert_int_equal(n_times(text_of_file(r, r->path), "\"who\":\"bob\""), 1);
}

/* Appends the line up to n times while standard output is fd. Returns the first error. */
static int append_to_output(const char *path, int fd, unsigned n)
{
    int saved = dup(STDOUT_FILENO), rc;
    struct audit_file f;

    fflush(stdout);
    dup2(fd, STDOUT_FILENO);
    rc = audit_file_open(&f, path);
    while (rc == 0 && n-- > 0)
        rc = audit_file_append(&f, slice_str("entry\n"), true);
    audit_file_close(&f);
    dup2(saved, STDOUT_FILENO);
    close(saved);
    return rc;
}

static void standard_output_may_be_a_socket_whose_reader_is_not_waited_for(void **state)
{
    static const char *const names[] = {"-", "/dev/stdout", "/proc/self/fd/1"};
    struct rig *r = *state;
    int journal[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, journal), 0);
    assert_int_equal(fcntl(journal[0], F_SETFL, O_NONBLOCK), 0);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        assert_int_equal(append_to_output(names[i], journal[1], 2), 0);
        assert_string_equal(text_of_fd(r, journal[0]), "entry\nentry\n");
    }
    assert_int_equal(append_to_output("-", journal[1], UINT32_MAX), -EAGAIN);
    close(journal[0]);
    close(journal[1]);
}

/* As after `quoitd --audit-log /dev/stdout >file 2>&1`. */
static void the_log_does_not_write_over_entries_in_the_same_file(void **state)
{
    struct rig *r = *state;
    int fd = open(r->path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    assert_int_equal(append_to_output("/dev/stdout", fd, 1), 0);
    assert_int_equal(write(fd, "log\n", 4), 4);
    close(fd);
    assert_string_equal(text_of_file(r, r->path), "entry\nlog\n");
}

static void a_file_that_cannot_be_opened_is_a_sentence(void **state)
{
    struct rig *r = *state;
    char why[AUDIT_WHY_BYTES];

    assert_int_equal(audit_new(&r->log, r->dir, &r->audit, why), -ERR_CONFIG);
    assert_non_null(strstr(why, "Is a directory. Give --audit-log"));
}

static void a_full_disk_is_told_once_and_loses_nothing(void **state)
{
    struct rig *r = *state;
    struct rlimit before;

    begin(r, r->path);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){20, before.rlim_max}), 0);
    for (unsigned i = 0; i < 3; i++)
        note(r, AUDIT_CHANGE, "ann");
    bool fails = wait_written(r, 3).file_fails;

    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_true(fails);
    assert_int_equal(n_times(text_of_fd(r, r->fds[0]), "cannot be written"), 1);
    assert_int_equal(n_times(r->text, "kind=change who=ann"), 3);
    note(r, AUDIT_CHANGE, "bob");
    assert_false(wait_written(r, 4).file_fails);
    assert_int_equal(n_times(text_of_file(r, r->path), "\n{\"time\""), 1); /* behind the torn one */
}

static void what_is_left_out_is_counted(void **state)
{
    struct rig *r = *state;

    begin(r, r->path);
    for (unsigned i = 0; i < AUDIT_SOURCE_ENTRIES_MAX + 500; i++)
        note(r, AUDIT_REFUSAL, "ann");
    assert_int_equal(wait_written(r, AUDIT_SOURCE_ENTRIES_MAX).left_out, 500);
    finish(r);
    assert_int_equal(n_times(text_of_file(r, r->path), "\n"), AUDIT_SOURCE_ENTRIES_MAX + 1);
    assert_non_null(strstr(r->text, "\"kind\":\"left_out\",\"who\":\"ann\",\"from\":\"\","
                                    "\"what\":\"refusal\",\"count\":500}"));
}

static void fill_pipe(struct rig *r)
{
    while (write(r->fds[1], r->text, 4096) > 0)
        ;
}

static void a_change_waits_for_a_slow_reader_and_a_stop_does_not(void **state)
{
    struct rig *r = *state;

    fill_pipe(r);
    begin(r, "");
    for (unsigned i = 0; i < 100; i++)
        note(r, AUDIT_CHANGE, "ann");
    assert_int_equal(wait_written(r, 0).written, 0);
    text_of_fd(r, r->fds[0]);
    assert_int_equal(wait_written(r, 100).left_out, 0);
    fill_pipe(r);
    note(r, AUDIT_CHANGE, "ann");
    finish(r);
}

#define RIG_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flood_uses_up_its_own_quota_only),
        cmocka_unit_test(strangers_are_bounded_together_and_push_out_no_user),
        RIG_TEST(an_entry_is_one_line_of_the_log_whatever_its_level),
        RIG_TEST(a_file_is_private_and_has_json_whatever_the_bytes),
        RIG_TEST(a_file_that_was_rotated_away_is_made_again),
        RIG_TEST(standard_output_may_be_a_socket_whose_reader_is_not_waited_for),
        RIG_TEST(the_log_does_not_write_over_entries_in_the_same_file),
        RIG_TEST(a_file_that_cannot_be_opened_is_a_sentence),
        RIG_TEST(a_full_disk_is_told_once_and_loses_nothing),
        RIG_TEST(what_is_left_out_is_counted),
        RIG_TEST(a_change_waits_for_a_slow_reader_and_a_stop_does_not),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
