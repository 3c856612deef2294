/* family: sends a signal to all descendants of this process, as /proc lists them.
 *
 * A process group would be simpler, but a command in a group of its own loses the terminal. The
 * caller is a subreaper, so that orphans stay its descendants.
 */
#ifndef QUOIT_CLIENT_FAMILY_H
#define QUOIT_CLIENT_FAMILY_H

#include <sys/types.h>

/* `child` gets the signal also where /proc cannot be read; 0: none. A process that is started
 * meanwhile may be missed. */
void family_signal(pid_t child, int number);

#endif
