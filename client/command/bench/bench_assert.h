/* bench_assert: checks assertions like 'p99_us<5000,ops_per_s>10000' against a result. Pure.
 *
 * Names are members of the result's JSON object, nested ones as `reads.p99_us`. Operators are < <=
 * > >= = !=. Numbers have no units. All assertions must hold.
 */
#ifndef QUOIT_CLIENT_BENCH_ASSERT_H
#define QUOIT_CLIENT_BENCH_ASSERT_H

#include <jansson.h>
#include <stddef.h>

/* 1: all assertions hold. 0: one fails; `message` names it and the actual value. -ERR_CONFIG: bad
 * syntax or an unknown name; `message` says where. With result NULL, only syntax and names are
 * checked. */
int bench_assert(const char *text, const json_t *result, char *message, size_t size);

#endif
