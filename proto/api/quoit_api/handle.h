/* Part of quoit.h: the handle, and the results that it gives. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- the handle ---------------------------------------------------------------------------- */

struct quoit;
struct quoit_status;
struct quoit_plan;
struct quoit_jobs;

/* The consistency of a call: how many replicas must have synced a write, or answered a read. */
enum quoit_level {
    QUOIT_LEVEL_DEFAULT = 0, /* in options: that of the handle; in quoit_config: quorum */
    QUOIT_ONE = 1,
    QUOIT_QUORUM = 2,
    QUOIT_ALL = 3
};

/* Always call quoit_config_init first, so that fields added later get their defaults. */
struct quoit_config {
    const char *endpoints;  /* "host:port,..."; [::1]:port for IPv6; default 127.0.0.1:7400 */
    uint32_t timeout_ms;    /* timeout of a call whose options set none; default 5000 */
    enum quoit_level level; /* consistency of a call whose options set none; default quorum */
    bool direct;            /* use exactly the endpoints given: no ring, no routing */
    uint32_t connections;   /* connections to each node; default 1 */
    uint32_t max_requests;  /* requests in flight; default 4096; beyond: -QUOIT_ERR_FULL */
    size_t max_bytes;       /* bytes of keys and values in flight; default 32 MiB */
    const char *client;     /* name for the nodes' logs, at most 64 characters of printable ASCII;
                               default "libquoit <version>" */
    void *reserved[4];
};

QUOIT_API void quoit_config_init(struct quoit_config *config);
/* If `connections` is 1, a busy handle adds one for each of a node's workers where that pays. This
 * turns that off, or on again. */
QUOIT_API void quoit_config_set_per_worker(struct quoit_config *config, bool is_on);
/* Names the program's zone, as in `quoitd --zone`: its replicas are asked first. NULL or "", the
 * default, takes the zone with the shortest round trip. "any" asks a key's primary, however far or
 * slow. At most 64 characters of printable ASCII, which quoit_new checks and copies. */
QUOIT_API void quoit_config_set_zone(struct quoit_config *config, const char *zone);

/* Makes a handle. Copies the configuration and connects to nothing yet. If SIGPIPE has its default
 * action, it is set to be ignored, so that writing to a lost connection does not end the process.
 * Returns 0, -QUOIT_ERR_CONFIG or -QUOIT_ERR_NO_MEMORY. */
QUOIT_API int quoit_new(const struct quoit_config *config, struct quoit **ret);

/* Closes all connections and frees the handle. Callbacks of pending requests run first, with
 * -QUOIT_ERR_CLOSED, or -QUOIT_ERR_UNKNOWN_OUTCOME for a write that was sent; requests that they
 * queue are refused with -QUOIT_ERR_CLOSED. Must not be called from a callback. Accepts NULL. */
QUOIT_API void quoit_free(struct quoit *q);

/* Sends queued requests, waits until at least one callback has run or timeout_ms has passed (0: no
 * wait; negative: as long as requests are pending), and returns the number of callbacks that ran.
 * Returns -QUOIT_ERR_BAD_REQUEST inside a callback. */
QUOIT_API int quoit_poll(struct quoit *q, int timeout_ms);

/* Number of requests whose callbacks have not run yet. */
QUOIT_API size_t quoit_pending(const struct quoit *q);

/* For other event loops: call quoit_poll(q, 0) when this descriptor is readable, and after at most
 * quoit_wait_ms(q) milliseconds (negative: no limit), and after queueing requests. */
QUOIT_API int quoit_fd(const struct quoit *q);
QUOIT_API int quoit_wait_ms(struct quoit *q);

/* ---- results ------------------------------------------------------------------------------- */

/* How results grow. Programs allocate struct quoit_result, quoit_record and quoit_options, so these
 * three never change their size: old binaries depend on it. A newer call returns its data in a
 * struct of its own, whose first field is its size. The program sets the size before the call:
 *
 *     struct quoit_upgrade u = {.size = sizeof(u)};
 *
 * Later versions add fields at the end of such a struct. The library writes no more bytes than the
 * size says, and sets fields that it does not know itself to zero. Structs in a list keep their
 * size; new data about them comes as another list. */

