/* test_txn_sweeper: transactions whose coordinator has stopped after the commit, and that no
 * request meets. B sweeps their decisions.
 */
#include "proto/level.h"
#include "server/core/ring/buckets.h"
#include "server/core/txn/sweeper.h"
#include "tests/unit/core/txn_scene.h"

#define PERIOD_MS 3200u
/* One period to grow old and be missed, one to be found, and time to finish. */
#define SWEPT_MS (3 * PERIOD_MS)
#define PURGE_AGE_MS 1000u

static uint32_t n_reads;

static int setup(void **state)
{
    *state = txn_scene_new(&(struct cluster_options){.outcome_ms = PERIOD_MS});
    return 0;
}

#define SWEEPER_TEST(f) cmocka_unit_test_setup_teardown(f, setup, txn_scene_teardown)

static uint64_t n_swept(const struct txn_scene *s)
{
    uint64_t n = 0;

    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        n += strong_stats_of(s->strong, node).n_txn_swept;
    return n;
}

static void await_swept(struct txn_scene *s, uint64_t n)
{
    for (uint32_t ms = 0; ms < 10 * SWEPT_MS && n_swept(s) < n; ms += CLUSTER_TICK_MS)
        cluster_pass(s->c, CLUSTER_TICK_MS);
    assert_int_equal(n_swept(s), n);
}

static void stop_coordinator(struct txn_scene *s)
{
    cluster_restart(s->c, C);
    cluster_judge_clock(s->c, C, true);
    txn_mend(s);
}

/* Commits the items, and leaves their intents. */
static void abandon(struct txn_scene *s, const char *items)
{
    txn_lose(s, PEER_LEAD, UPDATE_APPLY, NULL);
    assert_string_equal(txn_ask(s, C, items), "done");
    stop_coordinator(s);
    assert_string_equal(txn_decision(s, 0), "committed");
}

static void assert_stays_committed(struct txn_scene *s)
{
    cluster_pass(s->c, 2 * SWEPT_MS);
    assert_string_equal(txn_decision(s, 0), "committed");
}

/* A node that has restarted refuses the old term, and gets the first write by repair. */
static void assert_gets_closed(struct txn_scene *s)
{
    await_swept(s, 1);
    assert_string_equal(txn_decision(s, 0), "closed");
    cluster_pass(s->c, 2 * CLUSTER_COMPARE_MS);
}

/* A chosen record from long ago. */
static struct state old_state(const struct txn_scene *s, struct slice value, uint64_t expires_ms)
{
    uint64_t hlc = strong_now(s->strong) - ((uint64_t)SWEPT_MS << 16);

    return (struct state){.kind = STATE_STRONG,
                          .version = {hlc, hlc},
                          .origin = {hlc, hlc},
                          .expires_ms = expires_ms,
                          .value = value};
}

static void write_all(struct txn_scene *s, struct key key, struct state state)
{
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        cluster_write_state(s->c, node, key, state);
}

static void write_decision(struct txn_scene *s, uint32_t list, uint32_t number,
                           enum decision_kind kind, uint64_t expires_ms)
{
    struct wire_id id = {
        {(uint8_t)(list >> 8), (uint8_t)list, (uint8_t)(number >> 8), (uint8_t)number}};
    uint8_t key[DECISION_KEY_BYTES], value[DECISION_HEAD_BYTES];
    uint8_t *end = decision_write(&(struct decision){.kind = kind}, value);

    write_all(s, decision_key(&id, 0, key),
              old_state(s, slice_of(value, (size_t)(end - value)), expires_ms));
}

/* ---- finishing ----------------------------------------------------------------------------- */

static void intents_of_the_shared_ring_are_applied_without_a_scan(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a2 5");
    abandon(s, "put a 1; del a2");
    assert_string_equal(txn_held(s, "a"), "->1");
    txn_count(s);
    assert_gets_closed(s);
    assert_string_equal(txn_held(s, "a"), "1");
    assert_string_equal(txn_held(s, "a2"), "x");
    assert_int_equal(s->c->n_sent[PEER_SCAN], 0);
}

