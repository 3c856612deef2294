/* fast_path: the fast path of a write. See fast_path.c. That of a read is declared in
 * seam/worker.h, because the caller takes part in it. Private to server/core. */
#ifndef QUOIT_CORE_FAST_PATH_H
#define QUOIT_CORE_FAST_PATH_H

#include "server/core/seam/core.h"

/* Each takes its event, or returns false and has changed nothing. */
bool fast_path_write(struct worker *w, const struct event *in, struct effects *out);
bool fast_path_stored(struct worker *w, const struct store_done *done, struct effects *out);

#endif
