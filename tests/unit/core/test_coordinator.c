/* test_coordinator: stories of single requests, told by their effects (story.h). */
#include "server/core/request/background_read_repair.h"
#include "server/core/request/hedge.h"
#include "server/core/request/op.h"
#include "tests/unit/core/story.h"
#include "tests/unit/test.h"

#define ACK                                                                                        \
    OUTCOME_STORED, (struct version)                                                               \
    {                                                                                              \
        0                                                                                          \
    }

static struct story *begin(const struct story_options *o)
{
    static struct story s;

    story_start(&s, o);
    return &s;
}

static struct story *three(void)
{
    return begin(&(struct story_options){0});
}

/* The first write of a worker waits for its lease; take that out of the way. */
static struct story *warm(void)
{
    struct story *s = three();

    story_put(s, 1, LEVEL_ONE, "warm");
    story_stored(s, 1, 0, ACK);
    s->lines[0] = '\0';
    return s;
}

/* Request 7. Returns the other node that it asks. */
static uint32_t get_at_quorum(struct story *s)
{
    story_get(s, 7, LEVEL_QUORUM);
    return s->sent[s->n_sent - 1].node;
}

static void test_put_is_acked_by_a_majority(void **state)
{
    struct story *s = warm();

    story_put(s, 7, LEVEL_QUORUM, "v");
    story_expect(s, "send n1 put first \"v\"\nsend n2 put first \"v\"\nstore put 2\n");
    story_answer_put(s, 2, 0, ACK);
    story_expect(s, "");
    story_stored(s, 2, 0, ACK);
    story_expect(s, "reply 7 ok\n");
    story_answer_put(s, 1, 0, ACK); /* late: matches nothing */
    story_expect(s, "");
    assert_true(worker_idle(s->worker));
    story_end(s);
}

static void test_put_at_all_waits_for_all(void **state)
{
    struct story *s = warm();

    story_put(s, 7, LEVEL_ALL, "v");
    story_answer_put(s, 2, 0, ACK);
    story_answer_put(s, 1, 0, ACK);
    s->lines[0] = '\0';
    story_stored(s, 2, 0, ACK);
    story_expect(s, "reply 7 ok\n");
    story_end(s);
}

static void test_put_counts_a_slot_once(void **state)
{
    struct story *s = warm();

    story_put(s, 7, LEVEL_QUORUM, "v");
    s->lines[0] = '\0';
    story_answer_put(s, 1, 0, ACK);
    story_answer_put(s, 1, 0, ACK);
    story_expect(s, "");
    story_end(s);
}

static void test_put_without_quorum_is_refused_at_once(void **state)
{
    struct story *s = warm();

    story_down(s, 1);
    story_down(s, 2);
    story_put(s, 7, LEVEL_QUORUM, "v");
    story_expect(s, "reply 7 NO_QUORUM\n");
    story_put(s, 8, LEVEL_ONE, "v");
    story_expect(s, "store put 2\n");
    story_end(s);
}

static void test_put_lost_on_the_way_is_unknown_at_the_deadline(void **state)
{
    struct story *s = warm();

    story_put(s, 7, LEVEL_QUORUM, "v");
    story_stored(s, 2, 0, ACK);
    story_down(s, 1);
    story_down(s, 2);
    s->lines[0] = '\0';
    story_pass(s, 999);
    story_expect(s, "");
    story_pass(s, 1);
    story_expect(s, "reply 7 UNKNOWN_OUTCOME\n");
    story_end(s);
}

/* The process was paused, and reads the reply before it looks at its timers. */
static void test_put_does_not_count_an_ack_after_its_deadline(void **state)
{
    struct story *s = warm();

    story_put(s, 7, LEVEL_QUORUM, "v");
    story_stored(s, 2, 0, ACK);
    s->lines[0] = '\0';
    s->now_ms += 1000;
    s->wall_ms += 1000;
    story_answer_put(s, 1, 0, ACK);
    story_expect(s, "reply 7 UNKNOWN_OUTCOME\n");
    story_end(s);
}

static void test_put_is_sent_again_with_its_version_when_a_node_is_back(void **state)
{
    struct story *s = warm();
    struct version first;

    story_put(s, 7, LEVEL_QUORUM, "v");
    story_stored(s, 2, 0, ACK);
    first = s->last_version;
    story_down(s, 1);
    story_down(s, 2);
    s->lines[0] = '\0';
    story_up(s, 2);
    story_expect(s, "send n2 missed\nsend n2 put first \"v\"\n");
    assert_int_equal(version_compare(first, s->last_version), 0);
    story_answer_put(s, 2, 0, OUTCOME_DUPLICATE, first);
    story_expect(s, "reply 7 ok\n");
    story_end(s);
}

static void test_put_unanswered_is_sent_again(void **state)
{
    struct story *s = warm();

    story_put(s, 7, LEVEL_QUORUM, "v");
    story_stored(s, 2, 0, ACK);
    s->lines[0] = '\0';
    story_pass(s, 249);
    story_expect(s, "");
    story_pass(s, 1);
    story_expect(s, "send n1 put first \"v\"\nsend n2 put first \"v\"\n");
    story_end(s);
}

static void test_put_refused_by_all_was_not_written(void **state)
{
    struct story *s = warm();

    story_put(s, 7, LEVEL_QUORUM, "v");
    s->lines[0] = '\0';
    story_answer_put(s, 1, ERR_NO_SPACE, OUTCOME_NONE, (struct version){0});
    story_answer_put(s, 2, ERR_NO_SPACE, OUTCOME_NONE, (struct version){0});
    story_expect(s, ""); /* our own slot may still store it */
    story_stored(s, 2, -ERR_NO_SPACE, OUTCOME_NONE, (struct version){0});
    story_expect(s, "reply 7 NO_SPACE\n");
    story_end(s);
}

static void refuse_everywhere(struct story *s)
{
    s->lines[0] = '\0';
    story_stored(s, 2, -ERR_NO_SPACE, OUTCOME_NONE, (struct version){0});
    story_answer_put(s, 2, ERR_NO_SPACE, OUTCOME_NONE, (struct version){0});
    story_answer_put(s, 1, ERR_NO_SPACE, OUTCOME_NONE, (struct version){0});
}

/* The first message may have been stored, and its answer lost. */
static void test_put_refused_after_it_was_sent_again_is_unknown(void **state)
{
    struct story *s = warm();

    story_put(s, 7, LEVEL_QUORUM, "v");
    story_pass(s, COORDINATOR_RESEND_MS);
    refuse_everywhere(s);
    story_expect(s, "reply 7 UNKNOWN_OUTCOME\n");
    story_end(s);
}

static void test_put_refused_by_a_node_that_was_down_meanwhile_is_unknown(void **state)
{
    struct story *s = warm();

    story_put(s, 7, LEVEL_QUORUM, "v");
    story_down(s, 1);
    story_up(s, 1);
    refuse_everywhere(s);
    story_expect(s, "reply 7 UNKNOWN_OUTCOME\n");
    story_end(s);
}

static void test_put_refused_by_most_and_stored_by_one_is_unknown(void **state)
{
    struct story *s = warm();

    story_put(s, 7, LEVEL_QUORUM, "v");
    story_stored(s, 2, 0, ACK);
    s->lines[0] = '\0';
    story_answer_put(s, 1, ERR_NO_SPACE, OUTCOME_NONE, (struct version){0});
    story_answer_put(s, 2, ERR_CLOCK, OUTCOME_NONE, (struct version){0});
    story_expect(s, "reply 7 UNKNOWN_OUTCOME\n");
    story_end(s);
}

static void test_put_beside_a_dead_node_fails_when_a_slot_is_full(void **state)
{
    struct story *s = warm();

    story_down(s, 2);
    story_put(s, 7, LEVEL_QUORUM, "v");
    story_stored(s, 2, 0, ACK);
    s->lines[0] = '\0';
    story_answer_put(s, 1, ERR_NO_SPACE, ACK);
    story_expect(s, "reply 7 UNKNOWN_OUTCOME\n");
    assert_string_equal(s->why, "too few replicas have space for the write. Full: n1. Down: n2");
    story_end(s);
}

static void test_put_beside_a_dead_node_is_not_sent_if_a_node_is_known_to_be_full(void **state)
{
    struct story *s = warm();

    story_down(s, 2);
    story_step(s,
               &(struct event){.type = EVENT_NODE_FULL, .u.node_full = {.node = 1, .full = true}});
    s->lines[0] = '\0';
    story_put(s, 7, LEVEL_QUORUM, "v");
    story_expect(s, "reply 7 NO_SPACE\n");
    assert_non_null(strstr(s->why, "Full: n1. Down: n2"));
    story_del(s, 8, LEVEL_QUORUM);
    story_stored(s, 2, 0, ACK);
    s->lines[0] = '\0';
    story_answer_put(s, 1, 0, ACK);
    assert_non_null(strstr(s->lines, "reply 8 ok"));
    story_end(s);
}

static void test_put_overloaded_slot_is_asked_again(void **state)
{
    struct story *s = warm();

    story_put(s, 7, LEVEL_QUORUM, "v");
    s->lines[0] = '\0';
    story_answer_put(s, 1, ERR_OVERLOADED, OUTCOME_NONE, (struct version){0});
    story_expect(s, "");
    story_pass(s, 1);
    story_expect(s, "send n1 put first \"v\"\n");
    story_end(s);
}

