/* quoit.h: the client library of quoit, a distributed key-value store.
 *
 *     struct quoit_config config;
 *     struct quoit *q;
 *     struct quoit_result r;
 *
 *     quoit_config_init(&config);
 *     config.endpoints = "10.0.0.1:7400,10.0.0.2:7400";
 *     if (quoit_new(&config, &q) < 0) ...
 *     if (quoit_put(q, "user:42", 7, "Ada", 3, NULL, &r) < 0)
 *         fprintf(stderr, "%s\n", r.text);
 *     if (quoit_get(q, "user:42", 7, NULL, &r) == 0)
 *         fwrite(r.value, 1, r.value_len, stdout);
 *     quoit_free(q);
 *
 * A handle is an event loop that runs only inside your calls, in the calling thread. Asynchronous
 * calls (quoit_x_async) queue a request and return; their callbacks run inside quoit_poll. Blocking
 * calls (quoit_x) queue the same request and poll until it ends; callbacks of other requests may
 * run meanwhile. A handle is NOT thread-safe: use one per thread. Handles share nothing. Requests
 * in flight together have no order: of two asynchronous puts of one key, either may win.
 *
 * After fork, the child needs handles of its own. In the child, an inherited handle refuses every
 * request and quoit_poll with -QUOIT_ERR_BAD_REQUEST; quoit_free releases its memory and
 * descriptors, runs no callbacks, and does not affect the parent. A handle that was inside a call
 * at the moment of the fork (in another thread, or because a callback forked) is not released. A
 * child that was forked in a callback must exit or exec there: if the callback returned, the child
 * would go on using its parent's sockets.
 *
 * Within the timeout of a call, the library:
 *   - connects when needed, and reconnects after a loss with jittered exponential back-off;
 *   - learns the cluster's ring and sends a request to the primary owner of its key, else to
 *     another owner, else to any endpoint (`direct` turns this off);
 *   - retries a get, scan, ping or ring on another node when the connection is lost or the node is
 *     silent for a third of the timeout; with back-off when the node refuses with OVERLOADED,
 *     NOT_READY, NOT_YET, SHUTTING_DOWN, TOO_MANY_CONNECTIONS, CLOCK or NO_MEMORY; and a few times
 *     only after NO_QUORUM;
 *   - retries a put or del in the same way if it was certainly not sent, or got such a refusal;
 *   - resends a write to a strong bucket whose answer was lost, so that it is done once at most;
 *   - NEVER resends another put or del that may have been received: the call ends with
 *     QUOIT_ERR_UNKNOWN_OUTCOME, and the write may have been stored or may still be. Where writing
 *     the same value twice does no harm, QUOIT_REPEAT in the call's options allows resending.
 *     Changes of the cluster (quoit_plan, quoit_job, quoit_upgrade, quoit_buckets) are not resent
 *     either, even with QUOIT_REPEAT.
 *
 * For TLS, passwords, users and rights, see quoit_access.h.
 *
 * Calls return 0 for success, QUOIT_NOT_FOUND (positive) for a missing key, QUOIT_CONFLICT
 * (positive) for a condition that does not hold, and -QUOIT_ERR_x for a failure. Bytes in a result
 * are borrowed: in a callback until it returns, after a blocking call until the next call with the
 * same handle.
 */
#ifndef QUOIT_H
#define QUOIT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#ifndef QUOIT_API
#define QUOIT_API __attribute__((visibility("default")))
#endif

/* Version of this header; quoit_version_string returns that of the library that is loaded. */
#define QUOIT_VERSION "0.3.0"
#define QUOIT_VERSION_MAJOR 0
#define QUOIT_VERSION_MINOR 3
#define QUOIT_VERSION_PATCH 0
/* For #if: 1.2.3 is 10203. Not defined by the header of 0.1.0. */
#define QUOIT_VERSION_NUMBER                                                                       \
    (QUOIT_VERSION_MAJOR * 10000 + QUOIT_VERSION_MINOR * 100 + QUOIT_VERSION_PATCH)

#define QUOIT_KEY_BYTES_MAX 400u         /* key and sort key together */
#define QUOIT_VALUE_BYTES_MAX (8u << 20) /* one value */
#define QUOIT_TIMEOUT_MS_MAX 60000u      /* longest timeout of one call */
#define QUOIT_ENDPOINTS_MAX 64u
#define QUOIT_CONNECTIONS_MAX 4096u
#define QUOIT_REQUESTS_MAX (1u << 20)
#define QUOIT_MANY_MAX 65536u /* records in one call; their results take 12 MiB */
#define QUOIT_DEFAULT_PORT 7400
#define QUOIT_OWNERS_MAX 8
#define QUOIT_BUCKET_DEFAULT 1u                /* id of the bucket "default" */
#define QUOIT_TTL_MS_MAX 3155760000000ull      /* longest time to live: 100 years */
#define QUOIT_EXPIRES_MS_MAX 0xffffffffffffull /* latest moment of expiry */

/* ---- outcomes ------------------------------------------------------------------------------ */

#define QUOIT_NOT_FOUND 1 /* get: there is no such key */
/* Later outcomes lie above all numbers of errors. */
#define QUOIT_END 1000              /* quoit_iter_next: all records of the query have been given */
#define QUOIT_UNHEARD_REPLICAS 1001 /* quoit_del_range: done, but a replica was away */
#define QUOIT_CONFLICT 1002 /* quoit_update: the condition does not hold; nothing was written */

