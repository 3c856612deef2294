/* node_timing: what a handle has measured about its nodes, and how it ranks them. Only data:
 * session_ping.c measures, session_late.c finds late nodes, session_hedge.c silent ones, and
 * session_nearest.c ranks. */
#ifndef QUOIT_CLIENT_NODE_TIMING_H
#define QUOIT_CLIENT_NODE_TIMING_H

#include "client/library/session/recent_writes.h"
#include "proto/base/limits.h"
#include "proto/base/number.h"

#include <stdbool.h>

#define TIMING_UNKNOWN UINT32_MAX /* a distance that has not been measured */
#define TIMING_DELAY_MS 20u       /* a quicker reply is never late */
#define TIMING_CLASSES 4u         /* gets and writes, at `one` and at `quorum` */

/* A node's replies of one class that took TIMING_DELAY_MS or longer. */
struct timing_delays {
    uint32_t n, least_ms;       /* the streak under way: its replies, and the quickest of them */
    uint64_t first_ms, last_ms; /* its start and end */
    uint32_t usual_ms;          /* least_ms of the last complete streak */
    uint64_t usual_at_ms;       /* when that ended; 0: there is none */
};

/* Of one node. Zeroed at first. */
struct node_timing {
    uint32_t n_round_trips;
    uint32_t least_us[2]; /* round trip, in the present half minute and the one before */
    uint32_t mean_us;
    uint64_t half_ends_ms;
    uint64_t ping_ms; /* the next ping is due */

    uint32_t zone;    /* index of the ring's first member in its zone */
    uint32_t zone_us; /* the distance of that zone */
    uint32_t tier;    /* 0: among the nearest */
    bool is_slow;     /* the cluster's flag */

    struct timing_delays delays[TIMING_CLASSES];
    bool is_late;
    uint32_t late_class;  /* in which it was late; TIMING_CLASSES: in its pings */
    uint32_t expected_ms; /* late: the round trip by which its pings are judged */
    uint32_t n_timely;    /* late: such pings in a row */
    uint64_t overdue_ms;  /* late: the ping under way counts against it from then on; 0: none */
    uint64_t return_ms;   /* late: the earliest time of its return; else when it has returned */
    uint32_t n_relapses;

    uint64_t probed_ms;   /* a get has had it probed, and nothing has arrived since; 0: not so */
    bool is_silent;       /* gets have left it since then */
    uint32_t delay_ms;    /* the longest recent time of a reply that took TIMING_DELAY_MS or more */
    uint64_t delay_at_ms; /* of that reply */
};

/* The best owners of a partition of the shared ring, for a get. */
struct best_owners {
    uint16_t member; /* the first of them */
    uint16_t slots;  /* a bit for each; 0: not computed yet, or there is no owner */
};

_Static_assert(LIMIT_MEMBERS_MAX <= UINT16_MAX && LIMIT_SLOTS_MAX <= 16, "both fit");

/* Of a handle. The first three fields are all that a request tests while all nodes are equal. */
struct ranking {
    uint64_t ping_ms;  /* the earliest ping_ms of a node */
    uint64_t until_ms; /* owners are ordered by rank before this time */
    uint64_t note_ms;  /* replies that take at least this long are noted */
    uint64_t even_ms;  /* since when all nodes have had one rank */
    uint64_t wary_ms;  /* after a delayed reply: until then all are noted, and nodes are pinged */
    uint64_t race_ms;  /* when to dial all endpoints, if none has accepted; 0: never */
    uint64_t hedge_ms; /* when gets in flight need hedge_tick; UINT64_MAX: never */
    uint32_t hedge_debt, hedge_rotor; /* requests that must follow the hedges; as of this `rotor` */
    bool is_on, has_zones;
    char zone[LIMIT_NAME_BYTES + 1]; /* the one that nodes are told: configured, or the nearest */
    uint32_t zone_changes;
    struct recent_writes writes;
    struct best_owners *best; /* a cache by partition while ranks differ, else NULL */
    uint64_t best_ms; /* it is used from then on: all recent writes lie on their first owner */
};

static inline uint32_t timing_distance_us(const struct node_timing *n)
{
    return n->n_round_trips ? min_u32(n->least_us[0], n->least_us[1]) : TIMING_UNKNOWN;
}

#endif
