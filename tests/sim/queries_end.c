/* queries_end: the quiet times of a run with queries, and its stories. See queries.h.
 *
 * Whenever nothing is written, each key is read at all. Then a query has one right answer at every
 * level, and each global index must *settle*:
 *
 *   complete   lookups of all values come to give every match
 *   clean      after those lookups, a key has one entry at most, and none if it lacks the field
 *
 * Three stories stage what faults at random times seldom do:
 *
 *   put again   a lookup has read that an entry is stale. Before it hears that, the record gets its
 *               value back, and the entry is put again
 *   crash       disks refuse entries while a settled floor passes a write; then all nodes crash
 *   unchosen    of a strong key, one slot has a write that is never chosen, and one has missed the
 *               chosen one. A query hears only these two
 */
#include "tests/sim/queries.h"
#include "tests/sim/strong.h"

/* Time for an indexer's longest pause, a comparison, and a pass. */
#define SETTLE_US (30 * SECOND)
/* Time for a request when nothing goes wrong; for all that follows a start. */
#define CALL_US (300 * MS)
#define START_US (5 * SECOND)
/* Long enough for the put of an entry to fail twice, and for a token to be stored then. */
#define JAM_US (12 * SECOND)
/* Rounds of lookups that may leave a stale entry: a delete may meet a purge floor. */
#define DIRTY_ROUNDS 2u

static uint32_t some_member(struct world *w)
{
    const struct ring *ring = rings_newest(w);

    return ring_member_node(ring, (uint32_t)sim_below(w, ring_wire(ring)->n_members));
}

static void put(struct world *w, uint32_t key, uint32_t node, uint32_t kind)
{
    if (strong_has(w, key))
        strong_offer_document(w, key, node, kind);
    else
        client_call(w, 0,
                    (struct call){.op = OP_PUT,
                                  .level = LEVEL_QUORUM,
                                  .node = node,
                                  .key = key,
                                  .kind = kind,
                                  .life.forever = true,
                                  .deadline_us = SECOND});
}

static const struct querier *ask(struct world *w, uint32_t key, uint32_t node,
                                 const struct hidden *index, uint32_t kind)
{
    queries_state(w, key, index ? index->field : FIELD_N, kind,
                  index ? queries_index_name(true, index->field) : NULL,
                  &w->queries->queriers[QUERIERS].inquiry);
    return queries_ask(w, node, SECOND);
}

/* ---- settling ---------------------------------------------------------------------------- */

/* A strong key is never exact: a write that one slot has may be chosen at any later time. */
static void read_all(struct world *w)
{
    uint64_t first = w->history.n_calls;

    for (uint32_t key = 0; key < w->n_keys; key++)
        if (!strong_has(w, key))
            client_call(w, 0,
                        (struct call){.op = OP_GET,
                                      .level = LEVEL_ALL,
                                      .node = some_member(w),
                                      .key = key,
                                      .deadline_us = SECOND});
        else if (!expiry_is_dropped(w, key))
            strong_offer(w, OP_GET, key, some_member(w));
    sim_run_for(w, SECOND);
    for (const struct call *c = w->history.calls + first; c < w->history.calls + w->history.n_calls;
         c++)
        if (c->op == OP_GET && !c->task && c->status == CALL_DONE && !w->rotten[c->key])
            w->queries->exact |= 1ull << c->key;
}

static bool is_complete(struct world *w, const struct hidden *index)
{
    bool is_whole = true;

    for (uint32_t i = 0; is_whole && i < w->queries->n_palette; i++)
        if (values_field(w->queries->palette[i], index->field).type != FIELD_NULL)
            is_whole = ask(w, index->key, some_member(w), index, w->queries->palette[i])->is_whole;
    return is_whole;
}

/* A key with a stale entry, or -1. */
static int find_stale(struct world *w, const struct hidden *index, uint64_t may_have)
{
    for (uint32_t key = 0; key < w->n_keys; key++)
        if (queries_count_entries(w, index, key, NULL) > (may_have >> key & 1))
            return (int)key;
    return -1;
}

/* A lookup deletes an entry only if all slots that it asks hold it. One that has refused the entry
 * gets it by repair, which leaves young records alone for some seconds. */
static bool waits_for_repair(struct world *w, const struct hidden *index, uint64_t may_have)
{
    for (uint32_t key = 0; key < w->n_keys; key++) {
        bool differs = false;

        if (queries_count_entries(w, index, key, &differs) > (may_have >> key & 1) && !differs)
            return false;
    }
    return true;
}

static void settle_index(struct world *w, const struct hidden *index)
{
    uint64_t limit_us = w->now_us + SETTLE_US;

    for (uint32_t n_dirty = 0; !w->failed; sim_run_for(w, SECOND)) {
        const struct querier *q = ask(w, index->key, some_member(w), index, w->queries->palette[0]);
        uint64_t may_have = queries_may_have(w, q, index->field);

        if (!is_complete(w, index)) {
            if (w->now_us > limit_us)
                sim_fail(w,
                         "the index in bucket %x lacks a match, or does not serve, although "
                         "nothing is written",
                         index->bucket);
            continue;
        }
        if (find_stale(w, index, may_have) >= 0)
            sim_run_for(w, CALL_US);
        if (find_stale(w, index, may_have) < 0)
            break;
        if (w->now_us <= limit_us && waits_for_repair(w, index, may_have))
            continue;
        if (++n_dirty > DIRTY_ROUNDS)
            sim_fail(w, "lookups leave a stale entry of key %d in bucket %x",
                     find_stale(w, index, may_have), index->bucket);
    }
    w->stats.covers[COVER_INDEX_COMPLETE]++;
}

