/* redact: the sentences of problems and jobs, as the page and `quoit top` show them. Pure.
 *
 * A sentence is made long before anybody looks, and some have bounds in them, which are pieces of
 * keys. Those are shown as they are only to a viewer who may read all buckets: reads_all.
 */
#ifndef QUOIT_PROTO_JSON_REDACT_H
#define QUOIT_PROTO_JSON_REDACT_H

#include "proto/api/quoit.h"
#include "proto/text/text.h"

/* The problem itself, or with static sentences in the place of its own. */
struct quoit_problem redact_problem(const struct quoit_problem *p, bool reads_all);
/* "add n4, pin users eu --on eu" may become "add n4, pin ...". */
struct text redact_job(const char *asked, bool reads_all);

#endif
