/* pieces: what is left of a query in a bucket with partitions of its own, as intervals. Pure.
 *
 * A walk takes each piece for a partition, and reads it with selects until a page has no cursor.
 * That is right however the bucket is cut. So a map only serves to cut the pieces such that several
 * nodes can work at a time, and may be stale or missing.
 */
#ifndef QUOIT_CLIENT_PIECES_H
#define QUOIT_CLIENT_PIECES_H

#include "client/library/scan/span.h"
#include "client/library/session/maps.h"

/* Pieces of one query: a gap for each partition, and a piece between any two. */
#define PIECES_MAX (2u * LIMIT_PARTITIONS_MAX)

struct piece {
    struct order_span span;
    struct slice at;  /* the bytes of a position (span.h); empty: the piece is not begun */
    uint16_t key_len; /* of that position */
    uint8_t *bytes;   /* holds all three slices */
};

/* In the direction of the query. Zeroed: none. */
struct pieces {
    struct piece *list;
    size_t n, cap;
};

void pieces_deinit(struct pieces *p);
/* Appends a copy. `position` may be NULL. 0, or -ERR_NO_MEMORY with the list unchanged. */
int pieces_add(struct pieces *p, struct order_span span, const struct position *position);
struct position piece_position(const struct piece *piece);

/* The rest append to an empty list, which is the caller's also after -ERR_NO_MEMORY. */

/* Cuts the pieces that are not begun between the partitions of the map, which may be NULL. */
int pieces_cut(const struct pieces *p, const struct map *map, bool reverse, struct pieces *ret);
/* The pieces as the spans of a walk, in which the first has the number `first`. */
int pieces_to_spans(const struct pieces *p, uint32_t first, struct spans *ret);
/* The pieces that such spans leave. Neighbours that are not begun become one again. */
int pieces_left(const struct pieces *p, uint32_t first, const struct spans *left, bool reverse,
                struct pieces *ret);

#endif
