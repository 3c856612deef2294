/* refusals: see refusals.h. */
#include "server/core/redis/refusals.h"

#include "server/core/redis/resp_writer.h"

/* clang-format off */

/* By number, so only append. "select" is beyond database 15, and "multi" a command that a MULTI
 * cannot hold. */
static const char *const notable[] = {
    "other", "database_disabled", "large_batch", "script_undeclared_key", "script_missing_library",
    "script_limit", "scripts_disabled",
    [REDIS_REFUSED_NAMED] =
    "select", "multi", "long_key", "blmove", "blmpop", "blpop", "brpop", "brpoplpush", "lindex",
    "linsert", "llen", "lmove", "lmpop", "lpop", "lpos", "lpush", "lpushx", "lrange", "lrem",
    "lset", "ltrim", "rpop", "rpoplpush", "rpush", "rpushx", "bzmpop", "bzpopmax", "bzpopmin",
    "zadd", "zcard", "zcount", "zdiff", "zdiffstore", "zincrby", "zinter", "zintercard",
    "zinterstore", "zlexcount", "zmpop", "zmscore", "zpopmax", "zpopmin", "zrandmember", "zrange",
    "zrangebylex", "zrangebyscore", "zrangestore", "zrank", "zrem", "zremrangebylex",
    "zremrangebyrank", "zremrangebyscore", "zrevrange", "zrevrangebylex", "zrevrangebyscore",
    "zrevrank", "zscan", "zscore", "zunion", "zunionstore", "xack", "xadd", "xautoclaim", "xclaim",
    "xdel", "xgroup", "xinfo", "xlen", "xpending", "xrange", "xread", "xreadgroup", "xrevrange",
    "xsetid", "xtrim", "psubscribe", "publish", "pubsub", "punsubscribe", "spublish", "ssubscribe",
    "subscribe", "sunsubscribe", "unsubscribe", "fcall", "fcall_ro", "function", "bitcount",
    "bitfield", "bitfield_ro", "bitop", "bitpos", "getbit", "setbit", "pfadd", "pfcount", "pfdebug",
    "pfmerge", "pfselftest", "geoadd", "geodist", "geohash", "geopos", "georadius", "georadius_ro",
    "georadiusbymember", "georadiusbymember_ro", "geosearch", "geosearchstore", "sdiff",
    "sdiffstore", "sinter", "sintercard", "sinterstore", "smove", "sunion", "sunionstore",
    "hrandfield", "randomkey", "srandmember", "hexpire", "hexpireat", "hexpiretime", "hgetex",
    "hpersist", "hpexpire", "hpexpireat", "hpexpiretime", "hpttl", "hsetex", "httl", "hgetdel",
    "hstrlen", "substr", "copy", "lcs", "sort", "sort_ro", "touch", "dump", "migrate", "restore",
    "restore-asking", "move", "swapdb", "json.get", "json.set",
    "ft.create", "ft.search", "bf.add", "ts.add", "cl.throttle", "waitaof",
};

/* What clients and monitoring tools try, and do without. They have the highest numbers,
 * which are never gossiped. */
static const char *const probes[] = {
    "acl", "asking", "bgrewriteaof", "bgsave", "client", "cluster", "command", "config", "debug",
    "failover", "lastsave", "latency", "lolwut", "memory", "module", "monitor", "object", "psync",
    "readonly", "readwrite", "replconf", "replicaof", "save", "script", "sentinel", "shutdown",
    "slaveof", "slowlog", "sync",
};

/* clang-format on */

#define N_NOTABLE (sizeof(notable) / sizeof(notable[0]))
#define FIRST_PROBE (REDIS_REFUSALS_MAX - sizeof(probes) / sizeof(probes[0]))
_Static_assert(N_NOTABLE <= FIRST_PROBE, "each name has its own number");

const char *redis_refusal_name(uint32_t refusal)
{
    if (refusal >= FIRST_PROBE && refusal < REDIS_REFUSALS_MAX)
        return probes[refusal - FIRST_PROBE];
    return notable[refusal < N_NOTABLE ? refusal : REDIS_REFUSED_OTHER];
}

uint32_t redis_refusal_of(struct slice name)
{
    for (uint32_t i = REDIS_REFUSED_NAMED; i < REDIS_REFUSALS_MAX; i++)
        if ((i < N_NOTABLE || i >= FIRST_PROBE) && resp_is_word(name, redis_refusal_name(i)))
            return i;
    return REDIS_REFUSED_OTHER;
}

uint32_t redis_refusals_pack(const uint64_t counts[REDIS_REFUSALS_MAX])
{
    uint64_t left[N_NOTABLE];
    uint32_t packed = 0;

    memcpy(left, counts, sizeof(left));
    left[REDIS_REFUSED_OTHER] = 0;
    if (left[REDIS_REFUSED_DATABASE])
        left[REDIS_REFUSED_DATABASE] = UINT64_MAX;
    for (uint32_t shift = 0; shift < 32; shift += 8) {
        uint32_t most = REDIS_REFUSED_OTHER;

        for (uint32_t i = 0; i < N_NOTABLE; i++)
            most = left[i] > left[most] ? i : most;
        packed |= most << shift;
        left[most] = 0;
    }
    return packed;
}
