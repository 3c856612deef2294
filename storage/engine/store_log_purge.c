/* store_log_purge: removes tombstones at or below a floor from the data file.
 *
 * Expired records and those of dropped buckets go the same way (storage/purge_rule.h), and
 * "tombstone" below includes them.
 *
 *   asker --purge--> [asked] --> apply: a slice at a time, between passes and loads
 *   asker <--reap--- [done]  <-----'  its zones are gone through
 *            notify
 *
 * A purge is not logged; the caller logs the floor before it asks. A slice deletes tombstones and
 * updates their zone's summary in one transaction, so after a crash each tombstone is intact or
 * gone. A zone whose summary shows no tombstones is skipped.
 *
 * A value that a tombstone hid must not come back. On disk a key has one record. Other states of
 * the key may be in the tables, and in the log, which refills the tables after a crash:
 *
 *   newer than the tombstone   the usual case: it was put on top of it, and stays
 *   the tombstone itself       applied already, still in the log: a crash brings it back, to be
 *                              purged again; the log is replayed in its order, so whatever of the
 *                              key is replayed from before the tombstone is followed by it
 *   older                      only where something was loaded, past tables and log: an entry of
 *                              the tables may be older than what is on disk, and so may all that
 *                              was replayed at a start: there may have been loads
 *
 * A zone in which the last case is possible is *unsettled* up to an LSN (`zone_unsettled`). It is
 * purged only when two conditions hold. First, its owner's entries up to that LSN are on disk,
 * where they have lost against the tombstone. Second, no replay can restore them: their log groups
 * count as applied (pass_place), which the purging transaction makes durable. The purge has the log
 * note a boundary after that LSN, and has the table frozen. So one pass settles the zone, even
 * under continuous puts. A zone with no load since a clean start is settled, whatever other zones
 * receive: a node that is being filled loads for hours, and keeps purging the data that it already
 * has.
 *
 * A purge includes the tombstones that its requester has in memory, because under steady puts a
 * table may stay there for very long. If one of them is old enough to go, the table is frozen and
 * the purge waits until it is on disk. The next table's tombstones are younger, so however many
 * ranges are purged in a row, a table is frozen only once per tombstone lifetime.
 *
 * Pace: a slice is limited in records read and pages dirtied. The next one waits for the scheduler
 * (store_log_schedule.h), but not while puts are refused for lack of space, because they wait for
 * the space that it frees.
 */
#include "proto/os/clocks.h"
#include "storage/engine/store_log_impl.h"

#include <assert.h>

#include "storage/store_check.h"

/* Records per slice after a full-sized slice found no space: fewer pages need less at once. */
#define PURGE_RECORDS_FEW 64u

/* ---- when it may be done -------------------------------------------------------------------- */

uint64_t part_applied(struct store_log *s, const struct part *p)
{
    uint64_t lsn = log_durable(s->log), first; /* read first: later operations get higher LSNs */

    first = atomic_load(&p->active_first);
    lsn = first <= lsn ? first - 1 : lsn;
    first = atomic_load(&p->frozen_first);
    return first <= lsn ? first - 1 : lsn;
}

bool purge_is_settled(struct store_log *s, uint32_t zone, uint64_t *ret_seq)
{
    const struct part *p = &s->parts[part_of(s, zone_range(zone).first)];
    uint64_t unsettled = atomic_load(&s->zone_unsettled[zone]), applied;

    *ret_seq = 0;
    if (unsettled == 0)
        return true;
    log_note_boundary(s->log, unsettled);
    applied = part_applied(s, p);
    if (applied < unsettled) /* always true during a load (LSN_NONE) */
        return false;
    *ret_seq = log_seq_of(s->log, applied);
    return log_is_behind(s->log, unsettled, *ret_seq);
}

/* True if the owner should freeze its active table to settle the zone. */
static bool wants_freeze(struct store_log *s, uint32_t zone)
{
    const struct part *p = &s->parts[part_of(s, zone_range(zone).first)];
    uint64_t seq;

    return atomic_load(&s->zone_unsettled[zone]) != LSN_NONE &&
           atomic_load(&p->active_first) != LSN_NONE && !purge_is_settled(s, zone, &seq);
}

