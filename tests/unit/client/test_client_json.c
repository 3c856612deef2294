/* Objects from tables of fields, and a node's status as JSON in a program without libquoit. */
#include "tests/unit/test.h"

#include <stdlib.h>

#include "proto/json/status_json.h"
#include "proto/results/status.h"
#include "tests/unit/proto/wire_sample.h"

static void expect(json_t *object, const char *text)
{
    char *dumped = json_dumps(object, JSON_COMPACT);

    assert_string_equal(dumped, text);
    free(dumped);
    json_decref(object);
}

static void members_keep_the_order_of_their_rows(void **state)
{
    static const char *const texts[] = {"x", "y"};
    static const uint8_t id[16] = {0xab, [15] = 1};

    expect(FIELDS({field_int("z", 1ull << 40), field_bool("b", true), field_real("r", 0.5),
                   field_texts("t", texts, 2), field_id("id", id)}),
           "{\"z\":1099511627776,\"b\":true,\"r\":0.5,\"t\":[\"x\",\"y\"],"
           "\"id\":\"ab000000000000000000000000000001\"}");
    expect(
        FIELDS({field_int("a", 1), field_json(NULL, FIELDS({field_int("c", 2), field_int("b", 3)})),
                field_int("d", 4)}),
        "{\"a\":1,\"c\":2,\"b\":3,\"d\":4}");
}

static struct field counted_row(int *n_made)
{
    return field_int("no", ++*n_made);
}

static void what_is_not_known_is_null_and_what_has_no_value_is_left_out(void **state)
{
    int n_made = 0;

    expect(FIELDS({field_known("k", false, 7), field_known("n", true, 7), field_text("t", NULL),
                   field_id("id", NULL)}),
           "{\"k\":null,\"n\":7,\"t\":null,\"id\":null}");
    expect(FIELDS({FIELD_IF(false, counted_row(&n_made)), field_text("bad", "\xff"),
                   FIELD_IF(true, field_int("yes", 1))}),
           "{\"yes\":1}");
    assert_int_equal(n_made, 0);
}

static size_t n_in(const json_t *object, const char *name)
{
    return json_array_size(json_object_get(object, name));
}

static void the_status_of_a_node_becomes_json(void **state)
{
    struct wire_response answers[SAMPLE_RESPONSES];
    const struct quoit_status *s;
    struct arena arena;
    json_t *all, *one;

    sample_responses(answers);
    arena_init(&arena, 1 << 20);
    assert_int_equal(status_fill(answers[11].u.status, &arena, &s), 0);
    all = status_json(s, NULL, NULL, true);
    one = status_json(s, NULL, &s->members[3], false);
    assert_int_equal(n_in(all, "nodes"), 5);
    assert_int_equal(n_in(all, "problems"), 2);
    assert_int_equal(n_in(all, "vnodes"), 64);
    assert_int_equal(n_in(json_array_get(json_object_get(all, "vnodes"), 0), "slots"),
                     s->partitions[0].n_replicas);
    assert_int_equal(n_in(one, "nodes"), 1);
    assert_int_equal(n_in(one, "problems"), 1);
    assert_null(json_object_get(one, "vnodes"));
    json_decref(all);
    json_decref(one);
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_keep_the_order_of_their_rows),
        cmocka_unit_test(what_is_not_known_is_null_and_what_has_no_value_is_left_out),
        cmocka_unit_test(the_status_of_a_node_becomes_json),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
