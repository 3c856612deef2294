/* decision_list: the partition key under which the shared ring stores a transaction's decision.
 *
 * It is 12 bits of the transaction id. Whoever draws the id thereby chooses the decision's
 * partition, and any choice is safe. One whose leader is the coordinator saves messages.
 */
#ifndef QUOIT_PROTO_WIRE_DECISION_LIST_H
#define QUOIT_PROTO_WIRE_DECISION_LIST_H

#include "proto/base/bytes.h"
#include "proto/wire/wire.h"

/* Partition keys of BUCKET_DECISIONS: enough to reach nearly all partitions of a default ring. */
#define DECISION_LISTS 4096u
#define DECISION_LIST_BYTES 2u
/* Lists that a search tries, from a random one on, so that decisions stay spread over many leaves
 * of the hash tree. Each try costs a hash, and forwarding a decision's steps far more. */
#define DECISION_LIST_TRIES 64u

/* The partition key with this number. */
static inline struct slice decision_list(uint32_t number, uint8_t bytes[DECISION_LIST_BYTES])
{
    bytes_put_be(bytes, number, DECISION_LIST_BYTES);
    return slice_of(bytes, DECISION_LIST_BYTES);
}

static inline uint32_t decision_list_of(const struct wire_id *id)
{
    return (uint32_t)bytes_get_be(id->b, DECISION_LIST_BYTES) % DECISION_LISTS;
}

/* `number` counts modulo DECISION_LISTS. */
static inline void decision_list_set(struct wire_id *id, uint32_t number)
{
    uint64_t rest = bytes_get_be(id->b, DECISION_LIST_BYTES) - decision_list_of(id);

    bytes_put_be(id->b, rest + number % DECISION_LISTS, DECISION_LIST_BYTES);
}

#endif
