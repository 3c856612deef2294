/* wire_page: the records of a scan's page, packed without protobuf-c, which takes several times as
 * long for a record's three messages as the store takes to read it.
 *
 * For clients the bytes are those that protobuf-c would write for ScanResult.records. Between nodes
 * a page of a range has a fixed layout, like wire_replica.c. Each record, little-endian:
 *
 *     0  u8   1 deleted, 2 hollow, 4 has a moment; bits 4 to 6 the kind of state; 128 intent
 *     1  u8   the type
 *     2  u16  length of the partition key; 0: bucket and partition key of the record before
 *     4  u16  length of the sort key
 *     6  u32  length of the value
 *    10  u64  hlc, actor
 *    26       u64 moment, if it has one; u64 origin's hlc and actor, request_id, if it is strong;
 *             u32 bucket and partition key, unless left out; sort key; value
 */
#include "proto/wire/wire_pb.h"

#include <endian.h>

/* Most bytes that either form needs for a record besides its keys and value. */
#define RECORD_MORE_BYTES 64u

#define HEAD_BYTES 26u
#define STRONG_BYTES 24u
#define FLAG_DELETED 1u
#define FLAG_HOLLOW 2u
#define FLAG_MOMENT 4u
#define FLAG_INTENT 128u
#define KIND_BITS 4u

static uint8_t *room_for(const struct wire_record *records, size_t n, struct pb_writer *w)
{
    size_t bytes = 1 + n * RECORD_MORE_BYTES;

    for (size_t i = 0; i < n; i++)
        bytes +=
            records[i].key.partition.len + records[i].key.sort.len + records[i].state.value.len;
    return pb_new(w, bytes);
}

static inline uint8_t *put_number(uint8_t *to, uint64_t v, size_t len)
{
    uint64_t le = htole64(v);

    memcpy(to, &le, len);
    return to + len;
}

static uint8_t *put_bytes(uint8_t *to, struct slice s)
{
    if (s.len)
        memcpy(to, s.data, s.len);
    return to + s.len;
}

/* ---- for clients --------------------------------------------------------------------------- */

#define TAG_VARINT(number) ((number) << 3 | PROTOBUF_C_WIRE_TYPE_VARINT)
#define TAG_FIXED(number) ((number) << 3 | PROTOBUF_C_WIRE_TYPE_64BIT)
#define TAG_BYTES(number) ((number) << 3 | PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED)

/* Bytes of a tag and a varint. */
static size_t head_size(uint64_t v)
{
    size_t n = 2;

    for (; v > 0x7f; v >>= 7)
        n++;
    return n;
}

static uint8_t *put_head(uint8_t *to, uint8_t tag, uint64_t v)
{
    *to++ = tag;
    for (; v > 0x7f; v >>= 7)
        *to++ = (uint8_t)(v | 0x80);
    *to++ = (uint8_t)v;
    return to;
}

/* Fields that are zero or empty are left out. */
static size_t varint_size(uint64_t v)
{
    return v ? head_size(v) : 0;
}

static size_t bytes_size(struct slice s)
{
    return varint_size(s.len) + s.len;
}

static uint8_t *put_varint_field(uint8_t *to, uint8_t tag, uint64_t v)
{
    return v ? put_head(to, tag, v) : to;
}

static uint8_t *put_bytes_field(uint8_t *to, uint8_t tag, struct slice s)
{
    return put_bytes(put_varint_field(to, tag, s.len), s);
}

static uint8_t *put_fixed_field(uint8_t *to, uint8_t tag, uint64_t v)
{
    return v ? put_number(put_number(to, tag, 1), v, 8) : to;
}

static uint8_t *put_client_record(uint8_t *to, const struct key *key, const struct state *state)
{
    size_t key_size = varint_size(key->bucket) + bytes_size(key->partition) + bytes_size(key->sort);
    struct version version = state_shown_version(state);
    size_t version_size = (version.hlc ? 9u : 0) + (version.actor ? 9u : 0);
    size_t size = head_size(key_size) + key_size + head_size(version_size) + version_size +
                  bytes_size(state->value) + varint_size(state->expires_ms) +
                  varint_size(state->deleted) + varint_size(state->type);

    to = put_head(to, TAG_BYTES(1), size);
    to = put_head(to, TAG_BYTES(1), key_size);
    to = put_varint_field(to, TAG_VARINT(1), key->bucket);
    to = put_bytes_field(to, TAG_BYTES(2), key->partition);
    to = put_bytes_field(to, TAG_BYTES(3), key->sort);
    to = put_head(to, TAG_BYTES(2), version_size);
    to = put_fixed_field(to, TAG_FIXED(1), version.hlc);
    to = put_fixed_field(to, TAG_FIXED(2), version.actor);
    to = put_bytes_field(to, TAG_BYTES(3), state->value);
    to = put_varint_field(to, TAG_VARINT(4), state->expires_ms);
    to = put_varint_field(to, TAG_VARINT(5), state->deleted);
    return put_varint_field(to, TAG_VARINT(6), state->type);
}

struct slice pb_write_client_page(const struct wire_record *records, size_t n, struct pb_writer *w)
{
    uint8_t *bytes = room_for(records, n, w), *to = bytes;