/* The same numbers as on the wire; calls return them negated. */
enum quoit_error {
    QUOIT_ERR_INTERNAL = 1,
    QUOIT_ERR_BAD_REQUEST = 2,   /* bad argument; call inside a callback or after fork */
    QUOIT_ERR_UNSUPPORTED = 3,   /* the node speaks another version */
    QUOIT_ERR_KEY_TOO_LARGE = 4, /* limit and actual in the result */
    QUOIT_ERR_KEY_EMPTY = 5,
    QUOIT_ERR_VALUE_TOO_LARGE = 6, /* limit and actual in the result */
    QUOIT_ERR_FRAME_TOO_LARGE = 7,
    QUOIT_ERR_UNKNOWN_BUCKET = 8, /* there is no such bucket, or it was dropped */
    QUOIT_ERR_OVERLOADED = 9,
    QUOIT_ERR_TOO_MANY_CONNECTIONS = 10,
    QUOIT_ERR_DEADLINE = 11,        /* no reply in time; nothing was written */
    QUOIT_ERR_UNKNOWN_OUTCOME = 12, /* a write may have been stored, or may still be */
    QUOIT_ERR_NO_QUORUM = 13,       /* too few replicas are up; nothing was written */
    QUOIT_ERR_NO_SPACE = 14,        /* writes are refused; reads and deletes work */
    QUOIT_ERR_CLOCK = 15,
    QUOIT_ERR_NOT_OWNER = 16,
    QUOIT_ERR_NOT_YET = 17,
    QUOIT_ERR_CORRUPT = 18, /* the stored record fails its checksum */
    QUOIT_ERR_NOT_READY = 19,
    QUOIT_ERR_SHUTTING_DOWN = 20,
    QUOIT_ERR_WRONG_CLUSTER = 21,
    QUOIT_ERR_STALE_BOOT = 22,
    QUOIT_ERR_NO_MEMORY = 23,
    QUOIT_ERR_IO = 24,
    QUOIT_ERR_UNREACHABLE = 25, /* no node could be reached; nothing was sent */
    QUOIT_ERR_CLOSED = 26,      /* the handle was freed before the reply; nothing was sent */
    QUOIT_ERR_FORMAT = 27,
    QUOIT_ERR_IN_USE = 28,
    QUOIT_ERR_CONFIG = 29, /* quoit_new: the configuration is not valid */
    QUOIT_ERR_FULL = 30,   /* max_requests or max_bytes are in flight: poll, then retry */
    QUOIT_ERR_SLOW = 31,
    QUOIT_ERR_SUSPECT = 32,
    QUOIT_ERR_STALE_PLAN = 33, /* another plan was committed since this one was made */
    QUOIT_ERR_REFUSED = 34,    /* by a safety check; nothing was changed */
    QUOIT_ERR_NO_JOB = 35,
    QUOIT_ERR_LEVEL = 36,      /* the node, or some member, does not know the cluster level */
    QUOIT_ERR_LEVEL_LOW = 37,  /* the request needs a higher cluster level: see quoit_upgrade */
    QUOIT_ERR_NOT_STRONG = 38, /* the request needs a strong bucket */
    QUOIT_ERR_NOT_NUMBER = 39, /* add: the value is no whole number of 64 bits */
    QUOIT_ERR_OVERFLOW = 40,   /* add: the sum does not fit 64 bits */
    QUOIT_ERR_TERM = 41,       /* the library asks again by itself; no call returns it */
    QUOIT_ERR_LOGIN = 42,      /* nobody is logged in, or certificate or password were refused */
    QUOIT_ERR_DENIED = 43,     /* the user lacks a right; nothing was done */
    QUOIT_ERR_TLS = 44         /* one side has no TLS, or refuses the other's certificate */
};

/* Name ("NO_QUORUM", "NOT_FOUND") and description of a return code, in static storage. The positive
 * numbers of enum quoit_error work too, except QUOIT_ERR_INTERNAL: 1 means QUOIT_NOT_FOUND. */
QUOIT_API const char *quoit_error_name(int code);
QUOIT_API const char *quoit_error_text(int code);
/* Version of the library that is loaded, in the form of QUOIT_VERSION. */
QUOIT_API const char *quoit_version_string(void);

/* ---- the handle ---------------------------------------------------------------------------- */

struct quoit;
struct quoit_status;
struct quoit_plan;
struct quoit_jobs;

/* How many replicas must have synced a write, or answered a read. */
enum quoit_level {
    QUOIT_LEVEL_DEFAULT = 0, /* in options: the handle's level; in quoit_config: quorum */
    QUOIT_ONE = 1,
    QUOIT_QUORUM = 2,
    QUOIT_ALL = 3
};

/* Always call quoit_config_init first, so that fields added later get their defaults. */
struct quoit_config {
    const char *endpoints;  /* "host:port,..."; [::1]:port for IPv6; default 127.0.0.1:7400 */
    uint32_t timeout_ms;    /* timeout of a call whose options set none; default 5000 */
    enum quoit_level level; /* level of a call whose options set none; default quorum */
    bool direct;            /* use exactly the endpoints given: no ring, no routing */
    uint32_t connections;   /* connections to each node; default 1 */
    uint32_t max_requests;  /* requests in flight; default 4096; beyond: -QUOIT_ERR_FULL */
    size_t max_bytes;       /* bytes of keys and values in flight; default 32 MiB */
    const char *client;     /* name for the nodes' logs, at most 64 characters of printable ASCII;
                               default "libquoit <version>" */
    void *reserved[4];
};

QUOIT_API void quoit_config_init(struct quoit_config *config);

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

/* ---- requests ------------------------------------------------------------------------------ */

enum quoit_flag {
    QUOIT_REPEAT = 1,   /* put, del: may be resent after a loss; writing twice is harmless */
    QUOIT_FAIL_FAST = 2 /* UNREACHABLE as soon as every node has failed once, not at the timeout */
};

/* NULL, or all zero, for the defaults. */
struct quoit_options {
    enum quoit_level level;
    uint32_t timeout_ms; /* 0: the handle's; at most QUOIT_TIMEOUT_MS_MAX */
    uint32_t flags;      /* enum quoit_flag */
    uint32_t lane;       /* which of the connections to a node to use, from 1; 0: any */
    uint32_t bucket;     /* from quoit_bucket_id; 0: the default bucket */
    const void *sort_key;
    size_t sort_key_len;
};

/* Each call copies its arguments, queues the request and returns 0, or fails and never runs the
 * callback: -QUOIT_ERR_FULL, -QUOIT_ERR_NO_MEMORY, -QUOIT_ERR_KEY_EMPTY,
 * -QUOIT_ERR_KEY_TOO_LARGE, -QUOIT_ERR_VALUE_TOO_LARGE, -QUOIT_ERR_BAD_REQUEST. Otherwise the
 * callback (may be NULL) runs exactly once, at the timeout at the latest. */
QUOIT_API int quoit_get_async(struct quoit *q, const void *key, size_t key_len,
                              const struct quoit_options *options, quoit_callback callback,
                              void *ctx);
QUOIT_API int quoit_put_async(struct quoit *q, const void *key, size_t key_len, const void *value,
                              size_t value_len, const struct quoit_options *options,
                              quoit_callback callback, void *ctx);
QUOIT_API int quoit_del_async(struct quoit *q, const void *key, size_t key_len,
                              const struct quoit_options *options, quoit_callback callback,
                              void *ctx);
