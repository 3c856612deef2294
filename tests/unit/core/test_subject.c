/* A reply tells the edge what its request was about, whichever way that has taken. */
#include "cluster.h"
#include "own_ring.h"

static struct cluster *c;

static int begin(void **state)
{
    c = cluster_new(&(struct cluster_options){.replicas = *(uint32_t *)*state, .batches = true});
    return 0;
}

static int end(void **state)
{
    cluster_free(c);
    return 0;
}

static void ask(uint32_t node, struct wire_request req)
{
    cluster_request(c, node, &req);
    cluster_await_answer(c);
}

static void check(uint32_t node, struct wire_request req, struct key key)
{
    struct ring_place place = ring_locate(c->ring, &key);

    ask(node, req);
    assert_int_equal(c->answer.error, 0);
    assert_int_equal(c->subject.bucket, key.bucket);
    assert_int_equal(c->subject.partition, place.partition);
    assert_int_equal(c->subject.token, place.token);
    assert_true(slice_equal(c->subject.key, key.partition));
    assert_int_equal(c->subject.is_write, op_writes(req.op));
    assert_int_equal(c->subject.n_written, req.value.len);
}

static void check_all(uint32_t node, uint32_t bucket)
{
    static const uint8_t large[5000];
    struct key key = {bucket, slice_str("key"), slice_str("sort")};
    struct wire_request put = {.op = OP_PUT, .key = key, .value = slice_of(large, sizeof large)};
    struct wire_request scan = {.op = OP_SCAN, .key.bucket = bucket};

    check(node, put, key);
    put.value.len = 3;
    check(node, put, key);
    check(node, (struct wire_request){.op = OP_GET, .key = key}, key);
    check(node, (struct wire_request){.op = OP_GET, .key = key, .level = LEVEL_ONE}, key);
    scan.u.scan = (struct wire_scan_request){.range.key = key.partition, .is_range = true};
    check(node, scan, key);
    put.op = OP_UPDATE;
    put.u.update = (struct wire_update){.kind = UPDATE_PUT};
    if (ring_bucket_is_strong(c->ring, bucket))
        check(node, put, key);
    check(node, (struct wire_request){.op = OP_DELETE, .key = key}, key);
}

static void each_request_for_a_key_names_it(void **state)
{
    uint32_t buckets[] = {BUCKET_DEFAULT, cluster_create_strong(c, "strong", 0), 0, 0};

    buckets[2] = own_ring_create(&c->ring, (struct own_bucket){.name = "range", .at = "g,n"});
    buckets[3] = own_ring_create(&c->ring, (struct own_bucket){"both", .kind = BUCKET_STRONG});
    cluster_start(c);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        for (size_t i = 0; i < sizeof buckets / sizeof *buckets; i++)
            check_all(node, buckets[i]);
    assert_true(c->n_batch_reads > 0);
}

static void a_scan_across_keys_names_its_partition(void **state)
{
    struct wire_request scan = {.op = OP_SCAN, .key.bucket = BUCKET_DEFAULT};

    cluster_start(c);
    scan.u.scan = (struct wire_scan_request){.partition = 5, .n_partitions = 64};
    ask(0, scan);
    assert_int_equal(c->subject.bucket, BUCKET_DEFAULT);
    assert_int_equal(c->subject.partition, 5);
    assert_int_equal(c->subject.key.len, 0);
}

static void a_ping_and_a_refused_request_have_no_subject(void **state)
{
    struct key key = {.bucket = BUCKET_DEFAULT, .partition = slice_str("key")};

    cluster_start(c);
    check(0, (struct wire_request){.op = OP_GET, .key = key}, key);
    ask(0, (struct wire_request){.op = OP_PING});
    assert_int_equal(c->subject.bucket, 0);
    key.bucket = 77;
    ask(0, (struct wire_request){.op = OP_GET, .key = key});
    assert_int_equal(c->answer.error, ERR_UNKNOWN_BUCKET);
    assert_int_equal(c->subject.bucket, 0);
}

#define TEST(name, replicas) cmocka_unit_test_prestate_setup_teardown(name, begin, end, replicas)

int main(void)
{
    static uint32_t one = 1, three = 3;
    const struct CMUnitTest tests[] = {
        TEST(each_request_for_a_key_names_it, &one),
        TEST(each_request_for_a_key_names_it, &three),
        TEST(a_scan_across_keys_names_its_partition, &three),
        TEST(a_ping_and_a_refused_request_have_no_subject, &three),
    };

    return cmocka_run_group_tests_name("subject", tests, NULL, NULL);
}
