/* unsupported: see unsupported.h. */
#include "client/select/unsupported.h"

#define ARITHMETIC "arithmetic is not supported: select the fields, and compute in your program"
#define HYPHEN ARITHMETIC ". A name with a hyphen goes in double quotes, and a date in single ones"
#define PARAMETERS "a parameter is written ?, and parameters have no names or numbers"

static const struct unsupported {
    const char *words;
    bool is_first;    /* only as the first word of the text */
    const char *next; /* only before one of these words; NULL: before any */
    const char *text;
} lacks[] = {
    {"CREATE DROP", true, "INDEX UNIQUE",
     "a query only reads: indexes are created and dropped with `quoit admin index`"},
    {"CREATE DROP ALTER", true, NULL,
     "a query only reads: buckets have no schema, and are created and dropped with `quoit admin "
     "bucket`"},
    {"INSERT UPDATE REPLACE UPSERT MERGE", true, NULL,
     "INSERT and UPDATE are not supported: write records with `quoit put` or `quoit import`"},
    {"DELETE TRUNCATE", true, NULL,
     "DELETE is not supported: select _key, and delete those keys with `quoit del`"},
    {"BEGIN COMMIT ROLLBACK START", true, NULL,
     "a query is not part of a transaction: those are run with `quoit txn`"},
    {"SHOW DESCRIBE", true, NULL,
     "SHOW and DESCRIBE are not supported: `quoit admin bucket list` shows the buckets, and SELECT "
     "* FROM bucket LIMIT 5 some records"},
    {"EXPLAIN", true, NULL,
     "EXPLAIN is not part of a query: use `quoit query --explain`, or the library's explain"},
    {"WITH", true, NULL, UNSUPPORTED_SUBQUERIES},
    {"(", false, "SELECT", UNSUPPORTED_SUBQUERIES},
    {"SELECT", false, NULL, UNSUPPORTED_SUBQUERIES},
    {"HAVING", false, NULL,
     "HAVING is not supported: use ORDER BY with the aggregate and LIMIT, or filter the rows in "
     "your program"},
    {"OFFSET", false, NULL, UNSUPPORTED_OFFSET},
    {"FETCH", false, NULL, "FETCH is not supported: use LIMIT"},
    {"UNION INTERSECT EXCEPT", false, NULL,
     "UNION, INTERSECT and EXCEPT are not supported: join conditions with OR, AND and NOT, or run "
     "two queries"},
    {"JOIN INNER RIGHT FULL CROSS NATURAL USING", false, NULL, UNSUPPORTED_JOINS},
    {"LEFT", false, "JOIN OUTER", UNSUPPORTED_JOINS},
    {"OVER WINDOW FILTER", false, NULL,
     "windows and FILTER are not supported: use GROUP BY and WHERE"},
    {"NULLS", false, NULL,
     "NULLS FIRST and LAST are not supported: NULL sorts lowest, and IS NOT NULL leaves it out"},
    {"COLLATE", false, NULL, "COLLATE is not supported: strings compare by their bytes"},
    {"ILIKE GLOB REGEXP RLIKE SIMILAR MATCH ~", false, NULL,
     "the only pattern is LIKE 'prefix%', in which case counts"},
    {"%", false, "S", PARAMETERS},
    {"-", false, NULL, HYPHEN},
    {"+ * / % ||", false, NULL, ARITHMETIC},
    {"->", false, NULL, "a nested field is written with dots and brackets: address.city, tags[0]"},
    {"&&", false, NULL, "conditions are joined with AND and OR"},
    {"`", false, NULL, "an unusual name goes in double quotes, and a string in single ones"},
    {"$ : @", false, NULL, PARAMETERS},
};

const char *unsupported_explain(const struct lexer *l)
{
    bool is_first = l->taken_end == l->text.data;

    for (size_t i = 0; i < sizeof(lacks) / sizeof(lacks[0]); i++) {
        const struct unsupported *unsupported = &lacks[i];

        if (unsupported->is_first == is_first && lexeme_is_among(l->now, unsupported->words) &&
            (!unsupported->next || lexeme_is_among(lexer_peek(l), unsupported->next)))
            return unsupported->text;
    }
    /* `age+1` is a path and a signed number. Where a value is expected, that is the only thing. */
    if (l->now.kind == LEXEME_NUMBER && l->n_expected > 1 &&
        (l->now.text.data[0] == '+' || l->now.text.data[0] == '-'))
        return l->now.text.data[0] == '-' ? HYPHEN : ARITHMETIC;
    return NULL;
}
