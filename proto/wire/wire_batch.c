/* wire_batch: encodes several plain messages of one type as one frame.
 *
 * A message is *plain* if it has no error and no term, and is
 *
 *   - a get that does not validate,
 *   - a first-hand put of a string or tombstone in a bucket that is not strong,
 *   - a reply to a get that has found nothing, or such a record and omits its value, or
 *   - a reply to a put that meets no barrier.
 *
 * The form cannot express anything else, so little is left to check. Numbers are little-endian.
 *
 *     0  u8   0, FORM_BATCH, the form of the messages, their number: 2 to WIRE_BATCH_MAX
 *     4  u64  hlc, ring_epoch
 *    20       the messages, up to the end of the frame:
 *
 *     0  u32  partition, slot
 *     8  u64  incarnation, id
 *    24  u32  fence, deadline_ms
 *    32  u8   GET: brief; PUT: deleted; GET_REPLY: deleted, or ABSENT; PUT_REPLY: outcome
 *    33       GET        key, as in wire_replica.c
 *             PUT        header; u32 length of the value; key; value
 *             GET_REPLY  header. If ABSENT: u64 hlc, moment of the purge watermark
 *             PUT_REPLY  u64 hlc, actor
 *    header   u64 hlc, actor, moment
 */
#include "proto/wire/wire_batch.h"

#include "proto/wire/wire_fixed.h"

#define BATCH_HEAD_BYTES 20u
#define ITEM_HEAD_BYTES 33u
#define HEADER_BYTES 24u
#define LENGTH_BYTES 4u
#define FLOOR_BYTES 16u
#define VERSION_BYTES 16u

#define ABSENT 2u

/* The loops below are compiled once for each form, which is then a constant. */
#define PER_FORM inline __attribute__((always_inline))

/* ---- packing ------------------------------------------------------------------------------- */

static inline bool state_is_plain(const struct state *state)
{
    return state->kind == STATE_LWW && !state->hollow && !state->intent && !state->type;
}

/* The bytes that follow the message's head. 0: it is not plain. */
static PER_FORM size_t plain_bytes(const struct wire_peer *msg, enum form form)
{
    const struct wire_peer_put *put = &msg->u.put;
    const struct wire_peer_get_reply *got = &msg->u.get_reply;

    switch (form) {
    case FORM_GET:
        return msg->u.get.validates ? 0 : key_bytes(&msg->u.get.key);
    case FORM_PUT:
        if (!put->first_hand || put->source || put->needed || !state_is_plain(&put->state))
            return 0;
        return HEADER_BYTES + LENGTH_BYTES + key_bytes(&put->key) + put->state.value.len;
    case FORM_GET_REPLY:
        if (got->meets_barrier)
            return 0;
        if (got->found == FOUND_BRIEF && !got->floor.hlc && state_is_plain(&got->state))
            return HEADER_BYTES;
        return got->found == FOUND_ABSENT ? FLOOR_BYTES : 0;
    default:
        return msg->u.put_reply.meets_barrier || msg->u.put_reply.missing_bytes ? 0 : VERSION_BYTES;
    }
}

/* With the last byte of the head. */
static inline uint8_t *put_header(uint8_t *to, const struct state *state)
{
    *to++ = state->deleted;
    return put_u64(put_version(to, state->version), state->expires_ms);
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
        *to++ = msg->u.get.brief;
        return put_key(to, &msg->u.get.key);
    case FORM_PUT:
        to = put_u32(put_header(to, &put->state), (uint32_t)put->state.value.len);
        return put_bytes(put_key(to, &put->key), put->state.value);
    case FORM_GET_REPLY:
        if (got->found != FOUND_ABSENT)
            return put_header(to, &got->state);
        *to++ = ABSENT;
        return put_u64(put_u64(to, got->floor.hlc), got->floor.expiry_ms);
    default:
        *to++ = (uint8_t)msg->u.put_reply.outcome;
        return put_version(to, msg->u.put_reply.version);
    }
}

static inline bool may_join(const struct wire_peer *msg, const struct wire_peer *first)
{
    return msg->type == first->type && msg->hlc == first->hlc &&
           msg->ring_epoch == first->ring_epoch && !msg->error && !msg->term;
}

static PER_FORM size_t pack_as(enum form form, const struct wire_peer *const *msgs, size_t n_max,
                               struct buf *out)
{
    size_t n = 0, len = BATCH_HEAD_BYTES;
    uint8_t *to;

    for (; n < n_max && may_join(msgs[n], msgs[0]); n++) {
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
    to = put_u64(put_u64(to, msgs[0]->hlc), msgs[0]->ring_epoch);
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

static inline void take_header(const uint8_t **from, bool deleted, struct state *ret)
{
    *ret = (struct state){.kind = STATE_LWW, .deleted = deleted, .version = take_version(from)};
    ret->expires_ms = take_u64(from);
}

static inline bool take_get(const uint8_t **from, const uint8_t *end, unsigned brief,
                            struct wire_peer_get *ret)
{
    ret->brief = brief & 1;
    ret->validates = false;
    return brief <= 1 && take_key(from, end, &ret->key) == 0;
}

static inline bool take_put(const uint8_t **from, const uint8_t *end, unsigned deleted,
                            struct wire_peer_put *ret)
{
    size_t len;

    if (deleted > 1 || !has(*from, end, HEADER_BYTES + LENGTH_BYTES))
        return false;
    take_header(from, deleted, &ret->state);
    len = take_u32(from);
    if (take_key(from, end, &ret->key) < 0 || !has(*from, end, len))
        return false;
    ret->state.value = slice_of(len ? *from : NULL, len);
    ret->first_hand = true;
    ret->source = 0;
    ret->needed = false;
    *from += len;
    return state_is_sound(&ret->state);
}

static inline bool take_get_reply(const uint8_t **from, const uint8_t *end, unsigned what,
                                  struct wire_peer_get_reply *ret)
{
    if (what > ABSENT || !has(*from, end, what == ABSENT ? FLOOR_BYTES : HEADER_BYTES))
        return false;
    ret->meets_barrier = false;
    if (what != ABSENT) {
        ret->found = FOUND_BRIEF;
        ret->floor = (struct purge_floor){0};
        take_header(from, what, &ret->state);
        return state_is_sound(&ret->state);
    }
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
