/* session_answer: handles what comes from a node: Hello replies, results, refusals, rings and lost
 * connections. refusal_repeats decides which refusals are retried.
 */
#include <stdio.h>
#include <stdlib.h>

#include "client/library/session/session_slot.h"
#include "proto/base/backoff.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"
#include "proto/level.h"

/* ---- connections ------------------------------------------------------------------------- */

void session_reroute(struct session *s, uint64_t now_ms, uint32_t conn)
{
    struct pool_conn *c = pool_conn(&s->pool, conn);
    uint32_t n, i;

    c->want_connect = false;
    if (login_is_set(&s->login))
        login_take_turns(s, now_ms, conn);
    for (n = c->queued.n; n > 0; n--) {
        i = c->queued.head;
        slot_again(s, &s->slots[i], now_ms, 0);
    }
    for (n = c->flight.n; n > 0; n--) {
        i = c->flight.head;
        slot_lose(s, &s->slots[i], now_ms);
    }
    session_route_waiting(s, now_ms);
}

void session_lost(struct session *s, uint64_t now_ms, uint32_t conn, const char *reason)
{
    const struct pool_conn *c = pool_conn(&s->pool, conn);

    if (!pool_is_open(c))
        return;
    pool_down(&s->pool, conn, reason, now_ms);
    if (s->pool.is_auto && c->flight.n > 0) /* or each dead connection would lose a write */
        pool_suspect_node(&s->pool, conn, UINT64_MAX, now_ms + SESSION_SUSPECT_MS);
    session_reroute(s, now_ms, conn);
}

void session_drop(struct session *s, uint64_t now_ms, uint32_t conn, const char *reason)
{
    pool_conn(&s->pool, conn)->want_close = true;
    session_mark(s, conn);
    session_lost(s, now_ms, conn, reason);
}

void session_received(struct session *s, uint64_t now_ms, uint32_t conn)
{
    struct node_timing *n = &pool_target_of(&s->pool, conn)->timing;
    struct pool_conn *c = pool_conn(&s->pool, conn);

    if (n->probed_ms)
        hedge_note_bytes(s, n, now_ms);
    if (c->suspect && s->pool.is_auto)
        pool_trust_node(&s->pool, conn);
    c->rx_ms = now_ms;
    c->suspect = c->is_probed = false;
}

static void meet_cluster(struct session *s, const struct wire_id *id, uint32_t ring_seed)
{
    if (!wire_id_is_zero(&s->cluster_id))
        return;
    s->cluster_id = *id;
    s->ring_seed = ring_seed;
}

/* A handle stays with the first cluster it meets, so that keys of two clusters are never mixed. The
 * id alone does not tell: with TLS it comes from the certificate, so a member that has lost its
 * disk and is started alone forms another cluster with the same id. A node that has no cluster yet
 * may form another one too, so it fits only a handle that has met none. */
static bool cluster_fits(struct session *s, const struct wire_hello_result *hello)
{
    meet_cluster(s, &hello->cluster_id, hello->ring_seed);
    return wire_id_equal(&s->cluster_id, &hello->cluster_id) &&
           (!s->ring_seed || !hello->ring_seed || s->ring_seed == hello->ring_seed);
}

/* A refusal of the connection as a whole ends the connection. */
static void conn_refused(struct session *s, uint64_t now_ms, uint32_t conn,
                         const struct wire_error *e)
{
    char reason[POOL_REASON_BYTES];

    if (login_conn_refused(s, now_ms, conn, e))
        return;
    snprintf(reason, sizeof(reason), "refused: %.*s", (int)e->text.len,
             e->text.len ? (const char *)e->text.data : "");
    session_drop(s, now_ms, conn, reason);
}

/* True if the member's address differs between the old ring and the new. Endpoints are not
 * compared: they may spell the same address differently. */
static bool has_moved(const struct session *s, const struct wire_ring *ring,
                      const struct wire_member *member)
{
    const struct wire_ring *old = s->route ? route_ring(s->route) : ring;
    uint32_t i;

    for (i = 0; i < old->n_members && old->epoch < ring->epoch; i++) {
        if (wire_id_equal(&old->members[i].id, &member->id))
            return !slice_equal(old->members[i].client_address, member->client_address);
    }
    return false;
}

