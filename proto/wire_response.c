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
#include "proto/wire_access_pb.h"

#include <limits.h>
#include <stdlib.h>

/* ---- packing -----------------------------------------------------------------------------  */

struct response_parts {
    Quoit__Error error;
    Quoit__Version version;
    union {
        Quoit__HelloResult hello;
        Quoit__PingResult ping;
        Quoit__GetResult get;
        Quoit__WriteResult write;
        Quoit__UpdateResult update;
        Quoit__ScanResult scan;
        Quoit__RingResult ring;
        Quoit__StatusResult status;
        Quoit__LoginResult login;
        Quoit__AccessResult access;
        Quoit__JoinResult join;
    } result;
    struct arena arena; /* users and roles */
    struct pb_ring ring;
    struct pb_admin admin;
    ProtobufCMessageUnknownField records; /* of a scan, packed already */
    void *block;                          /* records of a scan, the parts of a status */
};

static void response_write_version(struct version version, Quoit__Version *ret)
{
    quoit__version__init(ret);
    ret->hlc = version.hlc;
    ret->actor = version.actor;
}

static void response_write_error(const struct wire_error *error, struct response_parts *parts,
                                 Quoit__Response *pb)
{
    quoit__error__init(&parts->error);
    parts->error.code = (uint32_t)error->code;
    parts->error.text = pb_bytes(error->text);
    parts->error.retryable = error->retryable;
    parts->error.limit = error->limit;
    parts->error.actual = error->actual;
    pb->error = &parts->error;
}

static void response_write_hello(const struct wire_hello_result *from, Quoit__HelloResult *ret)
{
    quoit__hello_result__init(ret);
    ret->protocol = from->protocol;
    ret->node_id = pb_id(&from->node_id);
    ret->cluster_id = pb_id_or_none(&from->cluster_id);
    ret->software = pb_bytes(from->software);
    ret->n_workers = from->n_workers;
    ret->worker = from->worker;
    ret->ring_seed = from->ring_seed;
}

static void response_write_ping(const struct wire_ping_result *from, Quoit__PingResult *ret)
{
    quoit__ping_result__init(ret);
    ret->node_id = pb_id(&from->node_id);
    ret->name = pb_bytes(from->name);
    ret->software = pb_bytes(from->software);
    ret->serving = from->serving;
}

static void response_write_get(const struct wire_get_result *from, struct response_parts *parts)
{
    Quoit__GetResult *ret = &parts->result.get;

    quoit__get_result__init(ret);
    ret->found = from->found;
    ret->value = pb_bytes(from->value);
    ret->replicas = from->replicas;
    ret->expires_ms = from->expires_ms;
    ret->ttl_ms = from->ttl_ms;
    if (!version_is_none(from->version)) {
        response_write_version(from->version, &parts->version);
        ret->version = &parts->version;
    }
}

static int response_write_scan(const struct wire_scan_result *from, struct response_parts *parts)
{
    Quoit__ScanResult *ret = &parts->result.scan;
    struct slice records;
    int r = pb_write_client_page(from->records, from->n_records, &records, &parts->block);

    if (r < 0)
        return r;
    quoit__scan_result__init(ret);
    ret->cursor = pb_bytes(from->cursor);
    ret->count = from->count;
    ret->unheard = pb_bytes(from->unheard);
    pb_write_extra(records, &parts->records, &ret->base);
    return 0;
}

static int response_write_ring(const struct wire_ring *from, struct response_parts *parts)
{
    int r = pb_write_client_ring(from, &parts->ring);

    if (r < 0)
        return r;
    quoit__ring_result__init(&parts->result.ring);
    parts->result.ring.ring = &parts->ring.ring;
    return 0;
}

static int response_write_buckets(const struct wire_bucket_result *from, struct pb_admin *parts)
{
    Quoit__BucketResult *ret = &parts->body.bucket;

    quoit__bucket_result__init(ret);
    ret->epoch = from->epoch;
    ret->n_buckets = from->n_buckets;
    return pb_write_buckets(from->buckets, from->n_buckets, &ret->buckets, &parts->block);
}

