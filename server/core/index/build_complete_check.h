/* build_complete_check: finds out whether the first build of a global index is complete. Private to
 * server/core.
 *
 * The checkpoints are stored in the index's hidden bucket, under a key shorter than any entry's.
 */
#ifndef QUOIT_CORE_BUILD_COMPLETE_CHECK_H
#define QUOIT_CORE_BUILD_COMPLETE_CHECK_H

#include "server/core/seam/core.h"

#define CHECKPOINTS_KEY "tokens"

/* error: why the checkpoints could not be read, or 0. The call has a unit of work to itself. */
typedef void checkpoints_result_fn(struct worker *w, uint64_t cookie, int error, bool is_built,
                                   struct effects *out);

/* True if this worker knows already that the index with this id is built. It then stays so. */
bool checkpoints_are_built(const struct worker *w, uint32_t index);
/* Finds out by a read that begins after the call. 0: `tell` is called once, and never within this
 * call. Otherwise ERR_NOT_YET if our ring gives the bucket no such global index, ERR_OVERLOADED,
 * ERR_SHUTTING_DOWN or ERR_NO_MEMORY. `bucket` is the indexed one. */
int checkpoints_ask(struct worker *w, uint32_t bucket, uint32_t index, checkpoints_result_fn *tell,
                    uint64_t cookie);

#endif
