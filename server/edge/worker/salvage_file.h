/* salvage_file: carries out EFFECT_SAVE, by appending records to LOAD_SALVAGE_FILE in the data
 * directory.
 *
 * Each line is that of `quoit export --jsonl`, with the bucket, the time of the write, and
 * "deleted" in place of a value. Only the node's user may read the file. The node never reads it,
 * and opens it anew for each append, so an operator may move or remove it at any time.
 */
#ifndef QUOIT_EDGE_SALVAGE_FILE_H
#define QUOIT_EDGE_SALVAGE_FILE_H

#include "server/core/seam/event.h"

struct worker_loop;

/* 0: EVENT_STORED follows, after the sync on a thread of libuv's pool. Or -ERR_NO_MEMORY. */
int salvage_file_append(struct worker_loop *wl, const struct effect *e);

#endif
