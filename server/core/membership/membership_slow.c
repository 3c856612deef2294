/* membership_slow: decides whether this node is slow.
 *
 * Four times a second the node compares three measurements with those that the others gossip:
 *
 *   process   how late its timers fire. Its own pings would not show that it is starved of CPU:
 *             it sends them only while it runs
 *   disk      how long a sync of its log takes
 *   link      its distance to the nearest member
 *
 * A bad link puts a node far from everybody, and so does a remote site with one node. So links are
 * compared only within a region. Zones that name no region count as one region if the others are
 * as close together as the zones of a cloud region.
 *
 * Only the node itself sets its flag, and a rumour spreads it. All nodes and clients therefore pass
 * over the same leaders. If too many raise their flags at once, the later members of the ring lower
 * theirs again.
 */
#include "proto/base/number.h"
#include "proto/level.h"
#include "proto/region.h"
#include "server/core/membership/membership_impl.h"

/* Checks are CHECK_MS and a part of SPREAD_MS apart. The part advances by the golden ratio, so that
 * they sample all phases of a CPU quota's period. */
#define CHECK_MS 200u
#define CHECK_SPREAD_MS 100u
#define CHECK_STEP_MS 61u
/* Most time for which one check counts, so that a single long pause makes no node slow. */
#define CHECK_WEIGHT_MAX_MS 1000u
/* Longest round trip between zones of one region; clouds promise about 2 ms. */
#define REGION_US 5000u

/* A measurement of this node, against those of its peers. */
struct comparison {
    uint64_t own_us;
    uint32_t n_peers, n_faster;
};

static bool is_far_below(uint64_t us, uint64_t own_us)
{
    return own_us > MEMBERSHIP_SLOW_MS * 1000ull && own_us > us * MEMBERSHIP_SLOW_FACTOR;
}

/* The node at this index of `order`, if it is a member and up. */
static const struct node *peer_at(const struct membership *m, uint32_t index)
{
    const struct node *n = m->nodes[m->order[index]];

    return n->in_ring && node_is_there(n) ? n : NULL;
}

/* 1 + milliseconds, or 0. */
static uint32_t reported_ms(const struct node *n, enum wire_slowness cause)
{
    return cause == SLOWNESS_DISK ? n->load.sync_ms : n->load.stall_ms;
}

static struct comparison compare_reports(const struct membership *m, enum wire_slowness cause)
{
    struct comparison c = {.own_us = minus_u64(reported_ms(m->nodes[0], cause), 1) * 1000};

    for (uint32_t i = 0; i < m->n_order; i++) {
        const struct node *n = peer_at(m, i);

        if (!n || !reported_ms(n, cause))
            continue;
        c.n_peers++;
        c.n_faster += is_far_below((reported_ms(n, cause) - 1) * 1000ull, c.own_us);
    }
    return c;
}

/* The node's distance to the nearest member; 0: not known. */
static uint32_t nearest_us(const struct membership *m, const struct node *n, bool in_own_zone_too)
{
    uint32_t us = 0;

    for (uint32_t z = 0; n->distance.zone_us && z < m->n_zones; z++)
        if (in_own_zone_too || z + 1 != n->distance.zone)
            keep_least(&us, n->distance.zone_us[z]);
    return us;
}

/* Empty if the node's zone names no region. */
static struct slice named_region(const struct membership *m, const struct node *n)
{
    struct slice zone = m->zones[n->distance.zone - 1], region = region_of_zone(zone);

    return region.len < zone.len ? region : (struct slice){0};
}

static struct comparison compare_links(const struct membership *m)
{
    const struct node *self = m->nodes[0];
    struct comparison c = {.own_us = nearest_us(m, self, true)};

    if (!c.own_us || !self->distance.zone)
        return c;
    struct slice region = named_region(m, self);
    bool is_alone_in_zone = !self->distance.zone_us[self->distance.zone - 1];

