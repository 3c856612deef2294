/* form_driver: forms the cluster, joins one, or looks whether the listed peers are of ours.
 *
 * The decisions are those of the pure machine in server/core/membership/form.c; this file gives it
 * ears, hands and a clock: a control link to each other address of the sorted --cluster list, the
 * store to sync what it wants synced, a timer. A node alone is a list of one and needs no link.
 *
 *   our links      dialled, kept up until the ring is decided: what the machine sends goes there
 *   callers        the others' links to us: their messages come there, and answers of a node that
 *                  has a ring go back there
 *
 * A message on a caller names its sender by node id (known from the hello on our own link to it)
 * or, before that link is up, by the peer address it gives.
 *
 * With --join each listed peer is asked who it is. Those that belong to a cluster must belong to
 * the same one; when all have answered or could not be reached, one of them is asked for its ring.
 * Once that is durable (ring_keeper.c) this node is a candidate of that cluster, and gossips with
 * its members. With --cluster it goes the same way if a listed node belongs to a cluster already
 * and this one has promised nothing.
 *
 * On a used directory nothing is formed. The node asks each listed peer once who it is, for
 * FORM_DRIVER_LOOK_MS, and after that for as long as it misses a member; who is not of our cluster is
 * asked again then, for a member may be started there yet. Members that have moved are found by
 * that, should the ring not say yet where they are; and so is a ring in which others have taken the
 * places of all whom this node knows. An answer from another cluster is told in the log;
 * it ends the process, as a mixed-up directory or list, only if it came within the first
 * FORM_DRIVER_LOOK_MS, no member of our own ring has answered or come by then, and
 *
 *   - it was given at an address that our ring does not know: the list is another cluster's, or
 *   - two listed addresses are held by the same other cluster: the directory is an old one.
 *
 * A single stranger at the address of a member that is down (a new node started there by mistake,
 * which is a cluster of its own) therefore stops nobody: the list is right, and it is the stranger
 * who is wrong. No data can mix either way: links between clusters are refused.
 *
 * That stranger is most often the member itself, with a new disk and without a list. Clients that
 * know its address would write to a cluster that nobody else knows. So a node that was told of no
 * others, and is a cluster alone, ends when workers of another cluster call it: they call members,
 * each at its address. That holds for its first moments, and for as long as it stores nothing: the
 * others may be away for hours, as after a loss of power.
 */
#include "server/edge/control/form_driver.h"
#include "proto/err.h"
#include "proto/level.h"
#include "server/core/value/ring.h"
#include "server/edge/control/control.h"
#include "server/edge/control/levels.h"
#include "server/edge/loop/lookup.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#define FORM_DRIVER_COOKIE 1u
#define FORM_DRIVER_ARENA_BYTES WIRE_ARENA_BUDGET_RING

struct pledge_link {
    struct conn conn; /* first */
    struct form_driver *driver;
    size_t index; /* SIZE_MAX once given up */
};

static void arm(struct form_driver *f);

/* ---- effects ------------------------------------------------------------------------------- */

static void run_send(struct form_driver *f, const struct form_effect *e)
{
    struct pledge *p = &f->pledges[e->to];
    struct wire_peer msg = {.type = PEER_FORM, .u.form = &e->message};

    if (p->phase == PLEDGE_UP)
        control_send(&p->link->conn, &msg);
}

static void run_persist(struct form_driver *f, const struct form_effect *e)
{
    struct buf bytes;

    buf_init(&bytes);
    int rc = wire_ring_pack(e->ring, &bytes);
    levels_mark(f->control, e->ring->level);
    if (rc == 0)
        rc = ring_keeper_submit(f->control, e->name, buf_slice(&bytes), FORM_DRIVER_COOKIE);
    buf_deinit(&bytes);
    f->write_error = rc; /* told after this list of effects */
    f->writing = rc == 0;
}

