/* steward_periods: opens the periods of a time bucket, moves old ones to cold nodes, and drops
 * expired ones.
 *
 * All three use the time on which the members agree, so one wrong clock has no effect. Opening at
 * the wrong time only wastes partitions. A drop destroys data, and a move to cold nodes is never
 * reverted, so these two also require a clock that has been steady (../value/clock.h).
 */
#include "server/core/steward/steward_impl.h"

#include "proto/base/c_string.h"
#include "server/core/placement/periods.h"

/* "2026-12-30", or "2026-12-30 through 2027-01-01". */
static struct key_bounds_text show_periods(enum period every, uint32_t first, uint32_t last)
{
    struct key_bounds_text t = {0};

    chars_append(t.s, sizeof(t.s), "%s", period_name(every, first).s);
    if (last > first)
        chars_append(t.s, sizeof(t.s), " through %s", period_name(every, last).s);
    return t;
}

/* Does the change to the periods from `first` to `last`. 1: it is done; 0: it was refused. */
static int try_change(struct round *r, uint32_t bucket, uint32_t first, uint32_t last,
                      const struct wire_change *change)
{
    const struct wire_ring before = r->next;
    struct cut cut;
    int rc = periods_cut(bucket, key_bounds_policy(&before, bucket)->every, first, last + 1,
                         r->e.arena, &cut);

    if (rc == 0)
        rc = change->kind == CHANGE_OPEN   ? partitions_open(&r->e, cut, change)
             : change->kind == CHANGE_DROP ? partitions_drop(&r->e, cut)
                                           : partitions_pin(&r->e, cut, change);
    if (rc != -ERR_REFUSED)
        return rc < 0 ? rc : 1;
    r->next = before;
    return 0;
}

static int drop_old(struct round *r, uint32_t bucket, const struct wire_policy *p)
{
    struct periods_due due = periods_due(&r->next, bucket, r->report->time_ms);
    int rc;

    if (due.n == 0 || due.n > PERIODS_DROPS_MAX)
        return 0;
    rc = try_change(r, bucket, due.first, due.last, &(struct wire_change){.kind = CHANGE_DROP});
    return rc <= 0 ? rc
                   : round_tell(r, "drop", bucket, show_periods(p->every, due.first, due.last).s,
                                "periods are kept for %s after their end",
                                format_units_time(p->keep_ms).s);
}

/* If not all can be opened, the earliest are. */
static int open_ahead(struct round *r, uint32_t bucket, const struct wire_policy *p)
{
    const struct wire_change open = {.kind = CHANGE_OPEN};
    uint32_t first = period_at(p->every, r->report->time_ms), last = first + policy_ahead(p);
    int rc;

    while (first <= last && !periods_is_closed(&r->next, bucket, first))
        first++;
    while (first < last && !periods_is_closed(&r->next, bucket, last))
        last--;
    if (first > last)
        return 0;
    rc = try_change(r, bucket, first, last, &open);
    if (rc == 0 && last > first) {
        last = first;
        rc = try_change(r, bucket, first, last, &open);
    }
    return rc <= 0 ? rc
                   : round_tell(r, "open", bucket, show_periods(p->every, first, last).s,
                                "the current %s and the next %u are to be open",
                                period_word(p->every), policy_ahead(p));
}

/* The oldest period below `end` of which nobody has pinned a partition, and whose replicas are up;
 * else `end`. */
static uint32_t find_warm(const struct round *r, uint32_t bucket, const struct wire_policy *p,
                          uint32_t end)
{
    const struct wire_ring *ring = &r->next;
    size_t at, last = key_bounds_find(ring, (struct cut){.bucket = bucket}, &at);
    uint32_t found = end, passed = end;

    for (; at < last; at++) {
        const struct wire_row *row = wire_ring_row(ring, ring->bounds[at].partition);
        uint32_t number = row ? periods_of_bound(p->every, &ring->bounds[at]) : passed;

        if (row && (number >= end || (found != end && number != found)))
            break;
        if (!row || number == passed)
            continue;
        found = number;
        if (!row->is_warm || !round_has_replicas_up(r, ring->bounds[at].partition)) {
            passed = number;
            found = end;
        }
    }
    return found;
}

/* One period at a time, and only if its moves can begin with the same ring. */
static int cool(struct round *r, uint32_t bucket, const struct wire_policy *p)
{
    uint32_t end = periods_ended(p->every, r->report->time_ms, p->cold_after_ms), number;
    struct key_bounds_text what;
    int rc;

    if (!p->cold.len || !r->is_idle || !periods_can_cool(&r->next, p, r->up))
        return 0;
    number = find_warm(r, bucket, p, end);
    if (number == end)
        return 0;
    rc = try_change(r, bucket, number, number,
                    &(struct wire_change){.kind = CHANGE_PIN, .tag = p->cold});
    what = show_periods(p->every, number, number);
    chars_append(what.s, sizeof(what.s), " to %s", key_bounds_show(p->cold).s);
    return rc <= 0 ? rc
                   : round_tell(r, "pin", bucket, what.s, "periods are cold %s after their end",
                                format_units_time(p->cold_after_ms).s);
}

int round_periods(struct round *r, uint32_t bucket)
{
    const struct wire_policy *p = key_bounds_policy(&r->next, bucket);
    int rc = 0;

    if (!p->every || p->is_manual || r->report->time_ms == 0)
        return 0;
    if (r->report->is_steady && round_has_room(r))
        rc = drop_old(r, bucket, p);
    if (rc == 0 && round_has_room(r))
        rc = open_ahead(r, bucket, p);
    if (rc == 0 && r->report->is_steady && round_has_room(r))
        rc = cool(r, bucket, p);
    return rc;
}
