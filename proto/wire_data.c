/* wire_data: gets and puts between nodes, and their replies.
 *
 * Each request causes one of these per replica, and as protobuf they take nearly half of the
 * instructions of a get on three nodes. So they have a fixed layout: little-endian numbers at fixed
 * offsets, then bytes.
 *
 *     0  u8   0: no protobuf message begins so
 *     1  u8   which of them: enum form
 *     2  u8   GET: brief; else: deleted, first_hand, needed, hollow; from bit 4 the kind of state
 *     3  u8   GET_REPLY: found; PUT: source; PUT_REPLY: outcome
 *     4  u32  partition, slot, fence
 *    16  u64  incarnation, id, hlc, ring_epoch
 *    48  u32  deadline_ms, error
 *    56       GET        key
 *             GET_REPLY  u64 hlc, actor, floor; value
 *             PUT        u64 hlc, actor; key; value
 *             PUT_REPLY  u64 hlc, actor, missing_bytes
 *             TIMED_GET_REPLY, TIMED_PUT   u64 moment; then as GET_REPLY, PUT
 *    key      u32 bucket; u16 length of the partition key, of the sort key; both
 *
 * The timed forms belong to level 2, and are sent only if there is a moment: the record's, or for
 * an absent key that of the floor.
 *
 * A value takes the rest of the frame, so no field can be appended. A later version must define
 * another form, and send it only at a cluster level that includes it. An unknown form reads as
 * PEER_NONE.
 */
#include "proto/wire_data.h"

#include <endian.h>
#include <limits.h>

#include "proto/err.h"
#include "proto/frame.h"

enum form {
    FORM_GET = 1,
    FORM_GET_REPLY = 2,
    FORM_PUT = 3,
    FORM_PUT_REPLY = 4,
    FORM_TIMED_GET_REPLY = 5,
    FORM_TIMED_PUT = 6
};

#define HEAD_BYTES 56u
#define KEY_HEAD_BYTES 8u
#define MOMENT_BYTES 8u
#define GET_REPLY_BYTES 24u
#define PUT_BYTES 16u
#define PUT_REPLY_BYTES 24u

_Static_assert(LIMIT_KEY_BYTES <= UINT16_MAX && LIMIT_SLOTS_MAX <= UINT8_MAX,
               "lengths of keys and numbers of slots fit their fields");

#define KIND_BITS 4u
#define GET_BRIEF 1u
#define STATE_DELETED 1u
#define PUT_FIRST_HAND 2u
#define PUT_NEEDED 4u
#define STATE_HOLLOW 8u

/* ---- numbers ------------------------------------------------------------------------------- */

static uint8_t *put_u16(uint8_t *to, size_t v)
{
    uint16_t le = htole16((uint16_t)v);

    memcpy(to, &le, sizeof(le));
    return to + sizeof(le);
}

static uint8_t *put_u32(uint8_t *to, uint32_t v)
{
    uint32_t le = htole32(v);

    memcpy(to, &le, sizeof(le));
    return to + sizeof(le);
}

static uint8_t *put_u64(uint8_t *to, uint64_t v)
{
    uint64_t le = htole64(v);

    memcpy(to, &le, sizeof(le));
    return to + sizeof(le);
}

static uint16_t take_u16(const uint8_t **from)
{
    uint16_t le;

    memcpy(&le, *from, sizeof(le));
    *from += sizeof(le);
    return le16toh(le);
}

static uint32_t take_u32(const uint8_t **from)
{
    uint32_t le;

    memcpy(&le, *from, sizeof(le));
    *from += sizeof(le);
    return le32toh(le);
}

static uint64_t take_u64(const uint8_t **from)
{
    uint64_t le;

    memcpy(&le, *from, sizeof(le));
    *from += sizeof(le);
    return le64toh(le);
}

/* ---- packing ------------------------------------------------------------------------------- */

static uint8_t *put_bytes(uint8_t *to, struct slice s)
{
    if (s.len)
        memcpy(to, s.data, s.len);
    return to + s.len;
}

