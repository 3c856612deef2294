/* access_change: computes the new users and roles after an operator's request, or after a join
 * token is used. Pure.
 *
 * A proposal to the register can end with an unknown outcome, and the request is then evaluated
 * again against newer rings. A ring that lacks the change does not prove that the proposal failed:
 * another administrator may have revoked the grant in the meantime, and it must not come back. So
 * each request has a random id, and the value lists the ids of its last ACCESS_CHANGE_IDS_MAX
 * changes.
 *
 * Every change also removes expired join tokens, and grants on dropped buckets.
 */
#ifndef QUOIT_CORE_ACCESS_CHANGE_H
#define QUOIT_CORE_ACCESS_CHANGE_H

#include "server/core/access/access.h"

/* Bytes of ACCESS_BYTES_MAX that no order which gives something may use: a full value must still
 * take revoked keys. */
#define ACCESS_RESERVE_BYTES (64u << 10)
#define ACCESS_WHY_BYTES 256u

struct access_order {
    uint64_t id; /* random */
    /* Checked as by wire_request_unpack, and no list. If is_join: only token.lock and used_by. */
    struct wire_access_request request;
    bool is_join;
    /* The user that gives the order; empty: nobody is logged in. The auth layer has checked its
     * rights, but perhaps by an older ring. Not used if is_join. */
    struct slice asker;
    struct access_proof proof;               /* of the asker */
    uint8_t cursor_key[ACCESS_SECRET_BYTES]; /* random; used if the value has none yet */
};

#define ACCESS_TO_CHANGE 1

/* Compares a ring with an order. wall_ms: since 1970.
 *   0                  the ring is as ordered, or the order has been carried out before
 *   ACCESS_TO_CHANGE   the packed value for the next ring has been appended to *out
 *   -ERR_REFUSED, -ERR_DENIED, -ERR_UNKNOWN_BUCKET, -ERR_LOGIN (a join)    with a sentence in `why`
 *   -ERR_LEVEL_LOW, -ERR_NO_MEMORY                                         `why` is empty */
int access_change(const struct wire_ring *ring, const struct access_order *order, uint64_t wall_ms,
                  struct buf *out, char why[ACCESS_WHY_BYTES]);

/* Gives the ring a value in which the grants for two buckets are exchanged, in the arena. It counts
 * as a change with this random id. 0 or -ERR_NO_MEMORY. */
int access_exchange(struct wire_ring *ring, uint32_t a, uint32_t b, uint64_t id,
                    struct arena *arena);

/* The value as clients are told of it: with the built-in roles, and without secrets, expired tokens
 * and grants for dropped buckets. *ret lies in the arena. 0 or -ERR_NO_MEMORY. */
int access_list(const struct wire_ring *ring, uint64_t wall_ms, struct arena *arena,
                struct wire_access *ret);
/* The salt and the hash of each user of that list, in the arena. 0 or -ERR_NO_MEMORY. */
int access_list_hashes(const struct wire_ring *ring, struct arena *arena, struct slice *ret);

/* The token with this lock, or NULL. */
const struct wire_join_token *access_find_token(const struct wire_access *access,
                                                const uint8_t lock[ACCESS_SECRET_BYTES]);

#endif
