/* limits: every bound of the contract, each with its reason. Exceeding one is tested.
 */
#ifndef QUOIT_PROTO_BASE_LIMITS_H
#define QUOIT_PROTO_BASE_LIMITS_H

/* Partition key + sort key. With the 14 bytes of token, bucket and length in front (store_key),
 * such a key fits LMDB's 511 bytes and leaves room for an index prefix. */
#define LIMIT_KEY_BYTES 400u

/* One value. Split larger objects: a value is held in memory whole while in transit. */
#define LIMIT_VALUE_BYTES (8u << 20)

/* The value of a hash or set. Each write to it stores it whole. */
#define LIMIT_COLLECTION_BYTES (1u << 20)
/* Redis commands on their way to a key's leader, and again their replies: the largest value, with
 * room for keys, options and further commands. They fit a frame. */
#define LIMIT_COMMANDS_BYTES (LIMIT_VALUE_BYTES + (512u << 10))
/* A leader's reply: those of commands, and the results of a forwarded transaction's items. */
#define LIMIT_LEAD_REPLY_BYTES (LIMIT_COMMANDS_BYTES + (8u << 10))

/* Items of one transaction. After a conflict its keys are taken one after the other, each with a
 * sync, and that must fit a time-out. */
#define LIMIT_TXN_ITEMS 1000u
/* Items of a transaction below level 7. It is also the most that one works on at once, so that a
 * large one takes no more of a worker than a small one. */
#define LIMIT_TXN_SMALL_ITEMS 100u
/* Bytes of values that a transaction sends, and again of those that it reads. A key that it holds
 * keeps its old and its new value in one record. */
#define LIMIT_TXN_BYTES (4u << 20)
/* Time for which the outcome of a transaction can be asked for. Each one leaves a record as
 * long. */
#define LIMIT_TXN_OUTCOME_MS (10u * 60 * 1000)

/* One frame of either protocol: enough for the largest value with its key and envelope. */
#define LIMIT_FRAME_BYTES (9u << 20)

/* Length of the big-endian length in front of each frame. */
#define LIMIT_FRAME_HEADER_BYTES 4u

/* Bytes of keys and values in flight per node; further requests get OVERLOADED. Bounds memory.
 * Nodes with many workers allow more (server/core/seam/worker.h). */
#define LIMIT_INFLIGHT_BYTES (64u << 20)

/* A page of a scan stops after this many bytes; a page holds at least one record, so it can reach
 * LIMIT_VALUE_BYTES more, which still fits a frame. */
#define LIMIT_SCAN_PAGE_BYTES (256u << 10)
#define LIMIT_SCAN_PAGE_RECORDS 4096u

/* A stored key (storage/record.h): 14 bytes in front of the key on the shared ring, up to 22 in a
 * bucket with partitions of its own. Between nodes it is also the cursor of a scan. */
#define LIMIT_STORE_KEY_BYTES (22u + LIMIT_KEY_BYTES)
/* The cursor that a client gets: a stored key of the shared ring, or as in scan_cursor.h; sealed if
 * the client may not read it. Released clients refuse a longer one. */
#define LIMIT_OPEN_CURSOR_BYTES (14u + LIMIT_KEY_BYTES)
#define LIMIT_CURSOR_BYTES (LIMIT_OPEN_CURSOR_BYTES + 32u)

/* The text of an error; a longer one is replaced by the sentence from err.h. */
#define LIMIT_ERROR_TEXT_BYTES 1024u

/* Names of nodes and zones, addresses ("host:port"): printable, short enough for a table. */
#define LIMIT_NAME_BYTES 64u
#define LIMIT_ADDRESS_BYTES 262u

/* Comparing replicas: arcs in one COMPARE. Each has up to 32 parts of two bytes, so a reply has up
 * to 4 KiB. */
#define LIMIT_COMPARE_ARCS 64u
#define LIMIT_COMPARE_PARTS (16u * LIMIT_COMPARE_ARCS)
/* Parts of a row's interval in one COMPARE_REPLY. Few: at each bound the asker has to read some
 * hundreds of records, which costs more than a further request. */
