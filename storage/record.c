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
#include "proto/base/bytes.h"
#include "proto/order_key.h"
#include "storage/store.h"

#include <assert.h>
#include <isa-l/crc.h>

#include "proto/base/err.h"

#define RECORD_FLAG_DELETED 0x01u
#define RECORD_FLAG_MOMENT 0x02u
#define RECORD_FLAG_HOLLOW 0x04u
#define RECORD_FLAG_ORIGIN 0x08u
#define RECORD_FLAG_REQUEST_ID 0x10u
#define RECORD_FLAG_INTENT 0x20u
#define RECORD_TYPE_SHIFT 6u
#define RECORD_FLAGS_TYPE (3u << RECORD_TYPE_SHIFT)
#define RECORD_FLAGS_STRONG (RECORD_FLAG_ORIGIN | RECORD_FLAG_REQUEST_ID)
#define RECORD_FLAGS_FIELDS (RECORD_FLAG_MOMENT | RECORD_FLAGS_STRONG)
/* The longest header of any format, also of a newer one. */
#define RECORD_ANY_HEADER_BYTES 64u
#define CRC_OFFSET 4u
#define CRC_END 8u

#ifdef __x86_64__
/* Most bytes for which a call of the library costs more than its parallel streams save. */
#define CRC_SHORT_BYTES 256u

static inline uint64_t crc_words(uint64_t crc, const uint8_t **at, size_t n)
{
#pragma GCC unroll 8
    for (size_t i = 0; i < n; i++, *at += 8)
        __asm__("crc32q %1, %0" : "+r"(crc) : "rm"(bytes_get_le(*at, 8)));
    return crc;
}

/* Needs SSE 4.2. */
static inline __attribute__((always_inline)) uint32_t crc_short(uint32_t from, const uint8_t *at,
                                                                size_t len)
{
    uint64_t crc = from;

    for (size_t n = len / 64; n > 0; n--)
        crc = crc_words(crc, &at, 8);
    if (len & 32)
        crc = crc_words(crc, &at, 4);
    if (len & 16)
        crc = crc_words(crc, &at, 2);
    if (len & 8)
        crc = crc_words(crc, &at, 1);
    if (len & 4)
        __asm__("crc32l %1, %k0" : "+r"(crc) : "rm"((uint32_t)bytes_get_le(at, 4)));
    if (len & 2)
        __asm__("crc32w %1, %k0" : "+r"(crc) : "rm"((uint16_t)bytes_get_le(at + (len & 4), 2)));
    if (len & 1)
        __asm__("crc32b %1, %k0" : "+r"(crc) : "rm"(at[len & 6]));
    return (uint32_t)crc;
}
#endif

/* Lengths are bounded by the callers far below INT_MAX; the library does not write to its input. */
static inline __attribute__((always_inline)) uint32_t crc_more(uint32_t crc, const uint8_t *data,
                                                               size_t len)
{
    if (len == 0)
        return crc;
#ifdef __x86_64__
    if (len <= CRC_SHORT_BYTES && __builtin_cpu_supports("sse4.2"))
        return crc_short(crc, data, len);
#endif
    return crc32_iscsi((unsigned char *)(uintptr_t)data, (int)len, crc);
}

uint32_t record_crc(uint32_t crc, const uint8_t *data, size_t len)
{
    return crc_more(crc, data, len);
}

/* CRC-32C over the name (or key), the header with its checksum field zeroed, and the value. */
static inline __attribute__((always_inline)) uint32_t
checksum(struct slice name, const uint8_t *header, size_t header_len, struct slice value)
{
    uint8_t head[CRC_END];
    uint32_t crc = ~0u;

    bytes_put_le(head, bytes_get_le(header, CRC_OFFSET), sizeof(head));
    crc = crc_more(crc, name.data, name.len);
    crc = crc_more(crc, head, sizeof(head));
    crc = crc_more(crc, header + CRC_END, header_len - CRC_END);
    crc = crc_more(crc, value.data, value.len);
    return ~crc;
}

