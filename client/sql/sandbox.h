/* sandbox: connections to SQLite on which a user's text can only compute and read. */
#ifndef QUOIT_CLIENT_SQL_SANDBOX_H
#define QUOIT_CLIENT_SQL_SANDBOX_H

#include "client/sql/temp_vfs.h"

#define SANDBOX_VALUE_BYTES (16 << 20) /* of a value, and of a row that is sorted */

/* Opens an empty temporary database with the limits set. 0 or -ERR_NO_MEMORY. */
int sandbox_open(struct temp_vfs *vfs, sqlite3 **ret);
/* From now on only a SELECT with harmless functions is prepared. */
void sandbox_seal(sqlite3 *db);
/* After a call on `db` has returned the failure `rc`: writes a sentence, and returns -ERR_x. */
int sandbox_failure(const struct temp_vfs *vfs, sqlite3 *db, int rc, char *text, size_t size);

#endif