/* Asks any endpoint. */
QUOIT_API int quoit_ping_async(struct quoit *q, const struct quoit_options *options,
                               quoit_callback callback, void *ctx);
/* Reads one page of a partition, 0 .. n_partitions - 1 (call quoit_ring first). cursor: as the
 * previous page returned it, or NULL and 0 for the first page. page_bytes 0: the node's largest
 * page, 256 KiB; a larger record is a page by itself. A page holds only live records of the
 * options' bucket, so it may be empty although the partition goes on. */
QUOIT_API int quoit_scan_async(struct quoit *q, uint32_t partition, const void *cursor,
                               size_t cursor_len, uint32_t page_bytes,
                               const struct quoit_options *options, quoit_callback callback,
                               void *ctx);
/* Fetches the ring, for quoit_locate and quoit_scan. Routing fetches it by itself. */
QUOIT_API int quoit_ring_async(struct quoit *q, const struct quoit_options *options,
                               quoit_callback callback, void *ctx);

/* The blocking forms. They return the result's code, or -QUOIT_ERR_BAD_REQUEST inside a callback.
 * `ret` may be NULL; its bytes are valid until the next call with this handle. */
QUOIT_API int quoit_get(struct quoit *q, const void *key, size_t key_len,
                        const struct quoit_options *options, struct quoit_result *ret);
QUOIT_API int quoit_put(struct quoit *q, const void *key, size_t key_len, const void *value,
                        size_t value_len, const struct quoit_options *options,
                        struct quoit_result *ret);
QUOIT_API int quoit_del(struct quoit *q, const void *key, size_t key_len,
                        const struct quoit_options *options, struct quoit_result *ret);
QUOIT_API int quoit_ping(struct quoit *q, const struct quoit_options *options,
                         struct quoit_result *ret);
QUOIT_API int quoit_scan(struct quoit *q, uint32_t partition, const void *cursor, size_t cursor_len,
                         uint32_t page_bytes, const struct quoit_options *options,
                         struct quoit_result *ret);
QUOIT_API int quoit_ring(struct quoit *q, const struct quoit_options *options,
                         struct quoit_result *ret);

/* ---- expiry -------------------------------------------------------------------------------- */

/* A value may have a moment of expiry, in milliseconds since 1970. From then on its key is not
 * found, and scans leave it out. The nodes' clocks decide, not the program's. Each put replaces the
 * moment together with the value; quoit_put gives it the time to live of its bucket.
 *
 * Set at most one field besides the size. With none, the bucket decides. */
struct quoit_life {
    size_t size;         /* sizeof(struct quoit_life), set by the program */
    uint64_t ttl_ms;     /* time to live from now; at most QUOIT_TTL_MS_MAX */
    uint64_t expires_ms; /* the moment; one in the past acts like a delete */
    bool forever;        /* no moment, although the bucket has a time to live */
};

/* Like quoit_put_async and quoit_put, which they equal if `life` is NULL.
 *
 * -QUOIT_ERR_LEVEL_LOW: the cluster is below level 2; the text says what to do.
 * -QUOIT_ERR_UNSUPPORTED: the node runs 0.1.0.
 * -QUOIT_ERR_BAD_REQUEST: the size was not set, several fields are, or one is above its limit. */
QUOIT_API int quoit_put_timed_async(struct quoit *q, const void *key, size_t key_len,
                                    const void *value, size_t value_len,
                                    const struct quoit_life *life,
                                    const struct quoit_options *options, quoit_callback callback,
                                    void *ctx);
QUOIT_API int quoit_put_timed(struct quoit *q, const void *key, size_t key_len, const void *value,
                              size_t value_len, const struct quoit_life *life,
                              const struct quoit_options *options, struct quoit_result *ret);

/* A moment of 0 means that the value never expires, or that the result has no value. */
struct quoit_expiry {
    size_t size;         /* sizeof(struct quoit_expiry), set by the program */
    uint64_t expires_ms; /* get, put, update: the value's moment */
    uint64_t ttl_ms;     /* get, update: time left by the node's clock; with a moment 1 or more */
    /* scan: the moment of each of the result's records; borrowed like them */
    const uint64_t *records_expires_ms;
};

/* Tells the moments that belong to a result: in a callback to that callback's result, otherwise to
 * that of the last blocking call with a struct quoit_result. Sends no request. Returns 0, or
 * -QUOIT_ERR_BAD_REQUEST if the size was not set. */
QUOIT_API int quoit_expiry(const struct quoit *q, struct quoit_expiry *ret);

/* ---- buckets ------------------------------------------------------------------------------- */

/* A bucket is a named key space. Requests name it by its id, in struct quoit_options. No id is used
 * twice: after a drop, requests with the id fail with -QUOIT_ERR_UNKNOWN_BUCKET, also if a new
 * bucket has the name. */
enum quoit_bucket_kind {
    QUOIT_BUCKET_LWW = 0,   /* of two writes to a key, the later one wins */
    QUOIT_BUCKET_STRONG = 1 /* each key is linearizable, and takes quoit_update */
};

struct quoit_bucket {
    uint32_t id;
    uint32_t kind;    /* enum quoit_bucket_kind, or a kind of a newer version */
    const char *name; /* 1 to 64 letters, digits, '-', '_', '.'; a letter or a digit first */
    uint64_t ttl_ms;  /* time to live of a put that names none; 0: for ever */
};

/* Finds the id of a bucket: in the handle's ring if that is up to date and has the name, otherwise
 * by asking a node. Blocks, and is refused inside a callback; QUOIT_BUCKET_FIND is the asynchronous
 * way. Returns 0, -QUOIT_ERR_UNKNOWN_BUCKET or another failure of quoit_buckets. */
QUOIT_API int quoit_bucket_id(struct quoit *q, const char *name, uint32_t *ret_id,
                              const struct quoit_options *options, struct quoit_result *ret);

enum quoit_bucket_order {
    QUOIT_BUCKET_LIST = 0,   /* as the answering node knows them; `bucket` may be NULL */
    QUOIT_BUCKET_FIND = 1,   /* by name; finds a bucket that was just made through another node */
    QUOIT_BUCKET_CREATE = 2, /* succeeds too if the bucket exists with this definition */
    QUOIT_BUCKET_SET = 3,    /* a new ttl_ms, for later puts only */
    QUOIT_BUCKET_DROP = 4    /* with all its records, for good */
};

