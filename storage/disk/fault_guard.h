/* fault_guard: turns a fault in a damaged memory-mapped file into a message and exit status 1,
 * instead of a core dump. */
#ifndef QUOIT_STORAGE_FAULT_GUARD_H
#define QUOIT_STORAGE_FAULT_GUARD_H

#include <stdbool.h>

/* Set by a thread while it is inside the code that walks the mapped file: see fault_guard.c. */
extern _Thread_local bool fault_guard_inside;

static inline void fault_guard_enter(void)
{
    fault_guard_inside = true;
}

static inline void fault_guard_leave(void)
{
    fault_guard_inside = false;
}

/* Guards every mapping of the open file fd; `path` names the file in the message. Process-wide, for
 * one file. False if the mapping was not found or the handlers could not be installed. */
bool fault_guard_install(int fd, const char *path);
/* Puts back the handlers that were there before. */
void fault_guard_remove(void);

#endif
