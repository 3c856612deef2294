/* scan_reread_keys: reads again the keys on which the slots' pages disagreed, to complete a page of
 * a strong bucket, a catch-up or a query. Private to server/core.
 *
 * The merge left a placeholder for each such key (scan_merge.h). In a strong bucket the key is read
 * through the leader; in a catch-up by a get that includes the page's source; in a query by a get
 * at its consistency level, whose result must match again. Reading the whole page again would never
 * finish while any of its keys is being written. If a read fails, or the values overflow the page,
 * the page ends before that key.
 */
#ifndef QUOIT_CORE_SCAN_REREAD_KEYS_H
#define QUOIT_CORE_SCAN_REREAD_KEYS_H

#include "server/core/request/scan_merge.h"

/* Copies the page, which borrows from the operation's pages, and begins the reads. */
void scan_resolve_start(struct worker *w, struct op *op, const struct scan_merged *page,
                        struct effects *out);
/* Takes the leader's answer to one read; replies to the client after the last. */
void scan_resolve_recv(struct worker *w, uint64_t cookie, const struct wire_lead_reply *reply,
                       struct effects *out);
void scan_resolve_free(struct worker *w, struct op *op);

#endif
