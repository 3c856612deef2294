/* Plans, jobs and levels between the public structs and the wire's. */
#include "tests/unit/test.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <unistd.h>

#include "client/library/admin.h"
#include "client/library/handle.h"
#include "client/library/heal_settings.h"
#include "proto/results/jobs.h"
#include "proto/results/partitions.h"
#include "proto/results/sized.h"
#include "tests/unit/proto/wire_sample.h"

static void a_plan_ties_its_steps_to_its_shares(void **state)
{
    struct wire_response answers[SAMPLE_RESPONSES];
    const struct quoit_plan *p;
    struct arena arena;

    sample_responses(answers);
    arena_init(&arena, HANDLE_RESULT_BYTES);
    assert_int_equal(admin_fill_plan(answers[12].u.plan, &arena, &p), 0);
    assert_int_equal(p->epoch, 41);
    assert_int_equal(p->job, 12);
    assert_int_equal(p->n_shares, 2);
    assert_int_equal(p->shares[1].slots_after, 21);
    assert_true(p->shares[1].joins);
    assert_int_equal(p->n_refusals, 2);
    assert_string_equal(p->refusals[0], "n1 is down");
    assert_ptr_equal(p->zone_share, &p->shares[1]);
    assert_int_equal(p->n_steps, 2);
    assert_ptr_equal(p->steps[0].from, &p->shares[0]);
    assert_ptr_equal(p->steps[0].to, &p->shares[1]);
    assert_null(p->steps[1].from); /* GROW */
    assert_int_equal(p->bytes_per_s, 100 << 20);
    assert_string_equal(p->replaces->text, "drain n3");
    assert_int_equal(p->n_replaces_moved, 5);
    assert_true(p->shares[0].leaving && !p->shares[1].leaving);
    arena_deinit(&arena);
}

static void jobs_come_with_what_waits(void **state)
{
    struct wire_response answers[SAMPLE_RESPONSES];
    const struct quoit_jobs *j;
    struct arena arena;

    sample_responses(answers);
    arena_init(&arena, HANDLE_RESULT_BYTES);
    assert_int_equal(jobs_fill(answers[13].u.job, &arena, &j), 0);
    assert_int_equal(j->n_jobs, 2);
    assert_int_equal(j->jobs[0].state, QUOIT_JOB_CANCELLED);
    assert_int_equal(j->jobs[0].limit_mb_s, 50);
    assert_int_equal(j->jobs[0].least_mb_s, 5);
    assert_int_equal(j->jobs[0].slots_at_once, 4);
    assert_int_equal(j->jobs[0].replaced_by, 2);
    assert_string_equal(j->jobs[0].by, "ann@desk");
    assert_string_equal(j->jobs[1].text, "add n4 n5");
    assert_int_equal(j->n_left, 900);
    assert_true(j->steps[0].begun);
    assert_string_equal(j->steps[0].why, "");
    assert_string_equal(j->steps[1].why, "n5 is down");
    arena_deinit(&arena);
}

static void without_room_there_is_nothing(void **state)
{
    struct wire_response answers[SAMPLE_RESPONSES];
    const struct quoit_plan *plan = NULL;
    const struct quoit_jobs *jobs = NULL;
    struct quoit_upgrade upgrade = {sizeof(upgrade)};
    struct arena arena;

    sample_responses(answers);
    for (size_t budget = 0; !plan || !jobs || !upgrade.nodes; budget += 16) {
        arena_init(&arena, budget);
        if (!plan && admin_fill_plan(answers[12].u.plan, &arena, &plan) < 0)
            assert_null(plan);
        arena_reset(&arena, budget);
        if (!jobs && jobs_fill(answers[13].u.job, &arena, &jobs) < 0)
            assert_null(jobs);
        arena_reset(&arena, budget);
        if (!upgrade.nodes && admin_fill_upgrade(answers[14].u.upgrade, &arena, &upgrade) < 0)
            assert_null(upgrade.nodes);
        arena_deinit(&arena);
        assert_true(budget < 1 << 20);
    }
}

static void what_makes_no_sense_is_refused_before_it_is_sent(void **state)
{
    static const struct {
        struct quoit_change change;
        int expect;
    } cases[] = {
        {{QUOIT_CHANGE_ADD, "n4", NULL, 0}, 0},
        {{QUOIT_CHANGE_REPLACE, "n1", "n4", 0}, 0},
        {{QUOIT_CHANGE_REPLACE, "n1", NULL, 0}, -ERR_BAD_REQUEST},
        {{QUOIT_CHANGE_ADD, "n1", "n4", 0}, -ERR_BAD_REQUEST},
        {{QUOIT_CHANGE_ADD, NULL, NULL, 0}, -ERR_BAD_REQUEST},
        {{QUOIT_CHANGE_ADD, "n\n4", NULL, 0}, -ERR_BAD_REQUEST},
        {{0, "n4", NULL, 0}, -ERR_BAD_REQUEST},
        {{(enum quoit_change_kind)(CHANGE_LEAD + 1), "n4", NULL, 0}, -ERR_UNSUPPORTED},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct wire_change change;
        struct wire_request asked = {.op = OP_PLAN, .u.plan = {&change, 1, 0}};
        struct wire_request read = {0};
        struct arena arena = {0};

        admin_changes(&cases[i].change, 1, &change);
        assert_int_equal(admin_check(&asked, &arena, &read), cases[i].expect);
        assert_true((read.wrong != NULL) == (cases[i].expect == -ERR_BAD_REQUEST));
        arena_deinit(&arena);
    }
}

