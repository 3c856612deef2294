/* register_impl: what the parts of the register share. Private to server/core.
 *
 *   register.c            the step function, messages to this node itself, effects
 *   register_acceptor.c   the acceptor: the voter's half
 *   register_proposer.c   the proposer
 *   register_value.c      rings as the register sees them, sets of voters
 *   register_facts.c      a voter's state on disk
 */
#ifndef QUOIT_CORE_REGISTER_IMPL_H
#define QUOIT_CORE_REGISTER_IMPL_H

#include "server/base/prng.h"
#include "server/core/register/register.h"

/* ---- register_value.c */

struct voter_set {
    uint32_t n;
    struct wire_id ids[REGISTER_ASKED_MAX];
};

bool set_has(const struct voter_set *set, const struct wire_id *id);
void set_add(struct voter_set *set, const struct wire_id *id); /* no-op if already present */
bool set_equal(const struct voter_set *a, const struct voter_set *b);
/* The number of ids that are in exactly one of the two sets. */
uint32_t set_distance(const struct voter_set *a, const struct voter_set *b);
/* True if more than half of `set` are in `answered`. */
bool set_majority(const struct voter_set *set, const struct voter_set *answered);

/* A checked ring, with the voters of its predecessor (`before`). Immutable. The reference count is
 * not atomic: a value stays within one register. */
struct register_value {
    unsigned refs;
    uint64_t epoch;
    uint32_t level;
    struct voter_set voters;
    struct voter_set before;
    struct blob *bytes; /* packed */
};

/* Unpacks the ring and checks it with ring_new. It must belong to `cluster` (NULL: any), and its
 * voters must differ from `before` by at most one. n_before 0: the predecessor had the same voters.
 * Returns 0, -ERR_BAD_REQUEST or -ERR_NO_MEMORY. */
int value_new(struct slice ring, const struct wire_id *before, size_t n_before,
              const struct wire_id *cluster, struct register_value **ret);
struct register_value *value_ref(struct register_value *v); /* NULL stays NULL */
void value_unref(struct register_value *v);                 /* accepts NULL */
bool value_same(const struct register_value *a, const struct register_value *b);
/* True if the rings are equal apart from fields that this version does not know. */
bool value_same_known(const struct register_value *a, const struct register_value *b);
/* Returns NULL if `next` may follow `held`, else the reason as static text. Both are valid
 * rings. */
const char *value_next_fault(const struct register_value *held, const struct register_value *next);
/* Reads the cluster id of a packed ring. Returns 0 or a negative error. */
int value_cluster(struct slice ring, struct wire_id *ret);

int ballot_compare(const struct wire_ballot *a, const struct wire_ballot *b);

/* ---- register.c */

/* A request to the acceptor. */
struct register_request {
    struct wire_id from;
    enum wire_peer_type type; /* PREPARE, ACCEPT */
    struct wire_ballot ballot;
    struct wire_ballot known;     /* PREPARE */
    struct register_value *value; /* ACCEPT; owned */
};

/* Most messages from this node to itself that wait for the end of a step: two requests and their
 * replies. */
#define REGISTER_OWN_MAX 8u

struct register_own {
    enum wire_peer_type type;
    struct wire_register reg;
    struct register_value *value; /* owned; or NULL */
};

struct register_acceptor {
    struct wire_ballot promise;  /* durable */
    struct wire_ballot accepted; /* durable, with value */
    struct register_value *value;
    bool is_writing; /* `writing` is being stored, under `cookie` */
    uint64_t cookie;
    struct register_request writing;
    struct register_request waiting[REGISTER_WAITING_MAX];
    uint32_t n_waiting;
};

enum proposer_phase {
    PROPOSER_IDLE = 0,
    PROPOSER_PREPARING,
    PROPOSER_SEEDING, /* the new voter alone has been sent the ring (V4) */
    PROPOSER_ACCEPTING,
    PROPOSER_RESTING
};

