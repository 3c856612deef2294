/* statement: a parsed SELECT statement. Pure; it knows nothing about the cluster.
 *
 *     SELECT items FROM bucket [[AS] a] [USE INDEX ([name])]
 *       [LEFT [OUTER] JOIN bucket [[AS] b] ON b._key = path]
 *       [WHERE condition] [GROUP BY paths] [ORDER BY item [ASC | DESC], ...]
 *       [LIMIT n [OFFSET m]] [;]
 *
 * A group may also be date_trunc(unit, path) or substr(path, 1, n).
 *
 * Everything that nodes execute is in `program`. Its items are the columns from the bucket's own
 * records, plus those used only for sorting or joining.
 */
#ifndef QUOIT_CLIENT_SELECT_STATEMENT_H
#define QUOIT_CLIENT_SELECT_STATEMENT_H

#include "proto/api/quoit.h"
#include "proto/query/program.h"

#define STATEMENT_COLUMNS_MAX PROGRAM_ITEMS_MAX
/* Values of one IN. In a page token, each key counts as a partition. */
#define STATEMENT_LIST_MAX LIMIT_PARTITIONS_MAX

struct decimal_list;

struct statement_column {
    bool is_joined;
    bool is_stored; /* it is the _value of `*` */
    uint8_t item;   /* of `program` or `joined`; without items, of _key, _sort and _value */
};

struct statement {
    char bucket[LIMIT_NAME_BYTES + 1];
    char other[LIMIT_NAME_BYTES + 1]; /* the bucket after JOIN; "": none */
    char index[LIMIT_NAME_BYTES + 1]; /* "": none is named */
    bool names_index;                 /* it has USE INDEX, with a name or without */
    uint64_t limit;                   /* or PROGRAM_NO_LIMIT */
    uint64_t offset;
    struct program program; /* its bytes lack long lists: see pushdown.h */
    /* With long integers: the program for nodes of 0.3, which need them rounded. */
    struct slice rounded_program;
    bool has_inexact_integer; /* an integer among the constants had to be rounded */
    struct program joined;    /* its items are the columns of the other bucket; may be none */
    uint8_t join_item;        /* the item of `program` that has the other bucket's key */
    uint32_t quoted_paths;    /* bits of the program's paths that were one word in double quotes */
    bool names_joined;        /* GROUP BY or ORDER BY means a joined column: SQLite must run it */
    uint32_t outer_hash;      /* for page tokens: of the statement of SQLite that reads it; or 0 */
    bool uses_number_text;    /* a parameter that is no string has stood for its text */
    const struct decimal_list *rounded; /* the constants that have lost digits in `program` */
    size_t n_columns;
    const char *names[STATEMENT_COLUMNS_MAX];
    struct statement_column columns[STATEMENT_COLUMNS_MAX];
    struct arena arena; /* holds the names and the programs' bytes */
};

/* Borrows nothing. 0, -ERR_NO_MEMORY or -ERR_BAD_REQUEST; each failure fills *mistake but for its
 * size. statement_deinit accepts a statement that has failed. */
int statement_parse(struct statement *s, struct slice text, const struct quoit_value *parameters,
                    size_t n_parameters, struct quoit_mistake *mistake);
void statement_deinit(struct statement *s);

/* The same for what follows WHERE. Sets only `program`, which has no items. */
int statement_parse_condition(struct statement *s, struct slice text,
                              const struct quoit_value *parameters, size_t n_parameters,
                              struct quoit_mistake *mistake);
/* Appends the bytes of that program, for a request. So all its constants must fit one. */
int statement_compile_condition(struct slice text, const struct quoit_value *parameters,
                                size_t n_parameters, struct buf *out,
                                struct quoit_mistake *mistake);

#endif
