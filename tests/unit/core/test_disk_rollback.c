/* test_disk_rollback: which histories of a node its witness refuses, and which it must never
 * refuse.
 *
 * `node` is member 1, `witness` member 2. A disk is the fact and the number of boots. */
#include "proto/base/err.h"
#include "proto/level.h"
#include "server/core/membership/token_history.h"

#include "tests/unit/core/own_ring.h"
#include "tests/unit/test.h"

#define ID(n) ((struct wire_id){{(uint8_t)(n)}})
#define MEMBERS_MAX 12u

struct disk {
    uint8_t fact[DISK_ROLLBACK_FACT_BYTES];
    size_t len;
    uint64_t boot, since_boot;
};

struct process {
    struct wire_id id;
    struct disk_rollback rollback;
    struct disk disk;
    uint64_t lsn;
};

struct fixture {
    struct arena arena;
    struct ring *ring;
    struct process node, witness;
    uint64_t n_starts;
};

static void make_ring(struct fixture *f, size_t n_members, uint32_t replicas)
{
    static const char names[] = "abcdefghijkl";
    struct wire_member members[MEMBERS_MAX];
    struct wire_ring wire;
    struct ring_form_input in = {
        .members = members, .n_members = n_members, .replicas = replicas, .cluster_id = ID(99)};

    for (size_t i = 0; i < n_members; i++)
        members[i] = (struct wire_member){.id = ID(i + 1),
                                          .name = slice_of(&names[i], 1),
                                          .client_address = slice_str("h:1"),
                                          .peer_address = slice_str("h:2"),
                                          .weight = 1};
    ring_unref(f->ring);
    assert_int_equal(ring_form(&in, &f->arena, &wire), 0);
    assert_int_equal(ring_new(&wire, NULL, NULL, &f->ring), 0);
}

/* Up to the wait for its witnesses. */
static void begin(struct fixture *f, struct process *p)
{
    disk_rollback_init(&p->rollback, slice_of(p->disk.fact, p->disk.len), ++p->disk.boot,
                       ++f->n_starts, p->disk.since_boot);
    disk_rollback_set_ring(&p->rollback, f->ring, &p->id, 0);
    p->lsn = 0;
}

/* True: there is a new position to tell. */
static bool tick(struct process *p)
{
    size_t len = disk_rollback_write(&p->rollback, p->lsn, p->disk.fact);

    if (len == 0)
        return false;
    p->disk.len = len;
    disk_rollback_submitted(&p->rollback, ++p->lsn);
    return disk_rollback_written(&p->rollback, 0);
}

static void start(struct fixture *f, struct process *p)
{
    begin(f, p);
    disk_rollback_tick(&p->rollback, DISK_ROLLBACK_ASK_MS);
    assert_true(tick(p));
}

static void work(struct process *p, int n_ticks)
{
    while (n_ticks-- > 0) {
        p->lsn += 5;
        assert_true(tick(p));
    }
}

static void tell(struct fixture *f)
{
    (void)disk_rollback_hear(&f->witness.rollback, &f->node.id, &f->node.rollback.durable);
    (void)tick(&f->witness);
}

static struct wire_hello hello_of(const struct process *from, const struct process *to)
{
    struct wire_hello hello = {
        .node_id = from->id, .boot = from->rollback.own.boot, .start = from->rollback.own.start};

    disk_rollback_say(&from->rollback, &to->id, &hello);
    return hello;
}

static enum disk_rollback_verdict verdict_on(const struct process *from, const struct process *to)
{
    struct wire_hello hello = hello_of(from, to);

    return disk_rollback_check(&to->rollback, &hello);
}

/* Starts the node, and returns what the witness makes of its hello. */
static enum disk_rollback_verdict restart(struct fixture *f)
{
    start(f, &f->node);
    assert_int_equal(verdict_on(&f->witness, &f->node), DISK_ROLLBACK_FITS);
    return verdict_on(&f->node, &f->witness);
}

