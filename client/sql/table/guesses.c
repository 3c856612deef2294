/* guesses: checks the names that the binder took as fields without being sure. See tables.h.
 *
 * A guess is right if any record of the bucket has the field, so that no filter, index or join
 * method makes it wrong. Mostly the statement's own reads show that. Otherwise the bucket is
 * scanned up to the first such record.
 */
#include "client/sql/table/table_state.h"

static bool has_seen(const struct table *t, struct slice path)
{
    for (size_t i = 0; i < t->bound->n_columns; i++) {
        if (slice_equal(t->bound->columns[i].path, path) && t->types[i] & ~(1u << DATUM_NULL))
            return true;
    }
    return sql_run_has_seen(t->all->run, t->number, path);
}

static int check(const struct table *t, const struct bound_guess *g, bool is_assigned)
{
    bool has_field = has_seen(t, g->path), has_records = false;
    int e = has_field ? 0 : source_exceeds(t, g->text, 0, &has_field);

    if (e == 0 && !has_field)
        e = source_exceeds(t, NULL, 0, &has_records);
    if (e < 0 || !has_records)
        return e;
    if (is_assigned)
        return sql_run_fail(t->all->run, -ERR_REFUSED,
                            "no record of %s has a value for %s, so SET would replace values by "
                            "null. Case counts in its name. To store null, write NULL",
                            t->bound->bucket, g->text);
    return sql_run_fail(
        t->all->run, -ERR_BAD_REQUEST,
        "no record of %s has a value for %s. %s%s%sIf you do mean this field, write %s%s%s",
        t->bound->bucket, g->text,
        g->may_be_foreign ? "If it is another table's, qualify it with that table's alias. " : "",
        g->may_be_alias ? "Only GROUP BY, HAVING and ORDER BY see a column alias. " : "",
        g->may_be_string ? "A string goes in single quotes. " : "",
        g->may_be_foreign ? t->bound->alias : "", g->text[0] == '.' ? "" : ".", g->text);
}

int sql_tables_check_guesses(struct sql_tables *all)
{
    int e = 0;

    for (struct table *t = all->tables; t < all->tables + all->bound->n_tables; t++) {
        if (t->is_checked || !sql_run_has_seen(all->run, t->number, (struct slice){0}))
            continue;
        t->is_checked = true;
        for (const struct bound_guess *g = t->bound->guesses; g && e == 0; g = g->next)
            e = check(t, g, false);
    }
    return e;
}

int sql_tables_check_assigned(struct sql_tables *all, size_t column)
{
    int e = 0;

    for (const struct table *t = all->tables; t < all->tables + all->bound->n_tables; t++) {
        for (const struct bound_guess *g = t->bound->assigned; g && e == 0; g = g->next)
            e = g->column == column ? check(t, g, true) : 0;
    }
    return e;
}
