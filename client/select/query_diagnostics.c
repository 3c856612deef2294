/* query_diagnostics: see query_diagnostics.h. */
#include "client/select/query_diagnostics.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "client/select/lexer.h"
#include "proto/base/c_string.h"

#define RECORDS_BYTES (DIAGNOSTICS_COUNT_BYTES + sizeof("at least  records"))
#define NAMED_PATH_BYTES 256u
#define WARNING_BYTES (2 * NAMED_PATH_BYTES + 384u) /* a warning names its path twice at most */
#define NO_KEY                                                                                     \
    "is neither a string nor an integer, and so stands for no key. Write CAST(%s AS INTEGER)"
#define INCLUDE "Compare it with that type too, or include them all with OR "
#define IMPORT_TYPES "If they were imported from CSV, `quoit import --types auto` gives them types"

void diagnostics_add(struct diagnostics *f, const struct wire_scan_result *page)
{
    const struct wire_tally *t = page->tally;

    f->n_matches += page->n_records + page->count;
    for (size_t i = 0; i < page->n_records; i++)
        f->n_typed += page->records[i].state.type != TYPE_STRING;
    if (!t)
        return;
    f->tally.n_read += t->n_read;
    f->tally.n_not_json += t->n_not_json;
    f->tally.is_sifted |= t->is_sifted;
    for (size_t i = 0; i < LIMIT_PROGRAM_PATHS; i++) {
        f->tally.lacking[i] += i < t->n_lacking ? t->lacking[i] : 0;
        f->tally.numbers[i] += i < t->n_numbers ? t->numbers[i] : 0;
        f->tally.texts[i] += i < t->n_texts ? t->texts[i] : 0;
    }
    program_add_skipped(&f->tally, t);
    f->has_old_page |= t->n_skipped < t->n_lacking;
}

void diagnostics_merge(struct diagnostics *f, const struct program *p,
                       const struct diagnostics *more, const struct program *its)
{
    const struct wire_tally *t = &more->tally;

    f->n_matches += more->n_matches;
    f->has_old_page |= more->has_old_page;
    f->has_witnesses |= more->has_witnesses;
    f->tally.n_read += t->n_read;
    f->tally.n_not_json += t->n_not_json;
    f->tally.is_sifted |= t->is_sifted;
    for (size_t i = 0; i < p->n_paths; i++) {
        for (size_t k = 0; k < its->n_paths; k++) {
            if (!slice_equal(p->paths[i], its->paths[k]))
                continue;
            f->tally.lacking[i] += t->lacking[k];
            f->tally.numbers[i] += t->numbers[k];
            f->tally.texts[i] += t->texts[k];
            f->tally.skipped[i] += t->skipped[k];
            f->tally.skipped_types[i] |= t->skipped_types[k];
            f->tally.unsummed[i] += t->unsummed[k];
            for (enum tally_note note = 0; note < NOTE_N_KINDS; note++)
                tally_note(&f->tally, i, note, tally_noted(t, k, note));
        }
    }
}

const char *diagnostics_count_text(uint64_t n, char ret[DIAGNOSTICS_COUNT_BYTES])
{
    uint64_t unit = 1;

    while (n / unit >= 1000)
        unit *= 1000;
    snprintf(ret, DIAGNOSTICS_COUNT_BYTES, "%" PRIu64, n / unit);
    while ((unit /= 1000) > 0)
        c_string_append(ret, DIAGNOSTICS_COUNT_BYTES, ",%03u", (unsigned)(n / unit % 1000));
    return ret;
}

