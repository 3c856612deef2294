/* wire_request: what clients ask for.
 *
 * A server cannot choose its clients, so a bad request gets a specific error. Whatever could be
 * parsed stays in *ret, above all the id, so that the error reaches the right caller. An unparsable
 * request has no id, and the connection must be closed. A BAD_REQUEST names the wrong field
 * (ret->wrong).
 *
 *   parse fails                    -> BAD_REQUEST or NO_MEMORY, id 0
 *   no op, and nothing unknown     -> BAD_REQUEST
 *   no op, but an unknown field    -> UNSUPPORTED: an op of a newer client
 *   level, cursor, partition wrong -> BAD_REQUEST
 *   key, then value                -> KEY_EMPTY, KEY_TOO_LARGE, VALUE_TOO_LARGE
 *   an update's kind or condition  -> UNSUPPORTED, if it is unknown
 *   its other fields, the attempt  -> BAD_REQUEST (wire_update.c)
 *
 * Whether a bucket exists, whether a partition count is the ring's and how long a deadline may be
 * is judged where the ring and the clock are.
 */
#include "proto/wire_access_pb.h"

static void request_write_timed_put(const struct wire_request *req, Quoit__Key *key,
                                    Quoit__TimedPutRequest *ret)
{
    quoit__timed_put_request__init(ret);
    ret->key = key;
    ret->level = (Quoit__Level)req->level;
    ret->value = pb_bytes(req->value);
    ret->ttl_ms = req->u.life.ttl_ms;
    ret->expires_ms = req->u.life.expires_ms;
    ret->forever = req->u.life.forever;
}

struct scan_parts {
    Quoit__ScanRequest scan;
    Quoit__BucketScanRequest of_bucket;
};

static void request_write_scan(const struct wire_request *req, struct scan_parts *parts,
                               Quoit__Request *pb)
{
    quoit__scan_request__init(&parts->scan);
    parts->scan.partition = req->u.scan.partition;
    parts->scan.n_partitions = req->u.scan.n_partitions;
    parts->scan.level = (Quoit__Level)req->level;
    parts->scan.cursor = pb_bytes(req->u.scan.cursor);
    parts->scan.page_bytes = req->u.scan.page_bytes;
    pb->op_case = QUOIT__REQUEST__OP_SCAN;
    pb->scan = &parts->scan;
    if (req->key.bucket <= BUCKET_DEFAULT)
        return;
    quoit__bucket_scan_request__init(&parts->of_bucket);
    parts->of_bucket.bucket = req->key.bucket;
    parts->of_bucket.scan = &parts->scan;
    pb->op_case = QUOIT__REQUEST__OP_BUCKET_SCAN;
    pb->bucket_scan = &parts->of_bucket;
}

struct range_parts {
    Quoit__RangeRequest request;
    Quoit__Key after;
};

static void request_write_range(const struct wire_request *req, struct range_parts *parts)
{
    const struct wire_scan_request *from = &req->u.scan;
    Quoit__RangeRequest *ret = &parts->request;

    quoit__range_request__init(ret);
    ret->bucket = req->key.bucket;
    ret->level = (Quoit__Level)req->level;
    ret->partition_key = pb_bytes(from->range.key);
    ret->partition = from->partition;
    ret->n_partitions = from->n_partitions;
    ret->key_prefix = pb_bytes(from->range.prefix);
    ret->sort_from = pb_bytes(from->range.from);
    ret->sort_to = pb_bytes(from->range.to);
    ret->reverse = from->range.reverse;
    ret->gives = (Quoit__RangeGives)from->gives;
    ret->limit = from->limit;
    ret->page_bytes = from->page_bytes;
    ret->cursor = pb_bytes(from->cursor);
    ret->every_replica = from->every_replica;
    if (from->after_key.len == 0)
        return;
    pb_write_key(&(struct key){.partition = from->after_key, .sort = from->after_sort},
                 &parts->after);
    ret->after = &parts->after;
}

static void request_write_stamped_delete(const struct wire_request *req, Quoit__Key *key,
                                         Quoit__StampedDeleteRequest *ret)
{
    quoit__stamped_delete_request__init(ret);
    ret->key = key;
    ret->level = (Quoit__Level)req->level;
    ret->stamp = req->u.stamp;
}

struct bucket_parts {
    Quoit__BucketRequest request;
    Quoit__Bucket bucket;
};