/* Member index -> target. */
static void map_members(struct session *s, const struct wire_ring *ring, uint32_t *ret)
{
    uint32_t i;
    int r;

    for (i = 0; i < ring->n_members; i++) {
        r = pool_add_member(&s->pool, &ring->members[i], has_moved(s, ring, &ring->members[i]));
        ret[i] = r < 0 ? POOL_NONE : (uint32_t)r;
    }
}

static int hello_answer(struct session *s, uint64_t now_ms, uint32_t conn,
                        const struct wire_response *res)
{
    const struct pool_target *t = pool_target_of(&s->pool, conn);
    const struct pool_conn *c = pool_conn(&s->pool, conn);

    if (c->state != POOL_CONNECTING || c->step != POOL_STEP_HELLO)
        return -ERR_BAD_REQUEST;
    if (res->error.code) {
        conn_refused(s, now_ms, conn, &res->error);
        return 0;
    }
    if (res->type != RESULT_HELLO || res->u.hello.protocol < WIRE_PROTOCOL)
        return -ERR_UNSUPPORTED;
    if (!cluster_fits(s, &res->u.hello)) {
        session_drop(s, now_ms, conn,
                     wire_id_is_zero(&res->u.hello.cluster_id)
                         ? "has not joined a cluster yet"
                         : "belongs to another cluster than the first node");
        return 0;
    }
    if (!workers_hello_fits(s, conn, &res->u.hello)) {
        session_drop(s, now_ms, conn, "leads to another node than the first connection");
        return 0;
    }
    bool other = t->known && !wire_id_equal(&t->node_id, &res->u.hello.node_id);
    pool_note_hello(&s->pool, conn, &res->u.hello);
    workers_note_hello(s, conn, &res->u.hello);
    if (other && s->route) { /* one name for several nodes: the previous node needs a new target */
        map_members(s, route_ring(s->route), s->member_target);
        nearest_note_ring(s, now_ms);
    }
    login_greeted(s, now_ms, conn);
    return 0;
}

/* ---- answers ----------------------------------------------------------------------------- */

static int ring_set(struct session *s, uint64_t now_ms, const struct wire_ring *ring)
{
    struct route *route;
    uint32_t *map;
    int r;

    if (s->route && ring->epoch < route_ring(s->route)->epoch)
        return 0;
    r = route_new(ring, &route);
    if (r < 0)
        return r;
    map = calloc(ring->n_members, sizeof(*map));
    if (!map) {
        route_free(route);
        return -ERR_NO_MEMORY;
    }
    meet_cluster(s, &ring->cluster_id, ring->space.seed); /* the hello may have come before it */
    map_members(s, ring, map);
    route_free(s->route);
    free(s->member_target);
    s->route = route;
    s->member_target = map;
    nearest_note_ring(s, now_ms);
    map_cache_follow(&s->maps, ring);
    bucket_cache_note_ring(&s->bucket_cache, ring);
    strong_note_buckets(s);
    if (ring->epoch > s->epoch_seen)
        s->epoch_seen = ring->epoch;
    return 0;
}

/* Programs index the results by their own items. */
static bool txn_answer_fits(const struct session_slot *r, const struct wire_txn_result *answer)
{
    size_t n_items = r->wire.u.txn.n_items;

    switch (answer->outcome) {
    case TXN_DONE:
        return n_items > 0 && answer->n_results == n_items;
    case TXN_REFUSED:
        return answer->refused < n_items && answer->n_results == 1;
    case TXN_RESERVED:
        return wire_txn_reserves(&r->wire.u.txn);
    case TXN_DONE_BEFORE:
        return n_items == 0 || slot_is_write(r);
    default:
        return answer->outcome == TXN_NOT_DONE && n_items == 0;
    }
}

static bool answer_fits(const struct session_slot *r, const struct wire_response *res)
{
    return res->type == op_table[r->wire.op].result &&
           (r->wire.op != OP_TXN || txn_answer_fits(r, &res->u.txn));
}

static uint32_t no_quorum_attempts(const struct session_slot *r)
{
    if (r->flags & SESSION_PATIENT)
        return SESSION_ATTEMPTS_MAX;
    return r->flags & SESSION_HASTY ? SESSION_HASTY_ATTEMPTS : SESSION_NO_QUORUM_ATTEMPTS;
}

/* Whether to retry after a refusal that wrote nothing: -1 no, 0 at once on another node, 1 after a
 * pause. */