/* ---- the asker's thread -------------------------------------------------------------------- */

/* May err towards true: the lowest clock and the earliest moment can be those of two entries. */
static bool holds_due(const struct table *t, const struct store_purge *what)
{
    struct purge_floor reach = purge_rule_reach(what);

    return t->oldest_tombstone <= what->closed.hlc ||
           (t->oldest_expiring <= reach.hlc && t->first_end_ms <= reach.expiry_ms);
}

/* The last LSN of the newest table with a record that is due; 0: none. Asks for a freeze if that is
 * the active table. Tables do not know their buckets, so after a drop all count as due, once. */
static uint64_t last_to_wait_for(struct part *p, const struct store_purge *what)
{
    uint64_t n_dropped = bucket_ids_count(what->dropped), lsn = 0;
    bool drops = n_dropped > p->n_dropped;

    if (holds_due(p->active, what) || (drops && !table_is_empty(p->active))) {
        atomic_store(&p->wants_freeze, true);
        lsn = p->active->lsn_last;
    } else if (p->frozen && (drops || holds_due(p->frozen, what))) {
        lsn = p->frozen->lsn_last;
    }
    if (drops) {
        p->n_dropped = n_dropped;
        p->dropped_lsn = lsn;
    }
    return lsn > p->dropped_lsn ? lsn : p->dropped_lsn;
}

static void keep_range(struct purge *purge, struct store_range range)
{
    store_bound_set(&purge->low, range.low);
    store_bound_set(&purge->high, range.high);
    purge->range = (struct store_range){range.first, range.last, store_bound_slice(&purge->low),
                                        store_bound_slice(&purge->high)};
}

static struct bucket_ids keep_ids(struct bucket_ids ids, uint32_t *ranges)
{
    if (ids.n > 0)
        memcpy(ranges, ids.ranges, 2 * ids.n * sizeof(*ranges));
    return (struct bucket_ids){ranges, ids.n};
}

static void keep_what(struct purge *purge, const struct store_purge *what)
{
    assert(what->dropped.n <= LIMIT_DROPPED_MAX && what->feeds.n <= LIMIT_BUCKETS_MAX);
    purge->what = *what;
    purge->what.dropped = keep_ids(what->dropped, purge->dropped);
    purge->what.feeds = keep_ids(what->feeds, purge->feeds);
}

int store_log_purge(struct store *store, uint32_t queue, uint64_t cookie, struct store_range range,
                    const struct store_purge *what)
{
    struct store_log *s = log_of(store);
    struct purge *purge = &s->parts[queue].purge;

    assert(range.first <= range.last);
    if (atomic_load_explicit(&s->failed, memory_order_relaxed))
        return -ERR_IO;
    if (atomic_load(&purge->state) != PURGE_FREE)
        return -ERR_FULL;
    if (store_check_range(&range) < 0)
        return -ERR_BAD_REQUEST;
    purge->cookie = cookie;
    keep_range(purge, range);
    digest_cache_forget(&s->parts[queue].known, range.low, range.high);
    keep_what(purge, what);
    purge->after_lsn = last_to_wait_for(&s->parts[queue], what);
    purge->error = 0;
    purge->at = (struct purge_place){.zone = zone_of(range.first), .chunk = purge->low};
    atomic_store(&purge->state, PURGE_ASKED);
    if (part_of(s, range.first) == queue && wants_freeze(s, zone_of(range.first)))
        /* The requester is the owner: freeze at once. */
        atomic_store(&s->parts[queue].wants_freeze, true);
    part_chores(s, queue);
    apply_kick(s);
    return 0;
}

bool part_has_purged(const struct part *p)
{
    return atomic_load(&p->purge.state) == PURGE_DONE;
}

bool part_is_purging(const struct part *p, struct store_range range)
{
    return atomic_load(&p->purge.state) != PURGE_FREE &&
           store_intervals_overlap(&p->purge.range, &range);
}

