/* lacks: the SQL that selects do not have, and what to do instead. Pure. */
#ifndef QUOIT_CLIENT_SELECT_LACKS_H
#define QUOIT_CLIENT_SELECT_LACKS_H

#include "client/select/lexer.h"

#define LACKS_SUBQUERIES                                                                           \
    "subqueries are not supported: run the inner query first, and give its rows to IN (...)"
#define LACKS_OFFSET                                                                               \
    "OFFSET is not supported: go on with the page token, or with a condition on the sorted field"
#define LACKS_DISTINCT "DISTINCT is not supported: GROUP BY gives each value once"
#define LACKS_CASE "CASE is not supported: select the fields, and decide in your program"
#define LACKS_JOINS                                                                                \
    "the only join is one LEFT JOIN bucket b ON b._key = path, in which a row without a partner "  \
    "has NULL"

/* A static sentence if the present token, which the parser cannot use, begins such SQL; or NULL. */
const char *lacks_explain(const struct lexer *l);

#endif
