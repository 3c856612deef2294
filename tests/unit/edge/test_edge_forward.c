/* Forwarding between two real workers. They have no threads: a test runs each loop by hand, and so
 * decides which of them is late. The client is connected to worker 0. */
#include "tests/unit/test.h"

#include "proto/base/err.h"
#include "proto/os/clocks.h"
#include "proto/wire/frame.h"
#include "server/core/value/admission.h"
#include "server/edge/worker/client.h"
#include "server/edge/worker/worker_loop.h"
#include "storage/model/store_mem.h"
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define HOME 0u
#define OWNER 1u
#define OTHER 2u /* in place of a worker: a second key of the owner */
#define WAIT_MS 30000u

struct rig {
    struct node node;
    struct directory directory;
    struct loop control; /* never runs */
    struct store_ops ops;
    struct ring *ring;
    struct arena arena;
    struct buf in;
    size_t in_used; /* by the last response */
    int fd;
    uint32_t worker; /* of that connection */
    bool is_disk_stalled;
    uint64_t last_id;
    char names[3][16]; /* a key of each worker, and OTHER */
};

static struct ring *ring_of(uint32_t n_nodes, uint32_t replicas)
{
    static const char *const names[] = {"n0", "n1", "n2", "n3"};
    struct wire_member members[4] = {0};
    struct ring_form_input in = {.members = members,
                                 .n_members = n_nodes,
                                 .replicas = replicas,
                                 .n_partitions = 64,
                                 .cluster_id.b[0] = 7};
    struct wire_ring wire;
    struct arena arena;
    struct ring *ring;

    for (uint32_t i = 0; i < n_nodes; i++)
        members[i] = (struct wire_member){.id.b[0] = (uint8_t)(i + 1),
                                          .name = slice_str(names[i]),
                                          .client_address = slice_str("never.dialled:1"),
                                          .peer_address = slice_str("never.dialled:2"),
                                          .weight = 1};
    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    assert_int_equal(ring_form(&in, &arena, &wire), 0);
    assert_int_equal(ring_new(&wire, NULL, NULL, &ring), 0);
    arena_deinit(&arena);
    return ring;
}

static struct key key_of(const char *name)
{
    return (struct key){.bucket = BUCKET_DEFAULT, .partition = slice_str(name)};
}

static uint32_t owner_of(const struct ring *ring, const char *name)
{
    struct key key = key_of(name);

    return ring_owner(ring, ring_locate(ring, &key).partition, 2);
}

static void run(struct rig *r, uint32_t worker)
{
    uv_run(&r->node.workers[worker]->loop.uv, UV_RUN_NOWAIT);
    if (!r->is_disk_stalled)
        store_mem_sync(r->node.store, UINT64_MAX);
}

static void post(struct rig *r, uint32_t worker, enum letter_type type)
{
    struct letter *letter = letter_new(type, 2);

    if (type == LETTER_RING)
        letter->u.ring.ring = ring_ref(r->ring);
    if (type == LETTER_EVENT)
        letter->u.event.event = (struct event){
            .type = EVENT_CLOCK,
            .u.clock = {.right = true, .offset_ms = (int64_t)(clock_wall_ms() - clock_ms())}};
    loop_post_one(&r->node.workers[worker]->loop, letter);
    run(r, worker);
}

static void notify(void *node, uint32_t queue)
{
    if (queue < 2)
        loop_wake(&((struct node *)node)->workers[queue]->loop);
}

/* The store in memory has no estimates. */
static int no_estimate(struct store *s, uint32_t queue, uint32_t zone, struct store_info *ret,
                       struct store_buckets *ret_buckets)
{
    return -ERR_UNSUPPORTED;
}

