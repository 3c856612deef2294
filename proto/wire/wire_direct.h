/* wire_direct: encodes and decodes single protobuf fields. Private to the code that
 * gen/emit_direct.py generates; wire_codecs.h explains its purpose.
 *
 * A tag is the one or two bytes before a field, read as a little-endian number. The generator
 * passes it as a constant.
 *
 * Functions that consume bytes do not return errors. On bad input they set the reader's error, end
 * the input, and return zero.
 */
#ifndef QUOIT_PROTO_WIRE_DIRECT_H
#define QUOIT_PROTO_WIRE_DIRECT_H

#include "proto/wire/wire_codecs.h"
#include "proto/wire/wire_fixed.h"
#include "proto/wire/wire_pb.h"

#include <assert.h>

/* A call would cost more than most of these functions, and would force the cursor into memory. */
#ifdef __OPTIMIZE__
#define DIRECT_INLINE static inline __attribute__((always_inline, unused))
#else
#define DIRECT_INLINE static inline __attribute__((unused))
#endif

#define VARINT_MORE 0x80u /* in a byte of a varint: another byte follows */
#define VARINT_BITS 7u    /* of the number, in each byte */

/* ---- reading ------------------------------------------------------------------------------- */

/* The largest struct of an operation or a result. Each message zeroes room for it, so a larger one
 * must be a @pointer. */
#define DIRECT_UNION_BYTES_MAX 192u

_Static_assert(sizeof((struct wire_request){0}.u) <= DIRECT_UNION_BYTES_MAX &&
                   sizeof((struct wire_response){0}.u) <= DIRECT_UNION_BYTES_MAX,
               "a new operation must not make gets slower");

struct direct_in {
    const uint8_t *at, *end;
    struct pb_reader *reader;
};

DIRECT_INLINE struct direct_in direct_in_of(struct slice bytes, struct pb_reader *r)
{
    return (struct direct_in){bytes.data, bytes.len ? bytes.data + bytes.len : bytes.data, r};
}

DIRECT_INLINE void direct_give_up(struct direct_in *in)
{
    in->reader->error = -ERR_BAD_REQUEST;
    in->at = in->end;
}

/* Gives up if fewer bytes are left than the count that is given. */
DIRECT_INLINE bool direct_has(struct direct_in *in, uint64_t len)
{
    if (__builtin_expect(len <= (size_t)(in->end - in->at), 1))
        return true;
    direct_give_up(in);
    return false;
}

/* A byte must be left. The start of a longer tag equals the tag of no field. */
DIRECT_INLINE unsigned direct_take_tag(struct direct_in *in)
{
    unsigned tag = *in->at++;

    return tag < VARINT_MORE || in->at == in->end ? tag : tag | (unsigned)*in->at++ << CHAR_BIT;
}

/* Takes the tag if it comes next. A byte must be left. */
DIRECT_INLINE bool direct_takes_tag(struct direct_in *in, unsigned tag)
{
    if (in->at[0] != (uint8_t)tag)
        return false;
    if (tag >= VARINT_MORE && (in->end - in->at < 2 || in->at[1] != tag >> CHAR_BIT))
        return false;
    in->at += tag < VARINT_MORE ? 1 : 2;
    return true;
}

/* Takes only the shortest form of a number of 64 bits. What protobuf-c makes of the others depends
 * on the field's type. */
DIRECT_INLINE uint64_t direct_take_varint(struct direct_in *in)
{
    uint64_t value = direct_has(in, 1) ? *in->at++ : 0;

    if (__builtin_expect(value < VARINT_MORE, 1))
        return value;
    for (unsigned shift = VARINT_BITS; shift < 64 && in->at != in->end; shift += VARINT_BITS) {
        uint64_t byte = *in->at++;

        value += (byte - 1) << shift; /* the 1 clears VARINT_MORE of the byte before */
        if (byte >= VARINT_MORE)
            continue;
        if (byte != 0 && (shift < 63 || byte == 1))
            return value;
        break;
    }
    direct_give_up(in);
    return 0;
}

DIRECT_INLINE int64_t direct_take_zigzag(struct direct_in *in)
{
    uint64_t value = direct_take_varint(in);

    return (int64_t)(value >> 1 ^ -(value & 1));
}

DIRECT_INLINE uint32_t direct_take_fixed32(struct direct_in *in)
{
    return direct_has(in, sizeof(uint32_t)) ? take_u32(&in->at) : 0;
}

