/* watcher_state: a watcher's state, and the functions that its files share. Private to them. */
#ifndef QUOIT_CLIENT_WATCHER_STATE_H
#define QUOIT_CLIENT_WATCHER_STATE_H

#include "client/library/scan/failed_partitions.h"
#include "client/library/scan/page_buffer.h"
#include "client/library/watch/dedup.h"
#include "client/library/watch/watch_span.h"
#include "client/library/watch/watcher.h"
#include "proto/scan_window.h"

#define WATCHER_PAUSE_FIRST_MS 20u /* after a failure; doubles with each one in a row */
#define WATCHER_PAUSE_MAX_MS 1000u
#define WATCHER_WAIT_MS 5000u /* of a `changes`, for news */
/* The same while more spans are about to join it. A node keeps a withdrawn request until its
 * wait ends, so one journal's are withdrawn at most once in this time, too. */
#define WATCHER_BRISK_MS 100u
#define WATCHER_POLL_MS 1000u   /* in place of that wait, after an answer without news */
#define WATCHER_CLOSED_MS 1000u /* between probes of closed spans, if no `changes` waits */
#define WATCHER_TEXT_BYTES 640u

/* Each has its own window, so retries that take a whole time-out leave room for the others. */
enum watcher_lane {
    WATCHER_PROBES,
    WATCHER_PAGES,
    WATCHER_RETRIES,
    WATCHER_N_LANES
};

/* A probe or a page in flight. */
struct watcher_flight {
    uint64_t id;
    struct watch_span *watch_span;
    uint64_t epoch; /* that it has named */
    enum watcher_lane lane;
    struct scan_window_request share;
};

struct watcher_window {
    struct watch_span_queue line;
    struct scan_window pace;
};

/* The spans that follow one journal. */
struct watcher_journal {
    struct wire_id node;
    uint64_t id;
    struct watch_span **members;
    size_t n_members, cap;
    uint64_t request;  /* in flight; 0: none */
    size_t n_asked;    /* the first members, which it names. They are sorted by partition */
    bool is_brisk;     /* it waits for WATCHER_BRISK_MS only */
    bool is_synced;    /* it has been read to its end, for all members, since watcher_sync */
    uint64_t keep_ms;  /* no request is withdrawn before this time */
    uint32_t pause_ms; /* if the next request is postponed; by the last answer */
    uint64_t poll_ms;  /* it has been postponed until this time; 0: it has not */
};

struct watcher_rise {
    struct watch_span *watch_span;
    uint64_t time;
    struct wire_timeline timeline;
};

/* An answer that waits for the program, and what holds once that has taken its records. */
struct watcher_batch {
    struct watcher_batch *next;
    struct page *page;
    uint64_t settled;        /* no catch-up meets records up to this hlc again */
    bool is_fresh;           /* the program has none of its records */
    struct watch_span *ends; /* it is the last page of this span; or NULL */
    size_t n_rises;
    struct watcher_rise rises[];
};

struct watcher {
    struct watcher_config config;
    struct watch_spans watch_spans;
    struct dedup dedup;
    uint64_t epoch;                   /* the highest that it or its token has seen */
    struct wire_feed_history history; /* from the last answer, or from its token */
    uint64_t last_id;
    struct watcher_window windows[WATCHER_N_LANES];
    struct watcher_flight *flights; /* of all windows, by ascending id */
    size_t n_flights, flights_cap;
    uint32_t asked_max; /* see watcher_limit_catch_up */
    struct watcher_journal *journals;
    size_t n_journals, journals_cap, journal_turn;
    uint32_t n_following;                      /* `changes` in flight */
    struct watcher_batch *first, *last, *gone; /* gone: has the bytes of the last event */
    size_t bytes, expected_bytes;              /* of all batches; of the next page */
    size_t n_behind;
    uint64_t n_events;
    bool is_resumed; /* it has begun with a token */
    bool is_probing; /* the first probes are under way: no page is asked for, no event given */
    /* The catch-up of a watch that begins now is under way. It gives no events. Its use is that a
     * write which only the followed replica holds reaches a majority before the watch is open. */
    bool is_quiet;
    uint64_t begun; /* an hlc: the cluster's time at the first answer */
    bool has_dropped;
    bool has_told_ready;
    bool is_syncing;                  /* the next READY is that of watcher_sync */
    struct watcher_batch *sync_last;  /* the last batch that precedes it; NULL once taken */
    uint64_t closed_epoch, closed_ms; /* closed spans are probed after this ring; at this time */
    bool has_trouble;                 /* that it has not told yet */
    uint64_t trouble_ms;              /* it tells of no more before this time */
    int code;                         /* why it has failed for good */
    char text[WATCHER_TEXT_BYTES];
    struct failed_partitions gaps;
    /* What the last request and the last DROP borrow. */
    struct wire_since since;
    struct wire_selection select;
    struct wire_changes_request changes;
    struct arena lists;
    uint8_t drop_start[LIMIT_KEY_BYTES], drop_end[LIMIT_KEY_BYTES + 1];
};

