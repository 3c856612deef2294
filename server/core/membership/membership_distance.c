/* membership_distance: measures the round trip to each node, and collects those between zones.
 *
 * The pings of probes are timed, also if the ACK comes after the probe has failed. A node's
 * distance is the least of its last four round trips, so queues and pauses do not count. A round
 * trip well above the distance is measured again at once. A lasting rise is thus known three round
 * trips after the next probe, and a fall with that probe.
 *
 * Each ACK carries the sender's distance to every zone: that of the nearest other member there that
 * is up. Zones are numbered by the ring, so the list counts only between nodes with equal epochs.
 *
 * In a large cluster it takes minutes to probe all nodes. Until then a node has its zone's
 * distance.
 */
#include "proto/base/number.h"
#include "server/core/membership/membership_impl.h"

#include <stdlib.h>

/* A timed ping is given up after this time. */
#define PING_LOST_US 2000000u
/* A round trip within this time and a quarter of the distance is not measured again at once. Four
 * shorter ones in a row could all fall into one burst of load. */
#define JITTER_US 10000u
/* Round trips of the first ping to a node: TCP, TLS, the hello, and the ping. */
#define FIRST_PING_TRIPS 4u

/* ---- nodes --------------------------------------------------------------------------------- */

/* For i up to and including n_order: the other nodes, and then this one. */
static struct node *nth_node(const struct membership *m, uint32_t i)
{
    return m->nodes[i < m->n_order ? m->order[i] : 0];
}

/* 0 until there are enough samples. */
static uint32_t measured_us(const struct node *n)
{
    uint32_t us = UINT32_MAX;

    for (uint32_t i = 0; i < MEMBERSHIP_SAMPLES; i++)
        us = min_u32(us, n->distance.samples_us[i]);
    return us;
}

static uint32_t to_zone_us(const struct node *from, const struct node *to)
{
    const uint32_t *zone_us = from->distance.zone_us;

    return zone_us && to->distance.zone ? zone_us[to->distance.zone - 1] : 0;
}

uint32_t membership_round_trip_us(const struct membership *m, uint32_t node, uint32_t other)
{
    const struct node *a = table_node(m, min_u32(node, other)),
                      *b = table_node(m, max_u32(node, other));

    if (!a || !b || a == b)
        return 0;
    if (a->handle == 0 && measured_us(b))
        return measured_us(b);
    return max_u32(to_zone_us(a, b), to_zone_us(b, a));
}

/* Goes by the last round trip, so that a rise counts before it is confirmed. */
uint32_t distance_allowance_ms(const struct membership *m, const struct node *n)
{
    uint64_t us = n->distance.samples_us[0];

    if (!m->measures || n->boot == 0) /* it may never have run */
        return 0;
    if (!us)
        us = (uint64_t)FIRST_PING_TRIPS * to_zone_us(m->nodes[0], n);
    return (uint32_t)min_u64(us ? us / 1000 : UINT64_MAX, MEMBERSHIP_DISTANCE_MAX_MS);
}

void distance_pinged(struct membership *m, struct node *n, uint64_t number)
{
    struct distance *d = &n->distance;

    if (!m->measures || (d->number && m->now_us - d->sent_us < PING_LOST_US))
        return;
    d->number = number;
    d->sent_us = m->now_us;
}

void distance_measure(struct membership *m, struct node *n, struct membership_effects *out)
{
    if (!m->measures || m->stopping)
        return;
    n->distance.number = 0;
    distance_pinged(m, n, ++m->next_number);
    tell(m, n, GOSSIP_PING, m->next_number, NULL, out);
}

/* Without memory the node's distances to the zones stay unknown. */
static void set_zone_us(const struct membership *m, struct node *n, const uint32_t *zone_us)
{
    if (!n->distance.zone_us)
        n->distance.zone_us = calloc(ZONES_MAX, sizeof(*zone_us));
    if (n->distance.zone_us)
        memcpy(n->distance.zone_us, zone_us, m->n_zones * sizeof(*zone_us));
}

void distance_acked(struct membership *m, struct node *n, const struct wire_gossip *g,
                    struct membership_effects *out)
{
    struct distance *d = &n->distance;
    uint32_t least_us;

    if (g->n_zone_us > 0 && g->n_zone_us == m->n_zones && n->ring_epoch == ring_epoch(m->ring.held))
        set_zone_us(m, n, g->zone_us);
    if (!d->number || g->number != d->number)
        return;
    d->number = 0;
    memmove(d->samples_us + 1, d->samples_us, sizeof(d->samples_us) - sizeof(d->samples_us[0]));
    d->samples_us[0] = (uint32_t)min_u64(max_u64(m->now_us - d->sent_us, 1), PING_LOST_US);
    least_us = measured_us(n);
    if (!least_us || d->samples_us[0] > least_us + least_us / 4 + JITTER_US)
        distance_measure(m, n, out);
    else
        distance_survey(m);
}

