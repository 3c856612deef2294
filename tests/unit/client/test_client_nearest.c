/* Routing by distance, lateness and silence, against three simulated nodes a, b and c. */
#include "tests/unit/client/session_story.h"

#include "proto/base/c_string.h"

#define N_NODES 3
#define REPLIES_MAX 4096
#define NEVER_MS 100000000u

struct node {
    uint32_t distance_us;
    uint32_t work_ms;  /* added to the replies to gets and puts */
    bool is_throttled; /* it runs for 10 ms in each 97 */
    uint64_t thaw_ms;  /* it is stopped until then, but its kernel accepts connections */
    int refusal;       /* of gets and puts */
    bool is_slow, is_down;
    uint32_t n_requests, n_pings;
    char zone[8]; /* as told last */
};

struct reply {
    uint64_t id, sent_ms, due_ms;
    uint32_t conn;
    enum wire_op op; /* OP_NONE: the connection is accepted or refused */
};

static struct story t;
static struct node nodes[N_NODES], *const a = nodes, *const b = nodes + 1, *const c = nodes + 2;
static struct reply replies[REPLIES_MAX];
static size_t n_replies;
static char asked; /* the node that got the last request */

static struct node *node_of(uint32_t conn)
{
    return &nodes[letter(&t, conn) - 'a'];
}

static void transmit(uint32_t conn, struct buf *frame)
{
    struct node *n = node_of(conn);
    struct wire_request req = {0};
    uint64_t due_ms = t.now + n->distance_us / 1000;

    arena_reset(&t.arena, WIRE_ARENA_BUDGET_RING);
    if (frame->len > 0)
        assert_int_equal(wire_request_unpack(slice_from(buf_slice(frame), 4), &t.arena, &req), 0);
    if (req.op == OP_HELLO || req.op == OP_PING)
        c_string_copy(n->zone, sizeof(n->zone),
                      req.op == OP_PING ? req.u.ping.zone : req.u.hello.zone);
    n->n_pings += req.op == OP_PING;
    if (op_touches_records(req.op)) {
        asked = letter(&t, conn);
        n->n_requests++;
        due_ms += n->work_ms;
    }
    if (n->is_throttled && due_ms % 97 >= 10)
        due_ms += 97 - due_ms % 97;
    if (req.op != OP_NONE)
        due_ms = max_u64(due_ms, n->thaw_ms);
    assert_true(n_replies < REPLIES_MAX);
    replies[n_replies++] = (struct reply){req.id, t.now, due_ms, conn, req.op};
    buf_deinit(frame);
}

static void act(void)
{
    struct session_action action;

    while (session_next(&t.s, t.now, &action)) {
        struct buf frame = {0};

        if (action.type == SESSION_SEND)
            assert_int_equal(session_pack(&t.s, t.now, action.slot, &frame), 0);
        else if (action.type == SESSION_PING)
            assert_int_equal(session_ping(&t.s, t.now, action.conn, &frame), 0);
        else if (action.type == SESSION_PROBE)
            assert_int_equal(session_probe(&frame), 0);
        else
            assert_int_equal(action.type, SESSION_CONNECT); /* no request fails */
        transmit(action.conn, &frame);
    }
}

static void arrive(struct reply r)
{
    struct wire_response res = {.id = r.id, .type = op_table[r.op].result};
    const struct node *n = node_of(r.conn);
    struct buf frame = {0};

    if (r.op == OP_HELLO)
        res.u.hello = (struct wire_hello_result){.protocol = WIRE_PROTOCOL,
                                                 .cluster_id = t.s.cluster_id,
                                                 .node_id.b = {(uint8_t)letter(&t, r.conn)},
                                                 .is_slow = n->is_slow};
    if (r.op == OP_PING)
        res.u.ping.is_slow = n->is_slow;
    if (op_touches_records(r.op))
        res.error.code = n->refusal;
    if (n->is_down) {
        session_lost(&t.s, t.now, r.conn, "connection refused");
    } else if (r.op == OP_NONE) {
        assert_int_equal(session_hello(&t.s, r.conn, true, &frame), 0);
        transmit(r.conn, &frame);
    } else if (r.op == OP_RING) {
        t.sent[t.n_sent++] = (struct sent){.id = r.id, .conn = r.conn, .key = "ring"};
        give_ring(&t, 1);
    } else {
        if (r.id >= SESSION_PING_ID)
            session_timed(&t.s, t.now, r.conn, &res,
                          (t.now - r.sent_ms) * 1000 + n->distance_us % 1000);
        deliver(&t, r.conn, &res);
    }
    forget(&t);
    act();
}

