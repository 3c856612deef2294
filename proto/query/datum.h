/* datum: one value of a query: a field, a key, a constant, a cell of a row. Pure.
 *
 * A datum borrows its bytes. All data have one order, which ORDER BY, min and max use:
 *
 *     null < false < true < numbers < strings < arrays < objects
 *
 * Numbers compare by their exact values, whatever their types. Strings compare by their bytes,
 * arrays and objects by their text without white space.
 */
#ifndef QUOIT_PROTO_QUERY_DATUM_H
#define QUOIT_PROTO_QUERY_DATUM_H

#include "proto/base/slice.h"

enum datum_type {
    DATUM_NULL, /* also a missing field */
    DATUM_BOOLEAN,
    DATUM_INTEGER,
    DATUM_WIDE,   /* a whole number that int64_t cannot hold */
    DATUM_REAL,   /* may be infinite, and is never NaN */
    DATUM_STRING, /* a key, or a value that is not JSON, need not be UTF-8 */
    DATUM_ARRAY,  /* these two: `bytes` is JSON */
    DATUM_OBJECT,
};

struct datum {
    enum datum_type type;
    /* `bytes` are as a document has them: a string has escapes, an array or object may have white
     * space. A null is written there, and not missing. Never so in an unpacked datum. */
    bool is_raw;
    bool is_rounded; /* a real whose text had more digits than a double keeps; never if unpacked */
    union {
        bool boolean;
        int64_t integer;
        __int128 wide __attribute__((packed, aligned(8)));
        struct {
            double real;
            uint64_t digest; /* if is_rounded: a hash of those digits */
        };
        struct slice bytes;
    };
};

static inline struct datum datum_boolean(bool boolean)
{
    return (struct datum){.type = DATUM_BOOLEAN, .boolean = boolean};
}

/* DATUM_INTEGER, or DATUM_WIDE if it must be. */
static inline struct datum datum_integer(__int128 n)
{
    if (n < INT64_MIN || n > INT64_MAX)
        return (struct datum){.type = DATUM_WIDE, .wide = n};
    return (struct datum){.type = DATUM_INTEGER, .integer = (int64_t)n};
}

/* NaN becomes null. */
static inline struct datum datum_real(double real)
{
    return (struct datum){.type = __builtin_isnan(real) ? DATUM_NULL : DATUM_REAL, .real = real};
}

static inline struct datum datum_string(struct slice bytes)
{
    return (struct datum){.type = DATUM_STRING, .bytes = bytes};
}

/* The type, but DATUM_REAL for all numbers. Conditions compare only data of one class. */
static inline enum datum_type datum_class(const struct datum *d)
{
    return d->type == DATUM_INTEGER || d->type == DATUM_WIDE ? DATUM_REAL : d->type;
}

/* Of a DATUM_INTEGER or DATUM_WIDE. */
static inline __int128 datum_whole(const struct datum *d)
{
    return d->type == DATUM_INTEGER ? d->integer : d->wide;
}

/* The double that is nearest to a number. */
static inline double datum_double(const struct datum *d)
{
    return d->type == DATUM_REAL      ? d->real
           : d->type == DATUM_INTEGER ? (double)d->integer
                                      : (double)d->wide;
}

/* A long integer is one that neither int64_t nor uint64_t holds. Version 0.3 read it as a real. */
static inline bool datum_is_long(const struct datum *d)
{
    return d->type == DATUM_WIDE && (d->wide < 0 || d->wide > UINT64_MAX);
}

/* The datum itself, but the nearest real for a long integer. */
static inline struct datum datum_rounded(const struct datum *d)
{
    return datum_is_long(d) ? datum_real(datum_double(d)) : *d;
}

/* -1, 0 or 1, by the order above. */
int datum_compare(const struct datum *a, const struct datum *b);
/* Whether a string begins with these bytes. */
bool datum_begins(const struct datum *string, struct slice prefix);
/* The datum itself, but an integer for a whole real of 64 bits. Equal data then pack alike, except
 * for a long integer and a real. */
struct datum datum_canonical(const struct datum *d);

/* Hands out the bytes of a string, array or object in pieces, without escapes or white space:
 *     struct datum_pieces pieces = datum_pieces(d);
 *     for (struct slice piece; datum_next_piece(&pieces, &piece);)
 * No piece is empty. One is valid until the next call. */
struct datum_pieces {
    struct datum rest;
    uint8_t character[4];
};

static inline struct datum_pieces datum_pieces(const struct datum *d)
{
    return (struct datum_pieces){.rest = *d};
}

bool datum_next_piece(struct datum_pieces *pieces, struct slice *ret);

/* Appends a datum as JSON on one line: 0 or -ERR_NO_MEMORY. Numbers are as decimal_print writes
 * them. A byte of a string that is not UTF-8 becomes U+FFFD. */
int datum_print(const struct datum *d, struct buf *out);

#endif
