/* wire_batch: several gets, puts or replies to those in one frame, from LEVEL_BATCH_FRAMES on.
 * wire_peer_unpack_run unpacks it into the messages that their own frames would have given, but
 * all with the sender's latest time. */
#ifndef QUOIT_PROTO_WIRE_BATCH_H
#define QUOIT_PROTO_WIRE_BATCH_H

#include "proto/wire/wire.h"

/* Messages in one frame. A receiver has room for this many on its stack. */
#define WIRE_BATCH_MAX 32u
/* Bytes of its body. A receiver parses such a frame where it has read it. */
#define WIRE_BATCH_BYTES_MAX (60u << 10)

/* Appends one frame with as many of the first messages as can share it, and returns their number.
 * 0, with `out` unchanged: fewer than two can, or memory is short. */
size_t wire_batch_pack(const struct wire_peer *const *msgs, size_t n, struct buf *out);
/* Returns the number of messages, which borrow from the body. 0: it is no batch frame, is
 * malformed, or has more than n_max. */
size_t wire_batch_unpack(struct slice body, struct wire_peer *ret, size_t n_max);

#endif
