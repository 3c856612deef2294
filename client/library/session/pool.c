/* pool: see pool.h. */
#include "client/library/session/pool.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/backoff.h"

void pool_init(struct pool *p, uint32_t lanes, uint64_t seed)
{
    *p = (struct pool){.is_auto = lanes == POOL_AUTO, .random = seed | 1};
    p->lanes = p->is_auto ? POOL_AUTO_LANES : lanes;
}

static void target_free(struct pool_target *t)
{
    if (!t)
        return;
    free(t->address);
    free(t->conns);
    free(t);
}

void pool_deinit(struct pool *p)
{
    uint32_t i;

    for (i = 0; i < p->n_targets; i++)
        target_free(p->targets[i]);
    free(p->targets);
    *p = (struct pool){0};
}

/* xorshift64*: jitter only, nothing depends on its quality. */
uint32_t pool_n_long_polls(const struct pool *p, const struct wire_id *node)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < p->n_targets; i++) {
        const struct pool_target *t = p->targets[i];

        if (!t->known || !wire_id_equal(&t->node_id, node))
            continue;
        for (uint32_t lane = 0; lane < t->n_conns; lane++)
            n = t->conns[lane].n_long_polls > n ? t->conns[lane].n_long_polls : n;
    }
    return n;
}

uint32_t pool_random(struct pool *p, uint32_t n)
{
    p->random ^= p->random >> 12;
    p->random ^= p->random << 25;
    p->random ^= p->random >> 27;
    return (uint32_t)(((p->random * 2685821657736338717ull) >> 32) * n >> 32);
}

bool pool_add_lanes(struct pool_target *t, uint32_t n_conns)
{
    const struct pool_list empty = {.head = POOL_NONE, .tail = POOL_NONE};
    struct pool_conn *grown;

    if (n_conns <= t->n_conns)
        return true;
    grown = realloc(t->conns, n_conns * sizeof(*grown));
    if (!grown)
        return false;
    t->conns = grown;
    while (t->n_conns < n_conns)
        grown[t->n_conns++] = (struct pool_conn){.queued = empty, .flight = empty};
    return true;
}

static struct pool_target *target_new(struct slice address, uint32_t lanes)
{
    struct pool_target *t = calloc(1, sizeof(*t));

    if (!t)
        return NULL;
    t->address = malloc(address.len + 1);
    if (!t->address || !pool_add_lanes(t, lanes)) {
        target_free(t);
        return NULL;
    }
    memcpy(t->address, address.data, address.len);
    t->address[address.len] = '\0';
    return t;
}

int pool_add(struct pool *p, struct slice address, bool configured)
{
    struct pool_target **grown, *t;
    uint32_t i;

    for (i = 0; i < p->n_targets; i++) {
        if (slice_equal(slice_str(p->targets[i]->address), address))
            return (int)i;
    }
    if (p->n_targets >= POOL_TARGETS_MAX || (configured && p->n_configured >= POOL_ENDPOINTS_MAX))
        return -ERR_FULL;
    grown = realloc(p->targets, (p->n_targets + 1) * sizeof(*grown));
    if (!grown)
        return -ERR_NO_MEMORY;
    p->targets = grown;
    t = target_new(address, p->is_auto ? 1 : p->lanes);
    if (!t)
        return -ERR_NO_MEMORY;
    t->configured = configured;
    p->targets[p->n_targets++] = t;
    if (configured)
        p->n_configured++;
    return (int)p->n_targets - 1;
}

int pool_add_member(struct pool *p, const struct wire_member *member, bool moved)
{
    struct pool_target *t;
    uint32_t i;
    int r;

    for (i = 0; i < p->n_targets; i++) {
        t = p->targets[i];
        if (!t->known || !wire_id_equal(&t->node_id, &member->id))
            continue;
        if (!moved || slice_equal(slice_str(t->address), member->client_address))
            return (int)i;
        t->known = false;
    }
    r = pool_add(p, member->client_address, false);
    if (r < 0)
        return r;
    p->targets[r]->known = true;
    p->targets[r]->node_id = member->id;
    return r;
}

bool pool_backing_off(const struct pool *p, uint32_t conn, uint64_t now_ms)
{
    const struct pool_target *t = pool_target_of(p, conn);

    return t->failures > 0 && now_ms < t->retry_at_ms;
}

bool pool_start(struct pool *p, uint32_t conn, uint64_t now_ms)
{
    struct pool_conn *c = pool_conn(p, conn);
    uint32_t doublings;

    if (pool_is_open(c) || pool_backing_off(p, conn, now_ms))
        return false;
    doublings = p->has_tls ? pool_target_of(p, conn)->failures : 0;
    if (doublings > POOL_CONNECT_DOUBLINGS)
        doublings = POOL_CONNECT_DOUBLINGS;
    c->state = POOL_CONNECTING;
    c->step = POOL_STEP_HELLO;
    c->is_private = false;
    c->blocked = false;
    c->suspect = c->is_probed = c->is_pinged = false;
    c->now = c->answer_ms = 0;
    c->flight_bytes_max = POOL_FLIGHT_BYTES_FIRST;
    c->eased_ms = 0;
    c->dialed_ms = now_ms;
    c->timeout_ms = now_ms + (POOL_CONNECT_MS << doublings);
    p->n_connecting++;
    return true;
}

