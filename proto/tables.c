/* tables: the lines of op_table.h and peer_table.h as arrays. */
#include "proto/op_table.h"
#include "proto/peer_table.h"

#define OP_LINE(name, label, result, handler, access)                                              \
    [OP_##name] = {label, RESULT_##result, OP_BY_##handler, OP_##access},
const struct op_line op_table[OP_TABLE_LINES] = {OP_TABLE(OP_LINE)};

#define PEER_LINE(name, thread, role, reply)                                                       \
    [PEER_##name] = {#name, PEER_BY_##thread, PEER_IS_##role, PEER_##reply},
const struct peer_line peer_table[] = {PEER_TABLE(PEER_LINE)};