static void test_put_superseded_is_stamped_above_as_state(void **state)
{
    struct story *s = warm();
    struct version newer = {.hlc = version_hlc_from_ms(s->wall_ms + 3600000), .actor = 5};

    story_put(s, 7, LEVEL_QUORUM, "v");
    s->lines[0] = '\0';
    story_answer_put(s, 1, 0, OUTCOME_SUPERSEDED, newer);
    story_stored(s, 2, 0, ACK);
    story_expect(s, ""); /* n2 may have it, and make a majority */
    story_answer_put(s, 2, 0, OUTCOME_SUPERSEDED, newer);
    story_expect(s,
                 "trace RESTAMP\nsend n1 put state \"v\"\nsend n2 put state \"v\"\nstore put 3\n");
    assert_true(version_compare(s->last_version, newer) > 0);
    story_answer_put(s, 1, 0, ACK);
    newer.hlc += version_hlc_from_ms(10);
    story_answer_put(s, 2, 0, OUTCOME_SUPERSEDED, newer); /* a concurrent write: as good */
    story_expect(s, "reply 7 ok\n");
    story_end(s);
}

/* It may have been read: under another stamp it would return after the one that is newer. */
static void test_put_that_a_majority_has_stored_keeps_its_stamp(void **state)
{
    struct story *s = warm();
    struct version newer = {.hlc = version_hlc_from_ms(s->wall_ms + 10), .actor = 5};

    story_put(s, 7, LEVEL_QUORUM, "v");
    s->lines[0] = '\0';
    story_answer_put(s, 1, 0, OUTCOME_SUPERSEDED, newer);
    story_stored(s, 2, 0, ACK);
    story_answer_put(s, 2, 0, ACK);
    story_expect(s, "reply 7 ok\n");
    story_put(s, 8, LEVEL_ALL, "v");
    s->lines[0] = '\0';
    story_stored(s, 3, 0, ACK);
    story_answer_put(s, 2, 0, ACK);
    story_expect(s, "");
    story_answer_put(s, 1, 0, OUTCOME_SUPERSEDED, newer);
    story_expect(s, "reply 8 ok\n");
    story_end(s);
}

static void test_put_superseded_waits_for_a_silent_slot_only_so_long(void **state)
{
    struct story *s = warm();
    struct version newer = {.hlc = version_hlc_from_ms(s->wall_ms + 10), .actor = 5};

    story_put(s, 7, LEVEL_QUORUM, "v");
    story_answer_put(s, 1, 0, OUTCOME_SUPERSEDED, newer);
    story_stored(s, 2, 0, ACK);
    s->lines[0] = '\0';
    story_pass(s, COORDINATOR_RESEND_MS - 1);
    story_expect(s, "");
    story_pass(s, 1);
    story_expect(s, "send n2 put first \"v\"\ntrace RESTAMP_BLIND\n"
                    "send n1 put state \"v\"\nsend n2 put state \"v\"\nstore put 3\n");
    story_end(s);
}

static void test_put_superseded_does_not_wait_for_a_slot_that_is_down(void **state)
{
    struct story *s = warm();
    struct version newer = {.hlc = version_hlc_from_ms(s->wall_ms + 10), .actor = 5};

    story_down(s, 2);
    story_put(s, 7, LEVEL_QUORUM, "v");
    s->lines[0] = '\0';
    story_answer_put(s, 1, 0, OUTCOME_SUPERSEDED, newer);
    story_stored(s, 2, 0, ACK);
    story_expect(s, "trace RESTAMP_BLIND\nsend n1 put state \"v\"\nstore put 3\n");
    story_end(s);
}

/* A get may have written it back to n2 before that restarted. So slot 0 is waited for. */
static void test_put_doubts_a_slot_that_was_down(void **state)
{
    struct story *s = warm();
    struct version newer = {.hlc = version_hlc_from_ms(s->wall_ms + 10), .actor = 5};

    story_down(s, 2);
    story_put(s, 7, LEVEL_QUORUM, "v");
    story_up(s, 2);
    s->lines[0] = '\0';
    story_answer_put(s, 1, 0, OUTCOME_SUPERSEDED, newer);
    story_answer_put(s, 2, 0, OUTCOME_SUPERSEDED, newer);
    story_expect(s, "");
    story_stored(s, 2, 0, ACK);
    story_expect(s, "trace RESTAMP_BLIND\n"
                    "send n1 put state \"v\"\nsend n2 put state \"v\"\nstore put 3\n");
    story_end(s);
}

static void test_put_superseded_twice_alike_gets_two_versions(void **state)
{
    struct story *s = warm();
    struct version newer = {.hlc = version_hlc_from_ms(s->wall_ms + 3600000), .actor = 5};
    struct version first;

    story_put(s, 7, LEVEL_ONE, "a");
    story_stored(s, 2, 0, OUTCOME_SUPERSEDED, newer);
    first = s->last_version;
    story_put(s, 8, LEVEL_ONE, "b");
    story_stored(s, 4, 0, OUTCOME_SUPERSEDED, newer);
    assert_int_not_equal(version_compare(first, s->last_version), 0);
    story_end(s);
}

static void test_put_superseded_by_a_floor_never_counts(void **state)
{
    struct story *s = warm();
    struct version floor = {.hlc = version_hlc_from_ms(s->wall_ms + 100)};

    story_put(s, 7, LEVEL_ONE, "v");
    s->lines[0] = '\0';
    story_stored(s, 2, 0, OUTCOME_SUPERSEDED_FLOOR, floor);
    s->lines[0] = '\0';
    story_stored(s, 3, 0, OUTCOME_SUPERSEDED_FLOOR, floor); /* a record would count by now */
    story_expect(s, "trace RESTAMP_BLIND\nsend n1 put state \"v\"\nsend n2 put state \"v\"\n"
                    "store put 4\n");
    story_stored(s, 4, 0, ACK);
    story_expect(s, "reply 7 ok\n");
    story_end(s);
}

/* Whoever sends a write again relies on it: see proto/README.md. */
static void test_put_is_never_stamped_past_its_time(void **state)
{
    struct story *s = warm();
    uint64_t now = version_hlc_from_ms(s->wall_ms);

    s->until = now - 1;
    story_put(s, 7, LEVEL_ONE, "v");
    story_expect(s, "reply 7 DEADLINE\n");
    s->until = now + version_hlc_from_ms(50);
    story_put(s, 8, LEVEL_ONE, "v");
    story_expect(s, "send n1 put first \"v\"\nsend n2 put first \"v\"\nstore put 2\n");
    assert_in_range(s->last_version.hlc, now, s->until);
    story_pass(s, 60); /* stopped, or the answer was: meanwhile a later write was acknowledged */
    story_stored(s, 2, 0, OUTCOME_SUPERSEDED, (struct version){.hlc = s->until + 1, .actor = 5});
    story_expect(s,
                 "trace RESTAMP_BLIND\nreply 8 UNKNOWN_OUTCOME\n"); /* and not stamped above it */
    story_end(s);
}

/* Not even above a record that only a wrong clock can have made: ours may be behind as well. */
static void test_put_is_told_what_it_needs_to_get_above_a_record_of_the_future(void **state)
{
    struct story *s = warm();
    struct version ahead = {.hlc = version_hlc_from_ms(s->wall_ms + 3600000), .actor = 5};

    s->until = version_hlc_from_ms(s->wall_ms + 50);
    story_put(s, 7, LEVEL_ONE, "v");
    s->lines[0] = '\0';
    story_stored(s, 2, 0, OUTCOME_SUPERSEDED, ahead);
    story_expect(s, "trace RESTAMP_BLIND\nreply 7 UNKNOWN_OUTCOME\n");
    assert_int_equal(s->got, s->last_version.hlc);
    assert_true(s->needs > ahead.hlc);
    s->until = s->needs | 0xffff;
    story_put(s, 8, LEVEL_ONE, "v");
    s->lines[0] = '\0';
    story_stored(s, 3, 0, OUTCOME_SUPERSEDED, ahead);
    story_expect(s, "trace RESTAMP_BLIND\nsend n1 put state \"v\"\nsend n2 put state \"v\"\n"
                    "store put 4\n");
    assert_in_range(s->last_version.hlc, ahead.hlc + 1, s->until);
    ahead = s->last_version;
    story_put(s, 9, LEVEL_ONE, "v"); /* a lost attempt with the same `until`, read only now */
    s->lines[0] = '\0';
    story_stored(s, 5, 0, OUTCOME_SUPERSEDED, ahead);
    story_expect(s, "trace RESTAMP_BLIND\nreply 9 UNKNOWN_OUTCOME\n");
    story_end(s);
}

static void test_put_that_no_slot_kept_was_not_written(void **state)
{
    struct story *s = warm();
    struct version ahead = {.hlc = version_hlc_from_ms(s->wall_ms + 3600000), .actor = 5};

    s->until = version_hlc_from_ms(s->wall_ms + 50);
    story_put(s, 7, LEVEL_ALL, "v");
    s->lines[0] = '\0';
    story_answer_put(s, 1, 0, OUTCOME_SUPERSEDED, ahead);
    story_answer_put(s, 2, 0, OUTCOME_SUPERSEDED, ahead);
    story_stored(s, 2, 0, OUTCOME_SUPERSEDED, ahead);
    story_expect(s, "trace RESTAMP\nreply 7 DEADLINE\n");
    assert_true(s->needs > ahead.hlc);
    story_end(s);
}

static void test_put_above_the_last_version_there_is_is_refused(void **state)
{
    struct story *s = warm();
    struct version last = {.hlc = UINT64_MAX, .actor = 5};

    story_put(s, 7, LEVEL_ONE, "v");
    s->lines[0] = '\0';
    story_stored(s, 2, 0, OUTCOME_SUPERSEDED, last);
    story_expect(s,
                 "trace RESTAMP_BLIND\nreply 7 UNKNOWN_OUTCOME\n"); /* n1, n2 may have taken it */
    story_end(s);
}

