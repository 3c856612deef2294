/* What asks the control thread for something while it has a cluster to look after: clients by way
 * of a worker, and monitors; and what it hears of the store and of other nodes. */
#include "tests/unit/test.h"

#include "proto/os/clocks.h"
#include "proto/wire/frame.h"
#include "server/core/ring/ring.h"
#include "server/edge/control/cluster/caller.h"
#include "server/edge/control/cluster/levels.h"
#include "server/edge/control/control.h"
#include "server/edge/loop/loop_resolve.h"
#include "server/edge/monitor/http.h"
#include "server/edge/worker/worker_loop.h"
#include <arpa/inet.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define TURNS_MAX 20000

struct rig {
    struct control control;
    struct http http;
    struct worker_loop worker;
    struct node node;
    struct store store;
    bool takes; /* it takes what it is to write; else nothing */
    size_t n_taken;
    size_t n_dones; /* that it has to tell */
    unsigned n_answers;
};

static size_t reap(struct store *s, uint32_t queue, struct store_done *ret, size_t max)
{
    struct rig *r = (struct rig *)((char *)s - offsetof(struct rig, store));
    size_t n = r->n_dones < max ? r->n_dones : max;

    memset(ret, 0, n * sizeof(*ret));
    r->n_dones -= n;
    return n;
}

static int submit(struct store *s, uint32_t queue, const struct store_op *ops, size_t n,
                  uint64_t *ret_lsn)
{
    struct rig *r = (struct rig *)((char *)s - offsetof(struct rig, store));

    r->n_taken += r->takes ? n : 0;
    return r->takes ? 0 : -ERR_FULL;
}

/* Whatever a ring may ask for has been marked. */
static uint32_t format(struct store *s)
{
    return UINT32_MAX;
}

static int tell_stats(struct store *s, uint32_t queue, struct store_stats *ret)
{
    return -ERR_FULL;
}

static const struct store_ops ops = {
    .reap = reap, .submit = submit, .format = format, .stats = tell_stats};

static void nothing(struct loop *l)
{
}

static const struct loop_hooks hooks = {nothing, nothing, nothing};

static struct rig *rig_new(void)
{
    struct loop_limits limits = {60000, 60000, 60000, 0};
    struct rig *r = calloc(1, sizeof(*r));

    assert_non_null(r);
    r->store.ops = &ops;
    r->node.store = &r->store;
    r->node.control_loop = &r->control.loop;
    r->node.workers[0] = &r->worker;
    r->node.n_workers = 1;
    r->node.config.idle_ms = r->node.config.frame_ms = r->node.config.stall_ms = 60000;
    r->control.node = &r->node;
    r->control.scrub.control = &r->control;
    user_cert_expiry_init(&r->node.user_expiry);
    log_init(&r->node.log, LOG_ERROR, 2);
    assert_int_equal(loop_init(&r->worker.loop, 0, &hooks, &limits, &r->node.log), 0);
    assert_int_equal(control_init(&r->control), 0);
    return r;
}

static void rig_free(struct rig *r)
{
    loop_close_all(&r->worker.loop);
    loop_run(&r->worker.loop);
    loop_deinit(&r->worker.loop);
    loop_close_all(&r->control.loop);
    loop_run(&r->control.loop);
    http_stop(&r->http);
    control_deinit(&r->control);
    log_deinit(&r->node.log);
    free(r);
}

/* ---- clients --------------------------------------------------------------------------------- */

static void ask(struct rig *r, uint64_t id)
{
    struct letter *letter = letter_new(LETTER_QUESTION, 0);

    assert_non_null(letter);
    letter->u.question.id = id;
    letter->u.question.members = true;
    letter->u.question.encode = wire_response_pack;
    loop_post_one(&r->control.loop, letter);
}

/* Answers that have come, each the next of those asked for. */
static unsigned n_answers(struct rig *r)
{
    struct list letters;

    list_init(&letters);
    loop_take_letters(&r->worker.loop, &letters);
    while (!list_empty(&letters)) {
        struct letter *letter = letters_pop(&letters);

        assert_int_equal(letter->type, LETTER_ANSWER);
        assert_int_equal(letter->u.question.id, ++r->n_answers);
        letter_free(letter);
    }
    return r->n_answers;
}

