/* bucket_list: `quoit admin bucket list` and `show`, which print buckets with their counts. */
#ifndef QUOIT_CLIENT_ADMIN_BUCKET_LIST_H
#define QUOIT_CLIENT_ADMIN_BUCKET_LIST_H

#include "client/command/admin/bucket_task.h"

/* "1,204", "about 1,204", or "?" without counts. */
struct text bucket_list_records_text(const struct status_bucket_view *v);
struct text bucket_list_feed_text(uint64_t feed_ms);
int bucket_list_all(struct bucket_task *t);
int bucket_list_one(struct bucket_task *t);

#endif
