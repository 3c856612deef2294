/* query_rig: paths, data and programs from text, and generated documents, for the tests of
 * proto/query. What is returned stays valid for the next few hundred calls.
 */
#ifndef QUOIT_TESTS_UNIT_QUERY_RIG_H
#define QUOIT_TESTS_UNIT_QUERY_RIG_H

#include "tests/unit/test.h"

#include "proto/base/err.h"
#include "proto/query/program_build.h"
#include "proto/query/row_codec.h"

struct slice rig_path(const char *text);
/* Of JSON. It borrows from the text. */
struct datum rig_datum(const char *json);
const char *rig_printed(const struct datum *d);
/* A packed row as JSON values with commas between them. */
const char *rig_row(struct slice row);

/* Gives the builder these parts, which end with semicolons. Constants are JSON, with | between.
 *     = != < <= > >= between in prefix null   PATH CONSTANTS      and   or   not
 *     item count sum avg min max PATH      stored      count*
 *     group PATH      asc ITEM      desc ITEM      limit N */
void rig_build(struct program_builder *b, const char *text);
/* The same, finished and read. */
void rig_program(const char *text, struct program *ret);

/* Scalars as JSON, with many near and equal ones. */
const char *rig_scalar(struct test_random *r);

#endif
