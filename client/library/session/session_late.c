/* session_late: finds nodes that answer later than a key's other owners would.
 *
 *              a streak of delays that the other owners would not have
 *      timely ---------------------------------------------------------> LATE: asked last
 *             <---------------------------------------------------------
 *              ten timely pings; or another owner turns out to be as slow
 *
 * A *streak* is a series of delayed replies, each to a request that was sent after the previous
 * reply, so one stall counts once. Its quickest reply is the node's usual delay. That is compared
 * with the usual delay of the other owners or, if they have had none lately, with their distance.
 * If the cause is not the node (a far quorum, large values), the next owner's first streak shows
 * it.
 *
 * A node with a slow disk answers pings at once, and is late again as soon as it returns. So each
 * relapse keeps it out four times as long. Lateness never makes a request be sent again.
 *
 * A reply may have waited for a program that did not poll. So a ping counts against its node only
 * if a tick, which follows a read of the sockets, finds it overdue.
 */
#include "client/library/session/session_slot.h"
#include "proto/base/backoff.h"

/* A streak is complete with this many replies over this time. */
#define LATE_REPLIES 3u
#define LATE_STREAK_MS 250u
#define LATE_MARGIN_MS 10u /* beyond twice the expected time: what a busy machine adds */
/* A delay of 1 ms is put down to the handle's own pipeline for each of these amounts in flight. */
#define LATE_OWN_REQUESTS 16u
#define LATE_OWN_BYTES (64u << 10)
/* How long a usual delay is remembered. Finding it out anew costs a streak, so about 1 % of the
 * time. After LATE_OVER_MS without a delay, a quick reply clears it. */
#define LATE_MEMORY_MS 20000u
#define LATE_OVER_MS 1000u
/* Timely pings in a row that end lateness, and their least pause. Up to half of it is added at
 * random, or they could keep hitting the time slice of a throttled process. */
#define LATE_PINGS 10u
#define LATE_PING_MS 100u
/* The least time out after the first relapse, and its limit. Lateness within LATE_RELAPSE_MS of the
 * return is a relapse. */
#define LATE_OUT_FIRST_MS 8000u
#define LATE_OUT_MAX_MS 300000u
#define LATE_RELAPSE_MS 60000u

static uint64_t limit_ms(uint64_t expected_ms)
{
    return 2 * expected_ms + LATE_MARGIN_MS;
}

static void become_late(struct session *s, struct node_timing *n, uint32_t class,
                        uint32_t expected_us, uint64_t now_ms)
{
    n->n_relapses = n->return_ms && now_ms < n->return_ms + LATE_RELAPSE_MS ? n->n_relapses + 1 : 0;
    n->return_ms = now_ms;
    if (n->n_relapses > 0)
        n->return_ms += backoff_ms(LATE_OUT_FIRST_MS, LATE_OUT_MAX_MS, 2 * (n->n_relapses - 1));
    n->is_late = true;
    n->late_class = class;
    n->expected_ms = expected_us / 1000;
    n->n_timely = 0;
    ping_at(s, n, now_ms + LATE_PING_MS);
    nearest_rank(s, now_ms);
}

/* ---- replies to requests ------------------------------------------------------------------- */

/* TIMING_CLASSES for a request whose time says little about its node: a page, or one that waits for
 * all replicas or for a leader. */
static uint32_t class_of(const struct session_slot *r)
{
    bool writes = op_writes(r->wire.op);

    if (!op_has_key(r->wire.op) || r->wire.level == LEVEL_ALL || (writes && r->is_strong))
        return TIMING_CLASSES;
    return (writes ? 2u : 0u) + (r->wire.level != LEVEL_ONE);
}

/* The request's node has completed a streak. Nearer owners are no measure for it: it is asked only
 * while they cannot be. */
static void judge(struct session *s, struct session_slot *r, uint32_t usual_ms, uint64_t now_ms)
{
    struct node_timing *n = &pool_target_of(&s->pool, r->conn)->timing;
    struct route_owner owners[LIMIT_SLOTS_MAX];
    uint32_t n_owners = session_owners(s, r, owners), class = class_of(r);
    uint32_t others_us = TIMING_UNKNOWN, others_ms = TIMING_UNKNOWN;
    bool is_owner = false;

    n->delays[class] =
        (struct timing_delays){.last_ms = now_ms, .usual_ms = usual_ms, .usual_at_ms = now_ms};
    for (uint32_t i = 0; !n->is_late && i < n_owners; i++) {
        struct node_timing *other = timing_of_member(s, owners[i].member);
        const struct timing_delays *d;

        is_owner |= other == n;
        if (!other || other == n || s->pool.targets[s->member_target[owners[i].member]]->failures)
            continue;
        d = &other->delays[class];
        if (other->is_late && other->late_class == class && d->usual_ms <= limit_ms(usual_ms)) {
            other->is_late = false;
            other->return_ms = 0;
            nearest_rank(s, now_ms);
            return;
        }
        if (other->is_late || other->tier < n->tier)
            continue;
        others_us = min_u32(others_us, other->zone_us);
        if (d->usual_at_ms && now_ms < d->usual_at_ms + LATE_MEMORY_MS)
            others_ms = min_u32(others_ms, d->usual_ms);
    }
    others_us = max_u32(others_us, n->zone_us); /* a configured zone may be a far one */
    if (is_owner && others_us != TIMING_UNKNOWN && usual_ms > limit_ms(others_us / 1000) &&
        (others_ms == TIMING_UNKNOWN || usual_ms > limit_ms(others_ms)))
        become_late(s, n, class, others_us, now_ms);
}