static int refusal_repeats(struct session_slot *r, const struct wire_error *e)
{
    switch (e->code) {
    case ERR_DEADLINE:
        return r->late ? 1 : -1;
    case ERR_NOT_READY:
    case ERR_SHUTTING_DOWN:
    case ERR_TOO_MANY_CONNECTIONS:
        return 0;
    case ERR_OVERLOADED:
    case ERR_NO_MEMORY:
    case ERR_CLOCK:
    case ERR_NOT_OWNER:
    case ERR_NOT_YET:
    case ERR_FULL:
        return 1;
    case ERR_NO_QUORUM:
        return ++r->no_quorum < no_quorum_attempts(r) ? 1 : -1;
    case ERR_UNKNOWN_OUTCOME:
        return (slot_asks_outcome(r) ? e->retryable : slot_may_move(r)) ? 1 : -1;
    default: /* a code of a newer node: its reply says whether to retry */
        return !err_known(e->code) && e->retryable ? 1 : -1;
    }
}

/* Takes one retry from the budget for OVERLOADED. False if the budget is used up. */
static bool repeat_take(struct session *s)
{
    if (s->repeat_credit < SESSION_REPEAT_PER_SUCCESSES)
        return false;
    s->repeat_credit -= SESSION_REPEAT_PER_SUCCESSES;
    return true;
}

static void repeat_earn(struct session *s)
{
    if (s->repeat_credit < SESSION_REPEAT_BURST * SESSION_REPEAT_PER_SUCCESSES)
        s->repeat_credit++;
}

uint32_t slot_pause_ms(struct session *s, const struct session_slot *r)
{
    uint32_t pause = backoff_ms(SESSION_BACKOFF_FIRST_MS, SESSION_BACKOFF_MAX_MS, slot_n_tries(r));

    if (r->code == ERR_OVERLOADED && !repeat_take(s))
        pause = SESSION_OVERLOADED_MS;
    return backoff_jitter(pause, pool_random(&s->pool, UINT32_MAX));
}

/* True if a record newer than `until` blocked the write; e->actual is the version needed. The retry
 * continues the same write, so it needs neither REPEAT nor a pause. */
static bool needs_more(const struct session_slot *r, const struct wire_error *e)
{
    return op_writes(r->wire.op) && !r->is_strong && r->until && e->actual > r->until &&
           (e->code == ERR_DEADLINE || e->code == ERR_UNKNOWN_OUTCOME);
}

static bool reads_fields(const struct wire_request *req)
{
    for (size_t i = 0; req->op == OP_TXN && i < req->u.txn.n_items; i++)
        if (update_reads_fields(&req->u.txn.items[i].update))
            return true;
    return req->op == OP_UPDATE && update_reads_fields(&req->u.update);
}

/* The text of an UNSUPPORTED: for operations that an older node does not know, what to do. */
static const char *why_unsupported(const struct session_slot *r)
{
    const struct wire_request *req = &r->wire;
    unsigned int since = op_table[req->op].since;

    if (reads_fields(req))
        return "the node runs an older quoitd, which has no patches and no `where` conditions: "
               "upgrade every node, then run `quoit admin upgrade 6`";
    if (req->op == OP_TXN || (req->op == OP_UPDATE && req->u.update.condition == IF_AT_LEAST))
        return SESSION_NO_TXNS;
    if (req->op == OP_CHANGES || (req->op == OP_SCAN && req->u.scan.since))
        return SESSION_NO_FEEDS;
    if (req->op == OP_SCAN && req->u.scan.question)
        return SESSION_NO_MATCHES;
    if (req->op == OP_BARRIER)
        return "the node runs an older quoitd, which has no commit barriers: upgrade every node, "
               "then run `quoit admin upgrade 6`";
    if (since == LEVEL_STRONG)
        return SESSION_NO_UPDATES;
    if (req->op == OP_ACCESS && r->flags & SESSION_SECRET && !r->change)
        return LOGIN_NO_HASHES;
    if (since == LEVEL_ACCESS)
        return LOGIN_NO_USERS;
    if (req->op == OP_SCAN && req->u.scan.select)
        return SESSION_NO_SELECTS;
    if ((req->op == OP_SCAN && req->u.scan.is_range) || slot_has_stamp(r))
        return SESSION_NO_RANGES;
    if (since == LEVEL_BUCKETS || (req->op == OP_PUT && wire_life_is_set(&req->u.life)) ||
        (req->op == OP_SCAN && req->key.bucket > BUCKET_DEFAULT))
        return SESSION_TOO_OLD;
    return r->text;
}