static void test_put_looks_for_its_quorum_again_after_the_clock(void **state)
{
    struct story *s = three();

    s->quiet_clock = false;
    story_put(s, 7, LEVEL_QUORUM, "v");
    story_down(s, 1);
    story_down(s, 2);
    s->lines[0] = '\0';
    story_stored(s, 1, 0, ACK);
    story_expect(s, "reply 7 NO_QUORUM\n");
    story_end(s);
}

static void test_delete_writes_a_tombstone(void **state)
{
    struct story *s = warm();

    story_del(s, 7, LEVEL_QUORUM);
    story_expect(s, "send n1 put first deleted\nsend n2 put first deleted\nstore put 2\n");
    story_end(s);
}

static void test_first_put_waits_for_the_lease(void **state)
{
    struct story *s = three();

    s->quiet_clock = false;
    story_put(s, 7, LEVEL_QUORUM, "v");
    story_put(s, 8, LEVEL_QUORUM, "w");
    story_expect(s, "store clock 1\ntrace CLOCK_WAIT\ntrace CLOCK_WAIT\n");
    story_stored(s, 1, 0, ACK);
    story_expect(s, "send n1 put first \"v\"\nsend n2 put first \"v\"\nstore put 2\n"
                    "send n1 put first \"w\"\nsend n2 put first \"w\"\nstore put 3\n");
    story_end(s);
}

static void test_a_refused_lease_is_asked_for_again_in_a_while(void **state)
{
    struct story *s = three();

    s->quiet_clock = false;
    story_put(s, 7, LEVEL_QUORUM, "v");
    story_expect(s, "store clock 1\ntrace CLOCK_WAIT\n");
    story_stored(s, 1, -ERR_NO_SPACE, ACK);
    story_expect(s, "");
    story_pass(s, CLOCK_AGAIN_MS);
    story_expect(s, "store clock 2\n");
    story_stored(s, 2, 0, ACK);
    story_expect(s, "send n1 put first \"v\"\nsend n2 put first \"v\"\nstore put 3\n");
    story_end(s);
}

/* Its disk hangs: clients do better elsewhere. */
static void test_who_waits_long_for_the_lease_is_refused(void **state)
{
    struct story *s = three();

    s->quiet_clock = false;
    story_put(s, 7, LEVEL_QUORUM, "v");
    story_pass(s, CLOCK_STALL_MS - 100);
    story_put(s, 8, LEVEL_QUORUM, "w");
    story_expect(s, "store clock 1\ntrace CLOCK_WAIT\ntrace CLOCK_WAIT\n");
    story_pass(s, 99);
    story_expect(s, "");
    story_pass(s, 1);
    story_expect(s, "reply 7 DEADLINE\nreply 8 CLOCK\n");
    story_put(s, 9, LEVEL_QUORUM, "x");
    story_expect(s, "reply 9 CLOCK\n");
    story_stored(s, 1, 0, ACK);
    s->quiet_clock = true;
    story_put(s, 10, LEVEL_QUORUM, "y");
    assert_non_null(strstr(s->lines, "store put"));
    story_end(s);
}

/* The writes before and behind the patient one are refused at their own time. */
static void test_a_long_time_out_waits_longer_for_the_lease(void **state)
{
    struct story *s = three();

    s->quiet_clock = false;
    s->deadline_ms = LIMIT_DEADLINE_DEFAULT_MS;
    story_put(s, 6, LEVEL_QUORUM, "u");
    s->deadline_ms = 4 * CLOCK_STALL_PARTS * CLOCK_STALL_MS;
    story_put(s, 7, LEVEL_QUORUM, "v");
    s->deadline_ms = LIMIT_DEADLINE_DEFAULT_MS;
    story_put(s, 8, LEVEL_QUORUM, "w");
    story_expect(s, "store clock 1\ntrace CLOCK_WAIT\ntrace CLOCK_WAIT\ntrace CLOCK_WAIT\n");
    story_pass(s, CLOCK_STALL_MS - 1);
    story_expect(s, "");
    story_pass(s, 1);
    story_expect(s, "reply 8 CLOCK\nreply 6 CLOCK\n");
    story_pass(s, 3 * CLOCK_STALL_MS - 1);
    story_expect(s, "");
    story_pass(s, 1);
    story_expect(s, "reply 7 CLOCK\n");
    story_end(s);
}

static void test_lease_is_renewed_before_it_ends(void **state)
{
    struct story *s = warm();

    s->quiet_clock = false;
    story_pass(s, 600);
    story_put(s, 7, LEVEL_ONE, "v");
    story_expect(s,
                 "store clock 2\nsend n1 put first \"v\"\nsend n2 put first \"v\"\nstore put 3\n");
    story_end(s);
}

static void test_nothing_is_stamped_before_the_bound_of_the_last_start(void **state)
{
    struct story *s = begin(&(struct story_options){.clock_bound_ms = 1700000000000 + 300});

    story_put(s, 7, LEVEL_ONE, "v");
    story_expect(s, "trace CLOCK_WAIT\n");
    story_pass(s, 300);
    story_expect(s, "");
    story_pass(s, 1);
    story_expect(s, "send n1 put first \"v\"\nsend n2 put first \"v\"\nstore put 1\n");
    story_end(s);
}

/* A clock that may be wrong takes over no time, and the write waits until it is judged. */
static void test_put_gets_above_what_its_client_has_seen_though_the_clock_stepped(void **state)
{
    struct story *s = warm();

    story_judge_clock(s, true, 0);
    s->wall_ms += 2 * LIMIT_CLOCK_AHEAD_MS;
    s->seen = version_hlc_from_ms(s->wall_ms + 400); /* of a node whose clock is a little ahead */
    story_put(s, 7, LEVEL_ONE, "v");
    story_expect(s, "trace CLOCK_WAIT\n");
    story_judge_clock(s, true, 0);
    story_expect(s, "send n1 put first \"v\"\nsend n2 put first \"v\"\nstore put 2\n");
    assert_true(s->last_version.hlc > s->seen);
    story_end(s);
}

/* The clock was ahead when the process before stamped. What it left is stamped over. */
static void test_a_bound_that_lies_far_ahead_is_not_waited_for(void **state)
{
    struct story *s = begin(&(struct story_options){.clock_bound_ms = 1700000000000 + 7200000});

    story_put(s, 7, LEVEL_ONE, "v");
    story_expect(s, "send n1 put first \"v\"\nsend n2 put first \"v\"\nstore put 1\n");
    assert_int_equal(version_wall_ms(s->last_version.hlc), s->wall_ms);
    story_end(s);
}

static void test_get_of_agreeing_replicas(void **state)
{
    struct story *s = warm();
    struct state v = story_state(5, "v");

    story_down(s, 2);
    story_get(s, 7, LEVEL_QUORUM);
    story_expect(s, "send n1 get brief\nget 1\n");
    story_got(s, 1, 0, &v, 0);
    story_expect(s, "");
    story_answer_get(s, 1, 0, &v);
    story_expect(s, "reply 7 found \"v\"\n");
    story_end(s);
}

static void test_get_at_one_asks_the_own_slot_alone(void **state)
{
    struct story *s = warm();
    struct state v = story_state(5, "v");

    story_get(s, 7, LEVEL_ONE);
    story_expect(s, "get 1\n");
    story_got(s, 1, 0, &v, 0);
    story_expect(s, "reply 7 found \"v\"\n");
    story_end(s);
}

static void test_get_of_nothing(void **state)
{
    struct story *s = warm();

    story_down(s, 2);
    story_get(s, 7, LEVEL_QUORUM);
    story_got(s, 1, 0, NULL, 0);
    s->lines[0] = '\0';
    story_answer_get(s, 1, 0, NULL);
    story_expect(s, "reply 7 absent\n");
    story_end(s);
}

static void test_get_writes_the_newest_back_before_it_answers(void **state)
{
    struct story *s = warm();
    struct state older = story_state(5, "old"), newer = story_state(6, "new");

    story_down(s, 2);
    story_get(s, 7, LEVEL_QUORUM);
    story_got(s, 1, 0, &newer, 0);
    s->lines[0] = '\0';
    story_answer_get(s, 1, 0, &older);
    story_expect(s, "send n1 put state \"new\"\ntrace REPAIR\n");
    story_answer_put(s, 1, 0, ACK);
    story_expect(s, "reply 7 found \"new\"\n");
    story_end(s);
}

/* Whoever wrote "new" may have been told that n1 never had it, and write it again. */
static void test_get_reads_anew_when_its_write_back_is_superseded(void **state)
{
    struct story *s = warm();
    struct state older = story_state(5, "old"), newer = story_state(6, "new");
    struct state newest = story_state(7, "newest");

    story_down(s, 2);
    story_get(s, 7, LEVEL_QUORUM);
    story_got(s, 1, 0, &newer, 0);
    story_answer_get(s, 1, 0, &older);
    s->lines[0] = '\0';
    story_answer_put(s, 1, 0, OUTCOME_SUPERSEDED, newest.version);
    story_expect(s, "send n1 get brief\nget 2\n");
    story_got(s, 2, 0, &newest, 0);
    story_answer_get(s, 1, 0, &newest);
    story_expect(s, "reply 7 found \"newest\"\n");
    story_end(s);
}

