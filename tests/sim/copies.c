/* copies: a node's disk goes back to an earlier state, in runs with --copies.
 *
 * Each node keeps a rollback state (server/core/membership/disk_rollback.h) as its control thread
 * would, through all faults of the run. A link comes up only if both hellos pass. To refuse a node
 * that has its true disk is a failure.
 *
 * When all is healed, an image is taken of a node that holds a strong key. A minority of the key's
 * replicas (the *absent*) misses some writes, which the node and the *present* acknowledge. Then
 * the image is started beside the absent, who make a majority with it. It must end, and the
 * histories must stay linearizable. The run draws one of each:
 *
 *   who knows    the absent, from their disks: they left after the image, and the present are down
 *                the present: the absent left before the image, and are reached sooner
 *   the image    of the running node; from before its last start; with the process's memory
 *   its starts   one; or first one that reaches nobody
 *
 * An image with memory, and a start that reaches nobody, serve unchecked (disk_rollback.h proves
 * that they must). So neither is drawn for a node that has the only replica of a strong key.
 *
 * At last the true disk comes back, and must be let in.
 */
#include "tests/sim/strong.h"

#include "server/core/membership/disk_rollback.h"

#include <stdlib.h>

/* What the manual promises: a witness has a state on its disk after this time. */
#define SEEN_US (2 * SECOND)

struct copies {
    struct copies_node {
        struct disk_rollback rollback;
        uint32_t ring;       /* that the rollback state has: 1 + its index in world.rings */
        uint64_t since_boot; /* the loss of what earlier boots wrote is accepted */
    } nodes[SIM_NODES_MAX];
    struct node *copy;                  /* runs on an image; NULL: nobody */
    const struct disk_rollback *memory; /* that the copy goes on with; NULL: it starts anew */
    bool has_ended;                     /* the copy was refused */
};

static struct disk_rollback *lineage_of(struct world *w, const struct node *n)
{
    return &w->copies->nodes[n->index].rollback;
}

void copies_init(struct world *w)
{
    if (!w->options.copies)
        return;
    w->copies = calloc(1, sizeof(*w->copies));
    if (!w->copies)
        abort();
}

void copies_accept_loss(struct world *w, const struct node *n)
{
    if (w->copies)
        w->copies->nodes[n->index].since_boot = n->boot + 1;
}

/* ---- hellos ------------------------------------------------------------------------------ */

static void refuse(struct world *w, struct node *n)
{
    sim_trace(w, "%s is refused as an old copy", n->name);
    if (n != w->copies->copy) {
        sim_fail(w, "%s has its true disk, and is taken for an old copy", n->name);
        return;
    }
    w->copies->has_ended = true;
    node_crash(w, n);
}

static bool passes(struct world *w, struct node *from, struct node *to)
{
    const struct disk_rollback *l = lineage_of(w, from);
    struct wire_hello hello = {.node_id = from->id, .boot = l->own.boot, .start = l->own.start};
    enum disk_rollback_verdict verdict;

    disk_rollback_say(l, &to->id, &hello);
    verdict = disk_rollback_check(lineage_of(w, to), &hello);
    if (verdict == DISK_ROLLBACK_TOLERATED && from != w->copies->copy && to != w->copies->copy)
        sim_fail(w, "%s or %s is taken for an old copy, and neither is one", from->name, to->name);
    if (verdict != DISK_ROLLBACK_SENDER_IS_COPY && verdict != DISK_ROLLBACK_WE_ARE_COPY)
        return true;
    refuse(w, verdict == DISK_ROLLBACK_SENDER_IS_COPY ? from : to);
    return false;
}

static void tell(struct world *w, const struct node *n, const struct node *to)
{
    const struct disk_rollback *l = lineage_of(w, n);

    if (l->durable.count && disk_rollback_is_witness(l, &to->id))
        sim_push(w, w->now_us + sim_delay(w, 20 * MS),
                 (struct item){.type = ITEM_POSITION,
                               .node = (uint16_t)to->index,
                               .a = l->durable.count,
                               .b = w->links[n->index][to->index].id << 8 | n->index});
}