static void pass(uint32_t ms)
{
    for (; ms > 0; ms--, t.now++) {
        act();
        for (size_t i = 0; i < n_replies;) {
            struct reply r = replies[i];

            if (r.due_ms > t.now) {
                i++;
                continue;
            }
            replies[i] = replies[--n_replies];
            arrive(r);
        }
        if (t.now >= session_deadline(&t.s))
            session_tick(&t.s, t.now);
    }
}

/* A request at `one`, whose partition has its primary on node `partition` % 3. Returns the node
 * that gets it. */
static char ask(enum wire_op op, uint32_t bucket, uint32_t partition)
{
    static char name[] = "request";
    struct session_request req = {.wire = {.op = op, .level = LEVEL_ONE, .key.bucket = bucket},
                                  .timeout_ms = 9000,
                                  .ctx = name};
    uint32_t key = 0;

    if (op == OP_SCAN) {
        req.wire.u.scan = (struct wire_scan_request){.partition = partition, .n_partitions = Q};
    } else {
        req.wire.key.partition = slice_of(&key, sizeof(key));
        while (route_partition(t.s.route, route_token(t.s.route, &req.wire.key)) != partition)
            key++;
    }
    asked = 0;
    assert_int_equal(session_submit(&t.s, t.now, &req), 0);
    act();
    return asked;
}

/* Sends a request every 20 ms. Returns the nodes that got any. */
static const char *load(enum wire_op op, uint32_t bucket, uint32_t ms)
{
    static char names[N_NODES + 1];
    size_t n = 0;

    a->n_requests = b->n_requests = c->n_requests = 0;
    for (uint32_t i = 0; i < ms / 20; i++) {
        ask(op, bucket, i % Q);
        pass(20);
    }
    for (int i = 0; i < N_NODES; i++) {
        if (nodes[i].n_requests > 0)
            names[n++] = (char)('a' + i);
    }
    names[n] = '\0';
    return names;
}

static void place(uint32_t a_us, uint32_t b_us, uint32_t c_us)
{
    *a = (struct node){.distance_us = a_us};
    *b = (struct node){.distance_us = b_us};
    *c = (struct node){.distance_us = c_us};
}

/* Runs until the ring has come. */
static void open_handle(const char *endpoints, const char *zones, const char *own_zone)
{
    n_replies = 0;
    begin(&t, endpoints, false, 1024);
    t.zones = zones;
    t.has_buckets = true;
    t.s.config.zone = own_zone;
    nearest_init(&t.s);
    session_ring_want(&t.s, t.now);
    while (!t.s.route && t.now < 3000)
        pass(1);
    assert_non_null(t.s.route);
}

static void warm_up(const char *zones, const char *own_zone)
{
    open_handle("c", zones, own_zone);
    load(OP_GET, LWW, 3000);
}

static void all_but_strong_writes_go_to_the_nearest(void **state)
{
    place(100, 30000, 80000);
    warm_up("xyz", "");
    assert_string_equal(load(OP_GET, LWW, 5000), "a"); /* also when the keys are hot */
    assert_string_equal(load(OP_PUT, LWW, 200), "a");
    assert_string_equal(load(OP_SCAN, LWW, 200), "a");
    assert_string_equal(load(OP_GET, STRONG, 200), "a");
    assert_string_equal(load(OP_PUT, STRONG, 200), "abc");
    assert_string_equal(c->zone, "x"); /* whose Hello came before any measurement */
    end(&t);
}

