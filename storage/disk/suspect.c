/* suspect: see suspect.h. The mark counts from the moment its name is there, whatever its content:
 * a half-written mark is a mark. */
#include "storage/disk/suspect.h"

#include "proto/os/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

bool suspect_mark(const char *dir, const char *sentence)
{
    char path[FILE_PATH_BYTES];
    size_t len = strlen(sentence);
    bool ok;
    int fd;

    errno = EIO; /* a short write does not set errno */
    if (file_path(dir, SUSPECT_NAME, path) < 0)
        return false;
    fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return false;
    ok = write(fd, sentence, len) == (ssize_t)len && write(fd, "\n", 1) == 1;
    ok = fsync(fd) == 0 && ok;
    close(fd);
    return file_sync_dir(dir) == 0 && ok;
}

bool suspect_mark_told(const char *dir, const char *sentence, char *told, size_t told_len)
{
    bool ok = suspect_mark(dir, sentence);

    if (ok)
        snprintf(told, told_len, "%s. The directory is marked " SUSPECT_NAME, sentence);
    else
        snprintf(told, told_len,
                 "%s. The directory could NOT be marked " SUSPECT_NAME
                 " (%.60s): the next start would not know of the failure, so let the node be "
                 "replaced, or make a file " SUSPECT_NAME
                 " in the directory before it is started again",
                 sentence, strerror(errno));
    return ok;
}

bool suspect_is_marked(const char *dir, char *why, size_t why_len)
{
    char path[FILE_PATH_BYTES];

    why[0] = 0;
    if (file_path(dir, SUSPECT_NAME, path) < 0)
        return false;
    if (file_read_text(AT_FDCWD, path, why, why_len) < 0)
        return errno != ENOENT; /* unreadable is not absent */
    why[strcspn(why, "\n")] = 0;
    return true;
}

bool suspect_clear(const char *dir)
{
    char path[FILE_PATH_BYTES];

    return file_path(dir, SUSPECT_NAME, path) == 0 && unlink(path) == 0 && file_sync_dir(dir) == 0;
}

bool suspect_set_past(const char *dir, bool is_so)
{
    char path[FILE_PATH_BYTES];
    bool ok;
    int fd;

    if (file_path(dir, SUSPECT_PAST_NAME, path) < 0)
        return false;
    if (!is_so)
        return unlink(path) == 0 && file_sync_dir(dir) == 0;
    fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return false;
    ok = fsync(fd) == 0;
    close(fd);
    return ok && file_sync_dir(dir) == 0;
}

bool suspect_has_past(const char *dir)
{
    char path[FILE_PATH_BYTES];

    return file_path(dir, SUSPECT_PAST_NAME, path) == 0 &&
           (access(path, F_OK) == 0 || errno != ENOENT);
}
