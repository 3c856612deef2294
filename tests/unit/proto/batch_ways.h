/* batch_ways: compares a batch frame with the frames of its single messages. For the unit test and
 * the fuzzer. */
#ifndef QUOIT_TESTS_UNIT_BATCH_WAYS_H
#define QUOIT_TESTS_UNIT_BATCH_WAYS_H

#include "proto/wire/wire_batch.h"

static inline bool keys_agree(const struct key *a, const struct key *b)
{
    return a->bucket == b->bucket && slice_equal(a->partition, b->partition) &&
           slice_equal(a->sort, b->sort);
}

static inline bool states_agree(const struct state *a, const struct state *b)
{
    return a->kind == b->kind && a->deleted == b->deleted && a->hollow == b->hollow &&
           a->intent == b->intent && a->type == b->type &&
           version_compare(a->version, b->version) == 0 && a->expires_ms == b->expires_ms &&
           slice_equal(a->value, b->value) && !a->value.data == !b->value.data &&
           version_compare(a->origin, b->origin) == 0 && a->request_id == b->request_id;
}

static inline bool bodies_agree(const struct wire_peer *a, const struct wire_peer *b)
{
    switch (a->type) {
    case PEER_GET:
        return keys_agree(&a->u.get.key, &b->u.get.key) && a->u.get.brief == b->u.get.brief &&
               a->u.get.validates == b->u.get.validates && a->u.get.cleans == b->u.get.cleans;
    case PEER_PUT:
        return keys_agree(&a->u.put.key, &b->u.put.key) &&
               states_agree(&a->u.put.state, &b->u.put.state) &&
               a->u.put.first_hand == b->u.put.first_hand && a->u.put.source == b->u.put.source &&
               a->u.put.needed == b->u.put.needed;
    case PEER_GET_REPLY:
        return a->u.get_reply.found == b->u.get_reply.found &&
               a->u.get_reply.meets_barrier == b->u.get_reply.meets_barrier &&
               states_agree(&a->u.get_reply.state, &b->u.get_reply.state) &&
               a->u.get_reply.floor.hlc == b->u.get_reply.floor.hlc &&
               a->u.get_reply.floor.expiry_ms == b->u.get_reply.floor.expiry_ms;
    default:
        return a->u.put_reply.outcome == b->u.put_reply.outcome &&
               a->u.put_reply.meets_barrier == b->u.put_reply.meets_barrier &&
               version_compare(a->u.put_reply.version, b->u.put_reply.version) == 0 &&
               a->u.put_reply.missing_bytes == b->u.put_reply.missing_bytes;
    }
}

/* True if `sent` in a frame of its own is accepted, and arrives as `got`. */
static inline bool arrives_alone_as(const struct wire_peer *sent, const struct wire_peer *got)
{
    struct buf frame = {0};
    struct wire_peer a;
    size_t used;
    bool agree = wire_peer_pack(sent, &frame) == 0 &&
                 wire_peer_unpack_run(buf_slice(&frame), &a, 1, &used) == 1 &&
                 a.type == got->type && a.id == got->id && a.deadline_ms == got->deadline_ms &&
                 a.hlc == got->hlc && a.ring_epoch == got->ring_epoch && a.error == got->error &&
                 a.term == got->term && a.replica.partition == got->replica.partition &&
                 a.replica.slot == got->replica.slot && a.replica.fence == got->replica.fence &&
                 a.replica.incarnation == got->replica.incarnation && bodies_agree(&a, got);

    buf_deinit(&frame);
    return agree;
}

/* True if the body is refused. Otherwise its messages must be valid alone too, and pack into the
 * same bytes again. */
static inline bool batch_ways_agree(struct slice body)
{
    struct wire_peer msgs[WIRE_BATCH_MAX];
    const struct wire_peer *list[WIRE_BATCH_MAX];
    struct buf again = {0};
    bool agree = true;
    size_t n;

    memset(msgs, 1, sizeof(msgs));
    n = wire_batch_unpack(body, msgs, WIRE_BATCH_MAX);
    for (size_t i = 0; i < n; i++) {
        list[i] = &msgs[i];
        agree = agree && arrives_alone_as(&msgs[i], &msgs[i]);
    }
    if (n > 0)
        agree = agree && wire_batch_pack(list, n, &again) == n &&
                slice_equal(slice_from(buf_slice(&again), LIMIT_FRAME_HEADER_BYTES), body);
    buf_deinit(&again);
    return agree;
}

#endif
