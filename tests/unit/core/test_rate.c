/* The rates of one limit on up to 50 nodes, with a virtual clock and network. The nodes do what
 * edge/control/usage/rate_driver.c does. Clients ignore the pause, unless a test says otherwise. */
#include "tests/unit/test.h"

#include "proto/base/number.h"
#include "server/core/limits/rate_leader.h"

#define NODES_MAX 50u
#define START_MS 1000u
#define TENTHS_MAX 400u
#define WINDOW_TENTHS 100u
#define POST_MAX 4096u

struct post {
    uint64_t due_ms;
    uint32_t from, to; /* to the keeper, or with is_reply back */
    bool is_reply;
    size_t n;
    struct wire_rate_ask asks[RATE_MEASURES];
    struct wire_rate_grant grants[RATE_MEASURES];
};

struct node {
    struct rate rate;
    struct rate_leader keeper;
    uint64_t round_ms;
    int side;              /* messages pass only between nodes of one side */
    uint32_t n_unanswered; /* reads of the last millisecond */
};

struct world {
    struct node nodes[NODES_MAX];
    uint32_t n_nodes, delay_ms;
    uint64_t now_ms, n_posted, n_delivered, n_refused;
    struct post posts[POST_MAX];
    struct test_random random;
    struct rate_cost cost;
    uint64_t read_bytes;
    enum rate_measure measure;   /* that `passed` counts */
    uint64_t passed[TENTHS_MAX]; /* by tenth of a second */
    uint64_t through[NODES_MAX]; /* requests */
};

static struct world *world_new(uint32_t n_nodes, uint64_t rate, uint64_t byte_rate)
{
    struct world *w = calloc(1, sizeof(*w));

    assert_non_null(w);
    w->n_nodes = n_nodes;
    w->delay_ms = 2;
    w->now_ms = START_MS;
    w->random.s = n_nodes + rate + byte_rate;
    w->measure = rate ? RATE_REQUESTS : RATE_BYTES;
    for (uint32_t i = 0; i < n_nodes; i++) {
        rate_set(&w->nodes[i].rate, &(struct wire_limit){.rate = rate, .byte_rate = byte_rate},
                 n_nodes);
        w->nodes[i].round_ms = START_MS + test_random_u64(&w->random) % RATE_ROUND_MS;
    }
    return w;
}

static void send_post(struct world *w, struct post post)
{
    if (w->nodes[post.from].side != w->nodes[post.to].side)
        return;
    assert_true(w->n_posted - w->n_delivered < POST_MAX);
    post.due_ms = w->now_ms + w->delay_ms;
    w->posts[w->n_posted++ % POST_MAX] = post;
}

static uint32_t handle_of(uint32_t node, uint32_t self)
{
    return node == self ? 0 : node + 1;
}

/* Gossip finds nobody down here, which is the slower case. */
static void ask(struct world *w, uint32_t i, bool is_hasty)
{
    struct post post = {.from = i};
    uint32_t up[NODES_MAX], keeper;

    post.n = rate_ask(&w->nodes[i].rate, w->now_ms, is_hasty, post.asks);
    if (post.n == 0)
        return;
    for (uint32_t j = 0; j < w->n_nodes; j++)
        up[j] = handle_of(j, i);
    keeper = rate_leader_choose(&w->nodes[i].keeper, w->now_ms, up, w->n_nodes);
    post.to = keeper ? keeper - 1 : i;
    send_post(w, post);
}

static void deliver(struct world *w, struct post post)
{
    for (size_t k = 0; k < post.n; k++)
        if (post.is_reply)
            rate_granted(&w->nodes[post.from].rate, w->now_ms, &post.grants[k]);
        else
            post.grants[k] = rate_grant(&w->nodes[post.to].rate, w->now_ms, &post.asks[k]);
    if (post.is_reply) {
        rate_leader_heard(&w->nodes[post.from].keeper, handle_of(post.to, post.from));
        return;
    }
    post.is_reply = true;
    send_post(w, post);
}

