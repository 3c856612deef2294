/* hot_key_sketch: see hot_key_sketch.h. */
#include "server/core/activity/hot_key_sketch.h"
#include "proto/base/err.h"
#include "server/core/ring/ring.h"
#include <stdlib.h>

int sketch_init(struct sketch *s, uint64_t seed)
{
    int rc;

    *s = (struct sketch){.names = malloc(SKETCH_NAMES_BYTES)};
    prng_init(&s->prng, seed);
    rc = usage_table_init(&s->keys, SKETCH_KEYS_MAX, prng_next(&s->prng));
    return s->names ? rc : -ERR_NO_MEMORY;
}

void sketch_deinit(struct sketch *s)
{
    usage_table_deinit(&s->keys);
    free(s->names);
}

/* The gap is random, so that a client that repeats a pattern has no key that is always missed. */
static void draw_next(struct sketch *s, struct sketch_sample *sample)
{
    if (sample->n > sample->next)
        sample->next = sample->n + prng_below(&s->prng, 2 * sample->n / SKETCH_DENSITY + 1);
}

/* `key` may lie further back in s->names. */
static struct usage_row *hold(struct sketch *s, uint64_t token, uint32_t bucket, struct slice key)
{
    struct usage_row *row;

    if (s->names_len + key.len > SKETCH_NAMES_BYTES || !(row = usage_table_take(&s->keys, token)))
        return NULL;
    row->bucket = bucket;
    row->name = slice_of(memmove(s->names + s->names_len, key.data, key.len), key.len);
    s->names_len += key.len;
    return row;
}

struct usage_row *sketch_sample(struct sketch *s, const struct subject *subject)
{
    draw_next(s, &s->requests[subject->is_write]);
    draw_next(s, &s->bytes);
    if (subject->key.len == 0 || subject->partition == RING_CLOSED)
        return NULL;
    return hold(s, subject->token, subject->bucket, subject->key);
}

void sketch_sift(struct sketch *s, const struct usage *total)
{
    uint32_t n = s->keys.n;

    usage_table_clear(&s->keys);
    s->names_len = 0;
    for (uint32_t i = 0; i < n; i++) {
        struct usage_row was = s->keys.rows[i];
        struct usage_row *row;

        if (usage_stands_out(&was.usage, total, SKETCH_PARTS) &&
            (row = hold(s, was.id, was.bucket, was.name)))
            row->usage = was.usage;
    }
}

void sketch_begin(struct sketch *s)
{
    for (uint32_t i = 0; i < s->keys.n; i++)
        s->keys.rows[i].usage = (struct usage){0};
    s->requests[USAGE_READS] = s->requests[USAGE_WRITES] = s->bytes = (struct sketch_sample){0};
}
