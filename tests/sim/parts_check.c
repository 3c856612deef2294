/* parts_check: what must hold of buckets with partitions of their own, beside the rules of
 * the run's mode. See parts.h.
 *
 *   area       a key is never given an area that it has had, and keeps its area until it is dropped
 *   waits      no disk is given a record of a row that waits, and at level 5 the wait ends only
 *              when all workers of all members have the row (majority.c has level 6)
 *   dropped    a put is stored in one area at most. No call that begins after an open is shown a
 *              value from before the drop. Once all is healed, a closed interval reads as empty
 *              and refuses puts
 *   pinned     no slot is born empty on, or begins to move to, a node without the row's tag. A disk
 *              is given a record only if a ring has given its node the row
 *   born       a split or merge gives birth to slots only where all their records are (edits.h)
 *   bounded    a wipe takes nothing that the worker's ring has it serve, and a purge stays within
 *              one partition. The store changes no record outside their ranges
 *   tidy       a minute after the last ring, a record lies only on the nodes that hold its row, and
 *              these have the row's tag. No record of a dropped area is left
 *
 * strong_check.c adds that a strong write is not done on both sides of a drop, and parts_slots.c
 * what must hold of born slots.
 */
#include "tests/sim/parts.h"

#include "tests/sim/edits.h"

#include <inttypes.h>

/* ---- rings ------------------------------------------------------------------------------- */

static bool knows_of(const struct world *w, const struct node *n, const struct key *k,
                     uint64_t token)
{
    if (!n->alive)
        return ring_token(w->rings[n->ring], k) == token;
    for (uint32_t i = 0; i < n->n_workers; i++) {
        const struct ring *ring = worker_ring(n->workers[i]);

        if (ring_token(ring ? ring : w->rings[n->ring], k) != token)
            return false;
    }
    return true;
}

static void check_area(struct world *w, uint32_t key)
{
    const struct home *home = &w->parts->homes[key];
    char text[16];
    struct key k = client_key(w, key, text);
    struct ring_place place = ring_locate(rings_newest(w), &k);

    if (place.partition == RING_CLOSED)
        return;
    if (!parts_is_closed(w, key)) {
        if (place.token != parts_token(w, key))
            sim_fail(w, "key %u gets another area without a drop", key);
        return;
    }
    for (uint32_t i = 0; i < home->n_tokens; i++)
        if (order_area(home->tokens[i]) == order_area(place.token))
            sim_fail(w, "key %u is opened in an area that it has had", key);
    if (majority_is_on(w))
        return;
    for (uint32_t i = 0; i < w->n_nodes && !ring_row(rings_newest(w), place.partition)->waits_for;
         i++)
        if (members_has(w, w->n_rings - 1, &w->nodes[i]) && w->nodes[i].boot > 0 &&
            !knows_of(w, &w->nodes[i], &k, place.token))
            sim_fail(w, "key %u takes writes, and a worker of n%u does not know its row", key, i);
}

void parts_check_ring(struct world *w)
{
    const char *fault =
        edits_fault(ring_wire(w->rings[w->n_rings - 2]), ring_wire(rings_newest(w)));

    if (fault)
        sim_fail(w, "%s", fault);
    for (uint32_t key = 0; key < w->n_keys; key++)
        check_area(w, key);
}

/* ---- disks ------------------------------------------------------------------------------- */

bool parts_check_stored(struct world *w, const struct node *n, uint32_t key,
                        const struct store_op *op)
{
    const struct home *home = w->parts ? &w->parts->homes[key] : NULL;
    uint32_t i = 0;

    if (!home)
        return true;
    while (i < home->n_tokens && home->tokens[i] != op->token)
        i++;
    if (i == home->n_tokens || (parts_has(w, key) && order_area(op->token) == 0))
        sim_fail(w, "%s stores key %u in an area that takes no writes yet", n->name, key);
    else if (i + 1 == home->n_tokens && !(home->holders >> n->index & 1))
        sim_fail(w, "%s stores key %u, and no ring has given it the row", n->name, key);
    return i + 1 == home->n_tokens;
}

void parts_check_put(struct world *w, uint64_t id)
{
    struct call *c = &w->history.calls[id];
    uint32_t era = parts_era(w, c->key) / 2 * 2;

    if (c->is_stored && c->stored_era != era)
        sim_fail(w, "call %" PRIu64 " is stored before a drop, and again after the open", id);
    c->is_stored = true;
    c->stored_era = era;
}

