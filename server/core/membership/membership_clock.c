/* membership_clock: is our wall clock right?
 *
 * A node whose clock is ahead must not stamp writes. The other replicas refuse them while its own
 * takes them, and after the clock is corrected the node can stamp nothing for as long as it was
 * ahead. So it must know before it stamps. A clock that is behind does no such harm, but the node
 * must know by how much; otherwise, as a replica, it would refuse all that the others stamp.
 *
 * Each reply to a probe carries the replying node's wall clock. The reply was made after the probe
 * left and before the reply arrived. So, however long either message took, our clock is
 *
 *     ahead    if it showed more when the probe left than theirs in the reply
 *     behind   if it showed less when the reply arrived than theirs in the reply
 *
 * by more than the tolerance LIMIT_CLOCK_AHEAD_MS. Then one of the two clocks is certainly off, and
 * the majority of the nodes asked says which. A stall on either side can hide a difference, but
 * cannot fake one.
 *
 *   NOT_JUDGED --enough readings--> RIGHT <--> OFF (ahead)
 *        ^                            |         |
 *        +-------- our clock steps ---+---------+
 *
 * A step is a change of the wall clock that the monotonic clock has not seen. It may be a mistake
 * or the correction of one, so earlier readings are void. A worker notices the step by itself
 * (server/core/value/clock.h), and stamps nothing until the new time is judged.
 *
 * Several changes that are each too small to be a step here may look like one step to a worker that
 * was idle. A right clock is therefore announced again when it has drifted since the last
 * announcement; otherwise that worker would wait for ever.
 */
#include "server/core/membership/membership_impl.h"

/* Readings kept to find the median: more than half of the nodes that can be probed within
 * MEMBERSHIP_CLOCK_SAID_MS, at one every MEMBERSHIP_PROBE_MS. */
#define SAID_MAX 32u
/* Difference up to which two lags count as the same: they vary with the delay of replies. */
#define LAG_SAME_MS (LIMIT_CLOCK_AHEAD_MS / 4)

void clock_watch(struct membership *m, uint64_t wall_ms)
{
    int64_t offset_ms = (int64_t)(wall_ms - m->now_ms);
    int64_t by_ms = offset_ms - m->clock.offset_ms;

    m->wall_ms = wall_ms;
    if (wall_ms == 0)
        return;
    m->clock.offset_ms = offset_ms;
    if (by_ms <= (int64_t)LIMIT_CLOCK_AHEAD_MS && by_ms >= -(int64_t)LIMIT_CLOCK_AHEAD_MS)
        return;
    m->clock.verdict = CLOCK_NOT_JUDGED;
    m->clock.stepped_ms = m->now_ms;
    for (uint32_t i = 0; i < PROBES_MAX; i++)
        m->probes[i].wall_ms = 0; /* read before the step */
}

void clock_said(struct membership *m, struct node *n, uint64_t asked_ms, uint64_t said_ms)
{
    const uint64_t granted_ms = LIMIT_CLOCK_AHEAD_MS;

    if (asked_ms == 0)
        return;
    n->clock_said_ms = m->now_ms;
    /* An older version reports no clock, and is taken to agree. */
    n->clock_behind = said_ms != 0 && asked_ms > said_ms + granted_ms;
    n->clock_ahead_ms = said_ms > m->wall_ms + granted_ms ? said_ms - m->wall_ms : 0;
}

static bool is_fresh(const struct membership *m, const struct node *n)
{
    return n->clock_said_ms > m->clock.stepped_ms &&
           n->clock_said_ms + MEMBERSHIP_CLOCK_SAID_MS > m->now_ms;
}

/* Changes that are too small to be a step may add up. A lag is only known roughly, so a clock that
 * is behind is followed no closer than that. */
static bool has_moved(const struct membership *m)
{
    int64_t by_ms = m->clock.offset_ms - m->clock.told_ms;
    int64_t most_ms = m->clock.behind_ms ? LAG_SAME_MS : MEMBERSHIP_CLOCK_DRIFT_MS;

    return by_ms > most_ms || by_ms < -most_ms;
}

static void decide(struct membership *m, bool right, uint64_t behind_ms,
                   enum clock_witnesses witnesses)
{
    enum clock_judgement verdict = right ? CLOCK_IS_RIGHT : CLOCK_IS_OFF;
    uint64_t more_ms = behind_ms > m->clock.behind_ms ? behind_ms - m->clock.behind_ms
                                                      : m->clock.behind_ms - behind_ms;

    if (m->clock.verdict == verdict && more_ms <= LAG_SAME_MS && m->clock.witnesses == witnesses &&
        !(right && has_moved(m)))
        return;
    m->clock.verdict = verdict;
    m->clock.behind_ms = behind_ms;
    m->clock.witnesses = witnesses;
    m->clock.changed = true;
}

/* Milliseconds by which more than half of the n_said readings are ahead of our clock. */
static uint64_t agreed_behind(const struct membership *m, uint32_t n_said)
{
    uint64_t most_ms[SAID_MAX] = {0}; /* the greatest, falling */

    for (uint32_t i = 0; i < m->n_order; i++) {
        const struct node *n = m->nodes[m->order[i]];
        uint64_t ahead_ms =
            n->in_ring && node_is_there(n) && is_fresh(m, n) ? n->clock_ahead_ms : 0;

        for (uint32_t j = 0; j < SAID_MAX && ahead_ms > 0; j++) {
            uint64_t other_ms = most_ms[j];

            if (ahead_ms > other_ms) {
                most_ms[j] = ahead_ms;
                ahead_ms = other_ms;
            }
        }
    }
    return n_said / 2 < SAID_MAX ? most_ms[n_said / 2] : 0;
}

/* Judges by n_said readings. Of the n_others other members, n_for are there and have not found our
 * clock ahead. A single reading that is ahead of ours does not show which of the two clocks is
 * wrong, so it confirms nothing. */
static void decide_by_readings(struct membership *m, bool right, uint32_t n_said, uint32_t n_for,
                               uint32_t n_others)
{
    uint64_t behind_ms = agreed_behind(m, n_said);
    enum clock_witnesses witnesses = 2 * n_for >= n_others ? CLOCK_BY_MOST : CLOCK_BY_SOME;

    decide(m, right, behind_ms,
           right && (n_said > 1 || behind_ms == 0) ? witnesses : CLOCK_BY_NOBODY);
}

void clock_judge(struct membership *m)
{
    uint32_t n_others = 0, n_there = 0, n_said = 0, n_behind = 0;

    if (m->wall_ms == 0)
        return;
    for (uint32_t i = 0; i < m->n_order; i++) {
        const struct node *n = m->nodes[m->order[i]];

        n_others += n->in_ring;
        if (!n->in_ring || !node_is_there(n))
            continue;
        n_there++;
        n_said += is_fresh(m, n);
        n_behind += is_fresh(m, n) && n->clock_behind;
    }
    if (n_said > 0 && n_said >= (n_there < MEMBERSHIP_CLOCK_SAID ? n_there : MEMBERSHIP_CLOCK_SAID))
        decide_by_readings(m, n_behind * 2 <= n_said, n_said, n_there - n_behind, n_others);
    else if (m->clock.verdict != CLOCK_IS_OFF && n_there == 0 &&
             (n_others == 0 || m->now_ms - m->clock.stepped_ms >= MEMBERSHIP_CLOCK_ALONE_MS))
        decide(m, true, m->clock.verdict == CLOCK_IS_RIGHT ? m->clock.behind_ms : 0,
               n_others == 0 && m->clock.knows_members ? CLOCK_BY_MOST : CLOCK_BY_NOBODY);
}
