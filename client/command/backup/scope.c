/* scope: see scope.h. */
#include "client/command/backup/scope.h"

int scope_check(const struct cli *cli)
{
    const char *verb = cli->opt.args[0], *path = cli->opt.args[1];

    if (!*path)
        return report_usage(cli, "%s: the folder's name is empty", verb);
    if (!strcmp(path, "-") || strstr(path, "://"))
        return report_usage(cli,
                            "%s: a backup is a folder of this machine, no URL or stream; any "
                            "tool can copy that folder",
                            verb);
    if (*path == '~')
        return report_usage(cli, "%s: ~ is not expanded here: write the folder's whole path", verb);
    if (cli->opt.is_repeated[OPT_BUCKET])
        return report_usage(cli, "%s: -b takes one bucket: run the command once for each", verb);
    return CLI_OK;
}

const char *scope_implied(const struct cli *cli)
{
    if (cli->opt.from_env[OPT_BUCKET])
        return "QUOIT_BUCKET names";
    /* A line that inherits the shell's bucket has its very pointer. */
    return cli->shell_bucket && cli->shell_bucket == cli->opt.of[OPT_BUCKET] ? "the shell is in"
                                                                             : NULL;
}
