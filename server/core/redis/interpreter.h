/* interpreter: runs one Lua script as Redis 7 does, within limits. Pure.
 *
 * Each run has a Lua state of its own, so nothing is left over from another script. The result,
 * including whether a limit is reached, depends only on the input and on the commands' replies.
 */
#ifndef QUOIT_CORE_REDIS_INTERPRETER_H
#define QUOIT_CORE_REDIS_INTERPRETER_H

#include "server/core/redis/resp_writer.h"

/* Length of a script. Those of locks and rate limiters have up to 3 KiB. */
#define INTERPRETER_BODY_BYTES_MAX (32u << 10)
/* Work for all scripts of one request. A unit is about a nanosecond in the worst case. */
#define INTERPRETER_WORK_MAX 5000000u
/* Length of a SHA-1 in hexadecimal digits. */
#define INTERPRETER_SHA_BYTES 40u

struct interpreter_input {
    struct slice body;
    const struct slice *words; /* KEYS, then ARGV */
    size_t n_keys, n_words;
    uint64_t seed;  /* of math.random */
    uint64_t *work; /* spent so far, by this script and the earlier ones of its request */
    /* Runs a command of redis.call, writes exactly one reply, and adds its cost to *work. The
     * arguments, at least one, are borrowed for the call. An error of `out` aborts the script. */
    void (*call)(void *context, const struct slice *args, size_t n_args, struct resp *out);
    void *context;
};

/* False in a build without Lua, where every script is answered with an error. */
bool interpreter_is_built(void);

/* Writes exactly one reply, or sets the writer's error. True: the script has returned or raised an
 * error, and its writes stay. False: it was aborted, and the caller must undo its writes. */
bool interpreter_run(const struct interpreter_input *in, struct resp *out);

/* For SCRIPT LOAD. False, and the error is written: the script does not compile. */
bool interpreter_check(struct slice body, struct resp *out);

/* The SHA-1 of the bytes in lower case, and a zero. */
void interpreter_sha(struct slice bytes, char ret[INTERPRETER_SHA_BYTES + 1]);

#endif
