/* unsupported: error messages for SQL that neither the native planner nor SQLite runs, with what to
 * do instead. Pure. */
#ifndef QUOIT_CLIENT_SELECT_UNSUPPORTED_H
#define QUOIT_CLIENT_SELECT_UNSUPPORTED_H

#include "client/select/lexer.h"

#define UNSUPPORTED_WRITES "a query only reads: a program runs UPDATE and DELETE with `execute`"

/* A static sentence if the present token, which the parser cannot use, begins such SQL; or NULL. */
const char *unsupported_explain(const struct lexer *l);

#endif
