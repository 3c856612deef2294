/* call: runs one operation or a transaction on the exchange's handle, without blocking.
 *
 *     look up bucket ids --> send --> done, or outcome unknown -----------------------> on_done
 *             ^               ^ |                                                          ^
 *             |               | +---> refused --> read the marker, if any, and its results-+
 *             |               +------ the key has another version, which the ETags allow too
 *             +---------------------- a cached id was stale (once)
 *
 * It sends again only after a refusal, which has written nothing. Each step has the whole timeout.
 */
#ifndef QUOIT_COMMAND_GATEWAY_CALL_H
#define QUOIT_COMMAND_GATEWAY_CALL_H

#include "client/command/gateway/operation.h"

struct call {
    /* The caller sets these, and zeroes the others. */
    struct exchange *x;
    struct operation *ops, *marker; /* `marker`: of idempotency_marker, or NULL */
    size_t n_ops;                   /* 1 unless is_transaction */
    bool is_transaction;
    uint64_t reservation; /* these two as of quoit_txn_reserved */
    uint32_t lease_ms;
    struct quoit_options options;
    void (*on_done)(struct call *c); /* runs once, possibly inside call_start */

    /* Valid during on_done. */
    struct problem problem;
    const struct quoit_item_result *results; /* one for each operation; NULL: there are none */
    bool is_replayed;                        /* an earlier attempt has committed */
    size_t item;                             /* that has failed, or QUOIT_NO_ITEM */
    struct quoit_version current;            /* after 412, if the key exists */
    const char *ticket;                      /* after 504, or NULL */

    /* Private. */
    uint64_t deadline_ms;
    bool has_renewed_ids, stores_results;
    struct quoit_buckets buckets;
    struct quoit_txn txn;
    struct quoit_item_result result;
};

/* When the timeout of a request that starts now ends, by clock_ms. */
uint64_t call_deadline_ms(const struct exchange *x, const struct quoit_options *options);
void call_start(struct call *c);
/* Makes a call that only reads end soon. */
void call_cancel_reads(const struct call *c);

#endif
