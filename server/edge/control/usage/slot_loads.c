/* slot_loads: see slot_loads.h. */
#include "server/edge/control/usage/slot_loads.h"

#include "proto/base/number.h"
#include "server/core/activity/sum.h"
#include "server/edge/control/usage/usage_tracker.h"

/* Room for two lists of all partitions, and for the hot keys. */
#define ARENA_BYTES (16u << 20)

/* The entry of a partition. NULL if a worker has told of it under another ring. */
static struct wire_served *entry_of(const struct wire_ring *ring, struct wire_served *all,
                                    uint32_t n, uint32_t partition)
{
    if (partition >= min_u32(n, ring->n_partitions))
        return NULL;
    if (!all[partition].fence)
        all[partition] =
            (struct wire_served){.partition = partition, .fence = ring->fence[partition]};
    return all[partition].fence == ring->fence[partition] ? &all[partition] : NULL;
}

static void add_sizes(struct usage_tracker *u, struct arena *arena, struct wire_served *all,
                      uint32_t n)
{
    struct wire_activity_request req = {.parts = ACTIVITY_PARTITIONS};
    struct wire_activity_result held = {0};
    struct wire_served *s;

    if (holdings_look(u, &req, arena, &held) < 0)
        return;
    for (size_t i = 0; i < held.n_partitions; i++)
        if ((s = entry_of(ring_wire(u->cluster->ring), all, n, held.partitions[i].partition))) {
            s->is_weighed = true;
            s->n_bytes = held.partitions[i].n_bytes;
        }
}

static void add_asked(struct usage_tracker *u, struct arena *arena, struct wire_served *all,
                      uint32_t n)
{
    struct wire_activity_request req = {.parts = ACTIVITY_PARTITIONS | ACTIVITY_KEYS};
    struct wire_activity_result hot = {0};
    struct wire_served *s;

    if (recent_look(&u->traffic.recent, u->cluster->ring, loop_now_ms(u->loop), &req, arena, &hot) <
        0)
        return;
    for (size_t i = 0; i < hot.n_partitions; i++)
        if ((s = entry_of(ring_wire(u->cluster->ring), all, n, hot.partitions[i].partition)))
            s->asked = traffic_requests(&hot.partitions[i].traffic);
    for (size_t i = 0; i < hot.n_keys; i++)
        if ((s = entry_of(ring_wire(u->cluster->ring), all, n, hot.keys[i].partition)))
            s->key_asked = max_u64(s->key_asked, traffic_requests(&hot.keys[i].traffic));
}

size_t slot_loads_end(struct usage_tracker *u, struct wire_served *all, uint32_t n)
{
    struct arena arena;
    size_t n_told = 0;

    arena_init(&arena, ARENA_BYTES);
    add_sizes(u, &arena, all, n);
    add_asked(u, &arena, all, n);
    arena_deinit(&arena);
    for (uint32_t p = 0; p < n; p++)
        if (all[p].fence)
            all[n_told++] = all[p];
    return n_told;
}
