/* decimal_text: numbers from text and to text, whatever the locale is. Pure. */
#ifndef QUOIT_PROTO_QUERY_DECIMAL_TEXT_H
#define QUOIT_PROTO_QUERY_DECIMAL_TEXT_H

#include "proto/query/datum.h"

/* A sign, the 39 digits of 2^127, and a NUL. */
#define DECIMAL_TEXT_BYTES 41u

/* Reads the number with which text begins, and returns its length; 0: there is none. Besides those
 * of JSON it takes `+1`, `007`, `.5` and `5.`. Digits alone, below 2^127, are an
 * integer. All else is the nearest double, with ties to even; that of 1e999 is infinite. */
size_t decimal_read(struct slice text, struct datum *ret);

/* Writes a number as JSON that reads as the same value, and returns the length. A real has 15
 * digits or fewer if that is enough, and a point or an exponent: 47.1, 3.0, 1e+21. Infinity is
 * 1e999. */
size_t decimal_print(const struct datum *number, char ret[DECIMAL_TEXT_BYTES]);
/* The same as SQLite casts a number to text. All but an int64_t is a real, rounded to 15 digits:
 * 47.1, 1.0e+21, Inf. */
size_t decimal_print_as_sqlite(const struct datum *number, char ret[DECIMAL_TEXT_BYTES]);

/* True for a number that a double may not hold: an integer beyond int64_t, or a rounded real. */
static inline bool decimal_is_long(const struct datum *d)
{
    return d->type == DATUM_WIDE || d->is_rounded;
}

struct decimal_list {
    const struct decimal_list *next;
    struct datum number;
};

enum decimal_match {
    DECIMAL_DIFFERS,
    DECIMAL_CONFUSED, /* their digits differ, but they are compared as the same double */
    DECIMAL_SAME
};

/* The closest match of a value with any in the list. What is no number differs. */
enum decimal_match decimal_match(const struct datum *d, const struct decimal_list *list);

#endif