static void one_question_is_answered_in_each_wake_up(void **state)
{
    struct rig *r = rig_new();

    for (uint64_t id = 1; id <= 5; id++)
        ask(r, id);
    for (unsigned n = 1; n <= 4; n++) { /* all else in the loop has its turn in between */
        uv_run(&r->control.loop.uv, UV_RUN_ONCE);
        assert_int_equal(n_answers(r), n);
    }
    rig_free(r); /* with one that waits */
}

/* ---- the store ------------------------------------------------------------------------------- */

static void all_that_is_durable_is_taken_at_once(void **state)
{
    struct rig *r = rig_new();

    r->n_dones = 40;
    loop_wake(&r->control.loop);
    uv_run(&r->control.loop.uv, UV_RUN_ONCE);
    assert_int_equal(r->n_dones, 0);
    rig_free(r);
}

/* ---- monitors -------------------------------------------------------------------------------- */

static int listen_anywhere(struct sockaddr_in *ret)
{
    socklen_t len = sizeof(*ret);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);

    *ret = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    assert_int_equal(bind(fd, (struct sockaddr *)ret, len), 0);
    assert_int_equal(listen(fd, 16), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)ret, &len), 0);
    return fd;
}

static struct sockaddr_in listen_for_monitors(struct rig *r)
{
    struct sockaddr_in at;
    struct listener_fds fds = {.n = 1, .fd = {listen_anywhere(&at)}};

    assert_int_equal(http_start(&r->http, &r->control, &fds), 0);
    return at;
}

static void say(int fd, const char *text)
{
    assert_int_equal(send(fd, text, strlen(text), MSG_NOSIGNAL), strlen(text));
}

/* Bytes received, 0 at the end of the stream. */
static ssize_t hear_text(struct rig *r, int fd, char text[1000])
{
    ssize_t n;

    for (int turns = 0; (n = recv(fd, text, 999, MSG_DONTWAIT)) < 0; turns++) {
        assert_true(turns < TURNS_MAX);
        uv_run(&r->control.loop.uv, UV_RUN_ONCE);
    }
    text[n] = '\0';
    return n;
}

static ssize_t hear(struct rig *r, int fd)
{
    char text[1000];

    return hear_text(r, fd, text);
}

static int call(const struct sockaddr_in *at)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(connect(fd, (const struct sockaddr *)at, sizeof(*at)), 0);
    return fd;
}

static void a_monitor_has_ten_seconds_to_ask_however_it_drips(void **state)
{
    struct rig *r = rig_new();
    struct http *h = &r->http;
    struct sockaddr_in at = listen_for_monitors(r);
    int fd = call(&at);

    say(fd, "GET /healthz HTTP/1.1\r\nHost: x\r\nA: ");
    while (!h->seats[0].conn)
        uv_run(&r->control.loop.uv, UV_RUN_ONCE);
    h->seats[0].since_ms -= 9000;
    http_sweep(h, loop_now_ms(&r->control.loop));
    say(fd, "b\r\n\r\n");
    assert_true(hear(r, fd) > 0);
    http_sweep(h, loop_now_ms(&r->control.loop) + 5000); /* it has asked: ten more */
    say(fd, "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n");
    assert_true(hear(r, fd) > 0);
    say(fd, "GET /hea");
    http_sweep(h, loop_now_ms(&r->control.loop) + 10000);
    assert_int_equal(hear(r, fd), 0);
    while (h->seats[0].conn)
        uv_run(&r->control.loop.uv, UV_RUN_ONCE);
    close(fd);
    rig_free(r);
}

static const struct http_seat *last_seat(const struct http *h)
{
    const struct http_seat *last = NULL;

    for (size_t i = 0; i < HTTP_SEATS; i++)
        if (h->seats[i].conn)
            last = &h->seats[i];
    return last;
}

static void the_monitor_that_is_idle_for_longest_makes_room(void **state)
{
    struct rig *r = rig_new();
    struct sockaddr_in at = listen_for_monitors(r);
    int idle[HTTP_CONNECTIONS_MAX], fd;

    for (size_t i = 0; i < HTTP_CONNECTIONS_MAX; i++) {
        idle[i] = call(&at);
        while (!r->http.seats[i].conn)
            uv_run(&r->control.loop.uv, UV_RUN_ONCE);
        r->http.seats[i].since_ms -= 2000 - i; /* the first for longest */
    }
    r->http.seats[0].answering = true; /* but that one takes a long answer */
    fd = call(&at);
    say(fd, "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n");
    assert_true(hear(r, fd) > 0);
    assert_int_equal(hear(r, idle[1]), 0);
    for (size_t i = 0; i < HTTP_CONNECTIONS_MAX; i++) {
        if (i != 1)
            assert_int_equal(recv(idle[i], &(char){0}, 1, MSG_DONTWAIT), -1); /* as before */
        close(idle[i]);
    }
    close(fd);
    while (last_seat(&r->http))
        uv_run(&r->control.loop.uv, UV_RUN_ONCE);
    rig_free(r);
}