static void places_above_255_are_finished_by_readers_and_by_the_sweeper(void **state)
{
    struct txn_scene *s = *state;
    char items[16 * 300] = "";

    cluster_set_level(s->c, LEVEL_LARGE_TXN);
    txn_publish(s);
    for (uint32_t i = 0; i < 300; i++)
        test_note(items, sizeof items, "%sput a%03u %u", i ? ";" : "", i, i);
    abandon(s, items);
    assert_held(s, "a298", "->298");
    assert_string_equal(txn_read(s, A, "a299"), "299");
    assert_int_equal(n_swept(s), 0);
    assert_gets_closed(s);
    assert_held(s, "a042", "42");
    assert_held(s, "a298", "298");
}

static void intents_of_own_partitions_are_finished_by_scans(void **state)
{
    struct txn_scene *s = *state;

    abandon(s, "put a 1; put o 2; put p 3");
    assert_gets_closed(s);
    assert_string_equal(txn_held(s, "a"), "1");
    assert_string_equal(txn_held(s, "o"), "2");
    assert_string_equal(txn_held(s, "p"), "3");
}

static void a_scan_goes_on_over_pages_and_a_split(void **state)
{
    struct txn_scene *s = *state;
    char name[16];

    for (uint32_t i = 0; i <= LIMIT_SCAN_PAGE_RECORDS; i++) {
        snprintf(name, sizeof name, "o1-%u", i);
        write_all(s, txn_key(s, name), old_state(s, slice_str("v"), 0));
    }
    abandon(s, "put o2 1; put o8 2");
    own_ring_split(&s->c->ring, s->own, "o5");
    cluster_publish_all(s->c);
    assert_gets_closed(s);
    assert_string_equal(txn_held(s, "o2"), "1");
    assert_string_equal(txn_held(s, "o8"), "2");
}

static void a_merge_hides_no_intent(void **state)
{
    struct txn_scene *s = *state;

    own_ring_split(&s->c->ring, s->own, "o5");
    cluster_publish_all(s->c);
    cluster_pass(s->c, 100);
    abandon(s, "put a 0; put o2 1; put o8 2");
    own_ring_merge(&s->c->ring, s->own, "o5");
    cluster_publish_all(s->c);
    assert_gets_closed(s);
    assert_string_equal(txn_held(s, "o2"), "1");
    assert_string_equal(txn_held(s, "o8"), "2");
}

static void one_scan_serves_all_decisions_that_are_held(void **state)
{
    struct txn_scene *s = *state;
    char items[32];

    txn_lose(s, PEER_LEAD, UPDATE_APPLY, NULL);
    for (uint32_t i = 0; i < 12; i++) {
        snprintf(items, sizeof items, "put o%u 1; put o%u-2 2", i, i);
        assert_string_equal(txn_ask(s, C, items), "done");
    }
    stop_coordinator(s);
    txn_count(s);
    await_swept(s, 12);
    assert_in_range(s->c->n_sent[PEER_SCAN], 1, 2); /* they may be found in two periods */
}

static void a_dropped_interval_counts_as_finished(void **state)
{
    struct txn_scene *s = *state;
    struct key key = txn_key(s, "p");

    abandon(s, "put o 1; put p 2");
    own_ring_drop(&s->c->ring, ring_locate(s->c->ring, &key).partition);
    cluster_publish_all(s->c);
    assert_gets_closed(s);
    assert_string_equal(txn_held(s, "o"), "1");
}

static void drop_bucket(struct cluster *c, const char *name)
{
    struct wire_bucket_request order = {.order = BUCKET_DROP, .bucket.name = slice_str(name)};
    struct wire_ring wire;
    uint32_t id;

    for (uint32_t p = 0; p < ring_wire(c->ring)->n_partitions; p++)
        if (ring_bound(c->ring, p))
            own_ring_drop(&c->ring, p);
    wire = *ring_wire(c->ring);
    wire.n_bounds = 0;
    wire.epoch++;
    assert_int_equal(buckets_change(&wire, &order, &c->ring_arena, &id), 0);
    cluster_set_ring(c, &wire);
}

static void a_decision_outlives_the_last_strong_bucket_and_is_closed(void **state)
{
    static const char *const names[] = {"own", "strong", "other"};
    struct txn_scene *s = *state;

    abandon(s, "put a 1; put o 2");
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        drop_bucket(s->c, names[i]);
    assert_false(ring_has_strong_bucket(s->c->ring));
    cluster_publish_all(s->c);
    cluster_restart(s->c, B);
    cluster_judge_clock(s->c, B, true);
    assert_gets_closed(s);
}

