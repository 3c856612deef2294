/* definition: a bucket's definition (everything except its records) as JSON that can be restored
 * into any cluster.
 *
 *     {"name": "sales", "kind": "lww", "scheme": "range", "ttl_ms": 0, "feed_ms": 172800000,
 *      "policy": {"steward": true, "split_bytes": 536870912, ...},
 *      "intervals": [{"low": "", "tag": "eu", "replicas": 5}, {"low": "n", "closed": true}],
 *      "indexes": [{"name": "by_mail", "path": ".email", "global": true, "tag": "eu"}],
 *      "standby_tenants": [{"prefix": "acme", "primary": "c1:7400"}],
 *      "limits": [{"first_part": "", "quota_bytes": 1000000, "rate": 0, "byte_rate": 0}]}
 *
 * A bucket on the shared ring has neither policy nor intervals. A definition contains no node names
 * or ids. Hash bounds are valid in any cluster: a different hash secret only maps other keys
 * between them. An interval has no `replicas` unless they were set explicitly, so it inherits the
 * replication factor of the cluster it is restored into.
 */
#ifndef QUOIT_CLIENT_SCHEMA_DEFINITION_H
#define QUOIT_CLIENT_SCHEMA_DEFINITION_H

#include "client/command/shared/schema/standby_tenants.h"
#include "proto/order_span.h"

/* Open and closed intervals with which a bucket can be created. A node has no memory to unpack an
 * order with more. */
#define DEFINITION_INTERVALS_MAX 20000u
/* The bucket with a mirror's resume tokens, and the start of its staging buckets' names. */
#define MIRROR_OWN_BUCKET "quoit-mirror"

/* The definition of told->buckets[index], which the caller releases. `told` stays valid; the last
 * map, status and lists of indexes and limits do not. For a bucket on the shared ring any release
 * will do. 0, or -QUOIT_ERR_x with *ret_result for report_request. */
int definition_fetch(struct quoit *q, const struct quoit_buckets *told, size_t index, json_t **ret,
                     struct quoit_result *ret_result);
/* Appends those of all buckets to `list`, in three requests to nodes of 0.4.0 or later.
 * -QUOIT_ERR_NOT_YET: one of them had an older ring than `told`. */
int definition_fetch_all(struct quoit *q, const struct quoit_buckets *told, json_t *list,
                         struct quoit_result *ret_result);

/* A definition as the library takes it. Its texts lie in `json`. */
struct definition {
    json_t *json;
    enum quoit_bucket_kind kind;
    enum quoit_scheme scheme;
    uint64_t ttl_ms, feed_ms;
    bool is_redis;
    struct quoit_policy policy;
    struct quoit_interval **intervals; /* without `high` */
    size_t n_intervals;
    struct quoit_index indexes[QUOIT_INDEXES_MAX]; /* without `bucket` */
    size_t n_indexes;
    struct quoit_limit *limits; /* without `bucket`; ascending by first part */
    size_t n_limits;
    struct standby_tenants standby_tenants;
    struct arena arena;
};

/* Fills the zeroed *ret, which takes over `json` and is to be ended also after a failure. False:
 * it is of a later version or no definition, or memory lacks. */
bool definition_read(json_t *json, struct definition *ret);
void definition_deinit(struct definition *d);

/* Another cluster hashes keys otherwise, so a closed part of the hashes would there refuse keys
 * that the backup has. This gives such parts to their open neighbours. Call it once at most. False:
 * no memory. */
bool definition_open_hashes(struct definition *d);

/* Closes the intervals that can hold none of these keys, and leaves out their archive marks. */
void definition_narrow(struct definition *d, struct order_span keys);
/* The index of the interval that holds an order key, and the order keys of an interval. */
size_t definition_interval_at(const struct definition *d, struct slice order_key);
struct order_span definition_span(const struct definition *d, size_t interval);

/* NULL: it has none of that name. */
const struct quoit_index *definition_index(const struct definition *d, const char *name);
/* All figures are 0 if there is none. */
struct quoit_limit definition_limit(const struct definition *d, const char *first_part);
/* True if both have the same kind and path, and so the same entries. Their tags may differ. */
bool definition_same_index(const struct quoit_index *a, const struct quoit_index *b);
/* For quoit_bucket_create. It points into *d. */
struct quoit_layout definition_layout(const struct definition *d);
/* The lowest level of a cluster that can have the bucket. */
uint32_t definition_level(const struct definition *d);
/* How the bucket `there` differs in kind, scheme, time to live or pins: "it is strong, not lww".
 * "": it does not. Bounds and policy do not count, since they change while a bucket is in use. */
struct text definition_difference(const struct definition *wanted, const struct definition *there);
/* The first keys that are open in `wanted` and closed `there`, in words; or "". A period that a
 * write opens at the cluster's time now_ms does not count as closed. */
struct text definition_closed(const struct definition *wanted, const struct definition *there,
                              uint64_t now_ms);
/* True if the key lies in a closed interval, after definition_open_hashes. */
bool definition_closes(const struct definition *d, struct slice key);
/* True if the key lies in a period with an archive mark. */
bool definition_is_archived(const struct definition *d, struct slice key);

#endif
