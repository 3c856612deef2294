/* wire_forward: encodes a request that is forwarded to its partition's leader (LEAD), and the
 * leader's reply.
 *
 * Every write to a strong bucket that arrives at a node other than the leader causes these two
 * messages, so they have a fixed layout. The header and the key are as in wire_replica.c.
 *
 * LEAD                                         LEAD_REPLY
 *     2  u8   1 gives_old, 2 keeps_life,           2  u8   1 done, 2 existed, 4 failed,
 *             4 forever, 8 waits, 16 vouched,              8 retryable, 16 of a step;
 *             32 any_type; bits 6, 7 the type              32 barrier; bits 6, 7 the type
 *     3  u8   level                               56  u32  replicas
 *    56  u8   kind, condition                     60  u64  hlc, actor, expires_ms, ttl_ms
 *    58  u32  length of if_value                  92       value
 *    62  u64  amount, if_version's hlc and     LEAD_REPLY, failed
 *             actor, ttl_ms, expires_ms, until    56  u32  code
 *   110  u64  id, mark, doubt_first, doubt_last   60  u64  limit, actual
 *   142       key; if_value; value                76       text
 *
 * With IF_AT_LEAST, that number stands in the place of if_version's hlc. The reply of a step has
 * three more numbers in front of its value: the intent's hlc and actor, and time_ms.
 *
 * From level 7 on, a reply of either form ends in stored_bytes (u32) if its byte 3 is 1.
 *
 * From level 6 on, bit 7 of the kind says that a mirror's id (u64) precedes the key. From level 7
 * on, bit 6 is `cleans`.
 *
 * Whether the fields go with the kind is not checked again: the node that took the client's request
 * has done that.
 */
#include "proto/wire/wire_replica.h"

#include "proto/wire/wire_fixed.h"

#define LEAD_BYTES 86u
#define RESULT_BYTES 36u
#define STEP_BYTES 24u
#define FAILURE_BYTES 20u

#define LEAD_GIVES_OLD 1u
#define LEAD_KEEPS_LIFE 2u
#define LEAD_FOREVER 4u
#define LEAD_WAITS 8u
#define LEAD_VOUCHED 16u
#define LEAD_ANY_TYPE 32u
#define KIND_CLEANS 64u
#define KIND_OF_MIRROR 128u

#define REPLY_DONE 1u
#define REPLY_EXISTED 2u
#define REPLY_FAILED 4u
#define REPLY_RETRYABLE 8u
#define REPLY_OF_STEP 16u
#define REPLY_BARRIER 32u
#define REPLY_HAS_STORED 1u /* in byte 3 */

/* ---- packing ------------------------------------------------------------------------------- */

int wire_lead_pack(const struct wire_peer *msg, struct buf *out)
{
    const struct wire_lead *lead = &msg->u.lead;
    const struct wire_update *u = &lead->update;
    unsigned flags = (u->gives_old ? LEAD_GIVES_OLD : 0) | (u->keeps_life ? LEAD_KEEPS_LIFE : 0) |
                     (u->life.forever ? LEAD_FOREVER : 0) | (u->waits ? LEAD_WAITS : 0) |
                     (u->is_vouched ? LEAD_VOUCHED : 0) | (u->any_type ? LEAD_ANY_TYPE : 0) |
                     type_bits(u->type);
    size_t len = HEAD_BYTES + LEAD_BYTES + key_bytes(&lead->key) + u->if_value.len +
                 lead->value.len + (lead->mirror ? sizeof(lead->mirror) : 0);
    uint8_t *to;
    int r = put_frame(out, len, &to);

    if (r < 0)
        return r;
    to = put_head(to, msg, FORM_LEAD, flags, lead->level);
    *to++ =
        (uint8_t)(u->kind | (lead->mirror ? KIND_OF_MIRROR : 0) | (lead->cleans ? KIND_CLEANS : 0));
    *to++ = u->condition;
    to = put_u32(to, (uint32_t)u->if_value.len);
    to = put_u64(to, (uint64_t)u->amount);
    to = put_u64(to, u->condition == IF_AT_LEAST ? (uint64_t)u->at_least : u->if_version.hlc);
    to = put_u64(to, u->if_version.actor);
    to = put_u64(put_u64(put_u64(to, u->life.ttl_ms), u->life.expires_ms), lead->until);
    to = put_u64(put_u64(to, lead->attempt.id), lead->attempt.mark);
    to = put_u64(put_u64(to, lead->attempt.doubt_first), lead->attempt.doubt_last);
    if (lead->mirror)
        to = put_u64(to, lead->mirror);
    put_bytes(put_bytes(put_key(to, &lead->key), u->if_value), lead->value);
    return 0;
}

