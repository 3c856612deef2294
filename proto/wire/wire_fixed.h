/* wire_fixed: shared by the messages with a fixed layout: their form numbers, and the encoding of
 * their header, keys and integers. Private to proto/; wire_replica.c shows the layout. */
#ifndef QUOIT_PROTO_WIRE_FIXED_H
#define QUOIT_PROTO_WIRE_FIXED_H

#include "proto/wire/frame.h"
#include "proto/wire/wire.h"

#include <assert.h>
#include <endian.h>
#include <limits.h>

enum form {
    FORM_GET = 1,
    FORM_GET_REPLY = 2,
    FORM_PUT = 3,
    FORM_PUT_REPLY = 4,
    FORM_TIMED_GET_REPLY = 5,
    FORM_TIMED_PUT = 6,
    FORM_STRONG_GET = 7,
    FORM_STRONG_GET_REPLY = 8,
    FORM_STRONG_PUT = 9,
    FORM_STRONG_PUT_REPLY = 10,
    FORM_LEAD = 11,
    FORM_LEAD_REPLY = 12,
    FORM_BATCH = 13
};

#define HEAD_BYTES 56u
#define KEY_HEAD_BYTES 8u

_Static_assert(LIMIT_KEY_BYTES <= UINT16_MAX && LIMIT_SLOTS_MAX <= UINT8_MAX,
               "lengths of keys and numbers of slots fit their fields");

/* A type stands in the two highest bits of one of the head's bytes. */
#define TYPE_SHIFT 6u

static inline unsigned type_bits(uint8_t type)
{
    return (unsigned)type << TYPE_SHIFT;
}

static inline uint8_t type_of_bits(unsigned byte)
{
    return (uint8_t)(byte >> TYPE_SHIFT);
}

/* ---- numbers ------------------------------------------------------------------------------- */

static inline uint8_t *put_u16(uint8_t *to, size_t v)
{
    uint16_t le = htole16((uint16_t)v);

    memcpy(to, &le, sizeof(le));
    return to + sizeof(le);
}

static inline uint8_t *put_u32(uint8_t *to, uint32_t v)
{
    uint32_t le = htole32(v);

    memcpy(to, &le, sizeof(le));
    return to + sizeof(le);
}

static inline uint8_t *put_u64(uint8_t *to, uint64_t v)
{
    uint64_t le = htole64(v);

    memcpy(to, &le, sizeof(le));
    return to + sizeof(le);
}

static inline uint16_t take_u16(const uint8_t **from)
{
    uint16_t le;

    memcpy(&le, *from, sizeof(le));
    *from += sizeof(le);
    return le16toh(le);
}

static inline uint32_t take_u32(const uint8_t **from)
{
    uint32_t le;

    memcpy(&le, *from, sizeof(le));
    *from += sizeof(le);
    return le32toh(le);
}

static inline uint64_t take_u64(const uint8_t **from)
{
    uint64_t le;

    memcpy(&le, *from, sizeof(le));
    *from += sizeof(le);
    return le64toh(le);
}

/* ---- packing ------------------------------------------------------------------------------- */

static inline uint8_t *put_bytes(uint8_t *to, struct slice s)
{
    if (s.len)
        memcpy(to, s.data, s.len);
    return to + s.len;
}

static inline size_t key_bytes(const struct key *key)
{
    return KEY_HEAD_BYTES + key->partition.len + key->sort.len;
}

static inline uint8_t *put_key(uint8_t *to, const struct key *key)
{
    to = put_u32(to, key->bucket);
    to = put_u16(to, key->partition.len);
    to = put_u16(to, key->sort.len);
    return put_bytes(put_bytes(to, key->partition), key->sort);
}

static inline uint8_t *put_version(uint8_t *to, struct version version)
{
    return put_u64(put_u64(to, version.hlc), version.actor);
}

static inline uint8_t *put_head(uint8_t *to, const struct wire_peer *msg, enum form form,
                                unsigned flags, unsigned small)
{
    const struct wire_replica *r = &msg->replica;

    *to++ = 0;
    *to++ = (uint8_t)form;
    *to++ = (uint8_t)flags;
    *to++ = (uint8_t)small;
    to = put_u32(put_u32(put_u32(to, r->partition), r->slot), r->fence);
    to = put_u64(put_u64(to, r->incarnation), msg->id);
    to = put_u64(put_u64(to, msg->hlc), msg->ring_epoch);
    return put_u32(put_u32(to, msg->deadline_ms), (uint32_t)msg->error);
}