static void browsers_make_room_before_a_monitor_does(void **state)
{
    struct rig *r = rig_new();
    struct sockaddr_in at = listen_for_monitors(r);
    int fds[HTTP_CONNECTIONS_MAX + 2];

    for (size_t i = 0; i < HTTP_CONNECTIONS_MAX; i++) {
        fds[i] = call(&at);
        while (!r->http.seats[i].conn)
            uv_run(&r->control.loop.uv, UV_RUN_ONCE);
        r->http.seats[i].since_ms -= 2000 - i; /* the monitors are idle for longest */
        r->http.seats[i].is_browser = i >= HTTP_CONNECTIONS_MAX - HTTP_BROWSERS_MAX - 1;
    }
    fds[HTTP_CONNECTIONS_MAX] = call(&at);
    assert_int_equal(hear(r, fds[HTTP_CONNECTIONS_MAX - HTTP_BROWSERS_MAX - 1]), 0);
    assert_int_equal(recv(fds[0], &(char){0}, 1, MSG_DONTWAIT), -1);
    fds[HTTP_CONNECTIONS_MAX + 1] = call(&at); /* now the browsers have only their half */
    assert_int_equal(hear(r, fds[0]), 0);
    for (size_t i = 0; i < HTTP_CONNECTIONS_MAX + 2; i++)
        close(fds[i]);
    rig_free(r);
}

static void browsers_that_had_their_share_wait_and_a_health_check_does_not(void **state)
{
    struct rig *r = rig_new();
    struct sockaddr_in at = listen_for_monitors(r);
    int browsers[2], monitor;
    char text[1000];

    console_charge(&r->http.page, clock_thread_ns(), UINT32_MAX); /* for minutes */
    for (size_t i = 0; i < 2; i++) {
        browsers[i] = call(&at);
        say(browsers[i], "HEAD / HTTP/1.1\r\nHost: localhost\r\n\r\n");
        while (!r->http.seats[i].is_suspended)
            uv_run(&r->control.loop.uv, UV_RUN_ONCE);
    }
    monitor = call(&at);
    say(monitor, "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n");
    assert_true(hear(r, monitor) > 0);
    assert_int_equal(recv(browsers[0], text, 1, MSG_DONTWAIT), -1);
    r->http.page.paid_until_ns = 0;
    for (size_t i = 0; i < 2; i++) {
        assert_true(hear_text(r, browsers[i], text) > 0);
        assert_non_null(strstr(text, " 200 "));
        close(browsers[i]);
    }
    close(monitor);
    rig_free(r);
}

static void who_may_not_post_is_told_what_is_allowed(void **state)
{
    struct rig *r = rig_new();
    struct sockaddr_in at = listen_for_monitors(r);
    int fd = call(&at);
    char text[1000];

    say(fd, "POST /metrics HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n");
    assert_true(hear_text(r, fd, text) > 0);
    assert_non_null(strstr(text, " 405 "));
    assert_non_null(strstr(text, "\r\nAllow: GET, HEAD\r\n"));
    close(fd);
    rig_free(r);
}

/* ---- other nodes ----------------------------------------------------------------------------- */

