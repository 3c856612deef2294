/* session: see session.h. This file has the life of a request; session_choose.c chooses its
 * connection, session_encode.c makes its frame, and session_answer.c handles replies. */
#include "client/library/session/session.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/library/session/session_slot.h"
#include "proto/tls/crypto.h"

/* ---- lists of slots ---------------------------------------------------------------------- */

static const struct pool_list list_empty = {.head = POOL_NONE, .tail = POOL_NONE};

static void list_push(struct session *s, struct pool_list *l, uint32_t i)
{
    struct session_slot *r = &s->slots[i];

    r->next = POOL_NONE;
    r->prev = l->tail;
    if (l->tail == POOL_NONE)
        l->head = i;
    else
        s->slots[l->tail].next = i;
    l->tail = i;
    l->n++;
}

static void list_remove(struct session *s, struct pool_list *l, uint32_t i)
{
    struct session_slot *r = &s->slots[i];

    assert(l->n > 0);
    if (r->prev == POOL_NONE)
        l->head = r->next;
    else
        s->slots[r->prev].next = r->next;
    if (r->next == POOL_NONE)
        l->tail = r->prev;
    else
        s->slots[r->next].prev = r->prev;
    l->n--;
}

static inline struct pool_list *list_of(struct session *s, const struct session_slot *r)
{
    switch ((enum slot_state)r->state) {
    case SLOT_FREE:
        return &s->free;
    case SLOT_WAIT:
        return &s->wait;
    case SLOT_QUEUED:
        return &pool_conn(&s->pool, r->conn)->queued;
    case SLOT_FLIGHT:
        return &pool_conn(&s->pool, r->conn)->flight;
    case SLOT_DONE:
        return &s->done;
    }
    assert(0 && "a slot is in one of these states");
    return &s->free;
}

static bool is_long_poll_of_conn(const struct session_slot *r)
{
    return r->is_long_poll && (r->state == SLOT_QUEUED || r->state == SLOT_FLIGHT);
}

void slot_move(struct session *s, struct session_slot *r, enum slot_state state, uint32_t conn)
{
    uint32_t i = (uint32_t)(r - s->slots);

    list_remove(s, list_of(s, r), i);
    if (is_long_poll_of_conn(r))
        pool_conn(&s->pool, r->conn)->n_long_polls--;
    if (r->state == SLOT_FLIGHT) {
        struct pool_conn *c = pool_conn(&s->pool, r->conn);

        c->flight_bytes -= r->is_long_poll ? 0 : r->size;
        if (c->queued.n > 0 || c->state == POOL_DRAINING)
            session_mark(s, r->conn); /* there is room in flight again, or it can be closed */
    }
    if (r->key_link && state != SLOT_QUEUED && state != SLOT_FLIGHT)
        workers_forget(r);
    r->state = (uint8_t)state;
    if (conn != POOL_NONE)
        r->conn = conn;
    if (is_long_poll_of_conn(r))
        pool_conn(&s->pool, r->conn)->n_long_polls++;
    else if (r->state == SLOT_FLIGHT)
        pool_conn(&s->pool, r->conn)->flight_bytes += r->size;
    list_push(s, list_of(s, r), i);
}

void slot_wake_at(struct session *s, uint64_t ms)
{
    if (ms < s->wake_ms)
        s->wake_ms = ms;
}

/* ---- set-up ------------------------------------------------------------------------------ */

int session_init(struct session *s, const struct session_config *config)
{
    *s = (struct session){.config = *config,
                          .id_state = config->seed,
                          .free = list_empty,
                          .wait = list_empty,
                          .done = list_empty,
                          .dirty_head = POOL_NONE,
                          .dirty_tail = POOL_NONE,
                          .repeat_credit = SESSION_REPEAT_BURST * SESSION_REPEAT_PER_SUCCESSES,
                          .wake_ms = SESSION_WAIT_FOREVER};
    pool_init(&s->pool, config->lanes, config->seed);
    nearest_init(s);
    /* one more than the caller may use: the fetch of the ring is never refused */
    s->slots = calloc((size_t)config->requests_max + 1, sizeof(*s->slots));
    if (!s->slots)
        return -ERR_NO_MEMORY;
    s->n_slots = config->requests_max + 1;
    return 0;
}

