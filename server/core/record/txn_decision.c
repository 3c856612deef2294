/* txn_decision: see txn_decision.h. */
#include "server/core/record/txn_decision.h"

#include "proto/base/bytes.h"
#include "server/core/ring/txn_homes.h"

#define COMMITTED_HEAD_BYTES 9u
#define INTENT_HEAD_BYTES 25u
#define LENGTH_BITS 14u

_Static_assert(LIMIT_TXN_ITEMS <= DECISION_PLACES, "a place fits its ten bits");

struct key decision_key(const struct wire_id *id, uint32_t home, uint8_t bytes[DECISION_KEY_BYTES])
{
    uint32_t list = decision_list_of(id);

    memcpy(bytes + DECISION_LIST_BYTES, id->b, WIRE_ID_BYTES);
    if (home) /* a key of a range bucket has no zero byte */
        list = home << 8 | (1 + list % UINT8_MAX);
    return (struct key){home ? BUCKET_HOMES : BUCKET_DECISIONS, decision_list(list, bytes),
                        slice_of(bytes + DECISION_LIST_BYTES, WIRE_ID_BYTES)};
}

/* ---- reading ------------------------------------------------------------------------------- */

struct decision decision_read(struct slice value)
{
    const uint8_t *at = value.data;

    if (value.len == DECISION_HEAD_BYTES && at[0] == DECISION_BARRED)
        return (struct decision){.kind = DECISION_BARRED,
                                 .bar = bytes_get_le(at + 1, 8),
                                 .forgotten = bytes_get_le(at + 9, 8)};
    if (value.len >= COMMITTED_HEAD_BYTES && at[0] == DECISION_COMMITTED)
        return (struct decision){.kind = DECISION_COMMITTED,
                                 .epoch = bytes_get_le(at + 1, 8),
                                 .intents = slice_from(value, COMMITTED_HEAD_BYTES)};
    if (value.len == 1 && at[0] == DECISION_CLOSED)
        return (struct decision){.kind = DECISION_CLOSED};
    return (struct decision){.kind = DECISION_NONE};
}

bool decision_next(struct slice *intents, struct decision_intent *ret)
{
    struct slice head;
    uint32_t first;

    if (!slice_take(intents, INTENT_HEAD_BYTES, &head))
        return false;
    first = (uint32_t)bytes_get_le(head.data + 21, 2);
    ret->place = first >> LENGTH_BITS << 8 | head.data[0];
    ret->bucket = (uint32_t)bytes_get_le(head.data + 1, 4);
    ret->origin = (struct version){bytes_get_le(head.data + 5, 8), bytes_get_le(head.data + 13, 8)};
    return slice_take(intents, first % (1u << LENGTH_BITS), &ret->first) &&
           slice_take(intents, (size_t)bytes_get_le(head.data + 23, 2), &ret->second);
}

bool decision_lists(const struct decision *decision, uint32_t place, struct version origin)
{
    struct slice intents = decision->intents;
    struct decision_intent intent;

    while (decision_next(&intents, &intent))
        if (intent.place == place)
            return version_compare(intent.origin, origin) == 0;
    return false;
}

/* ---- writing ------------------------------------------------------------------------------- */

uint8_t *decision_write(const struct decision *decision, uint8_t to[DECISION_HEAD_BYTES])
{
    to[0] = (uint8_t)decision->kind;
    if (decision->kind == DECISION_BARRED) {
        bytes_put_le(to + 1, decision->bar, 8);
        bytes_put_le(to + 9, decision->forgotten, 8);
        return to + DECISION_HEAD_BYTES;
    }
    if (decision->kind != DECISION_COMMITTED)
        return to + 1;
    bytes_put_le(to + 1, decision->epoch, 8);
    return to + COMMITTED_HEAD_BYTES;
}

size_t decision_intent_bytes(const struct decision_intent *intent)
{
    return INTENT_HEAD_BYTES + intent->first.len + intent->second.len;
}

uint8_t *decision_write_intent(const struct decision_intent *intent, uint8_t *to)
{
    to[0] = (uint8_t)intent->place;
    bytes_put_le(to + 1, intent->bucket, 4);
    bytes_put_le(to + 5, intent->origin.hlc, 8);
    bytes_put_le(to + 13, intent->origin.actor, 8);
    bytes_put_le(to + 21, intent->place >> 8 << LENGTH_BITS | intent->first.len, 2);
    bytes_put_le(to + 23, intent->second.len, 2);
    return slice_put(slice_put(to + INTENT_HEAD_BYTES, intent->first), intent->second);
}
