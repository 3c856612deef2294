/* wire_replica: encodes gets and puts between nodes, and their replies.
 *
 * Each client request causes one of these per replica, and as protobuf they take nearly half of the
 * instructions of a get on three nodes. So they have a fixed layout: little-endian numbers at fixed
 * offsets, followed by bytes.
 *
 *     0  u8   0: no protobuf message begins so
 *     1  u8   which of them: enum form
 *     2  u8   GET: brief; else: deleted, first_hand, needed, hollow; bits 4 to 6 the kind of
 *             state; 128 intent. From level 6 on, 2 in a GET: validates; in a reply: meets_barrier.
 *             From level 7 on, 4 in a GET: cleans
 *     3  u8   GET_REPLY: found; PUT: source; PUT_REPLY: outcome. Bits 6 and 7: the state's type
 *     4  u32  partition, slot, fence
 *    16  u64  incarnation, id, hlc, ring_epoch
 *    48  u32  deadline_ms, error
 *    56       GET        key
 *             GET_REPLY  u64 hlc, actor, floor; value
 *             PUT        u64 hlc, actor; key; value
 *             PUT_REPLY  u64 hlc, actor, missing_bytes
 *             TIMED_GET_REPLY, TIMED_PUT   u64 moment; then as GET_REPLY, PUT
 *             STRONG_GET, STRONG_PUT_REPLY u64 term; then as GET, PUT_REPLY
 *             STRONG_GET_REPLY, STRONG_PUT u64 term, moment, origin's hlc, origin's actor,
 *                                          request_id; then as GET_REPLY, PUT
 *             LEAD, LEAD_REPLY             wire_forward.c
 *    key      u32 bucket; u16 length of the partition key, of the sort key; both
 *
 * The timed forms belong to level 2, and are sent only if there is an expiry time (`moment` above):
 * the record's, or for an absent key that of the purge watermark (`floor`). The strong forms belong
 * to level 3, and are sent only for a term or a strong state. Intents and types belong to level 5,
 * and are malformed to an older node. A brief reply has no value, except for an intent's header.
 *
 * A value takes the rest of the frame, so no field can be appended. A later version must define
 * another form, and send it only at a cluster level that includes it. An unknown form reads as
 * PEER_NONE. wire_batch.c has the form for several messages.
 */
#include "proto/wire/wire_replica.h"

#include "proto/wire/wire_batch.h"
#include "proto/wire/wire_fixed.h"

#define MOMENT_BYTES 8u
#define TERM_BYTES 8u
#define STRONG_BYTES 40u
#define GET_REPLY_BYTES 24u
#define PUT_BYTES 16u
#define PUT_REPLY_BYTES 24u

#define KIND_BITS 4u
#define REPLY_BARRIER 2u
#define STATE_DELETED 1u
#define PUT_FIRST_HAND 2u
#define PUT_NEEDED 4u
#define STATE_HOLLOW 8u
#define STATE_INTENT 128u

/* ---- packing ------------------------------------------------------------------------------- */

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

/* True if the message needs a strong form. */
static bool is_strong(const struct wire_peer *msg)
{
    if (msg->term)
        return true;
    if (msg->type == PEER_PUT)
        return msg->u.put.state.kind == STATE_STRONG;
    return msg->type == PEER_GET_REPLY && msg->u.get_reply.found != FOUND_ABSENT &&
           msg->u.get_reply.state.kind == STATE_STRONG;
}

/* Bytes that a timed or strong form has between head and body. */
static size_t prefix_bytes(const struct wire_peer *msg, bool strong, uint64_t moment)
{
    if (!strong)
        return moment ? MOMENT_BYTES : 0;
    return msg->type == PEER_GET || msg->type == PEER_PUT_REPLY ? TERM_BYTES : STRONG_BYTES;
}

