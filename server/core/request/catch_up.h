/* catch_up: what makes a scan the page of a catch-up (../feed/README.md). Private to server/core.
 *
 * The slots leave out what was stamped at or below the reader's time. So a key that one page lacks
 * is not absent there, and only a record that all pages have in one version stands (scan_merge.h).
 * A get decides about any other key (scan_resolve.h).
 *
 * The page prefers the slot that the reader follows, and names the slot that it has read as its
 * source. If that is another one, the reader knows that it has to catch up once more.
 */
#ifndef QUOIT_CORE_CATCH_UP_H
#define QUOIT_CORE_CATCH_UP_H

#include "server/core/request/op.h"

/* Sets op.required to the slot that is to be the source, or to 0. Call when op.entry is new. */
void catch_up_choose(const struct worker *w, struct op *op);
/* True if only the source is wanted, or the reader knows the partition's keys from another area. */
bool catch_up_probes(const struct op *op);
/* Answers a probe whose keys go on in another partition with the bounds of the first, and asks no
 * slot: a partition without a quorum must not hide the next. False: it is no such probe. */
bool catch_up_tells_bounds(struct worker *w, struct op *op, struct effects *out);
/* Adds the feed and the filter to a request for a slot's page. */
void catch_up_ask(const struct op *op, struct wire_scan *scan);
/* True while the chosen slot is worth waiting for, although enough others have answered. */
bool catch_up_waits(const struct worker *w, const struct op *op);
/* Call with enough pages, before they are merged. Sets the source, and op.required to its slot.
 * False: the operation has ended, as a probe or with an error. */
bool catch_up_goes_on(struct worker *w, struct op *op, struct effects *out);

#endif
