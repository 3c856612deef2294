/* lua_borrowed: the functions of Lua's own libraries that scripts may call, and their prices.
 *
 * A library is opened at its first use, into tables that no script can reach. A script gets only
 * wrappers, which charge for a call before they make it.
 */
#include "server/core/redis/lua_sandbox.h"

#include <lualib.h>
#include <math.h>

#define FORMAT_HUGE 1e20

enum {
    COST_BUILT_BYTE = 6, /* luaL_Buffer takes one byte at a time */
    COST_FORMAT = 5000,  /* of a number below FORMAT_HUGE; ten times that above */
    COST_FMOD = 10000    /* one step for each power of two between the operands */
};

/* luaL_Buffer makes a string of each piece, and joins these in several rounds. */
static void charge_built(lua_State *L, uint64_t len)
{
    sandbox_charge(L, len * COST_BUILT_BYTE);
    sandbox_charge_string(L, 8 * len);
}

static uint64_t string_len(lua_State *L, int index)
{
    return lua_type(L, index) == LUA_TSTRING ? lua_objlen(L, index) : LUAI_MAXNUMBER2STR;
}

static void before_copy(lua_State *L)
{
    charge_built(L, string_len(L, 1));
}

static void before_rep(lua_State *L)
{
    int n = (int)lua_tointeger(L, 2);

    charge_built(L, max_u64(string_len(L, 1), 1) * (n > 0 ? n : 0));
}

/* A pattern can backtrack for ever, and nothing can interrupt it. */
static void before_find(lua_State *L)
{
    if (!lua_toboolean(L, 4) && strpbrk(luaL_checkstring(L, 2), "^$*+?.([%-"))
        luaL_error(L, "quoit does not support Lua patterns: use string.find(s, text, 1, true)");
    sandbox_charge(L, string_len(L, 2) + string_len(L, 1) * (10 + string_len(L, 2) / 16));
}

/* Any argument may be printed as a number, with up to 99 decimals. */
static void before_format(lua_State *L)
{
    for (int i = 1; i <= lua_gettop(L); i++) {
        charge_built(L, 2 * string_len(L, i));
        sandbox_charge_conversion(L, i, LUA_TNUMBER);
        if (lua_isnumber(L, i))
            sandbox_charge(L,
                           fabs(lua_tonumber(L, i)) < FORMAT_HUGE ? COST_FORMAT : 10 * COST_FORMAT);
    }
}

static void before_fmod(lua_State *L)
{
    sandbox_charge(L, COST_FMOD);
}

/* It walks up the call stack to the given level. */
static void before_error(lua_State *L)
{
    sandbox_charge(L, 4 * min_u64((unsigned)lua_tointeger(L, 2), LUAI_MAXCALLS));
}

static void before_rawget(lua_State *L)
{
    sandbox_charge_lookups(L, 1, 1);
}

static void before_rawset(lua_State *L)
{
    sandbox_charge_write(L, 1, 2);
}

static void before_getn(lua_State *L)
{
    sandbox_length(L, 1);
}

static void before_concat(lua_State *L)
{
    int n = (int)sandbox_length(L, 1), last = luaL_optint(L, 4, n);
    bool is_text = true;

    for (int64_t i = luaL_optint(L, 3, 1); i <= last && is_text; i++) {
        uint64_t separator = lua_isnoneornil(L, 2) ? 0 : string_len(L, 2);

        sandbox_charge_lookups(L, 1, 2);
        lua_rawgeti(L, 1, (int)i);
        is_text = lua_isstring(L, -1);
        sandbox_charge_conversion(L, -1, LUA_TSTRING);
        charge_built(L, separator + string_len(L, -1));
        lua_pop(L, 1);
    }
}

/* The length of a table that is about to change. A few keys can make it 2^31. */
static int64_t writable_length(lua_State *L)
{
    uint64_t n = sandbox_length(L, 1);

    luaL_argcheck(L, n < INT_MAX / 2, 1, "array too big");
    sandbox_charge_write(L, 1, 0);
    return (int64_t)n;
}

static void charge_shift(lua_State *L, bool has_position)
{
    int64_t n = writable_length(L), from = has_position ? sandbox_int(L, 2) : n;

    sandbox_charge_lookups(L, 1, from < n ? 2 * (n - from + 1) : 2);
}

static void before_insert(lua_State *L)
{
    charge_shift(L, lua_gettop(L) == 3);
}

static void before_remove(lua_State *L)
{
    charge_shift(L, !lua_isnoneornil(L, 2));
}

