/* wire_sample_limits: the samples of limits for tenants. */
#include "tests/unit/proto/wire_sample.h"

static struct wire_limit of_a_first_part(void)
{
    return (struct wire_limit){.id = 1ull << 40,
                               .bucket = bucket_id(SCHEME_LIST, 7),
                               .first_part = slice_str("acme"),
                               .quota_bytes = LIMIT_QUOTA_BYTES,
                               .rate = 500,
                               .byte_rate = 5000000};
}

void sample_limits_request(struct wire_request *out)
{
    static struct wire_limits_request set = {.order = LIMITS_SET, .sets = SETS_ALL};

    set.limit = of_a_first_part();
    out->op = OP_LIMITS;
    out->u.limits = &set;
}

void sample_limits_response(struct wire_response *out)
{
    static const struct wire_limit_use use = {.n_bytes = 1, .rate = 2, .has_bytes = true};
    static struct wire_limit_status list[2];

    list[0].limit = (struct wire_limit){.id = 3, .user = slice_str("ann"), .rate = 1};
    list[1] = (struct wire_limit_status){of_a_first_part(), slice_str("tenants"), &use};
    out->type = RESULT_LIMITS;
    out->u.limits = (struct wire_limits_result){.epoch = 9, .limits = list, .n_limits = 2};
}
