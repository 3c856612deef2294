/* children: see children.h. */
#include "client/command/dev/children.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/command/shared/cli/cli.h"

#define EXIT_CANNOT_RUN 126
#define EXIT_NO_COMMAND 127
#define EXIT_SIGNAL 128
#define REMOVE_TRIES_MAX 50 /* a node that is being killed may still create a file */
#define REMOVE_PAUSE_MS 20
#define REMOVE_DEPTH 8
#define CHILDREN_LIST_BYTES 4096

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *where)
{
    (void)remove(path);
    return 0;
}

static _Noreturn void clean_up_later(const char *dir, int fd)
{
    char byte;

    setsid();
    dup2(fd, STDIN_FILENO);
    closefrom(STDOUT_FILENO);
    while (read(STDIN_FILENO, &byte, 1) < 0 && errno == EINTR)
        ;
    for (int i = 0; i < REMOVE_TRIES_MAX; i++) {
        nftw(dir, remove_entry, REMOVE_DEPTH, FTW_DEPTH | FTW_PHYS);
        if (access(dir, F_OK) < 0)
            break;
        poll(NULL, 0, REMOVE_PAUSE_MS);
    }
    _exit(0);
}

int children_init(struct children *c)
{
    static const int numbers[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};
    struct sigaction old;
    int ends[2];

    *c = (struct children){.cleaner_fd = -1};
    sigemptyset(&c->watched);
    sigaddset(&c->watched, SIGCHLD);
    signal(SIGCHLD, SIG_DFL); /* if it is ignored, a child leaves no exit code */
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
        if (sigaction(numbers[i], NULL, &old) == 0 && old.sa_handler != SIG_IGN)
            sigaddset(&c->watched, numbers[i]);
    sigprocmask(SIG_BLOCK, &c->watched, &c->mask);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    if (file_path(file_temporary_dir(), "quoit-dev-XXXXXX", c->dir) < 0 ||
        pipe2(ends, O_CLOEXEC) < 0)
        return -1;
    c->cleaner_fd = ends[1];
    if (!mkdtemp(c->dir))
        return file_close_after(ends[0], -1);
    c->cleaner = fork();
    if (c->cleaner == 0)
        clean_up_later(c->dir, ends[0]);
    if (c->cleaner < 0)
        rmdir(c->dir);
    return file_close_after(ends[0], c->cleaner < 0 ? -1 : 0);
}

/* Kills one of the processes that the command has left, and that this one has inherited. */
static bool kill_orphan(const struct children *c)
{
    char list[CHILDREN_LIST_BYTES], *at = list;
    pid_t pid;

    if (file_read_text(AT_FDCWD, "/proc/thread-self/children", list, sizeof(list)) < 0)
        return false;
    while ((pid = (pid_t)strtol(at, &at, 10)) > 0)
        if (pid != c->cleaner && *at == ' ' && kill(pid, SIGKILL) == 0)
            return waitpid(pid, NULL, 0) == pid;
    return false;
}

void children_deinit(struct children *c)
{
    const struct child *const all[] = {&c->command, &c->gateway, &c->node};

    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
        if (all[i]->pid > 0 && kill(all[i]->pid, SIGKILL) == 0)
            waitpid(all[i]->pid, NULL, 0);
    while (c->signal && kill_orphan(c))
        ;
    if (c->cleaner_fd >= 0)
        close(c->cleaner_fd);
    if (c->cleaner > 0)
        waitpid(c->cleaner, NULL, 0);
}

static void detach(const struct children *c, const char *log)
{
    char path[FILE_PATH_BYTES];
    int fd = file_path(c->dir, log, path) < 0
                 ? -1
                 : open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);

    setpgid(0, 0);
    dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
    dup2(fd, STDOUT_FILENO);
    dup2(fd, STDERR_FILENO);
}

void children_start(struct children *c, struct child *child, const char *const *argv,
                    const char *log)
{
    pid_t parent = getpid();
    int reason;

    fflush(NULL);
    *child = (struct child){.pid = fork(), .exit_code = EXIT_CANNOT_RUN};
    if (child->pid < 0) {
        report("dev: cannot start %s: %s", text_safe(argv[0]).s, strerror(errno));
        child->pid = 0;
    } else if (child->pid == 0) {
        if (prctl(PR_SET_PDEATHSIG, log ? SIGKILL : SIGTERM) < 0 || getppid() != parent)
            _exit(EXIT_CANNOT_RUN);
        if (log)
            detach(c, log);
        sigprocmask(SIG_SETMASK, &c->mask, NULL);
        execvp(argv[0], (char *const *)argv);
        reason = errno;
        report("dev: cannot run %s: %s", text_safe(argv[0]).s,
               reason == ENOENT ? "command not found" : strerror(reason));
        _exit(reason == ENOENT ? EXIT_NO_COMMAND : EXIT_CANNOT_RUN);
    }
}

static void reap(struct children *c)
{
    struct child *const all[] = {&c->command, &c->gateway, &c->node};
    int status;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        int code = WIFSIGNALED(status) ? EXIT_SIGNAL + WTERMSIG(status) : WEXITSTATUS(status);

        for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
            if (all[i]->pid == pid)
                *all[i] = (struct child){.exit_code = code};
        c->cleaner = pid == c->cleaner ? 0 : c->cleaner;
    }
}

void children_wait(struct children *c, int timeout_ms)
{
    struct timespec timeout = {timeout_ms / 1000, timeout_ms % 1000 * 1000000L};
    siginfo_t info;
    int number = sigtimedwait(&c->watched, &info, timeout_ms < 0 ? NULL : &timeout);

    if (number > 0 && number != SIGCHLD) {
        /* The terminal sends Ctrl-C to the command too. */
        if (c->command.pid > 0 && (info.si_code != SI_KERNEL || number == SIGHUP))
            kill(c->command.pid, number == SIGTERM && c->signal == SIGTERM ? SIGKILL : number);
        c->signal = number;
    }
    reap(c);
}
