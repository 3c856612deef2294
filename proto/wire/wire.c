/* wire: what the conversions of all messages share; wire_pb.h says how they work.
 *
 * Packing is one pass: the size is asked for first, the room is made, and protobuf-c writes
 * straight into the buf behind the four bytes of the frame header. Its pack does not look at the
 * end of the buffer, so the size asked for is asserted afterwards.
 *
 * Unpacking hands protobuf-c an allocator that cuts from the arena. protobuf-c answers NULL both
 * for a malformed message and for a failed allocation; the allocator remembers which it was, so
 * that a peer is not blamed for our memory. Frees are ignored: the arena's round ends soon, and its
 * budget bounds what a message full of empty sub-messages can cost.
 */
#include "proto/wire/wire.h"

#include "proto/wire/frame.h"
#include "proto/wire/wire_pb.h"

#include <assert.h>

/* ---- packing ------------------------------------------------------------------------------- */

/* A writer takes at least this much from its arena at a time: the structs of some fifty records. */
#define WRITER_STEP_BYTES (16u << 10)

static bool writer_has_grown(const struct pb_writer *w)
{
    return w->end != w->first + PB_WRITER_BYTES;
}

bool pb_writer_grow(struct pb_writer *w, size_t len)
{
    size_t bytes = len > WRITER_STEP_BYTES ? len : WRITER_STEP_BYTES;
    uint8_t *room;

    if (!writer_has_grown(w))
        arena_init(&w->arena, SIZE_MAX / 2); /* no budget: the message is our own */
    room = arena_alloc(&w->arena, bytes);
    if (!room) {
        w->error = -ERR_NO_MEMORY;
        return false;
    }
    w->at = room;
    w->end = room + bytes;
    return true;
}

static inline int pack(const ProtobufCMessage *msg, struct buf *out, size_t n_header)
{
    size_t len = protobuf_c_message_get_packed_size(msg);

    if (len > LIMIT_FRAME_BYTES)
        return -ERR_FRAME_TOO_LARGE;
    if (len == 0)
        return n_header ? -ERR_BAD_REQUEST : 0;
    int r = buf_reserve(out, n_header + len);
    if (r < 0)
        return r;

    uint8_t *to = out->data + out->len;
    if (n_header)
        frame_header(to, (uint32_t)len);
    size_t written = protobuf_c_message_pack(msg, to + n_header);
    assert(written == len);
    out->len += n_header + len;
    return 0;
}

static int pack_and_free(const ProtobufCMessage *msg, struct pb_writer *w, struct buf *out,
                         size_t n_header)
{
    int r = w->error ? w->error : pack(msg, out, n_header);

    if (writer_has_grown(w))
        arena_deinit(&w->arena);
    return r;
}

int pb_pack_frame(const ProtobufCMessage *msg, struct pb_writer *w, struct buf *out)
{
    return pack_and_free(msg, w, out, LIMIT_FRAME_HEADER_BYTES);
}

int pb_pack_bare(const ProtobufCMessage *msg, struct pb_writer *w, struct buf *out)
{
    return pack_and_free(msg, w, out, 0);
}

ProtobufCBinaryData pb_array_or_none(const void *data, size_t len)
{
    uint8_t bits = 0;

    for (size_t i = 0; i < len; i++)
        bits |= ((const uint8_t *)data)[i];
    return pb_array(data, bits ? len : 0);
}

/* ---- unpacking ----------------------------------------------------------------------------- */

static void *reader_alloc(void *data, size_t len)
{
    struct pb_reader *r = data;
    void *p = arena_alloc(r->arena, len);

    if (!p)
        pb_fail(r, -ERR_NO_MEMORY);
    return p;
}

static void reader_free(void *data, void *p)
{
}

const void *pb_unpack(const ProtobufCMessageDescriptor *type, struct slice body,
                      struct pb_reader *r)
{
    ProtobufCAllocator allocator = {
        .alloc = reader_alloc, .free = reader_free, .allocator_data = r};
    ProtobufCMessage *msg = NULL;

