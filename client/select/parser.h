/* parser: shared by the files of the SQL parser. Functions return false after an error. */
#ifndef QUOIT_CLIENT_SELECT_PARSER_H
#define QUOIT_CLIENT_SELECT_PARSER_H

#include "client/select/lexer.h"
#include "client/select/statement.h"
#include "proto/query/program_build.h"

/* A path, with the bucket that it belongs to. */
struct parser_field {
    bool is_joined;
    uint8_t function; /* of scalar.h, applied to it */
    struct path path;
};

/* An item as it is written. Its path is read later: FROM tells which names stand for buckets. */
struct parser_item {
    enum program_item_kind kind; /* ITEM_STORED stands for `*` */
    uint8_t function;
    struct slice text;  /* all of it but the alias */
    struct slice path;  /* its text; for `b.*` the b; empty: there is none */
    struct slice alias; /* without quotes; empty: there is none */
};

/* A column, or what is sorted or joined by. */
struct parser_output {
    enum program_item_kind kind;
    struct parser_field field;
    struct slice text, alias;
};

enum parser_form {
    PARSER_SELECT,
    PARSER_CONDITION,     /* only what follows WHERE */
    PARSER_SENT_CONDITION /* the same, without long lists */
};

struct parser {
    struct lexer lexer;
    struct statement *statement;
    bool lacks_memory;
    enum parser_form form;
    struct program_list *lists; /* by instruction; NULL: long lists are not kept apart */
    struct datum *constants;    /* of the test that is being read; allocated */
    size_t constants_cap;
    const struct quoit_value *parameters;
    size_t n_parameters;
    /* A second pass begins with all from here on zeroed. */
    size_t n_marks;          /* the `?` so far */
    struct slice own, other; /* names that stand for the two buckets in paths; may be empty */
    bool names_member;     /* a path takes the bucket's name for a member, as `.users.city` does */
    bool rounds, has_long; /* long integers become reals; there was one */
    struct parser_item items[STATEMENT_COLUMNS_MAX];
    size_t n_items;
    /* The columns first. One is kept for the join's path. */
    struct parser_output outputs[STATEMENT_COLUMNS_MAX + PROGRAM_ORDERS_MAX + 1];
    size_t n_outputs;
    struct program_order orders[PROGRAM_ORDERS_MAX]; /* by the index of an output */
    size_t n_orders, join_output;
    struct parser_field groups[LIMIT_PROGRAM_PATHS];
    struct path quoted[LIMIT_PROGRAM_PATHS];
    size_t n_groups, n_quoted;
    struct program_builder builder;
};

/* ---- operands.c ---- */
bool parser_fail_memory(struct parser *p);
/* Fails with the builder's sentence unless is_built. */
bool parser_check_built(struct parser *p, bool is_built, struct slice place);
/* Takes the token of a path. */
bool parser_take_path(struct parser *p, struct slice *ret_text);
/* Reads the text of such a token. */
bool parser_read_field(struct parser *p, struct slice text, struct parser_field *ret);
/* Whether a path begins with the name of a bucket that has no alias and no join. Each record then
 * decides what that name stands for: see qualified_paths in program.h. */
bool parser_is_qualified(const struct parser *p, struct slice path);
/* Both, for a clause in which only fields of the first bucket may stand. */
bool parser_take_own_path(struct parser *p, const char *clause, struct path *ret);
bool parser_is_at_constant(const struct parser *p);
/* ret_typed (may be NULL): the text that a parameter has beside its number or boolean, or none. */
bool parser_take_constant(struct parser *p, struct datum *ret, struct slice *ret_typed);
/* The text of a path as a name: one name in quotes loses them, and all else stays as written. */
bool parser_name_path(struct parser *p, struct slice text, struct slice *ret);
/* Takes one name, bare or in quotes of either kind, and gives it without those. */
bool parser_take_alias(struct parser *p, struct slice *ret);

/* ---- condition.c: what follows WHERE ---- */
bool parser_take_condition(struct parser *p);

/* ---- columns.c ---- */
bool parser_take_items(struct parser *p);
/* Makes outputs of the items, once the buckets are known. */
bool parser_name_columns(struct parser *p);
/* Returns the index of an output that is the same, which is added if there is none. */
size_t parser_find_output(struct parser *p, const struct parser_output *output);
/* What follows GROUP BY, and ORDER BY. */
bool parser_take_groups(struct parser *p);
bool parser_take_orders(struct parser *p);

#endif
