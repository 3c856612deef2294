/* session_choose: which connection a request takes.
 *
 * Order of preference: the key's primary owner, its other owners, the configured endpoints (rotated
 * per request to spread the load), any other node that is up. The first connection that is up and
 * not suspect wins. Connections to the nodes before it are started for later requests; a request
 * never waits for a better connection while a usable one is up.
 *
 * Where nodes differ in distance or lateness, session_nearest.c orders the owners instead, and the
 * next two rules choose only among the best.
 *
 * The first attempt of a hot key's get goes to the owner whose turn it is (hot_keys.h), if that is
 * up. Outside strong buckets, another get, put or delete that needs several replicas goes to any
 * owner for which such requests are queued already, so that those which a program starts together
 * take one write and one wake-up of a node. But none overtakes an unfinished write of its key.
 *
 * A lookup in a global index goes to an owner of the entries that it reads.
 *
 * A request that names a node of a feed goes to that node, while its connection is good.
 *
 * Two kinds of target are used only when nothing else is up: the one that failed this request last,
 * and one that is UNREADY. A LEAVING target is never used, because requests may be lost when it
 * closes its connections; other nodes are connected to instead.
 *
 * A request fails at once if every candidate has failed it, and one of them has refused the
 * handle's certificate or password: see is_refused.
 *
 * Endpoints may leave the cluster for good while the handle lives. A request with a key still has
 * the key's owners; a request without one falls back on the other members of the ring.
 */
#include "client/library/session/session_slot.h"
#include "proto/query/index_value.h"

#define CANDIDATES_MAX (LIMIT_SLOTS_MAX + POOL_ENDPOINTS_MAX)
/* Requests on a connection, queued or in flight, below which those for other primaries join them.
 * A longer run saves little more, and would leave the other nodes idle or pile up at a slow one. */
#define COMPANY_REQUESTS_MAX 32u
#define COMPANY_BYTES_MAX 4096u /* of such a request; a larger one costs more than its own write */

struct candidates {
    uint32_t targets[CANDIDATES_MAX];
    uint32_t n;
};

/* A partition of a bucket stands in this file as OWN_PARTITION | index of its map << OWN_BITS |
 * index of its interval. */
#define OWN_PARTITION (1u << 30)
#define OWN_BITS 20u

_Static_assert(LIMIT_INTERVALS_MAX <= 1u << OWN_BITS &&
                   LIMIT_BUCKETS_MAX <= OWN_PARTITION >> OWN_BITS,
               "both indices fit");

static uint32_t own_partition_of(const struct session *s, struct session_slot *r,
                                 const struct key *key, const struct wire_scan_request *scan)
{
    const struct map *map = map_cache_find(&s->maps, key->bucket);
    const struct map_interval *in = NULL;

    if (map && key->partition.len > 0)
        in = map_locate(map, s->route, key, &r->token);
    else if (map && scan->select && (in = map_aim(map, s->route, scan)))
        r->token = order_token(in->band, in->area, 0);
    r->has_token = in && in->partition;
    if (!r->has_token)
        return UINT32_MAX;
    return OWN_PARTITION | (uint32_t)(map - s->maps.list) << OWN_BITS |
           (uint32_t)(in - map->intervals);
}

static uint32_t owners_of(const struct session *s, uint32_t partition,
                          struct route_owner ret[LIMIT_SLOTS_MAX])
{
    const struct map *map;

    if (partition < OWN_PARTITION)
        return route_owners(s->route, partition, ret);
    map = &s->maps.list[(partition - OWN_PARTITION) >> OWN_BITS];
    return map_owners(map, &map->intervals[partition & ((1u << OWN_BITS) - 1)], ret);
}

/* Sorts the owners by preference. Returns how many are equally best. */
static uint32_t order_owners(const struct session *s, const struct session_slot *r,
                             uint32_t partition, struct route_owner *owners, uint32_t n,
                             uint64_t now_ms)
{
    if (now_ms >= s->ranking.until_ms)
        return n;
    return nearest_order(s, r,
                         partition < OWN_PARTITION ? route_ring(s->route)->primary[partition] : 0,
                         owners, n, now_ms);
}

