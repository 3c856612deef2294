/* watch_span: a span of keys that a watcher tracks as a unit, and the list of all spans. Pure.
 *
 * On the shared ring a span is a partition, and a watch on one key has a single span. Otherwise it
 * is an interval of order keys, which the watcher splits until it falls within one partition or
 * within none. The spans in a list are ascending and contiguous.
 *
 *                 +--> CLOSED --- a newer ring ---> PROBE
 *                 +--> DROPPED -- its event ------> PROBE
 *     PROBE ------+--> PAGES --> TAKING --+--> FOLLOW -- lost, or a failure --> PROBE
 *                 |      |                +--> DONE, in a watch with `once`
 *                 |      +-> PROBE        +--> PROBE, if a page came from another replica
 *                 +--> FOLLOW, if its position still holds
 */
#ifndef QUOIT_CLIENT_WATCH_SPAN_H
#define QUOIT_CLIENT_WATCH_SPAN_H

#include "proto/order_span.h"
#include "proto/wire/timeline.h"
#include "proto/wire/wire.h"

enum watch_span_step {
    WATCH_SPAN_PROBE,
    WATCH_SPAN_PAGES,
    WATCH_SPAN_TAKING, /* the program has not taken its last page yet */
    WATCH_SPAN_FOLLOW,
    WATCH_SPAN_DONE,
    WATCH_SPAN_CLOSED,
    WATCH_SPAN_DROPPED
};

/* What the program has of a span. Tokens hold it. */
struct watch_span_checkpoint {
    bool is_begun; /* false: it has nothing, and the next probe sets area and time */
    bool lists;    /* it still lacks records from before `time` */
    uint32_t area; /* 0 in a bucket with partitions of its own: closed, or not readable */
    uint64_t time; /* an hlc: it has the outcome of all writes up to it */
    /* It also has all that a majority agreed on up to this watermark, which is above `time`; or
     * zero. A node decides for each page whether it can start there. */
    struct wire_timeline timeline;
};

/* The replica that a span follows. */
struct watch_span_source {
    struct wire_id node;
    uint64_t journal; /* 0: none */
    uint64_t position, settled, kept;
    struct wire_timeline timeline;
};

struct watch_span {
    struct order_span span; /* its bytes are `bounds` */
    uint8_t *bounds;
    uint32_t partition;
    struct watch_span_checkpoint mark;
    enum watch_span_step step;
    struct watch_span_source source;
    struct buf cursor;   /* PAGES */
    bool is_behind;      /* it has not caught up since the watch began */
    bool is_synced;      /* it has been read to its journal's end since watcher_sync */
    bool is_fresh;       /* this watch has begun its listing, so the program has none of its keys */
    bool is_unprobed;    /* PAGES: its first page will name the source */
    bool has_strayed;    /* a page of this catch-up has not come from `source` */
    uint64_t epoch;      /* CLOSED: a ring that has it so, or an older one */
    uint32_t n_losses;   /* of its position, since it was last followed */
    uint32_t n_failures; /* in a row */
    int code;            /* of the last of them */
    char *text;          /* the same; may be NULL */
    uint64_t failing_ms; /* time of the first of them */
    uint64_t again_ms;   /* end of its pause */
    struct watch_span *next; /* in a queue */
};

/* Zeroed: empty. */
struct watch_spans {
    struct watch_span **list;
    size_t n, cap;
};

void watch_spans_deinit(struct watch_spans *all);
/* Appends one in PROBE, which is behind. NULL: no memory. */
struct watch_span *watch_spans_add(struct watch_spans *all, struct order_span span,
                                   struct watch_span_checkpoint mark);
/* The index of the interval that holds the order key, or of the first. The list is not empty. */
size_t watch_spans_find(const struct watch_spans *all, struct slice order_key);
/* Ends the i-th at the bound, which lies within it, and adds the rest as the next one, with the
 * same mark and source, in PROBE. 0, or -ERR_NO_MEMORY with the list unchanged. */
int watch_spans_cut(struct watch_spans *all, size_t i, struct slice bound);
/* Extends the i-th to the end of the last-th, and frees those behind it. Fails as the cut. */
int watch_spans_join(struct watch_spans *all, size_t i, size_t last);

/* True if the bound lies in the span, and is not its first key. An empty bound never does. */
bool watch_span_is_cut_by(const struct watch_span *s, struct slice bound);
/* The program has all that lies before this settled floor and this timeline. Either may be zero. */
void watch_span_advance(struct watch_span *s, uint64_t settled, struct wire_timeline timeline);
void watch_span_note_failure(struct watch_span *s, uint64_t now_ms, int code, struct slice text);
void watch_span_note_success(struct watch_span *s);

/* Spans that wait for their turn. Zeroed: empty. A span stands in one queue at most. */
struct watch_span_queue {
    struct watch_span *first, *last;
};

void watch_span_queue_append(struct watch_span_queue *line, struct watch_span *s);
void watch_span_queue_prepend(struct watch_span_queue *line, struct watch_span *s);
/* The queue is not empty. */
struct watch_span *watch_span_queue_take(struct watch_span_queue *line);

#endif