bool copies_admit(struct world *w, struct node *from, struct node *to)
{
    return !w->copies || (!disk_rollback_is_asking(lineage_of(w, from)) && passes(w, from, to) &&
                          passes(w, to, from) && !disk_rollback_is_asking(lineage_of(w, to)));
}

void copies_link_up(struct world *w, const struct node *from, const struct node *to)
{
    if (w->copies)
        tell(w, from, to);
}

/* The hellos of a control link. A peer that is cut off or paused is silent. */
static void ask(struct world *w, struct node *n, struct item *item)
{
    struct node *other = &w->nodes[item->a];

    if (w->blocked[n->index][other->index] || w->blocked[other->index][n->index] ||
        other->paused_us > w->now_us)
        sim_push(w, w->now_us + 50 * MS, *item);
    else if (!other->alive || (passes(w, n, other) && passes(w, other, n)))
        disk_rollback_asked(lineage_of(w, n), &other->id);
    n->awaits_witnesses = disk_rollback_is_asking(lineage_of(w, n));
}

/* ---- the fact ---------------------------------------------------------------------------- */

static void write_fact(struct world *w, struct node *n)
{
    struct disk_rollback *l = lineage_of(w, n);
    struct store *s = n->disk.store;
    uint8_t fact[DISK_ROLLBACK_FACT_BYTES];
    struct store_op op = {.type = STORE_OP_META, .name = slice_str(DISK_ROLLBACK_FACT)};
    uint64_t lsn;

    op.value = slice_of(fact, disk_rollback_write(l, s->ops->durable(s), fact));
    if (op.value.len == 0)
        return;
    if (sim_chance(w, w->healed ? 0 : 50) || s->ops->submit(s, n->n_workers, &op, 1, &lsn) < 0) {
        (void)disk_rollback_written(l, -ERR_FULL);
        return;
    }
    disk_rollback_submitted(l, lsn);
    disk_begin_sync(w, n);
}

void copies_synced(struct world *w, struct node *n)
{
    struct store *s = n->disk.store;
    struct store_done done;

    if (!w->copies || s->ops->reap(s, n->n_workers, &done, 1) == 0 ||
        !disk_rollback_written(lineage_of(w, n), done.error))
        return;
    for (uint32_t i = 0; i < w->n_nodes; i++)
        if (w->links[n->index][i].up)
            tell(w, n, &w->nodes[i]);
}

static void hear(struct world *w, struct node *n, const struct item *item)
{
    const struct node *from = &w->nodes[item->b & 0xff];
    const struct link *link = &w->links[from->index][n->index];
    struct wire_position at = lineage_of(w, from)->own;

    at.count = item->a;
    if (link->up && link->id == item->b >> 8 && !w->blocked[from->index][n->index] &&
        disk_rollback_hear(lineage_of(w, n), &from->id, &at))
        write_fact(w, n);
}

static void tick(struct world *w, struct node *n)
{
    struct copies_node *c = &w->copies->nodes[n->index];

    if (c->ring != 1 + n->ring)
        disk_rollback_set_ring(&c->rollback, w->rings[n->ring], &n->id, node_mono_ms(w, n));
    c->ring = 1 + n->ring;
    disk_rollback_tick(&c->rollback, node_mono_ms(w, n));
    n->awaits_witnesses = disk_rollback_is_asking(&c->rollback);
    write_fact(w, n);
    sim_push(w, w->now_us + DISK_ROLLBACK_TICK_MS * MS,
             (struct item){.type = ITEM_LINEAGE, .node = (uint16_t)n->index});
}

void copies_item(struct world *w, struct node *n, struct item *item)
{
    if (item->type == ITEM_ASK)
        ask(w, n, item);
    else if (item->type == ITEM_POSITION)
        hear(w, n, item);
    else
        tick(w, n);
}