static struct slice reply_value(const struct wire_peer *msg)
{
    if (msg->u.get_reply.found == FOUND_BRIEF)
        return state_brief_value(&msg->u.get_reply.state);
    return msg->u.get_reply.found == FOUND_STATE ? msg->u.get_reply.state.value : (struct slice){0};
}

/* Without the prefix. */
static size_t body_bytes(const struct wire_peer *msg)
{
    switch (msg->type) {
    case PEER_GET:
        return key_bytes(&msg->u.get.key);
    case PEER_GET_REPLY:
        return GET_REPLY_BYTES + reply_value(msg).len;
    case PEER_PUT:
        return PUT_BYTES + key_bytes(&msg->u.put.key) + msg->u.put.state.value.len;
    default:
        return PUT_REPLY_BYTES;
    }
}

static unsigned state_flags(const struct state *state)
{
    return (state->deleted ? STATE_DELETED : 0) | (state->hollow ? STATE_HOLLOW : 0) |
           (state->intent ? STATE_INTENT : 0) | (unsigned)state->kind << KIND_BITS;
}

static uint8_t *put_prefix(uint8_t *to, const struct wire_peer *msg, const struct state *state,
                           bool strong, uint64_t moment)
{
    if (!strong)
        return moment ? put_u64(to, moment) : to;
    to = put_u64(put_u64(to, msg->term), moment);
    return put_u64(put_version(to, state->origin), state->request_id);
}

static void put_get(uint8_t *to, const struct wire_peer *msg)
{
    to = put_head(to, msg, msg->term ? FORM_STRONG_GET : FORM_GET, get_flags(&msg->u.get), 0);
    put_key(msg->term ? put_u64(to, msg->term) : to, &msg->u.get.key);
}

static void put_get_reply(uint8_t *to, const struct wire_peer *msg, bool strong, uint64_t moment)
{
    static const struct state nothing;
    enum wire_found found = msg->u.get_reply.found;
    const struct state *state = found == FOUND_ABSENT ? &nothing : &msg->u.get_reply.state;
    enum form form = moment ? FORM_TIMED_GET_REPLY : FORM_GET_REPLY;

    to = put_head(to, msg, strong ? FORM_STRONG_GET_REPLY : form,
                  state_flags(state) | (msg->u.get_reply.meets_barrier ? REPLY_BARRIER : 0),
                  found | type_bits(state->type));
    to = put_version(put_prefix(to, msg, state, strong, moment), state->version);
    to = put_u64(to, msg->u.get_reply.floor.hlc);
    put_bytes(to, reply_value(msg));
}

static void put_put(uint8_t *to, const struct wire_peer *msg, bool strong, uint64_t moment)
{
    const struct state *state = &msg->u.put.state;
    unsigned flags = state_flags(state) | (msg->u.put.first_hand ? PUT_FIRST_HAND : 0) |
                     (msg->u.put.needed ? PUT_NEEDED : 0);
    enum form form = moment ? FORM_TIMED_PUT : FORM_PUT;

    to = put_head(to, msg, strong ? FORM_STRONG_PUT : form, flags,
                  msg->u.put.source | type_bits(state->type));
    to = put_version(put_prefix(to, msg, state, strong, moment), state->version);
    to = put_key(to, &msg->u.put.key);
    put_bytes(to, state->value);
}

static void put_put_reply(uint8_t *to, const struct wire_peer *msg)
{
    to = put_head(to, msg, msg->term ? FORM_STRONG_PUT_REPLY : FORM_PUT_REPLY,
                  msg->u.put_reply.meets_barrier ? REPLY_BARRIER : 0, msg->u.put_reply.outcome);
    if (msg->term)
        to = put_u64(to, msg->term);
    put_u64(put_version(to, msg->u.put_reply.version), msg->u.put_reply.missing_bytes);
}