static void zones_decide_which_nodes_are_equal(void **state)
{
    static const struct {
        const char *zones, *own, *wanted;
        uint32_t us[N_NODES];
    } cases[] = {
        {"xyz", "", "ab", {100, 400, 401}},        {"xyz", "", "bc", {10001, 10000, 8000}},
        {"xxz", "", "ab", {100, 5000, 2000}},      {NULL, "", "abc", {100, 5000, 9000}},
        {"xyz", "z", "c", {100, 30000, 80000}},    {"xyz", "typo", "a", {100, 30000, 80000}},
        {"xyz", NULL, "abc", {100, 30000, 80000}},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        place(cases[i].us[0], cases[i].us[1], cases[i].us[2]);
        warm_up(cases[i].zones, cases[i].own);
        assert_string_equal(load(OP_PUT, LWW, 2000), cases[i].wanted);
        assert_string_equal(load(OP_GET, LWW, 20000), cases[i].wanted); /* until keys are hot */
        assert_int_equal(a->n_pings > 0, cases[i].zones && cases[i].own);
        end(&t);
    }
}

static void a_new_handle_does_not_wait_for_far_nodes(void **state)
{
    place(100, 30000, 80000);
    open_handle("bca", "xyz", "");
    assert_in_range(t.now, 1010, 1015);
    assert_string_equal(load(OP_GET, LWW, 400), "a");
    end(&t);
}

static void a_near_endpoint_is_dialled_alone(void **state)
{
    place(4000, 4000, 4000);
    open_handle("bca", "xyz", "");
    assert_int_equal(pool_conn(&t.s.pool, conn_of(&t, 'a'))->state, POOL_IDLE);
    end(&t);
}

static void an_idle_handle_sends_no_ping(void **state)
{
    place(100, 1000, 2000);
    warm_up("xyz", "");
    a->n_pings = 0;
    pass(100000);
    assert_int_equal(a->n_pings, 0);
    assert_true(session_deadline(&t.s) == SESSION_WAIT_FOREVER);
    assert_string_equal(load(OP_GET, LWW, 200), "a");
    end(&t);
}

static void a_distance_is_forgotten_within_a_minute(void **state)
{
    place(100, 1000, 2000);
    warm_up("xyz", "");
    a->distance_us = 5000;
    assert_string_equal(load(OP_GET, LWW, 30000), "a");
    load(OP_GET, LWW, 35000);
    assert_string_equal(load(OP_GET, LWW, 200), "b");
    assert_string_equal(c->zone, "y");
    end(&t);
}

static void the_next_nearest_stands_in_for_a_dead_node(void **state)
{
    place(100, 30000, 80000);
    a->is_down = true;
    warm_up("xyz", "");
    assert_string_equal(load(OP_GET, LWW, 2000), "b");
    a->is_down = false;
    load(OP_GET, LWW, 4000);
    assert_string_equal(load(OP_GET, LWW, 200), "a");
    a->is_down = true;
    down(&t, 'a');
    assert_string_equal(load(OP_GET, LWW, 2000), "b");
    end(&t);
}

static void strong_writes_pass_a_slow_node_in_slot_order(void **state)
{
    for (int has_zones = 0; has_zones < 2; has_zones++) {
        place(100, 1000, 2000);
        warm_up(has_zones ? "xyz" : NULL, "");
        b->work_ms = 100;
        load(OP_PUT, STRONG, 3000);
        assert_int_equal(ask(OP_PUT, STRONG, 1), 'b');
        b->is_slow = true;
        load(OP_PUT, STRONG, 2100);
        assert_int_equal(ask(OP_PUT, STRONG, 1), 'c');
        assert_string_equal(load(OP_PUT, STRONG, 60000), "ac");
        b->is_slow = false;
        load(OP_PUT, STRONG, 2100);
        assert_int_equal(ask(OP_PUT, STRONG, 1), 'b');
        end(&t);
    }
}

