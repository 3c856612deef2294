/* The function that runs commands of Redis: its limits and failures, and what it tells beforehand
 * and afterwards. */
#include "server/base/prng.h"
#include "tests/unit/core/redis_scene.h"

#define TOO_LONG "-ERR the value is larger than quoit's limit of 8 MiB: split it over several keys"

static long allocations_left = -1; /* the one that finds 0 here fails */

void *__real_malloc(size_t n);
void *__real_calloc(size_t n, size_t size);
void *__real_realloc(void *p, size_t n);
void *__wrap_malloc(size_t n);
void *__wrap_calloc(size_t n, size_t size);
void *__wrap_realloc(void *p, size_t n);

void *__wrap_malloc(size_t n)
{
    return allocations_left-- ? __real_malloc(n) : NULL;
}

void *__wrap_calloc(size_t n, size_t size)
{
    return allocations_left-- ? __real_calloc(n, size) : NULL;
}

void *__wrap_realloc(void *p, size_t n)
{
    return allocations_left-- ? __real_realloc(p, n) : NULL;
}

/* The command of the text, with one word more: `len` times the byte, and then `end`. */
static const char *run_long(const char *text, char byte, size_t len, const char *end)
{
    size_t head = strlen(text);
    char *whole = malloc(head + len + strlen(end) + 1);
    const char *replies;

    assert_non_null(whole);
    memset(slice_put((uint8_t *)whole, slice_str(text)), byte, len);
    memcpy(whole + head + len, end, strlen(end) + 1);
    replies = run(whole);
    free(whole);
    return replies;
}

static void assert_fails(struct slice commands, int error)
{
    assert_int_equal(try_run(commands), -error);
    assert_string_equal(scene.changed, "");
    assert_int_equal(scene.replies.len, 0);
}

static void a_bad_key_gets_its_limit_and_others_go_on(void **state)
{
    expect("MSET a 1  2;INCR b",
           "-ERR the key has 0 bytes, and quoit takes keys of 1 to 400 bytes :1", "b");
    assert_string_equal(run_long("DEL b ", 'k', 401, ""),
                        "-ERR the key has 401 bytes, and quoit takes keys of 1 to 400 bytes");
}

static void a_string_ends_at_8_mib(void **state)
{
    expect("SETRANGE a 8388607 x", ":8388608", "a");
    expect("APPEND a x", TOO_LONG, "");
    expect("SETRANGE b 9223372036854775807 x", TOO_LONG, "");
    assert_string_equal(run_long("SET b ", 'v', LIMIT_VALUE_BYTES + 1, ""), TOO_LONG);
    assert_int_equal(try_run(encode("GET a")), 0);
    assert_fails(encode("INCR b;GET a;GET a"), ERR_FRAME_TOO_LARGE);
    assert_fails(encode("SETRANGE b 8000000 x;SETRANGE c 8000000 x;SETRANGE d 8000000 x"),
                 ERR_FRAME_TOO_LARGE);
}

/* A copy for each would hold the worker up for a second. */
static void many_appends_copy_a_large_string_only_twice(void **state)
{
    char text[2048] = "";
    struct slice commands;

    expect("SETRANGE a 8000000 x", ":8000001", "a");
    for (size_t i = 0; i < LIMIT_TXN_SMALL_ITEMS; i++)
        test_note(text, sizeof text, "APPEND a y;");
    commands = encode(text);
    assert_int_equal(buf_reserve(&scene.replies, sizeof text), 0);
    allocations_left = 2;
    assert_int_equal(redis_run(commands, &scene.in, &scene.replies), 0);
    allocations_left = -1;
    keep_changes();
    expect("STRLEN a;GETRANGE a 8000000 8000001", ":8000101 $2 xy", "");
    expect("SET b 0123456789abcdef;APPEND b g;APPEND b h;SETRANGE b 19 j;SETRANGE b 1 -;STRLEN b",
           "+OK :17 :18 :20 :20 :20", "b");
    assert_memory_equal(scene.states[1].value.data, "0-23456789abcdefgh\0j", 20);
}

