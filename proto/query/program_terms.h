/* program_terms: what all matches of a program have in common, for pruning and indexes. Pure.
 *
 * A term is a test that only AND joins to the whole condition: nothing under OR or NOT. So each
 * term is true of each match. A qualified path has none, since each record decides which
 * field it is.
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
