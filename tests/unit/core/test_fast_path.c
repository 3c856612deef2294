/* test_fast_path: two clusters get the same requests and faults. One may take the fast path and the
 * other may not. All their answers must be the same bytes, for as many gets and puts between
 * nodes. */
#include "server/base/prng.h"
#include "server/core/request/op.h"
#include "tests/unit/core/fill_scene.h"

#define SEEDS 12u
#define ROUNDS 600u
#define KEYS 6u
#define LATE_MS 1500u /* beyond the deadline of all requests here */

/* One of the twins. Both draw the same numbers. */
struct twin {
    struct cluster *c;
    struct prng prng;
    struct buf answers;  /* of this round, packed */
    uint32_t buckets[3]; /* lww, strong, and one that is dropped */
    uint32_t n_corrupt, n_unknown, n_no_quorum;
    char text[32];
};

static uint32_t draw(struct twin *t, uint32_t n)
{
    return (uint32_t)(prng_next(&t->prng) % n);
}

static void note_answer(struct cluster *c, const struct wire_response *res)
{
    struct twin *t = c->ctx;

    assert_int_equal(wire_response_pack(res, &t->answers), 0);
    t->n_corrupt += res->error.code == ERR_CORRUPT;
    t->n_unknown += res->error.code == ERR_UNKNOWN_OUTCOME;
    t->n_no_quorum += res->error.code == ERR_NO_QUORUM;
}

static void twin_begin(struct twin *t, uint64_t seed, uint32_t replicas, bool is_short)
{
    struct cluster_options options = {
        .replicas = replicas, .slow_path_only = !is_short, .glances = is_short};

    *t = (struct twin){.c = cluster_new(&options), .buckets = {BUCKET_DEFAULT}};
    t->c->ctx = t;
    t->c->on_reply = note_answer;
    prng_init(&t->prng, seed);
    buf_init(&t->answers);
    t->buckets[1] = cluster_create_strong(t->c, "strong", 0);
    t->buckets[2] = cluster_order_bucket(t->c, BUCKET_CREATE, "gone", 0);
    cluster_order_bucket(t->c, BUCKET_DROP, "gone", 0);
    cluster_start(t->c);
}

static struct key draw_key(struct twin *t)
{
    struct key key = cluster_key(draw(t, KEYS), t->text);

    key.bucket = t->buckets[draw(t, 20) == 0 ? 2 : draw(t, 4) == 0];
    return key;
}

static struct ring_entry entry_of(struct twin *t, struct key key)
{
    struct ring_entry entry;

    ring_lookup(t->c->ring, ring_locate(t->c->ring, &key).partition, &entry);
    return entry;
}

static uint32_t owner_of(struct twin *t, struct key key)
{
    return entry_of(t, key).slots[0].node;
}

/* Some lengths lie around the most that an operation holds inline. */
static struct slice draw_value(struct twin *t)
{
    static const char text[2 * OP_INLINE_BYTES] = "0123456789abcdefghij";

    return slice_of(text + draw(t, 10), draw(t, 11) + (draw(t, 3) ? 0 : OP_INLINE_BYTES - 12));
}

static struct wire_request draw_request(struct twin *t, enum wire_op op, struct key key)
{
    struct wire_request r = {.op = op, .key = key, .deadline_ms = 1000, .level = draw(t, 4)};

    if (draw(t, 4) == 0) /* some of these are too far ahead to be adopted */
        r.hlc = version_hlc_from_ms(t->c->wall_ms + draw(t, 2 * LIMIT_CLOCK_AHEAD_MS));
    if (op == OP_PUT) {
        r.value = draw_value(t);
        r.u.life.ttl_ms = draw(t, 3) ? 0 : 1 + draw(t, 300);
    }
    if (op != OP_GET && draw(t, 20) == 0)
        r.until = 1;
    return r;
}

/* ---- what happens in a round --------------------------------------------------------------- */

static void request(struct twin *t, enum wire_op op, struct key key)
{
    struct wire_request r = draw_request(t, op, key);

    cluster_request(t->c, draw(t, 3) ? owner_of(t, key) : draw(t, CLUSTER_NODES), &r);
    cluster_await_answer(t->c);
}

