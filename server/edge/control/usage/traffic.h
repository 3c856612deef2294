/* traffic: statistics of the client requests that this node has served, summed over its workers:
 * the last few seconds in detail, a history, and totals for each bucket. Control thread. */
#ifndef QUOIT_EDGE_TRAFFIC_H
#define QUOIT_EDGE_TRAFFIC_H

#include "server/core/activity/history.h"
#include "server/core/activity/origins.h"
#include "server/core/activity/recent_rates.h"
#include "server/edge/control/usage/latency_snapshot.h"

struct usage_tracker;

/* The requests for records of one bucket, since the node's start. Up to a second old. */
struct traffic_total {
    uint32_t bucket;
    uint64_t reads, writes;
    uint64_t read_bytes, write_bytes; /* of values */
    uint64_t took_us;                 /* of all together, estimated from a sample */
    uint64_t scans, full_scans;       /* as core/activity/scan_counts.h counts them */
};

/* Client regions and scans are too rare for the last two seconds, so they have a longer window. */
struct traffic_window {
    uint64_t begin_ms;
    struct origins origins;
    struct scan_counts scans;
    /* The window before, as rates per minute. */
    struct wire_origin *last_origins;
    size_t n_last_origins;
    struct scan_counts last_scans;
};

/* All zero at first. */
struct traffic {
    struct recent recent;
    struct history history;
    struct traffic_window window;
    struct latency_snapshot seconds[RECENT_SHEETS + 1]; /* the newest first */
    struct latency_snapshot steps[HISTORY_SCALES];      /* before the step under way */
    struct traffic_total totals[LIMIT_BUCKETS_MAX];
    uint32_t n_totals;
};

void traffic_deinit(struct traffic *t);
/* Call when c->ring has changed. */
void traffic_set_ring(struct usage_tracker *u);
/* Call at the start, and then every second before the workers are asked for their sheets. */
void traffic_tick(struct usage_tracker *u);
/* Takes the sheet of a LETTER_SHEET. */
void traffic_take(struct usage_tracker *u, uint32_t worker, struct blob *sheet);

/* Fills total and nodes[0], which the caller has allocated, and those of keys, partitions, buckets,
 * users and history that req->parts names. Lists are in no order. 0 or -ERR_NO_MEMORY. */
int traffic_look(struct usage_tracker *u, const struct wire_activity_request *req,
                 struct arena *arena, struct wire_activity_result *ret);
/* This node's part of ACTIVITY_TRENDS, valid until the next traffic_tick. NULL: no memory. */
const struct wire_trends *traffic_trends(const struct usage_tracker *u, struct arena *arena);
/* 30 s; less if the steward's checks, which use the window, are more frequent than usual. */
uint64_t traffic_window_ms(const struct usage_tracker *u);
struct traffic_total traffic_of_bucket(const struct usage_tracker *u, uint32_t bucket);
/* Of the last two seconds. All 0 if memory is short. */
struct traffic_skew traffic_skew(const struct usage_tracker *u);

#endif