static void edits_of_a_newer_program_are_read_unless_they_set_new_fields(void **state)
{
    struct newer {
        struct quoit_edit edit;
        uint64_t later;
    } theirs[2] = {
        {.edit = {.size = sizeof(struct newer), .kind = QUOIT_CHANGE_UNTAG, .node = "n1"}},
        {.edit = {.size = sizeof(struct newer), .kind = QUOIT_CHANGE_DROP, .bucket = 7}}};
    struct wire_change read[2];
    struct arena arena;
    const char *why = NULL;

    arena_init(&arena, 1 << 20);
    assert_int_equal(partitions_read_edits(&theirs->edit, 2, &arena, read, &why), 0);
    assert_true(read[1].kind == CHANGE_DROP && read[1].keys.bucket == 7);
    theirs[1].later = 1;
    assert_int_equal(partitions_read_edits(&theirs->edit, 2, &arena, read, &why), -ERR_BAD_REQUEST);
    assert_non_null(why);
    arena_deinit(&arena);
}

static void a_layout_without_a_scheme_is_a_plain_create_or_refused(void **state)
{
    struct quoit_layout layout = {.size = sizeof(layout)};
    struct wire_bucket_request asked = {.order = BUCKET_CREATE};
    struct arena arena = {0};
    const char *why = NULL;

    assert_int_equal(partitions_read_layout(NULL, &arena, &asked, &why), 0);
    assert_int_equal(partitions_read_layout(&layout, &arena, &asked, &why), 0);
    assert_true(asked.order == BUCKET_CREATE && !asked.layout);
    layout.tag = "eu";
    assert_int_equal(partitions_read_layout(&layout, &arena, &asked, &why), -ERR_BAD_REQUEST);
}

static void a_policy_that_is_missing_or_has_no_size_is_refused(void **state)
{
    struct quoit_policy policy = {.keep_ms = 5};
    struct wire_policy asked = {0};
    const char *why = NULL;

    assert_int_equal(partitions_read_policy(NULL, &asked, &why), -ERR_BAD_REQUEST);
    assert_int_equal(partitions_read_policy(&policy, &asked, &why), -ERR_BAD_REQUEST);
    policy.size = sizeof(policy);
    assert_int_equal(partitions_read_policy(&policy, &asked, &why), 0);
    assert_int_equal(asked.keep_ms, 5);
}

/* ---- structs that begin with their size -------------------------------------------------- */

/* What programs of three versions have, and a byte behind it that is somebody else's. */
#define UNTOUCHED 0xaa
struct first {
    size_t size;
    uint32_t level, possible;
};
struct later {
    struct quoit_upgrade now;
    const void *more;
    uint64_t n_more;
};

static void fill(void *theirs, size_t size, size_t room)
{
    memset(theirs, UNTOUCHED, room);
    memcpy(theirs, &size, sizeof(size));
    assert_true(sized_valid(theirs));
}

static void expect_untouched(const uint8_t *bytes, size_t n)
{
    for (size_t i = 0; i < n; i++)
        assert_int_equal(bytes[i], UNTOUCHED);
}

static void a_program_with_an_older_struct_gets_what_fits(void **state)
{
    struct wire_response answers[SAMPLE_RESPONSES];
    struct quoit_upgrade room; /* more than the program has */
    struct first first;
    struct arena arena;

    sample_responses(answers);
    arena_init(&arena, HANDLE_RESULT_BYTES);
    fill(&room, sizeof(struct first), sizeof(room));
    assert_int_equal(admin_fill_upgrade(answers[14].u.upgrade, &arena, &room), 0);
    memcpy(&first, &room, sizeof(first));
    assert_int_equal(first.size, sizeof(first));
    assert_int_equal(first.level, 5);
    assert_int_equal(first.possible, 6);
    expect_untouched((uint8_t *)&room + sizeof(first), sizeof(room) - sizeof(first));
    fill(&room, sizeof(size_t), sizeof(room));
    assert_int_equal(admin_fill_upgrade(answers[14].u.upgrade, &arena, &room), 0);
    expect_untouched((uint8_t *)&room + sizeof(size_t), sizeof(room) - sizeof(size_t));
    arena_deinit(&arena);
}

