/* session_hedge: sends a get to a second node if the first one is silent (a hedged request).
 *
 *              a get waits, and nothing arrives            nor during a second wait
 *     talking ---------------------------------> PROBED --------------------------> SILENT
 *             <------------------------------ any bytes, on any of its connections --
 *
 * Only silence counts, not the age of a get. A node that waits for its disk or for a far quorum
 * answers the probe, and one that is overloaded or sends a large value keeps sending bytes. Each
 * wait grows with the node's distance, with its recent delays, and with the bytes ahead of the
 * probe. A budget bounds the hedges that are left, in case all nodes stall now and then.
 *
 * A silent node ranks as a late one does, so that later requests avoid it, except for those that
 * need it: strong writes, and gets of what it has just taken.
 *
 * A get is hedged once, with the same id. The first result from either node ends it. If the second
 * node refuses it for the moment, it goes back to waiting for the first.
 */
#include "client/library/session/session_slot.h"

/* Beyond a burst, one in this many requests is hedged at most. */
#define HEDGE_PER_REQUESTS 32u
#define HEDGE_BURST 256u
/* How long a delayed reply lengthens the waits for its node. */
#define HEDGE_DELAY_MEMORY_MS 1000u
/* Interval at which gets at a silent node look for another connection, or for more budget. */
#define HEDGE_LOOK_AGAIN_MS 5u

/* ---- silence ------------------------------------------------------------------------------- */

void hedge_note_reply(struct node_timing *n, const struct session_slot *r, uint64_t now_ms)
{
    uint32_t took_ms = (uint32_t)(now_ms - r->sent_ms);

    if (!op_has_key(r->wire.op) || took_ms < TIMING_DELAY_MS ||
        (took_ms < n->delay_ms && now_ms < n->delay_at_ms + HEDGE_DELAY_MEMORY_MS))
        return;
    n->delay_ms = took_ms;
    n->delay_at_ms = now_ms;
}

void hedge_note_bytes(struct session *s, struct node_timing *n, uint64_t now_ms)
{
    bool was_silent = n->is_silent;

    n->probed_ms = 0;
    n->is_silent = false;
    if (was_silent && s->route)
        nearest_rank(s, now_ms);
}

static uint64_t distance_ms(const struct node_timing *n)
{
    return n->n_round_trips ? timing_distance_us(n) / 1000 : 0;
}

static uint64_t wait_ms(const struct node_timing *n, const struct pool_conn *c, uint64_t now_ms)
{
    return TIMING_DELAY_MS + distance_ms(n) + c->flight_bytes / SESSION_STAMP_BYTES_PER_MS +
           (now_ms < n->delay_at_ms + HEDGE_DELAY_MEMORY_MS ? n->delay_ms : 0);
}

static uint64_t heard_ms(const struct pool_target *t)
{
    uint64_t ms = 0;

    for (uint32_t lane = 0; lane < t->n_conns; lane++)
        ms = max_u64(ms, t->conns[lane].rx_ms);
    return ms;
}

/* ---- hedging ------------------------------------------------------------------------------- */

/* A get at `all` needs the silent node anyway. One at `one` might miss the handle's own write. */
static bool may_hedge(const struct session *s, const struct session_slot *r)
{
    return r->wire.op == OP_GET && !r->is_hedged && r->wire.level != LEVEL_ALL &&
           (r->wire.level != LEVEL_ONE || !nearest_follows_write(s, r));
}

/* The first get from slot i on in its list that may be hedged, or NULL. */
static struct session_slot *next_get(const struct session *s, uint32_t i)
{
    while (i != POOL_NONE && !may_hedge(s, &s->slots[i]))
        i = s->slots[i].next;
    return i == POOL_NONE ? NULL : &s->slots[i];
}

static bool has_budget(struct session *s)
{
    struct ranking *k = &s->ranking;

    k->hedge_debt = (uint32_t)minus_u64(k->hedge_debt, s->rotor - k->hedge_rotor);
    k->hedge_rotor = s->rotor;
    return k->hedge_debt < HEDGE_BURST * HEDGE_PER_REQUESTS;
}

/* A connection to a node that is not known to be quiet too, and not so far away that the first one
 * has had less time than a round trip there. POOL_NONE: there is none yet. */