struct register_proposer {
    enum proposer_phase phase;
    /* The operation. */
    uint64_t id, until_ms;
    struct register_value *wanted; /* NULL: a read */
    bool is_misled;                /* `wanted` was computed from bytes that were not decided */
    bool sent;                     /* a voter may have accepted `wanted` */
    bool is_own;                   /* a read that nobody has asked for: register_voted_epoch */
    uint64_t own_ms, own_epoch;    /* when such a read begins (0: not planned), and for which */
    /* The attempt. */
    struct wire_ballot ballot;
    struct voter_set asked;         /* V1 */
    struct voter_set answered;      /* voters that have replied in this phase */
    struct register_value *base;    /* the decided ring when the attempt began (V7) */
    struct wire_ballot best;        /* PREPARING: the highest accepted ballot reported */
    struct register_value *read;    /* the ring accepted under `best` */
    struct register_value *offered; /* SEEDING, ACCEPTING */
    uint64_t due_ms;                /* time-out; RESTING: start of the next attempt */
    bool is_led;                    /* the attempt skipped PREPARE */
    /* The ballot of the last attempt, if that attempt read or decided the ring of lead_epoch;
     * otherwise its counter is 0. */
    struct wire_ballot lead;
    uint64_t lead_epoch;
    /* The next attempt. */
    struct voter_set next;
    unsigned n_hops, n_failed;
    /* An accepted ring that the proposer already has, and its ballot: voters need not send it. */
    struct wire_ballot known;
    struct register_value *known_value;
};

struct ring_register {
    struct wire_id self, cluster;
    uint64_t boot;
    uint64_t counter; /* highest ballot counter seen */
    uint64_t now_ms;
    struct prng prng;
    struct register_value *decided;
    struct register_value *served; /* the ring of the last REGISTER_RING, or of the start */
    struct register_acceptor acceptor;
    struct register_proposer proposer;
    struct register_stats stats;
    struct register_own own[REGISTER_OWN_MAX];
    uint32_t n_own;
    /* Valid for the current step. */
    struct register_effects *out;
    struct wire_register told[REGISTER_EFFECTS_MAX];
    struct register_value *values[REGISTER_EFFECTS_MAX]; /* own the bytes that effects point to */
    struct blob *blobs[REGISTER_EFFECTS_MAX];
    uint32_t n_values, n_blobs;
};

struct register_effect *register_emit(struct ring_register *r, enum register_effect_type type);
/* Sends a message. value: for PREPARE_REPLY and ACCEPT, the ring to send along with its
 * predecessor's voters; may be NULL. */
void register_say(struct ring_register *r, const struct wire_id *to, enum wire_peer_type type,
                  struct wire_register reg, struct register_value *value);
/* Holds a reference to the value until the next step. */
void register_keep(struct ring_register *r, struct register_value *value);
void register_hear(struct ring_register *r, const struct wire_ballot *ballot);
/* Records a ring as decided and publishes it. Does nothing if the ring is older than the decided
 * one, if this node serves it or is about to, or if this node serves a ring of the same epoch that
 * differs in a known field. */
void register_learn(struct ring_register *r, struct register_value *value);
/* True if this node serves the latest decided epoch, but with other bytes than were decided. */
bool register_is_misled(const struct ring_register *r);

/* ---- register_acceptor.c */
int acceptor_init(struct ring_register *r, struct slice promise, struct slice accepted);
void acceptor_deinit(struct ring_register *r);
/* Takes ownership of request.value. */
void acceptor_recv(struct ring_register *r, struct register_request request);
void acceptor_stored(struct ring_register *r, uint64_t cookie, int error);

/* ---- register_proposer.c */
void proposer_deinit(struct ring_register *r);
void proposer_change(struct ring_register *r, uint64_t id, uint64_t until_ms, struct slice ring);
void proposer_read(struct ring_register *r, uint64_t id, uint64_t until_ms);
/* value: the reply's ring if the reply comes from this node's own acceptor; else NULL. */
void proposer_promised(struct ring_register *r, const struct wire_id *from,
                       const struct wire_register *reg, struct register_value *value);
void proposer_accepted(struct ring_register *r, const struct wire_id *from,
                       const struct wire_register *reg);
void proposer_tick(struct ring_register *r);
uint64_t proposer_deadline_ms(const struct ring_register *r);

#endif