/* What was acknowledged stays readable when the only other replica that is up has no space. */
static void test_get_insists_where_a_full_slot_is_needed(void **state)
{
    struct story *s = warm();
    struct state v = story_state(6, "v");

    story_down(s, 2);
    story_get(s, 7, LEVEL_QUORUM);
    story_got(s, 1, 0, &v, 0);
    s->lines[0] = '\0';
    story_answer_get(s, 1, 0, NULL);
    story_expect(s, "send n1 put state \"v\"\ntrace REPAIR\n");
    story_answer_put(s, 1, ERR_NO_SPACE, ACK);
    story_expect(s, "send n1 put state \"v\" needed\n");
    story_answer_put(s, 1, 0, ACK);
    story_expect(s, "reply 7 found \"v\"\n");
    story_end(s);
}

/* Two at once are asked for the last time one by one; who refuses even then is not asked again. */
static void test_get_at_all_insists_at_each_full_slot_once(void **state)
{
    struct story *s = warm();
    struct state v = story_state(6, "v");

    story_get(s, 7, LEVEL_ALL);
    story_got(s, 1, 0, &v, 0);
    story_answer_get(s, 1, 0, NULL);
    s->lines[0] = '\0';
    story_answer_get(s, 2, 0, NULL);
    story_expect(s, "send n1 put state \"v\"\nsend n2 put state \"v\"\ntrace REPAIR\n");
    story_answer_put(s, 1, ERR_NO_SPACE, ACK);
    story_expect(s, "send n1 put state \"v\" needed\n");
    story_answer_put(s, 2, ERR_NO_SPACE, ACK);
    story_expect(s, "send n2 put state \"v\" needed\n");
    story_answer_put(s, 1, 0, ACK);
    story_answer_put(s, 2, ERR_NO_SPACE, ACK);
    story_expect(s, "reply 7 NO_SPACE\n");
    story_end(s);
}

static void test_a_refusal_for_want_of_space_says_how_much_is_missing(void **state)
{
    struct story *s = warm();

    story_put(s, 7, LEVEL_QUORUM, "v");
    s->missing_bytes = 3u << 19;
    story_answer_put(s, 1, ERR_NO_SPACE, ACK);
    s->missing_bytes = 0; /* as a node that has a quota, or does not tell */
    story_answer_put(s, 2, ERR_NO_SPACE, ACK);
    story_stored(s, 2, -ERR_NO_SPACE, ACK);
    assert_string_equal(s->why, "out of space: writes are refused, reads and deletes work. "
                                "Missing: 1.5 MiB on n1");
    story_end(s);
}

/* Own slot has 6, the others 5 and no room for more: nobody has acknowledged 6, nor answered it. */
static struct story *full_cluster(const struct state *newer, const struct state *older)
{
    struct story *s = warm();

    story_get(s, 7, LEVEL_QUORUM);
    story_got(s, 1, 0, newer, 0);
    story_answer_get(s, s->sent[s->n_sent - 1].node, 0, older);
    story_answer_put(s, s->sent[s->n_sent - 1].node, ERR_NO_SPACE, ACK);
    s->lines[0] = '\0';
    story_answer_put(s, s->sent[s->n_sent - 1].node, ERR_NO_SPACE, ACK);
    return s;
}

static void test_get_of_a_full_cluster_answers_what_a_majority_holds(void **state)
{
    struct state older = story_state(5, "old"), newer = story_state(6, "new");
    struct story *s = full_cluster(&newer, &older);

    assert_null(strstr(s->lines, "put")); /* all are asked, and none is written to any more */
    assert_int_equal(s->n_gets, 2);
    story_got(s, 2, 0, &newer, 0);
    story_answer_get(s, 1, 0, &older);
    s->lines[0] = '\0';
    story_answer_get(s, 2, 0, &older);
    story_expect(s, "send n1 get full\n");
    story_answer_get(s, 1, 0, &older);
    story_expect(s, "reply 7 found \"old\"\n");
    story_end(s);
}

static void test_get_of_a_full_cluster_finds_nothing_where_a_majority_holds_nothing(void **state)
{
    struct state newer = story_state(6, "new");
    struct story *s = full_cluster(&newer, NULL);

    s->lines[0] = '\0';
    story_answer_get(s, 1, 0, NULL);
    story_answer_get(s, 2, 0, NULL);
    story_expect(s, "reply 7 absent\n");
    story_end(s);
}

/* The fetched value undoes the majority, while the third slot pauses after a refusal. */
static void test_get_of_a_full_cluster_ends_if_its_fetch_decides_nothing(void **state)
{
    struct state older = story_state(5, "old"), newer = story_state(6, "new");
    struct story *s = full_cluster(&newer, &older);

    story_got(s, 2, -ERR_NOT_YET, NULL, 0);
    story_answer_get(s, 1, 0, &older);
    s->lines[0] = '\0';
    story_answer_get(s, 2, 0, &older);
    story_expect(s, "send n1 get full\n");
    story_answer_get(s, 1, 0, &newer);
    story_pass(s, COORDINATOR_RESEND_MS); /* the fetch's timer fires */
    story_pass(s, 10000);
    story_expect(s, "reply 7 DEADLINE\n");
    story_end(s);
}

/* With one of three gone, the one that is left may be all that holds an acknowledged write. */
static void test_get_of_a_full_cluster_insists_when_a_slot_goes_away(void **state)
{
    struct state older = story_state(5, "old"), newer = story_state(6, "new");
    struct story *s = full_cluster(&newer, &older);

    story_got(s, 2, 0, &newer, 0);
    story_answer_get(s, 1, 0, &older);
    s->lines[0] = '\0';
    story_down(s, 2);
    assert_int_equal(s->n_gets, 3); /* they do not tell: it reads anew */
    story_got(s, 3, 0, &newer, 0);
    story_answer_get(s, 1, 0, &older);
    story_answer_put(s, 1, ERR_NO_SPACE, ACK);
    s->lines[0] = '\0';
    story_answer_put(s, 1, 0, ACK);
    story_expect(s, "reply 7 found \"new\"\n");
    story_end(s);
}

/* Each slot holds something else, so all are asked anew; the one with the newest does not answer
 * this time. */
static void test_get_that_begins_anew_forgets_what_it_saw(void **state)
{
    struct state older = story_state(5, "old"), newer = story_state(6, "new"), deleted = newer;
    struct story *s = full_cluster(&newer, &older);
    uint32_t asked;

    deleted.deleted = true;
    deleted.version.hlc++;
    deleted.value = (struct slice){0};
    story_got(s, 2, 0, &newer, 0);
    story_answer_get(s, 1, 0, &older);
    story_answer_get(s, 2, 0, &deleted);
    assert_int_equal(s->n_gets, 3);
    asked = s->sent[s->n_sent - 1].node;
    story_got(s, 3, 0, &newer, 0);
    s->lines[0] = '\0';
    story_answer_get(s, asked, 0, &older);
    assert_non_null(strstr(s->lines, "put state \"new\""));
    story_answer_put(s, asked, 0, ACK);
    assert_non_null(strstr(s->lines, "reply 7 found \"new\""));
    story_end(s);
}

static void test_get_leaves_a_full_slot_alone_while_there_is_another(void **state)
{
    struct story *s = warm();
    struct state older = story_state(5, "old"), newer = story_state(6, "new");
    uint32_t asked;

    asked = get_at_quorum(s);
    story_got(s, 1, 0, &newer, 0);
    story_answer_get(s, asked, 0, &older);
    s->lines[0] = '\0';
    story_answer_put(s, asked, ERR_NO_SPACE, ACK);
    story_expect(s, asked == 1 ? "send n2 put state \"new\"\n" : "send n1 put state \"new\"\n");
    story_end(s);
}

/* Own slot newer, the one asked older: it is written to, and with the ack the read is answered. */
static uint32_t disagree(struct story *s, uint64_t id)
{
    struct state older = story_state(5, "old"), newer = story_state(6, "new");
    uint32_t asked;

    s->n_sent = s->n_gets = 0;
    story_get(s, id, LEVEL_QUORUM);
    asked = s->sent[s->n_sent - 1].node;
    story_got(s, 1, 0, &newer, 0);
    story_answer_get(s, asked, 0, &older);
    s->lines[0] = '\0';
    return asked;
}

static void test_slots_beyond_the_quorum_are_repaired_after_the_answer(void **state)
{
    struct story *s = warm();
    uint32_t asked = disagree(s, 7), other = 3 - asked;

    story_answer_put(s, asked, 0, ACK);
    story_expect(s, other == 1 ? "send n1 put state \"new\"\nreply 7 found \"new\"\n"
                               : "send n2 put state \"new\"\nreply 7 found \"new\"\n");
    assert_true(worker_idle(s->worker));
    story_pass(s, 5000); /* and nobody asks again */
    story_expect(s, "");
    story_end(s);
}

static void test_repairs_under_way_are_bounded(void **state)
{
    struct story *s = warm();
    struct wire_peer last = {0};
    uint32_t last_node = 0, n_left = 0;

    for (uint32_t i = 0; i < WRITE_BACKS_MAX + 3; i++) {
        uint32_t asked = disagree(s, i);

        story_answer_put(s, asked, 0, ACK);
        n_left += strstr(s->lines, "send n") == NULL;
        if (i + 1 == WRITE_BACKS_MAX) {
            last = s->sent[s->n_sent - 1].msg;
            last_node = s->sent[s->n_sent - 1].node;
        }
        s->lines[0] = '\0';
    }
    assert_int_equal(n_left, 3);
    s->sent[0].msg = last; /* one is answered: there is room for one */
    s->sent[0].node = last_node;
    s->n_sent = 1;
    story_answer_put(s, last_node, 0, ACK);
    story_answer_put(s, last_node, 0, ACK); /* repeated: counts once */
    for (uint32_t i = 0; i < 2; i++) {
        story_answer_put(s, disagree(s, i), 0, ACK);
        assert_int_equal(strstr(s->lines, "send n") != NULL, i == 0);
    }
    story_pass(s, WRITE_BACK_PATIENCE_MS); /* the others are given up */
    s->lines[0] = '\0';
    story_answer_put(s, disagree(s, 9), 0, ACK);
    assert_non_null(strstr(s->lines, "send n"));
    story_end(s);
}

