/* test_value_types: hashes and sets keep their type on every way through three nodes, and what
 * needs a string refuses them. The core never looks at their text, so "5" serves, which would pass
 * for a number. */
#include "proto/query/json_parser.h"
#include "tests/unit/core/txn_scene.h"

#define MEND_MS (6u * CLUSTER_COMPARE_MS)

/* The types in the last result, as "hash"; of a page or a transaction as "hash string". */
static char types[256];
static void (*scene_on_reply)(struct cluster *c, const struct wire_response *res);

static void note_type(uint8_t type)
{
    static const char *const names[] = {"string", "hash", "set"};

    test_note(types, sizeof types, "%s%s", types[0] ? " " : "", names[type]);
}

static void on_reply(struct cluster *c, const struct wire_response *res)
{
    types[0] = 0;
    scene_on_reply(c, res);
    if (res->type == RESULT_GET)
        note_type(res->u.get.type);
    if (res->type == RESULT_UPDATE)
        note_type(res->u.update.type);
    for (size_t i = 0; res->type == RESULT_SCAN && i < res->u.scan.n_records; i++)
        note_type(res->u.scan.records[i].state.type);
    for (size_t i = 0; res->type == RESULT_TXN && i < res->u.txn.n_results; i++)
        note_type(res->u.txn.results[i].type);
}

static struct txn_scene *scene_new(const struct cluster_options *options)
{
    struct txn_scene *s = txn_scene_new(options);

    scene_on_reply = s->c->on_reply;
    s->c->on_reply = on_reply;
    return s;
}

static int set_up(void **state)
{
    *state = scene_new(&(struct cluster_options){.never_compares = true, .batches = true});
    return 0;
}

#define TYPE_TEST(f) cmocka_unit_test_setup_teardown(f, set_up, txn_scene_teardown)

static struct wire_request put_of(struct txn_scene *s, const char *key, uint8_t type)
{
    return (struct wire_request){
        .op = OP_PUT, .key = txn_key(s, key), .value = slice_str("5"), .type = type};
}

static void put(struct txn_scene *s, const char *key, uint8_t type)
{
    strong_do(s->strong, C, put_of(s, key, type));
}

static int error_of(struct txn_scene *s, const char *item)
{
    return strong_ask(s->strong, C, txn_plain(s, item)).error;
}

/* Asserts that a get of any type finds this type, and that another is refused unless that is a
 * string. */
static void assert_reads_at(struct txn_scene *s, uint32_t node, enum wire_level level,
                            const char *key, const char *type)
{
    struct wire_request get = {.op = OP_GET, .level = level, .key = txn_key(s, key)};

    get.any_type = true;
    assert_true(strong_do(s->strong, node, get).found);
    assert_string_equal(types, type);
    get.any_type = false;
    assert_int_equal(strong_ask(s->strong, node, get).error,
                     strcmp(type, "string") == 0 ? 0 : ERR_WRONG_TYPE);
}

static void assert_reads(struct txn_scene *s, const char *key, const char *type)
{
    assert_reads_at(s, C, LEVEL_QUORUM, key, type);
}

static void assert_stored(struct txn_scene *s, const char *key, uint8_t type)
{
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        assert_int_equal(txn_record(s, node, txn_key(s, key)).type, type);
}

static const char *scan(struct txn_scene *s, const char *key, enum wire_level level,
                        enum wire_gives gives)
{
    struct key k = txn_key(s, key);

    strong_do(s->strong, C,
              (struct wire_request){
                  .op = OP_SCAN,
                  .level = level,
                  .key.bucket = k.bucket,
                  .u.scan = {.is_range = true, .gives = gives, .range.key = k.partition}});
    return types;
}

/* ---- single keys --------------------------------------------------------------------------- */

static void a_put_gives_the_key_its_type_in_buckets_of_either_kind(void **state)
{
    static const char *const keys[] = {"a", "c", "o", "w"};
    struct txn_scene *s = *state;

    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        put(s, keys[i], TYPE_HASH);
        assert_stored(s, keys[i], TYPE_HASH);
        assert_reads(s, keys[i], "hash");
        put(s, keys[i], TYPE_SET);
        assert_reads(s, keys[i], "set");
        put(s, keys[i], TYPE_STRING);
        assert_stored(s, keys[i], TYPE_STRING);
        assert_reads(s, keys[i], "string");
    }
}

