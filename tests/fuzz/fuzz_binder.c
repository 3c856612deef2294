/* The text of a statement for SQLite. A mistake has a sentence, and a place within the text. SQLite
 * finds the tables of what binds. What the native parser takes binds too, with the same names and
 * rows, whatever is pushed down.
 */
#include "tests/fuzz/fuzz_check.h"
#include "tests/unit/client/binder_rig.h"

/* The rig reads a table by one native select, which has a limited number of paths. */
#define PATHS_MAX 8u

/* The rig has no running statement that could take a warning. */
void __wrap_sql_run_doubt(struct sql_run *run, const char *format, ...);
void __wrap_sql_run_doubt(struct sql_run *run, const char *format, ...)
{
    (void)run;
    (void)format;
}

void __wrap_sql_run_warn(struct sql_run *run, const char *format, ...)
    __attribute__((alias("__wrap_sql_run_doubt")));

static void check_as_native(struct binder_rig *r, const struct statement *s)
{
    char *rows;

    FUZZ_CHECK(r->bound.n_columns == s->n_columns);
    for (size_t i = 0; i < s->n_columns; i++) {
        FUZZ_CHECK(strcmp(r->bound.names[i], s->names[i]) == 0);
        FUZZ_CHECK(r->bound.is_stored[i] == s->columns[i].is_stored);
    }
    FUZZ_CHECK(r->bound.n_tables == (s->other[0] ? 2 : 1));
    FUZZ_CHECK(!s->other[0] || r->bound.tables[1].skips_sort_keys);
    if (s->other[0] || s->program.n_paths > PATHS_MAX)
        return;
    rows = strdup(binder_rig_native_rows(r, s));
    FUZZ_CHECK(rows && strcmp(rows, binder_rig_rows(r)) == 0);
    free(rows);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct quoit_value parameters[] = {
        {.kind = QUOIT_VALUE_INTEGER, .integer = 7, .text = "7", .text_len = 1},
        {.kind = QUOIT_VALUE_STRING, .text = "a\0%", .text_len = 3},
        {.kind = QUOIT_VALUE_STRING},
        {.kind = QUOIT_VALUE_NULL}};
    struct binder_rig r = {
        .options = {.parameters = parameters, .pushdown = (enum binder_pushdown)(size % 3)}};
    struct slice text = slice_of(data, strnlen((const char *)data, size));
    struct statement s;
    const char *why;
    bool is_native;
    size_t n = 0;

    for (size_t i = 0; i < text.len && n < sizeof(parameters) / sizeof(parameters[0]); i++)
        n += data[i] == '?';
    r.options.n_parameters = n;
    is_native = statement_parse(&s, text, parameters, n, &r.mistake) == 0;
    if (binder_rig_bind(&r, text) < 0) {
        FUZZ_CHECK(!is_native && r.mistake.text[0]);
        FUZZ_CHECK(r.mistake.offset <= text.len && r.mistake.len <= text.len - r.mistake.offset);
    } else if ((why = binder_rig_prepare(&r))) {
        FUZZ_CHECK(!is_native && !slice_begins(slice_str(why), slice_str("no such table")));
    } else if (is_native) {
        check_as_native(&r, &s);
    }
    statement_deinit(&s);
    binder_rig_deinit(&r);
    return 0;
}