    if (!bytes)
        return (struct slice){0};
    for (size_t i = 0; i < n; i++)
        to = put_client_record(to, &records[i].key, &records[i].state);
    return slice_of(bytes, (size_t)(to - bytes));
}

/* ---- between nodes ------------------------------------------------------------------------- */

static uint8_t *put_peer_record(uint8_t *to, const struct wire_record *r, const struct key *before)
{
    const struct state *state = &r->state;
    bool same = before && before->bucket == r->key.bucket &&
                slice_equal(before->partition, r->key.partition);
    unsigned flags = (state->deleted ? FLAG_DELETED : 0) | (state->hollow ? FLAG_HOLLOW : 0) |
                     (state->expires_ms ? FLAG_MOMENT : 0) | (state->intent ? FLAG_INTENT : 0) |
                     (unsigned)state->kind << KIND_BITS;

    to = put_number(put_number(to, flags, 1), state->type, 1);
    to = put_number(to, same ? 0 : r->key.partition.len, 2);
    to = put_number(to, r->key.sort.len, 2);
    to = put_number(to, state->value.len, 4);
    to = put_number(put_number(to, state->version.hlc, 8), state->version.actor, 8);
    if (state->expires_ms)
        to = put_number(to, state->expires_ms, 8);
    if (state->kind == STATE_STRONG) {
        to = put_number(put_number(to, state->origin.hlc, 8), state->origin.actor, 8);
        to = put_number(to, state->request_id, 8);
    }
    if (!same)
        to = put_bytes(put_number(to, r->key.bucket, 4), r->key.partition);
    return put_bytes(put_bytes(to, r->key.sort), state->value);
}

struct slice pb_write_peer_page(const struct wire_record *records, size_t n, struct pb_writer *w)
{
    uint8_t *bytes = room_for(records, n, w), *to = bytes;

    if (!bytes)
        return (struct slice){0};
    for (size_t i = 0; i < n; i++)
        to = put_peer_record(to, &records[i], i ? &records[i - 1].key : NULL);
    return slice_of(bytes, (size_t)(to - bytes));
}

static inline uint64_t take_number(const uint8_t **from, size_t len)
{
    uint64_t le = 0;

    memcpy(&le, *from, len);
    *from += len;
    return le64toh(le);
}

static struct slice take_bytes(const uint8_t **from, size_t len)
{
    struct slice s = slice_of(len ? *from : NULL, len);

    *from += len;
    return s;
}

/* Reads one record into *r, whose key is that of the record before. False: it is not valid. */
static bool take_peer_record(const uint8_t **from, const uint8_t *end, struct wire_record *r)
{
    uint64_t flags, type, kind, key_len, sort_len, value_len;
    bool strong;

    if ((size_t)(end - *from) < HEAD_BYTES)
        return false;
    flags = take_number(from, 1);
    type = take_number(from, 1);
    key_len = take_number(from, 2);
    sort_len = take_number(from, 2);
    value_len = take_number(from, 4);
    kind = (flags & ~(uint64_t)FLAG_INTENT) >> KIND_BITS;
    strong = kind == STATE_STRONG;
    r->state = (struct state){.kind = strong ? STATE_STRONG : STATE_LWW,
                              .deleted = flags & FLAG_DELETED,
                              .hollow = flags & FLAG_HOLLOW,
                              .intent = flags & FLAG_INTENT,
                              .type = (uint8_t)type};
    r->state.version.hlc = take_number(from, 8);
    r->state.version.actor = take_number(from, 8);
    if ((uint64_t)(end - *from) < (flags & FLAG_MOMENT ? 8 : 0) + (strong ? STRONG_BYTES : 0) +
                                      (key_len ? 4 + key_len : 0) + sort_len + value_len)
        return false;
    if (flags & FLAG_MOMENT)
        r->state.expires_ms = take_number(from, 8);
    if (strong) {
        r->state.origin.hlc = take_number(from, 8);
        r->state.origin.actor = take_number(from, 8);
        r->state.request_id = take_number(from, 8);
    }
    if (key_len) {
        r->key.bucket = (uint32_t)take_number(from, 4);
        r->key.partition = take_bytes(from, (size_t)key_len);
    }
    r->key.sort = take_bytes(from, (size_t)sort_len);
    r->state.value = take_bytes(from, (size_t)value_len);
    return kind == r->state.kind && state_kind_is_sound(&r->state) && r->key.bucket != 0 &&
           key_check(&r->key) == 0 && value_len <= LIMIT_VALUE_BYTES && state_is_sound(&r->state);
}

const struct wire_record *pb_read_peer_page(struct slice bytes, size_t n, struct pb_reader *r)
{
    const uint8_t *from = bytes.data, *end;
    struct wire_record *records, record = {0};

    pb_check(r, n > 0 && n <= LIMIT_SCAN_PAGE_RECORDS && n <= bytes.len / HEAD_BYTES);
    records = r->error ? NULL : arena_alloc(r->arena, n * sizeof(*records));
    if (!records) {
        pb_fail(r, -ERR_NO_MEMORY);
        return NULL;
    }
    end = from + bytes.len;
    for (size_t i = 0; !r->error && i < n; i++) {
        pb_check(r, take_peer_record(&from, end, &record));
        records[i] = record;
    }
    pb_check(r, from == end);
    return records;
}