void session_deinit(struct session *s)
{
    uint32_t i;

    for (i = 0; i < s->n_used; i++)
        buf_deinit(&s->slots[i].bytes);
    buffer_pool_free_all(&s->buffer_pool);
    free(s->slots);
    free(s->by_key);
    nearest_deinit(s);
    free(s->member_target);
    route_free(s->route);
    map_cache_deinit(&s->maps);
    pool_deinit(&s->pool);
    login_wipe(&s->login);
    *s = (struct session){0};
}

int session_add_endpoint(struct session *s, struct slice address)
{
    return pool_add(&s->pool, address, true);
}

/* ---- actions to hand out ----------------------------------------------------------------- */

void session_mark(struct session *s, uint32_t conn)
{
    struct pool_conn *c = pool_conn(&s->pool, conn);

    if (c->in_dirty)
        return;
    c->in_dirty = true;
    c->dirty_next = POOL_NONE;
    if (s->dirty_tail == POOL_NONE)
        s->dirty_head = conn;
    else
        pool_conn(&s->pool, s->dirty_tail)->dirty_next = conn;
    s->dirty_tail = conn;
}

static void unmark_head(struct session *s)
{
    struct pool_conn *c = pool_conn(&s->pool, s->dirty_head);

    c->in_dirty = false;
    s->dirty_head = c->dirty_next;
    if (s->dirty_head == POOL_NONE)
        s->dirty_tail = POOL_NONE;
}

/* ---- the end of a request ---------------------------------------------------------------- */

static const char *address_of(const struct session *s, const struct session_slot *r)
{
    return r->conn == POOL_NONE ? "" : pool_target_of(&s->pool, r->conn)->address;
}

/* Raises the generation, so that no late reply matches the slot. Skips 0 when it wraps: id 0
 * addresses the connection itself. */
static void slot_renew(struct session_slot *r)
{
    if (++r->generation == 0)
        r->generation = 1;
}

void slot_free(struct session *s, struct session_slot *r)
{
    slot_move(s, r, SLOT_FREE, POOL_NONE);
    s->bytes -= r->size;
    if (!(r->flags & SESSION_INTERNAL))
        s->n_pending--;
    if (r->flags & SESSION_PAGE)
        s->n_pages--;
    if (r->flags & SESSION_SECRET)
        crypto_wipe(r->bytes.data, r->bytes.len);
    if (r->bytes.cap > SESSION_KEEP_BYTES)
        buffer_pool_release(&s->buffer_pool, &r->bytes);
    r->bytes.len = 0;
    slot_renew(r);
}

void slot_finish(struct session *s, struct session_slot *r, struct session_done *ret)
{
    *ret = (struct session_done){.op = r->wire.op,
                                 .address = address_of(s, r),
                                 .attempts = r->attempts,
                                 .change = r->change,
                                 .is_strong = r->is_strong,
                                 .was_in_doubt = r->lost,
                                 .may_be_second = r->is_strong ? r->is_anew : r->lost,
                                 .is_write = slot_is_write(r),
                                 .is_simplified = r->is_simplified,
                                 .sender = r->sender,
                                 .asked = &r->wire,
                                 .callback = r->callback,
                                 .take = r->take,
                                 .ctx = r->ctx,
                                 .told = r->told};
    slot_free(s, r);
}