/* Makes r->fd a new connection to that worker. The caller closes the old one. */
static void connect_to(struct rig *r, uint32_t worker)
{
    int fds[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    client_accept_frames(r->node.workers[worker], fds[1]);
    r->fd = fds[0];
    r->worker = worker;
}

static int setup(void **state)
{
    static const struct loop_hooks no_hooks;
    struct rig *r = *state = calloc(1, sizeof(*r));
    struct node *n = &r->node;
    struct store_config store = {.n_workers = 2, .notify = notify, .ctx = n};

    n->config.idle_ms = n->config.frame_ms = n->config.stall_ms = WAIT_MS;
    n->disk.node_id.b[0] = 1;
    n->n_workers = 2;
    n->clients_max = 10;
    n->directory = &r->directory;
    n->control_loop = &r->control;
    directory_init(n->directory, &n->disk.node_id, 1, 1);
    access_cache_init(&n->access);
    limiter_cache_init(&n->limiters);
    slow_history_init(&n->slow);
    log_init(&n->log, LOG_ERROR, STDERR_FILENO);
    assert_int_equal(loop_init(&r->control, 2, &no_hooks, &(struct loop_limits){0}, &n->log), 0);
    assert_int_equal(store_mem_open(&store, &n->store), 0);
    r->ops = *n->store->ops;
    r->ops.estimate = no_estimate;
    n->store->ops = &r->ops;
    r->ring = ring_of(1, 1);
    for (uint32_t i = 0; i < 2; i++)
        assert_int_equal(worker_loop_new(n, i, &(struct listener_fds){0}, 0, &n->workers[i]), 0);
    for (uint32_t i = 0; i < 2; i++) {
        post(r, i, LETTER_RING);
        post(r, i, LETTER_EVENT);
    }
    for (uint32_t i = 0, k = 0; i <= OTHER; i++) {
        do
            snprintf(r->names[i], sizeof(r->names[i]), "key-%u", k++);
        while (owner_of(r->ring, r->names[i]) != (i == HOME ? HOME : OWNER));
    }
    connect_to(r, HOME);
    arena_init(&r->arena, 0);
    return 0;
}

static int teardown(void **state)
{
    struct rig *r = *state;
    struct node *n = &r->node;

    for (uint32_t i = 0; i < 2; i++) {
        post(r, i, LETTER_CLOSE);
        loop_run(&n->workers[i]->loop);
    }
    loop_close_all(&r->control);
    loop_run(&r->control);
    loop_deinit(&r->control);
    n->store->ops->close(n->store);
    for (uint32_t i = 0; i < 2; i++)
        worker_loop_free(n->workers[i]);
    slow_history_deinit(&n->slow);
    limiter_cache_deinit(&n->limiters);
    access_cache_deinit(&n->access);
    directory_deinit(n->directory);
    log_deinit(&n->log);
    ring_unref(r->ring);
    arena_deinit(&r->arena);
    buf_deinit(&r->in);
    close(r->fd);
    free(r);
    return 0;
}

/* ---- the client ------------------------------------------------------------------------------ */

/* Returns its id. The connection's worker runs only if the socket is full. */
static uint64_t send_request(struct rig *r, struct wire_request req)
{
    struct buf out = {0};

    req.id = ++r->last_id;
    req.level = LEVEL_QUORUM;
    req.deadline_ms = req.deadline_ms ? req.deadline_ms : WAIT_MS;
    assert_int_equal(wire_request_pack(&req, &out), 0);
    for (size_t at = 0; at < out.len;) {
        ssize_t n = write(r->fd, out.data + at, out.len - at);

        at += n > 0 ? (size_t)n : 0;
        if (at < out.len)
            run(r, r->worker);
    }
    buf_deinit(&out);
    return req.id;
}

static uint64_t get(struct rig *r, uint32_t worker)
{
    return send_request(r, (struct wire_request){.op = OP_GET, .key = key_of(r->names[worker])});
}

static uint64_t put(struct rig *r, uint32_t worker, struct slice value)
{
    return send_request(
        r, (struct wire_request){.op = OP_PUT, .key = key_of(r->names[worker]), .value = value});
}

/* The response is valid until the next call. */
static bool has_response(struct rig *r, struct wire_response *ret)
{
    struct slice body;
    size_t want;
    ssize_t n;

    buf_consume(&r->in, r->in_used);
    r->in_used = 0;
    assert_int_equal(buf_reserve(&r->in, 1u << 16), 0);
    n = read(r->fd, r->in.data + r->in.len, r->in.cap - r->in.len);
    r->in.len += n > 0 ? (size_t)n : 0;
    if (frame_next(buf_slice(&r->in), &body, &r->in_used, &want) != 1)
        return false;
    arena_reset(&r->arena, WIRE_ARENA_BUDGET(body.len));
    assert_int_equal(wire_response_unpack(body, &r->arena, ret), 0);
    return true;
}

/* Runs the first n_workers until there is one. */
static struct wire_response receive(struct rig *r, uint32_t n_workers)
{
    struct wire_response res;

    for (uint64_t until_ms = clock_ms() + WAIT_MS; !has_response(r, &res);) {
        assert_true(clock_ms() < until_ms);
        for (uint32_t i = 0; i < n_workers; i++)
            run(r, i);
    }
    return res;
}

static struct wire_response succeeds(struct rig *r, uint64_t id)
{
    struct wire_response res = receive(r, 2);

    assert_int_equal(res.id, id);
    assert_int_equal(res.error.code, 0);
    return res;
}

static void assert_holds(struct rig *r, uint32_t worker, struct slice value)
{
    assert_true(slice_equal(succeeds(r, get(r, worker)).u.get.value, value));
}

static uint64_t n_forwarded(const struct rig *r)
{
    return meter_get(&r->node.workers[HOME]->meters.forwarded);
}

static struct conn *conn_of(const struct rig *r)
{
    return list_entry(r->node.workers[HOME]->loop.conns.next, struct conn, all);
}

static void run_for(struct rig *r, uint32_t worker, uint64_t ms)
{
    for (uint64_t until_ms = clock_ms() + ms + 2; clock_ms() < until_ms; usleep(1000))
        run(r, worker);
}

/* Forwards the last request, and lets the owner read it. A write is not answered yet. */
static void hand_over(struct rig *r)
{
    for (uint64_t n = n_forwarded(r), until_ms = clock_ms() + WAIT_MS; n_forwarded(r) == n;) {
        assert_true(clock_ms() < until_ms);
        run(r, HOME);
    }
    run(r, OWNER);
}

/* Makes the owner count as stalled. One get is then to be answered. */
static void stall_owner(struct rig *r)
{
    get(r, OWNER);
    run(r, HOME);
    run_for(r, HOME, FORWARD_STALL_MS);
}

static void all_succeed(struct rig *r, uint32_t n)
{
    while (n-- > 0)
        assert_int_equal(receive(r, 2).error.code, 0);
}

static void assert_charged(const struct rig *r, uint32_t worker, uint64_t n_requests)
{
    struct worker_stats stats;

    worker_stats(r->node.workers[worker]->core, &stats);
    assert_int_equal(stats.n_ops, n_requests);
    assert_int_equal(stats.inflight_bytes > 0, n_requests > 0);
}

/* Sends puts of the owner's key, and lets both workers read them. Returns the first one's id. */
static uint64_t pipeline_puts(struct rig *r, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        put(r, OWNER, slice_str("v"));
        run(r, HOME);
        run(r, OWNER);
    }
    return r->last_id + 1 - n;
}

