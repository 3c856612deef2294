/* feed: `sim --feed`, which goes with every other mode. Buckets have feeds, and readers keep copies
 * of them. A reader is the library's own (client/library/watch/watcher.h), and asks any node.
 *
 *   feed         the feeds, and the end                     feed_check  what must hold
 *   feed_reader  the programs that read, stop and resume    feed_pause  pauses of a bucket
 *   feed_outage  outages that are staged at the end
 *
 * A later write of a key would make up for a lost event. So keys rest, and disks jam (rests.c).
 * A program also *naps*: it stands still, mostly between two pages, until the kept floor may have
 * passed it.
 */
#ifndef QUOIT_SIM_FEED_H
#define QUOIT_SIM_FEED_H

#include "client/library/watch/watcher.h"
#include "tests/sim/sim.h"

#define FEED_READERS 6u
/* The first readers hardly stop, so that journals are followed through all faults. */
#define FEED_STEADY 3u
/* A keep time that no run outlasts. */
#define FEED_LONG_MS 3600000u
/* That of --week: two days, so that tokens which stand still would become too old. */
#define FEED_WEEK_MS 172800000u
/* Time for two steps of the kept floor. Each may wait for the next round of an idle partition. */
#define FEED_STEPS_MS(keep_ms) ((keep_ms)*5 / 2)

/* What a reader's program has of a key. */
struct entry {
    bool is_known; /* an event has named it, or the reader began with all records */
    bool is_live;
    bool is_unnamed;        /* a watch has resumed from a token that has no area for it */
    struct version version; /* as in history.floor */
    uint64_t expires_ms;
    uint64_t value;      /* the call that wrote it; 0: a strong key, or no values */
    struct version last; /* the newest that the present watch has given */
};

/* What was known of the keys at some moment. */
struct moment {
    struct version floors[SIM_KEYS_MAX];
    uint32_t eras[SIM_KEYS_MAX];
};

/* A request of a reader that has not ended. */
struct question {
    uint64_t call, id;
    uint32_t watch;
    uint64_t feed, time; /* these three as in Since */
    uint32_t area;
    struct wire_timeline timeline; /* as in Since too */
    uint32_t vouchers; /* a bit for each node that has been on it since the request was sent */
    bool keys_only, deletes;
    /* A bit for each key that was deleted while the reader had its copy, and of which no slot has a
     * record any more. */
    uint64_t forgotten;
    struct moment sent;
};

struct reader {
    uint32_t index;
    struct watcher_config config;
    char text[16];    /* the bytes of its range */
    uint64_t wanted;  /* a bit for each key */
    uint64_t life_us; /* of a watch, at most; 0: it does not stop */
    uint64_t away_us; /* between two watches, at most */
    uint32_t slow;    /* per mille of the events after which it pauses */
    uint32_t napping; /* per mille of the pages that are not the last; fewer of other answers */
    uint32_t saving;  /* per mille of its steps after which it saves the token */
    struct watcher *watcher;  /* NULL between two watches */
    uint32_t n_watches, ring; /* the newest that it has seen: an index in world.rings */
    uint64_t wake_us, busy_us, stop_us, start_us; /* of the next step, event, stop and watch */
    uint64_t nap_us;                              /* it does nothing until this time */
    bool is_open, is_ready;
    uint64_t n_changes;   /* events that it has taken, but for READY */
    enum cover refusal;   /* the kind of the last TOO_OLD */
    uint64_t began_us;    /* when the copy began, if with no records */
    struct moment opened; /* when the present watch began */
    struct buf token;     /* the saved one; empty: none */
    struct entry copy[SIM_KEYS_MAX];
    struct question *questions;
    size_t n_questions, cap_questions;
    const struct wire_request *request; /* that is being sent */
};

struct pause_run {
    uint32_t bucket, copy;
    uint64_t epoch;   /* of the ring that has paused it; 0: it takes writes */
    uint32_t reached; /* a bit for each node that has said so */
    bool is_quiet;    /* all members have */
};

