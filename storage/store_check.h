/* store_check: the checks that every engine makes before it accepts an operation. Pure. */
#ifndef QUOIT_STORAGE_STORE_CHECK_H
#define QUOIT_STORAGE_STORE_CHECK_H

#include "storage/store.h"

/* 0, or an error that the caller should have caught earlier: -ERR_KEY_TOO_LARGE, -ERR_KEY_EMPTY,
 * -ERR_VALUE_TOO_LARGE, -ERR_BAD_REQUEST. */
int store_check_op(const struct store_op *op);
int store_check_record(const struct key *key, const struct state *state);
/* 0, or -ERR_BAD_REQUEST: an interval that is not as store.h says. It may be empty. */
int store_check_range(const struct store_range *range);

#endif
