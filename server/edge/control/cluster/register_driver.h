/* register_driver: runs the register (server/core/register) on the control thread. The register is
 * the Paxos-based consensus by which the voters agree on each new ring. */
#ifndef QUOIT_EDGE_REGISTER_DRIVER_H
#define QUOIT_EDGE_REGISTER_DRIVER_H

#include "server/core/register/register.h"
#include "storage/store.h"
#include <uv.h>

struct cluster;

/* Called with the outcome of an operation. why: the reason of a refusal, a static string. */
typedef void register_driver_told(void *ctx, enum register_outcome outcome, const char *why);

struct register_driver {
    struct cluster *cluster;
    struct ring_register *core; /* NULL: there is no ring yet */
    struct register_effects effects;
    uv_timer_t timer;
    uint64_t epoch; /* of the newest ring that the core knows to be decided */
    register_driver_told *told;
    void *told_ctx;
    /* Valid during one step. */
    bool has_outcome;
    enum register_outcome outcome;
    const char *why;
    uint64_t lost_cookie; /* of a fact that the store did not accept; 0: none */
    int lost_error;
    bool has_told_forgotten; /* it has been logged that voters forgot a ring */
    bool stopped;            /* events are ignored */
};

/* Call with the first decided ring and with each newer one, on a candidate too. 0, or negative: the
 * stored facts cannot be read, or there is no memory. */
int register_driver_set_ring(struct register_driver *r, struct cluster *c);
/* Proposes a packed ring to the register; an empty slice only reads the decided ring. `told` is
 * called with the outcome, perhaps before this returns. One operation at a time. until_ms: the
 * deadline, on the loop's clock. */
void register_driver_change(struct register_driver *r, struct slice ring, uint64_t until_ms,
                            register_driver_told *told, void *ctx);
/* A message of the register that a node has sent over its control link. */
void register_driver_recv(struct register_driver *r, const struct wire_id *from,
                          const struct wire_peer *msg);
/* A store operation of control has ended. Operations of other parts are ignored. */
void register_driver_synced(struct register_driver *r, const struct store_done *done);
/* The machine's counters; all zero before there is a ring. */
struct register_stats register_driver_stats(const struct register_driver *r);
void register_driver_close(struct register_driver *r); /* before the loop's handles are closed */
void register_driver_deinit(struct register_driver *r);

#endif
