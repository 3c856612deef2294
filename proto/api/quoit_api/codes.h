/* Part of quoit.h: what calls return. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- outcomes ------------------------------------------------------------------------------ */

#define QUOIT_NOT_FOUND 1 /* get: there is no such key */
/* Later outcomes lie above all numbers of errors. */
#define QUOIT_END 1000              /* quoit_iter_next: all records of the query have been given */
#define QUOIT_UNHEARD_REPLICAS 1001 /* quoit_del_range: done, but a replica was away */
#define QUOIT_CONFLICT 1002    /* quoit_update: the condition does not hold; nothing was written */
#define QUOIT_DONE_BEFORE 1003 /* quoit_txn: done, but its results were lost */
#define QUOIT_NOT_DONE 1004    /* quoit_txn_outcome: nothing was written, and nothing will be */
#define QUOIT_ABORTED 1005     /* quoit_transact: its body has given up; nothing was written */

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
    /* If the result has a `limit`, the node is fine, but the tenant has reached that limit. The
     * text names it, and `actual` has the milliseconds to wait. The text ends with
     * "; retry after N ms", also for a scan, a select or a watch. */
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
    QUOIT_ERR_CLOSED = 26,      /* the call was stopped, or its handle freed, before the reply */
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
    QUOIT_ERR_NOT_NUMBER = 39, /* add: the value is no 64-bit integer; patch: no number */
    QUOIT_ERR_OVERFLOW = 40,   /* add, patch: the sum does not fit */
    QUOIT_ERR_TERM = 41,       /* the library asks again by itself; no call returns it */
    QUOIT_ERR_LOGIN = 42,      /* nobody is logged in, or certificate or password were refused */
    QUOIT_ERR_DENIED = 43,     /* the user lacks a right; nothing was done */
    QUOIT_ERR_TLS = 44,        /* one side has no TLS, or refuses the other's certificate */
    QUOIT_ERR_TOO_OLD = 45,    /* watch: the token is too old, or of another feed or cluster */
    QUOIT_ERR_SWITCHED = 46,   /* the bucket's name has passed to a copy: look it up again */
    QUOIT_ERR_WRONG_TYPE = 47, /* the key holds a hash or set, and the call needs a string */
    QUOIT_ERR_NOT_JSON = 48,   /* patch: the stored value is not JSON */
    QUOIT_ERR_ARCHIVED = 49,   /* the period is archived: see QUOIT_LIVE_ONLY */
    QUOIT_ERR_STANDBY = 50     /* a standby accepts only the writes of its current mirror */
};

/* Name ("NO_QUORUM", "NOT_FOUND") and description of a return code, in static storage. The positive
 * numbers of enum quoit_error work too, except QUOIT_ERR_INTERNAL: 1 means QUOIT_NOT_FOUND. */
QUOIT_API const char *quoit_error_name(int code);
QUOIT_API const char *quoit_error_text(int code);
/* Tells a tenant's limit from overload, given the code and the text (may be NULL) of any failure.
 * Returns the milliseconds to wait if a limit has throttled the call, otherwise 0. Since 0.4.0. */
QUOIT_API uint32_t quoit_retry_after_ms(int code, const char *text);
/* Version of the library that is loaded, in the form of QUOIT_VERSION. */
QUOIT_API const char *quoit_version_string(void);
