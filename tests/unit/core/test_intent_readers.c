/* test_intent_readers: what readers without a leader make of an intent, and that upkeep copies it.
 *
 * The records are written straight into the stores. A page is written as "0=old 3=", with the last
 * character of each sort key. What waits at the leader is in the tests of transactions.
 */
#include "server/core/record/intent.h"
#include "server/core/record/txn_decision.h"
#include "tests/unit/core/fill_scene.h"
#include "tests/unit/core/strong_scene.h"

#define OLD_MS 60000u

static const struct version old_origin = {1u << 16, 2u << 16};
static char page_text[256];
static struct state last_listed;

static struct state strong_state(const struct strong_scene *s, struct slice value)
{
    uint64_t hlc = strong_now(s) - ((uint64_t)OLD_MS << 16);

    return (struct state){
        .kind = STATE_STRONG, .version = {hlc, hlc}, .origin = {hlc, hlc}, .value = value};
}

/* An intent from `old` to "new". old NULL: the key was absent. It lasts until the next. */
static struct state intent_state(const struct strong_scene *s, const char *old, uint64_t expires_ms)
{
    static uint8_t bytes[STATE_INTENT_BYTES + 16];
    struct intent intent = {.changes = true,
                            .before = {.deleted = !old,
                                       .value = slice_str(old ? old : ""),
                                       .origin = old_origin,
                                       .expires_ms = expires_ms},
                            .after.value = slice_str("new")};
    struct state state = strong_state(s, slice_of(bytes, intent_bytes(&intent)));

    intent_write(&intent, bytes);
    state.intent = true;
    return state;
}

static void write_all(struct strong_scene *s, struct key key, struct state state)
{
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        cluster_write_state(s->c, node, key, state);
}

/* Intents of the keys 0 to 3, whose old values are live, absent, expired, and expiring. */
static void write_intents(struct strong_scene *s)
{
    write_all(s, strong_key_of(s, 0), intent_state(s, "old", 0));
    write_all(s, strong_key_of(s, 1), intent_state(s, NULL, 0));
    write_all(s, strong_key_of(s, 2), intent_state(s, "past", s->c->wall_ms - OLD_MS));
    write_all(s, strong_key_of(s, 3), intent_state(s, "brief", s->c->wall_ms + OLD_MS));
}

static struct cluster_answer get_at_one(struct strong_scene *s, uint32_t number)
{
    struct wire_request get = strong_get(s, number);

    get.level = LEVEL_ONE;
    return strong_do(s, s->z, get);
}

static void note_page(struct cluster *c, const struct wire_response *res)
{
    const struct wire_scan_result *page = &res->u.scan;

    assert_int_equal(res->error.code, 0);
    for (const struct wire_record *r = page->records; r < page->records + page->n_records; r++) {
        assert_false(r->state.intent);
        test_note(page_text, sizeof page_text, "%s%c=%.*s", page_text[0] ? " " : "",
                  r->key.sort.data[r->key.sort.len - 1], (int)r->state.value.len,
                  r->state.value.len ? (const char *)r->state.value.data : "");
        last_listed = r->state;
    }
    if (page->count)
        test_note(page_text, sizeof page_text, "count %u", page->count);
}

static const char *scan(struct strong_scene *s, enum wire_level level,
                        struct wire_scan_request what)
{
    page_text[0] = 0;
    s->c->on_reply = note_page;
    strong_do(s, s->z,
              (struct wire_request){
                  .op = OP_SCAN, .level = level, .key.bucket = s->bucket, .u.scan = what});
    s->c->on_reply = NULL;
    return page_text;
}

static struct wire_scan_request range_of(const struct strong_scene *s, enum wire_gives gives)
{
    return (struct wire_scan_request){
        .is_range = true, .gives = gives, .range.key = strong_key_of(s, 0).partition};
}