/* When and by whom a record was written; compare hlc, then actor. */
struct quoit_version {
    uint64_t hlc; /* milliseconds since 1970 << 16 | counter */
    uint64_t actor;
};

struct quoit_record {
    const void *key;
    size_t key_len;
    const void *sort_key; /* NULL and 0: none */
    size_t sort_key_len;
    const void *value;
    size_t value_len;
    struct quoit_version version;
};

/* Fields that the call does not fill are zero. */
struct quoit_result {
    int code;                     /* 0, an outcome or -QUOIT_ERR_x: what the call returns */
    const char *text;             /* the failure in a sentence; never NULL, "" on success */
    const char *node;             /* address that answered, or was tried last; never NULL */
    uint64_t limit, actual;       /* where a limit was exceeded: the limit, the actual size */
    uint32_t attempts;            /* times the request was sent; 0: never */
    uint32_t replicas;            /* get: replies counted; put, del: replicas that had synced it */
    struct quoit_version version; /* get: of the value, or of its deletion; put, del: written */

    const void *value; /* get, update */
    size_t value_len;

    const struct quoit_record *records; /* scan: one page, in key order */
    size_t n_records;
    const void *cursor; /* scan: for the next page; cursor_len 0: the partition is done */
    size_t cursor_len;

    uint8_t node_id[16];  /* ping */
    const char *name;     /* ping: the node's name */
    const char *software; /* ping: "quoitd 0.1.0" */
    bool serving;         /* ping: false while the node belongs to no ring */

    uint64_t epoch;        /* ring */
    uint32_t n_partitions; /* ring */

    /* Each is valid until the handle's next result of the same kind. One that a blocking call
     * returned is valid until the next blocking call that returns this kind. */
    const struct quoit_status *status;
    const struct quoit_plan *plan;
    const struct quoit_jobs *jobs; /* job */
};

/* Runs inside quoit_poll or a blocking call; may queue requests, must not poll, block or free. */
typedef void (*quoit_callback)(struct quoit *q, const struct quoit_result *result, void *ctx);

/* ---- tracing ------------------------------------------------------------------------------- */

/* Gives a trace id to the requests for records that are queued from now on. If one of them is slow,
 * the id stands beside it in `quoit admin slow` and in the node's log. `trace` is a W3C traceparent
 * or the 32 hexadecimal digits of its trace id; NULL, "" and an id of zeros mean none.
 *
 * A request keeps the id that it was queued with, through all its attempts, and an iterator keeps
 * the one that it was made with. So an asynchronous program sets the id before each request. May be
 * called from a callback. With a NULL handle it only checks the text.
 *
 * Returns 0, or -QUOIT_ERR_BAD_REQUEST if the text is malformed: requests then carry no id. */
QUOIT_API int quoit_trace(struct quoit *q, const char *trace);

/* ---- stopping ------------------------------------------------------------------------------ */

/* Runs in the thread of a blocking call, and must not use the handle. True stops the call. */
typedef bool (*quoit_stop_callback)(void *ctx);

/* Makes all blocking calls of the handle stoppable, for example by a flag that a signal handler or
 * another thread sets. A call asks `is_to_stop` (NULL: nobody) after a tenth of a second, and then
 * ten times a second; one that is answered sooner never asks. quoit_poll does not ask.
 *
 * A stopped call ends with -QUOIT_ERR_CLOSED, and the handle stays usable. A write that may have
 * been sent ends with -QUOIT_ERR_UNKNOWN_OUTCOME instead: until its timeout it may still be done,
 * even after later writes. With many keys, each unfinished key gets one of these two results. An
 * iterator, a count or a range delete ends with -QUOIT_ERR_CLOSED, and its progress says how far it
 * got; a range delete first gives its deletes in flight a fifth of a second. */
QUOIT_API void quoit_stop_when(struct quoit *q, quoit_stop_callback is_to_stop, void *ctx);

/* Stops the pending asynchronous requests that have this callback and this ctx; with a NULL ctx,
 * all that have this callback. They are not sent any more. Their callbacks still run, in the next
 * quoit_poll, with the codes of a stopped call. May be called from a callback. */
QUOIT_API void quoit_cancel(struct quoit *q, quoit_callback callback, const void *ctx);
