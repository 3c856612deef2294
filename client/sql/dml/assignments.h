/* assignments: turns the values that SET has computed into a record's new value. Pure.
 *
 * A field gets its value as JSON, and NULL is JSON's null. A string that is assigned to `_value` is
 * stored as its bytes, as by a put, unless it replaces a JSON string.
 *
 * Both functions replace the contents of `out`. They return 0, or -ERR_REFUSED or -ERR_NO_MEMORY
 * with a static phrase in *ret_why.
 */
#ifndef QUOIT_CLIENT_SQL_DML_ASSIGNMENTS_H
#define QUOIT_CLIENT_SQL_DML_ASSIGNMENTS_H

#include "client/sql/dml/dml_statement.h"

static inline struct slice dml_cell(const struct quoit_value *row, size_t column)
{
    return slice_of(row[column].text, row[column].text_len);
}

/* Packs the assigned values of a row of the statement's SELECT. */
int assignments_pack(const struct dml_statement *s, const struct quoit_value *row, struct buf *out,
                     const char **ret_why);
/* Applies them to the value that they were computed from. */
int assignments_apply(const struct dml_statement *s, struct slice packed, struct slice value,
                      struct buf *out, const char **ret_why);

#endif