static void succeed_in_order(struct rig *r, uint64_t first_id, uint32_t n)
{
    uint64_t *hlcs = calloc(n, sizeof(*hlcs));

    for (uint32_t i = 0; i < n; i++) {
        struct wire_response res = receive(r, 2);

        assert_int_equal(res.error.code, 0);
        assert_in_range(res.id, first_id, first_id + n - 1);
        hlcs[res.id - first_id] = res.u.write.version.hlc;
    }
    for (uint32_t i = 1; i < n; i++)
        assert_true(hlcs[i - 1] < hlcs[i]);
    free(hlcs);
}

/* Makes the next ring, in which worker 0 owns the key that worker 1 has owned. */
static void move_key_home(struct rig *r)
{
    struct ring *first = r->ring;
    struct wire_ring wire = *ring_wire(first);

    wire.epoch++;
    for (r->ring = NULL; !r->ring || owner_of(r->ring, r->names[OWNER]) != HOME;) {
        ring_unref(r->ring);
        wire.space.seed++;
        assert_int_equal(ring_new(&wire, NULL, NULL, &r->ring), 0);
    }
    ring_unref(first);
}

/* ---- cases ----------------------------------------------------------------------------------- */

static void the_owner_serves_and_the_connections_worker_counts(void **state)
{
    struct rig *r = *state;
    struct node *n = &r->node;

    succeeds(r, put(r, HOME, slice_str("here")));
    assert_int_equal(n_forwarded(r), 0);
    succeeds(r, put(r, OWNER, slice_str("there")));
    assert_holds(r, OWNER, slice_str("there"));
    assert_int_equal(n_forwarded(r), 2);
    assert_int_equal(meter_get(&n->workers[HOME]->meters.answers[OP_GET][METER_OK]), 1);
    assert_int_equal(WORKERS_SUM(n, answers[OP_GET][METER_OK]), 1);
    assert_int_equal(WORKERS_SUM(n, answers[OP_PUT][METER_OK]), 2);
    for (uint32_t i = 0; i < 2; i++)
        assert_int_equal(worker_counters(n->workers[i]->core)->n_peer_in, 0);
}

