/* text_check: refuses SQL whose bytes do not mean what its author saw. Pure.
 *
 * It finds text that is not UTF-8, a `--` comment that an editor shows as two lines, and spaces
 * that the lexer would take for letters. It is for the text of users only: the binder writes
 * parameters, which may be any bytes, into the text that it generates.
 *
 * Bytes that are not UTF-8 pass where they can be right: in comments, and in a string by which a
 * condition selects keys, since keys are any bytes.
 */
#ifndef QUOIT_CLIENT_SELECT_TEXT_CHECK_H
#define QUOIT_CLIENT_SELECT_TEXT_CHECK_H

#include "proto/api/quoit.h"
#include "proto/base/slice.h"

/* False, with the sentence and its place in *mistake, if the text is refused. `writes`: it decides
 * which records are changed. */
bool text_check(struct slice text, bool writes, struct quoit_mistake *mistake);
/* For a text that has passed: true if it selects keys by a string that is not UTF-8, which more
 * often comes from an editor than from a binary key. The byte 0xff does not count. */
bool text_has_binary_key(struct slice text);

#endif