/* Makes room for a frame of up to `len` bytes, which the caller writes from *ret on. 0 or
 * -ERR_NO_MEMORY. */
static inline int begin_frame(struct buf *out, size_t len, uint8_t **ret)
{
    len += LIMIT_FRAME_HEADER_BYTES;
    if (len > out->cap - out->len && buf_reserve(out, len) < 0)
        return -ERR_NO_MEMORY;
    *ret = out->data + out->len + LIMIT_FRAME_HEADER_BYTES;
    return 0;
}

/* Appends that frame, with its final length. */
static inline void end_frame(struct buf *out, size_t len)
{
    uint8_t *header = out->data + out->len;

    out->len += LIMIT_FRAME_HEADER_BYTES + len;
    frame_header(header, (uint32_t)len);
}

/* Appends a frame of `len` bytes, which the caller must fill from *ret on. 0, -ERR_NO_MEMORY,
 * -ERR_FRAME_TOO_LARGE. */
static inline int put_frame(struct buf *out, size_t len, uint8_t **ret)
{
    if (len > LIMIT_FRAME_BYTES)
        return -ERR_FRAME_TOO_LARGE;
    if (begin_frame(out, len, ret) < 0)
        return -ERR_NO_MEMORY;
    end_frame(out, len);
    return 0;
}

/* ---- unpacking ----------------------------------------------------------------------------- */

/* Compilers zero this much with plain stores, and more with a string instruction that starts
 * slowly. */
#define ZERO_STEP_BYTES 64u

/* Zeroes the plain struct of a message, whose size is a constant. */
static inline void zero_message(void *message, size_t len)
{
    uint8_t *bytes = message;

    assert(bytes); /* or gcc warns of the NULL that its own sanitizer tests for */
#pragma GCC unroll 8
    for (; len > ZERO_STEP_BYTES; len -= ZERO_STEP_BYTES, bytes += ZERO_STEP_BYTES)
        memset(bytes, 0, ZERO_STEP_BYTES);
    memset(bytes, 0, len);
}

static inline struct version take_version(const uint8_t **from)
{
    uint64_t hlc = take_u64(from);

    return (struct version){.hlc = hlc, .actor = take_u64(from)};
}

/* Reads a key from the bytes between *from and end. */
static inline int take_key(const uint8_t **from, const uint8_t *end, struct key *ret)
{
    size_t partition, sort;

    if ((size_t)(end - *from) < KEY_HEAD_BYTES)
        return -ERR_BAD_REQUEST;
    ret->bucket = take_u32(from);
    partition = take_u16(from);
    sort = take_u16(from);
    if ((size_t)(end - *from) < partition + sort)
        return -ERR_BAD_REQUEST;
    ret->partition = slice_of(*from, partition);
    ret->sort = slice_of(*from + partition, sort);
    *from += partition + sort;
    return ret->bucket == 0 || key_check(ret) < 0 ? -ERR_BAD_REQUEST : 0;
}

static inline int take_head(const uint8_t **from, struct wire_peer *ret)
{
    uint32_t error;

    ret->replica.partition = take_u32(from);
    ret->replica.slot = take_u32(from);
    ret->replica.fence = take_u32(from);
    ret->replica.incarnation = take_u64(from);
    ret->id = take_u64(from);
    ret->hlc = take_u64(from);
    ret->ring_epoch = take_u64(from);
    ret->deadline_ms = take_u32(from);
    error = take_u32(from);
    ret->error = (int)error;
    return error > INT_MAX ? -ERR_BAD_REQUEST : 0;
}

#define GET_BRIEF 1u
#define GET_VALIDATES 2u
#define GET_CLEANS 4u

static inline unsigned get_flags(const struct wire_peer_get *get)
{
    return (get->brief ? GET_BRIEF : 0) | (get->validates ? GET_VALIDATES : 0) |
           (get->cleans ? GET_CLEANS : 0);
}

static inline void take_get_flags(unsigned flags, struct wire_peer_get *ret)
{
    ret->brief = flags & GET_BRIEF;
    ret->validates = flags & GET_VALIDATES;
    ret->cleans = flags & GET_CLEANS;
}

/* wire_forward.c: what follows the head, from `from` to `end`. `flags` and `small` are the head's
 * bytes 2 and 3. 0 or -ERR_BAD_REQUEST. */
int wire_lead_take(const uint8_t *from, const uint8_t *end, unsigned flags, unsigned small,
                   struct wire_peer *ret);
int wire_lead_take_reply(const uint8_t *from, const uint8_t *end, unsigned flags, unsigned small,
                         struct wire_peer *ret);

#endif