static void only_a_request_that_needs_this_nodes_replica_is_forwarded(void **state)
{
    struct rig *r = *state;
    struct ring *ring = ring_of(4, 3);
    uint32_t n_kept = 0, n_sent = 0;
    struct forwarding_place place;
    char name[16];

    for (uint32_t i = 0; i < 100; i++) {
        struct wire_request req = {.op = OP_PUT};
        struct ring_entry entry;
        bool is_held = false;

        snprintf(name, sizeof(name), "key-%u", i);
        req.key = key_of(name);
        ring_lookup(ring, ring_locate(ring, &req.key).partition, &entry);
        for (uint32_t s = 0; s < entry.n_slots; s++)
            is_held |= entry.slots[s].node == 0;
        assert_int_equal(forwarding_target(r->node.workers[HOME]->core, ring, &req, &place),
                         is_held ? owner_of(ring, name) : HOME);
        n_kept += !is_held && owner_of(ring, name) == OWNER;
        n_sent += is_held && owner_of(ring, name) == OWNER;
        req.key.bucket = 9; /* the owner's ring may have it, as a hidden one */
        assert_int_equal(forwarding_target(r->node.workers[HOME]->core, ring, &req, &place), HOME);
    }
    assert_true(n_kept > 0 && n_sent > 0);
    ring_unref(ring);
}

static void pipelined_writes_of_any_size_keep_their_order(void **state)
{
    static const size_t sizes[] = {1,    200000, 1, CONN_ANSWER_SMALL_BYTES, 5000, 4000,
                                   4000, 4000,   7};
    static uint8_t bytes[200100];
    const size_t n = sizeof(sizes) / sizeof(sizes[0]);
    struct version versions[sizeof(sizes) / sizeof(sizes[0])];
    struct rig *r = *state;

    for (size_t i = 0; i < sizeof(bytes); i++)
        bytes[i] = (uint8_t)(i % 251);
    for (size_t i = 0; i < n; i++)
        put(r, OWNER, slice_of(bytes + i, sizes[i]));
    for (size_t i = 0; i < n; i++) {
        struct wire_response res = receive(r, 2);

        assert_int_equal(res.error.code, 0);
        versions[res.id - 1] = res.u.write.version;
    }
    for (size_t i = 1; i < n; i++)
        assert_true(version_compare(versions[i - 1], versions[i]) < 0);
    assert_holds(r, OWNER, slice_of(bytes + n - 1, sizes[n - 1]));
    succeeds(r, put(r, OWNER, slice_of(bytes, sizeof(bytes))));
    assert_holds(r, OWNER, slice_of(bytes, sizeof(bytes)));
    for (uint32_t i = 0; i < 2; i++)
        assert_int_equal(atomic_load(&r->node.letter_bytes[i]), 0);
}

/* The client sends no hlc after its first write, whose hlc puts one clock ahead. */
static void versions_rise_across_workers(void **state)
{
    struct rig *r = *state;
    struct wire_request ahead = {
        .op = OP_PUT,
        .key = key_of(r->names[OWNER]),
        .hlc = version_hlc_from_ms(clock_wall_ms() + LIMIT_CLOCK_AHEAD_MS / 2)};
    uint64_t last = succeeds(r, send_request(r, ahead)).u.write.version.hlc;

    for (uint32_t i = 0; i < 6; i++) {
        uint64_t hlc = succeeds(r, put(r, i % 2, slice_str("v"))).u.write.version.hlc;

        assert_true(hlc > last);
        last = hlc;
    }
}

static void one_lease_serves_all_workers(void **state)
{
    struct rig *r = *state;
    uint64_t bound_ms;

    succeeds(r, put(r, OWNER, slice_str("v")));
    bound_ms = forwarding_clock_of(r->node.workers[HOME]->core).bound_ms;
    assert_true(bound_ms > 0);
    assert_true(bound_ms <= r->node.store->ops->clock_bound(r->node.store));
}

