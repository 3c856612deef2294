/* redact: redacts the descriptions of problems and jobs for the web console and `quoit top`. Pure.
 *
 * A description is built long before anyone views it, and some contain partition bounds, which are
 * fragments of keys. These are shown unredacted only to a viewer who may read all buckets
 * (reads_all).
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
