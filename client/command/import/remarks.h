/* remarks: counts what an import has left out, or may have misread, without refusing a line. Pure.
 *
 * Each kind has a count, its first line, and the names of what it concerns. Unlike the notes of
 * look.h, remarks cover the whole file, so the summary tells them.
 */
#ifndef QUOIT_CLIENT_REMARKS_H
#define QUOIT_CLIENT_REMARKS_H

#include "proto/slice.h"

#define REMARK_NAMES_BYTES 200u

enum remark_kind {
    REMARK_TITLE,     /* a row above the header, or above the first record */
    REMARK_OUTER,     /* a member beside the array that has the records */
    REMARK_LEFT_OUT,  /* a record with members, or cells without a name, that are not stored */
    REMARK_SHORT,     /* a row with fewer cells than the header */
    REMARK_SWALLOWED, /* a row with a quoted cell whose lines look like rows */
    REMARK_BLANK,     /* a row whose key or sort key has a blank at an end */
    REMARK_NO_VALUE,  /* an object whose missing value is taken as empty */
    REMARK_TOTAL,     /* a row whose key is a word like Total */
    REMARK_KINDS
};

struct remark {
    uint64_t n, first_line;
    char names[REMARK_NAMES_BYTES]; /* "a, b", for people; ends in "..." if there are more */
};

struct remarks {
    uint64_t line; /* that is being read */
    struct remark of[REMARK_KINDS];
};

void remarks_add(struct remarks *r, enum remark_kind kind);
/* Adds a name to those of the kind, unless it is among them. Counts nothing. */
void remarks_name(struct remarks *r, enum remark_kind kind, struct slice name);

#endif
