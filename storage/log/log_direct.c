/* log_direct: writes and syncs a group in one system call, bypassing the page cache.
 *
 *   records, header, zeroes --copied--> buffer --pwritev, O_DIRECT | O_DSYNC--> disk
 *
 * A write through the page cache copies as well, then marks pages, finds them again for the sync,
 * and keeps them in memory although nobody reads them: a lone put took 5 % longer that way and 7 %
 * more of a processor. And a disk that can make a single write durable need not flush its whole
 * cache.
 *
 * Not every group can go this way: one record may be larger than the buffer, and a file system may
 * have no direct writes, or want larger blocks than ours (it says EINVAL, at once or at the first
 * write). log_segment_write takes those. The two may take turns on one file: each has its bytes on
 * disk when it returns, and the kernel drops the pages that a direct write makes stale.
 *
 * The descriptor belongs to the segment that is being written; opening one per segment for all of
 * them would double the number of open files for nothing.
 */
#include "storage/log/log_direct.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/err.h"

int log_direct_init(struct log_direct *d)
{
    *d = (struct log_direct){.fd = -1,
                             .buffer = aligned_alloc(LOG_BLOCK_BYTES, LOG_GROUP_BYTES_MAX)};
    return d->buffer ? 0 : -ERR_NO_MEMORY;
}

static void let_go(struct log_direct *d)
{
    if (d->fd >= 0)
        close(d->fd);
    d->fd = -1;
    d->segment = NULL;
}

void log_direct_deinit(struct log_direct *d)
{
    if (d->buffer) /* or it was never initialized */
        let_go(d);
    free(d->buffer);
    d->buffer = NULL;
}

/* Opens the segment for direct writes. False: not possible now, or (d->refused) ever. Goes through
 * /proc/self/fd to get the same file even if it was renamed. Avoids openat, which ThreadSanitizer
 * does not intercept: it would take the descriptor for one that another thread has just closed. */
static bool take_hold(struct log_direct *d, const struct log_segment *s)
{
    char path[32];

    if (d->segment == s)
        return true;
    let_go(d);
    snprintf(path, sizeof(path), "/proc/self/fd/%d", s->fd);
    d->fd = open(path, O_WRONLY | O_DIRECT | O_DSYNC | O_CLOEXEC);
    if (d->fd >= 0)
        d->segment = s;
    else
        d->refused = errno == EINVAL;
    return d->fd >= 0;
}

/* Copies the iovecs into the buffer. Returns their length, or 0 if they do not fit. */
static size_t gather(struct log_direct *d, const struct iovec *iov, size_t n_iov)
{
    size_t len = 0;

    for (size_t i = 0; i < n_iov; i++) {
        if (iov[i].iov_len > LOG_GROUP_BYTES_MAX - len)
            return 0;
        memcpy(d->buffer + len, iov[i].iov_base, iov[i].iov_len);
        len += iov[i].iov_len;
    }
    return len;
}

int log_direct_write(struct log_direct *d, const struct log_segment *s, const struct iovec *iov,
                     size_t n_iov, uint64_t offset, char why[LOG_WHY_BYTES])
{
    struct iovec all = {.iov_base = d->buffer};
    ssize_t n;

    if (d->refused || !take_hold(d, s))
        return 0;
    all.iov_len = gather(d, iov, n_iov);
    if (all.iov_len == 0)
        return 0;
    do {
        n = pwritev(d->fd, &all, 1, (off_t)offset);
    } while (n < 0 && errno == EINTR);
    if (n < 0 && errno != EINVAL)
        return log_segment_explain(s, offset, "write and sync", log_segment_write_error(errno),
                                   why);
    d->refused = n < 0;
    /* A short write, for any reason, returns 0: log_segment_write then writes and syncs the whole
     * group. */
    return n == (ssize_t)all.iov_len;
}