static void run_effect(struct form_driver *f, const struct form_effect *e)
{
    struct log *log = &f->control->node->log;

    switch (e->type) {
    case FORM_EFFECT_SEND:
        run_send(f, e);
        break;
    case FORM_EFFECT_PERSIST:
        run_persist(f, e);
        break;
    case FORM_EFFECT_DECIDED:
        log_warn(log,
                 f->n == 1 ? "formed a NEW cluster of this node alone" : "formed a NEW cluster",
                 "cluster=%s nodes=%zu data=%s", LOG_ID(&e->ring->cluster_id), e->ring->n_members,
                 LOG_STR(f->control->node->disk.dir));
        if (f->control->node->config.cluster.n == 0)
            f->alone_until_ms = loop_now_ms(&f->control->loop) + FORM_DRIVER_ALONE_MS;
        f->on_formed(f->control, e->ring);
        form_driver_stop(f); /* stragglers ask, and are answered without the machine */
        break;
    case FORM_EFFECT_FAIL:
        control_die(f->control, "%s.", e->why);
    case FORM_EFFECT_JOIN:
        f->joining = true;
        break;
    case FORM_EFFECT_WAIT:
        log_info(log, "waiting to form a cluster", "why=%s", LOG_STR(e->why));
        break;
    }
}

/* As if nobody had been asked yet: on the links there are it was said that we form. */
static void forget_peers(struct form_driver *f)
{
    for (size_t i = 0; i < f->n; i++) {
        struct pledge *p = &f->pledges[i];

        p->tried = false;
        p->refused = 0;
        p->backoff = (struct backoff){0};
        if (!p->link)
            continue;
        p->link->index = SIZE_MAX;
        conn_close(&p->link->conn, 0);
        p->link = NULL;
        p->phase = PLEDGE_WAITING;
    }
}

static void join_instead(struct form_driver *f)
{
    form_free(f->core);
    f->core = NULL;
    f->look_until_ms = UINT64_MAX;
    log_warn(&f->control->node->log, "a listed node belongs to a cluster: joining that",
             "peers=%zu", f->n);
    forget_peers(f);
}

static void step(struct form_driver *f, const struct form_event *event)
{
    struct form_event in = *event;

    in.now_ms = loop_now_ms(&f->control->loop);
    form_step(f->core, &in, f->effects);
    for (size_t i = 0; i < f->effects->n; i++)
        run_effect(f, &f->effects->list[i]);
    if (f->write_error) {
        struct form_event failed = {.type = FORM_EVENT_SYNCED, .error = f->write_error};
        f->write_error = 0;
        step(f, &failed);
    }
    if (f->core && f->joining)
        join_instead(f);
}

/* ---- our links ----------------------------------------------------------------------------- */

static void ask_for_ring(struct form_driver *f);

/* Once: it is tried for as long as it takes. Whoever has told us the ring closes the link after it,
 * and the others are not needed any more. */
static void tell_silent(const struct form_driver *f, struct pledge *p, const char *why)
{
    if (f->joining && !f->taking && !p->refused) {
        p->refused = ERR_UNREACHABLE;
        log_warn(&f->control->node->log, "cannot join yet", "peer=%s why=%s", LOG_STR(p->text),
                 LOG_STR(why));
    }
}

static void wait_again(struct form_driver *f, struct pledge *p)
{
    struct loop *l = &f->control->loop;

    p->phase = PLEDGE_WAITING;
    p->tried = true;
    if (f->asked == p)
        f->asked = NULL;
    ask_for_ring(f);
    backoff_failed(&p->backoff, loop_now_ms(l), &l->prng, FORM_DRIVER_BACKOFF_MIN_MS,
                   FORM_DRIVER_BACKOFF_MAX_MS);
}

static void pledge_done(struct pledge *p)
{
    p->phase = PLEDGE_DONE;
    if (p->link) {
        p->link->index = SIZE_MAX;
        conn_finish(&p->link->conn); /* what was said last still goes out */
        p->link = NULL;
    }
}

