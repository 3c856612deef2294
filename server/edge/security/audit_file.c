/* audit_file: see audit_file.h. */
#include "server/edge/security/audit_file.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

/* True if the path leads to the open file. "-" leads to standard output. */
static bool leads_to(const char *path, int fd)
{
    struct stat named, held;

    return (strcmp(path, "-") == 0 ? fstat(STDOUT_FILENO, &named) : stat(path, &named)) == 0 &&
           fstat(fd, &held) == 0 && named.st_dev == held.st_dev && named.st_ino == held.st_ino;
}

/* Standard output and standard error are not opened anew by their names. That fails for a socket
 * (systemd) and for another user's pipe (containers), and in a file the log would write over the
 * entries. */
static int open_path(const char *path)
{
    for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++)
        if (leads_to(path, fd))
            return fcntl(fd, F_DUPFD_CLOEXEC, 0);
    /* O_NONBLOCK: a named pipe without a reader fails, instead of holding up start or stop. */
    return open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0600);
}

int audit_file_open(struct audit_file *f, const char *path)
{
    int fd = open_path(path);

    *f = (struct audit_file){.path = path, .fd = fd};
    return fd < 0 ? -errno : 0;
}

void audit_file_close(struct audit_file *f)
{
    if (f->fd >= 0)
        close(f->fd);
    f->fd = -1;
}

static int append_bytes(struct audit_file *f, struct slice bytes)
{
    for (size_t at = 0; at < bytes.len;) {
        /* Standard output is shared with other processes, so it cannot be made non-blocking. */
        if (poll(&(struct pollfd){.fd = f->fd, .events = POLLOUT}, 1, 0) == 0)
            return -EAGAIN;
        ssize_t n = write(f->fd, bytes.data + at, bytes.len - at);
        if (n <= 0)
            return n < 0 ? -errno : -EIO;
        at += (size_t)n;
        f->is_torn = at < bytes.len;
    }
    return 0;
}

int audit_file_append(struct audit_file *f, struct slice line, bool syncs)
{
    int rc = 0;

    if (!leads_to(f->path, f->fd)) {
        audit_file_close(f);
        rc = audit_file_open(f, f->path);
    }
    if (rc == 0 && f->is_torn)
        rc = append_bytes(f, slice_str("\n"));
    if (rc == 0)
        rc = append_bytes(f, line);
    if (rc == 0 && syncs && fdatasync(f->fd) < 0 && errno != EINVAL) /* EINVAL: a pipe */
        rc = -errno;
    return rc;
}
