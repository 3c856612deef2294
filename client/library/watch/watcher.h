/* watcher: the state machine of one change feed consumer. It chooses which request to send, takes
 * responses and failures, returns events, and maintains the resume token. Pure: the time is an
 * argument.
 *
 * The watched keys are divided into *spans* (watch_span.h): partitions of the shared ring, or
 * intervals of order keys. Each has a time up to which the application has received all its writes,
 * and goes through these steps:
 *
 *     PROBE --> CATCH UP, by pages --> FOLLOW, with one `changes` for all spans of a journal
 *       ^            |                    |
 *       +------------+--------------------+   another replica, a lost position, a silent node
 *
 * At most one request is in flight per span, and responses are delivered in arrival order, so the
 * events of a key never go back in time. A span's time advances only after the application has
 * consumed the events before it, so the resume token covers only delivered events.
 *
 * Failures are retried indefinitely with backoff, and do not block other spans.
 *
 * Memory: responses waiting for the application take about bytes_max. Each event remembered for
 * deduplication takes 36 bytes.
 */
#ifndef QUOIT_CLIENT_WATCHER_H
#define QUOIT_CLIENT_WATCHER_H

#include "proto/api/quoit.h"
#include "proto/order_span.h"
#include "proto/wire/wire.h"

#define WATCHER_NEVER UINT64_MAX
#define WATCHER_REMEMBERED 65536u /* events whose repeats are dropped, unless the program says */

struct map_cache;

struct watcher_config {
    /* What the ring says. */
    struct wire_id cluster;
    uint32_t bucket;
    uint64_t feed;
    uint64_t epoch;
    uint32_t n_partitions;        /* of the shared ring */
    const struct map_cache *maps; /* borrowed, or NULL; the bucket's map may come later */
    /* What the program wants. Both are borrowed for the watcher's life. */
    struct range range;
    struct order_span keys; /* start and end */
    enum wire_level level;  /* quorum or all */
    bool keys_only, initial, once;
    bool lazy;             /* nobody waits for it to open, so a first page may serve as the probe */
    uint32_t n_remembered; /* 0: WATCHER_REMEMBERED */
    uint32_t replica;      /* as in struct quoit_watch_how */
    uint32_t requests_max; /* in flight; 0: no limit */
    uint32_t window;       /* spans that are read at a time; 0: it adapts (scan_window.h) */
    uint32_t page_records; /* most records in a page; 0: as many as a node gives */
    uint32_t timeout_ms;   /* of a request, beyond the time for which it waits for news */
    size_t bytes_max;      /* of answers that are read ahead */
    uint32_t jitter;       /* a random number that varies the pauses after failures; 0: none */
};

struct watcher_ask {
    uint64_t id; /* never 0, and never used again */
    /* OP_SCAN or OP_CHANGES, without id, deadline and epoch. It borrows from the watcher until the
     * next call. Any node answers it; `since->node` or `changes->node`, if set, saves a hop. */
    struct wire_request request;
    uint32_t timeout_ms;
};

enum watcher_step {
    WATCHER_EVENT,
    WATCHER_WAIT, /* for an answer, or for watcher_wake_ms */
    WATCHER_END,  /* of `once` */
    /* Spans have failed for a whole time-out. Comes once in a time-out; the watcher goes on. */
    WATCHER_TROUBLE,
    WATCHER_FAILED /* for good */
};

struct watcher;

/* `token` may be NULL. 0; -ERR_NO_MEMORY; -ERR_BAD_REQUEST: the token is damaged, or of another
 * query; -ERR_TOO_OLD: it is of another cluster, bucket or feed. *ret_why is a static sentence. */
int watcher_new(const struct watcher_config *config, const char *token, struct watcher **ret,
                const char **ret_why);
void watcher_free(struct watcher *w); /* accepts NULL */
/* As watch_begin_beside (../watch_start.h). */
void watcher_begin_beside(struct watcher *w, const struct watcher *other);

/* ---- requests ---- */
/* Gives the next request, which counts as sent: each must get an answer or a failure, unless it is
 * withdrawn. Call it until it returns false, after each of the other calls and at the wake time. */
bool watcher_ask(struct watcher *w, uint64_t now_ms, struct watcher_ask *ret);
/* For a crowded handle: the most probes, pages or retries of a catch-up that may be in flight from
 * now on. 0: as many as their windows allow. */
void watcher_limit_catch_up(struct watcher *w, uint32_t n_max);
/* Takes back a `changes` that would wait, if its node has too many of those. The watcher pauses
 * instead, and then asks without waiting. */
void watcher_postpone(struct watcher *w, uint64_t now_ms, uint64_t id);
/* False: the request has been withdrawn, and its end would be ignored. */
bool watcher_awaits(const struct watcher *w, uint64_t id);
/* The request has needed several attempts. Call before watcher_answer. */
void watcher_note_retried(struct watcher *w, uint64_t id);
/* `res` is a success. */
void watcher_answer(struct watcher *w, uint64_t now_ms, uint64_t id,
                    const struct wire_response *res);
/* A refusal, a lost connection or a time-out; code < 0, and text may be empty. */
void watcher_failed(struct watcher *w, uint64_t now_ms, uint64_t id, int code, struct slice text);
/* The next time after now_ms at which something is due without an answer, or WATCHER_NEVER. */
uint64_t watcher_wake_ms(const struct watcher *w, uint64_t now_ms);

/* ---- events ---- */
/* True once all writes that begin from now on will be given; no event comes before. With a token or
 * `initial`, each span has been probed once by then, unless the watcher is lazy. Else each has
 * caught up without events. */
bool watcher_is_open(const struct watcher *w);
/* With WATCHER_EVENT it fills *ret, whose bytes are valid until the next watcher_next. */
enum watcher_step watcher_next(struct watcher *w, uint64_t now_ms, struct quoit_event *ret);
/* True if the last event was not the last of its answer. */
bool watcher_is_in_page(const struct watcher *w);
/* As quoit_watch_sync. */
void watcher_sync(struct watcher *w);
/* The lowest time of all spans that are not closed; 0 during a listing. */
uint64_t watcher_complete_hlc(const struct watcher *w);
bool watcher_has_failed(const struct watcher *w); /* for good */
/* After WATCHER_FAILED: why. Else the failure of the first span that fails at present, or 0.
 * The text is valid until the next call. */
int watcher_failure(struct watcher *w, const char **ret_text);
/* Fills all but `page`. What it points to is valid until the next call. 0 or -ERR_NO_MEMORY. */
int watcher_progress(struct watcher *w, struct quoit_progress *ret);
/* Replaces the content of `out` by the token and its NUL. 0 or -ERR_NO_MEMORY. */
int watcher_token(const struct watcher *w, struct buf *out);
/* These two are as in ../watch_history.h. */
uint64_t watcher_history_id(const struct watcher *w);
int watcher_renew_token(const struct watcher *w, const char *token, struct buf *out);
/* True if the event is a DROP that names this key. */
bool watcher_drops(const struct quoit_event *event, struct slice key);

#endif
