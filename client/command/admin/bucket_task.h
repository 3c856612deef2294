/* bucket_task: what one `quoit admin bucket` has been asked and has fetched, and its requests. */
#ifndef QUOIT_CLIENT_ADMIN_BUCKET_TASK_H
#define QUOIT_CLIENT_ADMIN_BUCKET_TASK_H

#include "client/command/shared/schema/partition_options.h"
#include "proto/json/status_json.h"
#include "proto/wire/wire.h"

struct bucket_task {
    struct cli *cli;
    const char *name;                /* NULL for list */
    char what[128];                  /* "admin bucket drop orders", for messages */
    enum quoit_bucket_kind kind;     /* of --kind */
    struct partition_options layout; /* of --by and its options */
    uint64_t feed_ms;                /* of --feed; 0: off */
    unsigned redis_is_off;           /* of --redis-database */
    struct quoit_buckets told;
    const struct quoit_policy *policy;      /* of the bucket that was found, in `told` */
    const struct quoit_bucket_state *state; /* likewise */
    /* The counts, of the shared ring and of the other buckets; NULL and empty without them. */
    const struct quoit_status *status;
    struct quoit_map map;
    struct quoit_activity activity; /* the bytes on disk; empty without them */
    struct quoit_indexes indexes;
    struct quoit_limits limits;
};

/* Gives the order and fills t->told. CLI_OK, or an exit code after a message. */
int bucket_task_give(struct bucket_task *t, enum wire_bucket_order order, uint32_t id);
/* The same for an order after which the bucket exists. Its definition goes to *ret. */
int bucket_task_give_and_find(struct bucket_task *t, enum wire_bucket_order order, uint32_t id,
                              struct quoit_bucket *ret);
size_t bucket_task_count_own(const struct quoit_bucket *buckets, size_t n);
/* Fetches what counts it can get: the definitions are worth showing without them. */
void bucket_task_count(struct bucket_task *t, const struct quoit_bucket *buckets, size_t n);
/* Of one bucket, or with 0 of all. A node that is too old to be asked has none. */
void bucket_task_fetch_indexes(struct bucket_task *t, uint32_t bucket, bool details);
struct status_bucket_view bucket_task_view(const struct bucket_task *t,
                                           const struct quoit_bucket *bucket,
                                           const struct quoit_policy *policy,
                                           const struct quoit_bucket_state *state);

#endif
