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
    char first_members[200];                    /* of the first record, readable or not */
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
    if (t->n_good + t->n_bad == 0)
        json_member_names(source, t->first_members, sizeof(t->first_members));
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

    if (t->n_good + t->n_bad == 0)
        json_member_names(source, t->first_members, sizeof(t->first_members));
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

    *t = (struct trial){0};
    reader_init(&reader, format, &to);
    reader_take(&reader, text, is_all);
    reader_deinit(&reader);
}

/* ---- JSON of other programs ---------------------------------------------------------------- */

/* Tries JSON, also as the export of the store whose members it has. */
static void try_json(struct trial *t, struct format *f, struct slice text, bool is_all)
{
    struct trial decoded;

    f->names.origin = JSON_ORIGIN_NONE;
    try_it(t, f, text, is_all);
    if (!f->names.key && !f->names.sort && !f->names.value)
        f->names.origin = json_origin_of(t->first_members);
    if (f->names.origin == JSON_ORIGIN_NONE)
        return;
    try_it(&decoded, f, text, is_all);
    /* Others, too, have members key, flags and value. */
    if (f->names.origin == JSON_ORIGIN_CONSUL && (!f->is_document || decoded.n_bad > t->n_bad))
        f->names.origin = JSON_ORIGIN_NONE;
    else
        *t = decoded;
}

/* The arrays of objects among the members of the first object. */
struct arrays {
    size_t n_readable;                 /* those that give records */
    char names[2][FORMAT_ARRAY_BYTES]; /* the first of them, for people; if none, any array */
    struct format format;              /* that reads names[0] */
    struct trial trial;                /* of names[0] */
};

static void find_arrays(struct arrays *a, const struct format *format, struct slice text)
{
    struct slice name, value;

    while (a->n_readable < 2 && json_next_name(&text, &name)) {
        struct format f = {.kind = FORMAT_JSON, .is_document = true, .names = format->names};
        struct trial t;

        if (!json_take_value(&text, &value)) {
            value = text;
            text.len = 0;
        }
        if (value.data[0] != '[' || name.len >= sizeof(f.array))
            continue;
        try_json(&t, &f, slice_of(value.data, value.len < LOOK_BYTES ? value.len : LOOK_BYTES),
                 false);
        if (t.n_good == 0 && (!*t.first_members || *a->names[0]))
            continue;
        text_show(name, a->names[a->n_readable], sizeof(a->names[0]));
        if (a->n_readable == 0) {
            memcpy(f.array, name.data, name.len);
            a->format = f;
            a->trial = t;
        }
        a->n_readable += t.n_good > 0;
    }
}

bool look_is_within_first(const struct format_wish *wish, struct slice text, struct json_end *end)
{
    struct slice first = json_skip_blanks(text);

    if (first.len == 0 || first.data[0] != '{' || text.len > READER_RECORD_BYTES_MAX)
        return false;
    if (end->at == 0 && format_kind_of(wish, text) != FORMAT_JSON)
        return false;
    return json_end_of(end, first) == 0;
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
    bool has_sort = c->sort != COLUMNS_NONE && c->n_columns > 0;
    struct buf names = {0};
    char shown[200];

    for (size_t i = 0; c->value != COLUMNS_ROW && i < c->n_columns; i++) {
        if (i == c->key || i == c->sort || i == c->value || !*c->names[i])
            continue;
        if (names.len > 0)
            buf_append(&names, ", ", 2);
        buf_append(&names, c->names[i], strlen(c->names[i]));
    }
    if (names.len > 0) {
        text_show(buf_slice(&names), shown, sizeof(shown));
        note(l, "only the columns %s%s%s and %s are stored, and not %s", c->names[c->key],
             has_sort ? ", " : "", has_sort ? c->names[c->sort] : "", c->names[c->value], shown);
    }
    buf_deinit(&names);
    if (c->skips_blanks)
        note(l, "it has a blank behind each separator, so such blanks are no part of the cells; "
                "with --separator they are");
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
    if (!l->format.names.sort && memmem(text.data, text.len, SORT_KEY_NAME, strlen(SORT_KEY_NAME)))
        note(l, "with --key the member sort_key is no sort key, so records of one key replace each "
                "other; with --sort sort_key, or without --key, it is");
}