static uint32_t choose_second(struct session *s, struct session_slot *r, uint64_t now_ms)
{
    uint32_t avoid = r->avoid, conn;
    const struct node_timing *n;
    uint64_t wake_ms;

    if (!session_has_other(s, r, now_ms)) {
        session_start_others(s, r, now_ms);
        return POOL_NONE;
    }
    r->avoid = r->conn / s->pool.lanes;
    conn = session_choose(s, r, now_ms, &wake_ms);
    r->avoid = avoid;
    if (conn == POOL_NONE)
        return POOL_NONE;
    n = &pool_target_of(&s->pool, conn)->timing;
    return n->probed_ms || now_ms < r->sent_ms + distance_ms(n) ? POOL_NONE : conn;
}

/* False: not now. */
static bool hedge(struct session *s, struct session_slot *r, uint64_t now_ms)
{
    struct node_timing *n = &pool_target_of(&s->pool, r->conn)->timing;
    uint32_t conn = has_budget(s) ? choose_second(s, r, now_ms) : POOL_NONE;

    if (conn == POOL_NONE)
        return false;
    s->ranking.hedge_debt += HEDGE_PER_REQUESTS;
    r->is_hedged = true;
    r->first.conn = r->conn;
    r->first.generation = r->generation;
    r->first.sent_ms = r->sent_ms;
    if (r->key_link) /* later requests for its key need not follow it */
        workers_forget(r);
    slot_move(s, r, SLOT_QUEUED, conn);
    session_mark(s, conn);
    if (!n->is_silent) {
        n->is_silent = true;
        if (s->route)
            nearest_rank(s, now_ms);
    }
    return true;
}

/* Returns when the connection needs the next look. */
static uint64_t tick_conn(struct session *s, uint32_t conn, uint64_t now_ms)
{
    struct pool_target *t = pool_target_of(&s->pool, conn);
    struct pool_conn *c = pool_conn(&s->pool, conn);
    struct session_slot *r = next_get(s, c->flight.head), *next;
    struct node_timing *n = &t->timing;
    uint64_t due_ms;

    if (!r)
        return SESSION_WAIT_FOREVER;
    due_ms =
        (n->probed_ms ? n->probed_ms : max_u64(heard_ms(t), r->sent_ms)) + wait_ms(n, c, now_ms);
    if (now_ms < due_ms)
        return due_ms;
    if (!n->probed_ms) { /* without is_probed: strong writes keep their own, longer patience */
        n->probed_ms = now_ms;
        c->want_probe = true;
        session_mark(s, conn);
        return now_ms + wait_ms(n, c, now_ms);
    }
    for (; r; r = next) {
        next = next_get(s, r->next);
        if (!hedge(s, r, now_ms))
            return now_ms + HEDGE_LOOK_AGAIN_MS;
    }
    return SESSION_WAIT_FOREVER;
}

void hedge_tick(struct session *s, uint64_t now_ms)
{
    uint64_t next_ms = SESSION_WAIT_FOREVER;

    for (uint32_t i = 0; s->ranking.is_on && s->pool.n_targets > 1 && i < s->pool.n_targets; i++) {
        for (uint32_t lane = 0; lane < s->pool.targets[i]->n_conns; lane++)
            next_ms = min_u64(next_ms, tick_conn(s, i * s->pool.lanes + lane, now_ms));
    }
    s->ranking.hedge_ms = next_ms;
}

/* ---- replies ------------------------------------------------------------------------------- */

static void return_to_first(struct session *s, struct session_slot *r)
{
    slot_move(s, r, SLOT_FLIGHT, r->first.conn);
    r->sent_ms = r->first.sent_ms;
    r->attempt_ms = r->sent_ms + slot_share_ms(r);
    r->first.conn = POOL_NONE;
    slot_wake_at(s, r->attempt_ms);
}

bool hedge_takes_reply(struct session *s, uint32_t conn, struct session_slot *r,
                       const struct wire_response *res)
{
    const struct pool_conn *first;

    if (r->state == SLOT_FREE || r->state == SLOT_DONE || r->first.conn == POOL_NONE ||
        r->first.generation != (uint32_t)(res->id >> 32))
        return false;
    if (conn == r->first.conn) {
        if (!res->error.code)
            return_to_first(s, r);
        r->first.conn = POOL_NONE;
        return !res->error.code;
    }
    first = pool_conn(&s->pool, r->first.conn);
    if (err_retryable(res->error.code) && r->generation == r->first.generation &&
        first->state == POOL_UP && first->up_ms <= r->first.sent_ms)
        return_to_first(s, r);
    return false;
}
