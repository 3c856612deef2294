/* membership_table: what is known of each node.
 *
 *            refuted (higher refutation), or a higher boot
 *        +-----------------------------------------------------+
 *        v                                                     |
 *      ALIVE --a probe failed, or a rumour--> SUSPECT --time--> DOWN
 *        |                                                     ^
 *        +--it said goodbye--> STOPPED        UNKNOWN ---------+  named by a ring, never heard of
 *
 * Of two rumours the newer has the higher boot; with equal boots, the higher refutation number;
 * with equal numbers, the graver state. So only the node itself can undo a suspicion: it raises its
 * refutation number, or restarts. A rumour may skip states: see `allowed_moves`.
 *
 * The more nodes suspect a node, the less time it has to refute: a single accuser may be the slow
 * one itself (Lifeguard). The time is extended if this process stood still.
 *
 * Candidates count like members, both in the cluster's size and as confirmers. They probe, are
 * probed, suspect and pass rumours on, and rumours must reach them too.
 */
#include "proto/base/number.h"
#include "server/core/membership/membership_impl.h"

#include <assert.h>
#include <stdlib.h>

/* ---- entries ------------------------------------------------------------------------------- */

/* Inserts at a random place. With the same order on all nodes, all would probe the same member, and
 * nobody the others for minutes. */
static void enter_order(struct membership *m, uint32_t handle)
{
    uint32_t at = (uint32_t)prng_below(&m->prng, m->n_order + 1);

    m->order[m->n_order++] = m->order[at];
    m->order[at] = handle;
}

static struct node *node_new(struct membership *m, uint32_t handle, const struct wire_id *id)
{
    struct node *n = calloc(1, sizeof(*n));

    if (!n)
        return NULL;
    n->id = *id;
    n->handle = handle;
    n->n_sent = n->n_profile_sent = SENDS_MAX;
    n->since_ms = m->now_ms;
    n->in_ring = !m->ring.held;
    list_init(&n->telling);
    list_init(&n->suspects);
    list_init(&n->changed);
    m->nodes[handle] = n;
    if (handle != 0)
        enter_order(m, handle);
    return n;
}

struct node *table_node(const struct membership *m, uint32_t handle)
{
    return handle < LIMIT_NODES_MAX ? m->nodes[handle] : NULL;
}

struct node *table_intern(struct membership *m, const struct wire_id *id)
{
    uint32_t handle = m->intern(m->ctx, id);

    if (handle >= LIMIT_NODES_MAX)
        return NULL;
    return m->nodes[handle] ? m->nodes[handle] : node_new(m, handle, id);
}

bool node_is_there(const struct node *n)
{
    return n->state == MEMBER_ALIVE || n->state == MEMBER_SUSPECT;
}

bool node_matters(const struct node *n)
{
    return node_is_there(n) || (n->in_ring && n->state != MEMBER_UNKNOWN);
}

static void set_changed(struct membership *m, struct node *n)
{
    if (list_empty(&n->changed) && n->handle != 0)
        list_append(&m->changed, &n->changed);
}

/* Why a node's state changes. */
enum cause {
    CAUSE_PROBE,     /* a probe of ours has failed */
    CAUSE_TIME,      /* the suspect has not refuted in time */
    CAUSE_STOP,      /* this node stops */
    CAUSE_CONFIRMED, /* another node suspects the suspect too */
    CAUSE_RUMOUR     /* a newer rumour, or a hello with a higher boot */
};

#define STATE(name) (1u << MEMBER_##name)
#define STATES_KNOWN (STATE(ALIVE) | STATE(SUSPECT) | STATE(DOWN) | STATE(STOPPED))

