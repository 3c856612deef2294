/* log_writer: stores the blocks of the log, strictly in order.
 *
 * In a local folder each block is appended and synced. A remote gets a new segment every few
 * seconds, from a child process. While the place fails or is slow, segments wait in memory.
 */
#ifndef QUOIT_CLIENT_FOLLOW_LOG_WRITER_H
#define QUOIT_CLIENT_FOLLOW_LOG_WRITER_H

#include "client/command/shared/backups/background.h"
#include "client/command/shared/backups/segment.h"
#include "client/command/shared/place/place.h"

/* The caller adds no more blocks once this much is waiting. */
#define LOG_WRITER_BYTES_MAX (64u << 20)

struct log_writer {
    struct cli *cli;
    struct place place;
    struct queued *first, *last;
    size_t n_waiting;    /* bytes that are not stored yet */
    uint32_t n_segments; /* of the present folder */
    struct background upload;
    uint64_t again_ms;               /* on clock_ms: the next attempt is not made earlier */
    uint64_t point_ms, caught_up_ms; /* of the last stored point that has all buckets; 0: none */
    uint64_t whole_ms;               /* the last whole point by then */
    struct text why;                 /* the last attempt has failed; or "" */
};

/* False: no memory. */
bool log_writer_add(struct log_writer *w, const struct segment_folder *folder, bool begins_folder,
                    const struct block *block);
/* Makes the next block begin a segment. */
void log_writer_seal(struct log_writer *w);
/* Adds the end marker, which is stored after all blocks. False: no memory. */
bool log_writer_end(struct log_writer *w, struct segment_folder last, uint64_t point_ms);
/* Stores what is due; with `hurries`, also a segment that could still grow. Call it often. */
void log_writer_pump(struct log_writer *w, bool hurries);
void log_writer_deinit(struct log_writer *w);

#endif
