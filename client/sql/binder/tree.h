/* tree: a parsed statement. Each pass of the binder fills in its own fields. */
#ifndef QUOIT_CLIENT_SQL_BINDER_TREE_H
#define QUOIT_CLIENT_SQL_BINDER_TREE_H

#include "client/sql/binder/binder.h"

enum expr_kind {
    EXPR_OTHER,   /* an operator, CASE or CAST: only SQLite has to know what it means */
    EXPR_OPAQUE,  /* the same, but never a constant: a list, a window, a BLOB */
    EXPR_LITERAL, /* or a parameter */
    EXPR_NAME,    /* until it is resolved to one of the next two */
    EXPR_COLUMN,
    EXPR_ALIAS,
    EXPR_QUERY,
    EXPR_CALL,
    EXPR_ARROW, /* -> and ->> */
    EXPR_COLLATE,
    EXPR_TERM, /* of GROUP BY or ORDER BY */
    EXPR_KEY,  /* its operand, as a key */
    EXPR_AND,
    EXPR_OR,
    EXPR_NOT,
    /* Predicates. The first operand is their subject. */
    EXPR_COMPARE,
    EXPR_BETWEEN,
    EXPR_IN_LIST,
    EXPR_LIKE,
    EXPR_IS_NULL,
    EXPR_IN_QUERY,
    EXPR_IN_ARRAY,
};

enum coercion {
    COERCE_NOTHING,
    COERCE_TRUTH,
    COERCE_TIME
};

/* Most expressions are written by one rule: each operand after its `before`, and then `after`. The
 * user's parentheses are kept and none is added, so SQLite finds the same tree. */
struct expr {
    enum expr_kind kind;
    enum coercion coercion;
    unsigned uses; /* of enum field_use: those that its fields have been told of */
    bool has_parentheses;
    bool is_negated;   /* NOT IN, IS NOT NULL and the like */
    bool is_distinct;  /* CALL */
    bool is_aggregate; /* CALL: of a group, not of a window */
    bool is_window;    /* CALL */
    bool is_test;      /* a predicate of the native grammar: a field against literals */
    bool is_pushed;    /* a condition that all rows of its table meet */
    bool is_bytes;     /* its parent reads only its bytes, as hex() does */
    bool keeps_type;   /* it is stored or put into JSON, so true must not become 1 */
    bool is_late;      /* COLUMN: it is read in a subquery, which delays its condition */
    struct slice place;
    const char *before, *after;
    struct expr *first, *last, *next;
    struct slice word;   /* NAME: its text; CALL: in lower case; LITERAL: a number as written */
    struct datum value;  /* LITERAL */
    struct slice typed;  /* LITERAL: the text that a parameter has beside its value */
    struct expr *suffix; /* CALL: FILTER and OVER */
    struct subquery *query;
    struct source *source;
    struct field *field; /* COLUMN of a bucket; also whatever a grouped table has computed */
    struct item *item;   /* any other COLUMN, and ALIAS */
    size_t probe;        /* as in struct bound_column */
    const struct source *indexed_by; /* which computes it as a column */
};

enum field_use {
    USE_TYPE_TESTED = 1, /* by a condition, as in typeof(a) = 'text' */
    USE_COMPUTED = 2,    /* so that 5 and 5.0 may give different results */
    /* See struct bound_guess. */
    USE_MAYBE_FOREIGN = 4,
    USE_MAYBE_ALIAS = 8,
    USE_MAYBE_STRING = 16,
};

/* What a statement names of a bucket. It becomes a column only if SQLite needs it. */
struct field {
    struct field *next;
    const char *text; /* as in struct bound_column */
    struct slice path;
    unsigned uses;
    size_t probes[2]; /* of its column, by is_key */
};

/* A column of a SELECT. */
struct item {
    struct item *next;
    size_t index;
    struct expr *expr; /* NULL: a `*` that is not expanded yet, or a column of json_each */
    struct slice place;
    struct slice name;       /* in the result; for `t.*` the t */
    struct slice outer_name; /* from the column list of a CTE; may be empty */
    struct slice path;       /* by which an outer query finds it; may be empty */
    /* If it was added for an outer query: the item within which it lies. `name` has the steps. */
    const struct item *parent;
    bool has_alias, has_aggregate, is_stored;
    bool is_field, is_key; /* in the first arm: it is a field, or _key, in all arms */
    bool is_joined_as_key;
};

/* Bits: the sides whose rows are kept without a partner. */
enum join {
    JOIN_INNER,
    JOIN_LEFT,
    JOIN_RIGHT,
    JOIN_FULL
};

/* An equality whose operand a source computes as a column, so that SQLite can index it. */
struct indexed {
    struct expr *operand; /* NULL: there is none */
    struct expr *other;
    struct expr *condition; /* the WHERE or ON that has it */
};

/* An entry of FROM: a bucket, a subquery, a CTE, or json_each. */
struct source {
    struct source *next;
    struct arm *arm;
    size_t id; /* ascends within an arm */
    struct slice place, name, alias;
    const char *use_index; /* the clause, or NULL */
    enum join join;
    bool is_cross;
    struct expr *on, *function;
    struct subquery *query; /* also of a CTE */
    struct cte *cte;
    struct item *items; /* unless it is a bucket */
    bool is_resolved;
    bool is_recursion;  /* a CTE within itself */
    bool is_correlated; /* a subquery names its columns */
    struct bound_table *table;
    struct field *fields;
    struct bound_column *columns;
    struct slice where;
    struct indexed indexed;
};

/* One SELECT or VALUES of a compound query. */
struct arm {
    struct arm *next;
    struct arm *next_of_all;
    struct subquery *query;
    const char *before; /* its operator */
    struct slice place, having_place;
    struct item *items;
    size_t n_items;
    struct source *sources;
    struct expr *where, *groups, *having, *windows, *rows;
    struct expr *group_end; /* a true that precedes HAVING, if it has probes */
    bool is_distinct, is_grouped, has_window;
    bool is_pushed; /* its table's rows are its groups */
};

struct cte {
    struct cte *next;
    size_t id;
    struct slice name, place;
    const char *hint; /* MATERIALIZED */
    struct subquery *query;
    size_t n_expanded;   /* as in struct binder */
    unsigned harm;       /* as in struct bound_check: of all its uses */
    bool reads_namesake; /* a bucket of its own name */
};

/* A query, also the outermost one. */
struct subquery {
    struct subquery *parent; /* whose CTEs it sees */
    struct arm *outer;       /* whose columns it sees */
    struct cte *ctes;
    struct arm *arms;
    struct expr *orders, *limit;
    struct expr *columns; /* the column list of its CTE, or NULL */
    size_t n_uses;
    bool names_top; /* it, or a query within it, names a column of the outermost query */
    bool says_recursive, is_begun, has_columns, is_resolved;
};

#endif
