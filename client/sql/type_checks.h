/* type_checks: judges the values that a statement's checks meet (binder/bound_checks.h). Pure.
 *
 * A value that breaks a check's rule is a *fault*. SQLite still computes what it always has. After
 * the last row, each check with faults gives a warning. Before an UPDATE or DELETE takes a row, it
 * asks whether a fault may have selected the record, or has gone into its new value.
 */
#ifndef QUOIT_CLIENT_SQL_TYPE_CHECKS_H
#define QUOIT_CLIENT_SQL_TYPE_CHECKS_H

#include "client/sql/binder/binder.h"

#define TYPE_CHECKS_TEXT_BYTES 512u

struct type_checks;

/* Borrows the statement. NULL: no memory. */
struct type_checks *type_checks_new(const struct bound_statement *bound);
void type_checks_free(struct type_checks *all); /* accepts NULL */

/* Shows a value, which is not raw, to a probe and those after it. */
void type_checks_note(struct type_checks *all, size_t probe, const struct datum *value);
/* The table that is to be written has moved to another record. */
void type_checks_begin_record(struct type_checks *all);
/* True if the rounding of a compared field may have decided its comparison: for the current record
 * of the table that is to be written, or else for any. */
bool type_checks_may_decide(const struct type_checks *all, const struct bound_guess *field,
                            bool is_of_record);

/* These return true, and fill `text` with a sentence, if there is such a fault. */
bool type_checks_find_harm(const struct type_checks *all, char text[TYPE_CHECKS_TEXT_BYTES]);
bool type_checks_find_warning(const struct type_checks *all, size_t check,
                              char text[TYPE_CHECKS_TEXT_BYTES]);

#endif
