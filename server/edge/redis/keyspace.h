/* keyspace: the commands that go through all keys: SCAN, KEYS, DBSIZE, FLUSHDB and FLUSHALL.
 *
 * They are made of ordinary scans and deletes. So they pass over keys that have expired or that the
 * user may not read, they pay rates, and none of them is atomic. A record with a sort key is no key
 * of Redis: it is not shown, counted or deleted.
 */
#ifndef QUOIT_EDGE_REDIS_KEYSPACE_H
#define QUOIT_EDGE_REDIS_KEYSPACE_H

#include "server/edge/redis/job.h"

/* The first call of a job whose command is REDIS_BY_WALK. */
void redis_walk_run(struct redis_job *job);

#endif