static void on_open(struct conn *conn)
{
    control_say_hello(((struct pledge_link *)conn)->driver->control, conn, PEER_HELLO, 0);
}

/* ---- joining ------------------------------------------------------------------------------- */

/* Tells once what keeps us from joining there; it is tried again. */
static void tell_vain(struct form_driver *f, struct pledge *p, int error, const char *why)
{
    if (p->refused != error)
        log_warn(&f->control->node->log, "cannot join yet", "peer=%s why=%s", LOG_STR(p->text),
                 LOG_STR(why));
    p->refused = error;
    conn_close(&p->link->conn, 0);
}

static void check_clusters(struct form_driver *f, const struct pledge *p)
{
    for (size_t i = 0; i < f->n; i++)
        if (belonging_is_other_cluster(&p->cluster_id, &f->pledges[i].cluster_id))
            control_die(f->control,
                        "%s belongs to cluster %s, %s to cluster %s: --join and --cluster must "
                        "list peers of one cluster.",
                        f->pledges[i].text, LOG_ID(&f->pledges[i].cluster_id), p->text,
                        LOG_ID(&p->cluster_id));
}

/* One peer, once all have been heard of. */
static void ask_for_ring(struct form_driver *f)
{
    if (!f->joining || f->asked || f->taking)
        return;
    for (size_t i = 0; i < f->n; i++) {
        if (!f->pledges[i].tried && f->pledges[i].phase != PLEDGE_DONE)
            return;
        if (f->pledges[i].phase == PLEDGE_UP)
            f->asked = &f->pledges[i];
    }
    if (f->asked)
        control_ask_ring(f->control, &f->asked->link->conn);
}

static void recv_join_hello(struct form_driver *f, struct pledge *p, const struct wire_peer *msg)
{
    int error = belonging_check_join_reply(msg);

    if (error) {
        tell_vain(f, p, error, msg->error ? err_text(msg->error) : "it belongs to no cluster yet");
        return;
    }
    p->cluster_id = msg->u.hello.cluster_id;
    check_clusters(f, p);
    if (msg->u.hello.ring_level > level_max())
        levels_die(f->control, msg->u.hello.ring_level);
    p->phase = PLEDGE_UP;
    p->tried = true;
    p->refused = 0;
    ask_for_ring(f);
}

/* The ring is checked as one from a file would be: whoever answers was named by the operator. */
static void recv_join_ring(struct form_driver *f, struct pledge *p, const struct wire_peer *msg)
{
    struct control *c = f->control;
    const struct wire_ring *wire = msg->u.ring_reply;
    struct belonging_self self = control_identity(c);
    bool is_copy = false;
    int error;

    if (f->taking)
        return;
    error = belonging_check_join_ring(&self, &p->cluster_id, msg, &is_copy);
    if (is_copy)
        control_die(c,
                    "%s is a copy of the directory of a member of this cluster, made before that "
                    "joined it. Remove it, and start this node with an empty one.",
                    c->node->disk.dir);
    if (!error)
        error = -ring_keeper_take(&c->keeper, c, wire);
    if (error) {
        tell_vain(f, p, error, err_text(error));
        return;
    }
    f->taking = true;
    log_info(&c->node->log, "joining a cluster", "cluster=%s epoch=%" PRIu64 " peer=%s",
             LOG_ID(&wire->cluster_id), wire->epoch, LOG_STR(p->text));
}

void form_driver_ring_lost(struct form_driver *f)
{
    f->taking = false; /* links that broke meanwhile, and those that will, are dialled again */
}

/* ---- looking ------------------------------------------------------------------------------- */

/* Index of a listed peer whose answer must end this process; f->n: there is none. */
static size_t find_mismatch(const struct form_driver *f)
{
    return f->judged || f->confirmed ? f->n : belonging_find_mismatch(f->answers, f->n);
}

