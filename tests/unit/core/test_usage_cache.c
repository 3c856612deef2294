/* test_usage_cache: which partitions a reader counts again, and what it then finds. */
#include "server/core/report/usage_cache.h"
#include "tests/unit/core/own_scene.h"

#include <stdio.h>

#define KEY_BYTES 6u
#define RECORD_BYTES 100u

static struct usage_cache *cache_of(struct scene *s)
{
    return worker_usage(s->c->workers[0]);
}

static struct key numbered(uint32_t bucket, unsigned number, char text[16])
{
    snprintf(text, 16, "k%05u", number);
    return key_of(bucket, text);
}

static struct slice a_value(void)
{
    static const uint8_t bytes[RECORD_BYTES - KEY_BYTES];

    return slice_of(bytes, sizeof(bytes));
}

static uint32_t create(struct scene *s, const char *at)
{
    uint32_t id = own_ring_create(&s->c->ring, (struct own_bucket){.name = "counted", .at = at});

    cluster_publish_all(s->c);
    return id;
}

static uint32_t partition_of(struct scene *s, uint32_t bucket, unsigned number)
{
    char text[16];
    struct key key = numbered(bucket, number, text);

    return ring_locate(s->c->ring, &key).partition;
}

static void request(struct scene *s, enum wire_op op, uint32_t bucket, unsigned number)
{
    char text[16];

    assert_int_equal(ask(s, 0,
                         (struct wire_request){.op = op,
                                               .key = numbered(bucket, number, text),
                                               .value = op == OP_PUT ? a_value() : slice_str("")}),
                     0);
}

/* Straight into a store, so that no cache learns of it. */
static void write_keys(struct scene *s, uint32_t node, uint32_t bucket, unsigned first,
                       unsigned end, bool deletes)
{
    char text[16];

    for (unsigned i = first; i < end; i++)
        cluster_write_record(s->c, node, numbered(bucket, i, text), 0,
                             deletes ? slice_of(NULL, 0) : a_value(), deletes);
}

/* A pass over all partitions of buckets, as if it were one of n_ranges. Returns the number of
 * partitions that it has counted. */
static unsigned count_among(struct scene *s, uint32_t n_ranges)
{
    const struct wire_ring *ring = ring_wire(s->c->ring);
    struct usage_cache *t = cache_of(s);
    struct usage_pass pass;
    unsigned n = 0;

    usage_cache_look(t, s->c->ring, 0, 0);
    pass = usage_cache_begin(t, n_ranges, false);
    for (uint32_t p = wire_ring_n_shared(ring); p < ring->n_partitions; p++) {
        bool has_counted = false;

        while (usage_cache_holds(t, p) && usage_cache_update(t, &pass, p, s->c->stores[0]))
            has_counted = true;
        n += has_counted;
    }
    return n;
}

static unsigned count(struct scene *s)
{
    return count_among(s, 1);
}

static struct data_usage usage_at(struct scene *s, uint32_t bucket, unsigned number)
{
    return usage_cache_total(cache_of(s), partition_of(s, bucket, number));
}

static void only_the_partition_of_a_write_is_counted_again(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, "k00100,k00200");
    struct data_usage u;

    assert_true(count(s) >= 3);
    assert_int_equal(count(s), 0);
    request(s, OP_PUT, bucket, 150);
    request(s, OP_DELETE, bucket, 151);
    assert_int_equal(count(s), 1);
    u = usage_at(s, bucket, 150);
    assert_true(u.n_records == 1 && u.n_tombstones == 1 && u.dead_bytes == KEY_BYTES);
    assert_int_equal(usage_live_bytes(u), RECORD_BYTES);
    request(s, OP_GET, bucket, 150);
    assert_int_equal(count(s), 0);
}

static void a_new_ring_has_only_the_halves_of_a_split_counted(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, NULL);

    write_keys(s, 0, bucket, 0, 30, false);
    count(s);
    own_ring_split(&s->c->ring, bucket, "k00010");
    cluster_publish_all(s->c);
    assert_int_equal(count(s), 2);
    assert_int_equal(usage_at(s, bucket, 0).n_records, 10);
    assert_int_equal(usage_at(s, bucket, 10).n_records, 20);
}

static void a_reader_ends_under_steady_writes_and_the_next_one_sees_them(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, NULL), partition = partition_of(s, bucket, 0);
    struct usage_cache *t = cache_of(s);
    struct usage_pass pass;
    unsigned n = 0;

    write_keys(s, 0, bucket, 1000, 2000, false);
    usage_cache_look(t, s->c->ring, 0, 0);
    pass = usage_cache_begin(t, 1, false);
    while (usage_cache_update(t, &pass, partition, s->c->stores[0])) {
        assert_in_range(n, 0, 100);
        request(s, OP_PUT, bucket, n++); /* behind the count */
    }
    assert_int_equal(usage_at(s, bucket, 0).n_records, 1000);
    count(s);
    assert_int_equal(usage_at(s, bucket, 0).n_records, 1000 + n);
}

