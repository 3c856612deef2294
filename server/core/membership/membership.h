/* membership: finds out which nodes are up: SWIM with Lifeguard's refinements, over control links.
 * Pure.
 *
 * Each node runs one. The result only chooses which replicas are asked first; it never decides who
 * owns what. See membership.c for the protocol, membership_impl.h for its parts.
 *
 *     int      membership_step(m, event, effects)    0, or STEP_MORE (event.h)
 *     uint64_t membership_deadline_ms(m)
 *
 * (Das, Gupta, Motivala: "SWIM", 2002. Dadgar, Phillips, Currey: "Lifeguard", 2017.)
 */
#ifndef QUOIT_CORE_MEMBERSHIP_H
#define QUOIT_CORE_MEMBERSHIP_H

#include "server/core/ring/ring.h"
#include "server/core/seam/event.h"
#include "server/core/value/clock.h"

/* ---- parameters; the table of tests/sim/README.md shows what they lead to -------------------- */

/* The probe period: one member is probed in each, in random order. In a cluster of any size, some
 * node probes a dead member within about 1.5 periods. */
#define MEMBERSHIP_PROBE_MS 200u
/* Time-out of a direct ping; then other nodes are asked to ping too. Several times what a busy node
 * needs to reply. */
#define MEMBERSHIP_PING_MS 100u
/* Number of nodes that are asked to ping the target. */
#define MEMBERSHIP_HELPERS 3u
/* Every RUMOUR_MS, unfinished rumours go to RUMOUR_NODES random members. */
#define MEMBERSHIP_RUMOUR_MS 100u
#define MEMBERSHIP_RUMOUR_NODES 3u
/* Most rumours in one message. */
#define MEMBERSHIP_RUMOURS 32u
/* A rumour is sent SENDS times for each decimal digit of the cluster's size. */
#define MEMBERSHIP_SENDS 6u
/* Time that a suspect has to refute, in tenths of a probe period, times log10 of the cluster's size
 * (at least 1). The suspicion must reach the suspect, and its answer every node. */
#define MEMBERSHIP_SUSPECT_TENTHS 25u
/* That time is multiplied by SUSPECT_ALONE while only one node suspects. The factor falls to 1 when
 * CONFIRMATIONS other nodes agree. */
#define MEMBERSHIP_SUSPECT_ALONE 6u
#define MEMBERSHIP_CONFIRMATIONS 2u
/* Interval at which the whole table is compared with one member. Repairs what rumours missed. */
#define MEMBERSHIP_SYNC_MS 10000u
/* Interval at which one member that is down is pinged, to notice the end of a network partition. */
#define MEMBERSHIP_REVIVE_MS 1000u
/* Time for which a node that is back reports LOAD_BEHIND in any case. After it the node knows
 * whether it missed writes: coordinators tell it as soon as they reach it, and its load is measured
 * once a second. */
#define MEMBERSHIP_BACK_MS 2000u
/* Upper limit of Lifeguard's local health score. A node that seems slow itself waits longer for
 * others. */
#define MEMBERSHIP_HEALTH_MAX 8u
/* A step that is at least this late shows that this process stood still. */
#define MEMBERSHIP_LATE_MS 50u
/* Pause after a ring request that brought no ring. Only one node is asked at a time. There is no
 * pause after a ring has been served: during a move, a slot serves nobody until its new holder has
 * the next ring. */
#define MEMBERSHIP_RING_ASK_MS 50u
/* Time-out of a ring request; then another node is asked. Longer than the largest ring (1 MiB)
 * takes at 10 Mbit/s. */
#define MEMBERSHIP_RING_ANSWER_MS 2000u
/* Pause before asking a node again that did not reply, or whose ring could not be stored. */
#define MEMBERSHIP_RING_RETRY_MS 500u
/* A node sends at most RING_BYTES of rings in RING_TELL_MS: half of a 1 Gbit/s network. It refuses
 * further requests; by then more nodes have the ring. */
