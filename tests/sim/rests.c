/* rests: keys that rest, and disks that refuse them, in runs with feeds, queries or salvage.
 *
 * A later write of a key would make up for a lost event or a lost entry. So keys rest for seconds,
 * in which floors and tokens pass their last write. Often a *jam* begins just before: some disks
 * refuse the key for seconds, so that one slot misses a write, or is the only one to have it.
 */
#include "tests/sim/sim.h"

/* A key's rest, and the time between two rests, at most. */
#define REST_US (12 * SECOND)
#define BUSY_US (2 * SECOND)
/* Long enough for a floor to be opened above a write, and for a token to be saved. */
#define JAM_US (4 * SECOND)

void rests_init(struct world *w)
{
    w->rests.is_on = sim_chance(w, 800);
    w->rests.jamming = !w->is_calm && sim_chance(w, 750) ? 400 : 0;
}

/* One slot refuses the key, or all others do. Readers mostly follow the primary. */
static void jam(struct world *w, uint32_t key)
{
    struct rest *rest = &w->rests.keys[key];
    struct ring_entry e;

    ring_lookup(rings_newest(w), check_partition(w, key), &e);
    rest->jammed = 1u << (sim_chance(w, 700) ? e.slots[e.primary].node : sim_below(w, w->n_nodes));
    rest->jammed = sim_chance(w, 500) ? rest->jammed : ~rest->jammed;
    rest->jammed_us = w->now_us + sim_below(w, JAM_US);
    sim_trace(w, "the disks %x refuse key %u", rest->jammed, key);
}

bool rests_spare(struct world *w, uint32_t key)
{
    struct rest *rest = &w->rests.keys[key];

    if (!w->rests.is_on || w->demanding)
        return false;
    if (w->now_us >= rest->next_us) {
        rest->until_us = rest->next_us ? w->now_us + sim_delay(w, REST_US) : w->now_us;
        rest->next_us = rest->until_us + sim_below(w, BUSY_US);
    }
    if (w->now_us >= rest->jammed_us && w->now_us >= rest->until_us &&
        w->now_us + BUSY_US / 4 >= rest->next_us && sim_chance(w, w->rests.jamming))
        jam(w, key);
    return w->now_us < rest->until_us;
}

bool rests_jam(const struct world *w, const struct node *n, const struct store_op *ops,
               size_t n_ops)
{
    for (size_t i = 0; (w->feed || w->queries || w->options.salvage) && i < n_ops; i++) {
        int key = ops[i].type == STORE_OP_MERGE ? client_key_index(w, &ops[i].key) : -1;
        const struct rest *rest = key < 0 ? NULL : &w->rests.keys[key];

        if (rest && (!w->healed || rest->is_staged) && w->now_us < rest->jammed_us &&
            (rest->jammed >> n->index & 1))
            return true;
    }
    return false;
}
