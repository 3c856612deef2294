/* strong_ambush: faults that aim at the leaders of strong keys. See strong.h.
 *
 * Faults at random times seldom leave a write on a minority while the term changes. So in most runs
 * some messages of leaders, and replies of slots, are late by up to seconds. Some messages are
 * followed by a strike at their sender:
 *
 *   CRASH    it crashes, and is back within some milliseconds
 *   PAUSE    it is paused, and the others suspect it: it wakes up as a leader that was replaced
 *   CUT      it is cut off, and the others suspect it: it goes on as a leader that was replaced
 *   RUMOUR   some nodes suspect it, and let another node lead beside it
 */
#include "tests/sim/strong.h"

#include "server/core/seam/reply_id.h"

/* In one seed of this many, disks refuse promises and still take the writes behind them. */
#define FACT_SEEDS 10u

enum strike {
    STRIKE_CRASH,
    STRIKE_PAUSE,
    STRIKE_CUT,
    STRIKE_RUMOUR,
    N_STRIKES
};

void strong_ambush_init(struct world *w)
{
    if (w->is_calm || w->lurks)
        return;
    w->strong->late = sim_chance(w, w->is_dense ? 850 : 500) ? 10 + (uint32_t)sim_below(w, 400) : 0;
    w->strong->late_us = (sim_chance(w, 700) ? 400 : 2000) * MS;
    w->strong->struck = w->is_dense || sim_chance(w, 500) ? 5 + (uint32_t)sim_below(w, 40) : 0;
}

static bool is_of_leader(const struct wire_peer *msg)
{
    return msg->type == PEER_PROMISE || msg->type == PEER_LEAD ||
           (msg->type == PEER_GET && msg->term) ||
           (msg->type == PEER_PUT && msg->u.put.state.kind == STATE_STRONG);
}

uint64_t strong_delays(struct world *w, const struct wire_peer *msg)
{
    bool is_reply = msg->type == PEER_GET_REPLY || msg->type == PEER_PUT_REPLY ||
                    msg->type == PEER_PROMISE_REPLY;

    if (!w->strong || w->healed || !(is_reply || is_of_leader(msg)) ||
        !sim_chance(w, w->strong->late / (is_reply ? 2 : 1)))
        return 0;
    return MS + sim_delay(w, w->strong->late_us);
}

bool strong_refuses_fact(struct world *w, const struct store_op *op)
{
    return w->strong && w->options.seed % FACT_SEEDS == FACT_SEEDS - 1 && !w->healed &&
           op->type == STORE_OP_META && id_owner(op->cookie) == OWNER_PENDING && sim_chance(w, 300);
}

bool strong_is_single(const struct wire_peer *msg)
{
    return (msg->type == PEER_LEAD &&
            (msg->u.lead.update.kind < UPDATE_LOOK || msg->u.lead.update.kind >= UPDATE_PATCH)) ||
           (msg->type == PEER_PUT && is_of_leader(msg));
}

void strong_ambush_look(struct world *w, const struct node *n, const struct wire_peer *msg)
{
    if (!w->healed && (is_of_leader(msg) || msg->type == PEER_PROMISE_REPLY) &&
        sim_chance(w, w->strong->struck))
        sim_push(w, w->now_us + sim_delay(w, 10 * MS),
                 (struct item){.type = ITEM_STRIKE, .node = (uint16_t)n->index});
}

/* The teller suspects the node for some time. Each worker's news keep their order. */
static void suspect(struct world *w, struct node *teller, const struct node *n, uint64_t for_us)
{
    struct item item = {.type = ITEM_NODE_SEEN, .node = (uint16_t)teller->index, .a = n->index};

    for (uint32_t k = 0; teller != n && teller->alive && k < teller->n_workers; k++) {
        item.worker = (uint16_t)k;
        item.b = MEMBER_SUSPECT;
        sim_push(w, w->now_us, item);
        item.b = MEMBER_ALIVE;
        sim_push(w, w->now_us + for_us, item);
    }
}

static void cut_off(struct world *w, const struct node *n, uint64_t for_us)
{
    for (uint32_t i = 0; i < w->n_nodes; i++)
        if (i != n->index) {
            net_block(w, i, n->index, true);
            net_block(w, n->index, i, true);
        }
    sim_push(w, w->now_us + for_us,
             (struct item){.type = ITEM_FAULT, .a = FAULT_PARTITION, .b = 1});
}

void strong_strike(struct world *w, struct node *n)
{
    enum strike strike = (enum strike)sim_below(w, N_STRIKES);
    uint64_t for_us = 10 * MS + sim_delay(w, 2 * SECOND);

    if (w->healed || !n->alive)
        return;
    sim_trace(w, "strike %d at %s", strike, n->name);
    w->stats.covers[COVER_STRONG_STRUCK]++;
    if (strike == STRIKE_CRASH) {
        node_crash(w, n);
        sim_push(w, w->now_us + for_us / 10,
                 (struct item){.type = ITEM_START, .node = (uint16_t)n->index});
        return;
    }
    if (strike == STRIKE_PAUSE)
        fault_pause(w, n, for_us);
    if (strike == STRIKE_CUT)
        cut_off(w, n, for_us);
    for (uint32_t i = 0; i < w->n_nodes; i++)
        if (strike != STRIKE_RUMOUR || sim_chance(w, 500))
            suspect(w, &w->nodes[i], n, for_us);
}
