/* policy: converts the fields of POLICY_TABLE, and `every`, between the public struct and that of
 * the wire. The lists of a policy are left to the caller. Pure. */
#ifndef QUOIT_PROTO_RESULTS_POLICY_H
#define QUOIT_PROTO_RESULTS_POLICY_H

#include "proto/api/quoit.h"
#include "proto/wire/steward_policy.h"

/* It borrows the texts, which may be NULL. */
struct wire_policy policy_to_wire(const struct quoit_policy *p);
/* Copies the texts into the arena. False: no memory. */
bool policy_from_wire(const struct wire_policy *p, struct arena *arena, struct quoit_policy *to);

#endif
