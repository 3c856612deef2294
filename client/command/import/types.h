/* types: what the cells of a row become in its JSON, by --types; and counts of that. Pure.
 *
 * `auto` judges each cell alone (text/typed.h), so a row is stored alike whichever rows come with
 * it. It guesses nothing that could change a value: 1,5 stays text. A column may therefore be
 * mixed, and the counts let the summary say so. A named type makes a cell that does not fit a
 * mistake.
 */
#ifndef QUOIT_CLIENT_TYPES_H
#define QUOIT_CLIENT_TYPES_H

#include "client/command/text/text.h"

#define TYPES_EXAMPLE_BYTES 40u

enum type {
    TYPE_TEXT,
    TYPE_AUTO,
    TYPE_NUMBER,
    TYPE_POINT,
    TYPE_COMMA,
    TYPE_BOOLEAN,
    TYPES
};
/* What a cell became. */
enum became {
    BECAME_NUMBER,
    BECAME_BOOLEAN,
    BECAME_TEXT,
    BECAME_NULL,
    BECAME_KINDS
};

/* Cells of one kind in one column, and the first of them. */
struct types_count {
    uint64_t n, line;
    char example[TYPES_EXAMPLE_BYTES];
};

struct types_column {
    const char *name;
    enum type type;
    struct types_count became[BECAME_KINDS];
    /* Of `auto`: texts that TYPE_POINT or TYPE_COMMA would read, but not TYPE_NUMBER; numbers
     * such as 1.234, which TYPE_COMMA would read as thousands; and those that it would refuse. */
    struct types_count with_point, with_comma, like_thousands;
    uint64_t n_clear_points;
};

struct types {
    const char *option;
    struct types_column *columns; /* NULL without the option */
    size_t n_columns;
    struct text why; /* of the last failure */
};

const char *types_word(enum type type);

/* Checks the text of the option: `auto` and COLUMN=TYPE, with commas between. 0, or
 * -ERR_BAD_REQUEST with `why`. The text must outlive the struct. */
int types_init(struct types *t, const char *option);
/* Gives the columns of a header their types; the names are borrowed. 0, or a code with `why`. */
int types_bind(struct types *t, char *const *names, size_t n_names);
void types_deinit(struct types *t);

/* Whether a cell fits its column. If not, `why` says so. */
bool types_fits(struct types *t, size_t column, struct slice cell);
/* Appends a cell that fits as JSON, and counts it. 0 or -ERR_NO_MEMORY. */
int types_write(struct types *t, size_t column, struct slice cell, uint64_t line, struct buf *out);

#endif
