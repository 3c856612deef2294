/* delete_stale_entries: deletes stale global index entries that no query comes across. Private to
 * server/core.
 *
 * A *pass* reads all entries in the partitions that this worker drives, as a lookup does
 * (../request/scan_global_index.h). It keeps no state on disk: an interrupted pass leaves stale
 * entries, which affect no result. Each index has a pass once a day, and besides:
 *
 *     without an order   when a quarter of this worker's entries are new
 *     with an order      when its change mark is newer than the last pass
 *
 * The stale entries of an ordered index lie together, in front of the listings that would have to
 * pass them, and the new entries may go to other workers. So indexers that have seen records change
 * put a *change mark*, an empty record under CHANGE_MARK_KEY, and these passes take no pauses.
 */
#ifndef QUOIT_CORE_DELETE_STALE_ENTRIES_H
#define QUOIT_CORE_DELETE_STALE_ENTRIES_H

#include "server/core/seam/core.h"

#define CHANGE_MARK_KEY "changed" /* in the hidden bucket; by its length it is no entry */

/* As those of index.h. */
void stale_entries_recv_ring(struct worker *w);
uint64_t stale_entries_deadline_ms(const struct worker *w);
void stale_entries_go_on(struct worker *w);
void stale_entries_deinit(struct worker *w);

#endif