static void a_collection_ends_at_1_mib(void **state)
{
    size_t len = LIMIT_COLLECTION_BYTES - strlen("1:f,1048563:,");

    assert_string_equal(run_long("HSET a f ", 'v', len, ""), ":1");
    assert_int_equal(scene.states[0].value.len, LIMIT_COLLECTION_BYTES);
    expect("HINCRBY a g 1",
           "-ERR the hash would be larger than quoit's limit of 1 MiB: split it over several keys",
           "");
    expect("HSET a g 1 f 2", ":1", "a");
    assert_string_equal(
        run_long("SADD b ", 'm', LIMIT_COLLECTION_BYTES, ";EXISTS b"),
        "-ERR the set would be larger than quoit's limit of 1 MiB: split it over several keys :0");
}

static void a_costly_pattern_is_given_up(void **state)
{
    run_long("SADD a ", 'm', 1000000, "");
    expect("SSCAN a 0 MATCH *x*", "*2 $1 0 *0", "");
    assert_string_equal(run_long("SSCAN a 0 MATCH *", 'm', 100000, "x"),
                        "-ERR the pattern takes too long to match: use a shorter one, or none");
}

/* With a walk of the set for each word, this would take 10^10 steps. */
static void many_words_on_a_large_set_end_soon(void **state)
{
    enum {
        N = 80000
    };
    static const char *const names[] = {"SADD", "SMISMEMBER", "SREM"};
    static struct slice args[2 + N];
    static uint8_t rooms[N][DECIMAL_BYTES];

    args[1] = slice_str("a");
    for (size_t i = 0; i < N; i++)
        args[2 + i] = decimal_write((int64_t)i, rooms[i]);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        args[0] = slice_str(names[i]);
        encode("");
        rig_append_call(&(struct redis_call){.args = args, .n_args = 2 + N}, &scene.commands);
        assert_int_equal(try_run(buf_slice(&scene.commands)), 0);
        assert_memory_equal(scene.replies.data + 1, "80000\r\n", 7);
        assert_null(memchr(scene.replies.data + 8, '0', scene.replies.len - 8));
    }
}

/* Appends a command on a hash or set of 50 KB or so, with each # as one of 400 long names.
 * These look like entries inside, so that a search from a wrong place goes wrong. */
static void add_drawn(const char *form, uint64_t seed, char key, struct buf *text)
{
    struct prng prng;

    prng_init(&prng, seed);
    for (; *form; form++) {
        char word[256] = {*form == '@' ? key : *form};

        if (*form == '#') {
            snprintf(word, sizeof word, "%u", (unsigned)prng_below(&prng, 400));
            while (strlen(word) < 200)
                test_note(word, sizeof word, "0:,");
        }
        assert_int_equal(buf_append_slice(text, slice_str(word)), 0);
    }
}

/* Only the commands of one run search by marks. Key a gets them together, and key b one by one. */
static void commands_on_a_large_collection_do_together_what_they_do_alone(void **state)
{
    static const char *const forms[2][6] = {{"HSET @ # 1 # 22 # 333;", "HSET @ # 4444;",
                                             "HDEL @ # #;", "HINCRBY @ # 99;", "HSETNX @ # 5;",
                                             "HGET @ #;"},
                                            {"SADD @ # # #;", "SADD @ #;", "SADD @ # #;",
                                             "SREM @ # # #;", "SREM @ #;", "SISMEMBER @ #;"}};
    struct buf together = {0}, one = {0}, replies = {0};
    struct prng prng;

    prng_init(&prng, 1);
    for (size_t round = 0; round < 30; round++) {
        if (round == 15)
            expect("DEL a b", ":2", "ab");
        together.len = replies.len = 0;
        for (size_t i = 0; i < LIMIT_TXN_SMALL_ITEMS; i++) {
            const char *form = forms[round / 15][prng_below(&prng, 6)];
            uint64_t seed = prng_next(&prng);

            one.len = 0;
            add_drawn(form, seed, 'a', &together);
            add_drawn(form, seed, 'b', &one);
            assert_int_equal(try_run(rig_encode(buf_slice(&one), 2, 0, &scene.commands)), 0);
            assert_int_equal(buf_append_slice(&replies, buf_slice(&scene.replies)), 0);
        }
        assert_int_equal(try_run(rig_encode(buf_slice(&together), 2, 0, &scene.commands)), 0);
        assert_true(slice_equal(buf_slice(&scene.replies), buf_slice(&replies)));
        assert_true(slice_equal(scene.states[0].value, scene.states[1].value));
    }
    assert_true(scene.states[0].value.len > 32000);
    buf_deinit(&together);
    buf_deinit(&one);
    buf_deinit(&replies);
}

