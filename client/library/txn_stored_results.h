/* txn_stored_results: for the gateway's idempotency keys. libquoit does not export it. */
#ifndef QUOIT_CLIENT_TXN_STORED_RESULTS_H
#define QUOIT_CLIENT_TXN_STORED_RESULTS_H

#include "proto/api/quoit.h"

/* Like quoit_txn_reserved_async. The last item is a put of an empty value with a ttl_ms, on a key
 * of its own. It stores the results of the others instead (proto/wire/stored_results.h), unless the
 * node runs 0.4.0 or the user may not read one of the keys. */
int txn_storing_results_async(struct quoit *q, const struct quoit_item *items, size_t n_items,
                              uint64_t reservation, struct quoit_txn *told,
                              const struct quoit_options *options, quoit_callback callback,
                              void *ctx);

#endif
