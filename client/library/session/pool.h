/* pool: the nodes that a handle may talk to, and the state of its connections to them. Pure.
 *
 * A target is the address of a node: a configured endpoint, or a member named by the ring. Each
 * target has `lanes` connections, which are opened only when a request needs one.
 *
 *              want                  hello answered
 *      IDLE ---------> CONNECTING ------------------> UP
 *                       ^    |  failed, timed out      |  lost
 *                  want |    v                         v
 *                       +-- BACKOFF <------------------+
 *
 * A connection is UP only once the node has answered its Hello: the kernel of a stopped process
 * still accepts connections, and a write must not be sent there. The back-off belongs to the
 * target, not the connection; it doubles with each failure in a row, with jitter.
 *
 * A SUSPECT connection is up, but stayed silent while a request waited on it for one share of its
 * time-out (SESSION_ATTEMPT_SHARE). Other connections are preferred until bytes arrive. If none
 * arrive and no request is left on it, the next request that wants it closes and reopens it.
 *
 * A LEAVING target has said that it is shutting down. It still answers the requests it has, and its
 * connections stay until it closes them. It gets no new request for POOL_LEAVE_MS, or until it
 * answers a new Hello.
 *
 * An UNREADY target has said that it is in no ring yet. It is asked last for POOL_UNREADY_MS, so
 * that nodes that wait to be added do not hide a node that serves.
 *
 * A handle with a password logs in after the Hello, and the connection is UP only once that has
 * succeeded. So no request is ever written behind a handshake or a login that may still fail.
 *
 * A DRAINING connection was up until its node said that nobody is logged in on it any more. It
 * takes no new request, and becomes IDLE when those in flight have ended.
 *
 * A target keeps its last *refusal* of a handshake or login: see session_login.c.
 *
 * In a pool with POOL_AUTO a target has one connection, until session_workers.c adds
 * lanes for *optional* ones. Their failures do not count against the target.
 *
 * A connection's number is target * lanes + lane, so the edge can index an array with it.
 */
#ifndef QUOIT_CLIENT_POOL_H
#define QUOIT_CLIENT_POOL_H

#include "client/library/session/node_timing.h"
#include "proto/api/quoit.h"
#include "proto/wire/wire.h"

#define POOL_NONE UINT32_MAX
#define POOL_ENDPOINTS_MAX 64u
#define POOL_TARGETS_MAX (POOL_ENDPOINTS_MAX + 4 * LIMIT_MEMBERS_MAX)
#define POOL_BACKOFF_FIRST_MS 20u
#define POOL_BACKOFF_MAX_MS 2000u
#define POOL_LEAVE_MS 2000u   /* how long a LEAVING target is not chosen */
#define POOL_UNREADY_MS 1000u /* how long an UNREADY target is asked last */
#define POOL_CONNECT_MS 2000u /* time-out for connecting and Hello together */
/* With TLS that time doubles with each failure in a row, up to this number of times: a node that
 * all its clients dial at once must not spend its time on handshakes that they have given up. */
#define POOL_CONNECT_DOUBLINGS 2u
#define POOL_AUTO UINT32_MAX /* in place of a number of lanes */
/* Numbers for the connections of a target with POOL_AUTO: one more than a node may
 * have workers, rounded up so that dividing is quick. */
#define POOL_AUTO_LANES (2 * LIMIT_WORKERS_MAX)
/* Pause in opening optional connections to a target after one has failed; it doubles. The usual
 * cause is a crowded node or a user's limit, and both last. */
#define POOL_OPTIONAL_FIRST_MS 10000u
#define POOL_OPTIONAL_MAX_MS 600000u
#define POOL_REASON_BYTES 400u /* fits a sentence about a certificate */
/* Limit on the bytes of requests in flight on one connection, so that a slow network is not given
 * more than it can carry before they time out. The limit starts at FIRST and doubles per round trip
 * while replies come early. A request that reaches its node too late lowers it, to MIN at the
 * least. */
#define POOL_FLIGHT_BYTES_FIRST ((size_t)256 << 10)
#define POOL_FLIGHT_BYTES_MIN ((size_t)64 << 10)
#define POOL_FLIGHT_BYTES_MAX ((size_t)1 << 30)

