/* bucket_view: buckets as JSON and as a table.
 *
 * Counts come from a status, which covers only the answering node's replicas. Keys are spread
 * evenly over the partitions, so the counts are scaled to the whole cluster.
 */
#ifndef QUOIT_CLIENT_BUCKET_VIEW_H
#define QUOIT_CLIENT_BUCKET_VIEW_H

#include "client/command/cli.h"

struct bucket_view {
    struct quoit_bucket bucket;
    bool is_counted, is_estimate;
    uint64_t n_records, n_bytes; /* in the whole cluster, each record once */
};

/* The bucket with its counts from `status`, which may be NULL or lack the bucket. */
struct bucket_view bucket_view(const struct quoit_bucket *bucket,
                               const struct quoit_status *status);
json_t *bucket_view_json(const struct bucket_view *v);
/* "1,204", "about 1,204", or "?" without counts. */
void bucket_view_records(const struct bucket_view *v, char *ret, size_t size);
/* Prints the heading of the table, and one row. `width` is that of the longest name. */
void bucket_view_heading(int width);
void bucket_view_row(const struct bucket_view *v, int width);

#endif
