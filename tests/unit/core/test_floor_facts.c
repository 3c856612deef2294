/* test_floor_facts: purge floors as facts in a store.
 */
#include "server/core/ring/floor_facts.h"
#include "tests/unit/core/cluster.h"

#include <stdlib.h>

#define N_NODES CLUSTER_NODES

static void put_fact(struct store *s, struct slice name, struct slice value)
{
    struct store_op op = {.type = STORE_OP_META, .name = name, .value = value};
    struct store_done done;
    uint64_t lsn;

    assert_int_equal(s->ops->submit(s, 0, &op, 1, &lsn), 0);
    store_mem_sync(s, UINT64_MAX);
    assert_int_equal(s->ops->reap(s, 0, &done, 1), 1);
    assert_int_equal(done.error, 0);
}

static void facts_are_named_by_partition(void **state)
{
    char name[STORE_META_NAME_MAX + 1];

    assert_true(slice_equal(floor_fact_name(0x2a, name), slice_str("floor/0002a")));
    assert_true(floor_fact_name(LIMIT_PARTITIONS_MAX - 1, name).len <= STORE_META_NAME_MAX);
}

static void facts_are_read_as_they_were_written(void **state)
{
    struct floor_fact fact = {.partition = 3, .incarnation = 9, .opened.hlc = 1, .closed.hlc = 2};
    char name[STORE_META_NAME_MAX + 1];
    uint8_t bytes[FLOOR_FACT_BYTES_MAX];
    struct cluster *c = cluster_new(NULL);
    struct store *s = c->stores[0];

    assert_int_equal(floor_fact_read(s, 0, &fact), 0);
    assert_true(fact.opened.hlc == 1 && fact.closed.hlc == 2);
    floor_fact_pack(&(struct floor_fact){.incarnation = 9,
                                         .opened.hlc = 0x0102030405060708u,
                                         .closed.hlc = 0xfffefdfcfbfaf9f8u,
                                         .sealed_for = 0x1112131415161718u},
                    bytes);
    assert_memory_equal(bytes,
                        "\0\0\0\0\0\0\0\11\1\2\3\4\5\6\7\10"
                        "\377\376\375\374\373\372\371\370\21\22\23\24\25\26\27\30",
                        32);
    put_fact(s, floor_fact_name(3, name), slice_of(bytes, FLOOR_FACT_BYTES));
    fact = (struct floor_fact){.partition = 3, .incarnation = 9};
    assert_int_equal(floor_fact_read(s, 0, &fact), 1);
    assert_true(fact.opened.hlc == 0x0102030405060708u && fact.closed.hlc == 0xfffefdfcfbfaf9f8u);
    assert_true(fact.sealed_for == 0x1112131415161718u);
    fact.incarnation = 8; /* what was promised for another residence is nothing */
    assert_int_equal(floor_fact_read(s, 0, &fact), 0);
    cluster_free(c);
}

/* A cluster of level 1 has no moment, so the version before reads its facts. */
static void only_a_moment_makes_a_fact_longer(void **state)
{
    struct floor_fact fact = {.incarnation = 9, .opened.hlc = 7, .closed.hlc = 6, .sealed_for = 5};
    struct floor_fact read = {.partition = 3, .incarnation = 9};
    char name[STORE_META_NAME_MAX + 1];
    uint8_t shorter[FLOOR_FACT_BYTES_MAX], bytes[FLOOR_FACT_BYTES_MAX];
    struct cluster *c = cluster_new(NULL);

    assert_int_equal(floor_fact_pack(&fact, shorter), 32);
    fact.opened.expiry_ms = 0x0403;
    assert_int_equal(floor_fact_pack(&fact, bytes), 48);
    fact.closed.expiry_ms = 0x0201;
    assert_int_equal(floor_fact_pack(&fact, bytes), 48);
    assert_memory_equal(bytes, shorter, 32);
    assert_memory_equal(bytes + 32, "\0\0\0\0\0\0\4\3\0\0\0\0\0\0\2\1", 16);
    put_fact(c->stores[0], floor_fact_name(3, name), slice_of(bytes, 48));
    assert_int_equal(floor_fact_read(c->stores[0], 0, &read), 1);
    assert_true(read.opened.hlc == 7 && read.closed.hlc == 6 && read.sealed_for == 5);
    assert_true(read.opened.expiry_ms == 0x0403 && read.closed.expiry_ms == 0x0201);
    put_fact(c->stores[0], floor_fact_name(3, name), slice_of(shorter, 32));
    assert_int_equal(floor_fact_read(c->stores[0], 0, &read), 1);
    assert_true(read.opened.expiry_ms == 0 && read.closed.expiry_ms == 0);
    cluster_free(c);
}

