/* op_table: the single table of client operations.
 *
 * Metrics, admission control, the audit log and the library's session are all driven by an
 * operation's row. A new operation needs a message (quoit.proto), a row here, a handler, a
 * permission (server/core/access) and a public call. The enum values are never sent; the schema has
 * its own. In the schema, a put with an expiry time, a delete with a timestamp, and a scan of a
 * range or of a non-default bucket are separate operations, so that an older node rejects them.
 */
#ifndef QUOIT_PROTO_WIRE_OP_TABLE_H
#define QUOIT_PROTO_WIRE_OP_TABLE_H

#include "proto/enums.wire.h"

#include <stdbool.h>

enum op_handler {
    OP_BY_WORKER,  /* server/core/request/coordinator.c */
    OP_BY_DOOR,    /* server/edge/front/auth.c */
    OP_BY_CONTROL, /* server/edge/control/admin/answers.c */
    OP_BY_ADMIN    /* server/edge/control/admin/admin.c, which gets the request still packed */
};

enum op_access {
    OP_NO_RECORD,
    OP_DEFINITIONS, /* no record, but buckets or users, which a newer ring may have added */
    OP_READS_KEY,
    OP_READS_PARTITION,
    OP_WRITES_KEY,
    OP_WRITES_KEYS /* a transaction, also one that only reads */
};

/* X(name, label, result, handler, access, since, changes)
 *   label    in metrics and in the audit log
 *   since    the cluster level (level.h) that it came with: a node of a lower one does not know it
 *   changes  whether the request `req` may change the cluster. Such a request is audited, and the
 *            library never sends it twice */
#define OP_TABLE(X)                                                                                \
    X(NONE, "", NONE, WORKER, NO_RECORD, FIRST, false) /* an operation of a later version */       \
    X(HELLO, "hello", HELLO, WORKER, NO_RECORD, FIRST, false)                                      \
    X(PING, "ping", PING, WORKER, NO_RECORD, FIRST, false)                                         \
    X(GET, "get", GET, WORKER, READS_KEY, FIRST, false)                                            \
    X(PUT, "put", WRITE, WORKER, WRITES_KEY, FIRST, false)                                         \
    X(DELETE, "del", WRITE, WORKER, WRITES_KEY, FIRST, false)                                      \
    X(SCAN, "scan", SCAN, WORKER, READS_PARTITION, FIRST, false)                                   \
    X(RING, "ring", RING, WORKER, NO_RECORD, FIRST, false)                                         \
    X(STATUS, "status", STATUS, CONTROL, NO_RECORD, FIRST, false)                                  \
    X(PLAN, "plan", PLAN, ADMIN, NO_RECORD, FIRST, req->u.plan.commit_epoch != 0)                  \
    X(JOB, "job", JOB, ADMIN, NO_RECORD, FIRST, req->u.job.order != JOB_LOOK)                      \
    X(UPGRADE, "upgrade", UPGRADE, ADMIN, NO_RECORD, FIRST, req->u.upgrade_level != 0)             \
    X(BUCKET, "bucket", BUCKET, ADMIN, DEFINITIONS, BUCKETS, req->u.bucket->order > BUCKET_FIND)   \
    X(UPDATE, "update", UPDATE, WORKER, WRITES_KEY, STRONG, false)                                 \
    X(LOGIN, "login", LOGIN, DOOR, NO_RECORD, ACCESS, false)                                       \
    X(ACCESS, "access", ACCESS, ADMIN, DEFINITIONS, ACCESS,                                        \
      !access_order_lists(req->u.access->order))                                                   \
    X(JOIN, "join", JOIN, ADMIN, NO_RECORD, ACCESS, true)                                          \
    X(MAP, "map", MAP, ADMIN, DEFINITIONS, PARTITIONS, false)                                      \
    X(ACTIVITY, "activity", ACTIVITY, ADMIN, DEFINITIONS, PARTITIONS, false)                       \
    X(TXN, "txn", TXN, WORKER, WRITES_KEYS, TXN, false)                                            \
    X(CHANGES, "changes", CHANGES, WORKER, READS_PARTITION, FEED, false)                           \
    X(INDEX, "index", INDEX, ADMIN, DEFINITIONS, QUERIES, req->u.index->order != INDEX_LIST)       \
    X(LIMITS, "limits", LIMITS, ADMIN, DEFINITIONS, LIMITS, req->u.limits->order != LIMITS_LIST)   \
    X(FENCE, "fence", FENCE, ADMIN, NO_RECORD, FENCES, true)                                       \
    X(STANDBY, "standby", STANDBY, ADMIN, NO_RECORD, FENCES,                                       \
      req->u.standby->order != STANDBY_LIST)                                                       \
    X(HEAL, "heal", HEAL, ADMIN, NO_RECORD, HEALING, req->u.heal->order != HEAL_LOOK)              \
    X(BARRIER, "barrier", BARRIER, WORKER, DEFINITIONS, BARRIERS, false)                           \
    X(TRASH, "trash", TRASH, ADMIN, DEFINITIONS, TRASH, req->u.trash->order != TRASH_LIST)         \
    X(COMPACT, "compact", COMPACT, ADMIN, NO_RECORD, RUNS, req->u.compact.epoch != 0)

enum wire_op {
#define OP_ENUM(name, ...) OP_##name,
    OP_TABLE(OP_ENUM)
#undef OP_ENUM
};

/* NOLINTNEXTLINE(bugprone-macro-parentheses): a term of the sum below */
#define OP_PLUS_ONE(...) +1
enum {
    OP_TABLE_LINES = 0 OP_TABLE(OP_PLUS_ONE)
};
#undef OP_PLUS_ONE

struct op_line {
    const char *label;
    enum wire_result result;
    enum op_handler handler;
    enum op_access access;
    unsigned int since;
};

/* Indexed by enum wire_op, which wire_request_unpack has checked. */
extern const struct op_line op_table[OP_TABLE_LINES];

struct wire_request;
bool op_changes_cluster(const struct wire_request *req);

static inline bool op_writes(enum wire_op op)
{
    return op_table[op].access >= OP_WRITES_KEY;
}

static inline bool op_has_key(enum wire_op op)
{
    return op_table[op].access == OP_READS_KEY || op_table[op].access == OP_WRITES_KEY;
}

static inline bool op_touches_records(enum wire_op op)
{
    return op_table[op].access >= OP_READS_KEY;
}

#endif
