/* update_convert: validates a struct quoit_update, and interprets the response to it. Pure. */
#ifndef QUOIT_CLIENT_UPDATE_CONVERT_H
#define QUOIT_CLIENT_UPDATE_CONVERT_H

#include "client/library/session/session.h"

/* Fills op, value and update of *ret, which borrow the program's bytes. Returns why the update is
 * not valid, or NULL. Static. */
const char *update_read(const struct quoit_update *theirs, struct wire_request *ret);
/* The same for an item of a transaction, which may also be a GET or CHECK. Leaves its key. */
const char *update_read_item(const struct quoit_update *theirs, struct wire_txn_item *ret);
/* Must follow either of them if update_reads_fields: compiles the patch into *value, and `where`
 * into update->if_value, both in the arena. 0, or a failure of quoit_update_validate with a
 * sentence. Defined in client/select/field_update.c. */
int update_compile(const struct quoit_update *theirs, struct arena *arena, struct slice *value,
                   struct wire_update *update, char ret_why[SESSION_TEXT_BYTES]);
/* The code of an update that was answered: 0, QUOIT_CONFLICT or QUOIT_NOT_FOUND. */
int update_outcome(const struct session_done *done);
/* Of any request that was answered. */
enum quoit_existed update_existed(const struct session_done *done);
/* Reads the sum in the result of an add. False: it is no number. */
bool update_read_sum(struct slice text, int64_t *ret);

#endif
