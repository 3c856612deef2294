/* aggregate: the running state of one count, sum, avg, min or max in one group. Used by
 * partial_result.h. Pure.
 *
 * A zeroed state has seen no input. Functions that return int return 0 or -ERR_NO_MEMORY.
 */
#ifndef QUOIT_PROTO_QUERY_AGGREGATE_H
#define QUOIT_PROTO_QUERY_AGGREGATE_H

#include "proto/query/program.h"

/* Integers of 64 bits are summed exactly, and apart from the reals. */
struct sum {
    unsigned __int128 whole; /* signed; unsigned only so that a false fold may wrap it */
    double high, low;        /* the finite reals, and what `high` lacks of them by rounding */
    uint64_t n;
    bool has_real, has_plus_infinity, has_minus_infinity;
};

union aggregate {
    struct sum sum;
    uint64_t count;
    struct {
        uint8_t *packed; /* the lowest or highest datum; allocated */
        size_t len;
    } best;
};

void aggregate_deinit(union aggregate *a, enum program_item_kind kind);
/* The memory that it has allocated. With the union's own size, that is more than it packs to. */
size_t aggregate_bytes(const union aggregate *a, enum program_item_kind kind);

/* The datum is ignored by ITEM_COUNT_ALL. */
int aggregate_add(union aggregate *a, enum program_item_kind kind, const struct datum *d);
int aggregate_pack(const union aggregate *a, enum program_item_kind kind, struct buf *out);
/* Takes a packed state from the front of *packed. -ERR_BAD_REQUEST: there is none. */
int aggregate_merge(union aggregate *a, enum program_item_kind kind, struct slice *packed);
/* It may borrow from the state. */
struct datum aggregate_result(const union aggregate *a, enum program_item_kind kind);

#endif