void slot_note_refusal(struct session_slot *r, const struct wire_error *e)
{
    r->code = e->code;
    r->limit = e->limit;
    r->actual = e->actual;
    r->item = e->item;
    c_string_copy(r->text, sizeof(r->text), e->text);
}

/* A write that is sent at the last moment would end in doubt. */
static bool pause_fits(const struct session_slot *r, uint64_t now_ms, uint32_t pause_ms)
{
    return now_ms + pause_ms + r->timeout_ms / SESSION_LIMITED_LAST_SHARE < r->deadline_ms;
}

/* Gives a request of bulk work a new time-out while that work goes on. Returns the pause. */
static uint32_t pace_bulk(const struct session *s, struct session_slot *r, uint64_t now_ms,
                          uint32_t pause_ms)
{
    bool goes_on =
        now_ms < s->bulk_ms + r->timeout_ms || (r->n_limited > 0 && s->bulk_ms > r->limited_ms);

    if (!s->bulk_ms && s->n_pending > 1) /* refusals come before the first success does */
        return (uint32_t)min_u64(pause_ms, minus_u64(r->deadline_ms, now_ms) / 2 + 1);
    if (goes_on)
        r->n_overdue = 0;
    if (s->bulk_ms &&
        (goes_on || (!pause_fits(r, now_ms, pause_ms) && r->n_overdue++ < SESSION_OVERDUE_MAX)))
        r->deadline_ms = now_ms + pause_ms + r->timeout_ms;
    return pause_ms;
}

/* Scans, queries and watches pass on only the code and the text, so the text has the time too. The
 * Python package and quoit_retry_after_ms read it there. */
static void note_retry_after(struct session_slot *r, uint32_t ms)
{
    char tail[sizeof(SESSION_RETRY_AFTER "4294967295 ms")];

    snprintf(tail, sizeof(tail), SESSION_RETRY_AFTER "%u ms", ms);
    r->text[sizeof(r->text) - sizeof(tail)] = '\0';
    c_string_append(r->text, sizeof(r->text), "%s", tail);
    r->actual = ms;
}

/* A limit of the tenant has refused the request. The node is fine, and keeps a token for it. */
static void recv_limited(struct session *s, uint64_t now_ms, struct session_slot *r,
                         const struct wire_error *e)
{
    uint32_t pause_ms = min_u32(e->retry_after_ms, LIMIT_DEADLINE_MAX_MS);

    pause_ms += pool_random(&s->pool, pause_ms / SESSION_LIMITED_JITTER_SHARE + 1);
    if (r->flags & (SESSION_BULK | SESSION_PAGE) && !r->lost)
        pause_ms = pace_bulk(s, r, now_ms, pause_ms);
    slot_note_refusal(r, e);
    note_retry_after(r, e->retry_after_ms);
    r->wire.waited_ms += pause_ms;
    r->n_limited++;
    r->limited_ms = now_ms;
    slot_retry(s, r, now_ms, pause_fits(r, now_ms, pause_ms) ? pause_ms : pause_ms + r->timeout_ms);
}

/* Takes from a match what nodes of 0.3 refuse. False: it has nothing of the kind. */
static bool simplify_match(struct session_slot *r)
{
    /* It lies in the slot's own bytes. */
    struct wire_question *q =
        r->wire.op == OP_SCAN ? (struct wire_question *)r->wire.u.scan.question : NULL;

    if (!q || (q->exact.len == 0 && !q->qualified))
        return false;
    q->exact = (struct slice){0};
    q->qualified = 0;
    r->is_simplified = true;
    return true;
}

