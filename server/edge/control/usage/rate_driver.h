/* rate_driver: coordinates the cluster-wide rate limits (core/limits/rate.h). One member holds the
 * token buckets. This driver requests tokens from it for the local rate limiters, and grants tokens
 * to other nodes when they ask this one. Control thread.
 *
 * Its timer runs only while some limit has a rate, and it sends messages only while one is in use.
 * A ring with such a limit has a level at which all members understand the messages.
 */
#ifndef QUOIT_EDGE_RATE_DRIVER_H
#define QUOIT_EDGE_RATE_DRIVER_H

#include "server/core/limits/rate_leader.h"
#include <uv.h>

struct usage_tracker;

struct rate_driver {
    uv_timer_t timer;
    bool has_timer;
    struct rate_leader keeper;
};

/* Call after the node's limiters have got a new ring. */
void rate_driver_set_ring(struct usage_tracker *u);
/* Call when control is woken: asks at once for the limiters that hurry. */
void rate_driver_woken(struct usage_tracker *u);
/* PEER_RATES and PEER_RATES_REPLY. */
void rate_driver_recv(struct usage_tracker *u, uint32_t node, const struct wire_peer *msg);

#endif
