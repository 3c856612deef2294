/* wire_tenant_limit: validates a tenant's limit, in a ring and in a request. */
#include "proto/wire/wire_pb.h"

const char *wire_limit_fault(const struct wire_limit *limit)
{
    struct slice part = limit->first_part;

    if ((limit->bucket != 0) == (limit->user.len > 0))
        return WIRE_MALFORMED "a limit is for either a bucket or a user";
    if (!limit->bucket && !access_name_is_valid(limit->user))
        return WIRE_MALFORMED "a user's name " ACCESS_NAME_RULE;
    if (part.len > 0 && bucket_scheme(limit->bucket) != SCHEME_LIST)
        return WIRE_MALFORMED "only a list bucket can have a limit on a key prefix";
    if (part.len > 0 && !order_is_first_part(part))
        return WIRE_MALFORMED "a key prefix has up to 64 bytes, and neither ':' nor a zero byte";
    if (limit->quota_bytes > LIMIT_QUOTA_BYTES || limit->rate > LIMIT_RATE_MAX ||
        limit->byte_rate > LIMIT_BYTE_RATE_MAX)
        return WIRE_MALFORMED "a limit is above 1 EiB, a billion requests a second, or 1 TiB a "
                              "second";
    return NULL;
}

void pb_read_limits_request(const Quoit__LimitsRequest *pb, struct pb_reader *r,
                            struct wire_limits_request *ret)
{
    const char *fault;

    pb_read_limits_request_fields(pb, r, ret);
    if (r->error || ret->order == LIMITS_LIST)
        return;
    if (pb->base.n_unknown_fields || ret->sets > SETS_ALL)
        pb_fail(r, -ERR_UNSUPPORTED);
    fault = wire_limit_fault(&ret->limit);
    pb_need(r, !fault, fault);
    pb_need(r, ret->sets != 0, WIRE_MALFORMED "sets names no field of the limit");
}
