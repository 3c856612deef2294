/* store_log_cold: defers reads that would wait for the disk until their pages are in memory.
 *
 * The data file tells which reads those are (store_lmdb_cold.c). A pool thread then reads the key
 * of a get, or the missing pages of a try. The owner reads and decides afterwards as usual, so cold
 * and warm reads differ only in timing.
 *
 * A try may keep its thread for megabytes. So gets and tries each have a pool and a limit.
 */
#include "storage/engine/store_log_impl.h"

/* ---- on the pools' threads ----------------------------------------------------------------- */

static void read_key(void *ctx, uint32_t reader, struct slice store_key)
{
    struct store_log *s = ctx;
    uint32_t queue = s->n_parts + reader;
    struct state unused;

    if (layers_snapshot_next(&s->layers, queue) != 0)
        return;
    /* The requester meets any error again. */
    (void)layers_peek(&s->layers, queue, store_key, &unused);
    layers_snapshots_end(&s->layers, queue);
}

static void read_pages(void *ctx, uint32_t reader, struct slice missing)
{
    lmdb_fetch(&((struct store_log *)ctx)->env, missing, false);
}

static void on_read(void *ctx, uint32_t queue)
{
    struct store_log *s = ctx;
    s->config.notify(s->config.ctx, queue);
}

/* ---- on the owner's thread ----------------------------------------------------------------- */

int store_log_cold_init(struct store_log *s)
{
    int r;

    s->get_pool = (struct reader_pool){.notify = on_read, .ctx = s, .n_queues = s->n_parts};
    s->try_pool = s->get_pool;
    r = reader_pool_init(&s->get_pool);
    return r < 0 ? r : reader_pool_init(&s->try_pool);
}

bool part_would_wait(struct store_log *s, uint32_t queue, uint64_t token, struct slice store_key)
{
    struct state cached;

    if (!lmdb_gets_are_probed(&s->env, queue) || !part_needs_disk(s, queue, token, store_key))
        return false;
    part_begin(s, queue);
    return !layers_get_cached(&s->layers, queue, store_key, store_key_hash(store_key), &cached) &&
           part_look(s, queue) == 0 && layers_get_would_wait(&s->layers, queue, store_key);
}

bool store_log_is_cold(struct store *store, uint32_t queue)
{
    return lmdb_gets_are_probed(&log_of(store)->env, queue);
}

enum store_fetch store_log_fetch(struct store *store, uint32_t queue, uint64_t cookie,
                                 uint64_t token, const struct key *key, const struct version *put)
{
    struct store_log *s = log_of(store);
    uint8_t bytes[STORE_KEY_BYTES_MAX];
    struct slice store_key;
    bool was_reading, waits;

    if (!lmdb_gets_are_probed(&s->env, queue) || (put && put_is_blind(s, token, key, *put)))
        return STORE_FETCH_NOW;
    store_key = slice_of(bytes, store_key_encode(token, key, bytes));
    was_reading = s->parts[queue].read;
    waits = part_would_wait(s, queue, token, store_key);
    if (!was_reading) /* the caller owes no read_end */
        part_end(s, queue);
    if (!waits)
        return STORE_FETCH_NOW;
    if (s->parts[queue].n_deferred_gets >= STORE_FETCH_MAX)
        return STORE_FETCH_FULL;
    if (!reader_pool_ask(&s->get_pool, queue, cookie, read_key, store_key))
        return STORE_FETCH_NOW;
    s->parts[queue].n_deferred_gets++;
    atomic_fetch_add_explicit(&s->counts.n_fetched, 1, memory_order_relaxed);
    return STORE_FETCH_LATER;
}

void store_log_try_begin(struct store *store, uint32_t queue, const struct store_try *t)
{
    struct store_log *s = log_of(store);

    if (t->n_failed < STORE_TRIES_MAX &&
        s->parts[queue].n_deferred_tries < STORE_BACKLOG_MAX - STORE_FETCH_MAX)
        lmdb_try_begin(&s->env, queue);
}

enum store_fetch store_log_try_end(struct store *store, uint32_t queue, struct store_try *t)
{
    struct store_log *s = log_of(store);
    struct slice missing = lmdb_try_end(&s->env, queue);

    if (missing.len == 0) {
        t->n_failed = 0;
        return STORE_FETCH_NOW;
    }
    if (t->cookie == STORE_COOKIE_NONE && s->parts[queue].is_polled)
        return STORE_FETCH_LATER;
    if (!reader_pool_ask(&s->try_pool, queue, t->cookie, read_pages, missing)) {
        t->n_failed = STORE_TRIES_MAX;
        return STORE_FETCH_FULL;
    }
    s->parts[queue].n_deferred_tries++;
    s->parts[queue].is_polled |= t->cookie == STORE_COOKIE_NONE;
    atomic_fetch_add_explicit(&s->counts.n_fetched, 1, memory_order_relaxed);
    t->n_failed++;
    return STORE_FETCH_LATER;
}

size_t store_log_fetched(struct store *store, uint32_t queue, uint64_t *cookies, size_t max)
{
    struct store_log *s = log_of(store);
    size_t n_gets = reader_pool_reap(&s->get_pool, queue, cookies, max);
    size_t n = n_gets + reader_pool_reap(&s->try_pool, queue, cookies + n_gets, max - n_gets);

    s->parts[queue].n_deferred_gets -= (uint32_t)n_gets;
    s->parts[queue].n_deferred_tries -= (uint32_t)(n - n_gets);
    for (size_t i = n_gets; i < n; i++)
        s->parts[queue].is_polled &= cookies[i] != STORE_COOKIE_NONE;
    return n;
}
