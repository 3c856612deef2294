/* lock_holder: the format of a lock key's value, "ann@laptop pid 4711 00c0ffee00c0ffee". The
 * library writes it. A node uses the format to recognize the renewal or release of a lock, which is
 * exempt from rate limits. Pure. */
#ifndef QUOIT_PROTO_LOCK_HOLDER_H
#define QUOIT_PROTO_LOCK_HOLDER_H

#include "proto/base/slice.h"
#include <inttypes.h>

/* For printf: user, host, process id, and a random number. */
#define LOCK_HOLDER_FORMAT "%.64s@%s pid %d %016" PRIx64
#define LOCK_HOLDER_BYTES_MAX 200u
#define LOCK_HOLDER_RANDOM_DIGITS 16u

static inline bool lock_holder_is_valid(struct slice value)
{
    return value.len > LOCK_HOLDER_RANDOM_DIGITS && value.len <= LOCK_HOLDER_BYTES_MAX &&
           value.data[value.len - LOCK_HOLDER_RANDOM_DIGITS - 1] == ' ' &&
           memmem(value.data, value.len, " pid ", strlen(" pid ")) != NULL;
}

#endif
