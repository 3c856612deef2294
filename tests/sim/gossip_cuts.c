/* gossip_cuts: after any network partition, all nodes find each other again.
 *
 * No link breaks and the ring stays the same, so nothing but gossip itself can help them.
 */
#include <stdio.h>

#include "proto/base/number.h"
#include "tests/sim/gossip.h"

#define CUTS 50u /* for each size of cluster */
#define CUT_NODES_MAX 7u
#define CUT_MS_MAX 15000u
/* What rumours miss waits for a comparison of tables, and one node may need several. */
#define RECOVERY_MS ((uint64_t)4 * MEMBERSHIP_SYNC_MS)

/* Some nodes cannot send to the others, or not hear them, or both. */
static void cut(struct world *w)
{
    uint64_t side = prng_next(&w->prng);
    bool is_mutual = prng_below(&w->prng, 3) == 0;

    for (uint32_t i = 0; i < w->n; i++)
        w->nodes[i].unreachable = side >> i & 1 ? ~side : is_mutual ? side : 0;
    run(w, prng_below(&w->prng, CUT_MS_MAX), NULL, 0);
    for (uint32_t i = 0; i < w->n; i++)
        w->nodes[i].unreachable = 0;
}

static bool all_see_all_alive(const struct world *w, uint32_t unused)
{
    for (uint32_t i = 0; i < w->n; i++)
        if (!all_see_it_alive(w, i))
            return false;
    return true;
}

int check_cuts(uint64_t seed)
{
    uint64_t worst_ms = 0;

    for (uint32_t n = 2; n <= CUT_NODES_MAX && worst_ms <= RECOVERY_MS; n++) {
        struct world *w = world_new(n, seed, NULL);

        for (uint32_t i = 0; i < CUTS && worst_ms <= RECOVERY_MS; i++) {
            do
                cut(w);
            while (prng_below(&w->prng, 3) == 0);
            worst_ms = max_u64(worst_ms, run(w, GIVE_UP_MS, all_see_all_alive, 0));
        }
        world_free(w);
    }
    printf("%sthe slowest recovery from a network partition took %.1f s\n",
           worst_ms > RECOVERY_MS ? "FAILED: " : "", (double)worst_ms / 1e3);
    return worst_ms > RECOVERY_MS;
}