static size_t key_bytes(const struct key *key)
{
    return KEY_HEAD_BYTES + key->partition.len + key->sort.len;
}

static uint8_t *put_key(uint8_t *to, const struct key *key)
{
    to = put_u32(to, key->bucket);
    to = put_u16(to, key->partition.len);
    to = put_u16(to, key->sort.len);
    return put_bytes(put_bytes(to, key->partition), key->sort);
}

static uint8_t *put_version(uint8_t *to, struct version version)
{
    return put_u64(put_u64(to, version.hlc), version.actor);
}

/* The moment that the message carries; 0: none. */
static uint64_t moment_of(const struct wire_peer *msg)
{
    if (msg->type == PEER_PUT)
        return msg->u.put.state.expires_ms;
    if (msg->type != PEER_GET_REPLY)
        return 0;
    return msg->u.get_reply.found == FOUND_ABSENT ? msg->u.get_reply.floor.expiry_ms
                                                  : msg->u.get_reply.state.expires_ms;
}

/* Without the moment. */
static size_t body_bytes(const struct wire_peer *msg)
{
    switch (msg->type) {
    case PEER_GET:
        return key_bytes(&msg->u.get.key);
    case PEER_GET_REPLY:
        return GET_REPLY_BYTES +
               (msg->u.get_reply.found == FOUND_STATE ? msg->u.get_reply.state.value.len : 0);
    case PEER_PUT:
        return PUT_BYTES + key_bytes(&msg->u.put.key) + msg->u.put.state.value.len;
    default:
        return PUT_REPLY_BYTES;
    }
}

static uint8_t *put_head(uint8_t *to, const struct wire_peer *msg, enum form form, unsigned flags,
                         unsigned small)
{
    const struct wire_replica *r = &msg->replica;

    *to++ = 0;
    *to++ = (uint8_t)form;
    *to++ = (uint8_t)flags;
    *to++ = (uint8_t)small;
    to = put_u32(put_u32(put_u32(to, r->partition), r->slot), r->fence);
    to = put_u64(put_u64(to, r->incarnation), msg->id);
    to = put_u64(put_u64(to, msg->hlc), msg->ring_epoch);
    return put_u32(put_u32(to, msg->deadline_ms), (uint32_t)msg->error);
}

static unsigned state_flags(const struct state *state)
{
    return (state->deleted ? STATE_DELETED : 0) | (state->hollow ? STATE_HOLLOW : 0) |
           (unsigned)state->kind << KIND_BITS;
}

static void put_get(uint8_t *to, const struct wire_peer *msg)
{
    to = put_head(to, msg, FORM_GET, msg->u.get.brief ? GET_BRIEF : 0, 0);
    put_key(to, &msg->u.get.key);
}

static void put_get_reply(uint8_t *to, const struct wire_peer *msg, uint64_t moment)
{
    static const struct state nothing;
    enum wire_found found = msg->u.get_reply.found;
    const struct state *state = found == FOUND_ABSENT ? &nothing : &msg->u.get_reply.state;

    to = put_head(to, msg, moment ? FORM_TIMED_GET_REPLY : FORM_GET_REPLY, state_flags(state),
                  found);
    to = put_version(moment ? put_u64(to, moment) : to, state->version);
    to = put_u64(to, msg->u.get_reply.floor.hlc);
    if (found == FOUND_STATE)
        put_bytes(to, state->value);
}

static void put_put(uint8_t *to, const struct wire_peer *msg, uint64_t moment)
{
    const struct state *state = &msg->u.put.state;
    unsigned flags = state_flags(state) | (msg->u.put.first_hand ? PUT_FIRST_HAND : 0) |
                     (msg->u.put.needed ? PUT_NEEDED : 0);

    to = put_head(to, msg, moment ? FORM_TIMED_PUT : FORM_PUT, flags, msg->u.put.source);
    to = put_version(moment ? put_u64(to, moment) : to, state->version);
    to = put_key(to, &msg->u.put.key);
    put_bytes(to, state->value);
}

