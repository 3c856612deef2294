/* claim_impl: what the parts of claim share. Private to claim*.c.
 *
 * In these files a *node* is a usable member (weight above 0). Nodes are numbered 0 .. n_nodes - 1,
 * by zone and then by id. A *seat* is one of the n_seats places in a partition's row; seats are
 * mapped to slots last. An empty seat holds NOBODY. A node's *quota* is the number of seats that it
 * is to get. A zone's *cap* and *floor* (lo) are the most and the fewest seats that it may have in
 * one row.
 */
#ifndef QUOIT_CORE_CLAIM_IMPL_H
#define QUOIT_CORE_CLAIM_IMPL_H

#include "proto/base/limits.h"
#include "proto/base/number.h"
#include "proto/base/slice.h"
#include "server/core/placement/claim.h"

#define NOBODY UINT16_MAX

/* The inputs from which quotas are computed. */
struct claim_cluster {
    uint32_t n_partitions, n_seats, n_nodes, n_zones;
    uint32_t *weight, *zone; /* per node; weight > 0 */
    uint32_t *zone_first;    /* per zone: its first node; one more entry ends the last zone */
    uint32_t *cap, *lo;      /* per zone: most and least replicas of one partition */
};

struct claim_work {
    struct claim_cluster cluster;
    struct arena scratch;

    /* the current table */
    const uint16_t *old; /* [n_partitions * n_old]: nodes, or NOBODY */
    uint32_t n_old;
    uint32_t *before; /* per node: seats held in old */

    /* the new table under construction (claim_seats.c) */
    uint16_t *row;       /* [n_partitions * n_seats] */
    uint8_t *n_held;     /* per partition: seats filled */
    uint8_t *n_lost;     /* per partition: nodes that held it before and do not now */
    uint32_t *quota;     /* per node */
    int32_t *surplus;    /* per node: seats held - quota */
    uint32_t *held;      /* the partitions that each node holds, one list after the other */
    uint32_t *held_at;   /* per node: start of its list in `held` */
    uint32_t *n_held_by; /* per node: length of its list */
    uint32_t *place;     /* [n_partitions * n_seats]: the seat's index in `held` */
    uint16_t *pair;      /* [n_nodes * n_nodes]: partitions that two nodes share */

    /* the network of claim_path.c: one vertex per node, then n_vertices per partition */
    uint32_t n_floors;     /* number of zones with lo > 0 */
    uint32_t *floor_zone;  /* those zones */
    uint32_t *floor_index; /* per zone: its index in floor_zone, or CLAIM_NONE */
    uint32_t n_vertices;
    int32_t *potential; /* per vertex */
};

/* The hash that breaks ties. Changing it changes the computed tables. */
static inline uint64_t claim_mix(uint64_t a, uint64_t b)
{
    return mix_u64(a * NUMBER_GOLDEN + b * 0xc2b2ae3d27d4eb4fu + 0x165667b19e3779f9u);
}

/* Allocates n elements of `size` bytes, with every byte set to `fill`. NULL if out of memory. */
void *claim_alloc(struct arena *arena, size_t n, size_t size, int fill);

/* ---- claim_quota.c: how many seats each node gets ---------------------------------------- */

/* Fills cap and lo so that replicas spread as evenly over the zones as their nodes allow. */
void claim_spread(struct claim_cluster *c);
/* Fills quota[n_nodes] with the nodes' shares within cap and lo. Rounding makes the sum exact and
 * keeps as many of the seats in `before` as possible. Returns 0 or -ERR_NO_MEMORY. */
int claim_quotas(const struct claim_cluster *c, const uint32_t *before, struct arena *scratch,
                 uint32_t *quota);

/* ---- claim_seats.c: the table under construction ------------------------------------------ */

/* Creates an empty table; cluster, old, before and quota must be set. 0 or -ERR_NO_MEMORY. */
int claim_seats_init(struct claim_work *w);
bool claim_seats_has(const struct claim_work *w, uint32_t partition, uint32_t node);
bool claim_seats_had(const struct claim_work *w, uint32_t partition, uint32_t node);
uint32_t claim_seats_in_zone(const struct claim_work *w, uint32_t partition, uint32_t zone);
/* How many of a partition's free seats must go to zones that are below their floor. */
uint32_t claim_seats_needed(const struct claim_work *w, uint32_t partition);
/* Whether `node` may take a free seat; whether `to` may take the seat of `from`. */
bool claim_seats_may_add(const struct claim_work *w, uint32_t partition, uint32_t node);
bool claim_seats_may_swap(const struct claim_work *w, uint32_t partition, uint32_t from,
                          uint32_t to);
void claim_seats_add(struct claim_work *w, uint32_t partition, uint32_t node);
void claim_seats_swap(struct claim_work *w, uint32_t partition, uint32_t from, uint32_t to);
/* The vertex of a partition, and the vertex of a zone within the partition. A zone with neither a
 * holder nor a floor there uses the partition's vertex. */
uint32_t claim_vertex(const struct claim_work *w, uint32_t partition);
uint32_t claim_vertex_zone(const struct claim_work *w, uint32_t partition, uint32_t zone);

/* ---- claim_deal.c: seats that can be given directly --------------------------------------- */

/* Seats the current holders, except those that the zone rule does not allow to stay. */
void claim_deal_keep(struct claim_work *w);
/* Gives free seats to nodes below their quota, then moves seats to them from nodes above their
 * quota. Returns 0 or -ERR_NO_MEMORY. */
int claim_deal(struct claim_work *w);

/* ---- claim_path.c: the rest, along shortest paths ----------------------------------------- */

struct claim_path;

int claim_path_new(struct claim_work *w, struct claim_path **ret); /* lives in scratch */
/* Moves seats along paths of cost 0 until none is left. After that, a direct move is a shortest
 * path. */
void claim_path_costless(struct claim_path *path);
/* Moves seats along shortest paths until every node has its quota. */
void claim_path_all(struct claim_path *path);

/* ---- claim_roles.c: primaries ------------------------------------------------------------- */

/* Chooses primaries. table: n_slots nodes or NOBODY per partition. primary: one node per partition;
 * holds the current primaries (NOBODY: none) and receives the new ones. Returns 0 or
 * -ERR_NO_MEMORY. */
int claim_roles(const struct claim_cluster *c, const uint16_t *table, uint32_t n_slots,
                struct arena *scratch, uint16_t *primary);

#endif
