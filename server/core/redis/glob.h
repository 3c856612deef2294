/* glob: the patterns of KEYS, the SCAN family and CONFIG GET. Pure.
 *
 * `*` stands for any bytes, `?` for one, `[a-c]` and `[^a-c]` for one of a class, and `\` takes the
 * next byte as it is. Every pattern is valid.
 */
#ifndef QUOIT_CORE_GLOB_H
#define QUOIT_CORE_GLOB_H

#include "proto/base/slice.h"

/* Length of a pattern that commands take: a key of 400 bytes with every byte escaped fits. */
#define GLOB_PATTERN_BYTES_MAX 1024u

/* Takes at most pattern.len * text.len steps, and no stack or memory. */
bool glob_matches(struct slice pattern, struct slice text);
/* The same within *steps, which it lowers. If they reach 0, the result means nothing. */
bool glob_matches_within(struct slice pattern, struct slice text, size_t *steps);

#endif
