/* registrar: ears and hands of server/core/register, on the control thread. See register_driver.c. */
#ifndef QUOIT_EDGE_REGISTRAR_H
#define QUOIT_EDGE_REGISTRAR_H

#include "server/core/register/register.h"
#include "storage/store.h"
#include <uv.h>

struct control;

/* Told the outcome of an operation, with the reason of a refusal (static). */
typedef void registrar_told(struct control *c, enum register_outcome outcome, const char *why);

struct registrar {
    struct control *control;
    struct ring_register *core; /* NULL: there is no ring yet */
    struct register_effects effects;
    uv_timer_t timer;
    uint64_t epoch; /* of the newest ring that the core knows to be decided */
    registrar_told *told;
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
int registrar_set_ring(struct registrar *r, struct control *c);
/* Puts a packed ring to the register; empty: only asks which one holds. `told` hears the outcome,
 * perhaps before this returns. One at a time. until_ms: of the loop's clock. */
void registrar_change(struct registrar *r, struct slice ring, uint64_t until_ms,
                      registrar_told *told);
/* A message of the register that a node has sent over its control link. */
void registrar_recv(struct registrar *r, const struct wire_id *from, const struct wire_peer *msg);
/* The store is done with an operation of control. */
void registrar_synced(struct registrar *r, const struct store_done *done);
/* All zero before there is a ring. */
struct register_stats registrar_stats(const struct registrar *r);
void registrar_close(struct registrar *r); /* before the loop's handles are closed */
void registrar_deinit(struct registrar *r);

#endif
