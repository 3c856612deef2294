/* store_dir: a store is created once, and never again by accident.
 *
 *   STORE file        data file        meaning
 *   ----------        ---------        -------
 *   none              none             new: STORE := "creating", make the data file, its first
 *                                      commit, STORE := "quoit store N"
 *   none              there            brought here without STORE (a copy of the file): open it
 *   "creating"        any              the creation was cut off, nothing was ever acknowledged:
 *                                      again
 *   "quoit store N"   there            open it
 *   "quoit store N"   gone or empty    the data was lost: refused. To begin anew here would be a
 *                                      node that has forgotten everything and still answers as
 *                                      itself
 *   another N         any              another version wrote it: refused
 *
 * N is the format, one of those that this build knows.
 *
 * Each change of STORE writes a new file, renames it into place, and syncs file and directory, so a
 * power cut leaves the old or the new content. That sync also makes the data file's directory entry
 * durable, which LMDB does not do. STORE.tmp is re-created at once, so that the next change has its
 * space even on a full disk.
 */
#include "storage/disk/store_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/err.h"
#include "proto/os/file.h"
#include "storage/disk/fs_kind.h"
#include "storage/store.h"

#define PATH_BYTES 4096
#define TEXT_BYTES 64
#define NEXT_NAME STORE_DIR_NAME ".tmp"
#define TEXT_CREATING "creating\n"
#define TEXT_READY "quoit store "

static int explain_errno(char why[STORE_DIR_WHY_BYTES], const char *what)
{
    int e = errno;

    snprintf(why, STORE_DIR_WHY_BYTES, "cannot %s: %s", what, strerror(e));
    if (e == ENOSPC || e == EDQUOT)
        return -ERR_NO_SPACE;
    return e == EMFILE || e == ENFILE || e == ENOMEM ? -ERR_NO_MEMORY : -ERR_IO;
}

/* False: errno says why not. */
static bool write_file(int dir_fd, const char *text)
{
    if (file_overwrite(dir_fd, NEXT_NAME, text) < 0 ||
        renameat(dir_fd, NEXT_NAME, dir_fd, STORE_DIR_NAME) != 0)
        return false;
    if (fsync(dir_fd) == 0)
        return true;
    errno = EIO; /* whatever the error: old or new STORE may be on disk */
    return false;
}

static bool data_is_there(int dir_fd)
{
    struct stat st;

    return fstatat(dir_fd, STORE_DIR_DATA, &st, 0) == 0 && st.st_size > 0;
}

static int begin_new(int dir_fd, char why[STORE_DIR_WHY_BYTES])
{
    if (!write_file(dir_fd, TEXT_CREATING))
        return explain_errno(why, "write " STORE_DIR_NAME);
    if (unlinkat(dir_fd, STORE_DIR_DATA, 0) != 0 && errno != ENOENT)
        return explain_errno(why, "remove an unfinished " STORE_DIR_DATA);
    unlinkat(dir_fd, STORE_DIR_LOCK, 0);
    fs_kind_prepare(dir_fd);
    return 1;
}

static int begin(int dir_fd, uint32_t *ret_format, char why[STORE_DIR_WHY_BYTES])
{
    char text[TEXT_BYTES] = "";
    ssize_t n = file_read_text(dir_fd, STORE_DIR_NAME, text, sizeof(text));
    unsigned long found;

    if (n < 0 && errno != ENOENT)
        return explain_errno(why, "read " STORE_DIR_NAME);
    if (n <= 0)
        return data_is_there(dir_fd) ? 1 : begin_new(dir_fd, why);
    if (strcmp(text, TEXT_CREATING) == 0)
        return begin_new(dir_fd, why);
    found = strncmp(text, TEXT_READY, strlen(TEXT_READY)) == 0
                ? strtoul(text + strlen(TEXT_READY), NULL, 10)
                : 0;
    if (found == 0) {
        snprintf(why, STORE_DIR_WHY_BYTES, "its file " STORE_DIR_NAME " is damaged");
        return -ERR_CORRUPT;
    }
    if (found < STORE_FORMAT_RELEASED || found > store_format_max()) {
        snprintf(why, STORE_DIR_WHY_BYTES, STORE_FORMAT_WHY);
        return -ERR_FORMAT;
    }
    if (!data_is_there(dir_fd)) {
        snprintf(why, STORE_DIR_WHY_BYTES,
                 "its data file " STORE_DIR_DATA " is gone or empty; restore it, or remove the "
                 "whole directory and let the node be replaced");
        return -ERR_CORRUPT;
    }
    *ret_format = (uint32_t)found;
    return 0;
}

int store_dir_begin(const char *dir, uint32_t *ret_format, char why[STORE_DIR_WHY_BYTES])
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int r;

    if (fd < 0)
        return explain_errno(why, "open the directory");
    r = begin(fd, ret_format, why);
    close(fd);
    return r;
}

int store_dir_mark(const char *dir, uint32_t format, char why[STORE_DIR_WHY_BYTES])
{
    char text[TEXT_BYTES];
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int r = 0;

    if (fd < 0)
        return explain_errno(why, "open the directory");
    snprintf(text, sizeof(text), TEXT_READY "%u\n", format);
    if (write_file(fd, text))
        file_overwrite(fd, NEXT_NAME, text); /* space for the next change; may fail harmlessly */
    else
        r = explain_errno(why, "write " STORE_DIR_NAME);
    close(fd);
    return r;
}
