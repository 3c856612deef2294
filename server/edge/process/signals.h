/* signals: handles SIGHUP, SIGUSR1 and SIGUSR2, which never stop a node, and SIGTERM and SIGINT
 * during startup.
 *
 * Operators and logrotate send the first three to make a daemon reopen its files, and by default
 * they kill a process. A node needs none of them, because it detects changed certificates and a
 * rotated audit log by itself. It logs a line that says so.
 *
 * The signals are blocked for the life of the process, and read from a descriptor. A libuv handler
 * would not cover startup and shutdown, which may take many seconds.
 */
#ifndef QUOIT_EDGE_SIGNALS_H
#define QUOIT_EDGE_SIGNALS_H

#include "server/edge/process/log.h"

/* Lets SIGTERM and SIGINT end a container's first process, until control takes them over. They end
 * any other process by default, but the kernel drops them for PID 1 while it has no handler. */
void signals_end_start(void);
/* Call before any thread is started. */
void signals_block(void);
/* A descriptor that is readable while such a signal is pending; -1: there is none to be had. */
int signals_open(void);
/* Logs the pending signals. Does not block. */
void signals_tell(int fd, struct logger *log);

#endif