void copies_start(struct world *w, struct node *n)
{
    struct store *s = n->disk.store;
    struct buf fact;

    if (!w->copies)
        return;
    struct copies_node *c = &w->copies->nodes[n->index];

    buf_init(&fact);
    if (s->ops->meta_get(s, n->n_workers, slice_str(DISK_ROLLBACK_FACT), &fact) < 0)
        abort();
    disk_rollback_init(&c->rollback, buf_slice(&fact), n->boot, prng_next(&w->prng), c->since_boot);
    buf_deinit(&fact);
    if (n == w->copies->copy && w->copies->memory)
        c->rollback = *w->copies->memory;
    c->ring = 0;
    tick(w, n);
    for (uint32_t i = 0; i < w->n_nodes; i++)
        if (disk_rollback_is_witness(&c->rollback, &w->nodes[i].id))
            sim_push(w, w->now_us + sim_delay(w, 100 * MS),
                     (struct item){.type = ITEM_ASK, .node = (uint16_t)n->index, .a = i});
}

/* ---- the story --------------------------------------------------------------------------- */

struct image {
    struct store *store;
    uint64_t boot;
    struct disk_rollback memory;
};

/* A bit for each node. */
struct cast {
    uint32_t absent, present;
};

static void crash_all(struct world *w, uint32_t nodes)
{
    for (uint32_t i = 0; i < w->n_nodes; i++)
        if ((nodes >> i & 1) && w->nodes[i].alive)
            node_crash(w, &w->nodes[i]);
}

static void start_all(struct world *w, uint32_t nodes)
{
    for (uint32_t i = 0; i < w->n_nodes; i++)
        if ((nodes >> i & 1) && !w->nodes[i].alive)
            node_start(w, &w->nodes[i]);
}

static void cut_off(struct world *w, uint32_t nodes, bool is_cut)
{
    for (uint32_t a = 0; a < w->n_nodes; a++)
        for (uint32_t b = 0; b < w->n_nodes; b++)
            if ((nodes >> a & 1) != (nodes >> b & 1))
                net_block(w, a, b, is_cut);
}

/* Clients of strong keys work meanwhile. One more writes through the node, or reads the copy. */
static void work(struct world *w, struct node *n, uint64_t us)
{
    for (uint64_t end_us = w->now_us + us; !w->failed && w->now_us < end_us;) {
        if (n->alive)
            strong_offer(w, w->copies->copy ? OP_GET : OP_PUT, strong_first_key(w), n->index);
        sim_run_for(w, 250 * MS);
    }
}

static void take_image(struct world *w, struct node *n, struct image *ret)
{
    struct store *s = n->disk.store;

    while (!w->failed &&
           (store_mem_last_lsn(s) != s->ops->durable(s) || lineage_of(w, n)->is_writing))
        sim_run_for(w, MS);
    sim_trace(w, "an image is taken of %s", n->name);
    *ret = (struct image){.store = store_mem_copy(s), .boot = n->boot, .memory = *lineage_of(w, n)};
}

/* The node is down. The shadow stays that of the true disk, which has made the majorities. */
static void swap_disk(struct world *w, struct node *n, struct image *image)
{
    struct store *store = n->disk.store;
    uint64_t boot = n->boot;

    n->disk.store = image->store;
    n->boot = image->boot;
    image->store = store;
    image->boot = boot;
    disk_crash(w, n, n->n_workers);
}

static bool is_quorum_alone(const struct world *w, const struct node *n)
{
    for (uint32_t key = strong_first_key(w); key < w->n_keys; key++) {
        uint32_t partition = check_partition(w, key);
        struct ring_entry e;

        if (partition == RING_CLOSED)
            continue;
        ring_lookup(rings_newest(w), partition, &e);
        if (e.n_counted == 1 && ring_home(rings_newest(w), partition, n->index).stay == STAY_READY)
            return true;
    }
    return false;
}

