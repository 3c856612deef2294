/* antientropy: replicas find out where they differ, and each fetches what it lacks.
 *
 * For each partition that it owns, a worker compares its own slot with each other READY slot by
 * their hash trees (tree.h). It then pulls the records that it lacks or holds in a lower version.
 * This fetching is called repair. Nothing is ever pushed: each side of a difference asks for
 * itself. Fetched records are merged as state, so concurrent writes to the key do no harm.
 *
 *   antientropy.c          one comparison of a pair, from its first request to its end
 *   antientropy_pairs.c    which pair is compared next, and when
 *   antientropy_missed.c   the order of pairs after a node's return
 *   antientropy_pull.c     the part of a comparison that fetches records
 *   antientropy_range.c      the descent in a row, which has intervals in place of a tree
 *   antientropy_lanes.c    parts of that descent in parallel, for a fill from a distant source
 *   replica_compare.c      the other side: replies to COMPARE
 *   replica_pull.c         the other side: replies to PULL
 *
 * Private to server/core.
 */
#ifndef QUOIT_CORE_ANTIENTROPY_H
#define QUOIT_CORE_ANTIENTROPY_H

#include "server/core/seam/core.h"
#include "server/core/upkeep/range_digest.h"
#include "server/core/value/tree.h"
#include <assert.h>

/* Comparisons that one worker runs at a time: enough to hide the network's round trips, at little
 * memory (a leaf vector each, 8 KiB with 1024 partitions). Each kind has its own limit, so that no
 * kind waits for another:
 *
 *   LOOKS     of pairs that were equal last time. Usually one request; cheaper when many go out
 *             in one wake-up: with 8 at a time, an idle worker takes two thirds more CPU
 *   REPAIRS   of pairs that differ
 *   COPIES    of slots that are being filled. These mostly wait for syncs
 *   FINALS    of slots whose source is sealed. Nobody serves these slots meanwhile
 */
#define ANTIENTROPY_LOOKS 32u
#define ANTIENTROPY_REPAIRS 8u
#define ANTIENTROPY_COPIES 40u
#define ANTIENTROPY_FINALS 8u
#define ANTIENTROPY_NEAR_COMPARISONS                                                               \
    (ANTIENTROPY_LOOKS + ANTIENTROPY_REPAIRS + ANTIENTROPY_COPIES + ANTIENTROPY_FINALS)
/* Further COPIES from distant sources (fill_window.c): 20 MiB in flight, which is the highest rate
 * of fills at 80 ms. */
#define ANTIENTROPY_FAR_COPIES 160u
#define ANTIENTROPY_COMPARISONS (ANTIENTROPY_NEAR_COMPARISONS + ANTIENTROPY_FAR_COPIES)
/* Limits of the same kinds with any one node. */
#define ANTIENTROPY_NODE_LOOKS 24u
#define ANTIENTROPY_NODE_REPAIRS 6u
#define ANTIENTROPY_NODE_COPIES 32u
/* Time-out of a request. After this time its link is probably gone. */
#define ANTIENTROPY_ANSWER_MS 5000u
/* After a time-out, no comparison with that node begins for this time, except FINALS. */
#define ANTIENTROPY_MUTE_MS 10000u
/* Versions younger than this are not pulled, because their write may still be on its way. Urgent
 * comparisons, as after a node's return, do pull them: those writes were missed. */
#define ANTIENTROPY_QUIET_MS 5000u
/* Pause before a pair is compared again that differed but yielded nothing to pull. It doubles each
 * time, up to the interval of a round. */
#define ANTIENTROPY_AGAIN_MS 2000u
/* Longest pause after comparisons that failed, while we may lack something. The node counts as
 * behind meanwhile, and a restart of the next node waits for it. */
#define ANTIENTROPY_BEHIND_MS 8000u
/* Delay before a slot compares after hearing that another differs from it. The other is probably
 * fetching what it lacks, and then both are equal. */
#define ANTIENTROPY_ECHO_MS 500u
/* Delay before a pair is compared again after a pull, to verify that it is equal now. */
#define ANTIENTROPY_VERIFY_MS 100u
/* A pair stays urgent until it is equal, or this many comparisons in a row fetched nothing. */
#define ANTIENTROPY_URGENT_TRIES 3u
/* Number of complete comparisons (each fetched all that it saw) after which a slot has caught up.
 * Needed because two slots under constant writes are never equal. It is FILL_WHOLE, plus one that
 * may have begun too early or followed only a hint. */