static void test_repairs_of_large_values_are_bounded_too(void **state)
{
    struct story *s = warm();
    static char large[3 << 20];
    struct state older = story_state(5, "old"), newer = story_state(6, "");
    uint32_t n_sent = 0;

    newer.value = slice_of(large, sizeof large);
    for (uint32_t i = 0; i < 3; i++) {
        uint32_t asked;

        s->n_sent = s->n_gets = 0;
        story_get(s, i, LEVEL_QUORUM);
        asked = s->sent[s->n_sent - 1].node;
        story_got(s, 1, 0, &newer, 0);
        story_answer_get(s, asked, 0, &older);
        s->lines[0] = '\0';
        story_answer_put(s, asked, 0, ACK);
        n_sent += strstr(s->lines, "send n") != NULL;
    }
    assert_int_equal(n_sent, 1);
    story_end(s);
}

/* The slot that was written to has a purge floor above the version: it holds nothing. */
static void test_get_refused_by_a_floor_finds_another_holder(void **state)
{
    struct story *s = warm();
    struct state older = story_state(5, "old"), newer = story_state(6, "new");
    struct version floor = {.hlc = version_hlc_from_ms(s->wall_ms)};
    uint32_t asked;

    asked = get_at_quorum(s);
    story_got(s, 1, 0, &newer, 0);
    story_answer_get(s, asked, 0, &older);
    s->lines[0] = '\0';
    story_answer_put(s, asked, 0, OUTCOME_SUPERSEDED_FLOOR, floor);
    story_expect(s, asked == 1 ? "send n2 put state \"new\"\n" : "send n1 put state \"new\"\n");
    story_answer_put(s, 3 - asked, 0, ACK);
    assert_non_null(strstr(s->lines, "reply 7 found \"new\"\n"));
    story_end(s);
}

static void test_get_fetches_what_a_brief_answer_announced(void **state)
{
    struct story *s = warm();
    struct state older = story_state(5, "old"), newer = story_state(6, "new");

    story_down(s, 2);
    story_get(s, 7, LEVEL_QUORUM);
    story_got(s, 1, 0, &older, 0);
    s->lines[0] = '\0';
    story_answer_get(s, 1, 0, &newer);
    story_expect(s, "send n1 get full\n");
    story_answer_get(s, 1, 0, &newer);
    story_expect(s, "trace REPAIR\nstore put 2\n");
    story_stored(s, 2, 0, ACK);
    story_expect(s, "reply 7 found \"new\"\n");
    story_end(s);
}

static void test_get_of_a_deletion_one_slot_missed(void **state)
{
    struct story *s = warm();
    struct state older = story_state(5, "old"), gone = story_state(6, NULL);

    story_down(s, 2);
    story_get(s, 7, LEVEL_QUORUM);
    story_got(s, 1, 0, &older, 0);
    s->lines[0] = '\0';
    story_answer_get(s, 1, 0, &gone);
    story_expect(s, "trace REPAIR\nstore put 2\n"); /* a tombstone has no value to leave out */
    story_stored(s, 2, 0, ACK);
    story_expect(s, "reply 7 absent\n");
    story_end(s);
}

static void test_get_replaces_a_slot_that_goes_down(void **state)
{
    struct story *s = warm();
    uint32_t asked, other;

    asked = get_at_quorum(s);
    other = 3 - asked;
    s->lines[0] = '\0';
    story_down(s, asked);
    story_expect(s, other == 1 ? "send n1 get brief\n" : "send n2 get brief\n");
    story_down(s, other);
    story_expect(s, "reply 7 NO_QUORUM\n");
    story_end(s);
}

/* Nobody is known to be down: it has reached nobody yet. */
static void test_who_starts_says_so(void **state)
{
    static const char starts[] =
        "this node is starting: 1 of 3 replicas is reached, 2 are needed. Not yet: ";
    static const char down[] = "1 of 3 replicas is up, 2 are needed. Down: ";
    struct story *s = begin(&(struct story_options){.no_links = true});

    story_pass(s, COORDINATOR_MEET_MS);
    story_put(s, 7, LEVEL_QUORUM, "v");
    story_expect(s, "reply 7 NO_QUORUM\n");
    assert_memory_equal(s->why, starts, strlen(starts));
    story_seen(s, 1, MEMBER_DOWN);
    story_seen(s, 2, MEMBER_DOWN);
    story_put(s, 8, LEVEL_QUORUM, "v");
    story_expect(s, "reply 8 NO_QUORUM\n");
    assert_memory_equal(s->why, down, strlen(down));
    story_end(s);
}

/* Its links may be whole: a process that hangs, a machine whose cable is out. */
static void test_who_is_taken_for_down_is_not_asked(void **state)
{
    static const enum wire_member_state gone[] = {MEMBER_DOWN, MEMBER_STOPPED};
    struct story *s = warm();

    for (int i = 0; i < 2; i++) {
        uint32_t asked, other;

        asked = get_at_quorum(s);
        other = 3 - asked;
        s->lines[0] = '\0';
        story_seen(s, asked, gone[i]);
        story_expect(s, other == 1 ? "send n1 get brief\n" : "send n2 get brief\n");
        story_seen(s, other, MEMBER_DOWN);
        story_expect(s, "reply 7 NO_QUORUM\n");
        story_seen(s, asked, MEMBER_ALIVE);
        story_seen(s, other, MEMBER_ALIVE);
    }
    story_get(s, 8, LEVEL_ALL);
    s->lines[0] = '\0';
    story_seen(s, 1, MEMBER_DOWN);
    story_expect(s, "reply 8 NO_QUORUM\n");
    story_end(s);
}

static void test_a_suspect_is_asked_last(void **state)
{
    struct story *s = warm();

    for (uint32_t suspect = 1; suspect <= 2; suspect++) {
        story_seen(s, suspect, MEMBER_SUSPECT);
        for (int i = 0; i < 20; i++) {
            story_get(s, 7, LEVEL_QUORUM);
            assert_int_equal(s->sent[s->n_sent - 1].node, 3 - suspect);
        }
        s->lines[0] = '\0';
        story_get(s, 8, LEVEL_ALL); /* it is not taken for down */
        assert_non_null(strstr(s->lines, suspect == 1 ? "send n1 get" : "send n2 get"));
        story_seen(s, suspect, MEMBER_ALIVE);
    }
    story_end(s);
}

static void test_the_same_zone_is_asked_before_another(void **state)
{
    for (uint32_t near = 1; near <= 2; near++) { /* one of the two may be primary */
        struct story_options o = {.zones = {"a", "b", "b"}};
        struct story *s;

        o.zones[near] = "a";
        s = begin(&o);
        for (int i = 0; i < 20; i++) {
            story_get(s, 7, LEVEL_QUORUM);
            assert_int_equal(s->sent[s->n_sent - 1].node, near);
        }
        story_seen(s, near, MEMBER_SUSPECT); /* but alive before near */
        story_get(s, 8, LEVEL_QUORUM);
        assert_int_equal(s->sent[s->n_sent - 1].node, 3 - near);
        story_end(s);
    }
}

/* Of four replicas the last one asked is one of two or three that are equally good. */
static void test_reads_of_a_millisecond_ask_one_node_and_later_ones_spread(void **state)
{
    struct story *s = begin(&(struct story_options){.n_nodes = 4, .replicas = 4});
    struct state v = story_state(1, "v");
    uint32_t n_asked[4] = {0}, n_spread = 0;

    for (uint32_t ms = 0; ms < 30; ms++) {
        uint32_t asked[3];

        for (uint32_t i = 0; i < 3; i++) {
            story_get(s, 7, LEVEL_QUORUM); /* three of four: this node, and two others */
            asked[i] = s->sent[s->n_sent - 1].node;
            story_answer_get(s, s->sent[s->n_sent - 2].node, 0, &v);
            story_answer_get(s, asked[i], 0, &v);
            story_got(s, s->n_gets, 0, &v, 0);
            assert_int_equal(asked[i], asked[0]);
        }
        n_asked[asked[0]]++;
        s->lines[0] = '\0';
        story_pass(s, 1);
    }
    for (uint32_t node = 1; node < 4; node++)
        n_spread += n_asked[node] >= 5;
    assert_in_range(n_spread, 2, 3);
    story_end(s);
}

static void test_get_hedges_a_slow_slot(void **state)
{
    struct story *s = warm();
    struct state v = story_state(5, "v");
    uint32_t asked, other;

    asked = get_at_quorum(s);
    other = 3 - asked;
    story_got(s, 1, 0, &v, 0);
    s->lines[0] = '\0';
    story_pass(s, 50);
    story_expect(s, other == 1 ? "send n1 get brief\ntrace HEDGE s1\n"
                               : "send n2 get brief\ntrace HEDGE s2\n");
    story_answer_get(s, other, 0, &v);
    story_expect(s, "reply 7 found \"v\"\n");
    story_end(s);
}

/* Answers that both other nodes gave at once, so that their recent p95 is known. */
static void teach(struct story *s, uint32_t answers)
{
    struct state v = story_state(5, "v");

    for (uint32_t i = 0; i < answers; i++) {
        s->n_sent = s->n_gets = 0;
        story_get(s, 100 + i, LEVEL_ALL);
        story_got(s, 1, 0, &v, 0);
        story_answer_get(s, 1, 0, &v);
        story_answer_get(s, 2, 0, &v);
        s->lines[0] = '\0';
    }
    s->n_sent = s->n_gets = 0;
}

