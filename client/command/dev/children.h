/* children: the processes and the directory of `quoit dev`, none of which may outlive it.
 *
 * The kernel ends each child when this process dies. The servers have their own process groups, so
 * Ctrl-C reaches only the user's command, which can still use them while it cleans up. One more
 * child, in a session of its own, removes the directory when this process has ended. After a
 * signal, the processes that the command has started are killed too.
 */
#ifndef QUOIT_COMMAND_DEV_CHILDREN_H
#define QUOIT_COMMAND_DEV_CHILDREN_H

#include <signal.h>

#include "proto/os/file.h"

struct child {
    pid_t pid;     /* 0: it does not run */
    int exit_code; /* as a shell gives it */
};

struct children {
    char dir[FILE_PATH_BYTES];
    struct child node, gateway, command;
    int signal;       /* the last one that asked to end; 0: none */
    sigset_t watched; /* these are blocked */
    sigset_t mask;    /* from before */
    pid_t cleaner;
    int cleaner_fd; /* closing it starts the removal */
};

/* Blocks the signals, and makes the directory. 0, or -1 with errno. */
int children_init(struct children *c);
/* Kills all, and waits until the directory is gone. Call it also after a failure. */
void children_deinit(struct children *c);

/* Starts a server, whose output goes to a file of that name in the directory. With NULL it starts
 * a command, which shares the terminal. If that fails, the child reports it and exits. */
void children_start(struct children *c, struct child *child, const char *const *argv,
                    const char *log);
/* Waits for a signal or the end of a child, for up to timeout_ms; -1: without end. Passes signals
 * on to the command, and kills it at the second SIGTERM. */
void children_wait(struct children *c, int timeout_ms);

#endif
