/* recent_writes: remembers which writes the slots here held recently, even if newer ones have
 * replaced them.
 *
 * "Superseded" tells a coordinator that a slot never had its write. But the slot may have had it
 * for a moment: a get wrote it back, or a reply was lost, and then a newer write came. A write that
 * a majority has ever held may have been read, and must not reappear under a newer version. So such
 * a slot replies "duplicate" instead (coordinator_put.c).
 *
 * A write is noted when a slot stores it. It may also have come by repair, so it is noted too when
 * the slot shows it to a get, or tells a write-back that it has it. Writes stored while the slot
 * was being filled are not noted: it may have lacked a newer one then. Only the latest writes are
 * remembered, and none over a restart. A slot that is born of a split or a merge remembers what the
 * ended one held, if it has the same number.
 *
 * A delete with a stamp is never noted. It shares token and version with the deletes of other sort
 * keys, and its coordinator must hear of every newer record, so as not to rise above one.
 */
#ifndef QUOIT_CORE_RECENT_WRITES_H
#define QUOIT_CORE_RECENT_WRITES_H

#include "server/core/seam/core.h"

/* Entries per worker, 8 bytes each: more than a second of its writes. */
#define RECENT_WRITES_MAX 65536u

/* A write older than this is no longer in flight, and is not noted when a get reads it. */
#define RECENT_WRITES_MS 10000u

int recent_writes_init(struct worker *w); /* 0 or -ERR_NO_MEMORY */
void recent_writes_deinit(struct worker *w);
void recent_writes_note(struct worker *w, const struct wire_replica *slot, uint64_t token,
                        struct version version);
bool recent_writes_has(const struct worker *w, const struct wire_replica *slot, uint64_t token,
                       struct version version);

#endif
