/* disk_rollback: detects a node whose disk has been rolled back to an earlier state, for instance
 * from a snapshot. Pure.
 *
 * Such a node has lost writes and promises that it acknowledged. It cannot know that by itself, so
 * other nodes, its *witnesses*, remember how far it had got.
 *
 * A node's *position* is the random number of its current start, plus a count. The count rises in
 * each DISK_ROLLBACK_TICK_MS in which the store has synced something, and is itself written to the
 * store after those writes. So a disk that has a position has everything synced before it. The next
 * start finds the position at which this one ended, and adds it to the list of earlier starts.
 *
 *   the node    start A: 1 .. 7 .. 40    start B: 1 .. 12          its witnesses have seen B 12
 *                             |
 *   a copy                    '-- start C, whose hello lists "A ended at 7": refused
 *   L1  A position is reported to the witnesses only once it is durable, so no crash can lose it.
 *   L2  A witness keeps on disk the last position that each node has reported.
 *   L3  A hello lists the sender's earlier starts. It is refused if the witnessed position belongs
 *       to none of them, or is beyond the end of its start. This applies to every new connection.
 *   L4  A hello also carries the position that the sender has witnessed for the receiver. A process
 *       whose own count is lower was rolled back together with its memory.
 *   L5  After a start, a node has no data links and no vote until each witness has accepted its
 *       hello or proved unreachable, for at most DISK_ROLLBACK_ASK_MS. Otherwise it could form a
 *       quorum with a node that has seen nothing, before a witness refuses it. Nor does it report a
 *       position during that time: that node would store it, and hold it against the genuine disk.
 *       Nor do its replicas serve its own clients: the only replica of a partition is a quorum
 *       without any link. This merely delays requests, as a slow disk would.
 *
 * When in doubt, a node is accepted. A start that wrote no fact, such as one of 0.2.0, is neither
 * witnessed nor listed. A position older than the oldest listed start is not compared.
 *
 * A copy that reaches no witness cannot be detected. Its disk and all that it hears are the same as
 * if the node had crashed when the copy was taken, and that node must serve. The same holds for a
 * copy with its memory until its first hello: it is in the state of a node that was only paused.
 *
 * Nobody is refused while the shared ring has fewer than three replicas, unless a bucket's own
 * partition has three. With two, every quorum includes the other replica; with one, no better copy
 * exists. A bucket with fewer replicas does not disable the check for the others.
 */
#ifndef QUOIT_CORE_DISK_ROLLBACK_H
#define QUOIT_CORE_DISK_ROLLBACK_H

#include "server/core/ring/ring.h"

/* The store's fact that holds all of this. */
#define DISK_ROLLBACK_FACT "lineage"

/* Interval of disk_rollback_write. A witness has a position on disk after two of them and two
 * syncs. */
#define DISK_ROLLBACK_TICK_MS 500u
/* Longest wait of a start for its witnesses: one whose machine is off never answers. */
#define DISK_ROLLBACK_ASK_MS 1000u
/* Earlier starts in a hello, which may have 4 KiB. */
#define DISK_ROLLBACK_STARTS_MAX 64u
/* Witnesses of one node: the members that follow it in the ring. The limit keeps the messages of a
 * node from growing with the cluster. */
#define DISK_ROLLBACK_WITNESSES_MAX 8u
/* Nodes whose positions a witness keeps, some of earlier rings. The longest silent one goes. */
#define DISK_ROLLBACK_SEEN_MAX (4u * DISK_ROLLBACK_WITNESSES_MAX)

#define DISK_ROLLBACK_POSITION_BYTES 24u
#define DISK_ROLLBACK_PAST_BYTES (8u + DISK_ROLLBACK_STARTS_MAX * DISK_ROLLBACK_POSITION_BYTES)
#define DISK_ROLLBACK_FACT_BYTES                                                                   \
    (8u + DISK_ROLLBACK_PAST_BYTES + DISK_ROLLBACK_POSITION_BYTES +                                \
     DISK_ROLLBACK_SEEN_MAX * (WIRE_ID_BYTES + DISK_ROLLBACK_POSITION_BYTES))

