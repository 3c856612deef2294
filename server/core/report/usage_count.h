/* usage_count: counts a partition, or a key range of one, in short turns.
 *
 * It first adds up the store's summaries. These include tombstones and expired records, and may
 * estimate recent overwrites. If either matters, it then reads records, up to an *allowance*. If it
 * reaches the end, the count is exact. Otherwise the summaries stand, and only the dead records
 * that it saw are known to be dead. So live bytes err on the high side.
 *
 * It reads the store that its caller passes in, outside any step of the worker. Writes continue
 * between the turns.
 */
#ifndef QUOIT_CORE_USAGE_COUNT_H
#define QUOIT_CORE_USAGE_COUNT_H

#include "proto/base/number.h"
#include "server/core/report/data_usage.h"
#include "server/core/report/weighing.h"
#include "server/core/ring/ring.h"

/* Records that one pass may read, some tens of milliseconds of work: once in equal shares for all
 * its ranges, and once more for those that need it, a quarter of the rest each. */
#define USAGE_PASS_RECORDS 32768u
/* Bytes that count as one more record. */
#define USAGE_RECORD_BYTES 512u
/* Records of one turn. */
#define USAGE_PAGE_RECORDS 128u

/* One reader's way through the ranges that it wants. */
struct usage_pass {
    uint32_t worker, n_workers;
    uint64_t wall_ms;      /* records that expire by then are dead */
    uint64_t since;        /* the cache's version when it began (usage_cache.h) */
    uint64_t share, spare; /* records that it may read: of each range; beyond that */
    bool is_exact;         /* a person will read the result, so overwrites are looked up */
};

static inline uint64_t usage_allowance(const struct usage_pass *pass)
{
    return pass->share + pass->spare / 4;
}

/* Charges a pass for the records that a count has read. */
static inline void usage_pass_charge(struct usage_pass *pass, uint64_t n_read)
{
    pass->spare = minus_u64(pass->spare, minus_u64(n_read, pass->share));
}

struct usage_count {
    /* The result. */
    struct usage_list list;
    uint64_t n_read;
    uint64_t next_end_ms; /* when a live record is known to expire; 0: never */
    bool is_estimate;     /* another count may differ once recent writes are in the data file */
    bool is_cut_short;    /* a larger allowance may change the result */
    uint64_t n_needed;    /* an allowance that is likely to find many more dead records, or 0 */

    struct usage_pass pass; /* as it was when the count began */
    bool is_reading;
    uint32_t zone; /* the next one */
    struct store_bound low, high, cursor;
    struct store_range range;
    struct usage_list seen;
    struct weighing weighing;
    struct store_buckets buckets;
    struct wire_record records[USAGE_PAGE_RECORDS];
};

/* True if this worker has the partition's READY slot. */
bool usage_is_held(const struct ring *ring, uint32_t partition, uint32_t worker,
                   uint32_t n_workers);

/* Copies the range: a shared partition, or an interval. */
void usage_count_begin(struct usage_count *c, struct usage_pass pass, struct store_range range);
/* Takes one turn on the worker's thread, which calls read_end later. Returns 1 while more turns are
 * needed, 0 at the end, or the store's error. */
int usage_count_go_on(struct usage_count *c, const struct ring *ring, struct store *store,
                      struct polled_read *read);

#endif
