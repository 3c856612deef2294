/* weighing: counts the records and bytes in a key range and finds split points, in short time
 * slices.
 *
 * The first pass counts. If the range is large enough to split, a second pass notes the order key
 * at every KEY_SAMPLE_KEYS-th of its bytes. Each pass is exact up to a work limit, and lets the
 * store estimate the rest. So small partitions have exact counts, and a large one costs one read
 * per chunk summary. Writes continue between the slices.
 */
#ifndef QUOIT_CORE_WEIGHING_H
#define QUOIT_CORE_WEIGHING_H

#include "server/core/report/key_sample.h"
#include "storage/store.h"

/* Work, in the units of STORE_SUM_BUDGET: of one turn; for which a count is exact if a person will
 * read it; and if only the steward will. */
#define WEIGHING_TURN_WORK 256u
#define WEIGHING_EXACT_WORK 32768u
#define WEIGHING_ROUGH_WORK 2048u

/* Keeps turns from waiting for the disk (try_begin in store.h). A turn whose data is not in memory
 * does nothing, and sets is_deferred: the caller should pause before the next one. */
struct polled_read {
    struct store_try tries;
    bool is_deferred; /* the caller clears it */
};

static inline void polled_read_begin(struct polled_read *r, struct store *s, uint32_t queue)
{
    r->tries.cookie = STORE_COOKIE_NONE;
    store_try_begin(s, queue, &r->tries);
}

/* False: the results of the read are void. */
static inline bool polled_read_end(struct polled_read *r, struct store *s, uint32_t queue)
{
    r->is_deferred = store_try_end(s, queue, &r->tries) != STORE_FETCH_NOW;
    return !r->is_deferred;
}

struct weighing {
    /* The result, as in store_weight. */
    uint64_t n_records, n_tombstones, n_bytes, first_end_ms;
    bool is_estimate;
    bool is_marked; /* `marks` is a result too */
    struct key_sample marks;

    uint32_t bucket;
    uint64_t mark_above;
    size_t exact_work; /* left in this pass */
    struct store_bound low, high;
    struct store_weight weight;
};

/* There will be marks if the interval has more than mark_above bytes. */
void weighing_begin(struct weighing *g, struct store_range interval, size_t exact_work,
                    uint64_t mark_above);
/* Takes one turn, on the thread that owns the queue, which calls read_end later. Returns 1 while
 * more turns are needed, 0 at the end, or the store's error. */
int weighing_go_on(struct weighing *g, struct store *store, uint32_t queue,
                   struct polled_read *read);

#endif
