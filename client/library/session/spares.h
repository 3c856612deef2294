/* spares: large buffers that a busy handle uses again. Pure.
 *
 * malloc returns large blocks to the kernel, and the page faults of a new one cost more than the
 * copy that fills it. So a large buffer that has become empty waits here for the next large value.
 * The handle frees all spares when it has no request left.
 */
#ifndef QUOIT_CLIENT_SPARES_H
#define QUOIT_CLIENT_SPARES_H

#include "proto/base/slice.h"

#define SPARES_LARGE_BYTES ((size_t)128 << 10) /* malloc keeps smaller blocks by itself */
#define SPARES_BYTES_MAX ((size_t)16 << 20)    /* of all; fits the largest frame */
#define SPARES_MAX 16u

struct spares {
    struct buf bufs[SPARES_MAX];
    uint32_t n;
    size_t bytes;
};

/* As buf_reserve. If a spare fits, b's bytes move there. */
int spares_reserve(struct spares *s, struct buf *b, size_t more);
/* As buf_deinit, but keeps a large buffer while there is room for it. */
void spares_give(struct spares *s, struct buf *b);
void spares_free_all(struct spares *s);

#endif
