/* process_tree: sends a signal to all descendants of this process, as listed in /proc, and finds
 * out which signals a process has been sent.
 *
 * A process group would be simpler, but a command in its own group loses the terminal. The caller
 * is a subreaper, so orphans remain its descendants.
 */
#ifndef QUOIT_CLIENT_PROCESS_TREE_H
#define QUOIT_CLIENT_PROCESS_TREE_H

#include <stdbool.h>
#include <sys/types.h>

/* `child` gets the signal also where /proc cannot be read; 0: none. A process that is started
 * meanwhile may be missed. `spares_group` leaves out those in the caller's process group. */
void process_tree_signal(pid_t child, int number, bool spares_group);
/* True if a process that blocks the signal was never sent it. False also if /proc cannot tell. */
bool process_tree_was_spared(pid_t pid, int number);

#endif
