/* txn_view: prints the outcome of a transaction: results on stdout, everything else on stderr. */
#ifndef QUOIT_CLIENT_TXN_VIEW_H
#define QUOIT_CLIENT_TXN_VIEW_H

#include "client/command/txn/script.h"

/* Of quoit_txn. Returns the exit code, which is never 1 after a write was done. The caller tells of
 * CLI_INTERRUPTED. */
int txn_view_tell(const struct cli *cli, const struct script *s, const struct quoit_txn *told,
                  const struct quoit_result *r);
/* Of quoit_txn_outcome. Returns the exit code. */
int txn_view_tell_outcome(const struct cli *cli, const struct quoit_result *r);

#endif
