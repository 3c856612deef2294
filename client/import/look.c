/* look: see look.h. */
#include "client/import/look.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "client/command/text.h"
#include "client/import/reader.h"
#include "proto/err.h"

#define LOOK_LINES 10u             /* enough to detect a table's columns, and the line ends */
#define SORT_KEY_NAME "\"sort_key" /* or sort_key_b64 */
#define MOMENT_NAME "\"expires_ms\""

__attribute__((format(printf, 2, 3))) static void note(struct look *l, const char *format, ...)
{
    va_list args;

    if (l->n_notes == LOOK_NOTES_MAX)
        return;
    va_start(args, format);
    vsnprintf(l->notes[l->n_notes++], sizeof(l->notes[0]), format, args);
    va_end(args);
}

/* ---- a trial ------------------------------------------------------------------------------- */

struct trial {
    uint64_t n_good, n_bad, first_bad;
    char why[100], members[200];                /* of the first unreadable record */
    bool is_header, is_quoted, has_tab, has_cr; /* seen in the records read */
};

static bool equals(struct slice s, const char *word)
{
    return s.len == strlen(word) && !strncasecmp((const char *)s.data, word, s.len);
}

static bool is_quoted(struct slice s)
{
    return s.len >= 2 && s.data[0] == '"' && s.data[s.len - 1] == '"';
}

/* True if the line has a second TAB. */
static bool has_tab(struct slice line)
{
    const uint8_t *first = line.len ? memchr(line.data, '\t', line.len) : NULL;

    return first && memchr(first + 1, '\t', line.len - (size_t)(first + 1 - line.data));
}

static bool on_record(void *ctx, uint64_t line, const struct line_record *r, struct slice source)
{
    struct trial *t = ctx;

    (void)line;
    if (t->n_good++ == 0)
        t->is_header = equals(r->key, "key") && equals(r->value, "value");
    t->is_quoted = t->is_quoted || is_quoted(r->key) || is_quoted(r->value);
    t->has_tab = t->has_tab || has_tab(source);
    t->has_cr = t->has_cr || (source.len > 1 && source.data[source.len - 2] == '\r');
    return true;
}

static bool on_mistake(void *ctx, uint64_t line, const char *why, struct slice source)
{
    struct trial *t = ctx;

    if (t->n_bad++ == 0) {
        t->first_bad = line;
        snprintf(t->why, sizeof(t->why), "%s", why);
        if (strstr(why, "no ") == why && strstr(why, "key"))
            json_member_names(source, t->members, sizeof(t->members));
    }
    return true;
}

static void try_it(struct trial *t, const struct format *format, struct slice text, bool is_all)
{
    struct reader_to to = {.record = on_record, .mistake = on_mistake, .ctx = t};
    struct reader reader;

    reader_init(&reader, format, &to);
    reader_take(&reader, text, is_all);
    reader_deinit(&reader);
}

/* ---- a stream ------------------------------------------------------------------------------ */

static bool has_lines(struct slice text, uint64_t n)
{
    const uint8_t *newline;

    for (; n > 0 && text.len > 0 && (newline = memchr(text.data, '\n', text.len)); n--)
        text = slice_of(newline + 1, text.len - (size_t)(newline + 1 - text.data));
    return n == 0;
}

static bool on_first_record(void *ctx, uint64_t line, const struct line_record *r,
                            struct slice source)
{
    bool *found = ctx;

    (void)line;
    (void)source;
    *found = r->key.len > 0;
    return !*found;
}

static bool on_no_record(void *ctx, uint64_t line, const char *why, struct slice source)
{
    (void)ctx;
    (void)line;
    (void)why;
    (void)source;
    return true;
}

static bool has_record(const struct format *format, struct slice text)
{
    bool found = false;
    struct reader_to to = {.record = on_first_record, .mistake = on_no_record, .ctx = &found};
    struct reader reader;

    reader_init(&reader, format, &to);
    reader_take(&reader, text, false);
    reader_deinit(&reader);
    return found;
}

bool look_is_enough(const struct format_wish *wish, struct slice text)
{
    enum format_kind kind = format_kind_of(wish, text);
    struct format format;
    char why[1];
    bool is;

    if (!has_lines(text, 1))
        return false;
    if (kind == FORMAT_CSV || kind == FORMAT_TSV)
        return has_lines(text, LOOK_LINES);
    is = format_find(&format, wish, text, false, why, sizeof(why)) == 0 &&
         has_record(&format, text) && (!format.cr_ends_lines || has_lines(text, LOOK_LINES));
    format_deinit(&format);
    return is;
}

/* ---- what it means ------------------------------------------------------------------------- */

/* True if only the @ before its name makes the file an export. */
static bool is_export_by_at(const struct format_wish *wish, struct slice text)
{
    struct format_wish without = *wish;

    without.at_file = false;
    return wish->at_file && format_kind_of(wish, text) != format_kind_of(&without, text);
}

