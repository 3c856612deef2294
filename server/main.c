/* quoitd: one node. Reads the configuration, sets up the process and calls node_run (start.c). */
#include "proto/os/file.h"
#include "server/edge/process/config.h"
#include "server/edge/process/file_owner.h"
#include "server/edge/process/joining.h"
#include "server/edge/process/signals.h"
#include "server/edge/recover.h"
#include "server/edge/start.h"
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

/* Turns SIGPIPE and SIGXFSZ into error codes, detaches stdin, and raises the descriptor limit,
 * because each connection needs a descriptor. */
static void set_up_process(void)
{
    struct rlimit limit;
    int null = open("/dev/null", O_RDONLY | O_CLOEXEC);

    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN);
    if (null >= 0) {
        dup2(null, STDIN_FILENO);
        if (null != STDIN_FILENO)
            close(null);
    }
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
}

int main(int argc, char **argv)
{
    static struct config config; /* 40 KiB: not for the stack */
    char why[CONFIG_WHY_BYTES];

    file_fill_standard(O_RDWR);
    signals_end_start();
    signals_block();
    if (argc > 1 && strcmp(argv[1], "recover") == 0)
        return recover_run(argc, argv);
    if (argc > 1 && strcmp(argv[1], "accept-loss") == 0)
        return accept_loss_run(argc, argv);
    int rc = config_load(&config, argc, argv, why);
    if (rc < 0) {
        fprintf(stderr, "quoitd: %s\n", why);
        file_owner_report_foreign(&config);
        return config_exit_status(rc);
    }
    if (rc == CONFIG_DONE)
        return 0;
    set_up_process();
    int status = joining_run(&config) < 0 ? 1 : node_run(&config);
    if (status != 0)
        file_owner_report_foreign(&config);
    return status;
}