/* True if the spans have areas, and so can be closed or dropped. */
static inline bool watcher_has_areas(const struct watcher *w)
{
    return bucket_is_own(w->config.bucket);
}

/* True if they are intervals of order keys. */
static inline bool watcher_has_intervals(const struct watcher *w)
{
    return watcher_has_areas(w) && w->config.range.key.len == 0;
}

/* ---- watcher.c ---- */
/* Ends the watcher, unless it has failed already. An empty text stands for the code's. */
void watcher_fail(struct watcher *w, int code, struct slice text);
/* Appends a batch with a copy of the records, and room for n_rises. NULL: the watcher has
 * failed. */
struct watcher_batch *watcher_queue(struct watcher *w, const struct wire_record *records,
                                    size_t n_records, size_t n_rises);
/* A request about the span has failed: pauses it. Its step is PROBE or PAGES. */
void watcher_retry(struct watcher *w, struct watch_span *s, uint64_t now_ms, int code,
                   struct slice text);
/* The span has lost its source: probes it. If that happens again before it has been followed,
 * it pauses, and catches up whatever the probe says. */
void watcher_lose(struct watcher *w, struct watch_span *s, uint64_t now_ms);
void watcher_note_caught_up(struct watcher *w, struct watch_span *s);

/* ---- watcher_catch_up.c: probes and pages ---- */
bool catching_ask(struct watcher *w, uint64_t now_ms, struct watcher_ask *ret);
/* The probe or page in flight with this id, or NULL. */
struct watcher_flight *catching_find(const struct watcher *w, uint64_t id);
/* Removes it, for catching_answer or catching_failed. False: there is none. */
bool catching_land(struct watcher *w, uint64_t id, struct watcher_flight *ret);
void catching_answer(struct watcher *w, uint64_t now_ms, const struct watcher_flight *flight,
                     const struct wire_response *res);
void catching_failed(struct watcher *w, uint64_t now_ms, const struct watcher_flight *flight,
                     int code, struct slice text);
/* The program has taken the span's last page. */
void catching_end(struct watcher *w, struct watch_span *s, uint64_t now_ms);
/* Gives up the catch-up or the following of a span: its step is PROBE then, in no queue. */
void catching_abandon(struct watch_span *s);
/* Withdraws all probes and pages, and puts the spans that need one into their queues anew. */
void catching_line_up(struct watcher *w);
/* Before the first request: lets the spans that need no probe begin with a page. */
void catching_skip_probes(struct watcher *w);
/* Probes the closed spans, if that is due. */
void catching_check_closed(struct watcher *w, uint64_t now_ms);

/* ---- watcher_follow.c: journals ---- */
void following_deinit(struct watcher *w);
void following_join(struct watcher *w, struct watch_span *s);
bool following_ask(struct watcher *w, uint64_t now_ms, struct watcher_ask *ret);
/* The journal of a request in flight, or NULL. */
struct watcher_journal *following_find(const struct watcher *w, uint64_t id);
void following_answer(struct watcher *w, uint64_t now_ms, struct watcher_journal *j,
                      const struct wire_changes_result *result);
void following_failed(struct watcher *w, uint64_t now_ms, struct watcher_journal *j, int code,
                      struct slice text);
/* Removes the members that have left FOLLOW, and withdraws the requests that name them. */
void following_prune(struct watcher *w);
/* Withdraws all requests, and reads each journal to its end without waiting. */
void following_sync(struct watcher *w);
bool following_is_synced(const struct watcher *w);
uint64_t following_wake_ms(const struct watcher *w, uint64_t now_ms);

/* ---- watcher_drop.c ---- */
/* With no batch waiting: gives the next DROP, and forgets what it names. False: there is none
 * yet. */
bool watcher_take_drop(struct watcher *w, struct quoit_event *ret);

/* ---- resume_token.c ---- */
/* Fills the spans, the epoch and the remembered events. span: the query's. As watcher_new. */
int resume_token_read(struct watcher *w, const char *text, struct order_span span,
                      const char **ret_why);

#endif
