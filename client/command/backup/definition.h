/* definition: all that a bucket is but its records, as JSON that outlives its cluster.
 *
 *     {"name": "sales", "kind": "lww", "scheme": "range", "ttl_ms": 0, "feed_ms": 172800000,
 *      "policy": {"steward": true, "split_bytes": 536870912, ...},
 *      "intervals": [{"low": "", "on": "eu", "replicas": 3}, {"low": "n", "closed": true}]}
 *
 * A bucket on the shared ring has neither policy nor intervals. A definition names no node and no
 * id. `replicas` is 0 where it was that of the shared ring, so that it follows another cluster's.
 * layout_of.h tells how a bucket is made from it.
 */
#ifndef QUOIT_CLIENT_BACKUP_DEFINITION_H
#define QUOIT_CLIENT_BACKUP_DEFINITION_H

#include "client/command/cli.h"

/* The definition of told->buckets[index], which the caller releases. `told` stays valid, and the
 * last map does not. Asks nothing for a bucket on the shared ring, so any release will do. 0, or
 * -QUOIT_ERR_x with *ret_result for report_request. */
int definition_fetch(struct quoit *q, const struct quoit_buckets *told, size_t index, json_t **ret,
                     struct quoit_result *ret_result);

#endif
