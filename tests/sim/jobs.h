/* jobs: what the parts of the simulator of jobs share. See jobs.c. */
#ifndef QUOIT_SIM_JOBS_H
#define QUOIT_SIM_JOBS_H

#include "server/base/prng.h"
#include "server/core/placement/plan.h"
#include "server/core/rebalancer/rebalancer.h"
#include "server/core/register/register.h"
#include "server/core/register/register_recover.h"
#include "server/core/value/clock.h"
#include "tests/sim/heap.h"
#include "tests/sim/seeds.h"

#define NODES_MAX 8u
#define Q 64u
/* Those, and the partitions of buckets. */
#define ROWS_MAX 384u
#define ANY_LIFE UINT32_MAX
/* Plans of a run. */
#define PLANS_MAX 1024u
/* Steps begun in a run. */
#define INCARNATIONS_MAX (1u << 18)
/* Levels of a cluster that the old version knows up to, and the new one. */
#define LEVEL_OLD 1u
#define LEVEL_NEW 2u
/* Made-up keys: the number of their sets, and the keys in one. */
#define STEWARDS_BUCKETS 4u
#define STEWARDS_KEYS 16u
/* Moves of the balance that are remembered: more than any budget has in an hour. */
#define MOVES_NOTED 128u
/* Kinds of deeds. */
#define DEMANDS_PERIODS 8u /* past ones that are watched */
#define STEWARDS_VERBS 6u

/* node: whose. generation: its life, or ANY_LIFE. */
enum item_type {
    ITEM_TICK = 1, /* worker: 0 the register, 1 the rebalancer; a: only the last one counts */
    ITEM_MESSAGE,  /* a: who sent it */
    ITEM_SYNCED,   /* a: cookie */
    ITEM_CRASH,
    ITEM_KEPT,    /* a ring is on disk, and served */
    ITEM_ASK,     /* the rebalancer wants something of the register */
    ITEM_CHANGED, /* and is answered; a: outcome */
    ITEM_FILL,    /* a slot comes on; a: incarnation */
    ITEM_MARKED,  /* its directory is marked; a: for which level; b: 1: the disk has refused */
    ITEM_TAKEN,   /* all its workers have a ring; a: epoch */
    ITEM_ASKED,   /* they answer the rebalancer */
    ITEM_SIZES,   /* the members answer the steward */
    ITEM_START,   /* if it is down */
    ITEM_LOOK,    /* who is up? */
    ITEM_GOSSIP,
    ITEM_OPERATE,
    ITEM_RECOVER,
    ITEM_DRIFT, /* sizes and rates change */
    ITEM_JUMP,  /* clocks jump, or are set right */
    ITEM_FAULT,
    ITEM_STRIKE /* the node crashes */
};

struct sim_fill {
    uint64_t incarnation;
    enum wire_step_kind kind;
    enum wire_fill_phase phase;
    uint32_t source; /* MOVE: node */
};

struct sim_node {
    uint32_t index, life;
    uint32_t n_moved;        /* to another address */
    struct ring_register *r; /* NULL: down */
    struct rebalancer *b;
    uint64_t boot, tick_us[2];
    uint32_t tick[2];
    struct ring *ring;       /* served */
    uint8_t seen[NODES_MAX]; /* 1: up, 2: up, but not reached */
    /* Disk, and a fact under way to it. */
    struct buf promise, accepted, kept;
    bool writing, of_promise;
    bool finds_out; /* asks which ring holds, since its start */
    uint64_t cookie;
    struct buf value;
    /* What the rebalancer wants of the register. */
    struct buf wanted;
    bool is_read;
    uint64_t ask_until_ms;
    /* Slots here. */
    struct sim_fill fills[ROWS_MAX];
    uint32_t n_fills;
    uint64_t seal_until_ms;
    /* Its workers (jobs_parts.c). After a start they get no older ring. */
    uint64_t workers_epoch, ahead;
    struct clock clock;
    /* Its version, and its directory. */
    uint32_t knows;   /* levels up to this one */
    uint32_t marked;  /* for this level, on disk; 0: for none */
    uint32_t marking; /* the same, on its way to disk */
    bool is_outdated; /* it has ended, for the ring has a level that it does not know */
    /* The order under way. */
    bool ordered;
    uint32_t plan;      /* COMMIT: which; 0: another order */
    uint32_t raises_to; /* LEVEL: which; 0: another order */
    uint64_t order_until_ms;
    int error; /* of the last one */
};

