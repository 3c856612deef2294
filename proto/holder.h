/* holder: the value of a lock's key, "ann@laptop pid 4711 00c0ffee00c0ffee". The library writes it,
 * and by its form a node knows the renewal or release of a lock, which no rate refuses. Pure. */
#ifndef QUOIT_PROTO_HOLDER_H
#define QUOIT_PROTO_HOLDER_H

#include "proto/base/slice.h"
#include <inttypes.h>

/* For printf: user, host, process id, and a random number. */
#define HOLDER_FORMAT "%.64s@%s pid %d %016" PRIx64
#define HOLDER_BYTES_MAX 200u
#define HOLDER_RANDOM_DIGITS 16u

static inline bool holder_is(struct slice value)
{
    return value.len > HOLDER_RANDOM_DIGITS && value.len <= HOLDER_BYTES_MAX &&
           value.data[value.len - HOLDER_RANDOM_DIGITS - 1] == ' ' &&
           memmem(value.data, value.len, " pid ", strlen(" pid ")) != NULL;
}

#endif