static void a_route_outlasts_a_ring_while_answers_are_owed(void **state)
{
    struct rig *r = *state;
    uint64_t first = put(r, OWNER, slice_str("first"));

    move_key_home(r);
    post(r, OWNER, LETTER_RING);
    hand_over(r);
    post(r, HOME, LETTER_RING);
    put(r, OWNER, slice_str("second"));
    run(r, HOME);
    assert_int_equal(n_forwarded(r), 2);
    succeeds(r, first);
    succeeds(r, first + 1);
    assert_holds(r, OWNER, slice_str("second"));
    assert_int_equal(n_forwarded(r), 2);
}

static void the_owner_waits_for_the_senders_ring(void **state)
{
    struct rig *r = *state;
    struct ring *first = r->ring;
    struct wire_ring wire = *ring_wire(first);
    struct wire_response res;
    uint64_t id;

    wire.epoch++;
    assert_int_equal(ring_new(&wire, NULL, NULL, &r->ring), 0);
    ring_unref(first);
    post(r, HOME, LETTER_RING);
    id = get(r, OWNER);
    for (uint32_t i = 0; i < 6; i++)
        run(r, i % 2);
    assert_false(has_response(r, &res));
    post(r, OWNER, LETTER_RING);
    assert_int_equal(succeeds(r, id).ring_epoch, wire.epoch);
}

static void a_stalled_owners_requests_end_at_their_deadline(void **state)
{
    struct rig *r = *state;
    struct wire_request req = {.op = OP_GET, .key = key_of(r->names[OWNER]), .deadline_ms = 10};
    uint64_t read_id = send_request(r, req);

    req.op = OP_PUT;
    send_request(r, req);
    for (uint32_t i = 0; i < 2; i++) {
        struct wire_response res = receive(r, 1);

        assert_int_equal(res.error.code, res.id == read_id ? ERR_DEADLINE : ERR_UNKNOWN_OUTCOME);
    }
    assert_int_equal(n_forwarded(r), 2);
    assert_charged(r, HOME, 0);
    assert_false(succeeds(r, get(r, OWNER)).u.get.found); /* and no second answer comes before */
    assert_int_equal(WORKERS_SUM(&r->node, answers[OP_GET][METER_DEADLINE]), 1);
    assert_charged(r, HOME, 0);
    assert_int_equal(r->node.workers[HOME]->forward.n_owed, 0);
}

static void a_stalled_owner_gets_only_writes_that_must_stay_in_order(void **state)
{
    struct rig *r = *state;

    put(r, OWNER, slice_str("first"));
    hand_over(r);
    stall_owner(r);
    put(r, OWNER, slice_str("second"));
    run(r, HOME);
    assert_int_equal(n_forwarded(r), 3);
    put(r, OWNER, slice_str("third"));
    put(r, OTHER, slice_str("other"));
    get(r, OWNER);
    run(r, HOME);
    assert_int_equal(n_forwarded(r), 4);
    all_succeed(r, 6);
    assert_holds(r, OWNER, slice_str("third"));
    assert_holds(r, OTHER, slice_str("other"));
    assert_int_equal(n_forwarded(r), 6);
}

static void no_write_overtakes_one_that_waits_for_the_senders_clock(void **state)
{
    struct rig *r = *state;

    stall_owner(r);
    r->is_disk_stalled = true;
    put(r, OWNER, slice_str("first"));
    run(r, HOME);
    run(r, OWNER);
    put(r, OWNER, slice_str("second"));
    run(r, HOME);
    assert_int_equal(n_forwarded(r), 1);
    r->is_disk_stalled = false;
    all_succeed(r, 3);
    assert_holds(r, OWNER, slice_str("second"));
    succeeds(r, put(r, OWNER, slice_str("third")));
    assert_int_equal(n_forwarded(r), 3);
}

static void unread_requests_are_recalled_unless_they_must_stay_in_order(void **state)
{
    struct rig *r = *state;
    const struct forward *f = &r->node.workers[HOME]->forward;

    put(r, OWNER, slice_str("read"));
    hand_over(r);
    put(r, OWNER, slice_str("unread"));
    put(r, OTHER, slice_str("first"));
    put(r, OTHER, slice_str("second"));
    get(r, OWNER);
    run(r, HOME);
    assert_int_equal(n_forwarded(r), 5);
    for (uint64_t until_ms = clock_ms() + WAIT_MS / 2; f->n_owed > 2; run_for(r, HOME, 0))
        assert_true(clock_ms() < until_ms);
    assert_int_equal(f->n_owed, 2);
    all_succeed(r, 5);
    assert_holds(r, OWNER, slice_str("unread"));
    assert_holds(r, OTHER, slice_str("second"));
    assert_int_equal(WORKERS_SUM(&r->node, answers[OP_PUT][METER_OK]), 4);
    assert_int_equal(f->n_owed, 0);
    assert_charged(r, HOME, 0);
}

