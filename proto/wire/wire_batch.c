/* wire_batch: encodes several plain messages of one type as one frame.
 *
 * A message is *plain* if it has no error and no term, and is
 *
 *   - a get,
 *   - a first-hand put of a string or tombstone in a bucket that is not strong, or a leader's put,
 *   - a reply to a get that meets no barrier, and has found nothing or omits the value, or
 *   - a reply to a put that meets no barrier.
 *
 * The form cannot express anything else, so little is left to check. Numbers are little-endian.
 *
 *     0  u8   0, FORM_BATCH, the form of the messages, their number: 2 to WIRE_BATCH_MAX
 *     4  u64  hlc of the last message, which is the latest; ring_epoch
 *    20       the messages, up to the end of the frame:
 *
 *     0  u32  partition, slot
 *     8  u64  incarnation, id
 *    24  u32  fence, deadline_ms
 *    32  u8   GET: 1 brief, 2 validates, 4 cleans. PUT_REPLY: outcome. Else 1 deleted, 2 absent,
 *             4 strong; with that also 8 needed, 16 intent, and in bits 6 and 7 the type
 *    33       GET        key, as in wire_replica.c
 *             PUT        header; u32 length of the value; key; value
 *             GET_REPLY  header; the head of an intent. If absent: u64 hlc, moment of the
 *                        purge watermark
 *             PUT_REPLY  u64 hlc, actor
 *    header   u64 hlc, actor, moment. If strong: u64 origin's hlc, origin's actor, request_id
 */
#include "proto/wire/wire_batch.h"

#include "proto/wire/wire_fixed.h"

#define BATCH_HEAD_BYTES 20u
#define ITEM_HEAD_BYTES 33u
#define HEADER_BYTES 24u
#define LENGTH_BYTES 4u
#define FLOOR_BYTES 16u
#define VERSION_BYTES 16u
#define STRONG_BYTES 24u

#define DELETED 1u
#define ABSENT 2u
#define STRONG 4u
#define NEEDED 8u
#define INTENT 16u
#define UNUSED 32u

/* The loops below are compiled once for each form, which is then a constant. */
#define PER_FORM inline __attribute__((always_inline))

/* ---- packing ------------------------------------------------------------------------------- */

/* 0: the state is not plain. */
static inline size_t header_bytes(const struct state *state)
{
    if (state->kind == STATE_LWW && !state->hollow && !state->intent && !state->type)
        return HEADER_BYTES;
    return state->kind == STATE_STRONG && !state->hollow ? HEADER_BYTES + STRONG_BYTES : 0;
}

/* The bytes that follow the message's head. 0: it is not plain. */
static PER_FORM size_t plain_bytes(const struct wire_peer *msg, enum form form)
{
    const struct wire_peer_put *put = &msg->u.put;
    const struct wire_peer_get_reply *got = &msg->u.get_reply;

    switch (form) {
    case FORM_GET:
        return key_bytes(&msg->u.get.key);
    case FORM_PUT:
        if (put->source || !header_bytes(&put->state) ||
            (put->state.kind == STATE_STRONG ? put->first_hand : !put->first_hand || put->needed))
            return 0;
        return header_bytes(&put->state) + LENGTH_BYTES + key_bytes(&put->key) +
               put->state.value.len;
    case FORM_GET_REPLY:
        if (got->meets_barrier)
            return 0;
        if (got->found == FOUND_BRIEF && !got->floor.hlc && header_bytes(&got->state))
            return header_bytes(&got->state) + state_brief_value(&got->state).len;
        return got->found == FOUND_ABSENT ? FLOOR_BYTES : 0;
    default:
        return msg->u.put_reply.meets_barrier || msg->u.put_reply.missing_bytes ? 0 : VERSION_BYTES;
    }
}

/* With the last byte of the head. */
static inline uint8_t *put_header(uint8_t *to, const struct state *state, bool needed)
{
    uint8_t *flags = to++;

    *flags = state->deleted;
    to = put_u64(put_version(to, state->version), state->expires_ms);
    if (state->kind != STATE_STRONG)
        return to;
    *flags |= (uint8_t)(STRONG | (needed ? NEEDED : 0) | (state->intent ? INTENT : 0) |
                        type_bits(state->type));
    return put_u64(put_version(to, state->origin), state->request_id);
}