enum pool_state {
    POOL_IDLE = 0,
    POOL_CONNECTING,
    POOL_UP,
    POOL_BACKOFF,
    POOL_DRAINING
};

/* What a connection that is CONNECTING waits for. */
enum pool_step {
    POOL_STEP_HELLO = 0,
    POOL_STEP_TURN, /* for the logins of the target's other connections */
    POOL_STEP_LOGIN
};

/* Why a node does not take a connection. */
struct pool_refusal {
    int code;      /* positive error number; 0: it has not refused, but failed in another way */
    bool is_final; /* asking again soon will not help */
};

/* An intrusive list of slots; session.c owns the links. */
struct pool_list {
    uint32_t head, tail, n;
};

/* What a node's clock (an hlc) has read, and our time then. */
struct pool_reading {
    uint64_t hlc, at_ms;
};

struct pool_conn {
    uint8_t state;   /* enum pool_state */
    uint8_t step;    /* enum pool_step */
    bool is_private; /* it has TLS, or leads to a loopback address */
    bool suspect;
    bool is_probed, want_probe; /* nothing has arrived since the ping of probed_ms; it is unsent */
    bool is_pinged, want_ping;  /* a ping of session_ping.c is under way; one is to be sent */
    bool served;                /* has answered a request since it came up */
    bool blocked;               /* the edge's write buffer is full */
    bool want_connect, want_login, want_close,
        in_dirty; /* actions that the session has to hand out */
    uint32_t dirty_next;
    uint32_t worker;     /* the node's worker that serves this connection */
    uint64_t timeout_ms; /* CONNECTING, or suspect: when to give up */
    uint64_t dialed_ms;  /* when it became CONNECTING */
    uint64_t rx_ms;      /* when something last arrived */
    uint64_t probed_ms;
    uint64_t answer_ms;      /* latency of the last reply */
    uint64_t now, now_ms;    /* the node's clock (hlc) in its last reply, and our time then */
    struct pool_list queued; /* requests not packed yet: certainly not sent */
    struct pool_list flight; /* requests packed: may have been sent */
    uint32_t n_long_polls;   /* in these two lists */
    size_t flight_bytes;     /* of the requests in `flight`, apart from long polls */
    size_t flight_bytes_max; /* no request is packed while flight_bytes is at or above it */
    uint64_t eased_ms;       /* when flight_bytes_max was last lowered; 0: never */
    uint64_t up_ms;          /* when it came up */
    uint64_t credentials;    /* the session's number of them when it was connected */
    uint64_t wanted_ms;      /* optional: n_wanted requests have lacked it since this time */
    uint32_t n_wanted;
    uint32_t zone_changes; /* the ranking's, when it was last told the zone */
    /* The user of the certificate that it has shown; empty without one. The edge sets it. */
    char certified[LIMIT_NAME_BYTES + 1];
};

struct pool_target {
    char *address;
    bool configured;
    bool known; /* node_id is valid: it said Hello, or the ring names it */
    struct wire_id node_id;
    uint32_t n_workers;        /* 0: not known yet */
    uint32_t failures;         /* in a row */
    uint64_t failed_ms;        /* when it failed last */
    uint64_t retry_at_ms;      /* no attempt before this time, while failures > 0 */
    uint64_t leaving_ms;       /* LEAVING until this time */
    uint64_t unready_ms;       /* UNREADY until this time */
    struct pool_reading clock; /* in its last reply on any connection */
    struct pool_conn *conns;
    uint32_t n_conns;
    bool takes_optional;
    uint32_t optional_failures;
    uint64_t optional_ms;        /* no optional connection is opened before this time */
    uint32_t n_ahead;            /* requests that were queued for it since one was last sent */
    uint64_t ahead_mean;         /* of n_ahead, as each request found it: see session_workers.c */
    bool has_accepted;           /* a socket, at any time in the life of the handle */
    struct pool_refusal refusal; /* of the last failure */
    uint32_t n_wrong;            /* logins in a row whose password it has refused */
    uint64_t shut_ms;            /* when it last refused a request with LOGIN on a new connection */
    char reason[POOL_REASON_BYTES]; /* of the last failure, for people */
    struct node_timing timing;
};

