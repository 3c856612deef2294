/* temp_vfs: all that one statement's SQLite sees of the operating system: unnamed temporary files
 * of a limited total size, and a clock that stands still, so that `now` has one value. */
#ifndef QUOIT_CLIENT_SQL_TEMP_VFS_H
#define QUOIT_CLIENT_SQL_TEMP_VFS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/sql/sqlite.h"

/* SQLite points to it, so it must not be moved. */
struct temp_vfs {
    sqlite3_vfs base;
    char name[32];
    sqlite3_int64 now_ms; /* since Julian day 0 */
    uint64_t bytes, bytes_max;
    bool is_over_limit;
    int error; /* errno of a failed call, or 0 */
    /* Called before each write, since a sort merges its files without the progress handler. Not 0:
     * the statement is to end. May be NULL. */
    int (*on_write)(void *ctx);
    void *ctx;
};

struct temp_file {
    sqlite3_file base;
    struct temp_vfs *vfs;
    int fd;
    uint64_t size;
};

/* Opens a file for use without SQLite, for which only the vfs's bytes_max must be set. */
bool temp_vfs_open(struct temp_vfs *vfs, struct temp_file *ret);

/* After sqlite_load. bytes_max: as max_temp_bytes of struct quoit_select_how. 0 or -ERR_NO_MEMORY.
 */
int temp_vfs_init(struct temp_vfs *vfs, uint64_t bytes_max);
/* After its connections are closed. Accepts a zeroed one. */
void temp_vfs_deinit(struct temp_vfs *vfs);
/* If a temporary file has failed, writes a sentence and returns -ERR_REFUSED or -ERR_IO; else 0. */
int temp_vfs_failure(const struct temp_vfs *vfs, char *text, size_t size);

#endif
