/* bound_checks: where a bound statement lets values meet whose types SQLite would not mind.
 *
 * A *check* is one comparison or conversion of the user's. Its *probes* show it the values: in the
 * statement as quoit_check(x, probe), which yields x, or in a table as its rows are read.
 *
 *     WHERE a < b + 1       WHERE quoit_check(s0.c2, 3) < quoit_check(quoit_check(s0.c3, 1) + 1, 2)
 *
 * place_checks.c makes them, and ../type_checks.h judges the values.
 */
#ifndef QUOIT_CLIENT_SQL_BINDER_BOUND_CHECKS_H
#define QUOIT_CLIENT_SQL_BINDER_BOUND_CHECKS_H

#include "proto/query/decimal_text.h"

/* What a check demands of the values that are not null. */
enum check_rule {
    /* One type, and times of one spelling, */
    CHECK_COMPARE, /* in each pair of a subject and a partner */
    CHECK_TEST,    /* the same, where another type gives NULL */
    CHECK_JOIN,    /* among all subjects and partners, since a join does not form all pairs */
    CHECK_SORT,    /* among all subjects */
    /* A subject that is */
    CHECK_SUM,       /* a number */
    CHECK_NUMBER,    /* a number, a boolean, or a string that spells a number */
    CHECK_INTEGER,   /* the same, without a fraction */
    CHECK_CONDITION, /* as for CHECK_NUMBER */
    CHECK_TEXT,      /* no array or object */
    CHECK_KEY,       /* a string or an integer */
    CHECK_TIME,      /* such that the result is not null, unless a partner is */
    CHECK_DEFINED,   /* the same, for a divisor or the last argument of a function of numbers */
    CHECK_EXACT,     /* a real, or such that the result is none: integers have not overflowed */
    CHECK_DIGITS,    /* JSON, in which the result is no number with more digits than a double */
    /* Not so close to its partner that rounding may decide their order. The results are the terms
     * of both. That matters only with a long constant, or field: see struct bound_guess. */
    CHECK_MARGIN
};

/* Bits: wrong values of a condition. */
enum check_harm {
    HARM_TRUE = 1,
    HARM_FALSE = 2,
    HARM_NULL = 4,
    HARM_ALL = 7
};

/* A constant partner that is a time. */
struct check_time {
    const struct check_time *next;
    struct slice text;
    unsigned outcomes; /* of enum time_outcome */
};

struct check_operand {
    const char *text;  /* as the user wrote it; NULL: there is none */
    bool has_any_type; /* it depends on the record */
};

struct bound_check {
    enum check_rule rule;
    const char *text; /* as the user wrote it */
    struct check_operand subject, partner;
    /* The wrong values that may make an UPDATE or DELETE write a record, or store another value. */
    unsigned harm;
    bool is_per_record;     /* it is evaluated anew for each record that may be written */
    bool is_pair;           /* it has one partner, which SQLite may evaluate first */
    bool is_of_elements;    /* its partners, or results, are the elements of an array */
    bool has_long_constant; /* of CHECK_MARGIN */
    unsigned traced;        /* bits by probe_role: a table probes them, so an index may hide them */
    /* Of the constant partners, which have no probes. Classes are bits by datum_class. */
    unsigned classes;
    unsigned excused; /* classes of a subject for which the user has offered an alternative */
    unsigned outcomes;
    const struct check_time *times;
    const struct decimal_list *numbers; /* of CHECK_DIGITS: if any, only these meet the result */
    uint8_t unit;                       /* of a date_trunc: enum scalar_function; else 0 */
};

enum probe_role {
    PROBE_SUBJECT,
    PROBE_PARTNER,
    PROBE_RESULT, /* of a function or arithmetic. That of min or max ends a group */
    PROBE_GROUP   /* ends it earlier, before HAVING may drop it */
};

/* Probes are numbered from 1. An expression or a column names the first of its own, or 0. */
struct bound_probe {
    size_t check;
    size_t next; /* of the same values */
    enum probe_role role;
    unsigned outcomes; /* of a partner */
    bool is_per_record;
    bool is_type_tested; /* it sees a table's values before a type test has chosen among them */
};

#endif
