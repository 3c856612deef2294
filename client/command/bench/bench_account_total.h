/* bench_account_total: sums all account balances, to check that the transfer benchmark preserves
 * the total.
 */
#ifndef QUOIT_CLIENT_BENCH_ACCOUNT_TOTAL_H
#define QUOIT_CLIENT_BENCH_ACCOUNT_TOTAL_H

#include "client/command/bench/bench.h"

/* Reads every key at quorum; a missing one counts as 0. This is no snapshot, so call it while no
 * transfer runs. CLI_OK, or an exit code after a message. */
int bench_sum(const struct bench *b, int64_t *ret);

#endif