static void request_write_bucket(const struct wire_bucket_request *from, struct bucket_parts *parts)
{
    quoit__bucket_request__init(&parts->request);
    parts->request.order = (Quoit__BucketOrder)from->order;
    if (from->order == BUCKET_LIST)
        return;
    pb_write_bucket(&from->bucket, &parts->bucket, NULL);
    parts->request.bucket = &parts->bucket;
}

int wire_request_pack(const struct wire_request *req, struct buf *out)
{
    Quoit__Request pb = QUOIT__REQUEST__INIT;
    Quoit__Key key;
    Quoit__Attempt attempt;
    Quoit__Level level = (Quoit__Level)req->level;
    union {
        Quoit__HelloRequest hello;
        Quoit__PingRequest ping;
        Quoit__GetRequest get;
        Quoit__PutRequest put;
        Quoit__DeleteRequest del;
        Quoit__TimedPutRequest timed_put;
        Quoit__StampedDeleteRequest stamped_delete;
        struct scan_parts scan;
        struct range_parts range;
        struct bucket_parts bucket;
        struct pb_update update;
        Quoit__RingRequest ring;
        Quoit__StatusRequest status;
        Quoit__JobRequest job;
        Quoit__UpgradeRequest upgrade;
    } op;
    struct pb_admin admin = {0};

    int r = 0;

    pb.id = req->id;
    pb.deadline_ms = req->deadline_ms;
    pb.ring_epoch = req->ring_epoch;
    pb.hlc = req->hlc;
    pb.until = req->until;
    pb.attempt = pb_write_attempt(&req->attempt, &attempt);
    pb_write_key(&req->key, &key);

    switch (req->op) {
    case OP_NONE:
        return -ERR_BAD_REQUEST;
    case OP_HELLO:
        quoit__hello_request__init(&op.hello);
        op.hello.protocol = req->u.hello.protocol;
        op.hello.client = pb_bytes(req->u.hello.client);
        op.hello.worker = req->u.hello.worker;
        pb.op_case = QUOIT__REQUEST__OP_HELLO;
        pb.hello = &op.hello;
        break;
    case OP_PING:
        quoit__ping_request__init(&op.ping);
        pb.op_case = QUOIT__REQUEST__OP_PING;
        pb.ping = &op.ping;
        break;
    case OP_GET:
        quoit__get_request__init(&op.get);
        op.get.key = &key;
        op.get.level = level;
        pb.op_case = QUOIT__REQUEST__OP_GET;
        pb.get = &op.get;
        break;
    case OP_PUT:
        if (wire_life_is_set(&req->u.life)) {
            request_write_timed_put(req, &key, &op.timed_put);
            pb.op_case = QUOIT__REQUEST__OP_TIMED_PUT;
            pb.timed_put = &op.timed_put;
            break;
        }
        quoit__put_request__init(&op.put);
        op.put.key = &key;
        op.put.level = level;
        op.put.value = pb_bytes(req->value);
        pb.op_case = QUOIT__REQUEST__OP_PUT;
        pb.put = &op.put;
        break;
    case OP_DELETE:
        if (req->u.stamp) {
            request_write_stamped_delete(req, &key, &op.stamped_delete);
            pb.op_case = QUOIT__REQUEST__OP_STAMPED_DELETE;
            pb.stamped_delete = &op.stamped_delete;
            break;
        }
        quoit__delete_request__init(&op.del);
        op.del.key = &key;
        op.del.level = level;
        pb.op_case = QUOIT__REQUEST__OP_DEL;
        pb.del = &op.del;
        break;
    case OP_SCAN:
        if (req->u.scan.is_range) {
            request_write_range(req, &op.range);
            pb.op_case = QUOIT__REQUEST__OP_RANGE;
            pb.range = &op.range.request;
            break;
        }
        request_write_scan(req, &op.scan, &pb);
        break;
    case OP_RING:
        quoit__ring_request__init(&op.ring);
        pb.op_case = QUOIT__REQUEST__OP_RING;
        pb.ring = &op.ring;
        break;
    case OP_STATUS:
        quoit__status_request__init(&op.status);
        op.status.ring = req->u.status.ring;
        pb.op_case = QUOIT__REQUEST__OP_STATUS;
        pb.status = &op.status;
        break;
    case OP_PLAN:
        r = pb_write_plan_request(&req->u.plan, &admin);
        pb.op_case = QUOIT__REQUEST__OP_PLAN;
        pb.plan = &admin.body.plan_request;
        break;
    case OP_JOB:
        quoit__job_request__init(&op.job);
        op.job.order = (Quoit__JobOrder)req->u.job.order;
        op.job.number = req->u.job.number;
        op.job.value = req->u.job.value;
        pb.op_case = QUOIT__REQUEST__OP_JOB;
        pb.job = &op.job;
        break;
    case OP_UPGRADE:
        quoit__upgrade_request__init(&op.upgrade);
        op.upgrade.level = req->u.upgrade_level;
        pb.op_case = QUOIT__REQUEST__OP_UPGRADE;
        pb.upgrade = &op.upgrade;
        break;
    case OP_BUCKET:
        request_write_bucket(&req->u.bucket, &op.bucket);
        pb.op_case = QUOIT__REQUEST__OP_BUCKET;
        pb.bucket = &op.bucket.request;
        break;
    case OP_UPDATE:
        pb_write_update(req, &key, &op.update);
        pb.op_case = QUOIT__REQUEST__OP_UPDATE;
        pb.update = &op.update.request;
        break;
    case OP_LOGIN:
    case OP_ACCESS:
    case OP_JOIN:
        return pb_pack_access_request(req, pb, out);
    }
    if (r == 0)
        r = pb_pack_frame(&pb.base, out);
    pb_free_admin(&admin);
    return r;
}