void parts_check_wipe(struct world *w, const struct node *n, uint32_t worker, uint64_t keys)
{
    const struct ring *ring = worker_ring(n->workers[worker]);

    for (uint32_t key = 0; w->parts && key < w->n_keys; key++) {
        char text[16];
        struct key k = client_key(w, key, text);
        uint32_t p = ring_partition_of(ring, parts_token(w, key), &k);

        if (!(keys >> key & 1))
            continue;
        w->stats.covers[COVER_ROW_WIPED] += parts_has(w, key);
        if (p != RING_CLOSED && ring_home(ring, p, n->index).stay == STAY_READY)
            sim_fail(w, "%s wipes key %u, which it serves", n->name, key);
    }
}

void parts_check_purge(struct world *w, const struct node *n, uint32_t worker, uint64_t keys)
{
    const struct ring *ring = worker_ring(n->workers[worker]);
    uint32_t first = RING_CLOSED;

    for (uint32_t key = 0; w->parts && key < w->n_keys; key++) {
        char text[16];
        struct key k = client_key(w, key, text);
        uint32_t p = ring_partition_of(ring, parts_token(w, key), &k);

        if (!(keys >> key & 1))
            continue;
        w->stats.covers[COVER_ROW_PURGED] += parts_has(w, key);
        if (p == RING_CLOSED || (first != RING_CLOSED && p != first))
            sim_fail(w, "a purge of %s reaches key %u, beyond its partition", n->name, key);
        first = p;
    }
}

uint64_t parts_hash_others(const struct world *w, const struct node *n, uint64_t keys)
{
    uint64_t hash = 0;

    for (uint32_t key = 0; w->parts && key < w->n_keys; key++) {
        struct state state = {0};

        if (keys >> key & 1)
            continue;
        hash = hash * 31 + (uint64_t)disk_get(w, n, key, parts_token(w, key), &state);
        hash = hash * 31 + state.version.hlc + state.version.actor + state.hollow;
    }
    return hash;
}

static void check_record(struct world *w, const struct node *n, uint32_t key, uint64_t token)
{
    const struct ring *ring = rings_newest(w);
    const struct wire_member *member = &ring_wire(ring)->members[ring_member_of(ring, &n->id)];
    uint32_t p = parts_partition(w, key);
    struct state state = {0};

    w->stats.covers[COVER_ROW_TIDY]++;
    if (disk_get(w, n, key, token, &state) == 0 && state.kind == STATE_NONE)
        return;
    if (token != parts_token(w, key) || parts_is_closed(w, key))
        sim_fail(w, "%s still has key %u from before a drop", n->name, key);
    else if (ring_home(ring, p, n->index).stay == STAY_NONE)
        sim_fail(w, "%s still has key %u, whose row has left it", n->name, key);
    else if (!edits_allow(ring_wire(ring), p, member))
        sim_fail(w, "%s has key %u against the tags", n->name, key);
    w->stats.covers[COVER_PIN_KEPT] += ring_row(ring, p) && ring_row(ring, p)->tag.len > 0;
}

void parts_check_tidy(struct world *w)
{
    for (uint32_t key = 0; w->parts && key < w->n_keys; key++) {
        const struct home *home = &w->parts->homes[key];

        for (const struct node *n = w->nodes; n < w->nodes + w->n_nodes; n++)
            for (uint32_t i = 0; i < home->n_tokens && parts_has(w, key); i++)
                if (members_has(w, w->n_rings - 1, n))
                    check_record(w, n, key, home->tokens[i]);
    }
}

/* ---- calls ------------------------------------------------------------------------------- */

void parts_check_shown(struct world *w, uint64_t id, uint32_t key, uint32_t era, struct slice value)
{
    uint64_t by = check_call_of_value(value);
    const struct call *put = by < w->history.n_calls ? &w->history.calls[by] : NULL;

    if (!put || put->key != key || !put->is_stored)
        sim_fail(w, "call %" PRIu64 " returned what was not written", id);
    else if (members_has(w, w->n_rings - 1, &w->nodes[w->history.calls[id].node]) &&
             era > put->stored_era + 1)
        sim_fail(w, "call %" PRIu64 " is shown a value of key %u from before a drop", id, key);
}

void parts_check_void(struct world *w, uint64_t id, const struct wire_response *res)
{
    const struct call *c = &w->history.calls[id];
    bool has_found = c->op == OP_GET && res->u.get.found;

    w->stats.covers[COVER_VOID]++;
    if (has_found)
        parts_check_shown(w, id, c->key, c->era, res->u.get.value);
    if (!w->demanding)
        return;
    w->stats.covers[COVER_CLOSED]++;
    if (has_found || c->op == OP_PUT)
        sim_fail(w, "call %" PRIu64 " finds or puts a value in a closed interval", id);
}