static struct membership_pace pace_of(const struct membership *m, const struct node *n)
{
    uint32_t ms = membership_round_trip_us(m, 0, n->handle) / 1000;

    return (struct membership_pace){.distance_ms = min_u32(ms, MEMBERSHIP_DISTANCE_MAX_MS),
                                    .is_slow = n->load.slow != SLOWNESS_NONE};
}

bool distance_announce(struct membership *m, struct membership_effects *out)
{
    for (uint32_t i = 0; m->paces_changed && i <= m->n_order; i++) {
        struct node *n = nth_node(m, i);
        struct membership_pace pace = pace_of(m, n), *told = &n->distance.told;

        if (pace.distance_ms == told->distance_ms && pace.is_slow == told->is_slow)
            continue;
        if (out->n == MEMBERSHIP_EFFECTS_MAX)
            return false;
        *told = pace;
        out->list[out->n++] =
            (struct membership_effect){.type = MEMBERSHIP_PACE, .node = n->handle, .pace = pace};
    }
    m->paces_changed = false;
    return true;
}

/* ---- zones --------------------------------------------------------------------------------- */

/* The index of the first zone that is not before `name`. */
static uint32_t find_zone(const struct slice *zones, uint32_t n, struct slice name)
{
    uint32_t at = 0;

    while (at < n && slice_compare(zones[at], name) < 0)
        at++;
    return at;
}

static uint32_t list_zones(const struct wire_ring *ring, struct slice ret[ZONES_MAX])
{
    uint32_t n = 0;

    for (size_t i = 0; i < ring->n_members; i++) {
        struct slice name = ring->members[i].zone;
        uint32_t at = find_zone(ret, n, name);

        if (at == ZONES_MAX || (at < n && slice_equal(ret[at], name)))
            continue;
        n = min_u32(n + 1, ZONES_MAX);
        memmove(ret + at + 1, ret + at, (n - 1 - at) * sizeof(*ret));
        ret[at] = name;
    }
    return n;
}

void distance_set_ring(struct membership *m, const struct ring *ring)
{
    struct slice zones[ZONES_MAX];
    uint32_t n = list_zones(ring_wire(ring), zones);
    bool is_renumbered = n != m->n_zones;

    for (uint32_t i = 0; i < n; i++) {
        is_renumbered = is_renumbered || !slice_equal(zones[i], m->zones[i]);
        m->zones[i] = zones[i];
    }
    m->n_zones = n;
    for (uint32_t i = 0; i <= m->n_order; i++) {
        struct node *node = nth_node(m, i);
        int member = ring_member_of(ring, &node->id);
        uint32_t at = member < 0 ? n : find_zone(zones, n, ring_wire(ring)->members[member].zone);

        node->distance.zone = at < n ? (uint8_t)(at + 1) : 0;
        if (is_renumbered && node->distance.zone_us)
            memset(node->distance.zone_us, 0, ZONES_MAX * sizeof(uint32_t));
    }
    distance_survey(m);
}

void distance_survey(struct membership *m)
{
    uint32_t zone_us[ZONES_MAX] = {0};

    if (!m->measures)
        return;
    for (uint32_t i = 0; i < m->n_order; i++) {
        const struct node *n = m->nodes[m->order[i]];

        if (n->distance.zone && node_is_there(n))
            keep_least(&zone_us[n->distance.zone - 1], measured_us(n));
    }
    set_zone_us(m, m->nodes[0], zone_us);
    m->paces_changed = true;
}

int membership_list_round_trips(const struct membership *m, struct arena *arena,
                                struct wire_status_result *ret)
{
    uint32_t us[ZONES_MAX][ZONES_MAX] = {{0}};
    struct wire_round_trip *list;
    size_t n = 0;

    if (m->n_zones < 2)
        return 0;
    list = arena_alloc(arena, sizeof(*list) * m->n_zones * (m->n_zones + 1) / 2);
    if (!list)
        return -ERR_NO_MEMORY;
    for (uint32_t i = 0; i <= m->n_order; i++) {
        const struct node *node = nth_node(m, i);
        const struct distance *d = &node->distance;

        for (uint32_t z = 0; d->zone && d->zone_us && node_is_there(node) && z < m->n_zones; z++)
            keep_least(&us[min_u32(d->zone - 1u, z)][max_u32(d->zone - 1u, z)], d->zone_us[z]);
    }
    for (uint32_t a = 0; a < m->n_zones; a++)
        for (uint32_t b = a; b < m->n_zones; b++)
            if (us[a][b])
                list[n++] = (struct wire_round_trip){m->zones[a], m->zones[b], us[a][b]};
    ret->round_trips = list;
    ret->n_round_trips = n;
    return 0;
}
