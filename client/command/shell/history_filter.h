/* history_filter: decides whether a line may be written to the history file. Pure.
 *
 * A line is written only if it is understood in full and has no place for a secret. A place is
 * known by its name in the help: VALUE, PASSWORD, SECRET or COMMAND in the usage of a verb, or in
 * the name or placeholder of an option. So a later verb is covered as soon as its help names its
 * password.
 */
#ifndef QUOIT_CLIENT_HISTORY_FILTER_H
#define QUOIT_CLIENT_HISTORY_FILTER_H

#include "client/command/shell/line_parse.h"

/* `l` was parsed without an error. */
bool history_filter_excludes(const struct line *l);

#endif
