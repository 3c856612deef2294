/* refuse: stops an UPDATE or DELETE whose rows may be wrong, while it is still finding them. See
 * run_state.h. */
#include "client/sql/engine/run_state.h"
#include "client/sql/table/tables.h"
#include "client/sql/value.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"

#define SHOWN_KEY_BYTES 48u  /* leaves room for a node's sentence */
#define SHORT_REAL_BYTES 16u /* 15 digits and a point */
#define PRINT_ERROR 1e-14    /* relative, of so many digits */
#define N_RECORD_COLUMNS 3u  /* key, sort key and value come first */
/* Takes a record, and a path twice. */
#define CONFUSED                                                                                   \
    "%s may be selected wrongly: %s is compared with a number that differs from it, but rounds "   \
    "to the same double. To accept that, write CAST(%s AS REAL)"

static void show_key(const char *label, struct slice key, char text[SQL_RECORD_NAME_BYTES])
{
    struct datum shown = datum_string(slice_of(key.data, min_u64(key.len, SHOWN_KEY_BYTES)));
    struct buf json = {0};

    if (key.len > 0 && datum_print(&shown, &json) == 0)
        c_string_append(text, SQL_RECORD_NAME_BYTES, "%s%.*s%s", label,
                        (int)min_u64(json.len, SHOWN_KEY_BYTES), (const char *)json.data,
                        json.len > SHOWN_KEY_BYTES ? "..." : "");
    buf_deinit(&json);
}

const char *sql_dispatch_name_record(struct slice key, struct slice sort,
                                     char ret[SQL_RECORD_NAME_BYTES])
{
    ret[0] = '\0';
    show_key("record ", key, ret);
    show_key(" with sort key ", sort, ret);
    return ret;
}

static struct datum cell_of(struct sql_run *run, size_t column)
{
    struct datum d = {.type = DATUM_NULL};

    if (sql_value_read(sqlite.column_value(run->stmt, (int)column), &d) < 0)
        sql_run_fail_memory(run);
    return d;
}

static const char *name_row(struct sql_run *run, char ret[SQL_RECORD_NAME_BYTES])
{
    return sql_dispatch_name_record(cell_of(run, 0).bytes, cell_of(run, 1).bytes, ret);
}

/* The search for a field may scan its bucket, so it waits until a null would replace a value. */
static void refuse_misspelt_fields(struct sql_run *run)
{
    const struct sql_target *target = run->select->target;

    for (size_t i = 0; i < target->n_assigned && run->code == 0; i++) {
        size_t column = N_RECORD_COLUMNS + i;
        struct datum old;

        if (run->has_known_fields[column] ||
            sqlite.value_type(sqlite.column_value(run->stmt, (int)column)) != SQLITE_NULL ||
            !json_parser_get(cell_of(run, N_RECORD_COLUMNS - 1).bytes, target->assigned[i], &old) ||
            old.type == DATUM_NULL)
            continue;
        run->has_known_fields[column] = true;
        sql_tables_check_assigned(run->virtual_tables, column);
    }
}

/* True if a string or JSON has a real that is the field's as SQLite prints it. In a string, any
 * real of full length counts, since it may have been calculated from the field. */
static bool has_rounding(const struct datum *text, const struct datum *field)
{
    for (size_t at = 0, len; at < text->bytes.len; at += len ? len : 1) {
        struct datum d = {0};
        double error;

        len = decimal_read(slice_from(text->bytes, at), &d);
        if (d.type != DATUM_REAL ||
            (d.is_rounded && (text->type != DATUM_STRING || d.digest == field->digest)))
            continue;
        error = __builtin_fabs(__builtin_fabs(d.real / field->real) - 1);
        if (error < PRINT_ERROR || (text->type == DATUM_STRING && len >= SHORT_REAL_BYTES))
            return true;
    }
    return false;
}

/* True if a new value has taken over the rounding of a field. round(x, 2) has not. */
static bool is_stored_rounded(struct sql_run *run, const struct bound_guess *g)
{
    struct datum new = cell_of(run, g->column), old;
    char digits[DECIMAL_TEXT_BYTES];

    if (new.type < DATUM_REAL ||
        !json_parser_get(cell_of(run, N_RECORD_COLUMNS - 1).bytes, g->path, &old) ||
        !old.is_rounded)
        return false;
    if (new.type != DATUM_REAL)
        return has_rounding(&new, &old);
    new.real = __builtin_fabs(new.real);
    return new.real == __builtin_fabs(old.real) || decimal_print(&new, digits) > SHORT_REAL_BYTES;
}

static void refuse_rounded_fields(struct sql_run *run)
{
    char name[SQL_RECORD_NAME_BYTES];

    for (size_t i = 0; i < run->bound.n_tables; i++) {
        const struct bound_table *t = &run->bound.tables[i];

        for (const struct bound_guess *g = t->assigned; g && t->is_target; g = g->next)
            if (is_stored_rounded(run, g))
                sql_run_fail(run, -ERR_REFUSED, "%s: " DIAGNOSTICS_ROUNDED, name_row(run, name),
                             g->text);
    }
}

/* ---- numbers that round to the same double ------------------------------------------------- */

static struct datum field_of(struct sql_run *run, const struct bound_guess *g)
{
    struct datum d = {0};

    json_parser_get(cell_of(run, N_RECORD_COLUMNS - 1).bytes, g->path, &d);
    return d;
}

