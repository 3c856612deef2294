/* replica: requests to this node's slots that are being answered. See replica.c. Private to
 * server/core. */
#ifndef QUOIT_CORE_REPLICA_H
#define QUOIT_CORE_REPLICA_H

#include "server/core/seam/core.h"

enum pending_kind {
    PENDING_FREE,
    PENDING_GET,
    PENDING_BRIEF,
    PENDING_PUT,
    PENDING_SCAN,
    PENDING_COMPARE,
    PENDING_PULL,
    PENDING_PURGE,
    PENDING_FILL,
    PENDING_PROMISE,
    PENDING_RELAY
};

struct pull_job;

/* A request that the replica has taken and not answered. */
struct pending {
    uint8_t kind;
    enum wire_peer_type reply_type;
    uint32_t generation;
    uint32_t next_free;
    struct addr from;
    uint64_t id;       /* as the requester sent it */
    uint64_t token;    /* GET, BRIEF, PUT; SCAN of one key */
    uint64_t digest;   /* SCAN: of a page that the coordinator has; 0: none */
    uint64_t until_ms; /* the request's deadline; 0: none */
    struct wire_replica replica;
    uint32_t n_shared; /* COMPARE, PULL, PURGE: partitions of the shared ring when it came */
    /* PUT that a purge floor may refuse, or to a bucket with a feed: its store key. COMPARE, PURGE,
     * SCAN: the request. Gated: the bytes of the reply. */
    struct blob *bytes;
    union {
        struct blob *to_pass; /* PUT to a row that moves away: its record (upkeep/fill_forward.c) */
        struct blob *sieve;   /* SCAN of a match page (query_filter.h); freed as to_pass */
    };
    struct state header; /* PUT: its state; of the value only the length */
    struct promise
        promise;           /* PROMISE: what is being written. GET, BRIEF: the leader's term, or 0 */
    uint32_t bucket;       /* GET, BRIEF, PUT, SCAN */
    bool counts;           /* PUT: the slot was not joining when it came */
    bool fills;            /* COMPARE, PULL, FILL: on behalf of a fill */
    bool lags;             /* and that move does not catch up (FILL_LAGGING) */
    bool meets_barrier;    /* GET, BRIEF, PUT: as in its reply */
    bool cleans;           /* GET, BRIEF: as in its request */
    uint32_t source;       /* PUT, write-back: 1 + a slot that holds the record; else 0 */
    struct pull_job *pull; /* PULL: its progress */
    struct list gated;     /* in worker.gate */
    enum work_class work;  /* SCAN, COMPARE, PULL, PURGE: of its reads; WORK_CLASSES: a client's */
    uint64_t overdue_ms;   /* likewise: from then on they do not wait for their share of time */
    uint64_t lsn;          /* gated: answer when durable */
    struct wire_peer reply; /* gated */
    size_t gated_bytes;     /* of worker.gated_bytes */
};

/* True if this worker is to handle the request now. Otherwise it has been refused, dropped or
 * relayed. */
bool replica_admits(struct worker *w, struct addr from, const struct wire_peer *msg,
                    uint64_t until_ms, struct blob *owner, struct effects *out);
/* Takes a request. until_ms: its deadline; 0: none. */
void replica_recv(struct worker *w, struct addr from, const struct wire_peer *msg,
                  uint64_t until_ms, struct blob *owner, struct effects *out);
/* Gives the store a put that has passed all checks. */
void replica_store(struct worker *w, struct addr from, const struct wire_peer *msg, uint64_t token,
                   uint64_t until_ms, struct blob *owner, struct effects *out);
void replica_got(struct worker *w, const struct event *in, struct effects *out);
/* Fills in the reply to a get, which replica_reply_init has begun. brief: without the value. */
void replica_show(const struct worker *w, const struct state *state, bool brief,
                  struct wire_peer *reply);
/* Tells heal.h and recent_writes.h that the slot has shown a state to a get with the deadline
 * until_ms. */
void replica_note_shown(struct worker *w, const struct wire_replica *r, uint64_t token,
                        const struct state *state, uint64_t until_ms);
void replica_scanned(struct worker *w, const struct event *in, struct effects *out);
void replica_stored(struct worker *w, const struct event *in, struct effects *out);
/* Answers one gated request whose LSN is durable. */
void replica_release(struct worker *w, struct pending *p, struct effects *out);
/* Hands a request on to the sibling that owns its partition. */
void replica_relay(struct worker *w, struct addr from, const struct wire_peer *msg,
                   uint64_t until_ms, struct blob *owner, struct effects *out);
/* Passes the sibling's reply back to the requester. */
void replica_relayed(struct worker *w, const struct wire_peer *msg, struct blob *owner,
                     struct effects *out);
void replica_deinit(struct worker *w);

/* ---- between the parts of replica ------------------------------------------------------------ */

/* NULL: the table is full. */
struct pending *pending_new(struct worker *w, enum pending_kind kind, struct addr from,
                            const struct wire_peer *msg);
