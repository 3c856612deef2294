/* forecast: samples the use of this node's disk and of each quota once an hour, for the forecasts
 * of core/value/growth.h. Control thread.
 *
 * The samples survive a restart in DATA/growth. That file is only a cache: it is not synced, and
 * one that is missing or damaged delays the next forecast by some days.
 */
#ifndef QUOIT_EDGE_FORECAST_H
#define QUOIT_EDGE_FORECAST_H

#include "proto/wire/wire.h"
#include "server/core/value/growth.h"

#include <uv.h>

struct usage_tracker;

/* The file is an array of these, in the machine's byte order: the disk, then quotas by id. */
struct forecast_series {
    uint64_t format; /* FORECAST_FORMAT */
    uint64_t limit;  /* the id of the quota's limit; 0: the disk */
    uint64_t bytes_per_day;
    struct growth growth;
};

#define FORECAST_FORMAT 0x3168746f7267u

/* All zero at first. */
struct forecast {
    struct forecast_series *series; /* read-only while is_saving */
    size_t n;
    uint64_t hour; /* of the last sample, or of the start */
    uv_work_t save;
    bool is_saving;
    int save_errno;
};

/* Reads the file. */
void forecast_start(struct usage_tracker *u);
/* Call every second. */
void forecast_tick(struct usage_tracker *u);
/* After the loop has ended. */
void forecast_deinit(struct forecast *f);

/* Hours until it is full; 0: there is no forecast. */
uint32_t forecast_disk_hours(const struct usage_tracker *u);
uint32_t forecast_quota_hours(const struct usage_tracker *u, const struct wire_limit *limit);
/* The status note for the quota that will be full first. False: there is none, or no memory. */
bool forecast_quota_note(const struct usage_tracker *u, struct arena *arena,
                         struct wire_problem *ret);

#endif
