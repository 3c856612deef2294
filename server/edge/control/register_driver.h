/* register_driver: ears and hands of server/core/register, on the control thread. See register_driver.c. */
#ifndef QUOIT_EDGE_REGISTER_DRIVER_H
#define QUOIT_EDGE_REGISTER_DRIVER_H

#include "server/core/register/register.h"
#include "storage/store.h"
#include <uv.h>

struct control;

/* Told the outcome of an operation, with the reason of a refusal (static). */
typedef void register_driver_told(struct control *c, enum register_outcome outcome,
                                  const char *why);

struct register_driver {
    struct control *control;
    struct ring_register *core; /* NULL: there is no ring yet */
    struct register_effects effects;
    uv_timer_t timer;
    uint64_t epoch; /* of the newest ring that the core knows to be decided */
    register_driver_told *told;
    /* Of this step. */
    bool has_outcome;
    enum register_outcome outcome;
    const char *why;
    uint64_t lost_cookie; /* a fact that could not be handed to the store; 0: none */
    int lost_error;
    bool has_told_forgotten; /* the log says that voters have forgotten a ring */
    bool stopped;            /* nothing is done any more */
};

/* A decided ring is served, or known to a candidate: the first one, and each newer one. 0 or
 * negative: the facts cannot be read, or there is no memory. */
int register_driver_set_ring(struct register_driver *r, struct control *c);
/* Puts a packed ring to the register; empty: only asks which one holds. `told` hears the outcome,
 * perhaps before this returns. One at a time. until_ms: of the loop's clock. */
void register_driver_change(struct register_driver *r, struct slice ring, uint64_t until_ms,
                            register_driver_told *told);
/* A message of the register that a node has sent over its control link. */
void register_driver_recv(struct register_driver *r, const struct wire_id *from,
                          const struct wire_peer *msg);
/* The store is done with an operation of control. */
void register_driver_synced(struct register_driver *r, const struct store_done *done);
/* All zero before there is a ring. */
struct register_stats register_driver_stats(const struct register_driver *r);
void register_driver_close(struct register_driver *r); /* before the loop's handles are closed */
void register_driver_deinit(struct register_driver *r);

#endif