static void a_count_that_began_before_a_reader_does_not_do_for_it(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, NULL);
    struct usage_pass pass;

    write_keys(s, 0, bucket, 1000, 2000, false);
    usage_cache_look(cache_of(s), s->c->ring, 0, 0);
    pass = usage_cache_begin(cache_of(s), 1, false);
    assert_true(
        usage_cache_update(cache_of(s), &pass, partition_of(s, bucket, 0), s->c->stores[0]));
    request(s, OP_PUT, bucket, 0);
    count(s);
    assert_int_equal(usage_at(s, bucket, 0).n_records, 1001);
}

static void a_reader_with_a_larger_share_finds_more_tombstones(void **state)
{
    const uint64_t n_first = 1 + USAGE_PASS_RECORDS / 4, n = n_first + 100;
    struct scene *s = *state;
    uint32_t bucket = create(s, NULL);

    write_keys(s, 0, bucket, 0, (unsigned)n, true);
    count_among(s, USAGE_PASS_RECORDS);
    assert_int_equal(usage_at(s, bucket, 0).dead_bytes, n_first * KEY_BYTES);
    assert_int_equal(usage_at(s, bucket, 0).n_bytes, n * KEY_BYTES);
    assert_int_equal(count_among(s, USAGE_PASS_RECORDS), 0);
    assert_int_equal(count(s), 1);
    assert_int_equal(usage_live_bytes(usage_at(s, bucket, 0)), 0);
}

static void an_estimate_is_counted_again_after_a_flush(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, NULL), partition = partition_of(s, bucket, 0);

    write_keys(s, 0, bucket, 0, 1 + USAGE_PASS_RECORDS / 4, false);
    count_among(s, USAGE_PASS_RECORDS);
    assert_true(usage_cache_entry(cache_of(s), partition)->is_estimate);
    usage_cache_look(cache_of(s), s->c->ring, 0, 10);
    assert_int_equal(count_among(s, USAGE_PASS_RECORDS), 1);
    assert_false(usage_cache_entry(cache_of(s), partition)->is_estimate);
    usage_cache_look(cache_of(s), s->c->ring, 0, 10);
    assert_int_equal(count_among(s, USAGE_PASS_RECORDS), 0);
}

static void a_new_digest_is_a_change(void **state)
{
    struct scene *s = *state;
    uint32_t partition = partition_of(s, create(s, NULL), 0);

    count(s);
    usage_cache_note_digest(cache_of(s), partition, 7);
    assert_int_equal(count(s), 1);
    usage_cache_note_digest(cache_of(s), partition, 7);
    assert_int_equal(count(s), 0);
}

static void a_digest_holds_until_a_write(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, NULL), partition = partition_of(s, bucket, 0);
    uint64_t digest = 0;

    count(s);
    assert_false(usage_cache_digest(cache_of(s), partition, &digest));
    usage_cache_note_digest(cache_of(s), partition, 7);
    count(s);
    assert_true(usage_cache_digest(cache_of(s), partition, &digest) && digest == 7);
    request(s, OP_PUT, bucket, 0);
    count(s);
    assert_false(usage_cache_digest(cache_of(s), partition, &digest));
}

static void a_repair_is_a_change(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, NULL);

    count(s);
    write_keys(s, 1, bucket, 0, 5, false);
    cluster_pass(s->c, 3 * CLUSTER_COMPARE_MS);
    count(s);
    assert_int_equal(usage_at(s, bucket, 0).n_records, 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_the_partition_of_a_write_is_counted_again),
        TEST_ALONE(only_the_partition_of_a_write_is_counted_again),
        TEST(a_new_ring_has_only_the_halves_of_a_split_counted),
        TEST(a_reader_ends_under_steady_writes_and_the_next_one_sees_them),
        TEST(a_count_that_began_before_a_reader_does_not_do_for_it),
        TEST(a_reader_with_a_larger_share_finds_more_tombstones),
        TEST(an_estimate_is_counted_again_after_a_flush),
        TEST(a_new_digest_is_a_change),
        TEST(a_digest_holds_until_a_write),
        TEST(a_repair_is_a_change),
    };

    return cmocka_run_group_tests_name("usage_cache", tests, NULL, NULL);
}
