/* resolve: looks up a host name without blocking the caller. See resolve.c. */
#ifndef QUOIT_PROTO_OS_RESOLVE_H
#define QUOIT_PROTO_OS_RESOLVE_H

#include <netdb.h>
#include <stdbool.h>
#include <stdint.h>

struct resolve;

/* Called once, from another thread, when the answer is there. May not call back into resolve. */
typedef void resolve_wake(void *ctx);

/* Starts a lookup of TCP addresses; free it with resolve_drop. NULL: no memory, or no thread. */
struct resolve *resolve_ask(const char *host, uint16_t port, resolve_wake *wake, void *ctx);
/* True once the lookup has finished. *ret_status is then 0 or a code for gai_strerror, and
 * *ret_list the addresses in the resolver's order, or NULL. The list lives until resolve_drop. */
bool resolve_answer(struct resolve *question, int *ret_status, const struct addrinfo **ret_list);
/* Ends the lookup without waiting for the resolver; `wake` is not called afterwards. */
void resolve_drop(struct resolve *question);

#endif
