/* findings: see findings.h. */
#include "client/select/findings.h"

#include <inttypes.h>
#include <stdio.h>

#include "proto/chars.h"

#define COUNT_BYTES sizeof("18,446,744,073,709,551,615")
#define REMARK_BYTES 512u
#define IMPORT_TYPES "If they were imported from CSV, `quoit import --types auto` gives them types"

void findings_add(struct findings *f, const struct wire_scan_result *page)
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
}

static const char *count_text(uint64_t n, char ret[COUNT_BYTES])
{
    uint64_t unit = 1;

    while (n / unit >= 1000)
        unit *= 1000;
    snprintf(ret, COUNT_BYTES, "%" PRIu64, n / unit);
    while ((unit /= 1000) > 0)
        chars_append(ret, COUNT_BYTES, ",%03u", (unsigned)(n / unit % 1000));
    return ret;
}

void findings_summarize(struct findings *f, const struct statement *s, const char *index)
{
    const struct wire_tally *t = &f->tally;
    char count[COUNT_BYTES], path[PATH_TEXT_BYTES];
    const char *between = "; ";

    f->summary[0] = '\0';
    /* No record was seen, so no remark can name a likely mistake. */
    if (t->n_read == 0 && t->is_sifted)
        chars_append(f->summary, sizeof(f->summary),
                     "0 records read through the index %s; with USE INDEX () a query reads all, "
                     "and tells of a wrong name or type",
                     index);
    if (t->n_read == 0)
        return;
    chars_append(f->summary, sizeof(f->summary), "%s %s read", count_text(t->n_read, count),
                 t->n_read == 1 ? "record" : "records");
    if (f->n_typed > 0)
        chars_append(f->summary, sizeof(f->summary), " (%s %s, read as text)",
                     count_text(f->n_typed, count),
                     f->n_typed == 1 ? "is a hash or set" : "are hashes or sets");
    if (t->is_sifted) {
        chars_append(f->summary, sizeof(f->summary), " through the index %s", index);
        return;
    }
    if (t->n_not_json > 0) {
        chars_append(f->summary, sizeof(f->summary), "; %s %s not JSON",
                     count_text(t->n_not_json, count), t->n_not_json == 1 ? "is" : "are");
        between = ", ";
    }
    for (size_t i = 0; i < s->program.n_paths; i++) {
        if (t->lacking[i] == 0)
            continue;
        chars_append(f->summary, sizeof(f->summary), "%s%s %s %s", between,
                     count_text(t->lacking[i], count), t->lacking[i] == 1 ? "lacks" : "lack",
                     path_print(s->program.paths[i], false, path));
        between = ", ";
    }
}

/* ---- remarks ------------------------------------------------------------------------------- */

/* Bits by datum_class: the constants that the condition compares the path with. */
static unsigned compared_classes(const struct program *p, size_t path)
{
    unsigned classes = 0;

    for (size_t i = 0; i < p->n_instructions; i++) {
        const struct program_instruction *test = &p->instructions[i];

        for (size_t k = 0; test->op < PROGRAM_AND && test->path == path && k < test->n_constants;
             k++) {
            struct datum constant = program_constant(p, test, k);

            classes |= 1u << datum_class(&constant);
        }
    }
    return classes;
}

static bool is_summed(const struct program *p, size_t path)
{
    for (size_t i = 0; i < p->n_items; i++) {
        if ((p->items[i].kind == ITEM_SUM || p->items[i].kind == ITEM_AVG) &&
            p->items[i].path == path)
            return true;
    }
    return false;
}

/* What follows the name of a path in its remark, or NULL. */
static const char *remark_on(const struct findings *f, const struct statement *s, size_t i)
{
    const struct program *p = &s->program;
    const struct wire_tally *t = &f->tally;
    unsigned classes = compared_classes(p, i);
    /* Unless the condition needs the value, only matches are looked at. */
    uint64_t n_seen = p->tested_paths & p->value_paths ? t->n_read : f->n_matches;
    uint64_t n_absent = t->lacking[i] + t->n_not_json;
    bool is_text = t->texts[i] > 0 && t->numbers[i] == 0;

    if (classes == 1u << DATUM_NULL)
        return "was compared with NULL, which is never true: write IS NULL or IS NOT NULL";
    if (path_root(p->paths[i]) != PATH_VALUE)
        return classes && !(classes & 1u << DATUM_STRING)
                   ? "is a string, and was compared with none: put the value in single quotes"
                   : NULL;
    if (t->is_sifted || n_seen == 0)
        return NULL;
    if (p->paths[i].len > 1 && n_absent >= n_seen && t->texts[i] + t->numbers[i] == 0)
        return s->quoted_paths >> i & 1
                   ? "is a field that none of the records read has. Double quotes name a field; a "
                     "string "
                     "stands in single ones"
                   : "is a field that none of the records read has. Case counts in its name";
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
    if (is_text && is_summed(p, i))
        return "was summed, but the records have only strings there. " IMPORT_TYPES;
    return NULL;
}

void findings_remark(struct findings *f, const struct statement *s)
{
    char path[PATH_TEXT_BYTES], text[REMARK_BYTES];

    arena_reset(&f->arena, SIZE_MAX);
    f->n_remarks = 0;
    for (size_t i = 0; i < s->program.n_paths; i++) {
        const char *remark = remark_on(f, s, i);

        if (!remark)
            continue;
        snprintf(text, sizeof(text), "%.256s %s", path_print(s->program.paths[i], false, path),
                 remark);
        f->remarks[f->n_remarks] = chars_keep(&f->arena, slice_str(text));
        f->n_remarks += f->remarks[f->n_remarks] != NULL;
    }
}
