/* type_faults: what a check has met, and its words for the user. Private to type_checks. Pure. */
#ifndef QUOIT_CLIENT_SQL_TYPE_FAULTS_H
#define QUOIT_CLIENT_SQL_TYPE_FAULTS_H

#include "client/sql/type_checks.h"

#define FAULT_EXAMPLE_BYTES 44u

struct fault {
    uint64_t n;                        /* values or pairs; 0: there is no fault */
    uint64_t n_partners;               /* of a join or sort: the values of the other class */
    enum datum_type class;             /* of the subject */
    enum datum_type other;             /* of the partner */
    bool is_constant;                  /* the partner */
    bool is_word;                      /* the subject is a string that spells no number */
    bool is_mixed;                     /* the subjects have several classes */
    const struct check_operand *only;  /* if not NULL, it has both classes */
    bool is_spelling;                  /* both are times */
    char example[FAULT_EXAMPLE_BYTES]; /* a subject, as JSON; may be "" */
};

void fault_keep_example(struct fault *f, const struct datum *subject);
/* is_single: the sentence is about one record, and so has no count. */
void fault_describe(const struct bound_check *c, const struct fault *f, bool is_single,
                    char text[TYPE_CHECKS_TEXT_BYTES]);
/* Adds a sentence about n times whose offset a date_trunc has ignored, if there are any. */
void fault_append_shifted(const struct bound_check *c, uint64_t n,
                          char text[TYPE_CHECKS_TEXT_BYTES]);

#endif