#define MEMBERSHIP_RING_BYTES (64u << 20)
#define MEMBERSHIP_RING_TELL_MS 1000u
/* Our wall clock is compared with those of at least CLOCK_SAID other nodes (all, if there are
 * fewer). A reading is valid for CLOCK_SAID_MS. */
#define MEMBERSHIP_CLOCK_SAID 3u
#define MEMBERSHIP_CLOCK_SAID_MS 5000u
/* A right clock is announced again when it has drifted by more than this, the error of rounding.
 * The time by which records expire then makes up for the drift in one step. */
#define MEMBERSHIP_CLOCK_DRIFT_MS 1u
/* If no other member is up within this time, our wall clock is taken to be right. */
#define MEMBERSHIP_CLOCK_ALONE_MS 2000u
/* A node's distance is the least of this many round trips. */
#define MEMBERSHIP_SAMPLES 4u
/* Most distance that time-outs allow for: more than any route on land. A node that needs longer is
 * suspected. */
#define MEMBERSHIP_DISTANCE_MAX_MS 600u
/* A member is slow once it has needed over SLOW_MS, and SLOW_FACTOR times as long as most others,
 * for SLOW_AFTER_MS. It stays so until it has been well for WELL_AFTER_MS, since each change moves
 * leaders. At most one member in SLOW_ONE_IN is: the others must carry its load. */
#define MEMBERSHIP_SLOW_MS 20u
#define MEMBERSHIP_SLOW_FACTOR 8u
#define MEMBERSHIP_SLOW_AFTER_MS 10000u
#define MEMBERSHIP_WELL_AFTER_MS 60000u
#define MEMBERSHIP_SLOW_ONE_IN 3u

/* ---- the seam -------------------------------------------------------------------------------- */

enum membership_event_type {
    MEMBERSHIP_TICK = 1,
    MEMBERSHIP_MORE,       /* go on after STEP_MORE */
    MEMBERSHIP_MESSAGE,    /* from a node, over its control link */
    MEMBERSHIP_LINK_UP,    /* a control link: the node has said who it is */
    MEMBERSHIP_LINK_DOWN,  /* it broke, or could not be made */
    MEMBERSHIP_EXPECT,     /* members of a ring: they are probed */
    MEMBERSHIP_RING,       /* the ring that this node serves from now on; it is durable */
    MEMBERSHIP_RING_LOST,  /* the ring that was to be taken could not be made durable */
    MEMBERSHIP_RING_ASKED, /* a node asks for our ring */
    MEMBERSHIP_RING_REPLY, /* a node replies with its ring, or pushes a new one */
    MEMBERSHIP_LOAD,       /* what this node holds and does now */
    MEMBERSHIP_BACK,       /* this node is a member that was not running until now */
    MEMBERSHIP_STOP        /* this node is stopping: tell the others */
};

struct membership_event {
    enum membership_event_type type;
    uint64_t now_ms;
    uint64_t now_us;  /* monotonic, from any start: times the pings */
    uint64_t wall_ms; /* since 1970; 0: the wall clock is not judged */
    union {
        struct {
            uint32_t node;
            const struct wire_gossip *gossip;
            uint64_t ring_epoch; /* of its envelope */
        } message;
        struct {
            uint32_t node;
            struct wire_id id;
            uint64_t boot, ring_epoch; /* LINK_UP: of its hello */
        } link;
        struct {
            const struct wire_member *members; /* this node may be among them */
            size_t n;
        } expect;
        struct ring *ring; /* RING; a reference is taken */
        struct {
            uint32_t node; /* UINT32_MAX: no member of our ring */
            uint64_t ring_epoch;
        } asked;
        struct {
            uint32_t node;
            const struct wire_ring *ring; /* NULL: it refuses */
        } reply;
        struct wire_load load; /* its number, stall_ms, slow and slow_ms are ignored */
    } u;
};

