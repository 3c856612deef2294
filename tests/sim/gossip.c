/* gossip: clusters of server/core/membership in virtual time: how soon does everybody know, what
 * does it cost, and who is wrongly taken for dead?
 *
 *   gossip --nodes 100 [--seed N]                the table's line for that size
 *   gossip --nodes 100 --minutes 60 [--seed N]   false deaths only, for so long
 *   gossip --nodes 100 --rings 15 [--seed N]     that many new rings only
 *   gossip --nodes 100 --partitions 10000        their cost when nothing changes (quiet.h)
 *   gossip --large --nodes 1000 [--seed N]       one of each event, and the loss of a third
 *   gossip --check [--seed N]                    small clusters: the goals and gossip_cuts.c
 *   gossip --regions [--seed N]                  distances and slow nodes (gossip_regions.c)
 *
 * One heap of events, one generator: the seed is the run. Messages cross packed by proto/wire. They
 * take 0.1 to 1.1 ms; some are lost where a line says so (which TCP would not do to them: it would
 * delay them). A slow node handles what reaches it 150 to 450 ms late and its own timers as well. A
 * node that is killed resets its links, so that everybody who had one hears of it at once; one
 * whose machine is gone is silent.
 *
 * What is measured:
 *   death, join   from the event until the last of the others knows; median and worst of the rounds
 *   ring          from when one node has a newer ring until all serve it; each asks for it, is told
 *                 it whole, and syncs it (1 to 11 ms) before it serves it
 *   messages      sent by a node in a second of a quiet cluster; bytes likewise, frames included
 *   false         how often somebody took a living node for down, in so many simulated minutes
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/core/steward/steward.h"
#include "tests/sim/gossip.h"
#include "tests/sim/quiet.h"

#define PARTITIONS_MAX 15000u /* beside those of the shared ring */
#define ROUNDS 15u
#define ROUNDS_LARGE 5u
#define LARGE 300u
#define SETTLE_MS 20000u
#define QUOTA_PERIOD_US 100000u
#define NONE UINT32_MAX

/* a: the other node. b: MESSAGE, LINK_DOWN: its life then; TICK: its number, only the last one
 * asked for counts. generation: the life of the node, what was meant for another process is
 * dropped. */
enum item_type {
    ITEM_TICK = 1,
    ITEM_MESSAGE,
    ITEM_LINK_DOWN,
    ITEM_SYNCED
};

/* ---- nodes --------------------------------------------------------------------------------- */

static struct wire_id id_of(uint32_t index)
{
    struct wire_id id = {{'n', (uint8_t)(index >> 8), (uint8_t)index}};

    return id;
}

static uint32_t index_of(const struct wire_id *id)
{
    return (uint32_t)id->b[1] << 8 | id->b[2];
}

/* Handle 0 is the node itself. */
static uint32_t handle_of(uint32_t self, uint32_t index)
{
    return index == self ? 0 : index < self ? index + 1 : index;
}

static uint32_t index_of_handle(uint32_t self, uint32_t handle)
{
    return handle == 0 ? self : handle <= self ? handle - 1 : handle;
}

static uint32_t intern(void *ctx, const struct wire_id *id)
{
    const struct sim_node *n = ctx;

    return handle_of(n->index, index_of(id));
}

static uint64_t delay_us(struct world *w, uint64_t least, uint64_t most)
{
    return least + prng_below(&w->prng, most - least);
}

static uint64_t slowness_us(struct world *w, const struct sim_node *n)
{
    return n->slow ? delay_us(w, 150000, 450000) : 0;
}

static uint64_t one_way_us(const struct world *w, const struct sim_node *a,
                           const struct sim_node *b)
{
    return w->zones ? (w->round_trip_ms[a->index][b->index] + a->link_ms + b->link_ms) * 500ull : 0;
}

static void send(struct world *w, const struct sim_node *from, uint32_t handle,
                 struct wire_peer *msg)
{
    struct sim_node *to = &w->nodes[index_of_handle(from->index, handle)];
    bool is_cut = from->unreachable >> to->index % 64 & 1;
    struct buf bytes;

