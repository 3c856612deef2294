/* access_requests: handles requests that list or change users, roles, revoked keys and join tokens
 * (OP_ACCESS), and requests that redeem a join token (OP_JOIN). Control thread. */
#ifndef QUOIT_EDGE_ACCESS_REQUESTS_H
#define QUOIT_EDGE_ACCESS_REQUESTS_H

#include "server/core/rebalancer/rebalancer.h"

struct access_pending;
struct admin;
struct cluster;
struct letter;

struct access_requests {
    struct access_pending *first; /* oldest first; at most QUESTIONS_MAX a worker */
};

/* Takes the letter, whose request is valid. It is answered by access_requests_go_on. */
void access_requests_take(struct access_requests *a, struct admin *admin, struct letter *letter,
                          uint64_t until_ms);
/* Reports the outcome of any order: REBALANCER_DONE. */
void access_requests_done(struct access_requests *a, struct cluster *c,
                          const struct rebalancer_effect *done);
/* Answers what can be answered, and passes on the next order. Call at each wake-up and each tick,
 * but not during a step of the rebalancer. */
void access_requests_go_on(struct access_requests *a, struct admin *admin);
void access_requests_deinit(struct access_requests *a, struct cluster *c);

#endif
