/* row_scene: a cluster with a range bucket of two rows, cut at "t". Numbered keys lie in the first,
 * in the order of their numbers. Slot i of each row lies on node i.
 */
#ifndef QUOIT_TESTS_ROW_SCENE_H
#define QUOIT_TESTS_ROW_SCENE_H

#include "tests/unit/core/fill_scene.h"
#include "tests/unit/core/own_ring.h"

#define ROW_OLD_MS 60000u

struct row_scene {
    struct cluster *c;
    uint32_t bucket, p;
    char text[32];
    uint32_t n_written; /* by row_put_some */
    uint64_t n_scans;   /* pages that any node has read */
};

/* All nodes run. options may be NULL. */
void row_init(struct row_scene *s, const struct cluster_options *options, enum bucket_kind kind,
              uint32_t replicas);
/* The key lives until the next call. */
struct key row_key(struct row_scene *s, uint32_t number);
/* A key of the second row. */
struct key row_neighbour(const struct row_scene *s);
/* Old records for the first n keys, straight into the stores of the first n_nodes nodes. */
void row_load(struct row_scene *s, uint32_t n_nodes, uint32_t n);
/* A client's put through node 0, answered without an error. */
void row_set(struct row_scene *s, uint32_t number, const char *value);
/* Puts to n keys that lie all over the first n_keys. */
void row_put_some(struct row_scene *s, uint32_t n, uint32_t n_keys);
/* As cluster_pass, but with a tick in each millisecond: under load a sum takes many short turns. */
void row_pass(struct row_scene *s, uint32_t ms);
/* What the node's store has in an interval. */
uint64_t row_count(struct row_scene *s, uint32_t node, struct store_range interval);
bool row_is_equal(struct row_scene *s, uint32_t node, uint32_t other);
struct worker_stats row_stats(const struct row_scene *s, uint32_t node);

/* Publishes a ring in which a step has begun in the first row, or has ended. */
void row_begin_step(struct row_scene *s, enum wire_step_kind kind, uint32_t slot, uint32_t member);
void row_end_step(struct row_scene *s, uint32_t slot, uint32_t member);

#endif
