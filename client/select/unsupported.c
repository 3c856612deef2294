/* unsupported: see unsupported.h. */
#include "client/select/unsupported.h"

#define HYPHEN "a name with a hyphen goes in double quotes, and a date in single ones"
#define INSERTS "INSERT is not supported: write records with `quoit put` or `quoit import`"
#define PARAMETERS "a parameter is written ?, and parameters have no names or numbers"

static const struct unsupported {
    const char *words;
    bool is_first;    /* only as the first word of the text */
    const char *next; /* only before one of these words; NULL: before any */
    const char *text;
} lacks[] = {
    {"CREATE DROP", true, "INDEX UNIQUE",
     "indexes are created and dropped with `quoit admin index`"},
    {"CREATE DROP ALTER", true, NULL,
     "buckets have no schema, and are created and dropped with `quoit admin bucket`"},
    {"INSERT REPLACE UPSERT MERGE", true, NULL, INSERTS},
    {"INSERT", false, "INTO", INSERTS}, /* after WITH */
    {"UPDATE DELETE", true, NULL, UNSUPPORTED_WRITES},
    {"TRUNCATE", true, NULL, "TRUNCATE is not supported: use DELETE FROM bucket"},
    {"BEGIN COMMIT ROLLBACK START", true, NULL,
     "a query is not part of a transaction: those are run with `quoit txn`"},
    {"SHOW DESCRIBE", true, NULL,
     "SHOW and DESCRIBE are not supported: `quoit admin bucket list` shows the buckets, and SELECT "
     "* FROM bucket LIMIT 5 some records"},
    {"EXPLAIN", true, NULL,
     "EXPLAIN is not part of a query: use `quoit query --explain`, or the library's explain"},
    {"FETCH", false, NULL, "FETCH is not supported: use LIMIT"},
    {"%", false, "S", PARAMETERS},
    {"&&", false, NULL, "conditions are joined with AND and OR"},
    {"`", false, NULL,
     "a name goes in double quotes, not in backticks: write \"odd name\", or 'text' for a string"},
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
    if (slice_begins(l->now.text, slice_str("-")) && l->now.text.data == l->taken_end &&
        !is_first && l->n_expected > 1)
        return HYPHEN;
    return NULL;
}
