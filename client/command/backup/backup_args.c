/* backup_args: see backup_args.h. */
#include "client/command/backup/backup_args.h"

#include <errno.h>
#include <fnmatch.h>
#include <libgen.h>
#include <unistd.h>

static bool is_missing(const char *path)
{
    return access(path, F_OK) < 0 && errno == ENOENT;
}

/* For scp and rsync, a colon before the first slash ends the name of a host. That of a time of day,
 * as in shop-03:00, is not taken so. */
static bool may_name_host(const char *path)
{
    struct text first = text_format("%.*s", (int)strcspn(path, "/"), path);

    return strchr(first.s, ':') && fnmatch("*[0-9][0-9]:[0-5][0-9]*", first.s, 0) != 0;
}

/* host:/path, host:~/path, host:, host::module or user@host:path. Unlike shop:eu, these are hardly
 * meant as the name of a folder. */
static bool names_host(const char *path)
{
    struct text first = text_format("%.*s", (int)strcspn(path, "/"), path);

    return fnmatch("?*:", first.s, 0) == 0 || strstr(first.s, ":~") || strstr(first.s, "::") ||
           (may_name_host(path) && fnmatch("*@*:*", first.s, 0) == 0);
}

int backup_args_check(const struct cli *cli)
{
    const char *verb = cli->opt.args[0], *path = cli->opt.args[1];

    if (!*path)
        return report_usage(cli, "%s: the folder's name is empty", verb);
    if (!strcmp(path, "-") || strstr(path, "://"))
        return report_usage(cli,
                            "%s: a backup is a folder of this machine, no URL or stream; any "
                            "tool can copy that folder",
                            verb);
    if (names_host(path) && is_missing(path))
        return report_usage(cli,
                            "%s: a backup is a folder of this machine, and %s names a host; "
                            "rsync or scp can copy that folder. For a local folder with this "
                            "name, write ./ before it",
                            verb, text_safe(path).s);
    if (*path == '~')
        return report_usage(cli, "%s: ~ is not expanded here: write the folder's whole path", verb);
    if (cli->opt.is_repeated[OPT_BUCKET])
        return report_usage(cli, "%s: -b takes one bucket: run the command once for each", verb);
    return CLI_OK;
}

void backup_args_warn_of_place(const char *path)
{
    struct text parent = text_format("%s", path);

    if (names_host(path) || may_name_host(path))
        report("backup: warning: %s is a folder in the working directory, not on another host. If "
               "you mean that, write ./ before it.",
               text_safe(path).s);
    path = dirname(parent.s);
    if (is_missing(path))
        report("backup: warning: the parent folder %s does not exist, so it is created. If it "
               "belongs to a mounted disk, check the mount.",
               text_safe(path).s);
}

const char *backup_args_implied(const struct cli *cli)
{
    if (cli->opt.from_env[OPT_BUCKET])
        return "QUOIT_BUCKET names";
    /* A line that inherits the shell's bucket has its very pointer. */
    return cli->shell_bucket && cli->shell_bucket == cli->opt.of[OPT_BUCKET] ? "the shell is in"
                                                                             : NULL;
}