static void a_batch_leaves_the_refusal_to_an_operation(void **state)
{
    struct txn_scene *s = *state;

    put(s, "w", TYPE_SET);
    s->c->n_batch_reads = 0;
    assert_reads_at(s, A, LEVEL_ONE, "w", "set");
    assert_int_equal(s->c->n_batch_reads, 2);
    assert_int_equal(worker_counters(s->c->workers[A])->n_handed_over, 1);
}

static void a_get_that_the_leader_answers_has_the_type(void **state)
{
    struct txn_scene *s = *state;
    struct wire_request get = {.op = OP_GET, .key = txn_key(s, "a")};

    strong_lose(s->strong, PEER_PUT, A, C);
    put(s, "a", TYPE_HASH);
    assert_reads(s, "a", "hash");
    assert_int_equal(strong_stats_of(s->strong, A).n_settled, 2);
    txn_do(s, C, "del a");
    assert_false(strong_do(s->strong, C, get).found);
}

static void a_get_that_writes_back_copies_the_type(void **state)
{
    struct txn_scene *s = *state;

    strong_lose(s->strong, PEER_PUT, C, A);
    put(s, "w", TYPE_SET);
    txn_mend(s);
    assert_reads_at(s, A, LEVEL_ALL, "w", "set");
    assert_stored(s, "w", TYPE_SET);
}

static void what_needs_a_string_is_refused_and_writes_nothing(void **state)
{
    static const char *const items[] = {"get a",     "add a 1",          "put a 6 =5",
                                        "del a =5",  "put a 6 >=1",      "put a 6 old",
                                        "del a old", "expire a 9000 =5", "del a =5 any"};
    struct txn_scene *s = *state;
    char text[64];

    put(s, "a", TYPE_HASH);
    for (size_t i = 0; i < ARRAY_LEN(items); i++) {
        assert_int_equal(error_of(s, items[i]), ERR_WRONG_TYPE);
        snprintf(text, sizeof text, "put b 1; %s", items[i]);
        assert_string_equal(txn_ask(s, C, text), "WRONG_TYPE item 2");
        assert_held(s, "a", "5");
        assert_string_equal(txn_read(s, C, "b"), "-");
    }
    assert_string_equal(txn_ask(s, C, "check a =5"), "WRONG_TYPE item 1");
    assert_string_equal(txn_ask(s, C, "check a present"), "done");
    assert_stored(s, "a", TYPE_HASH);
}

static void a_new_moment_keeps_the_type_and_other_writes_do_not(void **state)
{
    struct txn_scene *s = *state;

    put(s, "a", TYPE_SET);
    txn_do(s, C, "expire a 9000");
    assert_reads(s, "a", "set");
    txn_do(s, C, "persist a");
    assert_reads(s, "a", "set");
    txn_do(s, C, "put a 6 present keep");
    assert_reads(s, "a", "string");
    txn_do(s, C, "put a 7 present hash");
    assert_reads(s, "a", "hash");
    txn_do(s, C, "del a present");
    assert_stored(s, "a", TYPE_STRING);
}

static void an_expired_hash_is_absent_and_refuses_nothing(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, C, "put a 5 hash ttl=100");
    txn_do(s, C, "put b 5 hash ttl=100");
    cluster_pass(s->c, 2000);
    assert_string_equal(txn_read(s, C, "a"), "-");
    assert_string_equal(txn_ask(s, C, "add b 1"), "done 1");
    assert_reads(s, "b", "string");
}

static void a_result_has_the_text_only_for_a_client_that_takes_any_type(void **state)
{
    struct txn_scene *s = *state;

    put(s, "a", TYPE_HASH);
    assert_string_equal(txn_do(s, C, "put a 6 absent").value, "");
    assert_string_equal(types, "hash");
    assert_string_equal(txn_do(s, C, "put a 6 absent any").value, "5");
    assert_string_equal(txn_do(s, C, "put a 6 set old any").value, "5");
    assert_string_equal(types, "hash");
    assert_string_equal(txn_do(s, C, "del a old any").value, "6");
    assert_string_equal(types, "set");
}

static void a_type_needs_level_5(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request put = strong_put(s, 0, "5"), swap = strong_swap(s, 0, NULL, "5");

    put.type = swap.u.update.type = TYPE_SET;
    assert_int_equal(strong_ask(s, s->a, put).error, ERR_LEVEL_LOW);
    assert_int_equal(strong_ask(s, s->a, swap).error, ERR_LEVEL_LOW);
    put.key.bucket = BUCKET_DEFAULT;
    assert_int_equal(strong_ask(s, s->a, put).error, ERR_LEVEL_LOW);
}

/* ---- transactions -------------------------------------------------------------------------- */

