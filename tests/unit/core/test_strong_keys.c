/* test_strong_keys: the leader's table of keys, against a twin that is a plain list. */
#include "server/core/strong/key_table.h"
#include "tests/unit/test.h"

#define N_TWINS 96u

/* Of the worker only the graves are used. */
struct table {
    struct worker *w;
    struct key_table keys;
};

static struct table *table_new(size_t resting_bytes_max)
{
    struct table *t = calloc(1, sizeof(*t));

    assert_non_null(t);
    t->w = calloc(1, sizeof(*t->w));
    assert_non_null(t->w);
    key_table_init(&t->keys, resting_bytes_max);
    return t;
}

static void empty_graves(struct table *t)
{
    while (t->w->graves_n > 0)
        blob_unref(t->w->graves[--t->w->graves_n]);
}

static void table_free(struct table *t)
{
    empty_graves(t);
    key_table_deinit(&t->keys);
    free(t->w);
    free(t);
}

/* Keys differ in bucket, partition key or sort key alone, and many have the same token. */
static struct strong_key *open_key(struct table *t, uint32_t number)
{
    char partition[16];
    struct key key = {.bucket = 2 + number % 2, .sort = slice_str(number & 2 ? "s" : "")};
    uint64_t token = number / 16 - number % 2;
    struct strong_key *k;

    snprintf(partition, sizeof(partition), "%05u%s", number / 4, number & 2 ? "" : "s");
    key.partition = slice_str(partition);
    k = key_table_enter(&t->keys, key_table_find(&t->keys, token, &key), token, &key);
    assert_non_null(k);
    return k;
}

static void know(struct table *t, struct strong_key *k, uint64_t term, size_t value_bytes)
{
    static const uint8_t zeroes[KEY_TABLE_VALUE_BYTES_MAX];

    empty_graves(t);
    k->stays = true;
    key_table_know(t->w, k, term,
                   key_table_copy_new(&(struct state){.value = slice_of(zeroes, value_bytes)}));
    assert_non_null(k->known);
}

/* Bytes that a resting entry with an empty value is charged. */
static size_t entry_bytes(void)
{
    struct table *t = table_new(SIZE_MAX);
    struct strong_key *k = open_key(t, 0);
    size_t bytes;

    know(t, k, 1, 0);
    key_table_rest(t->w, &t->keys, k);
    bytes = t->keys.resting_bytes;
    table_free(t);
    assert_true(bytes > sizeof(struct strong_key) + sizeof(struct state));
    return bytes;
}

/* ---- the twin ------------------------------------------------------------------------------ */

struct twin {
    struct strong_key *open; /* NULL: it rests, or is not there */
    uint64_t term;           /* 0: nothing is known */
    uint64_t rested;         /* the step at which it came to rest; 0: it does not rest */
    size_t bytes;
};

static size_t twins_resting_bytes(const struct twin *twins)
{
    size_t bytes = 0;

    for (uint32_t i = 0; i < N_TWINS; i++)
        bytes += twins[i].rested ? twins[i].bytes : 0;
    return bytes;
}

static void twins_fit(struct twin *twins, size_t bytes_max)
{
    while (twins_resting_bytes(twins) > bytes_max) {
        struct twin *oldest = twins;

        for (struct twin *t = twins; t < twins + N_TWINS; t++)
            if (t->rested && (!oldest->rested || t->rested < oldest->rested))
                oldest = t;
        *oldest = (struct twin){0};
    }
}

static void the_table_keeps_what_its_twin_keeps(void **state)
{
    size_t empty_bytes = entry_bytes(), budget = 12 * (empty_bytes + 250);
    struct table *t = table_new(budget);
    struct twin twins[N_TWINS] = {0};
    struct test_random random = {23};
    uint32_t n_found = 0;

    for (uint64_t step = 1; step <= 20000; step++) {
        uint32_t number = (uint32_t)test_random_below(&random, N_TWINS), n = 0;
        struct twin *twin = &twins[number];

        empty_graves(t);
        if (!twin->open || test_random_below(&random, 4) == 0) {
            struct strong_key *k = open_key(t, number);

            assert_true(!twin->open || twin->open == k);
            assert_int_equal(k->known ? k->term : 0, twin->term);
            n_found += twin->rested != 0;
            twin->open = k;
            twin->rested = 0;
        } else if (test_random_below(&random, 2) == 0) {
            size_t value_bytes = test_random_below(&random, 500);

            know(t, twin->open, step, value_bytes);
            twin->term = step;
            twin->bytes = empty_bytes + value_bytes;
        } else {
            key_table_rest(t->w, &t->keys, twin->open);
            twin->open = NULL;
            twin->rested = twin->term ? step : 0;
            twins_fit(twins, budget);
        }
        for (uint32_t i = 0; i < N_TWINS; i++)
            n += twins[i].open || twins[i].rested;
        assert_int_equal(t->keys.n, n);
        assert_int_equal(t->keys.resting_bytes, twins_resting_bytes(twins));
    }
    assert_true(n_found > 100);
    table_free(t);
}

/* ---- single rules -------------------------------------------------------------------------- */

static void entries_are_found_after_the_table_has_grown(void **state)
{
    struct table *t = table_new(SIZE_MAX);

    for (uint32_t i = 0; i < 5000; i++)
        open_key(t, i)->term = i + 1;
    assert_true(t->keys.n_chains >= 5000);
    for (uint32_t i = 0; i < 5000; i++)
        assert_int_equal(open_key(t, i)->term, i + 1);
    table_free(t);
}

static void a_key_at_which_no_write_has_looked_is_not_kept(void **state)
{
    struct table *t = table_new(SIZE_MAX);
    struct strong_key *k = open_key(t, 0);

    know(t, k, 1, 10);
    k->stays = false;
    key_table_rest(t->w, &t->keys, k);
    assert_int_equal(t->keys.n, 0);
    assert_int_equal(t->w->graves_n, 1); /* a reply of this step may show the value */
    table_free(t);
}

static void a_large_value_is_not_kept(void **state)
{
    struct table *t = table_new(SIZE_MAX);

    for (uint32_t over = 0; over <= 1; over++) {
        struct strong_key *k = open_key(t, 0);

        know(t, k, 1, KEY_TABLE_VALUE_BYTES_MAX - sizeof(struct state) + over);
        key_table_rest(t->w, &t->keys, k);
        assert_int_equal(t->keys.n, 1 - over);
    }
    table_free(t);
}

static void a_copy_owns_its_value(void **state)
{
    char value[] = "one";
    struct blob *copy =
        key_table_copy_new(&(struct state){.request_id = 9, .value = slice_str(value)});

    assert_non_null(copy);
    memset(value, 0, sizeof(value));
    assert_true(slice_equal(copy_state(copy)->value, slice_str("one")));
    assert_int_equal(copy_state(copy)->request_id, 9);
    blob_unref(copy);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_table_keeps_what_its_twin_keeps),
        cmocka_unit_test(entries_are_found_after_the_table_has_grown),
        cmocka_unit_test(a_key_at_which_no_write_has_looked_is_not_kept),
        cmocka_unit_test(a_large_value_is_not_kept),
        cmocka_unit_test(a_copy_owns_its_value),
    };

    return cmocka_run_group_tests_name("strong_keys", tests, NULL, NULL);
}