int wire_data_pack(const struct wire_peer *msg, struct buf *out)
{
    uint64_t moment = moment_of(msg);
    bool strong = is_strong(msg);
    uint8_t *to;
    int r = put_frame(out, HEAD_BYTES + prefix_bytes(msg, strong, moment) + body_bytes(msg), &to);

    if (r < 0)
        return r;
    if (msg->type == PEER_GET)
        put_get(to, msg);
    else if (msg->type == PEER_GET_REPLY)
        put_get_reply(to, msg, strong, moment);
    else if (msg->type == PEER_PUT)
        put_put(to, msg, strong, moment);
    else
        put_put_reply(to, msg);
    return 0;
}

/* ---- unpacking ----------------------------------------------------------------------------- */

/* What the head, and a timed or strong form, say about the state before the body. */
struct prefix {
    bool strong;
    uint8_t type;
    uint64_t moment;
    struct version origin;
    uint64_t request_id;
};

/* All but the value. */
static int take_header(struct version version, unsigned flags, const struct prefix *prefix,
                       struct state *ret)
{
    *ret = (struct state){.kind = (uint8_t)((flags & ~STATE_INTENT) >> KIND_BITS),
                          .deleted = flags & STATE_DELETED,
                          .hollow = flags & STATE_HOLLOW,
                          .intent = flags & STATE_INTENT,
                          .type = prefix->type,
                          .version = version,
                          .expires_ms = prefix->moment,
                          .origin = prefix->origin,
                          .request_id = prefix->request_id};
    if (prefix->strong ? !state_kind_is_sound(ret) : ret->kind != STATE_LWW)
        return -ERR_BAD_REQUEST;
    if (prefix->moment > LIMIT_EXPIRES_MS || ret->type > TYPE_SET)
        return -ERR_BAD_REQUEST;
    return (prefix->moment ? ret->deleted : ret->hollow) ? -ERR_BAD_REQUEST : 0;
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
    take_get_flags(flags, &ret->u.get);
    return r < 0 || from != end ? -ERR_BAD_REQUEST : 0;
}

static int take_get_reply(const uint8_t *from, const uint8_t *end, unsigned flags, unsigned found,
                          const struct prefix *prefix, struct wire_peer *ret)
{
    size_t head_bytes = found == FOUND_BRIEF && flags & STATE_INTENT ? STATE_INTENT_BYTES : 0;
    struct version version;

    if ((size_t)(end - from) < GET_REPLY_BYTES || found > FOUND_BRIEF)
        return -ERR_BAD_REQUEST;
    version = take_version(&from);
    ret->type = PEER_GET_REPLY;
    ret->u.get_reply.found = (enum wire_found)found;
    ret->u.get_reply.meets_barrier = flags & REPLY_BARRIER;
    ret->u.get_reply.floor.hlc = take_u64(&from);
    if (found != FOUND_STATE && (size_t)(end - from) != head_bytes)
        return -ERR_BAD_REQUEST;
    if (found == FOUND_ABSENT) {
        ret->u.get_reply.floor.expiry_ms = prefix->moment;
        return purge_floor_is_sound(ret->u.get_reply.floor) ? 0 : -ERR_BAD_REQUEST;
    }
    if (take_header(version, flags, prefix, &ret->u.get_reply.state) < 0)
        return -ERR_BAD_REQUEST;
    return found == FOUND_STATE || head_bytes ? take_value(from, end, &ret->u.get_reply.state) : 0;
}

