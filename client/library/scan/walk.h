/* walk: the state machine of one scan over a query's partitions. It chooses the next page to
 * request, buffers the responses, and returns their records in partition order. Pure: the time is
 * an argument.
 *
 *     done, or gaps          window: one lane for each partition            not begun
 *     . . . . x x . . [ head | lane | lane | ... ] . . . . . . . . . . . . . . . . . .
 *
 * A *lane* reads one partition. It has at most one request in flight, and a queue of pages:
 *
 *              +-- a page with a cursor; a failure that is retried --+
 *              v                                                     |
 *     open -> IDLE -------------------- sent ---------------------> ASKED -- last page --> DONE
 *              +------------- stop ------------> FAILED <-- failure, stop --+
 *
 * Records are taken only from the head lane. It leaves the window when it is DONE or FAILED and its
 * pages are consumed; a FAILED lane then becomes a gap. So the remainder of the query is always the
 * gaps, the head from its last record on, and the partitions after it.
 *
 * In a bucket with its own partitions, the walk's partitions are subranges (unread_key_ranges.h). A
 * select that lists keys, or values of a global index, has one partition for each.
 *
 * scan_window.h sizes the window and its pages. When it shrinks, the lanes beyond it wait.
 *
 * Memory: pages take at most bytes_max, plus the head's current and next page. A page's size is
 * unknown until it arrives, so one that does not fit is dropped and requested again later.
 */
#ifndef QUOIT_CLIENT_WALK_H
#define QUOIT_CLIENT_WALK_H

#include "client/library/scan/failed_partitions.h"
#include "client/library/scan/page_buffer.h"
#include "client/library/scan/page_retry.h"
#include "client/library/scan/query_args.h"
#include "client/library/scan/unread_key_ranges.h"
#include "proto/scan_window.h"

#define WALK_BYTES_MAX ((size_t)16 << 20)  /* of pages that were read ahead */
#define WALK_PAGE_BYTES_MIN ((size_t)4096) /* page that is asked for with the least bytes_max */
#define WALK_TEXT_BYTES 320u               /* fits the longest sentence about a rate */
#define WALK_NEVER UINT64_MAX
#define WALK_STANDS_STILL "the node's page made no progress"
#define WALK_TOO_LATE "the deadline of the query has passed"

struct walk_config {
    struct range range;                    /* borrowed */
    struct order_span keys;                /* start and end; borrowed */
    const struct unread_ranges *subranges; /* its last partitions; borrowed. NULL: none */
    enum scheme scheme;
    enum wire_gives gives;
    bool every_replica;
    bool probes;           /* asks each partition for its smallest first page only */
    uint64_t limit;        /* of records; 0: none */
    uint64_t page_records; /* of one request; 0: as many as the limit leaves */
    uint64_t deadline_ms;  /* a time, or WALK_NEVER */
    uint32_t timeout_ms;   /* of one page */
    size_t bytes_max;
    const struct failed_partitions
        *lost;       /* partitions that are gaps without being asked; borrowed, or NULL */
    uint32_t window; /* partitions that are read at a time; 0: it adapts */
    const struct query_match *match; /* borrowed; NULL: it is a scan */
    /* Sees each page exactly once, when the walk has passed its records for good; may be NULL. It
     * may call walk_stop. */
    void (*on_kept)(void *ctx, const struct wire_scan_result *page);
    void *ctx;
};

enum lane_state {
    LANE_IDLE,
    LANE_ASKED,
    LANE_DONE,
    LANE_FAILED
};

struct lane {
    enum lane_state state;
    uint32_t partition;
    struct position given; /* before the first of its pages */
    struct position next;  /* behind the last of its pages */
    struct page *first, *last;
    uint32_t n_pages;
    uint64_t n_records;   /* in its pages, not yet taken */
    uint32_t limit_least; /* of its next request; grows while pages are short */
    uint32_t limit;       /* of the request in flight */
    size_t dropped_bytes; /* size of its next page, if that came and did not fit */
    uint64_t again_ms;    /* IDLE: no request before this time */
    struct page_retry_request request;
    struct scan_window_request share;
    int code; /* FAILED: why; else the refusal that is being retried, or 0 */
    char text[WALK_TEXT_BYTES];
};

