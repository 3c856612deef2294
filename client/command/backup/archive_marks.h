/* archive_marks: a bucket's archived periods in its definition, in another bucket, and on the
 * screen. As JSON they are [{"first": "2026-01", "last": "2026-03", "id": 16 hex digits}]. */
#ifndef QUOIT_CLIENT_BACKUP_ARCHIVE_MARKS_H
#define QUOIT_CLIENT_BACKUP_ARCHIVE_MARKS_H

#include "client/command/cli.h"

/* The policy of a listed bucket; zeroed if there is none. */
struct quoit_policy marks_policy(const struct quoit_buckets *told, uint32_t bucket);
/* The array is too short if memory has run out. */
json_t *marks_json(const struct quoit_policy *p);
/* Sets the marks of a policy that has its `every`. False: they are malformed, or memory lacks. */
bool marks_read(const json_t *list, struct arena *arena, struct quoit_policy *p);
bool marks_equal(const struct quoit_policy *a, const struct quoit_policy *b);
/* "2026-01 through 2026-03, 2026-07", or "none". */
struct text marks_show(const struct quoit_policy *p);
/* Gives an existing bucket, whose policy is `there`, the wanted marks of the periods that it has
 * neither marked nor open. 0, or -QUOIT_ERR_x with *ret. */
int marks_carry(struct quoit *q, uint32_t bucket, const struct quoit_policy *wanted,
                const struct quoit_policy *there, struct quoit_result *ret);

#endif
