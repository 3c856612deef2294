/* claim_path_impl: the state of a shortest-path search (claim_path.c), from which claim_walk.c
 * follows the paths. Private to these two files. */
#ifndef QUOIT_CORE_CLAIM_PATH_IMPL_H
#define QUOIT_CORE_CLAIM_PATH_IMPL_H

#include "server/core/placement/claim_impl.h"

#define NONE UINT32_MAX

/* A list of the nodes with the same zone and key. Nodes are removed as they are used. */
struct group {
    uint32_t zone, first; /* a node, or NONE */
    int32_t key;
    uint32_t next; /* next group with the same key */
};

struct entry {
    uint32_t what, next;
};

struct claim_path {
    struct claim_work *w;
    size_t n_vertices;
    uint32_t search; /* number of this search */
    /* Per vertex. distance, depth and tried are valid only if reached equals `search`. */
    int32_t *distance;
    uint32_t *depth; /* edges from the source */
    uint32_t *reached, *settled, *offered;
    uint32_t *tried;  /* number of edges found to be dead ends (claim_walk.c) */
    uint32_t *closed; /* number of the search in which all its edges were dead ends */
    uint32_t *used;   /* per partition: the number of the search whose path went through it */
    uint32_t *visited, n_visited;
    uint32_t *sources, n_sources;
    uint32_t sink;                  /* the first sink found, or NONE */
    uint32_t *unfilled, n_unfilled; /* partitions with free seats */
    uint32_t *stack;                /* the current path: its vertices, source first */
    /* Groups are stored by zone, highest key first; `next` links the groups of one key. */
    int32_t *key;    /* per node */
    uint32_t *order; /* nodes by zone, then falling key */
    uint32_t *next;  /* per node: the next of its group */
    struct group *groups;
    uint32_t *zone_group;       /* per zone: its first group; one more entry ends the last zone */
    uint32_t *levels, n_levels; /* first group of each key, falling */
    int32_t *level_key;
    /* the queue: lists of entries, by distance */
    struct entry *entries;
    uint32_t n_entries, n_used, unused;
    uint32_t *head, *tail;
    int32_t n_buckets;
};

static inline uint32_t claim_vertex_partition(const struct claim_work *w, uint32_t vertex)
{
    return (vertex - w->cluster.n_nodes) / w->n_vertices;
}

/* The zone that a vertex of a partition stands for; NONE for the partition's own vertex. */
uint32_t claim_path_zone(const struct claim_work *w, uint32_t vertex);
/* Groups all nodes by zone and path->key. */
void claim_path_group(struct claim_path *path);
/* Moves seats along shortest paths of the last search that share no partition: at least one. */
void claim_path_walk(struct claim_path *path);

#endif