static void tick(struct world *w)
{
    w->now_ms++;
    while (w->n_delivered < w->n_posted && w->posts[w->n_delivered % POST_MAX].due_ms <= w->now_ms)
        deliver(w, w->posts[w->n_delivered++ % POST_MAX]);
    for (struct node *n = w->nodes; n < w->nodes + w->n_nodes; n++) {
        for (; n->n_unanswered > 0; n->n_unanswered--)
            rate_answered(&n->rate, w->cost, w->read_bytes);
        if (w->now_ms < n->round_ms)
            continue;
        n->round_ms = w->now_ms + rate_leader_round_ms(test_random_u64(&w->random));
        ask(w, (uint32_t)(n - w->nodes), false);
    }
}

/* 0: it has passed. Else the pause. */
static uint32_t request(struct world *w, uint32_t i)
{
    struct rate_refusal refusal;
    uint64_t tenth = (w->now_ms - START_MS) / 100;

    if (!rate_take(&w->nodes[i].rate, w->now_ms, w->cost, &refusal)) {
        w->n_refused++;
        if (refusal.hurries)
            ask(w, i, true);
        assert_true(refusal.wait_ms > 0);
        return refusal.wait_ms;
    }
    if (tenth < TENTHS_MAX)
        w->passed[tenth] += w->measure == RATE_REQUESTS ? 1 : w->cost.bytes + w->read_bytes;
    w->through[i]++;
    w->nodes[i].n_unanswered += w->cost.reads;
    return 0;
}

/* Which nodes the clients ask. */
struct mix {
    uint32_t n_asked;  /* this many neighbours, by chance */
    uint32_t every_ms; /* the load jumps to the next ones; 0: never */
    uint32_t first;
};

static void offer(struct world *w, uint64_t per_s, struct mix mix, uint32_t ms)
{
    for (uint64_t end_ms = w->now_ms + ms; w->now_ms < end_ms; tick(w)) {
        uint64_t n = (per_s + test_random_u64(&w->random) % 1000) / 1000;
        uint64_t first = mix.first + (mix.every_ms ? w->now_ms / mix.every_ms * mix.n_asked : 0);

        while (n-- > 0)
            request(w,
                    (uint32_t)((first + test_random_u64(&w->random) % mix.n_asked) % w->n_nodes));
    }
}

/* Any ten seconds between the two times, by steps of 0.1 s, have passed `expected` tokens: within
 * 15 %, or within `slack` if that is more. */
static void assert_holds(const struct world *w, uint32_t from_s, uint32_t to_s, uint64_t expected,
                         uint64_t slack)
{
    uint64_t error = max_u64(expected * 15 / 100, slack);

    assert_true(from_s + 10 <= to_s);
    for (uint32_t from = from_s * 10; from + WINDOW_TENTHS <= to_s * 10; from++) {
        uint64_t sum = 0;

        for (uint32_t i = 0; i < WINDOW_TENTHS; i++)
            sum += w->passed[from + i];
        if (sum + error < expected || sum > expected + error)
            fail_msg("%u nodes: %u passed from %.1f s on, not %u +- %u", w->n_nodes, (unsigned)sum,
                     from / 10.0, (unsigned)expected, (unsigned)error);
    }
}

static void test_a_rate_holds_through_any_mix_of_nodes(void **state)
{
    static const uint32_t sizes[] = {1, 3, 12, 50}, jumps_ms[] = {0, 30, 100, 450, 3000};

    for (size_t s = 0; s < ARRAY_LEN(sizes); s++)
        for (size_t j = 0; j < ARRAY_LEN(jumps_ms); j++)
            for (uint32_t n_asked = 1; n_asked <= sizes[s]; n_asked = n_asked * 7 + 1) {
                struct world *w = world_new(sizes[s], 400, 0);

                offer(w, j % 2 ? 4000 : 800, (struct mix){n_asked, jumps_ms[j], 1}, 14000);
                assert_holds(w, 0, 14, 4000, 0);
                free(w);
            }
}

