/* metrics_limits: see metrics_limits.h. The label `limit` is the id, so that series stay apart
 * where names are hidden or cut. */
#include "server/edge/monitor/metrics_limits.h"

#include "proto/text/text.h"
#include "server/core/ring/tenant_limits.h"
#include "server/edge/control/control.h"

#include <inttypes.h>

/* X(name, kind, help, whether the limit `l` has the series, its value). `quota` is the use of its
 * quota, `here` that through this node. */
#define LIMIT_METRICS(X)                                                                           \
    X("quoit_limit_quota_bytes", GAUGE, "Storage quota.", l->quota_bytes, l->quota_bytes)          \
    X("quoit_limit_used_bytes", GAUGE,                                                             \
      "Bytes that count against the quota in the whole cluster, for one replica.",                 \
      quota.has_bytes, quota.n_bytes)                                                              \
    X("quoit_limit_full_in_seconds", GAUGE,                                                        \
      "Forecast time until the quota is full. Absent without steady growth.", full_hours,          \
      full_hours * 3600ull)                                                                        \
    X("quoit_limit_requests_per_second", GAUGE, "Request rate limit.", l->rate, l->rate)           \
    X("quoit_limit_bytes_per_second", GAUGE, "Byte rate limit.", l->byte_rate, l->byte_rate)       \
    X("quoit_limit_requests_total", COUNTER, "Requests that this node admitted under the limit.",  \
      true, here.n_requests)                                                                       \
    X("quoit_limit_bytes_total", COUNTER, "Bytes that this node charged to the limit.", true,      \
      here.n_bytes)                                                                                \
    X("quoit_limit_over_rate_total", COUNTER,                                                      \
      "Requests that this node refused because of a rate limit.", l->rate || l->byte_rate,         \
      here.n_refused)                                                                              \
    X("quoit_limit_over_quota_total", COUNTER,                                                     \
      "Writes that this node refused because the quota was full.", l->quota_bytes,                 \
      here.n_over_quota)

static const struct {
    const char *name, *help;
    enum metric_kind kind;
} heads[] = {
#define LIMIT_HEAD(name, kind, help, ...) {name, help, METRIC_##kind},
    LIMIT_METRICS(LIMIT_HEAD)
#undef LIMIT_HEAD
};

static struct prom_text label_of(struct slice name, bool is_shown)
{
    return prom_escape(slice_str(is_shown ? text_shown(name, LIMIT_NAME_BYTES + 1).s : ""));
}

static void write_series(struct prometheus *p, const struct control *c, size_t index, size_t metric,
                         bool shows_names)
{
    const struct wire_ring *ring = ring_wire(c->cluster.ring);
    const struct wire_limit *l = &ring->limits[index];
    struct wire_limit_use quota = limit_usage_of_quota(&c->usage, l);
    struct limiter_use here = limiter_use(c->node->limiters.limiters->list[index]);
    uint32_t full_hours = forecast_quota_hours(&c->usage, l);
    struct slice bucket = tenant_limits_bucket_name(ring, l);
    const struct {
        bool exists;
        uint64_t value;
    } series[] = {
#define LIMIT_SERIES(name, kind, help, exists, value) {(exists) != 0, value},
        LIMIT_METRICS(LIMIT_SERIES)
#undef LIMIT_SERIES
    };

    if (series[metric].exists)
        prom_series(p,
                    "{limit=\"%" PRIu64 "\",bucket=\"%s\",first_part=\"%s\",user=\"%s\"} %" PRIu64,
                    l->id, prom_escape(bucket).s, label_of(l->first_part, shows_names).s,
                    label_of(l->user, shows_names).s, series[metric].value);
}

void metrics_write_limits(struct prometheus *p, const struct control *c, bool shows_names)
{
    const struct limiters *g = c->node->limiters.limiters;

    for (size_t metric = 0; metric < sizeof(heads) / sizeof(heads[0]); metric++) {
        prom_head(p, heads[metric].kind, heads[metric].name, heads[metric].help);
        for (size_t i = 0; g && c->cluster.serving && i < g->n; i++)
            write_series(p, c, i, metric, shows_names);
    }
}
