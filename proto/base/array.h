/* array: arrays that grow, and searches in arrays of numbers. */
#ifndef QUOIT_PROTO_BASE_ARRAY_H
#define QUOIT_PROTO_BASE_ARRAY_H

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>

#define ARRAY_CAP_FIRST 16u

/* Returns the array with room for n > 0 items, and updates *cap, its room in items. The room
 * doubles, so appending takes constant time on average. NULL: no memory, and nothing changed. */
static inline void *array_grow(void *array, size_t *cap, size_t n, size_t item_bytes)
{
    size_t more = *cap ? *cap : ARRAY_CAP_FIRST;

    if (n <= *cap)
        return array;
    while (more < n)
        more *= 2;
    array = realloc(array, more * item_bytes);
    if (array)
        *cap = more;
    return array;
}

static inline bool array_has_u32(const uint32_t *array, size_t n, uint32_t number)
{
    for (size_t i = 0; i < n; i++)
        if (array[i] == number)
            return true;
    return false;
}

/* The index of the number in an ascending array, or -1. */
static inline int array_search_u32(const uint32_t *array, size_t n, uint32_t number)
{
    size_t low = 0, high = n;

    while (low < high) {
        size_t mid = low + (high - low) / 2;

        if (array[mid] == number)
            return (int)mid;
        if (array[mid] < number)
            low = mid + 1;
        else
            high = mid;
    }
    return -1;
}

static inline bool array_has_u64(const uint64_t *array, size_t n, uint64_t number)
{
    for (size_t i = 0; i < n; i++)
        if (array[i] == number)
            return true;
    return false;
}

#endif