static void test_a_rate_holds_on_all_nodes_at_once_and_each_gets_a_share(void **state)
{
    for (uint32_t delay_ms = 1; delay_ms <= 100; delay_ms *= 10) {
        struct world *w = world_new(50, 1000, 0);

        w->delay_ms = delay_ms;
        offer(w, 10000, (struct mix){.n_asked = 50}, 20000);
        assert_holds(w, 0, 20, 10000, 0);
        for (uint32_t i = 0; i < 50; i++)
            assert_in_range(w->through[i], 200, 800);
        free(w);
    }
}

static void test_a_rate_of_one_holds_on_many_nodes(void **state)
{
    static const uint32_t sizes[] = {1, 3, 5, 12, 50};

    for (size_t s = 0; s < ARRAY_LEN(sizes); s++) {
        struct world *w = world_new(sizes[s], 1, 0);

        offer(w, (uint64_t)100 * sizes[s], (struct mix){.n_asked = sizes[s]}, 30000);
        assert_holds(w, 0, 30, 10, sizes[s] <= 5 ? sizes[s] : 1);
        assert_holds(w, 6, 30, 10, 1);
        free(w);
    }
}

static void test_a_tenant_below_its_rate_is_not_refused(void **state)
{
    static const struct mix mixes[] = {{1, 0, 0}, {3, 0, 0}, {1, 700, 0}};

    for (size_t m = 0; m < ARRAY_LEN(mixes); m++) {
        struct world *w = world_new(3, 1000, 1000000);

        w->cost.bytes = 800;
        offer(w, 800, mixes[m], 10000);
        assert_int_equal(w->n_refused, 0);
        free(w);
    }
}

/* Reads in flight are counted by the size of earlier ones. */
static void test_a_rate_of_bytes_holds_for_writes_and_reads(void **state)
{
    static const uint64_t values[] = {1000, 50000};

    for (uint32_t n_nodes = 2; n_nodes <= 50; n_nodes *= 5)
        for (size_t v = 0; v < 2 * ARRAY_LEN(values); v++) {
            struct world *w = world_new(n_nodes, 0, 1000000);

            w->cost = (struct rate_cost){.bytes = v % 2 ? 10 : values[v / 2], .reads = v % 2};
            w->read_bytes = v % 2 ? values[v / 2] : 0;
            offer(w, 5000, (struct mix){.n_asked = n_nodes}, 16000);
            assert_holds(w, 0, 16, 10000000, n_nodes * values[v / 2]);
            assert_holds(w, 4, 16, 10000000, 0);
            free(w);
        }
}

/* Clients that wait as long as they are told and up to an eighth more, as the library does. Each
 * stays with its node. Returns the longest time that a request has waited. */
static uint32_t obey(struct world *w, uint32_t n_clients, uint32_t ms)
{
    struct {
        uint64_t back_ms;
        uint32_t waited_ms;
    } *clients = calloc(n_clients, sizeof(*clients));
    uint32_t longest_ms = 0;

    assert_non_null(clients);
    for (uint64_t end_ms = w->now_ms + ms; w->now_ms < end_ms; tick(w))
        for (uint32_t i = 0; i < n_clients; i++) {
            uint32_t pause_ms;

            if (clients[i].back_ms > w->now_ms)
                continue;
            w->cost.waited_ms = clients[i].waited_ms;
            pause_ms = request(w, (i + 1) % w->n_nodes);
            pause_ms += (uint32_t)(test_random_u64(&w->random) % (pause_ms / 8 + 1));
            clients[i].back_ms = w->now_ms + pause_ms;
            clients[i].waited_ms = pause_ms ? clients[i].waited_ms + pause_ms : 0;
            longest_ms = (uint32_t)max_u64(longest_ms, clients[i].waited_ms);
        }
    w->cost.waited_ms = 0;
    free(clients);
    return longest_ms;
}