/* The answers would end this process, but a member still has time to dial us. */
static bool waits_for_members(const struct form_driver *f)
{
    return loop_now_ms(&f->control->loop) < f->look_until_ms && find_mismatch(f) < f->n;
}

static bool is_done(const struct form_driver *f)
{
    for (size_t i = 0; i < f->n; i++)
        if (f->pledges[i].phase != PLEDGE_DONE)
            return false;
    return true;
}

/* It may have moved, and start later than this node. */
static bool misses_member(const struct form_driver *f)
{
    const struct control *c = f->control;
    struct membership_view view;

    for (uint32_t i = 0; i < ring_wire(c->ring)->n_members; i++)
        if (!membership_driver_view(&c->membership, ring_member_node(c->ring, i), &view) ||
            view.state != MEMBER_ALIVE)
            return true;
    return false;
}

/* A machine that was started without its disk answers as a stranger until that is mended. */
static void ask_strangers_again(struct form_driver *f)
{
    for (size_t i = 0; i < f->n; i++)
        if (f->pledges[i].phase == PLEDGE_DONE && f->pledges[i].stranger)
            f->pledges[i].phase = PLEDGE_WAITING;
}

static void end_look(struct form_driver *f)
{
    const struct wire_id *ours = &f->control->node->disk.cluster_id;
    size_t i = find_mismatch(f);

    if (i < f->n)
        control_die(f->control,
                    "%s belongs to cluster %s, this data to %s. They cannot be mixed. Wrong "
                    "--cluster or --join, or a used --data directory?",
                    f->pledges[i].text, LOG_ID(&f->answers[i].other_cluster), LOG_ID(ours));
    if (!f->judged)
        log_info(&f->control->node->log, "the listed peers have been looked at", "confirmed=%s",
                 f->confirmed ? "yes" : "no");
    f->judged = true;
    f->look_until_ms = loop_now_ms(&f->control->loop) + FORM_DRIVER_LOOK_MS;
    ask_strangers_again(f);
    if (is_done(f) || !misses_member(f))
        form_driver_stop(f);
}

static void looked_at(struct form_driver *f, struct pledge *p)
{
    pledge_done(p);
    if (!f->judged && is_done(f) && !waits_for_members(f))
        end_look(f);
}

static void recv_look(struct form_driver *f, struct pledge *p, const struct wire_hello *hello)
{
    struct node *n = f->control->node;
    struct belonging_self self = control_identity(f->control);
    struct belonging_listed *answer = &f->answers[p - f->pledges];
    bool ours = wire_id_equal(&hello->cluster_id, &n->disk.cluster_id);

    p->stranger = !ours;
    if (ours && !wire_id_equal(&hello->node_id, &n->disk.node_id)) {
        form_driver_confirm(f);
        control_links_found(&f->control->links, &hello->node_id, &p->address);
    } else if (belonging_is_other_cluster(&self.cluster_id, &hello->cluster_id) &&
               !wire_id_equal(&hello->cluster_id, &answer->other_cluster)) {
        answer->other_cluster = hello->cluster_id;
        log_error(&n->log, "a listed peer's address is answered by a node of another cluster",
                  "peer=%s cluster=%s ours=%s", LOG_STR(p->text), LOG_ID(&hello->cluster_id),
                  LOG_ID(&n->disk.cluster_id));
    }
    if (belonging_is_outrun(&self, hello)) {
        p->phase = PLEDGE_UP; /* until it has told its ring */
        control_ask_ring(f->control, &p->link->conn);
        return;
    }
    looked_at(f, p);
}

static void recv_look_ring(struct form_driver *f, struct pledge *p, const struct wire_ring *ring)
{
    if (ring)
        (void)ring_keeper_hear(&f->control->keeper, f->control, ring);
    looked_at(f, p);
}

void form_driver_confirm(struct form_driver *f)
{
    f->confirmed = true;
}

