/* test_select_text_check: which bytes of a user's SQL are refused, and where. */
#include "client/select/text_check.h"
#include "tests/unit/test.h"

/* `marked` has a ^ before the place of the mistake. Without one, the text must pass. */
static void judge(const char *marked, bool writes, const char *words)
{
    size_t offset = strcspn(marked, "^");
    struct quoit_mistake m = {0};
    char text[256];

    snprintf(text, sizeof(text), "%.*s%s", (int)offset, marked,
             marked + offset + (marked[offset] != '\0'));
    if (text_check(slice_str(text), writes, &m) != !marked[offset] ||
        (marked[offset] && (!m.has_place || m.offset != offset || !strstr(m.text, words))))
        fail_msg("%s: at %zu: %s", marked, m.offset, m.text);
}

static void other_encodings_are_refused_at_their_first_byte(void **state)
{
    static const char *const texts[] = {"city != 'M^\xfcnchen'",
                                        "^\xff\xfeS",
                                        "gr^\xf6sse = 1",
                                        "\"gr^\xf6sse\" = 1",
                                        "a = 1^\xa0",
                                        "a = ^\x91x\x92",
                                        "_key != '^\xfc'",
                                        "_key NOT IN ('^\xfc')",
                                        "NOT (_key = '^\xfc')",
                                        "_key = 'a' AND b = '^\xfc'",
                                        "a = replace(_key, '^\xfc', '')",
                                        "a = 'M\u00fcnchen \U0001f525'"};

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        judge(texts[i], false, "Windows-1252 or UTF-16");
        judge(texts[i], true, "parameter");
    }
}

static void comments_and_keys_may_be_any_bytes(void **state)
{
    static const char *const texts[] = {"a = 1 -- gr\xf6sse\x85 x",
                                        "/* \xfc */ a = 1",
                                        "_key = '\x80'",
                                        "a IS NOT NULL AND t._sort IN ('a', ?, '\x80')",
                                        "_key LIKE '\x80%'",
                                        "_key BETWEEN 'a' AND 'a\xff'"};

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        judge(texts[i], true, "");
    judge("_key < 'M\xfc'", false, "");
    judge("_key < 'M^\xfc'", true, "UTF-8");
}

static void a_comment_cannot_hide_a_line(void **state)
{
    static const char *const breaks[] = {"\u2028", "\u2029", "\xc2\x85", "\v", "\f", "\r"};
    char text[128];

    for (size_t i = 0; i < ARRAY_LEN(breaks); i++) {
        snprintf(text, sizeof(text), "DELETE FROM t -- old^%s WHERE a = 1", breaks[i]);
        judge(text, true, "does not end the -- comment");
        snprintf(text, sizeof(text), "/* a */ -- old^%sx\nSELECT 1", breaks[i]);
        judge(text, true, "does not end the -- comment");
        snprintf(text, sizeof(text), "a -- old%s \r\n= '--%sx' /* --%sx */ --", breaks[i],
                 breaks[i], breaks[i]);
        judge(text, true, "");
    }
}

static void unusual_spaces_are_refused_where_they_separate_words(void **state)
{
    static const char *const texts[] = {
        "SELECT^\u00a0a FROM t", "email^\u00a0 IS NULL",
        "a =^\u202f1",           "a = 1^\u00a0OR b",
        "a^\u3000IS NULL",       "FROM users^\u00a0u",
        "^\ufeffSELECT 1",       "first\u00a0name = '\u00a0' AND \"a\u00a0\" = 1"};

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        judge(texts[i], false, "plain space");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(other_encodings_are_refused_at_their_first_byte),
        cmocka_unit_test(comments_and_keys_may_be_any_bytes),
        cmocka_unit_test(a_comment_cannot_hide_a_line),
        cmocka_unit_test(unusual_spaces_are_refused_where_they_separate_words),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
