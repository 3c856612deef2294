/* slot_load: see slot_load.h. */
#include "server/core/report/slot_load.h"

#include "proto/base/number.h"
#include "server/core/report/gauge.h"

#include <stdlib.h>

/* A sum that has faded below this becomes 0, since tiny numbers are slow to multiply. */
#define FORGOTTEN 0.001

void slot_load_init(struct slot_load *s, uint32_t round_ms)
{
    uint64_t ms = round_ms ? (uint64_t)round_ms * SLOT_LOAD_FADE_ROUNDS : SLOT_LOAD_FADE_MAX_MS;

    *s = (struct slot_load){.fade_ms =
                                min_u64(max_u64(ms, SLOT_LOAD_FADE_MIN_MS), SLOT_LOAD_FADE_MAX_MS)};
}

void slot_load_deinit(struct slot_load *s)
{
    free(s->requests);
    s->requests = NULL;
}

static bool is_placed_alike(const struct wire_ring *a, const struct wire_ring *b)
{
    size_t n_slots = (size_t)a->n_partitions * a->n_slots;

    return a->n_partitions == b->n_partitions && a->n_slots == b->n_slots &&
           memcmp(a->slot_incarnation, b->slot_incarnation, n_slots * sizeof(uint64_t)) == 0 &&
           memcmp(a->slot_state, b->slot_state, n_slots * sizeof(a->slot_state[0])) == 0 &&
           memcmp(a->fence, b->fence, a->n_partitions * sizeof(a->fence[0])) == 0 &&
           memcmp(a->primary, b->primary, a->n_partitions * sizeof(a->primary[0])) == 0;
}

void slot_load_recv_ring(struct worker *w, const struct ring *held)
{
    struct slot_load *s = &w->gauges->served;

    if (held && is_placed_alike(ring_wire(held), ring_wire(w->ring)))
        return;
    slot_load_deinit(s);
    s->ms = 0;
    s->turned_ms = w->now_ms;
    memset(w->n_served, 0, ring_wire(w->ring)->n_partitions * sizeof(w->n_served[0]));
}

void slot_load_turn(struct worker *w, uint64_t now_ms)
{
    struct slot_load *s = &w->gauges->served;
    uint32_t n = w->ring ? ring_wire(w->ring)->n_partitions : 0;
    uint64_t passed_ms = minus_u64(now_ms, s->turned_ms);
    double kept = (double)s->fade_ms / (double)(s->fade_ms + passed_ms);

    if (n == 0 || (!s->requests && !(s->requests = calloc(n, sizeof(*s->requests)))))
        return;
    s->turned_ms += passed_ms;
    s->ms = (s->ms + (double)passed_ms) * kept;
    for (uint32_t p = 0; p < n; p++) {
        double sum = (s->requests[p] + w->n_served[p]) * kept;

        s->requests[p] = sum < FORGOTTEN ? 0 : sum;
        w->n_served[p] = 0;
    }
}

uint64_t slot_load_tell(struct worker *w, uint64_t now_ms, struct wire_served *all, uint32_t n)
{
    const struct slot_load *s = &w->gauges->served;

    slot_load_turn(w, now_ms);
    for (uint32_t p = 0; s->requests && p < min_u32(n, ring_wire(w->ring)->n_partitions); p++) {
        struct ring_home home = ring_home(w->ring, p, w->node);

        if (home.stay == STAY_READY && ring_owner(w->ring, p, w->n_workers) == w->index)
            all[p] = (struct wire_served){
                .partition = p,
                .fence = ring_wire(w->ring)->fence[p],
                .has_slot = true,
                .slot = home.slot,
                .requests = s->ms < 1 ? 0 : (uint64_t)(s->requests[p] * 60000 / s->ms + 0.5)};
    }
    return (uint64_t)s->ms;
}
