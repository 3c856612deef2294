/* feed_catch_up: lists the records that changed since a given time, one page of a scan at a time,
 * for a change feed's consumer that is too far behind for the in-memory journal
 * (../feed/README.md). Private to server/core.
 *
 * The replicas omit records with a timestamp at or below the consumer's time. So a key that is
 * missing from one page is not necessarily absent on that slot, and a record is accepted only if
 * all pages have the same version of it (scan_merge.h). Any other key is resolved with a get
 * (scan_reread_keys.h).
 *
 * The scan prefers the slot that the consumer follows, and reports the slot that it read as its
 * source. If that is a different one, the consumer knows that it has to catch up once more. A slot
 * on a full node is avoided, unless the consumer asks for that replica.
 *
 * A consumer may also name a timeline and a quorum watermark above its time
 * (../upkeep/feed_timeline.h). The page starts from that watermark, and does not count the replies
 * of slots that have left the timeline or are behind on it. If too few others remain, the page
 * *falls back*: it is read again from the consumer's time. Each page decides for itself, because
 * either way the consumer ends up with all that a majority holds of the page's keys.
 */
#ifndef QUOIT_CORE_FEED_CATCH_UP_H
#define QUOIT_CORE_FEED_CATCH_UP_H

#include "server/core/request/op.h"

/* Sets up op.scan.catch_up. */
void catch_up_take(struct op *op, const struct wire_since *since);
/* The hlc above which the page looks for changes. */
uint64_t catch_up_time(const struct op *op);
/* Keeps what a slot's reply says about the slot. False: its page does not count. */
bool catch_up_recv(struct op *op, uint32_t slot, const struct wire_place *place);
/* Call before slots are asked. True: the page has just fallen back, so all replies are void. */
bool catch_up_falls_back(struct worker *w, struct op *op);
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
