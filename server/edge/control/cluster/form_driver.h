/* form_driver: bootstraps a node: it forms a new cluster or joins a running one, with the seed
 * nodes listed in --cluster or --join. Control thread.
 *
 *   empty directory, --cluster or no list   form_driver_start: runs server/core/membership/form.h
 *   empty directory, --join                 form_driver_join: fetches the ring of a running cluster
 *   directory with a ring                   form_driver_verify: checks that list and directory fit
 */
#ifndef QUOIT_EDGE_FORM_DRIVER_H
#define QUOIT_EDGE_FORM_DRIVER_H

#include "server/core/membership/form.h"
#include "server/core/membership/join_rules.h"
#include "storage/store.h"
#include <uv.h>

struct caller;
struct cluster;
struct listed_peer;

/* Pause between attempts to dial a listed peer: doubled from MIN up to MAX. */
#define FORM_DRIVER_BACKOFF_MIN_MS 50u
#define FORM_DRIVER_BACKOFF_MAX_MS 1000u
/* Time-out for connecting and the hello together. A TLS handshake adds frame-timeout. */
#define FORM_DRIVER_HELLO_MS 3000u
/* Length of one round of verifying. Rounds repeat while a member is missing. */
#define FORM_DRIVER_VERIFY_MS 3000u
/* Time after forming alone, without a list, in which the cluster can prove a mistake even if it
 * stores records. Nodes that miss a member dial it every second. */
#define FORM_DRIVER_ALONE_MS 30000u

struct form_driver {
    struct cluster *cluster;
    /* Called with the first ring, once it is decided and durable. */
    void (*on_formed)(struct cluster *c, const struct wire_ring *ring);
    struct listed_peer *peers; /* sorted by text */
    size_t n, self_index;      /* self_index == n: this node is not in the list */
    uv_timer_t timer;
    bool active; /* started, and not stopped yet */

    /* Forming. */
    struct form *core; /* NULL: joining or verifying */
    struct form_effects *effects;
    bool writing;            /* a write of the machine is under way */
    int write_error;         /* the store refused that write; the machine has not been told yet */
    struct arena arena;      /* of the proposal found on disk */
    uint64_t alone_until_ms; /* end of FORM_DRIVER_ALONE_MS */

    /* Joining. */
    bool joining;              /* also when it begins after the machine's present step */
    struct listed_peer *asked; /* for its ring; NULL: none */
    bool taking;               /* that ring is being made durable */

    /* Verifying. */
    struct join_rules_listed *answers; /* one for each of peers */
    bool confirmed;                    /* a member of our ring has answered, or dialled us */
    bool judged;                       /* the first round is over: no answer ends the process now */
    uint64_t verify_until_ms;          /* end of the present round */
};

/* Forms a cluster of the listed peers, or of this node alone; joins theirs if the list does not
 * name this node. 0 or negative. */
int form_driver_start(struct form_driver *f, struct cluster *c);
/* Makes this node a candidate of the cluster of the peers in --join. 0 or negative. */
int form_driver_join(struct form_driver *f, struct cluster *c);
/* Finds out whether the listed peers belong to another cluster. 0 or negative. */
int form_driver_verify(struct form_driver *f, struct cluster *c);

/* Joining: the fetched ring could not be made durable. */
void form_driver_ring_lost(struct form_driver *f);
/* Verifying: a member of our ring has dialled us, so the directory is the right one. */
void form_driver_confirm(struct form_driver *f);
/* A worker of another cluster has dialled our address for one of its members. Ends the process if
 * this node has become a cluster alone by mistake. */
void form_driver_missed(struct form_driver *f, const struct wire_hello *hello);
/* A FORM message on a link that another node dialled. */
void form_driver_recv(struct form_driver *f, struct caller *caller, const struct wire_form *msg);
/* A store operation of control has ended. Operations of other parts are ignored. */
void form_driver_synced(struct form_driver *f, const struct store_done *done);
/* Closes the links to the listed peers, and dials no more. */
void form_driver_stop(struct form_driver *f);
void form_driver_deinit(struct form_driver *f);

#endif
