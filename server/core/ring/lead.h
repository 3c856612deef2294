/* lead: which slots should be the primary of a partition that has a lead tag (`--lead`). Pure.
 *
 * A member matches a lead if it has that tag, or lies in the region of that name. A lead is a
 * preference: if no holder matches, any slot may be the primary. It only selects among READY slots,
 * each of which may lead a term, so it has no effect on quorums or ownership.
 */
#ifndef QUOIT_CORE_LEAD_H
#define QUOIT_CORE_LEAD_H

#include "proto/wire/wire.h"

/* In place of a tag in a request: no lead; the steward chooses it. */
#define LEAD_ANY "any"
#define LEAD_AUTO "auto"

#define LEAD_NEEDS_LEVEL                                                                           \
    "--lead needs level 6: start this version on all nodes, then `quoit admin upgrade 6`"
#define LEAD_UNKNOWN "no node has the tag or region %s of --lead"

/* The lead in force; empty: none. */
struct slice lead_of(const struct wire_ring *ring, uint32_t partition);
/* The lead as the operator has set it: a tag, LEAD_AUTO, or empty. */
struct slice lead_setting(const struct wire_row *row);
/* Applies a tag, LEAD_ANY or LEAD_AUTO to the row. Empty: no change. */
void lead_set(struct wire_row *row, struct slice setting);

/* False for an empty lead. */
bool lead_matches(const struct wire_member *member, struct slice lead);
/* True if some member matches. */
bool lead_is_known(const struct wire_member *members, size_t n, struct slice lead);
/* True if the slot is READY, and its holder matches the lead or no other holder does. */
bool lead_allows(const struct wire_ring *ring, uint32_t partition, uint32_t slot);
/* `slot` if the lead allows it, else one that it allows. */
uint32_t lead_primary(const struct wire_ring *ring, uint32_t partition, uint32_t slot);

#endif