static void answer_refused(struct session *s, uint64_t now_ms, struct session_slot *r,
                           const struct wire_error *e)
{
    bool more = needs_more(r, e);
    uint32_t pause_ms = 0;
    int repeats;

    if (strong_refused(s, now_ms, r, e))
        return;
    if (e->code == ERR_LOGIN) {
        slot_note_refusal(r, e);
        login_request_refused(s, now_ms, r);
        return;
    }
    if (more) {
        r->needs = e->actual | SESSION_NEEDS_MASK;
        r->until = e->limit; /* the version that this finished attempt got */
    }
    /* DEADLINE before our own deadline means that the write reached the node after `until`. A
     * change of the cluster is not stamped: there it means that other nodes did not answer in
     * time. */
    r->late = e->code == ERR_DEADLINE && !more && slot_is_write(r) && !r->change &&
              now_ms < r->sent_ms + slot_told_ms(r, r->sent_ms);
    if (r->late)
        pool_ease(&s->pool, r->conn, r->sent_ms, now_ms);
    repeats = refusal_repeats(r, e);
    if (repeats < 0 && r->is_strong && r->lost && err_retryable(e->code))
        repeats = 1; /* a later answer may still lift the doubt */
    slot_note_refusal(r, e);
    if ((e->code == ERR_UNKNOWN_OUTCOME || e->code == ERR_INTERNAL) && slot_is_write(r))
        pause_ms = slot_doubt(r, now_ms);
    if (more) { /* no pause: another write to the key would raise the version needed */
        slot_again(s, r, now_ms, 0);
        return;
    }
    if (e->code == ERR_UNSUPPORTED && simplify_match(r)) {
        slot_again(s, r, now_ms, 0);
        return;
    }
    if (e->code == ERR_SHUTTING_DOWN)
        pool_leaving(&s->pool, r->conn, now_ms);
    if (e->code == ERR_NOT_READY)
        pool_unready(&s->pool, r->conn, now_ms);
    if (repeats < 0) {
        slot_fail(s, r, e->code, e->code == ERR_UNSUPPORTED ? why_unsupported(r) : r->text);
        return;
    }
    bool other = session_has_other(s, r, now_ms);
    if (!other) /* or the only connected node would be asked again and again */
        session_start_others(s, r, now_ms);
    /* A node that waits to be added, or stamps no writes, still has a ring that names other
     * nodes. */
    if (!other && (e->code == ERR_NOT_READY || e->code == ERR_CLOCK))
        session_ring_want(s, now_ms);
    if (repeats == 0 && other && slot_n_tries(r) - r->n_terms < s->pool.n_targets) {
        slot_again(s, r, now_ms, 0);
        return;
    }
    slot_again(s, r, now_ms, pause_ms + slot_pause_ms(s, r));
}

/* The node is shutting down and has answered every request that it accepted on this connection.
 * Requests still in flight had no effect and may go to another node. */
static void conn_goodbye(struct session *s, uint64_t now_ms, uint32_t conn,
                         const struct wire_error *e)
{
    struct pool_conn *c = pool_conn(&s->pool, conn);

    for (uint32_t n = c->flight.n; n > 0; n--)
        answer_refused(s, now_ms, &s->slots[c->flight.head], e);
    conn_refused(s, now_ms, conn, e);
}

/* Stored, but a lost attempt might still get a higher version than this one. */
static bool write_is_beaten(const struct session_slot *r, const struct wire_response *res)
{
    return r->above && res->type == RESULT_WRITE && res->u.write.version.hlc <= r->above;
}

static void note_buckets(struct session *s, const struct wire_bucket_result *list)
{
    if (list->epoch > s->epoch_seen)
        s->epoch_seen = list->epoch;
    bucket_cache_note_list(&s->bucket_cache, list);
    strong_note_buckets(s);
}

static void note_access(struct session *s, uint64_t now_ms, const struct session_slot *r,
                        const struct wire_access_result *result)
{
    if (result->epoch > s->epoch_seen)
        s->epoch_seen = result->epoch;
    if (r->flags & SESSION_OWN_PASSWORD)
        login_change_ended(s, now_ms, 0);
}