    /* No message of ours is empty, and protobuf-c wants a pointer even for no bytes. */
    if (body.len > 0 && body.len <= LIMIT_FRAME_BYTES)
        msg = protobuf_c_message_unpack(type, &allocator, body.len, body.data);
    pb_need(r, msg != NULL, WIRE_MALFORMED "the frame holds no protobuf message Request");
    return msg;
}

void *pb_room(struct pb_reader *r, size_t n, size_t size)
{
    void *p = r->error ? NULL : reader_alloc(r, n ? n * size : 1);

    return p ? memset(p, 0, n * size) : NULL;
}

bool pb_take_array(ProtobufCBinaryData b, void *ret, size_t len)
{
    if (b.len == len)
        memcpy(ret, b.data, len);
    return b.len == len;
}

bool pb_is_text(ProtobufCBinaryData b, size_t bytes_max)
{
    if (b.len > bytes_max)
        return false;
    for (size_t i = 0; i < b.len; i++)
        if (b.data[i] < 0x20 || b.data[i] > 0x7e)
            return false;
    return true;
}

bool pb_ascends(const uint32_t *numbers, size_t n)
{
    for (size_t i = 1; i < n; i++)
        if (numbers[i] <= numbers[i - 1])
            return false;
    return true;
}

/* ---- what a later version has added -------------------------------------------------------- */

#define TAG_BYTES_MAX 5u
#define TAG_TYPE_BITS 3u

/* Writes a field's number and wire type as a varint. */
static size_t write_tag(uint32_t number, uint32_t type, uint8_t out[TAG_BYTES_MAX])
{
    uint64_t v = (uint64_t)number << TAG_TYPE_BITS | type;
    size_t n = 0;

    for (; v > 0x7f; v >>= 7)
        out[n++] = (uint8_t)(v | 0x80);
    out[n++] = (uint8_t)v;
    return n;
}

struct slice pb_read_extra(const ProtobufCMessage *msg, struct pb_reader *r, size_t bytes_max)
{
    size_t len = 0;
    uint8_t *bytes;

    for (unsigned i = 0; i < msg->n_unknown_fields; i++) {
        /* No field has the number 0, and one with it could not be read again. */
        pb_check(r, msg->unknown_fields[i].tag != 0);
        len += TAG_BYTES_MAX + msg->unknown_fields[i].len;
    }
    bytes = len ? pb_room(r, len, 1) : NULL;
    if (!bytes)
        return (struct slice){0};
    len = 0;
    for (unsigned i = 0; i < msg->n_unknown_fields; i++) {
        const ProtobufCMessageUnknownField *f = &msg->unknown_fields[i];

        len += write_tag(f->tag, f->wire_type, bytes + len);
        memcpy(bytes + len, f->data, f->len);
        len += f->len;
    }
    pb_check(r, len <= bytes_max);
    return slice_of(bytes, len);
}

/* All of them go into one unknown field, under the number of the first. */
void pb_write_extra(struct slice extra, struct pb_writer *w, ProtobufCMessage *msg)
{
    ProtobufCMessageUnknownField *field = extra.len ? pb_new(w, sizeof(*field)) : NULL;
    uint64_t tag = 0;
    size_t n = 0;

    if (!field)
        return;
    do
        tag |= (uint64_t)(extra.data[n] & 0x7f) << (7 * n);
    while (extra.data[n++] & 0x80);
    *field = (ProtobufCMessageUnknownField){
        .tag = (uint32_t)(tag >> TAG_TYPE_BITS),
        .wire_type = (ProtobufCWireType)(tag & ((1u << TAG_TYPE_BITS) - 1)),
        .len = extra.len - n,
        .data = (uint8_t *)extra.data + n};
    msg->n_unknown_fields = 1;
    msg->unknown_fields = field;
}
