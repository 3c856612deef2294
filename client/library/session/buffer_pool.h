/* buffer_pool: a pool of large buffers for reuse by a busy handle. Pure.
 *
 * malloc returns large blocks to the kernel, and the page faults on a fresh one cost more than the
 * copy that fills it. So an emptied large buffer is kept here for the next large value. The handle
 * frees the pool when it has no requests left.
 */
#ifndef QUOIT_CLIENT_BUFFER_POOL_H
#define QUOIT_CLIENT_BUFFER_POOL_H

#include "proto/base/slice.h"

#define BUFFER_POOL_LARGE_BYTES ((size_t)128 << 10) /* malloc keeps smaller blocks by itself */
#define BUFFER_POOL_BYTES_MAX ((size_t)16 << 20)    /* of all; fits the largest frame */
#define BUFFER_POOL_MAX 16u

struct buffer_pool {
    struct buf bufs[BUFFER_POOL_MAX];
    uint32_t n;
    size_t bytes;
};

/* As buf_reserve. If a pooled buffer fits, b's bytes move there. */
int buffer_pool_reserve(struct buffer_pool *s, struct buf *b, size_t more);
/* As buf_deinit, but keeps a large buffer while there is room for it. */
void buffer_pool_release(struct buffer_pool *s, struct buf *b);
void buffer_pool_free_all(struct buffer_pool *s);

#endif