static void only_pings_try_a_late_node_again(void **state)
{
    for (int has_zones = 0; has_zones < 2; has_zones++) {
        place(100, 1000, 1000);
        warm_up(has_zones ? "xyz" : NULL, "");
        a->is_throttled = true;
        load(OP_PUT, LWW, 2000);
        assert_int_equal(a->n_requests + b->n_requests + c->n_requests, 100); /* each only once */
        assert_string_equal(load(OP_PUT, LWW, 120000), "bc");
        assert_int_equal(ask(OP_PUT, STRONG, 0), 'a');
        a->is_throttled = false;
        assert_string_equal(load(OP_PUT, LWW, 700), "bc");
        load(OP_PUT, LWW, 3000);
        assert_string_equal(load(OP_PUT, LWW, 200), has_zones ? "a" : "abc");
        end(&t);
    }
}

static void one_lucky_ping_does_not_make_a_node_the_nearest(void **state)
{
    place(60000, 1000, 1000);
    warm_up("xyz", "");
    a->distance_us = 100;
    for (a->n_pings = 0; a->n_pings == 0 && t.now < 10000;)
        load(OP_GET, LWW, 20);
    a->distance_us = 60000;
    assert_string_equal(load(OP_PUT, LWW, 10000), "bc");
    end(&t);
}

static void a_slow_disk_is_tried_ever_more_rarely(void **state)
{
    uint32_t n_seconds = 0;

    place(100, 1000, 1000);
    warm_up("xyz", "");
    a->work_ms = 80;
    for (int i = 0; i < 160; i++)
        n_seconds += load(OP_GET, LWW, 1000)[0] == 'a';
    assert_in_range(n_seconds, 4, 8);
    a->work_ms = 0;
    load(OP_GET, LWW, 30000);
    assert_string_equal(load(OP_GET, LWW, 200), "a");
    end(&t);
}

static void a_node_that_answers_only_pings_is_late(void **state)
{
    place(100, 1000, 1000);
    warm_up("xyz", "");
    a->work_ms = NEVER_MS;
    load(OP_GET, LWW, 3100);
    assert_string_equal(load(OP_PUT, LWW, 800), "bc");
    end(&t);
}

static void one_stall_is_not_lateness(void **state)
{
    place(100, 1000, 1000);
    warm_up("xyz", "");
    for (int i = 0; i < 5; i++) {
        for (a->work_ms = 600; a->work_ms > 0; a->work_ms -= 20)
            assert_string_equal(load(OP_GET, LWW, 20), "a");
        assert_string_equal(load(OP_GET, LWW, 1000), "a");
    }
    end(&t);
}

static void a_delay_that_all_nodes_have_keeps_requests_near(void **state)
{
    place(100, 1000, 1000);
    warm_up("xyz", "");
    a->work_ms = b->work_ms = c->work_ms = 40;
    load(OP_PUT, LWW, 100000);
    assert_in_range(b->n_requests + c->n_requests, 1, a->n_requests / 40);
    end(&t);
}

static void a_read_follows_its_write_when_a_nearer_node_is_found(void **state)
{
    place(100, 5000, 9000);
    open_handle("c", "xyz", "");
    assert_int_equal(ask(OP_PUT, LWW, 1), 'c');
    pass(9 + 99);
    assert_int_equal(ask(OP_GET, LWW, 2), 'a');
    assert_int_equal(ask(OP_GET, LWW, 1), 'c');
    pass(1);
    assert_int_equal(ask(OP_GET, LWW, 1), 'a');
    assert_int_equal(ask(OP_PUT, STRONG, 1), 'b');
    pass(10);
    for (int i = 0; i < 300; i++) /* which makes the key hot */
        assert_int_equal(ask(OP_GET, STRONG, 1), 'b');
    end(&t);
}

static void a_read_follows_a_write_that_preceded_a_change_of_ranks(void **state)
{
    place(5000, 1000, 9000);
    warm_up("xyz", "");
    a->distance_us = 100;
    for (a->n_pings = 0; a->n_pings == 0 && t.now < 10000; pass(5))
        assert_int_equal(ask(OP_PUT, LWW, 1), 'b');
    assert_int_equal(ask(OP_GET, LWW, 2), 'a');
    assert_int_equal(ask(OP_GET, LWW, 1), 'b');
    pass(200);
    assert_int_equal(ask(OP_GET, LWW, 1), 'a');
    assert_int_equal(ask(OP_PUT, STRONG, 2), 'c');
    pass(10);
    assert_int_equal(ask(OP_GET, STRONG, 2), 'c');
    end(&t);
}

