/* scan_confirm: keeps the records of a scan from crossing zones. Private to server/core.
 *
 * A slot in the coordinator's zone is asked first. The others get the same request, with the digest
 * of that page. One whose page has this digest only says so; any other sends its page. Cursors,
 * floors and feed positions are always a slot's own. So the merge gets the same input as without
 * digests.
 *
 * Without a slot in this zone, all are asked at once: asking in turn would double the latency.
 */
#ifndef QUOIT_CORE_SCAN_CONFIRM_H
#define QUOIT_CORE_SCAN_CONFIRM_H

#include "server/core/request/op.h"

/* True if only one slot is to be asked for now. */
bool scan_confirm_waits(const struct worker *w, const struct op *op);
/* The digest for a request to the slot; 0: none. */
uint64_t scan_confirm_digest(const struct worker *w, struct op *op, uint32_t slot);
/* Puts the records that a reply has confirmed into it. 0, or ERR_NOT_YET: their page is gone, and
 * the slot is to be asked again. */
int scan_confirm_expand(const struct op *op, struct wire_scan_reply *reply);

#endif
