/* What the gateway's process for SQLite can still do with files. */
#include "tests/unit/test.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/command/gateway/landlock.h"

#define MUST(condition)                                                                            \
    if (!(condition))                                                                              \
    return __LINE__

static bool is_denied(int result)
{
    return result < 0 && errno == EACCES;
}

/* 0, or the line that has failed. */
static int try_files(const char *dir)
{
    struct addrinfo *found;

    MUST(chdir(dir) == 0 && mkdir("temp", 0700) == 0 && creat("tls.key", 0600) >= 0);
    MUST(landlock_confine("temp"));
    MUST(is_denied(open("tls.key", O_RDONLY)) && is_denied(open("tls.key", O_WRONLY)));
    MUST(is_denied(open("/proc/self/cwd/tls.key", O_RDONLY)));
    MUST(is_denied(unlink("tls.key")) && is_denied(creat("other", 0600)));
    MUST(link("tls.key", "temp/key") < 0 && rename("tls.key", "temp/key") < 0);
    MUST(is_denied(execl("/bin/false", "false", NULL)));
    int fd = open("temp/sort", O_RDWR | O_CREAT, 0600);

    MUST(fd >= 0 && unlink("temp/sort") == 0 && write(fd, "a", 1) == 1 && ftruncate(fd, 0) == 0);
    MUST(getaddrinfo("localhost", NULL, NULL, &found) == 0);
    return 0;
}

static void only_the_temporary_directory_and_name_lookups_remain(void **state)
{
    char dir[] = "/tmp/quoit-landlock-XXXXXX";
    int status = -1;

    if (!landlock_is_available())
        test_skip("the kernel has no Landlock");
    assert_non_null(mkdtemp(dir));
    pid_t pid = fork();

    if (pid == 0)
        _exit(try_files(dir));
    waitpid(pid, &status, 0);
    int fd = open(dir, O_DIRECTORY);

    unlinkat(fd, "tls.key", 0);
    unlinkat(fd, "temp", AT_REMOVEDIR);
    close(fd);
    rmdir(dir);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_temporary_directory_and_name_lookups_remain),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
