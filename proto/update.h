/* update: what a client can ask of a key in a strong bucket, and the answer, as plain values.
 *
 * quoit.proto says what each field means to a client. Between nodes every request for such a key is
 * an update, a get too: that is how it is handed to the partition's leader.
 */
#ifndef QUOIT_PROTO_UPDATE_H
#define QUOIT_PROTO_UPDATE_H

#include "proto/state.h"

/* When a put's value expires. At most one field is set; none: as its bucket says. */
struct wire_life {
    uint64_t ttl_ms;     /* from now; at most LIMIT_TTL_MS */
    uint64_t expires_ms; /* since 1970; at most LIMIT_EXPIRES_MS */
    bool forever;
};

static inline bool wire_life_is_set(const struct wire_life *life)
{
    return life->ttl_ms || life->expires_ms || life->forever;
}

enum wire_update_kind {
    UPDATE_PUT = 0,
    UPDATE_DELETE = 1,
    UPDATE_ADD = 2,
    UPDATE_EXPIRE = 3,
    /* Between nodes only: */
    UPDATE_GET = 4,
    UPDATE_SETTLE = 5 /* choose a record of if_version or above, and name its stored version */
};

enum wire_condition {
    IF_ANY = 0,
    IF_ABSENT = 1,
    IF_PRESENT = 2,
    IF_VERSION = 3,
    IF_VALUE = 4,
    /* Between nodes only: */
    IF_NOT_AFTER = 5 /* the value was written at or before if_version.hlc: a delete with a stamp */
};

struct wire_update {
    uint8_t kind;      /* enum wire_update_kind */
    uint8_t condition; /* enum wire_condition */
    bool gives_old;    /* PUT, DELETE: answer with the value that was replaced */
    bool keeps_life;   /* PUT, ADD: a key that exists keeps its moment; `life` is for a new one */
    int64_t amount;    /* ADD */
    struct version if_version;
    struct slice if_value;
    struct wire_life life; /* PUT, ADD, EXPIRE */
};

/* One of the times that a client sends a write. All zero: the client sends it only once. */
struct wire_attempt {
    uint64_t id;   /* the same in all attempts of one write */
    uint64_t mark; /* an hlc: the attempt needs a term at or below it, and writes above it */
    /* The lowest and the highest mark of the earlier attempts whose outcome is unknown; 0: none. */
    uint64_t doubt_first, doubt_last;
};

struct wire_update_result {
    bool done;    /* false: a condition has failed, or EXPIRE found no key; nothing was written */
    bool existed; /* the key had a value before */
    uint32_t replicas;
    struct version version;      /* done: of the write; otherwise of the present value */
    struct slice value;          /* done: the sum, or the replaced value; otherwise the present */
    uint64_t expires_ms, ttl_ms; /* of the value that the key has now; 0: it never expires */
};

/* Longest decimal text of 64 bits with a sign. */
#define UPDATE_NUMBER_BYTES 20u

#endif
