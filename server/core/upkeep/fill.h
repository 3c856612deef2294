/* fill: a slot that is to live on this node gets its records from the slots that have them.
 *
 * Only a ring changes ownership (rebalancer.h). Between the ring that begins a step and the ring
 * that ends it, the new node fills the slot, and reports when it has everything. It fetches by
 * comparing hash trees, like any replica that lacks something (antientropy.h). So a crash loses
 * only what was under way, and records that are there already are not sent again.
 *
 * A slot that is **moved** is filled unseen by coordinators: only from the node that holds it, and
 * only with what that node has. When little is missing, that node is asked to **seal** the slot: it
 * durably stops serving it, and the slot's content is final. The rest is fetched, and a ring gives
 * the slot to the new node. So at most one node answers for the slot at any time, and the replies
 * are those that a single node could have given. The partition's other slots serve throughout.
 *
 * A slot that **joins** (an added one, or the replacement of a lost one) gets every write
 * meanwhile, but counts in no quorum. It copies from the others under a new fence version. A slot
 * that replies under the new version has taken its last write under the old one, so no write
 * acknowledged under the old one can be missing.
 *
 *   WIPE          removes all that an earlier incarnation left in the range, also damaged records,
 *                 which no count shows. It waits for their salvage (salvage.h)
 *   FLOORS, NOTE  takes over the source's purge floors, and notes on disk that it began clean
 *   COPY          compares and fetches until its sources have nothing more (MOVE: little more)
 *   WAIT          MOVE: waits for permission to seal, withheld while no ring can be decided
 *   SEAL          MOVE: has asked the source to seal
 *   FINAL         MOVE: compares and fetches until nothing is missing
 *   TAKE          notes the floors and the promise of its sources on disk, if they have changed
 *   READY         has everything; waits for the ring that says so
 *   STUCK         cannot finish; waits for the ring that gives it up. The source was sealed for too
 *                 long; records were lost here (heal_gap.h); or the job was cancelled and a record
 *                 is damaged or finds no space here
 *
 * A record that fails its checksum at the source is in no hash tree, so the trees may be equal
 * without it. The source replies with an error for that key, but the new slot would reply "absent".
 * So a fill pulls from all leaves once, whatever the trees say, and a source that knows of damage
 * in the partition refuses a fill's comparisons until that is healed.
 *
 * Strong records are copied as they are, and with them the highest promise of the sources. A slot
 * that joins gets no strong write meanwhile: comparisons bring it those when it is READY. With five
 * replicas or more, a replacement takes only those that their leader finds chosen
 * (antientropy_pull.c).
 *
 * A row (proto/order_key.h) is compared by full digests, so one complete comparison is proof
 * enough. It may be too large to catch up with by comparing. So the source of its MOVE also passes
 * its writes on (fill_forward.c).
 *
 * A sealed slot serves again only when the ring shows that the move was given up: then nobody can
 * take over as the incarnation for which it was sealed. Private to server/core.
 */
#ifndef QUOIT_CORE_FILL_H
#define QUOIT_CORE_FILL_H

#include "server/core/seam/core.h"
#include "server/core/upkeep/antientropy.h"

struct comparison;

#define FILL_NEVER_MS UINT64_MAX

/* Slots that one worker lets be sealed at a time, as a source. Each serves nobody for some
 * milliseconds, or longer if something fails just then. */
#define FILL_SEALED_MAX 16u
/* A MOVE has caught up if its last comparison fetched at most this many records: the changes since
 * then can be fetched within milliseconds. */
#define FILL_FEW_RECORDS 256u
/* A MOVE has also caught up if its last comparison took at most this long, plus the round
 * trips that the shortest comparison with a difference needs. */
#define FILL_QUICK_MS 100u
#define FILL_QUICK_TRIPS 4u
/* Below this round trip, one request at a time reaches FILL_BYTES_PER_S_BESIDE. */
#define FILL_FAR_MS 4u
/* Parts of a row that are fetched in parallel: 4 MiB in flight, a socket's largest send buffer by
 * Linux's default. */
#define FILL_LANES_MAX 32u
/* Complete comparisons (each fetched all that it saw) after which a source counts as copied. One
 * comparison overlooks a difference with a chance of at most 2^-15 (tree.h), so this many
 * practically never do. One comparison that ends in equality is enough too. */
#define FILL_WHOLE 4u
/* A MOVE that has not caught up after this many complete comparisons lags: clients write faster
 * than its share of the time lets it copy. */
#define FILL_LAGGING 2u
/* It has caught up if a comparison takes at most this long: on saturated workers none is quick. */
#define FILL_LAGGING_MS (FILL_FINAL_MS / 4)
/* Sources that one worker has sealed at a time: as many as it can compare at once. Further slots
 * would wait while nobody serves them, so they wait unsealed instead. */