struct slice store_bound_encode(uint32_t band, uint32_t bucket, uint32_t area,
                                struct slice order_key, uint8_t *out)
{
    assert(order_key.len <= STORE_KEY_BYTES_MAX - STORE_AREA_BYTES);
    bytes_put_be(out, order_band_last(band), 8);
    bytes_put_be(out + 8, bucket, 4);
    bytes_put_be(out + 12, area, 4);
    slice_put(out + STORE_AREA_BYTES, order_key);
    return slice_of(out, STORE_AREA_BYTES + order_key.len);
}

struct store_range store_band_range(uint32_t band, struct store_band_bytes *bytes)
{
    uint64_t last = order_band_last(band);

    bytes_put_token(bytes->low, last);
    bytes_put_be(bytes->low + 8, BUCKET_OWN, 4);
    bytes_put_token(bytes->high, last);
    bytes_put_be(bytes->high + 8, UINT64_MAX, 8); /* no area has such a number */
    return (struct store_range){last, last, slice_of(bytes->low, sizeof(bytes->low)),
                                slice_of(bytes->high, sizeof(bytes->high))};
}

/* Not inlined, which would cost the other keys. */
__attribute__((noinline)) static size_t own_key_encode(uint64_t token, const struct key *key,
                                                       uint8_t *out)
{
    bool is_range = bucket_scheme(key->bucket) == SCHEME_RANGE;
    struct slice first = is_range ? key->partition : order_first_part(key->bucket, key->partition);
    uint8_t *at = out;

    assert(is_range || first.len + key->partition.len + key->sort.len <= LIMIT_KEY_BYTES);
    at += store_bound_encode(order_band(token), key->bucket, order_area(token), first, out).len;
    bytes_put_be(at, order_hash(token), 1 + ORDER_HASH_BYTES); /* with the zero in front */
    at += 1 + ORDER_HASH_BYTES;
    if (!is_range) {
        bytes_put_be(at, key->partition.len, 2);
        slice_put(at + 2, key->partition);
        at += 2 + key->partition.len;
    }
    slice_put(at, key->sort);
    return (size_t)(at - out) + key->sort.len;
}

/* Accepts only what own_key_encode can write. */
static int own_key_decode(struct slice bytes, uint32_t bucket, uint64_t *ret_token, struct key *ret)
{
    const uint8_t *at = bytes.data + STORE_AREA_BYTES, *end = bytes.data + bytes.len, *zero;
    uint64_t last = bytes_get_be(bytes.data, 8), area, hash;
    struct key key = {.bucket = bucket};
    struct slice first;

    zero = bytes.len > STORE_AREA_BYTES ? memchr(at, 0, (size_t)(end - at)) : NULL;
    if (!zero || (size_t)(end - zero) <= ORDER_HASH_BYTES)
        return -ERR_CORRUPT;
    area = bytes_get_be(bytes.data + 12, 4);
    hash = bytes_get_be(zero + 1, ORDER_HASH_BYTES);
    key.partition = first = slice_of(at, (size_t)(zero - at));
    at = zero + 1 + ORDER_HASH_BYTES;
    if (bucket_scheme(bucket) != SCHEME_RANGE) {
        if (end - at < 2 || bytes_get_be(at, 2) > (size_t)(end - at - 2))
            return -ERR_CORRUPT;
        key.partition = slice_of(at + 2, (size_t)bytes_get_be(at, 2));
        at += 2 + key.partition.len;
        if (first.len > LIMIT_FIRST_PART_BYTES ||
            !slice_equal(first, order_first_part(bucket, key.partition)))
            return -ERR_CORRUPT;
    }
    key.sort = slice_of(at, (size_t)(end - at));
    if (key.partition.len == 0 || key.partition.len + key.sort.len > LIMIT_KEY_BYTES ||
        last != order_band_last(order_band(last)) || area >> ORDER_AREA_BITS)
        return -ERR_CORRUPT;
    *ret_token = order_token(order_band(last), (uint32_t)area, hash);
    *ret = key;
    return 0;
}

size_t store_key_encode(uint64_t token, const struct key *key, uint8_t *out)
{
    assert(key->partition.len + key->sort.len <= LIMIT_KEY_BYTES);
    if (bucket_is_own(key->bucket))
        return own_key_encode(token, key, out);
    bytes_put_be(out, token, 8);
    bytes_put_be(out + 8, key->bucket, 4);
    bytes_put_be(out + 12, key->partition.len, 2);
    return (size_t)(slice_put(slice_put(out + STORE_KEY_HEADER_BYTES, key->partition), key->sort) -
                    out);
}

