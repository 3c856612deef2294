/* membership_impl: what the parts of membership share. Private to server/core.
 *
 *   membership.c         the step: messages and timers
 *   membership_probe.c   probes: is a node up?
 *   membership_table.c   what is known of each node, which of two rumours is newer, suspicions
 *   membership_tell.c    chooses the rumours for each message
 *   membership_ring.c    fetches a newer ring
 *   membership_clock.c   is our wall clock right?
 *   membership_distance.c  round trips to nodes, and between zones
 *   membership_slow.c    is this node slow?
 */
#ifndef QUOIT_CORE_MEMBERSHIP_IMPL_H
#define QUOIT_CORE_MEMBERSHIP_IMPL_H

#include "server/base/list.h"
#include "server/base/prng.h"
#include "server/core/membership/membership.h"

#define NODE_NONE UINT32_MAX
/* Probes under way. There is more than one only when links have broken. */
#define PROBES_MAX 16u
/* Pings under way on behalf of other nodes. */
#define FAVOURS_MAX 64u
/* Most times that a rumour is sent: MEMBERSHIP_SENDS times the digits of LIMIT_MEMBERS_MAX. */
#define SENDS_MAX 24u
/* Most effects of one unit of work: a probe that asks its helpers. */
#define UNIT_EFFECTS 5u
/* Rumours in all messages of one step. */
#define STEP_RUMOURS (16 * MEMBERSHIP_RUMOURS)
/* Timer delays of which the median is taken: two seconds' worth. */
#define STALL_SAMPLES 9u
#define ZONES_MAX LIMIT_MEASURED_ZONES_MAX

struct distance {
    uint64_t number, sent_us; /* of the ping that is being timed; number 0: none is */
    uint32_t samples_us[MEMBERSHIP_SAMPLES]; /* newest first; 0: none yet */
    uint32_t *zone_us; /* [ZONES_MAX]: its distance to each zone; NULL: it has reported none */
    struct membership_pace told;
    uint8_t zone; /* 1 + index in membership.zones; 0: none of them */
};

struct node {
    struct wire_id id;
    uint32_t handle;
    uint32_t refutation;
    uint64_t boot;
    enum wire_member_state state;
    uint8_t n_sent, n_profile_sent; /* of its rumour, of its profile; SENDS_MAX: enough */
    uint8_t n_confirmers;
    uint32_t confirmers[MEMBERSHIP_CONFIRMATIONS + 1]; /* handles: who suspects it */
    struct wire_id by;                                 /* the last of them */
    uint64_t since_ms, heard_ms;
    struct blob *profile_bytes;
    struct wire_profile profile; /* in profile_bytes; number 0: none */
    struct wire_load load;
    struct distance distance;
    bool tells_load;         /* its rumour carries its load */
    bool in_ring;            /* our ring names it, or we have no ring yet */
    uint64_t ring_epoch;     /* in its last message */
    uint64_t ring_refused;   /* epoch of its ring that we refused; not asked for again */
    uint64_t ring_failed_ms; /* when a request to it last failed; 0: none, or a success since */
    bool ring_asked;         /* a ring request to it is unanswered */
    uint64_t clock_said_ms;  /* when it last reported its wall clock; 0: never */
    bool clock_behind;       /* its clock is behind ours by more than LIMIT_CLOCK_AHEAD_MS */
    uint64_t clock_ahead_ms; /* lead of its clock, if more than that limit; else 0 */
    struct list telling;     /* in membership.telling[n_sent] */
    struct list suspects;    /* in membership.suspects */
    struct list changed;     /* in membership.changed: to be announced */
};

/* A probe:  DIRECT --no answer--> INDIRECT --no answer--> failed */
struct probe {
    uint32_t target; /* NODE_NONE: free */
    uint64_t number;
    uint64_t indirect_ms, end_ms;
    uint64_t wall_ms; /* our wall clock when the probe began */
    bool indirect;
    uint8_t n_helpers, n_nacks;
};

/* A ping on behalf of another. */
struct favour {
    uint32_t from; /* NODE_NONE: free */
    uint64_t from_number, number;
    uint64_t nack_ms, end_ms;
    bool nacked;
};

