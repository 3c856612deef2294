/* regions: with --regions, node i lies in region i % 3, and messages between regions are delayed.
 *
 * Workers hear of the distances when they start. Along with each rumour they also hear a wrong
 * distance, or that a node is slow, so that they disagree about whom to ask and who leads. That may
 * cost time, and must do no other harm. At the healing they hear the truth again.
 *
 * Each region is a zone, so purge rounds and, at level 6, scans compare digests first. In half of
 * the runs a row is filled with one record per reply, so that even a small one is cut for lanes.
 */
#include "tests/sim/sim.h"

#define REGIONS 3u
#define WRONG_MAX_MS 100u

uint32_t regions_round_trip_ms(const struct world *w, uint32_t node, uint32_t other)
{
    static const uint32_t ms[REGIONS][REGIONS] = {{0, 30, 80}, {30, 0, 60}, {80, 60, 0}};

    return w->options.regions ? ms[node % REGIONS][other % REGIONS] : 0;
}

struct slice regions_zone(const struct world *w, const struct node *n)
{
    static const char *const zones[REGIONS] = {"eu", "us", "ap"};

    return w->options.regions ? slice_str(zones[n->index % REGIONS]) : (struct slice){0};
}

const struct wire_peer *regions_send(struct world *w, const struct wire_peer *msg,
                                     struct wire_peer *copy)
{
    if (!w->options.regions || msg->error)
        return msg;
    w->stats.covers[COVER_FAR_ROOT] += msg->type == PEER_PURGE && msg->u.purge.root_only;
    w->stats.covers[COVER_FAR_PAGE] += msg->type == PEER_SCAN_REPLY && msg->u.scan_reply.confirmed;
    w->stats.covers[COVER_FAR_CUT] += msg->type == PEER_COMPARE && msg->u.compare.bounds_only;
    if (msg->type != PEER_PULL || !msg->u.pull.filling || msg->u.pull.low.len == 0 ||
        w->options.seed % 4 >= 2)
        return msg;
    *copy = *msg;
    copy->u.pull.bytes_max = 1;
    return copy;
}

static void tell(struct world *w, struct node *n, uint32_t about, uint64_t ms, bool is_slow)
{
    for (uint32_t i = 0; n->alive && i < n->n_workers; i++)
        node_tell(
            w, n, i, 0,
            (struct item){.type = ITEM_NODE_SEEN, .a = about, .b = SEEN_PACE | ms << 1 | is_slow});
}

void regions_tell_truth(struct world *w, struct node *n)
{
    for (uint32_t i = 0; w->options.regions && i < w->n_nodes; i++)
        tell(w, n, i, regions_round_trip_ms(w, n->index, i), false);
}

void regions_mislead(struct world *w, struct node *n)
{
    if (!w->options.regions)
        return;
    uint32_t about = (uint32_t)sim_below(w, w->n_nodes);
    uint64_t ms = sim_below(w, WRONG_MAX_MS);

    tell(w, n, about, ms, sim_chance(w, 500));
}
