/* unsupported: error messages for unsupported SQL features, with what to do instead. Pure. */
#ifndef QUOIT_CLIENT_SELECT_UNSUPPORTED_H
#define QUOIT_CLIENT_SELECT_UNSUPPORTED_H

#include "client/select/lexer.h"

#define UNSUPPORTED_SUBQUERIES                                                                     \
    "subqueries are not supported: run the inner query first, and give its rows to IN (...)"
#define UNSUPPORTED_OFFSET                                                                         \
    "OFFSET is not supported: continue with the page token, or with a condition on the sorted "    \
    "field"
#define UNSUPPORTED_DISTINCT "DISTINCT is not supported: GROUP BY gives each value once"
#define UNSUPPORTED_CASE "CASE is not supported: select the fields, and decide in your program"
#define UNSUPPORTED_JOINS                                                                          \
    "the only join is one LEFT JOIN bucket b ON b._key = path, in which a row without a partner "  \
    "has NULL"

/* A static sentence if the present token, which the parser cannot use, begins such SQL; or NULL. */
const char *unsupported_explain(const struct lexer *l);

#endif
