/* queue: the commands of one Redis connection, from the parser to their replies. */
#ifndef QUOIT_EDGE_REDIS_QUEUE_H
#define QUOIT_EDGE_REDIS_QUEUE_H

#include "server/edge/loop/conn.h"
#include "server/edge/redis/job.h"

struct worker_loop;

/* What the queues of one worker share. */
struct redis_turns {
    struct worker_loop *wl;
};

struct redis_queue {
    struct redis_turns *turns;
    struct conn *conn;
};

/* On the worker's loop, before it runs. Closing the loop closes its timer. */
void redis_turns_init(struct redis_turns *t, struct worker_loop *wl);
void redis_turns_deinit(struct redis_turns *t); /* accepts one that is all zero */
/* Goes on with the queues that have had answers. Call in each round of the flush, outside a step
 * of the core. True if there were any. */
bool redis_turns_run(struct redis_turns *t);

void redis_queue_init(struct redis_queue *q, struct redis_turns *t, struct conn *conn);
/* In on_closed. The queue pins its connection while it has commands. */
void redis_queue_deinit(struct redis_queue *q);
/* Takes a command of n >= 1 words, which are borrowed for the call. */
void redis_queue_take(struct redis_queue *q, const struct slice *args, size_t n);
/* Takes the place of a command that the parser has refused; text begins with its prefix. ends: the
 * connection is finished after this reply, and takes no more commands. */
void redis_queue_refuse(struct redis_queue *q, const char *text, bool ends);
/* Takes the worker's response to a request, from inside the step. */
void redis_queue_answered(struct redis_queue *q, const struct wire_response *res);
/* Ends the connection command that has returned "later", with its RESP reply. */
void redis_queue_resume(struct redis_queue *q, struct slice reply);
/* Call when the kernel has taken bytes of the connection. */
void redis_queue_flushed(struct redis_queue *q);

#endif