    w->n_messages++;
    msg->ring_epoch = ring_epoch(from->ring);
    buf_init(&bytes);
    if (wire_peer_pack(msg, &bytes) < 0)
        abort();
    w->n_bytes += bytes.len;
    if (to->alive && !is_cut && prng_below(&w->prng, 100) >= w->lost_percent) {
        struct slice body =
            slice_of(bytes.data + LIMIT_FRAME_HEADER_BYTES, bytes.len - LIMIT_FRAME_HEADER_BYTES);

        heap_push(&w->heap, (struct item){.at_us = w->now_us + delay_us(w, 100, 1100) +
                                                   slowness_us(w, to) + one_way_us(w, from, to),
                                          .type = ITEM_MESSAGE,
                                          .node = (uint16_t)to->index,
                                          .generation = to->life,
                                          .a = from->index,
                                          .b = from->life,
                                          .bytes = blob_copy(body)});
    }
    buf_deinit(&bytes);
}

static void look_at_change(struct world *w, struct sim_node *n, uint32_t handle)
{
    const struct sim_node *about = &w->nodes[index_of_handle(n->index, handle)];
    struct membership_view view;

    if (!membership_view(n->m, handle, &view) || view.state != MEMBER_DOWN || !about->alive ||
        view.boot != about->boot)
        return;
    w->n_false++;
    w->false_about_slow += about->slow;
}

static void send_gossip(struct world *w, const struct sim_node *n,
                        const struct membership_effect *e)
{
    struct wire_peer msg = {.type = PEER_GOSSIP, .u.gossip = &e->gossip};

    send(w, n, e->node, &msg);
}

static void ask_for_ring(struct world *w, const struct sim_node *n, uint32_t handle)
{
    struct wire_peer msg = {.type = PEER_RING_ASK};

    send(w, n, handle, &msg);
}

static void tell_ring(struct world *w, const struct sim_node *n, const struct membership_effect *e)
{
    struct wire_peer msg = {.type = PEER_RING_REPLY, .error = e->error};

    msg.u.ring_reply = e->error ? NULL : ring_wire(n->ring);
    w->n_rings += !e->error;
    send(w, n, e->node, &msg);
}

static void take_ring(struct world *w, struct sim_node *n, const struct wire_ring *ring)
{
    if (ring_new(ring, NULL, NULL, &n->taken) < 0)
        abort();
    heap_push(&w->heap, (struct item){.at_us = w->now_us + delay_us(w, 1000, 11000),
                                      .type = ITEM_SYNCED,
                                      .node = (uint16_t)n->index,
                                      .generation = n->life});
}

/* told: the ring of the event, if it brings one. */
static void carry_out(struct world *w, struct sim_node *n, const struct membership_effect *e,
                      const struct wire_ring *told)
{
    switch (e->type) {
    case MEMBERSHIP_SEND:
        send_gossip(w, n, e);
        break;
    case MEMBERSHIP_CHANGED:
        look_at_change(w, n, e->node);
        break;
    case MEMBERSHIP_RING_ASK:
        ask_for_ring(w, n, e->node);
        break;
    case MEMBERSHIP_RING_TELL:
        tell_ring(w, n, e);
        break;
    case MEMBERSHIP_RING_TAKE:
        take_ring(w, n, told);
        break;
    case MEMBERSHIP_RING_REFUSED:
        printf("FAILED: a ring is refused: %s\n", e->why);
        exit(1);
    case MEMBERSHIP_PACE:
        n->paces[index_of_handle(n->index, e->node)] = e->pace;
        break;
    case MEMBERSHIP_OUTDATED:
    case MEMBERSHIP_CLOCK:
        break;
    }
}

