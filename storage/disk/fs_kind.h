/* fs_kind: handles file systems that copy on write, share blocks between files, or are on another
 * machine. See fs_kind.c. */
#ifndef QUOIT_STORAGE_FS_KIND_H
#define QUOIT_STORAGE_FS_KIND_H

#include <stdbool.h>
#include <stddef.h>

/* Size of the buffer for fs_kind_warning. */
#define FS_KIND_WHY_BYTES 512

/* Turns copy-on-write off for the files of a new directory. Call before it has files. */
void fs_kind_prepare(int dir_fd);
/* Writes a warning for the operator about the file system of fd, a file in dir. False: there is
 * nothing to warn of. */
bool fs_kind_warning(int fd, const char *dir, char why[FS_KIND_WHY_BYTES]);
/* Gives the file blocks of its own where it shares them with a copy. False: no space for them. */
bool fs_kind_unshare(int fd);

#endif
