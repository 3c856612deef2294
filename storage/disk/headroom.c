/* headroom: the space left for puts.
 *
 * Room is the free space of the file system plus the free pages of the data file. The file never
 * shrinks, so a store that was full and has been emptied has most of its room there. Puts must
 * leave a margin:
 *
 *   map                         |================= puts =================| 85 %: deletes |
 *   file system, and pages of   |========== puts ==========| min(15 %, 4 GiB): deletes, facts |
 *   the data file without use
 *
 * Snapshots and the last transactions hold some free pages for a while. And a large value does not
 * fit among scattered free pages, so the file may grow all the same. Therefore a quarter of the
 * margin must be free on the file system itself, however many free pages the file has. If other
 * programs have taken that space, the data file gives back unused pages. Sorted runs cannot use
 * those pages, so with them all of the margin must be free on the file system.
 *
 * The log needs two segments and is faster with more. The surplus is limited to a fraction of the
 * room for puts, so the log shrinks early while the disk fills. Giving back a segment takes some
 * seconds, until all its records are in the data file, and a fast import must not be refused
 * meanwhile.
 *
 * Puts that a read needs may use half of the margin: reads keep working for a long time, and
 * deletes have the other half.
 */
#include "storage/disk/headroom.h"

#include "proto/base/number.h"
#include "storage/store.h"

/* 1/LEAST_PART of the margin must be free on the file system, even if the data file has room. */
#define LEAST_PART 4u
/* Free bytes of the data file that count as not yet reusable: LMDB keeps the pages that the last
 * two transactions replaced, and a node's transaction writes at most 8 MB. If little is free, half
 * of it counts as held. */
#define HELD_BYTES (16u << 20)
/* The data file gives back enough to reach this multiple of the required free space, so that it is
 * not asked again soon. */
#define GIVE_FACTOR 2u

uint64_t headroom_kept_bytes(uint64_t fs_bytes)
{
    return min_u64(fs_bytes / 100 * HEADROOM_KEPT_PERCENT, HEADROOM_KEPT_BYTES_MAX);
}

uint64_t headroom_reserve_bytes(uint64_t fs_bytes)
{
    return min_u64(fs_bytes / HEADROOM_RESERVE_PART, HEADROOM_RESERVE_BYTES_MAX);
}

/* Free bytes in total and on the file system alone, each with the margin that puts must leave. */
struct share {
    uint64_t all, all_kept;
    uint64_t on_fs, on_fs_kept;
};

static struct share share_of(const struct headroom_look *look)
{
    uint64_t kept = headroom_kept_bytes(look->fs_bytes);
    uint64_t reserve = look->has_reserve ? 0 : headroom_reserve_bytes(look->fs_bytes);
    uint64_t held = min_u64(look->reusable_bytes / 2, HELD_BYTES);

    return (struct share){.all = look->fs_free_bytes + look->reusable_bytes - held,
                          .all_kept = kept + reserve,
                          .on_fs = look->fs_free_bytes,
                          .on_fs_kept = kept / (look->has_runs ? 1 : LEAST_PART) + reserve};
}

/* Free bytes above the margin, plus one: at exactly the margin the smallest put is accepted. */
static uint64_t headroom_in(uint64_t free_bytes, uint64_t kept)
{
    return minus_u64(free_bytes + 1, kept);
}

static uint64_t log_may_have(const struct headroom_look *look, const struct share *s)
{
    return minus_u64(s->on_fs + look->log_surplus_bytes, s->all_kept) / HEADROOM_LOG_PART;
}

struct room headroom_of(const struct headroom_look *look)
{
    uint64_t map = look->map_bytes / 100;
    uint64_t most = map * STORE_SPACE_PERCENT, most_needed = map * (100 + STORE_SPACE_PERCENT) / 2;
    struct room r = {.puts = headroom_in(most, look->used_bytes),
                     .needed = headroom_in(most_needed, look->used_bytes),
                     .missing = minus_u64(look->used_bytes, most),
                     .of_map = true,
                     .log_spare = INT64_MAX};
    struct share s;
    uint64_t of_disk, half;

    /* Unknown file system usage is no reason to refuse puts: a write will fail if it is full. */
    if (look->fs_bytes == 0)
        return r;
    s = share_of(look);
    if (s.on_fs < s.on_fs_kept && s.all >= s.all_kept)
        r.file_gives = min_u64(s.on_fs_kept * GIVE_FACTOR - s.on_fs, look->reusable_bytes);
    r.log_spare = (int64_t)log_may_have(look, &s) - (int64_t)look->log_surplus_bytes;
    half = headroom_kept_bytes(look->fs_bytes) / 2;
    of_disk = min_u64(headroom_in(s.all, s.all_kept), headroom_in(s.on_fs, s.on_fs_kept));
    r.of_map = r.puts <= of_disk;
    r.puts = min_u64(r.puts, of_disk);
    r.needed = min_u64(r.needed, min_u64(headroom_in(s.all, s.all_kept - half),
                                         headroom_in(s.on_fs, s.on_fs_kept)));
    r.missing =
        max_u64(r.missing, max_u64(minus_u64(s.all_kept, s.all), minus_u64(s.on_fs_kept, s.on_fs)));
    return r;
}
