/* wire_update: updates of keys in strong buckets, their results, and the attempts of writes.
 *
 * A field that does not go with the update's kind or condition is refused, not ignored: a client
 * that sets if_version and forgets the condition would otherwise overwrite what it wanted to
 * protect.
 */
#include "proto/wire_pb.h"

/* ---- packing ------------------------------------------------------------------------------- */

Quoit__Attempt *pb_write_attempt(const struct wire_attempt *from, Quoit__Attempt *ret)
{
    if (!from->id && !from->mark && !from->doubt_first && !from->doubt_last)
        return NULL;
    quoit__attempt__init(ret);
    ret->id = from->id;
    ret->mark = from->mark;
    ret->doubt_first = from->doubt_first;
    ret->doubt_last = from->doubt_last;
    return ret;
}

static Quoit__Version *write_version(struct version version, Quoit__Version *ret)
{
    if (version_is_none(version))
        return NULL;
    quoit__version__init(ret);
    ret->hlc = version.hlc;
    ret->actor = version.actor;
    return ret;
}

void pb_write_update(const struct wire_request *req, Quoit__Key *key, struct pb_update *parts)
{
    const struct wire_update *from = &req->u.update;
    Quoit__UpdateRequest *ret = &parts->request;

    quoit__update_request__init(ret);
    ret->key = key;
    ret->level = (Quoit__Level)req->level;
    ret->kind = (Quoit__UpdateKind)from->kind;
    ret->value = pb_bytes(req->value);
    ret->amount = from->amount;
    ret->condition = (Quoit__Condition)from->condition;
    ret->if_version = write_version(from->if_version, &parts->if_version);
    ret->if_value = pb_bytes(from->if_value);
    ret->gives_old = from->gives_old;
    ret->ttl_ms = from->life.ttl_ms;
    ret->expires_ms = from->life.expires_ms;
    ret->forever = from->life.forever;
    ret->keeps_life = from->keeps_life;
}

void pb_write_update_result(const struct wire_update_result *from, Quoit__UpdateResult *ret,
                            Quoit__Version *version)
{
    quoit__update_result__init(ret);
    ret->done = from->done;
    ret->existed = from->existed;
    ret->version = write_version(from->version, version);
    ret->value = pb_bytes(from->value);
    ret->expires_ms = from->expires_ms;
    ret->ttl_ms = from->ttl_ms;
    ret->replicas = from->replicas;
}

/* ---- unpacking ----------------------------------------------------------------------------- */

const char *pb_read_attempt(const Quoit__Attempt *pb, struct wire_attempt *ret)
{
    if (pb->id == 0)
        return WIRE_MALFORMED "the attempt's id is 0";
    if (pb->mark == 0)
        return WIRE_MALFORMED "the attempt's mark is 0";
    if ((pb->doubt_first == 0) != (pb->doubt_last == 0))
        return WIRE_MALFORMED "set both of doubt_first and doubt_last, or neither";
    if (pb->doubt_first > pb->doubt_last)
        return WIRE_MALFORMED "doubt_first is above doubt_last";
    *ret = (struct wire_attempt){pb->id, pb->mark, pb->doubt_first, pb->doubt_last};
    return NULL;
}

const char *pb_life_wrong(const struct wire_life *life)
{
    if (life->ttl_ms > LIMIT_TTL_MS)
        return WIRE_MALFORMED "ttl_ms is more than 100 years";
    if (life->expires_ms > LIMIT_EXPIRES_MS)
        return WIRE_MALFORMED "expires_ms is not below 2^48";
    return NULL;
}

/* Why the fields do not go together, or NULL. */
static const char *update_wrong(const struct wire_update *u, struct slice value)
{
    int n_lives = (u->life.ttl_ms != 0) + (u->life.expires_ms != 0) + u->life.forever;

    if (value.len && u->kind != UPDATE_PUT)
        return WIRE_MALFORMED "value is only for UPDATE_PUT";
    if (u->amount && u->kind != UPDATE_ADD)
        return WIRE_MALFORMED "amount is only for UPDATE_ADD";
    if (u->gives_old && u->kind != UPDATE_PUT && u->kind != UPDATE_DELETE)
        return WIRE_MALFORMED "gives_old is only for UPDATE_PUT and UPDATE_DELETE";
    if (u->keeps_life && u->kind != UPDATE_PUT && u->kind != UPDATE_ADD)
        return WIRE_MALFORMED "keeps_life is only for UPDATE_PUT and UPDATE_ADD";
    if (!version_is_none(u->if_version) && u->condition != IF_VERSION)
        return WIRE_MALFORMED "if_version needs the condition IF_VERSION";
    if (u->if_value.len && u->condition != IF_VALUE)
        return WIRE_MALFORMED "if_value needs the condition IF_VALUE";
    if (n_lives > 1)
        return WIRE_MALFORMED "set at most one of ttl_ms, expires_ms and forever";
    if (n_lives == 1 && u->kind == UPDATE_DELETE)
        return WIRE_MALFORMED "UPDATE_DELETE takes none of ttl_ms, expires_ms and forever";
    if (n_lives == 0 && u->kind == UPDATE_EXPIRE)
        return WIRE_MALFORMED "UPDATE_EXPIRE needs one of ttl_ms, expires_ms and forever";
    return pb_life_wrong(&u->life);
}

int pb_read_update(const Quoit__UpdateRequest *pb, struct wire_request *ret)
{
    if ((unsigned int)pb->kind > UPDATE_EXPIRE || (unsigned int)pb->condition > IF_VALUE)
        return -ERR_UNSUPPORTED;
    ret->value = pb_slice(pb->value);
    ret->u.update = (struct wire_update){.kind = (uint8_t)pb->kind,
                                         .condition = (uint8_t)pb->condition,
                                         .gives_old = pb->gives_old,
                                         .keeps_life = pb->keeps_life,
                                         .amount = pb->amount,
                                         .if_version = pb_read_version(pb->if_version),
                                         .if_value = pb_slice(pb->if_value),
                                         .life = {pb->ttl_ms, pb->expires_ms, pb->forever != 0}};
    if (wire_request_value_bytes(ret) > LIMIT_VALUE_BYTES)
        return -ERR_VALUE_TOO_LARGE;
    ret->wrong = update_wrong(&ret->u.update, ret->value);
    return ret->wrong ? -ERR_BAD_REQUEST : 0;
}

int pb_read_update_result(const Quoit__UpdateResult *pb, struct wire_update_result *ret)
{
    if (pb->value.len > LIMIT_VALUE_BYTES)
        return -ERR_BAD_REQUEST;
    *ret = (struct wire_update_result){.done = pb->done,
                                       .existed = pb->existed,
                                       .replicas = pb->replicas,
                                       .version = pb_read_version(pb->version),
                                       .value = pb_slice(pb->value),
                                       .expires_ms = pb->expires_ms,
                                       .ttl_ms = pb->ttl_ms};
    return 0;
}