/* ---- not closing early --------------------------------------------------------------------- */

static void a_failed_apply_keeps_the_decision_and_spares_no_other_intent(void **state)
{
    struct txn_scene *s = *state;

    abandon(s, "put a 1; put d 2; put o 3");
    txn_lose(s, PEER_LEAD, UPDATE_APPLY, "a");
    strong_lose(s->strong, PEER_PROMISE, ANY, ANY); /* or B would lead the key instead */
    assert_stays_committed(s);
    assert_string_equal(txn_held(s, "a"), "->1");
    assert_string_equal(txn_held(s, "o"), "3");
    txn_mend(s);
    assert_gets_closed(s);
    assert_string_equal(txn_read(s, A, "a d o"), "1 2 3");
}

static void a_failed_scan_keeps_the_decision(void **state)
{
    struct txn_scene *s = *state;

    abandon(s, "put o 1; put a 2");
    strong_lose(s->strong, PEER_SCAN, ANY, ANY);
    cluster_pass(s->c, SWEEPER_TRIES * LIMIT_DEADLINE_DEFAULT_MS);
    assert_stays_committed(s);
    assert_string_equal(txn_held(s, "a"), "2");
    txn_mend(s);
    assert_gets_closed(s);
}

static void an_older_ring_closes_nothing(void **state)
{
    struct txn_scene *s = *state;

    s->own =
        own_ring_create(&s->c->ring, (struct own_bucket){.name = "new", .kind = BUCKET_STRONG});
    cluster_publish(s->c, A);
    cluster_publish(s->c, C);
    cluster_pass(s->c, 100);
    abandon(s, "put o 1; put a 2");
    assert_stays_committed(s);
    cluster_publish(s->c, B);
    assert_gets_closed(s);
    assert_string_equal(txn_read(s, A, "o a"), "1 2");
}

static void a_commit_that_only_our_slot_has_applies_nothing(void **state)
{
    struct txn_scene *s = *state;
    uint8_t bytes[DECISION_KEY_BYTES], value[128], *end;
    struct key a = txn_key(s, "a"), key;
    struct state record;

    txn_lose(s, PEER_LEAD, UPDATE_COMMIT, NULL);
    txn_begin(s, 0, C, "put a 1; put b 2");
    stop_coordinator(s);
    key = decision_key(&s->clients[0].id, 0, bytes);
    end = decision_write(&(struct decision){.kind = DECISION_COMMITTED}, value);
    end = decision_write_intent(&(struct decision_intent){.bucket = a.bucket,
                                                          .origin = txn_record(s, A, a).origin,
                                                          .first = a.partition,
                                                          .second = a.sort},
                                end);
    record = old_state(s, slice_of(value, (size_t)(end - value)), 0);
    cluster_write_state(s->c, B, key, record);
    decision_write(&(struct decision){.kind = DECISION_BARRED}, value);
    record.value.len = DECISION_HEAD_BYTES;
    record.origin.actor = ++record.version.actor;
    record.expires_ms = LIMIT_EXPIRES_MS;
    cluster_write_state(s->c, A, key, record);
    cluster_write_state(s->c, C, key, record);
    strong_lose(s->strong, PEER_PULL, ANY, ANY); /* no repair */
    txn_count(s);
    cluster_pass(s->c, SWEPT_MS);
    assert_true(s->strong->n_questions > 0);
    assert_string_equal(txn_held(s, "a"), "->1");
    assert_int_equal(n_swept(s), 0);
}

/* ---- listing ------------------------------------------------------------------------------- */

static void the_next_node_sweeps_while_the_primary_is_down(void **state)
{
    struct txn_scene *s = *state;

    abandon(s, "put a 1; put o 2");
    cluster_tell_links(s->c, B, false);
    await_swept(s, 1);
    assert_string_equal(txn_held(s, "a"), "1 ->1 1");
}

static void every_list_is_read_whatever_lies_between(void **state)
{
    struct txn_scene *s = *state;
    uint32_t n = 0;

    for (uint32_t i = 0; i < 500; i++)
        for (uint32_t node = 0; node < CLUSTER_NODES; node++)
            cluster_write_key(s->c, node, i, 0, "plain");
    for (uint32_t list = 0; list < DECISION_LISTS; list += 13, n++)
        write_decision(s, list, 0, DECISION_COMMITTED, 0);
    await_swept(s, n);
}

