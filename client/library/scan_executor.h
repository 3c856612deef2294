/* scan_executor: runs a scan or query on a handle: sends the requests that its walk (scan/walk.h)
 * asks for, and polls.
 *
 * A query over a bucket first needs the ring, for the number of partitions; a query for one key
 * does not. In a bucket with its own partitions it fetches the partition map instead, if that is
 * worth the wait. Requests are submitted only in reader_poll, never in a callback, so a reader is
 * idle between the application's calls. Prefetching stops at half of the handle's max_requests: the
 * other half stays free for the application, and for pages that other readers are waiting for.
 */
#ifndef QUOIT_CLIENT_SCAN_EXECUTOR_H
#define QUOIT_CLIENT_SCAN_EXECUTOR_H

#include "client/library/handle.h"
#include "client/library/scan/query_args.h"
#include "client/library/scan/walk.h"

#define READER_TELL_MS 100u /* between calls of a program's quoit_progress_callback */
/* Time-outs for which a reader waits while other requests fill the handle. */
#define READER_FULL_TIMEOUTS 2u
#define READER_TEXT_BYTES 640u
#define READER_STOPPED "the query was stopped"

enum reader_ring {
    READER_RING_NEEDED,
    READER_RING_ASKED,
    READER_RING_SETTLED /* it is there, or not needed */
};

struct spread_merge;

struct reader {
    struct quoit *q;
    struct quoit_options options; /* with the handle's defaults filled in */
    struct wire_id trace_id;      /* the handle's, when the query began */
    struct query query;
    struct subranges
        subranges; /* those of the query's token, as they are read; none: not cut yet */
    struct walk walk;
    struct spread_merge *merge; /* for a key that spreads, else NULL; iter.c owns it */
    enum reader_ring ring;
    const char *refusal; /* why the token does not fit the cluster; static, or NULL */
    uint64_t full_ms;    /* since when the handle has had no room; 0: it has */
    uint64_t tell_ms;    /* when the program is to be told next */
    bool is_stopped;     /* by the program */
    /* Sees each page as it comes; may be NULL. */
    void (*on_page)(void *ctx, const struct session_done *done, uint64_t sent_ms);
    void *ctx;
    char text[READER_TEXT_BYTES];
    struct buf token, unheard; /* strings of struct quoit_progress */
};

/* 0, or a failure as of quoit_iter_new with a static sentence in *ret_why. */
int reader_new(struct quoit *q, const struct quoit_query *query,
               const struct quoit_options *options, struct reader **ret, const char **ret_why);
/* The same for a select. `match` is borrowed, and may be NULL. */
int reader_new_match(struct quoit *q, const struct quoit_query *query,
                     const struct query_match *match, const struct quoit_options *options,
                     struct reader **ret, const char **ret_why);
void reader_free(struct reader *r); /* accepts NULL */

/* What the query says about its walk; `gives` is left to the caller, and what depends on the
 * bucket to reader_start. */
struct walk_config reader_config(const struct reader *r);
/* Sets up the first walk, or another one after WALK_END. 0 or -ERR_NO_MEMORY. */
int reader_start(struct reader *r, const struct walk_config *config);

/* Like walk_advance. At the end it withdraws the requests that are still pending. */
enum walk_step reader_advance(struct reader *r);
/* Submits what the walk asks for. False: the walk has stopped just now. */
bool reader_ask(struct reader *r, uint64_t now_ms);
/* Sends what the walk asks for, and runs one turn of the handle, which waits for at most wait_ms.
 * Without a wait, a reader that has no request pending runs no turn. */
void reader_poll(struct reader *r, uint64_t wait_ms);
/* The same for n >= 1 readers of one handle. */
void reader_poll_all(struct reader *const *readers, size_t n, uint64_t wait_ms);
/* Fills in the options, and submits a request whose `take` is set. As session_submit. */
int reader_submit(struct reader *r, struct session_request *req);
/* After WALK_END: 0 or the first failure. */
int reader_outcome(const struct reader *r);

/* Fills everything but `page`. */
void reader_progress(struct reader *r, struct quoit_progress *ret);
/* Sets ret->page. 0 or -ERR_NO_MEMORY. */
int reader_token(struct reader *r, struct quoit_progress *ret);
/* True every READER_TELL_MS. */
bool reader_is_to_tell(const struct reader *r);
/* Calls the program's callback. If that returns false, stops the reader. */
void reader_tell(struct reader *r, quoit_progress_callback tell, void *ctx,
                 const struct quoit_progress *progress);
/* The program has stopped the query: abandons the walk. */
void reader_stop(struct reader *r);

/* Ends quoit_count or quoit_del_range: writes *ret (may be NULL), and leaves the reader with the
 * handle, since the progress points into it. */
void reader_conclude(struct reader *r, const struct quoit_progress *progress,
                     struct quoit_progress *ret);
/* Ends such a call that was refused: writes *ret, and frees the reader if there is one. Returns
 * `code`. */
int reader_refuse(struct reader *r, int code, const char *why, struct quoit_progress *ret);

#endif
