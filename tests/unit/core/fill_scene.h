/* fill_scene: a cluster of two replicas on three nodes, in which a slot of partition 0 comes to
 * live on another node.
 *
 * The test is the register and the driver: it writes the rings.
 */
#ifndef QUOIT_TESTS_UNIT_FILL_SCENE_H
#define QUOIT_TESTS_UNIT_FILL_SCENE_H

#include "tests/unit/core/cluster.h"

#define N_KEYS 300u
#define MOVED 1000000u /* incarnation */

/* ---- rings: the next in c->ring, to be published ---- */

#define DRAFT_STEPS_MAX 64u

/* A copy of c->ring that may be written to, with room for more columns of slots. */
struct draft {
    struct wire_ring wire;
    struct wire_step steps[DRAFT_STEPS_MAX];
    struct wire_job job;
    uint32_t *fence, *member, *state;
    uint64_t *incarnation;
};
void draft_begin(struct cluster *c, uint32_t more, struct draft *d);
void set_slot(struct draft *d, uint32_t partition, uint32_t slot, uint32_t member,
              enum wire_slot_state state, uint64_t incarnation);
void draft_decide(struct cluster *c, struct draft *d);

void begin_step(struct cluster *c, enum wire_step_kind kind, uint32_t slot, uint32_t member,
                uint64_t incarnation);
/* All slots of `from` in partitions of which `to` has none, as MOVED and on. Returns how many. */
uint32_t begin_moves(struct cluster *c, uint32_t from, uint32_t to);
void end_step(struct cluster *c, uint32_t slot, uint32_t member, uint64_t incarnation,
              uint32_t fences);
/* No step is under way any more, and nothing has come of it. */
void give_up(struct cluster *c);

/* ---- the scene ---- */

struct scene {
    struct cluster *c;
    uint32_t slot, from, to; /* partition 0: the slot that is not the primary */
};

struct scene scene_new(void);
/* The number-th key of partition 0; looked for once, since most lie elsewhere. */
struct key key_of(struct cluster *c, uint32_t number);
void put(struct cluster *c, uint32_t number, const char *value);
void assert_put(struct cluster *c, uint32_t number, const char *value);
/* The first n keys of partition 0. */
void assert_has(struct cluster *c, uint32_t node, uint32_t n, const char *value);
void permit(struct cluster *c, uint32_t node, uint64_t ms);
/* Lets time go by until the node has told so. */
void await_phase(struct cluster *c, uint32_t node, enum wire_fill_phase phase);

#endif