/* The get meets a write that is not durable; the disk may come back too late for both. */
static void hang_disk(struct twin *t, struct key key)
{
    struct wire_request put = draw_request(t, OP_PUT, key), get = draw_request(t, OP_GET, key);
    uint32_t node = owner_of(t, key);

    t->c->hung[node] = true;
    cluster_request_beside(t->c, node, 0, &put);
    cluster_request_beside(t->c, node, 1, &get);
    cluster_pass(t->c, draw(t, 2) ? CLUSTER_TICK_MS : LATE_MS);
    buf_append(&t->answers, "sync", 4);
    cluster_sync(t->c, node);
    cluster_pass(t->c, LATE_MS);
}

/* The next put is superseded, and is stamped anew. */
static void write_from_the_future(struct twin *t, struct key key)
{
    struct state state = {.kind = STATE_LWW,
                          .version = {version_hlc_from_ms(t->c->wall_ms + 2000), 1}};
    struct ring_entry entry;

    key.bucket = BUCKET_DEFAULT;
    entry = entry_of(t, key);
    for (uint32_t s = 0; s < entry.n_slots; s++)
        cluster_write_state(t->c, entry.slots[s].node, key, state);
    request(t, OP_PUT, key);
}

/* One replica has a write that the others lack, so the get may fetch it and write it back. */
static void diverge(struct twin *t, struct key key)
{
    struct ring_entry entry;
    struct slice value = draw_value(t);
    uint32_t node;

    key.bucket = BUCKET_DEFAULT;
    entry = entry_of(t, key);
    node = entry.slots[draw(t, entry.n_slots)].node;
    cluster_write_record(t->c, node, key, 0, value, draw(t, 4) == 0);
    request(t, OP_GET, key);
}

/* Node 0 has lost one or both of the others, and may not have noticed yet. */
static void lose_nodes(struct twin *t, struct key key)
{
    uint32_t first = 1 + draw(t, 2), is_known = draw(t, 2);

    key.bucket = BUCKET_DEFAULT;
    for (uint32_t node = first; node < CLUSTER_NODES; node++) {
        t->c->cut[node] = true;
        cluster_tell_link(t->c, 0, node, !is_known);
    }
    for (uint32_t i = 0; i < 2; i++) {
        struct wire_request r = draw_request(t, i ? OP_GET : OP_PUT, key);

        cluster_request(t->c, 0, &r);
        cluster_await_answer(t->c);
    }
    for (uint32_t node = first; node < CLUSTER_NODES; node++) {
        t->c->cut[node] = false;
        cluster_tell_link(t->c, 0, node, true);
    }
}

/* As another coordinator. Some name a partition that is not the key's. */
static void ask_slot(struct twin *t, struct key key)
{
    struct wire_peer msg = {.type = PEER_GET, .u.get = {.key = key, .brief = draw(t, 2)}};
    uint32_t partition = ring_locate(t->c->ring, &key).partition;

    cluster_ask(t->c, partition ^ (draw(t, 10) == 0), 0, &msg);
    assert_int_equal(wire_peer_pack(&t->c->hand, &t->answers), 0);
}

static void play_round(struct twin *t, uint32_t round)
{
    struct key key = draw_key(t);
    uint32_t what = draw(t, 44);

    /* The slow path draws lots for the slots that it asks. Both twins are to draw the same,
     * and to find no key hot: only the slow path counts its gets. */
    cluster_pass(t->c, 1);
    for (uint32_t i = 0; i < CLUSTER_NODES; i++) {
        prng_init(&t->c->workers[i]->prng, round);
        memset(t->c->workers[i]->shares, 0, sizeof(t->c->workers[i]->shares));
    }
    t->answers.len = 0;
    if (what < 16)
        request(t, OP_GET, key);
    else if (what < 28)
        request(t, what < 25 ? OP_PUT : OP_DELETE, key);
    else if (what < 33)
        ask_slot(t, key);
    else if (what < 37)
        cluster_pass(t->c, draw(t, 200));
    else if (what == 37)
        hang_disk(t, key);
    else if (what == 38)
        write_from_the_future(t, key);
    else if (what == 40)
        lose_nodes(t, key);
    else if (what > 40)
        diverge(t, key);
    else if (t->c->options.replicas == 1 && round > ROUNDS * 3 / 4) /* nobody can heal it */
        store_mem_corrupt(t->c->stores[owner_of(t, key)], ring_token(t->c->ring, &key), &key);
}