/* What a plan leads to. */
struct sim_plan {
    bool is_curtailed; /* what had not begun was dropped, and the rest goes on */
    bool lost;         /* its operator was told that nothing has come of it */
    uint16_t holder[ROWS_MAX][LIMIT_SLOTS_MAX]; /* 1 + node; 0: none */
    bool changes[ROWS_MAX][LIMIT_SLOTS_MAX];
    uint64_t cut[ROWS_MAX]; /* cut_epoch of a bucket's partition */
};

struct sim_key {
    uint64_t n_bytes, rate;
};

/* A decided ring. */
struct sim_decided {
    uint64_t epoch, hash; /* of its bytes */
    uint32_t members;     /* bits: nodes */
    uint32_t level;
};

/* Of the load in runs with --balance. From SHAPE_FAINT on it must cause no deed. */
enum load_shape {
    SHAPE_STEADY,
    SHAPE_SHIFTING,
    SHAPE_ALTERNATING,
    SHAPE_FAINT,
    SHAPE_BRIEF,
    N_SHAPES
};

struct sim_balance {
    enum load_shape shape;
    bool is_plain, awaits_rest;
    uint32_t reads_percent;
    uint64_t phase_us, budget_bytes;
    uint32_t first_holders[Q]; /* bits: nodes */
    struct loads *loads;       /* of the last report */
    struct sim_placed {        /* by the balance */
        bool has_primary, is_moving, has_moved;
    } placed[ROWS_MAX];
    uint64_t moved_us[MOVES_NOTED]; /* when its last moves were decided */
    uint32_t n_moved, n_deeds;
    uint32_t driver; /* stands for the node and the life that wanted the last deed; 0: none has */
};

/* Of runs with --healing. Members and nodes have the same numbers there. */
struct sim_healing {
    const struct story *story;       /* NULL in other runs */
    uint64_t out_from_us[NODES_MAX]; /* it may go out from then on */
    uint32_t blind[NODES_MAX];       /* bits: the nodes that it wrongly sees down */
    uint64_t ahead_ms;               /* of all wall clocks */
    uint32_t full;                   /* 1 + the node whose disk is too full; 0: none */
    uint64_t full_us;                /* since when */
    uint32_t faulty;                 /* 1 + the node whose store hangs; 0: none */
};

struct totals {
    bool has_parts, has_balance, has_healing, has_demand; /* all runs have */
    uint64_t n_seeds, n_events, n_epochs, n_crashes, n_reads, n_anew;
    uint64_t n_plans, n_jobs, n_done, n_cancelled, n_replaced, n_steps[STEP_GROW + 1];
    uint64_t n_errors[64]; /* of orders */
    /* Orders to raise the level, by error; times that it was raised; nodes that have met a level
     * that they do not know; starts of the old version on a marked directory. */
    uint64_t n_raises[64], n_raised, n_outdated, n_kept_out;
    uint64_t n_recovered;
    uint64_t n_pinned, n_dropped, n_opened;  /* plans; rows; rows whose wait has ended */
    uint64_t n_cut, n_deeds[STEWARDS_VERBS]; /* rows that were born with records; by verb */
    uint64_t n_balances[N_SHAPES], n_balance_primaries, n_balance_moves;
    uint64_t n_new_drivers; /* deeds of the balance by another driver than the last */
};