static int response_write_result(const struct wire_response *res, struct response_parts *parts,
                                 Quoit__Response *pb)
{
    int r = 0;

    switch (res->type) {
    case RESULT_NONE:
        break;
    case RESULT_HELLO:
        response_write_hello(&res->u.hello, &parts->result.hello);
        pb->result_case = QUOIT__RESPONSE__RESULT_HELLO;
        pb->hello = &parts->result.hello;
        break;
    case RESULT_PING:
        response_write_ping(&res->u.ping, &parts->result.ping);
        pb->result_case = QUOIT__RESPONSE__RESULT_PING;
        pb->ping = &parts->result.ping;
        break;
    case RESULT_GET:
        response_write_get(&res->u.get, parts);
        pb->result_case = QUOIT__RESPONSE__RESULT_GET;
        pb->get = &parts->result.get;
        break;
    case RESULT_WRITE:
        response_write_version(res->u.write.version, &parts->version);
        quoit__write_result__init(&parts->result.write);
        parts->result.write.version = &parts->version;
        parts->result.write.replicas = res->u.write.replicas;
        parts->result.write.expires_ms = res->u.write.expires_ms;
        parts->result.write.existed = (Quoit__Existed)res->u.write.existed;
        pb->result_case = QUOIT__RESPONSE__RESULT_WRITE;
        pb->write = &parts->result.write;
        break;
    case RESULT_SCAN:
        r = response_write_scan(&res->u.scan, parts);
        pb->result_case = QUOIT__RESPONSE__RESULT_SCAN;
        pb->scan = &parts->result.scan;
        break;
    case RESULT_RING:
        r = response_write_ring(res->u.ring, parts);
        pb->result_case = QUOIT__RESPONSE__RESULT_RING;
        pb->ring = &parts->result.ring;
        break;
    case RESULT_STATUS:
        r = pb_write_status(res->u.status, &parts->result.status, &parts->ring, &parts->block);
        pb->result_case = QUOIT__RESPONSE__RESULT_STATUS;
        pb->status = &parts->result.status;
        break;
    case RESULT_PLAN:
        r = pb_write_plan_result(res->u.plan, &parts->admin);
        pb->result_case = QUOIT__RESPONSE__RESULT_PLAN;
        pb->plan = &parts->admin.body.plan;
        break;
    case RESULT_JOB:
        r = pb_write_job_result(res->u.job, &parts->admin);
        pb->result_case = QUOIT__RESPONSE__RESULT_JOB;
        pb->job = &parts->admin.body.job;
        break;
    case RESULT_UPGRADE:
        r = pb_write_upgrade_result(res->u.upgrade, &parts->admin);
        pb->result_case = QUOIT__RESPONSE__RESULT_UPGRADE;
        pb->upgrade = &parts->admin.body.upgrade;
        break;
    case RESULT_BUCKET:
        r = response_write_buckets(&res->u.bucket, &parts->admin);
        pb->result_case = QUOIT__RESPONSE__RESULT_BUCKET;
        pb->bucket = &parts->admin.body.bucket;
        break;
    case RESULT_UPDATE:
        pb_write_update_result(&res->u.update, &parts->result.update, &parts->version);
        pb->result_case = QUOIT__RESPONSE__RESULT_UPDATE;
        pb->update = &parts->result.update;
        break;
    case RESULT_LOGIN:
        r = pb_write_login_result(&res->u.login, &parts->arena, &parts->result.login);
        pb->result_case = QUOIT__RESPONSE__RESULT_LOGIN;
        pb->login = &parts->result.login;
        break;
    case RESULT_ACCESS:
        r = pb_write_access_result(&res->u.access, &parts->arena, &parts->result.access);
        pb->result_case = QUOIT__RESPONSE__RESULT_ACCESS;
        pb->access = &parts->result.access;
        break;
    case RESULT_JOIN:
        quoit__join_result__init(&parts->result.join);
        parts->result.join.parcel = pb_bytes(res->u.join_parcel);
        pb->result_case = QUOIT__RESPONSE__RESULT_JOIN;
        pb->join = &parts->result.join;
        break;
    }
    return r;
}