void diagnostics_summarize(struct diagnostics *f, const struct statement *s, const char *index)
{
    const struct wire_tally *t = &f->tally;
    char count[DIAGNOSTICS_COUNT_BYTES], path[PATH_TEXT_BYTES];
    const char *between = "; ";

    f->summary[0] = '\0';
    /* No record was seen, so no warning can name a likely mistake. */
    if (t->n_read == 0 && t->is_sifted)
        c_string_append(f->summary, sizeof(f->summary),
                        "0 records read through the index %s; with USE INDEX () a query reads all, "
                        "and reports a wrong name or type",
                        index);
    if (t->n_read == 0)
        return;
    c_string_append(f->summary, sizeof(f->summary), "%s %s read",
                    diagnostics_count_text(t->n_read, count),
                    t->n_read == 1 ? "record" : "records");
    if (f->n_typed > 0)
        c_string_append(f->summary, sizeof(f->summary), " (%s %s, read as text)",
                        diagnostics_count_text(f->n_typed, count),
                        f->n_typed == 1 ? "is a hash or set" : "are hashes or sets");
    if (t->is_sifted) {
        c_string_append(f->summary, sizeof(f->summary), " through the index %s", index);
        return;
    }
    if (t->n_not_json > 0) {
        c_string_append(f->summary, sizeof(f->summary), "; %s %s not JSON",
                        diagnostics_count_text(t->n_not_json, count),
                        t->n_not_json == 1 ? "is" : "are");
        between = ", ";
    }
    for (size_t i = 0; i < s->program.n_paths; i++) {
        if (t->lacking[i] == 0)
            continue;
        c_string_append(f->summary, sizeof(f->summary), "%s%s %s %s", between,
                        diagnostics_count_text(t->lacking[i], count),
                        t->lacking[i] == 1 ? "lacks" : "lack",
                        path_print(s->program.paths[i], false, path));
        between = ", ";
    }
}

void diagnostics_advise(struct diagnostics *f, const char *advice)
{
    if (advice && *advice)
        c_string_append(f->summary, sizeof(f->summary), ". %s", advice);
}

/* ---- warnings ------------------------------------------------------------------------------ */

