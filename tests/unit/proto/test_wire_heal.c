/* The messages of self-healing on the wire: what arrives, and what is refused. */
#include "proto/wire/wire.h"
#include "tests/unit/test.h"

static struct buf out;
static struct arena arena;
static struct wire_request request;
static const struct slice n1 = {(const uint8_t *)"n1", 2};

static int set_up(void **state)
{
    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    return 0;
}

static int tear_down(void **state)
{
    arena_deinit(&arena);
    buf_deinit(&out);
    return 0;
}

static struct buf *fresh(void)
{
    out.len = 0;
    return &out;
}

static struct slice body(void)
{
    return slice_of(out.data + LIMIT_FRAME_HEADER_BYTES, out.len - LIMIT_FRAME_HEADER_BYTES);
}

static int send_request(struct wire_request msg)
{
    assert_int_equal(wire_request_pack(&msg, fresh()), 0);
    return wire_request_unpack(body(), &arena, &request);
}

static int send_heal(struct wire_heal_request heal)
{
    return send_request((struct wire_request){.id = 1, .op = OP_HEAL, .u.heal = &heal});
}

static void the_delay_is_off_or_between_a_second_and_30_days(void **state)
{
    assert_int_equal(send_heal((struct wire_heal_request){HEAL_SET_DELAY, 0}), 0);
    assert_int_equal(send_heal((struct wire_heal_request){HEAL_SET_DELAY, 1000}), 0);
    assert_int_equal(request.u.heal->ms, 1000);
    assert_int_equal(send_heal((struct wire_heal_request){HEAL_SET_DELAY, 999}), -ERR_BAD_REQUEST);
    assert_int_equal(send_heal((struct wire_heal_request){HEAL_SET_DELAY, LIMIT_HEAL_AFTER_MS + 1}),
                     -ERR_BAD_REQUEST);
    assert_int_equal(send_heal((struct wire_heal_request){HEAL_SET_DELAY, .all = true}),
                     -ERR_BAD_REQUEST);
    assert_int_equal(send_heal((struct wire_heal_request){HEAL_MAINTENANCE + 1}), -ERR_UNSUPPORTED);
}

static void a_maintenance_has_one_subject_and_an_end(void **state)
{
    struct wire_heal_request heal = {HEAL_MAINTENANCE, LIMIT_MAINTENANCE_MS, &n1, 1};

    assert_int_equal(send_heal(heal), 0);
    assert_true(slice_equal(request.u.heal->nodes[0], n1));
    heal.zone = n1;
    assert_int_equal(send_heal(heal), -ERR_BAD_REQUEST);
    heal.n_nodes = 0;
    assert_int_equal(send_heal(heal), 0);
    heal.ms++;
    assert_int_equal(send_heal(heal), -ERR_BAD_REQUEST);
    assert_int_equal(send_heal((struct wire_heal_request){HEAL_MAINTENANCE}), -ERR_BAD_REQUEST);
}

static void a_spare_travels_as_a_kind_that_older_nodes_refuse(void **state)
{
    const struct wire_change changes[] = {{.kind = CHANGE_ADD, .node = n1, .is_spare = true},
                                          {.kind = CHANGE_ADD, .node = n1}};
    const uint8_t kind[] = {1 << 3, CHANGE_ADD_SPARE};

    assert_int_equal(
        send_request((struct wire_request){.id = 1, .op = OP_PLAN, .u.plan = {changes, 2}}), 0);
    assert_non_null(memmem(out.data, out.len, kind, sizeof(kind)));
    assert_int_equal(request.u.plan.changes[0].kind, CHANGE_ADD);
    assert_true(request.u.plan.changes[0].is_spare);
    assert_false(request.u.plan.changes[1].is_spare);
}

static void a_result_and_a_report_arrive(void **state)
{
    struct wire_member member = {.id = {{1}},
                                 .name = n1,
                                 .client_address = slice_str("c:1"),
                                 .peer_address = slice_str("p:1"),
                                 .parked = PARKED_OUT,
                                 .maintenance_ms = 7};
    struct wire_response result = {
        .id = 1, .type = RESULT_HEAL, .u.heal = {3, 1000, 5, &member, 1}};
    struct wire_peer report = {.type = PEER_OVERDUE,
                               .u.overdue.ids = slice_of(member.id.b, WIRE_ID_BYTES)};

    assert_int_equal(wire_response_pack(&result, fresh()), 0);
    assert_int_equal(wire_response_unpack(body(), &arena, &result), 0);
    assert_int_equal(result.u.heal.heal_after_ms, 1000);
    assert_int_equal(result.u.heal.members[0].parked, PARKED_OUT);
    assert_int_equal(result.u.heal.members[0].maintenance_ms, 7);
    assert_int_equal(wire_peer_pack(&report, fresh()), 0);
    assert_int_equal(wire_peer_unpack(body(), &arena, &report), 0);
    assert_true(slice_equal(report.u.overdue.ids, slice_of(member.id.b, WIRE_ID_BYTES)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_delay_is_off_or_between_a_second_and_30_days),
        cmocka_unit_test(a_maintenance_has_one_subject_and_an_end),
        cmocka_unit_test(a_spare_travels_as_a_kind_that_older_nodes_refuse),
        cmocka_unit_test(a_result_and_a_report_arrive),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