/* The node goes on, is seen, and its disk goes back to what it is now. */
static void set_back(struct fixture *f, int n_starts)
{
    struct disk image = f->node.disk;

    while (n_starts-- > 0)
        start(f, &f->node);
    work(&f->node, 1);
    tell(f);
    f->node.disk = image;
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));

    assert_non_null(f);
    arena_init(&f->arena, 32u << 20);
    make_ring(f, 3, 3);
    f->node.id = ID(1);
    f->witness.id = ID(2);
    start(f, &f->node);
    start(f, &f->witness);
    tell(f);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    ring_unref(f->ring);
    arena_deinit(&f->arena);
    free(f);
    return 0;
}

/* ---- copies ---------------------------------------------------------------------------------- */

static void an_image_of_the_running_node_is_refused_however_much_it_writes(void **state)
{
    struct fixture *f = *state;

    set_back(f, 0);
    assert_int_equal(restart(f), DISK_ROLLBACK_SENDER_IS_COPY);
    work(&f->node, 100);
    assert_int_equal(verdict_on(&f->node, &f->witness), DISK_ROLLBACK_SENDER_IS_COPY);
}

static void a_copy_from_before_the_last_start_is_refused_at_each_of_its_starts(void **state)
{
    struct fixture *f = *state;

    set_back(f, 1);
    for (uint32_t i = 0; i < DISK_ROLLBACK_STARTS_MAX; i++)
        assert_int_equal(restart(f), DISK_ROLLBACK_SENDER_IS_COPY);
}

static void a_witness_remembers_over_its_own_restarts(void **state)
{
    struct fixture *f = *state;

    set_back(f, 0);
    start(f, &f->witness);
    start(f, &f->witness);
    assert_int_equal(restart(f), DISK_ROLLBACK_SENDER_IS_COPY);
}

static void a_copy_from_the_time_of_an_earlier_version_is_refused(void **state)
{
    struct fixture *f = *state;

    f->node.disk.len = 0;
    assert_int_equal(restart(f), DISK_ROLLBACK_SENDER_IS_COPY);
}

static void a_process_that_is_set_back_with_its_memory_learns_it_from_a_hello(void **state)
{
    struct fixture *f = *state;
    struct process image = f->node;

    work(&f->node, 1);
    tell(f);
    assert_int_equal(verdict_on(&f->witness, &f->node), DISK_ROLLBACK_FITS);
    assert_int_equal(verdict_on(&f->witness, &image), DISK_ROLLBACK_WE_ARE_COPY);
}

static void with_fewer_than_three_replicas_a_copy_is_tolerated(void **state)
{
    struct fixture *f = *state;

    make_ring(f, 3, 2);
    start(f, &f->witness);
    set_back(f, 0);
    begin(f, &f->node);
    assert_false(disk_rollback_is_asking(&f->node.rollback));
    assert_int_equal(verdict_on(&f->node, &f->witness), DISK_ROLLBACK_TOLERATED);
}

static void a_bucket_with_one_replica_or_a_free_row_leaves_copies_refused(void **state)
{
    struct fixture *f = *state;

    own_ring_create(&f->ring, (struct own_bucket){.name = "cache", .at = "m", .replicas = 1});
    own_ring_drop(&f->ring, LIMIT_PARTITIONS_DEFAULT);
    disk_rollback_set_ring(&f->witness.rollback, f->ring, &f->witness.id, 0);
    set_back(f, 2);
    assert_int_equal(restart(f), DISK_ROLLBACK_SENDER_IS_COPY);
}

static void a_bucket_with_three_replicas_has_copies_refused_where_others_have_one(void **state)
{
    struct fixture *f = *state;

    make_ring(f, 3, 1);
    own_ring_create(&f->ring, (struct own_bucket){.name = "money", .replicas = 3});
    disk_rollback_set_ring(&f->witness.rollback, f->ring, &f->witness.id, 0);
    set_back(f, 2);
    assert_int_equal(restart(f), DISK_ROLLBACK_SENDER_IS_COPY);
}

