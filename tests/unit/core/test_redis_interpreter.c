/* The Lua interpreter: its replies, what scripts cannot reach, and its limits. */
#include "proto/base/err.h"
#include "server/core/redis/interpreter.h"
#include "tests/unit/core/lua_scripts.h"
#include "tests/unit/test.h"

static struct {
    char reply[2048]; /* its beginning, with | for a line end */
    bool has_ended;
    int error;
    uint64_t work, n_calls;
} last;
static size_t allocations_left = SIZE_MAX;

void *__real_malloc(size_t n);
void *__wrap_malloc(size_t n);

void *__wrap_malloc(size_t n)
{
    return allocations_left-- ? __real_malloc(n) : NULL;
}

static void call(void *context, const struct slice *args, size_t n_args, struct resp *out)
{
    last.n_calls++;
    if (resp_is_word(args[0], "echo"))
        resp_bulk(out, args[1]);
    else if (resp_is_word(args[0], "raw"))
        resp_raw(out, args[1]);
    else if (resp_is_word(args[0], "get"))
        resp_null(out);
    else
        resp_status(out, "OK");
}

static const char *run_with(const char *script, uint8_t version, struct slice arg, uint64_t work)
{
    const struct slice words[] = {slice_str("k"), arg, slice_str("60")};
    const struct interpreter_input in = {slice_str(script), words, 1, 3, 1, &last.work, call};
    struct buf reply = {0};
    struct resp out = {&reply, version};

    memset(&last, 0, sizeof last);
    last.work = work;
    last.has_ended = interpreter_run(&in, &out);
    last.error = out.error;
    assert_true(out.error || resp_reply_bytes(buf_slice(&reply)) == reply.len);
    for (size_t i = 0, n = 0; i < reply.len && n < sizeof last.reply - 1; i++)
        if (reply.data[i] != '\r')
            last.reply[n++] = (char)(reply.data[i] == '\n' ? '|' : reply.data[i]);
    buf_deinit(&reply);
    return last.reply;
}

static const char *run(const char *script)
{
    return run_with(script, 2, slice_str("1"), 0);
}

static void fails(const char *script, const char *text)
{
    if (run(script)[0] != '-' || !strstr(last.reply, text))
        fail_msg("%.200s: %s", script, last.reply);
    assert_int_equal(last.has_ended, !strstr(last.reply, "aborted"));
}

static void replies_are_those_of_redis(void **state)
{
    for (size_t i = 0; i < ARRAY_LEN(lua_samples); i++) {
        const char *resp3 = lua_samples[i].resp3 ? lua_samples[i].resp3 : lua_samples[i].resp2;

        assert_string_equal(run(lua_samples[i].script), lua_samples[i].resp2);
        assert_string_equal(run_with(lua_samples[i].script, 3, slice_str("1"), 0), resp3);
    }
    assert_string_equal(run("#!lua\nreturn 1"), ":1|");
}

static void replies_of_commands_become_values(void **state)
{
    struct slice all = slice_str("*4\r\n:-1\r\n-E x\r\n%1\r\n$1\r\na\r\n+b\r\n~1\r\n$0\r\n\r\n");

    assert_string_equal(run_with("return redis.call('raw', ARGV[1])", 3, all, 0),
                        "*4|:-1|-E x|%1|$1|a|+b|~1|$0||");
    assert_string_equal(run("return redis.call('get') == false"), ":1|");
    assert_string_equal(run("redis.setresp(3) return redis.call('get') == nil"), ":1|");
    assert_string_equal(run("return redis.pcall('raw', '-E x\\r\\n').err"), "$3|E x|");
    fails("\nredis.call('raw', '-E x\\r\\n')", "on @user_script:2.");
}

static void only_listed_functions_exist(void **state)
{
    static const char *const absent[] = {"cjson",
                                         "cmsgpack",
                                         "struct",
                                         "bit",
                                         "loadstring",
                                         "_G.load",
                                         "collectgarbage",
                                         "getfenv",
                                         "getmetatable",
                                         "coroutine",
                                         "os",
                                         "string.dump",
                                         "('').gsub",
                                         "('a'):find('a*')"};
    static const char *const unknown[] = {"package", "io", "debug", "dofile", "newproxy", "print"};
    char script[100];

    for (size_t i = 0; i < ARRAY_LEN(absent) + ARRAY_LEN(unknown); i++) {
        bool is_absent = i < ARRAY_LEN(absent);

        /* Lua's own libraries are opened first. */
        snprintf(script, sizeof script, "assert(string.len('')) return %s",
                 is_absent ? absent[i] : unknown[i - ARRAY_LEN(absent)]);
        fails(script, is_absent ? "quoit does not support" : "nonexistent global");
    }
    fails("\033Lua", "bytecode");
    fails("#!lua flags=no-writes\nreturn 1", "script flags");
    fails("return unpack({}, -2^31, 2^31 - 1)", "too many results");
    fails("redis.call = 1", "readonly");
    fails("rawset(_G, 'x', 1)", "readonly");
    fails("table.insert(math, 1)", "readonly");
}

static void a_result_depends_on_no_address_or_earlier_script(void **state)
{
    const char *script = "return {math.random(1e9), false, KEYS}";
    char first[sizeof last.reply];
    uint64_t work;

    memcpy(first, run(script), sizeof first);
    work = last.work;
    run("math.randomseed(3) redis.setresp(3) KEYS[2] = 1");
    assert_string_equal(run(script), first);
    assert_int_equal(last.work, work);
    assert_string_equal(run("return tostring({}) .. tostring(type)"), "$13|tablefunction|");
    fails("return {[{}] = 1}", "table keys");
    fails("rawset({}, type, 1)", "table keys");
}

