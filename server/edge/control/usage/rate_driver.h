/* rate_driver: settles the rates of this node's gates with their keeper, and answers other nodes as
 * their keeper (core/limits/rate.h). Control thread.
 *
 * Its timer runs only while a limit has a rate, and it sends only while one is in use. Such a ring
 * has a level at which all members know the messages.
 */
#ifndef QUOIT_EDGE_RATE_DRIVER_H
#define QUOIT_EDGE_RATE_DRIVER_H

#include "server/core/limits/keeper.h"
#include <uv.h>

struct usage_tracker;

struct rate_driver {
    uv_timer_t timer;
    bool has_timer;
    struct keeper keeper;
};

/* Call after the node's gates have got a new ring. */
void rate_driver_set_ring(struct usage_tracker *u);
/* Call when control is woken: asks at once for the gates that hurry. */
void rate_driver_woken(struct usage_tracker *u);
/* PEER_RATES and PEER_RATES_REPLY. */
void rate_driver_recv(struct usage_tracker *u, uint32_t node, const struct wire_peer *msg);

#endif
