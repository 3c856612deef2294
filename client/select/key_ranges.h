/* key_ranges: finds the ranges of keys that can match a WHERE condition. Pure.
 *
 * A test of _key changes its outcome only at one of its constants, right after it, or at the end of
 * the keys that have it as a prefix. Between two such boundaries all keys behave alike, so the
 * condition is evaluated once, for the first of them. That covers AND, OR and NOT in any nesting,
 * and uses the evaluator that the nodes use.
 */
#ifndef QUOIT_CLIENT_SELECT_KEY_RANGES_H
#define QUOIT_CLIENT_SELECT_KEY_RANGES_H

#include "proto/order_span.h"
#include "proto/query/program.h"
#include "proto/wire/wire.h"

/* Returns ascending, disjoint ranges that contain the key of every match; there may be none. They
 * borrow from the program and the arena, and no bound exceeds LIMIT_KEY_BYTES. NULL: no memory. */
const struct order_span *key_ranges_find(const struct program *p, struct arena *arena,
                                         size_t *ret_n);

#endif