static void tell_pace(struct story *s, uint32_t node, uint32_t distance_ms, bool is_slow)
{
    story_step(
        s, &(struct event){.type = EVENT_NODE_PACE, .u.node_pace = {node, distance_ms, is_slow}});
}

/* A bit for each node that some of many gets ask. */
static uint32_t nodes_asked(struct story *s)
{
    uint32_t asked = 0;

    for (int i = 0; i < 20; i++) {
        story_pass(s, 1); /* for new lots */
        story_get(s, 7, LEVEL_QUORUM);
        asked |= 1u << s->sent[s->n_sent - 1].node;
    }
    return asked;
}

static void test_the_nearer_node_is_asked_unless_it_is_slow(void **state)
{
    static const struct {
        const char *zones[2];
        uint32_t ms[2];
        bool is_first_slow;
        uint32_t asked;
    } cases[] = {
        {{"b", "c"}, {30, 80}, false, 2}, {{"b", "c"}, {80, 30}, false, 4},
        {{"b", "c"}, {30, 36}, false, 6}, {{"b", "c"}, {0, 1}, false, 6},
        {{"a", "a"}, {0, 9}, false, 6},   {{"a", "c"}, {9, 1}, false, 2},
        {{"a", "c"}, {0, 1}, true, 4},    {{"a", "a"}, {0, 0}, true, 4},
        {{"a", "c"}, {0, 80}, true, 2},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct story_options o = {.zones = {"a", cases[i].zones[0], cases[i].zones[1]}};
        struct story *s = begin(&o);

        tell_pace(s, 1, cases[i].ms[0], cases[i].is_first_slow);
        tell_pace(s, 2, cases[i].ms[1], false);
        assert_int_equal(nodes_asked(s), cases[i].asked);
        story_end(s);
    }
}

/* The p95 is from before the distance, and below it. */
static void test_a_far_slot_is_not_hedged_or_asked_again_within_its_round_trip(void **state)
{
    struct story *s = warm();
    struct state older = story_state(5, "old"), newer = story_state(6, "new");
    uint32_t asked;

    teach(s, LATENCY_COUNT_MIN);
    tell_pace(s, 1, 280, false);
    tell_pace(s, 2, 280, false);
    asked = get_at_quorum(s);
    story_got(s, 1, 0, &older, 0);
    s->lines[0] = '\0';
    story_pass(s, 300);
    story_expect(s, "");
    story_answer_get(s, asked, 0, &newer);
    story_pass(s, 300);
    story_expect(s, asked == 1 ? "send n1 get full\n" : "send n2 get full\n");
    story_pass(s, 40);
    story_expect(s, asked == 1 ? "send n2 get full\n" : "send n1 get full\n");
    story_end(s);
}

static void test_get_hedges_after_the_recent_p95(void **state)
{
    struct story *s = warm();
    struct state v = story_state(5, "v");
    uint32_t asked, other;

    teach(s, LATENCY_COUNT_MIN);
    asked = get_at_quorum(s);
    other = 3 - asked;
    story_got(s, 1, 0, &v, 0);
    s->lines[0] = '\0';
    story_pass(s, HEDGE_MIN_MS - 1);
    story_expect(s, "");
    story_pass(s, 1);
    story_expect(s, other == 1 ? "send n1 get brief\ntrace HEDGE s1\n"
                               : "send n2 get brief\ntrace HEDGE s2\n");
    story_answer_get(s, other, 0, &v);
    story_expect(s, "reply 7 found \"v\"\n");
    story_end(s);
}

static void test_a_slow_whole_answer_is_asked_whole_elsewhere(void **state)
{
    struct story *s = warm();
    struct state v = story_state(5, "v");

    teach(s, LATENCY_COUNT_MIN);
    story_get(s, 7, LEVEL_ONE);
    s->lines[0] = '\0';
    story_pass(s, HEDGE_MIN_MS);
    assert_non_null(strstr(s->lines, "get full\ntrace HEDGE s"));
    s->lines[0] = '\0';
    story_answer_get(s, s->sent[s->n_sent - 1].node, 0, &v);
    story_expect(s, "reply 7 found \"v\"\n");
    story_end(s);
}

/* Where all are slow, hedges must not make it worse. */
static void test_hedges_are_a_small_share_of_the_reads(void **state)
{
    struct story *s = warm();
    struct worker_stats stats;

    for (uint32_t i = 0; i < 2000; i++) {
        s->n_sent = s->n_gets = 0;
        story_get(s, 7, LEVEL_QUORUM);
        story_pass(s, 200);
        s->lines[0] = '\0';
        story_pass(s, 800); /* its deadline */
        s->lines[0] = '\0';
    }
    worker_stats(s->worker, &stats);
    assert_in_range(stats.n_hedges, 2000 * HEDGE_SHARE_PERCENT / 100,
                    2000 * HEDGE_SHARE_PERCENT / 100 + HEDGE_BURST);
    story_end(s);
}

/* A replica that hangs costs a few reads a hedge, and the others nothing. */
static void test_a_node_that_is_late_again_and_again_is_asked_last(void **state)
{
    struct story *s = warm();
    struct state v = story_state(5, "v");
    uint32_t n_slow = 0, n_late = 0;

    teach(s, LATENCY_COUNT_MIN);
    for (uint32_t i = 0; i < 200; i++) {
        uint32_t asked;

        s->n_sent = s->n_gets = 0;
        asked = get_at_quorum(s);
        story_got(s, 1, 0, &v, 0);
        n_slow += asked == 1;
        if (asked == 1) { /* n1 hangs */
            story_pass(s, HEDGE_MIN_MS);
            n_late++;
        }
        story_answer_get(s, 2, 0, &v);
        assert_non_null(strstr(s->lines, "reply 7 found"));
        s->lines[0] = '\0';
        story_pass(s, 1);
    }
    assert_in_range(n_slow, HEDGE_LATE_MIN, 20);
    story_pass(s, HEDGE_SLOW_MS); /* and it is tried again */
    for (uint32_t i = 0; i < 50 && n_late > 0; i++) {
        s->n_sent = s->n_gets = 0;
        story_get(s, 8, LEVEL_QUORUM);
        n_late = s->sent[s->n_sent - 1].node == 1 ? 0 : n_late;
        s->lines[0] = '\0';
    }
    assert_int_equal(n_late, 0);
    story_end(s);
}

/* One thread of n1 hangs: every other read is answered at once. It costs the hedges that there are,
 * and then a few reads some time. */
static void test_a_node_that_is_silent_now_and_then_is_asked_last(void **state)
{
    struct story *s = warm();
    struct state v = story_state(5, "v");
    uint32_t n_silent = 0, n_asked = 0;

    teach(s, LATENCY_COUNT_MIN);
    for (uint32_t i = 0; i < 1000; i++) {
        uint32_t asked;

        s->n_sent = s->n_gets = 0;
        asked = get_at_quorum(s);
        story_got(s, 1, 0, &v, 0);
        n_asked += asked == 1;
        if (asked == 1 && n_asked % 2) {
            story_pass(s, COORDINATOR_RESEND_MS);
            n_silent++;
        }
        story_answer_get(s, asked == 1 && n_asked % 2 == 0 ? 1 : 2, 0, &v);
        assert_non_null(strstr(s->lines, "reply 7 found"));
        s->lines[0] = '\0';
        story_pass(s, 10);
    }
    assert_in_range(n_silent, 1,
                    45); /* in a dozen seconds; it would be 69 if prompt answers helped */
    story_end(s);
}

static void test_all_reads_leave_a_node_that_has_stopped(void **state)
{
    struct story *s = warm();
    struct state v = story_state(5, "v");
    struct worker_stats stats;
    uint32_t stopped = 0;

    teach(s, LATENCY_COUNT_MIN);
    for (uint32_t i = 0; i < 2 * HEDGE_BURST; i++) {
        s->n_sent = s->n_gets = 0;
        stopped = get_at_quorum(s); /* the same within a millisecond */
        s->lines[0] = '\0';
    }
    story_pass(s, HEDGE_MIN_MS);
    story_answer_get(s, 3 - stopped, 0, &v);
    worker_stats(s->worker, &stats);
    assert_int_equal(stats.n_hedges, HEDGE_BURST);
    s->n_sent = 0;
    s->lines[0] = '\0';
    story_pass(s, HEDGE_LATE_MS);
    worker_stats(s->worker, &stats);
    assert_int_equal(stats.n_hedges, 2 * HEDGE_BURST);
    s->lines[0] = '\0';
    story_end(s);
}

/* Without credit for a hedge: nobody waits for a silent slot until the deadline. */
static void test_get_asks_another_in_the_place_of_a_silent_slot(void **state)
{
    struct story *s = warm();
    struct state v = story_state(5, "v");
    uint32_t asked, other;

    while (hedge_take(s->worker))
        continue;
    asked = get_at_quorum(s);
    other = 3 - asked;
    story_got(s, 1, 0, &v, 0);
    s->lines[0] = '\0';
    story_pass(s, COORDINATOR_RESEND_MS - 1);
    story_expect(s, "");
    story_pass(s, 1);
    story_expect(s, other == 1 ? "send n1 get brief\n" : "send n2 get brief\n");
    story_answer_get(s, other, 0, &v);
    story_expect(s, "reply 7 found \"v\"\n");
    story_end(s);
}