    for (uint32_t i = 0; i < m->n_order; i++) {
        const struct node *n = peer_at(m, i);

        if (!n || !n->distance.zone || !slice_equal(named_region(m, n), region))
            continue;
        /* Without the name of a region, another zone may be a region of its own. */
        bool is_neighbour = region.len > 0 || n->distance.zone == self->distance.zone;
        uint32_t us = nearest_us(m, n, is_neighbour);

        if (!us || (!is_neighbour && !is_alone_in_zone))
            continue;
        c.n_peers++;
        c.n_faster += is_far_below(us, c.own_us) && (region.len > 0 || us <= REGION_US);
    }
    return c;
}

/* A starved process also waits longer for its disk and links, so that cause comes first. */
static enum wire_slowness diagnose(const struct membership *m, uint32_t *ret_ms)
{
    for (enum wire_slowness cause = SLOWNESS_PROCESS; cause <= SLOWNESS_LINK; cause++) {
        struct comparison c = cause == SLOWNESS_LINK ? compare_links(m) : compare_reports(m, cause);

        if (2 * c.n_faster > c.n_peers) {
            *ret_ms = (uint32_t)(c.own_us / 1000);
            return cause;
        }
    }
    return SLOWNESS_NONE;
}

/* True if this node may count as slow, beside those that do. */
static bool may_be_slow(const struct membership *m)
{
    const struct wire_ring *ring = ring_wire(m->ring.held);
    int own = ring_member_of(m->ring.held, &m->nodes[0]->id);
    uint32_t n_slow = 0;

    if (own < 0 || ring->level < LEVEL_SLOW_MEMBERS)
        return false;
    for (uint32_t i = 0; i < m->n_order; i++) {
        const struct node *n = peer_at(m, i);

        n_slow += n && n->load.slow &&
                  (!m->nodes[0]->load.slow || ring_member_of(m->ring.held, &n->id) < own);
    }
    return n_slow < ring->n_members / MEMBERSHIP_SLOW_ONE_IN;
}

static uint32_t median_stall_ms(const struct membership *m)
{
    uint32_t median = UINT32_MAX;

    for (uint32_t i = 0; i < STALL_SAMPLES; i++) {
        uint32_t n_within = 0;

        for (uint32_t k = 0; k < STALL_SAMPLES; k++)
            n_within += m->slow.stalls_ms[k] <= m->slow.stalls_ms[i];
        if (2 * n_within > STALL_SAMPLES)
            median = min_u32(median, m->slow.stalls_ms[i]);
    }
    return median;
}

static void judge(struct membership *m)
{
    struct wire_load *own = &m->nodes[0]->load;
    uint32_t ms = own->slow_ms;
    enum wire_slowness was = own->slow, cause = diagnose(m, &ms);
    uint64_t passed_ms = min_u64(m->now_ms - m->slow.judged_ms, CHECK_WEIGHT_MAX_MS);

    m->slow.judged_ms = m->now_ms;
    if (cause) {
        m->slow.unwell_ms = m->now_ms;
        m->slow.score_ms = min_u64(m->slow.score_ms + passed_ms, MEMBERSHIP_SLOW_AFTER_MS);
    } else { /* one noisy measurement must not restart the count */
        m->slow.score_ms = minus_u64(m->slow.score_ms, passed_ms);
    }
    if (!may_be_slow(m) || m->now_ms - m->slow.unwell_ms >= MEMBERSHIP_WELL_AFTER_MS) {
        own->slow = SLOWNESS_NONE;
        own->slow_ms = 0;
    } else if (m->slow.score_ms == MEMBERSHIP_SLOW_AFTER_MS) {
        own->slow = cause;
        own->slow_ms = ms;
    }
    if (!was == !own->slow)
        return;
    own->number++;
    tell_slowness(m, m->nodes[0]);
}

void slow_check(struct membership *m)
{
    uint32_t n = m->slow.n_checks++;

    m->slow.stalls_ms[n % STALL_SAMPLES] = (uint32_t)(m->now_ms - m->slow.check_ms);
    m->slow.check_ms = m->now_ms + CHECK_MS + n * CHECK_STEP_MS % CHECK_SPREAD_MS;
    m->nodes[0]->load.stall_ms = 1 + median_stall_ms(m);
    distance_survey(m); /* members may have gone */
    if (m->ring.held)
        judge(m);
}
