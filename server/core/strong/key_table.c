/* key_table: see key_table.h. A hash table that doubles its chains when it has more entries than
 * chains. */
#include "server/core/strong/key_table.h"

#include "proto/base/number.h"
#include "storage/merge.h"

#include <stdlib.h>

#define KEY_TABLE_CHAINS_FIRST 1024u
/* Bytes counted for an entry besides what it holds: its chain, and the heap's own use. */
#define KEY_TABLE_OVERHEAD_BYTES 48u
/* Entries for keys up to this length have one size, and are reused: each blind put needs one. */
#define KEY_TABLE_SHORT_BYTES 40u

_Static_assert(offsetof(struct blob, data) % _Alignof(struct state) == 0,
               "the bytes of a blob are aligned for a state");

static void fill_copy(struct blob *copy, const struct state *state)
{
    struct state *to = (struct state *)(void *)copy->data;

    *to = *state;
    to->value.data = copy->data + sizeof *state;
    slice_put(copy->data + sizeof *state, state->value);
}

struct blob *key_table_copy_new(const struct state *state)
{
    struct blob *copy = blob_new(sizeof *state + state->value.len);

    if (copy)
        fill_copy(copy, state);
    return copy;
}

/* A key that has moved to another area has another token, and so another entry. */
static uint64_t hash_of(uint64_t token, const struct key *key)
{
    return token + (key->sort.len ? merge_key_hash(key) : key->bucket);
}

static struct strong_key **chain_of(const struct key_table *keys, uint64_t hash)
{
    return &keys->chains[hash & (keys->n_chains - 1)];
}

static size_t size_of(const struct strong_key *k)
{
    return sizeof *k + max_u64((size_t)k->partition_len + k->sort_len, KEY_TABLE_SHORT_BYTES) +
           blob_slice(k->known).len + KEY_TABLE_OVERHEAD_BYTES;
}

static bool is_entry_of(const struct strong_key *k, uint64_t hash, const struct key *key)
{
    return k->hash == hash && k->bucket == key->bucket &&
           slice_equal(slice_of(k->bytes, k->partition_len), key->partition) &&
           slice_equal(slice_of(k->bytes + k->partition_len, k->sort_len), key->sort);
}

/* Without memory the chains only grow longer. */
static void grow(struct key_table *keys)
{
    struct strong_key **old = keys->chains, **chains;
    size_t n_old = keys->n_chains, n = n_old ? 2 * n_old : KEY_TABLE_CHAINS_FIRST;

    chains = calloc(n, sizeof(struct strong_key *));
    if (!chains)
        return;
    keys->chains = chains;
    keys->n_chains = n;
    for (size_t i = 0; i < n_old; i++)
        while (old[i]) {
            struct strong_key *k = old[i], **chain = chain_of(keys, k->hash);

            old[i] = k->next;
            k->next = *chain;
            *chain = k;
        }
    free(old);
}

static struct strong_key *add(struct key_table *keys, uint64_t hash, const struct key *key)
{
    size_t len = key->partition.len + key->sort.len;
    struct strong_key *k = len <= KEY_TABLE_SHORT_BYTES
                               ? spares_take(&keys->spares, sizeof *k + KEY_TABLE_SHORT_BYTES)
                               : malloc(sizeof *k + len);

    if (!k)
        return NULL;
    *k = (struct strong_key){.next = *chain_of(keys, hash),
                             .hash = hash,
                             .bucket = key->bucket,
                             .partition_len = (uint16_t)key->partition.len,
                             .sort_len = (uint16_t)key->sort.len};
    list_init(&k->queue);
    list_init(&k->resting);
    memcpy(k->bytes, key->partition.data, key->partition.len);
    slice_put(k->bytes + key->partition.len, key->sort);
    *chain_of(keys, hash) = k;
    keys->n++;
    return k;
}

static void stop_resting(struct key_table *keys, struct strong_key *k)
{
    if (!list_empty(&k->resting))
        keys->resting_bytes -= size_of(k);
    list_remove(&k->resting);
}

struct strong_key *key_table_find(const struct key_table *keys, uint64_t token,
                                  const struct key *key)
{
    uint64_t hash = hash_of(token, key);
    struct strong_key *k = keys->n_chains > 0 ? *chain_of(keys, hash) : NULL;

    while (k && !is_entry_of(k, hash, key))
        k = k->next;
    return k;
}

struct strong_key *key_table_enter(struct key_table *keys, struct strong_key *found, uint64_t token,
                                   const struct key *key)
{
    if (found) {
        stop_resting(keys, found);
        return found;
    }
    if (keys->n >= keys->n_chains)
        grow(keys);
    return keys->n_chains > 0 ? add(keys, hash_of(token, key), key) : NULL;
}

/* Frees the entry, and returns its copy. */
static struct blob *drop(struct key_table *keys, struct strong_key *k)
{
    struct strong_key **at = chain_of(keys, k->hash);
    struct blob *known = k->known;

    stop_resting(keys, k);
    while (*at != k)
        at = &(*at)->next;
    *at = k->next;
    keys->n--;
    if ((size_t)k->partition_len + k->sort_len <= KEY_TABLE_SHORT_BYTES)
        spares_give(&keys->spares, k);
    else
        free(k);
    return known;
}

void key_table_rest(struct worker *w, struct key_table *keys, struct strong_key *key)
{
    if (key->known && key->known->len > KEY_TABLE_VALUE_BYTES_MAX) {
        bool is_locked = copy_state(key->known)->intent;

        key_table_know(w, key, key->term, NULL);
        key->hides_intent = is_locked;
    }
    if (!(key->stays && key->known) && !key->hides_intent && w->now_ms >= key->reserved_ms) {
        worker_bury(w, drop(keys, key));
        return;
    }
    /* An operation holds its own reference to a copy that its reply shows. */
    for (struct list *at = keys->resting.next, *next;
         at != &keys->resting && keys->resting_bytes + size_of(key) > keys->resting_bytes_max;
         at = next) {
        next = at->next;
        blob_unref(drop(keys, list_entry(at, struct strong_key, resting)));
    }
    keys->resting_bytes += size_of(key);
    list_append(&keys->resting, &key->resting);
}

void key_table_know(struct worker *w, struct strong_key *key, uint64_t term, struct blob *copy)
{
    worker_bury(w, key->known);
    key->known = copy;
    key->hides_intent = false;
    key->term = term;
}

/* Whoever borrows from a copy holds a reference to it. */
void key_table_learn(struct worker *w, struct strong_key *key, uint64_t term,
                     const struct state *record)
{
    struct blob *old = key->known;

    if (record && old && copy_state(old)->value.len == record->value.len &&
        atomic_load(&old->refs) == 1) {
        fill_copy(old, record);
        key->term = term;
    } else {
        key_table_know(w, key, term, record ? key_table_copy_new(record) : NULL);
    }
}

void key_table_init(struct key_table *keys, size_t resting_bytes_max)
{
    *keys = (struct key_table){.resting_bytes_max = resting_bytes_max};
    list_init(&keys->resting);
}

void key_table_deinit(struct key_table *keys)
{
    for (size_t i = 0; i < keys->n_chains; i++)
        while (keys->chains[i]) {
            struct strong_key *k = keys->chains[i];

            keys->chains[i] = k->next;
            blob_unref(k->known);
            free(k);
        }
    spares_deinit(&keys->spares);
    free(keys->chains);
}