void feed(struct world *w, struct sim_node *n, struct membership_event *event)
{
    const struct wire_ring *told =
        event->type == MEMBERSHIP_RING_REPLY ? event->u.reply.ring : NULL;
    static struct membership_effects effects;
    int r;

    event->now_ms = w->now_us / 1000;
    event->now_us = w->now_us;
    do {
        r = membership_step(n->m, event, &effects);
        for (uint32_t i = 0; i < effects.n; i++)
            carry_out(w, n, &effects.list[i], told);
        event->type = MEMBERSHIP_MORE;
    } while (r == STEP_MORE);
    uint64_t due_us = membership_deadline_ms(n->m) * 1000;
    due_us = due_us > w->now_us ? due_us : w->now_us + 1000;
    if (due_us < n->tick_us) {
        n->tick_us = due_us;
        n->tick++;
        heap_push(&w->heap, (struct item){.at_us = due_us + slowness_us(w, n),
                                          .type = ITEM_TICK,
                                          .node = (uint16_t)n->index,
                                          .generation = n->life,
                                          .b = n->tick});
    }
}

static void link_up(struct world *w, struct sim_node *n, const struct sim_node *other)
{
    struct membership_event event = {.type = MEMBERSHIP_LINK_UP,
                                     .u.link = {.node = handle_of(n->index, other->index),
                                                .id = id_of(other->index),
                                                .boot = other->boot,
                                                .ring_epoch = ring_epoch(other->ring)}};

    n->linked[other->index] = (uint8_t)other->boot;
    feed(w, n, &event);
}

/* From now on; takes the reference over. */
void serve(struct world *w, struct sim_node *n, struct ring *ring)
{
    struct membership_event event = {.type = MEMBERSHIP_RING, .u.ring = ring};

    if (ring != n->ring)
        ring_unref(n->ring);
    n->ring = ring;
    feed(w, n, &event);
}

static void start(struct world *w, uint32_t index, const struct wire_member *members,
                  size_t n_known)
{
    struct sim_node *n = &w->nodes[index];
    struct membership_event expect = {.type = MEMBERSHIP_EXPECT,
                                      .u.expect = {.members = members, .n = n_known}};
    struct membership_config config = {
        .profile = {.member = {.id = id_of(index),
                               .name = slice_str("node-12"),
                               .client_address = slice_str("10.20.30.40:7400"),
                               .peer_address = slice_str("10.20.30.40:7401"),
                               .zone = slice_str("zone-a")},
                    .software = slice_str("quoitd 0.1.0")},
        .boot = ++n->boot,
        .seed = prng_next(&w->prng),
        .now_ms = w->now_us / 1000,
        .measures = w->zones != NULL,
        .intern = intern,
        .ctx = n,
    };

    n->world = w;
    n->index = index;
    n->alive = true;
    n->life++;
    n->tick_us = UINT64_MAX;
    memset(n->linked, 0, NODES_MAX);
    memset(n->paces, 0, sizeof(n->paces));
    n->m = membership_new(&config);
    if (!n->m)
        abort();
    if (!n->ring)
        n->ring = ring_ref(w->newest);
    feed(w, n, &expect);
    serve(w, n, n->ring);
}

/* reset: its machine lives and says that nobody listens there any more. */
void end_node(struct world *w, uint32_t index, bool reset)
{
    struct sim_node *n = &w->nodes[index];

    for (uint32_t i = 0; reset && i < w->n; i++)
        if (w->nodes[i].alive && w->nodes[i].linked[index])
            heap_push(&w->heap, (struct item){.at_us = w->now_us + delay_us(w, 100, 1100),
                                              .type = ITEM_LINK_DOWN,
                                              .node = (uint16_t)i,
                                              .generation = w->nodes[i].life,
                                              .a = index,
                                              .b = n->life});
    membership_free(n->m);
    n->m = NULL;
    ring_unref(n->taken);
    n->taken = NULL;
    n->alive = false;
    n->life++;
}

/* ---- the run ------------------------------------------------------------------------------- */

