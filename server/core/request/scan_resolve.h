/* scan_resolve: completes a page of a strong bucket, a catch-up or a query. Private to server/core.
 *
 * The merge has left a place for each key on which the slots differ (scan_merge.h). Each such key
 * is read through the leader; in a catch-up by a get that includes the page's source; in a query by
 * a get at its level, whose result must match again. Reading the page again instead would never end
 * while some key of it is always being written. If a read fails, or the values outgrow the page,
 * the page ends before that key.
 */
#ifndef QUOIT_CORE_SCAN_RESOLVE_H
#define QUOIT_CORE_SCAN_RESOLVE_H

#include "server/core/request/scan_merge.h"

/* Copies the page, which borrows from the operation's pages, and begins the reads. */
void scan_resolve_start(struct worker *w, struct op *op, const struct scan_merged *page,
                        struct effects *out);
/* Takes the leader's answer to one read; replies to the client after the last. */
void scan_resolve_recv(struct worker *w, uint64_t cookie, const struct wire_lead_reply *reply,
                       struct effects *out);
void scan_resolve_free(struct worker *w, struct op *op);

#endif