static void settle(struct world *w, uint64_t asking_us)
{
    struct queries *all = w->queries;

    sim_trace(w, "queries settle");
    read_all(w);
    for (uint32_t i = 0; i < all->n_hidden; i++)
        if (queries_has_index(w, &all->hidden[i]))
            settle_index(w, &all->hidden[i]);
    w->clients[SIM_CLIENT_QUERIES].active = asking_us > 0;
    sim_run_for(w, asking_us);
    w->clients[SIM_CLIENT_QUERIES].active = false;
    while (!w->failed && w->clients[SIM_CLIENT_QUERIES].n_open > 0) /* each ends by its deadline */
        sim_run_for(w, 10 * MS);
    all->exact = 0;
    sim_run_for(w, 200 * MS); /* until all have given their queries up */
}

void queries_settle(struct world *w)
{
    if (w->queries && !w->failed)
        settle(w, CALL_US);
}

/* ---- stories ----------------------------------------------------------------------------- */

static void tell_put_again(struct world *w, const struct hidden *index, uint32_t key)
{
    struct queries *all = w->queries;

    w->stats.covers[COVER_STORY_ENTRY]++;
    put(w, key, some_member(w), all->palette[0]);
    sim_run_for(w, CALL_US);
    all->held_partition = check_partition(w, key);
    all->holding_us = w->now_us + CALL_US;
    put(w, key, some_member(w), all->palette[1]);
    sim_run_for(w, CALL_US * 5 / 6);
    queries_state(w, key, index->field, all->palette[0], queries_index_name(true, index->field),
                  &all->queriers[QUERIERS].inquiry);
    queries_begin(w, some_member(w));
    sim_run_for(w, CALL_US / 6);
    put(w, key, some_member(w), all->palette[0]);
    do
        sim_run_for(w, SECOND);
    while (!w->failed && all->queriers[QUERIERS].is_asking);
}

static void tell_crash(struct world *w, const struct hidden *index, uint32_t key)
{
    struct queries *all = w->queries;
    uint64_t jam_us = SECOND + sim_below(w, JAM_US);

    w->stats.covers[COVER_STORY_TOKEN]++;
    put(w, key, some_member(w), all->palette[0]);
    sim_run_for(w, CALL_US);
    (void)ask(w, key, some_member(w), index, all->palette[1]); /* which removes that entry */
    sim_run_for(w, CALL_US);
    all->jammed_us = w->now_us + jam_us;
    put(w, key, some_member(w), all->palette[1]);
    sim_run_for(w, jam_us - MS);
    for (uint32_t i = 0; i < w->n_nodes; i++)
        fault_crash(w, &w->nodes[i]);
    sim_run_for(w, START_US);
}

static void jam(struct world *w, uint32_t key, uint32_t nodes)
{
    w->rests.keys[key] = (struct rest){.jammed = nodes, .jammed_us = SIM_NEVER, .is_staged = true};
}

static void tell_unchosen(struct world *w, uint32_t key)
{
    const uint32_t *kinds = w->queries->palette;
    struct node *leader, *holder, *lagger;
    struct node *others[LIMIT_SLOTS_MAX];
    struct ring_entry e;
    uint32_t n = 0;

    check_lookup(w, rings_newest(w), key, &e);
    for (uint32_t i = 0; i < e.n_slots; i++)
        if (e.slots[i].state == SLOT_READY && i != e.primary)
            others[n++] = &w->nodes[e.slots[i].node];
    if (n != 2 || e.n_counted != 3 || check_is_dropped(w, key) || w->rotten[key])
        return;
    w->stats.covers[COVER_STORY_UNCHOSEN]++;
    leader = &w->nodes[e.slots[e.primary].node];
    holder = others[0];
    lagger = others[1];
    for (uint32_t i = 0; i < 3; i++) {
        jam(w, key, (uint32_t)(i > 0) << lagger->index | (uint32_t)(i > 1) << holder->index);
        put(w, key, leader->index, kinds[i == 1]);
        sim_run_for(w, CALL_US);
    }
    node_crash(w, holder);
    sim_run_for(w, CALL_US);
    (void)ask(w, key, sim_chance(w, 500) ? lagger->index : leader->index, NULL, kinds[1]);
    node_crash(w, leader);
    node_start(w, holder);
    jam(w, key, 0);
    sim_run_for(w, START_US);
    strong_offer(w, OP_GET, key, holder->index);
    sim_run_for(w, CALL_US);
    node_start(w, leader);
    sim_run_for(w, START_US);
}

/* A key of the index's base that takes writes, or -1. */
static int key_of(struct world *w, const struct hidden *index)
{
    uint32_t first = (uint32_t)sim_below(w, w->n_keys);

    for (uint32_t i = 0; queries_has_index(w, index) && i < w->n_keys; i++) {
        uint32_t key = (first + i) % w->n_keys;

        if (expiry_bucket(w, key) == expiry_bucket(w, index->key) && !check_is_dropped(w, key))
            return (int)key;
    }
    return -1;
}

void queries_finish(struct world *w)
{
    struct queries *all = w->queries;
    const struct hidden *index = NULL;
    int key = -1;

    if (!all || w->failed)
        return;
    settle(w, CALL_US);
    for (uint32_t i = 0; key < 0 && i < all->n_hidden; i++) {
        index = &all->hidden[i];
        key = key_of(w, index);
    }
    if (key >= 0) {
        tell_put_again(w, index, (uint32_t)key);
        settle(w, 0);
    }
    if (key >= 0 && sim_chance(w, 400)) {
        tell_crash(w, index, (uint32_t)key);
        settle(w, 0);
    }
    if (w->strong && !w->failed)
        tell_unchosen(w, strong_first_key(w));
    sim_run_for(w, SECOND);
}
