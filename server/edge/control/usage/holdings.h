/* holdings: the number of records and bytes that this node stores for each partition and each
 * bucket, from each worker's latest count (worker/usage_walk.h). Nothing here blocks or reads the
 * store. Control thread. */
#ifndef QUOIT_EDGE_HOLDINGS_H
#define QUOIT_EDGE_HOLDINGS_H

#include "server/core/report/data_usage.h"

struct letter;
struct usage_tracker;

/* What a record takes in the data file beside its key and value: token, header, page entry. */
#define HOLDINGS_RECORD_BYTES 48u

struct holdings {
    struct blob *snapshots[LIMIT_WORKERS_MAX]; /* NULL: that worker has not counted yet */
};

/* Keeps the count of a LETTER_USAGE. */
void holdings_take(struct holdings *h, const struct letter *letter);
void holdings_deinit(struct holdings *h);
/* Of one bucket, or with 0 of all, dropped ones too. */
struct data_usage holdings_of(const struct usage_tracker *u, uint32_t bucket);

/* Sets, as far as req->parts asks for them:
 *
 *   partitions  partition, counted, n_records, n_bytes of each READY slot here that was counted
 *   buckets     bucket, name, counted, n_records, n_bytes, disk_bytes, may_have_expired of each
 *               bucket of the ring, in its order
 *
 * Other fields of *ret stay, and req->bucket is not looked at. 0 or -ERR_NO_MEMORY. */
int holdings_look(struct usage_tracker *u, const struct wire_activity_request *req,
                  struct arena *arena, struct wire_activity_result *ret);

#endif