void slot_fail(struct session *s, struct session_slot *r, int code, const char *text)
{
    if (r->lost && r->is_strong && code != ERR_UNKNOWN_OUTCOME) {
        strong_tell_doubt(r, code);
        text = r->text;
    }
    if (r->lost && slot_is_write(r)) {
        code = ERR_UNKNOWN_OUTCOME;
        if (slot_may_repeat(r)) /* the `until` of its lost attempts has passed */
            s->hlc = slot_hlc_after(s, r);
    }
    if (code != r->code || code == ERR_UNKNOWN_OUTCOME)
        r->item = 0;
    r->code = code;
    if (text != r->text)
        snprintf(r->text, sizeof(r->text), "%s", text ? text : "");
    if (r->flags & SESSION_OWN_PASSWORD)
        login_change_ended(s, 0, code);
    if (r->flags & SESSION_INTERNAL) {
        s->ring_fetching = false;
        slot_free(s, r);
        return;
    }
    slot_move(s, r, SLOT_DONE, POOL_NONE);
}

/* Fails a request that is past its deadline or gets no further attempt, with the most telling
 * error. */
static void slot_expire(struct session *s, struct session_slot *r)
{
    bool sent = r->state == SLOT_FLIGHT;

    if (sent && slot_is_write(r))
        slot_doubt(r, r->deadline_ms);
    s->hlc = slot_hlc_after(s, r); /* later writes of this handle win over the lost attempts */
    if (sent && slot_is_write(r)) {
        slot_fail(s, r, ERR_UNKNOWN_OUTCOME, "no answer in time");
    } else if (r->code) { /* the last refusal says more than the clock */
        slot_fail(s, r, r->code, r->text);
    } else if (sent || r->attempts > 0) {
        slot_fail(s, r, ERR_DEADLINE, "no answer in time");
    } else if (r->state == SLOT_QUEUED) {
        slot_fail(s, r, ERR_DEADLINE, "the deadline passed before the request could be sent");
    } else {
        slot_fail(s, r, ERR_UNREACHABLE, s->pool.targets[0]->reason);
    }
}

/* ---- attempts ---------------------------------------------------------------------------- */

/* Finds a connection, or waits for one. The slot is in WAIT. */
static void slot_route(struct session *s, struct session_slot *r, uint64_t now_ms)
{
    uint64_t wake = 0;
    uint32_t conn;

    r->key_hash = s->by_key ? workers_hash_key(r) : 0;
    conn = session_choose(s, r, now_ms, &wake);
    r->delayed = false;
    if (conn != POOL_NONE) {
        slot_move(s, r, SLOT_QUEUED, conn);
        session_mark(s, conn);
        if (r->key_hash)
            workers_note_queued(s, r, now_ms);
        r->attempt_ms = now_ms + slot_share_ms(r);
        slot_wake_at(s, r->attempt_ms);
        return;
    }
    if (wake == 0) {
        session_blame(s, r, now_ms);
        slot_fail(s, r, r->code ? r->code : ERR_UNREACHABLE,
                  r->code ? r->text : s->pool.targets[0]->reason);
        return;
    }
    r->attempt_ms = wake;
    slot_wake_at(s, wake < r->deadline_ms ? wake : r->deadline_ms);
}

/* No limit on attempts after refusals for a newer record: each means that another write got
 * through. Nor for a strong write, which gives up a doubt only at its deadline. */
static bool slot_is_spent(const struct session_slot *r)
{
    return slot_n_tries(r) >= SESSION_ATTEMPTS_MAX && !r->needs &&
           !(r->is_strong && slot_is_write(r));
}

void slot_retry(struct session *s, struct session_slot *r, uint64_t now_ms, uint32_t delay_ms)
{
    slot_renew(r);
    slot_move(s, r, SLOT_WAIT, POOL_NONE);
    if (slot_is_spent(r) || now_ms + delay_ms >= r->deadline_ms) {
        if (!r->above || now_ms >= r->deadline_ms) {
            slot_expire(s, r);
            return;
        }
        /* until no lost attempt can be stamped any more */
        delay_ms = (uint32_t)(r->deadline_ms - now_ms);
    }
    if (delay_ms == 0) {
        slot_route(s, r, now_ms);
        return;
    }
    r->delayed = true;
    r->attempt_ms = now_ms + delay_ms;
    slot_wake_at(s, r->attempt_ms);
}

