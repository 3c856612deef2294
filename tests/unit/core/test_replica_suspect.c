/* test_replica_suspect: what a slot answers after its store was accepted as suspect. */
#include "tests/unit/core/story.h"
#include "tests/unit/test.h"

/* A request of n1 to our slot. */
static struct wire_peer request_for(struct story *s, enum wire_peer_type type, uint64_t id,
                                    const struct key *key)
{
    struct wire_peer m = {.type = type, .id = id, .deadline_ms = 1000};
    struct ring_entry entry;
    uint32_t partition = ring_partition(s->ring, ring_token(s->ring, key));

    ring_lookup(s->ring, partition, &entry);
    m.replica.partition = partition;
    m.replica.fence = entry.fence;
    for (uint32_t i = 0; i < entry.n_slots; i++)
        if (entry.slots[i].node == 0) {
            m.replica.slot = i;
            m.replica.incarnation = entry.slots[i].incarnation;
        }
    if (type == PEER_PUT) {
        m.u.put.key = *key;
        m.u.put.state = story_state(version_hlc_from_ms(s->wall_ms), "v");
    } else if (type == PEER_GET) {
        m.u.get.key = *key;
    }
    return m;
}

static void feed(struct story *s, const struct wire_peer *m)
{
    struct event e = {.type = EVENT_PEER};

    e.u.peer.from = (struct addr){.kind = ADDR_LINK, .link = 42};
    e.u.peer.node = 1;
    e.u.peer.msg = m;
    story_step(s, &e);
}

/* Starts on a store that was suspect. Returns a get of a key in a strong bucket. */
static struct wire_peer begin_suspect(struct story *s, uint32_t n_nodes)
{
    struct key key = story_key;
    struct wire_peer get;

    story_start(
        s, &(struct story_options){.n_nodes = n_nodes, .level = LEVEL_STRONG, .was_suspect = true});
    s->kind = BUCKET_STRONG;
    key.bucket = story_order_bucket(s, BUCKET_CREATE, "s", 0);
    get = request_for(s, PEER_GET, 5, &key);
    s->lines[0] = '\0';
    return get;
}

static void test_a_store_that_was_suspect_serves_lww_buckets_only(void **state)
{
    static struct story story;
    struct story *s = &story;
    struct wire_peer get = begin_suspect(s, 3), m = get;

    feed(s, &m);
    story_expect(s, "answer 42 SUSPECT\n");
    m.term = 7;
    feed(s, &m);
    story_expect(s, "answer 42 SUSPECT\n");
    m.type = PEER_PROMISE;
    feed(s, &m);
    story_expect(s, "answer 42 SUSPECT\n");
    m = request_for(s, PEER_PUT, 5, &get.u.get.key);
    m.u.put.state.kind = STATE_STRONG;
    feed(s, &m);
    story_expect(s, "answer 42 SUSPECT\n");
    m = request_for(s, PEER_SCAN, 5, &get.u.get.key);
    m.u.scan.bucket = get.u.get.key.bucket;
    feed(s, &m);
    story_expect(s, "answer 42 SUSPECT\n");
    m = request_for(s, PEER_LEAD, 5, &get.u.get.key);
    m.u.lead = (struct wire_lead){.key = get.u.get.key, .update.kind = UPDATE_GET};
    feed(s, &m);
    story_expect(s, "answer 42 SUSPECT\n");
    m = request_for(s, PEER_GET, 5, &story_key);
    feed(s, &m);
    story_expect(s, "get 1\n");
    story_end(s);
}

/* A slot that joins copies from several; a moved one would stand for this one alone. */
static void test_a_store_that_was_suspect_lets_no_slot_move_away(void **state)
{
    static struct story story;
    struct story *s = &story;
    struct wire_peer m = begin_suspect(s, 4);
    struct ring *old = s->ring;
    struct wire_ring wire = *ring_wire(old);
    struct wire_job job = {.number = 1, .state = JOB_RUNNING, .n_steps = 1, .epoch = wire.epoch};
    struct wire_step move = {.kind = STEP_MOVE, .incarnation = wire.next_incarnation++};
    struct event e = {.type = EVENT_RING};
    struct ring_entry entry;

    while (ring_home(old, move.partition, 0).stay != STAY_READY)
        move.partition++;
    ring_lookup(old, move.partition, &entry);
    move.slot = (uint32_t)ring_entry_slot(&entry, 0);
    while (ring_entry_slot(&entry, ring_member_node(old, move.member)) >= 0)
        move.member++;
    wire.epoch++;
    wire.jobs = &job;
    wire.steps = &move;
    wire.n_jobs = wire.n_steps = 1;
    assert_int_equal(ring_new(&wire, NULL, NULL, &s->ring), 0);
    ring_unref(old);
    e.u.ring.ring = s->ring;
    story_step(s, &e);
    s->lines[0] = '\0';
    m.type = PEER_FILL;
    m.replica = (struct wire_replica){.partition = move.partition,
                                      .slot = move.slot,
                                      .incarnation = entry.slots[move.slot].incarnation,
                                      .fence = entry.fence};
    m.u.fill.step = FILL_SEAL;
    m.u.fill.incarnation = move.incarnation;
    feed(s, &m);
    story_expect(s, "answer 42 SUSPECT\n");
    story_end(s);
}

static void test_a_store_that_was_suspect_counts_where_every_majority_needs_it(void **state)
{
    static struct story s;

    for (uint32_t n_nodes = 1; n_nodes <= 2; n_nodes++) {
        struct wire_peer get = begin_suspect(&s, n_nodes);

        feed(&s, &get);
        story_expect(&s, "get 1\n");
        story_end(&s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_store_that_was_suspect_serves_lww_buckets_only),
        cmocka_unit_test(test_a_store_that_was_suspect_lets_no_slot_move_away),
        cmocka_unit_test(test_a_store_that_was_suspect_counts_where_every_majority_needs_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
