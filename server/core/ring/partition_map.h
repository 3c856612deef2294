/* partition_map: validates the partitions that belong to buckets (*rows*, proto/order_key.h). Pure.
 *
 * Such a bucket's *map* is its list of bounds in the ring. Only lower bounds are stored, and the
 * first is empty, so a map has no gaps or overlaps. A valid ring has:
 *
 *   - rows, bounds and tags only from LEVEL_PARTITIONS on, and within their limits;
 *   - a map for each bucket whose id names a scheme, perhaps one of txn_homes.h, and no other;
 *   - no zero byte in a bound of a range bucket;
 *   - one bound for each row that has an area, none for a free row, and areas below next_area;
 *   - valid tags, each member's in ascending order.
 */
#ifndef QUOIT_CORE_PARTITION_MAP_H
#define QUOIT_CORE_PARTITION_MAP_H

#include "proto/wire/wire.h"

/* The ring's counts and buckets have been checked. */
bool partition_map_are_sound(const struct wire_ring *ring);

#endif
