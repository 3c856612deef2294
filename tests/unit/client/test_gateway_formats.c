/* The gateway's problems, JSON reader and bucket cache, on a fake exchange. */
#include "tests/unit/test.h"

#include "client/command/gateway/args.h"
#include "client/command/gateway/bucket_ids.h"

static struct arena arena;
static unsigned status;
static const char *idempotency_key;
static bool has_retry_after, is_out_of_memory;

void *__real_realloc(void *p, size_t n);
void *__wrap_realloc(void *p, size_t n);

void *__wrap_realloc(void *p, size_t n)
{
    return is_out_of_memory ? NULL : __real_realloc(p, n);
}

void *exchange_alloc(struct exchange *x, size_t len)
{
    void *memory = arena_alloc(&arena, len);

    (void)x;
    return memory ? memset(memory, 0, len) : NULL;
}

const char *exchange_header(const struct exchange *x, const char *name)
{
    (void)x;
    return !strcmp(name, "Idempotency-Key") ? idempotency_key : NULL;
}

void exchange_add_header(struct exchange *x, const char *name, const char *value)
{
    (void)x, (void)value;
    has_retry_after |= !strcmp(name, "Retry-After");
}

void exchange_reply(struct exchange *x, unsigned number, const char *type, struct slice body)
{
    (void)x;
    assert_true(type ? envelope_is_json(body) : body.len == 0);
    status = number;
}

static void only_an_unknown_outcome_is_504(void **state)
{
    struct exchange x = {.target.route = ROUTE_put};

    (void)state;
    for (int code = QUOIT_ERR_INTERNAL; code <= QUOIT_ERR_STANDBY + 1; code++) {
        has_retry_after = false;
        problem_reply_code(&x, -code, "\"\xff\n");
        assert_in_range(status, 400, 507);
        assert_int_equal(status == 504, code == QUOIT_ERR_UNKNOWN_OUTCOME);
        assert_int_equal(has_retry_after, status == 503);
    }
    assert_int_equal(problem_of(-QUOIT_ERR_OVERLOADED, "a; retry after 1001 ms").retry_after_s, 2);
}

static void a_failure_after_a_write_is_504(void **state)
{
    struct exchange x = {.target.route = ROUTE_put};

    (void)state;
    for (int has_written = 0; has_written < 2; has_written++) {
        struct envelope e = {0};

        is_out_of_memory = true;
        envelope_bool(&e, NULL, true);
        problem_or_json(&x, &e, has_written);
        is_out_of_memory = false;
        assert_int_equal(status, has_written ? 504 : 503);
    }
    idempotency_key = "a";
    problem_reply_code(&x, -QUOIT_ERR_OVERLOADED, NULL);
    idempotency_key = NULL;
    assert_int_equal(status, 504);
}

static unsigned read_all(const char *json, size_t budget)
{
    struct problem p = {0};
    struct args a;
    int64_t number;
    size_t n;

    arena_init(&arena, budget);
    args_of_json(&a, NULL, slice_str(json), &p);
    args_bytes(&a, "k");
    args_value(&a, "v");
    args_int(&a, "n", &number);
    args_parameters(&a, &n);
    args_end(&a);
    arena_deinit(&arena);
    return p.status;
}

static const char sample[] =
    " {\"k\" : \"a\\\\\\\",\", \"v\":[{\"]\":1},2], \"n\":-10 , \"params\":[ 1.5,\"s\" ,null ] } ";

static void malformed_json_is_never_accepted(void **state)
{
    static const char marks[] = "{}[]\",:\\ 0-.x";
    struct test_random random = {1};
    size_t n_accepted = 0;

    (void)state;
    for (size_t i = 0; i < 20000; i++) {
        char json[sizeof(sample)];

        memcpy(json, sample, sizeof(json));
        for (size_t j = 0; j <= i % 2; j++) {
            char mark = marks[test_random_below(&random, sizeof(marks) - 1)];

            json[test_random_below(&random, sizeof(json) - 1)] = mark;
        }
        if (read_all(json, SIZE_MAX) != 0)
            continue;
        n_accepted++;
        if (!envelope_is_json(slice_str(json)))
            fail_msg("%s", json);
    }
    assert_true(n_accepted > 100);
    assert_int_equal(read_all("{\"n\":1,\"\\u006e\":2}", SIZE_MAX), 400);
}

static void a_lack_of_memory_is_no_mistake_of_the_client(void **state)
{
    size_t budget = 0;

    (void)state;
    while (read_all(sample, budget) == 503)
        budget++;
    assert_true(budget > 0);
    assert_int_equal(read_all(sample, budget), 0);
}

static void one_caller_renews_the_bucket_ids(void **state)
{
    const struct quoit_bucket bucket = {.id = 5, .name = "retired"};
    const struct quoit_bucket_state retired = {.request_id = 7}, *states = &retired;
    const struct quoit_buckets list = {.buckets = &bucket, .n_buckets = 1, .states = &states};
    struct buf cache = {0};

    (void)state;
    assert_true(bucket_ids_store(&cache, &list, 0));
    assert_int_equal(bucket_ids_find(&cache, "other", 999), 0);
    assert_int_equal(bucket_ids_find(&cache, "retired", 999), 7);
    assert_int_equal(bucket_ids_find(&cache, "retired", 1000), 0);
    assert_int_equal(bucket_ids_find(&cache, "retired", 1999), 7);
    assert_int_equal(bucket_ids_find(&cache, "retired", 2000), 0);
    assert_int_equal(bucket_ids_find(&cache, "retired", 2001), 0);
    buf_deinit(&cache);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_an_unknown_outcome_is_504),
        cmocka_unit_test(a_failure_after_a_write_is_504),
        cmocka_unit_test(malformed_json_is_never_accepted),
        cmocka_unit_test(a_lack_of_memory_is_no_mistake_of_the_client),
        cmocka_unit_test(one_caller_renews_the_bucket_ids),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