static void test_both_ways_give_the_same_answers(void **state)
{
    uint32_t n_corrupt = 0, n_unknown = 0, n_no_quorum = 0;
    uint64_t n_repairs = 0;

    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct twin twins[2];

        for (int i = 0; i < 2; i++)
            twin_begin(&twins[i], seed, 1 + (uint32_t)(seed % 3), i);
        for (uint32_t round = 0; round < ROUNDS; round++) {
            play_round(&twins[0], round);
            play_round(&twins[1], round);
            if (!slice_equal(buf_slice(&twins[0].answers), buf_slice(&twins[1].answers)))
                fail_msg("the answers differ in round %u of seed %u", round, (unsigned)seed);
            assert_int_equal(twins[0].c->n_sent[PEER_GET], twins[1].c->n_sent[PEER_GET]);
            assert_int_equal(twins[0].c->n_sent[PEER_PUT], twins[1].c->n_sent[PEER_PUT]);
        }
        assert_int_equal(twins[0].c->n_short, 0);
        assert_true(twins[1].c->n_short > ROUNDS / 4);
        n_corrupt += twins[1].n_corrupt;
        n_unknown += twins[1].n_unknown;
        n_no_quorum += twins[1].n_no_quorum;
        n_repairs += worker_counters(twins[1].c->workers[0])->n_read_repairs;
        for (int i = 0; i < 2; i++) {
            cluster_free(twins[i].c);
            buf_deinit(&twins[i].answers);
        }
    }
    assert_true(n_corrupt > 0 && n_unknown > 0 && n_no_quorum > 0 && n_repairs > 0);
}

/* ---- slots that may not take it ------------------------------------------------------------ */

/* True if a get at `one` would take the fast path on the node. */
static bool is_short(struct cluster *c, uint32_t node)
{
    struct wire_request r = {.op = OP_GET, .level = LEVEL_ONE, .key = key_of(c, 0)};
    struct event in = {.type = EVENT_REQUEST, .u.request.request = &r};
    struct fast_read g;

    return worker_wants_fast_read(c->workers[node], &in, &g);
}

