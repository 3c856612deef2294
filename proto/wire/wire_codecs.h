/* wire_codecs: the two codecs between client frames and plain structs: a fast direct one, and
 * protobuf-c. wire.h tries the direct codec first; only tests and fuzzers pick one, to compare
 * them.
 *
 * The direct codec is generated for messages marked @direct: gets, puts, deletes, updates and their
 * results. It allocates nothing, and examines only the fields of that one operation. It declines
 * anything unusual: another operation, an error, an unknown field, a message split in two, a padded
 * varint, or a failed check. protobuf-c then decides, so every rejection has a single source.
 * Whenever the direct codec accepts, both produce the same structs and bytes.
 */
#ifndef QUOIT_PROTO_WIRE_CODECS_H
#define QUOIT_PROTO_WIRE_CODECS_H

#include "proto/wire/wire.h"

#define WIRE_NOT_DIRECT 1

/* As the functions of wire.h, or WIRE_NOT_DIRECT with `out` unchanged. */
int wire_direct_pack_request(const struct wire_request *from, struct buf *out);
int wire_direct_pack_response(const struct wire_response *from, struct buf *out);
/* True: *ret borrows from the body. False: declined, and *ret means nothing. */
bool wire_direct_unpack_request(struct slice body, struct wire_request *ret);
bool wire_direct_unpack_response(struct slice body, struct wire_response *ret);

/* As the functions of wire.h, by protobuf-c alone. */
int wire_general_pack_request(const struct wire_request *req, struct buf *out);
int wire_general_pack_response(const struct wire_response *res, struct buf *out);
int wire_general_unpack_request(struct slice body, struct arena *arena, struct wire_request *ret);
int wire_general_unpack_response(struct slice body, struct arena *arena, struct wire_response *ret);

#endif