static int call_as_a_peer(struct rig *r)
{
    int fds[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
    caller_accept(&r->control.cluster, fds[1]);
    return fds[0];
}

static void a_caller_that_says_nothing_makes_room(void **state)
{
    struct rig *r = rig_new();
    int first = call_as_a_peer(r), second = call_as_a_peer(r), third;

    r->control.loop.n_conns += CALLERS_MAX - 2; /* so many others */
    third = call_as_a_peer(r);
    assert_int_equal(hear(r, first), 0);
    assert_int_equal(recv(second, &(char){0}, 1, MSG_DONTWAIT), -1);
    assert_int_equal(recv(third, &(char){0}, 1, MSG_DONTWAIT), -1);
    r->control.loop.n_conns -= CALLERS_MAX - 2;
    close(first);
    close(second);
    close(third);
    rig_free(r);
}

/* Node 3, which has taken the place of node 2 in ring 2. */
struct successor {
    int listener, fd; /* -1: nobody has called */
    struct buf in;
    struct wire_ring ring;
    unsigned n_asked;
};

static void answer(struct successor *s, const struct wire_peer *msg)
{
    struct wire_peer reply = {.type = PEER_HELLO_REPLY};
    struct buf out = {0};

    if (msg->type == PEER_HELLO) {
        reply.u.hello = msg->u.hello;
        reply.u.hello.node_id = (struct wire_id){{3}};
        reply.u.hello.ring_epoch = s->ring.epoch;
    } else {
        assert_int_equal(msg->type, PEER_RING_ASK);
        s->n_asked++;
        reply = (struct wire_peer){.type = PEER_RING_REPLY, .u.ring_reply = &s->ring};
    }
    assert_int_equal(wire_peer_pack(&reply, &out), 0);
    assert_int_equal(send(s->fd, out.data, out.len, MSG_NOSIGNAL), out.len);
    buf_deinit(&out);
}

static void answer_what_came(struct successor *s)
{
    struct wire_peer msg;
    struct arena arena;
    struct slice body;
    size_t used, want;

    if (frame_next(buf_slice(&s->in), &body, &used, &want) != 1)
        return;
    assert_int_equal(used, s->in.len); /* one question at a time */
    arena_init(&arena, WIRE_ARENA_BUDGET(body.len));
    assert_int_equal(wire_peer_unpack(body, &arena, &msg), 0);
    answer(s, &msg);
    arena_deinit(&arena);
    s->in.len = 0;
}

static void successor_turn(struct successor *s)
{
    uint8_t bytes[4096];
    ssize_t n;

    if (s->fd < 0)
        s->fd = accept(s->listener, NULL, NULL);
    n = s->fd < 0 ? -1 : recv(s->fd, bytes, sizeof(bytes), MSG_DONTWAIT);
    if (n > 0) {
        assert_int_equal(buf_append_slice(&s->in, slice_of(bytes, (size_t)n)), 0);
        answer_what_came(s);
    } else if (n == 0) {
        close(s->fd);
        s->fd = -1;
    }
}

static uint32_t intern(void *ctx, const struct wire_id *id)
{
    return directory_intern(ctx, id);
}

/* Of nodes 1, which this one is, and 2. */
static void form(struct rig *r, const char *address)
{
    struct wire_member members[] = {{.id = {{1}}, .name = slice_str("n1"), .weight = 1},
                                    {.id = {{2}}, .name = slice_str("n2"), .weight = 1}};
    struct ring_form_input in = {
        .members = members, .n_members = 2, .replicas = 1, .cluster_id = {{9}}};
    struct wire_ring ring;
    struct arena arena;

    members[0].peer_address = members[1].peer_address = slice_str(address);
    r->node.disk.node_id = members[0].id;
    r->node.disk.cluster_id = in.cluster_id;
    r->node.disk.boot = 1;
    directory_init(r->node.directory, &members[0].id, 1, 1);
    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    assert_int_equal(ring_form(&in, &arena, &ring), 0);
    assert_int_equal(ring_new(&ring, intern, r->node.directory, &r->control.cluster.decided), 0);
    r->control.cluster.ring = ring_ref(r->control.cluster.decided);
    arena_deinit(&arena);
}

/* The only one that can tell this node that it was removed. */
static void a_ring_that_could_not_be_written_is_asked_for_again(void **state)
{
    struct successor s = {.fd = -1};
    static struct directory directory;
    struct rig *r = rig_new();
    struct sockaddr_in at;
    struct address address;
    char text[32];

    r->node.directory = &directory;
    s.listener = listen_anywhere(&at);
    snprintf(text, sizeof(text), "127.0.0.1:%u", ntohs(at.sin_port));
    assert_int_equal(address_parse(slice_str(text), 0, &address), 0);
    form(r, text);
    s.ring = *ring_wire(r->control.cluster.decided);
    s.ring.epoch++;
    assert_int_equal(
        membership_driver_set_ring(&r->control.cluster.membership, &r->control.cluster), 0);
    for (int turns = 0; s.n_asked < 2; turns++) {
        assert_true(turns < TURNS_MAX);
        control_links_found(&r->control.cluster.links, &(struct wire_id){{2}}, &address);
        uv_run(&r->control.loop.uv, UV_RUN_NOWAIT);
        successor_turn(&s);
    }
    membership_driver_close(&r->control.cluster.membership);
    control_links_close(&r->control.cluster.links);
    loop_resolve_cancel(&r->control.loop.uv);
    rig_free(r);
    directory_deinit(&directory);
    buf_deinit(&s.in);
    close(s.fd);
    close(s.listener);
}

/* Empties the queue of a link. True if it had that load in a message that is no probe. */
static bool take_announcement(struct cluster *c, struct control_peer *p,
                              const struct wire_load *load)
{
    struct slice rest = buf_slice(&p->waiting), body;
    struct wire_peer msg;
    bool is_found = false;
    size_t used, want;

    while (rest.len > 0 && frame_next(rest, &body, &used, &want) == 1) {
        arena_reset(&c->loop->arena, WIRE_ARENA_BUDGET(body.len));
        assert_int_equal(wire_peer_unpack(body, &c->loop->arena, &msg), 0);
        is_found |= msg.u.gossip->kind == GOSSIP_RUMOURS && msg.u.gossip->n_rumours == 0 &&
                    msg.u.gossip->load.number > 0 && msg.u.gossip->load.flags == load->flags;
        rest = slice_of(rest.data + used, rest.len - used);
    }
    p->waiting.len = 0;
    return is_found;
}

static void members_hear_at_once_of_new_flags_but_not_of_new_figures(void **state)
{
    static const struct {
        uint32_t flags;
        bool is_sent;
    } steps[] = {{0, false}, {LOAD_NO_SPACE, true}, {LOAD_NO_SPACE, false}, {0, true}};
    static struct directory directory;
    struct rig *r = rig_new();
    struct cluster *c = &r->control.cluster;
    struct control_peer *p;

    r->node.directory = &directory;
    form(r, "");
    assert_int_equal(membership_driver_set_ring(&c->membership, c), 0);
    p = c->links.peers[1];
    p->state = MEMBER_ALIVE;
    p->looking_up = true;
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        struct wire_load load = {.flags = steps[i].flags, .n_keys = i};

        membership_driver_set_load(&c->membership, &load);
        assert_int_equal(take_announcement(c, p, &load), steps[i].is_sent);
    }
    membership_driver_close(&c->membership);
    control_links_close(&c->links);
    rig_free(r);
    directory_deinit(&directory);
}

