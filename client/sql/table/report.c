/* report: explains what each table reads and how it is joined, and warns about likely mistakes. See
 * tables.h. */
#include <stdlib.h>

#include "client/select/query_diagnostics.h"
#include "client/sql/table/table_state.h"
#include "client/sql/value.h"

#define LINE_BYTES 400u /* of a filter, whose IN list may be very long */
#define PLAN_DETAIL 3   /* a column of EXPLAIN QUERY PLAN */
#define PLAN_PREFIX "VIRTUAL TABLE INDEX "

static const char *column_name(const struct table *t, size_t column)
{
    return t->bound->columns[column].is_stored ? "_value" : t->bound->columns[column].text;
}

/* ---- the plan ------------------------------------------------------------------------------ */

static bool put_cut(struct buf *out, const char *label, const char *text)
{
    size_t len = strnlen(text, LINE_BYTES);

    while (len > 0 && (text[len] & 0xc0) == 0x80)
        len--;
    return table_put(out, label, "") && buf_append(out, text, len) == 0 &&
           table_put(out, text[len] ? "..." : "", "");
}

static bool put_select(const struct table *t, const char *plan, struct buf *out)
{
    const struct bound_table *b = t->bound;
    bool ok = table_put(out, "\n", b->bucket);

    if (strcmp(b->alias, b->bucket) != 0)
        ok &= table_put(out, " ", b->alias);
    ok &= table_put(out, ": ", plan);
    for (size_t i = 0, n = 0; i < b->n_columns; i++) {
        if (table_uses(t, i))
            ok &= table_put(out, n++ ? ", " : "\n  Columns: ", column_name(t, i)) &&
                  table_put(out, b->columns[i].is_key ? " as a key" : "", "");
    }
    return ok && (!b->where[0] || put_cut(out, "\n  Filter: ", b->where));
}

static int explain_select(struct table *t, struct buf *out)
{
    const struct quoit_select_plan *plan = NULL;
    struct source s;
    int e = source_open(&s, t);

    if (e == 0)
        e = sql_read_explain(s.read, &plan);
    if (e == 0 && !put_select(t, plan->text, out))
        e = table_check(t, -ERR_NO_MEMORY);
    source_close(&s);
    return e;
}

static int explain_join(struct join *j, struct buf *out)
{
    const struct table *t = j->table;
    int e = join_decide(j);
    size_t sought = j->columns[j->sought];
    bool ok = true;

    if (e < 0)
        return e;
    if (j->method == JOIN_LOOKUP)
        ok = table_put(out, "\n  Join: batched lookups by ",
                       table_is_key(t, sought) ? "" : "the local index on ") &&
             table_put(out, column_name(t, sought), ", or the read above if there are many");
    for (size_t i = 0; j->method != JOIN_LOOKUP && i < j->n_columns; i++)
        ok &= table_put(out, i ? ", " : "\n  Join: broadcast to the client, matched by ",
                        column_name(t, j->columns[i]));
    return table_check(t, ok ? 0 : -ERR_NO_MEMORY);
}

/* The join that a line of SQLite's plan names, or NULL. */
static struct join *join_of(const struct sql_tables *all, const char *detail)
{
    const char *at = detail ? strstr(detail, PLAN_PREFIX) : NULL;
    size_t number;
    char *end;

    if (!at)
        return NULL;
    number = strtoul(at + strlen(PLAN_PREFIX), &end, 10);
    return number < all->n_joins && slice_begins(slice_str(end), slice_str(":" JOIN_TAG))
               ? all->joins[number]
               : NULL;
}

static int explain_table(struct table *t, sqlite3_stmt *plan, struct buf *out)
{
    int e = explain_select(t, out), rc;

    while (e == 0 && sqlite.step(plan) == SQLITE_ROW) {
        struct join *j = join_of(t->all, (const char *)sqlite.column_text(plan, PLAN_DETAIL));

        if (j && j->table == t)
            e = explain_join(j, out);
    }
    rc = sqlite.reset(plan);
    return rc == SQLITE_OK ? e : sql_run_fail_sqlite(t->all->run, t->all->db, rc);
}

int sql_tables_explain(struct sql_tables *all, struct buf *out)
{
    char *text = sqlite.mprintf("EXPLAIN QUERY PLAN %s", all->bound->sql);
    sqlite3_stmt *plan = NULL;
    int rc = text ? sqlite.prepare_v2(all->db, text, -1, &plan, NULL) : SQLITE_NOMEM;
    int e = rc == SQLITE_OK ? 0 : sql_run_fail_sqlite(all->run, all->db, rc);

    for (size_t i = 0; e == 0 && i < all->bound->n_tables; i++)
        e = explain_table(&all->tables[i], plan, out);
    sqlite.finalize(plan);
    sqlite.free(text);
    return e;
}

/* ---- warnings ------------------------------------------------------------------------------ */

static void warn_about_unknown(const struct table *t, const char *name)
{
    if (t->all->bound->n_tables > 1)
        sql_run_warn(t->all->run, "in %s, %s " DIAGNOSTICS_UNKNOWN, t->bound->bucket, name);
    else
        sql_run_warn(t->all->run, "%s " DIAGNOSTICS_UNKNOWN, name);
}

static bool is_compared(const struct table *t, const struct bound_column *c)
{
    const struct bound_guess *g = t->bound->compared;

    while (g &&
           !(slice_equal(g->path, c->path) && type_checks_may_decide(t->all->checks, g, false)))
        g = g->next;
    return g != NULL;
}

static void warn_about_column(const struct table *t, size_t column)
{
    const struct bound_column *c = &t->bound->columns[column];
    uint64_t n_rounded = t->bound->is_target ? 0 : t->n_rounded[column];
    char count[DIAGNOSTICS_COUNT_BYTES];

    if (n_rounded > 0)
        (is_compared(t, c) ? sql_run_doubt : sql_run_warn)(
            t->all->run, "in %s %s, " DIAGNOSTICS_ROUNDED, diagnostics_count_text(n_rounded, count),
            n_rounded == 1 ? "record" : "records", column_name(t, column));
    /* Nodes count missing fields only if they project. The same words avoid a second warning. */
    if (t->projections[0] && c->path.len > 1 && t->types[column] == 1u << DATUM_NULL)
        warn_about_unknown(t, c->text);
    if (!c->is_key && t->types[column] & 1u << DATUM_WIDE)
        sql_run_doubt(t->all->run, "%s in %s has " SQL_VALUE_ROUNDED, column_name(t, column),
                      t->bound->bucket);
}

void sql_tables_warn(const struct sql_tables *all)
{
    for (const struct table *t = all->tables; t < all->tables + all->bound->n_tables; t++) {
        for (size_t i = 0; i < t->bound->n_columns; i++)
            warn_about_column(t, i);
        if (t->has_skipped && t->types[0] == 0)
            sql_run_warn(all->run, DIAGNOSTICS_SORT_KEYS, t->bound->bucket);
    }
}
