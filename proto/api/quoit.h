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
 *   - learns the cluster's ring and sends a request to the nearest owner of its key that answers in
 *     time (quoit_config_set_zone), or a strong write to the primary owner; if that is down, to
 *     another owner, else to any endpoint; the owners of a key that is read very often take turns,
 *     and requests that start together may go to one of their owners (`direct` turns this off);
 *   - retries a get, scan, ping or ring on another node when the connection is lost or the node is
 *     silent for a third of the timeout; with back-off when the node refuses with OVERLOADED,
 *     NOT_READY, NOT_YET, SHUTTING_DOWN, TOO_MANY_CONNECTIONS, CLOCK or NO_MEMORY; and a few times
 *     only after NO_QUORUM;
 *   - retries a put or del in the same way if it was certainly not sent, or got such a refusal;
 *   - waits as long as the node says when a limit of the tenant is reached, and asks again; if that
 *     would outlast the timeout, the call ends at once with OVERLOADED;
 *   - resends a transaction, or a write to a strong bucket, whose answer was lost, so that it is
 *     done once at most;
 *   - NEVER resends another put or del that may have been received: the call ends with
 *     QUOIT_ERR_UNKNOWN_OUTCOME, and the write may have been stored or may still be. Where writing
 *     the same value twice does no harm, QUOIT_REPEAT in the call's options allows resending.
 *     Changes of the cluster (quoit_plan, quoit_job, quoit_upgrade, quoit_buckets, quoit_heal) are
 *     not resent either, even with QUOIT_REPEAT.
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
#define QUOIT_VERSION "0.5.0"
#define QUOIT_VERSION_MAJOR 0
#define QUOIT_VERSION_MINOR 5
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
#define QUOIT_EXPIRES_MS_MAX 0xffffffffffffull /* latest expiry time */

/* The topics, in the order in which to read them. */
/* clang-format off */
#include "quoit_api/codes.h"
#include "quoit_api/handle.h"
#include "quoit_api/requests.h"
#include "quoit_api/buckets.h"
#include "quoit_api/transactions.h"
#include "quoit_api/leases.h"
#include "quoit_api/many.h"
#include "quoit_api/scans.h"
#include "quoit_api/spread.h"
#include "quoit_api/select.h"
#include "quoit_api/execute.h"
#include "quoit_api/patches.h"
#include "quoit_api/watch.h"
#include "quoit_api/barrier.h"
#include "quoit_api/status.h"
#include "quoit_api/cluster.h"
#include "quoit_api/partitions.h"
#include "quoit_api/healing.h"
#include "quoit_api/trash.h"
#include "quoit_api/fences.h"
#include "quoit_api/standby.h"
#include "quoit_api/compaction.h"
#include "quoit_api/indexes.h"
#include "quoit_api/tenants.h"
#include "quoit_api/activity.h"
/* clang-format on */

#ifdef __cplusplus
}
#endif

#endif
