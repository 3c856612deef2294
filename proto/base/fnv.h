/* fnv: the 32-bit FNV-1a hash. Tokens and transaction ids contain it, so it must never change. */
#ifndef QUOIT_PROTO_BASE_FNV_H
#define QUOIT_PROTO_BASE_FNV_H

#include "proto/base/slice.h"

#define FNV_BASIS 0x811c9dc5u

/* Continues a hash that began with FNV_BASIS. */
static inline uint32_t fnv_hash(uint32_t hash, struct slice bytes)
{
    for (size_t i = 0; i < bytes.len; i++)
        hash = (hash ^ bytes.data[i]) * 0x01000193u;
    return hash;
}

#endif
