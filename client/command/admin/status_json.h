/* status_json: `quoit admin status -o json`, with the names of docs/json.md. Also the words
 * that the JSON and the table share. */
#ifndef QUOIT_CLIENT_STATUS_JSON_H
#define QUOIT_CLIENT_STATUS_JSON_H

#include "client/command/cli.h"

const char *status_verdict_word(enum quoit_verdict verdict);
const char *status_state_word(enum quoit_state state);
/* True if `m` is `only`, the member asked for, or if `only` is NULL. */
bool status_concerns(const struct quoit_member *m, const struct quoit_member *only);
/* True if the problem leaves the cluster, and its member, healthy. */
bool status_is_note(const struct quoit_problem *p);

/* The figures of a member's strong buckets; all zero for a candidate. */
const struct quoit_strong_status *status_strong_of(const struct quoit_status *s,
                                                   const struct quoit_member *m);

int status_print_json(struct cli *cli, const struct quoit_status *s,
                      const struct quoit_member *only);

#endif
