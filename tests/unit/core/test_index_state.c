/* The state of an index from its members' shares, and what status says of it. */
#include "indexing.h"

#include "server/core/report/index_state_summary.h"

/* Of three members, the first n_heard have answered, and the first n have these shares. */
static struct wire_index_status state_of(const char *name, uint32_t n_heard,
                                         const struct wire_index_share *shares, uint32_t n)
{
    struct wire_index_status s = {.index = index_of(BUCKET_DEFAULT, name),
                                  .bucket = BUCKET_DEFAULT};
    bool is_heard[] = {n_heard > 0, n_heard > 1, n_heard > 2};
    struct index_sum sum = {0};

    for (uint32_t i = 0; i < n; i++)
        index_sum_add(&sum, i, &shares[i]);
    index_sum_tell(&sum, ring_wire(rig.ring), is_heard, &s);
    return s;
}

static int begin_indexed(void **state)
{
    begin(3);
    obeyed(about_index(INDEX_CREATE, BUCKET_DEFAULT, "near"));
    obeyed(global(BUCKET_DEFAULT, "far", ""));
    return 0;
}

static void a_local_index_is_ready_when_all_that_were_heard_have_built_it(void **state)
{
    const struct wire_index_share built = {
        .n_done = INDEX_SUM_WHOLE, .is_built = true, .n_entries = 90, .n_bytes = 900};
    struct wire_index_share shares[] = {built, built, {.n_done = 400}};
    struct wire_index_status s = state_of("near", 3, shares, 3);

    assert_true(s.state == INDEX_BUILDING && s.permille == 800 && s.n_entries == 60);
    s = state_of("near", 2, shares, 2);
    assert_true(s.state == INDEX_READY && s.permille == 1000);
    assert_true(s.n_entries == 90 && s.n_bytes == 900);
    s = state_of("near", 3, shares, 2); /* the third does not know it yet */
    assert_true(s.state == INDEX_BUILDING && s.permille == 666);
    assert_int_equal(state_of("near", 0, shares, 0).state, INDEX_BUILDING);
    shares[2].is_paused = true;
    assert_int_equal(state_of("near", 3, shares, 3).state, INDEX_PAUSED);
}

static void a_global_index_is_ready_by_a_feeders_word_and_not_by_counts(void **state)
{
    struct wire_index_share shares[] = {{.n_done = Q / 2, .lag_ms = 7, .n_entries = Q + 6},
                                        {.n_done = Q / 2, .lag_ms = 90, .n_entries = Q + 6},
                                        {.n_entries = Q + 6}};
    struct wire_index_status s = state_of("far", 3, shares, 3);

    assert_true(s.state == INDEX_BUILDING && s.permille == 999 && s.lag_ms == 90);
    assert_int_equal(state_of("far", 1, shares, 1).permille, 500);
    shares[0].is_paused = true;
    assert_int_equal(state_of("far", 3, shares, 3).state, INDEX_BUILDING);
    shares[1].is_paused = true;
    assert_int_equal(state_of("far", 3, shares, 3).state, INDEX_PAUSED);
    shares[2].is_built = true;
    s = state_of("far", 3, shares, 3);
    assert_true(s.state == INDEX_READY && s.permille == 1000 && s.n_entries == 5);
}

/* The problems of a cluster in which the second member has this load and state. */
static size_t faults_with(struct wire_load load, enum wire_member_state second,
                          enum wire_problem_kind kind)
{
    const struct wire_ring *w = ring_wire(rig.ring);
    struct wire_member_status members[3];
    struct wire_status_result s = {
        .members = members, .n_members = 3, .n_partitions = Q, .n_replicas = 3};
    struct wire_problem problems[LIMIT_PROBLEMS_MAX];
    int n;

    for (size_t i = 0; i < 3; i++)
        members[i] = (struct wire_member_status){
            .member = w->members[i], .state = MEMBER_ALIVE, .n_slots = Q, .voter = true};
    members[1].load = load;
    members[1].state = second;
    n = trouble_list(&s, w, true, &rig.arena, problems);
    assert_true(n >= 0);
    text[0] = '\0';
    for (int i = 0; i < n; i++)
        if (problems[i].kind == kind)
            test_note(text, sizeof(text), "%s", problems[i].text.data);
    return trouble_count_faults(problems, (size_t)n);
}

static void status_warns_of_a_lag_from_a_minute_on(void **state)
{
    struct wire_load load = {.index_lag_s = 59,
                             .lagging_index = index_of(BUCKET_DEFAULT, "far").id};

    assert_int_equal(faults_with(load, MEMBER_ALIVE, PROBLEM_INDEX_LAG), 0);
    load.index_lag_s = 75;
    assert_int_equal(faults_with(load, MEMBER_ALIVE, PROBLEM_INDEX_LAG), 1);
    assert_has(text, "the global index far of default lags by 1 min 15 s at n2");
    faults_with(load, MEMBER_DOWN, PROBLEM_INDEX_LAG);
    assert_string_equal(text, "");
    obeyed(about_index(INDEX_DROP, BUCKET_DEFAULT, "far"));
    assert_int_equal(faults_with(load, MEMBER_ALIVE, PROBLEM_INDEX_LAG), 0);
}

static void a_build_that_waits_for_space_is_a_note(void **state)
{
    struct wire_load load = {.flags = LOAD_INDEX_PAUSED};

    assert_int_equal(faults_with(load, MEMBER_ALIVE, PROBLEM_INDEX_PAUSED), 0);
    assert_has(text, "n2 has too little space to build an index");
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, begin_indexed, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_local_index_is_ready_when_all_that_were_heard_have_built_it),
        TEST(a_global_index_is_ready_by_a_feeders_word_and_not_by_counts),
        TEST(status_warns_of_a_lag_from_a_minute_on),
        TEST(a_build_that_waits_for_space_is_a_note),
    };

    return cmocka_run_group_tests_name("index_state", tests, NULL, NULL);
}
