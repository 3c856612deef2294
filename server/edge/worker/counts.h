/* counts: the number of records in each replica of this node, for a status request that asks for
 * the ring. See counts.c. */
#ifndef QUOIT_EDGE_COUNTS_H
#define QUOIT_EDGE_COUNTS_H

#include "server/core/report/usage_cache.h"
#include "server/edge/loop/mailbox.h"

struct worker_loop;

/* One worker's progress with a question. All zero before the first. */
struct counts {
    struct usage_pass pass;
    uint32_t at;     /* next partition to count */
    uint64_t digest; /* of that partition */
    bool has_digest;
    bool is_unfinished, follows_unfinished; /* this question; the one before ran out of time */
};

/* Asking worker: sends the question round the workers, and then to control. Takes the letter. */
void counts_ask(struct worker_loop *wl, struct letter *letter);
/* Each worker in turn (usage_walk.h) adds its counts. False: it has finished. */
void counts_begin(struct counts *c, const struct usage_cache *usage);
bool counts_go_on(struct counts *c, const struct letter *letter, struct usage_cache *usage,
                  struct store *store);

/* Control: points the vnode_* arrays of *ret (n_partitions numbers each) into the letter, and sets
 * n_counted and the counts of `buckets`, one for each of the ring's. Leaves all that unset if the
 * letter has no counts for this ring. */
void counts_of(const struct letter *letter, const struct ring *ring,
               struct wire_bucket_status *buckets, struct wire_status_result *ret);

#endif
