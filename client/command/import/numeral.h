/* numeral: a number as people and spreadsheets write it, such as +007 or 1.234,5. Pure. */
#ifndef QUOIT_CLIENT_NUMERAL_H
#define QUOIT_CLIENT_NUMERAL_H

#include "proto/slice.h"

/* A longer text is no number that a table holds. */
#define NUMERAL_BYTES_MAX 100u

enum numeral_style {
    NUMERAL_PLAIN, /* 1234.5 */
    NUMERAL_POINT, /* 1,234.5; in these two, blanks or apostrophes may part the thousands too */
    NUMERAL_COMMA  /* 1.234,5 */
};

/* Writes the same digits as a number of JSON, and returns its length. 0: the text is no number of
 * this style, or no double is that large. */
size_t numeral_json(struct slice text, enum numeral_style style,
                    uint8_t ret[NUMERAL_BYTES_MAX + 1]);

#endif
