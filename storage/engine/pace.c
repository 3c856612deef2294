/* pace: see the header for the numbers.
 *
 *     active table   |#########...........|      may grow up to here
 *                                         ^ comes forward as memory is given back
 *     frozen table   |----- on disk -----#############|
 *                                        ^ the pass is here
 *
 * A pass writes pages all over the data file, and each sync of the log, which clients wait for,
 * queues behind those writes. At full speed one table would slow all clients for seconds, and then
 * leave the disk idle until the next table is full. So a pass only keeps ahead of the puts. With
 * memory to spare it writes small transactions and pauses for many times their duration; with less
 * memory it writes more and pauses less, up to the disk's full speed. A pass thus takes as long as
 * the next table needs to fill, or about ten times what the disk needs, whichever is less.
 */
#include "storage/engine/pace.h"

/* Most pages in a transaction (4 MB), used when puts are about to stop. With twice as many, one put
 * in a hundred waits longer than 5 ms; with half as many, puts are a twentieth slower. */
#define PAGES_MAX 1000u
/* A pause lasts REST_FACTOR * ease times as long as the transaction before it. */
#define REST_FACTOR 2u
/* Longest pause, however slow the transaction was: puts may arrive at full speed meanwhile. */
#define REST_MS_MAX 1000u

uint64_t pace_table_bytes(uint64_t part_bytes)
{
    return part_bytes - part_bytes / PACE_FREE_PART;
}

uint64_t pace_active_bytes(uint64_t part_bytes, uint64_t frozen_bytes, uint32_t progress)
{
    uint64_t most = pace_table_bytes(part_bytes), at_once = part_bytes - most;

    if (frozen_bytes < most)
        at_once = part_bytes - frozen_bytes;
    return at_once < most ? at_once + (most - at_once) / PACE_WHOLE * progress : at_once;
}

uint32_t pace_ease(uint64_t part_bytes, uint64_t may_have, uint64_t has)
{
    uint64_t spare = may_have > has ? may_have - has : 0;
    uint64_t step = part_bytes / PACE_FREE_PART / PACE_EASE_MAX;

    if (spare == 0)
        return 0;
    return spare >= PACE_EASE_MAX * step ? PACE_EASE_MAX : (uint32_t)(spare / step);
}

size_t pace_pages(uint32_t ease)
{
    return ease > 0 ? PAGES_MAX * 2 >> ease : PAGES_MAX;
}

uint64_t pace_rest_ms(uint32_t ease, uint64_t took_ms)
{
    uint64_t ms = REST_FACTOR * ease * took_ms;

    return ms < REST_MS_MAX ? ms : REST_MS_MAX;
}
