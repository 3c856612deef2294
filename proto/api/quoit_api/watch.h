/* Part of quoit.h: following the changes of a bucket. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- watches ------------------------------------------------------------------------------- */

/* A watch tells the present state of each key that has changed, in a bucket that has a feed. It is
 * no log of writes: values in between may be skipped, and an event may come again with the same
 * version. No change is lost, and the events of one key never go back. Keys have no order among
 * each other. Expiry makes no event by itself.
 *
 * A watch reads 16 to 512 partitions at a time, and about 16 MiB ahead (max_bytes if that is less).
 * Once it has caught up, it keeps one request waiting at each worker of each node. Other calls
 * and watches can share its handle: with hundreds of requests waiting at a node, further watches
 * ask it once a second instead. It leaves a node that is silent for 0.9 s, and retries a
 * failing partition at least once a second. Each event remembered for n_remembered takes 36
 * bytes. */
enum quoit_event_kind {
    QUOIT_EVENT_PUT = 0,
    QUOIT_EVENT_DEL = 1,
    /* Partitions were dropped: forget all keys for which quoit_event_drops is true. Those of them
     * that still exist follow as puts. */
    QUOIT_EVENT_DROP = 2,
    /* Comes once: all that was acknowledged at quorum before quoit_watch_open has been given. */
    QUOIT_EVENT_READY = 3
};

struct quoit_event {
    size_t size; /* sizeof(struct quoit_event), set by the program */
    enum quoit_event_kind kind;
    struct quoit_record record; /* PUT, DEL. The version of a DEL may be zero: not known */
    uint64_t expires_ms;        /* PUT: when the value expires; 0: never */
    /* DROP: the keys at or above `start` and below `end`; end_len 0: no end. With by_first_part,
     * what is compared is the key up to its first ':'. */
    const void *start;
    size_t start_len;
    const void *end;
    size_t end_len;
    bool by_first_part;
    enum quoit_type type; /* PUT: of the value, also with keys_only */
};

/* Where a watch begins and ends. Zeroed: it begins now, and has no end. */
struct quoit_watch_how {
    size_t size;       /* sizeof(struct quoit_watch_how), set by the program */
    const char *token; /* go on from this token of quoit_watch_token; NULL: there is none */
    bool initial;      /* without a token: first give all records */
    bool once;         /* end with QUOIT_END in place of QUOIT_EVENT_READY */
    /* Recent events that are remembered, to drop their repeats; 0: 65,536. With `once`, the token
     * carries those that the next watch could meet again; without, those among the last 256. */
    uint32_t n_remembered;
    /* From 1: follow this replica of each partition, and no other; it fails while that is down. One
     * watch for each replica sees every write that any of them stores. 0: any replica. */
    uint32_t replica;
    /* Not 0, with a token or `initial`: return without waiting for the partitions, and let
     * quoit_watch_next report TOO_OLD. Uses the ring that the handle has. Since 0.4.0. */
    uint64_t lazy;
};

struct quoit_watch;

/* Begins a watch of the options' bucket, at quorum or at the options' QUOIT_ALL. `query` names the
 * records as in a scan, and has no reverse, limit, deadline or page; NULL: all. `how` may be NULL.
 * The watch has all writes that begin after this call has returned. With a token or `initial` the
 * call asks each partition once. Without them it takes about as long as a count, and fails if a
 * partition does. Is refused inside a callback. A watch takes up to half of max_requests.
 *
 * -QUOIT_ERR_TOO_OLD: deletions since the token have been purged, or it belongs to another cluster,
 * bucket or feed; the text says which. In the first case `limit` is the time up to which they are
 * purged, in ms since 1970. Discard your copy, and start again with `initial`.
 * -QUOIT_ERR_REFUSED: the bucket has no feed.
 * -QUOIT_ERR_BAD_REQUEST: a size was not set, or the token is damaged or of another query. */
QUOIT_API int quoit_watch_open(struct quoit *q, const struct quoit_query *query,
                               const struct quoit_watch_how *how,
                               const struct quoit_options *options, struct quoit_watch **ret_watch,
                               struct quoit_result *ret);

/* Gives the next event, whose bytes are valid until the next call with this watch. Waits for it for
 * up to wait_ms; -1: without end. Returns 0, QUOIT_NOT_FOUND if none has come in that time,
 * QUOIT_END, or -QUOIT_ERR_x with a text in *ret, which may be NULL.
 *
 * With wait_ms 0 it polls the handle once, for a program that waits on quoit_fd.
 *
 * Restarts, moves and splits are no failures. If a partition cannot be read for a whole timeout of
 * the options, one call in each timeout returns why; the other partitions go on, and so does the
 * watch at the next call. So it does after a call that quoit_stop_when has ended. Other failures
 * are final, and every later call returns them: TOO_OLD (also after the bucket was switched to a
 * copy), UNKNOWN_BUCKET, DENIED, LOGIN, and a lack of memory in the program. */
QUOIT_API int quoit_watch_next(struct quoit_watch *watch, int wait_ms, struct quoit_event *event,
                               struct quoit_result *ret);

/* True after a final failure. The token is still good for what has been given. */
QUOIT_API bool quoit_watch_has_failed(const struct quoit_watch *watch);

/* Asks for one more QUOIT_EVENT_READY. It arrives once the watch has delivered every change that
 * the followed replicas had stored before this call. Another call before then restarts the wait.
 * It cannot be used with `once`. */
QUOIT_API void quoit_watch_sync(struct quoit_watch *watch);

/* A token for all that quoit_watch_next has not returned yet. It is printable ASCII, works in any
 * process, and is valid until the next call with this watch. Store it after the events are dealt
 * with, and also while none come: it ages. NULL: no memory.
 *
 * For 1024 partitions a resume token has up to 6 KB, plus 22 bytes for each recent event that it
 * carries (see n_remembered). It is not encrypted, and contains partition bounds. A resumed
 * initial listing starts over in the partitions that it had not finished, normally 16 at most. */
QUOIT_API const char *quoit_watch_token(struct quoit_watch *watch);
/* The time, in ms since 1970, up to which every write has been given; 0: a listing is unfinished.
 * With a token or `initial` it can be 1 for some minutes after a feed is turned on, until the
 * replicas agree on a time. Since 0.4.0. */
QUOIT_API uint64_t quoit_watch_complete_ms(const struct quoit_watch *watch);

/* How far the catch-up has got: n_records, n_partitions, n_done, and the gaps of the partitions
 * that fail at present, with their text. Sends no request. As quoit_iter_progress, but without
 * `page`. */
QUOIT_API int quoit_watch_progress(struct quoit_watch *watch, struct quoit_progress *ret);

/* Ends the watch without waiting. Call it before quoit_free. Accepts NULL. */
QUOIT_API void quoit_watch_close(struct quoit_watch *watch);

/* True if the event is a DROP that names this key. */
QUOIT_API bool quoit_event_drops(const struct quoit_event *event, const void *key, size_t key_len);