/* A cluster below level 3 has promised nothing, so the versions before read its facts. */
static void a_promise_follows_the_floors_and_their_moments(void **state)
{
    struct floor_fact fact = {.incarnation = 9, .opened = {7, 3}, .closed.hlc = 6};
    struct floor_fact read = {.partition = 3, .incarnation = 9};
    char name[STORE_META_NAME_MAX + 1];
    uint8_t shorter[FLOOR_FACT_BYTES_MAX], bytes[FLOOR_FACT_BYTES_MAX];
    struct cluster *c = cluster_new(NULL);

    assert_int_equal(floor_fact_pack(&fact, shorter), 48);
    fact.promise = (struct promise){.term = 0x0102030405060708u, .high = 0xfffefdfcfbfaf9f8u};
    assert_int_equal(floor_fact_pack(&fact, bytes), 64);
    assert_memory_equal(bytes, shorter, 48);
    assert_memory_equal(bytes + 48, "\1\2\3\4\5\6\7\10\377\376\375\374\373\372\371\370", 16);
    put_fact(c->stores[0], floor_fact_name(3, name), slice_of(bytes, 64));
    assert_int_equal(floor_fact_read(c->stores[0], 0, &read), 1);
    assert_true(read.promise.term == fact.promise.term && read.promise.high == fact.promise.high);
    assert_true(read.opened.hlc == 7 && read.opened.expiry_ms == 3 && read.closed.hlc == 6);
    put_fact(c->stores[0], floor_fact_name(3, name), slice_of(shorter, 48));
    assert_int_equal(floor_fact_read(c->stores[0], 0, &read), 1);
    assert_true(read.promise.term == 0 && read.promise.high == 0);
    assert_int_equal(floor_fact_pack(&(struct floor_fact){.promise.term = 1}, bytes), 64);
    cluster_free(c);
}

static void only_a_kept_floor_makes_a_fact_longer_still(void **state)
{
    struct floor_fact fact = {.incarnation = 9, .opened = {7, 3}, .promise = {5, 6}};
    struct floor_fact read = {.partition = 3, .incarnation = 9};
    char name[STORE_META_NAME_MAX + 1];
    uint8_t shorter[FLOOR_FACT_BYTES_MAX], bytes[FLOOR_FACT_BYTES_MAX];
    struct cluster *c = cluster_new(NULL);

    assert_int_equal(floor_fact_pack(&fact, shorter), 64);
    fact.feed = (struct kept_floor){1, 2};
    fact.legacy = (struct kept_floor){3, 4};
    assert_int_equal(floor_fact_pack(&fact, bytes), 96);
    assert_memory_equal(bytes, shorter, 64);
    assert_memory_equal(bytes + 64,
                        "\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\4", 32);
    put_fact(c->stores[0], floor_fact_name(3, name), slice_of(bytes, 96));
    assert_int_equal(floor_fact_read(c->stores[0], 0, &read), 1);
    assert_true(read.feed.hlc == 1 && read.feed.next == 2);
    assert_true(read.legacy.hlc == 3 && read.legacy.next == 4);
    assert_int_equal(floor_fact_pack(&(struct floor_fact){.feed.next = 1}, bytes), 96);
    assert_int_equal(floor_fact_pack(&(struct floor_fact){.legacy.next = 1}, bytes), 96);
    cluster_free(c);
}

