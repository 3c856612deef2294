/* metrics_buckets: see metrics_buckets.h. */
#include "server/edge/monitor/metrics_buckets.h"

#include "server/edge/control/control.h"
#include "server/edge/control/usage/traffic.h"

#include <inttypes.h>

static void write_kinds(struct prometheus *p, struct slice bucket, uint64_t read, uint64_t write)
{
    prom_series(p, "{bucket=\"%s\",kind=\"read\"} %" PRIu64, prom_escape(bucket).s, read);
    prom_series(p, "{bucket=\"%s\",kind=\"write\"} %" PRIu64, prom_escape(bucket).s, write);
}

static void write_traffic(struct prometheus *p, const struct control *c,
                          const struct wire_hot_bucket *buckets, size_t n)
{
    struct traffic_total totals[LIMIT_BUCKETS_MAX];

    prom_head(p, METRIC_COUNTER, "quoit_bucket_requests_total",
              "Data requests that clients sent to this node, by bucket.");
    for (size_t i = 0; i < n; i++) {
        totals[i] = traffic_of_bucket(&c->usage, buckets[i].bucket);
        write_kinds(p, buckets[i].name, totals[i].reads, totals[i].writes);
    }
    prom_head(p, METRIC_COUNTER, "quoit_bucket_value_bytes_total",
              "Bytes of values read and written by data requests, by bucket.");
    for (size_t i = 0; i < n; i++)
        write_kinds(p, buckets[i].name, totals[i].read_bytes, totals[i].write_bytes);
    prom_head(p, METRIC_COUNTER, "quoit_bucket_request_seconds_total",
              "Total latency of data requests, by bucket, estimated from a sample.");
    for (size_t i = 0; i < n; i++)
        prom_series(p, "{bucket=\"%s\"} %.6f", prom_escape(buckets[i].name).s,
                    (double)totals[i].took_us / 1e6);
    prom_head(p, METRIC_COUNTER, "quoit_bucket_scans_total",
              "Scans and queries that began on this node.");
    for (size_t i = 0; i < n; i++)
        prom_series(p, "{bucket=\"%s\"} %" PRIu64, prom_escape(buckets[i].name).s, totals[i].scans);
    prom_head(p, METRIC_COUNTER, "quoit_bucket_full_scans_total",
              "Scans and queries that began on this node and address all partitions.");
    for (size_t i = 0; i < n; i++)
        prom_series(p, "{bucket=\"%s\"} %" PRIu64, prom_escape(buckets[i].name).s,
                    totals[i].full_scans);
}

/* Until they are counted there is no series, rather than a 0 that looks like a loss. */
static void write_sizes(struct prometheus *p, const struct control *c,
                        const struct wire_hot_bucket *buckets, size_t n)
{
    prom_head(p, METRIC_GAUGE, "quoit_bucket_records",
              "Records in this node's replicas, including expired ones until they are purged.");
    for (size_t i = 0; i < n && buckets[i].counted; i++)
        prom_series(p, "{bucket=\"%s\"} %" PRIu64, prom_escape(buckets[i].name).s,
                    buckets[i].n_records);
    prom_head(p, METRIC_GAUGE, "quoit_bucket_live_bytes",
              "Bytes of live keys and values in this node's replicas.");
    for (size_t i = 0; i < n && buckets[i].counted; i++)
        prom_series(p, "{bucket=\"%s\"} %" PRIu64, prom_escape(buckets[i].name).s,
                    usage_live_bytes(holdings_of(&c->usage, buckets[i].bucket)));
    prom_head(p, METRIC_GAUGE, "quoit_bucket_dead_bytes",
              "Bytes of unpurged tombstones and expired records on this node.");
    for (size_t i = 0; i < n && buckets[i].counted; i++)
        prom_series(p, "{bucket=\"%s\"} %" PRIu64, prom_escape(buckets[i].name).s,
                    holdings_of(&c->usage, buckets[i].bucket).dead_bytes);
    prom_head(p, METRIC_GAUGE, "quoit_bucket_disk_bytes",
              "Estimated disk usage of the bucket on this node.");
    for (size_t i = 0; i < n && buckets[i].counted; i++)
        prom_series(p, "{bucket=\"%s\"} %" PRIu64, prom_escape(buckets[i].name).s,
                    buckets[i].disk_bytes);
}

void metrics_write_buckets(struct prometheus *p, struct control *c, struct arena *arena)
{
    struct traffic_skew hot = traffic_skew(&c->usage);
    struct wire_activity_result held = {0};

    if (holdings_look(&c->usage, &(struct wire_activity_request){.parts = ACTIVITY_BUCKETS}, arena,
                      &held))
        p->rc = -ERR_NO_MEMORY;
    write_traffic(p, c, held.buckets, held.n_buckets);
    write_sizes(p, c, held.buckets, held.n_buckets);
    prom_real(p, METRIC_GAUGE, "quoit_hottest_key_ratio",
              "Fraction of this node's recent requests that went to its hottest key.",
              hot.key_permille / 1e3);
    prom_real(p, METRIC_GAUGE, "quoit_hottest_partition_ratio",
              "Fraction of this node's recent requests that went to its hottest partition.",
              hot.partition_permille / 1e3);
    prom_gauge(p, "quoit_cluster_skewed", "1 while `quoit admin status` reports skewed load.",
               c->usage.load.skew.is_noted);
}