static int request_wrong(struct wire_request *ret, const char *why)
{
    ret->wrong = why;
    return -ERR_BAD_REQUEST;
}

static int request_read_level(Quoit__Level level, struct wire_request *ret)
{
    /* Compared unsigned: an enum of protobuf-c holds whatever number came. */
    if ((unsigned int)level > LEVEL_ALL)
        return request_wrong(ret, WIRE_MALFORMED "level is not 0, 1, 2 or 3");
    ret->level = (enum wire_level)level;
    return 0;
}

static int request_read_keyed(enum wire_op op, const Quoit__Key *key, Quoit__Level level,
                              struct wire_request *ret)
{
    ret->op = op;
    ret->key = pb_read_key(key);
    int r = request_read_level(level, ret);
    return r < 0 ? r : key_check(&ret->key);
}

static int request_read_put(const Quoit__Key *key, Quoit__Level level, ProtobufCBinaryData value,
                            struct wire_request *ret)
{
    ret->value = pb_slice(value);
    int r = request_read_keyed(OP_PUT, key, level, ret);
    if (r < 0)
        return r;
    return value.len > LIMIT_VALUE_BYTES ? -ERR_VALUE_TOO_LARGE : 0;
}

static int request_read_timed_put(const Quoit__TimedPutRequest *pb, struct wire_request *ret)
{
    int r = request_read_put(pb->key, pb->level, pb->value, ret);
    if (r < 0)
        return r;
    if ((pb->ttl_ms != 0) + (pb->expires_ms != 0) + (pb->forever != 0) != 1)
        return request_wrong(ret, WIRE_MALFORMED "set one of ttl_ms, expires_ms and forever");
    ret->u.life = (struct wire_life){pb->ttl_ms, pb->expires_ms, pb->forever != 0};
    ret->wrong = pb_life_wrong(&ret->u.life);
    return ret->wrong ? -ERR_BAD_REQUEST : 0;
}

static int request_read_update(const Quoit__UpdateRequest *pb, struct wire_request *ret)
{
    int r = request_read_keyed(OP_UPDATE, pb->key, pb->level, ret);

    return r < 0 ? r : pb_read_update(pb, ret);
}

static int request_read_hello(const Quoit__HelloRequest *pb, struct wire_request *ret)
{
    ret->op = OP_HELLO;
    ret->u.hello.protocol = pb->protocol;
    ret->u.hello.worker = pb->worker;
    if (pb_read_text(pb->client, LIMIT_NAME_BYTES, &ret->u.hello.client) < 0)
        return request_wrong(ret, WIRE_MALFORMED "client is not printable ASCII, 64 bytes at most");
    return 0;
}

static int request_read_scan(const Quoit__ScanRequest *pb, uint32_t bucket,
                             struct wire_request *ret)
{
    ret->op = OP_SCAN;
    if (!pb)
        return request_wrong(ret, WIRE_MALFORMED "scan is missing");
    ret->key.bucket = bucket ? bucket : BUCKET_DEFAULT;
    ret->u.scan.partition = pb->partition;
    ret->u.scan.n_partitions = pb->n_partitions;
    ret->u.scan.page_bytes = pb->page_bytes;
    int r = request_read_level(pb->level, ret);
    if (r < 0)
        return r;
    if (pb->partition >= pb->n_partitions)
        return request_wrong(ret, WIRE_MALFORMED "partition is not below n_partitions");
    if (pb_read_cursor(pb->cursor, &ret->u.scan.cursor) < 0)
        return request_wrong(ret, WIRE_MALFORMED "cursor is longer than any that a node returns");
    return 0;
}