/* Its own disk hangs, or the thread that syncs it. */
static void test_a_silent_own_slot_is_not_asked_first(void **state)
{
    struct story *s = warm();

    while (hedge_take(s->worker))
        continue;
    story_get(s, 7, LEVEL_ONE);
    story_pass(s, COORDINATOR_RESEND_MS);
    s->lines[0] = '\0';
    story_get(s, 8, LEVEL_ONE);
    assert_non_null(strstr(s->lines, "send n"));
    assert_null(strstr(s->lines, "get 2\n"));
    story_end(s);
}

static void test_get_asks_a_silent_slot_again(void **state)
{
    struct story *s = warm();
    struct state v = story_state(5, "v");

    story_down(s, 2);
    story_get(s, 7, LEVEL_QUORUM);
    story_got(s, 1, 0, &v, 0);
    s->lines[0] = '\0';
    story_pass(s, 249);
    story_expect(s, "");
    story_pass(s, 1);
    story_expect(s, "send n1 get brief\n");
    story_answer_get(s, 1, 0, &v);
    story_expect(s, "reply 7 found \"v\"\n");
    story_end(s);
}

/* A whole value may take longer than a hedge: asking elsewhere must not throw it away. */
static void test_get_waits_for_a_slow_fetch_while_it_asks_elsewhere(void **state)
{
    struct story *s = warm();
    struct state older = story_state(5, "old"), newer = story_state(6, "new");
    struct story_sent announced;
    uint32_t asked;

    asked = get_at_quorum(s);
    story_got(s, 1, 0, &older, 0);
    s->lines[0] = '\0';
    story_answer_get(s, asked, 0, &newer);
    announced = s->sent[s->n_sent - 1];
    assert_int_equal(announced.node, asked);
    s->lines[0] = '\0';
    story_pass(s, 60); /* the other slot is asked as well, in the same round */
    story_expect(s, asked == 1 ? "send n2 get full\n" : "send n1 get full\n");
    story_answer_get(s, asked, 0, &newer);
    assert_non_null(strstr(s->lines, "trace REPAIR"));
    story_end(s);
}

static void test_values_kept_for_gets_are_charged(void **state)
{
    struct story *s = warm();
    static char large[1 << 20];
    struct state v = story_state(5, "");
    struct worker_stats stats;

    v.value = slice_of(large, sizeof large);
    story_down(s, 2);
    for (uint32_t i = 1; i <= 80 && i < STORY_STORES_MAX; i++) {
        story_get(s, i, LEVEL_QUORUM);
        story_got(s, i, 0, &v, 0);
        s->n_sent = 0;
        s->lines[0] = '\0';
    }
    worker_stats(s->worker, &stats);
    assert_true(stats.inflight_bytes > 32u << 20);
    assert_true(stats.inflight_bytes <= LIMIT_INFLIGHT_BYTES);
    story_end(s);
}

static void test_get_asks_another_slot_when_a_record_is_corrupt(void **state)
{
    struct story *s = warm();
    struct state v = story_state(5, "v");

    story_get(s, 7, LEVEL_QUORUM);
    s->lines[0] = '\0';
    story_got(s, 1, -ERR_CORRUPT, NULL, 0);
    assert_non_null(strstr(s->lines, "trace CORRUPT"));
    assert_non_null(strstr(s->lines, "get full"));
    story_answer_get(s, 1, 0, &v);
    s->lines[0] = '\0';
    story_answer_get(s, 2, 0, &v);
    story_expect(s, "reply 7 found \"v\"\n");
    story_end(s);
}

/* On its disk, not on ours: it tells itself. */
static void test_a_corrupt_record_of_another_node_is_not_counted_here(void **state)
{
    struct story *s = warm();
    struct worker_stats stats;

    story_get(s, 7, LEVEL_QUORUM);
    s->lines[0] = '\0';
    story_answer_get(s, 1, ERR_CORRUPT, NULL);
    assert_null(strstr(s->lines, "trace CORRUPT"));
    worker_stats(s->worker, &stats);
    assert_int_equal(stats.n_corrupt, 0);
    story_end(s);
}

static void test_get_alone_with_a_corrupt_record_says_so(void **state)
{
    struct story *s = warm();

    story_down(s, 1);
    story_down(s, 2);
    story_get(s, 7, LEVEL_ONE);
    s->lines[0] = '\0';
    story_got(s, 1, -ERR_CORRUPT, NULL, 0);
    story_expect(s, "trace CORRUPT\nreply 7 CORRUPT\n");
    story_end(s);
}

static void test_get_without_answers_ends_at_the_deadline(void **state)
{
    struct story *s = warm();

    story_get(s, 7, LEVEL_ALL);
    s->lines[0] = '\0';
    story_pass(s, 1000);
    story_expect(s, "reply 7 DEADLINE\n");
    assert_false(worker_idle(s->worker)); /* the own read is still out */
    story_got(s, 1, 0, NULL, 0);
    assert_true(worker_idle(s->worker));
    story_end(s);
}

static void test_a_request_that_waited_has_less_time_left(void **state)
{
    struct story *s = warm();

    s->waited_ms = 1000;
    story_put(s, 7, LEVEL_ONE, "v");
    story_get(s, 8, LEVEL_ONE);
    story_expect(s, "reply 7 DEADLINE\nreply 8 DEADLINE\n"); /* not begun */
    s->waited_ms = 400;
    story_get(s, 9, LEVEL_ALL);
    assert_int_equal(s->sent[s->n_sent - 1].msg.deadline_ms, 600);
    s->lines[0] = '\0';
    story_pass(s, 600);
    story_expect(s, "reply 9 DEADLINE\n");
    story_end(s);
}

static void test_requests_without_a_ring(void **state)
{
    struct story *s = begin(&(struct story_options){.no_ring = true});

    story_put(s, 7, LEVEL_ONE, "v");
    story_get(s, 8, LEVEL_ONE);
    story_expect(s, "reply 7 NOT_READY\nreply 8 NOT_READY\n");
    story_end(s);
}

/* A node that has just become a member: clients may be there before its links. */
static void test_requests_wait_for_the_first_links(void **state)
{
    struct story *s = begin(&(struct story_options){.no_links = true});

    story_get(s, 7, LEVEL_QUORUM);
    story_put(s, 8, LEVEL_QUORUM, "v");
    story_expect(s, "");
    story_up(s, 1);
    assert_non_null(strstr(s->lines, "send n1 get"));
    assert_non_null(strstr(s->lines, "send n1 put first"));
    assert_null(strstr(s->lines, "reply"));
    story_end(s);
}

static void test_first_links_that_do_not_come_are_no_quorum(void **state)
{
    struct story *s = begin(&(struct story_options){.no_links = true});

    story_pass(s, COORDINATOR_MEET_MS - 1);
    story_put(s, 7, LEVEL_QUORUM, "v");
    story_expect(s, "");
    story_pass(s, 1);
    story_expect(s, "reply 7 NO_QUORUM\n");
    story_put(s, 8, LEVEL_QUORUM, "v");
    story_expect(s, "reply 8 NO_QUORUM\n");
    story_end(s);
}

static void test_requests_beyond_the_table_are_refused(void **state)
{
    struct story *s = begin(&(struct story_options){.ops_max = 2});

    story_get(s, 7, LEVEL_ONE);
    story_get(s, 8, LEVEL_ONE);
    s->lines[0] = '\0';
    story_get(s, 9, LEVEL_ONE);
    story_expect(s, "trace OVERLOADED\nreply 9 OVERLOADED\n");
    story_end(s);
}

static void test_writes_that_hang_leave_room_for_reads(void **state)
{
    struct story *s = begin(&(struct story_options){.ops_max = 4});

    for (uint64_t id = 1; id <= 3; id++)
        story_put(s, id, LEVEL_QUORUM, "v");
    s->lines[0] = '\0';
    story_put(s, 4, LEVEL_QUORUM, "v");
    story_expect(s, "trace OVERLOADED\nreply 4 OVERLOADED\n");
    story_get(s, 5, LEVEL_ONE);
    story_expect(s, "get 1\n");
    story_end(s);
}

static void test_writes_that_hang_leave_memory_for_reads(void **state)
{
    struct story *s = warm();
    static char large[1 << 20];
    struct worker_stats stats;

    memset(large, 'v', sizeof large - 1);
    for (uint32_t i = 1; i <= LIMIT_INFLIGHT_BYTES / sizeof large; i++) {
        story_put(s, i, LEVEL_QUORUM, large);
        s->n_sent = 0;
        s->lines[0] = '\0';
    }
    worker_stats(s->worker, &stats);
    assert_in_range(stats.inflight_bytes, LIMIT_INFLIGHT_BYTES / 2, LIMIT_INFLIGHT_BYTES / 4 * 3);
    story_end(s);
}

static void test_two_of_the_largest_values_fit_any_worker(void **state)
{
    struct story *s = begin(&(struct story_options){.n_workers = 16});
    char *large = malloc(LIMIT_VALUE_BYTES + 1);

    assert_non_null(large);
    memset(large, 'v', LIMIT_VALUE_BYTES);
    large[LIMIT_VALUE_BYTES] = '\0';
    for (uint32_t i = 1; i <= 2; i++) {
        s->lines[0] = '\0';
        story_put(s, i, LEVEL_QUORUM, large);
        assert_null(strstr(s->lines, "OVERLOADED"));
    }
    free(large);
    story_end(s);
}

