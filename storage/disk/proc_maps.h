/* proc_maps: parses a line of /proc/self/maps. Pure.
 *
 *   7f0000000000-7f1000000000 r--s 00000000 00:2f 257    /var/lib/quoit/store/data.mdb
 *   first        last + 1                   device, inode; path, a line end in it written as \012
 */
#ifndef QUOIT_STORAGE_PROC_MAPS_H
#define QUOIT_STORAGE_PROC_MAPS_H

#include <stdbool.h>
#include <stdint.h>

struct proc_maps_line {
    uintptr_t first, last; /* last: one past */
    const char *path;      /* within the line; empty: there is none */
};

bool proc_maps_parse(const char *line, struct proc_maps_line *ret);
/* True if the line names `path`, given as readlink returns it for a descriptor. */
bool proc_maps_is_of(const struct proc_maps_line *m, const char *path);

#endif