#define LIMIT_COMPARE_SUMS 8u
/* Leaves in one PULL, and records that its sender lists as already held (24 KiB). */
#define LIMIT_PULL_LEAVES 256u
#define LIMIT_PULL_KNOWN 1024u
/* Digests in one PURGE_REPLY: one for every leaf of the largest partition. */
#define LIMIT_PURGE_DIGESTS (1u << 14)

/* A feed's keep time, for which it can be followed. Deletes stay for up to two keep times, in all
 * buckets with a feed, so a mistyped unit must not keep them for decades. */
#define LIMIT_FEED_MS_MIN 1000u
#define LIMIT_FEED_MS_MAX (366ull * 24 * 3600 * 1000)
/* Earlier bearers of its name that a bucket lists. An id from before these is not followed. */
#define LIMIT_FORMERS_MAX 8u
/* Ends of the ranges of periods that a write may open, per bucket. If drops leave more than 16
 * ranges, the periods of the oldest count as dropped too. */
#define LIMIT_ON_DEMAND_MAX 32u
/* Periods that a node asks for at once: twice the writes that an import has in flight. */
#define LIMIT_DEMANDS_MAX 1024u
/* Spans of one reader of a feed: every partition, and a closed interval between any two. */
#define LIMIT_SPANS_MAX (2u * LIMIT_PARTITIONS_MAX)
/* Keys in one answer from a journal. They are read side by side, each by an operation. */
#define LIMIT_JOURNAL_KEYS 256u
/* Settled floors in one such answer: a worker's share of the default ring. */
#define LIMIT_JOURNAL_RISES 1024u
/* Requests that wait for news in one worker's journal. Each write is compared with all of them. */
#define LIMIT_JOURNAL_WAITERS 1024u
/* The disk positions in a resume token: 26 bytes for each of three nodes, so two may be down. */
#define LIMIT_HISTORY_BYTES 78u
/* Keys in one result of a commit barrier: less than the bytes of a page. */
#define LIMIT_BARRIER_KEYS 1024u

/* Indexes of one bucket. Each makes every write dearer. */
#define LIMIT_INDEXES_MAX 8u
/* A packed path to a field: a few names as people choose them. Rings carry those of indexes. */
#define LIMIT_PATH_BYTES 256u
/* Paths of one program, which one pass over a value finds. */
#define LIMIT_PROGRAM_PATHS 16u
#define LIMIT_TALLY_NOTES (11 * LIMIT_PROGRAM_PATHS) /* kinds of notes, for each path */
/* A packed program: its paths, 4 KiB of constants, and its instructions and items. It travels with
 * the request for each page. */
#define LIMIT_PROGRAM_BYTES (12u << 10)
/* The encoded value that a lookup in a global index names. */
#define LIMIT_SOUGHT_BYTES 80u
/* A place in an ordered global index: its longest order value, and keys of three UUIDs. */
#define LIMIT_POSITION_BYTES 192u

/* Limits for tenants: a user and three first parts for each of a thousand. Every ring carries them,
 * in 40 to 110 bytes each. */
#define LIMIT_LIMITS_MAX 4096u
/* The figures of one: beyond any cluster, and low enough that a rate times a day in milliseconds,
 * or a byte rate times an hour in them, fits 64 bits. */
#define LIMIT_QUOTA_BYTES (1ull << 60)
#define LIMIT_RATE_MAX 1000000000ull
#define LIMIT_BYTE_RATE_MAX (1ull << 40)
/* Pieces that are measured for quotas: 256 buckets on 1024 shared partitions, and each own
 * partition four times. Their figures fit one frame. */
#define LIMIT_PIECES_MAX (20u << 14)

/* The first part of a key in a list bucket: a tenant's or a region's name. It is stored twice. */
#define LIMIT_FIRST_PART_BYTES 64u
/* Bounds of all buckets: each row has one, and may have a closed interval in front of it. Their
 * bytes travel with every ring. */
#define LIMIT_BOUNDS_MAX (2u * LIMIT_PARTITIONS_MAX)
#define LIMIT_BOUNDS_BYTES (1u << 20)
/* Parts into which a partition is split by its size at once: what one look at its store gives. */
#define LIMIT_SPLIT_PARTS_MAX 32u
/* A tag, and the tags of one node: few and short enough for a line of a table. */
#define LIMIT_TAG_BYTES 32u
#define LIMIT_TAGS_MAX 8u
#define LIMIT_TAGS_BYTES ((LIMIT_TAG_BYTES + 1u) * LIMIT_TAGS_MAX)

