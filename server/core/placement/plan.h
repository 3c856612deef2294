/* plan: the steps from the current ring to the ring that an operator asks for. Pure.
 *
 * A plan says which slots change hands and in which order, what that means for each node, and any
 * reasons not to do it. A plan changes nothing; committing it turns its steps into a job.
 *
 * Each step concerns one slot of one partition:
 *
 *   MOVE     `to` copies the slot from `from` alone, which serves until the switch
 *   REPLACE  the holder is down and is being removed or replaced; `to` copies from `source`
 *   GROW     adds a slot; there is no `from`
 *
 * Steps are listed in the order in which they should begin: partitions with the fewest live
 * replicas first, then drains, then the rest. The steps of one partition run one at a time, in list
 * order. After each step the partition's replicas are on distinct nodes, and each zone's number of
 * replicas lies between its current and its final number. A plan may therefore be stopped at any
 * point. The job chooses the primaries, unless the plan is a balance by load or size (balance.h).
 *
 * A plan made while a job is under way replaces that job. It starts from the table as it will be
 * when the job's begun steps have ended, so its figures are accurate. Steps that have not begun are
 * dropped, unless the new plan needs them for its own reasons.
 *
 * A request may also have *edits*: it tags members, or splits, merges, pins, opens or drops
 * partitions that belong to buckets (partitions.h). Tags and pins change where slots may lie, and
 * the plan moves those that no longer fit. No step ever leads to a member that does not fit. A
 * merge first moves its partitions to the same members. Edits that move nothing take effect *at
 * once*: they make no job, and leave the one under way alone. Any other plan ends the steward's
 * steps.
 *
 * A parked member (../ring/parked.h) has weight 0. A change that names it puts it to use.
 * Adding spares takes effect at once.
 *
 * Each refusal is a reason, with the member and the figure concerned. A plan with refusals is still
 * complete, so that it can be shown. The exception is an invalid request (the first group of enum
 * plan_reason): that plan has no steps, and may have no members.
 */
#ifndef QUOIT_CORE_PLAN_H
#define QUOIT_CORE_PLAN_H

#include "server/core/placement/balance.h"
#include "server/core/ring/ring.h"

#define PLAN_NONE UINT32_MAX

/* Most refusals listed; more than anybody reads before acting on the first. */
#define PLAN_REFUSALS_MAX 64u
/* Highest fill of a disk that a plan may cause, in thousandths of the space open to writes. At 1000
 * writes are refused, and clients keep writing while slots are copied. */
#define PLAN_DISK_PERMILLE 950u

enum plan_change_kind {
    PLAN_CHANGE_ADD,    /* `member` joins */
    PLAN_CHANGE_DRAIN,  /* gives up all slots, and leaves when the job ends */
    PLAN_CHANGE_REMOVE, /* a node that is down leaves; its lost copies are rebuilt */
    PLAN_CHANGE_WEIGHT,
    PLAN_CHANGE_REPLACE /* a node that is down leaves, `member` gets its slots and no others */
};

struct plan_change {
    enum plan_change_kind kind;
    struct wire_id id;                /* the member concerned; unused for ADD */
    const struct wire_member *member; /* ADD, REPLACE: the newcomer, with zone and weight */
    uint32_t weight;                  /* WEIGHT: > 0 */
    bool is_spare;                    /* ADD: it joins as a spare, which moves nothing */
    bool accepts_loss;                /* REMOVE, REPLACE: of a home's majority (txn_home_edit.h) */
};

/* The state of a member or newcomer. A node without an entry counts as down. */
struct plan_state {
    struct wire_id id;
    bool up;
    uint64_t disk_used_bytes, disk_bytes; /* space open to writes; 0: unknown, not checked */
    uint32_t saved_permille;              /* of incoming bytes, by compression; below 1000 */
};

struct plan_input {
    const struct ring *ring;
    const struct plan_change *changes; /* none, and no edit: rebalance, and add missing replicas */
    size_t n_changes;
    const struct wire_change *edits; /* of kind CHANGE_TAG and above; borrowed by the plan */
    size_t n_edits;
    const struct plan_state *states;
    size_t n_states;
    const uint64_t *partition_bytes; /* [n_partitions], of one replica; NULL: not known */
    const struct wire_size
        *sizes;                /* [n_rows], with bounds for a split; fence 0 or NULL: not told */
    uint64_t wall_ms;          /* since 1970 */
    const struct loads *loads; /* for CHANGE_BALANCE; NULL: not told */
    bool keeps_shares;         /* without a change or an edit: only carry on pins and merges */
    bool is_by_operator;       /* somebody confirms it, so it may start to use regions */
    struct slice by;           /* that operator, for the trash; borrowed by the plan */
    uint64_t mirror;           /* as in wire_request */
};

enum plan_step_kind {
    PLAN_STEP_MOVE,
    PLAN_STEP_REPLACE,
    PLAN_STEP_GROW
};

/* from, to and source are indices into the plan's members. */
struct plan_step {
    enum plan_step_kind kind;
    uint32_t partition, slot;
    uint32_t from; /* GROW: PLAN_NONE */
    uint32_t to;
    uint32_t source; /* the holder that `to` copies; REPLACE and GROW may use another one */
    uint64_t bytes;  /* estimated */
};

