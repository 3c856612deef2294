/* form_peers: the forming machine's state, and what it knows of the listed nodes. Private to
 * form.c and form_peers.c. */
#ifndef QUOIT_CORE_FORM_PEERS_H
#define QUOIT_CORE_FORM_PEERS_H

#include "server/core/membership/form.h"
#include "server/core/ring/ring.h"

/* Room for this node's strings, one member for each listed node, and one ring of the default size
 * while it is built. */
#define FORM_ARENA_BYTES (4u << 20)

enum form_state {
    FORM_STATE_BROKEN = 0, /* stays if form_new finds a fault; the first step reports it */
    FORM_STATE_GATHER,
    FORM_STATE_SYNC_PROPOSAL,
    FORM_STATE_PROPOSED,
    FORM_STATE_SYNC_RING,
    FORM_STATE_DECIDED,
    FORM_STATE_FAILED
};

struct form_peer {
    bool up;
    bool heard;     /* GATHER: member is what its EMPTY said */
    bool synced;    /* PROPOSED, leader */
    uint32_t level; /* GATHER: the highest level that it supports */
    struct wire_member member;
    uint8_t text[3 * LIMIT_NAME_BYTES + 2 * LIMIT_ADDRESS_BYTES];
};

struct form {
    enum form_state state;
    size_t n, self_index;
    uint32_t replicas, n_partitions;
    struct wire_id cluster_id;
    struct token_space space;
    uint64_t list_hash;
    uint64_t repeat_ms, wait_ms; /* when to repeat messages; when to log that we wait */
    struct slice *list;
    struct form_peer *peers; /* own place included */
    struct ring *ring;       /* the proposal */
    struct wire_ring bare;   /* the same without its table, for SYNCED */
    struct arena arena;
    char why[FORM_WHY_BYTES];
};

/* A slice for "%.*s". */
#define TEXT(s) (int)(s).len, (const char *)(s).data

static inline bool form_is_leader(const struct form *f)
{
    return f->self_index == 0;
}

static inline const struct wire_member *form_self(const struct form *f)
{
    return &f->peers[f->self_index].member;
}

/* Writes a sentence to f->why. Unless noted, a function below that returns false has done so. */
void form_explain(struct form *f, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Writes to f->why which nodes are missing. False: none is, and nothing was written. */
bool form_explain_wait(struct form *f);

/* Copies a node's description of itself. False, without a sentence: a text is too long. */
bool form_keep_member(struct form_peer *peer, const struct wire_member *m);
/* Checks that the sender of an EMPTY has the same list and options, and its own id and name.
 * Remembers the sender. */
bool form_fits(struct form *f, size_t from, const struct wire_form *m);
/* Index of the ring's member with this peer address, or -1. */
int form_member_at(const struct wire_ring *w, struct slice peer_address);
/* Takes a ring as this machine's proposal; false if it is not sound, or not of these nodes. */
bool form_adopt(struct form *f, const struct wire_ring *wire, const char *whence);
/* True if `ring` is our proposal. Each proposal has its own random cluster id. */
bool form_same_cluster(const struct form *f, const struct wire_ring *ring);
/* True if two rings stem from one proposal. Their cluster ids do not tell: with TLS, every attempt
 * takes the id from the same certificates. */
bool form_same_attempt(const struct wire_ring *a, const struct wire_ring *b);
/* The leader makes the ring of epoch 1 from all listed nodes, and adopts it. */
bool form_propose(struct form *f);

#endif