/* True if ranking.best has what order_owners would find. */
static inline bool is_best_cached(const struct session *s, const struct session_slot *r,
                                  uint32_t partition, uint64_t now_ms)
{
    return now_ms >= s->ranking.best_ms && r->wire.op == OP_GET && partition < OWN_PARTITION &&
           (s->ranking.best[partition].slots || nearest_find_best(s, partition));
}

static uint32_t best_owners(const struct session *s, const struct session_slot *r,
                            uint32_t partition, uint64_t now_ms,
                            struct route_owner ret[LIMIT_SLOTS_MAX])
{
    uint32_t n = owners_of(s, partition, ret), n_best = 0;

    if (!is_best_cached(s, r, partition, now_ms))
        return order_owners(s, r, partition, ret, n, now_ms);
    for (uint32_t i = 0; i < n; i++) {
        if (s->ranking.best[partition].slots >> ret[i].slot & 1)
            ret[n_best++] = ret[i];
    }
    return n_best;
}

static uint32_t first_owner(const struct session *s, const struct session_slot *r,
                            uint32_t partition, uint64_t now_ms)
{
    struct route_owner owners[LIMIT_SLOTS_MAX];

    if (partition < OWN_PARTITION && now_ms >= s->ranking.until_ms)
        return route_primary(s->route, partition);
    if (is_best_cached(s, r, partition, now_ms))
        return s->ranking.best[partition].member;
    return best_owners(s, r, partition, now_ms, owners) > 0 ? owners[0].member : UINT32_MAX;
}

/* That of the first span. Its token leads to the worker that has the journal. */
static uint32_t followed_partition(const struct session *s, struct session_slot *r)
{
    const struct wire_changes_request *changes = r->wire.u.changes;
    uint32_t n_partitions = route_ring(s->route)->n_partitions;
    struct key key = {.bucket = changes->bucket, .partition = changes->range.key};

    if (changes->n_bounds > 0) {
        struct wire_selection first = {.low = changes->bounds[0], .high = changes->bounds[1]};

        return own_partition_of(s, r, &key, &(struct wire_scan_request){.select = &first});
    }
    if (changes->partitions[0] >= n_partitions)
        return UINT32_MAX;
    r->token = token_partition_first(changes->partitions[0], n_partitions);
    r->has_token = true;
    return changes->partitions[0];
}

static uint32_t partition_of(const struct session *s, struct session_slot *r)
{
    const struct wire_scan_request *scan = &r->wire.u.scan;
    uint8_t entry[INDEX_ENTRY_KEY_BYTES];
    struct key key = r->wire.key;

    if (r->wire.op == OP_CHANGES)
        return followed_partition(s, r);
    if (slot_entries(&r->wire)) {
        index_entry_key(scan->question->sought, scan_range_scope(&scan->range),
                        &route_ring(s->route)->space, entry);
        key = (struct key){.bucket = slot_entries(&r->wire), .partition = {entry, sizeof(entry)}};
    } else if (r->wire.op == OP_SCAN && scan->range.key.len > 0) {
        key.partition = scan->range.key;
    } else if (r->wire.op == OP_SCAN && !bucket_is_own(key.bucket)) {
        return scan->n_partitions == route_ring(s->route)->n_partitions ? scan->partition
                                                                        : UINT32_MAX;
    } else if (!op_touches_records(r->wire.op)) {
        return UINT32_MAX;
    }
    if (bucket_is_own(key.bucket))
        return own_partition_of(s, r, &key, scan);
    r->token = route_token(s->route, &key);
    r->has_token = true;
    return route_partition(s->route, r->token);
}

uint32_t session_owners(const struct session *s, struct session_slot *r,
                        struct route_owner ret[LIMIT_SLOTS_MAX])
{
    uint32_t partition = partition_of(s, r);

    return partition == UINT32_MAX ? 0 : owners_of(s, partition, ret);
}

static void candidate_add(struct candidates *c, uint32_t target)
{
    uint32_t i;

    if (target == POOL_NONE || c->n == CANDIDATES_MAX)
        return;
    for (i = 0; i < c->n; i++) {
        if (c->targets[i] == target)
            return;
    }
    c->targets[c->n++] = target;
}

