/* slow_history: see slow_history.h. */
#include "server/edge/process/slow_history.h"

#include "proto/base/err.h"
#include "proto/base/number.h"
#include <stdlib.h>

void slow_history_init(struct slow_history *s)
{
    memset(s, 0, sizeof(*s));
    pthread_mutex_init(&s->lock, NULL);
}

void slow_history_deinit(struct slow_history *s)
{
    for (size_t i = 0; i < SLOW_HISTORY_MAX; i++)
        free(s->entries[i]);
    pthread_mutex_destroy(&s->lock);
}

/* Bytes that copy_entry needs. The names of the node and the operation outlive the history. */
static size_t entry_bytes(const struct wire_slow *e)
{
    return e->key.len + e->sort_key.len + e->user.len + e->client.len + e->waited_for.len;
}

static void copy_entry(const struct wire_slow *from, uint8_t *bytes, struct wire_slow *ret)
{
    *ret = *from;
    ret->key = slice_keep(&bytes, from->key);
    ret->sort_key = slice_keep(&bytes, from->sort_key);
    ret->user = slice_keep(&bytes, from->user);
    ret->client = slice_keep(&bytes, from->client);
    ret->waited_for = slice_keep(&bytes, from->waited_for);
}

void slow_history_add(struct slow_history *s, const struct wire_slow *slow)
{
    struct wire_slow *entry = malloc(sizeof(*entry) + entry_bytes(slow)), *oldest;

    if (!entry)
        return;
    copy_entry(slow, (uint8_t *)(entry + 1), entry);
    pthread_mutex_lock(&s->lock);
    oldest = s->entries[s->n_added % SLOW_HISTORY_MAX];
    s->entries[s->n_added++ % SLOW_HISTORY_MAX] = entry;
    pthread_mutex_unlock(&s->lock);
    free(oldest);
}

/* Called with the lock held. */
static int copy_newest(const struct slow_history *s, uint32_t bucket, size_t n_max,
                       struct arena *arena, struct wire_slow *list, size_t *ret_n)
{
    size_t n = 0;

    for (uint64_t age = 1; age <= min_u64(s->n_added, SLOW_HISTORY_MAX) && n < n_max; age++) {
        const struct wire_slow *e = s->entries[(s->n_added - age) % SLOW_HISTORY_MAX];

        if (bucket && e->bucket != bucket)
            continue;
        uint8_t *bytes = arena_alloc(arena, entry_bytes(e) + 1);
        if (!bytes)
            return -ERR_NO_MEMORY;
        copy_entry(e, bytes, &list[n++]);
    }
    *ret_n = n;
    return 0;
}

int slow_history_read(struct slow_history *s, uint32_t bucket, size_t n_max, struct arena *arena,
                      const struct wire_slow **ret, size_t *ret_n)
{
    struct wire_slow *list = arena_alloc(arena, min_u64(n_max, SLOW_HISTORY_MAX) * sizeof(*list));
    int rc;

    if (!list)
        return -ERR_NO_MEMORY;
    pthread_mutex_lock(&s->lock);
    rc = copy_newest(s, bucket, n_max, arena, list, ret_n);
    pthread_mutex_unlock(&s->lock);
    if (rc == 0)
        *ret = list;
    return rc;
}
