/* wire: messages as plain structs, and their way into and out of frames.
 *
 * The structs are generated from the schemas: the message JobStep is struct wire_job_step, with the
 * same fields, unless a mark in the schema says otherwise (gen/README.md).
 *
 * wire*.c are the only files that include generated protobuf code. After unpacking, the structs'
 * slices point into the frame or into an arena with a budget: keep both while they are used.
 * Packing appends one whole frame, header included, to a buf. Nothing from the network is trusted:
 * unpacking checks lengths (keys, ids, arrays) and the range of enums, and promises nothing else.
 *
 * Ownership: every slice is borrowed. To keep bytes past the step, copy them (blob_copy).
 */
#ifndef QUOIT_PROTO_WIRE_H
#define QUOIT_PROTO_WIRE_H

#include "proto/base/err.h"
#include "proto/base/limits.h"
#include "proto/peer.wire.h"
#include "proto/wire/wire_ring.h"

#define WIRE_PROTOCOL 1u
/* Version of the peer protocol. Nodes with different numbers do not talk to each other; compatible
 * changes use levels (level.h) instead. */
#define WIRE_PEER_PROTOCOL 2u

/* Arena budget for unpacking a frame of n bytes: a copy of the bytes, plus the structs of its
 * messages. A full page of the smallest records needs the most structs (1.5 MiB). Exceeding the
 * budget is -ERR_NO_MEMORY. An arena allocates only what it hands out. */
#define WIRE_ARENA_BUDGET(n) (2 * (size_t)(n) + (4u << 20))
/* A ring of 16384 partitions x 8 slots unpacks into 4 MiB; with a step for each slot, 11 MiB; with
 * rows and bounds for all, and the longest tags and leads, 21 MiB. */
#define WIRE_ARENA_BUDGET_RING (24u << 20)
/* For a frame that may hold a ring: on a control link, and to a client. */
#define WIRE_ARENA_BUDGET_ANY(n) (WIRE_ARENA_BUDGET(n) + WIRE_ARENA_BUDGET_RING)

/* ---- client protocol --------------------------------------------------------------------- */

/* Prefix of a BAD_REQUEST's text; the rest names the wrong field. */
#define WIRE_MALFORMED "the request is malformed: "

/* Bytes of the request that count towards LIMIT_VALUE_BYTES. */
static inline size_t wire_request_value_bytes(const struct wire_request *req)
{
    return req->value.len + (req->op == OP_UPDATE ? req->u.update.if_value.len : 0);
}

/* Bytes of the transaction that count towards LIMIT_TXN_BYTES. */
static inline size_t wire_txn_bytes(const struct wire_txn_request *txn)
{
    size_t n = txn->commands.len;

    for (size_t i = 0; i < txn->n_items; i++)
        n += txn->items[i].value.len + txn->items[i].update.if_value.len;
    return n;
}

/* False if it only reads and checks: it has no outcome that could be in doubt. */
static inline bool wire_txn_writes(const struct wire_txn_request *txn)
{
    for (size_t i = 0; i < txn->n_items; i++)
        if (update_kind_writes(txn->items[i].update.kind))
            return true;
    return false;
}

/* True for a request that only reserves its keys, or releases them. */
static inline bool wire_txn_reserves(const struct wire_txn_request *txn)
{
    return txn->reservation && txn->n_items > 0 && !wire_txn_writes(txn);
}

/* Cuts a long name, and replaces what is not printable ASCII by '?'. */
void wire_load_set_user(struct wire_load *load, struct slice name);

/* Append one frame. 0, -ERR_NO_MEMORY, -ERR_FRAME_TOO_LARGE, -ERR_BAD_REQUEST for a message with
 * nothing in it (out unchanged on failure). A response with an error carries no result. */
int wire_request_pack(const struct wire_request *req, struct buf *out);
int wire_response_pack(const struct wire_response *res, struct buf *out);

/* Unpack one frame body. 0, -ERR_BAD_REQUEST or -ERR_NO_MEMORY (budget exceeded).
 *
 * A request can also fail for its content: -ERR_KEY_TOO_LARGE, -ERR_KEY_EMPTY,
 * -ERR_VALUE_TOO_LARGE, or -ERR_UNSUPPORTED for an unknown op. Then ret->id is valid, so that the
 * request can be answered, and ret->key and wire_request_value_bytes tell the offending lengths.
 *
 * Every BAD_REQUEST of a request sets ret->wrong. If the request could be parsed (level or scan out
 * of range, no op), ret->id is valid too; otherwise the rest of *ret is zero.
 */
int wire_request_unpack(struct slice body, struct arena *arena, struct wire_request *ret);
int wire_response_unpack(struct slice body, struct arena *arena, struct wire_response *ret);
/* Reads id and deadline from the start of an incomplete request, so that it can be refused. False:
 * the id is not at the start, where every protobuf library writes it. */
bool wire_request_peek(struct slice head, struct wire_request *ret);

/* ---- peer protocol ----------------------------------------------------------------------- */

int wire_peer_pack(const struct wire_peer *msg, struct buf *out);
/* 0, -ERR_BAD_REQUEST, -ERR_NO_MEMORY, or -ERR_LEVEL: a ring in it is invalid for this version and
 * has a higher level than ours. A message of a later version yields PEER_NONE: ignore it. */
int wire_peer_unpack(struct slice body, struct arena *arena, struct wire_peer *ret);
/* Unpacks up to n_max gets, puts and replies to those, from the whole frames at the front of `in`.
 * Stops before any other frame, also a malformed one. Returns their number, and their bytes in
 * *ret_used. They borrow from `in`. Only this takes batch frames (wire_batch.h), if they fit. */
size_t wire_peer_unpack_run(struct slice in, struct wire_peer *ret, size_t n_max, size_t *ret_used);

/* The ring alone, for the disk. Pack appends the bare message (no frame header). */
int wire_ring_pack(const struct wire_ring *ring, struct buf *out);
int wire_ring_unpack(struct slice bytes, struct arena *arena, struct wire_ring *ret);

#endif
