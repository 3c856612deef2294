/* lease: see lease.h. */
#include "client/command/backup/lease.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "proto/os/clocks.h"

/* False only if another process is in the way. Some file systems have no such locks. */
static bool lock(struct lease *l, const char *path, int how)
{
    bool is_taken;

    if (l->is_locked)
        return true;
    l->fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    l->is_locked = l->fd >= 0 && flock(l->fd, how) == 0;
    is_taken = !l->is_locked && errno == EWOULDBLOCK;
    if (l->fd >= 0 && !l->is_locked)
        close(l->fd);
    return !is_taken;
}

/* A place that is mistyped gets no file. One that cannot be listed is reported by the reader. */
void lease_take(struct lease *l, const char *path, bool may_write)
{
    CLEANUP(listing_deinit) struct listing top = {0};
    struct text name =
        text_format(LEASE_FOLDER "/%" PRIu64 "-%" PRIx64, clock_wall_ms(), clock_ns());

    if (!place_is_remote(path))
        (void)lock(l, path, LOCK_SH);
    else if (may_write && place_open(&l->place, path) && place_list(&l->place, "", NULL, &top) &&
             top.n > 0 &&
             !(place_put(&l->place, name.s, slice_str("\n")) && listing_add(&l->file, name.s, 0)))
        report("warning: `quoit backup --retain` cannot know of this restore, and may delete its "
               "runs meanwhile: %s.",
               l->place.why.s);
}

bool lease_exclude(struct lease *l, struct place *p, uint64_t expired_ms, struct text *ret_reader)
{
    CLEANUP(listing_deinit) struct listing all = {0}, expired = {0};

    ret_reader->s[0] = '\0';
    if (!p->remote && !lock(l, p->path, LOCK_EX | LOCK_NB))
        *ret_reader = text_format("a restore or --verify is reading %s", p->path);
    if (!place_list(p, LEASE_FOLDER, NULL, &all))
        return false;
    for (size_t i = 0; i < all.n; i++) {
        uint64_t began_ms = strtoull(basename(all.at[i].name), NULL, 10);

        if (began_ms < expired_ms)
            (void)listing_add(&expired, all.at[i].name, 0);
        else
            *ret_reader =
                text_format("a restore began at %s. If it was killed, delete %s",
                            text_moment(began_ms).s, text_safe(place_path(p, all.at[i].name).s).s);
    }
    (void)place_remove(p, &expired);
    return true;
}

void lease_end(struct lease *l)
{
    if (l->is_locked)
        close(l->fd);
    if (l->file.n > 0 && !place_remove(&l->place, &l->file))
        report("warning: `quoit backup --retain` deletes nothing for two days, or until %s is "
               "deleted: %s.",
               place_path(&l->place, l->file.at[0].name).s, l->place.why.s);
    listing_deinit(&l->file);
    place_close(&l->place);
    l->is_locked = false;
}
