/* quota_growth: quotas for patches and scripts. Pure; in quota.c.
 *
 * What they add is known only where they run. So their update carries a bound, and at a full quota
 * it costs nothing.
 */
#ifndef QUOIT_CORE_QUOTA_GROWTH_H
#define QUOIT_CORE_QUOTA_GROWTH_H

#include "proto/wire/wire.h"

bool quota_has_script(struct slice commands);
/* full_bytes: the quota if it is full, or else 0. */
void quota_bound_growth(struct wire_update *update, bool has_script, uint64_t full_bytes);

#endif
