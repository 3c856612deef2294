/* binder: turns a user's SELECT into a statement for SQLite and the tables that it reads. Pure.
 *
 *     SELECT upper(name) FROM users WHERE age > 30 AND (city = 'Oslo' OR a < b)
 *
 *     sql       SELECT upper(s0.c2) AS c0 FROM t0 AS s0
 *               WHERE quoit_test(0, s0.c3) OR s0.c4 < s0.c5, with probes (bound_checks.h)
 *     table t0  _key, _sort, name, city, a, b FROM users WHERE age > 30
 *     test 0    = 'Oslo'
 *
 * Each mention of a bucket is a table of its own: table i is called t<i>, and its column j c<j>.
 * No name of the user's reaches SQLite, except those of functions and windows. Parameters
 * are written into the text.
 */
#ifndef QUOIT_CLIENT_SQL_BINDER_BINDER_H
#define QUOIT_CLIENT_SQL_BINDER_BINDER_H

#include "client/sql/binder/bound_checks.h"
#include "proto/api/quoit.h"
#include "proto/query/datum.h"

#define BINDER_TEXT_BYTES_MAX (1u << 20) /* holds two IN lists of 10,000 UUIDs */
#define BINDER_TABLES_MAX 16u            /* each may hold pages and caches */
#define BINDER_COLUMNS_MAX 500u          /* of a table or a result; they are searched linearly */

/* What may run on the nodes. It never changes the answer. */
enum binder_pushdown {
    BINDER_PUSH_ALL,
    BINDER_PUSH_FILTERS, /* no table is grouped */
    BINDER_PUSH_NOTHING  /* nor has one a condition, or names an index */
};

struct binder_options {
    const struct quoit_value *parameters;
    size_t n_parameters;
    enum binder_pushdown pushdown;
    size_t target_offset; /* of the bucket that an UPDATE or DELETE writes; 0 in a query */
    bool is_shallow;      /* adds no checks and no reader of times, which would nest it deeper */
    bool is_listing;      /* the table that has an order_by gives its rows in that order */
    /* Runs `sql`, a SELECT of one constant expression. The bytes of *ret are valid until the next
     * call. Returns 0, or a failure, with which the binding ends; `why` then has a sentence. */
    int (*evaluate)(void *ctx, const char *sql, struct datum *ret, char *why, size_t why_bytes);
    void *ctx;
};

struct bound_column {
    const char *text;  /* as an item of a native select: `address.city`, `_key`, `sum(total)` */
    struct slice path; /* packed; empty in a grouped table */
    bool is_stored;    /* the _value of `*`: its text is "*", and SQLite gets the bytes as TEXT */
    bool is_key;       /* SQLite gets quoit_key() of the value, so that a join can look it up */
    size_t probe;      /* the first that sees its values, or 0 */
};

/* A name that was taken as a field, but means something else if no record of the bucket has it. */
struct bound_guess {
    const struct bound_guess *next;
    const char *text; /* these two as in a column, which it need not be */
    struct slice path;
    bool may_be_foreign; /* a field of another table */
    bool may_be_alias, may_be_string;
    size_t column; /* of the result, if an UPDATE assigns a value that is computed from it */
    /* If an UPDATE or DELETE compares it: with these constants and the next fields of its list; */
    const struct decimal_list *numbers;
    size_t n_partners;
    bool has_long_number;
    bool is_computed; /* or in a way that only SQLite knows */
    size_t margin;    /* 1 + the CHECK_MARGIN without whose fault its rounding is harmless; or 0 */
};

/* Its rows are those of the native `SELECT columns FROM from [WHERE where] [GROUP BY group_by]`. */
struct bound_table {
    const char *bucket;
    size_t offset;     /* of that name in the text */
    bool is_target;    /* of an UPDATE or DELETE */
    const char *alias; /* what the statement calls it, for messages */
    const char *from;  /* the bucket, and its USE INDEX */
    /* "": none. SQLite does not check it again. `AND` and two more tests may be appended, and it
     * leaves room for the paths _key, _sort and _value. */
    const char *where;
    const struct quoit_value *parameters; /* of `where`: its strings that have a NUL */
    size_t n_parameters;
    /* A row is a group, and the native planner takes the select with all columns. Otherwise a row
     * is a record, and the first two columns are _key and _sort. */
    bool is_grouped;
    const char *group_by; /* the numbers of the first columns, "1, 2"; "": none */
    const char *order_by; /* the statement's clause, if it could be the table's; else NULL */
    bool is_listing;      /* it is: SQLite does not sort, and must read the table in one pass */
    bool skips_sort_keys; /* of `LEFT JOIN b ON b._key = path`: records with one are no rows */
    const struct bound_column *columns;
    size_t n_columns;
    const struct bound_guess *guesses;
    const struct bound_guess *assigned;    /* the fields that SET reads */
    const struct bound_guess *compared;    /* those whose digits may select a record */
    const struct bound_guess *type_tested; /* those whose type a condition asks for */
    bool has_harmful_skips; /* as in struct bound_check: a record that `where` skips may do harm */
};

struct bound_place;
struct statement;

struct bound_statement {
    const char *sql;
    struct bound_table tables[BINDER_TABLES_MAX];
    size_t n_tables;
    /* The columns of the result. One that is_stored has TEXT or NULL, from such a table column. */
    const char **names;
    bool *is_stored;
    size_t n_columns;
    uint64_t limit; /* of its rows; UINT64_MAX: none; 0 also if SQLite computes it */
    bool has_offset;
    bool sorts_to_limit; /* it has ORDER BY and LIMIT, and no groups */
    uint32_t hash;       /* of a listing: its words and parameters before LIMIT */
    struct bound_check *checks;
    struct bound_probe *probes;
    size_t n_checks, n_probes;
    struct statement **tests;
    size_t n_tests;
    struct bound_place *places;
    size_t n_places;
    struct arena arena;
};

/* Borrows nothing. 0, -ERR_NO_MEMORY, -ERR_BAD_REQUEST or a failure of `evaluate`; each failure
 * fills *mistake but for its size. bound_deinit accepts a statement that has failed. */
int binder_bind(struct bound_statement *s, struct slice text, const struct binder_options *options,
                struct quoit_mistake *mistake);
void bound_deinit(struct bound_statement *s);

/* The SQL function quoit_test(test, value), for test < n_tests: 1, 0, or -1 for NULL. */
int bound_test(const struct bound_statement *s, size_t test, const struct datum *value);

/* Gives the mistake the place in the user's text from which this byte of `sql` came, if any. */
void bound_locate(const struct bound_statement *s, size_t sql_offset,
                  struct quoit_mistake *mistake);

#endif
