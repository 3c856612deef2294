/* quoted: words for commands that a message suggests, and that a person may paste. Pure. */
#ifndef QUOIT_CLIENT_QUOTED_H
#define QUOIT_CLIENT_QUOTED_H

#include "client/command/text/text.h"

/* The word as a shell needs it: in quotes if it has special characters. Unprintable bytes are
 * escaped, and a long word is cut. */
struct text quoted_word(const char *word);
/* "quoit get -b orders 'a b' --sort 1", which names exactly these bytes: with --hex if quotes
 * cannot. bucket may be NULL, and key and sort may be empty. */
struct text quoted_command(const char *verb, const char *bucket, struct slice key,
                           struct slice sort);

#endif