static const struct {
    unsigned from, to;
} allowed_moves[] = {
    [CAUSE_PROBE] = {STATE(UNKNOWN) | STATE(ALIVE) | STATE(SUSPECT), STATE(SUSPECT)},
    [CAUSE_TIME] = {STATE(SUSPECT), STATE(DOWN)},
    [CAUSE_STOP] = {STATE(ALIVE) | STATE(STOPPED), STATE(STOPPED)},
    [CAUSE_CONFIRMED] = {STATE(SUSPECT), STATE(SUSPECT)},
    [CAUSE_RUMOUR] = {STATE(UNKNOWN) | STATES_KNOWN, STATES_KNOWN},
};

static void set_state(struct membership *m, struct node *n, enum wire_member_state state,
                      enum cause cause)
{
    assert(allowed_moves[cause].from & 1u << n->state);
    assert(allowed_moves[cause].to & 1u << state);
    if (n->state == state)
        return;
    m->n_there -= node_is_there(n);
    m->n_down -= n->state == MEMBER_DOWN;
    n->state = state;
    m->n_there += node_is_there(n);
    m->n_down += n->state == MEMBER_DOWN;
    n->since_ms = m->now_ms;
    n->n_confirmers = 0;
    n->by = (struct wire_id){{0}};
    list_remove(&n->suspects);
    if (state == MEMBER_SUSPECT)
        list_append(&m->suspects, &n->suspects);
    set_changed(m, n);
}

void table_set_load(struct membership *m, struct node *n, const struct wire_load *load)
{
    if (load->number <= n->load.number)
        return;
    if (!load->slow != !n->load.slow)
        tell_slowness(m, n);
    n->load = *load;
}

void table_set_own_load(struct membership *m, const struct wire_load *load)
{
    struct wire_load *own = &m->nodes[0]->load;
    struct wire_load was = *own;

    *own = *load;
    own->number = was.number + 1;
    own->stall_ms = was.stall_ms;
    own->slow = was.slow;
    own->slow_ms = was.slow_ms;
    if (m->now_ms < m->back_ms)
        own->flags |= LOAD_BEHIND;
}

void table_is_back(struct membership *m)
{
    struct wire_load load = m->nodes[0]->load;

    m->back_ms = m->now_ms + MEMBERSHIP_BACK_MS;
    table_set_own_load(m, &load);
}

/* ---- profiles ------------------------------------------------------------------------------ */

/* Copies it. 0, -ERR_NO_MEMORY. */
int table_set_profile(struct membership *m, struct node *n, const struct wire_profile *profile)
{
    const struct wire_member *from = &profile->member;
    struct wire_profile copy = *profile;
    struct blob *bytes =
        blob_new(from->name.len + from->client_address.len + from->peer_address.len +
                 from->zone.len + from->extra.len + profile->software.len + profile->extra.len + 1);
    uint8_t *at;

    if (!bytes)
        return -ERR_NO_MEMORY;
    at = bytes->data;
    copy.member.name = slice_keep(&at, from->name);
    copy.member.client_address = slice_keep(&at, from->client_address);
    copy.member.peer_address = slice_keep(&at, from->peer_address);
    copy.member.zone = slice_keep(&at, from->zone);
    copy.member.extra = slice_keep(&at, from->extra);
    copy.software = slice_keep(&at, profile->software);
    copy.extra = slice_keep(&at, profile->extra);
    blob_unref(n->profile_bytes);
    n->profile_bytes = bytes;
    n->profile = copy;
    set_changed(m, n);
    return 0;
}

/* ---- suspicion ----------------------------------------------------------------------------- */

/* 10 * log10 of the number of nodes that are up, rounded up to a power of two; at least 10. */
static uint32_t log10_tenths(const struct membership *m)
{
    uint32_t digits = 0;

    while (digits < 31 && (1u << digits) < m->n_there)
        digits++;
    return 3 * digits > 10 ? 3 * digits : 10;
}

/* The part of a suspect's extra time, in 64ths, that n of `of` possible confirmations take away:
 * log(n + 1) / log(of + 1). */
static uint32_t confirmed_64ths(uint32_t n, uint32_t of)
{
    if (n >= of)
        return 64;
    return n == 0 ? 0 : 40; /* 1 of 2 */
}

