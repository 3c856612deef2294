/* sized: structs of quoit.h whose first field is their size, a size_t set by the program.
 *
 * These structs grow only at their end. The program's struct ("theirs") is shorter than the
 * library's ("ours") if the program was compiled with an older header, and longer with a newer one.
 * Fields that both have are copied; fields that only the program has are zeroed.
 */
#ifndef QUOIT_PROTO_RESULTS_SIZED_H
#define QUOIT_PROTO_RESULTS_SIZED_H

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

/* Upper bound for all future structs. A larger size is taken as uninitialised memory. */
#define SIZED_BYTES_MAX 4096u

static inline size_t sized_bytes(const void *theirs)
{
    size_t n;

    memcpy(&n, theirs, sizeof(n));
    return n;
}

static inline bool sized_valid(const void *theirs)
{
    return sized_bytes(theirs) >= sizeof(size_t) && sized_bytes(theirs) <= SIZED_BYTES_MAX;
}

/* Copies every field but the size. `theirs` must have passed sized_valid. */
static inline void sized_write(void *theirs, const void *ours, size_t ours_bytes)
{
    size_t n = sized_bytes(theirs), both = n < ours_bytes ? n : ours_bytes;

    memcpy((char *)theirs + sizeof(size_t), (const char *)ours + sizeof(size_t),
           both - sizeof(size_t));
    memset((char *)theirs + both, 0, n - both);
}

/* Copies the program's struct to ours; fields that it lacks are zero. False if it sets a field that
 * the library does not know. `theirs` must have passed sized_valid. */
static inline bool sized_read(void *ours, size_t ours_bytes, const void *theirs)
{
    size_t n = sized_bytes(theirs), both = n < ours_bytes ? n : ours_bytes;

    memset(ours, 0, ours_bytes);
    memcpy(ours, theirs, both);
    for (size_t i = both; i < n; i++) {
        if (((const char *)theirs)[i])
            return false;
    }
    return true;
}

#endif
