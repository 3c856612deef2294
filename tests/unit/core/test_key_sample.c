/* test_key_sample: the bounds that some order keys suggest. */
#include "server/base/prng.h"
#include "server/core/report/key_sample.h"
#include "storage/store.h"
#include "tests/unit/test.h"

#include <stdio.h>

#define BYTES(text) slice_of(text, sizeof(text) - 1)

static struct key_sample sample;
static struct slice bounds[LIMIT_SPLIT_PARTS_MAX];

static int setup(void **state)
{
    sample.n_added = 0;
    return 0;
}

static void add(struct slice key, unsigned times)
{
    while (times-- > 0)
        key_sample_add(&sample, key);
}

static void add_number(uint64_t number)
{
    char text[32];

    snprintf(text, sizeof(text), "k%06u", (unsigned)number);
    add(slice_str(text), 1);
}

static unsigned n_below(struct slice bound)
{
    unsigned n = 0;

    for (size_t i = 0; i < KEY_SAMPLE_KEYS && i < sample.n_added; i++)
        n += slice_compare(slice_of(sample.keys[i].bytes, sample.keys[i].len), bound) < 0;
    return n;
}

static void assert_between(enum scheme scheme, struct slice low, struct slice high,
                           struct slice bound)
{
    sample.n_added = 0;
    add(high, 1);
    add(low, 1);
    assert_int_equal(key_sample_cut(&sample, scheme, 2, 1, bounds), 1);
    assert_true(slice_equal(bounds[0], bound));
}

static void a_bound_of_a_range_is_the_shortest_prefix(void **state)
{
    assert_between(SCHEME_RANGE, BYTES("adam"), BYTES("eve"), BYTES("e"));
    assert_between(SCHEME_RANGE, BYTES("user:17a"), BYTES("user:19b"), BYTES("user:19"));
    assert_between(SCHEME_RANGE, BYTES("ab"), BYTES("abcd"), BYTES("abc"));
    assert_between(SCHEME_RANGE, BYTES(""), BYTES("xy"), BYTES("x"));
}

static void a_bound_keeps_a_character_whole(void **state)
{
    assert_between(SCHEME_RANGE, BYTES("a"), BYTES("\xe2\x82\xacuro"), BYTES("\xe2\x82\xac"));
    assert_between(SCHEME_RANGE, BYTES("\xe2\x81\x80"), BYTES("\xe2\x82\xac\xe2\x82\xac"),
                   BYTES("\xe2\x82\xac"));
    assert_between(SCHEME_RANGE, BYTES("a"), BYTES("b\x80\x80\x80\x80"), BYTES("b\x80\x80\x80"));
    assert_between(SCHEME_RANGE, BYTES("a"), BYTES("\xe2\x82"), BYTES("\xe2\x82"));
}

static void a_bound_of_a_list_has_a_hash_only_within_a_first_part(void **state)
{
    assert_between(SCHEME_LIST, BYTES("eu\0zzz"), BYTES("usa\0abc"), BYTES("usa\0"));
    assert_between(SCHEME_LIST, BYTES("eu\0zzz"), BYTES("eu1\0abc"), BYTES("eu1\0"));
    assert_between(SCHEME_LIST, BYTES("eu\0abc"), BYTES("eu\0b\0\0"), BYTES("eu\0b\0\0"));
    assert_between(SCHEME_HASH, BYTES("\0abc"), BYTES("\0xyz"), BYTES("\0xyz"));
}

static void a_store_key_gives_its_order_key(void **state)
{
    const struct key keys[] = {{bucket_id(SCHEME_RANGE, 2), BYTES("eu:ada"), BYTES("s")},
                               {bucket_id(SCHEME_LIST, 3), BYTES("eu:ada"), BYTES("s")},
                               {bucket_id(SCHEME_HASH, 4), BYTES("eu:ada"), BYTES("s")}};
    uint8_t store_bytes[STORE_CURSOR_BYTES_MAX], a[ORDER_KEY_BYTES], b[ORDER_KEY_BYTES];
    const uint64_t token = order_token(5, 6, 0x010203);

    for (const struct key *k = keys; k < keys + ARRAY_LEN(keys); k++) {
        struct slice store_key = slice_of(store_bytes, store_cursor_encode(token, k, store_bytes));

        assert_true(slice_equal(key_sample_order_key(k->bucket, store_key, a),
                                order_key(k->bucket, k->partition, token, b)));
    }
    assert_true(slice_equal(
        key_sample_order_key(keys[1].bucket,
                             store_bound_encode(5, keys[1].bucket, 6, BYTES("eu\0"), store_bytes),
                             a),
        BYTES("eu\0\0\0\0")));
}

static void parts_are_about_equal(void **state)
{
    for (unsigned i = 0; i < KEY_SAMPLE_KEYS; i++)
        add_number(i * 7919 % 100003);
    for (uint32_t n = 2; n <= LIMIT_SPLIT_PARTS_MAX; n++) {
        assert_int_equal(key_sample_cut(&sample, SCHEME_RANGE, n, 1, bounds), n - 1);
        for (uint32_t i = 1; i < n; i++)
            assert_in_range(n_below(bounds[i - 1]), (16 * i - 1) * KEY_SAMPLE_KEYS / 16 / n,
                            (16 * i + 1) * KEY_SAMPLE_KEYS / 16 / n + 1);
    }
}