void slot_again(struct session *s, struct session_slot *r, uint64_t now_ms, uint32_t delay_ms)
{
    if (r->conn != POOL_NONE)
        r->avoid = r->conn / s->pool.lanes;
    slot_retry(s, r, now_ms, delay_ms);
}

uint32_t slot_doubt(struct session_slot *r, uint64_t now_ms)
{
    if (r->is_strong) {
        strong_doubt(r);
        return 0;
    }
    r->lost = true;
    if (r->until > r->above)
        r->above = r->until;
    return r->until_ms > now_ms ? (uint32_t)(r->until_ms - now_ms) : 0;
}

void slot_lose(struct session *s, struct session_slot *r, uint64_t now_ms)
{
    uint32_t delay_ms = slot_is_write(r) ? slot_doubt(r, now_ms) : 0;

    if (slot_may_move(r))
        slot_again(s, r, now_ms, delay_ms);
    else
        slot_fail(s, r, ERR_UNKNOWN_OUTCOME, "the connection was lost before the answer");
}

void session_route_waiting(struct session *s, uint64_t now_ms)
{
    uint32_t i, next;

    for (i = s->wait.head; i != POOL_NONE; i = next) {
        next = s->slots[i].next;
        if (!s->slots[i].delayed)
            slot_route(s, &s->slots[i], now_ms);
    }
}

/* ---- submit ------------------------------------------------------------------------------ */

static int request_check(const struct wire_request *req)
{
    int r = op_has_key(req->op) ? key_check(&req->key) : 0;
    size_t bytes = wire_request_value_bytes(req);

    if (r == 0 && (bytes > LIMIT_VALUE_BYTES || bytes < req->value.len)) /* or the sum wraps */
        return -ERR_VALUE_TOO_LARGE;
    return r;
}

/* Returns the slot freed last, or POOL_NONE if all are taken. That slot still has its buffer, and
 * slots beyond the peak number of requests stay untouched. */
static uint32_t slot_find(struct session *s)
{
    if (s->free.tail == POOL_NONE && s->n_used < s->n_slots) {
        slot_renew(&s->slots[s->n_used]);
        list_push(s, &s->free, s->n_used++);
    }
    return s->free.tail;
}

static int submit(struct session *s, uint64_t now_ms, const struct session_request *req)
{
    uint32_t i = slot_find(s);
    struct session_slot *r;
    int e;

    if (i == POOL_NONE)
        return -ERR_FULL;
    r = &s->slots[i];
    /* A watch has a few large requests, and bursts of small ones that shuffle the free slots.
     * Over hours, every slot would come to keep a large buffer. */
    if (req->flags & SESSION_PAGE)
        buf_deinit(&r->bytes);
    e = slot_fill(s, r, req);
    if (e < 0)
        return e;
    slot_reset(r, now_ms, req->timeout_ms);
    s->bytes += r->size;
    if (r->flags & SESSION_PAGE)
        s->n_pages++;
    s->rotor++;
    slot_move(s, r, SLOT_WAIT, POOL_NONE);
    slot_route(s, r, now_ms);
    return 0;
}

static void ring_fetch(struct session *s, uint64_t now_ms)
{
    struct session_request req = {
        .wire.op = OP_RING, .timeout_ms = SESSION_RING_TIMEOUT_MS, .flags = SESSION_INTERNAL};

    s->ring_wanted = false;
    s->ring_fetching = true;
    s->ring_next_ms = now_ms + SESSION_RING_PAUSE_MS;
    if (submit(s, now_ms, &req) < 0)
        s->ring_fetching = false;
}