struct plan_share {
    bool joins, up;
    bool leaving; /* an earlier plan set its weight to 0, and this plan does not name it */
    uint32_t slots_before, slots_after;
    uint32_t in, out; /* slots that it copies in, and that others copy from it */
    uint64_t bytes_before, bytes_after, bytes_in;
    uint64_t disk_used_bytes, disk_bytes;
    uint32_t saved_permille;
    uint64_t begun_bytes;     /* still to arrive by kept steps of the previous job */
    uint64_t disk_peak_bytes; /* used plus all incoming bytes: outgoing slots are dropped later */
};

enum plan_reason {
    /* The request is invalid: the plan has no steps. */
    PLAN_UNKNOWN_MEMBER, /* figure, here and through PLAN_NOT_LOST: index of the change */
    PLAN_ALREADY_MEMBER,
    PLAN_NAME_TAKEN,
    PLAN_CHANGED_TWICE,
    PLAN_BAD_WEIGHT, /* weight 0 */
    PLAN_BAD_MEMBER, /* no id, no name, or longer than the limits */
    PLAN_STILL_UP,   /* only a node that is down can be replaced */
    PLAN_NOT_LOST,   /* only a node that is down can be removed */
    PLAN_TOO_MANY,   /* figure: members; limit: LIMIT_MEMBERS_MAX */
    PLAN_BUSY,       /* a slot is JOINING, and no job fills it; figure: partitions */
    PLAN_FEW_NODES,  /* figure: usable nodes; limit: slots per partition */
    PLAN_BAD_EDIT,   /* the plan's `why` has the sentence */
    PLAN_FEW_FIT,    /* partition; figure: members that may hold it; limit: that it needs */
    /* The plan is complete, but not safe. */
    PLAN_ZONE_RULE,     /* figure: partitions that break the rule afterwards; limit: now */
    PLAN_FEW_VOTERS,    /* figure: voters that are up; limit: all voters */
    PLAN_DISK,          /* member; figure: thousandths of its disk at the peak; limit */
    PLAN_TARGET_DOWN,   /* member; figure: steps affected, also for the reasons below */
    PLAN_SOURCE_DOWN,   /* member: source of a MOVE; replace or remove it instead */
    PLAN_NO_QUORUM,     /* member: one of the holders that are down */
    PLAN_ROW_LOST,      /* the same in a bucket's partition, which can be dropped */
    PLAN_NO_SPARE,      /* member as above; no quorum without the moving slot */
    PLAN_GROW_NEEDS_ALL /* member as above; a GROW needs all slots of its partition up */
};

struct plan_refusal {
    enum plan_reason reason;
    uint32_t member;    /* or PLAN_NONE */
    uint32_t partition; /* the first partition affected, or PLAN_NONE */
    uint64_t figure, limit;
};

struct plan {
    uint64_t epoch; /* of the ring that it was made for */
    /* Current members and newcomers, ascending by id, with their new weights (0: leaves). */
    struct wire_member *members;
    struct plan_share *shares; /* [n_members] */
    size_t n_members;
    struct plan_step *steps;
    size_t n_steps;
    struct plan_refusal *refusals;      /* at most PLAN_REFUSALS_MAX */
    size_t n_refusals, n_refusals_more; /* listed; left out of the list */
    uint32_t n_slots;                   /* columns of the ring's table at the end */
    uint64_t bytes;                     /* copied by all steps together */
    uint32_t lower_bound;               /* fewest steps possible for these shares (claim.h) */
    uint32_t violations_before, violations_after;  /* partitions that break the zone rule */
    uint32_t zone_cost_member, zone_cost_permille; /* see claim.h; PLAN_NONE: no cost */
    uint32_t left_moves; /* moves still needed for balance afterwards; only REPLACE leaves any */
    /* One flag per step of the ring: the step has begun and continues in this plan's job. NULL if
     * no job is under way. */
    bool *keeps;
    uint32_t n_kept;
    /* The ring with the edits. It has the epoch of the next ring, and the members of the input. */
    struct wire_ring edited;
    struct wire_ring
        shown;            /* the same, but it still has the partitions that are dropped or merged */
    const bool *is_named; /* per partition of `shown`: an edit names it; NULL: there is no edit */
    bool edits_homes;     /* `edited` has changes to the homes of transactions */
    const char *why, *warning; /* sentences about the edits; NULL: none */
    const char *undoes;        /* says that it moves what balances have placed; NULL: it does not */
    const char *short_pins;    /* says that pinned keys will lack replicas; NULL: none will */
    const char *pending;       /* says that steps wait for a member that is down; NULL: none does */
    uint32_t n_pending;        /* those steps */
    const char *regions;       /* a sentence about regions or a lead; NULL: none */
    const struct wire_region_loss *region_losses; /* at the end */
    size_t n_region_losses;
    bool at_once;
    bool is_early; /* it is refused only because the loads are not known yet */
    /* Of CHANGE_BALANCE; else its `told.by` is NONE. It numbers members as the ring does. */
    struct balance balance;
};

/* Fills *ret with arrays in arena; the members' strings are borrowed from the input. Returns 0, or
 * -ERR_NO_MEMORY with *ret untouched. */
int plan_make(const struct plan_input *in, struct arena *arena, struct plan *ret);

/* The name of a reason, such as "NO_SPARE", in static storage. */
const char *plan_reason_name(enum plan_reason reason);

#endif
