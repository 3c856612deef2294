/* wire_replica: PEER_GET, PEER_PUT, PEER_LEAD and their replies, in a fixed layout instead of
 * protobuf. Private to proto/: wire_peer.c chooses the encoding of each message. */
#ifndef QUOIT_PROTO_WIRE_REPLICA_H
#define QUOIT_PROTO_WIRE_REPLICA_H

#include "proto/wire/wire.h"

static inline bool wire_data_is(enum wire_peer_type type)
{
    return type == PEER_GET || type == PEER_GET_REPLY || type == PEER_PUT || type == PEER_PUT_REPLY;
}

/* As wire_peer_pack, for such a message. */
int wire_data_pack(const struct wire_peer *msg, struct buf *out);
/* wire_forward.c: the same for PEER_LEAD and PEER_LEAD_REPLY. */
int wire_lead_pack(const struct wire_peer *msg, struct buf *out);
int wire_lead_pack_reply(const struct wire_peer *msg, struct buf *out);
/* As wire_peer_unpack, for a body whose first byte is zero. *ret must be zeroed. */
int wire_data_unpack(struct slice body, struct wire_peer *ret);

#endif
