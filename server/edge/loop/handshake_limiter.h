/* handshake_limiter: rate-limits the TLS handshakes that a loop accepts, with fair queueing by
 * address.
 *
 * Handshakes wait if they exceed the rate or too many are in progress; none is refused here. They
 * queue in *lanes* by address, which are served round-robin. So a flood from one machine delays
 * another machine's handshake by only one of its own.
 */
#ifndef QUOIT_EDGE_HANDSHAKE_LIMITER_H
#define QUOIT_EDGE_HANDSHAKE_LIMITER_H

#include "server/base/list.h"
#include <stdint.h>
#include <sys/socket.h>

/* Milliseconds from one handshake to the next: 500 a second, which is about half a core. */
#define HANDSHAKE_LIMITER_GAP_MS 2u
/* Handshakes that may begin at once after a quiet time. */
#define HANDSHAKE_LIMITER_BURST 100u
/* Handshakes under way. Each holds some 50 KiB. Enough for the rate at a round trip of a second. */
#define HANDSHAKE_LIMITER_UNDER_WAY_MAX 512u
/* A handshake that has been under way for this long gives way if another needs its place. Several
 * round trips between continents. */
#define HANDSHAKE_LIMITER_YIELDS_MS 2000u
/* Two addresses share a lane with a chance of one in this many. */
#define HANDSHAKE_LIMITER_LANES 64u

struct handshake_limiter {
    struct list lanes[HANDSHAKE_LIMITER_LANES];
    struct list under_way; /* the oldest first */
    uint32_t n_waiting, n_under_way;
    uint32_t next_lane;
    uint64_t salt;    /* so that nobody can choose an address for its lane */
    uint64_t paid_ms; /* the handshakes so far have used up the rate until then */
};

void handshake_limiter_init(struct handshake_limiter *t, uint64_t salt);
void handshake_limiter_wait(struct handshake_limiter *t, struct list *entry,
                            const struct sockaddr_storage *from);
/* Moves the entry whose turn it is to under_way and returns it. NULL: none waits, or a limit is
 * reached. */
struct list *handshake_limiter_pass(struct handshake_limiter *t, uint64_t now_ms);
/* Accepts an entry that is in no list. has_passed: it is under way. */
void handshake_limiter_leave(struct handshake_limiter *t, struct list *entry, bool has_passed);

#endif
