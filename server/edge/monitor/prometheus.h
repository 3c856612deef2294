/* prometheus: writes metrics in Prometheus' text format 0.0.4.
 *
 * A metric is a head (name, kind and help) and any number of series below it. An error is kept in
 * the page, so that its writer checks once, at the end.
 */
#ifndef QUOIT_EDGE_PROMETHEUS_H
#define QUOIT_EDGE_PROMETHEUS_H

#include "proto/base/limits.h"
#include "proto/base/slice.h"

enum metric_kind {
    METRIC_COUNTER,
    METRIC_GAUGE,
    METRIC_HISTOGRAM
};

struct prometheus {
    struct buf *out;
    const char *name; /* of the last head */
    int rc;           /* 0 or -ERR_NO_MEMORY */
};

/* Metrics with one series. */
void prom_counter(struct prometheus *p, const char *name, const char *help, uint64_t value);
void prom_gauge(struct prometheus *p, const char *name, const char *help, uint64_t value);
void prom_real(struct prometheus *p, enum metric_kind kind, const char *name, const char *help,
               double value);

void prom_head(struct prometheus *p, enum metric_kind kind, const char *name, const char *help);
/* A series with one label, whose text is escaped here. */
void prom_labelled(struct prometheus *p, const char *label, const char *text, uint64_t value);
/* Any other series: the metric's name, then this text. */
void prom_series(struct prometheus *p, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* A label's text, escaped. It is printable ASCII, and at most as long as a name. */
struct prom_text {
    char s[2 * LIMIT_NAME_BYTES + 1];
};
struct prom_text prom_escape(struct slice text);

#endif
