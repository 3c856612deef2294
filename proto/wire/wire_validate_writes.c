/* wire_validate_writes: validates puts with an expiry time, updates of strong keys, and
 * transactions.
 *
 * A field that does not apply to the update's kind or condition is rejected, not ignored: a client
 * that sets if_version but forgets the condition would otherwise overwrite the value it meant to
 * protect.
 */
#include "proto/redis_collection.h"
#include "proto/wire/wire_pb.h"

#define WRONG_LIVES WIRE_MALFORMED "set at most one of ttl_ms, expires_ms and forever"

_Static_assert(LIMIT_COLLECTION_BYTES == 1048576, "check_typed's sentence names the limit");

static int count_lives(const struct wire_life *life)
{
    return (life->ttl_ms != 0) + (life->expires_ms != 0) + life->forever;
}

static void check_life(const struct wire_life *life, struct pb_reader *r)
{
    pb_need(r, life->ttl_ms <= LIMIT_TTL_MS, WIRE_MALFORMED "ttl_ms is more than 100 years");
    pb_need(r, life->expires_ms <= LIMIT_EXPIRES_MS, WIRE_MALFORMED "expires_ms is not below 2^48");
}

void pb_rules_timed_put(struct pb_reader *r, struct wire_request *ret)
{
    pb_rules_put(r, ret);
    pb_need(r, count_lives(&ret->u.life) == 1,
            WIRE_MALFORMED "set one of ttl_ms, expires_ms and forever");
    check_life(&ret->u.life, r);
}

static void check_typed(uint8_t type, struct slice value, struct pb_reader *r)
{
    if (type == TYPE_STRING)
        return;
    pb_need(r, value.len <= LIMIT_COLLECTION_BYTES, "a hash or set has at most 1 MiB: split it");
    pb_need(r, collection_is_sound(value, type == TYPE_HASH),
            WIRE_MALFORMED "a hash or set is one or more netstrings, with its fields or members in "
                           "ascending order and none twice");
}

void pb_rules_typed_put(struct pb_reader *r, struct wire_request *ret)
{
    pb_rules_put(r, ret);
    pb_need(r, count_lives(&ret->u.life) <= 1, WRONG_LIVES);
    check_life(&ret->u.life, r);
    check_typed(ret->type, ret->value, r);
}

/* Why the fields do not go together, or NULL. */
static const char *update_wrong(const struct wire_update *u, struct slice value)
{
    int n_lives = count_lives(&u->life);

    if (value.len && u->kind != UPDATE_PUT && u->kind != UPDATE_PATCH)
        return WIRE_MALFORMED "value is only for UPDATE_PUT and UPDATE_PATCH";
    if (u->type && u->kind != UPDATE_PUT)
        return WIRE_MALFORMED "type is only for UPDATE_PUT";
    if (u->amount && u->kind != UPDATE_ADD)
        return WIRE_MALFORMED "amount is only for UPDATE_ADD";
    if (u->gives_old && u->kind != UPDATE_PUT && u->kind != UPDATE_DELETE)
        return WIRE_MALFORMED "gives_old is only for UPDATE_PUT and UPDATE_DELETE";
    if (u->keeps_life && u->kind != UPDATE_PUT && u->kind != UPDATE_ADD && u->kind != UPDATE_PATCH)
        return WIRE_MALFORMED "keeps_life is only for UPDATE_PUT, UPDATE_ADD and UPDATE_PATCH";
    if (!version_is_none(u->if_version) && u->condition != IF_VERSION)
        return WIRE_MALFORMED "if_version needs the condition IF_VERSION";
    if (u->if_value.len && u->condition != IF_VALUE && u->condition != IF_MATCHES)
        return WIRE_MALFORMED "if_value needs the condition IF_VALUE or IF_MATCHES";
    if (u->at_least && u->condition != IF_AT_LEAST)
        return WIRE_MALFORMED "at_least needs the condition IF_AT_LEAST";
    if (n_lives > 0 && !update_kind_writes(u->kind))
        return WIRE_MALFORMED
            "UPDATE_GET and UPDATE_CHECK take none of ttl_ms, expires_ms and forever";
    if (n_lives > 1)
        return WRONG_LIVES;
    if (n_lives == 1 && u->kind == UPDATE_DELETE)
        return WIRE_MALFORMED "UPDATE_DELETE takes none of ttl_ms, expires_ms and forever";
    if (n_lives == 0 && u->kind == UPDATE_EXPIRE)
        return WIRE_MALFORMED "UPDATE_EXPIRE needs one of ttl_ms, expires_ms and forever";
    return NULL;
}

static void check_update(const struct wire_update *u, struct slice value, struct pb_reader *r)
{
    const char *wrong = update_wrong(u, value);

    if (u->condition > IF_VALUE && u->condition != IF_AT_LEAST && u->condition != IF_MATCHES)
        pb_fail(r, -ERR_UNSUPPORTED);
    pb_fail(r, value.len + u->if_value.len > LIMIT_VALUE_BYTES ? -ERR_VALUE_TOO_LARGE : 0);
    pb_need(r, !wrong, wrong);
    check_life(&u->life, r);
    check_typed(u->type, value, r);
}

void pb_rules_update(struct pb_reader *r, struct wire_request *ret)
{
    pb_rules_key(r, ret);
    if (ret->u.update.kind > UPDATE_EXPIRE && ret->u.update.kind != UPDATE_PATCH)
        pb_fail(r, -ERR_UNSUPPORTED);
    check_update(&ret->u.update, ret->value, r);
}

void pb_rules_txn_item(struct pb_reader *r, struct wire_txn_item *ret)
{
    const struct wire_update *u = &ret->update;

    r->item++;
    pb_fail(r, key_check(&ret->key));
    if (u->kind > UPDATE_GET && u->kind != UPDATE_CHECK && u->kind != UPDATE_PATCH)
        pb_fail(r, -ERR_UNSUPPORTED);
    check_update(u, ret->value, r);
    pb_need(r, u->kind != UPDATE_CHECK || u->condition != IF_ANY,
            WIRE_MALFORMED "UPDATE_CHECK needs a condition");
}

static bool can_store_results(const struct wire_txn_item *item)
{
    const struct wire_update *u = &item->update;

    return u->kind == UPDATE_PUT && u->condition == IF_ANY && !u->gives_old && !u->keeps_life &&
           u->life.ttl_ms && item->value.len == 0;
}

void pb_rules_txn(struct pb_reader *r, struct wire_txn_request *ret)
{
    if (!r->error)
        r->item = 0;
    if (!r->error && ret->stores_results)
        pb_need(r, ret->n_items > 0 && can_store_results(&ret->items[ret->n_items - 1]),
                WIRE_MALFORMED "stores_results needs a last put of an empty value, with ttl_ms");
    pb_need(r, !wire_id_is_zero(&ret->id), WIRE_MALFORMED "the transaction's id is 0");
}
