/* buffer_pool: see buffer_pool.h. */
#include "client/library/session/buffer_pool.h"

/* Large buffers grow in these steps, so that a frame with a longer head still fits. */
#define STEP_BYTES ((size_t)64 << 10)

int buffer_pool_reserve(struct buffer_pool *s, struct buf *b, size_t more)
{
    size_t len = b->len + more;

    if (len <= b->cap)
        return 0;
    if (len < BUFFER_POOL_LARGE_BYTES)
        return buf_reserve(b, more);
    for (uint32_t i = s->n; i-- > 0;) { /* the newest is most likely in the cache */
        struct buf spare = s->bufs[i];

        if (spare.cap < len)
            continue;
        s->bufs[i] = s->bufs[--s->n];
        s->bytes -= spare.cap;
        spare.len = b->len;
        slice_put(spare.data, buf_slice(b));
        buffer_pool_release(s, b);
        *b = spare;
        return 0;
    }
    return buf_reserve(b, more + STEP_BYTES - len % STEP_BYTES);
}

void buffer_pool_release(struct buffer_pool *s, struct buf *b)
{
    if (b->cap < BUFFER_POOL_LARGE_BYTES || s->n == BUFFER_POOL_MAX ||
        s->bytes + b->cap > BUFFER_POOL_BYTES_MAX) {
        buf_deinit(b);
        return;
    }
    s->bufs[s->n++] = *b;
    s->bytes += b->cap;
    buf_init(b);
}

void buffer_pool_free_all(struct buffer_pool *s)
{
    while (s->n > 0)
        buf_deinit(&s->bufs[--s->n]);
    s->bytes = 0;
}
