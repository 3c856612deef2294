/* bytes: integers of n bytes (1 .. 8) in little- or big-endian order, for all formats. */
#ifndef QUOIT_PROTO_BASE_BYTES_H
#define QUOIT_PROTO_BASE_BYTES_H

#include <endian.h>
#include <stdint.h>
#include <string.h>

static inline void bytes_put_le(uint8_t *out, uint64_t value, unsigned n)
{
    value = htole64(value);
    memcpy(out, &value, n);
}

static inline uint64_t bytes_get_le(const uint8_t *in, unsigned n)
{
    uint64_t value = 0;

    if (n > 0)
        memcpy(&value, in, n);
    return le64toh(value);
}

static inline void bytes_put_be(uint8_t *out, uint64_t value, unsigned n)
{
    value = htobe64(value << (64 - 8 * n));
    memcpy(out, &value, n);
}

static inline uint64_t bytes_get_be(const uint8_t *in, unsigned n)
{
    uint64_t value = 0;

    memcpy(&value, in, n);
    return be64toh(value) >> (64 - 8 * n);
}

/* Encodes a token as the prefix of a store key. The prefix sorts below every key of that token. */
static inline void bytes_put_token(uint8_t out[8], uint64_t token)
{
    bytes_put_be(out, token, 8);
}

#endif
