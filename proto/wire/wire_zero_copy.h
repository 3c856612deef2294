/* wire_zero_copy: packs a frame with a *gap* in place of its value, so that the sender need not
 * copy the value.
 *
 * With the value inserted into the gap, the frame is byte for byte what wire.h packs.
 */
#ifndef QUOIT_PROTO_WIRE_ZERO_COPY_H
#define QUOIT_PROTO_WIRE_ZERO_COPY_H

#include "proto/wire/wire.h"

/* These bytes belong in front of out->data[at]. They are borrowed from the message. */
struct wire_gap {
    size_t at;
    struct slice bytes; /* empty: the frame is whole */
};

/* The value of a put, or of the reply to a get; empty for other messages. */
static inline struct slice wire_peer_value(const struct wire_peer *msg)
{
    if (msg->type == PEER_PUT)
        return msg->u.put.state.value;
    if (msg->type == PEER_GET_REPLY && msg->u.get_reply.found == FOUND_STATE)
        return msg->u.get_reply.state.value;
    return (struct slice){0};
}

/* As wire_response_pack, with a gap for the value that a get has found. */
int wire_response_pack_gap(const struct wire_response *res, struct buf *out, struct wire_gap *ret);
/* As wire_peer_pack, with a gap for wire_peer_value. */
int wire_peer_pack_gap(const struct wire_peer *msg, struct buf *out, struct wire_gap *ret);

#endif
