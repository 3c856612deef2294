/* session_ping: measures the distance to nodes, by timing Hellos and pings.
 *
 * A node's distance is its least round trip in the last minute. The minimum discards what a TLS
 * handshake, a busy node or a program that does not poll has added. The latency of requests is no
 * measure of distance, since it changes with the load that the choice brings.
 *
 * Pings leave only together with a request, so an idle handle sends none. They go to the members
 * that are connected anyway, and to one of each zone. Without zones none is sent until a reply has
 * been delayed. A ping also tells the node the handle's zone, and brings the cluster's slow flag.
 */
#include "client/library/session/session_slot.h"
#include "proto/base/backoff.h"

/* The pause between a node's pings doubles from FIRST, so that a short program gets several. */
#define PING_FIRST_MS 16u
#define PING_EVERY_MS 2000u
#define PING_HALF_MINUTE_MS 30000u
#define PING_MEAN_PARTS 4u /* the mean round trip is a moving average over about this many */
/* An endpoint that has not accepted the first connection in this time is in another region, or
 * down. Its kernel accepts it, so a node's load does not matter. */
#define PING_RACE_MS 10u

/* ---- the first connection ------------------------------------------------------------------ */

static bool may_race(const struct session *s)
{
    for (uint32_t i = 0; i < s->pool.n_configured; i++) {
        if (s->pool.targets[i]->has_accepted)
            return false;
    }
    return s->ranking.is_on && s->pool.n_configured > 1;
}

void ping_note_dial(struct session *s, uint64_t now_ms)
{
    if (s->ranking.race_ms || !may_race(s))
        return;
    s->ranking.race_ms = now_ms + PING_RACE_MS;
    slot_wake_at(s, s->ranking.race_ms);
}

void ping_tick(struct session *s, uint64_t now_ms)
{
    if (now_ms < s->ranking.race_ms) {
        slot_wake_at(s, s->ranking.race_ms);
    } else if (s->ranking.race_ms) {
        s->ranking.race_ms = 0;
        if (!may_race(s))
            return;
        for (uint32_t i = s->wait.head; i != POOL_NONE; i = s->slots[i].next)
            s->slots[i].wide = true;
        session_route_waiting(s, now_ms);
    }
}

/* ---- sending ------------------------------------------------------------------------------- */

int session_ping(struct session *s, uint64_t now_ms, uint32_t conn, struct buf *out)
{
    struct wire_request req = {
        .id = SESSION_PING_ID, .op = OP_PING, .u.ping.zone = slice_str(s->ranking.zone)};
    struct pool_conn *c = pool_conn(&s->pool, conn);
    int e = wire_request_pack(&req, out);

    if (e < 0)
        return e;
    c->is_pinged = true;
    c->zone_changes = s->ranking.zone_changes;
    late_note_ping(s, &pool_target_of(&s->pool, conn)->timing, now_ms);
    return 0;
}

/* Pings the target on one connection, and on those that have been told another zone. False: none
 * is usable. */
static bool ping_target(struct session *s, uint32_t target)
{
    const struct pool_target *t = s->pool.targets[target];
    bool has_one = false;

    for (uint32_t lane = 0; lane < t->n_conns; lane++) {
        struct pool_conn *c = &t->conns[lane];

        if (c->state != POOL_UP || c->suspect)
            continue;
        if (!c->is_pinged && (!has_one || c->zone_changes != s->ranking.zone_changes)) {
            c->want_ping = true;
            session_mark(s, target * s->pool.lanes + lane);
        }
        has_one = true;
    }
    return has_one;
}

static bool is_connected(const struct pool_target *t)
{
    for (uint32_t lane = 0; lane < t->n_conns; lane++) {
        if (pool_is_open(&t->conns[lane]) && !t->conns[lane].suspect)
            return true;
    }
    return false;
}

/* Connects to a random member of the zone among those that have failed least, unless there is a
 * connection to one. */