/* Partitions of a ring: placement is balanced and cheap within this range. The maximum holds for
 * the shared ring and all partitions of buckets together. */
#define LIMIT_PARTITIONS_MIN 64u
#define LIMIT_PARTITIONS_MAX 16384u
#define LIMIT_PARTITIONS_DEFAULT 1024u
#define LIMIT_REPLICAS_MAX 7u /* replicas per key; one more slot may be JOINING */
#define LIMIT_SLOTS_MAX (LIMIT_REPLICAS_MAX + 1u)
#define LIMIT_MEMBERS_MAX 1024u
#define LIMIT_VOTERS_MAX 7u
/* Nodes that one process can tell apart: members and candidates, past ones included. Numbers are
 * not reused, so a process must be restarted after some three thousand machines were exchanged. */
#define LIMIT_NODES_MAX (4u * LIMIT_MEMBERS_MAX)
/* Nodes described in one gossip message: all members and live candidates. They fit one frame at
 * more than a KiB each. */
#define LIMIT_RUMOURS_MAX (LIMIT_MEMBERS_MAX + LIMIT_CANDIDATES_MAX)
/* Zones whose round trips are gossiped: ten regions of three. Each adds 3 bytes to a ping's ACK. */
#define LIMIT_MEASURED_ZONES_MAX 32u
#define LIMIT_ROUND_TRIPS_MAX (LIMIT_MEASURED_ZONES_MAX * (LIMIT_MEASURED_ZONES_MAX + 1u) / 2u)
/* Buckets at one time: their definitions travel with every ring, and each has counts on disk. */
#define LIMIT_BUCKETS_MAX 256u
/* Ranges of dropped ids in a ring. Only a bucket that exists, or a recovery, lies between two. */
#define LIMIT_DROPPED_MAX (2u * LIMIT_BUCKETS_MAX)
/* Drops that wait for their replicas. One stays longer than a moment only if its partition has lost
 * its majority; this many last a bucket with hourly periods for six weeks. */
#define LIMIT_DROPS_MAX 1024u
/* Drops in the trash; they take at most 200 KiB of the ring. */
#define LIMIT_TRASH_MAX 1024u
/* The grace period of a drop. To keep data for more than a year, use a backup. */
#define LIMIT_TRASH_MS_MIN 1000u
#define LIMIT_TRASH_MS (366ull * 24 * 3600 * 1000)
/* Write fences at one time: one for each bucket, and as many for tenants and archives. */
#define LIMIT_FENCES_MAX (2u * LIMIT_BUCKETS_MAX)
/* Time between a mirror's reports of its lag. Each makes a ring. */
#define LIMIT_MIRROR_REPORT_MS 15000u
/* Ranges of archived periods in the whole cluster. Each adds 20 bytes to the ring. */
#define LIMIT_ARCHIVE_MARKS_MAX 4096u
/* Steps of one job: one for every slot. */
#define LIMIT_STEPS_MAX (LIMIT_PARTITIONS_MAX * LIMIT_SLOTS_MAX)
/* Jobs that the ring remembers. */
#define LIMIT_JOBS_MAX 32u
/* The text that describes a job; longer lists of nodes are truncated. */
#define LIMIT_JOB_TEXT_BYTES 256u
/* Entries of the ring's history beside the jobs, and each text of one. Every ring carries them. */
#define LIMIT_DEEDS_MAX 128u
#define LIMIT_DEED_TEXT_BYTES 256u
/* Slots and primaries that balances have placed. Every ring carries them, in 28 bytes each. */
#define LIMIT_PLACED_MAX 8192u
/* The requester of a job, as user@host; the client truncates longer ones. */
#define LIMIT_JOB_BY_BYTES 64u
/* Weights that members had before a job: an id and a number for each. */
#define LIMIT_JOB_WEIGHTS_BYTES (20u * LIMIT_MEMBERS_MAX)
/* Intervals in a map or a plan: one for each bound, and more where a user's prefixes cut them. */
#define LIMIT_INTERVALS_MAX (2u * LIMIT_PARTITIONS_MAX + 1024u)
/* Changes in one plan. */
#define LIMIT_CHANGES_MAX 256u
/* Reasons listed for a refused plan, and steps listed for a job. */
#define LIMIT_REFUSALS_MAX 64u
#define LIMIT_JOB_STEPS_MAX 64u
/* Slots in one REPORT: more than a node ever fills at a time. */
#define LIMIT_FILLINGS_MAX 1024u
/* One packed ring in the register. The largest that the limits above allow takes 3.9 MiB (1024
 * members with the longest names, 16384 partitions of 8 slots, all of them moving) and 2.9 MiB for
 * rows, bounds and tags; one with 1000 members and 16384 partitions of 3 slots takes 370 KiB. It
 * fits a frame with its envelope, and a fact of the store (LIMIT_VALUE_BYTES) with its ballot.
 * Indexes and limits for tenants may take 1.3 MiB more, so a cluster at all limits at once could
 * not have them all. */