static void deliver(struct world *w, struct sim_node *n, const struct item *item)
{
    const struct sim_node *from = &w->nodes[item->a];
    uint32_t handle = handle_of(n->index, (uint32_t)item->a);
    struct membership_event event;
    struct wire_peer msg;

    if (from->life == item->b && n->linked[from->index] != (uint8_t)from->boot)
        link_up(w, n, from);
    arena_reset(&w->arena, WIRE_ARENA_BUDGET_ANY(item->bytes->len));
    if (wire_peer_unpack(blob_slice(item->bytes), &w->arena, &msg) < 0)
        abort();
    if (msg.type == PEER_GOSSIP)
        event = (struct membership_event){
            .type = MEMBERSHIP_MESSAGE,
            .u.message = {.node = handle, .gossip = msg.u.gossip, .ring_epoch = msg.ring_epoch}};
    else if (msg.type == PEER_RING_ASK)
        event = (struct membership_event){.type = MEMBERSHIP_RING_ASKED,
                                          .u.asked = {handle, msg.ring_epoch}};
    else if (msg.type == PEER_RING_REPLY)
        event = (struct membership_event){.type = MEMBERSHIP_RING_REPLY,
                                          .u.reply = {handle, msg.u.ring_reply}};
    else
        abort();
    feed(w, n, &event);
}

static void handle(struct world *w, const struct item *item)
{
    struct sim_node *n = &w->nodes[item->node];
    struct membership_event event = {.type = MEMBERSHIP_TICK};

    if (!n->alive || n->life != item->generation)
        return;
    switch ((enum item_type)item->type) {
    case ITEM_TICK:
        if (item->b != n->tick)
            break;
        n->tick_us = UINT64_MAX;
        feed(w, n, &event);
        break;
    case ITEM_MESSAGE:
        deliver(w, n, item);
        break;
    case ITEM_LINK_DOWN:
        n->linked[item->a] = 0;
        event.type = MEMBERSHIP_LINK_DOWN;
        event.u.link.node = handle_of(n->index, (uint32_t)item->a);
        feed(w, n, &event);
        break;
    case ITEM_SYNCED:
        serve(w, n, n->taken);
        n->taken = NULL;
        break;
    }
}

uint64_t run(struct world *w, uint64_t ms, until_fn *until, uint32_t about)
{
    uint64_t began_us = w->now_us, end_us = began_us + ms * 1000, look_us = began_us;

    while (w->heap.n > 0 && w->heap.items[0].at_us <= end_us) {
        struct item item = heap_pop(&w->heap);

        w->now_us = item.at_us;
        if (w->nodes[item.node].is_starved &&
            item.at_us % QUOTA_PERIOD_US >= QUOTA_PERIOD_US / 10) {
            item.at_us += QUOTA_PERIOD_US - item.at_us % QUOTA_PERIOD_US;
            heap_push(&w->heap, item);
            continue;
        }
        handle(w, &item);
        blob_unref(item.bytes);
        if (until && w->now_us >= look_us) {
            if (until(w, about))
                return (w->now_us - began_us) / 1000;
            look_us = w->now_us + 10000;
        }
    }
    w->now_us = end_us;
    return GIVE_UP_MS;
}

static bool all_see(const struct world *w, uint32_t about, enum wire_member_state state)
{
    for (uint32_t i = 0; i < w->n; i++) {
        struct membership_view view;

        if (i == about || !w->nodes[i].alive)
            continue;
        if (!membership_view(w->nodes[i].m, handle_of(i, about), &view) || view.state != state ||
            view.boot != w->nodes[about].boot)
            return false;
    }
    return true;
}

bool all_see_it_down(const struct world *w, uint32_t about)
{
    return all_see(w, about, MEMBER_DOWN);
}

bool all_see_it_alive(const struct world *w, uint32_t about)
{
    return all_see(w, about, MEMBER_ALIVE);
}

static bool all_serve_the_newest(const struct world *w, uint32_t unused)
{
    for (uint32_t i = 0; i < w->n; i++)
        if (w->nodes[i].alive && ring_epoch(w->nodes[i].ring) < ring_epoch(w->newest))
            return false;
    return true;
}

