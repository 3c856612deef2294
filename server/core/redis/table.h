/* table: the table of all Redis commands, supported or not.
 *
 * Dispatch, the checks of arity and keys, the reply to COMMAND and the manual's list of Redis
 * commands are all derived from it. The enum's numbers are never sent: between nodes a command is
 * identified by its name.
 */
#ifndef QUOIT_CORE_REDIS_TABLE_H
#define QUOIT_CORE_REDIS_TABLE_H

/* clang-format off */

/* X(ID, name, arity, keys, flags, by, run, difference), in the order of the names
 *   arity       number of words with the name; negative: at least that many
 *   keys        which words are keys: enum redis_keys
 *   flags       enum redis_flag
 *   by          who answers: enum redis_by
 *   run         its function (context.h), if this room answers
 *   difference  to Redis, for the manual; empty: there is none */
#define REDIS_TABLE(X)                                                                             \
    X(APPEND, "append", 3, ONE, REDIS_STORES, RUN, strings_append, "")                             \
    X(AUTH, "auth", -2, NONE, REDIS_BEFORE_AUTH | REDIS_NO_MULTI, CONNECTION, NULL,                \
      "Uses quoit's users and passwords.")                                                         \
    X(CLIENT, "client", -2, NONE, 0, CONNECTION, NULL,                                             \
      "Supports only GETNAME, ID, INFO, SETINFO and SETNAME.")                                     \
    X(COMMAND, "command", -1, NONE, 0, CONNECTION, NULL, "Lists the commands of this page.")       \
    X(CONFIG, "config", -2, NONE, 0, CONNECTION, NULL,                                             \
      "Supports only GET, for the few settings that client libraries read.")                       \
    X(DBSIZE, "dbsize", 1, NONE, REDIS_READS | REDIS_NO_MULTI, WALK, NULL,                         \
      "Reads all keys, and is not a snapshot.")                                                    \
    X(DECR, "decr", 2, ONE, REDIS_STORES, RUN, strings_incr, "")                                   \
    X(DECRBY, "decrby", 3, ONE, REDIS_STORES, RUN, strings_incr, "")                               \
    X(DEL, "del", -2, ALL, REDIS_WRITES, RUN, keys_del, REDIS_DELETES)                             \
    X(DELEX, "delex", -2, ONE, REDIS_WRITES, RUN, strings_delex,                                   \
      "Deletes a key if its value equals (IFEQ) or differs from (IFNE) a given one, as in "        \
      "Redis 8.4. There is no IFDEQ or IFDNE.")                                                    \
    X(DELIFEQ, "delifeq", 3, ONE, REDIS_WRITES, RUN, strings_delex, "As in Valkey 9.")             \
    X(DISCARD, "discard", 1, NONE, 0, MULTI, NULL, "")                                             \
    X(ECHO, "echo", 2, NONE, 0, CONNECTION, NULL, "")                                              \
    X(EVAL, "eval", -3, COUNTED, REDIS_WRITES | REDIS_CLOCK, RUN, eval_run,                        \
      "A script can access only the keys that are passed in KEYS, and at most 1,000 of them. "     \
      "Its work limit suffices for a simple command on each of them.")                             \
    X(EVAL_RO, "eval_ro", -3, COUNTED, REDIS_READS | REDIS_CLOCK, RUN, eval_run, "As EVAL.")       \
    X(EVALSHA, "evalsha", -3, COUNTED, REDIS_WRITES | REDIS_CLOCK, RUN, eval_run, "As EVAL.")      \
    X(EVALSHA_RO, "evalsha_ro", -3, COUNTED, REDIS_READS | REDIS_CLOCK, RUN, eval_run, "As EVAL.") \
    X(EXEC, "exec", 1, NONE, 0, MULTI, NULL, "")                                                   \
    X(EXISTS, "exists", -2, ALL, REDIS_READS, RUN, keys_exists, REDIS_IN_PARTS)                    \
    X(EXPIRE, "expire", -3, ONE, REDIS_WRITES | REDIS_CLOCK, RUN, keys_expire, REDIS_LATEST)       \
    X(EXPIREAT, "expireat", -3, ONE, REDIS_WRITES | REDIS_CLOCK, RUN, keys_expire, REDIS_LATEST)   \
    X(EXPIRETIME, "expiretime", 2, ONE, REDIS_READS, RUN, keys_ttl, "")                            \
    X(FLUSHALL, "flushall", -1, NONE, REDIS_WRITES | REDIS_NO_MULTI, WALK, NULL,                   \
      "Is not atomic, and needs permission for every database.")                                   \
    X(FLUSHDB, "flushdb", -1, NONE, REDIS_WRITES | REDIS_NO_MULTI, WALK, NULL,                     \
      "Is not atomic. If the connection's last SELECT failed, FLUSHDB is refused, so that it "     \
      "cannot empty the wrong database.")                                                          \
    X(GET, "get", 2, ONE, REDIS_READS, RUN, strings_get, "")                                       \
    X(GETDEL, "getdel", 2, ONE, REDIS_WRITES, RUN, strings_get, "")                                \
    X(GETEX, "getex", -2, ONE, REDIS_WRITES | REDIS_CLOCK, RUN, strings_getex, REDIS_LATEST)       \
    X(GETRANGE, "getrange", 4, ONE, REDIS_READS, RUN, strings_getrange, "")                        \
    X(GETSET, "getset", 3, ONE, REDIS_STORES, RUN, strings_set, "")                                \
    X(HDEL, "hdel", -3, ONE, REDIS_WRITES, RUN, hashes_remove, "")                                 \
    X(HELLO, "hello", -1, NONE, REDIS_BEFORE_AUTH | REDIS_NO_MULTI, CONNECTION, NULL,              \
      "If the node was started with `--zone`, HELLO and INFO report that zone as "                 \
      "`availability_zone`.")                                                                      \
    X(HEXISTS, "hexists", 3, ONE, REDIS_READS, RUN, hashes_get, "")                                \
    X(HGET, "hget", 3, ONE, REDIS_READS, RUN, hashes_get, "")                                      \
    X(HGETALL, "hgetall", 2, ONE, REDIS_READS, RUN, hashes_list, "")                               \
    X(HINCRBY, "hincrby", 4, ONE, REDIS_STORES, RUN, hashes_incr, "")                              \
    X(HINCRBYFLOAT, "hincrbyfloat", 4, ONE, REDIS_STORES, RUN, hashes_incrbyfloat, "")             \
    X(HKEYS, "hkeys", 2, ONE, REDIS_READS, RUN, hashes_list, "")                                   \
    X(HLEN, "hlen", 2, ONE, REDIS_READS, RUN, hashes_count, "")                                    \
    X(HMGET, "hmget", -3, ONE, REDIS_READS, RUN, hashes_get, "")                                   \
    X(HMSET, "hmset", -4, ONE, REDIS_STORES, RUN, hashes_put, "")                                  \
    X(HSCAN, "hscan", -3, ONE, REDIS_READS, RUN, hashes_scan, REDIS_AT_ONCE)                       \
    X(HSET, "hset", -4, ONE, REDIS_STORES, RUN, hashes_put, "")                                    \
    X(HSETNX, "hsetnx", 4, ONE, REDIS_STORES, RUN, hashes_put, "")                                 \
    X(HVALS, "hvals", 2, ONE, REDIS_READS, RUN, hashes_list, "")                                   \
    X(INCR, "incr", 2, ONE, REDIS_STORES, RUN, strings_incr, "")                                   \
    X(INCRBY, "incrby", 3, ONE, REDIS_STORES, RUN, strings_incr, "")                               \
    X(INCRBYFLOAT, "incrbyfloat", 3, ONE, REDIS_STORES, RUN, strings_incrbyfloat, "")              \
    X(INFO, "info", -1, NONE, 0, CONNECTION, NULL,                                                 \
      "Reports only the few fields that client libraries rely on.")                                \
    X(KEYS, "keys", 2, NONE, REDIS_READS | REDIS_NO_MULTI, WALK, NULL,                             \
      "Returns up to 16 MiB, and is not a snapshot.")                                              \
    X(MGET, "mget", -2, ALL, REDIS_READS, RUN, strings_mget,                                       \
      "Takes any number of keys, but reads them atomically only up to 1,000 keys and 4 MiB.")      \
    X(MSET, "mset", -3, PAIRS, REDIS_STORES, RUN, strings_mset,                                    \
      "Takes up to 1,000 keys and 4 MiB. The old and the new value of a key must fit into 8 MiB "  \
      "together. With `quoitd --redis-split-batches on`, more keys are set in atomic parts of "    \
      "100.")                                                                                      \
    X(MSETNX, "msetnx", -3, PAIRS, REDIS_STORES, RUN, strings_mset,                                \
      "Takes up to 1,000 keys and 4 MiB. If some of the keys exist and their stored values "       \
      "exceed 4 MiB together, it returns an error instead of 0.")                                  \
    X(MULTI, "multi", 1, NONE, 0, MULTI, NULL,                                                     \
      "Takes up to 1,000 keys and 4 MiB. Its commands may name keys 2,000 times in all, "          \
      "counting repeats, or 1,000 times at level 6. With `quoitd --redis-split-batches on`, a "    \
      "MULTI without WATCH that exceeds 4 MiB or names keys more than 1,000 times runs in parts, " \
      "each of which is atomic.")                                                   \
    X(PERSIST, "persist", 2, ONE, REDIS_WRITES, RUN, keys_persist, "")                             \
    X(PEXPIRE, "pexpire", -3, ONE, REDIS_WRITES | REDIS_CLOCK, RUN, keys_expire, REDIS_LATEST)     \
    X(PEXPIREAT, "pexpireat", -3, ONE, REDIS_WRITES | REDIS_CLOCK, RUN, keys_expire, REDIS_LATEST) \
    X(PEXPIRETIME, "pexpiretime", 2, ONE, REDIS_READS, RUN, keys_ttl, "")                          \
    X(PING, "ping", -1, NONE, 0, CONNECTION, NULL, "")                                             \
    X(PSETEX, "psetex", 4, ONE, REDIS_STORES | REDIS_CLOCK, RUN, strings_set, REDIS_LATEST)        \
    X(PTTL, "pttl", 2, ONE, REDIS_READS | REDIS_CLOCK, RUN, keys_ttl, "")                          \
    X(QUIT, "quit", -1, NONE, REDIS_BEFORE_AUTH, CONNECTION, NULL, "")                             \
    X(RENAME, "rename", 3, ALL, REDIS_STORES, RUN, keys_rename, REDIS_MOVES)                       \
    X(RENAMENX, "renamenx", 3, ALL, REDIS_STORES, RUN, keys_rename, REDIS_MOVES)                   \
    X(RESET, "reset", 1, NONE, REDIS_BEFORE_AUTH, CONNECTION, NULL, "")                            \
    X(ROLE, "role", 1, NONE, 0, CONNECTION, NULL,                                                  \
      "Every node reports itself as a master without replicas. In a standby, which is a "          \
      "read-only copy of another cluster, every node reports itself as a replica.")                \
    X(SADD, "sadd", -3, ONE, REDIS_STORES, RUN, hashes_put, "")                                    \
    X(SCAN, "scan", -2, NONE, REDIS_READS | REDIS_NO_MULTI, WALK, NULL,                            \
      "The cursor works on any node. A COUNT above 10,000 is taken as 10,000.")                    \
    X(SCARD, "scard", 2, ONE, REDIS_READS, RUN, hashes_count, "")                                  \
    X(SCRIPT, "script", -2, NONE, REDIS_NO_MULTI, SCRIPT, NULL,                                    \
      "Supports only LOAD, EXISTS and FLUSH. After FLUSH, other nodes keep their cached copies.")  \
    X(SELECT, "select", 2, NONE, 0, CONNECTION, NULL, "Cannot change the database in MULTI.")      \
    X(SET, "set", -3, ONE, REDIS_STORES | REDIS_CLOCK, RUN, strings_set,                           \
      "Supports IFEQ, as in Valkey 8.1. " REDIS_LATEST)                                            \
    X(SETEX, "setex", 4, ONE, REDIS_STORES | REDIS_CLOCK, RUN, strings_set, REDIS_LATEST)          \
    X(SETNX, "setnx", 3, ONE, REDIS_STORES, RUN, strings_set, "")                                  \
    X(SETRANGE, "setrange", 4, ONE, REDIS_STORES, RUN, strings_setrange, "")                       \
    X(SISMEMBER, "sismember", 3, ONE, REDIS_READS, RUN, hashes_get, "")                            \
    X(SMEMBERS, "smembers", 2, ONE, REDIS_READS, RUN, hashes_list, "")                             \
    X(SMISMEMBER, "smismember", -3, ONE, REDIS_READS, RUN, hashes_get, "")                         \
    X(SPOP, "spop", -2, ONE, REDIS_WRITES, RUN, hashes_pop, "")                                    \
    X(SREM, "srem", -3, ONE, REDIS_WRITES, RUN, hashes_remove, "")                                 \
    X(SSCAN, "sscan", -3, ONE, REDIS_READS, RUN, hashes_scan, REDIS_AT_ONCE)                       \
    X(STRLEN, "strlen", 2, ONE, REDIS_READS, RUN, strings_strlen, "")                              \
    X(TIME, "time", 1, NONE, 0, CONNECTION, NULL, "")                                              \
    X(TTL, "ttl", 2, ONE, REDIS_READS | REDIS_CLOCK, RUN, keys_ttl, "")                            \
    X(TYPE, "type", 2, ONE, REDIS_READS, RUN, keys_type, "")                                       \
    X(UNLINK, "unlink", -2, ALL, REDIS_WRITES, RUN, keys_del, REDIS_DELETES)                       \
    X(UNWATCH, "unwatch", 1, NONE, 0, MULTI, NULL, "")                                             \
    X(WAIT, "wait", 3, NONE, 0, CONNECTION, NULL,                                                  \
      "Returns at once: a majority of replicas already has every acknowledged write.")             \
    X(WATCH, "watch", -2, ALL, 0, MULTI, NULL,                                                     \
      "Takes up to 1,000 keys. Watching a key that does not exist costs a write, and lasts 10 "    \
      "minutes by default (`quoitd --purge-age`); a later EXEC returns nil.")