static void test_clients_that_obey_get_the_rate_and_do_not_come_in_a_herd(void **state)
{
    static const struct {
        uint32_t n_nodes, rate, n_clients, delay_ms;
    } cases[] = {{3, 500, 1, 2}, {3, 500, 1, 40}, {3, 100, 60, 2}, {50, 100, 50, 2},
                 {3, 1, 1, 2},   {50, 1, 1, 2},   {50, 1, 20, 2},  {12, 7, 3, 2}};

    for (size_t c = 0; c < ARRAY_LEN(cases); c++) {
        struct world *w = world_new(cases[c].n_nodes, cases[c].rate, 0);

        w->delay_ms = cases[c].delay_ms;
        obey(w, cases[c].n_clients, 20000);
        assert_holds(w, 0, 20, (uint64_t)cases[c].rate * 10, 2);
        assert_in_range(w->n_refused, 1, 20 * 10 * cases[c].n_clients);
        free(w);
    }
}

/* A fair share gives each client a request every second or two. */
static void test_no_request_waits_until_its_time_out_while_new_ones_pass(void **state)
{
    static const struct {
        uint32_t n_nodes, rate, n_clients;
    } cases[] = {{1, 100, 100}, {3, 100, 100}, {3, 100, 200}, {12, 300, 300}, {3, 20, 20}};

    for (size_t c = 0; c < ARRAY_LEN(cases); c++) {
        struct world *w = world_new(cases[c].n_nodes, cases[c].rate, 0);

        assert_in_range(obey(w, cases[c].n_clients, 30000), 1, LIMIT_DEADLINE_DEFAULT_MS * 9 / 10);
        assert_holds(w, 0, 30, (uint64_t)cases[c].rate * 10, 0);
        free(w);
    }
}

static void test_a_long_wait_gains_no_rate(void **state)
{
    for (uint32_t n_nodes = 2; n_nodes <= 50; n_nodes *= 5) {
        struct world *w = world_new(n_nodes, 400, 0);

        w->cost.waited_ms = UINT32_MAX;
        offer(w, 4000, (struct mix){.n_asked = n_nodes}, 14000);
        assert_holds(w, 0, 14, 4000, 0);
        free(w);
    }
}

static void test_refused_requests_are_told_one_time_after_the_other(void **state)
{
    struct world *w = world_new(1, 100, 0);
    uint32_t pause_ms, before_ms;

    while (!(before_ms = request(w, 0)))
        ;
    for (int i = 0; i < 99; i++, before_ms = pause_ms) {
        pause_ms = request(w, 0);
        assert_int_equal(pause_ms, before_ms + 10);
    }
    for (int i = 0; i < 1000; i++)
        assert_in_range(request(w, 0), 1, RATE_SPREAD_MS + RATE_ROUND_MS);
    free(w);
}

static void test_a_value_of_many_seconds_passes_and_is_paid_for(void **state)
{
    struct world *w = world_new(3, 0, 1000);

    w->cost.bytes = 8000;
    obey(w, 1, 39000);
    assert_int_equal(w->through[1], 5);
    assert_in_range(w->n_refused, 5, 25);
    free(w);
}

static void test_a_repeat_goes_first_but_gains_no_rate(void **state)
{
    struct world *w = world_new(3, 100, 0);

    offer(w, 3000, (struct mix){.n_asked = 3}, 2000);
    while (!request(w, 1))
        ;
    w->cost.is_repeat = true;
    assert_int_equal(request(w, 1), 0);
    offer(w, 3000, (struct mix){.n_asked = 3}, 18000);
    assert_holds(w, 4, 20, 1000, 0);
    free(w);
}

static void test_what_is_given_back_can_be_spent_again(void **state)
{
    struct world *w = world_new(1, 2, 0);

    assert_int_equal(request(w, 0), 0);
    assert_int_not_equal(request(w, 0), 0);
    rate_give_back(&w->nodes[0].rate, w->cost);
    assert_int_equal(w->nodes[0].rate.spent[RATE_REQUESTS], 0);
    assert_int_equal(request(w, 0), 0);
    free(w);
}

/* Else the tenant could save up, and other nodes would go without. */
static void test_no_tokens_are_stocked_for_requests_that_another_rate_refuses(void **state)
{
    struct world *w = world_new(3, 10, 1000000);

    w->cost.bytes = 1000;
    offer(w, 5000, (struct mix){.n_asked = 3}, 3000);
    for (uint32_t i = 0; i < 3; i++)
        assert_true(w->nodes[i].rate.purses[RATE_BYTES].credit <= 10000);
    free(w);
}

