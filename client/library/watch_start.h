/* watch_start: for a consumer that begins to watch hundreds of buckets at once, and then reads them
 * all, as a continuous backup does. libquoit does not export it.
 *
 * A watch that begins now takes two requests for each partition. This way takes none.
 */
#ifndef QUOIT_CLIENT_WATCH_START_H
#define QUOIT_CLIENT_WATCH_START_H

#include "proto/api/quoit.h"

/* Makes `w` give what is stored from the point on where `other` stands. Both watch all keys of a
 * bucket on the shared ring. `w` is lazy and has not been read; `other` has begun now, and is open.
 * An earlier write that only the followed replica holds may never be given. */
void watch_begin_beside(struct quoit_watch *w, const struct quoit_watch *other);

#endif