/* So many have come and gone that there is no number left for it. */
static void a_member_without_a_number_has_said_nothing(void **state)
{
    static struct directory directory;
    char software[LIMIT_NAME_BYTES + 1];
    struct rig *r = rig_new();
    struct wire_id id = {{1}};

    r->node.directory = &directory;
    directory_init(&directory, &id, 1, 1);
    for (uint32_t n = 1; n <= DIRECTORY_NODES_MAX; n++) {
        memcpy(id.b + 1, &n, sizeof(n));
        assert_int_equal(directory_intern(&directory, &id),
                         n < DIRECTORY_NODES_MAX ? n : DIRECTORY_NONE);
    }
    for (uint32_t n = 0; n <= DIRECTORY_NODES_MAX; n++) {
        memcpy(id.b + 1, &n, sizeof(n));
        assert_int_equal(directory_find(&directory, &id),
                         n < DIRECTORY_NODES_MAX ? n : DIRECTORY_NONE);
    }
    assert_false(levels_is_foreign(&r->control.cluster, DIRECTORY_NONE, software));
    assert_string_equal(software, "");
    rig_free(r);
    directory_deinit(&directory);
}

/* ---- plans ----------------------------------------------------------------------------------- */

static void ask_for(struct rig *r, struct wire_change change, uint32_t deadline_ms)
{
    const struct wire_request req = {.id = 1,
                                     .op = OP_PLAN,
                                     .deadline_ms = deadline_ms,
                                     .u.plan = {.changes = &change, .n_changes = 1}};
    struct letter *letter = letter_new(LETTER_QUESTION, 0);
    struct buf frame = {0};
    struct slice body;
    size_t used, want;

    assert_non_null(letter);
    assert_int_equal(wire_request_pack(&req, &frame), 0);
    assert_int_equal(frame_next(buf_slice(&frame), &body, &used, &want), 1);
    letter->u.question.request = blob_copy(body);
    letter->u.question.encode = wire_response_pack;
    buf_deinit(&frame);
    admin_take(&r->control.admin, letter);
}

static void ask_to_add(struct rig *r, const char *name, uint32_t deadline_ms)
{
    ask_for(r, (struct wire_change){.kind = CHANGE_ADD, .node = slice_str(name)}, deadline_ms);
}

