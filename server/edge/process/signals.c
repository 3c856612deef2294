/* signals: see signals.h. */
#include "server/edge/process/signals.h"

#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

static sigset_t harmless(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGHUP);
    sigaddset(&set, SIGUSR1);
    sigaddset(&set, SIGUSR2);
    return set;
}

/* The status is the one that a shell reports for a process that the signal has ended. */
static void end_by(int number)
{
    _exit(128 + number);
}

void signals_end_start(void)
{
    if (getpid() != 1)
        return;
    signal(SIGTERM, end_by);
    signal(SIGINT, end_by);
}

void signals_block(void)
{
    sigset_t set = harmless();

    pthread_sigmask(SIG_BLOCK, &set, NULL);
}

int signals_open(void)
{
    sigset_t set = harmless();

    return signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
}

void signals_tell(int fd, struct logger *log)
{
    struct signalfd_siginfo info;

    while (read(fd, &info, sizeof(info)) == sizeof(info))
        log_info(log,
                 "a signal is ignored: changed certificates and a rotated audit log need none, "
                 "and a changed configuration needs a restart",
                 "signal=%u", info.ssi_signo);
}