static void test_nothing_is_sent_while_the_limit_is_not_in_use(void **state)
{
    struct world *w = world_new(12, 100, 100000);
    uint64_t n_posted;

    offer(w, 0, (struct mix){.n_asked = 1}, 1000);
    assert_int_equal(w->n_posted, 0);
    offer(w, 5000, (struct mix){.n_asked = 12}, 2000);
    assert_in_range(w->n_posted, 1, 12 * 2 * 25);
    offer(w, 0, (struct mix){.n_asked = 1}, 3000);
    n_posted = w->n_posted;
    offer(w, 0, (struct mix){.n_asked = 1}, 1000);
    assert_int_equal(w->n_posted, n_posted);
    free(w);
}

static void test_the_rate_holds_when_the_keeper_falls_silent_and_returns(void **state)
{
    struct world *w = world_new(12, 1000, 0);
    struct mix others = {.n_asked = 11, .first = 1};

    offer(w, 5000, others, 7000);
    w->nodes[0].side = 1;
    offer(w, 5000, others, 15000);
    w->nodes[0].side = 0;
    offer(w, 5000, others, 15000);
    assert_holds(w, 0, 37, 10000, 0);
    free(w);
}

static void test_each_side_of_a_cut_gets_the_whole_rate(void **state)
{
    struct world *w = world_new(5, 1000, 0);

    w->nodes[3].side = w->nodes[4].side = 1;
    offer(w, 10000, (struct mix){.n_asked = 5}, 15000);
    assert_holds(w, 0, 15, 20000, 0);
    w->nodes[3].side = w->nodes[4].side = 0;
    offer(w, 10000, (struct mix){.n_asked = 5}, 23000);
    assert_holds(w, 15 + RATE_LEADER_SHUNNED_MS / 1000, 38, 10000, 0);
    free(w);
}

static void test_a_changed_rate_holds_at_once(void **state)
{
    struct world *w = world_new(3, 5000, 0);

    offer(w, 8000, (struct mix){.n_asked = 3}, 2000);
    for (uint32_t i = 0; i < 3; i++)
        rate_set(&w->nodes[i].rate, &(struct wire_limit){.rate = 50}, 3);
    offer(w, 8000, (struct mix){.n_asked = 3}, 12000);
    assert_holds(w, 3, 14, 500, 0);
    free(w);
}

static void test_a_rate_that_has_ended_leaves_no_debt_to_the_next(void **state)
{
    struct world *w = world_new(1, 0, 1);
    struct rate *r = &w->nodes[0].rate;

    w->cost.bytes = 1 << 20;
    offer(w, 1000, (struct mix){.n_asked = 1}, 500);
    assert_int_equal(w->through[0], 1);
    rate_set(r, &(struct wire_limit){.quota_bytes = 1}, 1);
    rate_set(r, &(struct wire_limit){.byte_rate = 1000}, 1);
    w->cost.bytes = 10;
    w->n_refused = 0;
    offer(w, 20, (struct mix){.n_asked = 1}, 5000);
    assert_int_equal(w->n_refused, 0);
    free(w);
}

static void test_a_raised_rate_tells_no_pause_of_the_old_one(void **state)
{
    struct world *w = world_new(3, 0, 1000);

    w->cost.bytes = 2000000;
    obey(w, 1, 1000);
    assert_true(request(w, 1) > 30000);
    for (uint32_t i = 0; i < 3; i++)
        rate_set(&w->nodes[i].rate, &(struct wire_limit){.byte_rate = 10000000}, 3);
    assert_in_range(request(w, 1), 1, RATE_ROUND_MS + RATE_SPREAD_MS);
    free(w);
}