int store_key_decode(struct slice bytes, uint64_t *ret_token, struct key *ret)
{
    size_t partition_len, rest;
    uint32_t bucket;

    if (bytes.len <= STORE_KEY_HEADER_BYTES || bytes.len > STORE_KEY_BYTES_MAX)
        return -ERR_CORRUPT;
    bucket = (uint32_t)bytes_get_be(bytes.data + 8, 4);
    if (bucket_is_own(bucket))
        return own_key_decode(bytes, bucket, ret_token, ret);
    partition_len = (size_t)bytes_get_be(bytes.data + 12, 2);
    rest = bytes.len - STORE_KEY_HEADER_BYTES;
    if (partition_len == 0 || partition_len > rest || rest > LIMIT_KEY_BYTES)
        return -ERR_CORRUPT;
    *ret_token = bytes_get_be(bytes.data, 8);
    *ret = (struct key){
        .bucket = bucket,
        .partition = slice_of(bytes.data + STORE_KEY_HEADER_BYTES, partition_len),
        .sort = slice_of(bytes.data + STORE_KEY_HEADER_BYTES + partition_len, rest - partition_len),
    };
    return 0;
}

static inline uint8_t flags_of(const struct state *state)
{
    return (uint8_t)((state->deleted ? RECORD_FLAG_DELETED : 0) |
                     (state->expires_ms ? RECORD_FLAG_MOMENT : 0) |
                     (state->hollow ? RECORD_FLAG_HOLLOW : 0) |
                     (record_has_origin(state) ? RECORD_FLAG_ORIGIN : 0) |
                     (state->request_id ? RECORD_FLAG_REQUEST_ID : 0) |
                     (state->intent ? RECORD_FLAG_INTENT : 0) |
                     (unsigned)state->type << RECORD_TYPE_SHIFT);
}

static uint8_t format_of(uint8_t flags)
{
    if (flags & (RECORD_FLAG_INTENT | RECORD_FLAGS_TYPE))
        return RECORD_FORMAT_INTENT;
    return flags & RECORD_FLAGS_FIELDS ? RECORD_FORMAT_FIELDS : RECORD_FORMAT_PLAIN;
}

static uint8_t *put_number(uint8_t *at, uint64_t number)
{
    bytes_put_le(at, number, 8);
    return at + 8;
}

/* All but the checksum. Returns the header's length. */
static inline size_t put_header(const struct state *state, uint8_t *out)
{
    uint8_t flags = flags_of(state), *at = out + CRC_END;

    out[0] = format_of(flags);
    out[1] = state->kind;
    out[2] = flags;
    out[3] = 0;
    at = put_number(put_number(at, state->version.hlc), state->version.actor);
    if (flags & RECORD_FLAG_MOMENT)
        at = put_number(at, state->expires_ms);
    if (flags & RECORD_FLAG_ORIGIN)
        at = put_number(put_number(at, state->origin.hlc), state->origin.actor);
    if (flags & RECORD_FLAG_REQUEST_ID)
        at = put_number(at, state->request_id);
    return (size_t)(at - out);
}

void record_header_encode(struct slice store_key, const struct state *state, uint8_t *out)
{
    size_t len = put_header(state, out);

    bytes_put_le(out + CRC_OFFSET, checksum(store_key, out, len, state->value), 4);
}

void record_sized_header_encode(const struct state *state, uint8_t *out)
{
    bytes_put_le(out + CRC_OFFSET, put_header(state, out) + state->value.len, 4);
}

static size_t claimed_header_bytes(uint8_t flags)
{
    return RECORD_HEADER_BYTES + (flags & RECORD_FLAG_MOMENT ? RECORD_MOMENT_BYTES : 0) +
           (flags & RECORD_FLAG_ORIGIN ? RECORD_ORIGIN_BYTES : 0) +
           (flags & RECORD_FLAG_REQUEST_ID ? RECORD_REQUEST_ID_BYTES : 0);
}

static struct version get_version(const uint8_t *at)
{
    return (struct version){.hlc = bytes_get_le(at, 8), .actor = bytes_get_le(at + 8, 8)};
}

