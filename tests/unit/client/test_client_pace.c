/* How fast a job comes on, from looks at what is left of it. */
#include "tests/unit/test.h"

#include "proto/json/pace.h"

static void expect(const struct pace *p, double rate)
{
    double seen = pace_rate(p);

    if (seen < rate - 0.001 || seen > rate + 0.001)
        fail_msg("%g steps per second, expected %g", seen, rate);
}

static void one_look_tells_no_rate(void **state)
{
    struct pace p = {0};

    expect(&p, 0);
    pace_look(&p, 5000, 100);
    expect(&p, 0);
    pace_look(&p, 5000, 90); /* in the same millisecond */
    expect(&p, 0);
    pace_look(&p, 7000, 80);
    expect(&p, 10);
}

/* The first ones come all at once, or one comes and the next nobody knows when. */
static void a_few_steps_tell_no_rate(void **state)
{
    struct pace p = {0};

    pace_look(&p, 0, 1000);
    pace_look(&p, 500, 968);
    expect(&p, 0);
    pace_look(&p, 4000, 968);
    expect(&p, 8);
    p = (struct pace){0};
    pace_look(&p, 0, 1000);
    pace_look(&p, 1000, 997);
    expect(&p, 0);
    pace_look(&p, 2000, 996);
    expect(&p, 2);
}

static void what_was_long_ago_is_forgotten(void **state)
{
    struct pace p = {0};
    uint64_t ms = 0;
    uint32_t n_left = 100000;

    for (; ms < 60000; ms += 500) /* 200 a second for a minute */
        pace_look(&p, ms, n_left -= 100);
    expect(&p, 200);
    for (; ms < 90000; ms += 500) /* then 2 */
        pace_look(&p, ms, n_left -= 1);
    expect(&p, 2);
    for (; ms < 120000; ms += 500)
        pace_look(&p, ms, n_left);
    expect(&p, 0);
}

static void another_job_begins_anew(void **state)
{
    struct pace p = {0};

    pace_look(&p, 0, 10);
    pace_look(&p, 1000, 0);
    expect(&p, 10);
    pace_look(&p, 2000, 500);
    expect(&p, 0);
    pace_look(&p, 3000, 490);
    expect(&p, 10);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_look_tells_no_rate),
        cmocka_unit_test(a_few_steps_tell_no_rate),
        cmocka_unit_test(what_was_long_ago_is_forgotten),
        cmocka_unit_test(another_job_begins_anew),
    };
    return cmocka_run_group_tests_name("client_pace", tests, NULL, NULL);
}
