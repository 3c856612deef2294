/* landlock: see landlock.h. */
#include "client/command/gateway/landlock.h"

#include <fcntl.h>
#include <linux/landlock.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Older kernel headers lack the later ones. */
#define ACCESS_OF_ABI_1 ((LANDLOCK_ACCESS_FS_MAKE_SYM << 1) - 1)
#define ACCESS_TRUNCATE (1ull << 14) /* since ABI 3 */
#define SCOPE_SIGNAL (1ull << 1)     /* since ABI 6 */
#define ACCESS_TEMP                                                                                \
    (LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_WRITE_FILE | LANDLOCK_ACCESS_FS_MAKE_REG |  \
     LANDLOCK_ACCESS_FS_REMOVE_FILE | ACCESS_TRUNCATE)

/* clang-format off */
static const char *const readable[] = {
    /* A name look-up reads these, and loads modules. */
    "/etc/hosts", "/etc/host.conf", "/etc/resolv.conf", "/etc/nsswitch.conf", "/etc/gai.conf",
    "/etc/ld.so.cache", "/lib", "/lib64", "/usr/lib", "/usr/lib64",
    /* For SQLite's local times and random numbers. */
    "/etc/localtime", "/usr/share/zoneinfo", "/dev/urandom",
    /* libuv keeps it open as a spare descriptor. */
    "/dev/null"};
/* clang-format on */

static long abi_version(void)
{
    return syscall(SYS_landlock_create_ruleset, NULL, 0L, (long)LANDLOCK_CREATE_RULESET_VERSION);
}

bool landlock_is_available(void)
{
    return abi_version() > 0;
}

/* After a failure the path stays forbidden. */
static void allow(long ruleset, const char *path, uint64_t access)
{
    struct landlock_path_beneath_attr rule = {access, open(path, O_PATH | O_CLOEXEC)};

    if (rule.parent_fd < 0)
        return;
    syscall(SYS_landlock_add_rule, ruleset, (long)LANDLOCK_RULE_PATH_BENEATH, &rule, 0L);
    close(rule.parent_fd);
}

bool landlock_confine(const char *temp_dir)
{
    long abi = abi_version();

    if (abi <= 0)
        return true;
    const struct {
        uint64_t files, network, scopes;
    } handled = {ACCESS_OF_ABI_1 | (abi >= 3 ? ACCESS_TRUNCATE : 0), 0,
                 abi >= 6 ? SCOPE_SIGNAL : 0};
    long ruleset = syscall(SYS_landlock_create_ruleset, &handled, sizeof(handled), 0L);

    if (ruleset < 0)
        return false;
    for (size_t i = 0; i < sizeof(readable) / sizeof(readable[0]); i++)
        allow(ruleset, readable[i], LANDLOCK_ACCESS_FS_READ_FILE);
    /* The sanitizers read this. */
    allow(ruleset, "/proc/self", LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_READ_DIR);
    if (temp_dir)
        allow(ruleset, temp_dir, ACCESS_TEMP & handled.files);
    bool is_confined = prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0 &&
                       syscall(SYS_landlock_restrict_self, ruleset, 0L) == 0;

    close((int)ruleset);
    return is_confined;
}