struct disk_rollback {
    uint8_t
        past[DISK_ROLLBACK_PAST_BYTES]; /* Hello.starts; never changed after disk_rollback_init */
    size_t past_len;
    struct wire_position own;     /* as last handed to the store */
    struct wire_position durable; /* what witnesses may be told; count 0: nothing yet */
    uint64_t own_lsn;             /* of the last write of the fact */
    bool is_writing, has_counted; /* that write is under way; it has raised the count */
    bool has_moved;               /* the next write must raise the count */
    bool has_news;                /* `seen` has changed since the last write */

    struct disk_rollback_seen {
        struct wire_id id;
        struct wire_position at;
    } seen[DISK_ROLLBACK_SEEN_MAX]; /* the one heard last comes first */
    uint32_t n_seen;

    bool has_ring;
    bool has_feed;   /* resume tokens are witnesses too (token_history.h) */
    bool is_binding; /* the shared ring, or a bucket's partition, has three replicas or more */
    struct wire_id witnesses[DISK_ROLLBACK_WITNESSES_MAX];
    uint32_t n_witnesses;
    uint32_t unasked; /* a bit for each witness that this start still waits for */
    uint64_t ask_until_ms;
};

/* fact: as the store has it; empty if it has none. Positions of this node's boots below since_boot
 * are not held against it: an operator has accepted their loss. Nor are any, if the fact cannot be
 * understood. */
void disk_rollback_init(struct disk_rollback *l, struct slice fact, uint64_t boot, uint64_t start,
                        uint64_t since_boot);
/* Chooses the witnesses. With the first ring of a later start, the wait for them begins. */
void disk_rollback_set_ring(struct disk_rollback *l, const struct ring *ring,
                            const struct wire_id *self, uint64_t now_ms);
bool disk_rollback_is_witness(const struct disk_rollback *l, const struct wire_id *id);

/* ---- hellos ---------------------------------------------------------------------------------- */

enum disk_rollback_verdict {
    DISK_ROLLBACK_FITS = 0,
    DISK_ROLLBACK_SENDER_IS_COPY, /* refuse the link with ERR_STALE_BOOT */
    DISK_ROLLBACK_WE_ARE_COPY,    /* this process must end */
    DISK_ROLLBACK_TOLERATED       /* one of the two, in a cluster with fewer than three replicas */
};

/* Fills in a hello or its reply, which then borrows from l. to NULL: the receiver is not known. */
void disk_rollback_say(const struct disk_rollback *l, const struct wire_id *to,
                       struct wire_hello *hello);
enum disk_rollback_verdict disk_rollback_check(const struct disk_rollback *l,
                                               const struct wire_hello *hello);

/* The node has accepted our hello, or could not be reached. */
void disk_rollback_asked(struct disk_rollback *l, const struct wire_id *id);
/* Ends the wait for witnesses if its time is over. */
void disk_rollback_tick(struct disk_rollback *l, uint64_t now_ms);
/* True while this node must have no link for data, and its replicas must not serve. */
bool disk_rollback_is_asking(const struct disk_rollback *l);

/* ---- positions ------------------------------------------------------------------------------- */

/* A node tells its position, on a link whose hellos have passed. True: it is of another start than
 * the last one, which is worth writing at once. */
bool disk_rollback_hear(struct disk_rollback *l, const struct wire_id *id,
                        const struct wire_position *at);

/* The last position that the node has told; zero if there is none. */
struct wire_position disk_rollback_last_heard(const struct disk_rollback *l,
                                              const struct wire_id *id);
/* True if a node with these earlier starts never was at that position of an earlier boot. With
 * the count 0, the position is of a start that may have written no fact. */
bool disk_rollback_has_lost(struct slice past, const struct wire_position *at);

/* Packs the fact and returns its length; 0: nothing has changed, or a write is under way. The
 * caller submits it, and calls disk_rollback_submitted unless that fails, and then
 * disk_rollback_written. */
size_t disk_rollback_write(struct disk_rollback *l, uint64_t durable_lsn,
                           uint8_t out[DISK_ROLLBACK_FACT_BYTES]);
void disk_rollback_submitted(struct disk_rollback *l, uint64_t lsn);
/* error: of the submit or of its outcome. True: l->durable is new; tell it to the witnesses. */
bool disk_rollback_written(struct disk_rollback *l, int error);

#endif
