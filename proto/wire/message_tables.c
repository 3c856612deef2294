/* message_tables: expands the X-macro tables of client operations (op_table.h) and of messages
 * between nodes (peer_table.h) into lookup arrays. Also says whether a request changes the
 * cluster. */
#include "proto/level.h"
#include "proto/wire/wire.h"

#define OP_LINE(name, label, result, handler, access, since, changes)                              \
    [OP_##name] = {label, RESULT_##result, OP_BY_##handler, OP_##access, LEVEL_##since},
const struct op_line op_table[OP_TABLE_LINES] = {OP_TABLE(OP_LINE)};

#define OP_CHANGES(name, label, result, handler, access, since, changes)                           \
    case OP_##name:                                                                                \
        return changes;

bool op_changes_cluster(const struct wire_request *req)
{
    switch (req->op) {
        OP_TABLE(OP_CHANGES) /* NOLINT(bugprone-branch-clone): most rows say false */
    }
    return false;
}

#define PEER_LINE(name, thread, role, reply)                                                       \
    [PEER_##name] = {#name, PEER_BY_##thread, PEER_IS_##role, PEER_##reply},
const struct peer_line peer_table[] = {PEER_TABLE(PEER_LINE)};
