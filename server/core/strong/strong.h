/* strong: operations on keys of strong buckets, from the search for the leader to the reply.
 * README.md has the protocol and its rules. Private to server/core. */
#ifndef QUOIT_CORE_STRONG_H
#define QUOIT_CORE_STRONG_H

#include "server/core/seam/core.h"

/* known_bytes: as in struct worker_config. 0 or -ERR_NO_MEMORY. */
int strong_init(struct worker *w, size_t known_bytes);
/* Call after the operations have been freed. */
void strong_deinit(struct worker *w);

/* Takes a request that another worker has handed to this one. until_ms: its deadline. */
void strong_recv_lead(struct worker *w, struct addr from, const struct wire_peer *msg,
                      uint64_t until_ms, struct effects *out);
/* The worker has a new ring. held: the one before, or NULL. */
void strong_recv_ring(struct worker *w, const struct ring *held);
/* Notes a slot's reply with ERR_TERM, whether an operation still waits for it or not. */
void strong_recv_refusal(struct worker *w, const struct wire_peer *msg);

/* The worker sends a write. The steps that have waited to share its sync become runnable. */
void strong_note_write(struct worker *w);

/* The next three are for operations that have passed here (op_is_led). */
void strong_recv_reply(struct worker *w, struct op *op, uint32_t slot, const struct wire_peer *msg,
                       struct effects *out);
void strong_timer(struct worker *w, struct op *op, struct effects *out);
/* Re-examines one operation after a node came or went, or a ring was published. */
void strong_review(struct worker *w, struct op *op, struct effects *out);

/* One unit of work: for the first of worker.runnable or, if there is none, of
 * worker.settles. */
void strong_go_on(struct worker *w, struct effects *out);
/* Fills in n_led and waits, which are zero before. */
void strong_measure(const struct worker *w, struct worker_stats *ret);

#endif