size_t part_reap_purge(struct store_log *s, uint32_t queue, struct store_done *out, size_t max)
{
    struct part *p = &s->parts[queue];

    if (max == 0 || !part_has_purged(p))
        return 0;
    /* Reads after the reap must see the purge, so they need a new snapshot. */
    if (!part_renew_snapshot(s, queue))
        return 0;
    *out = (struct store_done){
        .cookie = p->purge.cookie, .error = p->purge.error, .lsn = log_durable(s->log)};
    atomic_store(&p->purge.state, PURGE_FREE);
    return 1;
}

/* ---- the apply thread ---------------------------------------------------------------------- */

static bool is_asked(const struct part *p)
{
    return atomic_load(&p->purge.state) == PURGE_ASKED;
}

void purge_note_moments(struct store_log *s, uint32_t zone, uint64_t first_end_ms, uint64_t n)
{
    for (uint32_t q = 0; q < s->n_parts; q++) {
        struct purge_place *at = &s->parts[q].purge.at;

        if (is_asked(&s->parts[q]) && at->zone == zone && at->begun)
            purge_expiries_add(&at->walk.ends, first_end_ms, n);
    }
}

void purge_ask_owners(struct store_log *s)
{
    for (uint32_t q = 0; q < s->n_parts; q++) {
        uint32_t owner;

        if (!is_asked(&s->parts[q]) || !wants_freeze(s, s->parts[q].purge.at.zone))
            continue;
        owner = part_of(s, zone_range(s->parts[q].purge.at.zone).first);
        atomic_store(&s->parts[owner].wants_freeze, true);
        s->config.notify(s->config.ctx, owner);
    }
}

static bool can_go_on(struct store_log *s, uint32_t queue)
{
    const struct part *p = &s->parts[queue];
    uint64_t seq;

    return is_asked(p) && s->apply.lsn_applied[queue] >= p->purge.after_lsn &&
           purge_is_settled(s, p->purge.at.zone, &seq);
}

bool purge_awaits_pass(struct store_log *s)
{
    for (uint32_t q = 0; q < s->n_parts; q++) {
        const struct part *p = &s->parts[q];

        if (is_asked(p) && atomic_load(&s->zone_unsettled[p->purge.at.zone]) != LSN_NONE)
            return true;
    }
    return false;
}

/* The first queue, starting at `from`, whose purge can continue; n_parts: none. */
static uint32_t next_queue(struct store_log *s, uint32_t from)
{
    for (uint32_t i = 0; i < s->n_parts; i++) {
        uint32_t q = (from + i) % s->n_parts;

        if (can_go_on(s, q))
            return q;
    }
    return s->n_parts;
}

bool purge_is_due(struct store_log *s, uint64_t *ret_wait_ms)
{
    struct apply *a = &s->apply;

    a->purge_queue = next_queue(s, a->purge_queue);
    if (a->purge_queue == s->n_parts) {
        a->purge_queue = 0;
        return false;
    }
    return atomic_load(&s->space.low) || schedule_allows(s, WORK_CLEANUP, ret_wait_ms);
}

static int run_slice(struct store_log *s, void *what, size_t records_max,
                     char why[COMMIT_WHY_BYTES])
{
    return slice_purge(s, what, records_max, why);
}

int purge_run(struct store_log *s)
{
    struct apply *a = &s->apply;
    uint32_t queue = a->purge_queue;
    struct purge *purge = &s->parts[queue].purge;
    uint64_t begin_ns = clock_ns();
    int r = apply_try_slice(s, run_slice, purge, schedule_records(s));

    if (r == COMMIT_FULL && s->slice_records > PURGE_RECORDS_FEW)
        r = apply_try_slice(s, run_slice, purge, PURGE_RECORDS_FEW);
    if (r < 0)
        return r;
    space_measure(s);
    schedule_charge(s, WORK_CLEANUP, begin_ns);
    a->purge_queue = (queue + 1) % s->n_parts;
    if (r > 0)
        purge->error = r == COMMIT_NO_MEMORY ? -ERR_NO_MEMORY : -ERR_NO_SPACE;
    if (r > 0 || purge->at.zone > zone_of(purge->range.last)) {
        atomic_store(&purge->state, PURGE_DONE);
        s->config.notify(s->config.ctx, queue);
    }
    return 0;
}