static void a_long_list_is_read_to_its_end(void **state)
{
    struct txn_scene *s = *state;
    uint32_t n_receipts = 2 * SWEEPER_PAGE_RECORDS, n = SWEEPER_HELD_MAX + 2;

    for (uint32_t i = 0; i < n_receipts; i++)
        write_decision(s, 7, i, DECISION_CLOSED, LIMIT_EXPIRES_MS);
    for (uint32_t i = 0; i < n; i++)
        write_decision(s, 7, n_receipts + i, DECISION_COMMITTED, 0);
    await_swept(s, n);
}

static void receipts_cost_no_message_and_are_purged(void **state)
{
    struct txn_scene *s = txn_scene_new(&(struct cluster_options){
        .outcome_ms = PERIOD_MS, .purge_age_ms = PURGE_AGE_MS, .clock_trust_ms = PURGE_AGE_MS});

    assert_string_equal(txn_ask(s, C, "put a 1; put o 2"), "done");
    assert_string_equal(txn_decision(s, 0), "closed");
    txn_count(s);
    for (uint32_t ms = 0; ms < 2 * SWEPT_MS; ms += PURGE_AGE_MS) {
        for (uint32_t node = 0; node < CLUSTER_NODES; node++)
            cluster_confirm_clock(s->c, node, CLOCK_BY_MOST);
        cluster_pass(s->c, PURGE_AGE_MS);
    }
    assert_string_equal(txn_decision(s, 0), "-");
    assert_string_equal(strong_cost(s->strong), "");
    txn_scene_free(s);
}

static void count_read(struct cluster *c, uint32_t node, enum effect_type type, uint64_t cookie)
{
    n_reads += type == EFFECT_SCAN && id_owner(cookie) == OWNER_SWEEPER;
}

static uint32_t reads_of_a_period(struct cluster *c)
{
    n_reads = 0;
    c->on_read = count_read;
    cluster_pass(c, PERIOD_MS);
    return n_reads;
}

static void nothing_is_read_until_a_transaction_can_have_run(void **state)
{
    struct cluster *c = cluster_new(&(struct cluster_options){.outcome_ms = PERIOD_MS});

    cluster_start(c);
    cluster_create_strong(c, "strong", 0);
    cluster_publish_all(c);
    assert_int_equal(reads_of_a_period(c), 0);
    cluster_set_level(c, LEVEL_TXN);
    cluster_publish_all(c);
    assert_in_range(reads_of_a_period(c), 1, ring_wire(c->ring)->n_partitions);
    cluster_free(c);
    c = cluster_new(&(struct cluster_options){.outcome_ms = PERIOD_MS});
    cluster_start(c);
    cluster_set_level(c, LEVEL_TXN);
    cluster_publish_all(c);
    assert_int_equal(reads_of_a_period(c), 0);
    cluster_free(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SWEEPER_TEST(intents_of_the_shared_ring_are_applied_without_a_scan),
        SWEEPER_TEST(places_above_255_are_finished_by_readers_and_by_the_sweeper),
        SWEEPER_TEST(intents_of_own_partitions_are_finished_by_scans),
        SWEEPER_TEST(a_scan_goes_on_over_pages_and_a_split),
        SWEEPER_TEST(a_merge_hides_no_intent),
        SWEEPER_TEST(one_scan_serves_all_decisions_that_are_held),
        SWEEPER_TEST(a_dropped_interval_counts_as_finished),
        SWEEPER_TEST(a_decision_outlives_the_last_strong_bucket_and_is_closed),
        SWEEPER_TEST(a_failed_apply_keeps_the_decision_and_spares_no_other_intent),
        SWEEPER_TEST(a_failed_scan_keeps_the_decision),
        SWEEPER_TEST(an_older_ring_closes_nothing),
        SWEEPER_TEST(a_commit_that_only_our_slot_has_applies_nothing),
        SWEEPER_TEST(the_next_node_sweeps_while_the_primary_is_down),
        SWEEPER_TEST(every_list_is_read_whatever_lies_between),
        SWEEPER_TEST(a_long_list_is_read_to_its_end),
        cmocka_unit_test(receipts_cost_no_message_and_are_purged),
        cmocka_unit_test(nothing_is_read_until_a_transaction_can_have_run),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