static void a_program_with_a_newer_struct_gets_zeros_for_the_rest(void **state)
{
    struct wire_response answers[SAMPLE_RESPONSES];
    struct {
        struct later later;
        uint8_t behind[8];
    } room;
    struct arena arena;

    sample_responses(answers);
    arena_init(&arena, HANDLE_RESULT_BYTES);
    fill(&room, sizeof(struct later), sizeof(room));
    assert_int_equal(admin_fill_upgrade(answers[14].u.upgrade, &arena, &room.later.now), 0);
    assert_int_equal(room.later.now.size, sizeof(struct later));
    assert_int_equal(room.later.now.level, 5);
    assert_int_equal(room.later.now.n_nodes, 2);
    assert_string_equal(room.later.now.nodes[1].name, "n2");
    assert_null(room.later.more);
    assert_int_equal(room.later.n_more, 0);
    expect_untouched(room.behind, sizeof(room.behind));
    arena_deinit(&arena);
}

static void a_struct_without_its_size_is_refused(void **state)
{
    struct quoit_config config;
    struct quoit_upgrade told;
    struct quoit_result r;
    struct quoit *q;

    quoit_config_init(&config);
    assert_int_equal(quoit_new(&config, &q), 0);
    for (int byte = 0; byte < 256; byte += 0x55) {
        memset(&told, byte, sizeof(told));
        assert_int_equal(quoit_upgrade(q, 2, &told, NULL, &r), -QUOIT_ERR_BAD_REQUEST);
        assert_int_equal(r.attempts, 0);
        assert_non_null(strstr(r.text, "struct quoit_upgrade"));
        assert_int_equal(told.level & 0xff, byte);
    }
    quoit_free(q);
}

static void only_a_maintenance_that_has_not_expired_is_listed(void **state)
{
    struct wire_member members[] = {{.name = slice_str("n1")},
                                    {.name = slice_str("n2"), .maintenance_ms = 5000},
                                    {.name = slice_str("n3"), .maintenance_ms = 5001}};
    struct wire_heal_result result = {.now_ms = 5000, .members = members, .n_members = 3};
    struct quoit_heal_settings told = {.size = sizeof(told)};
    struct arena arena;

    arena_init(&arena, HANDLE_RESULT_BYTES);
    assert_int_equal(heal_settings_fill(&result, &arena, &told), 0);
    assert_int_equal(told.maintenance.n, 1);
    assert_string_equal(told.maintenance.names[0], "n3");
    assert_int_equal(told.maintenance_left_ms[0], 1);
    arena_deinit(&arena);
}

static void wrong_requests_of_self_healing_are_not_sent(void **state)
{
    const size_t size = sizeof(struct quoit_heal_request);
    const struct quoit_heal_request wrong[] = {
        {.order = QUOIT_HEAL_LOOK},
        {.size = size, .order = QUOIT_HEAL_SET_DELAY, .ms = QUOIT_HEAL_AFTER_MS_MIN - 1},
        {.size = size, .order = QUOIT_HEAL_MAINTENANCE, .ms = 1000},
        {.size = size, .order = QUOIT_HEAL_MAINTENANCE, .zone = "a", .all = true},
        {.size = size, .order = QUOIT_HEAL_MAINTENANCE, .nodes.n = LIMIT_CHANGES_MAX + 1}};
    struct quoit_edit drain = {
        .size = sizeof(drain), .kind = QUOIT_CHANGE_DRAIN, .node = "n1", .is_spare = true};
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(own);
    int fd = socket(AF_INET, SOCK_STREAM, 0); /* if a request is sent, it reaches no real node */
    struct quoit_config config;
    struct quoit_result r;
    struct quoit *q;
    char endpoint[32];

    assert_int_equal(bind(fd, (struct sockaddr *)&own, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&own, &len), 0);
    snprintf(endpoint, sizeof(endpoint), "127.0.0.1:%d", ntohs(own.sin_port));
    quoit_config_init(&config);
    config.endpoints = endpoint;
    assert_int_equal(quoit_new(&config, &q), 0);
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        assert_int_equal(quoit_heal(q, &wrong[i], NULL, NULL, &r), -QUOIT_ERR_BAD_REQUEST);
        assert_int_equal(r.attempts, 0);
    }
    assert_int_equal(quoit_plan_edits(q, &drain, 1, 0, NULL, &r), -QUOIT_ERR_BAD_REQUEST);
    assert_non_null(strstr(r.text, "is_spare"));
    quoit_free(q);
    close(fd);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_plan_ties_its_steps_to_its_shares),
        cmocka_unit_test(jobs_come_with_what_waits),
        cmocka_unit_test(without_room_there_is_nothing),
        cmocka_unit_test(what_makes_no_sense_is_refused_before_it_is_sent),
        cmocka_unit_test(edits_of_a_newer_program_are_read_unless_they_set_new_fields),
        cmocka_unit_test(a_layout_without_a_scheme_is_a_plain_create_or_refused),
        cmocka_unit_test(a_policy_that_is_missing_or_has_no_size_is_refused),
        cmocka_unit_test(a_program_with_an_older_struct_gets_what_fits),
        cmocka_unit_test(a_program_with_a_newer_struct_gets_zeros_for_the_rest),
        cmocka_unit_test(a_struct_without_its_size_is_refused),
        cmocka_unit_test(only_a_maintenance_that_has_not_expired_is_listed),
        cmocka_unit_test(wrong_requests_of_self_healing_are_not_sent),
    };
    return cmocka_run_group_tests_name("client_admin", tests, NULL, NULL);
}
