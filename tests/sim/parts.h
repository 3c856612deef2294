/* parts: `sim --partitions`, which goes with every other mode. Most keys lie in buckets with
 * partitions of their own, which are split, merged, pinned, dropped and opened during the faults.
 *
 *   parts         where each key lies              parts_check  what must hold
 *   parts_orders  an operator's orders             parts_slots  the same of born slots
 *   majority      drops and opens at level 6
 *   parts_cuts    a steward's splits and merges    edits        draws buckets and orders
 *
 * A key's *era* counts its drops and opens. It is odd from the ring that drops the key until the
 * ring that ends the wait of its new row. With that ring the key begins anew: all that the
 * simulator knows of it is forgotten, and its former records are only waited for to go.
 *
 * A call is *void* unless it begins and ends within one even era. While a drop spreads, nodes
 * disagree on purpose, so a void call has only the rules of parts_check.c. All others have
 * every rule of their mode.
 *
 * sim.h declares what the rest of the simulator calls. This file is private to parts*.c.
 */
#ifndef QUOIT_SIM_PARTS_H
#define QUOIT_SIM_PARTS_H

#include "tests/sim/sim.h"

/* Areas that one key has in a run, at most. */
#define PARTS_AREAS_MAX 24u

struct home {
    uint32_t era;
    uint32_t partition; /* 0 while its interval is closed */
    uint32_t n_tokens;
    uint64_t tokens[PARTS_AREAS_MAX]; /* one for each even era; the last is its token */
    uint32_t holders;                 /* a bit for each node that may store it */
    uint32_t drop_ring;               /* of its drop, while that is pending at level 6; else 0 */
    uint32_t probed_era;              /* see majority_probe */
    struct purge_floor closed; /* the highest that a worker has had before a ring, or a crash */
    uint32_t partitions[SIM_RINGS_MAX]; /* by ring; RING_CLOSED: none */
};

/* The floor at which a key's last put on a node has pointed. */
struct bar {
    const uint64_t *floor;
    uint64_t was;
    uint32_t generation; /* of the node */
};

struct parts {
    uint32_t buckets[SIM_BUCKET_PLAIN + 1]; /* ids, by the number that stands for them */
    struct home homes[SIM_KEYS_MAX];
    uint32_t n_homes;   /* 0 until the keys are drawn */
    uint64_t pause_us;  /* between two orders, at most */
    uint32_t dropping;  /* per mille of the orders */
    bool leaves_closed; /* after healing, what is closed of lww buckets stays so */
    uint64_t cut_us;    /* between two splits or merges, at most; 0: there are none */
    uint32_t lurking;   /* per mille of some messages: their row is cut while they are under way */
    uint64_t lurk_us;   /* not before this time */
    uint64_t last_cut_us;
    struct bar bars[SIM_NODES_MAX][SIM_KEYS_MAX];
    uint32_t least_strong, n_strikes;
    struct wire_reached reached[SIM_NODES_MAX]; /* what each has told last */
    /* The ambush of majority.c. */
    uint32_t hidden_ring, hidden_key; /* the ring has opened the key; 0: none was hidden yet */
    uint64_t hidden_until_us;
    const struct node *wiped; /* the voter that has lost that ring, or NULL */
    struct sim_trash {
        uint64_t until_us, confirmed_us, back_us; /* of the last drop */
        bool is_confirmed;
        uint32_t late_node; /* it gets no ring before late_until_us */
        uint64_t late_until_us;
    } trash;
};

/* ---- parts.c ---- */

/* False for a key of the shared ring. */
bool parts_has(const struct world *w, uint32_t key);

/* Mostly a strong key, if there is one. */
uint32_t parts_some_key(struct world *w);
/* The index of the bound in front of the key, or -1 if its bucket has none. */
int parts_bound_of(const struct world *w, uint32_t key);

/* ---- parts_cuts.c ---- */

void parts_cuts_init(struct world *w);
/* A store has taken a fetched record. */
void parts_lurk_for_fill(struct world *w, const struct node *n, uint32_t key);
/* Counts what the newest ring has split and merged. */
void parts_count_cuts(struct world *w);

/* ---- majority.c ---- */

/* The newest ring has just been decided, and the homes have followed it. */
void majority_decided(struct world *w);
/* Ends the drops that parts.reached confirms. */
void majority_end_drops(struct world *w);
/* Reads each key that was just dropped or opened through every node. It may hide an open. */
void majority_probe(struct world *w);

/* ---- trash.c ---- */

/* Drops the key's partition or bucket, or undoes the last drop if that is due. */
void trash_act(struct world *w, uint32_t key);
void trash_decided(struct world *w);
bool trash_delays_ring(const struct world *w, const struct item *item);

/* ---- parts_check.c ---- */

/* The newest ring has just been decided, and the homes are still those of the one before. */
void parts_check_ring(struct world *w);

#endif
