/* permissions: the permissions that a request needs, by operation and fields. Pure.
 *
 * This is the complete table; proto/README.md and the manual repeat it for their readers. An
 * operation that is added to op_table.h does not compile until it has a case here. The only
 * additional check is policies_shared_cost (../ring/policies.h), which needs the ring.
 */
#ifndef QUOIT_CORE_PERMISSIONS_H
#define QUOIT_CORE_PERMISSIONS_H

#include "proto/order_span.h"
#include "server/core/access/access.h"

enum need_scope {
    NEED_ALL_RIGHTS = 0, /* of a request that the table does not know */
    NEED_NOTHING,        /* answered before any login */
    NEED_USER,           /* any user that is logged in */
    NEED_KEY,            /* `rights` for `key` in `bucket` */
    NEED_SOME_KEYS,      /* read, or write, for some of the keys that begin with `key` */
    NEED_BUCKET,         /* `rights` for `bucket` as a whole */
    NEED_CLUSTER         /* `rights` for the cluster */
};

struct need {
    enum need_scope scope;
    uint32_t rights; /* enum access_right */
    uint32_t bucket;
    struct slice key; /* borrowed from the request */
    const char *what; /* the request in a few words, for refusals and the audit log; static */
};

struct need permissions_needed(const struct wire_request *req);
/* A transaction needs this for each item, too: what the same request needs alone. */
struct need permissions_of_item(const struct wire_txn_item *item);
/* The first right of the need that the user lacks; 0: none. */
uint32_t permissions_lacking(const struct access_user *u, const struct need *need);
/* "read", "write", "admin" or "monitor". */
const char *permissions_name(enum access_right right);

/* For NEED_SOME_KEYS that the user does not lack: appends the prefixes of the keys that it may
 * read, as a list of scan_bounds.h. Appends nothing if it may read all that the need names; in a
 * bucket with partitions of its own only if it may read the whole bucket, since a scan there takes
 * an empty list to mean that no record is hidden. 0 or -ERR_NO_MEMORY. */
int permissions_readable(const struct access_user *u, const struct need *need, struct buf *out);
/* True if that list covers every key that begins with `prefix` and lies in `keys`. */
bool permissions_cover(struct slice readable, struct slice prefix, struct order_span keys);

enum limit_sight {
    SIGHT_NONE,
    SIGHT_LIMIT, /* the user may read or write only some of the keys that it is for */
    SIGHT_USE
};

/* What the user may know of a limit for a tenant. */
enum limit_sight permissions_limit_sight(const struct access_user *u,
                                         const struct wire_limit *limit);

/* True if the request sets the password of the user of this name, and nothing else. */
bool permissions_is_own_password(const struct wire_request *req, struct slice user);
/* True if the request holds a password, or a hash that one could be guessed from. */
bool permissions_has_password(const struct wire_request *req);
/* True if the answer would carry the hashes of passwords. */
bool permissions_asks_for_hashes(const struct wire_request *req);

#endif
