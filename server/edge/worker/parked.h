/* parked: reads and merges that wait until their data is in memory. See fetch in store.h.
 *
 *   effect --fetch says: later--> parked[cookie] --fetched tells the cookie--> taken, carried out
 *
 * The cookie of a fetch is its index in items. An entry whose operation left early (PARKED_GONE)
 * stays until its cookie comes back, so that no cookie is used twice. Loop thread only.
 */
#ifndef QUOIT_EDGE_PARKED_H
#define QUOIT_EDGE_PARKED_H

#include "storage/store.h"

enum parked_kind {
    PARKED_FREE,
    PARKED_GET,
    PARKED_MERGE,
    PARKED_RANGE,
    PARKED_GONE
};

struct parked_item {
    enum parked_kind kind;
    uint32_t next_free; /* as parked.free */
    struct store_op op; /* GET: cookie, token, key, owner. RANGE: owner */
};

/* Zeroed means empty. The memory of entries that were never used is never touched. */
struct parked {
    uint32_t n_used, n_merges;
    uint32_t free;                               /* head of the free list, as index + 1; 0: empty */
    struct parked_item items[STORE_BACKLOG_MAX]; /* [n_used] */
};

void parked_deinit(struct parked *p); /* drops the references of waiting operations */
/* The index that parked_put will fill; STORE_BACKLOG_MAX if all are taken. */
uint64_t parked_next(const struct parked *p);
/* Fills that entry. The operation's bytes lie in op->owner, whose reference is taken over.
 * PARKED_GONE: no operation waits, but the cookie will still come back. */
void parked_put(struct parked *p, enum parked_kind kind, const struct store_op *op);
/* Frees the entry; returns its kind, and its operation with the reference. */
enum parked_kind parked_take(struct parked *p, uint64_t cookie, struct store_op *ret);
/* Takes out any parked merge early, with its reference. False: there is none. */
bool parked_hurry(struct parked *p, struct store_op *ret);

#endif
