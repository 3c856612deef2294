/* lookup: lets the connections of one loop share their name look-ups. See lookup.c. */
#ifndef QUOIT_PROTO_OS_LOOKUP_H
#define QUOIT_PROTO_OS_LOOKUP_H

#include "proto/base/address.h"
#include "proto/os/resolve.h"

struct lookup;

struct lookups {
    struct lookup *first;
    resolve_wake *wake; /* from another thread, when a name was answered */
    void *ctx;
};

/* A look-up of this age is not joined any more: its resolver may be asking a dead server. */
#define LOOKUP_JOIN_MS 5000u

/* Starts a look-up, or joins one of the same address. now_ms is monotonic. NULL: no memory. */
struct lookup *lookup_join(struct lookups *all, const struct address *address, uint64_t now_ms);
/* As resolve_answer; the list lives until lookup_leave. */
bool lookup_answer(struct lookup *lookup, int *ret_status, const struct addrinfo **ret_list);
void lookup_leave(struct lookups *all, struct lookup *lookup);
/* Frees the answered look-ups that have no users. With `unanswered`, before the loop is closed,
 * also those still under way: `wake` is then not called any more. */
void lookups_tidy(struct lookups *all, bool unanswered);

#endif