static void settle(struct world *w)
{
    for (uint32_t i = 0; i < w->n; i++)
        if (w->nodes[i].alive && run(w, GIVE_UP_MS, all_see_it_alive, i) == GIVE_UP_MS) {
            printf("FAILED: the cluster does not come to know node %u\n", i);
            exit(1);
        }
    run(w, SETTLE_MS, NULL, 0);
}

/* A ring of the next epoch; the first is that of a cluster that has just been formed. */
void decide_ring(struct world *w)
{
    ring_unref(w->newest);
    if (ring_new(&w->wire, NULL, NULL, &w->newest) < 0)
        abort();
    w->wire.epoch++;
}

static void form_ring(struct world *w, const struct wire_member *members)
{
    struct ring_form_input in = {
        .members = members, .n_members = w->n, .replicas = 3, .cluster_id = {{1}}};

    arena_init(&w->ring_arena, WIRE_ARENA_BUDGET_RING);
    if (ring_form(&in, &w->ring_arena, &w->wire) < 0)
        abort();
    decide_ring(w);
}

struct world *world_new(uint32_t n, uint64_t seed, const char *const *zones)
{
    struct world *w = calloc(1, sizeof(*w));
    struct wire_member *members = calloc(n, sizeof(*members));
    static char names[NODES_MAX][12];

    if (!w || !members)
        abort();
    w->n = n;
    w->zones = zones;
    w->now_us = 1000000;
    prng_init(&w->prng, seed);
    arena_init(&w->arena, WIRE_ARENA_BUDGET(0));
    for (uint32_t i = 0; i < n; i++) {
        snprintf(names[i], sizeof(names[i]), "n%u", i);
        members[i] = (struct wire_member){.id = id_of(i),
                                          .name = slice_str(names[i]),
                                          .client_address = slice_str("10.20.30.40:7400"),
                                          .peer_address = slice_str("10.20.30.40:7401"),
                                          .zone = slice_str(zones ? zones[i] : ""),
                                          .weight = 1};
        w->nodes[i].linked = calloc(NODES_MAX, 1);
        if (!w->nodes[i].linked)
            abort();
    }
    form_ring(w, members);
    for (uint32_t i = 0; i < n; i++)
        start(w, i, members, n);
    free(members);
    settle(w);
    return w;
}

void world_free(struct world *w)
{
    for (uint32_t i = 0; i < w->n; i++) {
        membership_free(w->nodes[i].m);
        ring_unref(w->nodes[i].ring);
        ring_unref(w->nodes[i].taken);
        free(w->nodes[i].linked);
    }
    for (size_t i = 0; i < w->heap.n; i++)
        blob_unref(w->heap.items[i].bytes);
    ring_unref(w->newest);
    arena_deinit(&w->ring_arena);
    arena_deinit(&w->arena);
    free(w->heap.items);
    free(w);
}

/* ---- what is measured ---------------------------------------------------------------------- */

struct times {
    uint64_t ms[ROUNDS];
    uint32_t n;
};

static int compare(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return x < y ? -1 : x > y;
}

static uint64_t median(struct times *t)
{
    qsort(t->ms, t->n, sizeof(t->ms[0]), compare);
    return t->ms[t->n / 2];
}

static uint64_t worst(const struct times *t)
{
    uint64_t most = 0;

    for (uint32_t i = 0; i < t->n; i++)
        most = t->ms[i] > most ? t->ms[i] : most;
    return most;
}

/* A member comes back knowing the ring, as it does after a restart. */
void restart(struct world *w, uint32_t index)
{
    struct wire_member *members = calloc(w->n, sizeof(*members));

    if (!members)
        abort();
    for (uint32_t i = 0; i < w->n; i++)
        members[i].id = id_of(i);
    start(w, index, members, w->n);
    free(members);
}