/* Returns the remark, or NULL without memory. */
__attribute__((format(printf, 2, 3))) static const char *add_warning(struct diagnostics *f,
                                                                     const char *format, ...)
{
    char text[WARNING_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    f->remarks[f->n_remarks] = c_string_keep(&f->arena, slice_str(text));
    return f->remarks[f->n_remarks] ? f->remarks[f->n_remarks++] : NULL;
}

static const char *records_text(uint64_t n, char ret[RECORDS_BYTES])
{
    diagnostics_count_text(n, ret);
    c_string_append(ret, RECORDS_BYTES, " %s", n == 1 ? "record" : "records");
    return ret;
}

/* For records that do not match, of which an index or a key range shows only a few. */
static const char *hidden_text(const struct diagnostics *f, uint64_t n, char ret[RECORDS_BYTES])
{
    char records[RECORDS_BYTES];

    ret[0] = '\0';
    c_string_append(ret, RECORDS_BYTES, "%s%s",
                    f->tally.is_sifted || f->has_witnesses ? "at least " : "",
                    records_text(n, records));
    return ret;
}

static const char *name_path(struct slice path, char ret[PATH_TEXT_BYTES])
{
    path_print(path, false, ret);
    ret[NAMED_PATH_BYTES] = '\0';
    return ret;
}

/* What follows the name of a path in its warning, or NULL. */
static const char *warn_about(const struct diagnostics *f, const struct statement *s, size_t i)
{
    const struct program *p = &s->program;
    const struct wire_tally *t = &f->tally;
    unsigned classes = p->classes[i];
    /* Unless the condition needs the value, only matches are looked at. */
    uint64_t n_seen = p->tested_paths & p->value_paths ? t->n_read : f->n_matches;
    uint64_t n_absent = t->lacking[i] + t->n_not_json;
    struct lexeme first_name = {.kind = LEXEME_PATH, .text = path_first_name(p->paths[i])};
    bool is_text = t->texts[i] > 0 && t->numbers[i] == 0;
    bool is_unknown = p->paths[i].len > 1 && n_absent >= n_seen && t->texts[i] + t->numbers[i] == 0;

    if (classes == 1u << DATUM_NULL)
        return "was compared with NULL, which is never true: write IS NULL or IS NOT NULL";
    if (path_root(p->paths[i]) != PATH_VALUE)
        return classes && !(classes & 1u << DATUM_STRING)
                   ? "is a string, and was compared with none: put the value in single quotes"
                   : NULL;
    if (f->has_old_page && p->qualified_paths >> i & 1 && (n_absent > 0 || t->is_sifted))
        return "is a nested field to a node of version 0.3. If its first name is meant as the "
               "bucket, leave that out";
    if (t->is_sifted || n_seen == 0)
        return NULL;
    if (is_unknown && path_has_qualifier(p->paths[i]) &&
        slice_equal(path_first_name(p->paths[i]), slice_str(s->bucket)))
        return "is a field that none of the records read has. Case counts in its name. If its "
               "first name is meant as the bucket, leave that out";
    if (is_unknown && lexeme_is_among(first_name, LEXER_CLOCK_WORDS))
        return "is a field here, which none of the records read has. For the clock, write "
               "date('now'), time('now') or datetime('now')";
    if (is_unknown)
        return s->quoted_paths >> i & 1
                   ? "is a field that none of the records read has. Double quotes name a field; a "
                     "string goes in single quotes"
                   : DIAGNOSTICS_UNKNOWN;
    if (classes & 1u << DATUM_STRING)
        return t->texts[i] == 0 && t->numbers[i] > 0 && !(classes & 1u << DATUM_REAL)
                   ? "was compared with a string, but the records have only numbers there: write "
                     "the number without quotes"
                   : NULL;
    if (is_text && classes & 1u << DATUM_REAL)
        return "was compared with a number, but the records have only strings there. " IMPORT_TYPES;
    if (is_text && classes & 1u << DATUM_BOOLEAN && t->texts[i] + n_absent >= n_seen)
        return "was compared with a boolean, but the records have only strings "
               "there. " IMPORT_TYPES;
    if (is_text && p->summed_paths >> i & 1 && (t->unsummed[i] > 0 || f->has_old_page))
        return "was summed, but the records have only strings there. " IMPORT_TYPES;
    return NULL;
}

/* Names all types that the condition has skipped at a path, and has advice for the first. */
static void warn_about_skipped(struct diagnostics *f, size_t i, const char *path)
{
    static const struct {
        enum datum_type class;
        const char *name, *before_path, *after_path;
    } types[] = {
        {DATUM_ARRAY, "an array", "Compare its elements one by one, as in ", "[0]"},
        {DATUM_OBJECT, "an object", "Compare one of its members, as in ", ".name"},
        {DATUM_REAL, "a number", INCLUDE, " >= -1e999"},
        {DATUM_STRING, "a string", INCLUDE, " >= ''"},
        {DATUM_BOOLEAN, "a boolean", INCLUDE, " IN (TRUE, FALSE)"},
    };
    char names[WARNING_BYTES] = "", records[RECORDS_BYTES];
    size_t first = 0;

    for (size_t k = 0; k < sizeof(types) / sizeof(types[0]); k++) {
        if (!(f->tally.skipped_types[i] >> types[k].class & 1))
            continue;
        first = names[0] ? first : k;
        c_string_append(names, sizeof(names), "%s%s", names[0] ? " or " : "", types[k].name);
    }
    add_warning(f,
                "the condition skipped %s where %s is %s: a comparison with another type is never "
                "true, even with != or NOT. %s%s%s",
                hidden_text(f, f->tally.skipped[i], records), path, names, types[first].before_path,
                path, types[first].after_path);
}

static void warn_about_path(struct diagnostics *f, const struct statement *s, size_t i)
{
    const struct wire_tally *t = &f->tally;
    const char *remark = f->key_paths >> i & 1 ? NULL : warn_about(f, s, i);
    uint64_t n_not_times = tally_noted(t, i, NOTE_NOT_A_TIME);
    char path[PATH_TEXT_BYTES], records[RECORDS_BYTES];

    name_path(s->program.paths[i], path);
    if (remark && t->skipped[i] + t->unsummed[i] > 0)
        add_warning(f, "%s %s (%s skipped)", path, remark,
                    records_text(t->skipped[i] + t->unsummed[i], records));
    else if (remark && !f->is_unfinished)
        add_warning(f, "%s %s", path, remark);
    if (t->skipped_types[i] & TALLY_NOT_A_TIME) /* nodes of 0.4 have no count */
        add_warning(f,
                    "date_trunc gave NULL for %s where %s is neither ISO 8601 text nor Unix "
                    "seconds. Divide milliseconds by 1000",
                    n_not_times ? records_text(n_not_times, records) : "records", path);
    if (!remark && t->skipped[i] > 0 && !(f->key_paths >> i & 1))
        warn_about_skipped(f, i, path);
    else if (f->key_paths >> i & 1 && t->skipped_types[i] >> DATUM_BOOLEAN & 1)
        add_warning(f, "the join skipped at least 1 record where %s " NO_KEY, path, path);
    if (!remark && t->unsummed[i] > 0)
        add_warning(f,
                    "sum and avg skipped %s where %s is not a number. GROUP BY %s shows its values",
                    records_text(t->unsummed[i], records), path, path);
}

/* Returns a remark if ORDER BY, min or max have met values that have no common order. */
static const char *warn_about_order(struct diagnostics *f, const struct program *p, size_t i,
                                    const char *path)
{
    static const char *const names[] = {"boolean", "number", "string", "array", "object"};
    const char *who = p->sorted_paths >> i & 1 ? "ORDER BY" : "min or max";
    char types[WARNING_BYTES] = "", count[DIAGNOSTICS_COUNT_BYTES];
    size_t n_types = 0;

    if (!(p->sorted_paths >> i & 1) && p->n_groups > 0 &&
        tally_noted(&f->tally, i, NOTE_MIXED_GROUPS) == 0)
        return NULL;
    for (enum tally_note note = NOTE_BOOLEANS; note <= NOTE_OBJECTS; note++) {
        uint64_t n = tally_noted(&f->tally, i, note);

        if (n > 0)
            c_string_append(types, sizeof(types), "%s%s %s%s", n_types++ ? " and " : "",
                            diagnostics_count_text(n, count), names[note - NOTE_BOOLEANS],
                            n == 1 ? "" : "s");
    }
    if (n_types > 1)
        return add_warning(f,
                           "%s compares %s in %s: different types sort by their type. Write "
                           "CAST(%s AS NUMERIC) to compare numbers, or choose a type with typeof()",
                           who, types, path, path);
    if (n_types > 0 && tally_has_spellings(&f->tally, i))
        return add_warning(f,
                           "%s compares %s in %s with times that are spelt differently, so their "
                           "order as text may be wrong. Compare instants with unixepoch(%s)",
                           who, types, path, path);
    return NULL;
}

static const char *warn_about_rounded(struct diagnostics *f, uint64_t n, const char *path)
{
    char records[RECORDS_BYTES];

    return n ? add_warning(f, "in %s, " DIAGNOSTICS_ROUNDED, records_text(n, records), path) : NULL;
}

/* False for a path that only decides the order, or that the nodes have sent for a condition. */
static bool is_in_rows(const struct statement *s, size_t path)
{
    for (const struct statement_column *c = s->columns; c < s->columns + s->n_columns; c++) {
        const struct program_item *item = &s->program.items[c->item];

        if (!c->is_joined && s->program.n_items > 0 && program_item_has_path(item->kind) &&
            item->path == path)
            return s->program.given_paths >> path & 1;
    }
    return false;
}

static void warn_about_notes(struct diagnostics *f, const struct statement *s, size_t i)
{
    char path[PATH_TEXT_BYTES], records[RECORDS_BYTES];
    const char *remark = warn_about_order(f, &s->program, i, name_path(s->program.paths[i], path));
    uint64_t n;

    f->of_wrong_rows = remark ? remark : f->of_wrong_rows;
    if ((n = tally_noted(&f->tally, i, NOTE_SELECTED)) > 0)
        f->of_wrong_rows = add_warning(f, "the condition wrongly selected %s " DIAGNOSTICS_MISREAD,
                                       records_text(n, records), path, path);
    if ((n = tally_noted(&f->tally, i, NOTE_MISSED)) > 0)
        f->of_skips = add_warning(f, "the condition missed %s " DIAGNOSTICS_MISREAD,
                                  hidden_text(f, n, records), path, path);
    if ((n = tally_noted(&f->tally, i, NOTE_SHIFTED)) > 0)
        add_warning(f, "the query has %s " DIAGNOSTICS_SHIFTED, records_text(n, records), path,
                    path);
    n = is_in_rows(s, i) ? tally_noted(&f->tally, i, NOTE_ROUNDED) : 0;
    f->of_rounded[i] = warn_about_rounded(f, n, path);
}

/* Nodes have only the double of a long constant, so beside one a tie may be a true match. A
 * write then compares the digits itself. */
static bool warn_about_ties(struct diagnostics *f, const struct statement *s, size_t i)
{
    char path[PATH_TEXT_BYTES];
    const char *remark;

    if (!(f->tally.skipped_types[i] & TALLY_TIED) || (f->is_of_write && s->rounded))
        return false;
    remark =
        add_warning(f,
                    "%s has more digits than a double keeps, and counts as equal to a constant "
                    "that rounds to the same double. Store such numbers as strings",
                    name_path(s->program.paths[i], path));
    if (!s->rounded && !s->has_inexact_integer)
        f->of_ties = remark;
    return true;
}

static void warn_about_join(struct diagnostics *f, const struct statement *s)
{
    char path[PATH_TEXT_BYTES], records[RECORDS_BYTES];

    if (f->n_not_keys > 0) {
        name_path(s->program.paths[s->program.items[s->join_item].path], path);
        add_warning(f, "the join skipped %s where %s " NO_KEY, records_text(f->n_not_keys, records),
                    path, path);
    }
    for (size_t i = 0; i < s->joined.n_paths; i++)
        warn_about_rounded(f, f->n_joined_rounded[i], name_path(s->joined.paths[i], path));
}

void diagnostics_warn(struct diagnostics *f, const struct statement *s)
{
    bool has_ties = false;

    arena_reset(&f->arena, SIZE_MAX);
    f->n_remarks = 0;
    f->of_skips = f->of_wrong_rows = f->of_ties = NULL;
    for (size_t i = 0; i < s->program.n_paths; i++) {
        size_t n_before = f->n_remarks;

        if (!(f->type_tested_paths >> i & 1))
            warn_about_path(f, s, i);
        if (f->n_remarks > n_before &&
            (f->tally.skipped_types[i] & (TALLY_CLASSES | TALLY_NOT_A_TIME) ||
             f->tally.unsummed[i]))
            f->of_skips = f->remarks[n_before];
        warn_about_notes(f, s, i);
        has_ties |= warn_about_ties(f, s, i);
    }
    if (s->other[0])
        warn_about_join(f, s);
    if (f->is_cut_short)
        add_warning(f, "the page has ended before its LIMIT, among stale index entries. More rows "
                       "may follow: continue with the page token");
    if (f->has_binary_key)
        add_warning(f, DIAGNOSTICS_BINARY_KEY);
    if (s->rounded && !s->has_inexact_integer && !has_ties && !f->is_of_write)
        add_warning(f, "a constant has more digits than a double keeps, so other numbers may equal "
                       "it. Shorten it, or store such numbers as strings");
    if (f->misses_sort_keys)
        add_warning(f, DIAGNOSTICS_SORT_KEYS, s->other);
    if (s->has_inexact_integer)
        add_warning(f, "an integer was rounded to a double, so other numbers may equal it. If it "
                       "has more than 38 digits, store such values as strings; otherwise shorten "
                       "the other constants");
    if (f->has_old_page && s->rounded_program.len > 0)
        add_warning(f,
                    "a node of version 0.3 has rounded integers beyond 64 bits, so other numbers "
                    "may equal them. Upgrade every node");
}