#define ANTIENTROPY_WHOLE 5u
/* Pairs that become due within this time are begun in one wake-up. */
#define ANTIENTROPY_BATCH_MS 1000u
/* Pause before a due pair that could not be begun is tried again. */
#define ANTIENTROPY_RETRY_MS 100u
/* Bytes of keys and values pulled per second and worker: a fifth of a current disk's write rate. */
#define ANTIENTROPY_BYTES_PER_S (32u << 20)
/* Bytes charged for a pull of deletions only: the other slot reads values that it does not send. */
#define ANTIENTROPY_DELETIONS_BYTES (1u << 20)
/* Minimum bytes charged per record. For its log entry and its share of a page, the disk writes at
 * least half a kilobyte. */
#define ANTIENTROPY_RECORD_BYTES_MIN 512u
/* Time by which pulling may run ahead of its rate before it rests. Timers are no finer, and
 * otherwise each small reply would wait for one. */
#define ANTIENTROPY_AHEAD_MS 10u
/* When a slot is being filled, a reply that is charged at least this many bytes is loaded into the
 * store in one piece, bypassing the log. Each piece makes the store rewrite a summary of about 8
 * KiB. */
#define ANTIENTROPY_LOAD_BYTES (64u << 10)
/* All records under one partition key lie in one leaf, and both sides read them all whenever that
 * leaf differs. ANTIENTROPY_RECORDS_PER_MS estimates the speed of that. If it yielded nothing, the
 * pair rests ANTIENTROPY_TIME_SHARE times as long, but at most ANTIENTROPY_REST_ROUNDS rounds. */
#define ANTIENTROPY_TIME_SHARE 20u
#define ANTIENTROPY_RECORDS_PER_MS 1000u
#define ANTIENTROPY_REST_ROUNDS 10u
/* Pause after a full store has refused fetched records: only deletions are pulled meanwhile. It
 * doubles with each further refusal, up to the maximum, until a comparison stores all that it
 * fetched. */
#define ANTIENTROPY_FULL_MS 1000u
#define ANTIENTROPY_FULL_MAX_MS 60000u
/* Cache of leaf vectors for follow-up requests about the same partition: entries, and their
 * lifetime. */
#define ANTIENTROPY_VIEWS 48u
#define ANTIENTROPY_VIEW_MS 2000u

/* ---- the leaves of a partition, as last read ------------------------------------------------- */

struct tree_view {
    uint32_t partition;
    uint64_t at_ms;
    uint64_t lsn;        /* highest log position that the leaves reveal */
    struct blob *leaves; /* uint64_t each; NULL: none */
};

struct tree_views {
    struct tree_view list[ANTIENTROPY_VIEWS];
    uint32_t next; /* is replaced next */
};

/* Takes a copy. NULL: out of memory. */
const struct tree_view *tree_views_put(struct worker *w, uint32_t partition, const uint64_t *leaves,
                                       size_t n, uint64_t lsn);
/* The cached leaves of the partition; NULL if there are none, or they have expired. */
const struct tree_view *tree_views_get(const struct worker *w, uint32_t partition);

/* ---- hints ----------------------------------------------------------------------------------- */

/* A slot that pulls from us lists its own records, which may show leaves in which we lack
 * something. A hint keeps those leaves, so that our own comparison with that slot needs no
 * descent. */
#define ANTIENTROPY_HINTS 16u
#define ANTIENTROPY_HINT_LEAVES 512u

struct hint {
    uint32_t partition, slot, n; /* n 0: none */
    uint32_t leaves[ANTIENTROPY_HINT_LEAVES];
};

/* Notes a hint. leaves: in ascending order. */
void antientropy_hint(struct worker *w, uint32_t partition, uint32_t slot, const uint32_t *leaves,
                      uint32_t n);

/* ---- pairs ----------------------------------------------------------------------------------- */

