/* history: see history.h. The file is shortened in place: after a rename, another shell could be
 * left with the lock of the old file.
 */
#include "client/command/shell/history.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* A lock that is held for longer costs a line of the history, and does not stop the shell. */
#define LOCK_TRIES 500
#define LOCK_PAUSE_US 2000

void history_file_init(struct history_file *h, const char *named, const char *state,
                       const char *home)
{
    const char *given = "", *rest = "";

    if (named) {
        given = named;
    } else if (state && *state == '/') {
        given = state;
        rest = "/quoit/history";
    } else if (home && *home == '/') {
        given = home;
        rest = "/.local/state/quoit/history";
    }
    h->given_len = given == state ? 0 : strlen(given);
    if (snprintf(h->path, sizeof(h->path), "%s%s", given, rest) >= (int)sizeof(h->path))
        *h = (struct history_file){0};
}

static void make_directories(const struct history_file *h)
{
    char path[sizeof(h->path)];

    for (size_t i = h->given_len + 1; i < strlen(h->path); i++) {
        if (h->path[i] == '/') {
            snprintf(path, sizeof(path), "%.*s", (int)i, h->path);
            mkdir(path, 0700);
        }
    }
}

static int lock(int fd)
{
    for (int i = 0; i < LOCK_TRIES; i++) {
        if (flock(fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK)
            return 0; /* also on a file system without locks */
        usleep(LOCK_PAUSE_US);
    }
    return -EBUSY;
}

/* The locked file, or a negative errno; -ENODEV for a device like /dev/null. */
static int open_locked(const char *path, int flags)
{
    int fd = open(path, flags | O_CLOEXEC | O_NONBLOCK | O_NOCTTY, 0600), r;
    struct stat st;

    if (fd < 0)
        return -errno;
    if (fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
        r = -ENODEV;
    else
        r = st.st_uid == geteuid() ? lock(fd) : -EPERM;
    if (r < 0)
        close(fd);
    return r < 0 ? r : fd;
}

/* Appends the lines that lie within the last `max` bytes. */
static int read_tail(int fd, size_t max, struct buf *out)
{
    off_t size = lseek(fd, 0, SEEK_END), from = size > (off_t)max ? size - (off_t)max : 0;
    uint8_t *begin, *end;
    ssize_t n;

    if (buf_reserve(out, max) < 0)
        return -ENOMEM;
    begin = out->data + out->len;
    n = pread(fd, begin, max, from);
    if (n < 0)
        return -errno;
    end = memrchr(begin, '\n', (size_t)n);
    if (!end)
        return 0;
    if (from > 0)
        begin = (uint8_t *)memchr(begin, '\n', (size_t)n) + 1;
    memmove(out->data + out->len, begin, (size_t)(end + 1 - begin));
    out->len += (size_t)(end + 1 - begin);
    return 0;
}

void history_file_read(const struct history_file *h, struct buf *out)
{
    int fd = open_locked(h->path, O_RDONLY);

    if (fd < 0)
        return;
    read_tail(fd, HISTORY_FILE_BYTES_MAX, out);
    close(fd);
}

/* `text` is the buffer for what is written. */
static int append(int fd, struct slice line, struct buf *text)
{
    off_t at = lseek(fd, 0, SEEK_END);
    ssize_t n;

    if (at < 0 || fchmod(fd, 0600) < 0)
        return -errno;
    if ((size_t)at + line.len + 1 > HISTORY_FILE_BYTES_MAX) {
        int r = read_tail(fd, HISTORY_FILE_BYTES_MAX / 2, text);

        if (r < 0)
            return r;
        at = 0;
    }
    if (buf_append_slice(text, line) < 0 || buf_append(text, "\n", 1) < 0)
        return -ENOMEM;
    n = pwrite(fd, text->data, text->len, at);
    if (n < 0)
        return -errno;
    /* No half line stays: recalled, it could name a wider range than the whole line did. */
    if ((size_t)n < text->len)
        return ftruncate(fd, at) < 0 ? -errno : -ENOSPC;
    return ftruncate(fd, at + n) < 0 ? -errno : 0;
}

int history_file_add(const struct history_file *h, struct slice line)
{
    struct buf text = {0};
    int fd, r;

    if (!*h->path || line.len == 0 || line.len > HISTORY_LINE_BYTES_MAX ||
        memchr(line.data, '\n', line.len))
        return 0;
    make_directories(h);
    fd = open_locked(h->path, O_RDWR | O_CREAT);
    if (fd < 0)
        return fd == -ENODEV ? 0 : fd;
    r = append(fd, line, &text);
    buf_deinit(&text);
    close(fd);
    return r;
}
