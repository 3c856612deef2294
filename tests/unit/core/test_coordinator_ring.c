/* test_coordinator_ring: operations under way while a ring with higher fence versions is published.
 *
 * Each of these was once wrong and was found by the simulator; there a schedule has to come about
 * by chance, here it is told. Node n0 is the coordinator and holds slot 0. */
#include "tests/unit/core/story.h"
#include "tests/unit/test.h"

#include <stdlib.h>

/* Outcome and version of an answer that is an ack. */
#define ACK OUTCOME_STORED, no_version

static const struct version no_version;

static struct story *begin(void)
{
    struct story *s = calloc(1, sizeof(*s));

    assert_non_null(s);
    story_start(s, &(struct story_options){0});
    story_put(s, 1, LEVEL_ONE, "first"); /* waits for the lease */
    story_stored(s, 1, 0, ACK);
    s->lines[0] = '\0';
    return s;
}

static void end(struct story *s)
{
    story_end(s);
    free(s);
}

static void publish_next(struct story *s, struct wire_ring *wire)
{
    struct event e = {.type = EVENT_RING};
    struct ring *ring;

    wire->epoch++;
    assert_int_equal(ring_new(wire, NULL, NULL, &ring), 0);
    e.u.ring.ring = ring;
    story_step(s, &e);
    ring_unref(s->ring);
    s->ring = ring;
}

/* The next epoch: every partition's fence version grows by so many, and the key's slot 2 is in that
 * state. */
static void publish_slot(struct story *s, uint32_t fences, enum wire_slot_state state)
{
    struct wire_ring wire = *ring_wire(s->ring);
    uint32_t *fence = malloc(wire.n_partitions * sizeof(*fence));
    uint32_t *slots = malloc((size_t)wire.n_partitions * wire.n_slots * sizeof(*slots));
    uint32_t *primary = malloc(wire.n_partitions * sizeof(*primary));
    uint32_t own = ring_partition(s->ring, ring_token(s->ring, &story_key));

    assert_non_null(fence);
    assert_non_null(slots);
    assert_non_null(primary);
    memcpy(slots, wire.slot_state, (size_t)wire.n_partitions * wire.n_slots * sizeof(*slots));
    memcpy(primary, wire.primary, wire.n_partitions * sizeof(*primary));
    for (uint32_t p = 0; p < wire.n_partitions; p++)
        fence[p] = wire.fence[p] + fences;
    slots[own * wire.n_slots + 2] = state;
    primary[own] = 0;
    wire.fence = fence;
    wire.slot_state = slots;
    wire.primary = primary;
    publish_next(s, &wire);
    free(fence);
    free(slots);
    free(primary);
}

static void publish(struct story *s)
{
    publish_slot(s, 1, SLOT_READY);
}

/* The next epoch: the key's slot 2 has another incarnation, as after a move. */
static void publish_moved(struct story *s)
{
    struct wire_ring wire = *ring_wire(s->ring);
    size_t bytes = (size_t)wire.n_partitions * wire.n_slots * sizeof(uint64_t);
    uint64_t *incarnations = malloc(bytes);
    uint32_t own = ring_partition(s->ring, ring_token(s->ring, &story_key));

    assert_non_null(incarnations);
    memcpy(incarnations, wire.slot_incarnation, bytes);
    incarnations[own * wire.n_slots + 2] = wire.next_incarnation++;
    wire.slot_incarnation = incarnations;
    publish_next(s, &wire);
    free(incarnations);
}

static struct version above(struct version v)
{
    v.hlc += 1u << 20;
    return v;
}