static void candidates_fill(struct session *s, const struct session_slot *r, uint32_t partition,
                            uint64_t now_ms, struct candidates *c)
{
    struct route_owner owners[LIMIT_SLOTS_MAX];
    uint32_t i, n = 0;

    c->n = 0;
    if (partition != UINT32_MAX) {
        n = owners_of(s, partition, owners);
        order_owners(s, r, partition, owners, n, now_ms);
    }
    for (i = 0; i < n; i++)
        candidate_add(c, s->member_target[owners[i].member]);
    for (i = 0; i < s->pool.n_configured; i++)
        candidate_add(c, (s->rotor + i) % s->pool.n_configured);
    if (partition != UINT32_MAX || !s->route || s->config.direct)
        return;
    /* not rotated, so that a member that is already connected is chosen again */
    for (i = 0; i < route_ring(s->route)->n_members; i++)
        candidate_add(c, s->member_target[i]);
}

/* Chooses among a target's connections: the request's lane if it names one; else the one served by
 * the worker of the key's token, which saves a hop inside the node; else the next that is up. */
static uint32_t fixed_conn_for(struct session *s, const struct session_slot *r, uint32_t target)
{
    uint32_t lanes = s->pool.lanes, first = target * lanes, i, at, any = POOL_NONE;
    uint32_t n_workers = s->pool.targets[target]->n_workers;
    uint32_t worker = r->has_token && n_workers > 1 ? token_worker(r->token, n_workers) : POOL_NONE;
    const struct pool_conn *c;

    if (r->lane || lanes == 1)
        return first + (r->lane ? r->lane - 1 : 0) % lanes;
    for (i = 0; i < lanes; i++) {
        at = first + (s->rotor + i) % lanes;
        c = pool_conn(&s->pool, at);
        if (c->state != POOL_UP)
            continue;
        if (worker == POOL_NONE || c->worker == worker)
            return at;
        any = any == POOL_NONE ? at : any;
    }
    return any != POOL_NONE ? any : first + s->rotor % lanes;
}

static uint32_t conn_for(struct session *s, const struct session_slot *r, uint32_t target)
{
    return s->pool.is_auto ? workers_conn_for(s, r, target) : fixed_conn_for(s, r, target);
}

static bool leaving(const struct session *s, uint32_t target, uint64_t now_ms)
{
    return now_ms < s->pool.targets[target]->leaving_ms;
}

/* True if the target is neither LEAVING nor UNREADY. */
static bool willing(const struct session *s, uint32_t target, uint64_t now_ms)
{
    return !leaving(s, target, now_ms) && now_ms >= s->pool.targets[target]->unready_ms;
}

static bool conn_up(const struct session *s, uint32_t conn, uint64_t now_ms)
{
    return pool_conn(&s->pool, conn)->state == POOL_UP && !leaving(s, conn / s->pool.lanes, now_ms);
}

static bool conn_good(const struct session *s, const struct session_slot *r, uint32_t conn,
                      uint64_t now_ms)
{
    const struct pool_conn *c = pool_conn(&s->pool, conn);

    return c->state == POOL_UP && !c->suspect && conn / s->pool.lanes != r->avoid &&
           willing(s, conn / s->pool.lanes, now_ms);
}

/* Closes a suspect connection that has no requests: no request's deadline would ever close it. */
static void close_forgotten(struct session *s, uint32_t conn, uint64_t now_ms)
{
    struct pool_conn *c = pool_conn(&s->pool, conn);

    if (c->state != POOL_UP || !c->suspect || c->flight.n > 0 || c->queued.n > 0 ||
        now_ms < c->timeout_ms)
        return;
    pool_down(&s->pool, conn, "does not answer", now_ms);
    c->want_close = true;
    session_mark(s, conn);
}

void session_start(struct session *s, uint32_t conn, uint64_t now_ms)
{
    close_forgotten(s, conn, now_ms);
    if (!pool_start(&s->pool, conn, now_ms))
        return;
    pool_conn(&s->pool, conn)->want_connect = true;
    if (pool_conn(&s->pool, conn)->timeout_ms < s->wake_ms)
        s->wake_ms = pool_conn(&s->pool, conn)->timeout_ms;
    session_mark(s, conn);
}

