/* wire_peer_parts: the parts of struct wire_peer that are not messages in peer.proto. Most are the
 * fixed-layout messages of wire_replica.c and wire_forward.c. */
#ifndef QUOIT_PROTO_WIRE_PEER_PARTS_H
#define QUOIT_PROTO_WIRE_PEER_PARTS_H

#include "proto/quoit.wire.h"
#include "proto/wire/peer_table.h"

enum wire_found {
    FOUND_ABSENT = 0,
    FOUND_STATE = 1,
    FOUND_BRIEF = 2 /* a state without its value */
};

enum wire_outcome {
    OUTCOME_NONE = 0,
    OUTCOME_STORED = 1,
    OUTCOME_DUPLICATE = 2,
    OUTCOME_SUPERSEDED = 3,      /* by a newer record: version says which */
    OUTCOME_SUPERSEDED_FLOOR = 4 /* by a purge floor: nothing was stored */
};

struct wire_peer_get {
    struct key key;
    bool brief;     /* answer without the value */
    bool validates; /* it is round 2 of a transaction that is about to commit */
    bool cleans;    /* it checks an entry of a global index, and is no client's request */
};

struct wire_peer_get_reply {
    enum wire_found found;
    bool meets_barrier;       /* the get validates, and a commit barrier holds its bucket */
    struct state state;       /* FOUND_BRIEF: with state_brief_value */
    struct purge_floor floor; /* its moment is sent with FOUND_ABSENT only */
};

struct wire_peer_put {
    struct key key;
    struct state state;
    bool first_hand;
    uint32_t source; /* write-back: 1 + the slot that holds it; 0: none is named */
    bool needed;     /* write-back: a get fails without it, so it may use reserved space */
};

struct wire_peer_put_reply {
    enum wire_outcome outcome;
    bool meets_barrier; /* the put is an intent, and a commit barrier holds its bucket */
    struct version version;
    uint64_t missing_bytes; /* ERR_NO_SPACE: bytes that must be freed; 0: not known */
};

/* A request that is handed to the leader of its partition. A write is never sent twice. */
struct wire_lead {
    struct key key;
    struct slice value;
    struct wire_update update;
    struct wire_attempt attempt;
    uint64_t until;  /* as in wire_request */
    uint64_t mirror; /* the same */
    enum wire_level level;
    bool cleans; /* as in wire_peer_get */
};

/* The leader's answer for the client. An error in the envelope means instead that the node has not
 * begun the request, and that another may be asked. */
struct wire_lead_reply {
    struct wire_error error;
    struct wire_update_result result; /* GET: `existed` says that the key was found */
};

/* One record that the sender of a PULL already holds. On the wire three numbers, in this order. */
struct wire_known {
    uint64_t key_hash; /* merge_key_hash */
    struct version version;
};

#endif
