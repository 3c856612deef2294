/* sha1: the digest by which Redis clients name scripts (FIPS 180-4). The core has no OpenSSL. */
#include "proto/base/bytes.h"
#include "server/core/redis/interpreter.h"

#define BLOCK_BYTES 64u

static uint32_t rotate(uint32_t word, unsigned n)
{
    return word << n | word >> (32 - n);
}

static void add_block(uint32_t hash[5], const uint8_t *block)
{
    uint32_t w[16], a = hash[0], b = hash[1], c = hash[2], d = hash[3], e = hash[4];

    for (size_t i = 0; i < 16; i++)
        w[i] = (uint32_t)bytes_get_be(block + 4 * i, 4);
#pragma GCC unroll 80
    for (unsigned i = 0; i < 80; i++) {
        uint32_t sum = i < 20   ? ((b & c) | (~b & d)) + 0x5a827999u
                       : i < 40 ? (b ^ c ^ d) + 0x6ed9eba1u
                       : i < 60 ? ((b & c) | (b & d) | (c & d)) + 0x8f1bbcdcu
                                : (b ^ c ^ d) + 0xca62c1d6u;

        sum += rotate(a, 5) + e + w[i % 16];
        w[i % 16] = rotate(w[(i + 13) % 16] ^ w[(i + 8) % 16] ^ w[(i + 2) % 16] ^ w[i % 16], 1);
        e = d;
        d = c;
        c = rotate(b, 30);
        b = a;
        a = sum;
    }
    hash[0] += a;
    hash[1] += b;
    hash[2] += c;
    hash[3] += d;
    hash[4] += e;
}

void interpreter_sha(struct slice bytes, char ret[INTERPRETER_SHA_BYTES + 1])
{
    uint32_t hash[5] = {0x67452301u, 0xefcdab89u, 0x98badcfeu, 0x10325476u, 0xc3d2e1f0u};
    uint8_t tail[2 * BLOCK_BYTES] = {0};
    struct slice rest = bytes, block;
    size_t tail_len;

    while (slice_take(&rest, BLOCK_BYTES, &block))
        add_block(hash, block.data);
    *slice_put(tail, rest) = 0x80;
    tail_len = rest.len < BLOCK_BYTES - 8 ? BLOCK_BYTES : 2 * BLOCK_BYTES;
    bytes_put_be(tail + tail_len - 8, 8 * (uint64_t)bytes.len, 8);
    for (size_t at = 0; at < tail_len; at += BLOCK_BYTES)
        add_block(hash, tail + at);
    for (unsigned i = 0; i < INTERPRETER_SHA_BYTES; i++)
        ret[i] = "0123456789abcdef"[(hash[i / 8] >> (28 - 4 * (i % 8))) & 15];
    ret[INTERPRETER_SHA_BYTES] = 0;
}