DIRECT_INLINE uint64_t direct_take_fixed64(struct direct_in *in)
{
    return direct_has(in, sizeof(uint64_t)) ? take_u64(&in->at) : 0;
}

DIRECT_INLINE struct slice direct_take_slice(struct direct_in *in)
{
    uint64_t len = direct_take_varint(in);

    if (!direct_has(in, len))
        return (struct slice){0};
    in->at += len;
    return slice_of(in->at - len, (size_t)len);
}

/* No bytes are NULL, as with protobuf-c. */
DIRECT_INLINE ProtobufCBinaryData direct_take_bytes(struct direct_in *in)
{
    struct slice bytes = direct_take_slice(in);

    return pb_array(bytes.len ? bytes.data : NULL, bytes.len);
}

/* message->data is NULL until the message has come. A second one would have to be merged. */
DIRECT_INLINE void direct_take_message(struct direct_in *in, struct slice *message)
{
    if (message->data)
        direct_give_up(in);
    else
        *message = direct_take_slice(in);
}

/* ---- writing: fields with their tags ------------------------------------------------------- */

DIRECT_INLINE size_t direct_size_tag(unsigned tag)
{
    return tag < VARINT_MORE ? 1 : 2;
}

DIRECT_INLINE uint8_t *direct_put_tag(uint8_t *to, unsigned tag)
{
    if (tag >= VARINT_MORE)
        return put_u16(to, tag);
    *to = (uint8_t)tag;
    return to + 1;
}

DIRECT_INLINE size_t direct_size_varint(unsigned tag, uint64_t value)
{
    size_t len = direct_size_tag(tag) + 1;

    for (; value >= VARINT_MORE; value >>= VARINT_BITS)
        len++;
    return len;
}

DIRECT_INLINE uint8_t *direct_put_varint(uint8_t *to, unsigned tag, uint64_t value)
{
    to = direct_put_tag(to, tag);
    for (; value >= VARINT_MORE; value >>= VARINT_BITS)
        *to++ = (uint8_t)(value | VARINT_MORE);
    *to = (uint8_t)value;
    return to + 1;
}

DIRECT_INLINE uint64_t direct_zigzag(int64_t value)
{
    return (uint64_t)value << 1 ^ -((uint64_t)value >> 63);
}

DIRECT_INLINE uint8_t *direct_put_zigzag(uint8_t *to, unsigned tag, int64_t value)
{
    return direct_put_varint(to, tag, direct_zigzag(value));
}

DIRECT_INLINE uint8_t *direct_put_fixed32(uint8_t *to, unsigned tag, uint32_t value)
{
    return put_u32(direct_put_tag(to, tag), value);
}

DIRECT_INLINE uint8_t *direct_put_fixed64(uint8_t *to, unsigned tag, uint64_t value)
{
    return put_u64(direct_put_tag(to, tag), value);
}

/* A message begins with its length, which direct_put_varint writes. */
DIRECT_INLINE size_t direct_size_message(unsigned tag, size_t len)
{
    return direct_size_varint(tag, len) + len;
}

DIRECT_INLINE uint8_t *direct_put_bytes(uint8_t *to, unsigned tag, ProtobufCBinaryData bytes)
{
    return slice_put(direct_put_varint(to, tag, bytes.len), pb_slice(bytes));
}

/* A message is written before its length is known, behind room for the tag and for the length
 * `least`, which it has for certain. Returns where its fields begin. */
DIRECT_INLINE uint8_t *direct_begin_message(uint8_t *head, unsigned tag, size_t least)
{
    return head + direct_size_varint(tag, least);
}

/* Writes the tag and the length, and moves the fields if those need more room. Returns the end. */
DIRECT_INLINE uint8_t *direct_end_message(uint8_t *head, unsigned tag, const uint8_t *fields,
                                          const uint8_t *end)
{
    size_t len = (size_t)(end - fields), head_len = direct_size_varint(tag, len);

    if (__builtin_expect(head + head_len != fields, 0))
        memmove(head + head_len, fields, len);
    return direct_put_varint(head, tag, len) + len;
}

/* Appends the frame that begin_frame has given `room` bytes from `body` on. */
DIRECT_INLINE int direct_end_frame(struct buf *out, const uint8_t *body, const uint8_t *end,
                                   size_t room)
{
    size_t len = (size_t)(end - body);

    assert(len <= room);
    if (len > LIMIT_FRAME_BYTES)
        return -ERR_FRAME_TOO_LARGE;
    end_frame(out, len);
    return 0;
}

#endif
