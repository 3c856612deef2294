/* recent_rates: a node's request rates over the last two seconds, summed from its workers'
 * per-second counts (*sheets*, request_counts.h). Pure.
 *
 * Each worker's counts are divided by the time that its own sheets cover, so workers need not be
 * synchronized. A worker that has sent no sheet for RECENT_STALE_MS is idle or stuck, and
 * contributes nothing. Buckets that are no longer in the ring are left out.
 */
#ifndef QUOIT_CORE_RECENT_RATES_H
#define QUOIT_CORE_RECENT_RATES_H

#include "server/core/activity/request_counts.h"

#define RECENT_SHEETS 2u
/* A sheet is due every second; a busy worker may be late with it. */
#define RECENT_STALE_MS 2500u
/* Keys and users that are told for each ranking, unless more are asked for. A key that is among the
 * cluster's first is among this many on the nodes that have most of its requests. */
#define RECENT_TOP 128u
/* A key with less than 1 / RECENT_PARTS of the node's reads, writes and bytes is not told. */
#define RECENT_PARTS (4u * SKETCH_PARTS)

/* All zero at first. */
struct recent {
    struct blob *sheets[LIMIT_WORKERS_MAX][RECENT_SHEETS]; /* the newest first, or NULL */
};

/* All 0 without requests. */
struct traffic_skew {
    uint64_t requests;           /* per minute */
    uint32_t key_permille;       /* the share of the hottest key */
    uint32_t partition_permille; /* and that of the hottest partition */
    uint32_t partition;          /* its number */
    /* Of the worker that owns most requests for buckets with their own partitions: the busiest such
     * partition, and the share of the requests that are for its bucket and that worker. */
    uint32_t worker_partition, worker_permille;
};

void recent_deinit(struct recent *r);
/* Takes a reference of its own to the sheet. */
void recent_add(struct recent *r, uint32_t worker, struct blob *sheet);
/* Fills total, and the keys, partitions, buckets and users that req->parts names, in no order.
 * Nothing borrows from `r`. ring may be NULL. 0 or -ERR_NO_MEMORY. */
int recent_look(const struct recent *r, const struct ring *ring, uint64_t now_ms,
                const struct wire_activity_request *req, struct arena *arena,
                struct wire_activity_result *ret);
/* All 0 if memory is short. */
struct traffic_skew recent_skew(const struct recent *r, const struct ring *ring, uint32_t n_workers,
                                uint64_t now_ms);

/* False if a row of a sheet is of a bucket that the ring has dropped, or of a partition that it has
 * freed or given to another bucket. */
bool recent_row_holds(const struct ring *ring, enum sheet_list list, const struct usage_row *row);

#endif
