/* space: full disks are ordinary. Puts are refused early, so that deletes, small facts, and
 * whatever an operator does to make room still work.
 *
 *   map          |===================== puts ====================|  85 %  | the rest |
 *   file system  |== puts ==| min(15 %, 4 GiB) free: deletes, facts | reserve file, last |
 *
 * The reserve is a file of min(64 MiB, 1/16 of the file system), allocated, never read. When even a
 * delete meets ENOSPC it is removed and the transaction repeated; it is made again once the file
 * system has room for it and for puts. A file system that cannot allocate ahead (EOPNOTSUPP) has no
 * reserve: the margin alone has to do.
 *
 * headroom.c computes the space left. Puts wait in memory before they reach the data file, so the
 * room is published as a limit on the running total of all puts, including those in the file
 * already. A record then counts exactly once, whenever total and limit are compared.
 *
 * Free means what an unprivileged process may use, the same number df shows.
 */
#include "storage/disk/space.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/base/err.h"
#include "proto/os/clocks.h"
#include "proto/os/file.h"

#define RESERVE_NAME "reserve"

static bool is_allocated(int fd, uint64_t bytes)
{
    struct stat st;

    return fstat(fd, &st) == 0 && (uint64_t)st.st_size >= bytes &&
           (uint64_t)st.st_blocks * 512 >= bytes;
}

/* A reserve left by an earlier process is taken over if its blocks are really there. */
static bool reserve_make(const struct space *s, uint64_t bytes)
{
    char path[FILE_PATH_BYTES];
    int fd;
    bool ok;

    if (file_path(s->dir, RESERVE_NAME, path) < 0)
        return false;
    fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return false;
    ok = is_allocated(fd, bytes) || fallocate(fd, 0, 0, (off_t)bytes) == 0;
    close(fd);
    if (!ok)
        unlink(path);
    return ok;
}

int space_init(struct space *s, const char *dir, uint64_t map_bytes)
{
    *s = (struct space){.dir = strdup(dir), .map_bytes = map_bytes};
    pthread_mutex_init(&s->reserve_lock, NULL);
    return s->dir ? 0 : -ERR_NO_MEMORY;
}

void space_deinit(struct space *s)
{
    free(s->dir);
    s->dir = NULL;
}

int space_of_fs(const struct space *s, uint64_t *ret_bytes, uint64_t *ret_free)
{
    struct statvfs v;

    if (statvfs(s->dir, &v) != 0)
        return -ERR_IO;
    *ret_bytes = (uint64_t)v.f_blocks * v.f_frsize;
    *ret_free = (uint64_t)v.f_bavail * v.f_frsize;
    return 0;
}

/* Re-creates the reserve file if that is due and there is space. True: the reserve is held. */
static bool reserve_refresh(struct space *s, uint64_t fs_bytes, uint64_t *fs_free)
{
    uint64_t bytes = headroom_reserve_bytes(fs_bytes), now = clock_ms();
    bool held;

    if (s->skips_reserve)
        return true;
    pthread_mutex_lock(&s->reserve_lock);
    if (!s->reserve_held && bytes > 0 && *fs_free >= 2 * bytes && now >= s->reserve_retry_ms) {
        s->reserve_held = reserve_make(s, bytes);
        s->reserve_retry_ms = now + SPACE_RESERVE_RETRY_MS;
        space_of_fs(s, &fs_bytes, fs_free);
    }
    held = s->reserve_held;
    pthread_mutex_unlock(&s->reserve_lock);
    return held;
}

static void set_room(struct space *s, const struct room *room)
{
    uint64_t written = atomic_load(&s->written);

    atomic_store_explicit(&s->room, written + room->puts, memory_order_relaxed);
    atomic_store_explicit(&s->room_needed, written + room->needed, memory_order_relaxed);
    atomic_store_explicit(&s->missing, room->missing, memory_order_relaxed);
    atomic_store_explicit(&s->low, room->puts == 0, memory_order_relaxed);
}

struct room space_refresh(struct space *s, const struct space_use *use)
{
    struct headroom_look look = {.map_bytes = s->map_bytes,
                                 .used_bytes = use->used_bytes,
                                 .reusable_bytes = use->reusable_bytes,
                                 .log_surplus_bytes = use->log_surplus_bytes,
                                 .has_runs = use->has_runs};
    struct room room;

    if (space_of_fs(s, &look.fs_bytes, &look.fs_free_bytes) == 0)
        look.has_reserve = reserve_refresh(s, look.fs_bytes, &look.fs_free_bytes);
    room = headroom_of(&look);
    atomic_store_explicit(&s->of_map, room.of_map, memory_order_relaxed);
    atomic_store(&s->written, use->written_bytes);
    set_room(s, &room);
    atomic_store(&s->ran_out, false);
    return room;
}

void space_ran_out(struct space *s)
{
    struct room none = {.missing = atomic_load_explicit(&s->missing, memory_order_relaxed)};

    set_room(s, &none);
    atomic_store(&s->ran_out, true);
}

bool space_release_reserve(struct space *s)
{
    char path[FILE_PATH_BYTES];
    bool released;

    pthread_mutex_lock(&s->reserve_lock);
    s->reserve_held = false;
    s->reserve_retry_ms = clock_ms() + SPACE_RESERVE_RETRY_MS;
    released = file_path(s->dir, RESERVE_NAME, path) == 0 && unlink(path) == 0;
    pthread_mutex_unlock(&s->reserve_lock);
    return released;
}