/* Its upvalues are the arguments of table.sort. */
static int compare(lua_State *L)
{
    lua_pushvalue(L, lua_upvalueindex(1));
    sandbox_charge_lookups(L, 3, 6);
    if (lua_isnil(L, lua_upvalueindex(2))) {
        sandbox_charge_comparison(L, 1, 2);
        lua_pushboolean(L, lua_lessthan(L, 1, 2));
    } else {
        lua_pushvalue(L, lua_upvalueindex(2));
        lua_pushvalue(L, 1);
        lua_pushvalue(L, 2);
        lua_call(L, 2, 1);
    }
    sandbox_charge_write(L, 3, 0);
    return 1;
}

static void before_sort(lua_State *L)
{
    writable_length(L);
    lua_settop(L, 2);
    if (!lua_isnil(L, 2))
        luaL_checktype(L, 2, LUA_TFUNCTION);
    lua_pushvalue(L, 1);
    lua_insert(L, 2);
    lua_pushcclosure(L, compare, 2);
}

static const struct borrowed {
    const char *table;
    const char *names; /* each between spaces */
    /* What each argument is converted to: (n)umber, (s)tring or nothing. The last one repeats. */
    const char *arguments;
    void (*before)(lua_State *L);
} borrowed[] = {
    {"_G", " assert rawequal _VERSION ", "-"},
    {"_G", " error ", "sn", before_error},
    {"_G", " rawget ", "-", before_rawget},
    {"_G", " rawset ", "-", before_rawset},
    {"_G", " select ", "n-"},
    {"math",
     " abs acos asin atan atan2 ceil cos cosh deg exp floor frexp huge ldexp log log10 max min"
     " modf pi pow rad sin sinh sqrt tan tanh ",
     "n"},
    {"math", " fmod mod ", "n", before_fmod},
    {"string", " byte len sub ", "sn"},
    {"string", " char ", "n"},
    {"string", " find ", "ssn", before_find},
    {"string", " format ", "s", before_format},
    {"string", " lower reverse upper ", "s", before_copy},
    {"string", " rep ", "sn", before_rep},
    {"table", " concat ", "-sn", before_concat},
    {"table", " getn ", "-", before_getn},
    {"table", " insert ", "-", before_insert},
    {"table", " remove ", "-", before_remove},
    {"table", " sort ", "-", before_sort},
};

/* Its upvalues are the function and its row. The call is direct, so that an error names the
 * function and the line as in Redis. */
static int call(lua_State *L)
{
    const struct borrowed *row = &borrowed[lua_tointeger(L, lua_upvalueindex(2))];
    const char *kind = row->arguments;
    int n = lua_gettop(L);

    sandbox_charge(L, COST_CALL + COST_VALUE * n);
    for (int i = 1; i <= n; i++, kind += kind[1] != 0)
        if (*kind != '-')
            sandbox_charge_conversion(L, i, *kind == 'n' ? LUA_TNUMBER : LUA_TSTRING);
    if (row->before)
        row->before(L);
    n = lua_tocfunction(L, lua_upvalueindex(1))(L);
    sandbox_charge(L, COST_VALUE * n);
    if (n > 0 && lua_type(L, -1) == LUA_TSTRING)
        sandbox_charge_string(L, lua_objlen(L, -1));
    return n;
}

static void push_library(lua_State *L, const char *name)
{
    lua_getglobal(L, name);
    if (!lua_isnil(L, -1))
        return;
    /* luaopen_string makes all its functions the methods of strings, which is undone here. */
    lua_pushliteral(L, "");
    lua_getmetatable(L, -1);
    lua_pushcfunction(L, name[0] == 'm'   ? luaopen_math
                         : name[0] == 's' ? luaopen_string
                         : name[0] == 't' ? luaopen_table
                                          : luaopen_base);
    if (lua_pcall(L, 0, 0, 0) != 0)
        sandbox_abort(sandbox_of(L), "nested its calls too deeply");
    lua_setmetatable(L, -2);
    lua_getglobal(L, name);
}

bool borrowed_push(lua_State *L, const char *library, const char *name)
{
    for (size_t i = 0; i < sizeof borrowed / sizeof *borrowed; i++) {
        if (strcmp(borrowed[i].table, library) != 0 || !globals_is_listed(borrowed[i].names, name))
            continue;
        push_library(L, library);
        lua_getfield(L, -1, name);
        if (lua_isfunction(L, -1)) {
            lua_pushinteger(L, (lua_Integer)i);
            lua_pushcclosure(L, call, 2);
        }
        return true;
    }
    return false;
}
