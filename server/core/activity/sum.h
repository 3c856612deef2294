/* sum: aggregates the activity reports (*shares*) of several nodes, or of the parts of one node.
 * Pure.
 *
 *     sum_init --> sum_add, for each share --> sum_end_share: this node's own, for another node
 *                                          '-> sum_end: ranked and described, for a client
 *
 * Rates can be added, because a request is counted only by the node that its client sent it to. If
 * a key is not among one node's busiest, its total misses that node's part.
 */
#ifndef QUOIT_CORE_SUM_H
#define QUOIT_CORE_SUM_H

#include "server/core/activity/origins.h"
#include "server/core/activity/scan_counts.h"
#include "server/core/ring/ring.h"

/* Entries of a list if the request names no limit: they fit a terminal. */
#define SUM_LIMIT_USUAL 20u
/* Partitions whose requests all members together tell, and that each may tell at least. So the
 * answering node's work stays the same as the cluster grows. The quietest are left out. */
#define SUM_PARTITIONS_ALL (8u * LIMIT_PARTITIONS_MAX)
#define SUM_PARTITIONS_EACH 1024u
/* Entries of a sample that all members together tell, for the same reason. */
#define SUM_SAMPLE_ALL (4u * LIMIT_ACTIVITY_SAMPLE)
/* Memory for the keys and names of one sum: a few hundred of each of the most members. */
#define SUM_ARENA_BYTES (64u << 20)

struct sum {
    struct ring *ring; /* a reference */
    struct wire_activity_request req;
    struct arena arena;
    bool has_failed; /* memory has run out */
    uint64_t seed;   /* for thinning the sample; the caller may set it */

    struct wire_traffic total;
    struct wire_node_activity *nodes;      /* by member */
    struct wire_hot_partition *partitions; /* by number */
    struct wire_hot_bucket *buckets;       /* in the order of the ring */
    uint32_t n_sized[LIMIT_BUCKETS_MAX];   /* members that have told a size of each */
    struct buf keys, users, slow, clients; /* arrays of the wire's structs, as they came */
    struct buf sample;                     /* likewise */
    bool is_crowded;                       /* a worker has no room for the recording */
    struct wire_history history;           /* n_steps 0: none has come */

    /* The trends, which only findings use. */
    uint32_t n_histories; /* members that have told their growth */
    struct wire_growth total_growth;
    struct wire_growth *growth; /* by partition; NULL: no member has told trends */
    struct origins origins;
    struct scan_counts scans;
};

static inline uint64_t traffic_requests(const struct wire_traffic *t)
{
    return t->reads + t->writes;
}

static inline uint64_t traffic_bytes(const struct wire_traffic *t)
{
    return t->read_bytes + t->write_bytes;
}

/* Afterwards s->req is what each node is to be asked: it has a limit, and with ACTIVITY_FINDINGS
 * the parts from which those are made. Memory that runs out is told at the end. */
void sum_init(struct sum *s, struct ring *ring, const struct wire_activity_request *req);
void sum_deinit(struct sum *s);

/* Copies what it needs. A share with a node marks the member as heard. The first history sets the
 * steps and lines; others are added where they fit. */
void sum_add(struct sum *s, uint32_t member, const struct wire_activity_result *share);

/* Call one of these, once. *ret lives as long as the sum. 0 or -ERR_NO_MEMORY. */
int sum_end_share(struct sum *s, uint32_t member, struct wire_activity_result *ret);
/* parts: those that the client has asked for. */
int sum_end(struct sum *s, uint32_t parts, struct wire_activity_result *ret);

/* ---- for the files of this room ------------------------------------------------------------ */

/* Zeroed. NULL sets has_failed. */
void *sum_alloc(struct sum *s, size_t n, size_t item_bytes);
struct slice sum_keep(struct sum *s, struct slice text);
void sum_traffic(struct wire_traffic *to, const struct wire_traffic *t);

#endif