void form_driver_missed(struct form_driver *f, const struct wire_hello *hello)
{
    struct control *c = f->control;
    struct belonging_self self = control_identity(c);
    struct disk *d = &c->node->disk;
    char why[DISK_WHY_BYTES] = "";

    if (!belonging_may_be_stray(&self, c->node->config.cluster.n > 0, hello))
        return;
    if (loop_now_ms(&c->loop) >= f->alone_until_ms && !load_is_nothing(&c->load))
        return; /* records would be lost */
    (void)disk_set_stray(d, why);
    control_die(f->control,
                "%.*s of cluster %s misses a member at this address, but %s was empty and has "
                "become a NEW cluster. Remove it, and start with --join and the peer address of a "
                "member. If it is to be a cluster of its own, start it with --cluster %s.%s%s",
                (int)hello->name.len, (const char *)hello->name.data, LOG_ID(&hello->cluster_id),
                d->dir, f->control->node->peer_text,
                why[0] ? " It could not be marked as such: " : "", why);
}

/* ---- answers to our hello ------------------------------------------------------------------ */

static void recv_reply(struct form_driver *f, size_t index, const struct wire_peer *msg)
{
    struct pledge *p = &f->pledges[index];
    const struct wire_hello *hello = &msg->u.hello;

    if (!f->core && !f->joining) {
        recv_look(f, p, hello);
        return;
    }
    bool self = wire_id_equal(&hello->node_id, &f->control->node->disk.node_id);
    if (self)
        control_die(f->control,
                    "%s is this node itself, or a copy of its data directory: list every node "
                    "once, and give each an own directory.",
                    p->text);
    if (f->joining) {
        recv_join_hello(f, p, msg);
        return;
    }
    if (msg->error) {
        if (p->refused != msg->error)
            log_warn(&f->control->node->log, "a listed node refuses our link", "peer=%s error=%s",
                     LOG_STR(p->text), err_name(msg->error));
        p->refused = msg->error;
        conn_close(&p->link->conn, 0);
        return;
    }
    p->refused = 0;
    p->backoff.ms = 0;
    p->node_id = hello->node_id;
    p->phase = PLEDGE_UP;
    p->link->conn.must_ms = 0;
    struct form_event event = {.type = FORM_EVENT_LINK_UP, .from = index};
    step(f, &event);
}

static void recv_form(struct form_driver *f, size_t index, const struct wire_form *msg)
{
    struct form_event event = {.type = FORM_EVENT_MESSAGE, .from = index, .message = msg};
    if (f->core)
        step(f, &event);
}

static void recv_ring(struct form_driver *f, struct pledge *p, const struct wire_peer *msg)
{
    if (f->joining)
        recv_join_ring(f, p, msg);
    else if (!f->core)
        recv_look_ring(f, p, msg->u.ring_reply);
}

static enum conn_verdict on_frame(struct conn *conn, struct slice body)
{
    struct pledge_link *link = (struct pledge_link *)conn;
    struct form_driver *f = link->driver;
    struct wire_peer msg;

    arena_reset(&conn->loop->arena, WIRE_ARENA_BUDGET(body.len));
    int rc = wire_peer_unpack(body, &conn->loop->arena, &msg);
    if (rc < 0)
        conn_close(conn, rc);
    else if (msg.type == PEER_HELLO_REPLY && f->pledges[link->index].phase == PLEDGE_DIALLING)
        recv_reply(f, link->index, &msg);
    else if (msg.type == PEER_FORM && msg.u.form && f->pledges[link->index].phase == PLEDGE_UP)
        recv_form(f, link->index, msg.u.form);
    else if (msg.type == PEER_RING_REPLY && f->pledges[link->index].phase == PLEDGE_UP)
        recv_ring(f, &f->pledges[link->index], &msg);
    if (f->active)
        arm(f);
    return CONN_NEXT;
}