static void assert_gets_show_old_states(struct strong_scene *s)
{
    struct cluster_answer answer;

    write_intents(s);
    strong_count(s);
    answer = get_at_one(s, 0);
    assert_string_equal(answer.value, "old");
    assert_true(answer.version.hlc == old_origin.actor && answer.version.actor == old_origin.hlc);
    assert_false(get_at_one(s, 1).found);
    assert_false(get_at_one(s, 2).found);
    answer = get_at_one(s, 3);
    assert_string_equal(answer.value, "brief");
    assert_int_equal(answer.expires_ms, s->c->wall_ms + OLD_MS);
    assert_string_equal(strong_cost(s), "");
}

static void a_get_at_one_shows_the_old_state_and_judges_its_moment(void **state)
{
    assert_gets_show_old_states(*state);
}

static void the_short_way_shows_no_intent(void **state)
{
    struct strong_scene *s = strong_scene_new(&(struct cluster_options){.batches = true});

    assert_gets_show_old_states(s);
    strong_scene_free(s);
}

static void a_scan_at_one_shows_the_old_states(void **state)
{
    struct strong_scene *s = *state;

    write_intents(s);
    assert_string_equal(scan(s, LEVEL_ONE, range_of(s, GIVES_VALUES)), "0=old 3=brief");
    assert_int_equal(version_compare(last_listed.origin, old_origin), 0);
    assert_int_equal(last_listed.expires_ms, s->c->wall_ms + OLD_MS);
    assert_string_equal(scan(s, LEVEL_ONE, (struct wire_scan_request){.n_partitions = 64}),
                        "0=old 3=brief");
}

static void a_scan_without_values_needs_only_the_head(void **state)
{
    struct strong_scene *s = *state;

    write_intents(s);
    assert_string_equal(scan(s, LEVEL_ONE, range_of(s, GIVES_KEYS)), "0= 3=");
    assert_string_equal(scan(s, LEVEL_ONE, range_of(s, GIVES_COUNT)), "count 2");
}

static void a_range_delete_lists_each_intent_with_its_old_origin(void **state)
{
    struct strong_scene *s = *state;
    struct wire_scan_request what = range_of(s, GIVES_KEYS);

    write_intents(s);
    what.every_replica = true;
    assert_string_equal(scan(s, LEVEL_QUORUM, what), "0= 1= 2= 3=");
    what.limit = 2;
    assert_string_equal(scan(s, LEVEL_QUORUM, what), "0= 1=");
    assert_false(last_listed.deleted);
    assert_int_equal(version_compare(last_listed.origin, old_origin), 0);
}

/* The key of a decision in partition 0. */
static struct key decision_in_scene(struct strong_scene *s, uint8_t bytes[DECISION_KEY_BYTES])
{
    for (uint32_t list = 0;; list++) {
        struct wire_id id = {{(uint8_t)(list >> 8), (uint8_t)list}};
        struct key key = decision_key(&id, 0, bytes);

        if (ring_locate(s->c->ring, &key).partition == 0)
            return key;
    }
}

static bool has_strong_record(struct strong_scene *s, uint32_t node, struct key key)
{
    bool has = cluster_state(s->c, node, key).kind == STATE_STRONG;

    s->c->stores[node]->ops->read_end(s->c->stores[node], 0);
    return has;
}

static void no_client_reads_a_decision(void **state)
{
    static const enum wire_level levels[] = {LEVEL_ONE, LEVEL_QUORUM};
    struct strong_scene *s = *state;
    uint8_t bytes[DECISION_KEY_BYTES];
    struct key key = decision_in_scene(s, bytes);

    write_all(s, key, strong_state(s, slice_str("\3")));
    for (size_t i = 0; i < ARRAY_LEN(levels); i++) {
        struct wire_scan_request what = {.n_partitions = 64};

        assert_string_equal(scan(s, levels[i], what), "");
        what.is_range = what.every_replica = true;
        assert_string_equal(scan(s, levels[i], what), "");
    }
    assert_int_equal(strong_ask(s, s->a, (struct wire_request){.op = OP_GET, .key = key}).error,
                     ERR_UNKNOWN_BUCKET);
}

