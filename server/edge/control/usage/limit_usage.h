/* limit_usage: how much of each rate limit and quota is in use across the cluster. This is only for
 * display; rate_driver.h and quotas.h feed the enforcement. Control thread.
 *
 * While the ring has limits, each node broadcasts its own rates and rejections every two seconds,
 * or in a large cluster less often while they do not change. So any node can answer a listing of
 * limits, the status and the web console from memory.
 */
#ifndef QUOIT_EDGE_LIMIT_USAGE_H
#define QUOIT_EDGE_LIMIT_USAGE_H

#include "proto/wire/wire.h"

struct usage_tracker;

/* Least time between two messages: a bit less than two ticks. Rates are means over it. */
#define LIMIT_USAGE_TELL_MS 1500u

/* All zero at first. */
struct limit_usage {
    struct blob *told[LIMIT_NODES_MAX]; /* by handle: struct wire_use each, ascending; or NULL */
    uint64_t told_ms, sent_ms;          /* of the last measurement, and of the last broadcast */
};

/* Call every second. */
void limit_usage_tick(struct usage_tracker *u);
void limit_usage_take(struct usage_tracker *u, uint32_t node, const struct wire_uses *told);
void limit_usage_deinit(struct limit_usage *u);

/* Of a limit of c->ring: only what its quota has, which is cheap; and all. */
struct wire_limit_use limit_usage_of_quota(const struct usage_tracker *u,
                                           const struct wire_limit *limit);
struct wire_limit_use limit_usage_of(const struct usage_tracker *u, const struct wire_limit *limit);
/* The note for the status. False: no quota is full, or there is no memory. */
bool limit_usage_note(const struct usage_tracker *u, struct arena *arena, struct wire_problem *ret);

#endif
