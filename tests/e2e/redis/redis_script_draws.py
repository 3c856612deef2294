"""redis_script_draws: the scripts that redis_draws.py draws.

They show each conversion: from every type of reply to Lua, with redis.setresp(2) and (3), and from
every kind of Lua value to the client's RESP2 or RESP3.
"""

from hashlib import sha1

# Answers what Lua has made of a reply, without the conversion back. The order of a map is Lua's.
DESCRIBE = """
    local function describe(v)
        if type(v) ~= 'table' then return type(v) .. ' ' .. tostring(v) end
        v.ignore_error_stats_update = nil -- internal to Redis
        local parts = {}
        for k, inner in pairs(v) do parts[#parts + 1] = describe(k) .. '=' .. describe(inner) end
        table.sort(parts)
        return '{' .. table.concat(parts, ',') .. '}'
    end """
# Each runs the command in ARGV. They are loaded before a round.
CALLERS = [f"redis.setresp({version}) {text}" for version in (2, 3) for text in (
    "return redis.call(unpack(ARGV))", "return redis.pcall(unpack(ARGV))",
    "return {#KEYS, redis.pcall(unpack(ARGV)), redis.pcall(unpack(ARGV))}",
    "redis.pcall(unpack(ARGV)) return redis.call('incrby', KEYS[1], 'x')",
    DESCRIBE + "return describe(redis.pcall(unpack(ARGV)))")]
# Their answers depend on the clock, or have no order.
NOT_CALLED = {"TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME", "HGETALL", "HKEYS", "HVALS", "HSCAN",
              "SMEMBERS", "SPOP", "SSCAN"}

VALUES = ["nil", "true", "false", "0", "-7", "3.99", "-3.99", "2^53", "''", "'a\\0\\r\\n'", "{}",
          "{1, nil, 3}", "{1, 'a', {true, false, {}}}", "{a=1}", "KEYS", "ARGV", "type",
          "{ok='FINE'}", "{ok='a\\r\\nb'}", "{ok=1}", "{err='MY own'}", "{err='a\\nb'}", "{err=1}",
          "redis.status_reply('A b')", "redis.error_reply('MY own')", "redis.error_reply('one')",
          "{double=1.5}", "{double=3}", "{double=1/0}", "{double='x'}", "{map={}}",
          "{map={a={1}}}", "{set={a=true}}", "{big_number='123456789012345678901234567890'}",
          "{verbatim_string={format='txt', string='a'}}", "redis.sha1hex('a')", "10/2 .. ''"]
REPLIES = ["'ping'", "'echo', 1.5", "'echo', 2^53", "'echo', 1e3", "'echo', true", "'get'", "",
           "'multi'", "'eval', 'return 1', 0", "'get', KEYS[1]", "'get', KEYS[3]",
           "'type', KEYS[1]", "'hlen', KEYS[1]", "'hmget', KEYS[1], 'f', 'g'",
           "'hgetall', KEYS[1]", "'hgetall', KEYS[3]", "'smembers', KEYS[2]",
           "'sscan', KEYS[2], 0", "'hincrbyfloat', KEYS[1], 'f', 0.5"]
ON_COLLECTIONS = """redis.call('hset', KEYS[1], 'f', 1) redis.call('sadd', KEYS[2], 'm')
    local reply = redis.pcall(%s) redis.call('del', unpack(KEYS)) return {describe(reply), reply}"""


def sha(script):
    return sha1(script.encode()).hexdigest()


def conversions():
    """Commands that have each conversion once."""
    for version in 2, 3:
        head = f"redis.setresp({version}) "
        for value in VALUES:
            yield ["EVAL", f"{head}return {value}", 0, "word"]
        for call in REPLIES:
            yield ["EVAL", head + DESCRIBE + ON_COLLECTIONS % call, 3, "hash", "set", "absent"]
