/* test_write_fence: requests that are under way when a write fence or an archive mark arrives, and
 * the ranges of marks. */
#include "tests/unit/core/txn_scene.h"

#include "proto/level.h"
#include "server/core/placement/fence_edit.h"
#include "server/core/ring/archive_marks.h"
#include "server/core/ring/write_fence.h"

#define DAY_MS (24ull * 3600 * 1000)

/* Makes the next ring, and gives it to nobody. */
static int edit(struct txn_scene *s, struct wire_fence_request order)
{
    struct wire_ring next = *ring_wire(s->c->ring);
    struct arena arena;
    struct partitions_edit e = {.ring = &next, .arena = &arena, .wall_ms = 9 * DAY_MS};
    int r;

    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    next.epoch++;
    next.level = LEVEL_FENCES;
    r = fence_edit_change(&e, &order);
    if (r > 0)
        cluster_set_ring(s->c, &next);
    arena_deinit(&arena);
    return r;
}

static void order_for(struct txn_scene *s, enum wire_fence_order order, const char *key)
{
    assert_true(edit(s, (struct wire_fence_request){order, {txn_key(s, key).bucket}}) > 0);
}

/* A get or put that an lww bucket takes too. */
static struct wire_request plain(struct txn_scene *s, const char *item)
{
    struct wire_request r = txn_plain(s, item);

    return (struct wire_request){
        .op = r.op == OP_GET ? OP_GET : OP_PUT, .key = r.key, .value = r.value};
}

static int await_error(struct txn_scene *s)
{
    cluster_await_answer(s->c);
    return s->c->answer.error;
}

static int ask(struct txn_scene *s, uint32_t node, const char *item)
{
    strong_begin(s->strong, node, plain(s, item));
    return await_error(s);
}

static void publish_and_release(struct txn_scene *s)
{
    txn_publish(s);
    txn_mend(s);
    cluster_release(s->c);
}

static void a_node_that_has_missed_the_fence_gets_no_quorum(void **state)
{
    struct txn_scene *s = *state;

    order_for(s, FENCE_SET, "w");
    order_for(s, FENCE_SET, "c");
    assert_false(write_fence_can_confirm(ring_wire(s->c->ring), (bool[]){true, false, false}));
    assert_true(write_fence_can_confirm(ring_wire(s->c->ring), (bool[]){true, true, false}));
    cluster_publish(s->c, A);
    cluster_publish(s->c, B);
    assert_int_equal(ask(s, A, "put w 1"), ERR_REFUSED);
    assert_int_equal(ask(s, C, "put w 1"), ERR_UNKNOWN_OUTCOME);
    assert_int_not_equal(ask(s, C, "put c 1"), 0);
    assert_int_not_equal(ask(s, C, "get w"), 0);
    txn_publish(s);
}

static void a_write_that_one_replica_has_is_never_acknowledged(void **state)
{
    static const char *const keys[] = {"w", "a", "o"}, *const items[] = {"put w 1", "put a 1",
                                                                         "put o 1"};
    struct txn_scene *s = *state;

    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        assert_int_equal(ask(s, A, items[i]), 0);
        strong_hold(s->strong, PEER_PUT, A, ANY);
        strong_begin(s->strong, A, plain(s, items[i]));
        order_for(s, FENCE_SET, keys[i]);
        publish_and_release(s);
        assert_int_equal(await_error(s), ERR_UNKNOWN_OUTCOME);
    }
}

static void a_transaction_with_all_its_intents_commits(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "put o 1; put d 2");
    order_for(s, FENCE_SET, "o");
    txn_publish(s);
    assert_string_equal(txn_go_on(s), "done");
    assert_string_equal(txn_read(s, B, "o d"), "1 2");
    assert_string_equal(txn_ask(s, C, "check o =1; put d 3"), "done");
}

static void a_transaction_that_lacks_an_intent_writes_nothing(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_TAKE, "p", "put o 1; put p 2; put d 3");
    order_for(s, FENCE_SET, "o");
    txn_publish(s);
    assert_string_equal(txn_go_on(s), "REFUSED item 2");
    assert_string_equal(txn_read(s, B, "o p d"), "- - -");
}

