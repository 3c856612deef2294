/* membership_ring: fetches a newer ring from a node that has one.
 *
 * Every control message and every hello carries the epoch of its sender's ring. A node with an
 * older ring asks for the newer one, one node at a time.
 *
 * Nothing is decided here. A ring may come from any node, and is taken on its content: it is sound,
 * it is of our cluster, and nothing in it goes backward against the ring held (ring_next.c). So a
 * late reply is as good as any other. A node that sent a bad ring is not asked again until it has a
 * newer one.
 *
 * A ring that does not name this node is taken like any other. A candidate keeps waiting to be
 * named; for a member, the edge sees that it has been removed.
 *
 * The node that decides a ring pushes it to all members that are up, unless it is large. A pushed
 * ring is checked like a reply, also while the previous ring is being synced.
 *
 * A node that serves a new ring gossips its epoch at once. The number of nodes that can be asked
 * therefore grows, and no node is asked by all. A large ring is a megabyte, so a node refuses
 * requests beyond MEMBERSHIP_RING_BYTES in a second.
 */
#include "server/core/membership/membership_impl.h"
#include "server/core/ring/archive_marks.h"

#include <assert.h>

#define TO(hunt) (1u << (hunt))

/*            a node has a newer ring                the ring is good
 *      IDLE -------------------------> ASKED -------------------------> TAKEN   being synced
 *        ^                               |                                |
 *        +-- refused, bad, or time-out --+                                |
 *        +-- served, or it could not be synced ---------------------------+
 *
 * After a time-out the next node may be asked at once. A ring that comes unasked is taken in any
 * state. No node is asked while a ring is being synced. */
static const unsigned allowed_moves[] = {
    [RING_IDLE] = TO(RING_IDLE) | TO(RING_ASKED) | TO(RING_TAKEN),
    [RING_ASKED] = TO(RING_IDLE) | TO(RING_ASKED) | TO(RING_TAKEN),
    [RING_TAKEN] = TO(RING_IDLE) | TO(RING_TAKEN),
};

static void move(struct membership *m, enum ring_hunt to)
{
    assert(allowed_moves[m->ring.hunt] & TO(to));
    m->ring.hunt = to;
}

static uint64_t held_epoch(const struct membership *m)
{
    return m->ring.held ? ring_epoch(m->ring.held) : 0;
}

/* True if the node's ring is newer than ours, and we have not refused it. */
static bool has_newer(const struct membership *m, const struct node *n)
{
    return m->ring.held && n->handle != 0 && n->ring_epoch > held_epoch(m) &&
           n->ring_epoch > n->ring_refused;
}

/* No node is asked before due_ms, nor before ring.rest_ms. */
static void wait_to_ask(struct membership *m, uint64_t due_ms)
{
    move(m, RING_IDLE);
    m->ring.due_ms = due_ms > m->ring.rest_ms ? due_ms : m->ring.rest_ms;
}

void ring_said(struct membership *m, struct node *n, uint64_t epoch)
{
    n->ring_epoch = epoch;
    if (!has_newer(m, n))
        return;
    m->ring.behind = true;
    if (m->ring.hunt == RING_IDLE && !n->ring_failed_ms)
        wait_to_ask(m, 0); /* no need to wait for the retry of a node that failed */
}

/* A request on an earlier link may have been lost with that link. */
void ring_said_hello(struct membership *m, struct node *n, uint64_t epoch)
{
    if (m->ring.hunt == RING_ASKED && m->ring.asked == n->handle)
        wait_to_ask(m, 0);
    ring_said(m, n, epoch);
}

/* ---- asking -------------------------------------------------------------------------------- */

/* Includes a node that is marked down but has sent a message since. If this node was removed while
 * it was cut off, the others treat it as a stranger and never refute that mark. */
static bool answers(const struct node *n)
{
    return node_is_there(n) || (n->state == MEMBER_DOWN && n->heard_ms > n->since_ms);
}