#define FILL_FINALS_MAX ANTIENTROPY_FINALS
/* Slots are sealed in batches (fill_pace.c). While others are being copied, a slot that has caught
 * up waits up to FILL_COPY_MS for them, or until the batch is full; after a failed turn a full
 * batch waits too. Then the worker stops copying until the batch is done, for at most FILL_HUSH_MS.
 * The stop costs the copying about ten milliseconds. */
#define FILL_COPY_MS 200u
#define FILL_HUSH_MS 100u
/* Longest wait, at the start of a hush, for copy requests that are still in flight. */
#define FILL_DRAIN_MS 50u
/* Pause before a retry after a refusal, and the time-out of a request. */
#define FILL_AGAIN_MS 20u
#define FILL_ANSWER_MS 2000u
/* Time limit for a fill whose source is sealed. After it the fill is STUCK: the slot had better
 * serve again, and the move begin anew. */
#define FILL_FINAL_MS 10000u
/* Most bytes per second that one worker fetches for fills. Records are charged as in
 * antientropy.h. */
#define FILL_BYTES_PER_S ((uint64_t)256 << 20)
/* The same while clients are served, here or at the sources. Raising the rate until clients
 * suffer would make them suffer again and again. */
#define FILL_BYTES_PER_S_BESIDE ((uint64_t)32 << 20)
/* Least bytes per second, however long clients wait, so that filling ends: for all workers of a
 * node together, and for each worker. The latter is more than clients write into the few slots that
 * a worker fills at a time. An operator may set another minimum (struct fill_permit). */
#define FILL_NODE_BYTES_PER_S_MIN ((uint64_t)20 << 20)
#define FILL_BYTES_PER_S_MIN ((uint64_t)5 << 20)
/* Most bytes that one request asks for before the source is sealed; they are charged in advance.
 * This is more than ANTIENTROPY_LOAD_BYTES, and a small part of a second at the lowest rate. Larger
 * replies would delay the last messages about a sealed slot, which queue behind them. */
#define FILL_QUESTION_BYTES (128u << 10)
/* Interval at which the rate is adjusted. It is halved if it hurts clients, quadrupled if no client
 * latency is known, and otherwise raised by an eighth. */
#define FILL_PACE_MS 200u
/* The rate hurts when clients' p95 latency is above this, and above 1.5 times its lowest value
 * since the filling began. */
#define FILL_CALM_MS 4u
/* Delay before the first adjustment, which takes that baseline from the sources' first replies. Any
 * later, the latency that the filling itself causes would pass for the baseline. */
#define FILL_CALM_AFTER_MS 50u
/* Most records of one row that were passed on and are not stored yet: a tenth of a second of the
 * fastest writes. Further ones are dropped. */
#define FILL_LANDING_MAX 16384u
/* Marks the cookie of such a record, beside its partition. */
#define FILL_COOKIE_PASSED (1u << 31)
/* Interval of progress reports to control while nothing changes. */
#define FILL_TELL_MS 1000u

enum fill_stage {
    FILL_STAGE_WIPE,
    FILL_STAGE_FLOORS,
    FILL_STAGE_NOTE,
    FILL_STAGE_COPY,
    FILL_STAGE_WAIT,
    FILL_STAGE_SEAL,
    FILL_STAGE_FINAL,
    FILL_STAGE_TAKE,
    FILL_STAGE_READY,
    FILL_STAGE_STUCK,
    FILL_STAGE_ENDED, /* the ring has decided; reported once, then removed */
    FILL_STAGE_NEW    /* only while the entry is being added */
};

struct fill {
    uint32_t partition, slot;
    uint64_t incarnation; /* that the slot will have here */
    bool moves;           /* a MOVE; else it joins */
    uint8_t stage;
    bool asked;          /* a reply or a done event is awaited */
    uint64_t question;   /* id of the last message */
    uint64_t due_ms;     /* when to go on; if `asked`, the time-out */
    uint64_t compare_ms; /* no comparison begins before this time */
    bool was_resumed;    /* after a restart, before which it may have told READY */
    bool damaged;        /* a record of the source is damaged, and must be healed first */
    bool floors_changed; /* floors or promise have risen since they were noted on disk */
    bool repeats_seal;   /* MOVE: the source may have been sealed before the last request */
    uint64_t sealed_ms;  /* MOVE: since when the source may be sealed; 0: it is not */
    uint8_t n_whole[LIMIT_SLOTS_MAX]; /* complete comparisons, per source slot */
    uint32_t n_read[LIMIT_SLOTS_MAX]; /* leading leaves that were pulled, per source slot */
    uint32_t read_slot;               /* row: the source that was pulled from last */
    struct place read_up_to;          /* row: how far that has come */
    uint8_t told;                     /* enum wire_fill_phase */
    uint64_t told_ms;
    uint64_t pause_us;
};

/* fill_window.c */
struct fill_windows {
    uint32_t of[WORKER_NODES_MAX], sum;
};