static void note_export(struct look *l, const struct trial *t, bool had_mark, bool by_at)
{
    if (by_at && (t->n_bad > 0 || t->has_tab || t->is_header || t->is_quoted))
        note(l, "it is read as an export, since that is what @ before a name means; without @ it "
                "is read as its name says");
    if (had_mark)
        note(l, "the byte order mark at its beginning was dropped; with --format export it is a "
                "part of the first key");
    if (l->format.cr_ends_lines)
        note(l, "its lines end with CR LF, so CR is no part of the values; with --format export "
                "it is");
    else if (t->has_cr)
        note(l, "some lines end with CR LF and others do not, so CR is stored with the value");
    if (t->has_tab)
        note(l, "some lines have more than one TAB: all behind the first is the value; with "
                "--format tsv they are columns");
    if (t->is_header)
        note(l, "its first line is stored like the others, as the record key = value; with "
                "--format tsv it is a header");
    if (t->is_quoted)
        note(l, "quotes around keys and values are stored as they are; with --format tsv they are "
                "read as spreadsheets write them");
}

static void note_columns(struct look *l, const struct trial *t, bool no_header)
{
    const struct columns *c = &l->format.columns;
    struct buf names = {0};
    char shown[200];

    for (size_t i = 0; c->value != COLUMNS_ROW && i < c->n_columns; i++) {
        if (i == c->key || i == c->value || !*c->names[i])
            continue;
        if (names.len > 0)
            buf_append(&names, ", ", 2);
        buf_append(&names, c->names[i], strlen(c->names[i]));
    }
    if (names.len > 0) {
        text_show(buf_slice(&names), shown, sizeof(shown));
        note(l, "only the columns %s and %s are stored, and not %s", c->names[c->key],
             c->names[c->value], shown);
    }
    buf_deinit(&names);
    if (c->n_columns == 0 && t->n_good > 1 && !no_header)
        note(l,
             "it seems to have no header, so its first row is stored like the others; if that is "
             "a header, name columns of it with --key and --value");
}

/* Members of an export that mean nothing with --key. */
static void note_members(struct look *l, struct slice text)
{
    if (memmem(text.data, text.len, MOMENT_NAME, strlen(MOMENT_NAME)))
        note(l, "with --key the member expires_ms sets no moment of expiry; without --key, as in "
                "an export, it does");
    if (memmem(text.data, text.len, SORT_KEY_NAME, strlen(SORT_KEY_NAME)))
        note(l, "with --key the member sort_key is no sort key, so records of one key replace each "
                "other; without --key, as in an export, it is");
}

/* Whether to refuse a file whose trial found only mistakes. Piped input, and a long file with one
 * record per line, get their mistakes reported line by line instead: good lines may follow. */
static bool is_refused(const struct look *l, const struct format_wish *wish, const struct trial *t,
                       bool is_all)
{
    bool is_export = l->format.kind == FORMAT_EXPORT;

    if (t->n_good > 0 || t->n_bad == 0)
        return false;
    if (!is_all && (!wish->file || wish->at_file) && (is_export || wish->kind == FORMAT_JSONL))
        return false;
    return wish->file || (!is_export && (l->format.kind != FORMAT_JSON || *t->members));
}

static int refuse(struct look *l, const struct trial *t, bool by_at)
{
    if (*t->members)
        snprintf(l->why, sizeof(l->why),
                 "which member is the key? The first object has %s. Name it with --key, and with "
                 "--value the one to store; without --value the object is stored",
                 t->members);
    else
        snprintf(l->why, sizeof(l->why),
                 "none of its records can be read (line %" PRIu64
                 ": %s). %s--format says what it is: "
                 "export, csv, tsv or json",
                 t->first_bad, t->why,
                 by_at ? "@ before its name means an export: leave it out, or " : "");
    return -1;
}

int look_at(struct look *l, const struct format_wish *wish, struct slice text, bool is_all,
            bool had_mark)
{
    bool by_at = is_export_by_at(wish, text);
    const char *binary;
    struct trial t = {0};
    int r;

    *l = (struct look){.n_bad = 1};
    r = format_find(&l->format, wish, text, is_all, l->why, sizeof(l->why));
    if (r == -ERR_NO_MEMORY)
        snprintf(l->why, sizeof(l->why), "out of memory");
    if (r < 0)
        return -1;
    try_it(&t, &l->format, text, is_all);
    l->n_bad = t.n_bad;
    binary = t.n_bad > t.n_good && (t.n_good == 0 || (wish->file && !wish->at_file))
                 ? format_binary(text)
                 : NULL;
    if (binary) {
        snprintf(l->why, sizeof(l->why), "it is %s", binary);
        return -1;
    }
    if (is_refused(l, wish, &t, is_all))
        return refuse(l, &t, by_at);
    if (l->format.kind == FORMAT_EXPORT)
        note_export(l, &t, had_mark, by_at);
    else if (l->format.kind != FORMAT_JSON)
        note_columns(l, &t, wish->columns.no_header);
    else if (l->format.names.key && text.len > 0)
        note_members(l, text);
    return 0;
}

void look_deinit(struct look *l)
{
    format_deinit(&l->format);
}