struct quoit_buckets {
    size_t size;    /* sizeof(struct quoit_buckets), set by the program */
    uint64_t epoch; /* of the ring that has these buckets */
    /* All buckets after the order, by id; valid until the next quoit_buckets or quoit_bucket_id. */
    const struct quoit_bucket *buckets;
    size_t n_buckets;
};

/* Lists or changes the buckets. `bucket` gives the name, for CREATE and SET the ttl_ms, and for
 * CREATE the kind, which never changes. If it has an id, SET and DROP touch only that bucket, never
 * a later one of the same name. *told is written on success, before the callback runs, so it must
 * stay valid until then; it may be NULL.
 *
 * -QUOIT_ERR_UNKNOWN_BUCKET: FIND, SET or DROP of a name that no bucket has.
 * -QUOIT_ERR_REFUSED: the name is taken by another definition, there are 256 buckets, or the bucket
 * to drop is "default"; the text says which.
 * -QUOIT_ERR_LEVEL_LOW: a change needs cluster level 2, a strong bucket level 3; see the text.
 * -QUOIT_ERR_UNKNOWN_OUTCOME, of a change only: it is safe to give the order again.
 * -QUOIT_ERR_UNSUPPORTED: the node runs 0.1.0.
 * -QUOIT_ERR_BAD_REQUEST: the name or ttl_ms is not valid, or the size was not set. */
QUOIT_API int quoit_buckets_async(struct quoit *q, enum quoit_bucket_order order,
                                  const struct quoit_bucket *bucket, struct quoit_buckets *told,
                                  const struct quoit_options *options, quoit_callback callback,
                                  void *ctx);
QUOIT_API int quoit_buckets(struct quoit *q, enum quoit_bucket_order order,
                            const struct quoit_bucket *bucket, struct quoit_buckets *told,
                            const struct quoit_options *options, struct quoit_result *ret);

/* ---- strong buckets ------------------------------------------------------------------------ */

/* In a strong bucket the requests for one key take effect one after the other, each between its
 * call and its result. Only a read at QUOIT_ONE is exempt. The hlc of a key's version grows with
 * each write, also over a delete: it serves as a fencing token.
 *
 * The library sends a write to such a bucket again by itself when its answer is lost, and the write
 * takes effect once at most. It ends with -QUOIT_ERR_UNKNOWN_OUTCOME if no node has told its fate
 * within the timeout (also with QUOIT_FAIL_FAST), or if others have written the key meanwhile, so
 * that nobody can tell. Any other failure means that nothing was written. This holds for all puts
 * and deletes too, if the handle knows the bucket's kind: from its ring, quoit_bucket_id or
 * quoit_buckets. With QUOIT_REPEAT these are begun anew when nobody can tell; an update never is.
 * A request leaves a node that has answered nothing, not even a ping, for 0.9 s. */

enum quoit_update_kind {
    QUOIT_UPDATE_PUT = 0,
    QUOIT_UPDATE_DEL = 1,
    QUOIT_UPDATE_ADD = 2,   /* the value is decimal text of 64 bits; a missing key counts as 0 */
    QUOIT_UPDATE_EXPIRE = 3 /* gives the value that is there a new life */
};

enum quoit_condition {
    QUOIT_IF_ANY = 0,
    QUOIT_IF_ABSENT = 1,
    QUOIT_IF_PRESENT = 2,
    QUOIT_IF_VERSION = 3, /* the key has a value, and that has if_version */
    QUOIT_IF_VALUE = 4    /* the key has the value if_value */
};

struct quoit_update {
    size_t size; /* sizeof(struct quoit_update), set by the program */
    enum quoit_update_kind kind;
    enum quoit_condition condition;
    const void *value; /* PUT; together with if_value at most QUOIT_VALUE_BYTES_MAX */
    size_t value_len;
    int64_t amount;                  /* ADD */
    struct quoit_version if_version; /* if its actor is 0, only the hlc is compared */
    const void *if_value;
    size_t if_value_len;
    /* Not for DEL; needed for EXPIRE. NULL: as the bucket says, but ADD keeps a key's moment. */
    const struct quoit_life *life;
    bool keeps_life; /* PUT, ADD: a key that exists keeps its moment; `life` is for a new one */
    bool gives_old;  /* PUT, DEL: the result has the value that was replaced (get-and-set) */
};

/* Looks at the key and writes it, in one step. quoit_expiry tells the moment that the key has then.
 *
 * 0: done. The result has the new version, and as its value the sum or the old value.
 * QUOIT_CONFLICT: the condition does not hold. The result has the present value and version, and
 * quoit_existed tells whether there is a value.
 * QUOIT_NOT_FOUND: EXPIRE without a condition found no key.
 * -QUOIT_ERR_NOT_STRONG, -QUOIT_ERR_NOT_NUMBER, -QUOIT_ERR_OVERFLOW: nothing was written.
 * -QUOIT_ERR_UNKNOWN_OUTCOME: as above; also if it was done, but the old value was lost on its way.
 * -QUOIT_ERR_UNSUPPORTED: the node is too old.
 * -QUOIT_ERR_BAD_REQUEST: the size was not set, a field does not go with the kind, or if_version or
 * if_value is set with QUOIT_IF_ANY. Other conditions ignore what they do not need. */
QUOIT_API int quoit_update_async(struct quoit *q, const void *key, size_t key_len,
                                 const struct quoit_update *update,
                                 const struct quoit_options *options, quoit_callback callback,
                                 void *ctx);
QUOIT_API int quoit_update(struct quoit *q, const void *key, size_t key_len,
                           const struct quoit_update *update, const struct quoit_options *options,
                           struct quoit_result *ret);

/* quoit_update with ADD, and the sum as a number. `ret_sum` may be NULL. */
QUOIT_API int quoit_add(struct quoit *q, const void *key, size_t key_len, int64_t amount,
                        int64_t *ret_sum, const struct quoit_options *options,
                        struct quoit_result *ret);

enum quoit_existed {
    QUOIT_EXISTED_NOT_KNOWN = 0, /* not a strong bucket; a blind put; or that answer was lost */
    QUOIT_EXISTED_NO = 1,
    QUOIT_EXISTED_YES = 2
};

/* Tells whether the key had a value before a quoit_del or quoit_update. Belongs to a result as
 * quoit_expiry does, and sends no request. */
QUOIT_API enum quoit_existed quoit_existed(const struct quoit *q);

/* ---- many keys at once ---------------------------------------------------------------------- */