static void reach_zone(struct session *s, uint32_t zone, uint64_t now_ms)
{
    uint32_t n = (uint32_t)route_ring(s->route)->n_members;
    uint32_t from = pool_random(&s->pool, n), best = POOL_NONE;

    for (uint32_t i = 0; i < n; i++) {
        uint32_t target = s->member_target[(from + i) % n];
        const struct pool_target *t = target == POOL_NONE ? NULL : s->pool.targets[target];

        if (!t || t->timing.zone != zone)
            continue;
        if (is_connected(t))
            return;
        if (best == POOL_NONE || t->failures < s->pool.targets[best]->failures)
            best = target;
    }
    if (best != POOL_NONE)
        session_start(s, best * s->pool.lanes, now_ms);
}

static void ping_member(struct session *s, uint32_t member, struct node_timing *n, uint64_t now_ms)
{
    uint32_t target = s->member_target[member];

    if (!ping_target(s, target) &&
        (n->is_late || n->is_silent || n->is_slow)) /* no request would connect */
        session_start(s, target * s->pool.lanes, now_ms);
    if (n->zone == member)
        reach_zone(s, member, now_ms);
    n->ping_ms = now_ms + (is_connected(s->pool.targets[target])
                               ? backoff_ms(PING_FIRST_MS, PING_EVERY_MS, n->n_round_trips)
                               : PING_EVERY_MS);
}

void ping_nodes(struct session *s, uint64_t now_ms)
{
    size_t n_members = route_ring(s->route)->n_members;
    struct ranking *k = &s->ranking;

    k->ping_ms = k->note_ms = SESSION_WAIT_FOREVER;
    if (n_members < 2)
        return;
    k->note_ms = now_ms < k->wary_ms ? 0 : TIMING_DELAY_MS;
    if (!k->has_zones && now_ms >= k->wary_ms && now_ms >= k->until_ms)
        return;
    for (uint32_t i = 0; i < n_members; i++) {
        struct node_timing *n = timing_of_member(s, i);

        if (!n)
            continue;
        if (now_ms >= n->ping_ms)
            ping_member(s, i, n, now_ms);
        k->ping_ms = min_u64(k->ping_ms, n->ping_ms);
    }
}

void ping_at(struct session *s, struct node_timing *n, uint64_t at_ms)
{
    n->ping_ms = at_ms;
    s->ranking.ping_ms = min_u64(s->ranking.ping_ms, at_ms);
}

/* ---- replies ------------------------------------------------------------------------------- */

/* Only a new round trip ages the others, so a handle that was idle keeps what it knew. */
static void add_round_trip(struct node_timing *n, uint64_t now_ms, uint32_t us)
{
    if (n->n_round_trips++ == 0)
        n->least_us[0] = n->mean_us = us;
    if (now_ms >= n->half_ends_ms) {
        n->least_us[1] = n->least_us[0];
        n->least_us[0] = us;
        n->half_ends_ms = now_ms + PING_HALF_MINUTE_MS;
    }
    n->least_us[0] = min_u32(n->least_us[0], us);
    n->mean_us = n->mean_us - n->mean_us / PING_MEAN_PARTS + us / PING_MEAN_PARTS;
}

void session_timed(struct session *s, uint64_t now_ms, uint32_t conn,
                   const struct wire_response *res, uint64_t round_trip_us)
{
    struct node_timing *n = &pool_target_of(&s->pool, conn)->timing;
    uint32_t us = (uint32_t)min_u64(round_trip_us, LIMIT_DEADLINE_MAX_MS * UINT64_C(1000));
    uint32_t before_us = timing_distance_us(n);
    bool is_hello = res->id == SESSION_HELLO_ID, was_slow = n->is_slow;

    if (!is_hello && res->id != SESSION_PING_ID)
        return;
    pool_conn(&s->pool, conn)->is_pinged = false;
    if (res->error.code || res->type != (is_hello ? RESULT_HELLO : RESULT_PING) ||
        !s->ranking.is_on)
        return;
    n->is_slow = is_hello ? res->u.hello.is_slow : res->u.ping.is_slow;
    if (is_hello)
        ping_at(s, n, now_ms);
    else if (s->route)
        late_note_pong(s, n, now_ms, us);
    add_round_trip(n, now_ms, us);
    if (s->route && (timing_distance_us(n) != before_us || n->is_slow != was_slow))
        nearest_rank(s, now_ms);
}
