/* lua_scripts: scripts for the interpreter's unit test, which are also its fuzzer's seeds. */
#ifndef QUOIT_TESTS_UNIT_CORE_LUA_SCRIPTS_H
#define QUOIT_TESTS_UNIT_CORE_LUA_SCRIPTS_H

/* The replies of Redis 7.0.15 to `EVAL script 1 k 1 60`, with | for a line end. */
static const struct {
    const char *script, *resp2, *resp3; /* NULL: as in RESP2 */
} lua_samples[] = {
    {"return {'n' .. 10 / 2, tostring(3.0), 2^53 .. '', 1e14 .. '', 0.1 + 0.2 .. ''}",
     "*5|$2|n5|$1|3|$18|9.007199254741e+15|$5|1e+14|$3|0.3|"},
    {"return {tostring(9223372036854775807 + 1), string.format('%d %5.2f', 7.9, 1 / 3)}",
     "*2|$19|9.2233720368548e+18|$7|7  0.33|"},
    {"return {tonumber(34343.223121), -3.9, 1e19, 0 / 0, ARGV[1] + ARGV[2], KEYS[1]}",
     "*6|:34343|:-3|:-9223372036854775808|:-9223372036854775808|:61|$1|k|"},
    {"return {redis.call('echo', 1e9), redis.call('echo', 2^53), redis.call('echo', 0.005)}",
     "*3|$10|1000000000|$16|9007199254740992|$21|0.0050000000000000001|"},
    {"return {true, false, 'a', {}, type, nil, 1}", "*5|:1|$-1|$1|a|*0|$-1|", "*5|:1|_|$1|a|*0|_|"},
    {"redis.setresp(3) return {true, false}", "*2|:1|:0|", "*2|#t|#f|"},
    {"return {{double = 1.5}, {double = -1 / 0}, {big_number = '1\\n2'}}",
     "*3|$3|1.5|$4|-inf|$3|1 2|", "*3|,1.5|,-inf|(1 2|"},
    {"return {verbatim_string = {format = 'md', string = 'a'}}", "$1|a|", "=5|md :a|"},
    {"return {verbatim_string = {format = 'md'}, 1}", "*1|:1|"},
    {"return {{map = {a = 1, b = 2, c = {}}}, {set = {x = 1}}}",
     "*2|*6|$1|a|:1|$1|c|*0|$1|b|:2|*1|$1|x|", "*2|%3|$1|a|:1|$1|c|*0|$1|b|:2|~1|$1|x|"},
    {"return {{ok = 'a\\r\\nb'}, {err = 'E a\\nb'}, redis.call('set', 'k', 1)}",
     "*3|+a  b|-E a b|+OK|"},
    {"return {redis.status_reply('x'), redis.error_reply('x'), redis.error_reply('-E x\\n')}",
     "*3|+x|-ERR x|-E x|"},
    {"return {redis.sha1hex(''), redis.sha1hex(('a'):rep(120))}",
     "*2|$40|da39a3ee5e6b4b0d3255bfef95601890afd80709|$40|"
     "f34c1488385346a55709ba056ddd08280dd4c6d6|"},
    {"math.randomseed(7) return {math.random(1000), math.random(5, 500), math.random() * 1e6}",
     "*3|:267|:343|:265490|"},
    {"local t = {3, 1} table.insert(t, 1, 2) table.sort(t) return {table.remove(t), unpack(t)}",
     "*3|:3|:1|:2|"},
    {"local t = {1, 3, 2} table.sort(t, function(a, b) return a > b end) return table.concat(t, "
     "'-')",
     "$5|3-2-1|"},
    {"local n = 0 for i, v in ipairs{4, 5} do n = n + i * v end return {n, table.getn(ARGV)}",
     "*2|:14|:2|"},
    {"local s = '' for k in pairs{1, a = 1, b = 1, [2.5] = 1} do s = s .. k end return s",
     "$6|1a2.5b|"},
    {"return {('a.b'):upper():sub(2), select('#', 1, 2), string.find('a.b', '.', 1, true)}",
     "*4|$2|.B|:2|:2|:2|"},
    {"return {select(2, pcall(error, {err = 'x'})), xpcall(error, type)}", "*3|$1|x|$-1|$3|nil|",
     "*3|$1|x|_|$3|nil|"},
    {"return ({1})[-2^31]", "$-1|", "_|"},
    {"return {tonumber('ff ', 16), tonumber('1e2'), not tonumber('1x'), not tonumber(9, 8)}",
     "*4|:255|:100|:1|:1|"},
    {"x = 1", "-ERR user_script:1: Attempt to modify a readonly table script: "
              "34bce5f775de97f557a34088509c8bfe1ea17e52, on @user_script:1.|"},
    {"return redis.pcall('echo', {})",
     "-ERR Lua redis lib command arguments must be strings or integers|"},
};

static const char *const lua_endless[] = {
    "while true do end",
    "while true do pcall(function() while true do end end) end",
    "local function f() xpcall(f, f) f() end f()",
    "local function f() return f() end f()",
    "local function f() return 1 + f() end while true do pcall(f) end",
    "local function f() pcall(f) pcall(f) end f()",
    "local function f(...) return f(1, ...) end f()",
    "local function f() table.sort({1, 2}, f) end while true do pcall(f) end",
    "local t = {} while true do t = {t} end",
    "local t = {} while true do t[#t + 1] = 1 end",
    "local s = 'x' while true do s = s .. s end",
    "for i = 1, 1e9 do local s = 'x' .. i end",
    "while true do redis.call('set', 'k', 1) end",
    "return string.rep('', 2^31 - 1)",
    "return pcall(string.rep, 'x', 2^30)",
    "table.insert({}, -2^31, 1)",
    "local t = {} for i = 1, 60 do t = {t, t} end return t",
    "local t = {} t.map = t return t",
};

#endif