static void a_read_follows_its_write_when_the_primary_returns(void **state)
{
    place(100, 100, 100);
    warm_up(NULL, "");
    a->work_ms = 100;
    load(OP_PUT, LWW, 1000);
    a->work_ms = 0;
    b->work_ms = 2900; /* the reply comes long after that */
    assert_int_equal(ask(OP_PUT, LWW, 0), 'b');
    b->work_ms = 0;
    load(OP_PUT, BUCKET_DEFAULT, 2920);
    assert_int_equal(ask(OP_PUT, BUCKET_DEFAULT, 0), 'a');
    assert_int_equal(ask(OP_GET, LWW, 0), 'b');
    end(&t);
}

static void no_recent_write_displaces_another(void **state)
{
    struct recent_writes w = {0};

    for (uint32_t i = 0; i < 100000; i++) { /* in one second */
        recent_writes_note(&w, i, i % 7, i / 100);
        if (i >= 10000) {
            assert_int_equal(recent_writes_find(&w, i - 9900, i / 100), (i - 9900) % 7);
            assert_int_equal(recent_writes_find(&w, i - 10000, i / 100), UINT32_MAX);
        }
    }
    recent_writes_note(&w, 99999, 8, 1000);
    assert_int_equal(recent_writes_find(&w, 99999, 1000), 8);
    recent_writes_deinit(&w);
}

/* The time until no request is pending. */
static uint64_t await_all(void)
{
    uint64_t begun_ms = t.now;

    while (t.s.n_pending > 0)
        pass(1);
    return t.now - begun_ms;
}

static void warm_near_a(void)
{
    place(100, 1000, 1000);
    warm_up("xyz", "");
    a->n_requests = b->n_requests = c->n_requests = 0;
}

static void gets_leave_a_stopped_node_until_it_goes_on(void **state)
{
    for (uint32_t bucket = LWW; bucket <= STRONG; bucket++) {
        warm_near_a();
        a->thaw_ms = t.now + 5000;
        for (uint32_t i = 0; i < 64; i++)
            assert_int_equal(ask(OP_GET, bucket, i % Q), 'a');
        assert_in_range(await_all(), 40, 45);
        assert_string_equal(load(OP_GET, bucket, 4900), "bc");
        pass(200);
        assert_string_equal(load(OP_GET, bucket, 200), "a");
        end(&t);
    }
}

static void a_hedge_dials_the_node_that_it_needs(void **state)
{
    place(100, 100, 100);
    open_handle("a", NULL, "");
    a->thaw_ms = NEVER_MS;
    assert_int_equal(ask(OP_GET, LWW, 0), 'a');
    assert_in_range(await_all(), 40, 50);
    end(&t);
}

static void a_new_handle_dials_one_more_node_beside_a_stopped_one(void **state)
{
    place(100, 100, 100);
    b->thaw_ms = NEVER_MS;
    open_handle("abc", NULL, "");
    assert_in_range(t.now - 1000, SESSION_SECOND_DIAL_MS, SESSION_SECOND_DIAL_MS + 5);
    assert_int_equal(pool_conn(&t.s.pool, conn_of(&t, 'a'))->state, POOL_IDLE);
    end(&t);
}

static void a_node_that_is_only_slow_or_far_keeps_its_gets(void **state)
{
    static const struct node cases[] = {{.work_ms = 500}, {.distance_us = 150000}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        *a = *b = *c = cases[i];
        warm_up(NULL, "");
        await_all();
        pass(2000);
        load(OP_GET, LWW, 20);
        await_all();
        assert_int_equal(a->n_requests + b->n_requests + c->n_requests, 1);
        end(&t);
    }
}

static void a_far_node_gets_no_hedge_within_its_round_trip(void **state)
{
    place(100, 150000, 150000);
    warm_up("xyz", "");
    a->thaw_ms = t.now + 140;
    assert_string_equal(load(OP_GET, LWW, 400), "a");
    end(&t);
}