static PER_FORM uint8_t *put_item(uint8_t *restrict to, const struct wire_peer *msg, enum form form)
{
    const struct wire_peer_put *put = &msg->u.put;
    const struct wire_peer_get_reply *got = &msg->u.get_reply;

    to = put_u32(put_u32(to, msg->replica.partition), msg->replica.slot);
    to = put_u64(put_u64(to, msg->replica.incarnation), msg->id);
    to = put_u32(put_u32(to, msg->replica.fence), msg->deadline_ms);
    switch (form) {
    case FORM_GET:
        *to++ = (uint8_t)get_flags(&msg->u.get);
        return put_key(to, &msg->u.get.key);
    case FORM_PUT:
        to = put_u32(put_header(to, &put->state, put->needed), (uint32_t)put->state.value.len);
        return put_bytes(put_key(to, &put->key), put->state.value);
    case FORM_GET_REPLY:
        if (got->found != FOUND_ABSENT)
            return put_bytes(put_header(to, &got->state, false), state_brief_value(&got->state));
        *to++ = ABSENT;
        return put_u64(put_u64(to, got->floor.hlc), got->floor.expiry_ms);
    default:
        *to++ = (uint8_t)msg->u.put_reply.outcome;
        return put_version(to, msg->u.put_reply.version);
    }
}

static inline bool may_join(const struct wire_peer *msg, const struct wire_peer *before)
{
    return msg->type == before->type && msg->hlc >= before->hlc &&
           msg->ring_epoch == before->ring_epoch && !msg->error && !msg->term;
}

static PER_FORM size_t pack_as(enum form form, const struct wire_peer *const *msgs, size_t n_max,
                               struct buf *out)
{
    size_t n = 0, len = BATCH_HEAD_BYTES;
    uint8_t *to;

    for (; n < n_max && may_join(msgs[n], msgs[n - (n > 0)]); n++) {
        size_t more = plain_bytes(msgs[n], form);

        if (more == 0 || len + ITEM_HEAD_BYTES + more > WIRE_BATCH_BYTES_MAX)
            break;
        len += ITEM_HEAD_BYTES + more;
    }
    if (n < 2 || put_frame(out, len, &to) < 0)
        return 0;
    *to++ = 0;
    *to++ = FORM_BATCH;
    *to++ = (uint8_t)form;
    *to++ = (uint8_t)n;
    to = put_u64(put_u64(to, msgs[n - 1]->hlc), msgs[0]->ring_epoch);
    for (size_t i = 0; i < n; i++)
        to = put_item(to, msgs[i], form);
    assert(to == out->data + out->len);
    return n;
}

size_t wire_batch_pack(const struct wire_peer *const *msgs, size_t n, struct buf *out)
{
    n = n < WIRE_BATCH_MAX ? n : WIRE_BATCH_MAX;
    switch (n > 1 ? msgs[0]->type : PEER_NONE) {
    case PEER_GET:
        return pack_as(FORM_GET, msgs, n, out);
    case PEER_PUT:
        return pack_as(FORM_PUT, msgs, n, out);
    case PEER_GET_REPLY:
        return pack_as(FORM_GET_REPLY, msgs, n, out);
    case PEER_PUT_REPLY:
        return pack_as(FORM_PUT_REPLY, msgs, n, out);
    default:
        return 0;
    }
}

/* ---- unpacking: false means malformed ------------------------------------------------------ */

static inline bool has(const uint8_t *from, const uint8_t *end, size_t len)
{
    return (size_t)(end - from) >= len;
}

static inline bool take_header(const uint8_t **from, const uint8_t *end, unsigned flags,
                               struct state *ret)
{
    if (!has(*from, end, HEADER_BYTES))
        return false;
    *ret = (struct state){
        .kind = STATE_LWW, .deleted = flags & DELETED, .version = take_version(from)};
    ret->expires_ms = take_u64(from);
    if (flags <= DELETED)
        return true;
    if ((flags & (STRONG | ABSENT | UNUSED)) != STRONG || !has(*from, end, STRONG_BYTES))
        return false;
    ret->kind = STATE_STRONG;
    ret->intent = flags & INTENT;
    ret->type = type_of_bits(flags);
    ret->origin = take_version(from);
    ret->request_id = take_u64(from);
    return state_kind_is_sound(ret);
}

static inline bool take_value(const uint8_t **from, const uint8_t *end, size_t len,
                              struct state *ret)
{
    if (!has(*from, end, len))
        return false;
    ret->value = slice_of(len ? *from : NULL, len);
    *from += len;
    return state_is_sound(ret);
}

static inline bool take_get(const uint8_t **from, const uint8_t *end, unsigned flags,
                            struct wire_peer_get *ret)
{
    take_get_flags(flags, ret);
    return flags <= (GET_BRIEF | GET_VALIDATES | GET_CLEANS) && take_key(from, end, &ret->key) == 0;
}

