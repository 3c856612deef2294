/* passes: shared by the files of the binder.
 *
 * A failure jumps back to binder_bind, so no function here returns one, and no pass sees half a
 * tree. For that, all memory belongs to the binder or to its statement, never to a local variable.
 */
#ifndef QUOIT_CLIENT_SQL_BINDER_PASSES_H
#define QUOIT_CLIENT_SQL_BINDER_PASSES_H

#include <setjmp.h>

#include "client/select/lexer.h"
#include "client/select/statement.h"
#include "client/sql/binder/tree.h"
#include "proto/base/err.h"

#define BINDER_COMPARISONS "= == != <> < <= > >="
/* Words that end an item or a table, and so are no alias without AS. */
#define BINDER_CLAUSES "WHERE GROUP HAVING ORDER LIMIT OFFSET FETCH UNION INTERSECT EXCEPT"
#define BINDER_JOINS "USE LEFT JOIN INNER RIGHT FULL CROSS NATURAL ON USING"

struct bound_place {
    size_t sql_offset, offset, len;
};

struct binder {
    struct lexer lexer;
    const struct binder_options *options;
    struct bound_statement *bound;
    jmp_buf failure;
    int code;
    struct arena arena; /* of the tree */
    struct buf out;     /* texts that are being written, the innermost last */
    size_t depth, n_steps, n_marks, n_ids, probed_bytes, tests_cap, places_cap;
    size_t checks_cap, probes_cap;
    bool is_native;       /* the native parser takes the text, so its reading of a word holds */
    bool begins_natively; /* or it takes all that comes before HAVING */
    bool is_in_where;
    struct statement probe;
    struct subquery *top;
    struct arm *arms;  /* all of them */
    size_t n_expanded; /* expressions, with those of a CTE counted at each use */
};

/* ---- binder_support.c ---- */
_Noreturn void binder_end(struct binder *b, int code);
#define binder_fail(b, place, ...)                                                                 \
    (lexer_fail(&(b)->lexer, place, __VA_ARGS__), binder_end(b, -ERR_BAD_REQUEST))
/* Fails for NULL. */
void *binder_check(struct binder *b, void *allocated);
/* Zeroed, and freed with the tree. */
void *binder_alloc(struct binder *b, size_t bytes);
/* The copy has a NUL behind it. */
struct slice binder_copy(struct binder *b, struct slice s);
/* A copy that lives as long as the bound statement. */
const char *binder_keep(struct binder *b, struct slice s);
/* These bound the time and the stack: for each turn of a search, and around a recursion. */
void binder_step(struct binder *b);
void binder_enter(struct binder *b, struct slice place);
void binder_leave(struct binder *b);
/* Append to `out`. binder_cut takes away what was appended since it had this length. */
void binder_put(struct binder *b, const char *text);
void binder_put_slice(struct binder *b, struct slice text);
void binder_put_number(struct binder *b, const char *before, size_t n);
void binder_put_quoted(struct binder *b, struct slice text);
struct slice binder_cut(struct binder *b, size_t start);

/* ---- expr.c ---- */
struct expr *expr_new(struct binder *b, enum expr_kind kind, struct slice place);
/* Appends an operand, and returns `e`. */
struct expr *expr_add(struct expr *e, const char *before, struct expr *operand);
size_t expr_count(const struct expr *e);
/* What an alias stands for; any other expression itself. */
struct expr *expr_unaliased(struct expr *e);
bool expr_calls(const struct expr *e, const char *names);
/* Whether it is a field, or _key, of a bucket; also through aliases and subqueries. */
bool expr_is_field(struct expr *e);
bool expr_is_key(struct expr *e);
/* Whether it is the column `value` or `atom` of a json_each or json_tree. */
bool expr_is_element(const struct expr *e);
/* Whether it is a ->>, or a json_extract of one path. */
bool expr_is_extraction(const struct expr *e);
/* signs: the operators, with spaces between them. */
bool expr_is_operator(const struct expr *e, const char *signs);
/* Whether SQLite makes 1, 0 or NULL of it. */
bool expr_is_truth(const struct expr *e);
bool expr_is_constant(const struct expr *e);
bool expr_has_collation(struct binder *b, struct expr *e);
bool expr_equal(struct binder *b, struct expr *x, struct expr *y);
bool expr_word_is_among(struct slice word, const char *words);
struct item *expr_arm_item(const struct arm *arm, size_t index);

