/* metrics_zones: see metrics_zones.h. The label is `peer_zone`, because Prometheus often gives each
 * target a `zone` of its own. */
#include "server/edge/monitor/metrics_zones.h"

#include "proto/base/err.h"
#include "server/edge/control/cluster/cluster.h"
#include "server/edge/worker/worker_loop.h"

#include <inttypes.h>
#include <stdlib.h>

struct zone_bytes {
    struct slice zone;
    uint64_t n_bytes;
};

/* A node that has left keeps the zone of its profile, so that no counter falls. False: unknown. */
static bool zone_of(const struct cluster *c, uint32_t node, struct slice *ret)
{
    struct membership_view view;
    int member;

    if (!membership_driver_view(&c->membership, node, &view))
        return false;
    member = ring_member_of(c->ring, &view.id);
    if (member < 0 && !view.profile)
        return false;
    *ret = member < 0 ? view.profile->member.zone : ring_wire(c->ring)->members[member].zone;
    return true;
}

static uint64_t bytes_sent_to(const struct cluster *c, uint32_t node)
{
    uint64_t n = c->links.peers[node] ? meter_get(&c->links.peers[node]->sent_bytes) : 0;

    for (uint32_t i = 0; i < c->node->n_workers; i++)
        n += meter_get(&c->node->workers[i]->peers.sent_bytes[node]);
    return n;
}

static void write_bytes(struct prometheus *p, const struct cluster *c)
{
    uint32_t n_nodes = directory_n(c->node->directory), n_zones = 0;
    struct zone_bytes *zones = calloc(n_nodes, sizeof(*zones));

    prom_head(p, METRIC_COUNTER, "quoit_zone_sent_bytes_total",
              "Bytes sent to the nodes of each zone, without TCP/IP headers.");
    if (!zones) {
        p->rc = -ERR_NO_MEMORY;
        return;
    }
    for (uint32_t node = 0; node < n_nodes; node++) {
        uint32_t at = 0;

        if (!zone_of(c, node, &zones[n_zones].zone))
            continue;
        while (at < n_zones && !slice_equal(zones[at].zone, zones[n_zones].zone))
            at++;
        n_zones += at == n_zones;
        zones[at].n_bytes += bytes_sent_to(c, node);
    }
    for (uint32_t i = 0; i < n_zones; i++)
        prom_series(p, "{peer_zone=\"%s\"} %" PRIu64, prom_escape(zones[i].zone).s,
                    zones[i].n_bytes);
    free(zones);
}

static void write_round_trips(struct prometheus *p, const struct cluster *c,
                              const struct wire_status_result *status)
{
    struct slice own;

    prom_head(p, METRIC_GAUGE, "quoit_zone_round_trip_seconds",
              "Least round trip between this node's zone and each zone.");
    if (!status || !zone_of(c, 0, &own))
        return;
    for (size_t i = 0; i < status->n_round_trips; i++) {
        const struct wire_round_trip *t = &status->round_trips[i];
        bool is_first = slice_equal(t->zone, own);

        if (is_first || slice_equal(t->other_zone, own))
            prom_series(p, "{peer_zone=\"%s\"} %.6f",
                        prom_escape(is_first ? t->other_zone : t->zone).s, t->us / 1e6);
    }
}

void metrics_write_zones(struct prometheus *p, const struct cluster *c,
                         const struct wire_status_result *status)
{
    struct membership_view self;

    write_bytes(p, c);
    write_round_trips(p, c, status);
    prom_gauge(p, "quoit_node_slow", "1 while this node's process, disk or link counts as slow.",
               membership_driver_view(&c->membership, 0, &self) && self.load.slow);
}