void pool_note_hello(struct pool *p, uint32_t conn, const struct wire_hello_result *hello)
{
    struct pool_target *t = pool_target_of(p, conn);

    pool_conn(p, conn)->worker = hello->worker;
    if (pool_is_optional(p, conn))
        return;
    t->known = true;
    t->node_id = hello->node_id;
    t->n_workers = hello->n_workers;
}

void pool_up(struct pool *p, uint32_t conn, uint64_t now_ms)
{
    struct pool_target *t = pool_target_of(p, conn);
    struct pool_conn *c = pool_conn(p, conn);

    p->n_connecting--;
    c->state = POOL_UP;
    c->served = false;
    c->rx_ms = c->up_ms = now_ms;
    t->failures = t->n_wrong = 0;
    t->leaving_ms = t->unready_ms = 0;
    t->reason[0] = '\0';
    t->refusal = (struct pool_refusal){0};
}

void pool_ease(struct pool *p, uint32_t conn, uint64_t sent_ms, uint64_t now_ms)
{
    struct pool_conn *c = pool_conn(p, conn);

    if (sent_ms < c->eased_ms) /* the last cut already covers this request */
        return;
    c->eased_ms = now_ms;
    c->flight_bytes_max = c->flight_bytes / 2;
    if (c->flight_bytes_max < POOL_FLIGHT_BYTES_MIN)
        c->flight_bytes_max = POOL_FLIGHT_BYTES_MIN;
}

void pool_unease(struct pool *p, uint32_t conn, size_t bytes)
{
    struct pool_conn *c = pool_conn(p, conn);

    if (c->flight_bytes >= c->flight_bytes_max / 2 && c->flight_bytes_max < POOL_FLIGHT_BYTES_MAX)
        c->flight_bytes_max += c->eased_ms ? bytes / 16 : bytes;
}

void pool_leaving(struct pool *p, uint32_t conn, uint64_t now_ms)
{
    pool_target_of(p, conn)->leaving_ms = now_ms + POOL_LEAVE_MS;
}

void pool_unready(struct pool *p, uint32_t conn, uint64_t now_ms)
{
    pool_target_of(p, conn)->unready_ms = now_ms + POOL_UNREADY_MS;
}

void pool_suspect_node(struct pool *p, uint32_t conn, uint64_t since_ms, uint64_t until_ms)
{
    const struct pool_target *t = pool_target_of(p, conn);

    for (struct pool_conn *c = t->conns; c < t->conns + t->n_conns; c++) {
        if (c->state == POOL_UP && !c->suspect && c->rx_ms <= since_ms) {
            c->suspect = true;
            c->timeout_ms = until_ms;
        }
    }
}

void pool_trust_node(struct pool *p, uint32_t conn)
{
    const struct pool_target *t = pool_target_of(p, conn);

    for (struct pool_conn *c = t->conns; c < t->conns + t->n_conns; c++)
        c->suspect = c->suspect && c->flight.n > 0;
}

static void conn_end(struct pool *p, struct pool_conn *c, enum pool_state state)
{
    if (c->state == POOL_CONNECTING)
        p->n_connecting--;
    c->suspect = c->want_probe = c->want_ping = c->want_login = false;
    c->state = (uint8_t)state;
}

void pool_refused(struct pool *p, uint32_t conn, struct pool_refusal refusal, const char *reason,
                  uint64_t now_ms)
{
    struct pool_target *t = pool_target_of(p, conn);
    uint32_t delay = backoff_ms(POOL_BACKOFF_FIRST_MS, POOL_BACKOFF_MAX_MS, t->failures);

    conn_end(p, pool_conn(p, conn), POOL_BACKOFF);
    if (pool_is_optional(p, conn)) {
        if (now_ms >= t->optional_ms + POOL_OPTIONAL_MAX_MS) /* the earlier ones are long ago */
            t->optional_failures = 0;
        delay = backoff_ms(POOL_OPTIONAL_FIRST_MS, POOL_OPTIONAL_MAX_MS, t->optional_failures);
        if (now_ms >= t->optional_ms) { /* those that fail together are one failure */
            t->optional_failures++;
            t->optional_ms = now_ms + backoff_jitter(delay, pool_random(p, UINT32_MAX));
        }
        return;
    }
    t->failed_ms = now_ms;
    /* Several lanes that fail together are one failure, of which a refusal tells most. */
    if (!pool_backing_off(p, conn, now_ms)) {
        t->failures++;
        t->retry_at_ms = now_ms + backoff_jitter(delay, pool_random(p, UINT32_MAX));
    } else if (t->refusal.code && !refusal.code) {
        return;
    }
    t->refusal = refusal;
    snprintf(t->reason, sizeof(t->reason), "%s", reason);
}

void pool_down(struct pool *p, uint32_t conn, const char *reason, uint64_t now_ms)
{
    struct pool_conn *c = pool_conn(p, conn);
    bool was_up = c->state == POOL_UP || c->state == POOL_DRAINING;

    /* Nodes close idle connections. That is no failure, even with a request queued, provided that
     * the connection has served one: otherwise reconnecting at once could loop forever. */
    if (was_up && c->flight.n == 0 && (c->queued.n == 0 || c->served))
        conn_end(p, c, POOL_IDLE);
    else
        pool_refused(p, conn, (struct pool_refusal){0}, reason, now_ms);
}
