/* recent_writes: remembers which writes this worker's slots held recently, even if newer ones have
 * replaced them.
 *
 * "Superseded" tells a coordinator that a slot never had its write. But the slot may have had it
 * briefly: a get wrote it back, or a reply was lost, and then a newer write arrived. A write that a
 * majority has ever held may have been read, and must not reappear under a newer version. So such a
 * slot replies "duplicate" instead (coordinator_put.c).
 *
 * A write is recorded when a slot stores it. It may also have arrived by repair, so it is also
 * recorded when the slot returns it to a get, or tells a write-back that it has it. Writes stored
 * while the slot was being filled are not recorded, because it may have lacked a newer one then.
 * Only the latest writes are remembered, and none across a restart. A slot created by a split or
 * merge remembers what the old slot held, if it has the same number.
 *
 * A delete with an explicit timestamp is never recorded. It shares its hash token and version with
 * the deletes of other sort keys, and its coordinator must learn of every newer record, so that it
 * does not restamp above one.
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