static int take_put(const uint8_t *from, const uint8_t *end, unsigned flags, unsigned source,
                    const struct prefix *prefix, struct wire_peer *ret)
{
    struct version version;

    if ((size_t)(end - from) < PUT_BYTES || source > LIMIT_SLOTS_MAX)
        return -ERR_BAD_REQUEST;
    version = take_version(&from);
    if (take_key(&from, end, &ret->u.put.key) < 0 ||
        take_header(version, flags, prefix, &ret->u.put.state) < 0)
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

/* Reads the prefix that the form has, if any. */
static int take_prefix(const uint8_t **from, const uint8_t *end, unsigned form,
                       struct prefix *prefix, struct wire_peer *ret)
{
    size_t left = (size_t)(end - *from);

    switch (form) {
    case FORM_TIMED_GET_REPLY:
    case FORM_TIMED_PUT:
        prefix->moment = left >= MOMENT_BYTES ? take_u64(from) : 0;
        return prefix->moment ? 0 : -ERR_BAD_REQUEST;
    case FORM_STRONG_GET:
    case FORM_STRONG_PUT_REPLY:
        ret->term = left >= TERM_BYTES ? take_u64(from) : 0;
        return ret->term ? 0 : -ERR_BAD_REQUEST;
    case FORM_STRONG_GET_REPLY:
    case FORM_STRONG_PUT:
        if (left < STRONG_BYTES)
            return -ERR_BAD_REQUEST;
        prefix->strong = true;
        ret->term = take_u64(from);
        prefix->moment = take_u64(from);
        prefix->origin = take_version(from);
        prefix->request_id = take_u64(from);
        return 0;
    default:
        return 0;
    }
}

int wire_data_unpack(struct slice body, struct wire_peer *ret)
{
    const uint8_t *from, *end;
    unsigned flags, small;
    struct prefix prefix = {0};

    if (body.len < HEAD_BYTES)
        return -ERR_BAD_REQUEST;
    from = body.data + 4;
    end = body.data + body.len;
    if (take_head(&from, ret) < 0 || take_prefix(&from, end, body.data[1], &prefix, ret) < 0)
        return -ERR_BAD_REQUEST;
    flags = body.data[2];
    prefix.type = type_of_bits(body.data[3]);
    small = body.data[3] ^ type_bits(prefix.type);
    switch (body.data[1]) {
    case FORM_GET:
    case FORM_STRONG_GET:
        return take_get(from, end, flags, ret);
    case FORM_GET_REPLY:
    case FORM_TIMED_GET_REPLY:
    case FORM_STRONG_GET_REPLY:
        return take_get_reply(from, end, flags, small, &prefix, ret);
    case FORM_PUT:
    case FORM_TIMED_PUT:
    case FORM_STRONG_PUT:
        return take_put(from, end, flags, small, &prefix, ret);
    case FORM_PUT_REPLY:
    case FORM_STRONG_PUT_REPLY:
        ret->u.put_reply.meets_barrier = flags & REPLY_BARRIER;
        return take_put_reply(from, end, body.data[3], ret);
    case FORM_LEAD:
        return wire_lead_take(from, end, flags, body.data[3], ret);
    case FORM_LEAD_REPLY:
        return wire_lead_take_reply(from, end, flags, body.data[3], ret);
    case FORM_BATCH: /* wire_peer_unpack_run has refused it, or it has no place here */
        return -ERR_BAD_REQUEST;
    default:
        return 0;
    }
}

/* The number of gets, puts and replies that it has taken from one frame. */
static size_t unpack_frame(struct slice body, struct wire_peer *ret, size_t n_max)
{
    if (body.len < HEAD_BYTES || body.data[0] != 0)
        return 0;
    if (body.data[1] > FORM_STRONG_PUT_REPLY)
        return wire_batch_unpack(body, ret, n_max);
    zero_message(ret, sizeof(*ret));
    return wire_data_unpack(body, ret) == 0 && wire_data_is(ret->type);
}

size_t wire_peer_unpack_run(struct slice in, struct wire_peer *ret, size_t n_max, size_t *ret_used)
{
    size_t n = 0, at = 0, used, want;
    struct slice body;

    while (n < n_max && at < in.len && frame_next(slice_from(in, at), &body, &used, &want) == 1) {
        size_t n_taken = unpack_frame(body, &ret[n], n_max - n);

        if (n_taken == 0)
            break;
        n += n_taken;
        at += used;
    }
    *ret_used = at;
    return n;
}