static void superseded_after_a_new_ring_is_not_an_ack(void **state)
{
    struct story *s = begin();
    struct version newer;

    (void)state;
    story_put(s, 7, LEVEL_QUORUM, "v");
    publish(s);
    newer = above(s->last_version);
    s->lines[0] = '\0';
    story_answer_put(s, 1, 0, OUTCOME_SUPERSEDED, newer);
    story_answer_put(s, 2, 0, OUTCOME_SUPERSEDED, newer);
    story_stored(s, 3, 0, OUTCOME_SUPERSEDED, newer);
    story_expect(s, "trace RESTAMP_BLIND\nsend n1 put state \"v\"\nsend n2 put state \"v\"\n"
                    "store put 4\n");
    assert_true(version_compare(s->last_version, newer) > 0);
    story_answer_put(s, 1, 0, ACK);
    story_answer_put(s, 2, 0, OUTCOME_SUPERSEDED, above(s->last_version));
    story_expect(s, "reply 7 ok\n");
    end(s);
}

/* n1 had stored the write and has restarted since. If slot 0 has it too, it may have been read. */
static void a_new_ring_does_not_forget_who_had_the_write(void **state)
{
    struct story *s = begin();
    struct version newer;

    (void)state;
    story_put(s, 7, LEVEL_QUORUM, "v");
    story_answer_put(s, 1, 0, ACK);
    publish(s);
    newer = above(s->last_version);
    s->lines[0] = '\0';
    story_answer_put(s, 1, 0, OUTCOME_SUPERSEDED, newer);
    story_answer_put(s, 2, 0, OUTCOME_SUPERSEDED, newer);
    story_expect(s, "");
    story_stored(s, 3, 0, ACK);
    story_expect(s, "trace RESTAMP_BLIND\nsend n1 put state \"v\"\nsend n2 put state \"v\"\n"
                    "store put 4\n");
    end(s);
}

/* n2 has refused the write. A get may have written it back there since, before the slot moved. */
static void a_slot_that_has_moved_is_doubted(void **state)
{
    struct story *s = begin();
    struct version newer;

    (void)state;
    story_put(s, 7, LEVEL_QUORUM, "v");
    story_answer_put(s, 2, ERR_NO_SPACE, OUTCOME_NONE, no_version);
    publish_moved(s);
    newer = above(s->last_version);
    s->lines[0] = '\0';
    story_answer_put(s, 1, 0, OUTCOME_SUPERSEDED, newer);
    story_answer_put(s, 2, 0, OUTCOME_SUPERSEDED, newer);
    story_expect(s, "");
    story_stored(s, 2, 0, ACK);
    story_expect(s, "trace RESTAMP_BLIND\nsend n1 put state \"v\"\nsend n2 put state \"v\"\n"
                    "store put 3\n");
    end(s);
}

static void a_write_sent_before_a_new_ring_may_be_stored(void **state)
{
    struct story *s = begin();

    (void)state;
    story_put(s, 7, LEVEL_QUORUM, "v");
    publish(s);
    s->lines[0] = '\0';
    story_stored(s, 3, -ERR_NO_SPACE, OUTCOME_NONE, no_version);
    story_answer_put(s, 1, ERR_NO_SPACE, OUTCOME_NONE, no_version);
    story_answer_put(s, 2, ERR_NO_SPACE, OUTCOME_NONE, no_version);
    story_expect(s, "reply 7 UNKNOWN_OUTCOME\n");
    end(s);
}

static void all_stamps_anew_when_one_slot_has_something_newer(void **state)
{
    struct story *s = begin();
    struct version newer;

    (void)state;
    story_put(s, 7, LEVEL_ALL, "v");
    newer = above(s->last_version);
    s->lines[0] = '\0';
    story_answer_put(s, 1, 0, OUTCOME_SUPERSEDED, newer);
    story_answer_put(s, 2, 0, OUTCOME_SUPERSEDED, newer);
    story_expect(s, "");
    story_stored(s, 2, 0, OUTCOME_SUPERSEDED, newer);
    story_expect(s,
                 "trace RESTAMP\nsend n1 put state \"v\"\nsend n2 put state \"v\"\nstore put 3\n");
    end(s);
}

/* Three versions on three slots. What n0 has is newest, but n0 goes by the old ring still when the
 * get begins anew, so only what n1 and n2 have may count. */
