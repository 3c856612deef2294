/* pass_place: for each zone, how much of the log is in the data file (the fact META_NAME_PLACE).
 *
 *   ZONES times u64: sequence number of a group
 *
 * All log records of a zone in groups up to the zone's number are in the data file. Every
 * transaction of a pass updates the numbers of the zones that it has finished. A replay after a
 * crash then restores only what was still in the tables; records whose memory was freed already
 * might not fit, since tables may take the whole budget. A number never falls, so the progress of
 * earlier passes is kept, whether they finished or not and however far `applied` lags. Without this
 * fact a replay would do needless work, and could restore a value that lost against a tombstone
 * that was loaded and then purged (store_log_purge.c).
 */
#ifndef QUOIT_STORAGE_PASS_PLACE_H
#define QUOIT_STORAGE_PASS_PLACE_H

#include "storage/zone.h"

#define PASS_PLACE_BYTES (8u * ZONES)

/* Zeroed: nothing is on disk. */
struct pass_place {
    uint64_t seq_of[ZONES];
};

/* Notes that the zone's records are on disk up to group seq. Never lowers the number. */
void pass_place_raise(struct pass_place *p, uint32_t zone, uint64_t seq);
/* The highest group of any zone. */
uint64_t pass_place_last(const struct pass_place *p);
/* Encodes *p into out and returns those bytes. */
struct slice pass_place_encode(const struct pass_place *p, uint8_t out[PASS_PLACE_BYTES]);
/* 0, -ERR_CORRUPT. */
int pass_place_decode(struct slice bytes, struct pass_place *ret);
/* True if a record of this token in log group seq is on disk. */
bool pass_place_is_behind(const struct pass_place *p, uint64_t token, uint64_t seq);

#endif