struct pool {
    struct pool_target **targets;
    uint32_t n_targets, n_configured, lanes;
    uint32_t n_connecting;
    uint64_t random;
    bool has_tls, is_auto;
};

/* lanes: connections to each target, or POOL_AUTO. */
void pool_init(struct pool *p, uint32_t lanes, uint64_t seed);
void pool_deinit(struct pool *p);

/* Finds or adds a target. Returns its index, -ERR_NO_MEMORY or -ERR_FULL. Add all configured
 * targets before any other. */
int pool_add(struct pool *p, struct slice address, bool configured);
/* Finds the target of a ring member by node id, then by address, or else adds one. `moved`: the
 * member's address differs from that in the previous ring, so a target with the old address no
 * longer stands for the member. */
int pool_add_member(struct pool *p, const struct wire_member *member, bool moved);
/* Gives the target at least this many connections, which may move them. False: no memory. */
bool pool_add_lanes(struct pool_target *t, uint32_t n_conns);

static inline bool pool_is_optional(const struct pool *p, uint32_t conn)
{
    return p->is_auto && conn % POOL_AUTO_LANES != 0;
}

static inline struct pool_target *pool_target_of(const struct pool *p, uint32_t conn)
{
    return p->targets[p->is_auto ? conn / POOL_AUTO_LANES : conn / p->lanes];
}

static inline struct pool_conn *pool_conn(const struct pool *p, uint32_t conn)
{
    if (p->is_auto) /* the usual case, and dividing by a variable is slow */
        return &p->targets[conn / POOL_AUTO_LANES]->conns[conn % POOL_AUTO_LANES];
    return &p->targets[conn / p->lanes]->conns[conn % p->lanes];
}

/* The most long polls on one connection to this node. */
uint32_t pool_n_long_polls(const struct pool *p, const struct wire_id *node);

/* Uniform in [0, n), n > 0. */
uint32_t pool_random(struct pool *p, uint32_t n);

/* Moves the connection to CONNECTING if it may be opened now. True if it did: the caller then tells
 * the edge. */
bool pool_start(struct pool *p, uint32_t conn, uint64_t now_ms);
/* True if the back-off would make pool_start refuse now. */
bool pool_backing_off(const struct pool *p, uint32_t conn, uint64_t now_ms);
void pool_note_hello(struct pool *p, uint32_t conn, const struct wire_hello_result *hello);
void pool_up(struct pool *p, uint32_t conn, uint64_t now_ms);
/* A request sent at sent_ms reached its node too late: lowers the limit to half the bytes in
 * flight. */
void pool_ease(struct pool *p, uint32_t conn, uint64_t sent_ms, uint64_t now_ms);
/* A request of `bytes` was answered early: raises the limit if at least half of it is in use. */
void pool_unease(struct pool *p, uint32_t conn, size_t bytes);
/* The target refused a request because it shuts down. */
void pool_leaving(struct pool *p, uint32_t conn, uint64_t now_ms);
/* The target refused a request because it has no ring. */
void pool_unready(struct pool *p, uint32_t conn, uint64_t now_ms);
/* Makes suspect each connection to this connection's target that has been silent since since_ms.
 * From until_ms on they may be closed. */
void pool_suspect_node(struct pool *p, uint32_t conn, uint64_t since_ms, uint64_t until_ms);
/* The target has answered after all: its connections that wait for nothing are not suspect. */
void pool_trust_node(struct pool *p, uint32_t conn);
/* The connection failed or was lost; `reason` is copied. */
void pool_down(struct pool *p, uint32_t conn, const char *reason, uint64_t now_ms);
/* Like pool_down, for a connection that the node or its certificate has made unusable. */
void pool_refused(struct pool *p, uint32_t conn, struct pool_refusal refusal, const char *reason,
                  uint64_t now_ms);

/* True while the edge has a socket for the connection, or is to make one. */
static inline bool pool_is_open(const struct pool_conn *c)
{
    return c->state == POOL_CONNECTING || c->state == POOL_UP || c->state == POOL_DRAINING;
}

#endif