static bool is_confused(struct sql_run *run, const struct bound_guess *g)
{
    const struct bound_guess *partner = g->next;
    struct datum d = field_of(run, g);
    bool is_found = (decimal_is_long(&d) || g->has_long_number) &&
                    decimal_match(&d, g->numbers) == DECIMAL_CONFUSED;

    for (size_t i = 0; i < g->n_partners && !is_found; i++, partner = partner->next)
        is_found = decimal_match(&d, &(struct decimal_list){.number = field_of(run, partner)}) ==
                   DECIMAL_CONFUSED;
    return is_found;
}

static void refuse_compared_fields(struct sql_run *run)
{
    char name[SQL_RECORD_NAME_BYTES];

    for (size_t i = 0; i < run->bound.n_tables; i++) {
        const struct bound_table *t = &run->bound.tables[i];

        for (const struct bound_guess *g = t->compared; g && t->is_target; g = g->next) {
            if (g->is_computed && type_checks_may_decide(run->functions.checks, g, true) &&
                field_of(run, g).is_rounded)
                sql_run_fail(run, -ERR_REFUSED,
                             "%s: " DIAGNOSTICS_ROUNDED ", or write CAST(%s AS REAL)",
                             name_row(run, name), g->text, g->text);
            else if ((g->numbers || g->n_partners > 0) && is_confused(run, g))
                sql_run_fail(run, -ERR_REFUSED, CONFUSED, name_row(run, name), g->text, g->text);
        }
    }
}

/* A program has only the double of a rounded constant, and its statement has the digits. */
static bool is_test_confused(const struct statement *s, const struct program *p,
                             const struct program_instruction *test, const struct datum *d)
{
    enum decimal_match best = DECIMAL_DIFFERS;

    if (!decimal_is_long(d) && !s->rounded && s->rounded_program.len == 0)
        return false;
    for (size_t i = 0; i < test->n_constants && best != DECIMAL_SAME; i++) {
        struct decimal_list constant = {.number = program_constant(p, test, i)};
        enum decimal_match match = decimal_match(d, &constant), exact = DECIMAL_DIFFERS;

        if (match != DECIMAL_DIFFERS && constant.number.type == DATUM_REAL)
            exact = decimal_match(d, s->rounded);
        match = exact != DECIMAL_DIFFERS ? exact : match;
        best = match > best ? match : best;
    }
    return best == DECIMAL_CONFUSED;
}

static uint32_t confused_paths(const struct quoit_select *s, const struct datum *data)
{
    const struct program *p = &s->plan.program;
    uint32_t paths = 0;

    for (const struct program_instruction *in = p->instructions;
         in < p->instructions + p->n_instructions; in++) {
        if (in->op < PROGRAM_AND && is_test_confused(&s->statement, p, in, &data[in->path]))
            paths |= 1u << in->path;
    }
    return paths;
}

/* ---- rows ---------------------------------------------------------------------------------- */

int sql_refuse_native_row(struct quoit_select *s)
{
    const struct program *p = &s->plan.program;
    const struct key key = {.partition = slice_of(s->row[0].text, s->row[0].text_len),
                            .sort = slice_of(s->row[1].text, s->row[1].text_len)};
    char name[SQL_RECORD_NAME_BYTES], path[PATH_TEXT_BYTES];
    struct datum data[LIMIT_PROGRAM_PATHS];
    uint32_t misread, confused, rounded = 0;

    for (size_t i = N_RECORD_COLUMNS; i < s->statement.n_columns; i++)
        if (s->row[i].kind == QUOIT_VALUE_DOUBLE)
            rounded |= p->given_paths & 1u << p->items[s->statement.columns[i].item].path;
    if (!p->timed_paths && !(p->tested_paths & p->value_paths) && !rounded)
        return 0;
    program_find(p, p->tested_paths | rounded, &key, slice_of(s->row[2].text, s->row[2].text_len),
                 data);
    while (rounded && !data[__builtin_ctz(rounded)].is_rounded)
        rounded &= rounded - 1;
    misread = program_misread_paths(p, data, NULL);
    confused = confused_paths(s, data);
    if (!misread && !confused && !rounded)
        return 0;
    sql_dispatch_name_record(key.partition, key.sort, name);
    path_print(p->paths[__builtin_ctz(misread    ? misread
                                      : confused ? confused
                                                 : rounded)],
               false, path);
    if (misread)
        return select_fail(s, -ERR_REFUSED, "%s is selected wrongly, " DIAGNOSTICS_MISREAD, name,
                           path, path);
    if (confused)
        return select_fail(s, -ERR_REFUSED, CONFUSED, name, path, path);
    return select_fail(s, -ERR_REFUSED, "%s: " DIAGNOSTICS_ROUNDED, name, path);
}

int sql_refuse_row(struct sql_run *run)
{
    char why[TYPE_CHECKS_TEXT_BYTES], name[SQL_RECORD_NAME_BYTES];

    if (type_checks_find_harm(run->functions.checks, why))
        return sql_run_fail(run, -ERR_REFUSED, "%s: %s", name_row(run, name), why);
    if (!run->has_rows)
        name_row(run, run->first_record);
    refuse_rounded_fields(run);
    refuse_compared_fields(run);
    if (!run->select->supplied.list) /* or the first pass has done so */
        refuse_misspelt_fields(run);
    return run->code;
}

void sql_refuse_skips(struct sql_run *run, const char *bucket, const char *remark)
{
    if (run->has_rows)
        sql_run_fail(run, -ERR_REFUSED, "%s may be changed wrongly, because in %s, %s",
                     run->first_record, bucket, remark);
}
