/* bench_keys: chooses the keys of the load. Pure and seeded: the same seed gives the same keys.
 *
 * Keys are the numbers 0 .. n-1, written with a fixed width after a prefix. Distributions:
 *   uniform  all keys are equally likely
 *   zipf     rank r has probability ~ 1 / r^0.99, as in YCSB (Gray et al., "Quickly generating
 *            billion-record synthetic databases", 1994). A hash scatters the ranks over the keys,
 *            so that popular keys are not neighbours
 *   latest   zipf, with ranks counted back from the newest key
 */
#ifndef QUOIT_CLIENT_BENCH_KEYS_H
#define QUOIT_CLIENT_BENCH_KEYS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define BENCH_KEYS_MAX 100000000ull
#define BENCH_KEY_DIGITS 12
#define BENCH_PREFIX_MAX 64
#define BENCH_INSERT_BITS 20 /* log2 of the greatest span of inserts in flight */

/* In the order of the values of --distribution. */
enum bench_distribution {
    BENCH_UNIFORM,
    BENCH_ZIPF,
    BENCH_LATEST
};

struct bench_zipf {
    uint64_t n;
    double alpha, zeta_n, eta, half_power;
};

/* Takes time proportional to n: call it once and share the result between threads. */
void bench_zipf_init(struct bench_zipf *z, uint64_t n);
/* Maps u, uniform in [0, 1), to a rank; rank 0 is the most popular. */
uint64_t bench_zipf_rank(const struct bench_zipf *z, double u);

struct bench_random {
    uint64_t state;
};

void bench_random_init(struct bench_random *r, uint64_t seed);
uint64_t bench_random_next(struct bench_random *r);
double bench_random_unit(struct bench_random *r); /* [0, 1) */

/* The next key among n (n grows when keys are inserted). */
uint64_t bench_key_next(struct bench_random *r, enum bench_distribution d,
                        const struct bench_zipf *z, uint64_t n);

/* Tracks which inserted keys may be read: all below the first that is not stored yet. Any thread
 * may take a key, and keys are stored in any order. */
struct bench_inserts {
    atomic_uint_fast64_t taken, stored; /* all keys below `stored` are stored */
    atomic_flag advancing;
    atomic_uchar done[1 << BENCH_INSERT_BITS]; /* ring of flags for the keys from `stored` on */
};

void bench_inserts_init(struct bench_inserts *in, uint64_t n_keys);
/* Takes the next key to insert. False if too many inserts are in flight. */
bool bench_inserts_take(struct bench_inserts *in, uint64_t *ret_key);
void bench_inserts_stored(struct bench_inserts *in, uint64_t key);

/* Writes the key's BENCH_KEY_DIGITS digits at `to`, which points just past the prefix. */
void bench_key_write(char *to, uint64_t key);

#endif
