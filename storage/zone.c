/* zone: updates a zone's summary when a record changes, and encodes it.
 *
 *   offset 0  u8   format, 1 or 2
 *          1  u8   0, 0, 0
 *          4  u32  CRC-32C over the zone's number (u32), then all of this with these 4 bytes zero
 *          8  u64  records           16  u64  tombstones        24  u64  bytes
 *         32  u64  max_version.hlc   40  u64  max_version.actor
 *         48  u64  wiped             56  u64  own tombstones; 0 unless the zone ends a band
 *         64  u64  leaves, one for each 2^20th part of the ring in the zone     all little-endian
 *
 * Format 2 is used only for a zone with expiring records or other buckets. After the leaves:
 *
 *          0  u64  expiring records   8  u64  first_end_ms      16  u64  due_ms
 *         24  u64  n_unseen          32  u32  buckets           36  u32  1 if their list is partial
 *         40  ...  for each bucket: u32 id, u64 records, u64 tombstones, u64 bytes
 *
 * The checksum covers the zone's number, so a summary found under another number is corrupt. As
 * with records, the first eight bytes keep their meaning in every later format, and a summary
 * counts as a newer format only if its checksum is valid.
 *
 * Counts wrap if a record is subtracted that was never added. That is not checked here: it cannot
 * happen to a caller that reads the old record and the summary in one transaction. A caller that
 * distrusts a summary recounts the records (range_fold).
 */
#include "storage/zone.h"

#include <assert.h>
#include <stddef.h>

#include "proto/base/bytes.h"
#include "storage/merge.h"
#include "storage/range_fold.h"
#include "storage/record.h"
#include "storage/record_counts.h"

#define ZONE_FORMAT_PLAIN 1u
#define ZONE_FORMAT_TAIL 2u
#define COMMON_BYTES 8u /* what all formats share: format and checksum */
#define CRC_OFFSET 4u
#define OWN_OFFSET 56u
#define ANY_FORMAT_BYTES_MAX (1u << 20)

_Static_assert(STORE_LEAF_BITS >= ZONE_BITS, "a leaf lies in one zone");

struct store_range zone_range(uint32_t zone)
{
    const unsigned shift = 64 - ZONE_BITS;
    uint64_t first = (uint64_t)zone << shift;

    assert(zone < ZONES);
    return (struct store_range){.first = first, .last = first | (((uint64_t)1 << shift) - 1)};
}

void zone_clear(struct zone *z)
{
    memset(z, 0, offsetof(struct zone, buckets.list));
}

void zone_change(struct zone *z, uint64_t token, const struct key *key, const struct state *old,
                 const struct state *new)
{
    record_counts_change(&z->info, &z->buckets, &z->n_unseen, key, old, new);
    z->leaves[range_leaf(token) % ZONE_LEAVES] ^= merge_digest(key, old) ^ merge_digest(key, new);
}

/* ---- bytes --------------------------------------------------------------------------------- */

static uint32_t checksum(uint32_t number, struct slice bytes)
{
    static const uint8_t zero[4];
    uint8_t n[4];
    uint32_t crc;

    bytes_put_le(n, number, 4);
    crc = record_crc(~0u, n, sizeof(n));
    crc = record_crc(crc, bytes.data, CRC_OFFSET);
    crc = record_crc(crc, zero, sizeof(zero));
    return ~record_crc(crc, bytes.data + COMMON_BYTES, bytes.len - COMMON_BYTES);
}

/* Returns its length. */
static size_t encode_tail(const struct zone *z, uint8_t *out)
{
    bytes_put_le(out, z->info.n_expiring, 8);
    bytes_put_le(out + 8, z->info.first_end_ms, 8);
    bytes_put_le(out + 16, z->info.due_ms, 8);
    bytes_put_le(out + 24, z->n_unseen, 8);
    bytes_put_le(out + 32, z->buckets.n, 4);
    bytes_put_le(out + 36, z->buckets.is_partial, 4);
    for (size_t i = 0; i < z->buckets.n; i++) {
        uint8_t *at = out + ZONE_TAIL_BYTES + ZONE_BUCKET_BYTES * i;

        bytes_put_le(at, z->buckets.list[i].id, 4);
        bytes_put_le(at + 4, z->buckets.list[i].n_records, 8);
        bytes_put_le(at + 12, z->buckets.list[i].n_tombstones, 8);
        bytes_put_le(at + 20, z->buckets.list[i].n_bytes, 8);
    }
    return ZONE_TAIL_BYTES + (size_t)ZONE_BUCKET_BYTES * z->buckets.n;
}