static void a_client_that_has_lifted_the_fence_is_not_refused(void **state)
{
    struct txn_scene *s = *state;
    struct wire_request put = plain(s, "put a 1");

    order_for(s, FENCE_SET, "a");
    txn_publish(s);
    order_for(s, FENCE_LIFT, "a");
    put.ring_epoch = ring_epoch(s->c->ring);
    strong_begin(s->strong, A, put);
    assert_int_equal(await_error(s), ERR_NOT_YET);
    cluster_publish(s->c, C);
    strong_begin(s->strong, C, put);
    txn_publish(s);
    assert_int_equal(await_error(s), 0);
}

static void a_get_under_way_does_not_find_its_period_empty(void **state)
{
    static const struct wire_policy daily = {.every = PERIOD_DAY};
    struct txn_scene *s = *state;
    uint32_t bucket = own_ring_create(
        &s->c->ring, (struct own_bucket){.name = "days", .scheme = SCHEME_LIST, .policy = &daily});
    struct wire_request get = {.op = OP_GET, .key = {bucket, slice_str("1970-01-02:a")}};
    struct wire_fence_request order = {FENCE_SET, {bucket, slice_str("1970-01-02")}};

    assert_true(edit(s, order) > 0);
    order.order = FENCE_ARCHIVE;
    order.generation = ring_epoch(s->c->ring);
    assert_int_equal(edit(s, order), -ERR_REFUSED); /* it is not confirmed */
    order.order = FENCE_LIFT;
    assert_true(edit(s, order) > 0);
    txn_publish(s);
    own_ring_drop(&s->c->ring, ring_locate(s->c->ring, &get.key).partition);
    strong_hold(s->strong, PEER_GET, A, ANY);
    strong_begin(s->strong, A, get);
    order.order = FENCE_MARK;
    assert_true(edit(s, order) > 0);
    publish_and_release(s);
    assert_int_equal(await_error(s), ERR_NOT_YET);
    strong_begin(s->strong, A, get);
    assert_int_equal(await_error(s), ERR_ARCHIVED);
}

#define N_DAYS 12u

static void marks_agree_with_an_array(void **state)
{
    struct wire_policy p = {.every = PERIOD_DAY};
    uint64_t ids[N_DAYS] = {0};
    struct arena arena;

    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    for (uint32_t step = 0; step < 300; step++) {
        struct wire_archive_mark mark = {.first = step * 7 % 11, .id = step % 3};
        size_t n_ranges = 0;

        mark.end = mark.first + 1 + step % 5 % (N_DAYS - mark.first);
        assert_int_equal(archive_marks_set(&p, mark, mark.id, &arena), 0);
        assert_true(archive_marks_are_sound(&p));
        for (uint32_t day = 0; day < N_DAYS; day++) {
            char low[32], high[32];
            struct order_span keys = {slice_of(low, 11), slice_of(high, 11)}, all = {0};
            uint32_t end;

            ids[day] = day >= mark.first && day < mark.end ? mark.id : ids[day];
            n_ranges += ids[day] && (day == 0 || ids[day - 1] != ids[day]);
            end = ids[day] ? day + 1 : 0;
            snprintf(low, sizeof(low), "1970-01-%02u\1", day);
            snprintf(high, sizeof(high), "1970-01-%02u", day + 2);
            assert_int_equal(archive_marks_within(&p, keys, all).end, end);
            low[10] = ';';
            keys.high.len--;
            assert_int_equal(archive_marks_within(&p, all, keys).end, end);
        }
        assert_int_equal(p.n_archived, n_ranges);
    }
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TXN_TEST(a_node_that_has_missed_the_fence_gets_no_quorum),
        TXN_TEST(a_write_that_one_replica_has_is_never_acknowledged),
        TXN_TEST(a_transaction_with_all_its_intents_commits),
        TXN_TEST(a_transaction_that_lacks_an_intent_writes_nothing),
        TXN_TEST(a_client_that_has_lifted_the_fence_is_not_refused),
        TXN_TEST(a_get_under_way_does_not_find_its_period_empty),
        cmocka_unit_test(marks_agree_with_an_array),
    };

    return cmocka_run_group_tests_name("write_fence", tests, NULL, NULL);
}