struct quoit_many {
    size_t size; /* sizeof(struct quoit_many), set by the program */
    /* One result per record, in the same order. Valid until the next call with many keys has
     * returned, so that call's records may point into them. */
    const struct quoit_result *results;
    size_t n_results;                    /* 0 if the call as a whole was refused */
    const char *text;                    /* why the call as a whole was refused; else "" */
    const uint64_t *expires_ms, *ttl_ms; /* for each result, as in struct quoit_expiry */
    const uint8_t *existed;              /* for each result of a delete: enum quoit_existed */
};

/* Get, put or delete up to QUOIT_MANY_MAX keys, and wait for all. A record gives key and sort key,
 * and for a put the value; its version is ignored. The keys go to their owners in parallel. Each
 * has its own result and its own timeout, and succeeds or fails alone: this is no transaction and
 * no snapshot. Of puts with the same key only the last is sent, and all get its result.
 *
 * Return the number of keys that failed; a key that is not found has not failed. A negative code
 * refuses the call as a whole, and nothing was sent: -QUOIT_ERR_NO_MEMORY or -QUOIT_ERR_BAD_REQUEST
 * (also if the size is not set; *ret is untouched then). `ret` may be NULL.
 *
 * When no node can be reached, or no key has succeeded for a whole timeout, the remaining keys are
 * not sent: they fail with -QUOIT_ERR_UNREACHABLE or -QUOIT_ERR_DEADLINE. The results of a get hold
 * up to max_bytes of values, and always the first record's. When a value does not fit, its key and
 * those not yet sent fail with -QUOIT_ERR_FULL: ask for them again. Keys also fail with that code
 * while the program's own asynchronous requests fill the handle: poll first. */
QUOIT_API int quoit_get_many(struct quoit *q, const struct quoit_record *records, size_t n_records,
                             const struct quoit_options *options, struct quoit_many *ret);
QUOIT_API int quoit_put_many(struct quoit *q, const struct quoit_record *records, size_t n_records,
                             const struct quoit_options *options, struct quoit_many *ret);
QUOIT_API int quoit_del_many(struct quoit *q, const struct quoit_record *records, size_t n_records,
                             const struct quoit_options *options, struct quoit_many *ret);
/* Like quoit_put_many, with one life for all records. */
QUOIT_API int quoit_put_many_timed(struct quoit *q, const struct quoit_record *records,
                                   size_t n_records, const struct quoit_life *life,
                                   const struct quoit_options *options, struct quoit_many *ret);

/* ---- scans and range deletes ---------------------------------------------------------------- */

/* A query names records of the options' bucket: those of one key, in the order of their sort keys,
 * or those of all keys that have a prefix. The second kind reads all keys of the cluster, partition
 * by partition, and its order means nothing except among the records of one key. Bytes compare as
 * unsigned. The options' sort key is not used, and their timeout is that of one page.
 *
 * A scan is no snapshot. It gives each record that is there throughout exactly once, while nodes
 * restart and data moves. A record that is written or deleted meanwhile may be in it or not.
 *
 * Once a query has had an answer, it waits for up to one timeout for replicas or nodes that are
 * away, also with QUOIT_FAIL_FAST. After deadline_ms, which counts from the call that takes the
 * query, it neither asks nor waits; an iterator still gives the records that it has fetched. */
struct quoit_query {
    size_t size;     /* sizeof(struct quoit_query), set by the program */
    const void *key; /* key_len 0: all keys */
    size_t key_len;
    const void *prefix; /* with a key: of its sort keys; without: of the keys */
    size_t prefix_len;
    const void *from; /* sort keys at or above it */
    size_t from_len;
    const void *to; /* sort keys below it; to_len 0: no end */
    size_t to_len;
    bool reverse;         /* highest sort key first; needs a key */
    bool keys_only;       /* values are empty, and do not leave their nodes */
    uint64_t limit;       /* most records; 0: all */
    uint64_t deadline_ms; /* time for the whole query, after which it ends as partial; 0: none */
    const char *page;     /* go on from this token of struct quoit_progress; NULL: from the start */
};

/* Partitions first .. last, which a query could not read to their end. The query of one key counts
 * as the one partition 0. */
struct quoit_gap {
    uint32_t first, last;
    int code;         /* why: -QUOIT_ERR_x */
    const char *text; /* the same in a sentence, which names the nodes of `first` that are down */
};

/* How far a query has got. Its pointers are valid until the next call with the iterator or, if
 * there is none, until the next quoit_count or quoit_del_range. */
struct quoit_progress {
    size_t size;        /* sizeof(struct quoit_progress), set by the program */
    uint64_t n_records; /* given, counted or deleted */
    /* Partitions that the query reads (0: not known yet); those that are finished, also before its
     * token. */
    uint32_t n_partitions, n_done;
    const struct quoit_gap *gaps; /* ascending; none: nothing is missing so far */
    size_t n_gaps;
    const char *text; /* what is missing and why, or why the query was refused; else "" */
    /* Token for all that has not been given, gaps included; NULL: nothing is left. It is printable
     * ASCII, does not expire, and works in any process for the same cluster, bucket and records
     * (key, prefix, from, to, reverse). What it leads to may be empty. */
    const char *page;
    uint64_t n_newer;    /* quoit_del_range: records that stay, as they came after its start */
    uint64_t n_failed;   /* quoit_del_range: records whose delete failed, or may have */
    const char *unheard; /* quoit_del_range: nodes whose replicas were not read: "n2, n3"; or "" */
};

struct quoit_iter;

/* Makes an iterator; copies the query and sends nothing yet. Returns 0, -QUOIT_ERR_NO_MEMORY,
 * -QUOIT_ERR_KEY_TOO_LARGE or -QUOIT_ERR_BAD_REQUEST: the size was not set, reverse has no key, or
 * the token is damaged or belongs to another query. */
QUOIT_API int quoit_iter_new(struct quoit *q, const struct quoit_query *query,
                             const struct quoit_options *options, struct quoit_iter **ret);

/* Gives the next record, and fetches the following pages ahead, up to a bound in bytes. Blocks, and
 * is refused inside a callback. The record's bytes are valid until the next call with this
 * iterator; other calls with the handle may come between. Returns 0, QUOIT_END, or -QUOIT_ERR_x.
 *
 * A partition that cannot be read becomes a gap, and the others are read all the same. Such a query
 * ends with the code of its first gap instead of QUOIT_END. After the end, each call returns the
 * same again. -QUOIT_ERR_UNSUPPORTED: the node runs 0.1.0. -QUOIT_ERR_BAD_REQUEST: the token turns
 * out to be of another cluster.
 *
 * Requests for pages count in quoit_pending. Reading ahead leaves half of max_requests free, and
 * holds up to 16 MiB, or max_bytes if that is less, besides the present page and the next. */
