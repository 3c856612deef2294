/* admin: converts plans, jobs, levels and buckets between the structs of quoit.h and the wire's. */
#ifndef QUOIT_CLIENT_ADMIN_H
#define QUOIT_CLIENT_ADMIN_H

#include "client/quoit.h"
#include "proto/wire.h"

/* Arena limit: fits a plan that moves every slot of 16384 partitions, and 1024 members with their
 * texts. */
#define ADMIN_ARENA_BYTES (8u << 20)

/* Converts n changes for the wire; `to` borrows the strings of `from`. */
void admin_changes(const struct quoit_change *from, size_t n, struct wire_change *to);
/* The user and host, as "ann@desk", for the history of jobs; under sudo, the user who ran sudo.
 * Printable, and cut to fit. */
struct slice admin_who(char text[LIMIT_JOB_BY_BYTES + 1]);
/* Appends the request without its frame header. Returns 0, -ERR_NO_MEMORY, or the error that a node
 * would refuse the request with: -ERR_BAD_REQUEST (static reason in *ret_why), -ERR_UNSUPPORTED. */
int admin_pack(const struct wire_request *asked, struct buf *out, const char **ret_why);

/* Everything in *ret lives in the arena. 0 or -ERR_NO_MEMORY. */
int admin_fill_plan(const struct wire_plan_result *from, struct arena *arena,
                    const struct quoit_plan **ret);
int admin_fill_jobs(const struct wire_job_result *from, struct arena *arena,
                    const struct quoit_jobs **ret);
/* Fills the program's struct up to its `size` field; its list lives in the arena. 0, or
 * -ERR_NO_MEMORY with nothing written. */
int admin_fill_upgrade(const struct wire_upgrade_result *from, struct arena *arena,
                       struct quoit_upgrade *theirs);
int admin_fill_buckets(const struct wire_bucket_result *from, struct arena *arena,
                       struct quoit_buckets *theirs);

#endif