static void test_values_kept_for_gets_leave_memory_for_writes(void **state)
{
    struct story *s = warm();
    static char large[1 << 20];
    struct state v = story_state(5, "");
    struct worker_stats stats;

    v.value = slice_of(large, sizeof large);
    story_put(s, 99, LEVEL_QUORUM, "v");
    for (uint32_t i = 1; i <= LIMIT_INFLIGHT_BYTES / sizeof large; i++) {
        story_get(s, i, LEVEL_QUORUM);
        story_got(s, i, 0, &v, 0);
        s->n_sent = 0;
    }
    worker_stats(s->worker, &stats);
    assert_in_range(stats.inflight_bytes, LIMIT_INFLIGHT_BYTES / 2, LIMIT_INFLIGHT_BYTES / 4 * 3);
    memset(large, 'w', sizeof large - 1);
    s->lines[0] = '\0';
    story_put(s, 100, LEVEL_QUORUM, large);
    assert_null(strstr(s->lines, "OVERLOADED"));
    assert_non_null(strstr(s->lines, "send n1 put first"));
    story_end(s);
}

static void test_a_stopping_node_takes_nothing_new(void **state)
{
    struct story *s = warm();
    struct event e = {.type = EVENT_STOP};

    story_get(s, 7, LEVEL_ONE);
    story_step(s, &e);
    s->lines[0] = '\0';
    story_get(s, 8, LEVEL_ONE);
    story_expect(s, "reply 8 SHUTTING_DOWN\n");
    story_got(s, 1, 0, NULL, 0);
    story_expect(s, "reply 7 absent\n");
    story_end(s);
}

static void test_ten_thousand_operations_leave_nothing(void **state)
{
    struct story *s = warm();
    struct state v = story_state(5, "v");

    for (uint64_t i = 0; i < 10000; i++) {
        s->n_sent = s->n_stores = s->n_gets = 0;
        if (i % 2) {
            story_put(s, i, LEVEL_QUORUM, "some value");
            story_stored(s, 1, 0, ACK);
            story_answer_put(s, 1, 0, ACK);
        } else {
            story_get(s, i, LEVEL_ONE);
            story_got(s, 1, 0, &v, 0);
        }
        assert_non_null(strstr(s->lines, "reply"));
        s->lines[0] = '\0';
    }
    assert_true(worker_idle(s->worker));
    story_end(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_put_is_acked_by_a_majority),
        cmocka_unit_test(test_put_at_all_waits_for_all),
        cmocka_unit_test(test_put_counts_a_slot_once),
        cmocka_unit_test(test_put_without_quorum_is_refused_at_once),
        cmocka_unit_test(test_put_lost_on_the_way_is_unknown_at_the_deadline),
        cmocka_unit_test(test_put_does_not_count_an_ack_after_its_deadline),
        cmocka_unit_test(test_put_is_sent_again_with_its_version_when_a_node_is_back),
        cmocka_unit_test(test_put_unanswered_is_sent_again),
        cmocka_unit_test(test_put_refused_by_all_was_not_written),
        cmocka_unit_test(test_put_refused_after_it_was_sent_again_is_unknown),
        cmocka_unit_test(test_put_refused_by_a_node_that_was_down_meanwhile_is_unknown),
        cmocka_unit_test(test_put_refused_by_most_and_stored_by_one_is_unknown),
        cmocka_unit_test(test_put_beside_a_dead_node_fails_when_a_slot_is_full),
        cmocka_unit_test(test_put_beside_a_dead_node_is_not_sent_if_a_node_is_known_to_be_full),
        cmocka_unit_test(test_put_overloaded_slot_is_asked_again),
        cmocka_unit_test(test_put_superseded_is_stamped_above_as_state),
        cmocka_unit_test(test_put_that_a_majority_has_stored_keeps_its_stamp),
        cmocka_unit_test(test_put_superseded_waits_for_a_silent_slot_only_so_long),
        cmocka_unit_test(test_put_superseded_does_not_wait_for_a_slot_that_is_down),
        cmocka_unit_test(test_put_doubts_a_slot_that_was_down),
        cmocka_unit_test(test_put_superseded_twice_alike_gets_two_versions),
        cmocka_unit_test(test_put_superseded_by_a_floor_never_counts),
        cmocka_unit_test(test_put_is_never_stamped_past_its_time),
        cmocka_unit_test(test_put_is_told_what_it_needs_to_get_above_a_record_of_the_future),
        cmocka_unit_test(test_put_that_no_slot_kept_was_not_written),
        cmocka_unit_test(test_put_above_the_last_version_there_is_is_refused),
        cmocka_unit_test(test_put_looks_for_its_quorum_again_after_the_clock),
        cmocka_unit_test(test_get_asks_a_silent_slot_again),
        cmocka_unit_test(test_get_waits_for_a_slow_fetch_while_it_asks_elsewhere),
        cmocka_unit_test(test_values_kept_for_gets_are_charged),
        cmocka_unit_test(test_delete_writes_a_tombstone),
        cmocka_unit_test(test_first_put_waits_for_the_lease),
        cmocka_unit_test(test_a_refused_lease_is_asked_for_again_in_a_while),
        cmocka_unit_test(test_who_waits_long_for_the_lease_is_refused),
        cmocka_unit_test(test_a_long_time_out_waits_longer_for_the_lease),
        cmocka_unit_test(test_lease_is_renewed_before_it_ends),
        cmocka_unit_test(test_nothing_is_stamped_before_the_bound_of_the_last_start),
        cmocka_unit_test(test_put_gets_above_what_its_client_has_seen_though_the_clock_stepped),
        cmocka_unit_test(test_a_bound_that_lies_far_ahead_is_not_waited_for),
        cmocka_unit_test(test_get_of_agreeing_replicas),
        cmocka_unit_test(test_get_at_one_asks_the_own_slot_alone),
        cmocka_unit_test(test_get_of_nothing),
        cmocka_unit_test(test_get_writes_the_newest_back_before_it_answers),
        cmocka_unit_test(test_get_reads_anew_when_its_write_back_is_superseded),
        cmocka_unit_test(test_get_insists_where_a_full_slot_is_needed),
        cmocka_unit_test(test_get_at_all_insists_at_each_full_slot_once),
        cmocka_unit_test(test_get_that_begins_anew_forgets_what_it_saw),
        cmocka_unit_test(test_get_leaves_a_full_slot_alone_while_there_is_another),
        cmocka_unit_test(test_a_refusal_for_want_of_space_says_how_much_is_missing),
        cmocka_unit_test(test_get_of_a_full_cluster_answers_what_a_majority_holds),
        cmocka_unit_test(test_get_of_a_full_cluster_finds_nothing_where_a_majority_holds_nothing),
        cmocka_unit_test(test_get_of_a_full_cluster_ends_if_its_fetch_decides_nothing),
        cmocka_unit_test(test_get_of_a_full_cluster_insists_when_a_slot_goes_away),
        cmocka_unit_test(test_slots_beyond_the_quorum_are_repaired_after_the_answer),
        cmocka_unit_test(test_repairs_under_way_are_bounded),
        cmocka_unit_test(test_repairs_of_large_values_are_bounded_too),
        cmocka_unit_test(test_get_refused_by_a_floor_finds_another_holder),
        cmocka_unit_test(test_get_fetches_what_a_brief_answer_announced),
        cmocka_unit_test(test_get_of_a_deletion_one_slot_missed),
        cmocka_unit_test(test_get_replaces_a_slot_that_goes_down),
        cmocka_unit_test(test_who_starts_says_so),
        cmocka_unit_test(test_who_is_taken_for_down_is_not_asked),
        cmocka_unit_test(test_a_suspect_is_asked_last),
        cmocka_unit_test(test_the_same_zone_is_asked_before_another),
        cmocka_unit_test(test_reads_of_a_millisecond_ask_one_node_and_later_ones_spread),
        cmocka_unit_test(test_get_hedges_a_slow_slot),
        cmocka_unit_test(test_the_nearer_node_is_asked_unless_it_is_slow),
        cmocka_unit_test(test_a_far_slot_is_not_hedged_or_asked_again_within_its_round_trip),
        cmocka_unit_test(test_get_hedges_after_the_recent_p95),
        cmocka_unit_test(test_a_slow_whole_answer_is_asked_whole_elsewhere),
        cmocka_unit_test(test_hedges_are_a_small_share_of_the_reads),
        cmocka_unit_test(test_a_node_that_is_late_again_and_again_is_asked_last),
        cmocka_unit_test(test_a_node_that_is_silent_now_and_then_is_asked_last),
        cmocka_unit_test(test_all_reads_leave_a_node_that_has_stopped),
        cmocka_unit_test(test_get_asks_another_in_the_place_of_a_silent_slot),
        cmocka_unit_test(test_a_silent_own_slot_is_not_asked_first),
        cmocka_unit_test(test_get_asks_another_slot_when_a_record_is_corrupt),
        cmocka_unit_test(test_a_corrupt_record_of_another_node_is_not_counted_here),
        cmocka_unit_test(test_get_alone_with_a_corrupt_record_says_so),
        cmocka_unit_test(test_get_without_answers_ends_at_the_deadline),
        cmocka_unit_test(test_a_request_that_waited_has_less_time_left),
        cmocka_unit_test(test_requests_without_a_ring),
        cmocka_unit_test(test_requests_wait_for_the_first_links),
        cmocka_unit_test(test_first_links_that_do_not_come_are_no_quorum),
        cmocka_unit_test(test_requests_beyond_the_table_are_refused),
        cmocka_unit_test(test_writes_that_hang_leave_room_for_reads),
        cmocka_unit_test(test_writes_that_hang_leave_memory_for_reads),
        cmocka_unit_test(test_two_of_the_largest_values_fit_any_worker),
        cmocka_unit_test(test_values_kept_for_gets_leave_memory_for_writes),
        cmocka_unit_test(test_a_stopping_node_takes_nothing_new),
        cmocka_unit_test(test_ten_thousand_operations_leave_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