QUOIT_API int quoit_iter_next(struct quoit_iter *it, struct quoit_record *ret);

/* Tells the moment of the record that was given last; 0: it never expires. */
QUOIT_API uint64_t quoit_iter_expires_ms(const struct quoit_iter *it);

/* Sends no request. Returns 0, -QUOIT_ERR_NO_MEMORY, or -QUOIT_ERR_BAD_REQUEST if the size was not
 * set. */
QUOIT_API int quoit_iter_progress(struct quoit_iter *it, struct quoit_progress *ret);

/* Stops the query at any point, without waiting, and frees the iterator. Call it before quoit_free.
 * Accepts NULL. */
QUOIT_API void quoit_iter_free(struct quoit_iter *it);

/* Called about ten times a second during a long count or delete. False stops the query, which then
 * ends with -QUOIT_ERR_CLOSED. It must not use the handle. `page` is not set yet. */
typedef bool (*quoit_progress_callback)(const struct quoit_progress *progress, void *ctx);

/* Counts the records of a query, which has no limit. Only numbers come from the nodes. Returns 0 if
 * the count is complete; otherwise -QUOIT_ERR_x, and *ret has what was counted and what is missing.
 * `tell` and `ret` may be NULL. Blocks, and is refused inside a callback. */
QUOIT_API int quoit_count(struct quoit *q, const struct quoit_query *query,
                          const struct quoit_options *options, quoit_progress_callback tell,
                          void *ctx, struct quoit_progress *ret);

/* Deletes the records of a query, which has no limit and no token: each key of which any replica
 * holds a value, at the options' level. Records written after the start stay. This is no
 * transaction: readers see the records go one by one, and a failure leaves some. Calling it again
 * is safe, and deletes what has been written since as well.
 *
 * Exceptions: where the nodes' clocks differ, a write within half a second of the start may count
 * on either side of it. A record that a wrong clock has dated in the future is deleted. A delete
 * that outlasts the nodes' --purge-age may take a later write that no quorum has.
 *
 * Returns 0 if all replicas were read and all deletes succeeded. Returns QUOIT_UNHEARD_REPLICAS if
 * all deletes succeeded but a replica was away: a record that it alone holds will come back with
 * it. Otherwise -QUOIT_ERR_x of the first failure; *ret says how far it got, but has no token.
 * `tell` and `ret` may be NULL. */
QUOIT_API int quoit_del_range(struct quoit *q, const struct quoit_query *query,
                              const struct quoit_options *options, quoit_progress_callback tell,
                              void *ctx, struct quoit_progress *ret);

/* ---- status of the cluster ------------------------------------------------------------------ */

enum quoit_verdict {
    QUOIT_HEALTHY = 1,    /* every partition has all its replicas, nothing is wrong */
    QUOIT_DEGRADED = 2,   /* something is wrong; everything can be read and written at quorum */
    QUOIT_UNAVAILABLE = 3 /* some partitions cannot be read or written at quorum */
};

enum quoit_state {
    QUOIT_UNHEARD = 0, /* not heard from since the answering node started */
    QUOIT_UP = 1,
    QUOIT_SUSPECT = 2, /* suspected to be down, for about a second; counts as up */
    QUOIT_DOWN = 3,
    QUOIT_STOPPED = 4 /* it announced its shutdown */
};

struct quoit_member {
    uint8_t id[16];
    const char *name, *zone;
    const char *client, *peer; /* "host:port" for clients, between nodes */
    const char *software;      /* "": not known */
    uint32_t weight;
    enum quoit_state state;
    uint64_t state_ms; /* time in this state */
    int64_t heard_ms;  /* time since the answering node last heard from it; -1: never */
    bool candidate;    /* in no ring yet: it holds nothing */
    bool voter;
    uint32_t n_slots, n_joining; /* replicas that it holds; of these, those being filled */
    uint64_t boot;               /* number of starts on its data directory */
    bool has_load;               /* the fields below are set, from its last report (seconds old) */
    uint64_t n_keys, n_bytes;    /* records, deleted ones included; bytes of its data file */
    uint64_t ops_per_s, p99_us;  /* rate and latency of the client requests that it answers */
    uint32_t disk_percent;       /* used share of the space for writes; 100: writes are refused */
    bool no_space, clock_off;    /* refuses writes: disk full; clients' writes: clock wrong */
    bool hangs;                  /* one of its threads, or its disk, does not respond */
    bool behind;                 /* it lacks the writes of a time when it was away or full */
};

struct quoit_problem {
    uint32_t kind;                     /* as in proto/README.md; 0: a kind of a newer version */
    const struct quoit_member *member; /* NULL: the problem is not one member's */
    const char *text, *advice;
};

struct quoit_replica {
    uint32_t slot;
    const struct quoit_member *member;
    uint64_t incarnation;
    bool joining; /* being filled: serves nothing yet */
    bool counted; /* the fields below are set: only for the answering node's replicas */
    uint64_t n_records, n_tombstones; /* records, deleted ones included; deleted ones */
    uint64_t digest;                  /* hash of its records: equal where replicas agree */
};

struct quoit_partition {
    uint32_t fence;
    uint32_t primary; /* slot of the primary replica */
    uint32_t n_live;  /* replicas that serve, on members that are up */
    uint32_t n_replicas;
    struct quoit_replica replicas[QUOIT_OWNERS_MAX]; /* in order of slot */
};

/* A bucket, and what the answering node's replicas hold of it. For the whole cluster, multiply by
 * n_partitions / n_counted of the status. */
struct quoit_bucket_status {
    struct quoit_bucket bucket;
    uint64_t n_records; /* without deleted ones; expired ones count until they are purged */
    uint64_t n_bytes;   /* of their keys and values */
};

/* What a request to a strong bucket waits for. */
enum quoit_wait {
    QUOIT_WAIT_NONE = 0,    /* nothing waits, or the reason is of a newer version */
    QUOIT_WAIT_LEADER = 1,  /* the answer of the partition's leader */
    QUOIT_WAIT_TERM = 2,    /* its node's election as leader */
    QUOIT_WAIT_KEY = 3,     /* earlier requests for the same key */
    QUOIT_WAIT_REPLICAS = 4 /* the answers of a majority of the replicas */
};

