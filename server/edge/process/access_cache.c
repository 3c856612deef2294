/* access_cache: see access_cache.h. */
#include "server/edge/process/access_cache.h"

void access_cache_init(struct access_cache *s)
{
    pthread_mutex_init(&s->lock, NULL);
    s->access = NULL;
    atomic_init(&s->generation, 0);
    atomic_init(&s->is_cut_off, false);
}

void access_cache_deinit(struct access_cache *s)
{
    access_unref(s->access);
    pthread_mutex_destroy(&s->lock);
}

int access_cache_put(struct access_cache *s, struct slice packed)
{
    struct access *old = s->access, *next; /* only this thread changes it */
    int rc;

    if (old && slice_equal(access_bytes(old), packed))
        return 0;
    rc = access_new(packed, &next);
    if (rc < 0)
        return rc;
    pthread_mutex_lock(&s->lock);
    s->access = next;
    atomic_fetch_add(&s->generation, 1);
    pthread_mutex_unlock(&s->lock);
    access_unref(old);
    return 0;
}

struct access *access_cache_take(struct access_cache *s, uint64_t *ret_generation)
{
    struct access *a;

    pthread_mutex_lock(&s->lock);
    a = s->access ? access_ref(s->access) : NULL;
    *ret_generation = atomic_load(&s->generation);
    pthread_mutex_unlock(&s->lock);
    return a;
}