static uint32_t choose_good(struct session *s, const struct session_slot *r,
                            const struct candidates *c, uint64_t now_ms)
{
    uint32_t i, j, conn;

    for (i = 0; i < c->n; i++) {
        conn = conn_for(s, r, c->targets[i]);
        if (!conn_good(s, r, conn, now_ms))
            continue;
        for (j = 0; j < i; j++)
            session_start(s, conn_for(s, r, c->targets[j]), now_ms);
        return conn;
    }
    return POOL_NONE;
}

static uint64_t begun_ms(const struct session_slot *r)
{
    return r->deadline_ms - r->timeout_ms;
}

/* True if the target has just refused a request with LOGIN, and would refuse this one too. */
static bool is_shut(const struct pool_target *t, const struct session_slot *r, uint64_t now_ms)
{
    return t->refusal.code == ERR_LOGIN && t->shut_ms >= begun_ms(r) && now_ms < t->unready_ms &&
           r->wire.op != OP_PING;
}

/* Anything that is up, the candidates first. */
static uint32_t choose_any(struct session *s, const struct session_slot *r,
                           const struct candidates *c, uint64_t now_ms)
{
    uint32_t i, conn;

    for (i = 0; i < c->n; i++) {
        conn = conn_for(s, r, c->targets[i]);
        if (conn_up(s, conn, now_ms) && !pool_conn(&s->pool, conn)->suspect &&
            !is_shut(pool_target_of(&s->pool, conn), r, now_ms))
            return conn;
    }
    for (i = 0; !s->config.direct && i < s->pool.n_targets; i++) {
        conn = conn_for(s, r, i);
        if (conn_good(s, r, conn, now_ms))
            return conn;
    }
    for (i = 0; i < c->n; i++) {
        conn = conn_for(s, r, c->targets[i]);
        if (conn_up(s, conn, now_ms) && !is_shut(pool_target_of(&s->pool, conn), r, now_ms))
            return conn;
    }
    return POOL_NONE;
}

static bool failed_since(const struct pool_target *t, uint64_t since_ms)
{
    return t->failures > 0 && t->failed_ms >= since_ms;
}

/* True if the target answers, but could not take a login yet. That is no failure of the node. */
static bool is_busy(const struct pool_target *t)
{
    return t->refusal.code && !t->refusal.is_final;
}

/* True if the target has failed during the request, or is not to be tried again yet. */
static bool has_failed(const struct pool_target *t, const struct session_slot *r, uint64_t now_ms)
{
    return failed_since(t, begun_ms(r)) || (t->failures > 0 && now_ms < t->retry_at_ms) ||
           is_shut(t, r, now_ms);
}

/* True if waiting is useless: all candidates have failed, and one has refused the handle. A refused
 * login would be refused everywhere. A failure of TLS may be the fault of one node, so the request
 * waits for a node that is only slow, or has been there before. */
static bool is_refused(const struct session *s, const struct session_slot *r,
                       const struct candidates *c, uint64_t now_ms)
{
    bool by_login = false, by_tls = false, may_return = false;

    for (uint32_t i = 0; i < c->n; i++) {
        const struct pool_target *t = s->pool.targets[c->targets[i]];

        if (!has_failed(t, r, now_ms) || is_busy(t))
            return false;
        by_login |= t->refusal.code == ERR_LOGIN;
        by_tls |= t->refusal.code == ERR_TLS;
        may_return |= !t->refusal.code && t->has_accepted;
    }
    return by_login || (by_tls && !may_return);
}

void session_blame(struct session *s, struct session_slot *r, uint64_t now_ms)
{
    for (uint32_t i = 0; i < s->pool.n_targets; i++) {
        const struct pool_target *t = s->pool.targets[i];

        if (!t->refusal.code || !has_failed(t, r, now_ms))
            continue;
        slot_note_refusal(
            r, &(struct wire_error){.code = t->refusal.code, .text = slice_str(t->reason)});
        r->conn = i * s->pool.lanes;
        if (t->refusal.code == ERR_LOGIN) /* it tells more than one node's bad certificate */
            return;
    }
}

