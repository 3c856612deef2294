/* The beginning of a file that somebody imports. The first byte says under which name it comes, the
 * second how it is cut into pieces. What is read whole and what is read in pieces must be the same
 * records and mistakes. Finding a format, cells, and the ends of JSON values is code of our own.
 */
#include "client/command/import/precheck.h"
#include "client/command/import/record_parser.h"
#include "proto/query/json_parser.h"
#include "tests/fuzz/fuzz_check.h"

struct told {
    uint64_t hash, n;
    bool are_rows; /* the values are rows as JSON */
};

static void add(struct told *t, struct slice s)
{
    for (size_t i = 0; i < s.len; i++)
        t->hash = (t->hash ^ s.data[i]) * 0x100000001b3u;
    t->hash = (t->hash ^ s.len) * 0x100000001b3u;
    t->n++;
}

static bool on_record(void *ctx, uint64_t line, const struct line_record *r, struct slice source)
{
    const struct told *told = ctx;

    (void)source;
    FUZZ_CHECK(line > 0);
    FUZZ_CHECK(!told->are_rows || document_find(r->value, NULL, 0, NULL));
    add(ctx, r->key);
    add(ctx, r->sort_key);
    add(ctx, r->value);
    return true;
}

static bool on_mistake(void *ctx, uint64_t line, const char *why, struct slice source)
{
    (void)source;
    FUZZ_CHECK(line > 0);
    add(ctx, slice_str(why));
    return true;
}

static struct told read_in_pieces(const struct format *format, struct slice text, size_t piece)
{
    struct told told = {.are_rows = format->columns.value == COLUMNS_ROW};
    struct reader_to to = {.record = on_record, .mistake = on_mistake, .ctx = &told};
    struct reader reader;
    size_t at = 0, end = 0;

    reader_init(&reader, format, &to);
    do {
        end = text.len - end > piece ? end + piece : text.len;
        at += reader_take(&reader, slice_of(text.data + at, end - at), end == text.len);
        FUZZ_CHECK(at <= end);
    } while (end < text.len);
    reader_deinit(&reader);
    return told;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const names[] = {"x.csv", "x.json", "x.tsv", NULL};
    static const char *const options[] = {
        "auto",   "auto,a=decimal-point", "a=decimal-comma", "a=boolean",
        "a=date", "a=date-serial",        "a=number:kg",     "decimal-comma,date-mdy"};
    struct format_wish wish = {0};
    struct slice text;
    struct precheck precheck;

    if (size < 2)
        return 0;
    wish.file = names[data[0] % 4];
    wish.columns.key = data[0] & 4 ? "a" : NULL;
    wish.columns.value = data[0] & 8 ? "b.c" : NULL;
    wish.columns.sort = data[0] & 32 ? "b.d" : NULL;
    wish.columns.no_header = data[0] & 16;
    text = slice_of(data + 2, size - 2);
    if (precheck_run(&precheck, &wish, text, true, false) == 0) {
        struct columns *c = &precheck.format.columns;
        struct types types = {0};

        if (data[0] & 64 && c->value == COLUMNS_ROW &&
            types_init(&types, options[data[1] % 8]) == 0 &&
            types_bind(&types, c->names, c->n_columns) == 0)
            c->types = &types;

        struct told whole = read_in_pieces(&precheck.format, text, text.len + 1);
        struct told pieces = read_in_pieces(&precheck.format, text, 1 + data[1]);

        FUZZ_CHECK(whole.n == pieces.n && whole.hash == pieces.hash);
        types_deinit(&types);
    } else {
        FUZZ_CHECK(precheck.why[0]);
    }
    precheck_deinit(&precheck);
    return 0;
}