int wire_response_pack(const struct wire_response *res, struct buf *out)
{
    Quoit__Response pb = QUOIT__RESPONSE__INIT;
    struct response_parts parts;
    int r = 0;

    parts.block = parts.admin.block = parts.admin.jobs = NULL;
    parts.ring.members = parts.ring.steps = parts.ring.jobs = parts.ring.buckets = NULL;
    arena_init(&parts.arena, PB_ACCESS_BUDGET);
    pb.id = res->id;
    pb.ring_epoch = res->ring_epoch;
    pb.hlc = res->hlc;
    pb.now = res->now;
    if (res->error.code)
        response_write_error(&res->error, &parts, &pb);
    else
        r = response_write_result(res, &parts, &pb);
    if (r == 0)
        r = pb_pack_frame(&pb.base, out);
    free(parts.block);
    arena_deinit(&parts.arena);
    pb_free_ring(&parts.ring);
    pb_free_admin(&parts.admin);
    return r;
}

/* ---- unpacking ---------------------------------------------------------------------------  */

static int response_read_error(const Quoit__Error *pb, struct wire_error *ret)
{
    if (pb->code == 0 || pb->code > INT_MAX)
        return -ERR_BAD_REQUEST;
    ret->code = (int)pb->code;
    ret->retryable = pb->retryable;
    ret->limit = pb->limit;
    ret->actual = pb->actual;
    if (pb->text.len == 0 || pb_read_text(pb->text, LIMIT_ERROR_TEXT_BYTES, &ret->text) < 0)
        ret->text = slice_str(err_text(ret->code));
    return 0;
}

static int response_read_hello(const Quoit__HelloResult *pb, struct wire_hello_result *ret)
{
    if (pb_read_id(pb->node_id, &ret->node_id) < 0 ||
        pb_read_id_or_none(pb->cluster_id, &ret->cluster_id) < 0 ||
        pb_read_text(pb->software, LIMIT_NAME_BYTES, &ret->software) < 0 ||
        pb->n_workers > LIMIT_WORKERS_MAX)
        return -ERR_BAD_REQUEST;
    ret->protocol = pb->protocol;
    ret->n_workers = pb->n_workers;
    ret->worker = pb->worker;
    ret->ring_seed = pb->ring_seed;
    return 0;
}

static int response_read_ping(const Quoit__PingResult *pb, struct wire_ping_result *ret)
{
    if (pb_read_id(pb->node_id, &ret->node_id) < 0 ||
        pb_read_text(pb->name, LIMIT_NAME_BYTES, &ret->name) < 0 ||
        pb_read_text(pb->software, LIMIT_NAME_BYTES, &ret->software) < 0)
        return -ERR_BAD_REQUEST;
    ret->serving = pb->serving;
    return 0;
}

static int response_read_get(const Quoit__GetResult *pb, struct wire_get_result *ret)
{
    if (pb->value.len > LIMIT_VALUE_BYTES)
        return -ERR_BAD_REQUEST;
    ret->found = pb->found;
    ret->value = pb_slice(pb->value);
    ret->version = pb_read_version(pb->version);
    ret->replicas = pb->replicas;
    ret->expires_ms = pb->expires_ms;
    ret->ttl_ms = pb->ttl_ms;
    return 0;
}

static int response_read_scan(const Quoit__ScanResult *pb, struct arena *arena,
                              struct wire_scan_result *ret)
{
    if (pb->n_records > LIMIT_SCAN_PAGE_RECORDS || pb_read_cursor(pb->cursor, &ret->cursor) < 0 ||
        pb_read_text(pb->unheard, LIMIT_ERROR_TEXT_BYTES, &ret->unheard) < 0)
        return -ERR_BAD_REQUEST;
    ret->count = pb->count;
    struct wire_record *records = arena_alloc(arena, pb->n_records * sizeof(*records));
    if (!records)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < pb->n_records; i++) {
        const Quoit__Record *from = pb->records[i];
        records[i].key = pb_read_key(from->key);
        records[i].state = (struct state){.kind = STATE_LWW,
                                          .version = pb_read_version(from->version),
                                          .expires_ms = from->expires_ms,
                                          .value = pb_slice(from->value)};
        if (key_check(&records[i].key) < 0 || from->value.len > LIMIT_VALUE_BYTES)
            return -ERR_BAD_REQUEST;
    }
    ret->records = records;
    ret->n_records = pb->n_records;
    return 0;
}

static int response_read_ring(const Quoit__RingResult *pb, struct arena *arena,
                              const struct wire_ring **ret)
{
    if (!pb->ring)
        return -ERR_BAD_REQUEST;
    struct wire_ring *ring = arena_alloc(arena, sizeof(*ring));
    if (!ring)
        return -ERR_NO_MEMORY;
    int r = pb_read_ring(pb->ring, arena, false, ring);
    if (r < 0)
        return r;
    *ret = ring;
    return 0;
}