struct membership {
    struct node *nodes[LIMIT_NODES_MAX]; /* by handle; 0 is this node */
    uint32_t order[LIMIT_NODES_MAX];     /* handles of all others, shuffled at times */
    uint32_t n_order, order_at;
    uint32_t n_there; /* alive or suspect, this node included */
    uint32_t n_down;
    uint32_t (*intern)(void *ctx, const struct wire_id *id);
    void *ctx;
    struct prng prng;
    uint64_t now_ms;
    uint64_t wall_ms;
    struct {
        enum clock_judgement {
            CLOCK_NOT_JUDGED,
            CLOCK_IS_RIGHT,
            CLOCK_IS_OFF
        } verdict;
        uint64_t behind_ms;
        enum clock_witnesses witnesses;
        int64_t offset_ms;   /* wall clock less monotonic clock */
        int64_t told_ms;     /* offset_ms as last announced */
        uint64_t stepped_ms; /* when the wall clock last jumped; at first, the start */
        bool knows_members;  /* before, to know of no other member does not mean to be alone */
        bool changed;        /* to be announced */
    } clock;
    struct {
        struct ring *held; /* NULL: none yet */
        enum ring_hunt {
            RING_IDLE,
            RING_ASKED,
            RING_TAKEN
        } hunt;
        bool behind;      /* some node may have a newer ring */
        uint32_t asked;   /* ASKED: the node's handle */
        uint64_t rest_ms; /* no node is asked before this time */
        uint64_t due_ms;  /* IDLE: time of the next request; ASKED: its time-out */
        uint64_t tell_ms; /* start of the present MEMBERSHIP_RING_TELL_MS */
        uint64_t n_bytes; /* bytes of rings sent since tell_ms */
    } ring;
    bool measures;
    bool paces_changed; /* some may be to be announced */
    uint64_t now_us;
    struct slice zones[ZONES_MAX]; /* the first of our ring in byte order; borrowed from it */
    uint32_t n_zones;
    struct {
        uint64_t check_ms; /* when the next check is due */
        uint32_t n_checks;
        uint32_t stalls_ms[STALL_SAMPLES]; /* how late the last checks were */
        uint64_t judged_ms, unwell_ms;     /* the last check; the last with a finding */
        uint64_t score_ms;                 /* time spent unwell, less time spent well */
    } slow;
    uint64_t next_number;
    struct probe probes[PROBES_MAX];
    struct favour favours[FAVOURS_MAX];
    uint32_t n_favours;                               /* in use; mostly none */
    uint64_t probe_ms, rumour_ms, sync_ms, revive_ms; /* when they are due */
    struct list telling[SENDS_MAX];
    struct list suspects;
    struct list changed;
    uint32_t n_telling;
    uint64_t back_ms; /* until then this node counts as behind */
    bool outdated;    /* to be announced */
    uint64_t outdated_boot;
    bool stopping;
    struct membership_stats stats;
    /* Of this step: */
    struct wire_rumour told[STEP_RUMOURS];
    uint32_t n_told;
    struct wire_rumour *all; /* a whole table, or NULL */
};

/* Room for one more unit of work. */
static inline bool has_room(const struct membership_effects *out)
{
    return out->n + UNIT_EFFECTS <= MEMBERSHIP_EFFECTS_MAX;
}

/* Keeps the lesser of two measurements, where 0 is none. */
static inline void keep_least(uint32_t *least, uint32_t value)
{
    if (value && (!*least || value < *least))
        *least = value;
}

/* ---- membership_table.c */
/* The node's entry, made if need be; NULL: no memory, or no handle. */
struct node *table_intern(struct membership *m, const struct wire_id *id);
struct node *table_node(const struct membership *m, uint32_t handle);
/* Takes from a rumour whatever is newer than the table. */
void table_learn(struct membership *m, const struct wire_rumour *r);
/* The node has sent a hello with this boot. */
void table_heard(struct membership *m, struct node *n, uint64_t boot);
/* The node does not answer us: suspects it, unless it is known to be down or stopped. */
void table_suspect(struct membership *m, struct node *n);
/* Marks suspects as down whose time to refute is over. */
void table_expire(struct membership *m);
uint64_t table_expiry_ms(const struct membership *m);
/* This process stood still for `ms`: extends every suspect's time. */
void table_postpone(struct membership *m, uint64_t ms);
uint64_t table_digest(const struct membership *m);
bool node_is_there(const struct node *n);
/* True if the node belongs in a whole table. A node that is neither up nor in the ring does not. */
bool node_matters(const struct node *n);
void table_set_load(struct membership *m, struct node *n, const struct wire_load *load);
void table_set_own_load(struct membership *m, const struct wire_load *load);
/* This node was away and may have missed writes: sets LOAD_BEHIND for MEMBERSHIP_BACK_MS. */
void table_is_back(struct membership *m);
void table_stop(struct membership *m);
int table_set_profile(struct membership *m, struct node *n, const struct wire_profile *profile);

