/* Scripts within a run: their keys, their shared budget, and the pause after a long one. A tab
 * stands for a space in Lua. */
#include "tests/unit/core/redis_scene.h"

#define ENDLESS "while\t1\tdo\tend"
#define LONG "for\ti=1,30000\tdo\tend"

static void values_outlive_the_script_that_has_stored_them(void **state)
{
    expect("EVAL redis.call('mset','a','x'..1,'b',2) 3 a b a;MGET a b", "$-1 *2 $2 x1 $1 2", "ab");
    expect("INCR b;INCR c;EVAL redis.call('rename','b','d')redis.call('expire','c',9) 3 b c d",
           ":3 :1 $-1", "bcd");
    expect("MGET b c d;TTL c", "*3 $-1 $1 1 $1 3 :9", "");
}

static void an_aborted_script_undoes_only_its_own_writes(void **state)
{
    run("APPEND a xx;EVAL redis.call('setrange','a',0,'y')redis.call('incr','b')" ENDLESS " 2 a b");
    assert_string_equal(scene.changed, "a");
    expect("GET a", "$2 xx", "");
}

static void writes_before_an_error_stay(void **state)
{
    assert_non_null(strstr(run("EVAL redis.call('incr','a')redis.call('incr','b') 1 a"),
                           "'b', which is not among its KEYS"));
    assert_string_equal(scene.changed, "a");
}

static void the_scripts_of_a_run_share_one_budget(void **state)
{
    run("EVAL " ENDLESS " 0;INCR b");
    assert_string_equal(scene.changed, "b");
    assert_int_equal(try_run(encode("INCR b;EVAL " ENDLESS " 0;EVAL redis.call('incr','a') 1 a")),
                     -ERR_FRAME_TOO_LARGE);
    assert_string_equal(scene.changed, "");
}

static void commands_are_charged_for_the_bytes_that_they_touch(void **state)
{
    run("EVAL for\ti=1,20\tdo\tredis.call('del','a')redis.call('setrange','a',1e6,1)end 1 a");
    assert_string_equal(scene.changed, "");
}

/* Gives a the fields f1 to f2000, which take 60 KB. */
static void fill_hash(void)
{
    char text[160];

    for (unsigned i = 0; i < 2000; i += 20) {
        snprintf(
            text, sizeof text,
            "EVAL for\ti=%u,%u\tdo\tredis.call('hset','a','f'..i,'12345678901234567890')end 1 a",
            i + 1, i + 20);
        expect(text, "$-1", "a");
    }
}

static void a_search_in_a_hash_is_charged_only_for_what_it_reads(void **state)
{
    fill_hash();
    expect("EVAL local\tn=0\tfor\ti=5,2000,5\tdo\tn=n+#redis.call('hget','a','f'..i)end\treturn(n) "
           "1 a",
           ":8000", "");
}

static void walks_and_copies_of_a_hash_are_charged(void **state)
{
    fill_hash();
    assert_non_null(strstr(run("EVAL for\ti=1,400\tdo\tredis.call('hlen','a')end 1 a"), "limit"));
    assert_non_null(
        strstr(run("EVAL for\ti=1,400\tdo\tredis.call('hdel','a','')end 1 a"), "limit"));
}

static void only_long_scripts_wait_for_the_pause_after_a_long_one(void **state)
{
    uint64_t pause_end_ms = 0;

    scene.in.scripting = (struct redis_scripting){.now_ms = 100, .pause_end_ms = &pause_end_ms};
    expect("EVAL return(1) 0", ":1", "");
    assert_int_equal(pause_end_ms, 0);
    run("EVAL " ENDLESS " 0");
    assert_int_equal(try_run(encode("INCR a;EVAL " LONG " 0")), -ERR_OVERLOADED);
    expect("EVAL return(redis.call('incr','a')) 1 a", ":1", "a");
    assert_int_equal(pause_end_ms, 125);
    scene.in.scripting.now_ms = pause_end_ms;
    expect("EVAL " LONG " 0", "$-1", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(values_outlive_the_script_that_has_stored_them),
        SCENE_TEST(an_aborted_script_undoes_only_its_own_writes),
        SCENE_TEST(writes_before_an_error_stay),
        SCENE_TEST(the_scripts_of_a_run_share_one_budget),
        SCENE_TEST(commands_are_charged_for_the_bytes_that_they_touch),
        SCENE_TEST(a_search_in_a_hash_is_charged_only_for_what_it_reads),
        SCENE_TEST(walks_and_copies_of_a_hash_are_charged),
        SCENE_TEST(only_long_scripts_wait_for_the_pause_after_a_long_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