static void repair_copies_an_intent_and_leaves_it_one(void **state)
{
    struct strong_scene *s = *state;

    cluster_write_state(s->c, s->a, strong_key_of(s, 0), intent_state(s, "old", 0));
    cluster_write_state(s->c, s->b, strong_key_of(s, 0), intent_state(s, "old", 0));
    cluster_pass(s->c, 3 * CLUSTER_COMPARE_MS);
    assert_true(strong_record(s, s->z, 0).intent);
    assert_true(cluster_is_equal(s->c));
}

static void repair_copies_a_decision_also_without_a_strong_bucket(void **state)
{
    struct strong_scene *s = *state;
    uint8_t bytes[DECISION_KEY_BYTES];
    struct key key = decision_in_scene(s, bytes);

    cluster_order_bucket(s->c, BUCKET_DROP, "strong", 0);
    cluster_publish_all(s->c);
    assert_false(ring_has_strong_bucket(s->c->ring));
    cluster_write_state(s->c, s->a, key, strong_state(s, slice_str("\3")));
    cluster_write_state(s->c, s->b, key, strong_state(s, slice_str("\3")));
    cluster_pass(s->c, 3 * CLUSTER_COMPARE_MS);
    assert_true(has_strong_record(s, s->z, key));
}

static void a_damaged_intent_is_healed_as_an_intent(void **state)
{
    struct strong_scene *s = *state;
    struct key key = strong_key_of(s, 0);
    struct wire_peer get = {.type = PEER_GET, .u.get.key = key};

    write_intents(s);
    assert_int_equal(store_mem_corrupt(s->c->stores[s->z], ring_token(s->c->ring, &key), &key), 0);
    cluster_ask(s->c, 0, strong_slot(s, s->z), &get);
    for (uint32_t i = 0; i < 3000 && strong_stats_of(s, s->z).n_damaged; i++)
        cluster_pass(s->c, CLUSTER_TICK_MS);
    assert_int_equal(strong_stats_of(s, s->z).n_healed, 1);
    assert_true(strong_record(s, s->z, 0).intent);
}

static void a_move_takes_intents_and_decisions_along(void **state)
{
    struct strong_scene *s = strong_scene_new(&(struct cluster_options){.replicas = 2});
    uint8_t bytes[DECISION_KEY_BYTES];
    struct key key = decision_in_scene(s, bytes);

    cluster_write_state(s->c, s->b, strong_key_of(s, 0), intent_state(s, "old", 0));
    cluster_write_state(s->c, s->b, key, strong_state(s, slice_str("\3")));
    begin_step(s->c, STEP_MOVE, strong_slot(s, s->b), s->z, MOVED);
    cluster_publish_all(s->c);
    await_phase(s->c, s->z, FILL_CAUGHT_UP);
    assert_true(strong_record(s, s->z, 0).intent);
    assert_true(has_strong_record(s, s->z, key));
    strong_scene_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STRONG_TEST(a_get_at_one_shows_the_old_state_and_judges_its_moment),
        cmocka_unit_test(the_short_way_shows_no_intent),
        STRONG_TEST(a_scan_at_one_shows_the_old_states),
        STRONG_TEST(a_scan_without_values_needs_only_the_head),
        STRONG_TEST(a_range_delete_lists_each_intent_with_its_old_origin),
        STRONG_TEST(no_client_reads_a_decision),
        STRONG_TEST(repair_copies_an_intent_and_leaves_it_one),
        STRONG_TEST(repair_copies_a_decision_also_without_a_strong_bucket),
        STRONG_TEST(a_damaged_intent_is_healed_as_an_intent),
        cmocka_unit_test(a_move_takes_intents_and_decisions_along),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