static void an_accepted_loss_is_forgiven_for_good_and_the_next_one_is_not(void **state)
{
    struct fixture *f = *state;

    set_back(f, 2);
    f->node.disk.boot += 10;
    f->node.disk.since_boot = f->node.disk.boot;
    assert_int_equal(restart(f), DISK_ROLLBACK_FITS);
    f->node.disk.since_boot = 0;
    assert_int_equal(restart(f), DISK_ROLLBACK_FITS);
    set_back(f, 0);
    assert_int_equal(restart(f), DISK_ROLLBACK_SENDER_IS_COPY);
}

/* ---- no copies ------------------------------------------------------------------------------- */

static void a_position_is_told_only_when_it_is_durable(void **state)
{
    struct fixture *f = *state;
    struct disk_rollback *l = &f->node.rollback;
    uint8_t lost[DISK_ROLLBACK_FACT_BYTES];

    assert_true(disk_rollback_write(l, 9, lost) > 0);
    assert_int_equal(disk_rollback_write(l, 10, lost), 0);
    tell(f);
    assert_false(disk_rollback_written(l, -ERR_NO_SPACE));
    tell(f);
    assert_true(disk_rollback_write(l, 0, lost) > 0); /* it tries again; then the power goes */
    assert_int_equal(restart(f), DISK_ROLLBACK_FITS);
}

static void any_number_of_starts_that_nobody_saw_passes(void **state)
{
    struct fixture *f = *state;

    for (uint32_t i = 0; i < 3 * DISK_ROLLBACK_STARTS_MAX; i++)
        assert_int_equal(restart(f), DISK_ROLLBACK_FITS);
    set_back(f, 0);
    assert_int_equal(restart(f), DISK_ROLLBACK_SENDER_IS_COPY);
}

static void starts_of_an_earlier_version_and_failed_ones_pass(void **state)
{
    struct fixture *f = *state;
    struct wire_hello earlier = {.node_id = f->node.id, .boot = 2, .start = 77};

    assert_int_equal(disk_rollback_check(&f->witness.rollback, &earlier), DISK_ROLLBACK_FITS);
    f->node.disk.boot += 500;
    assert_int_equal(restart(f), DISK_ROLLBACK_FITS);
}

static void disks_that_all_go_back_together_pass(void **state)
{
    struct fixture *f = *state;
    struct disk image = f->witness.disk;

    set_back(f, 3);
    f->witness.disk = image;
    start(f, &f->witness);
    assert_int_equal(restart(f), DISK_ROLLBACK_FITS);
}

static void a_hello_that_a_later_position_has_overtaken_passes(void **state)
{
    struct fixture *f = *state;
    struct wire_hello late = hello_of(&f->node, &f->witness);

    work(&f->node, 3);
    tell(f);
    assert_int_equal(disk_rollback_check(&f->witness.rollback, &late), DISK_ROLLBACK_FITS);
}

static void a_fact_or_a_list_that_is_cut_short_accuses_nobody(void **state)
{
    struct fixture *f = *state;
    struct disk whole = f->node.disk;

    for (size_t len = 1; len < whole.len; len++) {
        f->node.disk = whole;
        f->node.disk.len = len;
        assert_int_equal(restart(f), DISK_ROLLBACK_FITS);
    }
    struct wire_hello hello = hello_of(&f->node, &f->witness);

    hello.starts.len--;
    assert_int_equal(disk_rollback_check(&f->witness.rollback, &hello), DISK_ROLLBACK_FITS);
}

/* ---- costs and limits ------------------------------------------------------------------------ */

static void idle_nodes_do_not_keep_each_other_writing(void **state)
{
    struct fixture *f = *state;
    uint8_t fact[DISK_ROLLBACK_FACT_BYTES];

    work(&f->node, 1);
    assert_false(disk_rollback_hear(&f->witness.rollback, &f->node.id, &f->node.rollback.durable));
    assert_false(tick(&f->witness));
    assert_int_equal(disk_rollback_write(&f->witness.rollback, f->witness.lsn, fact), 0);
    assert_int_equal(disk_rollback_write(&f->node.rollback, f->node.lsn, fact), 0);
}