static int response_read_result(const Quoit__Response *pb, struct arena *arena,
                                struct wire_response *ret)
{
    switch (pb->result_case) {
    case QUOIT__RESPONSE__RESULT_HELLO:
        ret->type = RESULT_HELLO;
        return response_read_hello(pb->hello, &ret->u.hello);
    case QUOIT__RESPONSE__RESULT_PING:
        ret->type = RESULT_PING;
        return response_read_ping(pb->ping, &ret->u.ping);
    case QUOIT__RESPONSE__RESULT_GET:
        ret->type = RESULT_GET;
        return response_read_get(pb->get, &ret->u.get);
    case QUOIT__RESPONSE__RESULT_WRITE:
        ret->type = RESULT_WRITE;
        ret->u.write.version = pb_read_version(pb->write->version);
        ret->u.write.replicas = pb->write->replicas;
        ret->u.write.expires_ms = pb->write->expires_ms;
        if ((unsigned int)pb->write->existed <= EXISTED_YES) /* else of a later version */
            ret->u.write.existed = (enum wire_existed)pb->write->existed;
        return 0;
    case QUOIT__RESPONSE__RESULT_UPDATE:
        ret->type = RESULT_UPDATE;
        return pb_read_update_result(pb->update, &ret->u.update);
    case QUOIT__RESPONSE__RESULT_SCAN:
        ret->type = RESULT_SCAN;
        return response_read_scan(pb->scan, arena, &ret->u.scan);
    case QUOIT__RESPONSE__RESULT_RING:
        ret->type = RESULT_RING;
        return response_read_ring(pb->ring, arena, &ret->u.ring);
    case QUOIT__RESPONSE__RESULT_STATUS:
        ret->type = RESULT_STATUS;
        return pb_read_status(pb->status, arena, &ret->u.status);
    case QUOIT__RESPONSE__RESULT_PLAN:
        ret->type = RESULT_PLAN;
        return pb_read_plan_result(pb->plan, arena, &ret->u.plan);
    case QUOIT__RESPONSE__RESULT_JOB:
        ret->type = RESULT_JOB;
        return pb_read_job_result(pb->job, arena, &ret->u.job);
    case QUOIT__RESPONSE__RESULT_UPGRADE:
        ret->type = RESULT_UPGRADE;
        return pb_read_upgrade_result(pb->upgrade, arena, &ret->u.upgrade);
    case QUOIT__RESPONSE__RESULT_BUCKET:
        ret->type = RESULT_BUCKET;
        ret->u.bucket.epoch = pb->bucket->epoch;
        ret->u.bucket.n_buckets = pb->bucket->n_buckets;
        return pb_read_buckets(pb->bucket->buckets, pb->bucket->n_buckets, arena,
                               &ret->u.bucket.buckets);
    case QUOIT__RESPONSE__RESULT_LOGIN:
        ret->type = RESULT_LOGIN;
        return pb_read_login_result(pb->login, arena, &ret->u.login);
    case QUOIT__RESPONSE__RESULT_ACCESS:
        ret->type = RESULT_ACCESS;
        return pb_read_access_result(pb->access, arena, &ret->u.access);
    case QUOIT__RESPONSE__RESULT_JOIN:
        ret->type = RESULT_JOIN;
        ret->u.join_parcel = pb_slice(pb->join->parcel);
        return ret->u.join_parcel.len > ACCESS_PARCEL_BYTES_MAX ? -ERR_BAD_REQUEST : 0;
    default:
        return 0;
    }
}

int wire_response_unpack(struct slice body, struct arena *arena, struct wire_response *ret)
{
    ProtobufCMessage *msg;

    memset(ret, 0, sizeof(*ret));
    int r = pb_unpack(&quoit__response__descriptor, body, arena, &msg);
    if (r < 0)
        return r;

    const Quoit__Response *pb = (const Quoit__Response *)msg;
    ret->id = pb->id;
    ret->ring_epoch = pb->ring_epoch;
    ret->hlc = pb->hlc;
    ret->now = pb->now;
    return pb->error ? response_read_error(pb->error, &ret->error)
                     : response_read_result(pb, arena, ret);
}
