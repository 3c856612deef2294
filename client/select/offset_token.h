/* offset_token: the page token of a select with OFFSET. Pure.
 *
 * OFFSET skips its rows once, so a select that continues from a token skips none. Only if the
 * earlier one ended before it had skipped them all does its token begin with the number that is
 * left, and a dot. The walk's token follows, which never begins with a digit.
 */
#ifndef QUOIT_CLIENT_SELECT_OFFSET_TOKEN_H
#define QUOIT_CLIENT_SELECT_OFFSET_TOKEN_H

#include "proto/base/slice.h"

/* Returns the walk's token; NULL for NULL. A damaged one is left for the walk to refuse. */
const char *offset_token_read(const char *token, uint64_t offset, uint64_t *ret_n_to_skip);
/* Turns the walk's *token, which may be NULL, into the select's. 0 or -ERR_NO_MEMORY. */
int offset_token_write(const char **token, uint64_t n_to_skip, struct buf *room);

#endif