static void a_hot_key_can_use_the_limits_of_both_workers(void **state)
{
    const uint32_t n = (uint32_t)admission_share(ADMISSION_FIRST);
    struct rig *r = *state;
    int far_fd = r->fd;
    uint64_t far_id, near_id;

    r->is_disk_stalled = true;
    far_id = pipeline_puts(r, n);
    connect_to(r, OWNER);
    near_id = pipeline_puts(r, n);
    assert_charged(r, HOME, n);
    assert_charged(r, OWNER, n);
    r->is_disk_stalled = false;
    succeed_in_order(r, near_id, n);
    close(r->fd);
    r->fd = far_fd;
    succeed_in_order(r, far_id, n);
    assert_int_equal(n_forwarded(r), n);
    for (uint32_t i = 0; i < 2; i++) {
        assert_charged(r, i, 0);
        assert_true(worker_idle(r->node.workers[i]->core));
    }
}

/* Two of the largest values fill a worker's share for writes. */
static void forwarded_bytes_count_against_the_sender_only(void **state)
{
    static uint8_t bytes[LIMIT_VALUE_BYTES];
    struct slice value = slice_of(bytes, sizeof(bytes));
    struct rig *r = *state;
    struct wire_response res;

    r->is_disk_stalled = true;
    for (uint32_t i = 0; i < 2; i++) {
        put(r, OWNER, value);
        hand_over(r);
    }
    assert_false(worker_idle(r->node.workers[OWNER]->core));
    put(r, OTHER, value);
    res = receive(r, 1);
    assert_int_equal(res.id, r->last_id);
    assert_int_equal(res.error.code, ERR_OVERLOADED);
    close(r->fd);
    connect_to(r, OWNER);
    put(r, OTHER, value);
    run(r, OWNER);
    run(r, OWNER);
    assert_charged(r, OWNER, 1);
    r->is_disk_stalled = false;
    all_succeed(r, 1);
}

static void a_place_from_an_older_ring_is_not_used(void **state)
{
    struct rig *r = *state;
    uint64_t id = put(r, OWNER, slice_str("v"));

    move_key_home(r);
    post(r, OWNER, LETTER_RING);
    hand_over(r);
    post(r, HOME, LETTER_RING);
    succeeds(r, id);
    assert_holds(r, OWNER, slice_str("v"));
}

static void replies_wait_for_each_other_but_not_for_a_stalled_owner(void **state)
{
    struct rig *r = *state;
    struct wire_response res;
    uint64_t near = get(r, HOME), far = get(r, OWNER);

    run(r, HOME);
    assert_int_equal(conn_of(r)->n_awaited, 1);
    assert_false(has_response(r, &res));
    assert_int_equal(receive(r, 1).id, near);
    succeeds(r, far);
}

static void replies_do_not_wait_for_a_get_that_waits_for_the_disk(void **state)
{
    struct rig *r = *state;
    struct loop *home = &r->node.workers[HOME]->loop;

    succeeds(r, put(r, OWNER, slice_str("old")));
    r->is_disk_stalled = true;
    put(r, OWNER, slice_str("unsynced"));
    run(r, HOME);
    run(r, OWNER);
    get(r, OWNER);
    run(r, HOME);
    assert_int_equal(conn_of(r)->n_awaited, 1);
    assert_false(uv_is_active((uv_handle_t *)&home->uncork));
    run(r, OWNER);
    run(r, HOME);
    assert_int_equal(conn_of(r)->n_awaited, 0);
    assert_int_equal(conn_of(r)->n_answers, 2);
}

