/* key_set: see key_set.h. */
#include "client/select/key_set.h"

#include <search.h>
#include <stdlib.h>

/* The tree's node, and what malloc adds to it and to the entry. */
#define OVERHEAD_BYTES 64u

static int compare(const void *a, const void *b)
{
    return slice_compare(((const struct key_entry *)a)->key, ((const struct key_entry *)b)->key);
}

static void free_entry(void *entry)
{
    blob_unref(((struct key_entry *)entry)->row);
    free(entry);
}

void key_set_clear(struct key_set *set)
{
    tdestroy(set->root, free_entry);
    *set = (struct key_set){0};
}

struct key_entry *key_set_find(const struct key_set *set, struct slice key)
{
    const struct key_entry wanted = {.key = key};
    struct key_entry *const *found = tfind(&wanted, &set->root, compare);

    return found ? *found : NULL;
}

struct key_entry *key_set_add(struct key_set *set, struct slice key)
{
    struct key_entry *entry = malloc(sizeof(*entry) + key.len);
    uint8_t *to;

    if (!entry)
        return NULL;
    to = (uint8_t *)(entry + 1);
    *entry = (struct key_entry){.key = slice_keep(&to, key)};
    if (!tsearch(entry, &set->root, compare)) {
        free(entry);
        return NULL;
    }
    set->bytes += sizeof(*entry) + key.len + OVERHEAD_BYTES;
    return entry;
}
