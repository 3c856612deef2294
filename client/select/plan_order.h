/* plan_order: finds an order in which records are stored that is the statement's ORDER BY. Pure.
 *
 * Rows that tie in ORDER BY are sorted by key and sort key, ascending. A path that the condition
 * fixes sorts nothing. What remains is served if it is
 *
 *     _key, _sort                       in one direction, by a range bucket or a list of keys
 *     an index's order, _key, _sort     by that index; the two keys have a direction of their own
 */
#ifndef QUOIT_CLIENT_SELECT_PLAN_ORDER_H
#define QUOIT_CLIENT_SELECT_PLAN_ORDER_H

#include "client/select/select_plan.h"

/* Whether a scan of the bucket gives the program's order, and in which direction. */
bool plan_order_by_keys(const struct program *p, uint32_t bucket, struct select_plan_order *ret);
/* The same for an index with this order path, which may be empty. */
bool plan_order_by_index(const struct program *p, struct slice path, struct select_plan_order *ret);
/* Writes `advice` for a plan that sorts its matches, and then takes the first few. */
void plan_order_advise(struct select_plan *plan, const struct bucket *bucket);

#endif