static void measure_deaths(struct world *w, bool reset, struct times *deaths, struct times *joins)
{
    uint32_t rounds = w->n >= LARGE ? ROUNDS_LARGE : ROUNDS;

    for (uint32_t i = 0; i < rounds; i++) {
        uint32_t victim = (uint32_t)prng_below(&w->prng, w->n);

        end_node(w, victim, reset);
        deaths->ms[deaths->n++] = run(w, GIVE_UP_MS, all_see_it_down, victim);
        run(w, SETTLE_MS, NULL, 0);
        restart(w, victim);
        joins->ms[joins->n++] = run(w, GIVE_UP_MS, all_see_it_alive, victim);
        run(w, SETTLE_MS, NULL, 0);
    }
}

/* One node has it, by whatever decides about rings. */
static void measure_rings(struct world *w, uint32_t rounds, struct times *rings, double *ret_told)
{
    w->n_rings = 0;
    for (uint32_t i = 0; i < rounds; i++) {
        decide_ring(w);
        serve(w, &w->nodes[prng_below(&w->prng, w->n)], ring_ref(w->newest));
        rings->ms[rings->n++] = run(w, GIVE_UP_MS, all_serve_the_newest, 0);
        run(w, SETTLE_MS, NULL, 0);
    }
    *ret_told = (double)w->n_rings / (w->n - 1) / rounds;
}

static void measure_cost(struct world *w, double *ret_messages, double *ret_bytes)
{
    const uint64_t seconds = 60;

    w->n_messages = w->n_bytes = 0;
    run(w, seconds * 1000, NULL, 0);
    *ret_messages = (double)w->n_messages / (double)w->n / (double)seconds;
    *ret_bytes = (double)w->n_bytes / (double)w->n / (double)seconds;
}

struct line {
    struct times silent, killed, join, ring;
    double messages, bytes, told;
    uint64_t false_lost, false_slow, about_slow;
};

static void measure_false(struct world *w, uint64_t minutes, struct line *line)
{
    w->n_false = w->false_about_slow = 0;
    w->lost_percent = 5;
    run(w, minutes * 60000, NULL, 0);
    line->false_lost = w->n_false;
    w->lost_percent = 0;
    run(w, SETTLE_MS, NULL, 0);
    w->n_false = w->false_about_slow = 0;
    w->nodes[0].slow = true;
    run(w, minutes * 60000, NULL, 0);
    line->about_slow = w->false_about_slow;
    line->false_slow = w->n_false - w->false_about_slow;
    w->nodes[0].slow = false;
    run(w, SETTLE_MS, NULL, 0);
}

static void print_line(uint32_t n, struct line *l, uint64_t minutes)
{
    printf("| %u | %.2f / %.2f s | %.2f / %.2f s | %.2f / %.2f s | %.2f / %.2f s, %.2f | %.1f | "
           "%.1f KB | %llu in %llu min | %llu, of the slow one %llu |\n",
           n, (double)median(&l->silent) / 1e3, (double)worst(&l->silent) / 1e3,
           (double)median(&l->killed) / 1e3, (double)worst(&l->killed) / 1e3,
           (double)median(&l->join) / 1e3, (double)worst(&l->join) / 1e3,
           (double)median(&l->ring) / 1e3, (double)worst(&l->ring) / 1e3, l->told, l->messages,
           l->bytes / 1e3, (unsigned long long)l->false_lost, (unsigned long long)minutes,
           (unsigned long long)l->false_slow, (unsigned long long)l->about_slow);
    fflush(stdout);
}

static void measure(uint32_t n, uint64_t seed, uint64_t minutes, struct line *ret)
{
    struct times more_joins = {0};
    struct world *w = world_new(n, seed, NULL);

    *ret = (struct line){0};
    measure_cost(w, &ret->messages, &ret->bytes);
    measure_deaths(w, false, &ret->silent, &ret->join);
    measure_deaths(w, true, &ret->killed, &more_joins);
    measure_rings(w, n >= LARGE ? ROUNDS_LARGE : ROUNDS, &ret->ring, &ret->told);
    measure_false(w, minutes, ret);
    world_free(w);
}

