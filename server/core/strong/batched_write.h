/* batched_write: the leader's side of a client's write that is an item of a batch
 * (../batch/README.md), and so has no operation.
 *
 * Such a write needs nothing but its one round: this worker holds the term, no request is queued
 * for the key, and the key is known unless the write is blind. It occupies the key's entry as the
 * first operation of the queue would. When another request for the key arrives, the write becomes
 * that operation, so every rule of README.md about a queue applies unchanged.
 */
#ifndef QUOIT_CORE_BATCHED_WRITE_H
#define QUOIT_CORE_BATCHED_WRITE_H

#include "server/core/request/op.h"

struct batched_write {
    /* Set by the caller. It must lead to batched_write_to_op. */
    void (*hand_over)(struct worker *w, struct batched_write *write);
    struct strong_key *key;
    enum wire_op op;
    bool is_needed; /* as in the message */
    bool is_spared; /* this and the rest as in struct op_strong */
    struct wire_update update;
    struct slice value;
    struct wire_attempt attempt;
    struct wire_update_result result;
};

/* Where a write keeps its values. */
struct batched_write_room {
    uint8_t *at;
    const uint8_t *end;
};

/* Evaluates the request, and stamps its record. The partition is a plain one of this worker, and
 * enough slots are reachable. False: the request needs more than a round, or writes nothing; only
 * the room's bytes have changed. */
bool batched_write_begin(struct worker *w, const struct wire_request *req, struct ring_place place,
                         struct batched_write_room *room, struct batched_write *ret,
                         struct state *ret_record);
/* False once the record's term has ended. It must not be sent then (T6). */
bool batched_write_has_term(const struct worker *w, uint32_t partition, const struct state *record);
/* The record is chosen. Frees the key, and fills in the result of the response. */
void batched_write_end(struct worker *w, struct batched_write *write, const struct state *record,
                       uint32_t n_replicas, struct wire_response *ret);
/* Makes a new operation, which has the record in op.state, the first of the key's queue. Its round
 * has begun, and has asked no slot. */
void batched_write_to_op(struct worker *w, const struct batched_write *write, struct op *op);

#endif
