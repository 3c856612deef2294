/* siphash: incremental SipHash-2-4 with 128-bit output (Aumasson and Bernstein). Pure.
 *
 * Without the key, nobody can construct colliding inputs. That is not true of the hash for ring
 * tokens, which also needs its input in one piece.
 */
#ifndef QUOIT_PROTO_QUERY_SIPHASH_H
#define QUOIT_PROTO_QUERY_SIPHASH_H

#include "proto/base/slice.h"

#define SIPHASH_BYTES 16u /* of a key, and of a hash */

struct siphash {
    uint64_t v[4];
    uint64_t tail; /* the last len % 8 bytes */
    uint64_t len;
};

void siphash_init(struct siphash *h, const uint8_t key[SIPHASH_BYTES]);
void siphash_add(struct siphash *h, struct slice bytes);
/* Writes the first len bytes of the hash: 8 or 16. */
void siphash_finish(struct siphash *h, uint8_t *ret, size_t len);

#endif