/* True if the connection is being made, or is about to be made anew. */
static bool is_coming(const struct session *s, uint32_t conn)
{
    const struct pool_conn *c = pool_conn(&s->pool, conn);

    return c->state == POOL_CONNECTING || c->state == POOL_DRAINING;
}

/* When to dial a second node, because the only one that is being dialed has not answered its Hello.
 * The kernel of a stopped process accepts connections. */
static uint64_t second_dial_ms(struct session *s, const struct session_slot *r,
                               const struct candidates *c)
{
    for (uint32_t i = 0; s->ranking.is_on && c->n > 1 && s->pool.n_connecting == 1 && i < c->n;
         i++) {
        const struct pool_conn *first = pool_conn(&s->pool, conn_for(s, r, c->targets[i]));

        if (first->state == POOL_CONNECTING && first->step == POOL_STEP_HELLO)
            return first->dialed_ms + SESSION_SECOND_DIAL_MS;
    }
    return SESSION_WAIT_FOREVER;
}

/* Nothing is up: starts the first connection that may be started, or all when `wide`. */
static uint64_t start_some(struct session *s, struct session_slot *r, const struct candidates *c,
                           uint64_t now_ms)
{
    uint64_t retry = SESSION_WAIT_FOREVER, since = begun_ms(r), second_ms;
    uint32_t widen_ms = SESSION_WIDEN_MS < slot_share_ms(r) ? SESSION_WIDEN_MS : slot_share_ms(r);
    bool connecting = false, all_failed = true;
    const struct pool_target *t;
    uint32_t i, conn;

    if (is_refused(s, r, c, now_ms))
        return 0;
    for (i = 0; i < c->n; i++) {
        conn = conn_for(s, r, c->targets[i]);
        t = s->pool.targets[c->targets[i]];
        connecting |= is_coming(s, conn);
        all_failed &= has_failed(t, r, now_ms) && !is_busy(t);
    }
    if (!connecting && all_failed && (r->flags & SESSION_FAIL_FAST))
        return 0;
    for (i = 0; i < c->n; i++) {
        conn = conn_for(s, r, c->targets[i]);
        t = s->pool.targets[c->targets[i]];
        if (failed_since(t, since) && !is_busy(t) && (r->flags & SESSION_FAIL_FAST))
            continue; /* FAIL_FAST tries each node once */
        if (leaving(s, c->targets[i], now_ms)) {
            if (t->leaving_ms < retry)
                retry = t->leaving_ms;
            if (pool_conn(&s->pool, conn)->state == POOL_UP)
                continue;
        }
        if (r->wide || !connecting || now_ms >= second_dial_ms(s, r, c))
            session_start(s, conn, now_ms);
        connecting |= is_coming(s, conn);
        if (t->failures > 0 && t->retry_at_ms < retry)
            retry = t->retry_at_ms;
    }
    second_ms = second_dial_ms(s, r, c);
    r->dials_second = second_ms > now_ms && second_ms < now_ms + widen_ms;
    if (r->dials_second)
        return second_ms;
    if (connecting || retry > now_ms + widen_ms)
        return now_ms + widen_ms;
    return retry > now_ms ? retry : now_ms + 1;
}

/* For a get of a hot key: the connection to the owner whose turn it is. POOL_NONE for any other
 * request, and while that connection is not good. */
static uint32_t choose_in_turn(struct session *s, const struct session_slot *r, uint32_t partition,
                               uint64_t now_ms)
{
    struct route_owner owners[LIMIT_SLOTS_MAX];
    uint32_t n, target, conn;

    if (op_writes(r->wire.op))
        hot_keys_note_write(&s->hot, r->token, now_ms);
    if (r->wire.op != OP_GET || r->conn != POOL_NONE ||
        !hot_keys_note_read(&s->hot, r->token, now_ms))
        return POOL_NONE;
    if (hot_keys_is_written(&s->hot, r->token, now_ms) &&
        (r->wire.level == LEVEL_ONE ||
         bucket_cache_find(&s->bucket_cache, r->wire.key.bucket) == BUCKET_CACHE_STRONG))
        return POOL_NONE;
    n = best_owners(s, r, partition, now_ms, owners);
    if (n < 2)
        return POOL_NONE;
    target = s->member_target[owners[hot_keys_turn(&s->hot, r->token, s->config.seed, n)].member];
    if (target == POOL_NONE)
        return POOL_NONE;
    conn = conn_for(s, r, target);
    if (conn_good(s, r, conn, now_ms))
        return conn;
    session_start(s, conn, now_ms);
    return POOL_NONE;
}