static void put_put_reply(uint8_t *to, const struct wire_peer *msg)
{
    to = put_head(to, msg, FORM_PUT_REPLY, 0, msg->u.put_reply.outcome);
    put_u64(put_version(to, msg->u.put_reply.version), msg->u.put_reply.missing_bytes);
}

int wire_data_pack(const struct wire_peer *msg, struct buf *out)
{
    uint64_t moment = moment_of(msg);
    size_t len = HEAD_BYTES + (moment ? MOMENT_BYTES : 0) + body_bytes(msg);
    uint8_t *to;

    if (len > LIMIT_FRAME_BYTES)
        return -ERR_FRAME_TOO_LARGE;
    if (buf_reserve(out, LIMIT_FRAME_HEADER_BYTES + len) < 0)
        return -ERR_NO_MEMORY;
    to = out->data + out->len;
    frame_header(to, (uint32_t)len);
    to += LIMIT_FRAME_HEADER_BYTES;
    if (msg->type == PEER_GET)
        put_get(to, msg);
    else if (msg->type == PEER_GET_REPLY)
        put_get_reply(to, msg, moment);
    else if (msg->type == PEER_PUT)
        put_put(to, msg, moment);
    else
        put_put_reply(to, msg);
    out->len += LIMIT_FRAME_HEADER_BYTES + len;
    return 0;
}

/* ---- unpacking ----------------------------------------------------------------------------- */

static struct version take_version(const uint8_t **from)
{
    uint64_t hlc = take_u64(from);

    return (struct version){.hlc = hlc, .actor = take_u64(from)};
}

/* Reads a key from the bytes between *from and end. */
static int take_key(const uint8_t **from, const uint8_t *end, struct key *ret)
{
    size_t partition, sort;

    if ((size_t)(end - *from) < KEY_HEAD_BYTES)
        return -ERR_BAD_REQUEST;
    ret->bucket = take_u32(from);
    partition = take_u16(from);
    sort = take_u16(from);
    if ((size_t)(end - *from) < partition + sort)
        return -ERR_BAD_REQUEST;
    ret->partition = slice_of(*from, partition);
    ret->sort = slice_of(*from + partition, sort);
    *from += partition + sort;
    return ret->bucket == 0 || key_check(ret) < 0 ? -ERR_BAD_REQUEST : 0;
}

/* All but the value. */
static int take_header(struct version version, unsigned flags, uint64_t moment, struct state *ret)
{
    *ret = (struct state){.kind = STATE_LWW,
                          .deleted = flags & STATE_DELETED,
                          .hollow = flags & STATE_HOLLOW,
                          .version = version,
                          .expires_ms = moment};
    if (flags >> KIND_BITS != STATE_LWW || moment > LIMIT_EXPIRES_MS)
        return -ERR_BAD_REQUEST;
    return (moment ? ret->deleted : ret->hollow) ? -ERR_BAD_REQUEST : 0;
}

/* The value takes the rest of the frame. */
static int take_value(const uint8_t *from, const uint8_t *end, struct state *ret)
{
    size_t len = (size_t)(end - from);

    ret->value = slice_of(len ? from : NULL, len);
    return len <= LIMIT_VALUE_BYTES && state_is_sound(ret) ? 0 : -ERR_BAD_REQUEST;
}

static int take_get(const uint8_t *from, const uint8_t *end, unsigned flags, struct wire_peer *ret)
{
    int r = take_key(&from, end, &ret->u.get.key);

    ret->type = PEER_GET;
    ret->u.get.brief = flags & GET_BRIEF;
    return r < 0 || from != end ? -ERR_BAD_REQUEST : 0;
}