static uint64_t suspect_until_ms(const struct membership *m, const struct node *n)
{
    uint64_t least_ms =
        (uint64_t)MEMBERSHIP_PROBE_MS * MEMBERSHIP_SUSPECT_TENTHS * log10_tenths(m) / 100;
    uint64_t more_ms = least_ms * (MEMBERSHIP_SUSPECT_ALONE - 1);
    /* Nodes that can confirm: all but the suspect and the first node that suspected it. */
    uint32_t others = m->n_there > 2 ? m->n_there - 2 : 0;
    uint32_t of = others < MEMBERSHIP_CONFIRMATIONS ? others : MEMBERSHIP_CONFIRMATIONS;
    uint32_t n_confirmed = n->n_confirmers > 0 ? n->n_confirmers - 1u : 0;

    least_ms += n->distance.told.distance_ms;
    return n->since_ms + least_ms + more_ms * (64 - confirmed_64ths(n_confirmed, of)) / 64;
}

/* Records that `by` suspects the node. True if that is new, and so worth a rumour. */
static bool confirm(struct node *n, uint32_t by, const struct wire_id *by_id)
{
    for (uint32_t i = 0; i < n->n_confirmers; i++)
        if (n->confirmers[i] == by)
            return false;
    if (n->n_confirmers == MEMBERSHIP_CONFIRMATIONS + 1)
        return false;
    n->confirmers[n->n_confirmers++] = by;
    n->by = *by_id;
    return true;
}

static void suspect_by(struct membership *m, struct node *n, const struct wire_id *by,
                       enum cause cause)
{
    const struct node *from = wire_id_is_zero(by) ? NULL : table_intern(m, by);

    set_state(m, n, MEMBER_SUSPECT, cause);
    if (from && confirm(n, from->handle, by))
        tell_news(m, n, false);
}

void table_suspect(struct membership *m, struct node *n)
{
    if (node_is_there(n) || n->state == MEMBER_UNKNOWN)
        suspect_by(m, n, &m->nodes[0]->id, CAUSE_PROBE);
}

void table_expire(struct membership *m)
{
    struct list *next;

    for (struct list *l = m->suspects.next; l != &m->suspects; l = next) {
        struct node *n = list_entry(l, struct node, suspects);

        next = l->next;
        if (suspect_until_ms(m, n) > m->now_ms)
            continue;
        set_state(m, n, MEMBER_DOWN, CAUSE_TIME);
        tell_news(m, n, false);
    }
}

uint64_t table_expiry_ms(const struct membership *m)
{
    uint64_t first = UINT64_MAX;

    for (const struct list *l = m->suspects.next; l != &m->suspects; l = l->next) {
        uint64_t until = suspect_until_ms(m, list_entry(l, struct node, suspects));

        first = until < first ? until : first;
    }
    return first;
}

void table_postpone(struct membership *m, uint64_t ms)
{
    for (struct list *l = m->suspects.next; l != &m->suspects; l = l->next)
        list_entry(l, struct node, suspects)->since_ms += ms;
}

/* ---- this node ----------------------------------------------------------------------------- */

/* A node that others took for down got no puts, because it stood still or was cut off. It counts as
 * behind even if it has already refuted the suspicion that came before. That refutation may have
 * been lost, so it is repeated: nodes that take each other for down never compare their tables. */
static void refute(struct membership *m, const struct wire_rumour *r)
{
    struct node *self = m->nodes[0];

    if (r->state == MEMBER_DOWN) {
        table_is_back(m);
        tell_news(m, self, false);
    }
    if (r->refutation < self->refutation || m->stopping)
        return;
    self->refutation = r->refutation + 1;
    m->stats.n_refuted++;
    health_change(m, 1);
    tell_news(m, self, false);
}

void table_stop(struct membership *m)
{
    m->stopping = true;
    set_state(m, m->nodes[0], MEMBER_STOPPED, CAUSE_STOP);
    tell_news(m, m->nodes[0], false);
}