struct world {
    uint32_t n;
    struct sim_node nodes[NODES_MAX];
    struct heap heap;
    uint64_t now_us;
    struct prng prng;
    struct arena arena;
    bool healed, trace, has_parts;
    uint32_t side; /* bits: a network cut in two: who is on one side; 0: whole */
    uint32_t gone; /* 1 + the node whose machine is lost; 0: none */
    uint32_t lost_percent, late_percent, fault_ms, operate_ms, most_down, cut_percent,
        stuck_percent, fill_ms, cancel_percent, replace_percent, gone_percent, version_percent,
        new_percent, raise_percent, refused_percent;
    uint64_t hash;
    /* The steward (jobs_steward.c). */
    uint32_t round_ms; /* 0: there is none */
    uint32_t jumped;   /* bits: whose clock is ahead by jump_ms; UINT32_MAX: all */
    uint64_t jump_ms, healed_us;
    uint32_t dropped_periods[DEMANDS_PERIODS]; /* by an operator; at their remainders */
    struct sim_key keys[STEWARDS_BUCKETS][STEWARDS_KEYS];
    struct sim_balance balance;
    struct sim_healing healing;
    /* By whoever sees everything. */
    struct ring *ring; /* the newest that is decided */
    /* By node, as of the last ring with no job under way; 0: it was no member, or was to leave. */
    uint32_t idle_weight[NODES_MAX];
    struct sim_plan *plans;
    uint32_t n_plans;
    uint8_t *filled;             /* by incarnation */
    struct sim_decided *decided; /* by epoch, ascending */
    uint32_t n_decided;
    uint32_t n_raisers;   /* orders that may yet raise the level */
    struct buf recovered; /* the ring of the last node that was made the only voter */
    struct totals *totals;
};

uint64_t draw(struct world *w, uint64_t least, uint64_t most);
bool chance(struct world *w, uint32_t percent);
struct wire_id id_of(uint32_t index);
void later(struct world *w, uint64_t us, struct item item);
bool is_cut(const struct world *w, uint32_t a, uint32_t b);
void run_for(struct world *w, uint64_t ms);
/* A place in `filled`: numbers jump when a node is recovered. */
static inline uint64_t filled_at(uint64_t incarnation)
{
    return incarnation % REGISTER_RECOVER_INCARNATIONS;
}

/* ---- jobs_node.c: one node's machines, its disk and its slots */
/* Where it is now: another place after some of its starts. */
struct slice node_address(const struct sim_node *n);
void node_start(struct world *w, struct sim_node *n);
void node_crash(struct world *w, struct sim_node *n);
void node_free(struct sim_node *n);
/* A decided ring, packed, that it may not serve yet. */
void node_serve(struct world *w, struct sim_node *n, struct slice ring);
void node_order(struct world *w, struct sim_node *n, struct rebalancer_event event);
void node_demand(struct world *w, struct sim_node *n, uint64_t period);
void node_handle(struct world *w, struct sim_node *n, const struct item *item);
void node_look(struct world *w, struct sim_node *n);
void keep(struct buf *to, struct slice bytes);

/* ---- jobs_levels.c: two versions in one cluster, and its level */
/* The code of this node runs from now on; NULL: that of the simulator, which knows all levels. */
void run_as(const struct sim_node *n);
/* A ring that the node has made gets the fields that its version knows. */
void levels_sign(const struct sim_node *n, struct buf *packed);
struct sim_decided *levels_new(void);
void levels_note(struct world *w, const struct wire_ring *ring, struct slice packed);
void levels_check_form(const struct world *w, const struct sim_node *n, uint64_t epoch,
                       struct slice packed);
void levels_check_decided(struct world *w, const struct wire_ring *before,
                          const struct wire_ring *next);
