/* index: the worker's interface to the maintenance of global indexes (README.md). Private to
 * server/core. */
#ifndef QUOIT_CORE_INDEX_H
#define QUOIT_CORE_INDEX_H

#include "server/core/seam/core.h"

/* The new ring is w->ring, and upkeep has it. */
void index_recv_ring(struct worker *w);
/* A node has come or gone, or its clock was judged anew: other partitions may be ours to drive. */
void index_stir(struct worker *w);
/* When index_go_on has work; UINT64_MAX: after the next event. A worker that stops begins none. */
uint64_t index_due_ms(const struct worker *w);
/* The same, and cheap for a worker that has never seen a global index. */
static inline uint64_t index_deadline_ms(const struct worker *w)
{
    return w->indexers || w->cleaning ? index_due_ms(w) : UINT64_MAX;
}
/* Does one unit of work. More may be due. */
void index_go_on(struct worker *w, struct effects *out);
/* Call after the operations are freed. */
void index_deinit(struct worker *w);

#endif