static bool may_join(const struct session_slot *r)
{
    return (r->wire.op == OP_GET || r->wire.op == OP_PUT || r->wire.op == OP_DELETE) &&
           r->size <= COMPANY_BYTES_MAX;
}

/* True if a request that is queued on the connection now leaves in one write with another. */
static bool has_company(const struct session *s, const struct pool_conn *c)
{
    return c->queued.n > 0 && c->queued.n + c->flight.n < COMPANY_REQUESTS_MAX &&
           conn_has_room(c) && may_join(&s->slots[c->queued.tail]);
}

/* The owner that has an unfinished write of the request's key, or for a get at `one` has just
 * acknowledged a write. POOL_NONE if there is none. */
static uint32_t writer_of(const struct session *s, const struct session_slot *r, uint32_t partition,
                          uint64_t now_ms)
{
    struct route_owner owners[LIMIT_SLOTS_MAX];
    uint32_t writer = workers_target_of_write(s, r->key_hash), n;

    if (writer == POOL_NONE && r->wire.op == OP_GET && r->wire.level == LEVEL_ONE)
        writer = nearest_writer(s, r, now_ms);
    n = writer == POOL_NONE ? 0 : owners_of(s, partition, owners);
    for (uint32_t i = 0; i < n; i++) {
        if (s->member_target[owners[i].member] == writer)
            return writer;
    }
    return POOL_NONE;
}

/* For the first attempt of a request that any owner coordinates equally well: the connection to its
 * key's writer, or to the first owner on which it has company. Else `primary`. At `one` the
 * primary's memory has the key, and a strong key may need the primary as its leader. Without the
 * ranking, nothing would remember where a write has gone. */
static uint32_t choose_in_company(struct session *s, const struct session_slot *r,
                                  uint32_t partition, uint32_t primary, uint64_t now_ms)
{
    struct route_owner owners[LIMIT_SLOTS_MAX];
    uint32_t n, writer;

    if (r->conn != POOL_NONE || !r->key_hash ||
        bucket_cache_find(&s->bucket_cache, r->wire.key.bucket) != BUCKET_CACHE_OTHER)
        return primary;
    if ((writer = writer_of(s, r, partition, now_ms)) != POOL_NONE) {
        uint32_t conn = conn_for(s, r, writer);

        return conn_good(s, r, conn, now_ms) ? conn : primary;
    }
    if (s->dirty_head == POOL_NONE || !may_join(r) || r->wire.level == LEVEL_ONE ||
        (r->wire.op != OP_GET && !s->ranking.is_on))
        return primary;
    n = best_owners(s, r, partition, now_ms, owners);
    for (uint32_t i = 0; n > 1 && i < n; i++) {
        uint32_t target = s->member_target[owners[i].member];
        uint32_t conn = target == POOL_NONE ? POOL_NONE : conn_for(s, r, target);

        if (conn != POOL_NONE && has_company(s, pool_conn(&s->pool, conn)) &&
            conn_good(s, r, conn, now_ms))
            return conn;
    }
    return primary;
}

/* For a request that names a node: the connection to it. POOL_NONE for any other request,
 * and while that connection is not good. */