/* Writes a reply's frame but for the `len` bytes at *ret. */
static int frame_reply(const struct wire_peer *msg, unsigned flags, size_t len, struct buf *out,
                       uint8_t **ret)
{
    uint32_t stored_bytes = msg->u.lead_reply.result.stored_bytes;
    int r = put_frame(out, HEAD_BYTES + len + (stored_bytes ? sizeof(stored_bytes) : 0), ret);

    if (r < 0)
        return r;
    *ret = put_head(*ret, msg, FORM_LEAD_REPLY, flags, stored_bytes ? REPLY_HAS_STORED : 0);
    if (stored_bytes)
        put_u32(*ret + len, stored_bytes);
    return 0;
}

static int pack_failure(const struct wire_peer *msg, struct buf *out)
{
    const struct wire_error *error = &msg->u.lead_reply.error;
    uint8_t *to;
    int r = frame_reply(msg, REPLY_FAILED | (error->retryable ? REPLY_RETRYABLE : 0),
                        FAILURE_BYTES + error->text.len, out, &to);

    if (r < 0)
        return r;
    to = put_u32(to, (uint32_t)error->code);
    put_bytes(put_u64(put_u64(to, error->limit), error->actual), error->text);
    return 0;
}

int wire_lead_pack_reply(const struct wire_peer *msg, struct buf *out)
{
    const struct wire_update_result *result = &msg->u.lead_reply.result;
    bool is_of_step = result->intent.hlc || result->time_ms;
    uint8_t *to;
    int r;

    if (msg->u.lead_reply.error.code)
        return pack_failure(msg, out);
    r = frame_reply(msg,
                    (result->done ? REPLY_DONE : 0) | (result->existed ? REPLY_EXISTED : 0) |
                        (is_of_step ? REPLY_OF_STEP : 0) |
                        (result->meets_barrier ? REPLY_BARRIER : 0) | type_bits(result->type),
                    RESULT_BYTES + (is_of_step ? STEP_BYTES : 0) + result->value.len, out, &to);
    if (r < 0)
        return r;
    to = put_version(put_u32(to, result->replicas), result->version);
    to = put_u64(put_u64(to, result->expires_ms), result->ttl_ms);
    if (is_of_step)
        to = put_u64(put_version(to, result->intent), result->time_ms);
    put_bytes(to, result->value);
    return 0;
}

/* ---- unpacking ----------------------------------------------------------------------------- */

static struct slice bytes_between(const uint8_t *from, const uint8_t *end)
{
    return slice_of(from == end ? NULL : from, (size_t)(end - from));
}

static bool lead_is_sound(const struct wire_lead *lead)
{
    const struct wire_update *u = &lead->update;
    bool is_long = u->kind == UPDATE_COMMANDS || u->kind == UPDATE_AMEND;

    return u->kind <= UPDATE_TXN && u->kind != UPDATE_CHECK && u->condition <= IF_INTEGER &&
           u->type <= TYPE_SET && u->life.ttl_ms <= LIMIT_TTL_MS &&
           u->life.expires_ms <= LIMIT_EXPIRES_MS &&
           u->if_value.len + lead->value.len <=
               (is_long ? LIMIT_COMMANDS_BYTES : LIMIT_VALUE_BYTES) &&
           lead->attempt.doubt_first <= lead->attempt.doubt_last;
}

int wire_lead_take(const uint8_t *from, const uint8_t *end, unsigned flags, unsigned small,
                   struct wire_peer *ret)
{
    struct wire_lead *lead = &ret->u.lead;
    struct wire_update *u = &lead->update;
    size_t if_len;

