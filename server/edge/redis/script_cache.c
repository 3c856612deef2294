/* script_cache: see script_cache.h. It is set-associative, and each set is in LRU order. */
#include "server/edge/redis/script_cache.h"

#include <pthread.h>
#include <stdlib.h>

/* 512 scripts, about as many as Redis keeps of those from EVAL, and 16 MiB at most. */
#define SETS 32u
#define WAYS 16u

struct cached_script {
    struct script_id id;
    struct blob *body; /* NULL: the entry is unused */
};

struct script_cache {
    pthread_mutex_t lock;
    struct cached_script sets[SETS][WAYS];
};

struct script_cache *script_cache_new(void)
{
    struct script_cache *cache = calloc(1, sizeof(*cache));

    if (cache)
        pthread_mutex_init(&cache->lock, NULL);
    return cache;
}

void script_cache_free(struct script_cache *cache)
{
    if (!cache)
        return;
    script_cache_clear(cache);
    pthread_mutex_destroy(&cache->lock);
    free(cache);
}

static void put_first(struct cached_script *set, size_t from, struct cached_script script)
{
    memmove(set + 1, set, from * sizeof(*set));
    set[0] = script;
}

/* True if the set has the script, which is then its first. */
static bool touch(struct cached_script *set, const struct script_id *id)
{
    for (size_t i = 0; i < WAYS && set[i].body; i++)
        if (memcmp(&set[i].id, id, sizeof(*id)) == 0) {
            put_first(set, i, set[i]);
            return true;
        }
    return false;
}

struct blob *script_cache_find(struct script_cache *cache, const struct script_id *id)
{
    struct cached_script *set = cache->sets[id->sha[0] % SETS];
    struct blob *body;

    pthread_mutex_lock(&cache->lock);
    body = touch(set, id) ? blob_ref(set[0].body) : NULL;
    pthread_mutex_unlock(&cache->lock);
    return body;
}

void script_cache_add(struct script_cache *cache, const struct script_id *id, struct blob *body)
{
    struct cached_script *set = cache->sets[id->sha[0] % SETS];

    pthread_mutex_lock(&cache->lock);
    if (!touch(set, id)) {
        blob_unref(set[WAYS - 1].body);
        put_first(set, WAYS - 1, (struct cached_script){*id, blob_ref(body)});
    }
    pthread_mutex_unlock(&cache->lock);
}

void script_cache_clear(struct script_cache *cache)
{
    pthread_mutex_lock(&cache->lock);
    for (size_t i = 0; i < SETS; i++)
        for (size_t j = 0; j < WAYS; j++)
            blob_unref(cache->sets[i][j].body);
    memset(cache->sets, 0, sizeof(cache->sets));
    pthread_mutex_unlock(&cache->lock);
}
