/* rate: a distributed token bucket for the two rates of one limit, requests and bytes. Pure.
 *
 * A token pays for one request, or for one byte. One node, the rate leader or *keeper*
 * (rate_leader.h), holds the *pool*: a token bucket that refills at the rate. Each node pays from a
 * local balance, its *purse*. It settles with the keeper once per *round*, but only while the limit
 * is in use:
 *
 *     purse --- what it has overdrawn or gives back, and what it wants ---> pool
 *           <-- a grant, and whether the pool is open --------------------
 *
 * While the pool is *open* (at least half full), a purse may be overdrawn by its node's share of a
 * full pool. So a tenant below its rate needs no grants, whichever nodes it uses. Otherwise nodes
 * spend only what they were granted. Each takes what has accumulated since the last one asked;
 * rounds of random length make that fair.
 *
 * A request is admitted if one token is left, whatever it costs. The remainder is debt, which the
 * pool repays before it grants more. This admits values larger than the pool, and reads, whose size
 * is only known afterwards.
 *
 * There is no queue: refused requests wait in their clients. Instead, a request may put the pool
 * into a debt that grows with the time it has waited. Under contention the debt settles at a level
 * where only the oldest requests pass, so all wait about equally long.
 *
 * No token is spent twice. Over any period, the error is what the pool and the purses held or owed
 * at its start and end. Over ten seconds that is within 15 %, or one request per node if that is
 * more (tests/unit/core/test_rate.c).
 */
#ifndef QUOIT_CORE_RATE_H
#define QUOIT_CORE_RATE_H

#include "proto/wire/wire.h"

/* The mean length of a round. Ten messages a second are little, and a pool holds five rounds. */
#define RATE_ROUND_MS 100u
/* A full pool has the tokens of this time, and so have all overdrafts together. */
#define RATE_POOL_MS 500u
/* Refused requests are told to come back one after the other, within this time. It has an end
 * because clients that ignore the pause would lengthen it without bound. */
#define RATE_SPREAD_MS 1000u

enum rate_measure {
    RATE_REQUESTS,
    RATE_BYTES,
    RATE_MEASURES
};

struct purse {
    uint64_t per_s;               /* the rate; 0: there is none */
    int64_t share;                /* the overdraft that an open pool allows */
    int64_t credit, overdraft;    /* tokens: granted and not spent; what may be spent beyond that */
    uint64_t asked, asked_before; /* tokens, also of refused requests: in this round; in the last */
    uint64_t usual;               /* tokens that recent requests have cost */
    uint64_t dry_ms;              /* the pool is in debt until this time */
    uint64_t back_us;             /* when the last refused request is to come back */
    uint64_t held_ms;             /* until this time a token is kept for refused requests */
    bool is_closed;               /* the pool was not open at the last answer */
};

struct pool_of_rate {
    int64_t millis; /* thousandths of tokens; negative: debt */
    uint64_t filled_ms;
};

enum rate_haste {
    RATE_MAY_HURRY, /* the next refusal has the node ask at once, not at the end of the round */
    RATE_HURRIES,
    RATE_HAS_ASKED,
    RATE_WAITS
};

/* What a node has of one limit. All zero, and then rate_set. */
struct rate {
    struct purse purses[RATE_MEASURES];
    struct pool_of_rate pools[RATE_MEASURES]; /* used while this node is somebody's keeper */
    enum rate_haste haste;
    uint32_t n_reading;                       /* reads of this round that are not answered yet */
    uint64_t read_bytes;                      /* what recent reads have given */
    uint64_t spent[RATE_MEASURES], n_refused; /* since the node was started */
};

/* What a request takes from one limit. */
struct rate_cost {
    uint64_t bytes;     /* that it brings */
    uint32_t waited_ms; /* for how long rates have held it back */
    bool reads;         /* its answer is expected to have bytes */
    bool is_repeat;     /* an earlier attempt is in doubt: it goes ahead of other requests */
};

struct rate_refusal {
    enum rate_measure measure;
    uint32_t wait_ms; /* at least 1 */
    bool hurries;     /* call rate_ask soon, with is_hasty */
};

/* Takes the figures of the limit, and the number of the cluster's members. A debt stays while
 * its rate does. */
void rate_set(struct rate *r, const struct wire_limit *limit, size_t n_nodes);

/* True: the request passes, and is paid for. ret NULL: a failure does not count as a refusal. */
bool rate_take(struct rate *r, uint64_t now_ms, struct rate_cost cost, struct rate_refusal *ret);
/* Undoes rate_take for a request that was not carried out. */
void rate_give_back(struct rate *r, struct rate_cost cost);
/* Pays for the bytes of a request's answer. */
void rate_answered(struct rate *r, struct rate_cost cost, uint64_t bytes);

/* Ends the round, unless is_hasty. Returns how many asks for the keeper it has written, without
 * their `limit`. */
size_t rate_ask(struct rate *r, uint64_t now_ms, bool is_hasty,
                struct wire_rate_ask ret[RATE_MEASURES]);
/* The keeper's answer. */
struct wire_rate_grant rate_grant(struct rate *r, uint64_t now_ms, const struct wire_rate_ask *ask);
void rate_granted(struct rate *r, uint64_t now_ms, const struct wire_rate_grant *grant);

/* Writes the sentence of a refusal, in printable ASCII. */
void rate_tell_reached(const struct wire_ring *ring, const struct wire_limit *limit,
                       enum rate_measure measure, char *ret, size_t size);

#endif
