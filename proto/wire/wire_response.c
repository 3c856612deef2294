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
#define FIXED64_TAG(number) ((number) << 3 | 1)
#define BYTES_TAG(number) ((number) << 3 | 2)
/* The fields of a refusal without its text: twelve, each with a tag and at most ten bytes. */
#define REFUSAL_FIELDS_BYTES_MAX (12 * 11)

static uint8_t *put_number(uint8_t *to, unsigned number, uint64_t value)
{
    return value ? direct_put_varint(to, NUMBER_TAG(number), value) : to;
}

static uint8_t *put_hlc(uint8_t *to, unsigned number, uint64_t hlc)
{
    return hlc ? direct_put_fixed64(to, FIXED64_TAG(number), hlc) : to;
}

/* Refusals for a rate or for overload come in floods, and protobuf-c needs longer for one than a
 * node for a get. So their fields are written here. test_wire_direct.c compares the bytes. */
static int pack_refusal(const struct wire_response *res, struct buf *out)
{
    const struct wire_error *e = &res->error;
    uint8_t error[REFUSAL_FIELDS_BYTES_MAX + LIMIT_ERROR_TEXT_BYTES], body[sizeof(error)];
    uint8_t *to, *frame;
    size_t len;
    int rc;

    if (e->code <= 0 || e->text.len == 0 || e->text.len > LIMIT_ERROR_TEXT_BYTES ||
        e->is_rolled_back)
        return wire_general_pack_response(res, out);
    to = put_number(error, 1, (uint64_t)e->code);
    to = direct_put_bytes(to, BYTES_TAG(2), pb_bytes(e->text));
    to = put_number(to, 3, e->retryable);
    to = put_number(to, 4, e->limit);
    to = put_number(to, 5, e->actual);
    to = put_number(to, 6, e->item);
    len = (size_t)(put_number(to, 7, e->retry_after_ms) - error);

    to = put_number(body, 1, res->id);
    to = put_number(to, 2, res->ring_epoch);
    to = put_hlc(to, 3, res->hlc);
    to = direct_put_bytes(to, BYTES_TAG(4), pb_bytes(slice_of(error, len)));
    len = (size_t)(put_hlc(to, 5, res->now) - body);
    rc = put_frame(out, len, &frame);
    if (rc == 0)
        memcpy(frame, body, len);
    return rc;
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
