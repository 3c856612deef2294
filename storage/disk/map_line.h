/* map_line: parses a line of /proc/self/maps. Pure.
 *
 *   7f0000000000-7f1000000000 r--s 00000000 00:2f 257    /var/lib/quoit/store/data.mdb
 *   first        last + 1                   device, inode; path, a line end in it written as \012
 */
#ifndef QUOIT_STORAGE_MAP_LINE_H
#define QUOIT_STORAGE_MAP_LINE_H

#include <stdbool.h>
#include <stdint.h>

struct map_line {
    uintptr_t first, last; /* last: one past */
    const char *path;      /* within the line; empty: there is none */
};

bool map_line_parse(const char *line, struct map_line *ret);
/* True if the line names `path`, given as readlink returns it for a descriptor. */
bool map_line_is_of(const struct map_line *m, const char *path);

#endif
