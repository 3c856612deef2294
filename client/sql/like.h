/* like: matches a string against a pattern of LIKE or ILIKE. Pure. */
#ifndef QUOIT_CLIENT_SQL_LIKE_H
#define QUOIT_CLIENT_SQL_LIKE_H

#include "proto/base/slice.h"

/* A match may take the product of both lengths, and cannot be interrupted. This many steps take
 * less than a second, and are four for each byte of the longest value. */
#define LIKE_STEPS_MAX (1u << 26)

enum like_outcome {
    LIKE_DIFFERS,
    LIKE_MATCHES,
    LIKE_ENDS_IN_ESCAPE,
    LIKE_TOO_COMPLEX
};

/* escape: one character, or empty. `_` is one character, or one byte that is not UTF-8. */
enum like_outcome like_match(struct slice text, struct slice pattern, struct slice escape,
                             bool ignores_case);

#endif
