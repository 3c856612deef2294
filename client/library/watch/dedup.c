/* dedup: see dedup.h. */
#include "client/library/watch/dedup.h"

#include <murmurhash.h>
#include <stdlib.h>

#include "proto/base/bytes.h"
#include "proto/base/limits.h"
#include "proto/base/number.h"

#define CAP_FIRST 256u
#define HEAD_BYTES 27u /* of what is hashed, before the keys */

void dedup_deinit(struct dedup *dedup)
{
    free(dedup->events);
    free(dedup->chains);
    *dedup = (struct dedup){.n_max = dedup->n_max};
}

struct dedup_hash dedup_hash_of(const struct quoit_event *event)
{
    const struct quoit_record *r = &event->record;
    uint8_t bytes[HEAD_BYTES + LIMIT_KEY_BYTES], *end = bytes + HEAD_BYTES;
    struct dedup_hash hash;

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

static uint32_t *chain_of(const struct dedup *dedup, struct dedup_hash hash)
{
    return &dedup->chains[(hash.words[0] >> 32) * dedup->cap >> 32];
}

struct dedup_event *dedup_find(const struct dedup *dedup, struct dedup_hash hash)
{
    for (uint32_t at = dedup->n ? *chain_of(dedup, hash) : 0; at; at = dedup->events[at - 1].next) {
        if (memcmp(&dedup->events[at - 1].hash, &hash, sizeof(hash)) == 0)
            return &dedup->events[at - 1];
    }
    return NULL;
}

static void enter(struct dedup *dedup, uint32_t i)
{
    uint32_t *chain = chain_of(dedup, dedup->events[i].hash);

    dedup->events[i].next = *chain;
    *chain = i + 1;
}

static void leave(struct dedup *dedup, uint32_t i)
{
    uint32_t *link = chain_of(dedup, dedup->events[i].hash);

    while (*link != i + 1)
        link = &dedup->events[*link - 1].next;
    *link = dedup->events[i].next;
}

static void grow(struct dedup *dedup)
{
    uint32_t cap = (uint32_t)min_u64(max_u64(2 * (uint64_t)dedup->cap, CAP_FIRST), dedup->n_max);
    uint32_t *chains = calloc(cap, sizeof(*chains));
    struct dedup_event *events = chains ? realloc(dedup->events, cap * sizeof(*events)) : NULL;

    if (!events) {
        free(chains);
        return;
    }
    free(dedup->chains);
    dedup->chains = chains;
    dedup->events = events;
    dedup->cap = cap;
    for (uint32_t i = 0; i < dedup->n; i++)
        enter(dedup, i);
}

void dedup_add(struct dedup *dedup, struct dedup_hash hash, uint64_t hlc)
{
    uint32_t i;

    if (dedup->n == dedup->cap && dedup->cap < dedup->n_max && dedup->oldest == 0)
        grow(dedup);
    if (dedup->cap == 0)
        return;
    if (dedup->n < dedup->cap) {
        i = dedup->n++;
    } else {
        i = dedup->oldest;
        dedup->oldest = (i + 1) % dedup->cap;
        leave(dedup, i);
    }
    dedup->events[i] = (struct dedup_event){.hash = hash, .hlc = hlc};
    enter(dedup, i);
}
