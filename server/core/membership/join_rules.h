/* join_rules: the rules for who belongs to this cluster, and whether a node may join it. Pure.
 *
 * Every link between two nodes begins with a hello and its reply. Each side compares what the other
 * says with its own identity and ring, by the rules in this file. The edge acts on the result.
 *
 * A node joins in two steps. It fetches the cluster's ring and becomes a *candidate*: it gossips
 * with the members and serves nothing. It becomes a *member* when an operator adds it to the ring
 * (server/core/placement/plan.h). How the first nodes agree on the first ring: form.h.
 *
 * The edge checks a hello in this order:
 *
 *   1. With TLS, join_rules_check_certificate. Nothing in the hello is trusted before that.
 *   2. join_rules_check_hello.
 *   3. join_rules_room, for a new candidate.
 *   4. That no later state of the sender has been seen: disk_rollback.h, then directory_check_boot,
 *      which remembers starts.
 *   5. join_rules_check_level. It comes last so that an old copy of a node still learns that it is
 *      one.
 *
 * Errors here are positive err numbers, as a HELLO_REPLY carries them.
 */
#ifndef QUOIT_CORE_JOIN_RULES_H
#define QUOIT_CORE_JOIN_RULES_H

#include "proto/wire/cert_identity.h"
#include "server/core/ring/ring.h"

/* Node handles that no candidate gets. They are kept for members of future rings: more than one
 * plan can add. */
#define JOIN_RULES_HANDLES_KEPT (2u * LIMIT_CHANGES_MAX)

/* This node. */
struct join_rules_self {
    struct wire_id node_id;
    struct wire_id cluster_id; /* zero: none yet */
    uint64_t boot;             /* number of this start of the data directory */
    uint64_t start;            /* random: tells this process from a copy with the same boot */
    const struct ring *ring;   /* NULL: none yet */
    bool serving;              /* the ring names this node */
    bool candidate;            /* no ring of the cluster has ever named this node */
    struct slice name;
    struct wire_id certified_cluster; /* named by its certificate; zero: it has no TLS */
};

/* True if `theirs` names a cluster (is not zero) and that cluster is not `ours`. */
bool join_rules_is_other_cluster(const struct wire_id *ours, const struct wire_id *theirs);
/* True if the sender has a cluster that is not ours. Two clusters that were formed with the same
 * certificates have one id, and differ by the random seeds of their rings. */
bool join_rules_is_foreign(const struct join_rules_self *self, const struct wire_hello *hello);

/* ---- what a certificate lets its holder say -------------------------------------------------- */

enum join_rules_proof {
    JOIN_RULES_PROVEN = 0,
    JOIN_RULES_NO_NODE,        /* the certificate is not that of a node */
    JOIN_RULES_OTHER_CLUSTER,  /* the certificate is of another cluster than ours */
    JOIN_RULES_CLAIMS_CLUSTER, /* the message names another cluster than the certificate */
    JOIN_RULES_CLAIMS_NAME,    /* the message has another name than the certificate */
    JOIN_RULES_CLAIMS_ID       /* the message has the id of a node with another name */
};

/* Whether the holder of `other` may have sent this hello or reply; with hello NULL, whether it is a
 * node of our cluster. candidate: the name under which this node knows the hello's id from outside
 * the ring, or empty. A new id may have a member's name: it is there to replace that member. */
enum join_rules_proof join_rules_check_certificate(const struct join_rules_self *self,
                                                   const struct identity *other,
                                                   const struct wire_hello *hello,
                                                   struct slice candidate);
/* Whether a FORM message may be believed. sender: the id in the link's hello. other NULL: the link
 * is plain text, and only the ring must be of the cluster of our certificate, if we have one. */
enum join_rules_proof join_rules_check_form(const struct join_rules_self *self,
                                            const struct identity *other,
                                            const struct wire_id *sender,
                                            const struct wire_form *form);
/* False: this node's certificate names another cluster, so it must not form or join this one. */
bool join_rules_may_enter(const struct join_rules_self *self, const struct wire_id *cluster_id);

/* ---- another node dials this one ------------------------------------------------------------- */

/* What the sender of an accepted hello may do on its link. */
enum join_rules_role {
    JOIN_RULES_WORKER = 1, /* a member's worker: requests for data */
    JOIN_RULES_GOSSIP,     /* a member or a candidate: all control messages */
    JOIN_RULES_FORMING,    /* this node has no ring, or the sender is a member that has none yet */
    JOIN_RULES_STRANGER    /* not in our ring and no candidate: may ask one question */
};

struct join_rules_verdict {
    int error;                 /* 0: accepted */
    enum join_rules_role role; /* if accepted */
    bool outdated;             /* the sender is a later start of this node: this process must end */
};

