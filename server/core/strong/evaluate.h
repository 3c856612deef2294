/* evaluate: the leader evaluates one request against the record that precedes it.
 *
 * That record is the chosen one, or the result of an earlier write in the same batch. There are
 * three stages: the result is computed, which changes nothing; saved in the operation, which gives
 * a write its version; and sent as the answer. The caller decides when each stage is safe.
 */
#ifndef QUOIT_CORE_EVALUATE_H
#define QUOIT_CORE_EVALUATE_H

#include "server/core/record/update_rule.h"
#include "server/core/request/op.h"

struct evaluation {
    struct ruling ruling;
    int error;        /* of update_rule_apply or commands_run: the request writes nothing; else 0 */
    bool adds_data;   /* full disks refuse its write */
    bool has_expired; /* the record has a value, and the ruling takes it for absent */
    bool has_script;
    /* Holds the new value of a patch or of commands, and their replies. The caller unrefs it. */
    struct blob *made;
};

/* A request, without an operation. */
struct evaluate_input {
    const struct wire_update *update;
    struct slice value;
    const struct key *key;
    uint32_t partition;
    bool is_alone; /* one slot is a majority */
};

/* True if the value has expired by the clock, or by our slot's opened purge floor. No slot removes
 * a value before all slots have opened such a floor. */
bool evaluate_has_expired(const struct worker *w, uint32_t partition, const struct state *state,
                          uint64_t time_ms);
/* before: a copy of the record; NULL only for a request that does not look at it. The verdict
 * borrows from it. False: the request needs the time, and our clock is not to be trusted. */
bool evaluate_find(struct worker *w, const struct op *op, const struct blob *before,
                   struct evaluation *ret);
/* The same for a partition without a full slot. */
bool evaluate_request(struct worker *w, const struct evaluate_input *request,
                      const struct blob *before, struct evaluation *ret);
/* Gives a record its version, origin and request id. Returns the version that clients see. */
struct version evaluate_stamp(struct worker *w, uint32_t partition,
                              const struct wire_attempt *attempt, const struct blob *before,
                              struct state *record);
/* Keeps the answer in the operation and, for a write, the stamped record in op.state. Buries
 * nothing, so one unit of work may keep many. 0, or why there is no room for a write. */
int evaluate_keep(struct worker *w, struct op *op, const struct evaluation *verdict,
                  struct blob *before);
/* Ends the operation with the answer that it keeps. */
void evaluate_answer(struct worker *w, struct op *op, struct effects *out);

#endif