/* Of the nodes with a newer ring, the one whose last failure is oldest; among equals, the one with
 * the newest ring. NULL: there is none. *ret_due_ms: when it may be asked; 0: at once. */
static struct node *choose(struct membership *m, uint64_t *ret_due_ms)
{
    struct node *best = NULL;

    for (uint32_t i = 0; i < m->n_order; i++) { /* from where probing is in its shuffled list */
        struct node *n = m->nodes[m->order[(m->order_at + i) % m->n_order]];

        if (!has_newer(m, n) || !answers(n))
            continue;
        if (!best || n->ring_failed_ms < best->ring_failed_ms ||
            (n->ring_failed_ms == best->ring_failed_ms && n->ring_epoch > best->ring_epoch))
            best = n;
    }
    *ret_due_ms =
        best && best->ring_failed_ms ? best->ring_failed_ms + MEMBERSHIP_RING_RETRY_MS : 0;
    return best;
}

/* The node is not asked for MEMBERSHIP_RING_RETRY_MS. */
static void failed(const struct membership *m, struct node *n)
{
    n->ring_failed_ms = m->now_ms;
}

void ring_run(struct membership *m, struct membership_effects *out)
{
    uint64_t due_ms;
    struct node *n;

    if (m->ring.hunt == RING_ASKED) /* timed out */
        failed(m, m->nodes[m->ring.asked]);
    n = choose(m, &due_ms);
    m->ring.behind = n != NULL;
    if (!n || due_ms > m->now_ms) {
        wait_to_ask(m, due_ms);
        return;
    }
    n->ring_asked = true;
    move(m, RING_ASKED);
    m->ring.asked = n->handle;
    m->ring.rest_ms = m->now_ms + MEMBERSHIP_RING_ASK_MS;
    m->ring.due_ms = m->now_ms + MEMBERSHIP_RING_ANSWER_MS;
    out->list[out->n++] =
        (struct membership_effect){.type = MEMBERSHIP_RING_ASK, .node = n->handle};
}

uint64_t ring_deadline_ms(const struct membership *m)
{
    if (m->ring.hunt == RING_TAKEN || (m->ring.hunt == RING_IDLE && !m->ring.behind))
        return UINT64_MAX;
    return m->ring.due_ms;
}

/* ---- answers ------------------------------------------------------------------------------- */

/* 0: the ring may follow ours. 1: it may not, and *ret_why is the reason. -ERR_NO_MEMORY. */
static int check(struct membership *m, const struct wire_ring *wire, const char **ret_why)
{
    struct ring *ring;
    int r = ring_new(wire, NULL, NULL, &ring);

    if (r == -ERR_NO_MEMORY)
        return r;
    if (r < 0) {
        *ret_why = "it contradicts itself";
        return 1;
    }
    *ret_why = ring_next_fault(m->ring.held, ring);
    ring_unref(ring);
    return *ret_why != NULL;
}

/* Takes or refuses a ring, whether it was requested or pushed. */
static void consider(struct membership *m, struct node *n, const struct wire_ring *wire,
                     struct membership_effects *out)
{
    struct membership_effect *e = &out->list[out->n];
    const char *why;
    int r;

    if (wire->epoch <= held_epoch(m)) { /* another node's reply came first */
        if (has_newer(m, n))
            failed(m, n); /* it has an even newer ring by now: ask for that later */
        return;
    }
    r = check(m, wire, &why);
    if (r < 0) {
        failed(m, n);
        return;
    }
    out->n++;
    if (r > 0) {
        n->ring_refused = n->ring_epoch > wire->epoch ? n->ring_epoch : wire->epoch;
        failed(m, n);
        *e = (struct membership_effect){
            .type = MEMBERSHIP_RING_REFUSED, .node = n->handle, .why = why};
        return;
    }
    n->ring_failed_ms = 0;
    move(m, RING_TAKEN);
    *e = (struct membership_effect){.type = MEMBERSHIP_RING_TAKE, .node = n->handle};
}

