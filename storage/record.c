/* record: bytes on disk. The layout is drawn in record.h.
 *
 * Any byte read here may be damaged. So lengths are checked before the bytes they cover are
 * touched, and the checksum is verified before any field is used. That order also decides the
 * error: a flipped format byte fails the checksum and reads as corrupt, while a newer format keeps
 * the checksum in its place and reads as newer.
 *
 * Deliberately not done: no compression, no padding, no length field (the store knows the length).
 */
#include "storage/record.h"
#include "storage/bytes.h"
#include "storage/store.h"

#include <assert.h>
#include <isa-l/crc.h>

#include "proto/err.h"

#define RECORD_FLAG_DELETED 0x01u
#define RECORD_FLAG_MOMENT 0x02u
#define RECORD_FLAG_HOLLOW 0x04u
#define RECORD_FLAG_VALUE_VERSION 0x08u
#define RECORD_FLAG_REQUEST_ID 0x10u
/* The longest header that the format allows: all optional fields. */
#define RECORD_ANY_HEADER_BYTES (RECORD_HEADER_BYTES_MAX + 16u + 16u)
#define CRC_OFFSET 4u
#define CRC_END 8u

/* Lengths are bounded by the callers far below INT_MAX; the library does not write to its input. */
static uint32_t crc_more(uint32_t crc, const uint8_t *data, size_t len)
{
    return len ? crc32_iscsi((unsigned char *)(uintptr_t)data, (int)len, crc) : crc;
}

/* CRC-32C over the name (or key), the header with its checksum field zeroed, and the value. */
static uint32_t checksum(struct slice name, const uint8_t *header, size_t header_len,
                         struct slice value)
{
    uint8_t head[CRC_END] = {0};
    uint32_t crc = ~0u;

    memcpy(head, header, CRC_OFFSET);
    crc = crc_more(crc, name.data, name.len);
    crc = crc_more(crc, head, sizeof(head));
    crc = crc_more(crc, header + CRC_END, header_len - CRC_END);
    crc = crc_more(crc, value.data, value.len);
    return ~crc;
}

size_t store_key_encode(uint64_t token, const struct key *key, uint8_t *out)
{
    size_t len = STORE_KEY_HEADER_BYTES;

    assert(key->partition.len + key->sort.len <= LIMIT_KEY_BYTES);
    bytes_put_be(out, token, 8);
    bytes_put_be(out + 8, key->bucket, 4);
    bytes_put_be(out + 12, key->partition.len, 2);
    if (key->partition.len)
        memcpy(out + len, key->partition.data, key->partition.len);
    len += key->partition.len;
    if (key->sort.len)
        memcpy(out + len, key->sort.data, key->sort.len);
    return len + key->sort.len;
}

int store_key_decode(struct slice bytes, uint64_t *ret_token, struct key *ret)
{
    size_t partition_len, rest;

    if (bytes.len <= STORE_KEY_HEADER_BYTES || bytes.len > STORE_KEY_BYTES_MAX)
        return -ERR_CORRUPT;
    partition_len = (size_t)bytes_get_be(bytes.data + 12, 2);
    rest = bytes.len - STORE_KEY_HEADER_BYTES;
    if (partition_len == 0 || partition_len > rest)
        return -ERR_CORRUPT;
    *ret_token = bytes_get_be(bytes.data, 8);
    *ret = (struct key){
        .bucket = (uint32_t)bytes_get_be(bytes.data + 8, 4),
        .partition = slice_of(bytes.data + STORE_KEY_HEADER_BYTES, partition_len),
        .sort = slice_of(bytes.data + STORE_KEY_HEADER_BYTES + partition_len, rest - partition_len),
    };
    return 0;
}

void record_header_encode(struct slice store_key, const struct state *state, uint8_t *out)
{
    out[0] = RECORD_FORMAT_PLAIN;
    out[1] = state->kind;
    out[2] = state->deleted ? RECORD_FLAG_DELETED : 0;
    out[3] = 0;
    bytes_put_le(out + 8, state->version.hlc, 8);
    bytes_put_le(out + 16, state->version.actor, 8);
    if (state->expires_ms) {
        out[0] = RECORD_FORMAT_FIELDS;
        out[2] |= RECORD_FLAG_MOMENT | (state->hollow ? RECORD_FLAG_HOLLOW : 0);
        bytes_put_le(out + RECORD_HEADER_BYTES, state->expires_ms, 8);
    }
    bytes_put_le(out + CRC_OFFSET,
                 checksum(store_key, out, record_header_bytes(state), state->value), 4);
}