/* This node's slot of a partition, paired with one other slot of that partition. */
struct pair {
    uint64_t due_ms;
    uint64_t missed_ms; /* when we last took a put while the other's node was away; 0: never */
    bool urgent;        /* the other's node has just come back */
    bool differs;       /* as of the last comparison, by either side */
    bool ours;          /* we may lack something: ask even if the other slot's number is lower */
    bool refused;       /* our store has refused a put since the last comparison that differed */
    uint8_t n_whole;    /* complete comparisons since it became urgent or ours; 0 when equal */
    uint8_t n_vain;
    uint8_t n_put_off; /* times that it has waited for a purge since its last comparison */
};

/* An urgent pair whose other slot has missed a put. Sorted by missed_ms, the newest first. */
struct missed_pair {
    uint64_t missed_ms;
    uint32_t pair; /* index into pairs */
};

struct missed {
    bool anyone_gone; /* some member of the ring is unreachable */
    struct missed_pair *list;
    uint32_t n, at; /* entries before `at` are done */
};

/* One search examines at most this many entries of the missed list. */
#define MISSED_LOOKS 64u

/* ---- comparisons ----------------------------------------------------------------------------- */

enum comparison_stage {
    COMPARISON_FREE,
    COMPARISON_LEAVES,  /* reads its own leaves */
    COMPARISON_SUM,     /* reads its own digests of a row's parts */
    COMPARISON_GATE,    /* waits until what its next request reveals is durable */
    COMPARISON_COMPARE, /* asked for parts */
    COMPARISON_SCAN,    /* reads its own records of leaves that differ */
    COMPARISON_REST,    /* waits for its rate or its share of time; goes on at until_ms */
    COMPARISON_PULL,    /* asked for records */
    COMPARISON_MERGE,   /* gives them to the store */
    COMPARISON_DRAIN    /* has ended; waits until the store has finished its merges */
};

/* A store key, or none. */
struct place {
    size_t len;
    uint8_t key[STORE_CURSOR_BYTES_MAX];
};

static inline struct slice place_slice(const struct place *p)
{
    return slice_of(p->key, p->len);
}

/* key: a store key; wire.h bounds those of messages. */
static inline void place_set(struct place *p, struct slice key)
{
    assert(key.len <= sizeof(p->key));
    p->len = key.len;
    slice_put(p->key, key);
}

/* A comparison's position among the leaves that differ (indexes into comparison.arcs). One request
 * covers the leaves at .. end - 1, from after the store key `after` up to the store key `until`. */
struct pull {
    uint64_t rate;      /* bytes per second, when the request began */
    uint32_t bytes_max; /* limit of the reply, charged in advance; 0: nothing charged */
    uint32_t at, end;
    struct place after, until;
    uint32_t scan_at, scan_end; /* our own scan covers the leaves scan_at .. scan_end - 1 */
    struct place scanned;       /* the position of that scan */
    struct blob *known_blob;
    struct wire_known *known;
    size_t n_known;
    struct blob *blob; /* records that came, and their bytes */
    const struct wire_record *records;
    uint32_t n_records, n_emitted, n_merging;
    bool has_waited;    /* for the share of time of its next request */
    bool loads;         /* the records go to the store in one piece */
    struct blob *items; /* the items of that load; NULL: none is under way */
};