static int answer_ok(struct session *s, uint64_t now_ms, struct session_slot *r,
                     const struct wire_response *res, struct session_done *ret)
{
    bool internal = r->flags & SESSION_INTERNAL;
    int e = r->wire.op == OP_RING ? ring_set(s, now_ms, res->u.ring) : 0;

    if (e < 0) {
        slot_fail(s, r, -e, e == -ERR_NO_MEMORY ? "" : "the node sent an invalid ring");
        return 0;
    }
    if (r->wire.op == OP_RING && res->u.ring->epoch < s->epoch_seen) /* others know a newer one */
        pool_unready(&s->pool, r->conn, now_ms);
    if (r->wire.op == OP_MAP && bucket_is_own(r->wire.u.map.bucket))
        map_cache_note(&s->maps, r->wire.u.map.bucket, res->u.map,
                       s->route ? route_ring(s->route) : NULL);
    if (r->wire.op == OP_BUCKET)
        note_buckets(s, &res->u.bucket);
    if (r->wire.op == OP_INDEX && res->u.index.epoch > s->epoch_seen)
        s->epoch_seen = res->u.index.epoch;
    if (r->wire.op == OP_LIMITS && res->u.limits.epoch > s->epoch_seen)
        s->epoch_seen = res->u.limits.epoch;
    if (r->wire.op == OP_TRASH && res->u.trash.epoch > s->epoch_seen)
        s->epoch_seen = res->u.trash.epoch;
    if (r->wire.op == OP_STANDBY && res->u.standby.epoch > s->epoch_seen)
        s->epoch_seen = res->u.standby.epoch;
    if (r->wire.op == OP_FENCE && res->u.fence.epoch > s->epoch_seen)
        s->epoch_seen = res->u.fence.epoch;
    if (r->wire.op == OP_HEAL && res->u.heal.epoch > s->epoch_seen)
        s->epoch_seen = res->u.heal.epoch;
    if (r->wire.op == OP_ACCESS)
        note_access(s, now_ms, r, &res->u.access);
    if (r->is_strong)
        strong_answered(s, now_ms, r, res);
    if (internal) {
        s->ring_fetching = false;
        slot_free(s, r);
        return 0;
    }
    if (write_is_beaten(r, res)) {
        slot_again(s, r, now_ms, slot_pause_ms(s, r));
        return 0;
    }
    repeat_earn(s);
    if (r->flags & (SESSION_BULK | SESSION_PAGE) && op_touches_records(r->wire.op))
        s->bulk_ms = now_ms;
    if (slot_is_write(r)) {
        if (now_ms < r->sent_ms + (r->until_ms - r->sent_ms) / 2)
            pool_unease(&s->pool, r->conn, r->size);
        nearest_note_write(s, r, now_ms);
    }
    slot_finish(s, r, ret);
    ret->response = res;
    return 1;
}

/* The cluster was put back to a snapshot, so its ring may be older than all that we know. */
static void forget_epochs(struct session *s, uint64_t now_ms)
{
    s->epoch_seen = 1;
    s->bucket_cache = (struct bucket_cache){0};
    map_cache_deinit(&s->maps);
    if (s->route)
        route_outdate(s->route);
    session_ring_want(s, now_ms);
}

int session_answer(struct session *s, uint64_t now_ms, uint32_t conn,
                   const struct wire_response *res, struct session_done *ret)
{
    struct pool_conn *c = pool_conn(&s->pool, conn);
    uint32_t i = (uint32_t)res->id;
    struct session_slot *r;

    if (res->hlc > s->hlc)
        s->hlc = res->hlc;
    if (res->now) {
        c->now = res->now;
        c->now_ms = now_ms;
        pool_target_of(&s->pool, conn)->clock = (struct pool_reading){res->now, now_ms};
    }
    if (res->ring_epoch > s->epoch_seen)
        s->epoch_seen = res->ring_epoch;
    if (s->route && res->ring_epoch > route_ring(s->route)->epoch)
        session_ring_want(s, now_ms);
    if (res->id == SESSION_HELLO_ID)
        return hello_answer(s, now_ms, conn, res);
    if (res->id == 0) {
        if (res->error.code == ERR_SHUTTING_DOWN && pool_is_optional(&s->pool, conn))
            workers_goodbye(s, now_ms, conn);
        else if (res->error.code == ERR_SHUTTING_DOWN)
            conn_goodbye(s, now_ms, conn, &res->error);
        else
            conn_refused(s, now_ms, conn, &res->error);
        return 0;
    }
    if (i >= s->n_used)
        return res->id == SESSION_LOGIN_ID ? login_answered(s, now_ms, conn, res) : 0;
    r = &s->slots[i];
    if (!(r->is_hedged && hedge_takes_reply(s, conn, r, res)) &&
        (r->state != SLOT_FLIGHT || r->conn != conn || r->generation != (uint32_t)(res->id >> 32)))
        return 0; /* reply to an abandoned attempt */
    c->answer_ms = now_ms - r->sent_ms;
    if (c->answer_ms >= s->ranking.note_ms)
        late_note_reply(s, r, now_ms);
    if (res->error.code == ERR_SWITCHED) {
        cutover_refused(s, now_ms, r, res);
        return 0;
    }
    if (res->error.code == ERR_OVERLOADED && res->error.retry_after_ms) {
        recv_limited(s, now_ms, r, &res->error);
        return 0;
    }
    if (res->error.code) {
        answer_refused(s, now_ms, r, &res->error);
        if (res->error.is_rolled_back)
            forget_epochs(s, now_ms);
        return 0;
    }
    if (!answer_fits(r, res))
        return -ERR_BAD_REQUEST;
    c->served = true;
    return answer_ok(s, now_ms, r, res, ret);
}
