/* The table of the commands of Redis, the page of the manual that is made from it, the writer of
 * replies, and patterns. With QUOIT_REWRITE=1 the page is written instead of compared. */
#include "server/core/redis/glob.h"
#include "server/core/redis/refusals.h"
#include "tests/unit/core/redis_scene.h"

#include <ctype.h>

#define PAGE_BYTES (32u << 10)
#define PAGE_COLUMNS 140u

static const char *const differences[] = {
#define ROW(id, name, arity, keys, flags, by, run, difference) (difference),
    REDIS_TABLE(ROW)
#undef ROW
};

static const struct {
    const char *what, *names, *advice;
} absents[] = {
#define ROW(what, names, advice) {what, names, advice},
    REDIS_ABSENT_TABLE(ROW)
#undef ROW
};

static char page[PAGE_BYTES];
#define say(...) test_note(page, sizeof page, __VA_ARGS__)

static const char *check(struct slice text)
{
    struct slice args[RIG_ARGS_MAX];
    struct redis_call call = rig_take_call(&text, args);
    struct resp out = {.buf = &scene.replies, .version = 2};

    scene.replies.len = 0;
    return redis_command_check(&call, &out) ? "passes" : shown(buf_slice(&scene.replies));
}

static void every_command_is_found_in_any_case(void **state)
{
    for (size_t i = 0; i < REDIS_N_COMMANDS; i++) {
        const struct redis_command *command = &redis_commands[i];

        assert_ptr_equal(redis_command_find(slice_str(command->name)), command);
        assert_int_equal(command->run != NULL, command->by == REDIS_BY_RUN);
        assert_true(!command->run || command->keys != REDIS_KEYS_NONE);
    }
    assert_int_equal(redis_command_find(slice_str("hGeT")) - redis_commands, REDIS_HGET);
    assert_null(redis_command_find(slice_str("ge")));
    assert_null(redis_command_find(slice_of("get", 4)));
    assert_null(redis_command_find((struct slice){0}));
}

static void every_absent_command_gets_its_advice(void **state)
{
    for (size_t i = 0; i < ARRAY_LEN(absents); i++)
        for (const char *at = absents[i].names; *at; at += *at == ' ') {
            size_t len = strcspn(at, " ");

            assert_non_null(strstr(check(slice_of(at, len)), absents[i].advice));
            assert_int_not_equal(redis_refusal_of(slice_of(at, len)), REDIS_REFUSED_OTHER);
            at += len;
        }
    assert_string_equal(check(slice_str("PFADD a")),
                        "-ERR unknown command 'PFADD': quoit has no HyperLogLog; use a set, or a "
                        "counter");
}

static void gossip_has_the_most_frequent_refusals_under_fixed_numbers(void **state)
{
    static const char *const rising[] = {"zadd", "select", "BLMOVE", "multi", "cluster", "typo"};
    uint64_t counts[REDIS_REFUSALS_MAX] = {0};

    assert_int_equal(redis_refusals_pack(counts), 0);
    counts[REDIS_REFUSED_DATABASE] = 1;
    for (size_t i = 0; i < ARRAY_LEN(rising); i++)
        counts[redis_refusal_of(slice_str(rising[i]))] = 2 + i;
    assert_int_equal(redis_refusals_pack(counts), 0x070a0801);
    assert_string_equal(redis_refusal_name(REDIS_REFUSED_SCRIPT_OFF), "scripts_disabled");
    assert_string_equal(redis_refusal_name(REDIS_REFUSALS_MAX), "other");
}

static void unknown_names_and_wrong_arity_read_as_in_redis(void **state)
{
    char text[400] = "lpus ";

    assert_string_equal(check(slice_str("No\nPe a b")),
                        "-ERR unknown command 'No Pe', with args beginning with: 'a' 'b' ");
    memset(text + 5, 'x', 300);
    assert_int_equal(strlen(check(slice_str(text))),
                     strlen("-ERR unknown command 'lpus', with args beginning with: '' ") + 128);
    assert_string_equal(check(slice_str("GET a b")),
                        "-ERR wrong number of arguments for 'get' command");
    assert_string_equal(check(slice_str("SET a")),
                        "-ERR wrong number of arguments for 'set' command");
    assert_string_equal(check(slice_str("MSET a  b")), "passes");
}

static void the_length_of_a_reply_covers_its_elements(void **state)
{
    for (uint8_t version = 2; version <= 3; version++) {
        struct resp out = {.buf = &scene.replies, .version = version};
        size_t len;

        scene.replies.len = 0;
        resp_array(&out, 4);
        resp_map(&out, 1);
        resp_bulk(&out, slice_str("\r\n*9\r\n"));
        resp_set(&out, 1);
        resp_null(&out);
        resp_null_array(&out);
        resp_error(&out, "ERR %d", 1);
        resp_text(&out, slice_str("x"));
        len = scene.replies.len;
        resp_integer(&out, 1);
        assert_string_equal(shown(buf_slice(&scene.replies)),
                            version == 2 ? "*4 *2 $6  *9  *1 $-1 *-1 -ERR 1 $1 x :1"
                                         : "*4 %1 $6  *9  ~1 _ _ -ERR 1 =5 txt:x :1");
        assert_int_equal(resp_reply_bytes(buf_slice(&scene.replies)), len);
        while (len-- > 0)
            assert_int_equal(resp_reply_bytes(slice_of(scene.replies.data, len)), 0);
    }
}

