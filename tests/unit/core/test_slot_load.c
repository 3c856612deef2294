/* test_slot_load: what the slots of three nodes serve, as they tell it and as it is added up. */
#include "server/core/report/slot_load.h"
#include "server/core/value/cluster_load.h"
#include "tests/unit/core/own_scene.h"

#include <stdlib.h>

#define PARTITIONS_MAX 2048u

static struct loads *loads;

static int end(void **state)
{
    free(loads);
    loads = NULL;
    return teardown(state);
}

/* Asks the first n nodes. */
static void gather(struct scene *s, uint32_t n)
{
    static struct wire_served all[PARTITIONS_MAX];
    const struct wire_ring *ring = ring_wire(s->c->ring);
    struct wire_sizes_reply reply = {.served = all, .n_served = ring->n_partitions};

    assert_true(ring->n_partitions <= PARTITIONS_MAX);
    free(loads);
    loads = loads_new(ring);
    assert_non_null(loads);
    for (uint32_t node = 0; node < n; node++) {
        memset(all, 0, sizeof(all));
        reply.window_ms =
            slot_load_tell(s->c->workers[node], s->c->now_ms, all, ring->n_partitions);
        loads_add(loads, &reply);
    }
}

/* Ten requests in each second. */
static void be_busy(struct scene *s, struct wire_request r, unsigned seconds)
{
    for (uint64_t until_ms = s->c->now_ms + 1000; seconds-- > 0; until_ms += 1000) {
        for (int i = 0; i < 10; i++)
            assert_int_equal(ask(s, 0, r), 0);
        cluster_pass(s->c, until_ms - s->c->now_ms);
        gather(s, 3);
    }
}

static uint64_t served(const struct scene *s, uint32_t bucket)
{
    const uint64_t *slots = loads->partitions[row_of(s, bucket)].requests;

    return slots[0] + slots[1] + slots[2];
}

static bool suffice(const struct scene *s)
{
    return loads_suffice(loads, ring_wire(s->c->ring), false);
}

/* Changes the placement of some other partition, so that no idle time is remembered. */
static void begin_anew(struct scene *s)
{
    own_ring_create(&s->c->ring, (struct own_bucket){.name = "other"});
    cluster_publish_all(s->c);
}

static void a_put_counts_at_each_slot_of_the_shared_ring(void **state)
{
    struct scene *s = *state;

    begin_anew(s);
    be_busy(s, put(BUCKET_DEFAULT, "v"), 3);
    assert_true(suffice(s));
    for (uint32_t slot = 0; slot < 3; slot++)
        assert_int_equal(loads->partitions[row_of(s, BUCKET_DEFAULT)].requests[slot], 600);
    assert_int_equal(served(s, s->lww), 0);
}

static void a_get_counts_where_it_is_read(void **state)
{
    struct scene *s = *state;
    uint64_t n_read = ring_wire(s->c->ring)->n_slots / 2 + 1;

    begin_anew(s);
    be_busy(s, get(s->lww), 3);
    assert_in_range(served(s, s->lww), 600 * n_read - 1, 600 * n_read + 1);
}

static void a_load_that_has_ended_fades(void **state)
{
    struct scene *s = *state;

    begin_anew(s);
    be_busy(s, put(s->lww, "v"), 3);
    for (uint64_t ms = 0; ms < SLOT_LOAD_FADE_MAX_MS; ms += 1000) {
        cluster_pass(s->c, 1000);
        gather(s, 3);
    }
    assert_in_range(served(s, s->lww), 1800 / 30, 1800 / 10);
}

static void all_begin_anew_when_a_primary_changes_but_not_with_any_ring(void **state)
{
    struct scene *s = *state;
    uint32_t primary[PARTITIONS_MAX];
    struct wire_ring next;

    be_busy(s, put(s->lww, "v"), 2);
    next = *ring_wire(s->c->ring);
    next.epoch++;
    cluster_set_ring(s->c, &next);
    cluster_publish_all(s->c);
    gather(s, 3);
    assert_true(suffice(s) && served(s, s->lww) > 0);

    next = *ring_wire(s->c->ring);
    next.epoch++;
    next.primary = memcpy(primary, next.primary, next.n_partitions * sizeof(primary[0]));
    primary[0] = (primary[0] + 1) % 3;
    cluster_set_ring(s->c, &next);
    cluster_publish_all(s->c);
    gather(s, 3);
    assert_false(suffice(s));
    be_busy(s, put(BUCKET_DEFAULT, "v"), 2);
    assert_true(suffice(s));
    assert_int_equal(served(s, s->lww), 0);
}

static void figures_lack_while_a_member_is_silent_or_the_ring_is_another(void **state)
{
    struct scene *s = *state;

    gather(s, 2);
    assert_false(suffice(s));
    gather(s, 3);
    assert_true(suffice(s));
    assert_false(loads_suffice(loads, ring_wire(s->c->ring), true)); /* workers tell no sizes */
    begin_anew(s);
    assert_false(suffice(s));
}

static void what_the_members_tell_of_a_key_is_added_up(void **state)
{
    struct scene *s = *state;
    uint32_t fence = ring_wire(s->c->ring)->fence[1];
    const struct wire_served told[] = {
        {1, fence, .asked = 100, .key_asked = 90, .is_weighed = true, .n_bytes = 7},
        {1, fence, .asked = 300, .key_asked = 10, .is_weighed = true, .n_bytes = 5},
        {1, fence + 1, .asked = 1000},
        {1, fence, .has_slot = true, .slot = UINT32_MAX, .requests = 1},
        {UINT32_MAX, fence, .asked = 1}};

    gather(s, 0);
    loads_add(loads, &(struct wire_sizes_reply){.served = told, .n_served = ARRAY_LEN(told)});
    assert_int_equal(loads_key_permille(&loads->partitions[1]), 250);
    assert_int_equal(loads->partitions[1].n_bytes, 7);
    assert_int_equal(loads->partitions[1].told, 0);
    assert_int_equal(loads_key_permille(&loads->partitions[0]), 0);
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, setup, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_put_counts_at_each_slot_of_the_shared_ring),
        CASE(a_get_counts_where_it_is_read),
        {"a_get_counts_on_the_short_way", a_get_counts_where_it_is_read, setup_alone, end, NULL},
        CASE(a_load_that_has_ended_fades),
        CASE(all_begin_anew_when_a_primary_changes_but_not_with_any_ring),
        CASE(figures_lack_while_a_member_is_silent_or_the_ring_is_another),
        CASE(what_the_members_tell_of_a_key_is_added_up),
    };

    return cmocka_run_group_tests_name("slot_load", tests, NULL, NULL);
}
