/* plan_index: whether an index fits a condition, and what a lookup in it seeks. Pure. */
#ifndef QUOIT_CLIENT_SELECT_PLAN_INDEX_H
#define QUOIT_CLIENT_SELECT_PLAN_INDEX_H

#include "client/select/select_plan.h"

/* The = or IN of a path that has the fewest constants, or NULL. */
const struct program_instruction *plan_index_list(const struct program *p, struct slice path);
/* Whether all matches are equal at the path. */
bool plan_index_is_fixed(const struct program *p, struct slice path);
/* The scope in which all matches lie, as a key or else as a prefix. False: there is none. */
bool plan_index_scope(const struct program *p, enum index_scope scope, struct range *ret);

/* Whether the condition fixes what a lookup in a global index needs. */
bool plan_index_fits(const struct program *p, const struct index_fields *fields);
/* Chooses the index of the plan's statement. Returns 0, where *ret may be NULL and `why` says the
 * reason; or -ERR_REFUSED with `why`. */
int plan_index_choose(struct select_plan *plan, const struct statement *s,
                      const struct bucket *bucket, const struct bucket_index **ret);
/* Makes the plan a lookup in a global index that fits. 0 or -ERR_NO_MEMORY. */
int plan_index_look_up(struct select_plan *plan, const struct bucket_index *index);

#endif
