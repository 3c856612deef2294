/* keeper: see keeper.h. The keeper blocks all signals; orders come as packets on a socket. */
#include "client/lock/keeper.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/command/cli.h"
#include "client/command/condition.h"
#include "client/lock/family.h"

#define EXIT_CANNOT_RUN 126
#define EXIT_NO_COMMAND 127
#define KILL_AGAIN_MS 50 /* for processes that were started while the others were killed */

struct order {
    uint64_t signal; /* to pass on; 0: the order has moments */
    struct lease_moments moments;
    struct quoit_version version; /* the first order only */
};

struct watch {
    int socket, children, timer;
    pid_t command; /* 0 once it has ended */
    struct lease_moments moments;
    struct keeper_end end;
};

/* What the command inherits instead of the keeper's own state. */
struct heritage {
    const char *name;
    char *const *argv;
    sigset_t mask;
};

/* ---- in the command's process -------------------------------------------------------------- */

static int set_environment(const char *name, const struct quoit_version *version)
{
    char token[24], text[CONDITION_VERSION_BYTES];

    snprintf(token, sizeof(token), "%" PRIu64, version->hlc);
    condition_show_version(version, text);
    unsetenv("QUOIT_PASSWORD_FD"); /* the command does not get that descriptor */
    return setenv("QUOIT_LOCK", name, 1) | setenv("QUOIT_FENCING_TOKEN", token, 1) |
           setenv("QUOIT_LOCK_VERSION", text, 1);
}

static _Noreturn void become_command(const struct heritage *h, const struct quoit_version *version,
                                     pid_t keeper)
{
    int reason;

    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != keeper)
        _exit(EXIT_CANNOT_RUN);
    sigprocmask(SIG_SETMASK, &h->mask, NULL);
    if (set_environment(h->name, version) == 0)
        execvp(h->argv[0], h->argv);
    reason = errno;
    report("lock %s: cannot run %s: %s", h->name, h->argv[0],
           reason == ENOENT ? "command not found" : strerror(reason));
    _exit(reason == ENOENT ? EXIT_NO_COMMAND : EXIT_CANNOT_RUN);
}

/* ---- in the keeper's process --------------------------------------------------------------- */

/* Collects the processes that have ended. False if no child is left. */
static bool reap(struct watch *w)
{
    struct signalfd_siginfo info;
    int status;
    pid_t pid;

    while (read(w->children, &info, sizeof(info)) > 0)
        ;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        if (pid != w->command)
            continue;
        w->command = 0;
        w->end.exit_code = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
    }
    return pid == 0;
}

static void take_order(struct watch *w)
{
    struct order order;

    if (recv(w->socket, &order, sizeof(order), 0) != sizeof(order)) { /* quoit has ended */
        w->moments = (struct lease_moments){0};
        w->socket = -1;
    } else if (order.signal != 0) {
        if (w->command > 0)
            kill(w->command, (int)order.signal);
    } else if (!w->end.was_stopped || order.moments.kill_ms < w->moments.kill_ms) {
        w->moments = order.moments;
    }
}

/* Sends the signals that are due, and returns the next moment to act. */
static uint64_t enforce(struct watch *w)
{
    uint64_t now_ms = lease_now_ms();

    if (now_ms >= w->moments.kill_ms) {
        w->end.was_stopped = true;
        family_signal(w->command, SIGKILL);
        return now_ms + KILL_AGAIN_MS;
    }
    if (now_ms >= w->moments.stop_ms && !w->end.was_stopped) {
        w->end.was_stopped = true;
        family_signal(w->command, SIGTERM);
    }
    return w->end.was_stopped ? w->moments.kill_ms : w->moments.stop_ms;
}

/* Until the command has ended; if it was stopped, until all its descendants have. */
static void watch(struct watch *w)
{
    for (;;) {
        uint64_t next_ms = enforce(w);
        struct itimerspec next = {.it_value = {.tv_sec = (time_t)(next_ms / 1000),
                                               .tv_nsec = (long)(next_ms % 1000 * 1000000)}};
        struct pollfd fds[] = {{.fd = w->socket, .events = POLLIN},
                               {.fd = w->children, .events = POLLIN},
                               {.fd = w->timer, .events = POLLIN}};

        if (!reap(w) || (w->command == 0 && !w->end.was_stopped))
            return;
        timerfd_settime(w->timer, TFD_TIMER_ABSTIME, &next, NULL);
        if (poll(fds, 3, -1) > 0 && fds[0].revents)
            take_order(w);
    }
}

