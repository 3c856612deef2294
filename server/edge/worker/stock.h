/* stock: a worker counts its records and bytes per partition and per bucket in the background, and
 * sends the result to the control thread (control/usage/holdings.h). Nobody waits for it. See
 * stock.c. */
#ifndef QUOIT_EDGE_STOCK_H
#define QUOIT_EDGE_STOCK_H

#include "server/edge/loop/mailbox.h"
#include "storage/store.h"
#include <uv.h>

struct worker_loop;

/* Length of one slice of counting and of the pause after it. A slice is the longest that counting
 * delays a request. */
#define STOCK_SLICE_US 200u
#define STOCK_PAUSE_MS 1u
/* After a count a worker rests this many times as long as it has worked, within these limits. So
 * counting takes half a percent of its time. */
#define STOCK_REST_FACTOR 200u
#define STOCK_REST_MIN_MS 1500u
#define STOCK_REST_MAX_MS 300000u

struct stock_bucket {
    uint32_t id;
    uint64_t n_records, n_bytes; /* as in BucketStatus */
    uint64_t n_tombstones;
    uint64_t first_end_ms; /* none of its records is thought to expire earlier; 0: none does */
};

struct stock_partition {
    uint32_t partition, fence;
    uint64_t n_records, n_bytes;
};

/* The result of one count: the bytes of a LETTER_STOCK. */
struct stock {
    bool is_partial; /* the store has failed, or a bucket found no room in the list */
    uint32_t n_buckets, n_partitions;
    struct stock_bucket buckets[STORE_BUCKETS_MAX + 1]; /* with dropped ones, and the default one */
    struct stock_partition partitions[];                /* those with a READY slot here */
};

static inline const struct stock *stock_of(const struct blob *blob)
{
    return (const struct stock *)(const void *)blob->data;
}

struct stocktaker {
    struct stock_count *count; /* under way; or NULL */
    uint64_t signature;        /* of ring and store when the last count began */
    uint64_t rest_until_ms;
    uv_timer_t timer;
};

/* Call stock_start once the loop exists. */
void stock_start(struct worker_loop *wl);
void stock_deinit(struct stocktaker *t);
/* Begins a count if the worker has rested, and its ring or the store has changed. */
void stock_look(struct worker_loop *wl);
/* Changes with each write of this worker, and with what loads, wipes and purges do. */
uint64_t stock_signature(const struct worker_loop *wl, const struct store_stats *s);

#endif