void session_ring_want(struct session *s, uint64_t now_ms)
{
    if (s->config.direct || s->ring_fetching)
        return;
    if (now_ms >= s->ring_next_ms) {
        ring_fetch(s, now_ms);
    } else {
        s->ring_wanted = true;
        slot_wake_at(s, s->ring_next_ms);
    }
}

/* A map takes the slot that is kept for the ring. The next request for its bucket tries again. */
static void map_want(struct session *s, uint64_t now_ms, uint32_t bucket)
{
    struct session_request req = {.wire = {.op = OP_MAP, .u.map.bucket = bucket},
                                  .timeout_ms = SESSION_RING_TIMEOUT_MS,
                                  .flags = SESSION_INTERNAL};

    if (s->config.direct || s->ring_fetching ||
        !map_cache_is_due(&s->maps, bucket, route_ring(s->route), now_ms))
        return;
    s->ring_fetching = true;
    if (submit(s, now_ms, &req) < 0)
        s->ring_fetching = false;
}

bool session_has_room(const struct session *s, size_t bytes)
{
    /* a request of any size is taken when it is alone */
    return s->n_pending < s->config.requests_max &&
           (s->n_pending == s->n_pages || s->bytes + bytes <= s->config.bytes_max);
}

int session_submit(struct session *s, uint64_t now_ms, const struct session_request *req)
{
    const struct wire_request *wire = &req->wire;
    size_t bytes =
        wire->op == OP_TXN ? wire_txn_bytes(&wire->u.txn) : wire_request_value_bytes(wire);
    uint32_t bucket = bucket_plain_id(bucket_cache_follow(&s->bucket_cache, wire->key.bucket));
    int e = request_check(wire);

    if (e < 0)
        return e;
    if (s->closed)
        return -ERR_CLOSED;
    if (!session_has_room(s, wire->key.partition.len + bytes))
        return -ERR_FULL;
    if (!s->route && (wire->op == OP_PUT || wire->op == OP_DELETE) &&
        bucket_cache_find(&s->bucket_cache, bucket) == BUCKET_CACHE_NOT_KNOWN)
        session_ring_want(s, now_ms); /* it tells whether the write can be repeated */
    s->n_pending++;
    e = submit(s, now_ms, req);
    if (e < 0) {
        s->n_pending--;
        return e;
    }
    if (!s->route && ++s->n_submitted >= SESSION_ROUTE_AFTER)
        session_ring_want(s, now_ms);
    else if (bucket_is_own(bucket) && s->route && wire->op != OP_MAP)
        map_want(s, now_ms, slot_entries(wire) ? slot_entries(wire) : bucket);
    return 0;
}

void session_withdraw(struct session *s, const void *owner)
{
    if (s->local.told == owner)
        s->local.take = NULL;
    for (uint32_t i = 0; i < s->n_used; i++) {
        struct session_slot *r = &s->slots[i];

        if (r->state != SLOT_FREE && r->take && r->told == owner)
            slot_free(s, r);
    }
}

/* ---- sending ----------------------------------------------------------------------------- */

void session_block(struct session *s, uint32_t conn, bool blocked)
{
    struct pool_conn *c = pool_conn(&s->pool, conn);

    c->blocked = blocked;
    if (!blocked && c->queued.n > 0)
        session_mark(s, conn);
}

static bool next_done(struct session *s, struct session_action *ret)
{
    struct session_slot *r;

    if (s->done.head == POOL_NONE)
        return false;
    r = &s->slots[s->done.head];
    ret->type = SESSION_DONE;
    slot_finish(s, r, &ret->done);
    ret->done.code = -r->code;
    ret->done.text =
        slice_str(r->text); /* the slot is free, its text stays until it is used again */
    ret->done.limit = r->limit;
    ret->done.actual = r->actual;
    ret->done.item = r->item;
    return true;
}

/* True if a queued request is not worth sending. Either its deadline has passed because the program
 * did not poll, or most of its time-out went by in the queue and the rest is too short for a reply:
 * it would only delay the requests behind it. */
