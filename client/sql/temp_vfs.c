/* temp_vfs: see temp_vfs.h. No other connection sees a file, so nothing is locked or synced. */
#include "client/sql/temp_vfs.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/api/quoit.h"
#include "proto/base/err.h"
#include "proto/os/file.h"

#define SECTOR_BYTES 4096

static int fail(struct temp_vfs *vfs)
{
    vfs->error = errno;
    return SQLITE_IOERR;
}

/* ---- a file -------------------------------------------------------------------------------- */

static bool resize(struct temp_file *f, uint64_t size)
{
    uint64_t others = f->vfs->bytes - f->size;

    if (size > f->vfs->bytes_max - others) {
        f->vfs->is_over_limit = true;
        return false;
    }
    f->vfs->bytes = others + size;
    f->size = size;
    return true;
}

static int close_file(sqlite3_file *file)
{
    struct temp_file *f = (struct temp_file *)file;

    resize(f, 0);
    close(f->fd);
    return SQLITE_OK;
}

static int read_file(sqlite3_file *file, void *to, int len, sqlite3_int64 at)
{
    struct temp_file *f = (struct temp_file *)file;

    for (ssize_t done = 0, n; done < len; done += n) {
        n = TEMP_FAILURE_RETRY(pread(f->fd, (char *)to + done, (size_t)(len - done), at + done));
        if (n < 0)
            return fail(f->vfs);
        if (n == 0) {
            memset((char *)to + done, 0, (size_t)(len - done));
            return SQLITE_IOERR_SHORT_READ;
        }
    }
    return SQLITE_OK;
}

static int write_file(sqlite3_file *file, const void *from, int len, sqlite3_int64 at)
{
    struct temp_file *f = (struct temp_file *)file;
    uint64_t end = (uint64_t)at + (uint64_t)len;

    if (f->vfs->on_write && f->vfs->on_write(f->vfs->ctx))
        return SQLITE_IOERR;
    if (end > f->size && !resize(f, end))
        return SQLITE_FULL;
    for (ssize_t done = 0, n; done < len; done += n) {
        n = TEMP_FAILURE_RETRY(
            pwrite(f->fd, (const char *)from + done, (size_t)(len - done), at + done));
        if (n < 0)
            return fail(f->vfs);
    }
    return SQLITE_OK;
}

static int truncate_file(sqlite3_file *file, sqlite3_int64 size)
{
    struct temp_file *f = (struct temp_file *)file;

    if (!resize(f, (uint64_t)size))
        return SQLITE_FULL;
    return ftruncate(f->fd, size) < 0 ? fail(f->vfs) : SQLITE_OK;
}

static int size_of_file(sqlite3_file *file, sqlite3_int64 *ret)
{
    *ret = (sqlite3_int64)((struct temp_file *)file)->size;
    return SQLITE_OK;
}

static int do_nothing(sqlite3_file *file, int how)
{
    return SQLITE_OK;
}

static int check_lock(sqlite3_file *file, int *ret)
{
    *ret = 0;
    return SQLITE_OK;
}

static int control(sqlite3_file *file, int op, void *arg)
{
    return SQLITE_NOTFOUND;
}

static int sector_size(sqlite3_file *file)
{
    return SECTOR_BYTES;
}

static int characteristics(sqlite3_file *file)
{
    return 0;
}

static const sqlite3_io_methods methods = {.iVersion = 1,
                                           .xClose = close_file,
                                           .xRead = read_file,
                                           .xWrite = write_file,
                                           .xTruncate = truncate_file,
                                           .xSync = do_nothing,
                                           .xFileSize = size_of_file,
                                           .xLock = do_nothing,
                                           .xUnlock = do_nothing,
                                           .xCheckReservedLock = check_lock,
                                           .xFileControl = control,
                                           .xSectorSize = sector_size,
                                           .xDeviceCharacteristics = characteristics};

