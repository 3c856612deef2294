/* wire_zero_copy: the message is packed without its value, and its lengths are then raised.
 *
 *     to a peer   length | fixed layout | gap
 *     response    length | envelope | get, length | found | value, length | gap | other fields
 *
 * Found and value are the first two fields of the result. A response is packed whole unless the
 * result is its last field, and only varints and numbers of 64 bits come before it.
 */
#include "proto/wire/wire_zero_copy.h"

#include "proto/wire/frame.h"
#include "proto/wire/wire_direct.h"

#define WIRE_TYPE_BITS 3u
#define WIRE_TYPE_MASK 7u
#define TAG_OF(field, type) ((field) << WIRE_TYPE_BITS | PROTOBUF_C_WIRE_TYPE_##type)
#define TAG_GET TAG_OF(10u, LENGTH_PREFIXED)
#define TAG_FOUND TAG_OF(1u, VARINT)
#define TAG_VALUE TAG_OF(2u, LENGTH_PREFIXED)

/* Most bytes from the result's tag to the gap: three tags, each with a number of 32 bits. */
#define RESULT_HEAD_BYTES_MAX 18u

/* Ends the frame that begins at `begin`. */
static void count_gap(struct buf *out, size_t begin, struct slice value)
{
    frame_header(out->data + begin,
                 (uint32_t)(out->len - begin - LIMIT_FRAME_HEADER_BYTES + value.len));
}

/* Finds the fields of the result, and where its tag lies. False: the body has another layout. */
static bool find_result(struct slice body, struct slice *ret_fields, size_t *ret_at)
{
    struct pb_reader r = {0};
    struct direct_in in = direct_in_of(body, &r);

    while (direct_has(&in, 1) && *in.at != TAG_GET) {
        unsigned type = direct_take_tag(&in) & WIRE_TYPE_MASK;

        if (type == PROTOBUF_C_WIRE_TYPE_VARINT)
            direct_take_varint(&in);
        else if (type == PROTOBUF_C_WIRE_TYPE_64BIT)
            direct_take_fixed64(&in);
        else
            return false;
    }
    assert(!r.error);
    *ret_at = (size_t)(in.at++ - body.data);
    *ret_fields = direct_take_slice(&in);
    assert(!r.error && ret_fields->data);
    return in.at == in.end;
}

int wire_response_pack_gap(const struct wire_response *res, struct buf *out, struct wire_gap *ret)
{
    struct wire_response bare = *res;
    struct slice value = res->u.get.value, others;
    uint8_t head[RESULT_HEAD_BYTES_MAX], *to;
    size_t begin = out->len, body = begin + LIMIT_FRAME_HEADER_BYTES, at;

    *ret = (struct wire_gap){0};
    if (res->error.code || res->type != RESULT_GET || !res->u.get.found || value.len == 0 ||
        value.len > LIMIT_VALUE_BYTES)
        return wire_response_pack(res, out);
    bare.u.get.found = false;
    bare.u.get.value = (struct slice){0};
    int rc = wire_response_pack(&bare, out);
    if (rc == 0)
        rc = buf_reserve(out, sizeof(head));
    if (rc < 0) {
        out->len = begin;
        return rc;
    }
    if (!find_result(slice_from(buf_slice(out), body), &others, &at)) {
        out->len = begin;
        return wire_response_pack(res, out);
    }
    to = direct_put_varint(head, TAG_GET,
                           direct_size_varint(TAG_FOUND, true) +
                               direct_size_message(TAG_VALUE, value.len) + others.len);
    to = direct_put_varint(direct_put_varint(to, TAG_FOUND, true), TAG_VALUE, value.len);
    *ret = (struct wire_gap){.at = body + at + (size_t)(to - head), .bytes = value};
    memmove(out->data + ret->at, others.data, others.len);
    memcpy(out->data + body + at, head, (size_t)(to - head));
    out->len = ret->at + others.len;
    count_gap(out, begin, value);
    return 0;
}

int wire_peer_pack_gap(const struct wire_peer *msg, struct buf *out, struct wire_gap *ret)
{
    struct wire_peer bare = *msg;
    struct slice value = wire_peer_value(msg);
    size_t begin = out->len;

    *ret = (struct wire_gap){0};
    if (value.len == 0 || value.len > LIMIT_VALUE_BYTES)
        return wire_peer_pack(msg, out);
    if (msg->type == PEER_PUT)
        bare.u.put.state.value = (struct slice){0};
    else
        bare.u.get_reply.state.value = (struct slice){0};
    int rc = wire_peer_pack(&bare, out);
    if (rc < 0)
        return rc;
    count_gap(out, begin, value);
    *ret = (struct wire_gap){.at = out->len, .bytes = value};
    return 0;
}