static void learn_of_self(struct membership *m, const struct wire_rumour *r)
{
    struct node *self = m->nodes[0];

    if (r->boot > self->boot) {
        m->outdated = true;
        m->outdated_boot = r->boot > m->outdated_boot ? r->boot : m->outdated_boot;
    } else if (r->boot < self->boot) {
        tell_news(m, self, true);
    } else if (r->state != MEMBER_ALIVE || r->refutation > self->refutation) {
        refute(m, r); /* a higher refutation than ours comes from a copy of this node */
    }
}

/* ---- rumours ------------------------------------------------------------------------------- */

static bool is_newer(const struct wire_rumour *r, const struct node *n)
{
    if (r->boot != n->boot)
        return r->boot > n->boot;
    if (r->refutation != n->refutation)
        return r->refutation > n->refutation;
    return r->state > n->state;
}

static void learn_state(struct membership *m, const struct wire_rumour *r, struct node *n)
{
    if (r->boot > n->boot) {
        n->profile.number = 0; /* the old profile is kept until the new one comes */
        n->load.number = 0;
        if (n->boot > 0)
            n->load.flags |= LOAD_BEHIND; /* it was away; its own report follows */
        set_changed(m, n);
    }
    /* A newer suspicion replaces the older one, and restarts its time. */
    if (n->state == MEMBER_SUSPECT && r->state == MEMBER_SUSPECT)
        set_state(m, n, MEMBER_ALIVE, CAUSE_RUMOUR);
    n->boot = r->boot;
    n->refutation = r->refutation;
    if (r->state == MEMBER_SUSPECT)
        suspect_by(m, n, &r->by, CAUSE_RUMOUR);
    else
        set_state(m, n, r->state, CAUSE_RUMOUR);
    tell_news(m, n, false);
}

static void learn_profile(struct membership *m, const struct wire_rumour *r, struct node *n)
{
    if (r->profile && r->profile->number > n->profile.number &&
        table_set_profile(m, n, r->profile) == 0)
        tell_news(m, n, true);
}

void table_learn(struct membership *m, const struct wire_rumour *r)
{
    struct node *n = table_intern(m, &r->id);

    if (!n)
        return;
    if (n->handle == 0) {
        learn_of_self(m, r);
        return;
    }
    if (is_newer(r, n))
        learn_state(m, r, n);
    else if (r->state == MEMBER_SUSPECT && n->state == MEMBER_SUSPECT && r->boot == n->boot &&
             r->refutation == n->refutation)
        suspect_by(m, n, &r->by, CAUSE_CONFIRMED);
    if (r->boot != n->boot)
        return;
    table_set_load(m, n, &r->load);
    learn_profile(m, r, n);
}

/* A hello with a higher boot makes the node alive, whatever was said of earlier boots. A rumour
 * about this very boot must be refuted by the node itself. */
void table_heard(struct membership *m, struct node *n, uint64_t boot)
{
    struct wire_rumour alive = {.id = n->id, .boot = boot, .state = MEMBER_ALIVE};

    n->heard_ms = m->now_ms;
    if (boot > n->boot || (boot == n->boot && n->state == MEMBER_UNKNOWN))
        table_learn(m, &alive);
}

/* Finalizer of splitmix64 (Steele, Lea, Flood 2014) over the fields; the nodes in any order. */
uint64_t table_digest(const struct membership *m)
{
    uint64_t sum = 0;

    for (uint32_t i = 0; i < LIMIT_NODES_MAX; i++) {
        const struct node *n = m->nodes[i];
        uint64_t id[2];

        if (!n || !node_matters(n))
            continue;
        memcpy(id, n->id.b, sizeof(id));
        sum ^= mix_u64(mix_u64(mix_u64(mix_u64(id[0]) + id[1]) + n->boot) +
                       ((uint64_t)n->refutation << 32 | n->profile.number << 3 | n->state));
    }
    return sum;
}