bool record_peek(struct slice record, struct state *ret)
{
    const uint8_t *h = record.data, *at;

    if (record.len < RECORD_HEADER_BYTES || record.len < claimed_header_bytes(h[2]))
        return false;
    *ret = (struct state){
        .kind = h[1],
        .deleted = h[2] & RECORD_FLAG_DELETED,
        .hollow = h[2] & RECORD_FLAG_HOLLOW,
        .intent = h[2] & RECORD_FLAG_INTENT,
        .type = h[2] >> RECORD_TYPE_SHIFT,
        .version = get_version(h + CRC_END),
    };
    at = h + RECORD_HEADER_BYTES;
    if (h[2] & RECORD_FLAG_MOMENT) {
        ret->expires_ms = bytes_get_le(at, 8);
        at += RECORD_MOMENT_BYTES;
    }
    if (h[2] & RECORD_FLAG_ORIGIN) {
        ret->origin = get_version(at);
        at += RECORD_ORIGIN_BYTES;
    } else if (ret->kind == STATE_STRONG) {
        ret->origin = ret->version;
    }
    if (h[2] & RECORD_FLAG_REQUEST_ID)
        ret->request_id = bytes_get_le(at, 8);
    return true;
}

static bool is_typed_lww(const uint8_t *h)
{
    return h[1] == STATE_LWW && (h[2] & RECORD_FLAGS_TYPE) &&
           !(h[2] & (RECORD_FLAGS_STRONG | RECORD_FLAG_INTENT));
}

static bool is_newer(const uint8_t *h)
{
    if (h[0] >= RECORD_FORMAT_INTENT)
        return h[0] > RECORD_FORMAT_INTENT || h[2] >> RECORD_TYPE_SHIFT > TYPE_SET ||
               (h[1] != STATE_STRONG && !is_typed_lww(h));
    return h[1] != STATE_STRONG &&
           (h[1] > STATE_LWW || (h[0] == RECORD_FORMAT_FIELDS && (h[2] & RECORD_FLAGS_STRONG)));
}

/* Any record whose checksum is valid. */
__attribute__((noinline)) static int decode_any(struct slice record, struct state *ret)
{
    const uint8_t *h = record.data;
    struct state state;
    size_t len;

    if (is_newer(h))
        return -ERR_FORMAT;
    if (h[1] == STATE_NONE || h[3] || !record_peek(record, &state))
        return -ERR_CORRUPT;
    len = claimed_header_bytes(h[2]);
    state.value = slice_of(h + len, record.len - len);
    /* A state has one encoding: no unknown flag, and no field that would have been left out. */
    if (h[2] != flags_of(&state) || h[0] != format_of(h[2]) ||
        state.value.len > LIMIT_VALUE_BYTES || !state_is_sound(&state))
        return -ERR_CORRUPT;
    *ret = state;
    return 0;
}

int record_decode(struct slice store_key, struct slice record, struct state *ret)
{
    static const uint8_t plain[CRC_OFFSET] = {RECORD_FORMAT_PLAIN, STATE_LWW, 0, 0};
    const uint8_t *h = record.data;

    if (record.len < RECORD_HEADER_BYTES ||
        record.len > RECORD_ANY_HEADER_BYTES + LIMIT_VALUE_BYTES)
        return -ERR_CORRUPT;
    if (bytes_get_le(h + CRC_OFFSET, 4) != checksum(store_key, h, record.len, (struct slice){0}))
        return -ERR_CORRUPT;
    if (memcmp(h, plain, sizeof(plain)) != 0 ||
        record.len > RECORD_HEADER_BYTES + LIMIT_VALUE_BYTES)
        return decode_any(record, ret);
    /* Most records have no flags, and so nothing that could contradict. */
    *ret = (struct state){.kind = STATE_LWW,
                          .version = get_version(h + CRC_END),
                          .value = slice_from(record, RECORD_HEADER_BYTES)};
    return 0;
}

int record_sized_take(struct slice *bytes, struct state *ret)
{
    struct slice record;

    if (bytes->len < RECORD_HEADER_BYTES ||
        !slice_take(bytes, (size_t)bytes_get_le(bytes->data + CRC_OFFSET, 4), &record) ||
        record.len < RECORD_HEADER_BYTES)
        return -ERR_CORRUPT;
    return decode_any(record, ret);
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
