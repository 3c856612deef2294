/* dml_statement: a parsed UPDATE or DELETE, and the SELECT that finds its rows. Pure.
 *
 *     UPDATE shop s SET n = n + 1, tags[0] = ? WHERE n < 70
 *     SELECT *, (n + 1), (?) FROM shop s WHERE (n < 70)
 *
 * Expressions are only delimited here. Their parentheses keep further clauses out of the SELECT,
 * and parameters stay in their order.
 */
#ifndef QUOIT_CLIENT_SQL_DML_DML_STATEMENT_H
#define QUOIT_CLIENT_SQL_DML_DML_STATEMENT_H

#include "proto/api/quoit.h"
#include "proto/query/field_path.h"

#define DML_ASSIGNMENTS_MAX 100u /* each copies the document once */

/* The columns of the SELECT. */
enum dml_column {
    DML_KEY,
    DML_SORT,
    DML_STORED,
    DML_ASSIGNED /* the first of one for each assignment */
};

struct dml_assignment {
    struct path path;
    struct slice expression;
};

/* Its slices point into `text`, which is borrowed. Those of missing clauses are empty. */
struct dml_statement {
    struct slice text;
    bool is_delete;
    char bucket[LIMIT_NAME_BYTES + 1];
    struct slice with, table, condition; /* table: the bucket and its alias */
    struct dml_assignment assignments[DML_ASSIGNMENTS_MAX];
    size_t n_assignments;
};

enum dml_form {
    DML_FORM_ROWS,
    /* Is never run. It has all expressions in WHERE, which refuses aggregates and windows. */
    DML_FORM_CHECK
};

struct dml_select {
    struct buf text; /* ends with a NUL */
    size_t table_offset;
    struct {
        size_t offset;
        struct slice source;
    } copies[DML_ASSIGNMENTS_MAX + 3];
    size_t n_copies;
};

/* False fills *mistake but for its size. */
bool dml_parse(struct dml_statement *s, struct slice text, struct quoit_mistake *mistake);
/* 0 or -ERR_NO_MEMORY. In either case the caller releases ret->text. */
int dml_make_select(const struct dml_statement *s, enum dml_form form, struct dml_select *ret);
/* Moves a mistake from the SELECT to the statement's text. */
void dml_locate(const struct dml_statement *s, const struct dml_select *select,
                struct quoit_mistake *mistake);

#endif