static void a_fact_of_another_length_is_corrupt(void **state)
{
    struct cluster *c = cluster_new(NULL);
    struct floor_facts facts;
    char name[STORE_META_NAME_MAX + 1];
    uint8_t bytes[FLOOR_FACT_BYTES_MAX + 1] = {0};
    struct ring_entry entry;
    struct floor_fact fact = {.partition = 3};

    ring_lookup(c->ring, 3, &entry);
    fact.incarnation = entry.slots[ring_entry_slot(&entry, 0)].incarnation;
    for (size_t len = 0; len <= FLOOR_FACT_BYTES_MAX + 1; len++) {
        bool right = len == 32 || len == 48 || len == 64 || len == 96;

        floor_fact_pack(&(struct floor_fact){.incarnation = fact.incarnation}, bytes);
        put_fact(c->stores[0], floor_fact_name(3, name), slice_of(bytes, len));
        assert_int_equal(floor_fact_read(c->stores[0], 0, &fact), right ? 1 : -ERR_CORRUPT);
        assert_int_equal(floor_facts_read(c->stores[0], 0, c->ring, NULL, 0, 0, 1, &facts),
                         right ? 0 : -ERR_CORRUPT);
        floor_facts_free(&facts);
    }
    cluster_free(c);
}

/* Of the slots that a worker has, as what they are now. */
static void facts_of_own_slots_are_read(void **state)
{
    struct cluster *c = cluster_new(NULL);
    struct floor_facts facts;
    char name[STORE_META_NAME_MAX + 1];
    uint8_t bytes[FLOOR_FACT_BYTES_MAX];
    uint32_t n_first;

    for (uint32_t p = 0; p < 64; p++) {
        struct ring_entry entry;

        ring_lookup(c->ring, p, &entry);
        floor_fact_pack(
            &(struct floor_fact){.incarnation = entry.slots[ring_entry_slot(&entry, 0)].incarnation,
                                 .opened.hlc = p + 1,
                                 .closed.hlc = p},
            bytes);
        put_fact(c->stores[0], floor_fact_name(p, name), slice_of(bytes, FLOOR_FACT_BYTES));
    }
    assert_int_equal(floor_facts_read(c->stores[0], 0, c->ring, NULL, 0, 0, 1, &facts), 0);
    assert_int_equal(facts.n, 64);
    for (uint32_t p = 0; p < 64; p++)
        assert_true(facts.list[p].partition == p && facts.list[p].opened.hlc == p + 1 &&
                    facts.list[p].closed.hlc == p);
    floor_facts_free(&facts);
    assert_int_equal(floor_facts_read(c->stores[0], 0, c->ring, NULL, 0, 0, 3, &facts), 0);
    n_first = (uint32_t)facts.n;
    assert_in_range(n_first, 1, 63);
    floor_facts_free(&facts);
    for (uint32_t slot = 0; slot < N_NODES; slot++) {
        struct ring_entry entry;

        ring_lookup(c->ring, 5, &entry);
        if (entry.slots[slot].node == 0)
            cluster_change_slot(c, 5, slot, SLOT_READY, 1000, entry.fence);
    }
    assert_int_equal(floor_facts_read(c->stores[0], 0, c->ring, NULL, 0, 0, 1, &facts), 0);
    assert_int_equal(facts.n, 63); /* there is one of an earlier stay */
    floor_facts_free(&facts);
    floor_fact_pack(&(struct floor_fact){.incarnation = 1000}, bytes);
    put_fact(c->stores[0], floor_fact_name(5, name), slice_of(bytes, FLOOR_FACT_BYTES));
    assert_int_equal(floor_facts_read(c->stores[0], 0, c->ring, NULL, 0, 0, 1, &facts), 0);
    assert_int_equal(facts.n, 64);
    assert_int_equal(facts.list[5].incarnation, 1000);
    floor_facts_free(&facts);
    cluster_free(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(facts_are_named_by_partition),
        cmocka_unit_test(facts_are_read_as_they_were_written),
        cmocka_unit_test(only_a_moment_makes_a_fact_longer),
        cmocka_unit_test(a_promise_follows_the_floors_and_their_moments),
        cmocka_unit_test(only_a_kept_floor_makes_a_fact_longer_still),
        cmocka_unit_test(a_fact_of_another_length_is_corrupt),
        cmocka_unit_test(facts_of_own_slots_are_read),
    };

    return cmocka_run_group_tests_name("floor_facts", tests, NULL, NULL);
}
