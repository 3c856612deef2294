/* auth_impl: declarations shared by auth*.c, and private to them. */
#ifndef QUOIT_EDGE_AUTH_IMPL_H
#define QUOIT_EDGE_AUTH_IMPL_H

#include "server/core/access/permissions.h"
#include "server/edge/front/auth.h"

/* ---- auth.c */

/* Brings the connection up to date with the node's users, its CAs and the clock. */
void auth_refresh(struct auth *d);
/* After auth_refresh. 0: the connection has a user, and counts among its connections. Otherwise a
 * negative error, with its sentence in way->why. */
int auth_enter(struct auth *d);
/* Ends the login that the connection has had. */
void auth_leave(struct auth *d, enum auth_state state, enum auth_fault fault);

/* Writes the sentence to way->why, and returns -error. */
__attribute__((format(printf, 3, 4))) int auth_refuse(struct auth *d, int error, const char *fmt,
                                                      ...);
/* Writes a refusal, with the sentence in way->why, to the audit log. Returns rc. */
int auth_audit_refusal(const struct auth *d, const struct need *need, int rc);

/* True if the client knows a newer ring than this worker, and so perhaps newer users. */
static inline bool auth_is_behind(const struct wire_request *req, const struct ring *ring)
{
    return ring && req->ring_epoch > ring_epoch(ring);
}

/* ---- auth_rate_limit.c */

/* The user, and the bucket and first part (or Redis database 0) of each item of a transaction. */
#define BILLS_OF_ITEMS(n) (1 + 2 * (n))
#define BILLS_FEW BILLS_OF_ITEMS(8)

struct auth_bill {
    uint64_t request; /* its id */
    uint64_t limit;   /* its id; 0: none is paid, because the request is a lock's */
    uint32_t index;   /* of the limit, in the table of limiters that admitted the request */
    bool is_full;     /* its quota is, and leaders judge the patches */
    struct rate_cost cost;
    uint8_t items[(LIMIT_TXN_ITEMS + 7) / 8]; /* bits: those of a transaction under the limit */
};

struct bills {
    size_t n;
    struct auth_bill *list; /* has room for all bills of the request */
};

/* Needs way->limiters. 0: the request is within its limits, and has paid. Else as auth_enter. */
int auth_limit(struct auth *d, struct wire_request *req);

/* ---- auth_quota.c */

/* 0: the request is within the quotas of its bills, or its patches are now marked so that their
 * leaders refuse growth. Else as auth_enter. */
int auth_check_quotas(struct auth *d, struct wire_request *req, struct bills *b);
/* For a write that has passed all limits: what is refused must not use up the room of others. */
void auth_charge_quotas(const struct auth *d, const struct wire_request *req,
                        const struct bills *b);

/* ---- auth_login.c */

/* 0 if the proof opens a join token; else as auth_enter. */
int auth_check_join(struct auth *d, const struct wire_join_request *join);

#endif
