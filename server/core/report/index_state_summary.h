/* index_state_summary: computes the overall state of an index from each member's report on its
 * part. Pure. */
#ifndef QUOIT_CORE_INDEX_STATE_SUMMARY_H
#define QUOIT_CORE_INDEX_STATE_SUMMARY_H

#include "server/core/ring/ring.h"

/* A node's share of a local index has this n_all. */
#define INDEX_SUM_WHOLE 1000u

/* Begins zeroed. */
struct index_sum {
    struct wire_index_share total; /* with the longest lag, and without flags */
    uint32_t n_built, n_paused;    /* members that have said so */
    uint32_t paused_node;          /* the handle of one of those */
};

void index_sum_add(struct index_sum *sum, uint32_t node, const struct wire_index_share *share);

/* Sets state and figures of *ret, whose `index` and `bucket` are the ring's. is_heard: per member.
 * One that was heard and has told nothing does not know the index yet. */
void index_sum_tell(const struct index_sum *sum, const struct wire_ring *ring, const bool *is_heard,
                    struct wire_index_status *ret);

#endif
