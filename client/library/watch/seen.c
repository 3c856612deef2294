/* seen: see seen.h. */
#include "client/library/watch/seen.h"

#include <murmurhash.h>
#include <stdlib.h>

#include "proto/base/bytes.h"
#include "proto/base/limits.h"
#include "proto/base/number.h"

#define CAP_FIRST 256u
#define HEAD_BYTES 27u /* of what is hashed, before the keys */

void seen_deinit(struct seen *seen)
{
    free(seen->events);
    free(seen->chains);
    *seen = (struct seen){.n_max = seen->n_max};
}

struct seen_hash seen_hash_of(const struct quoit_event *event)
{
    const struct quoit_record *r = &event->record;
    uint8_t bytes[HEAD_BYTES + LIMIT_KEY_BYTES], *end = bytes + HEAD_BYTES;
    struct seen_hash hash;

    bytes_put_le(bytes, r->version.hlc, 8);
    bytes_put_le(bytes + 8, r->version.actor, 8);
    bytes_put_le(bytes + 16, event->expires_ms, 8);
    bytes_put_le(bytes + 24, r->key_len, 2);
    bytes[26] = (uint8_t)event->kind;
    end = slice_put(end, slice_of(r->key, r->key_len));
    end = slice_put(end, slice_of(r->sort_key, r->sort_key_len));
    lmmh_x64_128(bytes, (unsigned)(end - bytes), 0, hash.words);
    return hash;
}

static uint32_t *chain_of(const struct seen *seen, struct seen_hash hash)
{
    return &seen->chains[(hash.words[0] >> 32) * seen->cap >> 32];
}

struct seen_event *seen_find(const struct seen *seen, struct seen_hash hash)
{
    for (uint32_t at = seen->n ? *chain_of(seen, hash) : 0; at; at = seen->events[at - 1].next) {
        if (memcmp(&seen->events[at - 1].hash, &hash, sizeof(hash)) == 0)
            return &seen->events[at - 1];
    }
    return NULL;
}

static void enter(struct seen *seen, uint32_t i)
{
    uint32_t *chain = chain_of(seen, seen->events[i].hash);

    seen->events[i].next = *chain;
    *chain = i + 1;
}

static void leave(struct seen *seen, uint32_t i)
{
    uint32_t *link = chain_of(seen, seen->events[i].hash);

    while (*link != i + 1)
        link = &seen->events[*link - 1].next;
    *link = seen->events[i].next;
}

static void grow(struct seen *seen)
{
    uint32_t cap = (uint32_t)min_u64(max_u64(2 * (uint64_t)seen->cap, CAP_FIRST), seen->n_max);
    uint32_t *chains = calloc(cap, sizeof(*chains));
    struct seen_event *events = chains ? realloc(seen->events, cap * sizeof(*events)) : NULL;

    if (!events) {
        free(chains);
        return;
    }
    free(seen->chains);
    seen->chains = chains;
    seen->events = events;
    seen->cap = cap;
    for (uint32_t i = 0; i < seen->n; i++)
        enter(seen, i);
}

void seen_add(struct seen *seen, struct seen_hash hash, uint64_t hlc)
{
    uint32_t i;

    if (seen->n == seen->cap && seen->cap < seen->n_max && seen->oldest == 0)
        grow(seen);
    if (seen->cap == 0)
        return;
    if (seen->n < seen->cap) {
        i = seen->n++;
    } else {
        i = seen->oldest;
        seen->oldest = (i + 1) % seen->cap;
        leave(seen, i);
    }
    seen->events[i] = (struct seen_event){.hash = hash, .hlc = hlc};
    enter(seen, i);
}
