/* read_queue: requests whose next read of the store waits for the worker's scheduler. These are the
 * pages of queries, and the further turns of a comparison or a purge list that needs more than one.
 * Private to server/core.
 *
 * Each class of work has a queue. A tick begins one read of each, and the edge serves its sockets
 * between two ticks. So a client waits for one turn, however many requests are queued.
 */
#ifndef QUOIT_CORE_READ_QUEUE_H
#define QUOIT_CORE_READ_QUEUE_H

#include "server/core/replica/replica.h"

/* A comparison or list that has lasted this long no longer waits for its share of the time. The
 * asker gives up after PURGE_ANSWER_MS or more, and would then ask again for ever. */
#define READ_QUEUE_PATIENCE_MS 500u

/* Reads a query's page now, or queues it. */
void read_queue_page(struct worker *w, struct pending *p, struct effects *out);
/* Queues the next turn of a COMPARE or PURGE. An urgent one goes first, with the next tick. */
void read_queue_resume(struct worker *w, struct pending *p, bool is_urgent);

uint64_t read_queue_deadline_ms(const struct worker *w);
/* Begins the reads that are due, in a step of this type. False: no room. */
bool read_queue_drain(struct worker *w, enum event_type step, struct effects *out);

#endif
