/* scan_words: reads the cursor and the options of SCAN, HSCAN and SSCAN. Pure. */
#ifndef QUOIT_CORE_REDIS_SCAN_WORDS_H
#define QUOIT_CORE_REDIS_SCAN_WORDS_H

#include "server/core/redis/resp.h"

#define SCAN_WORDS_SLOW "the pattern takes too long to match: use a shorter one, or none"

struct scan_words {
    struct slice pattern; /* borrowed, or "*" */
    int64_t count;        /* at least 1 */
    unsigned types;       /* a bit for each enum value_type that is wanted */
};

/* Both write the error, and return false, if the words are wrong. */
bool scan_words_cursor(struct slice text, struct resp *out, uint64_t *ret);
/* words: those behind the cursor. has_type: TYPE is an option. */
bool scan_words_options(const struct slice *words, size_t n, bool has_type, struct resp *out,
                        struct scan_words *ret);

/* What Redis calls an enum value_type. */
const char *scan_words_type_name(unsigned type);

#endif
