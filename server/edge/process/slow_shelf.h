/* slow_shelf: the last slow requests of this node. Workers add, control reads. Thread-safe.
 *
 * A worker holds the lock only to exchange a pointer, so one that hangs holds up no reader. Nothing
 * is kept over a restart.
 */
#ifndef QUOIT_EDGE_SLOW_SHELF_H
#define QUOIT_EDGE_SLOW_SHELF_H

#include "proto/wire/wire.h"
#include <pthread.h>

/* As many as one answer can have: less than 2 MiB with the longest keys. */
#define SLOW_SHELF_MAX LIMIT_ACTIVITY_ENTRIES

struct slow_shelf {
    pthread_mutex_t lock;
    uint64_t n_added;
    struct wire_slow *entries[SLOW_SHELF_MAX]; /* each in one piece with its bytes */
};

void slow_shelf_init(struct slow_shelf *s);
void slow_shelf_deinit(struct slow_shelf *s);
/* Keeps a copy in place of the oldest entry. Without memory nothing is kept. */
void slow_shelf_add(struct slow_shelf *s, const struct wire_slow *slow);
/* Copies the newest n_max entries of a bucket (0: of all) into the arena, newest first. 0 or
 * -ERR_NO_MEMORY. */
int slow_shelf_read(struct slow_shelf *s, uint32_t bucket, size_t n_max, struct arena *arena,
                    const struct wire_slow **ret, size_t *ret_n);

#endif
