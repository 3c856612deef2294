/* gossip: the simulated cluster of gossip.c, as gossip_regions.c and gossip_cuts.c use it. */
#ifndef QUOIT_SIM_GOSSIP_H
#define QUOIT_SIM_GOSSIP_H

#include "server/base/prng.h"
#include "server/core/membership/membership.h"
#include "tests/sim/heap.h"

#define NODES_MAX 1024u
#define ZONED_NODES_MAX 40u
#define GIVE_UP_MS 60000u

struct sim_node {
    struct world *world;
    uint32_t index;
    struct membership *m;
    uint64_t boot;
    uint32_t life;    /* grows with each start and end */
    uint64_t tick_us; /* the earliest tick in the heap */
    uint32_t tick;
    struct ring *ring, *taken; /* served; being synced */
    uint8_t *linked; /* [NODES_MAX]: the boot of the other that it knows a link with, or 0 */
    bool alive, slow;
    uint64_t unreachable;                          /* a bit for each node that it cannot send to */
    bool is_starved;                               /* it runs for 10 ms in each 100 */
    uint32_t link_ms;                              /* added to each of its round trips */
    struct membership_pace paces[ZONED_NODES_MAX]; /* by index, as announced */
};

struct world {
    uint32_t n;
    struct sim_node nodes[NODES_MAX];
    struct heap heap;
    uint64_t now_us;
    struct prng prng;
    uint32_t lost_percent;
    uint64_t n_messages, n_bytes, n_false;
    uint32_t false_about_slow;
    struct arena arena, ring_arena;
    struct wire_ring wire; /* the ring of every epoch, but for the epoch */
    struct ring *newest;
    uint64_t n_rings;         /* told */
    const char *const *zones; /* by index; NULL: none, and nodes measure no distances */
    uint32_t round_trip_ms[ZONED_NODES_MAX][ZONED_NODES_MAX];
};

typedef bool until_fn(const struct world *w, uint32_t about);

struct world *world_new(uint32_t n, uint64_t seed, const char *const *zones);
void world_free(struct world *w);
/* Returns after how many ms `until` held, or GIVE_UP_MS. Looked at every 10 ms. */
uint64_t run(struct world *w, uint64_t ms, until_fn *until, uint32_t about);
void feed(struct world *w, struct sim_node *n, struct membership_event *event);
void end_node(struct world *w, uint32_t index, bool reset);
void restart(struct world *w, uint32_t index);
void decide_ring(struct world *w);
void serve(struct world *w, struct sim_node *n, struct ring *ring);
bool all_see_it_alive(const struct world *w, uint32_t about);
bool all_see_it_down(const struct world *w, uint32_t about);

/* gossip_regions.c and gossip_cuts.c. Each returns the exit code. */
int check_regions(uint64_t seed);
int check_cuts(uint64_t seed);

#endif
