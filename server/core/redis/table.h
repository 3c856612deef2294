/* table: the one table of the commands of Redis, those that quoit has and those that it lacks.
 *
 * Dispatch, the checks of arity and keys, the answer to COMMAND and docs/redis-commands.md all
 * follow from it. The numbers of the enum are never sent: between nodes a command has its name.
 */
#ifndef QUOIT_CORE_REDIS_TABLE_H
#define QUOIT_CORE_REDIS_TABLE_H

/* clang-format off */

/* X(ID, name, arity, keys, flags, by, difference), in the order of the names
 *   arity       number of words with the name; negative: at least that many
 *   keys        which words are keys: enum redis_keys
 *   flags       enum redis_flag
 *   by          who answers: enum redis_by
 *   difference  to Redis, for the manual; empty: there is none */
#define REDIS_TABLE(X)                                                                             \
    X(APPEND, "append", 3, ONE, REDIS_STORES, RUN, "")                                             \
    X(AUTH, "auth", -2, NONE, REDIS_BEFORE_AUTH | REDIS_NO_MULTI, CONNECTION,                      \
      "Users and passwords are those of quoit.")                                                   \
    X(CLIENT, "client", -2, NONE, 0, CONNECTION,                                                   \
      "Has only the subcommands that concern this connection.")                                    \
    X(COMMAND, "command", -1, NONE, 0, CONNECTION, "Lists the commands of this page.")             \
    X(CONFIG, "config", -2, NONE, 0, CONNECTION,                                                   \
      "Has only GET, for the few settings that clients ask for.")                                  \
    X(DBSIZE, "dbsize", 1, NONE, REDIS_READS | REDIS_NO_MULTI, WALK, "")                           \
    X(DECR, "decr", 2, ONE, REDIS_STORES, RUN, "")                                                 \
    X(DECRBY, "decrby", 3, ONE, REDIS_STORES, RUN, "")                                             \
    X(DEL, "del", -2, ALL, REDIS_WRITES, RUN, REDIS_IN_PARTS)                                      \
    X(DELEX, "delex", -2, ONE, REDIS_WRITES, RUN,                                                  \
      "As in Redis 8.4, with IFEQ and IFNE. There is no IFDEQ or IFDNE.")                          \
    X(DELIFEQ, "delifeq", 3, ONE, REDIS_WRITES, RUN, "As in Valkey 9.")                            \
    X(DISCARD, "discard", 1, NONE, 0, MULTI, "")                                                   \
    X(ECHO, "echo", 2, NONE, 0, CONNECTION, "")                                                    \
    X(EXEC, "exec", 1, NONE, 0, MULTI, "")                                                         \
    X(EXISTS, "exists", -2, ALL, REDIS_READS, RUN, REDIS_IN_PARTS)                                 \
    X(EXPIRE, "expire", -3, ONE, REDIS_WRITES | REDIS_CLOCK, RUN, REDIS_LATEST)                    \
    X(EXPIREAT, "expireat", -3, ONE, REDIS_WRITES | REDIS_CLOCK, RUN, REDIS_LATEST)                \
    X(EXPIRETIME, "expiretime", 2, ONE, REDIS_READS, RUN, "")                                      \
    X(FLUSHALL, "flushall", -1, NONE, REDIS_WRITES | REDIS_NO_MULTI, WALK,                         \
      "The same as FLUSHDB: other buckets stay.")                                                  \
    X(FLUSHDB, "flushdb", -1, NONE, REDIS_WRITES | REDIS_NO_MULTI, WALK, "Is not atomic.")         \
    X(GET, "get", 2, ONE, REDIS_READS, RUN, "")                                                    \
    X(GETDEL, "getdel", 2, ONE, REDIS_WRITES, RUN, "")                                             \
    X(GETEX, "getex", -2, ONE, REDIS_WRITES | REDIS_CLOCK, RUN, REDIS_LATEST)                      \
    X(GETRANGE, "getrange", 4, ONE, REDIS_READS, RUN, "")                                          \
    X(GETSET, "getset", 3, ONE, REDIS_STORES, RUN, "")                                             \
    X(HDEL, "hdel", -3, ONE, REDIS_WRITES, RUN, "")                                                \
    X(HELLO, "hello", -1, NONE, REDIS_BEFORE_AUTH | REDIS_NO_MULTI, CONNECTION, "")                \
    X(HEXISTS, "hexists", 3, ONE, REDIS_READS, RUN, "")                                            \
    X(HGET, "hget", 3, ONE, REDIS_READS, RUN, "")                                                  \
    X(HGETALL, "hgetall", 2, ONE, REDIS_READS, RUN, "")                                            \
    X(HINCRBY, "hincrby", 4, ONE, REDIS_STORES, RUN, "")                                           \
    X(HINCRBYFLOAT, "hincrbyfloat", 4, ONE, REDIS_STORES, RUN, "")                                 \
    X(HKEYS, "hkeys", 2, ONE, REDIS_READS, RUN, "")                                                \
    X(HLEN, "hlen", 2, ONE, REDIS_READS, RUN, "")                                                  \
    X(HMGET, "hmget", -3, ONE, REDIS_READS, RUN, "")                                               \
    X(HMSET, "hmset", -4, ONE, REDIS_STORES, RUN, "")                                              \
    X(HSCAN, "hscan", -3, ONE, REDIS_READS, RUN, REDIS_AT_ONCE)                                    \
    X(HSET, "hset", -4, ONE, REDIS_STORES, RUN, "")                                                \
    X(HSETNX, "hsetnx", 4, ONE, REDIS_STORES, RUN, "")                                             \
    X(HVALS, "hvals", 2, ONE, REDIS_READS, RUN, "")                                                \
    X(INCR, "incr", 2, ONE, REDIS_STORES, RUN, "")                                                 \
    X(INCRBY, "incrby", 3, ONE, REDIS_STORES, RUN, "")                                             \
    X(INCRBYFLOAT, "incrbyfloat", 3, ONE, REDIS_STORES, RUN, "")                                   \
    X(INFO, "info", -1, NONE, 0, CONNECTION, "Has only the fields that clients ask for.")          \
    X(KEYS, "keys", 2, NONE, REDIS_READS | REDIS_NO_MULTI, WALK, "Is no snapshot.")                \
    X(MGET, "mget", -2, ALL, REDIS_READS, RUN, REDIS_IN_PARTS)                                     \
    X(MSET, "mset", -3, PAIRS, REDIS_STORES, RUN, REDIS_ONE_TXN)                                   \
    X(MSETNX, "msetnx", -3, PAIRS, REDIS_STORES, RUN, REDIS_ONE_TXN)                               \
    X(MULTI, "multi", 1, NONE, 0, MULTI,                                                           \
      "Takes up to 100 keys, where each key of each command counts, and 4 MiB.")                   \
    X(PERSIST, "persist", 2, ONE, REDIS_WRITES, RUN, "")                                           \
    X(PEXPIRE, "pexpire", -3, ONE, REDIS_WRITES | REDIS_CLOCK, RUN, REDIS_LATEST)                  \
    X(PEXPIREAT, "pexpireat", -3, ONE, REDIS_WRITES | REDIS_CLOCK, RUN, REDIS_LATEST)              \
    X(PEXPIRETIME, "pexpiretime", 2, ONE, REDIS_READS, RUN, "")                                    \
    X(PING, "ping", -1, NONE, 0, CONNECTION, "")                                                   \
    X(PSETEX, "psetex", 4, ONE, REDIS_STORES | REDIS_CLOCK, RUN, REDIS_LATEST)                     \
    X(PTTL, "pttl", 2, ONE, REDIS_READS | REDIS_CLOCK, RUN, "")                                    \
    X(QUIT, "quit", -1, NONE, REDIS_BEFORE_AUTH, CONNECTION, "")                                   \
    X(RENAME, "rename", 3, ALL, REDIS_STORES, RUN, REDIS_MOVES)                                    \
    X(RENAMENX, "renamenx", 3, ALL, REDIS_STORES, RUN, REDIS_MOVES)                                \
    X(RESET, "reset", 1, NONE, REDIS_BEFORE_AUTH, CONNECTION, "")                                  \
    X(ROLE, "role", 1, NONE, 0, CONNECTION, "Every node is a master without replicas.")            \
    X(SADD, "sadd", -3, ONE, REDIS_STORES, RUN, "")                                                \
    X(SCAN, "scan", -2, NONE, REDIS_READS | REDIS_NO_MULTI, WALK,                                  \
      "The cursor works on any node.")                                                             \
    X(SCARD, "scard", 2, ONE, REDIS_READS, RUN, "")                                                \
    X(SELECT, "select", 2, NONE, 0, CONNECTION, "There is only database 0.")                       \
    X(SET, "set", -3, ONE, REDIS_STORES | REDIS_CLOCK, RUN,                                        \
      "Also has IFEQ, as in Valkey 8.1. " REDIS_LATEST)                                            \
    X(SETEX, "setex", 4, ONE, REDIS_STORES | REDIS_CLOCK, RUN, REDIS_LATEST)                       \
    X(SETNX, "setnx", 3, ONE, REDIS_STORES, RUN, "")                                               \
    X(SETRANGE, "setrange", 4, ONE, REDIS_STORES, RUN, "")                                         \
    X(SISMEMBER, "sismember", 3, ONE, REDIS_READS, RUN, "")                                        \
    X(SMEMBERS, "smembers", 2, ONE, REDIS_READS, RUN, "")                                          \
    X(SMISMEMBER, "smismember", -3, ONE, REDIS_READS, RUN, "")                                     \
    X(SPOP, "spop", -2, ONE, REDIS_WRITES, RUN, "")                                                \
    X(SREM, "srem", -3, ONE, REDIS_WRITES, RUN, "")                                                \
    X(SSCAN, "sscan", -3, ONE, REDIS_READS, RUN, REDIS_AT_ONCE)                                    \
    X(STRLEN, "strlen", 2, ONE, REDIS_READS, RUN, "")                                              \
    X(TIME, "time", 1, NONE, 0, CONNECTION, "")                                                    \
    X(TTL, "ttl", 2, ONE, REDIS_READS | REDIS_CLOCK, RUN, "")                                      \
    X(TYPE, "type", 2, ONE, REDIS_READS, RUN, "")                                                  \
    X(UNLINK, "unlink", -2, ALL, REDIS_WRITES, RUN, REDIS_IN_PARTS)                                \
    X(UNWATCH, "unwatch", 1, NONE, 0, MULTI, "")                                                   \
    X(WAIT, "wait", 3, NONE, 0, CONNECTION,                                                        \
      "Never waits: a majority of replicas has every write that was answered.")                    \
    X(WATCH, "watch", -2, ALL, 0, MULTI, "")

