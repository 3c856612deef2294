/* slow_history: this node's most recent slow requests. Workers add them, and the control thread
 * reads them. Thread-safe.
 *
 * A worker holds the lock only to swap a pointer, so a stuck worker blocks no reader. Nothing
 * survives a restart.
 */
#ifndef QUOIT_EDGE_SLOW_HISTORY_H
#define QUOIT_EDGE_SLOW_HISTORY_H

#include "proto/wire/wire.h"
#include <pthread.h>

/* As many as one answer can have: less than 2 MiB with the longest keys. */
#define SLOW_HISTORY_MAX LIMIT_ACTIVITY_ENTRIES

struct slow_history {
    pthread_mutex_t lock;
    uint64_t n_added;
    struct wire_slow *entries[SLOW_HISTORY_MAX]; /* each in one piece with its bytes */
};

void slow_history_init(struct slow_history *s);
void slow_history_deinit(struct slow_history *s);
/* Keeps a copy in place of the oldest entry. Without memory nothing is kept. */
void slow_history_add(struct slow_history *s, const struct wire_slow *slow);
/* Copies the newest n_max entries of a bucket (0: of all) into the arena, newest first. 0 or
 * -ERR_NO_MEMORY. */
int slow_history_read(struct slow_history *s, uint32_t bucket, size_t n_max, struct arena *arena,
                      const struct wire_slow **ret, size_t *ret_n);

#endif
