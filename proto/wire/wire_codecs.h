/* wire_codecs: the two ways between a client's frames and the plain structs. wire.h tries the
 * direct one first; only tests and fuzzers choose a way, to compare the two.
 *
 * The direct way is generated for the messages with the mark @direct: gets, puts, deletes, updates
 * and their results. It allocates nothing, and looks only at the fields of the one operation. It
 * declines whatever is unusual: another operation, an error, an unknown field, a message in two
 * pieces, a number with needless bytes, a failed check. Then protobuf-c's way decides, so every
 * refusal has one source. Where the direct way accepts, both give the same structs and bytes.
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
