/* batch_step: lets the caller of a worker pass gets and puts in batches (../batch/README.md).
 *
 *     a client's request --> batch_take -------+
 *     messages, completions --> batch_step_run +--> batch_wants_reads --> store --> batch_step
 *
 * All of it is optional: worker_step takes any event, with the same result. A caller that uses it
 * must call batch_step until batch_has_work is false: before it sleeps, and at once where a
 * function below says so. Nothing waits for a batch to fill.
 */
#ifndef QUOIT_CORE_BATCH_STEP_H
#define QUOIT_CORE_BATCH_STEP_H

#include "server/core/seam/worker.h"

/* Requests in one batch, and events in one run. Larger ones would save little more. */
#define BATCH_ITEMS_MAX STORE_READS_MAX

enum batch_taken {
    BATCH_NOT_TAKEN, /* nothing has changed: the event goes to worker_step */
    BATCH_TAKEN,
    BATCH_READABLE, /* a get that needs only this worker's store, which may be read at once */
    BATCH_FULL      /* it is taken, and batch_step is due at once */
};

/* Adds an EVENT_REQUEST to a batch, if it is a plain get or write. It has no effects, but like a
 * step it ends the life of earlier ones. */
enum batch_taken batch_take(struct worker *w, const struct event *in);

/* One step for several events, which have the times of the first: messages of which
 * batch_runs_message is true, or completions of the store. Returns how many it has taken, at least
 * one. The reads that it wants are due at once, while the events' bytes are valid. */
size_t batch_step_run(struct worker *w, const struct event *events, size_t n, struct effects *out);

static inline bool batch_runs_message(enum wire_peer_type type)
{
    return type == PEER_GET || type == PEER_GET_REPLY || type == PEER_PUT || type == PEER_PUT_REPLY;
}

bool batch_has_work(const struct worker *w);
/* Keys that the caller must read before its next call, which is batch_step; NULL: none. It need not
 * wait for the disk: any error makes the key's request take the ordinary path. */
struct store_reads *batch_wants_reads(struct worker *w);
/* The connection whose get wants the key `at` of those reads; 0 unless it needs only this store. */
uint64_t batch_reader(const struct worker *w, uint32_t at);
uint64_t batch_reader_tag(const struct worker *w, uint32_t at); /* of that get */
/* Takes that get out of its batch, as if batch_take had not taken it. The event points to the
 * request, whose key is valid until the next call of another function. */
void batch_give_back(struct worker *w, uint32_t at, struct event *ret,
                     struct wire_request *ret_req);
/* Answers the gets whose keys were just read; without those, sends a batch. Of `in` only the times
 * count. The effects may borrow the records' bytes. */
void batch_step(struct worker *w, const struct event *in, struct effects *out);

/* True if the calls above have left work for a step that is not in a batch (event.h). They may also
 * have changed worker_deadline_ms. */
bool batch_owes_step(const struct worker *w);

#endif
