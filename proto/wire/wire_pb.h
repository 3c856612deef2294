/* wire_pb: what the conversions share, and the one door to protobuf-c's code. Private to proto/;
 * names begin with pb_.
 *
 * Each message has a pb_read_NAME and a pb_write_NAME, which gen/ writes. Where a schema says
 * @hand, the function stands in a wire_*.c, and calls the generated pb_read_NAME_fields or
 * pb_write_NAME_fields for all that marks can say. The functions that @rules names see only the
 * plain struct, so the direct codecs (wire_codecs.h) call them too.
 *
 * None of them returns an error. The reader or writer keeps the first one, and what follows does no
 * harm: a list is left empty. So a function that indexes by what it has read looks at r->error.
 *
 * Writing borrows: protobuf-c's structs point at the caller's bytes. Reading fills a zeroed plain
 * struct, which borrows from protobuf-c's structs in the arena. So a value is copied once.
 */
#ifndef QUOIT_PROTO_WIRE_PB_H
#define QUOIT_PROTO_WIRE_PB_H

#include "proto/convert.wire.h"
#include "proto/level.h"

#include <limits.h>
#include <stdalign.h>

/* Casts away const: protobuf-c's structs know none. */
static inline void *pb_lend(const void *p)
{
    return (void *)p;
}

/* An entry of a plain list that is being filled. */
#define PB_ENTRY(list, i) (((__typeof__((void)0, *(list)) *)pb_lend(list))[i])

/* Forgets the unknown fields of a message, which may be NULL. */
static inline void pb_drop_extra(void *message)
{
    if (message)
        ((ProtobufCMessage *)message)->n_unknown_fields = 0;
}

/* ---- reading ------------------------------------------------------------------------------- */

struct pb_reader {
    struct arena *arena;
    int error;           /* the first */
    const char *wrong;   /* with -ERR_BAD_REQUEST in a request: the sentence for its client */
    uint32_t item;       /* 1 + the index of a transaction's item that is being read; 0: none */
    bool secrets;        /* a node reads: fields with @secret count */
    bool table_optional; /* a ring may come without its table */
};

/* The message in r->arena, or NULL with -ERR_BAD_REQUEST or -ERR_NO_MEMORY in r->error. */
const void *pb_unpack(const ProtobufCMessageDescriptor *type, struct slice body,
                      struct pb_reader *r);

/* error may be 0. */
static inline void pb_fail(struct pb_reader *r, int error)
{
    if (error && !r->error)
        r->error = error;
}

/* Refuses the message unless this holds. */
static inline void pb_need(struct pb_reader *r, bool holds, const char *why)
{
    if (holds || r->error)
        return;
    r->error = -ERR_BAD_REQUEST;
    r->wrong = why;
}

/* The same for what is never part of a request. */
static inline void pb_check(struct pb_reader *r, bool holds)
{
    pb_need(r, holds, NULL);
}

/* n zeroed entries. NULL after an error; otherwise never, also not for n = 0. */
void *pb_room(struct pb_reader *r, size_t n, size_t size);

static inline struct slice pb_slice(ProtobufCBinaryData b)
{
    return slice_of(b.data, b.len);
}

/* Copies b if it has this length. */
bool pb_take_array(ProtobufCBinaryData b, void *ret, size_t len);
/* Text is printable ASCII. */
bool pb_is_text(ProtobufCBinaryData b, size_t bytes_max);
bool pb_ascends(const uint32_t *numbers, size_t n);
/* The packed fields that the message's type does not know. */
struct slice pb_read_extra(const ProtobufCMessage *msg, struct pb_reader *r, size_t bytes_max);

/* ---- writing ------------------------------------------------------------------------------- */

/* Room for protobuf-c's structs of a small message, such as an error: it is packed without an
 * allocation. */
#define PB_WRITER_BYTES 512u
#define PB_ALIGN 8u

struct pb_writer {
    uint8_t *at, *end;  /* free room: in `first`, later in the arena */
    struct arena arena; /* valid once `end` has left `first` */
    int error;
    bool secrets; /* fields with @secret are sent */
    alignas(PB_ALIGN) uint8_t first[PB_WRITER_BYTES];
};

/* One of the two pb_pack functions must follow. */
static inline void pb_writer_init(struct pb_writer *w, bool secrets)
{
    w->at = w->first;
    w->end = w->first + PB_WRITER_BYTES;
    w->error = 0;
    w->secrets = secrets;
}

/* Append a frame, or with bare only the message, and free the writer. 0, -ERR_NO_MEMORY,
 * -ERR_FRAME_TOO_LARGE, -ERR_BAD_REQUEST (a part is missing, or a frame would be empty); out is
 * unchanged on failure. */
int pb_pack_frame(const ProtobufCMessage *msg, struct pb_writer *w, struct buf *out);
int pb_pack_bare(const ProtobufCMessage *msg, struct pb_writer *w, struct buf *out);

/* Fails the packing unless this holds, and returns it. */
static inline bool pb_has(struct pb_writer *w, bool holds)
{
    if (!holds && !w->error)
        w->error = -ERR_BAD_REQUEST;
    return holds;
}

bool pb_writer_grow(struct pb_writer *w, size_t len);

/* Uninitialised bytes that live until the message is packed, or NULL with w->error set. */
static inline void *pb_new(struct pb_writer *w, size_t len)
{
    len = (len + PB_ALIGN - 1) & ~(size_t)(PB_ALIGN - 1);
    if (len > (size_t)(w->end - w->at) && !pb_writer_grow(w, len))
        return NULL;
    w->at += len;
    return w->at - len;
}

static inline ProtobufCBinaryData pb_array(const void *data, size_t len)
{
    return (ProtobufCBinaryData){.len = len, .data = pb_lend(data)};
}

static inline ProtobufCBinaryData pb_bytes(struct slice s)
{
    return pb_array(s.data, s.len);
}

/* Zeros, which mean "none", are sent as no bytes. */
ProtobufCBinaryData pb_array_or_none(const void *data, size_t len);
/* Adds packed fields to the message. They are sent behind its own. */
void pb_write_extra(struct slice extra, struct pb_writer *w, ProtobufCMessage *msg);

/* ---- wire_page.c: the records of a page as bytes ------------------------------------------- */

/* Whole fields of ScanResult, for pb_write_extra. */
struct slice pb_write_client_page(const struct wire_record *records, size_t n, struct pb_writer *w);
struct slice pb_write_peer_page(const struct wire_record *records, size_t n, struct pb_writer *w);
/* Borrows the bytes, and needs at least one record. */
const struct wire_record *pb_read_peer_page(struct slice bytes, size_t n, struct pb_reader *r);

#endif