/* Gossip must cost the same as without partitions, but for the longer epoch. */
static int measure_quiet(uint32_t n, uint32_t n_partitions, uint64_t seed)
{
    struct world *w = world_new(n, seed, NULL);
    double messages, bytes_before, bytes;
    struct quiet q;
    bool is_quiet = quiet_run(&w->wire, n_partitions, &w->prng, &q);

    measure_cost(w, &messages, &bytes_before);
    ring_unref(w->newest);
    w->newest = q.ring;
    serve(w, &w->nodes[0], ring_ref(w->newest));
    is_quiet = run(w, GIVE_UP_MS, all_serve_the_newest, 0) < GIVE_UP_MS && is_quiet;
    run(w, SETTLE_MS, NULL, 0);
    w->n_rings = 0;
    measure_cost(w, &messages, &bytes);
    is_quiet = is_quiet && w->n_rings == 0 && bytes < bytes_before * 1.25;
    printf("%u nodes, %u partitions: the steward made %u rings, then none in %u rounds; a ring has "
           "%zu bytes; gossip sends %.0f bytes per node and second (%.0f without partitions); the "
           "steward's reports are %.0f bytes per second in all\n%s",
           n, n_partitions, q.n_rings, q.n_rounds, q.ring_bytes, bytes, bytes_before,
           (double)q.round_bytes * 1000 / STEWARD_EVERY_MS,
           is_quiet ? "" : "FAILED: the cluster is not quiet\n");
    world_free(w);
    return !is_quiet;
}

static bool all_see_a_third_down(const struct world *w, uint32_t unused)
{
    for (uint32_t i = 0; i < w->n; i += 3)
        if (!all_see_it_down(w, i))
            return false;
    return true;
}

/* Until the rumours have ended, and little but probes is sent. */
static void await_quiet(struct world *w)
{
    for (uint32_t s = 0; s < GIVE_UP_MS / 1000; s++) {
        w->n_messages = 0;
        run(w, 1000, NULL, 0);
        if (w->n_messages < 11ull * w->n)
            return;
    }
}

/* One event of each kind, against the goals for the largest cluster. */
static int check_large(uint32_t n, uint64_t seed)
{
    struct world *w = world_new(n, seed, NULL);
    uint64_t death_ms, join_ms, third_ms;
    struct buf packed = {0};
    struct line l = {0};
    double ring_bytes;
    bool is_good;

    if (wire_ring_pack(&w->wire, &packed) < 0)
        abort();
    await_quiet(w);
    measure_cost(w, &l.messages, &l.bytes);
    end_node(w, 1, false);
    death_ms = run(w, GIVE_UP_MS, all_see_it_down, 1);
    restart(w, 1);
    join_ms = run(w, GIVE_UP_MS, all_see_it_alive, 1);
    await_quiet(w);
    w->n_bytes = 0;
    measure_rings(w, 1, &l.ring, &l.told);
    ring_bytes = (double)w->n_bytes / n;
    for (uint32_t i = 0; i < n; i += 3)
        end_node(w, i, false);
    third_ms = run(w, GIVE_UP_MS, all_see_a_third_down, 0);
    is_good = l.messages < 11 && death_ms <= 4000 && join_ms <= 2000 && l.ring.ms[0] <= 2000 &&
              l.told < 1.5 && third_ms < GIVE_UP_MS && w->n_false == 0;
    printf(
        "%u nodes: each sends %.1f messages and %.0f bytes a second; all know of a death in "
        "%.2f s, of a start in %.2f s, of the loss of a third in %.1f s; all serve a ring of %zu "
        "bytes in %.2f s, for %.0f bytes each; %llu false deaths\n%s",
        n, l.messages, l.bytes, (double)death_ms / 1e3, (double)join_ms / 1e3,
        (double)third_ms / 1e3, packed.len, (double)l.ring.ms[0] / 1e3, ring_bytes,
        (unsigned long long)w->n_false, is_good ? "" : "FAILED: a goal is missed\n");
    buf_deinit(&packed);
    world_free(w);
    return !is_good;
}

