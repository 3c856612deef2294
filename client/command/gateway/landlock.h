/* landlock: takes the file system away from the process for SQLite, with Linux's Landlock.
 *
 * The process can still read shared libraries, time zones, and what name look-ups need. It cannot
 * run programs, or trace another process. Its network connections are not restricted.
 */
#ifndef QUOIT_COMMAND_GATEWAY_LANDLOCK_H
#define QUOIT_COMMAND_GATEWAY_LANDLOCK_H

#include <stdbool.h>

/* False sets errno: the kernel lacks Landlock, or a filter of system calls forbids it. */
bool landlock_is_available(void);
/* Confines the calling thread, and the threads that it starts later, for good. They may keep files
 * in temp_dir, which may be NULL. Without Landlock it does nothing, and returns true. */
bool landlock_confine(const char *temp_dir);

#endif