bool record_peek(struct slice record, struct state *ret)
{
    const uint8_t *h = record.data;

    if (record.len < RECORD_HEADER_BYTES ||
        ((h[2] & RECORD_FLAG_MOMENT) && record.len < RECORD_HEADER_BYTES_MAX))
        return false;
    *ret = (struct state){
        .kind = h[1],
        .deleted = h[2] & RECORD_FLAG_DELETED,
        .hollow = h[2] & RECORD_FLAG_HOLLOW,
        .version = {.hlc = bytes_get_le(h + 8, 8), .actor = bytes_get_le(h + 16, 8)},
        .expires_ms = h[2] & RECORD_FLAG_MOMENT ? bytes_get_le(h + RECORD_HEADER_BYTES, 8) : 0,
    };
    return true;
}

static bool is_newer(const uint8_t *h)
{
    return h[0] > RECORD_FORMAT_FIELDS || h[1] > STATE_LWW ||
           (h[0] == RECORD_FORMAT_FIELDS &&
            (h[2] & (RECORD_FLAG_VALUE_VERSION | RECORD_FLAG_REQUEST_ID)));
}

int record_decode(struct slice store_key, struct slice record, struct state *ret)
{
    const unsigned known = RECORD_FLAG_DELETED | RECORD_FLAG_MOMENT | RECORD_FLAG_HOLLOW;
    const uint8_t *h = record.data;
    struct state state;
    size_t len;

    if (record.len < RECORD_HEADER_BYTES ||
        record.len > RECORD_ANY_HEADER_BYTES + LIMIT_VALUE_BYTES)
        return -ERR_CORRUPT;
    if (bytes_get_le(h + CRC_OFFSET, 4) != checksum(store_key, h, record.len, (struct slice){0}))
        return -ERR_CORRUPT;
    if (is_newer(h))
        return -ERR_FORMAT;
    if (h[1] == STATE_NONE || (h[2] & ~known) || h[3] || !record_peek(record, &state))
        return -ERR_CORRUPT;
    len = record_header_bytes(&state);
    state.value = slice_of(h + len, record.len - len);
    if (h[0] != (state.expires_ms ? RECORD_FORMAT_FIELDS : RECORD_FORMAT_PLAIN) ||
        !(h[2] & RECORD_FLAG_MOMENT) != !state.expires_ms || state.value.len > LIMIT_VALUE_BYTES ||
        !state_is_sound(&state))
        return -ERR_CORRUPT;
    *ret = state;
    return 0;
}

void fact_header_encode(struct slice name, struct slice value, uint8_t out[FACT_HEADER_BYTES])
{
    memset(out, 0, FACT_HEADER_BYTES);
    out[0] = RECORD_FORMAT_PLAIN;
    bytes_put_le(out + CRC_OFFSET, checksum(name, out, FACT_HEADER_BYTES, value), 4);
}

int fact_decode(struct slice name, struct slice fact, struct slice *ret_value)
{
    struct slice value;

    if (fact.len < FACT_HEADER_BYTES || fact.len > FACT_HEADER_BYTES + LIMIT_VALUE_BYTES)
        return -ERR_CORRUPT;
    value = slice_of(fact.data + FACT_HEADER_BYTES, fact.len - FACT_HEADER_BYTES);
    if (bytes_get_le(fact.data + CRC_OFFSET, 4) !=
        checksum(name, fact.data, FACT_HEADER_BYTES, value))
        return -ERR_CORRUPT;
    if (fact.data[0] > RECORD_FORMAT_PLAIN)
        return -ERR_FORMAT;
    if (fact.data[0] == 0 || fact.data[1] || fact.data[2] || fact.data[3])
        return -ERR_CORRUPT;
    *ret_value = value;
    return 0;
}

size_t store_cursor_encode(uint64_t token, const struct key *key, uint8_t *out)
{
    return store_key_encode(token, key, out);
}

uint64_t store_cursor_token(struct slice cursor)
{
    return cursor.len >= 8 ? bytes_get_be(cursor.data, 8) : 0;
}

int store_cursor_decode(struct slice cursor, uint64_t *ret_token, struct key *ret)
{
    return store_key_decode(cursor, ret_token, ret);
}