/* ---- parse_token.c, parse_operand.c, parse_expr.c, parse_query.c ---- */
void parse_need(struct binder *b, const char *word);
/* Takes a sequence of keywords with single spaces, or nothing. */
bool parse_words(struct binder *b, const char *words);
/* Takes the first of these sequences, which end with NULL, that is there. Returns it, or NULL. */
const char *parse_choice(struct binder *b, const char *const *choices);
/* The bytes of the name, bare or quoted, with which a token begins. */
size_t parse_name_len(struct slice text);
struct slice parse_unquoted(struct binder *b, struct slice name);
struct slice parse_name(struct binder *b);
/* NULL: none is here. */
struct expr *parse_literal(struct binder *b);
bool parse_is_at_query(const struct binder *b);
/* Takes DISTINCT or ALL, and returns true for the first. */
bool parse_distinct(struct binder *b);
struct expr *parse_operand(struct binder *b);
struct expr *parse_window(struct binder *b);
struct expr *parse_expr(struct binder *b);
/* Appends expressions with commas between them. */
struct expr *parse_list(struct binder *b, struct expr *to, const char *before);
struct expr *parse_terms(struct binder *b, bool has_directions);
struct subquery *parse_query(struct binder *b);
struct subquery *parse_statement(struct binder *b);

/* ---- hints.c: refuses what SQLite would misread, or reject without advice ---- */
_Noreturn void hints_fail_here(struct binder *b);
void hints_check_operand(struct binder *b);
void hints_check_condition(struct binder *b, const struct expr *e);
/* For an expression whose operands are resolved. */
void hints_check_expr(struct binder *b, const struct expr *e);

/* ---- names.c, resolve.c, predicates.c, coercions.c, grouping.c ---- */
/* Where an expression stands. */
struct scope {
    struct subquery *query;
    struct arm *arm;   /* NULL in LIMIT */
    struct item *item; /* of which it is a part, or NULL */
    bool sees_aliases, takes_aggregates;
    bool takes_path; /* the native grammar has a path here */
};

struct slice names_path_of(struct binder *b, struct slice name);
struct source *names_find_source(struct binder *b, const struct arm *arm, struct slice name);
struct item *names_find_alias(struct binder *b, const struct arm *arm, const struct expr *e);
void names_add_item(struct binder *b, struct arm *arm, struct item *item);
void names_expand_star(struct binder *b, struct arm *arm, const struct item *star);
/* Returns the path without its qualifier, if the name is one. */
struct slice names_resolve(struct binder *b, const struct scope *scope, struct expr *e);
/* Whether a name has become a step into a computed value. It ends with that value and a path. */
bool names_is_extract(const struct expr *e);
void resolve_query(struct binder *b, struct subquery *q);
/* Gives a predicate whose operands are resolved its meaning. */
void predicates_bind(struct binder *b, struct expr *e);
/* Notes a use of the fields from which an expression is computed. */
void predicates_mark(struct binder *b, struct expr *e, enum field_use use);
/* Notes a bare name that may be a string without its quotes; and those among the operands. */
void predicates_mark_word(struct binder *b, struct expr *e);
void predicates_mark_words(struct binder *b, const struct expr *e);
/* What the source's ON sets equal to its _key, if it says nothing else; or NULL. */
struct expr *predicates_key_partner(const struct source *s);
/* Whether the expression compares this operand by SQLite's rules. */
bool coercions_compares(const struct expr *e, const struct expr *operand);
/* Sets the coercions of the operands, if the expression compares them. */
void coercions_choose(const struct expr *e);
/* The term of GROUP BY that is this expression, without its alias; or NULL. */
struct expr *grouping_find(struct binder *b, const struct arm *arm, struct expr *e);
void grouping_check(struct binder *b, const struct arm *arm);

/* ---- times.c ---- */
/* Whether the expression is a date function that reads this operand as a time. */
bool times_is_argument(const struct expr *call, const struct expr *x);
void times_emit_argument(struct binder *b, const struct expr *call, struct expr *x);
/* Whether a date function in it gives NULL for a time. It then needs a check, and is not folded. */
bool times_has_unreadable(struct binder *b, struct expr *constant);

/* ---- native.c: text for the native planner; push_*.c ---- */
void native_put_literal(struct binder *b, const struct expr *e);
void native_put_test(struct binder *b, const struct expr *test, const char *subject);
/* Whether the native parser takes a text. native_takes cuts it from `out`. */
bool native_parses(struct binder *b, struct slice text, size_t n_parameters);
bool native_may_probe(const struct binder *b);
bool native_takes(struct binder *b, size_t start);
/* Returns the number for quoit_test. */
size_t native_add_test(struct binder *b, const struct expr *test);
void native_add_table(struct binder *b, struct source *s);
size_t native_column(struct binder *b, struct source *s, const struct field *f, bool is_key);
struct bound_guess *native_list_field(struct binder *b, const struct bound_guess **list,
                                      const struct field *f);
void native_add_guesses(struct binder *b, const struct source *s);
void native_finish_table(struct binder *b, const struct source *s);
/* Whether the joins before `until`, or any for NULL, may put NULLs in the source's place. */
bool push_is_nullable(const struct source *s, const struct source *until);
void push_filters(struct binder *b, const struct arm *arm);
void push_groups(struct binder *b, struct arm *arm);
/* For the outermost query, which has an ORDER BY and a LIMIT. */
void push_order(struct binder *b, struct subquery *q);

