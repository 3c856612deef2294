/* region: the level above zones. In the zone name "eu/a", the region is "eu". */
#ifndef QUOIT_PROTO_REGION_H
#define QUOIT_PROTO_REGION_H

#include "proto/base/slice.h"

#include <string.h>

/* The part of a zone name before its first slash, borrowed from `zone`. A zone without such a part
 * is a region of its own. */
static inline struct slice region_of_zone(struct slice zone)
{
    const uint8_t *slash = zone.len ? memchr(zone.data, '/', zone.len) : NULL;

    return slash && slash != zone.data ? slice_of(zone.data, (size_t)(slash - zone.data)) : zone;
}

#endif