/* Reads where a range goes on: its cursor, or the record after which it does. */
static int request_read_place(const Quoit__RangeRequest *pb, struct wire_request *ret)
{
    struct key after = pb_read_key(pb->after);

    if (pb_read_cursor(pb->cursor, &ret->u.scan.cursor) < 0)
        return request_wrong(ret, WIRE_MALFORMED "cursor is longer than any that a node returns");
    if (!pb->after)
        return 0;
    if (pb->cursor.len > 0)
        return request_wrong(ret, WIRE_MALFORMED "set at most one of cursor and after");
    if (key_check(&after) < 0)
        return request_wrong(ret, WIRE_MALFORMED "after is not the key of a record");
    ret->u.scan.after_key = after.partition;
    ret->u.scan.after_sort = after.sort;
    return 0;
}

static int request_read_range(const Quoit__RangeRequest *pb, struct wire_request *ret)
{
    struct range range = {.key = pb_slice(pb->partition_key),
                          .prefix = pb_slice(pb->key_prefix),
                          .from = pb_slice(pb->sort_from),
                          .to = pb_slice(pb->sort_to),
                          .reverse = pb->reverse};
    int r = range_check(&range);

    ret->op = OP_SCAN;
    ret->key.bucket = pb->bucket ? pb->bucket : BUCKET_DEFAULT;
    if (r == -ERR_KEY_TOO_LARGE) {
        ret->key.partition = range.key.len ? range.key : range.prefix;
        ret->key.sort = range.from.len > range.to.len ? range.from : range.to;
        return r;
    }
    if (r < 0)
        return request_wrong(ret, range.key.len ? WIRE_MALFORMED "key_prefix excludes partition_key"
                                                : WIRE_MALFORMED "reverse needs a partition_key");
    if ((unsigned int)pb->gives > GIVES_COUNT)
        return -ERR_UNSUPPORTED;
    if (pb->every_replica && pb->gives == QUOIT__RANGE_GIVES__GIVES_VALUES)
        return request_wrong(ret, WIRE_MALFORMED "every_replica gives no values");
    if (range.key.len == 0 && pb->partition >= pb->n_partitions)
        return request_wrong(ret, WIRE_MALFORMED "partition is not below n_partitions");
    ret->u.scan = (struct wire_scan_request){.partition = pb->partition,
                                             .n_partitions = pb->n_partitions,
                                             .page_bytes = pb->page_bytes,
                                             .is_range = true,
                                             .every_replica = pb->every_replica,
                                             .gives = (enum wire_gives)pb->gives,
                                             .limit = pb->limit,
                                             .range = range};
    r = request_read_level(pb->level, ret);
    return r < 0 ? r : request_read_place(pb, ret);
}

static int request_read_stamped_delete(const Quoit__StampedDeleteRequest *pb,
                                       struct wire_request *ret)
{
    int r = request_read_keyed(OP_DELETE, pb->key, pb->level, ret);

    ret->u.stamp = pb->stamp;
    return r == 0 && pb->stamp == 0 ? request_wrong(ret, WIRE_MALFORMED "stamp is 0") : r;
}

/* An unknown order is UNSUPPORTED, like an unknown op. */
static int request_read_job(const Quoit__JobRequest *pb, struct wire_request *ret)
{
    ret->op = OP_JOB;
    ret->u.job.order = (enum wire_job_order)pb->order;
    ret->u.job.number = pb->number;
    ret->u.job.value = pb->value;
    return (unsigned int)pb->order > JOB_SLOTS ? -ERR_UNSUPPORTED : 0;
}

