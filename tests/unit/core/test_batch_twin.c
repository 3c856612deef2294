/* test_batch_twin: two clusters get the same requests and faults. One makes batches and the other
 * does not. All their answers must be the same bytes, for as many puts between nodes. */
#include "server/base/prng.h"
#include "server/core/request/op.h"
#include "tests/unit/core/fill_scene.h"

#define SEEDS 12u
#define ROUNDS 600u
#define KEYS 6u
#define PIPELINE_KEYS 8u /* beyond those */
#define LATE_MS 1500u    /* beyond the deadline of all requests here */

/* One of the twins. Both draw the same numbers. */
struct twin {
    struct cluster *c;
    struct prng prng;
    struct buf answers;  /* of this round, packed */
    uint32_t buckets[3]; /* lww, strong, and one that is dropped */
    uint32_t n_corrupt, n_unknown, n_no_quorum;
    char text[32];
    /* The answers to a pipeline may come in another order, and so with other times. */
    bool is_in_pipeline;
    struct buf by_id[CLUSTER_BESIDE_MAX];
    uint32_t n_together; /* pipelines of which batches have taken several requests */
};

static uint32_t draw(struct twin *t, uint32_t n)
{
    return (uint32_t)(prng_next(&t->prng) % n);
}

static void note_answer(struct cluster *c, const struct wire_response *res)
{
    struct twin *t = c->ctx;
    struct wire_response timeless = *res;

    timeless.hlc = timeless.now = 0;
    if (t->is_in_pipeline)
        assert_int_equal(wire_response_pack(&timeless, &t->by_id[res->id % CLUSTER_BESIDE_MAX]), 0);
    else
        assert_int_equal(wire_response_pack(res, &t->answers), 0);
    t->n_corrupt += res->error.code == ERR_CORRUPT;
    t->n_unknown += res->error.code == ERR_UNKNOWN_OUTCOME;
    t->n_no_quorum += res->error.code == ERR_NO_QUORUM;
}

static void twin_begin(struct twin *t, uint64_t seed, uint32_t replicas, bool batches)
{
    /* Comparisons would repair the twins at different times, since they draw their pauses. */
    struct cluster_options options = {
        .replicas = replicas, .batches = batches, .never_compares = true};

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

    get.deadline_ms += 100; /* answers that are due together have no order */
    t->c->hung[node] = true;
    cluster_request_beside(t->c, node, 0, &put);
    cluster_settle(t->c);
    cluster_request_beside(t->c, node, 1, &get);
    cluster_settle(t->c);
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

/* Only writes share a key: a get has no order among the requests that overlap it. */
static void send_pipeline(struct twin *t, uint32_t node, uint32_t n)
{
    const struct worker *w = t->c->workers[node];
    uint32_t written = draw(t, 1u << PIPELINE_KEYS), read = 0, n_ops = 0;

    t->c->is_gathering = true;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t k = draw(t, PIPELINE_KEYS);
        enum wire_op op = !(written >> k & 1) ? OP_GET : draw(t, 4) ? OP_PUT : OP_DELETE;
        struct wire_request r = draw_request(t, op, cluster_key(KEYS + k, t->text));

        if (read >> k & 1)
            continue;
        read |= (uint32_t)(op == OP_GET) << k;
        r.hlc = 0;
        memset(t->c->workers[node]->shares, 0, sizeof(w->shares));
        cluster_request_beside(t->c, node, i, &r);
    }
    for (uint32_t i = 0; i < w->ops_high; i++)
        n_ops += w->ops[i].used;
    t->n_together += w->ops_used > n_ops + 1;
    cluster_send_batches(t->c, node);
}

/* Several requests of one wake-up, while another node is well, full, silent, down or going down. */
static void pipeline(struct twin *t)
{
    uint32_t node = draw(t, CLUSTER_NODES), other = (node + 1 + draw(t, 2)) % CLUSTER_NODES;
    enum {
        FULL,
        SILENT,
        DOWN,
        GOING_DOWN,
        N_FATES = 8
    } fate = draw(t, N_FATES);
    /* Only an ordinary write renews a clock's lease that has run out. */
    struct wire_request renewal = {.op = OP_DELETE,
                                   .key = cluster_key(KEYS + PIPELINE_KEYS, t->text)};
    struct cluster *c = t->c;

    cluster_pass(c, LIMIT_CLOCK_AHEAD_MS); /* no clock is ahead any more */
    cluster_request(c, node, &renewal);
    cluster_await_answer(c);
    t->is_in_pipeline = true;
    store_mem_set_full(c->stores[other], fate == FULL);
    c->cut[other] = fate == SILENT || fate == DOWN || fate == GOING_DOWN;
    cluster_tell_link(c, node, other, fate != DOWN);
    send_pipeline(t, node, 2 + draw(t, CLUSTER_BESIDE_MAX - 1));
    if (fate == GOING_DOWN)
        cluster_tell_link(c, node, other, false);
    cluster_settle(c);
    cluster_pass(c, LATE_MS);
    c->cut[other] = t->is_in_pipeline = false;
    store_mem_set_full(c->stores[other], false);
    cluster_tell_link(c, node, other, true);
    for (struct buf *b = t->by_id; b < t->by_id + CLUSTER_BESIDE_MAX; b++) {
        buf_append(&t->answers, b->data, b->len);
        b->len = 0;
    }
    /* Each message of a batch has told its receiver the time of the batch's last write. */
    for (uint32_t i = 0; i < CLUSTER_NODES; i++)
        clock_adopt(&c->workers[i]->clock, c->wall_ms, version_hlc_from_ms(c->wall_ms));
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
    uint32_t what = draw(t, 48);

    /* Both twins are to draw the same lots for the slots that they ask, and to find no key hot:
     * a batch does not count the gets that need one slot. */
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
    else if (what > 43)
        pipeline(t);
    else if (what > 40)
        diverge(t, key);
    else if (t->c->options.replicas == 1 && round > ROUNDS * 3 / 4) /* nobody can heal it */
        store_mem_corrupt(t->c->stores[owner_of(t, key)], ring_token(t->c->ring, &key), &key);
}

static void test_both_ways_give_the_same_answers(void **state)
{
    uint32_t n_corrupt = 0, n_unknown = 0, n_no_quorum = 0, n_together = 0;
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
            assert_int_equal(twins[0].c->n_sent[PEER_PUT], twins[1].c->n_sent[PEER_PUT]);
        }
        assert_int_equal(twins[0].c->n_batch_reads, 0);
        assert_true(twins[1].c->n_batch_reads > ROUNDS / 4);
        n_together += twins[1].n_together;
        n_corrupt += twins[1].n_corrupt;
        n_unknown += twins[1].n_unknown;
        n_no_quorum += twins[1].n_no_quorum;
        n_repairs += worker_counters(twins[1].c->workers[0])->n_read_repairs;
        for (int i = 0; i < 2; i++) {
            cluster_free(twins[i].c);
            buf_deinit(&twins[i].answers);
            for (uint32_t k = 0; k < CLUSTER_BESIDE_MAX; k++)
                buf_deinit(&twins[i].by_id[k]);
        }
    }
    assert_true(n_corrupt > 0 && n_unknown > 0 && n_no_quorum > 0 && n_repairs > 0);
    assert_true(n_together > 10 * SEEDS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_both_ways_give_the_same_answers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
