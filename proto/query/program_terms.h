/* program_terms: extracts the top-level conjuncts of a program's condition, for pruning and index
 * selection. Pure.
 *
 * A *term* is a test joined to the whole condition by AND alone, not under OR or NOT. So every term
 * is true for every match. A qualified path has no terms, since the field it refers to varies by
 * record.
 */
#ifndef QUOIT_PROTO_QUERY_PROGRAM_TERMS_H
#define QUOIT_PROTO_QUERY_PROGRAM_TERMS_H

#include "proto/query/index_value.h"
#include "proto/query/program.h"

/* The next term of a path, in the order of the text; NULL at the end. *at is 0 at first. Its
 * constants (program_constant) may be of any class, and null. */
const struct program_instruction *program_next_term(const struct program *p, struct slice path,
                                                    size_t *at);

/* Inclusive bounds of the encoded values (index_value.h) that matches have at a path; each match
 * then has one. IN gives its hull. *ret_is_equality: the bounds are the same. False: the terms say
 * nothing of the kind. */
bool program_range(const struct program *p, struct slice path, struct index_bound *ret_low,
                   struct index_bound *ret_high, bool *ret_is_equality);

#endif