static void test_the_highest_figures_overflow_nothing(void **state)
{
    struct world *w = world_new(1, LIMIT_RATE_MAX, LIMIT_BYTE_RATE_MAX);
    struct wire_rate_ask most = {.measure = RATE_BYTES, .wants = UINT64_MAX, .least = UINT64_MAX};
    struct rate *r = &w->nodes[0].rate;

    assert_int_equal(rate_grant(r, 1, &most).tokens, LIMIT_BYTE_RATE_MAX / 2);
    most.owed = INT64_MAX;
    for (int i = 0; i < 9; i++)
        assert_int_equal(rate_grant(r, 1, &most).tokens, 0);
    most.owed = INT64_MIN;
    assert_int_equal(rate_grant(r, UINT64_MAX / 2, &most).tokens, LIMIT_BYTE_RATE_MAX / 2);
    free(w);
}

/* Packs and unpacks. *msg then points into the arena. */
static int carry(struct wire_peer *msg, struct arena *arena)
{
    struct buf out = {0};
    int rc;

    assert_int_equal(wire_peer_pack(msg, &out), 0);
    rc = wire_peer_unpack(slice_from(buf_slice(&out), LIMIT_FRAME_HEADER_BYTES), arena, msg);
    buf_deinit(&out);
    return rc;
}

static void test_asks_and_grants_cross_the_wire(void **state)
{
    struct wire_rate_ask asked = {.limit = 9, .measure = 1, .owed = -5, .wants = 7, .least = 3};
    struct wire_rate_grant granted = {.limit = 9, .tokens = 6, .is_open = true, .debt_ms = 4};
    struct wire_peer msg = {.type = PEER_RATES, .u.rates = {.asks = &asked, .n_asks = 1}};
    struct arena arena;

    arena_init(&arena, SIZE_MAX);
    assert_int_equal(carry(&msg, &arena), 0);
    assert_true(msg.type == PEER_RATES && msg.u.rates.asks[0].owed == -5);
    msg = (struct wire_peer){.type = PEER_RATES_REPLY,
                             .u.rates_reply = {.grants = &granted, .n_grants = 1}};
    assert_int_equal(carry(&msg, &arena), 0);
    assert_true(msg.type == PEER_RATES_REPLY && msg.u.rates_reply.grants[0].debt_ms == 4);
    granted.measure = RATE_MEASURES; /* it indexes an array */
    msg.u.rates_reply.grants = &granted;
    assert_true(carry(&msg, &arena) < 0);
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_rate_holds_through_any_mix_of_nodes),
        cmocka_unit_test(test_a_rate_holds_on_all_nodes_at_once_and_each_gets_a_share),
        cmocka_unit_test(test_a_rate_of_one_holds_on_many_nodes),
        cmocka_unit_test(test_a_tenant_below_its_rate_is_not_refused),
        cmocka_unit_test(test_a_rate_of_bytes_holds_for_writes_and_reads),
        cmocka_unit_test(test_clients_that_obey_get_the_rate_and_do_not_come_in_a_herd),
        cmocka_unit_test(test_no_request_waits_until_its_time_out_while_new_ones_pass),
        cmocka_unit_test(test_a_long_wait_gains_no_rate),
        cmocka_unit_test(test_refused_requests_are_told_one_time_after_the_other),
        cmocka_unit_test(test_a_value_of_many_seconds_passes_and_is_paid_for),
        cmocka_unit_test(test_a_repeat_goes_first_but_gains_no_rate),
        cmocka_unit_test(test_what_is_given_back_can_be_spent_again),
        cmocka_unit_test(test_no_tokens_are_stocked_for_requests_that_another_rate_refuses),
        cmocka_unit_test(test_nothing_is_sent_while_the_limit_is_not_in_use),
        cmocka_unit_test(test_the_rate_holds_when_the_keeper_falls_silent_and_returns),
        cmocka_unit_test(test_each_side_of_a_cut_gets_the_whole_rate),
        cmocka_unit_test(test_a_changed_rate_holds_at_once),
        cmocka_unit_test(test_a_rate_that_has_ended_leaves_no_debt_to_the_next),
        cmocka_unit_test(test_a_raised_rate_tells_no_pause_of_the_old_one),
        cmocka_unit_test(test_the_highest_figures_overflow_nothing),
        cmocka_unit_test(test_asks_and_grants_cross_the_wire),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
