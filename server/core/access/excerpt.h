/* excerpt: what a node that is no member learns of the access value. Pure.
 *
 * A ring goes whole only to the nodes that it names. Any other node gets it with an *excerpt* in
 * place of the access value: the revoked keys, by which it guards its own links. No user, role,
 * hash or token is in it. A candidate gets the whole value with the first ring that names it.
 *
 * A member must never take an excerpt for the value, also not from a candidate of a version that
 * knows no excerpts and passes its ring on. Members of that version cannot tell one. So a
 * candidate's excerpt counts no changes, and every node that has seen a change refuses it
 * (../ring/ring_next.c). Only a former member is told the true count: it must take the ring to
 * learn that it has been removed, and then stops.
 */
#ifndef QUOIT_CORE_EXCERPT_H
#define QUOIT_CORE_EXCERPT_H

#include "proto/wire/wire.h"

/* The ring as node `to` may have it. *ret borrows from `ring`, and an excerpt from the empty
 * `room`, which stays empty if nothing is left out. 0; -ERR_NOT_YET: `ring` has only an excerpt
 * itself, and `to` needs more; -ERR_BAD_REQUEST or -ERR_NO_MEMORY. */
int excerpt_for(const struct wire_ring *ring, const struct wire_id *to, bool was_member,
                struct buf *room, struct wire_ring *ret);

#endif