#define REDIS_IN_PARTS "Takes any number of keys, and is atomic up to 100."
#define REDIS_ONE_TXN "Takes up to 100 keys and 4 MiB."
#define REDIS_MOVES "Takes a value of up to 4 MiB."
#define REDIS_LATEST "A time after the year 10889 is stored as that year."
#define REDIS_AT_ONCE "Gives everything in one reply, whatever the cursor and COUNT."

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
    X("publish and subscribe",                                                                     \
      "psubscribe publish pubsub punsubscribe spublish ssubscribe subscribe sunsubscribe "         \
      "unsubscribe",                                                                               \
      "follow changes of keys with `quoit watch`")                                                 \
    X("scripts or functions", "eval eval_ro evalsha evalsha_ro fcall fcall_ro function script",    \
      "use MULTI with WATCH, SET with NX or IFEQ, or DELIFEQ")                                     \
    X("commands on bits", "bitcount bitfield bitfield_ro bitop bitpos getbit setbit",              \
      "use GETRANGE and SETRANGE, or a set")                                                       \
    X("HyperLogLog", "pfadd pfcount pfdebug pfmerge pfselftest", "use a set, or a counter")        \
    X("commands on places",                                                                        \
      "geoadd geodist geohash geopos georadius georadius_ro georadiusbymember "                    \
      "georadiusbymember_ro geosearch geosearchstore",                                             \
      "use a range bucket with geohashes as keys, through quoit's own clients")                    \
    X("commands on several sets",                                                                  \
      "sdiff sdiffstore sinter sintercard sinterstore smove sunion sunionstore",                   \
      "use SMEMBERS, SADD and SREM inside MULTI")                                                  \
    X("random picks", "hrandfield randomkey srandmember",                                          \
      "use HKEYS, SCAN or SMEMBERS, and pick in the client")                                       \
    X("times for single fields",                                                                   \
      "hexpire hexpireat hexpiretime hgetex hpersist hpexpire hpexpireat hpexpiretime hpttl "      \
      "hsetex httl",                                                                               \
      "use EXPIRE on the hash, or a key for each field")                                           \
    X("rare commands on values", "copy hgetdel hstrlen lcs sort sort_ro substr",                   \
      "read the value with GET, HGET or SMEMBERS, and do the rest in the client")                  \
    X("times of last use or encodings", "memory object touch", "use EXISTS, TYPE or STRLEN")       \
    X("dumps in the format of Redis", "dump migrate restore restore-asking",                       \
      "use `quoit export` and `quoit import`")                                                     \
    X("further databases", "move swapdb", "use a prefix in the keys")                              \
    X("Redis Cluster or Sentinel", "asking cluster readonly readwrite sentinel",                   \
      "connect as to a single server, because every node takes every key")                         \
    X("replication by the protocol of Redis",                                                      \
      "failover psync replconf replicaof slaveof sync waitaof",                                    \
      "the cluster replicates by itself, and `quoit import redis://HOST:PORT` copies a Redis")     \
    X("snapshots in the format of Redis", "bgrewriteaof bgsave lastsave save",                     \
      "every write is on disk when it is answered, and `quoit backup` makes a copy")               \
    X("administration on this port", "acl debug latency lolwut module monitor shutdown slowlog",   \
      "use `quoit admin`")

/* clang-format on */

#endif
