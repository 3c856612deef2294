/* log_group: a group of records as bytes, the unit that is written and synced. Pure.
 *
 *   group    offset 0  8 bytes  magic "quoitlog"
 *                   8  u32      format, 1
 *                  12  u32      CRC-32C over the log id (8 bytes), then this header with these 4
 *                               bytes zero, then the records
 *                  16  u64      log id, random, never 0
 *                  24  u64      generation: which opening of the log wrote it, from 1 on
 *                  32  u64      sequence: 1 for the first group of a log, then one more per group
 *                  40  u32      count of records
 *                  44  u32      length of the records in bytes
 *                  48  u64 u64  0
 *                  64  ...      records, then zeroes up to a multiple of 4 KiB
 *
 *   record   offset 0  u32      length of the payload
 *                   4  u8       type
 *                   5  u8 * 3   0
 *                   8  ...      payload; the next record follows without a gap
 *
 * Numbers are little-endian. Magic, format, CRC, log id, sequence and length keep their places and
 * meaning in every later format: a group counts as a newer format only if its checksum is valid, so
 * a flipped bit cannot pass for one. A group begins at a multiple of 4 KiB of its file.
 */
#ifndef QUOIT_STORAGE_LOG_GROUP_H
#define QUOIT_STORAGE_LOG_GROUP_H

#include <sys/uio.h>

#include "proto/base/bytes.h"
#include "storage/log/log.h"

#define LOG_GROUP_FORMAT 1u
#define LOG_GROUP_HEADER_BYTES 64u
#define LOG_RECORD_HEADER_BYTES LOG_RECORD_OVERHEAD_BYTES

struct log_group {
    uint32_t format;
    uint64_t log_id, generation, seq;
    uint32_t count, length;
};

/* Size on disk of a group with `length` bytes of records: header and padding included. */
uint64_t log_group_disk_bytes(uint64_t length);

/* Longest pause between two groups. The pause saves processor time where a sync is quick, and is
 * lost in the time of a slow sync. */
#define LOG_LINGER_NS_MAX 250000u
/* Bytes of records from which a group costs more by its size than by its sync. */
#define LOG_LINGER_GROUP_BYTES (64u << 10)

/* Pause after the group, if other writers are waiting: no longer than its sync took. */
static inline uint64_t log_group_linger_ns(const struct log_group *g, uint64_t sync_ns)
{
    if (g->count == 0 || g->length >= LOG_LINGER_GROUP_BYTES)
        return 0;
    return sync_ns < LOG_LINGER_NS_MAX ? sync_ns : LOG_LINGER_NS_MAX;
}

/* Writes the header, checksum included, that precedes these records. */
void log_group_encode(const struct log_group *g, const struct iovec *records, size_t n_records,
                      uint8_t out[LOG_GROUP_HEADER_BYTES]);
void log_record_encode(uint8_t type, uint32_t len, uint8_t out[LOG_RECORD_HEADER_BYTES]);
static inline void log_record_resize(uint8_t header[LOG_RECORD_HEADER_BYTES], uint32_t len)
{
    bytes_put_le(header, len, 4);
}

/* True, with *ret set, if `bytes` begins with a complete group of this log (log_id 0: of any log)
 * with a valid checksum, in any format. Lengths are checked against `bytes` before use. */
bool log_group_decode(struct slice bytes, uint64_t log_id, struct log_group *ret);
/* True if `bytes` begins with a group header of this log; *ret_seq is the header's sequence number.
 * The checksum is not verified, so the result is only a hint that a group may be there. */
bool log_group_claims(struct slice bytes, uint64_t log_id, uint64_t *ret_seq);
/* True if `bytes` begins with a group's magic. */
bool log_group_has_magic(struct slice bytes);

/* Reads the record at offset *at of a group's records and advances *at. 1: a record; 0: no more;
 * -ERR_CORRUPT. */
int log_record_next(struct slice records, size_t *at, uint8_t *ret_type, struct slice *ret_payload);

#endif
