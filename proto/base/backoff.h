/* backoff: exponential backoff between retries. Pure. */
#ifndef QUOIT_PROTO_BASE_BACKOFF_H
#define QUOIT_PROTO_BASE_BACKOFF_H

#include "proto/base/number.h"

/* first_ms, doubled n times, but at most max_ms. */
static inline uint32_t backoff_ms(uint32_t first_ms, uint32_t max_ms, uint32_t n)
{
    return (uint32_t)min_u64((uint64_t)first_ms << min_u32(n, 32), max_ms);
}

/* Shortens a pause by up to half, so that clients do not retry in step. Random 0 keeps it. */
static inline uint32_t backoff_jitter(uint32_t ms, uint64_t random)
{
    return ms - (uint32_t)(random % (ms / 2 + 1));
}

#endif
