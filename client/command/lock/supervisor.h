/* supervisor: a process between `quoit lock` and its command, which stops the command before the
 * lock expires.
 *
 * `quoit` talks to the cluster, so it may hang, be stopped or be killed. The supervisor only waits:
 * for the command, for instructions, and for the two deadlines it was last given. At the first
 * deadline it sends TERM to the command and all its descendants, and at the second KILL. If `quoit`
 * dies, it sends KILL immediately; if the supervisor dies, the kernel kills the command.
 *
 * A command that exits after HUP, INT, QUIT or TERM, or is killed by any signal, may leave child
 * processes running. Its descendants then get TERM and CONT, and it counts as running until they
 * have exited.
 *
 * All three processes share one process group, so the command has the terminal and receives its
 * signals. A signal sent to that group must not be forwarded as well. The kernel does not say whom
 * a signal was addressed to, so the supervisor infers it with the help of an idle clone in another
 * group, the witness:
 *
 *   sent to                                   quoit  supervisor  witness    forwarded
 *   quoit                                       x                           yes
 *   the group                                   x        x                  no
 *   all of that name (pkill -f, pidof)          x        x          x       yes
 */
#ifndef QUOIT_CLIENT_SUPERVISOR_H
#define QUOIT_CLIENT_SUPERVISOR_H

#include <signal.h>
#include <sys/types.h>

#include "proto/api/quoit.h"
#include "proto/os/clocks.h"

/* When to send TERM and KILL, as in struct quoit_lease_state. */
struct lease_moments {
    uint64_t stop_ms, kill_ms;
};

static inline uint64_t lease_now_ms(void)
{
    return clock_read_ms(CLOCK_BOOTTIME);
}

struct supervisor {
    pid_t pid, witness;
    int socket; /* readable when the command has ended */
};

struct supervisor_end {
    int exit_code;    /* of the command, as a shell gives it */
    bool was_stopped; /* the moment to stop came before its end */
};

/* The signals that are passed on, without those that this process ignores, as under nohup. */
void supervisor_passed_signals(sigset_t *ret);

/* Forks the supervisor, which waits for supervisor_start. Call it before a handle is made or a
 * signal is caught: the command inherits this process as it is now. `name` and `argv` (ended by
 * NULL) are for the command. 0, or -errno. */
int supervisor_init(struct supervisor *k, const char *name, char *const *argv);
/* Ends the supervisor, and a command that still runs. */
void supervisor_deinit(struct supervisor *k);

void supervisor_start(const struct supervisor *k, const struct quoit_version *version,
                      const struct lease_moments *moments);
/* New moments. Once TERM was sent, they can only bring KILL nearer. */
void supervisor_set(const struct supervisor *k, const struct lease_moments *moments);
/* Passes a signal on to the command. May be called in a signal handler. */
void supervisor_signal(const struct supervisor *k, int number);
/* Waits for the end of the command. */
struct supervisor_end supervisor_wait(const struct supervisor *k);

#endif