/* Told once: whatever answers there is dialled again and again. */
static void on_broken(struct conn *c, int error, uint64_t limit, uint64_t actual)
{
    struct pledge_link *link = (struct pledge_link *)c;

    if (link->index == SIZE_MAX)
        return;
    struct pledge *p = &link->driver->pledges[link->index];
    if (p->broken != error)
        log_warn(c->loop->log, "closed a link", "peer=%s error=%s", LOG_STR(p->text),
                 err_name(error));
    p->broken = error;
}

static void on_closed(struct conn *conn)
{
    struct pledge_link *link = (struct pledge_link *)conn;
    struct form_driver *f = link->driver;

    if (link->index != SIZE_MAX && f->active) {
        struct pledge *p = &f->pledges[link->index];
        struct form_event event = {.type = FORM_EVENT_LINK_DOWN, .from = link->index};
        bool was_up = p->phase == PLEDGE_UP;
        p->link = NULL;
        tell_silent(f, p,
                    conn->os_error ? conn_why(conn)
                                   : "no node answers: is it the address of its --peer-listen?");
        wait_again(f, p);
        if (was_up && f->core)
            step(f, &event);
        if (f->active)
            arm(f);
    }
    free(link);
}

static const struct conn_handler handler = {.on_open = on_open,
                                            .on_frame = on_frame,
                                            .on_broken = on_broken,
                                            .on_closed = on_closed,
                                            .peer = true};

/* Others are told where to call us: on their own machines, if that is a loopback address. */
static void check_reachable(const struct form_driver *f, const struct pledge *p,
                            const struct sockaddr *to)
{
    const struct config *k = &f->control->node->config;

    if ((f->core || f->joining) && !k->peer_advertise.host[0] &&
        address_all_loopback(&k->peer_listen_at) &&
        !address_is_loopback((const struct sockaddr_storage *)to))
        control_die(f->control,
                    "%s is on another machine, and would be told to reach this node at %s. Give "
                    "--listen and --peer-listen addresses of this machine that others can reach.",
                    p->text, f->control->node->peer_text);
}

static void on_looked_up(void *ctx, uint32_t index, uint32_t unused, const struct sockaddr *to)
{
    struct form_driver *f = ctx;
    struct pledge *p = &f->pledges[index];

    if (!f->active || p->phase != PLEDGE_LOOKING_UP)
        return;
    if (to)
        check_reachable(f, p, to);
    struct pledge_link *link = to ? calloc(1, sizeof(*link)) : NULL;
    if (link) {
        struct loop *l = &f->control->loop;
        link->driver = f;
        link->index = index;
        p->phase = PLEDGE_DIALLING;
        p->link = link;
        if (conn_dial(&link->conn, l, &handler, to, loop_now_ms(l) + FORM_DRIVER_HELLO_MS) == 0)
            return;
        p->link = NULL;
        free(link);
    }
    tell_silent(f, p, to ? err_text(ERR_NO_MEMORY) : "no address is known for that name");
    wait_again(f, p);
    arm(f);
}

/* ---- time ---------------------------------------------------------------------------------- */

static void on_form_timer(uv_timer_t *timer)
{
    struct form_driver *f = timer->data;
    struct loop *l = &f->control->loop;
    uint64_t now_ms = loop_now_ms(l);
    struct form_event tick = {.type = FORM_EVENT_TICK};

    for (size_t i = 0; i < f->n; i++) {
        struct pledge *p = &f->pledges[i];
        if (p->phase != PLEDGE_WAITING || p->backoff.retry_ms > now_ms)
            continue;
        p->phase = PLEDGE_LOOKING_UP;
        if (lookup_start(&l->uv, &p->address, p->attempt++, on_looked_up, f, (uint32_t)i, 0) < 0)
            wait_again(f, p);
    }
    if (f->core && form_deadline_ms(f->core) <= now_ms)
        step(f, &tick);
    if (f->active && !f->core && now_ms >= f->look_until_ms)
        end_look(f);
    if (f->active)
        arm(f);
}