static bool is_in_vain(const struct pool_conn *c, const struct session_slot *r, uint64_t now_ms)
{
    uint64_t left_ms = r->deadline_ms > now_ms ? r->deadline_ms - now_ms : 0;

    return left_ms == 0 ||
           (c->flight.n > 0 && left_ms < r->timeout_ms / 2 && left_ms <= c->answer_ms);
}

static void drop_in_vain(struct session *s, struct pool_conn *c, uint64_t now_ms)
{
    struct session_slot *r;

    while (c->queued.n > 0) {
        r = &s->slots[c->queued.head];
        if (!is_in_vain(c, r, now_ms))
            return;
        if (r->above) /* fail only after the `until` of its lost attempt */
            slot_again(s, r, now_ms, r->timeout_ms);
        else
            slot_expire(s, r);
    }
}

static bool next_of_conn(struct session *s, uint32_t conn, uint64_t now_ms,
                         struct session_action *ret)
{
    struct pool_conn *c = pool_conn(&s->pool, conn);

    ret->conn = conn;
    if (c->state == POOL_DRAINING && c->flight.n == 0)
        session_drop(s, now_ms, conn, "");
    if (c->want_close) {
        c->want_close = false;
        ret->type = SESSION_CLOSE;
        return true;
    }
    if (c->want_connect) {
        c->want_connect = false;
        ping_note_dial(s, now_ms);
        ret->type = SESSION_CONNECT;
        ret->address = pool_target_of(&s->pool, conn)->address;
        return true;
    }
    if (c->want_login) {
        c->want_login = false;
        ret->type = SESSION_LOGIN;
        return true;
    }
    if (c->want_probe) {
        c->want_probe = false;
        ret->type = SESSION_PROBE;
        return true;
    }
    if (c->want_ping) {
        c->want_ping = false;
        ret->type = SESSION_PING;
        return true;
    }
    drop_in_vain(s, c, now_ms);
    if (c->queued.n > 0 && conn_has_room(c)) {
        ret->type = SESSION_SEND;
        ret->slot = c->queued.head;
        return true;
    }
    return false;
}

bool session_next(struct session *s, uint64_t now_ms, struct session_action *ret)
{
    if (s->ring_wanted && now_ms >= s->ring_next_ms)
        session_ring_want(s, now_ms);
    while (s->dirty_head != POOL_NONE) {
        if (next_of_conn(s, s->dirty_head, now_ms, ret))
            return true;
        unmark_head(s);
    }
    return next_done(s, ret);
}

/* ---- time -------------------------------------------------------------------------------- */

void session_route_queued(struct session *s, uint64_t now_ms, struct pool_conn *c)
{
    struct session_slot *r;
    uint32_t n;

    for (n = c->queued.n; n > 0; n--) {
        r = &s->slots[c->queued.head];
        slot_move(s, r, SLOT_WAIT, POOL_NONE);
        slot_route(s, r, now_ms);
    }
}

/* Moves requests that were queued for a whole share, behind large or many others, to a connection
 * with an empty queue. Moves only as many bytes as fit in flight there, or they would wait again.
 * `due` is one of these requests. */
static void leave_queue(struct session *s, uint64_t now_ms, struct session_slot *due)
{
    uint32_t conn = due->conn, to = session_choose_free(s, due, now_ms), i, next;
    bool soon = to == POOL_NONE && session_start_others(s, due, now_ms);
    struct session_slot *r;
    size_t room = SIZE_MAX;

    if (to != POOL_NONE)
        room = pool_conn(&s->pool, to)->flight_bytes_max - pool_conn(&s->pool, to)->flight_bytes;
    for (i = pool_conn(&s->pool, conn)->queued.head; i != POOL_NONE && room > 0; i = next) {
        r = &s->slots[i];
        next = r->next;
        if (now_ms < r->attempt_ms || now_ms >= r->deadline_ms || r->lane != due->lane)
            continue;
        r->attempt_ms = now_ms + (soon ? SESSION_LOOK_AGAIN_MS : slot_share_ms(r));
        if (to != POOL_NONE) {
            slot_move(s, r, SLOT_QUEUED, to);
            room -= r->size < room ? r->size : room;
        }
    }
    if (to != POOL_NONE)
        session_mark(s, to);
}

