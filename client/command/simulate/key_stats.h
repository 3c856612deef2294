/* key_stats: counts the bytes and requests of each distinct key, in bounded memory. Pure.
 *
 * It is exact until it is full. Then it is *thinned* by weighted sampling: each entry is kept with
 * a probability based on its share of the bytes and of the requests, and its counts are divided by
 * that probability. So heavy keys stay exact, and the sum over any set of keys is an unbiased
 * estimate.
 */
#ifndef QUOIT_CLIENT_KEY_STATS_H
#define QUOIT_CLIENT_KEY_STATS_H

#include "proto/base/slice.h"
#include "server/base/prng.h"

/* Room for the name of an entry, on average. Longer names fill the table sooner. */
#define KEY_STATS_NAME_BYTES 64u

struct key_stats_entry {
    struct slice name;
    double n_bytes, n_reads, n_writes;
    uint64_t born;     /* the number of its first write among those of all entries; 0: none */
    uint32_t sort_len; /* of its longest sort key */
    uint32_t hash;
};

struct key_stats {
    struct key_stats_entry *entries; /* in the order in which they came */
    uint32_t n, n_max;
    uint32_t *cells; /* [2 * n_max]: an entry's index + 1 */
    uint8_t *names;
    size_t names_len;
    uint64_t n_born;
    bool is_thinned;
    struct prng prng;
};

/* n_max: a power of two, with room for the longest name. 0 or -ERR_NO_MEMORY; call key_stats_deinit
 * after a failure too. */
int key_stats_init(struct key_stats *c, uint32_t n_max);
void key_stats_deinit(struct key_stats *c);
/* The entry of a name, to which the caller adds. It is valid until the next call. */
struct key_stats_entry *key_stats_take(struct key_stats *c, struct slice name);

static inline double key_stats_requests(const struct key_stats_entry *e)
{
    return e->n_reads + e->n_writes;
}

#endif
