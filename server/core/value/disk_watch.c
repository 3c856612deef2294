/* disk_watch: see disk_watch.h.
 *
 *   0 %                                        50 %               85 %            100 %
 *   |============== has room ===================|== low, if it ====|===== low =====| full: writes
 *                                                   fills up soon                    are refused
 *
 * The percentage refers to the space open to writes, without the reserve that the store keeps for
 * deletes. An operator who watches this one figure therefore sees the refusal coming.
 *
 * The rate is the room lost within DISK_WATCH_PACE_MS, whatever the cause: other files on the disk
 * count too. A node that has just started is assumed to have been idle before, so the first
 * megabytes of a short import raise no alarm. An import that runs for minutes does, and so does a
 * short one that takes a good part of a small disk. A job raises no alarm by its rate: its plan
 * would have been refused if the data did not fit.
 */
#include "server/core/value/disk_watch.h"

#define MARK_MS (DISK_WATCH_PACE_MS / DISK_WATCH_MARKS)

static uint32_t percent_of(const struct disk_look *look)
{
    double all = (double)look->used_bytes + (double)look->room_bytes;

    if (look->refuses || look->room_bytes == 0)
        return 100;
    return (uint32_t)((double)look->used_bytes * 100 / all);
}

/* Samples the room, once per MARK_MS. */
static void mark(struct disk_watch *w, uint64_t now_ms, uint64_t room)
{
    if (w->n_marks > 0 && now_ms - w->marked_ms[0] < MARK_MS)
        return;
    w->n_marks += w->n_marks < DISK_WATCH_MARKS;
    for (uint32_t i = w->n_marks - 1; i > 0; i--) {
        w->marked_ms[i] = w->marked_ms[i - 1];
        w->marked_room[i] = w->marked_room[i - 1];
    }
    w->marked_ms[0] = now_ms;
    w->marked_room[0] = room;
}

/* Bytes of room lost within the last DISK_WATCH_PACE_MS. */
static uint64_t shrunk(const struct disk_watch *w, uint64_t now_ms, uint64_t room)
{
    uint32_t oldest = w->n_marks - 1;

    while (oldest > 0 && now_ms - w->marked_ms[oldest] > DISK_WATCH_PACE_MS)
        oldest--;
    return w->marked_room[oldest] > room ? w->marked_room[oldest] - room : 0;
}

static uint64_t left_ms(const struct disk_watch *w, uint64_t now_ms, uint64_t room)
{
    uint64_t by = shrunk(w, now_ms, room);
    double ms = by ? (double)room / (double)by * DISK_WATCH_PACE_MS : DISK_WATCH_SOON_MS;

    return ms < DISK_WATCH_SOON_MS ? 1 + (uint64_t)ms : 0;
}

static enum disk_state state_of(const struct disk_watch *w, const struct disk_look *look)
{
    if (w->percent == 100)
        return DISK_FULL;
    if (w->percent >= DISK_WATCH_PERCENT && look->room_bytes < DISK_WATCH_ROOM_MAX)
        return DISK_LOW;
    return w->percent >= DISK_WATCH_PACE_PERCENT && w->left_ms > 0 ? DISK_LOW : DISK_HAS_ROOM;
}

bool disk_watch_look(struct disk_watch *w, uint64_t now_ms, const struct disk_look *look)
{
    enum disk_state before = w->told;

    if (look->planned)
        w->n_marks = 0;
    mark(w, now_ms, look->room_bytes);
    w->percent = percent_of(look);
    w->left_ms = w->percent < 100 ? left_ms(w, now_ms, look->room_bytes) : 0;
    w->state = state_of(w, look);
    if (w->state >= w->told || now_ms - w->worse_ms >= DISK_WATCH_CALM_MS)
        w->told = w->state;
    if (w->state >= w->told)
        w->worse_ms = now_ms;
    return w->told != before;
}