/* The request's connection has been silent. With a connection for each worker, the others would
 * find that out one by one. */
static void suspect(struct session *s, const struct session_slot *r, uint64_t now_ms)
{
    struct pool_conn *c = pool_conn(&s->pool, r->conn);

    if (s->pool.is_auto)
        pool_suspect_node(&s->pool, r->conn, r->sent_ms, now_ms + SESSION_SUSPECT_MS);
    if (c->suspect)
        return;
    c->suspect = true;
    c->timeout_ms = now_ms + SESSION_SUSPECT_MS;
}

/* Handles a request in flight at the end of its share and at its deadline. A connection that has
 * been silent since the request was sent becomes suspect at the first and is closed at the second:
 * the node is stopped, or the network is cut. With other requests in flight it stays open for
 * SESSION_SUSPECT_MS at least, since those may still be answered. */
static void tick_flight(struct session *s, uint64_t now_ms, struct session_slot *r)
{
    struct pool_conn *c = pool_conn(&s->pool, r->conn);
    uint32_t conn = r->conn;
    bool silent = c->rx_ms <= r->sent_ms, other;

    if (now_ms >= r->deadline_ms) {
        slot_expire(s, r);
        if (silent && c->suspect && (c->flight.n == 0 || now_ms >= c->timeout_ms))
            session_drop(s, now_ms, conn, "does not answer");
        return;
    }
    if (now_ms < r->attempt_ms)
        return;
    if (slot_is_watched(r)) {
        strong_tick(s, r, now_ms);
        return;
    }
    r->attempt_ms = r->deadline_ms;
    other = session_has_other(s, r, now_ms);
    if (silent)
        suspect(s, r, now_ms);
    else
        late_note_unanswered(s, r, now_ms);
    if (silent && other)
        session_route_queued(s, now_ms, c);
    if (slot_may_move(r) && other)
        slot_lose(s, r, now_ms);
    else if (silent && session_start_others(s, r, now_ms))
        r->attempt_ms = now_ms + SESSION_LOOK_AGAIN_MS; /* one of them may be up by then */
}

static void tick_slot(struct session *s, uint64_t now_ms, struct session_slot *r)
{
    switch ((enum slot_state)r->state) {
    case SLOT_FREE:
    case SLOT_DONE:
        return;
    case SLOT_FLIGHT:
        tick_flight(s, now_ms, r);
        break;
    case SLOT_WAIT:
        if (now_ms >= r->deadline_ms) {
            if (r->attempts == 0)
                session_blame(s, r, now_ms);
            slot_expire(s, r);
        } else if (now_ms >= r->attempt_ms) {
            r->wide = !r->delayed && !r->dials_second;
            slot_route(s, r, now_ms);
        }
        break;
    case SLOT_QUEUED:
        if (now_ms >= r->deadline_ms)
            slot_expire(s, r);
        else if (now_ms >= r->attempt_ms)
            leave_queue(s, now_ms, r);
        break;
    }
    if (r->state != SLOT_FREE && r->state != SLOT_DONE)
        slot_wake_at(s, r->attempt_ms < r->deadline_ms ? r->attempt_ms : r->deadline_ms);
}

/* When to give up a connection that is being made. A request with FAIL_FAST gives a node no second
 * chance, so a connection that it has waited for from the start gets all of its time. */
static uint64_t give_up_ms(const struct session *s, const struct pool_conn *c, uint64_t now_ms)
{
    uint64_t ms = c->timeout_ms;

    for (uint32_t i = s->wait.head; now_ms >= ms && i != POOL_NONE; i = s->slots[i].next) {
        const struct session_slot *r = &s->slots[i];

        if (r->flags & SESSION_FAIL_FAST && r->deadline_ms - r->timeout_ms <= c->dialed_ms)
            ms = max_u64(ms, r->deadline_ms);
    }
    return ms;
}

