/* admin: converts plans, levels and buckets between the structs of quoit.h and the wire's. */
#ifndef QUOIT_CLIENT_ADMIN_H
#define QUOIT_CLIENT_ADMIN_H

#include "proto/api/quoit.h"
#include "proto/wire/wire.h"

/* Converts n changes for the wire; `to` borrows the strings of `from`. */
void admin_changes(const struct quoit_change *from, size_t n, struct wire_change *to);
/* The user and host, as "ann@desk", for the history of jobs; under sudo, the user who ran sudo.
 * Printable, and cut to fit. */
struct slice admin_who(char text[LIMIT_JOB_BY_BYTES + 1]);
/* Reads a request without a key as a node would, so that a malformed one is refused before it is
 * sent. *ret points into the arena. Returns 0, -ERR_NO_MEMORY, or the node's error:
 * -ERR_BAD_REQUEST (static reason in ret->wrong) or -ERR_UNSUPPORTED. */
int admin_check(const struct wire_request *asked, struct arena *arena, struct wire_request *ret);

/* Everything in *ret lives in the arena. 0 or -ERR_NO_MEMORY. */
int admin_fill_plan(const struct wire_plan_result *from, struct arena *arena,
                    const struct quoit_plan **ret);
/* Fills the program's struct up to its `size` field; its list lives in the arena. 0, or
 * -ERR_NO_MEMORY with nothing written. */
int admin_fill_upgrade(const struct wire_upgrade_result *from, struct arena *arena,
                       struct quoit_upgrade *theirs);
int admin_fill_buckets(const struct wire_bucket_result *from, struct arena *arena,
                       struct quoit_buckets *theirs);

#endif