static uint32_t choose_followed(struct session *s, const struct session_slot *r, uint64_t now_ms)
{
    const struct wire_id *node = NULL;

    if (r->wire.op == OP_CHANGES)
        node = &r->wire.u.changes->node;
    else if (r->wire.op == OP_BARRIER)
        node = &r->wire.u.barrier->node;
    else if (r->wire.op == OP_SCAN && r->wire.u.scan.since)
        node = &r->wire.u.scan.since->node;
    for (uint32_t i = 0; node && i < route_ring(s->route)->n_members; i++) {
        uint32_t conn;

        if (s->member_target[i] == POOL_NONE ||
            !wire_id_equal(&route_ring(s->route)->members[i].id, node))
            continue;
        conn = conn_for(s, r, s->member_target[i]);
        if (conn_good(s, r, conn, now_ms))
            return conn;
        session_start(s, conn, now_ms);
    }
    return POOL_NONE;
}

uint32_t session_choose(struct session *s, struct session_slot *r, uint64_t now_ms,
                        uint64_t *ret_wake)
{
    uint32_t partition = UINT32_MAX, member, conn;
    struct candidates c;

    if (s->route && !s->config.direct) {
        partition = partition_of(s, r);
        conn = r->flags & SESSION_PAGE || r->wire.op == OP_BARRIER ? choose_followed(s, r, now_ms)
                                                                   : POOL_NONE;
        if (conn != POOL_NONE)
            return conn;
    }
    if (partition != UINT32_MAX) {
        if (now_ms >= s->ranking.ping_ms)
            ping_nodes(s, now_ms);
        conn = choose_in_turn(s, r, partition, now_ms);
        if (conn != POOL_NONE)
            return conn;
        /* the usual case, without a list */
        member = first_owner(s, r, partition, now_ms);
        if (member != UINT32_MAX && s->member_target[member] != POOL_NONE) {
            conn = conn_for(s, r, s->member_target[member]);
            if (conn_good(s, r, conn, now_ms))
                return choose_in_company(s, r, partition, conn, now_ms);
        }
    }
    candidates_fill(s, r, partition, now_ms, &c);
    conn = choose_good(s, r, &c, now_ms);
    if (conn == POOL_NONE)
        conn = choose_any(s, r, &c, now_ms);
    if (conn == POOL_NONE)
        *ret_wake = start_some(s, r, &c, now_ms);
    return conn;
}

bool session_has_other(struct session *s, const struct session_slot *r, uint64_t now_ms)
{
    uint32_t i, own = r->conn / s->pool.lanes;
    uint32_t n = s->config.direct ? s->pool.n_configured : s->pool.n_targets;
    const struct pool_conn *c;

    for (i = 0; i < n; i++) {
        c = pool_conn(&s->pool, conn_for(s, r, i));
        if (i != own && c->state == POOL_UP && !c->suspect && willing(s, i, now_ms))
            return true;
    }
    return false;
}

uint32_t session_choose_free(struct session *s, struct session_slot *r, uint64_t now_ms)
{
    uint32_t i, conn, lanes = s->pool.lanes, n_lanes = s->pool.is_auto ? 1 : lanes;
    struct candidates c;

    candidates_fill(s, r, s->route && !s->config.direct ? partition_of(s, r) : UINT32_MAX, now_ms,
                    &c);
    for (i = 0; i < c.n * n_lanes; i++) {
        conn = c.targets[i / n_lanes] * lanes + i % n_lanes;
        /* on its own node it would overtake its key's earlier requests */
        if (s->pool.is_auto ? conn / lanes == r->conn / lanes
                            : r->lane && conn % lanes != r->conn % lanes)
            continue;
        if (conn_good(s, r, conn, now_ms) && pool_conn(&s->pool, conn)->queued.n == 0 &&
            conn_has_room(pool_conn(&s->pool, conn)))
            return conn;
    }
    return POOL_NONE;
}

bool session_start_others(struct session *s, struct session_slot *r, uint64_t now_ms)
{
    uint32_t i, conn, own = r->conn / s->pool.lanes;
    struct candidates c;
    bool any = false;

    candidates_fill(s, r, s->route && !s->config.direct ? partition_of(s, r) : UINT32_MAX, now_ms,
                    &c);
    for (i = 0; i < c.n; i++) {
        if (c.targets[i] == own)
            continue;
        conn = conn_for(s, r, c.targets[i]);
        session_start(s, conn, now_ms);
        any |= pool_conn(&s->pool, conn)->state == POOL_CONNECTING;
    }
    return any;
}