    if ((size_t)(end - from) < LEAD_BYTES || small > LEVEL_ALL)
        return -ERR_BAD_REQUEST;
    ret->type = PEER_LEAD;
    lead->level = (enum wire_level)small;
    u->gives_old = flags & LEAD_GIVES_OLD;
    u->keeps_life = flags & LEAD_KEEPS_LIFE;
    u->life.forever = flags & LEAD_FOREVER;
    u->waits = flags & LEAD_WAITS;
    u->is_vouched = flags & LEAD_VOUCHED;
    u->any_type = flags & LEAD_ANY_TYPE;
    u->type = type_of_bits(flags);
    u->kind = *from++;
    u->condition = *from++;
    if_len = take_u32(&from);
    u->amount = (int64_t)take_u64(&from);
    u->if_version = take_version(&from);
    if (u->condition == IF_AT_LEAST) {
        u->at_least = (int64_t)u->if_version.hlc;
        u->if_version.hlc = 0;
    }
    u->life.ttl_ms = take_u64(&from);
    u->life.expires_ms = take_u64(&from);
    lead->until = take_u64(&from);
    lead->attempt.id = take_u64(&from);
    lead->attempt.mark = take_u64(&from);
    lead->attempt.doubt_first = take_u64(&from);
    lead->attempt.doubt_last = take_u64(&from);
    lead->cleans = u->kind & KIND_CLEANS;
    u->kind &= (uint8_t)~KIND_CLEANS;
    lead->mirror = 0;
    if (u->kind & KIND_OF_MIRROR && (size_t)(end - from) >= sizeof(lead->mirror))
        lead->mirror = take_u64(&from);
    if (lead->mirror) /* or the kind stays unknown */
        u->kind = (uint8_t)(u->kind - KIND_OF_MIRROR);
    if (take_key(&from, end, &lead->key) < 0 || (size_t)(end - from) < if_len)
        return -ERR_BAD_REQUEST;
    u->if_value = bytes_between(from, from + if_len);
    lead->value = bytes_between(from + if_len, end);
    return lead_is_sound(lead) ? 0 : -ERR_BAD_REQUEST;
}

/* The text is passed on to a client, which checks that it is printable. */
static int take_failure(const uint8_t *from, const uint8_t *end, unsigned flags,
                        struct wire_error *ret)
{
    uint32_t code;

    if ((size_t)(end - from) < FAILURE_BYTES)
        return -ERR_BAD_REQUEST;
    code = take_u32(&from);
    if (code == 0 || code > INT_MAX)
        return -ERR_BAD_REQUEST;
    ret->code = (int)code;
    ret->retryable = flags & REPLY_RETRYABLE;
    ret->limit = take_u64(&from);
    ret->actual = take_u64(&from);
    ret->text = bytes_between(from, end);
    return ret->text.len <= LIMIT_ERROR_TEXT_BYTES ? 0 : -ERR_BAD_REQUEST;
}

int wire_lead_take_reply(const uint8_t *from, const uint8_t *end, unsigned flags, unsigned small,
                         struct wire_peer *ret)
{
    struct wire_update_result *result = &ret->u.lead_reply.result;

    ret->type = PEER_LEAD_REPLY;
    result->stored_bytes = 0;
    if (small & REPLY_HAS_STORED && (size_t)(end - from) >= sizeof(result->stored_bytes)) {
        const uint8_t *last = end -= sizeof(result->stored_bytes);

        result->stored_bytes = take_u32(&last);
    }
    if (flags & REPLY_FAILED)
        return take_failure(from, end, flags, &ret->u.lead_reply.error);
    if ((size_t)(end - from) < RESULT_BYTES + (flags & REPLY_OF_STEP ? STEP_BYTES : 0))
        return -ERR_BAD_REQUEST;
    result->done = flags & REPLY_DONE;
    result->existed = flags & REPLY_EXISTED;
    result->meets_barrier = flags & REPLY_BARRIER;
    result->type = type_of_bits(flags);
    result->replicas = take_u32(&from);
    result->version = take_version(&from);
    result->expires_ms = take_u64(&from);
    result->ttl_ms = take_u64(&from);
    if (flags & REPLY_OF_STEP) {
        result->intent = take_version(&from);
        result->time_ms = take_u64(&from);
    }
    result->value = bytes_between(from, end);
    return result->value.len <= LIMIT_LEAD_REPLY_BYTES && result->type <= TYPE_SET
               ? 0
               : -ERR_BAD_REQUEST;
}
