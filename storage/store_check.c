/* store_check: limits of keys, values and names, and the kinds of state that engines know. */
#include "storage/store_check.h"

static bool kind_is_known(const struct state *state)
{
    if (state->kind == STATE_LWW)
        return !state->origin.hlc && !state->origin.actor && !state->request_id;
    return state->kind == STATE_STRONG;
}

int store_check_record(const struct key *key, const struct state *state)
{
    int r = key_check(key);

    if (r < 0)
        return r;
    if (!kind_is_known(state) || !state_is_sound(state) ||
        (bucket_is_own(key->bucket) && order_key_fault(key)))
        return -ERR_BAD_REQUEST;
    return state->value.len > LIMIT_VALUE_BYTES ? -ERR_VALUE_TOO_LARGE : 0;
}

__attribute__((flatten)) int store_check_op(const struct store_op *op)
{
    switch (op->type) {
    case STORE_OP_MERGE:
        return store_check_record(&op->key, &op->state);
    case STORE_OP_CLOCK:
        return 0;
    case STORE_OP_META:
        if (op->name.len == 0 || op->name.len > STORE_META_NAME_MAX)
            return -ERR_BAD_REQUEST;
        return op->value.len > LIMIT_VALUE_BYTES ? -ERR_VALUE_TOO_LARGE : 0;
    }
    return -ERR_BAD_REQUEST;
}

static bool is_bound(struct slice bound, uint64_t token)
{
    return store_key_is_own(bound) && bound.len <= STORE_CURSOR_BYTES_MAX &&
           store_cursor_token(bound) == token;
}

int store_check_range(const struct store_range *range)
{
    struct store_band_bytes bytes;

    if (!store_range_is_interval(range))
        return 0;
    return range->first == range->last && is_bound(range->low, range->first) &&
                   is_bound(range->high, range->first) &&
                   slice_compare(range->high,
                                 store_band_range(order_band(range->first), &bytes).high) <= 0
               ? 0
               : -ERR_BAD_REQUEST;
}
