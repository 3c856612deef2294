/* txn_items: see txn_items.h. */
#include "server/core/record/txn_items.h"

#include "proto/base/bytes.h"
#include "proto/base/err.h"
#include "server/core/record/patch_rule.h"

#define ITEM_BYTES 60u

#define GIVES_OLD 1u
#define KEEPS_LIFE 2u
#define FOREVER 4u
#define ANY_TYPE 8u
#define TYPE_SHIFT 4u
#define TYPE_MASK 3u
#define INDEX_SHIFT 6u

#define TEXT_TOO_MUCH_JSON                                                                         \
    "a transaction's patches and conditions may read 16 MiB for each key; nothing was written. "   \
    "Combine the patches of a large document"

_Static_assert(TXN_ITEMS_JSON_BYTES == 16777216, "the sentence names the limit");
_Static_assert(LIMIT_TTL_MS < 1ull << 48, "a time to live has six bytes");
_Static_assert(LIMIT_TXN_ITEMS <= 1024, "an index has ten bits");

/* ---- bytes --------------------------------------------------------------------------------- */

uint8_t *txn_items_write_head(const struct txn_items_head *head, uint8_t *to)
{
    memcpy(to, head->id.b, WIRE_ID_BYTES);
    bytes_put_le(to + 16, head->bucket_ttl_ms, 6);
    to[22] = (uint8_t)(head->place >> 8);
    to[23] = (uint8_t)head->home;
    to[24] = (uint8_t)head->place;
    return to + TXN_ITEMS_HEAD_BYTES;
}

static struct txn_items_head read_head(struct slice items)
{
    struct txn_items_head head = {.bucket_ttl_ms = bytes_get_le(items.data + 16, 6),
                                  .home = items.data[23],
                                  .place = (uint32_t)items.data[22] << 8 | items.data[24]};

    memcpy(head.id.b, items.data, WIRE_ID_BYTES);
    return head;
}

uint32_t txn_items_place(struct slice items)
{
    return items.len < TXN_ITEMS_HEAD_BYTES ? 0 : read_head(items).place;
}

size_t txn_items_bytes(const struct wire_txn_item *item)
{
    return ITEM_BYTES + item->update.if_value.len + item->value.len;
}

uint8_t *txn_items_write(const struct wire_txn_item *item, uint32_t index, uint8_t *to)
{
    const struct wire_update *u = &item->update;

    to[0] = (uint8_t)index;
    to[1] = u->kind;
    to[2] = u->condition;
    to[3] = (uint8_t)((u->gives_old ? GIVES_OLD : 0) | (u->keeps_life ? KEEPS_LIFE : 0) |
                      (u->life.forever ? FOREVER : 0) | (u->any_type ? ANY_TYPE : 0) |
                      (unsigned)u->type << TYPE_SHIFT | index >> 8 << INDEX_SHIFT);
    bytes_put_le(to + 4, (uint64_t)u->amount, 8);
    bytes_put_le(to + 12, (uint64_t)u->at_least, 8);
    bytes_put_le(to + 20, u->if_version.hlc, 8);
    bytes_put_le(to + 28, u->if_version.actor, 8);
    bytes_put_le(to + 36, u->life.ttl_ms, 8);
    bytes_put_le(to + 44, u->life.expires_ms, 8);
    bytes_put_le(to + 52, u->if_value.len, 4);
    bytes_put_le(to + 56, item->value.len, 4);
    return slice_put(slice_put(to + ITEM_BYTES, u->if_value), item->value);
}

bool txn_items_take(struct slice *rest, struct wire_txn_item *ret, uint32_t *ret_index)
{
    struct slice fixed;
    const uint8_t *at;

    if (!slice_take(rest, ITEM_BYTES, &fixed))
        return false;
    at = fixed.data;
    *ret_index = (uint32_t)at[3] >> INDEX_SHIFT << 8 | at[0];
    ret->update = (struct wire_update){
        .kind = at[1],
        .condition = at[2],
        .gives_old = at[3] & GIVES_OLD,
        .keeps_life = at[3] & KEEPS_LIFE,
        .type = at[3] >> TYPE_SHIFT & TYPE_MASK,
        .any_type = at[3] & ANY_TYPE,
        .amount = (int64_t)bytes_get_le(at + 4, 8),
        .at_least = (int64_t)bytes_get_le(at + 12, 8),
        .if_version = {bytes_get_le(at + 20, 8), bytes_get_le(at + 28, 8)},
        .life = {bytes_get_le(at + 36, 8), bytes_get_le(at + 44, 8), at[3] & FOREVER}};
    return ret->update.life.ttl_ms <= LIMIT_TTL_MS &&
           ret->update.life.expires_ms <= LIMIT_EXPIRES_MS && ret->update.type <= TYPE_SET &&
           slice_take(rest, (size_t)bytes_get_le(at + 52, 4), &ret->update.if_value) &&
           slice_take(rest, (size_t)bytes_get_le(at + 56, 4), &ret->value);
}