static bool prepare(struct watch *w)
{
    sigset_t child;

    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    w->children = signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
    w->timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
    prctl(PR_SET_NAME, "lock-keeper");
    return w->children >= 0 && w->timer >= 0 && prctl(PR_SET_CHILD_SUBREAPER, 1) == 0;
}

/* A Ctrl-C just before the fork has reached only quoit and the keeper. */
static void pass_missed_signals(pid_t command)
{
    sigset_t pending;

    sigpending(&pending);
    if (sigismember(&pending, SIGINT) == 1)
        kill(command, SIGINT);
    if (sigismember(&pending, SIGQUIT) == 1)
        kill(command, SIGQUIT);
}

static _Noreturn void keep(int socket, const struct heritage *h)
{
    struct watch w = {.socket = socket, .end.exit_code = EXIT_CANNOT_RUN};
    pid_t self = getpid();
    struct order first;

    if (recv(socket, &first, sizeof(first), 0) != sizeof(first))
        _exit(0);
    w.moments = first.moments;
    w.end.was_stopped = lease_now_ms() >= w.moments.stop_ms;
    if (!w.end.was_stopped) {
        w.command = prepare(&w) ? fork() : -1;
        if (w.command == 0)
            become_command(h, &first.version, self);
        if (w.command > 0) {
            pass_missed_signals(w.command);
            watch(&w);
        } else {
            report("lock %s: cannot start %s: %s", h->name, h->argv[0], strerror(errno));
        }
    }
    send(socket, &w.end, sizeof(w.end), MSG_NOSIGNAL);
    _exit(0);
}

/* ---- in the process of quoit --------------------------------------------------------------- */

int keeper_init(struct keeper *k, const char *name, char *const *argv)
{
    struct heritage h = {.name = name, .argv = argv};
    int ends[2], reason;
    sigset_t all;
    pid_t pid;

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return -errno;
    signal(SIGCHLD, SIG_DFL); /* if it is ignored, a child leaves no exit code */
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &h.mask);
    pid = fork();
    reason = errno;
    if (pid == 0) {
        close(ends[0]);
        keep(ends[1], &h);
    }
    sigprocmask(SIG_SETMASK, &h.mask, NULL);
    close(ends[1]);
    if (pid < 0) {
        close(ends[0]);
        return -reason;
    }
    *k = (struct keeper){.pid = pid, .socket = ends[0]};
    return 0;
}

void keeper_deinit(struct keeper *k)
{
    if (k->pid == 0)
        return;
    close(k->socket);
    while (waitpid(k->pid, NULL, 0) < 0 && errno == EINTR)
        ;
    *k = (struct keeper){.socket = -1};
}

/* An order that is lost leaves the keeper with earlier moments. */
static void give(const struct keeper *k, const struct order *order)
{
    send(k->socket, order, sizeof(*order), MSG_NOSIGNAL | MSG_DONTWAIT);
}

void keeper_start(const struct keeper *k, const struct quoit_version *version,
                  const struct lease_moments *moments)
{
    give(k, &(struct order){.moments = *moments, .version = *version});
}

void keeper_set(const struct keeper *k, const struct lease_moments *moments)
{
    give(k, &(struct order){.moments = *moments});
}

void keeper_signal(const struct keeper *k, int number)
{
    give(k, &(struct order){.signal = (uint64_t)number});
}

struct keeper_end keeper_wait(const struct keeper *k)
{
    struct keeper_end end;
    ssize_t n;

    /* A keeper that ends with unread orders causes one ECONNRESET, before its last packet. */
    do
        n = recv(k->socket, &end, sizeof(end), 0);
    while (n < 0 && (errno == EINTR || errno == ECONNRESET));
    if (n != sizeof(end)) /* the keeper was killed, and the command with it */
        end = (struct keeper_end){.exit_code = 128 + SIGKILL};
    return end;
}