static void patterns_match_as_in_redis(void **state)
{
    static const char *const cases[][3] = {
        /* a pattern, a text that it matches, and one that it does not */
        {"", "", "a"},
        {"a*", "a", "ba"},
        {"*a*b", "xaxab", "xaxba"},
        {"?", "a", ""},
        {"**", "a", ""},
        {"[ab]c", "bc", "cc"},
        {"[^a-c]", "d", "b"},
        {"[c-a]", "b", "d"},
        {"\\*", "*", "a"},
        {"a\\", "a\\", "a"},
        {"[\\]]", "]", "\\"},
        {"x[ab", "xb", "x["},
        {"[a-]b]", "^", "-"},
        {"*a*a*a*a*b", "aaaab", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if (!glob_matches(slice_str(cases[i][0]), slice_str(cases[i][1])) ||
            glob_matches(slice_str(cases[i][0]), slice_str(cases[i][2])))
            fail_msg("the pattern %s", cases[i][0]);
    assert_true(glob_matches(slice_str("*"), slice_str("")));
}

static void say_names(const char *names)
{
    say("`");
    for (const char *c = names; *c; c++)
        if (*c == ' ')
            say("`, `");
        else
            say("%c", toupper(*c));
    say("`");
}

static bool is_the_same(size_t i)
{
    return !differences[i][0] && !(redis_commands[i].flags & REDIS_NO_MULTI);
}

static void say_the_same(void)
{
    size_t line = strlen(page);

    for (size_t i = 0; i < REDIS_N_COMMANDS; i++) {
        if (!is_the_same(i))
            continue;
        if (strlen(page) > line + PAGE_COLUMNS - 20) {
            say(",\n");
            line = strlen(page);
        }
        say("%s", strlen(page) > line ? ", " : "");
        say_names(redis_commands[i].name);
    }
}

static void make_page(void)
{
    say("# Redis commands\n\n"
        "A node that runs with `--redis-listen` [serves Redis clients](../develop/redis.md). "
        "This page compares its commands with\nthose of Redis 7.0.\n\n"
        "<!-- Made from server/core/redis/table.h by tests/unit/core/test_redis_table.c. -->\n\n"
        "## For all commands\n\n"
        "- A key has 1 to %u bytes, and a string up to %u MiB.\n"
        "- Below cluster level 7, each limit of 1,000 keys on this page is 100.\n"
        "- A hash or set has up to %u MiB. Each field, value or member counts towards that with "
        "its length plus 3 to 9 bytes of\n  overhead.\n"
        "- Fields and members are returned in byte order.\n"
        "- The keys are stored in a bucket, one of quoit's key spaces. If you give that bucket a "
        "default TTL, a key that is\n  created or replaced without an expiry time gets that "
        "TTL.\n\n"
        "## Identical to Redis\n\n",
        LIMIT_KEY_BYTES, LIMIT_VALUE_BYTES >> 20, LIMIT_COLLECTION_BYTES >> 20);
    say_the_same();
    say("\n\n## Different\n\nThese commands work as in Redis, apart from the following "
        "differences.\n\n"
        "| command | difference |\n| --- | --- |\n");
    for (size_t i = 0; i < REDIS_N_COMMANDS; i++) {
        if (is_the_same(i))
            continue;
        say("| ");
        say_names(redis_commands[i].name);
        say(" |%s%s%s |\n", differences[i][0] ? " " : "", differences[i],
            redis_commands[i].flags & REDIS_NO_MULTI ? " Not allowed in MULTI." : "");
    }
    say("\n## Unsupported\n\nThese commands return an error that suggests an alternative. "
        "A *range bucket* is a\nkey space that quoit keeps [in key "
        "order](../concepts/partitioning.md#choose-a-scheme).\n\n"
        "| quoit has no | commands | instead |\n| --- | --- | --- |\n");
    for (size_t i = 0; i < ARRAY_LEN(absents); i++) {
        say("| %s | ", absents[i].what);
        say_names(absents[i].names);
        say(" | %s |\n", absents[i].advice);
    }
}

static void the_manual_says_what_the_table_says(void **state)
{
    static char stored[PAGE_BYTES];
    const char *root = getenv("QUOIT_SOURCE");
    bool rewrites = getenv("QUOIT_REWRITE") != NULL, is_same;
    char path[4096];
    FILE *f;

    assert_non_null(root);
    snprintf(path, sizeof path, "%s/docs/reference/redis-commands.md", root);
    make_page();
    f = fopen(path, rewrites ? "w" : "r");
    assert_non_null(f);
    if (rewrites)
        is_same = fputs(page, f) >= 0;
    else
        is_same = fread(stored, 1, sizeof stored - 1, f) && strcmp(stored, page) == 0;
    assert_int_equal(fclose(f), 0);
    if (!is_same)
        fail_msg("%s is stale: QUOIT_SOURCE=. QUOIT_REWRITE=1 build/tests/unit/test_redis_table",
                 path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(every_command_is_found_in_any_case),
        SCENE_TEST(every_absent_command_gets_its_advice),
        SCENE_TEST(gossip_has_the_most_frequent_refusals_under_fixed_numbers),
        SCENE_TEST(unknown_names_and_wrong_arity_read_as_in_redis),
        SCENE_TEST(the_length_of_a_reply_covers_its_elements),
        SCENE_TEST(patterns_match_as_in_redis),
        SCENE_TEST(the_manual_says_what_the_table_says),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
