/* slow_request: the core's description of a slow request (../request/slow_trace.h). */
#ifndef QUOIT_CORE_SLOW_REQUEST_H
#define QUOIT_CORE_SLOW_REQUEST_H

#include "proto/wire/wire.h"

/* What a request can wait for, as in the message Slow. */
enum slow_part {
    SLOW_QUEUE,
    SLOW_DISK,
    SLOW_REPLICA,
    SLOW_LEADER,
    SLOW_PARTS
};

struct slow {
    uint64_t conn;
    enum wire_op op;
    struct key key;
    uint32_t partition; /* RING_CLOSED: it has none, or none is known */
    int error;          /* the code of its reply */
    struct wire_id trace_id;
    uint64_t n_bytes;        /* of its values */
    uint64_t ms[SLOW_PARTS]; /* together, its whole time on this node */
    struct slice waited_for; /* the name of the node that it has waited for longest, or empty */
};

#endif
