/* intent: see intent.h. */
#include "server/core/record/intent.h"

#include "proto/base/bytes.h"
#include "proto/base/number.h"
#include "server/core/ring/txn_homes.h"

#include <assert.h>

#define HAD_VALUE 1u
#define CHANGES 2u
#define DELETES 4u
#define KEEPS_VALUE 8u
#define TYPE_BEFORE_SHIFT 4u
#define TYPE_AFTER_SHIFT 6u
#define TYPE_MASK 3u

static_assert(LIMIT_VALUE_BYTES < 1u << 24, "a length has three bytes");

static bool keeps_value(const struct intent *intent)
{
    return !intent->changes || slice_equal(intent->before.value, intent->after.value);
}

size_t intent_bytes(const struct intent *intent)
{
    return STATE_INTENT_BYTES + intent->before.value.len +
           (keeps_value(intent) ? 0 : intent->after.value.len);
}

void intent_write(const struct intent *intent, uint8_t *to)
{
    const struct state *before = &intent->before, *after = &intent->after;
    bool keeps = keeps_value(intent);

    memcpy(to, intent->id.b, WIRE_ID_BYTES);
    bytes_put_le(to + 16, intent->mark, 8);
    bytes_put_le(to + 24, intent->time_ms, 7);
    to[31] = (uint8_t)(intent->place >> 8);
    bytes_put_le(to + 32, before->origin.hlc, 8);
    bytes_put_le(to + 40, before->origin.actor, 8);
    bytes_put_le(to + 48, before->request_id, 8);
    bytes_put_le(to + 56, before->expires_ms, 8);
    bytes_put_le(to + 64, after->expires_ms, 8);
    bytes_put_le(to + 72, before->value.len, 3);
    to[75] = (uint8_t)intent->home;
    to[76] = (uint8_t)intent->place;
    to[77] = (uint8_t)((before->deleted ? 0 : HAD_VALUE) | (intent->changes ? CHANGES : 0) |
                       (after->deleted ? DELETES : 0) | (keeps ? KEEPS_VALUE : 0) |
                       (unsigned)before->type << TYPE_BEFORE_SHIFT |
                       (unsigned)after->type << TYPE_AFTER_SHIFT);
    to = slice_put(to + STATE_INTENT_BYTES, before->value);
    if (!keeps)
        slice_put(to, after->value);
}

static struct state state_of(bool is_live, unsigned type, struct slice value, const uint8_t *moment)
{
    struct state state = {.kind = STATE_STRONG, .deleted = !is_live};

    if (is_live) {
        state.type = (uint8_t)min_u64(type & TYPE_MASK, TYPE_SET);
        state.value = value;
        state.expires_ms = min_u64(bytes_get_le(moment, 8), LIMIT_EXPIRES_MS);
    }
    return state;
}

struct intent intent_read(const struct state *record)
{
    const uint8_t *head = record->value.data;
    struct slice values, old;
    struct intent intent;

    assert(record->intent && record->value.len >= STATE_INTENT_BYTES);
    values = slice_from(record->value, STATE_INTENT_BYTES);
    old = slice_of(values.data, (size_t)min_u64(bytes_get_le(head + 72, 3), values.len));
    intent = (struct intent){
        .mark = bytes_get_le(head + 16, 8),
        .time_ms = bytes_get_le(head + 24, 7),
        .place = (uint32_t)head[31] << 8 | head[76],
        .home = head[75],
        .changes = head[77] & CHANGES,
        .before = state_of(head[77] & HAD_VALUE, head[77] >> TYPE_BEFORE_SHIFT, old, head + 56),
        .after = state_of(!(head[77] & DELETES), head[77] >> TYPE_AFTER_SHIFT,
                          head[77] & KEEPS_VALUE ? old : slice_from(values, old.len), head + 64)};
    memcpy(intent.id.b, head, WIRE_ID_BYTES);
    intent.before.origin = (struct version){bytes_get_le(head + 32, 8), bytes_get_le(head + 40, 8)};
    intent.before.request_id = bytes_get_le(head + 48, 8);
    return intent;
}

struct state intent_outcome(const struct state *record, bool is_committed)
{
    struct intent intent = intent_read(record);
    struct state state = intent.before;

    if (is_committed && intent.changes) {
        state = intent.after;
        state.origin = record->origin;
    }
    state.version = record->version;
    return state;
}

bool intent_lacks_home(const struct state *record, const struct ring *ring)
{
    return record->intent && record->value.len >= STATE_INTENT_BYTES && record->value.data[75] &&
           record->value.data[75] > txn_homes_last(ring_wire(ring));
}