void levels_store_ring(struct sim_node *n, const struct wire_ring *ring);
/* It writes what it has accepted. */
void levels_accept(struct world *w, struct sim_node *n, struct slice fact);
void levels_mark(struct world *w, struct sim_node *n, uint32_t level);
int levels_marked(struct sim_node *n, const struct item *item); /* 0, or the error */
void levels_crash(struct world *w, struct sim_node *n);
/* Chooses the version that starts. */
void levels_start(struct world *w, struct sim_node *n);
void levels_order(struct world *w, struct sim_node *n, uint32_t level, uint64_t ms);
void levels_ordered(struct world *w, struct sim_node *n, const struct rebalancer_effect *e);

/* ---- jobs_parts.c: buckets with partitions of their own */
void parts_form(struct world *w, struct wire_ring *ring, struct arena *arena);
/* An edit for a plan. It borrows from the node's ring. */
struct wire_change parts_wish(struct world *w, const struct sim_node *n);
void parts_order_bucket(struct world *w, struct sim_node *n);
/* ITEM_TAKEN, ITEM_ASKED or ITEM_SIZES comes later. Does nothing, and draws nothing, in other
 * runs. */
void parts_tell_workers(struct world *w, const struct sim_node *n, enum item_type type);
struct wire_reached parts_reached(const struct sim_node *n);
/* True if the partition is free, or was born or dropped: the rules of slots do not apply. */
bool parts_check_row(struct world *w, const struct ring *next, uint32_t p);
/* A ring that is recovered from the one before `next` must not follow it, if it takes keys back. */
void parts_check_undo(const struct world *w, const struct ring *next);
void parts_check_end(const struct world *w);

/* ---- jobs_steward.c: the steward, and what it is told */
void stewards_init(struct world *w);
/* Of a new bucket; NULL in runs without a steward. */
const struct wire_policy *stewards_policy(struct world *w);
/* Adds the time bucket. */
void stewards_form(struct world *w, struct wire_ring *ring, struct arena *arena);
void stewards_start(struct world *w, struct sim_node *n);
/* n NULL: the true time. */
uint64_t stewards_wall_ms(const struct world *w, const struct sim_node *n);
void stewards_judge_clock(struct world *w, struct sim_node *n);
void stewards_jump(struct world *w);
void stewards_drift(struct world *w);
/* Lives until the next call. */
struct steward_report stewards_report(struct world *w, struct sim_node *n);
uint64_t stewards_last_deed(const struct wire_ring *ring);
void stewards_check_ring(struct world *w, const struct wire_ring *next);
void stewards_check_rest(const struct world *w);

/* ---- jobs_demand.c */
void demands_ask(struct world *w);
void demands_check_ring(struct world *w, const struct wire_ring *next);

/* ---- jobs_balance.c: the automatic balance. These do nothing, and draw nothing, in other runs. */
void balances_init(struct world *w);
void balances_form(struct world *w, struct wire_ring *ring);
/* Adds the loads, which live until the next call. */
void balances_report(struct world *w, const struct sim_node *n, struct steward_report *report);
/* The node has proposed n->wanted. */
void balances_check_wanted(struct world *w, const struct sim_node *n);
void balances_check_ring(struct world *w, const struct ring *decided);
void balances_await_rest(struct world *w);
/* Only for those runs: an edit that turns it on or off. */
struct wire_change balances_wish(struct world *w);

/* ---- jobs_healing.c: stories of self-healing. All but the first are only for those runs. */
void healings_init(struct world *w, uint64_t seed);
void healings_form(struct world *w, struct wire_ring *ret, struct arena *arena);
/* Lives until the next call. */
struct steward_report healings_report(const struct world *w, const struct sim_node *n);
void healings_check_ring(const struct world *w, const struct ring *decided);
void healings_tell(struct world *w);

/* ---- jobs_recover.c */
void recover(struct world *w);

/* ---- jobs_check.c: what must hold. Each ends the program if it does not. */
void check_decided(struct world *w, struct slice ring);
void check_recovered(struct world *w, struct slice ring);
void check_ordered(struct world *w, const struct sim_node *n, const struct rebalancer_effect *e);
/* Which plan made a job; 0: none. */
uint32_t plan_of(const struct wire_job *job);

#endif
