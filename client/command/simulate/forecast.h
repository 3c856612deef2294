/* forecast: predicts how one partitioning scheme would distribute a set of keys and requests. Pure.
 *
 * A cluster chooses its hash secret and node ids at random. So a forecast models several clusters
 * (model_ring.h), and reports the mean, minimum and maximum of each metric.
 *
 * A node's *load* is the number of requests that its replicas serve. A write goes to all replicas.
 * A read goes to the primary, and to other replicas at random until the consistency level is met.
 */
#ifndef QUOIT_CLIENT_FORECAST_H
#define QUOIT_CLIENT_FORECAST_H

#include "client/command/simulate/key_stats.h"
#include "proto/api/quoit.h"
#include "proto/base/limits.h"
#include "proto/text/text.h"

/* What all schemes are tried on. */
struct workload {
    struct key_stats keys;
    struct key_stats scans; /* each name is a list (proto/scan_bounds.h) of prefix, start and end */
    bool scans_are_load;    /* they were recorded, and not made up */
    uint32_t n_nodes, n_replicas;
    enum quoit_level level;
    uint64_t seed;
};

enum figure {
    FIGURE_SIZE,    /* the bytes of the fullest node, over the mean */
    FIGURE_LOAD,    /* the same for load */
    FIGURE_HOTTEST, /* the share of the requests that the busiest partition gets */
    FIGURE_SCAN,    /* partitions that a scan reads, on average */
    FIGURE_MOVED,   /* bytes that are copied when a node is added */
    FIGURE_PARTITIONS,
    N_FIGURES
};

struct forecast {
    uint32_t n_clusters;
    struct {
        double mean, low, high;
    } figures[N_FIGURES];
    double node_bytes[LIMIT_MEMBERS_MAX], node_load[LIMIT_MEMBERS_MAX]; /* each descending */
    /* The rest is of the last cluster. */
    struct text hottest; /* the keys of that partition; "" if they are chosen by hash alone */
    uint32_t n_empty_nodes;
    bool is_growing; /* the newest keys lie together, apart from the older ones */
    uint64_t n_refused;
    struct slice refused; /* the first such key, in the key_stats */
    const char *refusal;  /* why */
    struct text why;      /* the scheme is refused */
};

/* 0, -ERR_NO_MEMORY, or -ERR_REFUSED with a sentence in ret->why. With zeroed censuses it only
 * judges the layout. */
int forecast_make(const struct workload *w, const struct quoit_layout *layout,
                  struct forecast *ret);

#endif