struct comparison {
    uint8_t stage;
    uint8_t gate_stage; /* GATE: the stage that follows: COMPARE, PULL or FREE */
    uint32_t generation;
    uint32_t partition, own_slot, slot, node, fence;
    uint64_t own_incarnation, incarnation;
    struct purge_floor closed; /* our closed purge floor when it began */
    uint64_t filling;          /* the incarnation being filled (fill.h); 0: our slot is READY */
    uint64_t begun_ms;
    bool sealed; /* the source is sealed: the rate does not hold it back */
    bool reads;  /* pulls all leaves after the first n_read, whether they differ or not */
    uint32_t n_read;
    bool skips_sources;  /* filling: the fill may end without having read all other slots */
    bool urgent;         /* young versions are fetched too */
    bool looks;          /* a LOOK; on a difference it becomes a repair, or ends */
    bool young, differs; /* young records were left out; leaves were found to differ */
    bool damaged;        /* filling: a record of the source is damaged */
    bool whole;          /* all that differed was fetched */
    bool failed;         /* a record could not be merged */
    bool no_leader;      /* a strong record could not be settled: the others are not tried */
    bool no_space;       /* a merge failed because the store is full */
    uint64_t question;   /* id of the request that awaits its reply */
    uint64_t until_ms;   /* COMPARE, PULL: the time-out. REST: its end */
    uint64_t lsn;        /* highest log position that its requests reveal */
    uint64_t digest;     /* own, of the partition */
    uint64_t salt;       /* of the present request */
    struct blob *leaves; /* own */
    struct blob *row;    /* the descent in a row; NULL on the shared ring */
    uint32_t leaf;       /* 0: the only leaf of a row */
    struct blob *arcs_blob;
    uint32_t bits;         /* level of arcs */
    uint32_t *arcs, *next; /* arcs that differ, at this level and at the next */
    uint32_t n_arcs, at, n_asked, n_next;
    uint64_t n_looked; /* own records that were read */
    uint64_t n_pulled;
    uint32_t n_settling; /* of pull.n_merging: records that wait for their leader, not the store */
    bool is_lane;        /* these four: antientropy_lanes.c */
    bool cuts;           /* COMPARE: has asked only for bounds, to divide a pull */
    uint32_t n_lanes;    /* that have not ended */
    struct comparison *parent; /* of a lane; NULL once either has ended */
    struct pull pull;
};

static inline bool comparison_lives(const struct comparison *s)
{
    return s->stage != COMPARISON_FREE && s->stage != COMPARISON_DRAIN;
}

struct antientropy {
    uint64_t round_ms; /* 0: off */
    uint32_t load_bytes;
    uint32_t n_partitions, n_shared, n_slots;
    struct pair *pairs; /* [n_partitions * n_slots] */
    uint32_t cursor;    /* is looked at next */
    struct missed missed;
    uint64_t look_ms;       /* when to look for due pairs */
    uint64_t rest_ms;       /* only pairs that are urgent or ours begin before this time */
    uint64_t pull_us;       /* the rate of repairs is used up until this time */
    uint64_t ask_ms;        /* under load: the last time that was given to a request */
    uint64_t fill_us;       /* the same for the rate of fills */
    uint64_t full_until_ms; /* the store is full: only deletions are fetched until then */
    uint32_t full_pause_ms; /* length of the last such pause; 0: no refusal since */
    uint64_t n_questions;
    bool more_due;      /* due pairs may be left: search again when a comparison ends */
    bool are_lanes_due; /* a lane may be able to begin */
    uint32_t n_comparisons;
    uint32_t n_entries; /* comparisons from this index on are free */
    struct comparison comparisons[ANTIENTROPY_COMPARISONS];
    struct tree_views views;
    struct hint hints[ANTIENTROPY_HINTS];
    uint32_t next_hint;      /* is replaced next */
    uint32_t n_pairs_differ; /* when they were last compared */
};

/* 0 or -ERR_NO_MEMORY. round_ms 0: begin no comparisons, only reply to those of others. */
int antientropy_init(struct worker *w, uint64_t round_ms, uint32_t load_bytes);
void antientropy_deinit(struct worker *w);
void antientropy_recv_ring(struct worker *w);
/* A node has come (back): compare with it at once. */
void antientropy_node_back(struct worker *w, uint32_t node);
void antientropy_node_gone(struct worker *w, uint32_t node);
/* Notes that a slot of ours takes a put, which slots on unreachable nodes miss. */
void antientropy_note_put(struct worker *w, uint32_t partition);
/* A coordinator could not reach us: the other slots may have writes that we lack. */
void antientropy_missed_puts(struct worker *w);
/* The store had no room for a put that other slots may have taken. */
void antientropy_refused_put(struct worker *w, uint32_t partition);
/* Our records in the range have changed without a write: compare them at once. */
void antientropy_range_changed(struct worker *w, struct store_range range);
void antientropy_recv_leaves(struct worker *w, const struct event *in, struct effects *out);
void antientropy_recv_summed(struct worker *w, const struct event *in, struct effects *out);
void antientropy_recv_scanned(struct worker *w, const struct event *in, struct effects *out);
void antientropy_recv_stored(struct worker *w, const struct event *in);
/* The leader's answer about a fetched strong record: the version chosen, unless `error`. */
void antientropy_recv_settled(struct worker *w, uint64_t cookie, int error, struct version chosen,
                              struct effects *out);