/* ---- index_joins.c ---- */
void index_joins(struct binder *b);
/* Whether a conjunct is about this source alone. */
bool index_joins_is_guard(const struct expr *e, const struct source *s);

/* ---- emit_expr.c, emit_query.c: text for SQLite ---- */
/* Writes nothing for NULL. */
void emit_between(struct binder *b, const char *before, struct expr *e, const char *after);
/* The same for a second mention, which its probes are not to count. */
void emit_again(struct binder *b, const char *before, struct expr *e, const char *after);
void emit_query(struct binder *b, const struct subquery *q);

/* ---- assigned.c ---- */
/* For the select of an UPDATE, before its names are resolved. */
void assigned_keep_booleans(struct binder *b, const struct subquery *q);
/* For a resolved value that is stored, or put into JSON. */
void assigned_keep_elements(struct binder *b, struct expr *e);
/* True if the value of this operand may become that of the expression, or a part of it. */
bool assigned_passes_on(const struct expr *e, const struct expr *operand);

/* ---- place_checks.c and the check_*.c: see bound_checks.h ---- */
#define CHECKS_INTEGER_OPERATORS "% & | << >> ~"
#define CHECKS_OPERATORS "+ - * / " CHECKS_INTEGER_OPERATORS
#define CHECKS_NUMBER_CALLS                                                                        \
    "ABS ROUND SIGN TOTAL CEIL CEILING FLOOR TRUNC MOD POW POWER SQRT EXP LN LOG LOG2 LOG10 "      \
    "DEGREES RADIANS SIN COS TAN ASIN ACOS ATAN ATAN2 SINH COSH TANH ASINH ACOSH ATANH"
#define CHECKS_TEXT_CALLS "REPLACE UPPER LOWER TRIM LTRIM RTRIM SUBSTR SUBSTRING"

/* An expression that needs checks, and where it stands. */
struct site {
    const struct expr *whole;
    const struct arm *arm;
    const struct expr *alternatives; /* the outermost OR or CASE above it, or NULL */
    unsigned harm;                   /* as in struct bound_check */
    bool is_conjunct;                /* only AND and OR lie between it and WHERE or ON */
    bool is_negated;                 /* it is part of a condition under NOT */
    bool is_per_record;              /* it is in an item of a subquery that names the target */
    bool is_assigned;                /* it is part of what SET assigns */
    bool is_stored;                  /* and if it is null, SET stores a null */
    bool is_term;                    /* it is an operand of +, -, * or / */
    size_t column;                   /* of the result, if it is assigned */
    size_t margin;                   /* as in struct bound_guess */
};

/* For a resolved WHERE, ON or HAVING. */
void checks_note_type_tests(struct binder *b, struct expr *e);
/* After pushdown. */
void checks_place(struct binder *b);
/* The harm of a condition under NOT. */
unsigned checks_negated(unsigned harm);

/* For any expression. The site's `whole` is still its parent, if it has one. Sets the site's
 * `margin` for the operands. */
void checks_digits(struct binder *b, struct site *at, struct expr *e);
void checks_compare(struct binder *b, struct site at, struct expr *e);
/* compound: the query whose item `e` names, if it has several arms; else NULL. */
void checks_sort(struct binder *b, const struct site *at, struct expr *e,
                 const struct subquery *compound);
/* For an arm after INTERSECT or EXCEPT. */
void checks_set_operation(struct binder *b, const struct site *at, const struct arm *arm);
/* Whether SQLite may look up rows by this operand of an equality, so that it must stay bare. */
bool checks_may_be_sought(const struct site *at, const struct expr *e);

/* The end of the CAST that computes a value, such as " AS TEXT)"; or NULL. */
const char *checks_cast_of(const struct expr *e);
/* A CAST says that the user means it. */
bool checks_is_cast(const struct expr *e);
/* The classes that its values may have, as in struct bound_check. */
unsigned checks_classes_of(const struct expr *e);
/* The result is valid until the next call. The functions after it add probes to that check. */
struct bound_check *checks_add(struct binder *b, const struct site *at, enum check_rule rule,
                               const struct expr *subject, const struct expr *partner);
void checks_probe(struct binder *b, const struct arm *arm, struct expr *e, enum probe_role role,
                  unsigned outcomes);
void checks_probe_field(struct binder *b, struct field *f, bool is_key, enum probe_role role);
void checks_probe_item(struct binder *b, const struct arm *arm, size_t index, enum probe_role role);
void checks_probe_items(struct binder *b, const struct subquery *q, size_t index,
                        enum probe_role role);
void checks_trace(struct binder *b, const struct arm *arm, struct expr *e, enum probe_role role);

#endif