static void test_a_sealed_slot_goes_the_long_way(void **state)
{
    struct scene s = scene_new();

    begin_step(s.c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(s.c);
    assert_true(is_short(s.c, s.from));
    permit(s.c, s.to, 10000);
    await_phase(s.c, s.to, FILL_READY);
    assert_false(is_short(s.c, s.from));
    assert_false(is_short(s.c, s.to));
    cluster_free(s.c);
}

static void test_a_slot_beside_a_joining_one_goes_the_long_way(void **state)
{
    struct scene s = scene_new();

    assert_true(is_short(s.c, s.from));
    begin_step(s.c, STEP_GROW, 2, s.to, MOVED);
    cluster_publish_all(s.c);
    assert_false(is_short(s.c, s.from));
    cluster_free(s.c);
}

static void test_a_suspect_or_stopping_node_goes_the_long_way(void **state)
{
    struct scene s = scene_new();
    struct worker *w = s.c->workers[s.from];

    w->nodes[w->node].was_suspect = true;
    assert_false(is_short(s.c, s.from));
    w->nodes[w->node].was_suspect = false;
    assert_true(is_short(s.c, s.from));
    cluster_step(s.c, s.from, &(struct event){.type = EVENT_STOP});
    assert_false(is_short(s.c, s.from));
    cluster_free(s.c);
}

/* ---- quorum gets ---------------------------------------------------------------------------- */

static struct cluster *three_replicas(void)
{
    struct cluster *c =
        cluster_new(&(struct cluster_options){.glances = true, .never_compares = true});

    cluster_start(c);
    return c;
}

/* Through node 0. Its answer comes in c->beside[number]. */
static void quorum_get(struct cluster *c, uint32_t number, uint32_t key)
{
    char text[32];
    struct wire_request r = {.op = OP_GET, .level = LEVEL_QUORUM, .key = cluster_key(key, text)};

    cluster_request_beside(c, 0, number, &r);
}

static void test_a_quorum_get_reads_its_own_slot_in_place_and_asks_one_other(void **state)
{
    struct cluster *c = three_replicas();

    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        cluster_write_key(c, node, 1, 0, "v");
    quorum_get(c, 0, 1);
    assert_int_equal(c->n_short, 1);
    assert_int_equal(c->workers[0]->pendings_high, 0);
    assert_false(c->beside[0].done);
    cluster_settle(c);
    assert_int_equal(c->n_sent[PEER_GET], 1);
    assert_string_equal(c->beside[0].value, "v");
    assert_int_equal(c->beside[0].replicas, 2);
    cluster_free(c);
}

static void test_a_hot_key_is_not_read_before_it_is_coalesced(void **state)
{
    struct cluster *c = three_replicas();

    for (uint32_t i = 1; i <= HOT_DETECTOR_MAX; i++) {
        uint64_t n_short = c->n_short;

        quorum_get(c, 0, 1);
        assert_int_equal(c->n_short - n_short, i < HOT_DETECTOR_THRESHOLD);
        cluster_settle(c);
        assert_true(c->beside[0].done);
    }
    cluster_free(c);
}

static void test_a_get_that_is_refused_for_overload_is_not_read(void **state)
{
    struct cluster *c = three_replicas();

    c->workers[0]->reads.limit = 1;
    quorum_get(c, 0, 1);
    quorum_get(c, 1, 2);
    assert_int_equal(c->n_short, 1);
    assert_int_equal(c->beside[1].error, ERR_OVERLOADED);
    assert_true(c->workers[0]->reads.full); /* so the limit can grow */
    cluster_settle(c);
    cluster_free(c);
}

static void test_a_pipeline_asks_one_other_node_whatever_its_primaries(void **state)
{
    struct cluster *c = three_replicas();
    uint32_t first = c->n;

    for (uint32_t key = 0; key < CLUSTER_BESIDE_MAX; key++)
        quorum_get(c, key, key);
    assert_int_equal(c->n - first, CLUSTER_BESIDE_MAX);
    for (uint32_t i = first; i < c->n; i++)
        assert_int_equal(c->queue[i].to, c->queue[first].to);
    cluster_settle(c);
    cluster_free(c);
}

/* ---- batches ------------------------------------------------------------------------------- */

static void test_a_timer_that_is_due_waits_for_the_last_step_of_a_batch(void **state)
{
    struct scene s = scene_new();
    struct wire_request put = {.op = OP_PUT, .key = key_of(s.c, 0), .deadline_ms = 1000};
    struct wire_request ping = {.op = OP_PING, .id = 1};
    struct event in = {.type = EVENT_REQUEST, .is_in_batch = true, .u.request.request = &ping};

    s.c->hung[s.from] = true;
    cluster_request_beside(s.c, s.from, 0, &put);
    s.c->now_ms += LATE_MS;
    s.c->answer.done = false;
    cluster_step(s.c, s.from, &in);
    assert_true(s.c->answer.done && !s.c->beside[0].done);
    cluster_step(s.c, s.from, &(struct event){.type = EVENT_TICK});
    assert_true(s.c->beside[0].done);
    cluster_free(s.c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_both_ways_give_the_same_answers),
        cmocka_unit_test(test_a_sealed_slot_goes_the_long_way),
        cmocka_unit_test(test_a_slot_beside_a_joining_one_goes_the_long_way),
        cmocka_unit_test(test_a_suspect_or_stopping_node_goes_the_long_way),
        cmocka_unit_test(test_a_quorum_get_reads_its_own_slot_in_place_and_asks_one_other),
        cmocka_unit_test(test_a_hot_key_is_not_read_before_it_is_coalesced),
        cmocka_unit_test(test_a_get_that_is_refused_for_overload_is_not_read),
        cmocka_unit_test(test_a_pipeline_asks_one_other_node_whatever_its_primaries),
        cmocka_unit_test(test_a_timer_that_is_due_waits_for_the_last_step_of_a_batch),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
