/* rebalancer_driver: runs server/core/rebalancer on the control thread. */
#ifndef QUOIT_EDGE_REBALANCER_DRIVER_H
#define QUOIT_EDGE_REBALANCER_DRIVER_H

#include "server/core/membership/membership.h"
#include "server/core/rebalancer/rebalancer.h"
#include "storage/store.h"
#include <uv.h>

struct control;

struct rebalancer_driver {
    struct control *control;
    /* Called with the outcome of an order: REBALANCER_DONE. */
    void (*on_done)(struct control *c, const struct rebalancer_effect *done);
    struct rebalancer *core; /* NULL: no ring has named this node */
    struct rebalancer_effects effects;
    uv_timer_t timer;
    uint8_t seen[LIMIT_NODES_MAX]; /* by handle: what the core knows of a member; enum seen */
    bool stepping;                 /* its effects are being carried out */
    bool has_outcome;              /* of a change, that came meanwhile */
    enum register_outcome outcome;
    const char *why;
    uv_work_t mark; /* of the directory, for a higher level: one at a time */
    uint32_t mark_level;
    int mark_error;
    char mark_why[STORE_WHY_BYTES];
    uint32_t number; /* of the last job, and how it was, as the log has told */
    enum wire_job_state state;
    bool stopped; /* nothing is done any more */
};

/* A newer ring is served. 0 or -ERR_NO_MEMORY. */
int rebalancer_driver_set_ring(struct rebalancer_driver *j, struct control *c);
/* How a node is seen: gossip tells each change. */
void rebalancer_driver_seen(struct rebalancer_driver *j, uint32_t node,
                            const struct membership_view *view);
/* The same of all members, for what else may have changed. */
void rebalancer_driver_look(struct rebalancer_driver *j);
/* A worker tells how the filling of a slot comes on. */
void rebalancer_driver_filling(struct rebalancer_driver *j, const struct wire_filling *filling);
/* A report, or the answer to one, that a node has sent over its control link. */
void rebalancer_driver_recv(struct rebalancer_driver *j, const struct wire_id *from,
                            const struct wire_peer *msg);
/* An order: fills in type and times but until_ms. admin_ordered tells the outcome, perhaps before
 * this returns. 0, or -ERR_NOT_READY: no ring names this node. */
int rebalancer_driver_order(struct rebalancer_driver *j, struct rebalancer_event *event);
/* Why a step does not go on; NULL: why nothing does. As rebalancer_why. */
const char *rebalancer_driver_why(const struct rebalancer_driver *j, const struct wire_step *step,
                                  char *text, size_t bytes);
void rebalancer_driver_close(
    struct rebalancer_driver *j); /* before the loop's handles are closed */
void rebalancer_driver_deinit(struct rebalancer_driver *j);

#endif