static void tick_connecting(struct session *s, uint64_t now_ms)
{
    for (uint32_t i = 0; i < s->pool.n_targets && s->pool.n_connecting > 0; i++) {
        for (uint32_t lane = 0; lane < s->pool.targets[i]->n_conns; lane++) {
            struct pool_conn *c = &s->pool.targets[i]->conns[lane];

            if (c->state != POOL_CONNECTING)
                continue;
            c->timeout_ms = give_up_ms(s, c, now_ms);
            if (now_ms >= c->timeout_ms)
                session_drop(s, now_ms, i * s->pool.lanes + lane, "no answer to the connection");
            else
                slot_wake_at(s, c->timeout_ms);
        }
    }
}

void session_tick(struct session *s, uint64_t now_ms)
{
    uint32_t i;

    if (now_ms >= s->ranking.hedge_ms)
        hedge_tick(s, now_ms);
    if (now_ms < s->wake_ms || now_ms < s->next_tick_ms)
        return;
    s->next_tick_ms = now_ms + s->n_pending / SESSION_TICK_REQUESTS_PER_MS;
    s->wake_ms = SESSION_WAIT_FOREVER;
    buffer_pool_free_all(
        &s->buffer_pool); /* or a handle that is never idle would keep them for good */
    tick_connecting(s, now_ms);
    ping_tick(s, now_ms);
    late_tick(s, now_ms);
    for (i = 0; i < s->n_used; i++)
        tick_slot(s, now_ms, &s->slots[i]);
    if (s->ring_wanted)
        slot_wake_at(s, s->ring_next_ms);
}

/* The request in flight ends without its answer. */
static void abandon(struct session_slot *r)
{
    if (!slot_is_write(r))
        return;
    r->lost = true;
    if (r->is_strong) /* a transaction's ticket must cover this attempt */
        strong_doubt(r);
}

void session_stop(struct session *s, uint64_t now_ms, quoit_callback callback, const void *ctx)
{
    for (struct session_slot *r = s->slots; r < s->slots + s->n_used; r++) {
        if (r->state == SLOT_FREE || r->state == SLOT_DONE || r->callback != callback ||
            (ctx && r->ctx != ctx))
            continue;
        if (r->state == SLOT_FLIGHT) {
            struct pool_conn *c = pool_conn(&s->pool, r->conn);

            abandon(r);
            if (c->rx_ms <= r->sent_ms && now_ms >= r->sent_ms + SESSION_STOPPED_SILENT_MS)
                suspect(s, r, now_ms);
        }
        r->above = r->limit = r->actual = 0; /* `above` may lie in the future, unlike s->hlc */
        slot_fail(s, r, r->lost ? ERR_UNKNOWN_OUTCOME : ERR_CLOSED, SESSION_STOPPED);
    }
}

void session_close(struct session *s)
{
    struct session_slot *r;
    uint32_t i;

    s->closed = true;
    for (i = 0; i < s->n_used; i++) {
        r = &s->slots[i];
        if (r->state == SLOT_FREE || r->state == SLOT_DONE)
            continue;
        if (r->state == SLOT_FLIGHT)
            abandon(r);
        slot_fail(s, r, ERR_CLOSED, "the handle was closed");
    }
}

bool session_has_to_send(const struct session *s)
{
    return s->dirty_head != POOL_NONE;
}

uint64_t session_deadline(const struct session *s)
{
    if (s->done.head != POOL_NONE || s->dirty_head != POOL_NONE)
        return 0;
    return min_u64(max_u64(s->wake_ms, s->next_tick_ms),
                   s->n_pending && s->ranking.is_on ? s->ranking.hedge_ms : SESSION_WAIT_FOREVER);
}