static void note_json(struct look *l, const struct arrays *a, struct slice text)
{
    enum json_origin origin = l->format.names.origin;

    if (*l->format.array)
        note(l, "its records are read from the array %s", a->names[0]);
    if (origin != JSON_ORIGIN_NONE)
        note(l,
             "it is read as an export of %s are decoded from base64; with --value value they are "
             "not",
             origin == JSON_ORIGIN_ETCD ? "etcd, so keys and values" : "Consul, so values");
    if (l->format.names.key && text.len > 0)
        note_members(l, text);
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

/* True if so few lines can be read that those may be chance. A pipe may begin with some bad
 * lines. */
static bool may_be_binary(const struct format_wish *wish, const struct trial *t)
{
    if (t->n_bad <= t->n_good)
        return false;
    if (t->n_good == 0 || (wish->file && !wish->at_file))
        return true;
    return !wish->file && wish->kind == FORMAT_UNKNOWN && t->n_bad >= LOOK_LINES;
}

static int refuse_arrays(struct look *l, const struct arrays *a)
{
    if (a->n_readable > 1)
        snprintf(l->why, sizeof(l->why),
                 "the arrays %s and %s both have records. Pick one with `jq -c '.[%s][]'`, and "
                 "import that",
                 a->names[0], a->names[1], a->names[0]);
    else
        snprintf(l->why, sizeof(l->why),
                 "its records are in the array %s inside an object: import it with --format json",
                 a->names[0]);
    return -1;
}

static int ask_for_key(struct look *l, const struct trial *t, const struct arrays *a)
{
    char within[400] = "";

    if (*a->names[0])
        snprintf(within, sizeof(within), "; those in its array %s have %s", a->names[0],
                 a->trial.first_members);
    if (l->format.names.key)
        snprintf(
            l->why, sizeof(l->why),
            "no member is named %.100s. The first object has %s%s. --key a.b names a member of "
            "a member; an array that lies deeper is taken out by `jq -c '.a.b[]'`",
            l->format.names.key, t->members, within);
    else
        snprintf(l->why, sizeof(l->why),
                 "which member is the key? The first object has %s%s. Name it with --key, and with "
                 "--value the one to store; without --value the object is stored",
                 t->members, within);
    return -1;
}

static int refuse(struct look *l, const struct trial *t, bool by_at)
{
    snprintf(l->why, sizeof(l->why),
             "none of its records can be read (line %" PRIu64 ": %s). %s--format says what it is: "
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
    struct arrays arrays = {0};
    struct trial t;
    int r;

    *l = (struct look){.n_bad = 1};
    r = format_find(&l->format, wish, text, is_all, l->why, sizeof(l->why));
    if (r == -ERR_NO_MEMORY)
        snprintf(l->why, sizeof(l->why), "out of memory");
    if (r < 0)
        return -1;
    if (l->format.kind == FORMAT_JSON)
        try_json(&t, &l->format, text, is_all);
    else
        try_it(&t, &l->format, text, is_all);
    if (l->format.kind == FORMAT_JSON && t.n_good == 0)
        find_arrays(&arrays, &l->format, text);
    if (arrays.n_readable == 1 && format_kind_of(wish, text) == FORMAT_JSON) {
        l->format = arrays.format;
        t = arrays.trial;
    } else if (arrays.n_readable > 0 && (t.n_bad == 0 || is_refused(l, wish, &t, is_all))) {
        return refuse_arrays(l, &arrays);
    } else if (t.n_bad > 0 && *arrays.names[0] && text.len > READER_RECORD_BYTES_MAX) {
        t = arrays.trial; /* the outer object is too long to be a record */
        arrays.names[0][0] = '\0';
    }
    l->n_bad = t.n_bad;
    binary = may_be_binary(wish, &t) ? format_binary(text) : NULL;
    if (binary) {
        snprintf(l->why, sizeof(l->why), "it is %s", binary);
        return -1;
    }
    if (is_refused(l, wish, &t, is_all))
        return *t.members ? ask_for_key(l, &t, &arrays) : refuse(l, &t, by_at);
    if (l->format.kind == FORMAT_EXPORT)
        note_export(l, &t, had_mark, by_at);
    else if (l->format.kind != FORMAT_JSON)
        note_columns(l, &t, wish->columns.no_header);
    else
        note_json(l, &arrays, text);
    return 0;
}

void look_deinit(struct look *l)
{
    format_deinit(&l->format);
}
