/* What the frame of the command reads from the row of an option and from the struct of a verb. */
#include "tests/unit/test.h"

#include "client/command/bench/bench.h"

static const struct verb reader = {.name = "get", .usage = "KEY"};
static const struct verb writer = {.name = "put", .usage = "KEY VALUE", .writes = true};

/* The place of a value, where 9 is the default; -1 if it is refused, with `message`. */
static int choose(enum opt_id id, const char *value, char message[256])
{
    struct cli cli = {.verb = &reader};
    FILE *err = stderr;
    unsigned place = 9;
    int code;

    cli.opt.of[id] = value;
    stderr = fmemopen(message, 256, "w");
    code = cli_choice(&cli, id, &place);
    fclose(stderr);
    stderr = err;
    return code == CLI_OK ? (int)place : -1;
}

static void test_the_values_of_a_row_stand_in_the_order_of_their_enum(void **state)
{
    char message[256];

    assert_int_equal(QUOIT_ONE + choose(OPT_CONSISTENCY, "one", message), QUOIT_ONE);
    assert_int_equal(QUOIT_ONE + choose(OPT_CONSISTENCY, "quorum", message), QUOIT_QUORUM);
    assert_int_equal(QUOIT_ONE + choose(OPT_CONSISTENCY, "all", message), QUOIT_ALL);
    assert_int_equal(choose(OPT_KIND, "lww", message), QUOIT_BUCKET_LWW);
    assert_int_equal(choose(OPT_KIND, "strong", message), QUOIT_BUCKET_STRONG);
    assert_int_equal(choose(OPT_WRITE, "add", message), BENCH_ADD);
    assert_int_equal(choose(OPT_WRITE, "cas", message), BENCH_CAS);
    assert_int_equal(choose(OPT_DISTRIBUTION, "zipf", message), BENCH_ZIPF);
    assert_int_equal(choose(OPT_DISTRIBUTION, "latest", message), BENCH_LATEST);
    assert_int_equal(choose(OPT_KIND, NULL, message), 9);
}

static void test_another_value_is_refused_with_the_list(void **state)
{
    char message[256];

    assert_int_equal(choose(OPT_WRITE, "ca", message), -1);
    assert_non_null(strstr(message, "--write ca: it is put, add, cas or transfer\n"));
    assert_int_equal(choose(OPT_KIND, "lww|strong", message), -1);
    assert_non_null(strstr(message, ": it is lww or strong\n"));
    assert_int_equal(choose(OPT_KIND, "", message), -1);
}

static void test_an_option_is_found_by_its_id_name_and_letter(void **state)
{
    for (enum opt_id id = OPT_END + 1; id < OPT_COUNT; id++) {
        const struct opt *o = opt_find(id);

        assert_int_equal(o->id, id);
        assert_ptr_equal(opt_named(slice_str(o->name), 0), o);
        assert_ptr_equal(opt_named(slice_str(""), o->letter), o->letter ? o : NULL);
    }
    assert_null(opt_find(OPT_END));
    assert_null(opt_find(OPT_COUNT));
    assert_true(opt_is_listed(OPTIONS(OPT_HEX, OPT_YES), OPT_YES));
    assert_false(opt_is_listed(OPTIONS(OPT_HEX), OPT_YES));
    assert_false(opt_is_listed(NULL, OPT_YES));
}

/* Exit code 6 would say that the write may have been stored. */
static void test_a_write_that_was_not_sent_in_time_is_an_error(void **state)
{
    struct cli reads = {.verb = &reader}, writes = {.verb = &writer};

    assert_int_equal(exit_of_result(&writes, "put", -QUOIT_ERR_DEADLINE), CLI_ERROR);
    assert_int_equal(exit_of_result(&writes, "put: looking up bucket b", -QUOIT_ERR_DEADLINE),
                     CLI_UNKNOWN);
    assert_int_equal(exit_of_result(&reads, "get", -QUOIT_ERR_DEADLINE), CLI_UNKNOWN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_values_of_a_row_stand_in_the_order_of_their_enum),
        cmocka_unit_test(test_another_value_is_refused_with_the_list),
        cmocka_unit_test(test_an_option_is_found_by_its_id_name_and_letter),
        cmocka_unit_test(test_a_write_that_was_not_sent_in_time_is_an_error),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