static void start_image(struct world *w, struct node *n, struct cast cast, bool do_absent_know)
{
    if (!w->copies->memory && sim_chance(w, 400) && !is_quorum_alone(w, n)) {
        w->stats.covers[COVER_COPY_UNSEEN]++;
        cut_off(w, 1u << n->index, true);
        node_start(w, n);
        work(w, n, 5 * SECOND);
        node_crash(w, n);
        cut_off(w, 1u << n->index, false);
    }
    cut_off(w, cast.absent | 1u << n->index, true); /* the others are reached later, but in time */
    start_all(w, cast.absent);
    sim_run_for(w, do_absent_know ? 0 : 2 * SECOND);
    node_start(w, n);
    work(w, n, DISK_ROLLBACK_ASK_MS * MS * 3 / 4);
    cut_off(w, cast.absent | 1u << n->index, false);
    work(w, n, 3 * SECOND);
    if (!w->copies->has_ended)
        sim_fail(w, "the old copy of %s is a member", n->name);
    crash_all(w, 1u << n->index);
}

static void set_back(struct world *w, struct node *n, struct cast cast)
{
    bool do_absent_know = sim_chance(w, 500), is_earlier = sim_chance(w, 300);
    bool has_memory = do_absent_know && !is_earlier && sim_chance(w, 400) && !is_quorum_alone(w, n);
    struct image image;

    crash_all(w, do_absent_know ? 0 : cast.absent);
    work(w, n, SECOND);
    take_image(w, n, &image);
    if (is_earlier) {
        node_crash(w, n);
        node_start(w, n);
    }
    work(w, n, (is_earlier ? 4 : 3) * SECOND + SEEN_US);
    crash_all(w, cast.absent);
    work(w, n, 3 * SECOND);
    crash_all(w, 1u << n->index | (do_absent_know ? cast.present : 0));
    sim_run_for(w, 4 * SECOND); /* what it has acknowledged is answered */

    sim_trace(w, "%s is set back to its image", n->name);
    w->stats.covers[do_absent_know ? COVER_COPY_ON_DISK : COVER_COPY_ASKED]++;
    w->stats.covers[COVER_COPY_EARLIER] += is_earlier;
    w->stats.covers[COVER_COPY_MEMORY] += has_memory;
    swap_disk(w, n, &image);
    w->copies->copy = n;
    w->copies->memory = has_memory ? &image.memory : NULL;
    start_image(w, n, cast, do_absent_know);
    w->copies->copy = NULL;
    swap_disk(w, n, &image);
    image.store->ops->close(image.store);
    start_all(w, 1u << n->index | cast.absent | cast.present);
}

bool copies_is_old(const struct world *w, const struct node *n)
{
    return w->copies && w->copies->copy == n;
}

void copies_tell(struct world *w)
{
    struct cast cast = {0};
    struct ring_entry e;

    if (!w->copies || w->failed)
        return;
    ring_lookup(rings_newest(w), check_partition(w, strong_first_key(w)), &e);
    uint32_t first = (uint32_t)sim_below(w, e.n_slots);
    struct node *n = &w->nodes[e.slots[first].node];

    if (e.n_ready != e.n_slots || !n->alive || !lineage_of(w, n)->is_binding ||
        w->rotten[strong_first_key(w)])
        return;
    for (uint32_t i = 1; i < e.n_slots; i++)
        *(i <= e.n_slots / 2 ? &cast.present : &cast.absent) |=
            1u << e.slots[(first + i) % e.n_slots].node;
    w->demanding = false;
    w->clients[SIM_CLIENT_STRONG].active = true;
    set_back(w, n, cast);
    w->clients[SIM_CLIENT_STRONG].active = false;
    sim_run_for(w, 8 * SECOND);
    w->demanding = true;
}