/* ---- membership_tell.c */
/* Sends a message with as many rumours as fit. A rumour about the receiver comes first. */
void tell(struct membership *m, struct node *to, enum wire_gossip_kind kind, uint64_t number,
          const struct wire_id *target, struct membership_effects *out);
/* Sends the whole table. */
void tell_all(struct membership *m, struct node *to, enum wire_gossip_kind kind,
              struct membership_effects *out);
/* The entry of `n` has changed: starts a rumour about it. */
void tell_news(struct membership *m, struct node *n, bool of_profile);
/* `n` has become slow, or well again: starts a rumour with its load. */
void tell_slowness(struct membership *m, struct node *n);
/* A random node that fits and whose handle is not in `except`; or NULL. */
typedef bool node_fits_fn(const struct node *n);
struct node *pick_node(struct membership *m, node_fits_fn *fits, const uint32_t *except,
                       uint32_t n_except);

/* ---- membership_clock.c */
/* Takes the wall clock of this step, and notices if it has jumped. */
void clock_watch(struct membership *m, uint64_t wall_ms);
/* A node has answered a probe. asked_ms: our wall clock when the probe left. said_ms: the node's
 * wall clock in the answer. */
void clock_said(struct membership *m, struct node *n, uint64_t asked_ms, uint64_t said_ms);
/* Judges our wall clock by the readings known now. */
void clock_judge(struct membership *m);

/* ---- membership_distance.c */
/* Times this ping, unless an earlier one is still being timed. */
void distance_pinged(struct membership *m, struct node *n, uint64_t number);
/* Sends a ping only to time it. */
void distance_measure(struct membership *m, struct node *n, struct membership_effects *out);
void distance_acked(struct membership *m, struct node *n, const struct wire_gossip *g,
                    struct membership_effects *out);
/* Call before `ring` replaces the one that is held. */
void distance_set_ring(struct membership *m, const struct ring *ring);
/* Brings this node's distances to the zones up to date. */
void distance_survey(struct membership *m);
/* Time that a reply of the node may take beyond that of a neighbour. */
uint32_t distance_allowance_ms(const struct membership *m, const struct node *n);
/* False: `out` is full, and work is left. */
bool distance_announce(struct membership *m, struct membership_effects *out);

/* ---- membership_slow.c */
/* Judges this node, at slow.check_ms. */
void slow_check(struct membership *m);

/* ---- membership_ring.c */
/* A node has reported the epoch of its ring, in a message or in a hello. */
void ring_said(struct membership *m, struct node *n, uint64_t epoch);
void ring_said_hello(struct membership *m, struct node *n, uint64_t epoch);
void ring_set(struct membership *m, struct ring *ring);
void ring_lost(struct membership *m);
void ring_asked(struct membership *m, uint32_t handle, uint64_t epoch,
                struct membership_effects *out);
void ring_replied(struct membership *m, uint32_t handle, const struct wire_ring *wire,
                  struct membership_effects *out);
/* Asks for a ring, at ring_deadline_ms. `out` must have room. */
void ring_run(struct membership *m, struct membership_effects *out);
uint64_t ring_deadline_ms(const struct membership *m);

/* ---- membership_probe.c */
void probe_start(struct membership *m, struct node *target, struct membership_effects *out);
/* The next node to probe, or NULL. */
struct node *probe_next(struct membership *m);
void probe_acked(struct membership *m, struct node *from, const struct wire_gossip *g,
                 struct membership_effects *out);
void probe_nacked(struct membership *m, uint64_t number);
void probe_favour(struct membership *m, struct node *from, uint64_t number,
                  const struct wire_id *target, struct membership_effects *out);
/* Handles the time-outs of probes and favours. False: `out` is full, and work is left. */
bool probe_run(struct membership *m, struct membership_effects *out);
uint64_t probe_deadline_ms(const struct membership *m);
void probe_postpone(struct membership *m, uint64_t ms);
void health_change(struct membership *m, int by);
/* `ms`, lengthened by the local health score. */
uint64_t patience(const struct membership *m, uint64_t ms);

#endif
