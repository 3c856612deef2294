/* indexer: the state shared by the code that maintains global indexes. Private to this folder.
 *
 * A *span* is one partition that this worker indexes into one index. Two tasks run for it
 * concurrently: it follows the journal (follow_journal.c), and it runs a backfill *pass* whenever
 * the journal has a gap (backfill.c).
 *
 *   unread --checkpoints read--> needs a pass --> passing --last page--> current
 *                                     ^              |                      |
 *                                     '---- a gap ---+----------------------'
 *
 * A gap does not abort a running pass. So every pass finishes, however often the journal is lost,
 * and the span's time advances. The pages that it begins after a gap already cover that gap for
 * their keys. So the next pass *stops* where those began, unless there is a further gap.
 */
#ifndef QUOIT_CORE_INDEXER_H
#define QUOIT_CORE_INDEXER_H

#include "proto/base/backoff.h"
#include "proto/base/number.h"
#include "server/core/index/checkpoint.h"
#include "server/core/seam/core.h"

/* Pause after a failure. It doubles with each further one, up to the longest. */
#define INDEXER_PAUSE_MS 100u
#define INDEXER_PAUSE_MAX_MS 5000u
/* Pause while clients leave no room for our requests. That is no failure. */
#define INDEXER_CROWDED_MS 20u
/* Time between two looks at what we drive. No event tells of our own clock or a suspect store. */
#define INDEXER_REVIEW_MS 5000u
/* The lag of a span that was taken over counts from its checkpoint only after this time: the
 * checkpoint of an idle partition may be months old. */
#define INDEXER_GRACE_MS 10000u
/* Following takes one part in this many of the writes that the worker admits; so do passes. */
#define INDEXER_PARTS 8u

struct span {
    struct indexer *indexer; /* NULL: the span has ended, and only waits for its `n_users` */
    uint32_t partition, n_users;
    uint64_t cut, incarnation, tenure;
    bool is_read;          /* the stored checkpoints have given `time` */
    bool is_whole;         /* all writes up to `time` have their entries */
    bool is_stored;        /* it has a checkpoint of its own, with `stored` */
    uint64_t time, stored; /* hlcs */
    uint64_t high;         /* an hlc: a catch-up from here on would find nothing that we have fed */
    uint64_t owed_ms;      /* monotonic: writes since then wait for a pass; UINT64_MAX: none does */
    /* How far it is beyond `time` and `stored` while a replica is down (feed_timeline.h). */
    struct wire_timeline timeline, stored_timeline;
    /* follow_journal.c */
    uint64_t position; /* the journal is followed above it; UINT64_MAX: not yet */
    bool is_held;      /* something has failed: keys are left to a pass until a page succeeds */
    uint32_t n_keys;   /* being fed */
    uint32_t n_before; /* those among them that lie before the floor `rise`, at `rise_at` */
    uint64_t rise, rise_at;
    struct wire_timeline rise_timeline;
    /* backfill.c */
    struct list link; /* in indexers.queues or indexers.resting */
    bool owes_pass, is_passing, has_passed;
    bool has_turn, has_just_stored;
    bool has_new_gap; /* no page has begun since the last one */
    uint32_t n_failures;
    uint64_t due_ms, begun_ms;
    uint64_t floor;                      /* `time` at the end of the pass */
    struct blob *cursor;                 /* NULL: at the start */
    struct blob *stop;                   /* later keys are read after the last gap; NULL: none is */
    struct wire_timeline floor_timeline; /* `timeline` at the end of the pass */
};

/* This worker's share of one global index. */
struct indexer {
    uint32_t id, bucket;
    const struct bucket_index *index; /* in w->ring */
    struct span **spans;              /* [n_partitions]; NULL where we do not feed */
    uint32_t n_partitions, n_spans, n_unread, n_stored;
    uint64_t shape;      /* digest of the bucket's partitions */
    uint32_t page_bytes; /* of its next page */
    uint64_t n_changes;  /* records that may have left an entry stale, since its last change mark */
    /* build_complete_check.c */
    bool is_built, is_reading;
    bool is_untidy; /* there may be checkpoints that nobody needs */
    uint32_t n_vain;
    uint64_t read_ms;
    struct checkpoint *tokens; /* that the read under way has found */
    uint32_t n_tokens;
    struct list askers, next_askers; /* of that read, and of the next */
};

struct follow;
struct backfill;

struct indexers {
    struct indexer *list[LIMIT_BUCKETS_MAX];
    uint32_t n;
    uint64_t review_ms;
    uint64_t n_gaps; /* journal.n_gaps at the last review */
    struct follow *follow;
    struct backfill *turns;
    struct list told; /* askers that have their answer */
    uint32_t n_askers;
    uint64_t read_ms; /* no read of checkpoints is due before */
};

static inline uint64_t indexer_pause_ms(uint32_t n_failures)
{
    return backoff_ms(INDEXER_PAUSE_MS, INDEXER_PAUSE_MAX_MS, n_failures);
}

/* The puts that following may have in flight, and those of passes. Clients keep the rest. */
static inline uint32_t indexer_window(const struct worker *w)
{
    return w->writes.limit > INDEXER_PARTS ? w->writes.limit / INDEXER_PARTS : 1;
}

/* ---- indexer.c ------------------------------------------------------------------------------ */

/* These are for index.c, and mean what its functions do. */
void indexers_review(struct worker *w);
uint64_t indexers_deadline_ms(const struct worker *w);
void indexers_go_on(struct worker *w, struct effects *out);
void indexers_deinit(struct worker *w);

/* NULL: the ring has no such global index. */
struct indexer *indexer_of(const struct worker *w, uint32_t id);
/* Ends one use of the span. False: the span has ended, and may be gone. */
bool indexer_span_release(struct span *s);
/* Writes from this monotonic time on may lack their entries: the span owes a pass. */
void indexer_span_note_gap(struct worker *w, struct span *s, uint64_t since_ms);
/* A record with this version is being fed. */
void indexer_span_note_fed(const struct worker *w, struct span *s, struct version shown);

/* ---- follow_journal.c
 * ------------------------------------------------------------------------------ */

/* The journal is open. NULL: no memory. */
struct follow *follow_new(const struct worker *w);
void follow_free(struct follow *f);
uint64_t follow_deadline_ms(const struct worker *w);
void follow_go_on(struct worker *w);
/* Applies the journal's last floor to the span, unless a gap or an earlier job is open. */
void follow_rise(struct worker *w, struct span *s);
/* When the oldest key that the indexer may not have finished was stored; UINT64_MAX: it has
 * none. */
uint64_t follow_oldest_ms(const struct worker *w, const struct indexer *indexer);

/* ---- backfill.c
 * -------------------------------------------------------------------------------- */

struct backfill *backfill_new(void);
void backfill_free(struct backfill *t);
/* Call when the span may need a page read or its checkpoint stored. */
void backfill_want(struct worker *w, struct span *s);
uint64_t backfill_deadline_ms(const struct worker *w);
void backfill_go_on(struct worker *w);

/* ---- build_complete_check.c
 * ------------------------------------------------------------------------------ */

/* The indexer may need to read its checkpoints: it does so without a pause. */
void checkpoints_hurry(struct worker *w, struct indexer *f);
uint64_t checkpoints_deadline_ms(const struct worker *w);
void checkpoints_go_on(struct worker *w, struct effects *out);
/* The indexer ends. Its askers are refused. */
void checkpoints_end(struct indexers *all, struct indexer *f);
/* After all indexers have ended. Tells nobody. */
void checkpoints_deinit(struct indexers *all);

#endif
