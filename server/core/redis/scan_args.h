/* scan_args: parses the cursor and the options of SCAN, HSCAN and SSCAN. Pure. */
#ifndef QUOIT_CORE_REDIS_SCAN_ARGS_H
#define QUOIT_CORE_REDIS_SCAN_ARGS_H

#include "server/core/redis/resp_writer.h"

#define SCAN_ARGS_SLOW "the pattern takes too long to match: use a shorter one, or none"

struct scan_args {
    struct slice pattern; /* borrowed, or "*" */
    int64_t count;        /* at least 1 */
    unsigned types;       /* a bit for each enum value_type that is wanted */
};

/* Both write the error, and return false, if the words are wrong. */
bool scan_args_cursor(struct slice text, struct resp *out, uint64_t *ret);
/* words: those behind the cursor. has_type: TYPE is an option. */
bool scan_args_options(const struct slice *words, size_t n, bool has_type, struct resp *out,
                       struct scan_args *ret);

/* What Redis calls an enum value_type. */
const char *scan_args_type_name(unsigned type);

#endif
