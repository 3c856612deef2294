/* prometheus: the text format of metrics. See prometheus.h. */
#include "server/edge/monitor/prometheus.h"
#include "proto/base/err.h"
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

/* Labels and value of one series. The longest has three labels of the length of a name. */
#define SERIES_BYTES 512u

static void put(struct prometheus *p, const char *text)
{
    if (buf_append(p->out, text, strlen(text)) < 0)
        p->rc = -ERR_NO_MEMORY;
}

void prom_head(struct prometheus *p, enum metric_kind kind, const char *name, const char *help)
{
    static const char *const kinds[] = {"counter", "gauge", "histogram"};
    const char *parts[] = {"# HELP ", name, " ", help, "\n# TYPE ", name, " ", kinds[kind], "\n"};

    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        put(p, parts[i]);
    p->name = name;
}

void prom_series(struct prometheus *p, const char *fmt, ...)
{
    char rest[SERIES_BYTES];
    va_list args;

    va_start(args, fmt);
    int n = vsnprintf(rest, sizeof(rest), fmt, args);
    va_end(args);
    if (n < 0 || (size_t)n >= sizeof(rest))
        p->rc = -ERR_NO_MEMORY;
    put(p, p->name);
    put(p, rest);
    put(p, "\n");
}

struct prom_text prom_escape(struct slice text)
{
    struct prom_text t;
    size_t n = 0;

    for (size_t i = 0; i < text.len && n + 2 < sizeof(t.s); i++) {
        if (text.data[i] == '"' || text.data[i] == '\\')
            t.s[n++] = '\\';
        t.s[n++] = (char)text.data[i];
    }
    t.s[n] = '\0';
    return t;
}

void prom_labelled(struct prometheus *p, const char *label, const char *text, uint64_t value)
{
    prom_series(p, "{%s=\"%s\"} %" PRIu64, label, prom_escape(slice_str(text)).s, value);
}

void prom_counter(struct prometheus *p, const char *name, const char *help, uint64_t value)
{
    prom_head(p, METRIC_COUNTER, name, help);
    prom_series(p, " %" PRIu64, value);
}

void prom_gauge(struct prometheus *p, const char *name, const char *help, uint64_t value)
{
    prom_head(p, METRIC_GAUGE, name, help);
    prom_series(p, " %" PRIu64, value);
}

void prom_real(struct prometheus *p, enum metric_kind kind, const char *name, const char *help,
               double value)
{
    prom_head(p, kind, name, help);
    prom_series(p, " %.15g", value);
}
