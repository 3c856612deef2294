/* sizes: asks all members what they hold of the partitions that belong to buckets.
 *
 *     a plan or a map --> SIZES, to each member that is up --> a tour of its workers (tour.h)
 *     on_sized        <-- SIZES_REPLY from all, or SIZES_WAIT_MS have passed
 *
 * These partitions are unequal, and a node may hold none of a bucket's. So their sizes cannot be
 * estimated like those of the shared ring. They are too many for gossip, and are needed seldom.
 *
 * The same tour, without the counting, tells the rebalancer which ring all workers have.
 */
#include "server/edge/control/sizes.h"

#include "proto/number.h"
#include "server/core/membership/verdict.h"
#include "server/edge/control/change_audit.h"
#include "server/edge/control/control.h"
#include "server/edge/worker/tour.h"
#include "server/edge/worker/worker_loop.h"

#include <stdlib.h>

/* ---- tours --------------------------------------------------------------------------------- */

static void send_round(struct control *c, struct letter *letter)
{
    loop_post_one(&c->node->workers[0]->loop, letter);
}

static bool count(struct control *c, uint32_t node, uint64_t id, uint32_t bucket)
{
    struct letter *letter = c->serving && !c->stopping && c->sizes.n_tours < SIZES_TOURS_MAX
                                ? tour_new(c->loop.index, (uint32_t)ring_wire(c->decided)->n_rows)
                                : NULL;

    if (!letter)
        return false;
    letter->u.question.id = id;
    tour_of(letter)->counts = true;
    tour_of(letter)->bucket = bucket;
    tour_of(letter)->node = node;
    c->sizes.n_tours++;
    send_round(c, letter);
    return true;
}

void sizes_ask_workers(struct control *c)
{
    struct letter *letter = c->sizes.is_reaching || c->stopping ? NULL : tour_new(c->loop.index, 0);

    if (!letter)
        return;
    c->sizes.is_reaching = true;
    send_round(c, letter);
}

void sizes_toured(struct control *c, struct letter *letter)
{
    const struct tour *t = tour_of(letter);
    struct wire_peer reply = {.type = PEER_SIZES_REPLY,
                              .id = letter->u.question.id,
                              .u.sizes_reply = {.sizes = t->sizes,
                                                .n_sizes = t->n_sizes,
                                                .tidy_epoch = t->is_untidy ? 0 : t->workers.epoch}};

    if (!t->counts) {
        c->sizes.is_reaching = false;
        c->sizes.on_reached(&c->rebalancer, &t->workers);
    } else {
        c->sizes.n_tours--;
        if (t->node == 0)
            sizes_recv(c, 0, &reply);
        else
            control_links_send(&c->links, t->node, &reply);
    }
    letter_free(letter);
}

/* ---- asking -------------------------------------------------------------------------------- */

static void on_sizes_timer(uv_timer_t *timer);

static void set_timer(struct control *c)
{
    uint64_t first_ms = UINT64_MAX;

    for (const struct sizes *s = c->sizes.asked; s; s = s->next)
        first_ms = min_u64(first_ms, s->n_awaited ? s->wait_ms : 0);
    if (!c->closing)
        loop_set_timer(&c->sizes.timer, on_sizes_timer, first_ms);
}

/* One question at a time, as in answers.c. */
static void on_sizes_timer(uv_timer_t *timer)
{
    struct control *c = timer->data;
    struct sizes **at = &c->sizes.asked, *s;

    while (*at && (*at)->n_awaited > 0 && loop_now_ms(&c->loop) < (*at)->wait_ms)
        at = &(*at)->next;
    if ((s = *at)) {
        *at = s->next;
        c->sizes.on_sized(c, s);
        free(s);
    }
    set_timer(c);
}

static bool ask_node(struct control *c, uint32_t node, const struct wire_peer *msg)
{
    struct membership_view view;

    if (node == 0)
        return count(c, 0, msg->id, msg->u.sizes.bucket);
    if (node >= LIMIT_NODES_MAX || !membership_driver_view(&c->membership, node, &view) ||
        !verdict_is_up(view.state))
        return false;
    control_links_send(&c->links, node, msg);
    return true;
}

bool sizes_ask(struct control *c, struct letter *letter, uint32_t bucket, uint64_t until_ms,
               uint64_t newcomer_ms)
{
    const struct wire_ring *ring = ring_wire(c->decided);
    struct sizes *s = calloc(1, sizeof(*s) + ring->n_rows * sizeof(s->rows[0]));
    struct wire_peer msg = {.type = PEER_SIZES, .id = ++c->sizes.last_id, .u.sizes.bucket = bucket};
    uint64_t now_ms = loop_now_ms(&c->loop);

    if (!s)
        return false;
    *s = (struct sizes){.next = c->sizes.asked,
                        .id = msg.id,
                        .epoch = ring->epoch,
                        .wait_ms = now_ms + min_u64(SIZES_WAIT_MS, minus_u64(until_ms, now_ms) / 2),
                        .letter = letter,
                        .until_ms = until_ms,
                        .newcomer_ms = newcomer_ms,
                        .n_shared = wire_ring_n_shared(ring),
                        .n_rows = (uint32_t)ring->n_rows};
    c->sizes.asked = s;
    for (uint32_t i = 0; i < ring->n_members; i++) {
        uint32_t node = ring_member_node(c->decided, i);

        if (ask_node(c, node, &msg)) {
            s->nodes[node] = SIZES_AWAITED;
            s->n_awaited++;
        }
    }
    if (!c->sizes.has_timer)
        uv_timer_init(&c->loop.uv, &c->sizes.timer);
    c->sizes.has_timer = true;
    c->sizes.timer.data = c;
    set_timer(c);
    return true;
}

static void take_reply(struct sizes *s, uint32_t node, const struct wire_sizes_reply *reply)
{
    s->nodes[node] = reply->tidy_epoch >= s->epoch ? SIZES_TIDY : SIZES_UNTIDY;
    s->n_awaited--;
    for (const struct wire_size *z = reply->sizes; z < reply->sizes + reply->n_sizes; z++) {
        uint32_t i = z->partition - s->n_shared;

        if (i < s->n_rows && (z->fence > s->rows[i].fence || (z->fence == s->rows[i].fence &&
                                                              z->n_records > s->rows[i].n_records)))
            s->rows[i] = *z;
    }
}

void sizes_recv(struct control *c, uint32_t node, const struct wire_peer *msg)
{
    if (msg->type == PEER_SIZES) {
        count(c, node, msg->id, msg->u.sizes.bucket);
        return;
    }
    for (struct sizes *s = c->sizes.asked; s; s = s->next)
        if (s->id == msg->id && s->nodes[node] == SIZES_AWAITED) {
            take_reply(s, node, &msg->u.sizes_reply);
            set_timer(c);
        }
}

const struct wire_size *sizes_of(const struct sizes *sizes, const struct wire_ring *ring,
                                 uint32_t partition)
{
    const struct wire_row *row = wire_ring_row(ring, partition);
    uint32_t i = partition - wire_ring_n_shared(ring);

    return sizes && row && row->area && i < sizes->n_rows &&
                   sizes->rows[i].fence == ring->fence[partition]
               ? &sizes->rows[i]
               : NULL;
}

void sizes_deinit(struct control *c)
{
    while (c->sizes.asked) {
        struct sizes *s = c->sizes.asked;

        c->sizes.asked = s->next;
        change_audit_unanswered(c, s->letter);
        letter_free(s->letter);
        free(s);
    }
}