/* ---- judging ------------------------------------------------------------------------------- */

static bool gives_value(const struct wire_txn_item *item)
{
    const struct wire_update *u = &item->update;

    return u->kind == UPDATE_GET || u->kind == UPDATE_ADD || u->gives_old ||
           patch_rule_has(u, item->value, PATCH_GIVES_NEW);
}

bool txn_items_survey(struct slice items, struct txn_items_needs *ret)
{
    struct wire_txn_item item;
    const struct wire_update *u = &item.update;
    uint64_t bucket_ttl_ms;
    uint32_t index;

    *ret = (struct txn_items_needs){0};
    if (items.len < TXN_ITEMS_HEAD_BYTES)
        return false;
    bucket_ttl_ms = read_head(items).bucket_ttl_ms;
    for (items = slice_from(items, TXN_ITEMS_HEAD_BYTES); items.len > 0;) {
        if (!txn_items_take(&items, &item, &index))
            return false;
        ret->value |= gives_value(&item) || update_reads_fields(u) || u->condition == IF_VALUE ||
                      u->condition == IF_AT_LEAST;
        ret->time |= update_rule_needs_time(u, bucket_ttl_ms);
        ret->write |= update_kind_writes(u->kind);
        ret->space |= update_kind_writes(u->kind) && update_rule_adds_data(u);
    }
    return bucket_ttl_ms <= LIMIT_TTL_MS;
}

void txn_items_begin(struct txn_items_walk *walk, const struct key *key, struct slice items,
                     const struct state *before, uint64_t time_ms)
{
    *walk = (struct txn_items_walk){.head = read_head(items),
                                    .state = *before,
                                    .item.key = *key,
                                    .rest = slice_from(items, TXN_ITEMS_HEAD_BYTES),
                                    .time_ms = time_ms};
}

/* Takes over what the present item has written. Its result may show the state before, so this waits
 * for the next item. */
static void adopt(struct txn_items_walk *walk)
{
    uint8_t *sum = (uint8_t *)walk->sum;

    walk->state = walk->ruling.next;
    walk->changes = true;
    walk->ruling.writes = false;
    if (walk->ruling.made) {
        blob_unref(walk->made);
        walk->made = walk->ruling.made;
        walk->ruling.made = NULL;
    }
    if (walk->state.value.data == (const uint8_t *)walk->ruling.sum)
        walk->state.value = slice_keep(&sum, walk->state.value);
}

/* An earlier item may have written a moment that has passed. */
static bool has_value(const struct txn_items_walk *walk)
{
    const struct state *state = &walk->state;

    return !state->deleted &&
           !(walk->changes && state->expires_ms && state->expires_ms <= walk->time_ms);
}

bool txn_items_next(struct txn_items_walk *walk)
{
    struct wire_txn_item *item = &walk->item;
    struct update_rule_input in = {.update = &item->update,
                                   .key = &item->key,
                                   .time_ms = walk->time_ms,
                                   .bucket_ttl_ms = walk->head.bucket_ttl_ms};

    if (walk->ruling.writes)
        adopt(walk);
    if (!txn_items_take(&walk->rest, item, &walk->index))
        return false;
    in.value = item->value;
    in.record = walk->changes ? NULL : &walk->state;
    in.present = has_value(walk) && update_rule_looks(&item->update) ? &walk->state : NULL;
    if (in.present && update_reads_fields(&item->update) &&
        (walk->n_json_bytes += in.present->value.len) > TXN_ITEMS_JSON_BYTES) {
        walk->error = ERR_VALUE_TOO_LARGE;
        walk->ruling = (struct ruling){0};
        return true;
    }
    walk->error = -update_rule_apply(&in, &walk->ruling);
    if (item->update.kind == UPDATE_GET && walk->ruling.result.type && !item->update.any_type)
        walk->error = ERR_WRONG_TYPE;
    walk->ruling.writes = walk->ruling.writes && !walk->error;
    walk->adds_data |=
        walk->ruling.writes && !walk->ruling.shrinks && update_rule_adds_data(&item->update);
    if (!gives_value(item) || txn_items_refuse(walk))
        walk->ruling.result.value = (struct slice){0};
    return true;
}

struct wire_error txn_items_error(const struct txn_items_walk *walk)
{
    struct wire_error error = patch_rule_error(&walk->item.update, walk->item.value, walk->error);

    if (walk->n_json_bytes > TXN_ITEMS_JSON_BYTES)
        error.text = slice_str(TEXT_TOO_MUCH_JSON);
    error.item = walk->index + 1;
    return error;
}

void txn_items_end(struct txn_items_walk *walk)
{
    blob_unref(walk->made);
    blob_unref(walk->ruling.made);
}
