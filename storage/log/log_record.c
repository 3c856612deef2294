/* log_record: the bytes are drawn in log_record.h; the parts with a checksum are record.c's.
 *
 * A STATE holds the very record that the engine puts on disk under the key, a FACT the very fact:
 * each has its checksum, over the name as well, in addition to that of the group in which it
 * stands. A WIPE has no more than its group's; a range that ends before it begins is corrupt, so
 * that replay never has to guess.
 *
 * As in record.c, lengths and checksums are verified before any field is used. Names and keys
 * beyond the limits are corrupt too, because no correct writer produces them.
 */
#include "storage/log/log_record.h"

#include <assert.h>

#include "proto/base/bytes.h"
#include "proto/base/err.h"
#include "storage/store_check.h"

#define FACT_LENGTH_BYTES 1u
#define WIPE_BYTES 24u
#define WIPE_LENGTH_BYTES 2u

/* Head and value; an empty value is no piece. */
static void set_pieces(struct log_pieces *p, size_t head_len, struct slice value)
{
    p->piece[0] = slice_of(p->head, head_len);
    p->n = 1;
    if (value.len)
        p->piece[p->n++] = value;
}

void log_record_state_head(struct slice store_key, const struct state *state, uint8_t *out)
{
    assert(store_key.len > STORE_KEY_HEADER_BYTES && store_key.len <= STORE_KEY_BYTES_MAX);
    assert(state->kind != STATE_NONE && state->value.len <= LIMIT_VALUE_BYTES);
    bytes_put_le(out, store_key.len, LOG_STATE_LENGTH_BYTES);
    record_header_encode(store_key, state, slice_put(out + LOG_STATE_LENGTH_BYTES, store_key));
}

void log_record_state(struct slice store_key, const struct state *state, struct log_pieces *ret)
{
    log_record_state_head(store_key, state, ret->head);
    set_pieces(ret, log_record_state_bytes(store_key, state), state->value);
}

void log_record_fact(struct slice name, struct slice value, struct log_pieces *ret)
{
    size_t len = FACT_LENGTH_BYTES + name.len;

    assert(name.len > 0 && name.len <= LOG_FACT_NAME_MAX && value.len <= LIMIT_VALUE_BYTES);
    bytes_put_le(ret->head, name.len, FACT_LENGTH_BYTES);
    memcpy(ret->head + FACT_LENGTH_BYTES, name.data, name.len);
    fact_header_encode(name, value, ret->head + len);
    set_pieces(ret, len + FACT_HEADER_BYTES, value);
}

void log_record_wipe(struct store_range range, uint64_t number, struct log_pieces *ret)
{
    assert(range.first <= range.last);
    bytes_put_le(ret->head, number, 8);
    bytes_put_le(ret->head + 8, range.first, 8);
    bytes_put_le(ret->head + 16, range.last, 8);
    set_pieces(ret, WIPE_BYTES, (struct slice){0});
    if (!store_range_is_interval(&range))
        return;
    bytes_put_le(ret->head + WIPE_BYTES, range.low.len, WIPE_LENGTH_BYTES);
    set_pieces(ret, WIPE_BYTES + WIPE_LENGTH_BYTES, range.low);
    ret->piece[ret->n++] = range.high;
}

static int take_store_key(struct slice *payload, struct slice *ret)
{
    struct slice length;
    struct key key;
    uint64_t token;

    if (!slice_take(payload, LOG_STATE_LENGTH_BYTES, &length) ||
        !slice_take(payload, (size_t)bytes_get_le(length.data, LOG_STATE_LENGTH_BYTES), ret))
        return -ERR_CORRUPT;
    return store_key_decode(*ret, &token, &key);
}

int log_record_state_decode(struct slice payload, struct slice *ret_store_key,
                            struct state *ret_state)
{
    struct slice store_key;
    int r = take_store_key(&payload, &store_key);

    if (r == 0)
        r = record_decode(store_key, payload, ret_state);
    if (r == 0)
        *ret_store_key = store_key;
    return r;
}

int log_record_states_take(struct slice *payload, struct slice *ret_store_key,
                           struct state *ret_state)
{
    struct slice store_key;
    int r = take_store_key(payload, &store_key);

    if (r == 0)
        r = record_sized_take(payload, ret_state);
    if (r == 0)
        *ret_store_key = store_key;
    return r;
}

int log_record_fact_decode(struct slice payload, struct slice *ret_name, struct slice *ret_value)
{
    struct slice name;
    size_t len;
    int r;

    if (payload.len < FACT_LENGTH_BYTES)
        return -ERR_CORRUPT;
    len = payload.data[0];
    payload = slice_from(payload, FACT_LENGTH_BYTES);
    if (len == 0 || len > LOG_FACT_NAME_MAX || len > payload.len)
        return -ERR_CORRUPT;
    name = slice_of(payload.data, len);
    r = fact_decode(name, slice_from(payload, len), ret_value);
    if (r == 0)
        *ret_name = name;
    return r;
}

/* Sets the bounds of an interval from what follows the tokens. False: they are not valid. */
static bool decode_bounds(struct slice rest, struct store_range *range)
{
    size_t len;

    if (rest.len < WIPE_LENGTH_BYTES)
        return false;
    len = (size_t)bytes_get_le(rest.data, WIPE_LENGTH_BYTES);
    rest = slice_from(rest, WIPE_LENGTH_BYTES);
    if (len == 0 || len > rest.len)
        return false;
    range->low = slice_of(rest.data, len);
    range->high = slice_from(rest, len);
    return store_check_range(range) == 0 && slice_compare(range->low, range->high) < 0;
}

int log_record_wipe_decode(struct slice payload, struct store_range *ret, uint64_t *ret_number)
{
    struct store_range range = {0};

    if (payload.len < WIPE_BYTES)
        return -ERR_CORRUPT;
    range.first = bytes_get_le(payload.data + 8, 8);
    range.last = bytes_get_le(payload.data + 16, 8);
    if (range.first > range.last ||
        (payload.len > WIPE_BYTES && !decode_bounds(slice_from(payload, WIPE_BYTES), &range)))
        return -ERR_CORRUPT;
    *ret = range;
    *ret_number = bytes_get_le(payload.data, 8);
    return 0;
}