/* ---- the file system ----------------------------------------------------------------------- */

static int open_file(sqlite3_vfs *base, const char *name, sqlite3_file *file, int flags,
                     int *ret_flags)
{
    struct temp_vfs *vfs = (struct temp_vfs *)base;
    int fd;

    file->pMethods = NULL;
    if (name)
        return SQLITE_CANTOPEN;
    if (vfs->bytes_max == QUOIT_SELECT_NO_TEMP) {
        vfs->is_over_limit = true;
        return SQLITE_FULL;
    }
    fd = file_open_temporary();
    if (fd < 0)
        return fail(vfs);
    *(struct temp_file *)file = (struct temp_file){.base.pMethods = &methods, .vfs = vfs, .fd = fd};
    if (ret_flags)
        *ret_flags = flags;
    return SQLITE_OK;
}

bool temp_vfs_open(struct temp_vfs *vfs, struct temp_file *ret)
{
    return open_file(&vfs->base, NULL, &ret->base, 0, NULL) == SQLITE_OK;
}

static int delete_file(sqlite3_vfs *base, const char *name, int syncs)
{
    return SQLITE_IOERR_DELETE_NOENT;
}

static int find_file(sqlite3_vfs *base, const char *name, int flags, int *ret)
{
    *ret = 0;
    return SQLITE_OK;
}

static int full_path(sqlite3_vfs *base, const char *name, int size, char *ret)
{
    ret[0] = '\0';
    return SQLITE_CANTOPEN;
}

static int current_time(sqlite3_vfs *base, sqlite3_int64 *ret)
{
    *ret = ((struct temp_vfs *)base)->now_ms;
    return SQLITE_OK;
}

int temp_vfs_init(struct temp_vfs *vfs, uint64_t bytes_max)
{
    sqlite3_vfs *os = sqlite.vfs_find("unix");

    if (!os)
        return -ERR_NO_MEMORY;
    *vfs = (struct temp_vfs){.base = {.iVersion = 2,
                                      .szOsFile = sizeof(struct temp_file),
                                      .mxPathname = os->mxPathname,
                                      .zName = vfs->name,
                                      .xOpen = open_file,
                                      .xDelete = delete_file,
                                      .xAccess = find_file,
                                      .xFullPathname = full_path,
                                      .xRandomness = os->xRandomness,
                                      .xSleep = os->xSleep,
                                      .xCurrentTimeInt64 = current_time},
                             .bytes_max = bytes_max ? bytes_max : QUOIT_SELECT_TEMP_BYTES};
    snprintf(vfs->name, sizeof(vfs->name), "quoit-%p", (void *)vfs);
    os->xCurrentTimeInt64(os, &vfs->now_ms);
    return sqlite.vfs_register(&vfs->base, 0) == SQLITE_OK ? 0 : -ERR_NO_MEMORY;
}

void temp_vfs_deinit(struct temp_vfs *vfs)
{
    if (vfs->base.zName)
        sqlite.vfs_unregister(&vfs->base);
}

int temp_vfs_failure(const struct temp_vfs *vfs, char *text, size_t size)
{
    bool is_mib = vfs->bytes_max % (1u << 20) == 0;

    if (vfs->is_over_limit) {
        snprintf(text, size,
                 "the statement needs more than %" PRIu64 " %s of temporary files: narrow the "
                 "condition, select fewer fields, or raise --max-temp (max_temp in a program)",
                 vfs->bytes_max == QUOIT_SELECT_NO_TEMP ? 0 : vfs->bytes_max >> (is_mib ? 20 : 0),
                 is_mib ? "MiB" : "bytes");
        return -ERR_REFUSED;
    }
    if (vfs->error == 0)
        return 0;
    snprintf(text, size,
             "the statement cannot keep its temporary files in %s on this machine (%s): set TMPDIR "
             "to a directory with free space",
             file_temporary_dir(), strerror(vfs->error));
    return -ERR_IO;
}
