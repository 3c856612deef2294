/* clean: deletes the stale entries that no query comes across. Private to server/core.
 *
 * A *pass* reads all entries in the partitions that this worker drives, as a lookup does
 * (../request/scan_lookup.h). One begins when a quarter of them are new, and once a day. It keeps
 * nothing on disk: a pass that is cut short leaves stale entries, which change no answer.
 */
#ifndef QUOIT_CORE_CLEAN_H
#define QUOIT_CORE_CLEAN_H

#include "server/core/seam/core.h"

/* As those of index.h. */
void clean_recv_ring(struct worker *w);
uint64_t clean_deadline_ms(const struct worker *w);
void clean_go_on(struct worker *w);
void clean_deinit(struct worker *w);

#endif
