/* stored_results: the results of a transaction's items, as the value of a record that the same
 * transaction writes (TxnRequest.stores_results). Whoever has lost the reply can read them there.
 *
 * The value has one entry for each item but the last, in any order. It is empty if they would take
 * more than STORED_RESULTS_BYTES_MAX. Numbers are little-endian.
 *
 *     u16 the item's index; u8 enum Existed; u64 hlc, actor, expires_ms; u32 length; the value
 */
#ifndef QUOIT_PROTO_WIRE_STORED_RESULTS_H
#define QUOIT_PROTO_WIRE_STORED_RESULTS_H

#include "proto/base/bytes.h"
#include "proto/base/slice.h"

#define STORED_RESULT_HEAD_BYTES 31u
/* Twice what the sums of 1,000 items need. Such a record may stay on disk for a day. */
#define STORED_RESULTS_BYTES_MAX (128u << 10)

struct stored_result {
    uint32_t index;
    uint8_t existed;
    uint64_t hlc, actor, expires_ms;
    struct slice value;
};

/* Returns the end of the entry. */
static inline uint8_t *stored_result_write(const struct stored_result *r, uint8_t *to)
{
    bytes_put_le(to, r->index, 2);
    to[2] = r->existed;
    bytes_put_le(to + 3, r->hlc, 8);
    bytes_put_le(to + 11, r->actor, 8);
    bytes_put_le(to + 19, r->expires_ms, 8);
    bytes_put_le(to + 27, r->value.len, 4);
    return slice_put(to + STORED_RESULT_HEAD_BYTES, r->value);
}

/* Takes one entry off the front, and borrows its value. False: there is no whole entry. */
static inline bool stored_result_take(struct slice *rest, struct stored_result *ret)
{
    struct slice head;

    if (!slice_take(rest, STORED_RESULT_HEAD_BYTES, &head))
        return false;
    *ret = (struct stored_result){.index = (uint32_t)bytes_get_le(head.data, 2),
                                  .existed = head.data[2],
                                  .hlc = bytes_get_le(head.data + 3, 8),
                                  .actor = bytes_get_le(head.data + 11, 8),
                                  .expires_ms = bytes_get_le(head.data + 19, 8)};
    return slice_take(rest, (size_t)bytes_get_le(head.data + 27, 4), &ret->value);
}

#endif