static void malformed_commands_change_nothing(void **state)
{
    static const char *const texts[] = {"", "SET a 1;PING", "SET a 1;NOPE a", "SET a 1;GET"};
    struct redis_needs needs;
    struct slice whole;
    char many[8 * REDIS_COMMANDS_MAX] = "";

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        assert_fails(encode(texts[i]), ERR_BAD_REQUEST);
        assert_false(redis_run_survey(encode(texts[i]), &needs));
    }
    assert_fails(encode("INCR a;MGET a e"), ERR_BAD_REQUEST);
    whole = encode("SET a 1");
    for (size_t len = 0; len < whole.len; len++)
        assert_fails(slice_of(whole.data, len), ERR_BAD_REQUEST);
    for (size_t i = 0; i < REDIS_COMMANDS_MAX; i++)
        test_note(many, sizeof many, "INCR a;");
    assert_int_equal(try_run(encode(many)), 0);
    test_note(many, sizeof many, "INCR a;");
    assert_fails(encode(many), ERR_BAD_REQUEST);
    assert_false(redis_run_survey(encode(many), &needs));
    scene.version = 4;
    assert_fails(encode("GET a"), ERR_BAD_REQUEST);
}

static void each_failed_allocation_fails_the_whole_run(void **state)
{
    struct slice commands =
        encode("INCR a;APPEND a 1;INCRBYFLOAT a 1;HSET b f 1;HINCRBY b f 1;HMGET b f;HSCAN b 0;"
               "SADD c 1 2 3 4 5 6 7 8 9 a b c d e f;SPOP c 15;RENAME b d;HDEL d f");
    long n = 0;

    for (;; n++) {
        int r;

        buf_deinit(&scene.replies);
        buf_init(&scene.replies);
        allocations_left = n;
        r = redis_run(commands, &scene.in, &scene.replies);
        assert_int_equal(r, allocations_left < 0 ? -ERR_NO_MEMORY : 0);
        allocations_left = -1;
        keep_changes();
        if (r == 0)
            break;
        assert_string_equal(scene.changed, "");
        assert_int_equal(scene.replies.len, 0);
    }
    assert_true(n > 12);
    expect("GET a;EXISTS b c d", "$2 12 :0", "");
}

static void a_call_runs_without_being_encoded(void **state)
{
    struct slice text = slice_str("MGET b a"), args[RIG_ARGS_MAX];
    struct redis_call call = rig_take_call(&text, args);

    run("SET a 1");
    assert_int_equal(redis_run_call(&call, 3, &scene.in, &scene.replies), 0);
    assert_string_equal(shown(buf_slice(&scene.replies)), "+OK *2 _ $1 1");
}

static const char *needs_of(const char *text)
{
    static char words[64];
    struct redis_needs needs;

    assert_true(redis_run_survey(encode(text), &needs));
    snprintf(words, sizeof words, "%u%s%s%s", needs.n_commands, needs.write ? " write" : "",
             needs.space ? " space" : "", needs.time ? " time" : "");
    return words;
}

static void a_survey_tells_what_commands_need(void **state)
{
    struct redis_needs needs;

    assert_string_equal(needs_of("GET a;HLEN a"), "2");
    assert_string_equal(needs_of("TTL a"), "1 time");
    assert_string_equal(needs_of("DEL a;EXPIRE a 1"), "2 write time");
    assert_string_equal(needs_of("HDEL a f;SREM a m;SPOP a;GETDEL a"), "4 write");
    assert_string_equal(needs_of("SET a ex NX"), "1 write space");
    assert_string_equal(needs_of("SET a 1 PX 1"), "1 write space time");
    assert_true(redis_run_survey(encode("SETRANGE a 7 x;SETRANGE a -1 x;SETRANGE b 90 x"), &needs));
    assert_int_equal(needs.gap_bytes, 97);
    assert_true(redis_run_survey(encode("INCRBYFLOAT a 1.5;HINCRBYFLOAT b e -2"), &needs));
    assert_int_equal(needs.gap_bytes, 0);
    assert_true(
        redis_run_survey(encode("INCRBYFLOAT a 1e4900;HINCRBYFLOAT b f 0X1P16000"), &needs));
    assert_true(needs.gap_bytes >= 4901 + 4817);
}

