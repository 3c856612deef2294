/* audit_file: see audit_file.h. */
#include "server/edge/security/audit_file.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

int audit_file_open(struct audit_file *f, const char *path)
{
    /* O_NONBLOCK: a named pipe without a reader fails, instead of holding up start or stop. */
    int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0600);

    *f = (struct audit_file){.path = path, .fd = fd};
    return fd < 0 ? -errno : 0;
}

void audit_file_close(struct audit_file *f)
{
    if (f->fd >= 0)
        close(f->fd);
    f->fd = -1;
}

static bool is_in_place(const struct audit_file *f)
{
    struct stat named, held;

    return f->fd >= 0 && stat(f->path, &named) == 0 && fstat(f->fd, &held) == 0 &&
           named.st_dev == held.st_dev && named.st_ino == held.st_ino;
}

static int append_bytes(struct audit_file *f, struct slice bytes)
{
    for (size_t at = 0; at < bytes.len;) {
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

    if (!is_in_place(f)) {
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
