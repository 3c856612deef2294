/* access_orders: carries out OP_ACCESS and OP_JOIN. Control thread. See access_orders.c. */
#ifndef QUOIT_EDGE_ACCESS_ORDERS_H
#define QUOIT_EDGE_ACCESS_ORDERS_H

#include "server/core/rebalancer/rebalancer.h"

struct access_held;
struct admin;
struct cluster;
struct letter;

struct access_orders {
    struct access_held *first; /* oldest first; at most QUESTIONS_MAX a worker */
};

/* Takes the letter, whose request is valid. It is answered by access_orders_go_on. */
void access_orders_take(struct access_orders *a, struct admin *admin, struct letter *letter,
                        uint64_t until_ms);
/* Reports the outcome of any order: REBALANCER_DONE. */
void access_orders_done(struct access_orders *a, struct cluster *c,
                        const struct rebalancer_effect *done);
/* Answers what can be answered, and passes on the next order. Call at each wake-up and each tick,
 * but not during a step of the rebalancer. */
void access_orders_go_on(struct access_orders *a, struct admin *admin);
void access_orders_deinit(struct access_orders *a, struct cluster *c);

#endif