static void without_room_for_values_gets_return_and_large_writes_wait(void **state)
{
    static const uint8_t large[CONN_ANSWER_SMALL_BYTES + 1];
    struct rig *r = *state;
    uint64_t id;

    for (uint32_t i = 0; i < 2; i++)
        atomic_store(&r->node.letter_bytes[i], MAILBOX_PAYLOAD_MAX + 1);
    id = put(r, OWNER, slice_str("small"));
    hand_over(r);
    put(r, OWNER, slice_of(large, sizeof(large))); /* here it could overtake the other */
    succeed_in_order(r, id, 2);
    assert_int_equal(n_forwarded(r), 2);
    atomic_store(&r->node.letter_bytes[OWNER], FORWARD_ORDERED_PAYLOAD_MAX(2) + 1);
    id = put(r, OWNER, slice_str("small"));
    hand_over(r);
    put(r, OWNER, slice_of(large, sizeof(large)));
    assert_int_equal(receive(r, 1).error.code, ERR_OVERLOADED);
    succeeds(r, id);
    id = put(r, OTHER, slice_of(large, sizeof(large)));
    assert_holds(r, OWNER, slice_str("small"));
    assert_int_equal(n_forwarded(r), 4);
    assert_int_equal(worker_counters(r->node.workers[OWNER]->core)->n_peer_in, 1);
    assert_int_equal(r->node.workers[HOME]->forward.n_owed, 0);
    atomic_store(&r->node.letter_bytes[OWNER], 0);
    succeeds(r, id);
}

static void a_request_accepted_before_a_stop_is_served(void **state)
{
    struct rig *r = *state;
    uint64_t id;

    post(r, OWNER, LETTER_STOP);
    id = put(r, OWNER, slice_str("v"));
    run(r, HOME);
    post(r, HOME, LETTER_STOP);
    run_for(r, HOME, STOP_QUIET_MS + STOP_TICK_MS);
    assert_false(r->node.workers[HOME]->idle_told);
    succeeds(r, id);
    put(r, OWNER, slice_str("w"));
    assert_int_equal(receive(r, 2).error.code, ERR_SHUTTING_DOWN);
}

static void a_reply_for_a_closed_connection_is_dropped(void **state)
{
    struct rig *r = *state;

    get(r, OWNER);
    run(r, HOME);
    conn_close(conn_of(r), 0);
    for (uint32_t i = 0; i < 3; i++)
        run(r, i % 2);
    assert_int_equal(r->node.workers[HOME]->forward.n_owed, 0);
    assert_int_equal(WORKERS_SUM(&r->node, answers[OP_GET][METER_NOT_FOUND]), 1);
}

static void a_reply_that_waits_for_its_worker_is_reported_as_slow(void **state)
{
    struct rig *r = *state;
    uint64_t id = get(r, OWNER);

    r->node.config.slow_ms = 5; /* the cores have none */
    run(r, HOME);
    run_for(r, OWNER, r->node.config.slow_ms);
    succeeds(r, id);
    assert_int_equal(WORKERS_SUM(&r->node, slow_requests), 1);
    assert_true(slice_equal(r->node.slow.entries[0]->key, slice_str(r->names[OWNER])));
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(the_owner_serves_and_the_connections_worker_counts),
        CASE(only_a_request_that_needs_this_nodes_replica_is_forwarded),
        CASE(pipelined_writes_of_any_size_keep_their_order),
        CASE(versions_rise_across_workers),
        CASE(one_lease_serves_all_workers),
        CASE(a_route_outlasts_a_ring_while_answers_are_owed),
        CASE(the_owner_waits_for_the_senders_ring),
        CASE(a_stalled_owners_requests_end_at_their_deadline),
        CASE(a_stalled_owner_gets_only_writes_that_must_stay_in_order),
        CASE(no_write_overtakes_one_that_waits_for_the_senders_clock),
        CASE(unread_requests_are_recalled_unless_they_must_stay_in_order),
        CASE(a_hot_key_can_use_the_limits_of_both_workers),
        CASE(forwarded_bytes_count_against_the_sender_only),
        CASE(a_place_from_an_older_ring_is_not_used),
        CASE(replies_wait_for_each_other_but_not_for_a_stalled_owner),
        CASE(replies_do_not_wait_for_a_get_that_waits_for_the_disk),
        CASE(without_room_for_values_gets_return_and_large_writes_wait),
        CASE(a_request_accepted_before_a_stop_is_served),
        CASE(a_reply_for_a_closed_connection_is_dropped),
        CASE(a_reply_that_waits_for_its_worker_is_reported_as_slow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