enum membership_effect_type {
    MEMBERSHIP_SEND = 1, /* over the control link, which is made if there is none; may be lost */
    MEMBERSHIP_CHANGED,  /* a node's state, boot or profile: ask membership_view */
    MEMBERSHIP_PACE,     /* a node's distance or slowness has changed; it may be this node */
    MEMBERSHIP_OUTDATED, /* another process with our id has a higher boot: ours is an old image */
    MEMBERSHIP_CLOCK,    /* our wall clock has been judged */
    MEMBERSHIP_RING_ASK, /* ask the node for its ring; may be lost */
    /* Reply to the request of this step with our ring, or with `error`. */
    MEMBERSHIP_RING_TELL,
    /* The ring in this step's RING_REPLY, from `node`, is good. Sync it, serve it and feed
     * MEMBERSHIP_RING; on failure feed MEMBERSHIP_RING_LOST. */
    MEMBERSHIP_RING_TAKE,
    MEMBERSHIP_RING_REFUSED /* the ring of `node` is not taken: `why` */
};

struct membership_pace {
    uint32_t distance_ms; /* rounded down; at most MEMBERSHIP_DISTANCE_MAX_MS */
    bool is_slow;
};

struct membership_effect {
    enum membership_effect_type type;
    uint32_t node;
    struct wire_gossip gossip; /* SEND; its rumours live until the next step */
    uint64_t boot;             /* OUTDATED */
    int error;                 /* RING_TELL: positive err number, 0 = none */
    const char *why;           /* RING_REFUSED: static */
    struct {
        bool right;         /* not ahead */
        int64_t offset_ms;  /* wall clock less monotonic clock: what was judged */
        uint64_t behind_ms; /* behind by at least this; 0: within the tolerance */
        enum clock_witnesses witnesses;
    } clock;                     /* CLOCK */
    struct membership_pace pace; /* PACE */
};

#define MEMBERSHIP_EFFECTS_MAX 64u

struct membership_effects {
    uint32_t n;
    struct membership_effect list[MEMBERSHIP_EFFECTS_MAX];
};

struct membership_config {
    struct wire_profile profile; /* this node's, copied; its number is ignored */
    uint64_t boot;
    uint64_t seed;
    uint64_t now_ms;
    bool measures; /* false: every distance is 0, and this node never counts as slow */
    /* A node's handle (ring.h) below LIMIT_NODES_MAX, or UINT32_MAX when there are too many. Handle
     * 0 is this node. */
    uint32_t (*intern)(void *ctx, const struct wire_id *id);
    void *ctx;
};

/* How a node is seen from here. Slices live until the next step. */
struct membership_view {
    struct wire_id id;
    enum wire_member_state state;
    uint64_t boot;
    uint64_t since_ms;                  /* when it entered this state */
    uint64_t heard_ms;                  /* last message from the node itself; 0: never */
    uint64_t ring_epoch;                /* in its last message; 0: none */
    const struct wire_profile *profile; /* NULL: not known */
    struct wire_load load;
};

struct membership_stats {
    uint64_t n_sent, n_probes, n_failed_probes, n_refuted; /* refuted: suspicions of this node */
    uint32_t health;                                       /* 0: well */
};

struct membership;

struct membership *membership_new(const struct membership_config *config); /* NULL: no memory */
void membership_free(struct membership *m);
int membership_step(struct membership *m, const struct membership_event *in,
                    struct membership_effects *out);
uint64_t membership_deadline_ms(const struct membership *m);
/* False: never heard of. */
bool membership_view(const struct membership *m, uint32_t node, struct membership_view *ret);
void membership_stats(const struct membership *m, struct membership_stats *ret);
/* The round trip between two nodes, by their handles; 0: not known, or the same node. Between two
 * others it is the longer of the distances that each reports to the other's zone. */
uint32_t membership_round_trip_us(const struct membership *m, uint32_t node, uint32_t other);
/* Fills in the round trips between zones. Their names live as long as our ring. 0 or
 * -ERR_NO_MEMORY. */
int membership_list_round_trips(const struct membership *m, struct arena *arena,
                                struct wire_status_result *ret);

#endif