static int take_get_reply(const uint8_t *from, const uint8_t *end, unsigned flags, unsigned found,
                          uint64_t moment, struct wire_peer *ret)
{
    struct version version;

    if ((size_t)(end - from) < GET_REPLY_BYTES || found > FOUND_BRIEF)
        return -ERR_BAD_REQUEST;
    version = take_version(&from);
    ret->type = PEER_GET_REPLY;
    ret->u.get_reply.found = (enum wire_found)found;
    ret->u.get_reply.floor.hlc = take_u64(&from);
    if (found != FOUND_STATE && from != end)
        return -ERR_BAD_REQUEST;
    if (found == FOUND_ABSENT) {
        ret->u.get_reply.floor.expiry_ms = moment;
        return purge_floor_is_sound(ret->u.get_reply.floor) ? 0 : -ERR_BAD_REQUEST;
    }
    if (take_header(version, flags, moment, &ret->u.get_reply.state) < 0)
        return -ERR_BAD_REQUEST;
    return found == FOUND_STATE ? take_value(from, end, &ret->u.get_reply.state) : 0;
}

static int take_put(const uint8_t *from, const uint8_t *end, unsigned flags, unsigned source,
                    uint64_t moment, struct wire_peer *ret)
{
    struct version version;

    if ((size_t)(end - from) < PUT_BYTES || source > LIMIT_SLOTS_MAX)
        return -ERR_BAD_REQUEST;
    version = take_version(&from);
    if (take_key(&from, end, &ret->u.put.key) < 0 ||
        take_header(version, flags, moment, &ret->u.put.state) < 0)
        return -ERR_BAD_REQUEST;
    ret->type = PEER_PUT;
    ret->u.put.first_hand = flags & PUT_FIRST_HAND;
    ret->u.put.needed = flags & PUT_NEEDED;
    ret->u.put.source = source;
    return take_value(from, end, &ret->u.put.state);
}

/* A reply without an error must have an outcome: a missing one must not read as "stored". */
static int take_put_reply(const uint8_t *from, const uint8_t *end, unsigned outcome,
                          struct wire_peer *ret)
{
    if ((size_t)(end - from) != PUT_REPLY_BYTES || outcome > OUTCOME_SUPERSEDED_FLOOR ||
        (outcome == OUTCOME_NONE && ret->error == 0))
        return -ERR_BAD_REQUEST;
    ret->type = PEER_PUT_REPLY;
    ret->u.put_reply.outcome = (enum wire_outcome)outcome;
    ret->u.put_reply.version = take_version(&from);
    ret->u.put_reply.missing_bytes = take_u64(&from);
    return 0;
}

static int take_head(const uint8_t **from, struct wire_peer *ret)
{
    uint32_t error;

    ret->replica.partition = take_u32(from);
    ret->replica.slot = take_u32(from);
    ret->replica.fence = take_u32(from);
    ret->replica.incarnation = take_u64(from);
    ret->id = take_u64(from);
    ret->hlc = take_u64(from);
    ret->ring_epoch = take_u64(from);
    ret->deadline_ms = take_u32(from);
    error = take_u32(from);
    ret->error = (int)error;
    return error > INT_MAX ? -ERR_BAD_REQUEST : 0;
}

int wire_data_unpack(struct slice body, struct wire_peer *ret)
{
    const uint8_t *from, *end;
    unsigned flags, small;
    uint64_t moment = 0;

    if (body.len < HEAD_BYTES)
        return -ERR_BAD_REQUEST;
    from = body.data + 4;
    end = body.data + body.len;
    if (take_head(&from, ret) < 0)
        return -ERR_BAD_REQUEST;
    flags = body.data[2];
    small = body.data[3];
    if (body.data[1] == FORM_TIMED_GET_REPLY || body.data[1] == FORM_TIMED_PUT) {
        moment = body.len >= HEAD_BYTES + MOMENT_BYTES ? take_u64(&from) : 0;
        if (moment == 0)
            return -ERR_BAD_REQUEST;
    }
    switch (body.data[1]) {
    case FORM_GET:
        return take_get(from, end, flags, ret);
    case FORM_GET_REPLY:
    case FORM_TIMED_GET_REPLY:
        return take_get_reply(from, end, flags, small, moment, ret);
    case FORM_PUT:
    case FORM_TIMED_PUT:
        return take_put(from, end, flags, small, moment, ret);
    case FORM_PUT_REPLY:
        return take_put_reply(from, end, small, ret);
    default:
        return 0;
    }
}