static void a_plain_bound_near_the_middle_wins(void **state)
{
    uint8_t key[] = "eu\0abc";

    for (unsigned i = 0; i < KEY_SAMPLE_KEYS; i++) {
        key[0] = i < KEY_SAMPLE_KEYS / 2 + 3 ? 'e' : 'r';
        key[3] = (uint8_t)i;
        add(slice_of(key, sizeof(key) - 1), 1);
    }
    assert_int_equal(key_sample_cut(&sample, SCHEME_LIST, 2, 1, bounds), 1);
    assert_true(slice_equal(bounds[0], BYTES("ru\0")));
}

static void few_keys_give_few_bounds(void **state)
{
    assert_int_equal(key_sample_cut(&sample, SCHEME_RANGE, 4, 1, bounds), 0);
    add(BYTES("b"), 100);
    assert_int_equal(key_sample_cut(&sample, SCHEME_RANGE, 4, 1, bounds), 0);
    add(BYTES("a"), 10);
    add(BYTES("c"), 18);
    assert_int_equal(key_sample_cut(&sample, SCHEME_RANGE, 4, 1, bounds), 2);
    assert_true(slice_equal(bounds[0], BYTES("b")) && slice_equal(bounds[1], BYTES("c")));
    assert_int_equal(key_sample_cut(&sample, SCHEME_RANGE, 2, 18, bounds), 1);
    assert_true(slice_equal(bounds[0], BYTES("c")));
    assert_int_equal(key_sample_cut(&sample, SCHEME_RANGE, 2, 19, bounds), 0);
}

static void random_requests_are_shared(void **state)
{
    struct prng prng;

    prng_init(&prng, 1);
    for (unsigned round = 0; round < 200; round++) {
        for (unsigned i = 0; i < KEY_SAMPLE_KEYS + round; i++)
            add_number(prng_below(&prng, 1000000));
        assert_int_equal(key_sample_share(&sample, SCHEME_RANGE, bounds), OBSTACLE_NONE);
        assert_true(bounds[0].len > 0);
        assert_in_range(n_below(bounds[0]), KEY_SAMPLE_KEYS / 4, KEY_SAMPLE_KEYS * 3 / 4);
    }
}

static void two_busy_keys_are_parted(void **state)
{
    for (unsigned i = 0; i < KEY_SAMPLE_KEYS; i++)
        add(i % 3 ? BYTES("ada") : BYTES("bob"), 1);
    assert_int_equal(key_sample_share(&sample, SCHEME_RANGE, bounds), OBSTACLE_NONE);
    assert_true(slice_equal(bounds[0], BYTES("b")));
}

static void one_busy_key_is_an_obstacle(void **state)
{
    for (unsigned i = 0; i < KEY_SAMPLE_KEYS; i++)
        add_number(i % 3 ? 64 : i);
    assert_int_equal(key_sample_share(&sample, SCHEME_RANGE, bounds), OBSTACLE_HOT_KEY);
    assert_int_equal(bounds[0].len, 0);
}

/* Several writers are not quite in order. */
static void an_end_that_grows_either_way_is_an_obstacle(void **state)
{
    struct prng prng;

    prng_init(&prng, 1);
    for (int way = -1; way <= 1; way += 2) {
        for (int i = 0; i < 300; i++)
            add_number((uint64_t)(500000 + way * i * 10) + prng_below(&prng, 100));
        assert_int_equal(key_sample_share(&sample, SCHEME_RANGE, bounds), OBSTACLE_GROWING_END);
        assert_int_equal(bounds[0].len, 0);
    }
}

static void few_requests_suggest_nothing(void **state)
{
    add(BYTES("a"), KEY_SAMPLE_KEYS_MIN - 1);
    assert_int_equal(key_sample_share(&sample, SCHEME_RANGE, bounds), OBSTACLE_NONE);
    assert_int_equal(bounds[0].len, 0);
}

#define TEST(f) cmocka_unit_test_setup(f, setup)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(a_bound_of_a_range_is_the_shortest_prefix),
        TEST(a_bound_keeps_a_character_whole),
        TEST(a_bound_of_a_list_has_a_hash_only_within_a_first_part),
        TEST(a_store_key_gives_its_order_key),
        TEST(parts_are_about_equal),
        TEST(a_plain_bound_near_the_middle_wins),
        TEST(few_keys_give_few_bounds),
        TEST(random_requests_are_shared),
        TEST(two_busy_keys_are_parted),
        TEST(one_busy_key_is_an_obstacle),
        TEST(an_end_that_grows_either_way_is_an_obstacle),
        TEST(few_requests_suggest_nothing),
    };

    return cmocka_run_group_tests_name("key_sample", tests, NULL, NULL);
}
