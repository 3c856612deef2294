/* segment: the format of the log that `backup --follow` writes beside its runs. Pure.
 *
 *     log/000002-9f3a11c0-000005-1-1798779780000-17/000001
 *         session, nonce, folder, window, time, base   segment
 *
 * A *session* is an unbroken sequence of numbered blocks, split into folders and segment files. A
 * *block* holds the changes that were read within one second of the wall clock:
 *
 *     "quoit log\n"  SHA-256 and length of the rest "\n"  JSON header "\n"  a zstd frame per bucket
 *
 * A block is a *restore point* if the follower had caught up shortly before its end. A *window* is
 * a series of restore points in close succession. Each new window or base run starts a folder, so
 * the names tell where to look for a time. A folder's first block names all buckets; other blocks
 * name only those that changed. A clean stop adds a last block, which is no restore point, in a
 * segment of its own. Damage before it thus cannot pass for the torn end that a crash leaves. It
 * then adds an *end marker* beside the folders, which shows if the last segments go missing. That
 * file is named "end-" and the last folder's name, with the time of the last restore point.
 *
 *     {"format": 2, "block": 812, "point": true,
 *      "point_ms": ..., "caught_up_ms": ...,    these and `lacks` are of the last point so far
 *      "whole_ms": ..., "torn": true,           the last whole point; none is being attempted
 *      "lacks": {"scratch": ...},               buckets that are behind: the point to take instead
 *      "gaps": [{"bucket": "scratch", "from_ms": ..., "to_ms": ...}],    in a folder's first block
 *      "base": {"sha256": "...", "from": 4},    in a folder's first block: where a replay starts
 *      "buckets": [{"name": "old", "gone": true},
 *                  {"name": "sales", "new": false, "bytes": 310, "puts": 7, ...}]}
 *
 * A `new` bucket needs no run. `bytes` is the size of its frame; the rest is as in a manifest.
 *
 * At a *whole* point the strong buckets hold only whole transactions. Version 0.4.0 wrote no
 * whole_ms. `gaps` has the window's past times without a bucket, or without whole points if they
 * name none. The end of such a gap starts a folder.
 */
#ifndef QUOIT_CLIENT_BACKUP_SEGMENT_H
#define QUOIT_CLIENT_BACKUP_SEGMENT_H

#include "client/command/shared/cli/cli.h"

#define LOG_FOLDER "log"
#define LOG_END_PREFIX "end-"
/* A block has the second format only with `lacks`, which a reader of the first would ignore. */
#define LOG_FORMAT_COMPLETE 1
#define LOG_FORMAT 2
#define LOG_LAG_MS 5000u   /* a restore point has no bucket that has not caught up in this time */
#define LOG_GAP_MS 10000u  /* restore points that are further apart have a gap between them */
#define LOG_WHOLE_MS 5000u /* the same for whole points */
#define SEGMENT_END 1      /* an outcome of segment_next */

struct segment_folder {
    uint32_t session, nonce; /* the nonce tells apart two followers of one remote */
    uint32_t number, window; /* within the session. Window 0 precedes the first restore point */
    uint64_t first_ms;       /* of its first block, which is a restore point unless window is 0 */
    uint32_t base;           /* the run on which its restore points build */
    uint32_t base_nonce;     /* on a remote, where runs can share a number; it ends the name */
};

struct block {
    json_t *header;
    struct slice frames;
};

/* The path within the place. */
struct text segment_folder_path(const struct segment_folder *f);
struct text segment_end_path(const struct segment_folder *end);
bool segment_folder_parse(const char *name, struct segment_folder *ret);

/* Appends a block. False: no memory, and nothing was appended. */
bool segment_append(struct buf *segment, const struct block *block);
/* Takes the next block from *rest; the caller releases its header. 0; SEGMENT_END: what is left, if
 * anything, is a block that a crash has torn; -ERR_CORRUPT; -ERR_NO_MEMORY. */
int segment_next(struct slice *rest, struct block *ret);

#endif