static inline bool take_put(const uint8_t **from, const uint8_t *end, unsigned flags,
                            struct wire_peer_put *ret)
{
    size_t len;

    if (!take_header(from, end, flags, &ret->state) || !has(*from, end, LENGTH_BYTES))
        return false;
    len = take_u32(from);
    ret->first_hand = !(flags & STRONG);
    ret->source = 0;
    ret->needed = flags & NEEDED;
    return take_key(from, end, &ret->key) == 0 && take_value(from, end, len, &ret->state);
}

static inline bool take_get_reply(const uint8_t **from, const uint8_t *end, unsigned flags,
                                  struct wire_peer_get_reply *ret)
{
    ret->meets_barrier = false;
    if (flags != ABSENT) {
        ret->found = FOUND_BRIEF;
        ret->floor = (struct purge_floor){0};
        return !(flags & NEEDED) && take_header(from, end, flags, &ret->state) &&
               take_value(from, end, flags & INTENT ? STATE_INTENT_BYTES : 0, &ret->state);
    }
    if (!has(*from, end, FLOOR_BYTES))
        return false;
    ret->found = FOUND_ABSENT;
    ret->state = (struct state){0};
    ret->floor.hlc = take_u64(from);
    ret->floor.expiry_ms = take_u64(from);
    return purge_floor_is_sound(ret->floor);
}

static inline bool take_put_reply(const uint8_t **from, const uint8_t *end, unsigned outcome,
                                  struct wire_peer_put_reply *ret)
{
    if (outcome == OUTCOME_NONE || outcome > OUTCOME_SUPERSEDED_FLOOR ||
        !has(*from, end, VERSION_BYTES))
        return false;
    *ret = (struct wire_peer_put_reply){.outcome = (enum wire_outcome)outcome,
                                        .version = take_version(from)};
    return true;
}

/* Sets every field but the two that are shared. Of the union, that is only the type's member. */
static PER_FORM bool take_item(const uint8_t **from, const uint8_t *end, enum form form,
                               struct wire_peer *ret)
{
    unsigned small;

    if (!has(*from, end, ITEM_HEAD_BYTES))
        return false;
    ret->replica.partition = take_u32(from);
    ret->replica.slot = take_u32(from);
    ret->replica.incarnation = take_u64(from);
    ret->id = take_u64(from);
    ret->replica.fence = take_u32(from);
    ret->deadline_ms = take_u32(from);
    ret->error = 0;
    ret->term = 0;
    small = *(*from)++;
    switch (form) {
    case FORM_GET:
        ret->type = PEER_GET;
        return take_get(from, end, small, &ret->u.get);
    case FORM_PUT:
        ret->type = PEER_PUT;
        return take_put(from, end, small, &ret->u.put);
    case FORM_GET_REPLY:
        ret->type = PEER_GET_REPLY;
        return take_get_reply(from, end, small, &ret->u.get_reply);
    default:
        ret->type = PEER_PUT_REPLY;
        return take_put_reply(from, end, small, &ret->u.put_reply);
    }
}

static PER_FORM size_t unpack_as(enum form form, struct slice body, size_t n, struct wire_peer *ret)
{
    const uint8_t *from = body.data + 4, *end = body.data + body.len;
    uint64_t hlc = take_u64(&from), ring_epoch = take_u64(&from);

    for (struct wire_peer *msg = ret; msg < ret + n; msg++) {
        msg->hlc = hlc;
        msg->ring_epoch = ring_epoch;
        if (!take_item(&from, end, form, msg))
            return 0;
    }
    return from == end ? n : 0;
}

size_t wire_batch_unpack(struct slice body, struct wire_peer *ret, size_t n_max)
{
    size_t n;

    if (body.len < BATCH_HEAD_BYTES || body.len > WIRE_BATCH_BYTES_MAX || body.data[0] != 0 ||
        body.data[1] != FORM_BATCH)
        return 0;
    n = body.data[3];
    if (n < 2 || n > WIRE_BATCH_MAX || n > n_max)
        return 0;
    switch (body.data[2]) {
    case FORM_GET:
        return unpack_as(FORM_GET, body, n, ret);
    case FORM_PUT:
        return unpack_as(FORM_PUT, body, n, ret);
    case FORM_GET_REPLY:
        return unpack_as(FORM_GET_REPLY, body, n, ret);
    case FORM_PUT_REPLY:
        return unpack_as(FORM_PUT_REPLY, body, n, ret);
    default:
        return 0;
    }
}