static void a_write_that_slips_in_before_the_fact_raises_the_count(void **state)
{
    struct fixture *f = *state;
    struct process *p = &f->witness;

    work(&f->node, 1);
    (void)disk_rollback_hear(&p->rollback, &f->node.id, &f->node.rollback.durable);
    assert_true(disk_rollback_write(&p->rollback, p->lsn, p->disk.fact) > 0);
    p->lsn += 2;
    disk_rollback_submitted(&p->rollback, p->lsn);
    assert_false(disk_rollback_written(&p->rollback, 0));
    assert_true(tick(p));
}

static void a_start_waits_for_each_witness_but_not_for_ever(void **state)
{
    struct fixture *f = *state;
    struct disk_rollback *l = &f->node.rollback;

    begin(f, &f->node);
    disk_rollback_asked(l, &ID(2));
    disk_rollback_set_ring(l, f->ring, &ID(1), 5);
    assert_true(disk_rollback_is_asking(l));
    assert_false(tick(&f->node));
    disk_rollback_asked(l, &ID(3));
    assert_false(disk_rollback_is_asking(l));

    begin(f, &f->node);
    disk_rollback_tick(l, DISK_ROLLBACK_ASK_MS - 1);
    assert_true(disk_rollback_is_asking(l));
    disk_rollback_tick(l, DISK_ROLLBACK_ASK_MS);
    make_ring(f, 4, 3);
    disk_rollback_set_ring(l, f->ring, &ID(1), DISK_ROLLBACK_ASK_MS);
    assert_false(disk_rollback_is_asking(l));
}

static void the_witnesses_are_the_next_members_and_a_candidate_has_none(void **state)
{
    struct fixture *f = *state;
    struct disk_rollback *l = &f->node.rollback;

    make_ring(f, MEMBERS_MAX, 3);
    disk_rollback_set_ring(l, f->ring, &ID(10), 0);
    for (uint32_t i = 1; i <= MEMBERS_MAX; i++)
        assert_int_equal(disk_rollback_is_witness(l, &ID(i)), i > 10 || i <= 6);
    disk_rollback_set_ring(l, f->ring, &ID(50), 0);
    assert_int_equal(l->n_witnesses, 0);
}

static void a_witness_forgets_the_node_that_was_silent_longest(void **state)
{
    struct fixture *f = *state;
    struct wire_position at = {.boot = 1, .start = 1, .count = 1};

    set_back(f, 0);
    for (uint32_t i = 1; i < DISK_ROLLBACK_SEEN_MAX; i++)
        assert_true(disk_rollback_hear(&f->witness.rollback, &ID(100 + i), &at));
    (void)tick(&f->witness);
    start(f, &f->witness);
    assert_int_equal(restart(f), DISK_ROLLBACK_SENDER_IS_COPY);
    assert_true(disk_rollback_hear(&f->witness.rollback, &ID(100), &at));
    assert_int_equal(restart(f), DISK_ROLLBACK_FITS);
}

/* ---- resume tokens --------------------------------------------------------------------------- */

static bool find_hello(void *process, const struct wire_id *id, struct wire_position *ret_at,
                       struct slice *ret_past)
{
    const struct process *p = process;

    if (!p || !wire_id_equal(&p->id, id))
        return false;
    *ret_at = p->rollback.own;
    *ret_past = slice_of(p->rollback.past, p->rollback.past_len);
    return true;
}

/* greeted: the one other node whose hello `asked` has, or NULL. The time is always 10. */
static bool renews(const struct fixture *f, const struct process *asked, struct process *greeted,
                   uint64_t started_ms, struct wire_feed_history *history)
{
    struct wire_ring ring = *ring_wire(f->ring);

    ring.level = LEVEL_TOKEN_HISTORY;
    return token_history_renew(&(struct token_history_checker){&ring, &asked->id, &asked->rollback,
                                                               started_ms, 10, find_hello, greeted},
                               history);
}

