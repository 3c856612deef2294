/* run: executes Redis commands on the states of their keys. Pure.
 *
 * The same function runs at the connection (for read-only commands), at a key's leader (for
 * commands that write one key) and in a transaction's coordinator. Commands are sent to the last
 * two in this format:
 *
 *     head     u8 RESP version, u64 seed for SPOP
 *     command  u32 number of words; for each word u32 length, bytes
 *
 * A command's error (WRONGTYPE, syntax, a limit) is simply its reply: that command changes nothing,
 * and the others still run. Execution is deterministic.
 */
#ifndef QUOIT_CORE_REDIS_RUN_H
#define QUOIT_CORE_REDIS_RUN_H

#include "proto/state.h"
#include "proto/wire/wire.h"
#include "server/core/redis/command.h"

#define REDIS_HEAD_BYTES 9u
/* Length of the values that a run has made, together: 100 SETRANGEs could make 800 MiB. */
#define REDIS_OWNED_BYTES_MAX (2u * LIMIT_VALUE_BYTES)

/* Commands in a run: two for each key of a transaction, such as a SET and an EXPIRE. At level 6,
 * LIMIT_TXN_ITEMS; below it, LIMIT_TXN_SMALL_ITEMS. */
#define REDIS_COMMANDS_MAX 2000u

/* Each returns the end of what it has written.
 * Only calls of REDIS_BY_RUN are encoded. */
uint8_t *redis_run_write_head(uint8_t resp_version, uint64_t seed, uint8_t *to);
size_t redis_run_call_bytes(const struct redis_call *call);
uint8_t *redis_run_write_call(const struct redis_call *call, uint8_t *to);

struct redis_needs {
    bool write;  /* a command may write */
    bool space;  /* one may add data */
    bool time;   /* one names a time, or asks for one. With `space`, a bucket's ttl needs it too */
    bool script; /* one is a script, so only the result shows whether they add data */
    uint32_t n_commands;
    uint64_t gap_bytes; /* that SETRANGE and floats may store besides the bytes of their words */
};

/* False: the bytes are malformed, or hold no command, or one that is not run here. */
bool redis_run_survey(struct slice commands, struct redis_needs *ret);

/* One key of a run. The caller fills the first two fields, and the run the others. */
struct redis_key {
    struct slice name;
    /* Its value, type and moment; NULL: it is absent, or has expired. Never an intent. */
    const struct state *present;
    bool changed; /* a command has written it, as WATCH understands that */
    /* If it has changed: STATE_STRONG, a value or a tombstone, without version, origin and request
     * id. The value borrows from the commands, from the `present` of any key, or from `owned`. */
    struct state next;
    struct blob *owned; /* the caller's to unref; may be NULL */
};

/* What scripts need of the worker that runs them. */
struct redis_scripting {
    bool is_off;
    uint64_t now_ms;        /* monotonic */
    uint64_t *pause_end_ms; /* of the pause after its last long run (eval.c); NULL: no pauses */
    bool is_standby;        /* their write commands fail */
};

struct redis_input {
    struct redis_key *keys; /* each key that the commands name, once; others do no harm */
    size_t n_keys;
    uint64_t time_ms;       /* by which records expire */
    uint64_t bucket_ttl_ms; /* for a value that is stored without a time; 0: none */
    struct redis_scripting scripting;
};

/* Appends one reply for each command. Safe on any bytes, in the commands and in the values.
 *
 * 0, or -ERR_BAD_REQUEST (malformed, or a key is not in the input), -ERR_FRAME_TOO_LARGE (the
 * replies would pass LIMIT_COMMANDS_BYTES, or the values REDIS_OWNED_BYTES_MAX, or too many
 * commands work on large values), -ERR_NO_MEMORY,
 * -ERR_OVERLOADED (its scripts are too long to run during the worker's pause).
 * After a failure no key has changed or owns anything, and `replies` has its old length. */
int redis_run(struct slice commands, const struct redis_input *in, struct buf *replies);
/* The same for one call that is not encoded and has no SPOP: the fast path of a read. */
int redis_run_call(const struct redis_call *call, uint8_t resp_version,
                   const struct redis_input *in, struct buf *replies);

/* After a run: the bytes by which the key's record has grown. */
uint64_t redis_run_key_growth(const struct redis_key *key);

/* A short script may store much, or only delete. So a quota grants its run an *allowance*, in the
 * update's `amount`: the bytes that it may add beyond the length of its commands. 0: any. A run
 * that needs more fails with ERR_OVERFLOW, and the connection asks the quota for more. */
#define REDIS_ALLOWANCE_FIRST 256
#define REDIS_ALLOWANCE_NOTHING (-1) /* the quota is full, and no key may grow at all */

static inline bool redis_exceeds_allowance(int64_t allowance, struct slice commands,
                                           uint64_t growth)
{
    return allowance && growth > (allowance < 0 ? 0 : commands.len + (uint64_t)allowance);
}

/* True for a SET, SETEX or PSETEX that a plain put does, after which the reply is OK. False for any
 * other call, and for one with an error, which a run then words. */
bool redis_set_is_put(const struct redis_call *call, struct slice *ret_value,
                      struct wire_life *ret_life);

enum {
    REDIS_REPLY_LOST = 1
};

/* Appends the reply of commands that are known to have written this record, which may have expired
 * since. 0, -ERR_NO_MEMORY, or REDIS_REPLY_LOST: the reply does not follow from the record. */
int redis_run_recall(struct slice commands, const struct state *written, struct buf *replies);

#endif