static void arm(struct form_driver *f)
{
    uint64_t first_ms = f->core ? form_deadline_ms(f->core) : f->look_until_ms;

    for (size_t i = 0; i < f->n; i++)
        if (f->pledges[i].phase == PLEDGE_WAITING && f->pledges[i].backoff.retry_ms < first_ms)
            first_ms = f->pledges[i].backoff.retry_ms;
    loop_set_timer(&f->timer, on_form_timer, first_ms);
}

/* ---- callers ------------------------------------------------------------------------------- */

static size_t sender_of(const struct form_driver *f, const struct caller *caller,
                        const struct wire_form *msg)
{
    for (size_t i = 0; i < f->n; i++)
        if (f->pledges[i].phase == PLEDGE_UP &&
            wire_id_equal(&f->pledges[i].node_id, &caller->node_id))
            return i;
    for (size_t i = 0; i < f->n; i++)
        if (slice_equal(slice_str(f->pledges[i].text), msg->self.peer_address))
            return i;
    return f->n;
}

void form_driver_recv(struct form_driver *f, struct caller *caller, const struct wire_form *msg)
{
    struct control *c = f->control;

    if (c->ring) {
        struct wire_member self;
        struct wire_form answer;
        struct wire_peer out = {.type = PEER_FORM, .u.form = &answer};
        control_self(c, &self);
        if (form_answer(ring_wire(c->decided), &self, msg, &answer))
            control_send(&caller->conn, &out);
        return;
    }
    size_t from = f->core ? sender_of(f, caller, msg) : 0;
    if (!f->core)
        return;
    if (from == f->n) {
        log_warn(&c->node->log, "a node that is not in our --cluster list wants to form with us",
                 "peer=%s", LOG_SLICE(msg->self.peer_address));
        return;
    }
    recv_form(f, from, msg);
    if (f->active)
        arm(f);
}

void form_driver_synced(struct form_driver *f, const struct store_done *done)
{
    struct form_event event = {.type = FORM_EVENT_SYNCED, .error = done->error};

    if (done->cookie != FORM_DRIVER_COOKIE || !f->core || !f->writing)
        return;
    f->writing = false;
    step(f, &event);
    if (f->active)
        arm(f);
}

/* ---- life ---------------------------------------------------------------------------------- */

static int by_text(const void *a, const void *b)
{
    return strcmp(((const struct pledge *)a)->text, ((const struct pledge *)b)->text);
}

static int set_list(struct form_driver *f, const struct config_addresses *list)
{
    const struct node *node = f->control->node;

    f->n = list->n ? list->n : 1;
    f->pledges = calloc(f->n, sizeof(*f->pledges));
    f->answers = calloc(f->n, sizeof(*f->answers));
    f->effects = malloc(sizeof(*f->effects));
    if (!f->pledges || !f->answers || !f->effects)
        return -ERR_NO_MEMORY;
    f->pledges[0].address = node->peer_address; /* alone: the list is this node */
    for (size_t i = 0; i < list->n; i++)
        f->pledges[i].address = list->list[i];
    for (size_t i = 0; i < f->n; i++) {
        address_text(&f->pledges[i].address, f->pledges[i].text);
        f->pledges[i].phase = PLEDGE_WAITING;
    }
    qsort(f->pledges, f->n, sizeof(*f->pledges), by_text);
    f->self_index = f->n;
    for (size_t i = 0; i < f->n; i++)
        if (strcmp(f->pledges[i].text, node->peer_text) == 0) {
            f->self_index = i;
            f->pledges[i].phase = PLEDGE_DONE;
        }
    return 0;
}

static int begin(struct form_driver *f, struct control *c, const struct config_addresses *list)
{
    f->control = c;
    arena_init(&f->arena, FORM_DRIVER_ARENA_BYTES);
    int rc = set_list(f, list);
    if (rc < 0)
        return rc;
    uv_timer_init(&c->loop.uv, &f->timer);
    f->timer.data = f;
    f->active = true;
    return 0;
}

