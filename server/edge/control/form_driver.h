/* form_driver: forms the cluster, joins one, or looks whether the listed peers are of ours. See
 * form_driver.c. */
#ifndef QUOIT_EDGE_FORM_DRIVER_H
#define QUOIT_EDGE_FORM_DRIVER_H

#include "server/core/membership/belonging.h"
#include "server/core/membership/form.h"
#include "server/edge/loop/backoff.h"
#include "server/edge/loop/conn.h"
#include "server/edge/process/address.h"

struct control;
struct caller;
struct form_driver;

#define FORM_DRIVER_BACKOFF_MIN_MS 50u
#define FORM_DRIVER_BACKOFF_MAX_MS 1000u
#define FORM_DRIVER_HELLO_MS 3000u
/* A used directory's node looks this long after its start who answers at the listed addresses, and
 * goes on while it misses a member. */
#define FORM_DRIVER_LOOK_MS 3000u
/* So long a cluster of one node that nobody asked for may prove a mistake whatever it stores: those
 * who miss a member dial it each second. */
#define FORM_DRIVER_ALONE_MS 30000u

enum pledge_phase {
    PLEDGE_WAITING = 1, /* dialled when backoff.retry_ms comes */
    PLEDGE_LOOKING_UP,
    PLEDGE_DIALLING, /* until the hello is answered */
    PLEDGE_UP,
    PLEDGE_DONE /* nothing more is wanted of it */
};

/* One listed peer. */
struct pledge {
    struct address address;
    char text[ADDRESS_TEXT_BYTES];
    enum pledge_phase phase;
    struct pledge_link *link;
    struct wire_id node_id;    /* UP: as it said */
    struct wire_id cluster_id; /* joining: the cluster that it belongs to */
    bool stranger;             /* looking: who answered is not of our cluster */
    struct backoff backoff;
    unsigned attempt;
    bool tried;  /* joining: it has answered or failed */
    int refused; /* error last told in the log */
    int broken;  /* same, of a link that was closed for what came on it */
};

struct form_driver {
    struct control *control;
    /* Called with the first ring, once it is decided and durable. */
    void (*on_formed)(struct control *c, const struct wire_ring *ring);
    struct form *core; /* NULL: only looking (a used directory), or done */
    struct form_effects *effects;
    uv_timer_t timer;
    bool active;
    bool joining;           /* or about to, once the present step of the machine is over */
    struct pledge *asked;   /* joining: for its ring; NULL: nobody */
    bool taking;            /* joining: that ring is being made durable */
    bool confirmed;         /* looking: a member of our ring has answered, or come by itself */
    bool judged;            /* looking: strangers no longer end this process */
    uint64_t look_until_ms; /* looking: then it ends, or goes on for as long again */
    size_t n, self_index;   /* self_index == n: this node is not in the list */
    struct pledge *pledges; /* sorted by text */
    struct belonging_listed *answers; /* looking: one for each pledge */
    bool writing;                     /* a write of the machine is under way */
    int write_error;                  /* it failed at once; not yet told */
    struct arena arena;               /* the proposal found on disk */
    uint64_t
        alone_until_ms; /* FORM_DRIVER_ALONE_MS after a cluster was formed of this node alone */
};

/* This node's directory is empty: form a cluster of the listed peers, or of itself alone. 0 or
 * negative. */
int form_driver_start(struct form_driver *f, struct control *c);
/* It is empty: learn of the cluster of a peer in --join, and become a candidate of it. 0 or
 * negative. */
int form_driver_join(struct form_driver *f, struct control *c);
/* The ring that was to be taken could not be made durable. */
void form_driver_ring_lost(struct form_driver *f);
/* It is not empty: find out whether the listed peers belong to another cluster. */
int form_driver_look(struct form_driver *f, struct control *c);
/* A member of our ring has linked to us: the data is where it belongs. */
void form_driver_confirm(struct form_driver *f);
/* A member of another cluster looks for a member of its own at our address. Ends the process if
 * this node is a cluster alone by mistake. */
void form_driver_missed(struct form_driver *f, const struct wire_hello *hello);
/* A FORM message that came over a control link. */
void form_driver_recv(struct form_driver *f, struct caller *caller, const struct wire_form *msg);
/* The store is done with an operation of control. */
void form_driver_synced(struct form_driver *f, const struct store_done *done);
void form_driver_stop(struct form_driver *f);
void form_driver_deinit(struct form_driver *f);

#endif