void antientropy_recv_reply(struct worker *w, const struct wire_peer *msg, struct effects *out);
/* Notes whether a slot that compared itself with ours was equal. slot: the other's number. */
void antientropy_heard(struct worker *w, uint32_t partition, uint32_t slot, bool equal);
/* Number of reachable remote slots that may have records which ours lack, because we missed or
 * refused puts, or our records changed. */
uint32_t antientropy_n_behind(const struct worker *w);
/* True during the pause after the store refused fetched records for lack of space. */
bool antientropy_is_full(const struct worker *w);
/* Ends the partition's comparisons. Replies to their requests are dropped. */
void antientropy_freeze(struct worker *w, uint32_t partition);
/* Our slot of a row has ended: so do its comparisons. True: it may have lacked something. */
bool antientropy_slot_ended(struct worker *w, uint32_t partition);
/* Our slot of a row is born with records. is_behind: the node counts as behind until it has
 * compared. */
void antientropy_slot_born(struct worker *w, uint32_t partition, bool is_behind);
/* Records of the partition that were fetched are on their way into the store. */
bool antientropy_is_merging(const struct worker *w, uint32_t partition);
/* True if this worker is fetching the partition from a slot other than `slot`, or soon will. */
bool antientropy_is_busy(const struct worker *w, uint32_t partition, uint32_t slot);
/* For fill.c. True if a comparison of the partition is under way or draining. */
bool antientropy_has_comparison(const struct worker *w, uint32_t partition);
/* True if a fill may begin a comparison with the node. sealed: its source is sealed. */
bool antientropy_may_fill_from(const struct worker *w, uint32_t node, bool sealed);
/* Number of lanes that the window for this source has room for. */
uint32_t antientropy_lane_room(const struct worker *w, uint32_t node);
/* True if fills have run ahead of their rate, and must rest. */
bool antientropy_fills_rest(const struct worker *w);
/* True if the comparison does not wait for its share of the worker's time. */
bool comparison_is_hurried(const struct worker *w, const struct comparison *s);
/* has_copies: a comparison of kind COPIES exists. is_copying: one is reading, pulling or storing
 * records, not just comparing or resting. */
bool antientropy_has_copies(const struct worker *w);
bool antientropy_is_copying(const struct worker *w);
/* Resumes copies after a hush (fill_pace.c) that lasted `ms`. */
void antientropy_copy_on(struct worker *w, uint64_t ms);
/* The rate of fills has changed: forgets what was charged under the old rate. */
void antientropy_share_anew(struct worker *w);
void antientropy_look(struct worker *w);
/* Begins and continues the comparisons that are due. False: the effect list is full. */
bool antientropy_drain(struct worker *w, struct effects *out);
uint64_t antientropy_deadline_ms(const struct worker *w);

/* ---- between the parts of antientropy -------------------------------------------------------- */

enum comparison_end {
    COMPARISON_EQUAL,
    COMPARISON_DIFFERED, /* whatever could be pulled has been pulled */
    COMPARISON_FAILED
};

/* antientropy.c: ends all comparisons, and drops all views and hints. */
void antientropy_forget(struct worker *w);

/* antientropy_pairs.c */
struct pair *pair_of(struct worker *w, uint32_t partition, uint32_t slot);
void pair_ended(struct worker *w, struct comparison *s, enum comparison_end end);
/* The hint for the comparison's pair; NULL: none. */
const struct hint *hint_for(struct worker *w, const struct comparison *s);
void hint_drop(struct worker *w, const struct hint *h);
/* Fills *s in for the next due pair, without starting it. False: none is due. */
bool pair_next(struct worker *w, struct comparison *s);
/* Turns a LOOK that found a difference into a repair. False: the limit of repairs is reached; the
 * comparison must end, and its pair becomes due again. */
bool comparison_may_repair(struct worker *w, struct comparison *s);

