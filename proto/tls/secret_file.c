/* secret_file: see secret_file.h. Modes are set after creation, because a umask may take away even
 * the owner's rights. */
#include "proto/tls/secret_file.h"

#include "proto/tls/secret.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static int fail_with(int error)
{
    errno = error;
    return -1;
}

static int join(const char *a, const char *between, const char *b, char ret[SECRET_PATH_BYTES])
{
    int n = snprintf(ret, SECRET_PATH_BYTES, "%s%s%s", a, between, b);

    return n < 0 || (size_t)n >= SECRET_PATH_BYTES ? fail_with(ENAMETOOLONG) : 0;
}

int secret_file_path(const char *dir, const char *name, char ret[SECRET_PATH_BYTES])
{
    return join(dir, *dir && dir[strlen(dir) - 1] == '/' ? "" : "/", name, ret);
}

/* Closes fd and returns rc, with the errno that belongs to rc. */
static int close_after(int fd, int rc)
{
    int error = errno;

    close(fd);
    errno = error;
    return rc;
}

void secret_file_forget(struct buf *bytes)
{
    secret_wipe(bytes->data, bytes->len);
    buf_deinit(bytes);
    buf_init(bytes);
}

int secret_file_read_fd(int fd, size_t bytes_max, struct buf *ret)
{
    if (buf_reserve(ret, bytes_max + 1) < 0)
        return fail_with(ENOMEM);
    while (ret->len <= bytes_max) {
        ssize_t n = read(fd, ret->data + ret->len, bytes_max + 1 - ret->len);
        int error = errno;

        if (n == 0)
            return 0;
        if (n > 0) {
            ret->len += (size_t)n;
        } else if (error != EINTR) {
            secret_file_forget(ret);
            return fail_with(error);
        }
    }
    secret_file_forget(ret);
    return fail_with(EFBIG);
}

int secret_file_read(const char *path, size_t bytes_max, struct buf *ret)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);

    return fd < 0 ? -1 : close_after(fd, secret_file_read_fd(fd, bytes_max, ret));
}

int secret_file_sync_parent(const char *path)
{
    char copy[SECRET_PATH_BYTES];
    int fd;

    if (join(path, "", "", copy) < 0)
        return -1;
    fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? -1 : close_after(fd, fsync(fd));
}

static int fill(int fd, struct slice bytes)
{
    if (fchmod(fd, 0600) < 0)
        return -1;
    for (size_t done = 0; done < bytes.len;) {
        ssize_t n = write(fd, bytes.data + done, bytes.len - done);

        if (n < 0 && errno != EINTR)
            return -1;
        done += n > 0 ? (size_t)n : 0;
    }
    return fsync(fd);
}

int secret_file_write(const char *path, struct slice bytes)
{
    char fresh[SECRET_PATH_BYTES];
    int fd, error;

    if (join(path, "", ".quoit-new", fresh) < 0)
        return -1;
    unlink(fresh); /* left by a crash; if it stays, open says why */
    fd = open(fresh, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return -1;
    if (close_after(fd, fill(fd, bytes)) == 0 && rename(fresh, path) == 0)
        return secret_file_sync_parent(path);
    error = errno;
    unlink(fresh);
    return fail_with(error);
}

static int make_one_folder(const char *path)
{
    struct stat st;

    if (stat(path, &st) == 0)
        return S_ISDIR(st.st_mode) ? 0 : fail_with(ENOTDIR);
    if (mkdir(path, 0700) < 0)
        return errno == EEXIST ? 0 : -1;
    return chmod(path, 0700) < 0 ? -1 : secret_file_sync_parent(path);
}

int secret_file_make_folder(const char *path)
{
    char part[SECRET_PATH_BYTES];

    if (join(path, "", "", part) < 0)
        return -1;
    for (char *slash = strchr(part + (*part == '/'), '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (make_one_folder(part) < 0)
            return -1;
        *slash = '/';
    }
    return make_one_folder(part);
}