size_t zone_encode(const struct zone *z, uint32_t number, uint8_t out[ZONE_BYTES_MAX])
{
    bool has_tail = z->info.n_expiring > 0 || z->buckets.n > 0 || z->buckets.is_partial;
    size_t len = ZONE_BYTES + (has_tail ? encode_tail(z, out + ZONE_BYTES) : 0);

    memset(out, 0, ZONE_HEADER_BYTES);
    out[0] = has_tail ? ZONE_FORMAT_TAIL : ZONE_FORMAT_PLAIN;
    bytes_put_le(out + 8, z->info.n_records, 8);
    bytes_put_le(out + 16, z->info.n_tombstones, 8);
    bytes_put_le(out + 24, z->info.n_bytes, 8);
    bytes_put_le(out + 32, z->info.max_version.hlc, 8);
    bytes_put_le(out + 40, z->info.max_version.actor, 8);
    bytes_put_le(out + 48, z->wiped, 8);
    bytes_put_le(out + OWN_OFFSET, z->n_own_tombstones, 8);
    for (size_t i = 0; i < ZONE_LEAVES; i++)
        bytes_put_le(out + ZONE_HEADER_BYTES + 8 * i, z->leaves[i], 8);
    bytes_put_le(out + CRC_OFFSET, checksum(number, slice_of(out, len)), 4);
    return len;
}

static bool all_zero(const uint8_t *bytes, size_t n)
{
    while (n > 0 && bytes[n - 1] == 0)
        n--;
    return n == 0;
}

static bool has_its_length(struct slice bytes)
{
    uint64_t n_buckets;

    if (bytes.data[0] == ZONE_FORMAT_PLAIN)
        return bytes.len == ZONE_BYTES;
    if (bytes.len < ZONE_BYTES + ZONE_TAIL_BYTES)
        return false;
    n_buckets = bytes_get_le(bytes.data + ZONE_BYTES + 32, 4);
    return n_buckets <= STORE_BUCKETS_MAX &&
           bytes.len == ZONE_BYTES + ZONE_TAIL_BYTES + ZONE_BUCKET_BYTES * n_buckets;
}

uint64_t zone_own_tombstones(struct slice bytes)
{
    return bytes_get_le(bytes.data + OWN_OFFSET, 8);
}

int zone_decode_info(struct slice bytes, uint32_t number, struct store_info *ret,
                     uint64_t *ret_wiped)
{
    const uint8_t *b = bytes.data;

    if (bytes.len < COMMON_BYTES || bytes.len > ANY_FORMAT_BYTES_MAX)
        return -ERR_CORRUPT;
    if ((uint32_t)bytes_get_le(b + CRC_OFFSET, 4) != checksum(number, bytes))
        return -ERR_CORRUPT;
    if (b[0] > ZONE_FORMAT_TAIL)
        return -ERR_FORMAT;
    if (b[0] == 0 || !has_its_length(bytes) || !all_zero(b + 1, CRC_OFFSET - 1) ||
        (!zone_ends_band(number) && zone_own_tombstones(bytes) > 0))
        return -ERR_CORRUPT;
    *ret = (struct store_info){
        .n_records = bytes_get_le(b + 8, 8),
        .n_tombstones = bytes_get_le(b + 16, 8),
        .n_bytes = bytes_get_le(b + 24, 8),
        .max_version = {.hlc = bytes_get_le(b + 32, 8), .actor = bytes_get_le(b + 40, 8)},
    };
    if (b[0] == ZONE_FORMAT_TAIL) {
        ret->n_expiring = bytes_get_le(b + ZONE_BYTES, 8);
        ret->first_end_ms = bytes_get_le(b + ZONE_BYTES + 8, 8);
        ret->due_ms = bytes_get_le(b + ZONE_BYTES + 16, 8);
    }
    *ret_wiped = bytes_get_le(b + 48, 8);
    return 0;
}

static void decode_tail(const uint8_t *tail, struct zone *ret)
{
    ret->n_unseen = bytes_get_le(tail + 24, 8);
    ret->buckets.n = (uint32_t)bytes_get_le(tail + 32, 4);
    ret->buckets.is_partial = bytes_get_le(tail + 36, 4) != 0;
    for (size_t i = 0; i < ret->buckets.n; i++) {
        const uint8_t *at = tail + ZONE_TAIL_BYTES + ZONE_BUCKET_BYTES * i;

        ret->buckets.list[i] = (struct store_bucket){.id = (uint32_t)bytes_get_le(at, 4),
                                                     .n_records = bytes_get_le(at + 4, 8),
                                                     .n_tombstones = bytes_get_le(at + 12, 8),
                                                     .n_bytes = bytes_get_le(at + 20, 8)};
    }
}

int zone_decode(struct slice bytes, uint32_t number, struct zone *ret)
{
    static const uint8_t no_tail[ZONE_TAIL_BYTES];
    int r = zone_decode_info(bytes, number, &ret->info, &ret->wiped);

    if (r != 0)
        return r;
    ret->n_own_tombstones = zone_own_tombstones(bytes);
    for (size_t i = 0; i < ZONE_LEAVES; i++)
        ret->leaves[i] = bytes_get_le(bytes.data + ZONE_HEADER_BYTES + 8 * i, 8);
    decode_tail(bytes.len > ZONE_BYTES ? bytes.data + ZONE_BYTES : no_tail, ret);
    return 0;
}
