/* spares: keeps freed blocks of one size for reuse. malloc caches only seven of a size for a
 * thread, which is less than one pipeline of requests. Zero is empty. Not thread-safe. */
#ifndef QUOIT_BASE_SPARES_H
#define QUOIT_BASE_SPARES_H

#include <stdint.h>
#include <stdlib.h>

/* Enough for the requests of a busy wake-up. */
#define SPARES_MAX 256u

struct spares {
    uint32_t n;
    void *blocks[SPARES_MAX];
};

/* As malloc. `bytes` must be the same in all calls. */
static inline void *spares_take(struct spares *s, size_t bytes)
{
    return s->n > 0 ? s->blocks[--s->n] : malloc(bytes);
}

/* As free, for a block that is not NULL. */
static inline void spares_give(struct spares *s, void *block)
{
    if (s->n < SPARES_MAX)
        s->blocks[s->n++] = block;
    else
        free(block);
}

static inline void spares_deinit(struct spares *s)
{
    while (s->n > 0)
        free(s->blocks[--s->n]);
}

#endif
