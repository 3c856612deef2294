/* proc_maps: see proc_maps.h.
 *
 * A file is identified by its path, not by device and inode: for those, btrfs and overlayfs before
 * Linux 6.8 show other values here than stat does. The kernel builds this path and the descriptor's
 * in the same way, so a rename or removal changes both alike.
 */
#include "storage/disk/proc_maps.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define LINE_END "\\012"

bool proc_maps_parse(const char *line, struct proc_maps_line *ret)
{
    uintptr_t first, last;
    int at = 0;

    /* Permissions, offset, device, inode. */
    if (sscanf(line, "%" SCNxPTR "-%" SCNxPTR " %*s %*s %*s %*s %n", &first, &last, &at) != 2 ||
        at == 0)
        return false;
    *ret = (struct proc_maps_line){.first = first, .last = last, .path = line + at};
    return true;
}

bool proc_maps_is_of(const struct proc_maps_line *m, const char *path)
{
    const char *p = m->path;

    for (; *path; path++) {
        if (*path == '\n' && strncmp(p, LINE_END, strlen(LINE_END)) == 0)
            p += strlen(LINE_END);
        else if (*p == *path)
            p++;
        else
            return false;
    }
    return p != m->path && (*p == '\n' || *p == 0);
}
