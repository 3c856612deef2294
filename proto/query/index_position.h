/* index_position: the place of a record in an ordered global index, as bytes that compare as ORDER
 * BY compares records. Pure. They are stored on disk, so they must never change (README.md).
 *
 *     | order value | key and sort key, to break ties |
 *
 * Both parts may be cut short, and a value that is cut short has no second part. So several records
 * may have one position, and only the records themselves tell their order. No position is a prefix
 * of another, and neither is any order value.
 */
#ifndef QUOIT_PROTO_QUERY_INDEX_POSITION_H
#define QUOIT_PROTO_QUERY_INDEX_POSITION_H

#include "proto/query/index_fields.h"

struct index_position {
    uint8_t len, value_len;
    bool is_exact;  /* the order value is complete */
    bool is_unique; /* and so are the keys: no other record has this position */
    uint8_t bytes[LIMIT_POSITION_BYTES];
};

static inline struct slice index_position_slice(const struct index_position *p)
{
    return slice_of(p->bytes, p->len);
}

/* order: what the record has at the index's order path. */
void index_position_of(const struct index_fields *f, const struct datum *order,
                       const struct key *key, struct index_position *ret);

#endif