static bool is_answered(struct rig *r)
{
    struct list letters;
    bool is_so = false;

    list_init(&letters);
    loop_take_letters(&r->worker.loop, &letters);
    while (!list_empty(&letters)) {
        struct letter *letter = letters_pop(&letters);

        is_so |= letter->type == LETTER_ANSWER;
        letter_free(letter);
    }
    return is_so;
}

/* Operators add a node right after they have started it. */
static void a_plan_waits_for_a_node_that_is_not_there_yet(void **state)
{
    static struct directory directory;
    struct rig *r = rig_new();

    r->node.directory = &directory;
    form(r, "127.0.0.1:1");
    r->control.cluster.serving = true;
    r->control.usage.load.usage = &r->control.usage;
    ask_to_add(r, "n3", 60000);
    admin_look(&r->control.admin);
    assert_false(is_answered(r));
    ask_to_add(r, "n2", 60000); /* is a member: there is nothing to wait for */
    assert_true(is_answered(r));
    ask_for(r,
            (struct wire_change){
                .kind = CHANGE_REPLACE, .node = slice_str("n2"), .by = slice_str("n2")},
            60000);
    assert_false(is_answered(r)); /* the same machine with a new disk */
    ask_for(r,
            (struct wire_change){
                .kind = CHANGE_REPLACE, .node = slice_str("n2"), .by = slice_str("n1")},
            60000);
    assert_true(is_answered(r));
    ask_to_add(r, "n3", 1); /* nor time for it */
    assert_true(is_answered(r));
    rig_free(r); /* with one that waits */
    directory_deinit(&directory);
}

static void count_activity(struct cluster *c, void *n, const struct wire_activity_result *result)
{
    assert_non_null(result);
    ++*(unsigned *)n;
}

/* Gossip must get its turn between them. */
static void questions_about_activity_are_answered_one_in_each_wake_up(void **state)
{
    static struct directory directory;
    struct rig *r = rig_new();
    unsigned n = 0;

    r->node.directory = &directory;
    form(r, "127.0.0.1:1");
    r->control.cluster.serving = true;
    for (int i = 0; i < 3; i++)
        assert_int_equal(activity_ask(&r->control.admin, &(struct wire_activity_request){0},
                                      &(struct activity_viewer){0}, count_activity, &n),
                         0);
    while (n == 0)
        uv_run(&r->control.loop.uv, UV_RUN_NOWAIT);
    assert_int_equal(n, 1);
    rig_free(r); /* with two that wait */
    directory_deinit(&directory);
}

/* ---- rings ----------------------------------------------------------------------------------- */

/* It was submitted first, so the other would be what the next start finds. */
static void a_newer_ring_is_not_replaced_by_other_bytes_of_the_last_one(void **state)
{
    static struct directory directory;
    struct rig *r = rig_new();
    struct ring_keeper *keeper = &r->control.cluster.keeper;
    struct wire_ring next;

    r->node.directory = &directory;
    r->takes = true;
    form(r, "127.0.0.1:1");
    next = *ring_wire(r->control.cluster.decided);
    next.epoch++;
    assert_int_equal(ring_keeper_take(keeper, &r->control.cluster, &next), 0);
    assert_int_equal(r->n_taken, 1);
    ring_keeper_correct(keeper, &r->control.cluster, slice_str("a ring"));
    assert_int_equal(r->n_taken, 1);
    rig_free(r);
    directory_deinit(&directory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_question_is_answered_in_each_wake_up),
        cmocka_unit_test(all_that_is_durable_is_taken_at_once),
        cmocka_unit_test(a_monitor_has_ten_seconds_to_ask_however_it_drips),
        cmocka_unit_test(the_monitor_that_is_idle_for_longest_makes_room),
        cmocka_unit_test(browsers_make_room_before_a_monitor_does),
        cmocka_unit_test(browsers_that_had_their_share_wait_and_a_health_check_does_not),
        cmocka_unit_test(who_may_not_post_is_told_what_is_allowed),
        cmocka_unit_test(a_caller_that_says_nothing_makes_room),
        cmocka_unit_test(a_ring_that_could_not_be_written_is_asked_for_again),
        cmocka_unit_test(members_hear_at_once_of_new_flags_but_not_of_new_figures),
        cmocka_unit_test(a_member_without_a_number_has_said_nothing),
        cmocka_unit_test(a_plan_waits_for_a_node_that_is_not_there_yet),
        cmocka_unit_test(questions_about_activity_are_answered_one_in_each_wake_up),
        cmocka_unit_test(a_newer_ring_is_not_replaced_by_other_bytes_of_the_last_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
