/* level: which formats and messages this build knows.
 *
 * A cluster has a level, a number from 1 on. It says which messages, rings and store formats all
 * members of the cluster know. A build knows the levels LEVEL_FIRST to level_max().
 */
#ifndef QUOIT_PROTO_LEVEL_H
#define QUOIT_PROTO_LEVEL_H

#include "proto/base/limits.h"

#include <stdbool.h>
#include <stdint.h>

#define LEVEL_FIRST 1u
/* Adds buckets and expiry: records and summaries of format 2, and the moment of a purge floor. */
#define LEVEL_BUCKETS 2u
/* Adds strong buckets: their records, the promises of slots, and the messages of leaders. */
#define LEVEL_STRONG 3u
/* Adds the access value of a ring: users, roles, revoked keys and join tokens. */
#define LEVEL_ACCESS 4u
/* Adds buckets with partitions of their own (order_key.h): their rows, store keys and cells;
 * tags. */
#define LEVEL_PARTITIONS 5u
/* The same level adds transactions: intents, decisions, their steps, and IF_AT_LEAST. */
#define LEVEL_TXN LEVEL_PARTITIONS
/* And feeds: their floors and journals, and the pause and switch of a bucket. */
#define LEVEL_FEED LEVEL_PARTITIONS
/* And queries: match pages, indexes in the ring, and derived keys in the store. */
#define LEVEL_QUERIES LEVEL_PARTITIONS
/* Balance by load or size: the ring's `placed` and `auto_balance`. */
#define LEVEL_BALANCE LEVEL_PARTITIONS
/* And limits for tenants, in the ring. */
#define LEVEL_LIMITS LEVEL_PARTITIONS
/* And Redis: hashes and sets, and commands for leaders and in transactions. */
#define LEVEL_TYPES LEVEL_PARTITIONS
/* Adds self-healing, and what lets a cluster carry on while a node is down. */
#define LEVEL_HEALING 6u
/* The same level adds a time limit to the pause of a bucket. */
#define LEVEL_TIMED_PAUSE LEVEL_HEALING
/* And periods that a write opens. */
#define LEVEL_ON_DEMAND LEVEL_HEALING
/* And free rows that change their band. */
#define LEVEL_ANY_BAND LEVEL_HEALING
/* And drops that a majority of the replicas confirms, so that an open waits for nobody. */
#define LEVEL_DROP_FENCE LEVEL_HEALING
/* And a grace period for drops. */
#define LEVEL_TRASH LEVEL_HEALING
/* And timelines: feeds and indexes advance with a majority of the replicas. */
#define LEVEL_TIMELINES LEVEL_HEALING
/* And reservations of keys for optimistic transactions. */
#define LEVEL_RESERVATIONS LEVEL_HEALING
/* And replicas that confirm the page of a scan by its digest. */
#define LEVEL_SCAN_DIGESTS LEVEL_HEALING
/* And queries that group by date_trunc or substr. */
#define LEVEL_GROUP_FUNCTIONS LEVEL_HEALING
/* And commit barriers. */
#define LEVEL_BARRIERS LEVEL_HEALING
/* And the time of each bucket's last backup. */
#define LEVEL_BACKUP_TIMES LEVEL_HEALING
/* And sorted runs in the store. */
#define LEVEL_RUNS LEVEL_HEALING
/* And slow members: all nodes must pass over the same leaders. */
#define LEVEL_SLOW_MEMBERS LEVEL_HEALING
/* And write fences and archive marks. */
#define LEVEL_FENCES LEVEL_HEALING
/* And placement by region, and lead tags. */
#define LEVEL_REGIONS LEVEL_HEALING
/* And UPDATE_PATCH and IF_MATCHES. */
#define LEVEL_PATCHES LEVEL_HEALING
/* And scripts among the Redis commands for leaders and in transactions. */
#define LEVEL_SCRIPTS LEVEL_HEALING
/* And buckets that are marked as Redis databases. */
#define LEVEL_DATABASES LEVEL_HEALING
/* Adds what undo, standbys and self-healing need to know of the past. */
#define LEVEL_RECOVERY 7u
/* And the names of dropped users and roles. */
#define LEVEL_DROPPED_NAMES LEVEL_RECOVERY
/* And the mark of a bucket that is partly restored. */
#define LEVEL_RESTORE_MARKS LEVEL_RECOVERY
/* And commit barriers whose READ confirms, as a RELEASE does. */
#define LEVEL_QUIET_POINTS LEVEL_RECOVERY
/* And the salvage of replaced replicas: their offers, and their file. */
#define LEVEL_SALVAGE LEVEL_RECOVERY
/* And disk positions in resume tokens. */
#define LEVEL_TOKEN_HISTORY LEVEL_RECOVERY
/* And to standbys their primary, the start of a switchover, and tenants that have moved away. */
#define LEVEL_STANDBY_ROLES LEVEL_RECOVERY
/* And the time of each bucket's last restore point. */
#define LEVEL_POINT_TIMES LEVEL_RECOVERY
/* And bulk writes in the history. */
#define LEVEL_BULK_HISTORY LEVEL_RECOVERY
/* And archived periods in the trash. */
#define LEVEL_ARCHIVE_TRASH LEVEL_RECOVERY
/* And the latest strong stamp in a replica's page, for which a range delete waits. */
#define LEVEL_SCAN_HIGH LEVEL_RECOVERY
/* And transactions of more than LIMIT_TXN_SMALL_ITEMS, whose places need more than a byte. */
#define LEVEL_LARGE_TXN LEVEL_RECOVERY
/* And the length of the stored value in a leader's reply, for byte rates. */
#define LEVEL_STORED_BYTES LEVEL_RECOVERY
/* And change feeds that do not report synthetic tombstones. */
#define LEVEL_SYNTHETIC_TOMBSTONES LEVEL_RECOVERY
/* And the mark of a result that hides whether its key existed. */
#define LEVEL_HIDDEN_RESULTS LEVEL_RECOVERY
/* And frames with several gets, puts or replies between nodes. */
#define LEVEL_BATCH_FRAMES LEVEL_RECOVERY
/* And IF_INTEGER, with which INCR is an add. */
#define LEVEL_INTEGER_ADDS LEVEL_RECOVERY
/* And UPDATE_TXN: transactions that are forwarded whole. */
#define LEVEL_FORWARDED_TXN LEVEL_RECOVERY
/* And one record in the store's log for several puts. */
#define LEVEL_LOG_BATCHES LEVEL_RECOVERY
/* And global indexes with several fields or an order. */
#define LEVEL_COMPOSITE_INDEXES LEVEL_RECOVERY
/* And the flag of the gets that clean a global index. */
#define LEVEL_CLEANUP_GETS LEVEL_RECOVERY

/* The highest level that this build knows. */
uint32_t level_max(void);

/* The most items of a transaction in a cluster of this level. */
static inline uint32_t level_txn_items(uint32_t cluster)
{
    return cluster >= LEVEL_LARGE_TXN ? LIMIT_TXN_ITEMS : LIMIT_TXN_SMALL_ITEMS;
}

/* True if a request to raise a cluster to `wanted` succeeds without a change. A script that asks
 * for level 5 must keep working when new clusters start higher. Asking a higher cluster for less
 * than 5 is refused, as in the releases that know level 5. */
static inline bool level_is_reached(uint32_t cluster, uint32_t wanted)
{
    return cluster == wanted || (cluster > wanted && wanted >= LEVEL_PARTITIONS);
}

#endif
