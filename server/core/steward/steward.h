/* steward: automatic partition management: periods, splits, merges and balancing. Pure.
 *
 * The node that drives jobs runs a *round* every few seconds. It collects the members' reports on
 * their partitions and passes them to steward_round, which produces one new ring with everything
 * that is due, or usually none. Each bucket's policy (proto/wire/steward_policy.h) sets the
 * thresholds. In this order:
 *
 *     steward_periods.c       open a time bucket's periods ahead, pin old ones to cold nodes, drop
 *     steward_trash.c         erase what has been in the trash for its grace period
 *     steward_split_merge.c   split large or busy partitions, and merge small ones
 *     steward_lead.c          with --lead auto, move a primary to the region of its clients
 *     steward_balance.c       if enabled, relieve a member that has long been above its share
 *     steward_moves.c         move slots to cold nodes, off busy ones, and towards even shares
 *
 * Only balancing touches the shared ring. The other phases leave alone what it has placed.
 *
 * Each action is recorded in the ring with its reason. Moves are steps without a job: they are made
 * only while the ring has no step and no job, and any plan replaces them.
 *
 * The steward's only state is how long a partition has been busy or small, a member above its
 * share, and the budget unused. So a new driver needs nothing from the old one, and merely waits a
 * little longer.
 */
#ifndef QUOIT_CORE_STEWARD_H
#define QUOIT_CORE_STEWARD_H

#include "server/core/ring/ring.h"
#include "server/core/value/cluster_load.h"

#define STEWARD_EVERY_MS 10000u
/* Rounds in a row for which a partition is above its rate before it is split: a minute. */
#define STEWARD_HOT_ROUNDS 6u
/* Rounds in a row for which neighbours are small and idle before they are merged: ten minutes. */
#define STEWARD_SMALL_ROUNDS 60u
/* A member is skewed above this many thousandths of its share. A balance aims well below. */
#define STEWARD_SKEW_PERMILLE 1200u
/* And only from this many requests a second, or bytes, on: less is no burden for any node. */
#define STEWARD_SKEW_RATE 500u
#define STEWARD_SKEW_BYTES (1ull << 30)
/* Rounds in a row for which a member is skewed before it is relieved: five minutes. */
#define STEWARD_SKEW_ROUNDS 30u
/* Rounds in a row for which a region dominates a partition before it leads: five minutes. */
#define STEWARD_FAR_ROUNDS 30u
/* Least time between two changes of one lead: it follows the working day, not bursts. */
#define STEWARD_LEAD_REST_MS (4ull * 3600 * 1000)
/* Rounds without moves after some were given up, because the next would probably fail too. */
#define STEWARD_REST_ROUNDS 6u
/* Highest fill of a disk that its moves may cause, in thousandths of the space open to writes.
 * Lower than a plan's, because nobody watches. */
#define STEWARD_DISK_PERMILLE 800u
/* Most deeds in one ring, moves aside, so that the history outlasts a few rounds. */
#define STEWARD_DEEDS_MAX 32u
/* Bytes that a round may allocate: each deed may copy the largest table. The deeds that find half
 * of them used wait for the next round. */
#define STEWARD_ARENA_BUDGET (160u << 20)

struct origins;

/* What the members have told in one round. */
struct steward_report {
    const struct wire_size
        *rows; /* by row, of all its holders the highest; fence 0: none has told */
    size_t n_rows;
    const bool *is_unfit;       /* per member: it lacks room, or is unwell; NULL: none is */
    const uint64_t *room_bytes; /* per member, up to STEWARD_DISK_PERMILLE; NULL: no limit */
    uint64_t time_ms;           /* this node's clock_expiry_ms (../value/clock.h); 0: it has none */
    bool is_steady; /* clock_is_steady held at that time, for the time of --clock-trust */
    const struct loads *loads;     /* NULL: they were not asked for */
    const struct disk_use *disks;  /* per member, for self-healing; NULL: no limit */
    uint64_t now_ms;               /* monotonic */
    const struct origins *origins; /* the regions of clients; NULL: not known */
};

/* Zeroed: it remembers nothing. */
struct steward {
    struct steward_row {
        uint32_t fence;   /* of the row, when it was last told of */
        uint8_t n_hot;    /* rounds in a row above its rate */
        uint8_t n_small;  /* rounds in a row below a quarter of both limits */
        uint8_t n_differ; /* rounds in a row with another obstacle than the ring has */
        uint8_t n_far;    /* rounds in a row in which far_region should have had the lead */
        uint32_t far_region;
    } rows[LIMIT_PARTITIONS_MAX];        /* by partition */
    uint32_t n_resting;                  /* rounds in which no move is to begin */
    uint8_t n_skewed[LIMIT_MEMBERS_MAX]; /* by member: rounds in a row */
    uint64_t spent_epoch, spent_seen_ms; /* of the ring's auto_balance; when a round first saw it */
};

/* False if rounds have neither a bucket nor the balance to look after, or while a lone voter waits
 * for a second. That is so after a recovery, which may have started from an old ring: a split, open
 * or drop would then keep this node from ever following the newer one
 * (../register/register_recover.c). */
bool steward_has_work(const struct ring *ring);
/* up: per member. wall_ms: dates the deeds if the report has no time. Returns 1 with the next ring,
 * which lies in the arena and borrows from `ring` and the report; 0 if nothing is due; or
 * -ERR_NO_MEMORY. */
int steward_round(struct steward *s, const struct ring *ring, const struct steward_report *report,
                  const bool *up, uint64_t wall_ms, struct arena *arena, struct wire_ring *ret);
/* Opens those of the periods, which ascend, that a write may open (proto/wire/on_demand_periods.h),
 * between two rounds. An old one goes straight to the cold nodes. Returns as steward_round. */
int steward_open_demanded(const struct ring *ring, const struct wire_demand *demand, const bool *up,
                          struct arena *arena, struct wire_ring *ret);

#endif