struct walk {
    struct walk_config config;
    struct page_retry retry;
    uint32_t n_partitions, n_done; /* n_partitions is 0 before walk_begin */
    struct spans todo;
    size_t todo_at;          /* span of the next partition to open */
    uint32_t todo_partition; /* that partition */
    struct lane *lanes;      /* a ring of lanes_max; NULL before walk_begin */
    uint32_t lanes_max, head, n_lanes, n_asked;
    uint32_t lanes_allowed; /* with a small limit: one, and one more for each finished partition */
    struct scan_window window;
    uint64_t n_arrived;           /* records in all pages that were kept */
    size_t bytes, expected_bytes; /* of all pages; of the next one: the largest of late */
    uint64_t n_records;           /* taken or counted */
    struct quoit_record taken;    /* the last record of the head's first page; key_len 0: none */
    uint64_t taken_expires_ms;
    uint8_t taken_type; /* enum value_type */
    struct failed_partitions gaps;
    int stop_code; /* why nothing more is asked for; 0: not stopped */
    char stop_text[WALK_TEXT_BYTES];
    bool lacks_memory; /* a gap could not be noted, so the walk has ended before it */
};

struct walk_ask {
    struct lane *lane;
    struct wire_scan_request scan; /* borrows from the walk, and from the next two */
    struct wire_selection select;
    struct wire_question question;
    struct page_retry_request request;
    struct scan_window_request share;
};

enum walk_step {
    WALK_RECORD, /* walk_take has one */
    WALK_WAIT,   /* for an answer, or for walk_wake_ms */
    WALK_END
};

void walk_init(struct walk *w, const struct walk_config *config);
void walk_deinit(struct walk *w); /* accepts a zeroed walk */
/* Takes over *todo; if that is empty, all partitions are read. 0 or -ERR_NO_MEMORY. */
int walk_begin(struct walk *w, uint32_t n_partitions, struct spans *todo);

/* ---- requests: walk_requests.c ---- */
/* Proposes a request. Without `ahead`, only the one that the program is waiting for. */
bool walk_ask(struct walk *w, uint64_t now_ms, bool ahead, struct walk_ask *ret);
void walk_sent(struct walk *w, const struct walk_ask *ask);
/* Both ignore what comes after walk_stop. */
void walk_answer(struct walk *w, uint64_t now_ms, struct lane *lane,
                 const struct wire_response *res);
void walk_failed(struct walk *w, uint64_t now_ms, struct lane *lane, int code, struct slice text);
/* The next time after now_ms at which something is due without an answer, or WALK_NEVER. */
uint64_t walk_wake_ms(const struct walk *w, uint64_t now_ms);

/* ---- records ---- */
/* Frees the pages that are used up, and moves the window. */
enum walk_step walk_advance(struct walk *w, uint64_t now_ms);
/* Gives the next record of the present page, valid until walk_advance. False: call that. */
bool walk_take(struct walk *w, struct quoit_record *ret);
/* The record that was taken last does not count against the limit. */
void walk_discount(struct walk *w);
/* Shows the records that have come and are not taken, in their order, while `see` returns true. */
void walk_look_ahead(const struct walk *w,
                     bool (*see)(void *ctx, const struct quoit_record *record), void *ctx);
/* The first of those, after WALK_RECORD. */
struct quoit_record walk_peek(const struct walk *w);
/* For the walk of one key that asks for nothing, since its records come from elsewhere
 * (spread_merge.h): the record that `from` took last has been given, or there are no more. */
void walk_note_given(struct walk *w, const struct walk *from);
void walk_note_end(struct walk *w);
/* Asks for nothing more. The pages that are there are still given; the rest becomes gaps. */
void walk_stop(struct walk *w, int code, struct slice text);
/* Like walk_stop, but the records that have not been taken become gaps too. */
void walk_abandon(struct walk *w, int code, struct slice text);
/* After WALK_END: 0 if nothing is missing, else the first failure. */
int walk_outcome(const struct walk *w);
/* Appends all that has not been taken to an empty list. 0 or -ERR_NO_MEMORY. */
int walk_left(const struct walk *w, struct spans *ret);

/* Size of a page for a reader that holds up to bytes_max, before the window scales it. */
uint32_t walk_full_page_bytes(size_t bytes_max);
/* The page_bytes of a request. */
uint32_t walk_page_bytes(const struct scan_window *window, const struct scan_window_request *share);

/* A small limit may be met by the first partition. */
static inline bool walk_limit_is_small(uint64_t limit)
{
    return limit > 0 && limit <= LIMIT_SCAN_PAGE_RECORDS;
}

/* The i-th lane of the window. */
static inline struct lane *walk_lane(struct walk *w, uint32_t i)
{
    return &w->lanes[(w->head + i) % w->lanes_max];
}

#endif