/* What a member does for strong buckets, from its last report. The counts are since its start. */
struct quoit_strong_status {
    uint64_t n_terms;     /* times that it became leader of a partition */
    uint64_t n_settled;   /* reads that it answered as leader, as the replicas left them open */
    uint64_t n_conflicts; /* conditions that failed */
    uint32_t n_led;       /* partitions that it leads */
    uint32_t n_waiting;   /* requests under way */
    uint32_t longest_ms;  /* time so far of the request that has waited longest */
    enum quoit_wait longest_for;
    const struct quoit_member *longest_on; /* a member that has not answered it, or NULL */
};

/* The cluster as the answering node sees it. */
struct quoit_status {
    enum quoit_verdict verdict;
    const char *text; /* the verdict in a sentence */
    uint8_t node_id[16], cluster_id[16];
    uint64_t epoch;
    uint32_t n_partitions, n_replicas;        /* n_replicas: wanted for each partition */
    uint32_t n_up;                            /* members that are up */
    uint32_t n_by_live[QUOIT_OWNERS_MAX + 1]; /* [i]: partitions with i live replicas */
    uint32_t n_no_quorum, n_no_write;         /* partitions that cannot be read, or written */
    size_t n_members, n_problems, n_candidates;
    const struct quoit_member *members;
    const struct quoit_member *candidates; /* only candidates that are up */
    const struct quoit_problem *problems;
    const struct quoit_partition *partitions; /* [n_partitions], or NULL unless asked for */
    uint32_t level, level_possible;           /* see quoit_upgrade; 0: the node is too old to say */
    const struct quoit_bucket_status *buckets; /* by id; none from a node of 0.1.0 */
    size_t n_buckets;
    uint32_t n_counted; /* partitions that the buckets' counts cover; 0: there are no counts */
    const struct quoit_strong_status *strong; /* [n_members], in the order of `members` */
};

/* Asks any endpoint. With `partitions`, the reply lists each partition's replicas too (some hundred
 * KiB), and the buckets have counts. */
QUOIT_API int quoit_status_async(struct quoit *q, bool partitions,
                                 const struct quoit_options *options, quoit_callback callback,
                                 void *ctx);
QUOIT_API int quoit_status(struct quoit *q, bool partitions, const struct quoit_options *options,
                           struct quoit_result *ret);

/* ---- changing the cluster ------------------------------------------------------------------- */

enum quoit_change_kind {
    QUOIT_CHANGE_ADD = 1,    /* a candidate becomes a member */
    QUOIT_CHANGE_DRAIN = 2,  /* a member hands over all its replicas, then leaves */
    QUOIT_CHANGE_REMOVE = 3, /* a member that is down leaves; its replicas are rebuilt */
    QUOIT_CHANGE_WEIGHT = 4,
    QUOIT_CHANGE_REPLACE = 5 /* a member that is down leaves; a candidate gets its slots */
};

struct quoit_change {
    enum quoit_change_kind kind;
    const char *node; /* name, or id as 32 hexadecimal digits */
    const char *by;   /* REPLACE: the candidate; else NULL */
    uint32_t weight;  /* WEIGHT: the new weight; ADD: 0 = the node's own --weight */
};

/* What a plan means for one node. */
struct quoit_share {
    uint8_t id[16];
    const char *name, *zone;
    uint32_t weight; /* requested weight; 0: the node leaves */
    bool joins, up;
    bool leaving;                       /* was already to leave; this plan does not name it */
    uint32_t slots_before, slots_after; /* replicas of partitions */
    uint64_t bytes_before, bytes_after; /* estimated */
    uint32_t n_in, n_out;               /* slots that are copied to it, and from it */
    uint64_t disk_bytes;                /* 0: not known */
    uint64_t disk_used_bytes, disk_peak_bytes; /* used now; peak while the plan runs */
};

enum quoit_step_kind {
    QUOIT_STEP_MOVE = 1,    /* from the slot's holder, which serves it until the move ends */
    QUOIT_STEP_REPLACE = 2, /* in the place of a node that is lost */
    QUOIT_STEP_GROW = 3     /* an additional replica */
};

struct quoit_step {
    enum quoit_step_kind kind;
    uint32_t partition, slot;
    const struct quoit_share *from, *to; /* GROW: from is NULL */
};

struct quoit_plan {
    uint64_t epoch; /* epoch of the ring that the plan is for; pass it as commit_epoch */
    uint32_t job;   /* number of the job, if committed; 0: nothing was changed */
    size_t n_shares, n_refusals, n_steps;
    const struct quoit_share *shares;
    const char *const *refusals; /* sentences: why it cannot be committed */
    const struct quoit_step *steps;
    uint64_t n_bytes;     /* bytes that the steps copy, estimated */
    uint32_t lower_bound; /* steps that any plan with these shares needs */
    uint32_t n_replicas_before, n_replicas_after;
    /* The node that the zone rule burdens most (NULL: none), and its load in thousandths of the
     * load that it would have without the rule. */
    const struct quoit_share *zone_share;
    uint32_t zone_permille;
    uint64_t bytes_per_s; /* estimated rate at which one node receives data */
    /* The running job that this plan replaces (NULL: none), and how many of that job's slots have
     * moved or are about to. Its other slots stay where they are, unless this plan moves them. */
    const struct quoit_job *replaces;
    uint32_t n_replaces_moved;
    uint32_t n_left; /* slots that balancing would move afterwards */
};

/* With commit_epoch 0, returns the plan for the changes and changes nothing. With the epoch of that
 * plan, commits the changes. With no changes, the plan balances the cluster. The job records who
 * asked: this process's user and the name of the machine.
 *
 * -QUOIT_ERR_STALE_PLAN: another plan was committed meanwhile.
 * -QUOIT_ERR_REFUSED: see the refusals of the plan.
 * -QUOIT_ERR_UNKNOWN_OUTCOME, of a commit only: look with quoit_job. */
QUOIT_API int quoit_plan_async(struct quoit *q, const struct quoit_change *changes,
                               size_t n_changes, uint64_t commit_epoch,
                               const struct quoit_options *options, quoit_callback callback,
                               void *ctx);
QUOIT_API int quoit_plan(struct quoit *q, const struct quoit_change *changes, size_t n_changes,
                         uint64_t commit_epoch, const struct quoit_options *options,
                         struct quoit_result *ret);