static void hedges_are_few_while_all_nodes_stall_again_and_again(void **state)
{
    place(100, 100, 100);
    warm_up(NULL, "");
    a->n_requests = b->n_requests = c->n_requests = 0;
    for (uint32_t i = 0; i < 100; i++) {
        nodes[i % N_NODES].thaw_ms = t.now + 200;
        for (uint32_t k = 0; k < 300; k++)
            ask(OP_GET, LWW, k % Q);
        pass(1500);
    }
    assert_in_range(a->n_requests + b->n_requests + c->n_requests, 30500, 31300);
    end(&t);
}

static void the_first_attempt_still_counts_if_the_hedge_is_slow_or_refused(void **state)
{
    for (int refuses = 0; refuses < 2; refuses++) {
        warm_near_a();
        b->work_ms = c->work_ms = refuses ? 0 : 2000;
        b->refusal = c->refusal = refuses ? ERR_NO_QUORUM : 0;
        a->thaw_ms = t.now + 1000;
        ask(OP_GET, LWW, 0);
        assert_in_range(await_all(), 1000, 1001);
        assert_int_equal(a->n_requests + b->n_requests + c->n_requests, 2);
        end(&t);
    }
}

static void a_read_stays_with_the_stopped_node_that_has_its_write(void **state)
{
    warm_near_a();
    assert_int_equal(ask(OP_PUT, LWW, 1), 'a');
    await_all();
    a->thaw_ms = t.now + 1000;
    ask(OP_GET, LWW, 1);
    ask(OP_GET, LWW, 2);
    pass(50);
    assert_int_equal(t.s.n_pending, 1);
    assert_int_equal(ask(OP_GET, LWW, 1), 'a');
    await_all();
    assert_int_equal(b->n_requests + c->n_requests, 1);
    end(&t);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_but_strong_writes_go_to_the_nearest),
        cmocka_unit_test(zones_decide_which_nodes_are_equal),
        cmocka_unit_test(a_new_handle_does_not_wait_for_far_nodes),
        cmocka_unit_test(a_near_endpoint_is_dialled_alone),
        cmocka_unit_test(an_idle_handle_sends_no_ping),
        cmocka_unit_test(a_distance_is_forgotten_within_a_minute),
        cmocka_unit_test(the_next_nearest_stands_in_for_a_dead_node),
        cmocka_unit_test(strong_writes_pass_a_slow_node_in_slot_order),
        cmocka_unit_test(only_pings_try_a_late_node_again),
        cmocka_unit_test(one_lucky_ping_does_not_make_a_node_the_nearest),
        cmocka_unit_test(a_slow_disk_is_tried_ever_more_rarely),
        cmocka_unit_test(a_node_that_answers_only_pings_is_late),
        cmocka_unit_test(one_stall_is_not_lateness),
        cmocka_unit_test(a_delay_that_all_nodes_have_keeps_requests_near),
        cmocka_unit_test(a_read_follows_its_write_when_a_nearer_node_is_found),
        cmocka_unit_test(a_read_follows_its_write_when_the_primary_returns),
        cmocka_unit_test(a_read_follows_a_write_that_preceded_a_change_of_ranks),
        cmocka_unit_test(no_recent_write_displaces_another),
        cmocka_unit_test(gets_leave_a_stopped_node_until_it_goes_on),
        cmocka_unit_test(a_hedge_dials_the_node_that_it_needs),
        cmocka_unit_test(a_new_handle_dials_one_more_node_beside_a_stopped_one),
        cmocka_unit_test(a_node_that_is_only_slow_or_far_keeps_its_gets),
        cmocka_unit_test(a_far_node_gets_no_hedge_within_its_round_trip),
        cmocka_unit_test(hedges_are_few_while_all_nodes_stall_again_and_again),
        cmocka_unit_test(the_first_attempt_still_counts_if_the_hedge_is_slow_or_refused),
        cmocka_unit_test(a_read_stays_with_the_stopped_node_that_has_its_write),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