struct feed_run {
    struct pause_run pause;
    struct reader readers[FEED_READERS];
    uint64_t keep_ms; /* of all feeds */
    uint32_t journal_bytes;
    uint64_t fed;     /* a bit for each key whose bucket has a feed when all is healed */
    uint64_t n_ids;   /* of feeds */
    uint64_t on_us;   /* when a feed was last turned on */
    bool is_settling; /* readers hurry, and stop only when they are told */
    bool is_outage;   /* a node stays down while they settle: quorum watermarks count */
    struct synced {
        struct version version;
        uint64_t ms; /* since when it is durable, by the node's monotonic clock */
    } synced[SIM_NODES_MAX][SIM_KEYS_MAX];
    uint64_t judged_ms; /* the latest time by which a node has judged expiry for a reader */
};

/* ---- for the rest of the simulator: these do nothing, and draw nothing, in other runs ---- */

void feed_choose(struct world *w);
/* Needs the keys, and edits the first ring. */
void feed_init(struct world *w);
void feed_free(struct world *w);
void feed_configure(const struct world *w, struct worker_config *config);
/* The shadow of the node's disk has more that is durable. */
void feed_note_synced(struct world *w, const struct node *n);
/* Time for which the key's tombstone may stay longer than without a feed. */
uint64_t feed_keeps_ms(const struct world *w, uint32_t key);
/* Nothing is written: each copy must become equal to its bucket. */
void feed_settle(struct world *w);
/* The readers settle for the last time, and stop for good. */
void feed_finish(struct world *w);
/* A node is about to answer a client. */
void feed_pause_check_reply(struct world *w, const struct node *n, uint64_t id,
                            const struct wire_response *res);

/* ---- only for runs with feeds ---- */

/* Turns the feed of the key's bucket on or off. */
void feed_turn(struct world *w, uint32_t key);

bool feed_has_bucket(const struct world *w, const struct reader *r);
/* False for a reader that insists on all replicas or on a certain one, during an outage. */
bool feed_can_read(const struct world *w, const struct reader *r);
/* Runs until all readers have settled. Needs is_settling. */
void feed_await_readers(struct world *w);
/* Writes all lww keys through that node, and runs for a second. */
void feed_write_all(struct world *w, enum wire_op op, enum wire_level level, uint32_t node);

/* feed_outage.c. Does nothing without --timelines. */
void feed_stage_outages(struct world *w);

/* feed_reader.c */
void feed_reader_init(struct world *w, struct reader *r, uint32_t key);
void feed_reader_act(struct world *w, struct reader *r);
/* Ends its watch, and begins the next at that time. */
void feed_reader_stop(struct world *w, struct reader *r, uint64_t start_us);
struct question *feed_question(const struct reader *r, uint64_t call);
void feed_fill_request(const struct world *w, const struct call *c, struct wire_request *req);
/* A reader's call has ended. res NULL: without an answer. */
void feed_answer(struct world *w, uint64_t id, const struct wire_response *res);

/* feed_pause.c */
/* Needs the readers. */
void feed_pause_init(struct world *w, struct wire_ring *first, struct arena *arena);
void feed_pause_act(struct world *w);

/* timelines.c */
void timelines_note_asked(const struct world *w, struct question *q);
void timelines_check_page(struct world *w, const struct question *q, const struct worker *worker,
                          const struct wire_source *source);

/* feed_check.c */
bool feed_has_wrong_clocks(const struct world *w);
void feed_note_moment(const struct world *w, struct moment *ret);
void feed_note_forgotten(const struct world *w, const struct reader *r, struct question *q);
/* A worker is about to answer a reader. */
void feed_check_reply(struct world *w, const struct node *n, uint32_t worker, uint64_t id,
                      const struct wire_response *res);
/* The program takes an event into its copy. */
void feed_take(struct world *w, struct reader *r, const struct quoit_event *event);
/* The reader has got READY, or the end of `once`. */
void feed_check_ready(struct world *w, const struct reader *r);
/* Its watch has just been opened. */
void feed_note_resumed(const struct world *w, struct reader *r);
/* Checks its times and positions. */
void feed_check_progress(struct world *w, const struct reader *r);
/* The first key of which the copy differs from the disks, or -1. */
int feed_find_unequal(const struct world *w, const struct reader *r);
/* The first key whose time in the token lies below its record, or below `hlc`; or -1. During an
 * outage the watermark counts as well. */
int feed_find_unsettled(const struct world *w, const struct reader *r, uint64_t hlc);

#endif
