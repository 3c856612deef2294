/* op_table: the one table of operations that clients ask for.
 *
 * A line says what an operation is called in metrics, which result answers it, which part of a node
 * handles it, and what it does to records. A new operation needs its line here, its message
 * (quoit.proto, wire_request.c, wire_response.c), its handler, its tests and its page. The numbers
 * of the enums are not sent: the schema has its own. There a put with a time, a delete with a
 * stamp, and a scan of a range or of another bucket than the default are operations of their own,
 * so that an older node refuses them.
 */
#ifndef QUOIT_PROTO_OP_TABLE_H
#define QUOIT_PROTO_OP_TABLE_H

#include <stdbool.h>

enum wire_result {
    RESULT_NONE,
    RESULT_HELLO,
    RESULT_PING,
    RESULT_GET,
    RESULT_WRITE,
    RESULT_SCAN,
    RESULT_RING,
    RESULT_STATUS,
    RESULT_PLAN,
    RESULT_JOB,
    RESULT_UPGRADE,
    RESULT_BUCKET,
    RESULT_UPDATE,
    RESULT_LOGIN,
    RESULT_ACCESS,
    RESULT_JOIN
};

enum op_handler {
    OP_BY_WORKER,  /* server/core/request/coordinator.c */
    OP_BY_DOOR,    /* server/edge/front/door.c */
    OP_BY_CONTROL, /* server/edge/control/answers.c */
    OP_BY_ADMIN    /* server/edge/control/admin.c, which gets the request as the client packed it */
};

enum op_access {
    OP_NO_RECORD,
    OP_READS_KEY,
    OP_WRITES_KEY,
    OP_READS_PARTITION
};

/* X(name, label in metrics, result, handler, access) */
#define OP_TABLE(X)                                                                                \
    X(NONE, "", NONE, WORKER, NO_RECORD) /* an operation of a later version */                     \
    X(HELLO, "hello", HELLO, WORKER, NO_RECORD)                                                    \
    X(PING, "ping", PING, WORKER, NO_RECORD)                                                       \
    X(GET, "get", GET, WORKER, READS_KEY)                                                          \
    X(PUT, "put", WRITE, WORKER, WRITES_KEY)                                                       \
    X(DELETE, "del", WRITE, WORKER, WRITES_KEY)                                                    \
    X(SCAN, "scan", SCAN, WORKER, READS_PARTITION)                                                 \
    X(RING, "ring", RING, WORKER, NO_RECORD)                                                       \
    X(STATUS, "status", STATUS, CONTROL, NO_RECORD)                                                \
    X(PLAN, "plan", PLAN, ADMIN, NO_RECORD)                                                        \
    X(JOB, "job", JOB, ADMIN, NO_RECORD)                                                           \
    X(UPGRADE, "upgrade", UPGRADE, ADMIN, NO_RECORD)                                               \
    X(BUCKET, "bucket", BUCKET, ADMIN, NO_RECORD)                                                  \
    X(UPDATE, "update", UPDATE, WORKER, WRITES_KEY)                                                \
    X(LOGIN, "login", LOGIN, DOOR, NO_RECORD)                                                      \
    X(ACCESS, "access", ACCESS, ADMIN, NO_RECORD)                                                  \
    X(JOIN, "join", JOIN, ADMIN, NO_RECORD)

enum wire_op {
#define OP_ENUM(name, label, result, handler, access) OP_##name,
    OP_TABLE(OP_ENUM)
#undef OP_ENUM
};

/* NOLINTNEXTLINE(bugprone-macro-parentheses): a term of the sum below */
#define OP_PLUS_ONE(name, label, result, handler, access) +1
enum {
    OP_TABLE_LINES = 0 OP_TABLE(OP_PLUS_ONE)
};
#undef OP_PLUS_ONE

struct op_line {
    const char *label;
    enum wire_result result;
    enum op_handler handler;
    enum op_access access;
};

/* Indexed by enum wire_op, which wire_request_unpack has checked. */
extern const struct op_line op_table[OP_TABLE_LINES];

static inline bool op_writes(enum wire_op op)
{
    return op_table[op].access == OP_WRITES_KEY;
}

static inline bool op_has_key(enum wire_op op)
{
    return op_table[op].access == OP_READS_KEY || op_table[op].access == OP_WRITES_KEY;
}

static inline bool op_touches_records(enum wire_op op)
{
    return op_table[op].access != OP_NO_RECORD;
}

#endif
