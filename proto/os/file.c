/* file: see file.h. */
#include "proto/os/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int file_path(const char *dir, const char *name, char ret[FILE_PATH_BYTES])
{
    const char *slash = *dir && dir[strlen(dir) - 1] == '/' ? "" : "/";

    if ((size_t)snprintf(ret, FILE_PATH_BYTES, "%s%s%s", dir, slash, name) < FILE_PATH_BYTES)
        return 0;
    errno = ENAMETOOLONG;
    return -1;
}

bool file_exists(const char *dir, const char *name)
{
    char path[FILE_PATH_BYTES];

    return file_path(dir, name, path) == 0 && access(path, F_OK) == 0;
}

int file_close_after(int fd, int rc)
{
    int error = errno;

    close(fd);
    errno = error;
    return rc;
}

ssize_t file_read_text(int dir_fd, const char *name, char *ret, size_t size)
{
    int fd = openat(dir_fd, name, O_RDONLY | O_CLOEXEC);
    int n = fd < 0 ? -1 : file_close_after(fd, (int)read(fd, ret, size - 1));

    ret[n > 0 ? n : 0] = '\0';
    return n;
}

int file_write_all(int fd, struct slice bytes)
{
    while (bytes.len > 0) {
        ssize_t n = write(fd, bytes.data, bytes.len);

        if (n == 0)
            errno = ENOSPC;
        if (n > 0)
            bytes = slice_from(bytes, (size_t)n);
        else if (errno != EINTR)
            return -1;
    }
    return 0;
}

int file_overwrite(int dir_fd, const char *name, const char *text)
{
    int fd = openat(dir_fd, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0)
        return -1;
    if (file_write_all(fd, slice_str(text)) < 0 || ftruncate(fd, (off_t)strlen(text)) < 0)
        return file_close_after(fd, -1);
    return file_close_after(fd, fsync(fd));
}

int file_sync_dir(const char *dir)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return fd < 0 ? -1 : file_close_after(fd, fsync(fd));
}

int file_sync_above(const char *dir)
{
    char above[FILE_PATH_BYTES];

    return file_path(dir, "..", above) < 0 ? -1 : file_sync_dir(above);
}

const char *file_temporary_dir(void)
{
    const char *named = secure_getenv("TMPDIR");

    if (named && named[0])
        return named;
    return access("/var/tmp", W_OK | X_OK) == 0 ? "/var/tmp" : "/tmp";
}

int file_open_temporary(void)
{
    char path[FILE_PATH_BYTES];
    int fd;

    if (file_path(file_temporary_dir(), "quoit-XXXXXX", path) < 0)
        return -1;
    fd = mkostemp(path, O_CLOEXEC); /* not every file system has O_TMPFILE */
    if (fd >= 0)
        unlink(path);
    return fd;
}

void file_fill_standard(int flags)
{
    int fd;

    do
        fd = open("/dev/null", flags);
    while (fd >= 0 && fd <= STDERR_FILENO);
    if (fd >= 0)
        close(fd);
}