static void a_get_takes_nothing_over_from_an_older_fence(void **state)
{
    struct story *s = begin();
    struct state newest = story_state(30, "newest"), middle = story_state(20, "middle"),
                 oldest = story_state(10, "oldest");
    uint32_t last; /* n1 or n2, by lot: it is asked for the value in the place of n0 */

    (void)state;
    story_get(s, 7, LEVEL_QUORUM);
    story_got(s, 1, 0, &newest, 0);
    publish(s);
    s->lines[0] = '\0';
    story_got(s, 2, -ERR_CORRUPT, NULL, 0);
    s->lines[0] = '\0';
    last = s->sent[s->n_sent - 1].node;
    story_answer_get(s, 3 - last, 0, &middle);
    story_answer_get(s, last, 0, &oldest);
    story_expect(s, last == 2 ? "send n1 get full\n" : "send n2 get full\n");
    story_answer_get(s, 3 - last, 0, &middle);
    story_expect(s, last == 2 ? "send n2 put state \"middle\"\ntrace REPAIR\n"
                              : "send n1 put state \"middle\"\ntrace REPAIR\n");
    story_answer_put(s, last, 0, ACK);
    story_expect(s, "reply 7 found \"middle\"\nstore put 2\n"); /* beyond W, for what it is worth */
    end(s);
}

/* n2 was empty when it stored the put; it has then copied a newer version from n1, and hides it. */
static void what_a_slot_has_stored_before_it_counted_is_no_ack(void **state)
{
    struct story *s = begin();
    struct version newer;

    (void)state;
    publish_slot(s, 1, SLOT_REPLACING);
    s->lines[0] = '\0';
    story_put(s, 7, LEVEL_QUORUM, "v");
    newer = above(s->last_version);
    story_expect(s, "send n1 put first \"v\"\nsend n2 put first \"v\"\nstore put 2\n");
    story_answer_put(s, 2, 0, ACK);
    story_stored(s, 2, 0, ACK);
    story_expect(s, "");
    publish_slot(s, 0, SLOT_READY);
    story_expect(s, "send n1 put first \"v\"\nsend n2 put first \"v\"\nstore put 3\n");
    story_stored(s, 3, 0, ACK);
    story_expect(s, "");
    story_answer_put(s, 2, 0, OUTCOME_SUPERSEDED, newer);
    story_answer_put(s, 1, 0, OUTCOME_SUPERSEDED, newer);
    story_expect(s, "trace RESTAMP_BLIND\nsend n1 put state \"v\"\nsend n2 put state \"v\"\n"
                    "store put 4\n");
    end(s);
}

static uint32_t no_number_for_n2(void *ctx, const struct wire_id *id)
{
    (void)ctx;
    return id->b[0] == 3 ? UINT32_MAX : id->b[0] - 1u;
}

/* So many have come and gone that there is none left. */
static void a_member_without_a_number_goes_without(void **state)
{
    struct story *s = begin();
    struct wire_ring wire = *ring_wire(s->ring);
    struct event e = {.type = EVENT_RING};
    struct ring *ring;

    (void)state;
    wire.epoch++;
    assert_int_equal(ring_new(&wire, no_number_for_n2, NULL, &ring), 0);
    e.u.ring.ring = ring;
    story_step(s, &e);
    ring_unref(ring);
    s->lines[0] = '\0';
    story_put(s, 7, LEVEL_QUORUM, "v");
    story_expect(s, "send n1 put first \"v\"\nstore put 2\n");
    end(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_a_slot_has_stored_before_it_counted_is_no_ack),
        cmocka_unit_test(superseded_after_a_new_ring_is_not_an_ack),
        cmocka_unit_test(a_new_ring_does_not_forget_who_had_the_write),
        cmocka_unit_test(a_slot_that_has_moved_is_doubted),
        cmocka_unit_test(a_write_sent_before_a_new_ring_may_be_stored),
        cmocka_unit_test(all_stamps_anew_when_one_slot_has_something_newer),
        cmocka_unit_test(a_get_takes_nothing_over_from_an_older_fence),
        cmocka_unit_test(a_member_without_a_number_goes_without),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
