/* metrics_trends: see metrics_trends.h. */
#include "server/edge/monitor/metrics_trends.h"

#include "proto/json/activity_json.h"
#include "server/edge/control/control.h"

/* Other members have a series only while they lag, or the series would grow with their square. */
static void write_lag(struct prometheus *p, const struct control *c)
{
    const struct ring *ring = c->cluster.ring;

    prom_head(p, METRIC_GAUGE, "quoit_replication_lag_seconds",
              "Time for which this node has seen a member down, full or catching up.");
    for (uint32_t i = 0; ring && i < ring_wire(ring)->n_members; i++) {
        uint64_t ms = load_lag_ms(&c->usage.load, i);

        if (ms > 0 || ring_member_node(ring, i) == 0)
            prom_series(p, "{node=\"%s\"} %.3f", prom_escape(ring_wire(ring)->members[i].name).s,
                        (double)ms / 1e3);
    }
}

static void write_survey(struct prometheus *p, const struct survey *s)
{
    prom_head(p, METRIC_GAUGE, "quoit_hot_findings",
              "Findings of `quoit admin hot`, checked each minute. 0 on all nodes but one.");
    for (enum quoit_finding_kind kind = QUOIT_FINDING_ONE_KEY; kind <= QUOIT_FINDING_FULL_SCANS;
         kind++)
        prom_labelled(p, "kind", activity_finding_word(kind), s->n_findings[kind]);
    prom_real(p, METRIC_GAUGE, "quoit_partition_size_skew_ratio",
              "Highest ratio of a large partition to its bucket's median. 0 on all nodes but one.",
              s->sizes.percent / 100.0);
}

void metrics_write_trends(struct prometheus *p, const struct control *c)
{
    uint32_t hours = forecast_disk_hours(&c->usage);

    prom_head(p, METRIC_GAUGE, "quoit_store_full_in_seconds",
              "Forecast time until this node is full. Absent without steady growth.");
    if (hours)
        prom_series(p, " %.0f", hours * 3600.0);
    write_lag(p, c);
    write_survey(p, &c->admin.survey);
}
