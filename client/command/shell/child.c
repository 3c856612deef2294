/* child: see child.h. Shell and child are one process group, so the terminal sends Ctrl-C and
 * Ctrl-Z to both.
 */
#include "client/command/shell/child.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

static int wait_for(struct input *input, pid_t child, int *ret_signal)
{
    int status = 0;

    for (;;) {
        int number = input_wait_signal(input);

        if (number == SIGCHLD && waitpid(child, &status, WNOHANG) != 0)
            return status;
        if (number == SIGTSTP) {
            input_suspend();
        } else if (number == SIGINT || number == SIGQUIT) {
            input->at = input->ahead.len; /* the rest of a paste is not run */
        } else if (number == SIGTERM || number == SIGHUP) {
            *ret_signal = number;
            kill(child, number);
            kill(child, SIGCONT);
        }
    }
}

int child_run(struct input *input, int (*run)(struct cli *cli), struct cli *cli, int *ret_signal)
{
    pid_t child;
    int status;

    fflush(stdout);
    child = fork();
    if (child < 0)
        return report_exit(CLI_ERROR, "cannot start a process, so the line was not run: %s",
                           strerror(errno));
    if (child == 0) {
        input_leave_to_child(input);
        exit(run(cli));
    }
    status = wait_for(input, child, ret_signal);
    if (WIFEXITED(status) && WEXITSTATUS(status) == CLI_INTERRUPTED) {
        /* Nobody sees the exit code here, and a scan that was cut off would look complete. */
        fputc('\n', stderr);
        report("interrupted");
    }
    if (!WIFSIGNALED(status))
        return WEXITSTATUS(status);
    fputc('\n', stderr);
    report("%s. A write that was already sent may still be stored.",
           WTERMSIG(status) == SIGINT ? "interrupted" : strsignal(WTERMSIG(status)));
    return 128 + WTERMSIG(status);
}