static void endless_scripts_are_aborted(void **state)
{
    for (size_t i = 0; i < ARRAY_LEN(lua_endless); i++)
        fails(lua_endless[i], "aborted and wrote nothing");
    fails("local s = 'x' while true do s = s .. s end", "4 MiB");
    fails("local t = {} t[1] = t return t", "100 deep");
    run_with("return 1", 2, slice_str(""), INTERPRETER_WORK_MAX);
    assert_false(last.has_ended);
}

static uint64_t count_rounds(const char *setup, const char *step)
{
    char script[300];

    snprintf(script, sizeof script, "%s while true do redis.call('set') %s end", setup, step);
    fails(script, "work limit");
    return last.n_calls;
}

static void an_operation_is_charged_by_its_operands(void **state)
{
    static const char *const costly[][2] = {
        {"local s = ('\\0'):rep(1e5)", "local b = s < s"},
        {"local s = ('1'):rep(1e5)", "local n = s + 1"},
        {"local s = ('1'):rep(1e5)", "for i = s, 1 do end"},
        {"local s = ('x'):rep(1e5)", "local b = s .. s"},
        {"local s = ('x'):rep(1e5)", "s:sub(2)"},
        {"local s = ('x'):rep(1e4)", "s:upper()"},
        {"local s = ('x'):rep(1e4)", "s:find('xy')"},
        {"local s = ('x'):rep(1e4)", "s:byte(1, 7000)"},
        {"local s = ('\\0'):rep(1e4)", "string.format('%q', s)"},
        {"local s = ('x'):rep(1e4)", "table.concat({s, s}, s)"},
        {"local s = ('x'):rep(1e4)", "redis.sha1hex(s)"},
        {"local s = ('x'):rep(1e4)", "redis.call('echo', s)"},
        {"local s = ('x'):rep(1e5)", "pcall(assert, false, s)"},
        {"local s = ('\\0'):rep(1e4)", "table.sort{s, s, s}"},
        {"local t = {('x'):rep(999):byte(1, -1)}", "table.sort(t)"},
        {"local t = {('x'):rep(999):byte(1, -1)}", "table.insert(t, 1, 1)"},
        {"local t = {unpack({}, 1, 7000)}", "next(t)"},
        {"local t = {}", "unpack(t, 1, 7000)"},
        {"local t = {} for i = 1, 600 do t[-i] = 1 end", "local v = t.x"},
        {"local t, old = {}, 0 for i = 1, 7000 do t[i] = 1 end",
         "local k = math.random() t[k] = 1 t[old] = nil old = k"},
        /* Lua's hash skips the byte in which these strings differ. */
        {"local s = ('x'):rep(999) for i = 1, 200 do local c = s .. string.char(i) .. 'x' end",
         "local c = s .. 'x'"},
        {"", "string.format('%99.99f', 1e308)"},
    };
    uint64_t n_cheap = count_rounds("", "");

    for (size_t i = 0; i < ARRAY_LEN(costly); i++) {
        uint64_t n = count_rounds(costly[i][0], costly[i][1]);

        if (n == 0 || n > n_cheap / 4)
            fail_msg("%s ran %u times", costly[i][1], (unsigned)n);
    }
}

static void compiling_is_bounded(void **state)
{
    static char script[INTERPRETER_BODY_BYTES_MAX + 2];
    struct buf reply = {0};
    struct resp out = {&reply, 2};

    memset(script, '(', sizeof script - 1);
    fails(script, "at most 32768 bytes");
    fails(script + 1, "too many syntax levels");
    for (size_t i = 0; i < 4000; i++)
        snprintf(script + 5 * i, 6, "%s", i ? " or a" : "a = a");
    fails(script, "1500 words");
    assert_true(interpreter_check(slice_str("while true do end"), &out));
    assert_false(interpreter_check(slice_str(script), &out));
    assert_false(interpreter_check(slice_str("return ("), &out));
    buf_deinit(&reply);
}

static void the_documented_sizes_fit(void **state)
{
    static const uint8_t value[1 << 20];

    assert_string_equal(
        run_with("return redis.call('set', 'k', ARGV[1])", 2, slice_of(value, sizeof value), 0),
        "+OK|");
    assert_string_equal(run("for i = 1, 1e5 do end"), "$-1|");
    assert_string_equal(run("local t = {} for i = 1, 500 do t['k' .. i] = i end "
                            "for k in pairs(t) do t[k] = t[k] + 1 end"),
                        "$-1|");
}

static void each_failed_allocation_aborts_the_script(void **state)
{
    size_t n = 0;

    do {
        allocations_left = n++;
        run("return (pcall(string.rep, 'x', 3e4))");
        assert_int_equal(last.error, last.has_ended ? 0 : -ERR_NO_MEMORY);
    } while (!last.has_ended);
    allocations_left = SIZE_MAX;
    assert_true(n > 2);
    assert_string_equal(last.reply, ":1|");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(replies_are_those_of_redis),
        cmocka_unit_test(replies_of_commands_become_values),
        cmocka_unit_test(only_listed_functions_exist),
        cmocka_unit_test(a_result_depends_on_no_address_or_earlier_script),
        cmocka_unit_test(endless_scripts_are_aborted),
        cmocka_unit_test(an_operation_is_charged_by_its_operands),
        cmocka_unit_test(compiling_is_bounded),
        cmocka_unit_test(the_documented_sizes_fit),
        cmocka_unit_test(each_failed_allocation_aborts_the_script),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