#define LIMIT_REGISTER_RING_BYTES (7u << 20)
/* Highest ballot counter. A thousand attempts a second reach it in nine thousand years, so a higher
 * one is invalid, and adding one cannot wrap. */
#define LIMIT_REGISTER_COUNTER (1ull << 48)

/* Keys, users or slow requests in one answer about activity: more than anybody reads. */
#define LIMIT_ACTIVITY_ENTRIES 1000u
/* Connections in it: at 300 bytes each they fit one frame. */
#define LIMIT_ACTIVITY_CLIENTS 16384u
/* Requests in one answer to a recording: 2.5 MB with the longest keys and bounds. */
#define LIMIT_ACTIVITY_SAMPLE 2048u
/* Causes of skew that are told at one time; curing the first changes the others. */
#define LIMIT_FINDINGS_MAX 8u
/* Pairs of a partition and a client region that are counted: two regions for each partition. */
#define LIMIT_ORIGINS_MAX (2u * LIMIT_PARTITIONS_MAX)
/* Columns and lines of the heat map: each cell has some pixels, also on a phone. */
#define LIMIT_HISTORY_STEPS 60u
#define LIMIT_HEAT_LINES 128u

/* Bytes of fields that later versions may add to a Load: a dozen numbers. Small, because they are
 * kept by value for each node. */
#define LIMIT_LOAD_EXTRA_BYTES 64u
/* Bytes of fields that later versions may add to a Profile: more than all its known fields. */
#define LIMIT_PROFILE_EXTRA_BYTES 1024u

/* Problems listed in one status: more than anybody reads before acting on the first. */
#define LIMIT_PROBLEMS_MAX 64u
/* The delay of self-healing. The failure detector needs about a second, so less would mean nothing.
 * For more than 30 days, turn it off. */
#define LIMIT_HEAL_AFTER_MS_MIN 1000u
#define LIMIT_HEAL_AFTER_MS (30ull * 24 * 3600 * 1000)
/* Of a new cluster: longer than a reboot, and short beside the time until a second failure. */
#define LIMIT_HEAL_AFTER_MS_DEFAULT (15ull * 60 * 1000)
/* The longest maintenance of a member, so that a forgotten one ends. It can be renewed. */
#define LIMIT_MAINTENANCE_MS (7ull * 24 * 3600 * 1000)
/* Nodes waiting to be added at one time: more than anybody adds at once. */
#define LIMIT_CANDIDATES_MAX 64u

/* Workers per node: the owner worker is a function of the top six bits of the token. */
#define LIMIT_WORKERS_MAX 64u

/* Deadline of a request that names none, and the longest that one may name. */
#define LIMIT_DEADLINE_DEFAULT_MS 5000u
/* A bulk write waits this long for its entry in the history, and then begins without one. */
#define LIMIT_BULK_NOTE_MS 1000u
#define LIMIT_DEADLINE_MAX_MS 60000u

/* A moment of expiry, in milliseconds since 1970: the last one that a version's clock can name. */
#define LIMIT_EXPIRES_MS ((1ull << 48) - 1)
/* A time to live: 100 years. A longer one is a mistake of units. */
#define LIMIT_TTL_MS (36525ull * 24 * 3600 * 1000)

/* A remote clock that is further ahead than this is not adopted, and a first-hand put stamped that
 * far ahead is refused. NTP keeps machines within tens of milliseconds. */
#define LIMIT_CLOCK_AHEAD_MS 500u

#endif
