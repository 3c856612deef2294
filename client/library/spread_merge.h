/* spread_merge: reads the derived keys of a key that spreads side by side, and gives their records
 * in the order of the sort keys.
 *
 * Each derived key has a reader of its own, a *part*. The program's reader, the *whole*, sends
 * nothing: its walk is told of each record that is given and of the end, so limit, progress and
 * token are those of a plain scan. A sort key lies under one derived key only, so the last one that
 * was given is the position in all of them.
 *
 * A record is given only when each part has one, or is finished. So the first part that fails ends
 * the query, and the token leads to all that is left.
 */
#ifndef QUOIT_CLIENT_SPREAD_MERGE_H
#define QUOIT_CLIENT_SPREAD_MERGE_H

#include "client/library/scan_reader.h"

/* Records that a part asks for beyond its even share of the limit: chance gives some more. */
#define SPREAD_MERGE_SPARE_RECORDS 16u

/* In place of reader_start: sets whole->merge. 0 or -ERR_NO_MEMORY. */
int spread_merge_start(struct reader *whole, const struct walk_config *config);
void spread_merge_free(struct spread_merge *m); /* accepts NULL */

/* As reader_advance, reader_poll and walk_take. spread_merge_take follows WALK_RECORD. */
enum walk_step spread_merge_advance(struct spread_merge *m);
void spread_merge_poll(struct spread_merge *m, uint64_t wait_ms);
void spread_merge_take(struct spread_merge *m, struct quoit_record *ret);

#endif
