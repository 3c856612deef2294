/* file: small files and their directories. All functions block. Unless they say otherwise they
 * return 0, or -1 with errno set. */
#ifndef QUOIT_PROTO_OS_FILE_H
#define QUOIT_PROTO_OS_FILE_H

#include "proto/base/slice.h"

#include <sys/types.h>

#define FILE_PATH_BYTES 4096u /* Linux's PATH_MAX */

/* Writes "DIR/NAME". */
int file_path(const char *dir, const char *name, char ret[FILE_PATH_BYTES]);
/* False also if that cannot be found out. */
bool file_exists(const char *dir, const char *name);
/* Closes fd and returns rc, with the errno that belongs to rc. */
int file_close_after(int fd, int rc);

/* Reads at most size - 1 bytes, and ends them with a NUL. Returns their number, or -1. dir_fd: as
 * for openat. */
ssize_t file_read_text(int dir_fd, const char *name, char *ret, size_t size);

int file_write_all(int fd, struct slice bytes);
/* Makes or overwrites a file, and syncs it. An existing file keeps its blocks, so this works on a
 * full disk. Its name is not durable before the directory is synced. */
int file_overwrite(int dir_fd, const char *name, const char *text);
/* Makes the entries of a directory durable. */
int file_sync_dir(const char *dir);
/* The same for "DIR/..": a new directory's own entry must be as durable as its content. */
int file_sync_above(const char *dir);

/* $TMPDIR, or else /var/tmp, because /tmp is often in memory. */
const char *file_temporary_dir(void);
/* Returns the descriptor of a new file there that has no name, or -1. */
int file_open_temporary(void);

/* Opens /dev/null with these flags on each of the descriptors 0 to 2 that is closed. Otherwise the
 * next file or socket would get that number: what is printed would go into it, and libuv aborts
 * when it closes it. */
void file_fill_standard(int flags);

#endif
