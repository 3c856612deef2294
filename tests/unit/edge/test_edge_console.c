/* test_edge_console: which sentences of a status the page shows to a viewer who may read no key. */
#include "server/edge/monitor/console_json.h"

#include "tests/unit/test.h"

#define PRIVATE "private"

static const struct console_viewer anybody = {.login = CONSOLE_LOGIN_OFFERED};
static const struct console_viewer owner = {.rights = {.is_free = true}};

/* The JSON as text, which the caller frees. */
static char *shown(const struct console_viewer *viewer, const struct wire_problem *problem,
                   const struct wire_job_result *jobs)
{
    struct wire_status_result status = {
        .verdict = VERDICT_HEALTHY, .problems = problem, .n_problems = problem != NULL};
    struct console_facts facts = {.node = "n1", .status = &status, .jobs = jobs};
    struct arena arena;

    arena_init(&arena, 1u << 20);
    json_t *json = console_json_status(&facts, viewer, &arena);
    char *text = json_dumps(json, CONSOLE_JSON_FORM);

    assert_non_null(text);
    json_decref(json);
    arena_deinit(&arena);
    return text;
}

static bool shows(const struct console_viewer *viewer, const struct wire_problem *problem,
                  const struct wire_job_result *jobs, const char *words)
{
    char *text = shown(viewer, problem, jobs);
    bool has = strstr(text, words) != NULL;

    free(text);
    return has;
}

static void a_problem_with_a_bound_is_told_without_it(void **state)
{
    static const enum wire_problem_kind kinds[] = {
        PROBLEM_PIN_UNKEPT,  PROBLEM_PIN_UNMET, PROBLEM_OPENING, PROBLEM_NO_PERIOD,
        PROBLEM_NEXT_PERIOD, PROBLEM_OVERDUE,   PROBLEM_UNSPLIT};
    struct wire_problem p = {PROBLEM_DOWN, .text = slice_str(PRIVATE),
                             .advice = slice_str(PRIVATE)};
    struct wire_job_result jobs = {0};

    assert_true(shows(&anybody, &p, &jobs, PRIVATE "\",\"note\":false"));
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        p.kind = kinds[i];
        assert_true(shows(&owner, &p, &jobs, PRIVATE));
        assert_false(shows(&anybody, &p, &jobs, PRIVATE));
        assert_true(shows(&anybody, &p, &jobs, "quoit admin status"));
    }
}

static void the_user_whose_certificate_expires_is_not_named(void **state)
{
    struct wire_problem p = {PROBLEM_USER_EXPIRES, .text = slice_str(PRIVATE),
                             .advice = slice_str("renew")};
    struct wire_job_result jobs = {0};

    assert_true(shows(&owner, &p, &jobs, PRIVATE));
    assert_false(shows(&anybody, &p, &jobs, PRIVATE));
    assert_true(shows(&anybody, &p, &jobs, "renew\",\"note\":true"));
}

static void a_jobs_text_ends_where_it_turns_to_partitions(void **state)
{
    static const char *const cases[][2] = {
        {"balance", "\"balance\""},
        {"add n4 n5, replace n1 by n6, tag n4 eu", "\"add n4 n5, replace n1 by n6, tag n4 eu\""},
        {"pin users " PRIVATE " --on eu", "\"pin ...\""},
        {"add n4, merge o \"x, add " PRIVATE "\", drain n1", "\"add n4, merge ...\""},
        {"unheard-of " PRIVATE, "\"unheard-of ...\""},
    };
    struct wire_job job = {.number = 1, .state = JOB_RUNNING, .by = slice_str(PRIVATE "@desk")};
    struct wire_job_result jobs = {.jobs = &job, .n_jobs = 1};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        job.text = slice_str(cases[i][0]);
        assert_true(shows(&anybody, NULL, &jobs, cases[i][1]));
        assert_false(shows(&anybody, NULL, &jobs, PRIVATE));
        assert_false(shows(&owner, NULL, &jobs, "..."));
        assert_true(shows(&owner, NULL, &jobs, PRIVATE "@desk"));
    }
}

static void a_deed_keeps_its_reason_and_loses_its_bounds(void **state)
{
    struct wire_deed deed = {.verb = slice_str("split"),
                             .what = slice_str("g .. n at " PRIVATE),
                             .why = slice_str("it had 1 GiB")};
    struct wire_job_result jobs = {.steward = &deed, .n_steward = 1};

    assert_true(shows(&owner, NULL, &jobs, PRIVATE));
    assert_true(shows(&anybody, NULL, &jobs, "\"what\":null,\"why\":\"it had 1 GiB\""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_problem_with_a_bound_is_told_without_it),
        cmocka_unit_test(the_user_whose_certificate_expires_is_not_named),
        cmocka_unit_test(a_jobs_text_ends_where_it_turns_to_partitions),
        cmocka_unit_test(a_deed_keeps_its_reason_and_loses_its_bounds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