static const char *put_of(const char *words)
{
    static char text[64];
    struct slice rest = slice_str(words), args[RIG_ARGS_MAX], value;
    struct redis_call call = rig_take_call(&rest, args);
    struct wire_life life;

    if (!redis_set_is_put(&call, &value, &life))
        return "no";
    snprintf(text, sizeof text, "%.*s %llu %llu", RESP_SHOWN(value, 9),
             (unsigned long long)life.ttl_ms, (unsigned long long)life.expires_ms);
    return text;
}

static void only_a_set_that_looks_at_nothing_is_a_put(void **state)
{
    static const char *const others[] = {
        "SET a v NX",   "SET a v GET",          "SET a v KEEPTTL",
        "SET a v EX 0", "SET a v EX x",         "SET a v EX",
        "SETNX a v",    "GETSET a v",           "APPEND a v",
        "GET a",        "SETEX a 4000000000 v", "SET a v PXAT 281474976710656"};

    assert_string_equal(put_of("SET a v"), "v 0 0");
    assert_string_equal(put_of("SETEX a 2 v"), "v 2000 0");
    assert_string_equal(put_of("SET a v PX 2"), "v 2 0");
    assert_string_equal(put_of("SET a v EXAT 2"), "v 0 2000");
    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        assert_string_equal(put_of(others[i]), "no");
}

static int recall(const char *text, const struct state *written)
{
    scene.replies.len = 0;
    return redis_run_recall(encode(text), written, &scene.replies);
}

static void a_recalled_reply_is_the_one_that_was_given(void **state)
{
    static const char *const texts[] = {
        "SET a 1 NX",   "INCRBY a 4",   "APPEND a 0",    "SETRANGE a 2 1",      "INCRBYFLOAT a .5",
        "GETEX a EX 9", "PERSIST a",    "EXPIRE a 0",    "SETNX a 1",           "DELIFEQ a 1",
        "HMSET a e 1",  "HSETNX a f 1", "HINCRBY a f 2", "HINCRBYFLOAT a f .5", "HDEL a f",
        "DEL a",        "SADD a x",     "SREM a x",      "MSETNX a 1"};
    static const char *const lost[] = {"SET a 1 GET", "GETSET a 1", "GETDEL a",     "HSET a f 1",
                                       "SADD a x y",  "SPOP a",     "INCR a;INCR a"};
    const struct state number = {.value = slice_str("1")};
    const struct state hollow = {.hollow = true, .value = slice_str("12345678")};

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        char given[32];

        snprintf(given, sizeof given, "%.31s", run(texts[i]));
        assert_string_equal(scene.changed, "a");
        assert_int_equal(recall(texts[i], &scene.states[0]), 0);
        assert_string_equal(shown(buf_slice(&scene.replies)), given);
    }
    for (size_t i = 0; i < ARRAY_LEN(lost); i++)
        assert_int_equal(recall(lost[i], &number), REDIS_REPLY_LOST);
    assert_int_equal(recall("INCR a", &hollow), REDIS_REPLY_LOST);
    assert_int_equal(scene.replies.len, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(a_bad_key_gets_its_limit_and_others_go_on),
        SCENE_TEST(a_string_ends_at_8_mib),
        SCENE_TEST(many_appends_copy_a_large_string_only_twice),
        SCENE_TEST(a_collection_ends_at_1_mib),
        SCENE_TEST(a_costly_pattern_is_given_up),
        SCENE_TEST(many_words_on_a_large_set_end_soon),
        SCENE_TEST(commands_on_a_large_collection_do_together_what_they_do_alone),
        SCENE_TEST(malformed_commands_change_nothing),
        SCENE_TEST(each_failed_allocation_fails_the_whole_run),
        SCENE_TEST(a_call_runs_without_being_encoded),
        SCENE_TEST(a_survey_tells_what_commands_need),
        SCENE_TEST(only_a_set_that_looks_at_nothing_is_a_put),
        SCENE_TEST(a_recalled_reply_is_the_one_that_was_given),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