void ring_replied(struct membership *m, uint32_t handle, const struct wire_ring *wire,
                  struct membership_effects *out)
{
    struct node *n = table_node(m, handle);

    if (!n || m->stopping)
        return;
    if (!n->ring_asked) { /* pushed, or a late reply: we may have it already */
        if (wire && wire->epoch > held_epoch(m) && wire->epoch > n->ring_refused)
            consider(m, n, wire, out);
        return;
    }
    n->ring_asked = false;
    if (m->ring.hunt == RING_TAKEN)
        return;
    if (m->ring.hunt == RING_ASKED && m->ring.asked == handle)
        wait_to_ask(m, 0);
    if (wire)
        consider(m, n, wire, out);
    else
        failed(m, n);
}

/* ---- our own ring -------------------------------------------------------------------------- */

static void mark_members(struct membership *m, const struct ring *ring)
{
    const struct wire_ring *wire = ring_wire(ring);

    for (uint32_t i = 0; i < LIMIT_NODES_MAX; i++)
        if (m->nodes[i])
            m->nodes[i]->in_ring = false;
    for (size_t i = 0; i < wire->n_members; i++) {
        struct node *n = table_intern(m, &wire->members[i].id);

        if (n)
            n->in_ring = true;
    }
}

void ring_set(struct membership *m, struct ring *ring)
{
    bool news = m->ring.held != NULL;

    mark_members(m, ring);
    distance_set_ring(m, ring);
    m->clock.knows_members = true;
    ring_unref(m->ring.held);
    m->ring.held = ring_ref(ring);
    m->ring.rest_ms = 0;
    wait_to_ask(m, 0);
    m->ring.behind = true; /* an even newer ring may exist */
    if (m->nodes[0]->profile.candidate && ring_member_of(ring, &m->nodes[0]->id) >= 0) {
        m->nodes[0]->profile.candidate = false;
        m->nodes[0]->profile.number++;
        tell_news(m, m->nodes[0], true);
    }
    if (news)
        tell_news(m, m->nodes[0], false); /* only to spread the epoch, which is in every message */
}

void ring_lost(struct membership *m)
{
    m->ring.rest_ms = m->now_ms + MEMBERSHIP_RING_RETRY_MS;
    wait_to_ask(m, 0);
}

/* Estimated size of the packed ring. */
static uint64_t bytes_of(const struct wire_ring *wire)
{
    uint64_t n = 256 + wire->n_members * 128 + wire->n_steps * 10 + wire->access.len;

    for (size_t i = 0; i < wire->n_bounds; i++)
        n += 40 + wire->bounds[i].low.len; /* with its row */
    for (size_t i = 0; i < wire->n_deeds; i++)
        n += 48 + wire->deeds[i].what.len + wire->deeds[i].why.len;
    for (size_t i = 0; i < wire->n_limits; i++)
        n += 32 + wire->limits[i].first_part.len + wire->limits[i].user.len;
    n += wire->n_placed * 28 + archive_marks_count(wire) * 20;
    return n + (uint64_t)wire->n_partitions * (2 + 6 * wire->n_slots);
}

void ring_asked(struct membership *m, uint32_t handle, uint64_t epoch,
                struct membership_effects *out)
{
    struct node *n = table_node(m, handle);
    struct membership_effect *e = &out->list[out->n];

    if (n && handle != 0)
        ring_said(m, n, epoch);
    if (epoch >= held_epoch(m))
        return;
    if (m->now_ms >= m->ring.tell_ms + MEMBERSHIP_RING_TELL_MS) {
        m->ring.tell_ms = m->now_ms;
        m->ring.n_bytes = 0;
    }
    *e = (struct membership_effect){.type = MEMBERSHIP_RING_TELL, .node = handle};
    e->error = m->ring.n_bytes < MEMBERSHIP_RING_BYTES ? 0 : ERR_OVERLOADED;
    m->ring.n_bytes += e->error ? 0 : bytes_of(ring_wire(m->ring.held));
    out->n++;
}