static void items_write_and_read_types_in_their_order(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, "put a 5 hash; put b 6 set; get a any"), "done 5");
    assert_string_equal(types, "string string hash");
    assert_string_equal(txn_ask(s, C, "get a any; get b any"), "done 5 6");
    assert_string_equal(types, "hash set");
    assert_string_equal(txn_ask(s, C, "expire a 9000; put b 1; add b 1"), "done 2");
    assert_stored(s, "a", TYPE_HASH);
    assert_stored(s, "b", TYPE_STRING);
    assert_string_equal(txn_ask(s, C, "put b 5 set; add b 1"), "WRONG_TYPE item 2");
}

/* The intent has the value only once. */
static void an_intent_has_the_old_and_the_new_type_of_one_text(void **state)
{
    struct txn_scene *s = *state;

    put(s, "a", TYPE_HASH);
    txn_stop_at(s, UPDATE_COMMIT, NULL, "put a 5 set; put b 1");
    assert_true(txn_record(s, C, txn_key(s, "a")).intent);
    assert_reads_at(s, C, LEVEL_ONE, "a", "hash");
    assert_string_equal(scan(s, "a", LEVEL_ONE, GIVES_KEYS), "hash");
    assert_string_equal(txn_go_on(s), "done");
    assert_stored(s, "a", TYPE_SET);
}

static void an_intent_that_is_undone_gives_the_old_type_back(void **state)
{
    struct txn_scene *s = *state;

    put(s, "a", TYPE_SET);
    assert_string_equal(txn_ask(s, C, "put a 6 hash; check b present"), "refused 1");
    assert_held(s, "a", "5");
    assert_stored(s, "a", TYPE_SET);
}

/* ---- scans, repair and queries ------------------------------------------------------------- */

static void a_scan_tells_the_type_also_where_the_replicas_differ(void **state)
{
    struct txn_scene *s = *state;

    put(s, "a1", TYPE_HASH);
    put(s, "a2", TYPE_STRING);
    strong_lose(s->strong, PEER_PUT, A, C);
    put(s, "a3", TYPE_SET);
    assert_string_equal(scan(s, "a", LEVEL_QUORUM, GIVES_VALUES), "hash string set");
    assert_string_equal(scan(s, "a", LEVEL_QUORUM, GIVES_KEYS), "hash string set");
}

static void repair_brings_the_type(void **state)
{
    struct txn_scene *s = scene_new(&(struct cluster_options){0});

    strong_lose(s->strong, PEER_PUT, ANY, B);
    put(s, "a", TYPE_HASH);
    put(s, "w", TYPE_SET);
    assert_held(s, "a", "5 - 5");
    txn_mend(s);
    for (uint64_t ms = 0; ms < MEND_MS && !cluster_is_equal(s->c); ms += 1000)
        cluster_pass(s->c, 1000);
    assert_stored(s, "a", TYPE_HASH);
    assert_stored(s, "w", TYPE_SET);
    txn_scene_free(s);
}

/* So queries and indexes need no look at the type. */
static void the_text_of_a_hash_or_set_is_never_json(void **state)
{
    static const char *const texts[] = {"0:,", "1:1,", "1:a,7:{\"a\":1},"};
    struct datum none;

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        assert_false(json_parser_find(slice_str(texts[i]), NULL, 0, &none));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TYPE_TEST(a_put_gives_the_key_its_type_in_buckets_of_either_kind),
        TYPE_TEST(a_batch_leaves_the_refusal_to_an_operation),
        TYPE_TEST(a_get_that_the_leader_answers_has_the_type),
        TYPE_TEST(a_get_that_writes_back_copies_the_type),
        TYPE_TEST(what_needs_a_string_is_refused_and_writes_nothing),
        TYPE_TEST(a_new_moment_keeps_the_type_and_other_writes_do_not),
        TYPE_TEST(an_expired_hash_is_absent_and_refuses_nothing),
        TYPE_TEST(a_result_has_the_text_only_for_a_client_that_takes_any_type),
        STRONG_TEST(a_type_needs_level_5),
        TYPE_TEST(items_write_and_read_types_in_their_order),
        TYPE_TEST(an_intent_has_the_old_and_the_new_type_of_one_text),
        TYPE_TEST(an_intent_that_is_undone_gives_the_old_type_back),
        TYPE_TEST(a_scan_tells_the_type_also_where_the_replicas_differ),
        cmocka_unit_test(repair_brings_the_type),
        cmocka_unit_test(the_text_of_a_hash_or_set_is_never_json),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
