/* growth: forecasts when a disk or a quota will be full, from hourly samples of its use. Pure.
 *
 * Each sample is compared with the one 24 hours before it, which cancels a daily cycle. The median
 * of a day's differences is that day's growth. There is a forecast only if the growth of today or
 * yesterday agrees with that of two other days of the week. One import changes only one day, so it
 * neither causes a forecast nor ends one. The first forecast needs three and a half days.
 */
#ifndef QUOIT_CORE_GROWTH_H
#define QUOIT_CORE_GROWTH_H

#include <stdint.h>

#define GROWTH_HOUR_MS 3600000u
#define GROWTH_DAY_HOURS 24u
#define GROWTH_DAYS 7u
#define GROWTH_HOURS 168u
/* Status warns this long ahead, which leaves time to order a machine. */
#define GROWTH_WARN_HOURS (14u * GROWTH_DAY_HOURS)

/* Zeroed: no samples. It is saved as it is, and any content is valid. */
struct growth {
    uint64_t hour;                  /* of samples[0], since 1970 */
    uint64_t samples[GROWTH_HOURS]; /* newest first: 1 + the used bytes; 0: none was taken */
};

/* Ages the samples until `hour` is the newest. Those of later hours are dropped. */
void growth_advance(struct growth *g, uint64_t hour);
/* Sets the sample of the newest hour. */
void growth_sample(struct growth *g, uint64_t used_bytes);
/* 0: there is no steady growth. */
uint64_t growth_bytes_per_day(const struct growth *g);
/* Hours until the room is used up, from 1. 0: there is no growth, or no room. */
uint32_t growth_hours_left(uint64_t bytes_per_day, uint64_t room_bytes);

struct growth_text {
    char s[40];
};

/* "in about 9 days", "within a day" */
struct growth_text growth_show(uint32_t hours);

#endif