/* True if the reply completes a streak. */
static bool add_reply(struct timing_delays *d, uint64_t sent_ms, uint32_t took_ms, uint64_t now_ms)
{
    if (took_ms < TIMING_DELAY_MS) {
        /* A node that stalls again and again is quick in between, but not for as long. */
        if (now_ms > d->last_ms + d->least_ms)
            d->n = 0;
        if (now_ms > d->last_ms + LATE_OVER_MS)
            d->usual_at_ms = 0;
        return false;
    }
    if (sent_ms < d->last_ms)
        return false;
    if (d->n++ == 0) {
        d->first_ms = sent_ms;
        d->least_ms = took_ms;
    }
    d->least_ms = min_u32(d->least_ms, took_ms);
    d->last_ms = now_ms;
    return d->n >= LATE_REPLIES && now_ms >= d->first_ms + LATE_STREAK_MS;
}

void late_note_reply(struct session *s, struct session_slot *r, uint64_t now_ms)
{
    struct node_timing *n = &pool_target_of(&s->pool, r->conn)->timing;
    const struct pool_conn *c = pool_conn(&s->pool, r->conn);
    uint64_t own_ms = c->flight.n / LATE_OWN_REQUESTS + c->flight_bytes / LATE_OWN_BYTES;
    uint32_t took_ms = (uint32_t)minus_u64(now_ms - r->sent_ms, own_ms), class = class_of(r);

    hedge_note_reply(n, r, now_ms);
    if (took_ms >= TIMING_DELAY_MS && (class < TIMING_CLASSES || r->is_strong)) {
        s->ranking.wary_ms = now_ms + LATE_MEMORY_MS;
        s->ranking.note_ms = 0;
        s->ranking.ping_ms = min_u64(s->ranking.ping_ms, now_ms + LATE_OVER_MS);
    }
    if (class < TIMING_CLASSES && add_reply(&n->delays[class], r->sent_ms, took_ms, now_ms))
        judge(s, r, n->delays[class].least_ms, now_ms);
}

void late_note_unanswered(struct session *s, struct session_slot *r, uint64_t now_ms)
{
    if (s->ranking.is_on && s->route && class_of(r) < TIMING_CLASSES &&
        now_ms >= r->sent_ms + LATE_STREAK_MS)
        judge(s, r, (uint32_t)(now_ms - r->sent_ms), now_ms);
    else if (now_ms - r->sent_ms >= s->ranking.note_ms)
        late_note_reply(s, r, now_ms);
}

/* ---- pings --------------------------------------------------------------------------------- */

void late_note_ping(struct session *s, struct node_timing *n, uint64_t now_ms)
{
    if (!n->is_late)
        return;
    n->overdue_ms = now_ms + limit_ms(n->expected_ms) + 1;
    slot_wake_at(s, n->overdue_ms);
}

void late_tick(struct session *s, uint64_t now_ms)
{
    for (uint32_t i = 0; now_ms < s->ranking.until_ms && i < s->pool.n_targets; i++) {
        struct node_timing *n = &s->pool.targets[i]->timing;

        if (now_ms < n->overdue_ms)
            slot_wake_at(s, n->overdue_ms);
        else if (n->overdue_ms)
            n->overdue_ms = n->n_timely = 0;
    }
}

/* True if a node has seemed far only because its pings were late. This one may be luck. */
static bool was_stalling(const struct node_timing *n, uint32_t us)
{
    return n->tier > 0 && n->n_round_trips > LATE_REPLIES && us < n->zone_us &&
           n->mean_us / 1000 > limit_ms(us / 1000);
}

void late_note_pong(struct session *s, struct node_timing *n, uint64_t now_ms, uint32_t us)
{
    bool is_timely = n->is_late && n->overdue_ms && us / 1000 <= limit_ms(n->expected_ms);

    n->overdue_ms = 0;
    if (!n->is_late && was_stalling(n, us))
        become_late(s, n, TIMING_CLASSES, us, now_ms);
    if (!is_timely)
        return;
    if (++n->n_timely < LATE_PINGS) {
        ping_at(s, n, now_ms + LATE_PING_MS + pool_random(&s->pool, LATE_PING_MS / 2));
    } else if (now_ms >= n->return_ms) {
        n->is_late = false;
        n->return_ms = now_ms;
        nearest_rank(s, now_ms);
    }
}
