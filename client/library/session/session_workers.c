/* session_workers: gives a default handle a connection to each worker of a node, where that pays.
 *
 * A request that arrives at the wrong worker is handed to another thread and back. A connection to
 * the key's worker saves that, but it splits a batch of requests into several writes, whose
 * system calls cost about as much. So the handle tracks how many requests leave for a node
 * together, and routes them by worker only if they leave alone or in large batches.
 *
 * Lane 0 is a node's *main* connection, which takes any request. Lane 1 + w is an *optional*
 * connection to worker w. It is opened in the background, one at a time, once enough requests have
 * wanted it; no request waits for it. Its Hello says that it is optional, so the node refuses it,
 * or later ends it with a goodbye, to keep room for other clients. That is no failure of the node:
 * the handle goes on with the main connection, and tries again after a pause.
 *
 * Requests for one key stay in order: while one is queued or in flight, later ones for that node
 * take the same connection. A hash table of these requests, and of all writes, finds it.
 */
#include <stdlib.h>

#include "client/library/session/session_slot.h"
#include "proto/base/fnv.h"
#include "proto/base/number.h"

/* The mean batch size is a moving average over about this many requests, and scaled by it. */
#define MEAN_REQUESTS 256u

void workers_note_hello(struct session *s, uint32_t conn, const struct wire_hello_result *hello)
{
    struct pool_target *t = pool_target_of(&s->pool, conn);

    if (!s->by_key && !s->config.direct)
        s->by_key = calloc(s->n_slots, sizeof(*s->by_key));
    if (!s->pool.is_auto || pool_is_optional(&s->pool, conn))
        return;
    pool_suspect_node(&s->pool, conn, UINT64_MAX, 0); /* they may lead to an earlier process */
    t->takes_optional = false;
    if (!hello->takes_optional || hello->n_workers < 2 || s->config.direct)
        return;
    t->takes_optional = s->by_key && pool_add_lanes(t, 1 + hello->n_workers);
}

bool workers_hello_fits(const struct session *s, uint32_t conn,
                        const struct wire_hello_result *hello)
{
    return !pool_is_optional(&s->pool, conn) ||
           (hello->takes_optional && 1 + hello->worker == conn % POOL_AUTO_LANES &&
            wire_id_equal(&hello->node_id, &pool_target_of(&s->pool, conn)->node_id));
}

/* ---- the order of a key's requests --------------------------------------------------------- */

uint32_t workers_hash_key(const struct session_slot *r)
{
    struct slice key = r->wire.op == OP_SCAN ? r->wire.u.scan.range.key : r->wire.key.partition;

    return key.len > 0 ? fnv_hash(FNV_BASIS, key) | 1u : 0;
}

static struct session_slot **chain_of(const struct session *s, uint32_t key_hash)
{
    return &s->by_key[(mix_u64(key_hash) >> 32) * s->n_slots >> 32];
}

static void remember(struct session *s, struct session_slot *r)
{
    r->key_link = chain_of(s, r->key_hash);
    r->key_next = *r->key_link;
    if (r->key_next)
        r->key_next->key_link = &r->key_next;
    *r->key_link = r;
}

void workers_forget(struct session_slot *r)
{
    *r->key_link = r->key_next;
    if (r->key_next)
        r->key_next->key_link = r->key_link;
    r->key_link = NULL;
}

/* The connection of the latest unfinished request for this key at the target, or POOL_NONE. */
static uint32_t conn_of_key(const struct session *s, uint32_t key_hash, uint32_t target)
{
    for (const struct session_slot *r = *chain_of(s, key_hash); r; r = r->key_next) {
        if (r->key_hash == key_hash && r->conn / POOL_AUTO_LANES == target &&
            pool_conn(&s->pool, r->conn)->state == POOL_UP)
            return r->conn;
    }
    return POOL_NONE;
}

