/* The text of a select, which programs take from their users. A mistake has a sentence, and a place
 * within the text. What is accepted has columns that its programs give, and a plan whose requests
 * are sound in a bucket of each scheme.
 */
#include "client/select/select_plan.h"
#include "tests/fuzz/fuzz_check.h"

static void check_plan(const struct statement *s, enum scheme scheme)
{
    struct slice path = s->program.n_paths ? s->program.paths[0] : path_of_root(PATH_VALUE);
    const struct bucket_index indexes[] = {
        {.id = 1, .name = slice_str("l"), .path = path},
        {.id = 2, .name = slice_str("g"), .path = path, .entries = 3}};
    const struct bucket bucket = {.id = bucket_id(scheme, 2), .indexes = indexes, .n_indexes = 2};
    struct select_plan plan;
    struct program sent;
    struct query query;
    const char *why;
    int e =
        select_plan_make(&plan, s, &bucket, (struct select_plan_setting){.level = LEVEL_QUERIES});

    FUZZ_CHECK(e == 0 || (e == -ERR_REFUSED && plan.why[0]));
    if (e == 0 && !plan.is_empty) {
        FUZZ_CHECK(program_read(plan.match.question.program, &sent) &&
                   program_level(sent.bytes) == LEVEL_QUERIES &&
                   sent.n_paths == s->program.n_paths);
        FUZZ_CHECK(query_init_match(&query, &plan.query, bucket.id, &plan.match, &why) == 0);
        for (uint32_t i = 0; i < plan.match.n_points; i++) {
            query.range.key = plan.match.points[i];
            FUZZ_CHECK(query.range.key.len > 0 && scan_range_check(&query.range) == 0);
        }
        query_deinit(&query);
    }
    select_plan_deinit(&plan);
}

static void check_statement(const struct statement *s)
{
    size_t n_items = s->program.n_items ? s->program.n_items : 3;

    FUZZ_CHECK(s->n_columns > 0 && bucket_name_is_valid(slice_str(s->bucket)));
    FUZZ_CHECK(!s->other[0] || s->join_item < s->program.n_items);
    for (size_t i = 0; i < s->n_columns; i++)
        FUZZ_CHECK(s->columns[i].item < (s->columns[i].is_joined ? s->joined.n_items : n_items));
    for (int scheme = SCHEME_SHARED; scheme <= SCHEME_HASH; scheme++)
        check_plan(s, (enum scheme)scheme);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct quoit_value parameters[] = {
        {.kind = QUOIT_VALUE_INTEGER, .integer = 7, .text = "7", .text_len = 1},
        {.kind = QUOIT_VALUE_STRING, .text = "a\0%", .text_len = 3},
        {.kind = QUOIT_VALUE_STRING},
        {.kind = QUOIT_VALUE_NULL}};
    struct quoit_mistake mistake = {0};
    struct statement s;
    size_t n = 0;

    for (size_t i = 0; i < size && n < sizeof(parameters) / sizeof(parameters[0]); i++)
        n += data[i] == '?';
    if (statement_parse(&s, slice_of(data, size), parameters, n, &mistake) == 0) {
        check_statement(&s);
    } else {
        FUZZ_CHECK(mistake.text[0] && strlen(mistake.text) + 1 < sizeof(mistake.text));
        FUZZ_CHECK(mistake.offset <= size && mistake.len <= size - mistake.offset);
        FUZZ_CHECK(!strstr(mistake.text, "expected ,") || memmem(data, size, "expected ,", 10));
    }
    statement_deinit(&s);
    return 0;
}
