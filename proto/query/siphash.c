/* siphash: see siphash.h. */
#include "proto/query/siphash.h"

#include "proto/base/bytes.h"

static inline uint64_t rotate(uint64_t word, unsigned n)
{
    return word << n | word >> (64 - n);
}

static inline void mix(uint64_t v[4], unsigned n_rounds)
{
    for (unsigned i = 0; i < n_rounds; i++) {
        v[0] += v[1];
        v[2] += v[3];
        v[1] = rotate(v[1], 13) ^ v[0];
        v[3] = rotate(v[3], 16) ^ v[2];
        v[0] = rotate(v[0], 32) + v[3];
        v[2] += v[1];
        v[1] = rotate(v[1], 17) ^ v[2];
        v[3] = rotate(v[3], 21) ^ v[0];
        v[2] = rotate(v[2], 32);
    }
}

static inline void absorb(uint64_t v[4], uint64_t word)
{
    v[3] ^= word;
    mix(v, 2);
    v[0] ^= word;
}

void siphash_init(struct siphash *h, const uint8_t key[SIPHASH_BYTES])
{
    uint64_t k0 = bytes_get_le(key, 8), k1 = bytes_get_le(key + 8, 8);

    *h = (struct siphash){.v = {k0 ^ 0x736f6d6570736575u, k1 ^ 0x646f72616e646f6du ^ 0xee,
                                k0 ^ 0x6c7967656e657261u, k1 ^ 0x7465646279746573u}};
}

void siphash_add(struct siphash *h, struct slice bytes)
{
    for (size_t at = 0; at < bytes.len;) {
        size_t n = h->len % 8 == 0 && bytes.len - at >= 8 ? 8 : 1;

        h->tail |= n == 8 ? bytes_get_le(bytes.data + at, 8)
                          : (uint64_t)bytes.data[at] << (h->len % 8 * 8);
        at += n;
        h->len += n;
        if (h->len % 8 == 0) {
            absorb(h->v, h->tail);
            h->tail = 0;
        }
    }
}

void siphash_finish(struct siphash *h, uint8_t *ret, size_t len)
{
    absorb(h->v, h->tail | h->len << 56);
    h->v[2] ^= 0xee;
    for (size_t at = 0; at < len; at += 8) {
        mix(h->v, 4);
        bytes_put_le(ret + at, h->v[0] ^ h->v[1] ^ h->v[2] ^ h->v[3], 8);
        h->v[1] ^= 0xdd;
    }
}