#define REDIS_IN_PARTS "Takes any number of keys, but is atomic only for up to 1,000 keys."
#define REDIS_DELETES REDIS_IN_PARTS " If a node is full, it is not atomic at all."
#define REDIS_MOVES "Works only if the key's value has at most 4 MiB."
#define REDIS_LATEST "Expiry is capped at the year 10889."
#define REDIS_AT_ONCE "Returns everything in one reply, whatever the cursor and COUNT."

/* X(what, names, advice): the error says that quoit has no `what`, and gives the advice. */
#define REDIS_ABSENT_TABLE(X)                                                                      \
    X("lists",                                                                                     \
      "blmove blmpop blpop brpop brpoplpush lindex linsert llen lmove lmpop lpop lpos lpush "      \
      "lpushx lrange lrem lset ltrim rpop rpoplpush rpush rpushx",                                 \
      "use a set, or a key for each element with a number from INCR")                              \
    X("sorted sets",                                                                               \
      "bzmpop bzpopmax bzpopmin zadd zcard zcount zdiff zdiffstore zincrby zinter zintercard "     \
      "zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange zrangebylex "        \
      "zrangebyscore zrangestore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore "      \
      "zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion zunionstore",        \
      "use a hash of scores, or a range bucket through quoit's own clients")                       \
    X("streams",                                                                                   \
      "xack xadd xautoclaim xclaim xdel xgroup xinfo xlen xpending xrange xread xreadgroup "       \
      "xrevrange xsetid xtrim",                                                                    \
      "write a key for each event, and follow them with `quoit watch`")                            \
    X("pub/sub",                                                                                   \
      "psubscribe publish pubsub punsubscribe spublish ssubscribe subscribe sunsubscribe "         \
      "unsubscribe",                                                                               \
      "follow changes of keys with `quoit watch`")                                                 \
    X("functions", "fcall fcall_ro function", "use EVAL")                                          \
    X("bitmaps", "bitcount bitfield bitfield_ro bitop bitpos getbit setbit",                       \
      "use GETRANGE and SETRANGE, or a set")                                                       \
    X("HyperLogLog", "pfadd pfcount pfdebug pfmerge pfselftest", "use a set, or a counter")        \
    X("geospatial commands",                                                                       \
      "geoadd geodist geohash geopos georadius georadius_ro georadiusbymember "                    \
      "georadiusbymember_ro geosearch geosearchstore",                                             \
      "use a range bucket with geohashes as keys, through quoit's own clients")                    \
    X("commands on several sets",                                                                  \
      "sdiff sdiffstore sinter sintercard sinterstore smove sunion sunionstore",                   \
      "use SMEMBERS, SADD and SREM, with WATCH and MULTI")                                         \
    X("random picks", "hrandfield randomkey srandmember",                                          \
      "use HKEYS, SCAN or SMEMBERS, and pick in the client")                                       \
    X("TTLs for hash fields",                                                                      \
      "hexpire hexpireat hexpiretime hgetex hpersist hpexpire hpexpireat hpexpiretime hpttl "      \
      "hsetex httl",                                                                               \
      "use EXPIRE on the hash, or a key for each field")                                           \
    X("shortcuts for other commands", "hgetdel hstrlen substr", "use HGET, HDEL or GETRANGE")      \
    X("commands that copy, compare or sort values", "copy lcs sort sort_ro",                       \
      "read the value with GET, HGET or SMEMBERS, and do the rest in the client")                  \
    X("access times or object encodings", "memory object touch", "use EXISTS, TYPE or STRLEN")     \
    X("Redis dumps", "dump migrate restore restore-asking",                                        \
      "use `quoit export` and `quoit import`")                                                     \
    X("commands across databases", "move swapdb", "use GET, SELECT and SET")                       \
    X("Redis Cluster or Sentinel", "asking cluster readonly readwrite sentinel",                   \
      "connect as to a single server, because every node takes every key")                         \
    X("Redis replication",                                                                         \
      "failover psync replconf replicaof slaveof sync waitaof",                                    \
      "the cluster replicates by itself, and `quoit import redis://HOST:PORT` copies a Redis")     \
    X("RDB or AOF files", "bgrewriteaof bgsave lastsave save",                                     \
      "every write is on disk when it is answered, and `quoit backup` makes a copy")               \
    X("administration on this port", "acl debug latency lolwut module monitor shutdown slowlog",   \
      "use `quoit admin`")

/* clang-format on */

#endif
