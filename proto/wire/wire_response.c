/* wire_response: what clients are answered.
 *
 * A client unpacks responses and has nobody to report to, so a response is valid or BAD_REQUEST.
 * Two exceptions allow for newer servers: an unknown error code is passed on unchanged (its
 * retryable flag and text say what to do), and an unknown result reads as RESULT_NONE. An error
 * text that is too long or not printable is replaced by the sentence from err.h.
 *
 * A page omits deleted and expired records, and has the versions that clients see. So in a bucket
 * of either kind each record reads as a last-writer-wins state with a value.
 */
#include "proto/wire/wire_codecs.h"
#include "proto/wire/wire_direct.h"
#include "proto/wire/wire_pb.h"

void pb_read_error(const Quoit__Error *pb, struct pb_reader *r, struct wire_error *ret)
{
    pb_read_error_fields(pb, r, ret);
    if (!r->error && (pb->text.len == 0 || !pb_is_text(pb->text, LIMIT_ERROR_TEXT_BYTES)))
        ret->text = slice_str(err_text(ret->code));
}

void pb_read_record(const Quoit__Record *pb, struct pb_reader *r, struct wire_record *ret)
{
    pb_read_record_fields(pb, r, ret);
    ret->state.kind = STATE_LWW;
    pb_check(r, key_check(&ret->key) == 0);
}

void pb_write_scan_result(const struct wire_scan_result *from, struct pb_writer *w,
                          Quoit__ScanResult *ret)
{
    pb_write_scan_result_fields(from, w, ret);
    pb_write_extra(pb_write_client_page(from->records, from->n_records, w), w, &ret->base);
}

void pb_read_plan_result(const Quoit__PlanResult *pb, struct pb_reader *r,
                         struct wire_plan_result *ret)
{
    pb_read_plan_result_fields(pb, r, ret);
    pb_check(r, pb->zone_member <= pb->n_shares);
    for (size_t i = 0; !r->error && i < ret->n_steps; i++)
        pb_check(r, pb->step_kind[i] >= STEP_MOVE && pb->step_kind[i] <= STEP_GROW &&
                        pb->step_from[i] < pb->n_shares && pb->step_to[i] < pb->n_shares);
}

static void check_indices(struct pb_reader *r, const uint32_t *list, size_t n, size_t n_members)
{
    for (size_t i = 0; i < n; i++)
        pb_check(r, list[i] < n_members);
}

void pb_rules_map(struct pb_reader *r, struct wire_map_result *ret)
{
    check_indices(r, ret->unheard, ret->n_unheard, ret->n_members);
    check_indices(r, ret->untidy, ret->n_untidy, ret->n_members);
    for (size_t i = 0; !r->error && i < ret->n_intervals; i++) {
        const struct wire_interval *v = &ret->intervals[i];

        check_indices(r, v->holders, v->n_holders, ret->n_members);
        check_indices(r, v->targets, v->n_targets, ret->n_members);
    }
}

int wire_general_pack_response(const struct wire_response *res, struct buf *out)
{
    Quoit__Response pb;
    struct pb_writer w;

    pb_writer_init(&w, false);
    pb_write_response(res, &w, &pb);
    return pb_pack_frame(&pb.base, &w, out);
}

/* The first byte of a field with a number below 16. */
#define NUMBER_TAG(number) ((number) << 3)
#define BYTES_TAG(number) ((number) << 3 | 2)

/* Refusals for a rate come in floods, and protobuf-c needs longer for one than a node for a get. So
 * their fields are written here. test_wire_direct.c compares the bytes. */
static int pack_refusal(const struct wire_response *res, struct buf *out)
{
    const struct wire_error *e = &res->error;
    size_t len;
    uint8_t *to;
    int rc;

    if (!e->retry_after_ms || !e->code || !e->retryable || !e->limit || !e->text.len || !res->id ||
        e->actual || e->item || res->ring_epoch || res->hlc || res->now)
        return wire_general_pack_response(res, out);
    len = direct_size_varint(NUMBER_TAG(1), (uint64_t)e->code) +
          direct_size_message(BYTES_TAG(2), e->text.len) + direct_size_varint(NUMBER_TAG(3), 1) +
          direct_size_varint(NUMBER_TAG(4), e->limit) +
          direct_size_varint(NUMBER_TAG(7), e->retry_after_ms);
    rc = put_frame(
        out, direct_size_varint(NUMBER_TAG(1), res->id) + direct_size_message(BYTES_TAG(4), len),
        &to);
    if (rc < 0)
        return rc;
    to = direct_put_varint(to, NUMBER_TAG(1), res->id);
    to = direct_put_varint(to, BYTES_TAG(4), len);
    to = direct_put_varint(to, NUMBER_TAG(1), (uint64_t)e->code);
    to = direct_put_bytes(to, BYTES_TAG(2), pb_bytes(e->text));
    to = direct_put_varint(to, NUMBER_TAG(3), 1);
    to = direct_put_varint(to, NUMBER_TAG(4), e->limit);
    direct_put_varint(to, NUMBER_TAG(7), e->retry_after_ms);
    return 0;
}

int wire_response_pack(const struct wire_response *res, struct buf *out)
{
    int r = wire_direct_pack_response(res, out);

    return r == WIRE_NOT_DIRECT ? pack_refusal(res, out) : r;
}

int wire_general_unpack_response(struct slice body, struct arena *arena, struct wire_response *ret)
{
    struct pb_reader r = {.arena = arena};
    const Quoit__Response *pb = pb_unpack(&quoit__response__descriptor, body, &r);

    memset(ret, 0, sizeof(*ret));
    if (pb)
        pb_read_response(pb, &r, ret);
    return r.error;
}

int wire_response_unpack(struct slice body, struct arena *arena, struct wire_response *ret)
{
    if (wire_direct_unpack_response(body, ret))
        return 0;
    return wire_general_unpack_response(body, arena, ret);
}