uint32_t workers_target_of_write(const struct session *s, uint32_t key_hash)
{
    for (const struct session_slot *r = *chain_of(s, key_hash); r; r = r->key_next) {
        if (r->key_hash == key_hash && op_writes(r->wire.op))
            return r->conn / s->pool.lanes;
    }
    return POOL_NONE;
}

/* ---- choosing ------------------------------------------------------------------------------ */

/* The requests of a batch of n have (n - 1) / 2 others before them, on average. */
static bool routing_pays(const struct pool_target *t)
{
    uint64_t batch = 2 * t->ahead_mean / MEAN_REQUESTS + 1;

    return batch < SESSION_BATCH_SMALL || batch >= (uint64_t)SESSION_BATCH_LARGE * t->n_workers;
}

static uint32_t wanted_lane(const struct pool_target *t, const struct session_slot *r)
{
    uint32_t worker;

    if (!t->takes_optional || !r->has_token || r->lane || !routing_pays(t))
        return 0;
    worker = token_worker(r->token, t->n_workers);
    return worker == t->conns[0].worker ? 0 : 1 + worker;
}

static bool is_usable(const struct pool_conn *c)
{
    return c->state == POOL_UP && !c->suspect;
}

uint32_t workers_conn_for(const struct session *s, const struct session_slot *r, uint32_t target)
{
    const struct pool_target *t = s->pool.targets[target];
    uint32_t conn, lane;

    if (t->n_conns == 1 || !r->key_hash)
        return target * POOL_AUTO_LANES;
    conn = conn_of_key(s, r->key_hash, target);
    if (conn != POOL_NONE)
        return conn;
    lane = wanted_lane(t, r);
    return target * POOL_AUTO_LANES + (is_usable(&t->conns[lane]) ? lane : 0);
}

/* ---- opening and closing ------------------------------------------------------------------- */

/* Counts a request that lacks this connection. True if that is now worth opening. */
static bool note_wanted(struct pool_conn *c, uint64_t now_ms)
{
    if (now_ms >= c->wanted_ms + SESSION_WANTED_MS) {
        c->wanted_ms = now_ms;
        c->n_wanted = 0;
    }
    return ++c->n_wanted >= SESSION_WANTED_REQUESTS;
}

static bool may_open(const struct pool_target *t, uint64_t now_ms)
{
    if (now_ms < t->optional_ms || now_ms < t->leaving_ms || !is_usable(&t->conns[0]))
        return false;
    for (uint32_t lane = 1; lane < t->n_conns; lane++) {
        if (t->conns[lane].state == POOL_CONNECTING)
            return false;
    }
    return true;
}

void workers_note_queued(struct session *s, struct session_slot *r, uint64_t now_ms)
{
    struct pool_target *t = pool_target_of(&s->pool, r->conn);
    bool has_optional = s->pool.is_auto && t->n_conns > 1;
    uint32_t lane;

    if (has_optional || op_writes(r->wire.op))
        remember(s, r);
    if (!has_optional)
        return;
    t->ahead_mean = t->ahead_mean - t->ahead_mean / MEAN_REQUESTS + t->n_ahead++;
    lane = wanted_lane(t, r);
    if (lane == 0 || is_usable(&t->conns[lane]) || !note_wanted(&t->conns[lane], now_ms) ||
        !may_open(t, now_ms))
        return;
    t->conns[lane].n_wanted = 0;
    session_start(s, r->conn - r->conn % POOL_AUTO_LANES + lane, now_ms);
}

void workers_goodbye(struct session *s, uint64_t now_ms, uint32_t conn)
{
    struct pool_conn *c = pool_conn(&s->pool, conn);

    pool_refused(&s->pool, conn, (struct pool_refusal){0}, "", now_ms);
    c->want_close = true;
    session_mark(s, conn);
    while (c->flight.n > 0)
        slot_retry(s, &s->slots[c->flight.head], now_ms, 0);
    session_route_queued(s, now_ms, c);
}