static int request_read_op(const Quoit__Request *pb, struct arena *arena, struct wire_request *ret)
{
    switch (pb->op_case) {
    case QUOIT__REQUEST__OP_HELLO:
        return request_read_hello(pb->hello, ret);
    case QUOIT__REQUEST__OP_PING:
        ret->op = OP_PING;
        return 0;
    case QUOIT__REQUEST__OP_GET:
        return request_read_keyed(OP_GET, pb->get->key, pb->get->level, ret);
    case QUOIT__REQUEST__OP_PUT:
        return request_read_put(pb->put->key, pb->put->level, pb->put->value, ret);
    case QUOIT__REQUEST__OP_TIMED_PUT:
        return request_read_timed_put(pb->timed_put, ret);
    case QUOIT__REQUEST__OP_DEL:
        return request_read_keyed(OP_DELETE, pb->del->key, pb->del->level, ret);
    case QUOIT__REQUEST__OP_SCAN:
        return request_read_scan(pb->scan, BUCKET_DEFAULT, ret);
    case QUOIT__REQUEST__OP_BUCKET_SCAN:
        return request_read_scan(pb->bucket_scan->scan, pb->bucket_scan->bucket, ret);
    case QUOIT__REQUEST__OP_RANGE:
        return request_read_range(pb->range, ret);
    case QUOIT__REQUEST__OP_STAMPED_DELETE:
        return request_read_stamped_delete(pb->stamped_delete, ret);
    case QUOIT__REQUEST__OP_UPDATE:
        return request_read_update(pb->update, ret);
    case QUOIT__REQUEST__OP_BUCKET:
        return pb_read_bucket_request(pb->bucket, ret);
    case QUOIT__REQUEST__OP_RING:
        ret->op = OP_RING;
        return 0;
    case QUOIT__REQUEST__OP_STATUS:
        ret->op = OP_STATUS;
        ret->u.status.ring = pb->status->ring;
        return 0;
    case QUOIT__REQUEST__OP_PLAN:
        ret->op = OP_PLAN;
        return pb_read_plan_request(pb->plan, arena, &ret->u.plan, &ret->wrong);
    case QUOIT__REQUEST__OP_JOB:
        return request_read_job(pb->job, ret);
    case QUOIT__REQUEST__OP_UPGRADE:
        ret->op = OP_UPGRADE;
        ret->u.upgrade_level = pb->upgrade->level;
        return 0;
    case QUOIT__REQUEST__OP_LOGIN:
        return pb_read_login_request(pb->login, ret);
    case QUOIT__REQUEST__OP_ACCESS:
        return pb_read_access_request(pb->access, arena, ret);
    case QUOIT__REQUEST__OP_JOIN:
        return pb_read_join_request(pb->join, ret);
    default:
        return pb->base.n_unknown_fields
                   ? -ERR_UNSUPPORTED
                   : request_wrong(ret, WIRE_MALFORMED "it has no operation (get, put, ...)");
    }
}

int wire_request_unpack(struct slice body, struct arena *arena, struct wire_request *ret)
{
    ProtobufCMessage *msg;

    memset(ret, 0, sizeof(*ret));
    int r = pb_unpack(&quoit__request__descriptor, body, arena, &msg);
    if (r == -ERR_BAD_REQUEST)
        return request_wrong(ret, WIRE_MALFORMED "the frame holds no protobuf message Request");
    if (r < 0)
        return r;

    const Quoit__Request *pb = (const Quoit__Request *)msg;
    ret->id = pb->id;
    ret->deadline_ms = pb->deadline_ms;
    ret->ring_epoch = pb->ring_epoch;
    ret->hlc = pb->hlc;
    ret->until = pb->until;
    r = request_read_op(pb, arena, ret);
    if (r < 0 || !pb->attempt || !op_writes(ret->op))
        return r;
    ret->wrong = pb_read_attempt(pb->attempt, &ret->attempt);
    return ret->wrong ? -ERR_BAD_REQUEST : 0;
}

/* Takes a varint off the front. False: it is incomplete. */
static bool take_varint(struct slice *s, uint64_t *ret)
{
    uint64_t value = 0;

    for (size_t i = 0; i < s->len && i < 10; i++) {
        value |= (uint64_t)(s->data[i] & 0x7f) << (7 * i);
        if (s->data[i] & 0x80)
            continue;
        *s = slice_of(s->data + i + 1, s->len - i - 1);
        *ret = value;
        return true;
    }
    return false;
}

bool wire_request_peek(struct slice head, struct wire_request *ret)
{
    uint64_t tag, value;

    memset(ret, 0, sizeof(*ret));
    while (take_varint(&head, &tag) && (tag & 7) == 0 && take_varint(&head, &value)) {
        if (tag >> 3 == 1)
            ret->id = value;
        else if (tag >> 3 == 2)
            ret->deadline_ms = (uint32_t)value;
    }
    return ret->id != 0;
}
