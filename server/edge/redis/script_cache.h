/* script_cache: the scripts that a node has used last, by their SHA-1. Thread-safe.
 *
 * All workers share it, so that an EVAL or SCRIPT FLUSH holds for every connection of the node.
 */
#ifndef QUOIT_EDGE_REDIS_SCRIPT_CACHE_H
#define QUOIT_EDGE_REDIS_SCRIPT_CACHE_H

#include "proto/base/slice.h"

struct script_id {
    uint8_t sha[20];
};

struct script_cache *script_cache_new(void); /* NULL: no memory */
void script_cache_free(struct script_cache *cache);

/* A reference to the body, or NULL. */
struct blob *script_cache_find(struct script_cache *cache, const struct script_id *id);
/* Takes a reference of its own, and may evict another script. */
void script_cache_add(struct script_cache *cache, const struct script_id *id, struct blob *body);
void script_cache_clear(struct script_cache *cache);

#endif