/* Accepts or refuses a hello. Errors:
 *
 *   ERR_UNSUPPORTED    another protocol, or an unknown kind of link
 *   ERR_WRONG_CLUSTER  another cluster; or a worker whose node is not in our ring
 *   ERR_STALE_BOOT     an earlier start of this node: an old copy of its directory
 *   ERR_BAD_REQUEST    any other sender with this node's id
 *   ERR_NOT_READY      a worker, while this node is no member
 *   ERR_NOT_YET        a worker whose node is not in our ring, but has a newer ring
 */
struct join_rules_verdict join_rules_check_hello(const struct join_rules_self *self,
                                                 const struct wire_hello *hello);

/* True if this very process sent the hello. A node that has taken over the address of a lost member
 * keeps dialling that member, and reaches itself. */
bool join_rules_is_self(const struct join_rules_self *self, const struct wire_hello *hello);

enum join_rules_room {
    JOIN_RULES_HAS_ROOM = 0,
    JOIN_RULES_TOO_MANY_CANDIDATES, /* LIMIT_CANDIDATES_MAX are up */
    JOIN_RULES_NO_HANDLE            /* a handle is never reused until this process restarts */
};

/* Whether one more candidate may join. n_outside: nodes that are up and not in the ring. n_handles:
 * node handles given out, of LIMIT_NODES_MAX. */
enum join_rules_room join_rules_room(uint32_t n_outside, uint32_t n_handles);

/* 0, or ERR_LEVEL: the sender does not support the level of our ring. */
int join_rules_check_level(const struct join_rules_self *self, const struct wire_hello *hello);

/* ---- this node dials another ----------------------------------------------------------------- */

/* Checks the HELLO_REPLY on a control link to the node `dialled`. 0; ERR_UNSUPPORTED: another
 * protocol; ERR_WRONG_CLUSTER: another node answers at that address; or the reply's own error. A
 * reply with ERR_LEVEL passes, because the level is checked last. */
int join_rules_check_control_reply(const struct wire_id *cluster_id, const struct wire_id *dialled,
                                   const struct wire_peer *reply);
/* Checks the HELLO_REPLY on a worker's link. The same errors, and ERR_BAD_REQUEST for an impossible
 * number of workers. Every error in the reply is returned, ERR_LEVEL too. */
int join_rules_check_worker_reply(const struct wire_id *cluster_id, const struct wire_id *dialled,
                                  const struct wire_peer *reply);
/* True if the HELLO_REPLY proves that this process runs on an old copy of its directory. */
bool join_rules_is_outdated(const struct join_rules_self *self, const struct wire_peer *reply);
/* True if the sender is of our cluster, has a newer ring, and is not in our ring. All members that
 * this node knows may have left since, so the sender's ring must be fetched. */
bool join_rules_is_outrun(const struct join_rules_self *self, const struct wire_hello *hello);
/* True if this node has been a member and `ring` does not name it. Reads only the ring's members,
 * so the ring may be of any level. */
bool join_rules_was_removed(const struct join_rules_self *self, const struct wire_ring *ring);

/* ---- this node has an empty directory, and joins --------------------------------------------- */

/* Whether a listed peer can be joined, by its HELLO_REPLY. 0; ERR_NOT_READY: the peer has no
 * cluster or no ring yet; or the reply's own error. */
int join_rules_check_join_reply(const struct wire_peer *reply);
/* Checks the RING_REPLY of a peer whose hello named `cluster_id`, as a ring from a file is checked.
 * 0; ERR_BAD_REQUEST: no ring, or one of another cluster; ERR_WRONG_CLUSTER: see
 * join_rules_may_enter; an error of ring_new; or the reply's own error. With 0, *ret_is_copy tells
 * that the ring names this node already: its directory is a copy of a member's, made before that
 * member joined, and must not be used. */
int join_rules_check_join_ring(const struct join_rules_self *self, const struct wire_id *cluster_id,
                               const struct wire_peer *reply, bool *ret_is_copy);

/* ---- this node may have been started by mistake ---------------------------------------------- */

/* One address of --cluster or --join, on a node whose directory has a ring. */
struct join_rules_listed {
    struct wire_id other_cluster; /* that answered there; zero: ours, or nobody */
    bool in_ring;                 /* join_rules_has_address, of the ring found at the start */
};

/* True if a member of the ring has this peer address. */
bool join_rules_has_address(const struct ring *ring, struct slice peer_address);
/* Index of the first address whose answer shows that directory and list do not belong together; n
 * if there is none. The caller ignores the result once a member of our ring has been heard. */
size_t join_rules_find_mismatch(const struct join_rules_listed *listed, size_t n);
/* True if this node may be a member of the sender's cluster that lost its disk and, started without
 * a list, became a cluster alone. `hello` is a worker's: workers dial only members. has_list: this
 * node was started with --cluster. */
bool join_rules_may_be_stray(const struct join_rules_self *self, bool has_list,
                             const struct wire_hello *hello);

#endif