static void a_token_outlives_restarts_but_not_an_image_of_the_running_node(void **state)
{
    struct fixture *f = *state;
    struct wire_feed_history before = {0}, after;
    struct disk image = f->node.disk;

    assert_true(renews(f, &f->node, NULL, 0, &before));
    after = before;
    work(&f->node, 1);
    assert_true(renews(f, &f->node, NULL, 0, &after));
    assert_int_equal(after.id, before.id);
    f->node.disk = image;
    start(f, &f->node);
    work(&f->node, 100);
    assert_false(renews(f, &f->node, NULL, 0, &after));
    assert_false(renews(f, &f->witness, &f->node, 0, &after));
    assert_true(renews(f, &f->node, NULL, 0, &before));
    assert_int_not_equal(after.id, before.id);
}

static void a_token_of_a_start_that_wrote_no_fact_passes_unless_its_boot_came_twice(void **state)
{
    struct fixture *f = *state;
    struct wire_feed_history history = {0}, copy;
    struct disk image = f->node.disk;

    begin(f, &f->node);
    assert_true(renews(f, &f->node, NULL, 0, &history));
    copy = history;
    start(f, &f->node);
    assert_true(renews(f, &f->node, NULL, 0, &copy));
    f->node.disk = image;
    for (int i = 0; i < 2; i++) {
        start(f, &f->node);
        assert_false(renews(f, &f->node, NULL, 0, &history));
    }
}

static void a_position_that_a_node_cannot_check_stays_in_the_token(void **state)
{
    struct fixture *f = *state;
    struct wire_feed_history history = {0};
    struct process old = f->node;

    start(f, &f->node);
    assert_true(renews(f, &f->node, NULL, 0, &history));
    assert_true(renews(f, &f->witness, NULL, 0, &history));
    assert_true(renews(f, &f->witness, &old, 10, &history)); /* the hello may be outdated */
    assert_false(renews(f, &f->witness, &old, 11, &history));
    assert_false(renews(f, &old, NULL, 0, &history));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_image_of_the_running_node_is_refused_however_much_it_writes),
        TEST(a_copy_from_before_the_last_start_is_refused_at_each_of_its_starts),
        TEST(a_witness_remembers_over_its_own_restarts),
        TEST(a_copy_from_the_time_of_an_earlier_version_is_refused),
        TEST(a_process_that_is_set_back_with_its_memory_learns_it_from_a_hello),
        TEST(with_fewer_than_three_replicas_a_copy_is_tolerated),
        TEST(a_bucket_with_one_replica_or_a_free_row_leaves_copies_refused),
        TEST(a_bucket_with_three_replicas_has_copies_refused_where_others_have_one),
        TEST(an_accepted_loss_is_forgiven_for_good_and_the_next_one_is_not),
        TEST(a_position_is_told_only_when_it_is_durable),
        TEST(any_number_of_starts_that_nobody_saw_passes),
        TEST(starts_of_an_earlier_version_and_failed_ones_pass),
        TEST(disks_that_all_go_back_together_pass),
        TEST(a_hello_that_a_later_position_has_overtaken_passes),
        TEST(a_fact_or_a_list_that_is_cut_short_accuses_nobody),
        TEST(idle_nodes_do_not_keep_each_other_writing),
        TEST(a_write_that_slips_in_before_the_fact_raises_the_count),
        TEST(a_start_waits_for_each_witness_but_not_for_ever),
        TEST(the_witnesses_are_the_next_members_and_a_candidate_has_none),
        TEST(a_witness_forgets_the_node_that_was_silent_longest),
        TEST(a_token_outlives_restarts_but_not_an_image_of_the_running_node),
        TEST(a_token_of_a_start_that_wrote_no_fact_passes_unless_its_boot_came_twice),
        TEST(a_position_that_a_node_cannot_check_stays_in_the_token),
    };
    return cmocka_run_group_tests_name("disk_rollback", tests, NULL, NULL);
}