/* The goals, where they can be had in seconds. */
static int check(uint64_t seed)
{
    static const uint32_t sizes[] = {3, 30, 100};

    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        struct line l;

        if (sizes[i] >= 100 && getenv("QUOIT_TEST_QUICK"))
            continue;
        measure(sizes[i], seed, 3, &l);
        print_line(sizes[i], &l, 3);
        if (worst(&l.silent) > 2000 || worst(&l.killed) > 2000 || worst(&l.join) > 2000 ||
            worst(&l.ring) > 2000 || l.told > 1.5 || l.messages > 25 || l.false_lost > 0 ||
            l.false_slow > 0) {
            printf("FAILED: a goal is missed at %u nodes, seed %llu\n", sizes[i],
                   (unsigned long long)seed);
            return 1;
        }
    }
    return 0;
}

int main(int argc, char **argv)
{
    uint64_t seed = 1, minutes = 0;
    uint32_t nodes = 0, rings = 0, partitions = 0;
    struct line line = {0};

    setvbuf(stdout, NULL, _IOLBF, 0);
    for (int i = 1; i + 1 < argc; i++) {
        if (strcmp(argv[i], "--nodes") == 0)
            nodes = (uint32_t)strtoul(argv[i + 1], NULL, 10);
        else if (strcmp(argv[i], "--rings") == 0)
            rings = (uint32_t)strtoul(argv[i + 1], NULL, 10);
        else if (strcmp(argv[i], "--partitions") == 0)
            partitions = (uint32_t)strtoul(argv[i + 1], NULL, 10);
        else if (strcmp(argv[i], "--seed") == 0)
            seed = strtoull(argv[i + 1], NULL, 10);
        else if (strcmp(argv[i], "--minutes") == 0)
            minutes = strtoull(argv[i + 1], NULL, 10);
    }
    if (argc > 1 && strcmp(argv[1], "--check") == 0)
        return check_cuts(seed) || check(seed);
    if (argc > 1 && strcmp(argv[1], "--regions") == 0)
        return check_regions(seed);
    if (nodes < 2 || nodes > NODES_MAX - 1 || rings > ROUNDS || partitions > PARTITIONS_MAX) {
        fprintf(stderr,
                "usage: gossip --nodes 2..%u [--minutes M | --rings 1..%u | --partitions 1..%u] "
                "[--seed N] | --large --nodes N | --check | --regions\n",
                NODES_MAX - 1, ROUNDS, PARTITIONS_MAX);
        return 2;
    }
    if (strcmp(argv[1], "--large") == 0)
        return check_large(nodes, seed);
    if (partitions)
        return measure_quiet(nodes, partitions, seed);
    if (rings) {
        struct world *w = world_new(nodes, seed, NULL);

        measure_rings(w, rings, &line.ring, &line.told);
        world_free(w);
        printf("%u nodes: a new ring is served by all after %.2f / %.2f s, told %.2f times each\n",
               nodes, (double)median(&line.ring) / 1e3, (double)worst(&line.ring) / 1e3, line.told);
        return worst(&line.ring) >= GIVE_UP_MS;
    }
    if (minutes) {
        struct world *w = world_new(nodes, seed, NULL);

        measure_false(w, minutes, &line);
        world_free(w);
        printf("%u nodes, %llu min each: %llu false deaths with 5 %% of messages lost; with a slow "
               "node %llu, and %llu of itself\n",
               nodes, (unsigned long long)minutes, (unsigned long long)line.false_lost,
               (unsigned long long)line.false_slow, (unsigned long long)line.about_slow);
        return line.false_lost > 0 || line.false_slow > 0;
    }
    measure(nodes, seed, 10, &line);
    print_line(nodes, &line, 10);
    return 0;
}