/* antientropy_missed.c */
/* Updates missed.anyone_gone. Call after each change of the ring or of a node's reachability. */
void missed_look_who_is_gone(struct worker *w);
/* Builds the sorted list of urgent pairs that have missed a put. */
void missed_sort(struct worker *w);
/* The first due one at or after *at; false: none. */
bool missed_next(struct antientropy *a, uint32_t *at, uint64_t now_ms, uint32_t *ret_pair);
void missed_forget(struct antientropy *a);

/* antientropy.c */
/* A free entry, or NULL. comparison_open takes it, once it is filled in. */
struct comparison *comparison_unused(struct antientropy *a);
void comparison_open(struct worker *w, struct comparison *s);
/* Changes the stage. Asserts that the table in antientropy.c allows the move. */
void comparison_move(struct comparison *s, enum comparison_stage to);
/* True if both slots, the fence version and our closed floor are unchanged since the comparison
 * began, and our slot may take records in. */
bool comparison_holds(const struct worker *w, const struct comparison *s);
/* Sends the request of `stage` (COMPARE or PULL), as soon as what it reveals is durable. With
 * FREE it ends the comparison then, as complete. */
void comparison_gate(struct worker *w, struct comparison *s, enum comparison_stage stage,
                     struct effects *out);
/* Sends the next COMPARE. */
void comparison_ask_parts(struct worker *w, struct comparison *s, struct effects *out);
void comparison_end(struct worker *w, struct comparison *s, enum comparison_end end);
/* Frees a comparison in DRAIN after its last merge. */
void comparison_drained(struct worker *w, struct comparison *s);
/* number: tells one effect of the comparison from another. */
uint64_t comparison_cookie(const struct worker *w, const struct comparison *s, uint32_t number);
struct comparison *comparison_of_cookie(struct worker *w, uint64_t cookie, uint32_t *ret_number);
/* Fills the envelope and sends it. */
void comparison_ask(struct worker *w, struct comparison *s, struct wire_peer *msg,
                    struct effects *out);

/* antientropy_range.c */
void antientropy_row_start(struct worker *w, struct comparison *s, struct effects *out);
/* The part that is being compared or pulled. */
struct store_range antientropy_row_interval(const struct comparison *s);
void antientropy_row_recv_parts(struct worker *w, struct comparison *s, const struct wire_peer *msg,
                                struct effects *out);
/* The present part needs nothing more: goes on with the next, or ends. */
void antientropy_row_part_done(struct worker *w, struct comparison *s, struct effects *out);
/* Between two requests of a pull: asks the source to cut the rest, if lanes could take it. */
bool antientropy_row_cuts_rest(struct worker *w, struct comparison *s, struct effects *out);
/* Once a pull was cut: a store key up to which the row has been pulled without a gap. Else NULL. */
const struct place *antientropy_row_cut_progress(const struct comparison *s);
/* Parts that wait behind the present one. antientropy_row_take_part starts a lane with the highest
 * of them. */
uint32_t antientropy_row_n_waiting(const struct comparison *s);
void antientropy_row_take_part(struct worker *w, struct comparison *lane, struct comparison *from,
                               struct effects *out);

/* antientropy_lanes.c */
/* True if more lanes could begin than there are parts for. */
bool lanes_want_parts(struct worker *w, struct comparison *s);
/* False: the effect list is full. */
bool lanes_begin(struct worker *w, struct effects *out);
/* Adds the lane's result to its parent. Returns the parent if that has to fail, else NULL. */
struct comparison *lane_ended(struct comparison *lane);
/* The parent has ended: its lanes no longer hold. */
void lanes_abandon(struct antientropy *a, const struct comparison *parent);

/* antientropy_pull.c. Begins to pull; s->arcs holds the leaves that differ. */
void pull_start(struct worker *w, struct comparison *s, struct effects *out);
/* Begins the next request, rests, or ends the comparison. */
void pull_go_on(struct worker *w, struct comparison *s, struct effects *out);
void pull_ask(struct worker *w, struct comparison *s, struct effects *out);
void pull_recv(struct worker *w, struct comparison *s, const struct wire_peer *msg,
               struct effects *out);
/* False: the effect list is full. */
bool pull_merge(struct worker *w, struct comparison *s, struct effects *out);
void pull_free(struct worker *w, struct comparison *s);

#endif
