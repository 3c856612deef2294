/* kept_read: a copy of an EFFECT_SCAN, _LEAVES, _SUM or _INFO with all that it points to, for a
 * read that waits for its turn (turns.h) or for the disk. */
#ifndef QUOIT_CORE_KEPT_READ_H
#define QUOIT_CORE_KEPT_READ_H

#include "server/base/list.h"
#include "server/core/seam/event.h"

struct kept_read {
    struct effect effect;
    struct store_try try; /* zero until it has waited for the disk */
    struct blob *blob;    /* in which it lies */
    struct list link;     /* in a queue of turns */
    uint64_t overdue_ms;  /* there: from then on it does not wait for its share */
    struct store_index_scan via;
    uint32_t bytes[]; /* the ids of a count's feeds, then the slices */
};

_Static_assert(offsetof(struct blob, data) % _Alignof(struct kept_read) == 0,
               "the bytes of a blob are aligned for a read");

static inline struct kept_read *kept_read_in(struct blob *b)
{
    return (struct kept_read *)(void *)b->data;
}

/* NULL: no memory. */
struct blob *kept_read_new(const struct effect *e);

#endif