struct fills {
    struct fill_windows windows;
    struct fill *list;
    uint32_t n;
    size_t cap;
    uint32_t cursor;
    uint64_t n_questions;
    struct fill_permit permit;
    uint64_t rate;      /* bytes per second, now */
    uint64_t pace_ms;   /* when the rate was last adjusted */
    uint32_t calm_ms;   /* clients' lowest p95 since the filling began */
    uint32_t theirs_ms; /* highest p95 of the sources' clients since the last adjustment */
    bool has_looked;    /* no source has replied since then, as with large values */
    uint64_t hush_ms, hush_until_ms; /* start and end of the hush; end 0: there is none */
    bool has_sealed, was_refused;    /* in this hush */
    uint64_t copy_until_ms;          /* no hush before this, unless is_copying_on says otherwise */
    bool was_vain;                   /* the last hush was refused, or ran out of time */
    uint32_t next_seal;              /* index in `list` that is sealed first */
    uint64_t turn_ms;                /* when fill_take_turns is due */
    uint16_t n_landing[LIMIT_PARTITIONS_MAX]; /* passed records that the store has not finished */
};

int fill_init(struct worker *w); /* 0 or -ERR_NO_MEMORY */
void fill_deinit(struct worker *w);
/* The new ring is w->ring. 0; -ERR_NO_MEMORY: some are not filled before the next ring. */
int fill_recv_ring(struct worker *w);
void fill_recv_permit(struct worker *w, const struct event *in);
void fill_recv_reply(struct worker *w, const struct wire_peer *msg);
void fill_recv_stored(struct worker *w, const struct event *in);
/* False: the effect list is full. */
bool fill_drain(struct worker *w, struct effects *out);
uint64_t fill_deadline_ms(const struct worker *w);

/* True if our slot of the partition is still being filled. */
bool fill_is_under_way(const struct worker *w, uint32_t partition);
/* Records of the slot that is being filled are lost here: the fill gets stuck, and so begins anew.
 * True if no ring can make the slot READY with what it has now. */
bool fill_abandon(struct worker *w, uint32_t partition);
/* True if our slot of the partition is sealed: it replies only to requests of a fill. */
bool fill_is_sealed(const struct worker *w, uint32_t partition);
/* True if our slot of the partition joins, and may be written to already. */
bool fill_takes_puts(const struct worker *w, uint32_t partition);

/* For antientropy. fill_next fills *s in for the next comparison that a fill wants; false: none.
 * fill_compared takes its result; whole: all that differed was fetched. */
bool fill_next(struct worker *w, struct comparison *s);
void fill_compared(struct worker *w, const struct comparison *s, bool equal, bool whole);
/* Raises the promise of the slot that is being filled to that of a source, or of a record. */
void fill_take_promise(struct worker *w, uint32_t partition, struct promise promise);
/* Changes the stage, and makes the fill due now. Asserts that the table in fill.c allows the
 * move. */
void fill_enter(struct worker *w, struct fill *f, enum fill_stage stage);
/* fill_pace.c: seals the sources of waiting fills when it is their turn. Call after every event,
 * and at fills.turn_ms. */
void fill_take_turns(struct worker *w);
/* True during a hush: this worker copies nothing, so that sealed slots finish quickly. */
bool fill_is_hushed(const struct worker *w);
/* Notes the latency of a source's clients. Most clients never talk to the node that is filled. */
void fill_heard_clients(struct worker *w, uint32_t p95_ms);
/* Bytes per second that comparisons for fills may fetch. */
uint64_t fill_bytes_per_s(struct worker *w);
/* True if an operator has raised the least rate, which a share of time must then not undercut. */
bool fill_is_hurried(const struct worker *w);
/* True for the first MOVE that lags (FILL_LAGGING). It and its source get as much time for it as
 * for a sealed slot. */
bool fill_lags(const struct worker *w, uint32_t partition);
/* True if an operator has limited the rate. */
bool fill_is_limited(const struct worker *w);

/* fill_window.c. Requests that may be in flight to a source beyond the usual limits; 0 below
 * FILL_FAR_MS. The other two adjust that after a request of a comparison. */
uint32_t fill_window(const struct worker *w, uint32_t node);
void fill_note_reply(struct worker *w, uint32_t node, uint64_t took_ms);
void fill_note_timeout(struct worker *w, uint32_t node);

/* True if a MOVE of the partition is filling that incarnation here, and is not complete. */
bool fill_takes_passed(const struct worker *w, uint32_t partition, uint64_t incarnation);

/* fill_forward.c. fill_keep_put copies a put for pending.to_pass; NULL: no memory. Call
 * fill_forward when it is stored, if the slot is still ours. */
struct blob *fill_keep_put(const struct wire_peer *put);
void fill_forward(struct worker *w, const struct wire_replica *slot, struct blob *kept,
                  struct effects *out);
void fill_recv_pass(struct worker *w, struct addr from, const struct wire_peer *msg,
                    struct effects *out);

/* replica_fill.c: handles requests of nodes that fill a slot from ours. */
struct pending;
void replica_fill(struct worker *w, struct addr from, const struct wire_peer *msg,
                  struct effects *out);
void replica_fill_stored(struct worker *w, struct pending *p, const struct event *in,
                         struct effects *out);

#endif