/* A proposal that this node has synced before: it must go on with it. 0, 1 (none), negative. */
static int load_proposal(struct form_driver *f, struct wire_ring *ret)
{
    struct store *s = f->control->node->store;
    struct buf bytes;

    buf_init(&bytes);
    int rc = s->ops->meta_get(s, f->control->loop.index, slice_str(FORM_META_PROPOSAL), &bytes);
    s->ops->read_end(s, f->control->loop.index); /* nothing ends it otherwise */
    if (rc == 0)
        rc = wire_ring_unpack(buf_slice(&bytes), &f->arena, ret);
    buf_deinit(&bytes);
    return rc;
}

int form_driver_start(struct form_driver *f, struct control *c)
{
    const struct config *config = &c->node->config;
    struct form_config fc = {.replicas = config->replicas};
    const char *list[FORM_NODES_MAX];
    struct wire_ring proposal;

    int rc = begin(f, c, &config->cluster);
    if (rc < 0)
        return rc;
    if (f->self_index == f->n)
        control_die(c,
                    "--cluster must list this node's own peer address, %s, written the same way.",
                    c->node->peer_text);
    for (size_t i = 0; i < f->n; i++)
        list[i] = f->pledges[i].text;
    control_self(c, &fc.self);
    fc.list = list;
    fc.n_list = f->n;
    fc.self_index = f->self_index;
    if (getrandom(&fc.cluster_id, sizeof(fc.cluster_id), 0) != sizeof(fc.cluster_id) ||
        getrandom(&fc.space, sizeof(fc.space), 0) != sizeof(fc.space))
        return -ERR_IO;
    rc = load_proposal(f, &proposal);
    if (rc < 0)
        return rc;
    fc.proposal = rc == 0 ? &proposal : NULL;
    f->core = form_new(&fc);
    if (!f->core)
        return -ERR_NO_MEMORY;
    arm(f);
    return 0;
}

int form_driver_join(struct form_driver *f, struct control *c)
{
    struct wire_ring proposal;
    int rc = begin(f, c, &c->node->config.join);

    if (rc == 0)
        rc = load_proposal(f, &proposal);
    if (rc < 0)
        return rc;
    if (rc == 0)
        control_die(c,
                    "%s has begun to form a cluster, and others may count on it: start it with "
                    "--cluster as before; or remove the directory, to join with an empty one.",
                    c->node->disk.dir);
    if (f->n == 1 && f->self_index == 0)
        control_die(c, "--join lists this node alone: it takes the peer addresses of members.");
    f->joining = true;
    f->look_until_ms = UINT64_MAX;
    log_info(&c->node->log, "looking for a cluster to join", "peers=%zu", f->n);
    arm(f);
    return 0;
}

int form_driver_look(struct form_driver *f, struct control *c)
{
    const struct config *config = &c->node->config;
    const struct config_addresses *list = config->cluster.n ? &config->cluster : &config->join;

    f->control = c;
    if (list->n == 0)
        return 0;
    log_info(&c->node->log,
             "this data belongs to a cluster already: --cluster and --join form and "
             "join nothing",
             "cluster=%s", LOG_ID(&c->node->disk.cluster_id));
    int rc = begin(f, c, list);
    if (rc < 0)
        return rc;
    for (size_t i = 0; i < f->n; i++)
        f->answers[i].in_ring = belonging_has_address(c->decided, slice_str(f->pledges[i].text));
    f->look_until_ms = loop_now_ms(&c->loop) + FORM_DRIVER_LOOK_MS;
    arm(f);
    return 0;
}

void form_driver_stop(struct form_driver *f)
{
    if (!f->active)
        return;
    f->active = false;
    uv_timer_stop(&f->timer);
    for (size_t i = 0; i < f->n; i++)
        pledge_done(&f->pledges[i]);
}

void form_driver_deinit(struct form_driver *f)
{
    form_free(f->core);
    free(f->effects);
    free(f->answers);
    free(f->pledges);
    if (f->control)
        arena_deinit(&f->arena);
}