void pending_free(struct worker *w, struct pending *p);
uint64_t pending_cookie(const struct worker *w, const struct pending *p);
struct pending *pending_of(struct worker *w, uint64_t cookie);
/* After the request's deadline: frees it without a reply. Else, if err is not 0: as pending_refuse.
 * False: neither, and the request goes on. */
bool pending_gives_up(struct worker *w, struct pending *p, int err, struct effects *out);
/* Answers with an error, and frees. */
void pending_refuse(struct worker *w, struct pending *p, int err, struct effects *out);
/* Sends the reply, or gates it until lsn is durable. Its bytes must lie in p->bytes. */
void pending_answer(struct worker *w, struct pending *p, const struct wire_peer *reply,
                    uint64_t lsn, struct effects *out);
/* Purpose of a request. A sealed or half-filled slot serves only some purposes. */
enum replica_use {
    USE_READ,
    USE_WRITE,
    USE_FILL /* a request of a node that fills a slot from this one */
};

/* 0 if the addressed slot may serve the request, else the error to reply with. */
int replica_check(const struct worker *w, const struct wire_replica *r, enum replica_use use);
/* The same check after the read of a COMPARE, PULL or PURGE. The shared ring must have as many
 * partitions as before, or the numbers of leaves would mean something else. */
int pending_check(const struct worker *w, const struct pending *p);
void replica_reply_init(const struct worker *w, struct wire_peer *reply, enum wire_peer_type type,
                        uint64_t id, const struct wire_replica *replica, int error);
void replica_refuse(struct worker *w, struct addr from, const struct wire_peer *msg, int err,
                    struct effects *out);
/* Finds the key's token. Refuses the request, and returns false, unless the key lies in the
 * partition that the request names. A record stored elsewhere could not be found again. */
bool replica_locate(struct worker *w, struct addr from, const struct wire_peer *msg,
                    const struct key *key, struct effects *out, uint64_t *ret_token);
/* 0, or the error to reply with to a get or a scan whose read has ended with `error`. */
int pending_check_read(const struct worker *w, const struct pending *p, int error);
/* Reserves room for the copied bytes of a reply that must wait. False: too many bytes wait already,
 * because the disk is slow; the sender has to retry. */
bool pending_gate_takes(struct worker *w, struct pending *p, size_t bytes);
/* Reports the damage here, on the node that has the disk: the requester cannot tell whose it is. */
void pending_tell_damaged(struct worker *w, const struct pending *p, struct effects *out);

/* replica_scan.c */
void replica_scan(struct worker *w, struct addr from, const struct wire_peer *msg,
                  uint64_t until_ms, struct effects *out);
void replica_scan_scanned(struct worker *w, struct pending *p, const struct event *in,
                          struct effects *out);

/* replica_promise.c */
/* True if the slot is READY, but merges of its fill are still under way. */
bool replica_has_copies_landing(struct worker *w, uint32_t partition);
void replica_promise(struct worker *w, struct addr from, const struct wire_peer *msg,
                     struct effects *out);
void replica_promise_stored(struct worker *w, struct pending *p, const struct event *in,
                            struct effects *out);
/* For a leader's get and put, and for that get once more after its read. False: it was refused. */
bool replica_takes_question(struct worker *w, struct addr from, const struct wire_peer *msg,
                            struct effects *out);
bool replica_takes_accept(struct worker *w, struct addr from, const struct wire_peer *msg,
                          struct effects *out);
bool replica_pending_keeps_term(struct worker *w, struct pending *p, struct effects *out);
/* True if the promise that a leader's put needs is durable. */
bool replica_pending_accept_is_kept(const struct worker *w, const struct pending *p);

/* replica_compare.c */
void replica_compare(struct worker *w, struct addr from, const struct wire_peer *msg,
                     struct effects *out);
void replica_leaves(struct worker *w, const struct event *in, struct effects *out);
void replica_summed(struct worker *w, const struct event *in, struct effects *out);

/* replica_purge.c */
void replica_purge(struct worker *w, struct addr from, const struct wire_peer *msg,
                   uint64_t until_ms, struct effects *out);
void replica_purge_stored(struct worker *w, struct pending *p, const struct event *in,
                          struct effects *out);
void replica_purge_leaves(struct worker *w, struct pending *p, const struct event *in,
                          struct effects *out);
void replica_purge_summed(struct worker *w, struct pending *p, const struct event *in,
                          struct effects *out);
void replica_purge_scanned(struct worker *w, struct pending *p, const struct event *in,
                           struct effects *out);

/* replica_pull.c */
void replica_pull(struct worker *w, struct addr from, const struct wire_peer *msg,
                  struct effects *out);
/* Takes a page that the pull has read. */
void replica_pull_scanned(struct worker *w, struct pending *p, const struct event *in,
                          struct effects *out);
/* Ends a job and returns the blob in which it lies. The caller frees that later, because a reply
 * being sent may point into it. Accepts NULL. */
struct blob *pull_job_end(struct pull_job *job);

#endif