enum quoit_job_order {
    QUOIT_JOB_LOOK = 0,
    QUOIT_JOB_PAUSE = 1, /* steps that have begun go on */
    QUOIT_JOB_RESUME = 2,
    QUOIT_JOB_CANCEL = 3, /* steps that have begun are finished, the others dropped */
    QUOIT_JOB_LIMIT = 4,  /* LIMIT, LEAST, SLOTS set limit_mb_s, least_mb_s, slots_at_once */
    QUOIT_JOB_LEAST = 5,
    QUOIT_JOB_SLOTS = 6
};

enum quoit_job_state {
    QUOIT_JOB_RUNNING = 1,
    QUOIT_JOB_PAUSED = 2,
    QUOIT_JOB_DONE = 3,
    QUOIT_JOB_CANCELLED = 4,
    QUOIT_JOB_CANCELLING = 5 /* steps that have begun are finished first */
};

struct quoit_job {
    uint32_t number; /* from 1 */
    enum quoit_job_state state;
    const char *text;            /* what was asked for: "add n4 n5" */
    uint64_t begun_ms, ended_ms; /* since 1970; 0: it has not ended */
    uint32_t n_steps;            /* slots that were to change hands */
    uint64_t n_bytes;            /* estimated bytes of these slots */
    uint32_t limit_mb_s;         /* highest rate into one node; 0: as fast as requests allow */
    uint32_t least_mb_s;         /* rate kept while requests wait, up to the limit; 0: default */
    uint32_t slots_at_once;      /* slots that one node fills at a time; 0: as many as it can */
    uint32_t replaced_by;        /* CANCELLED: the job that replaced it; 0: by an order */
    const char *by;              /* who asked for it: "ann@desk"; "": not known */
};

struct quoit_job_step {
    enum quoit_step_kind kind;
    uint32_t partition, slot;
    const char *from, *to; /* names; GROW: from is "" */
    bool begun;
    const char *why; /* why the step is waiting; "": it makes progress */
};

struct quoit_jobs {
    uint64_t epoch;
    size_t n_jobs, n_steps;
    const struct quoit_job *jobs;       /* the last ones, oldest first; only the last may run */
    const struct quoit_job_step *steps; /* the first of the steps that have begun or are waiting */
    uint32_t n_left, n_begun;           /* steps of the job that runs */
    uint32_t n_left_most;               /* largest number of steps left towards any one node */
    uint64_t pause_us; /* p99 of the time without service of slots that moved lately */
    const char *why;   /* why the whole job is waiting; "": it is not, or see its steps */
};

/* Lists the jobs (QUOIT_JOB_LOOK), or gives an order to job `number` (0: the running job). value:
 * MB/s for LIMIT and LEAST, a number of slots for SLOTS; 0: the default. */
QUOIT_API int quoit_job_async(struct quoit *q, enum quoit_job_order order, uint32_t number,
                              uint32_t value, const struct quoit_options *options,
                              quoit_callback callback, void *ctx);
QUOIT_API int quoit_job(struct quoit *q, enum quoit_job_order order, uint32_t number,
                        uint32_t value, const struct quoit_options *options,
                        struct quoit_result *ret);

/* ---- the level of the cluster --------------------------------------------------------------- */

/* A cluster has a level: a number, from 1, that says which formats and messages all members know.
 * (enum quoit_level is something else.) Each quoitd knows a range of levels. To upgrade a cluster,
 * start the new quoitd on its nodes, one after the other; each node can still go back to the older
 * one. Then raise the level. From then on no quoitd that does not know the new level starts on the
 * data directories of these nodes. A level is never lowered. */
struct quoit_node_levels {
    uint8_t id[16];
    const char *name, *software; /* software: "quoitd 0.2.0"; "": not known */
    /* The range of levels that the node knows. 0: the answering node has not heard the range, or
     * the node runs 0.1.0, which reports its software but has no levels. */
    uint32_t least, most;
};

struct quoit_upgrade {
    size_t size; /* sizeof(struct quoit_upgrade), set by the program */
    uint32_t level;
    uint32_t possible; /* the highest level that all members report that they know */
    const struct quoit_node_levels *nodes; /* the members; valid until the next quoit_upgrade */
    size_t n_nodes;
};

/* Raises the cluster to `level`; 0 only asks for the levels. Raising to the current level succeeds.
 * *told is written on success, before the callback runs, so it must stay valid until then; it may
 * be NULL.
 *
 * -QUOIT_ERR_REFUSED, -QUOIT_ERR_LEVEL, -QUOIT_ERR_NO_QUORUM, -QUOIT_ERR_DEADLINE: the level is
 * unchanged, and the text says why. Some nodes may have prepared for the new level all the same,
 * and cannot go back to an older version; the next raise goes on from there.
 * -QUOIT_ERR_UNKNOWN_OUTCOME, of a raise only: ask for the level.
 * -QUOIT_ERR_UNSUPPORTED: the node runs 0.1.0, which has no levels; upgrade all nodes first.
 * -QUOIT_ERR_BAD_REQUEST: the size was not set. */
QUOIT_API int quoit_upgrade_async(struct quoit *q, uint32_t level, struct quoit_upgrade *told,
                                  const struct quoit_options *options, quoit_callback callback,
                                  void *ctx);
QUOIT_API int quoit_upgrade(struct quoit *q, uint32_t level, struct quoit_upgrade *told,
                            const struct quoit_options *options, struct quoit_result *ret);

/* ---- where a key lives --------------------------------------------------------------------- */

struct quoit_owner {
    const char *node; /* name */
    uint8_t id[16];
    uint32_t slot;      /* replica index */
    const char *client; /* "host:port" for clients */
    const char *peer;   /* "host:port" between nodes */
    bool primary;
};

struct quoit_place {
    uint64_t token;
    uint64_t epoch;
    uint32_t partition, n_partitions;
    uint32_t n_owners;
    struct quoit_owner owners[QUOIT_OWNERS_MAX]; /* in order of slot; strings as in results */
};

/* Finds the owners of a key in the ring that the handle has; sends no request. Returns 0,
 * -QUOIT_ERR_NOT_READY if no ring has been fetched yet (quoit_ring), -QUOIT_ERR_KEY_EMPTY or
 * -QUOIT_ERR_KEY_TOO_LARGE. */
QUOIT_API int quoit_locate(struct quoit *q, const void *key, size_t key_len,
                           const struct quoit_options *options, struct quoit_place *ret);

#ifdef __cplusplus
}
#endif

#endif
