/* lua_resp: converts between Lua values and RESP, as Redis does.
 *
 *     integer, string, array    number (truncated), string, table up to its first nil
 *     status, error             {ok = text}, {err = text}
 *     null                      false; after redis.setresp(3), nil
 *     map, set                  {map = {key = value}}, {set = {member = true}}
 *
 * No command returns the other types of RESP3, but a script can: a boolean, {double = number},
 * {big_number = text} and {verbatim_string = {format = text, string = text}}.
 */
#include "proto/base/limits.h"
#include "server/core/redis/lua_sandbox.h"

#include <assert.h>
#include <math.h>

/* Nesting of a reply. It bounds the C stack, since a table can contain itself. */
#define DEPTH_MAX 100u
/* Slots of Lua's stack for one level. The API does not check them (CVE-2021-32626). */
#define LEVEL_SLOTS 8
#define COST_ELEMENT 50
#define COST_LINE_BYTE 12 /* each may be a line end to replace */

void lua_resp_wrap(lua_State *L, const char *name)
{
    sandbox_charge_string(L, 0);
    lua_createtable(L, 0, 1);
    lua_insert(L, -2);
    lua_setfield(L, -2, name);
}

static void push_aggregate(lua_State *L, uint8_t type, int n, struct slice *replies)
{
    luaL_checkstack(L, LEVEL_SLOTS, "reply");
    lua_createtable(L, type == '*' ? n : 0, 0);
    for (int i = 1; i <= n; i++) {
        if (type == '*')
            lua_pushinteger(L, i);
        else
            lua_resp_read(L, replies);
        if (type == '~')
            lua_pushboolean(L, true);
        else
            lua_resp_read(L, replies);
        sandbox_charge_lookups(L, -3, 2); /* the second is its share of rehashing */
        lua_rawset(L, -3);
    }
    if (type != '*')
        lua_resp_wrap(L, type == '~' ? "set" : "map");
}

void lua_resp_read(lua_State *L, struct slice *replies)
{
    const uint8_t *end = memchr(replies->data, '\r', replies->len);
    uint8_t type = replies->data[0];
    struct slice line;
    int64_t n;

    assert(end);
    line = slice_of(replies->data + 1, end - replies->data - 1);
    *replies = slice_from(*replies, line.len + 3);
    sandbox_charge(L, COST_ELEMENT);
    if (type == '+' || type == '-') {
        sandbox_push(L, line);
        lua_resp_wrap(L, type == '+' ? "ok" : "err");
    } else if (!decimal_read_shortest(line, &n)) {
        lua_pushnil(L);
    } else if (type == ':') {
        lua_pushnumber(L, (lua_Number)n);
    } else if (n < 0) {
        lua_pushboolean(L, false);
    } else if (type == '$' || type == '=') {
        sandbox_push(L, slice_of(replies->data, n));
        *replies = slice_from(*replies, n + 2);
    } else {
        push_aggregate(L, type, (int)n, replies);
    }
}

/* Writes text as a line of this type, or as a string for "$". CR and LF become spaces. */
static void write_line(struct resp *out, const char *type, struct slice text)
{
    if (type[0] == '$') {
        resp_bulk(out, text);
    } else {
        resp_raw(out, slice_str(type));
        resp_raw(out, text);
        resp_raw(out, slice_str("\r\n"));
    }
    for (size_t i = 0; i < text.len && !out->error; i++)
        if (text.data[i] == '\r' || text.data[i] == '\n')
            out->buf->data[out->buf->len - 2 - text.len + i] = ' ';
}

static struct slice line_text(lua_State *L)
{
    sandbox_charge(L, lua_objlen(L, -1) * COST_LINE_BYTE);
    return sandbox_text(L, -1);
}

/* The string on top, up to its first zero byte. */
static const char *c_string(lua_State *L)
{
    return (const char *)line_text(L).data;
}

static void write_double(lua_State *L, struct resp *out)
{
    char text[LUAI_MAXNUMBER2STR];

    sandbox_charge_conversion(L, -1, LUA_TSTRING);
    snprintf(text, sizeof text, "%.17g", lua_tonumber(L, -1));
    write_line(out, out->version == 3 ? "," : "$", slice_str(text));
}

/* False, and the stack is unchanged: the table on top is no verbatim string. */
static bool write_verbatim(lua_State *L, struct resp *out)
{
    int top = lua_gettop(L);
    const char *format = NULL;
    struct slice text;
    char head[32];

    if (sandbox_field(L, "verbatim_string", LUA_TTABLE) &&
        sandbox_field(L, "format", LUA_TSTRING)) {
        format = c_string(L);
        lua_pop(L, 1);
    }
    if (!format || !sandbox_field(L, "string", LUA_TSTRING)) {
        lua_settop(L, top);
        return false;
    }
    text = sandbox_text(L, -1);
    if (out->version == 3)
        snprintf(head, sizeof head, "=%zu\r\n%-3.3s:", text.len + 4, format);
    else
        snprintf(head, sizeof head, "$%zu\r\n", text.len);
    resp_raw(out, slice_str(head));
    resp_raw(out, text);
    resp_raw(out, slice_str("\r\n"));
    return true;
}

static void write_pairs(lua_State *L, struct resp *out, bool is_map, unsigned depth)
{
    size_t n = 0;

    for (lua_pushnil(L); sandbox_next(L, -2); lua_pop(L, 1))
        n++;
    (is_map ? resp_map : resp_set)(out, n);
    for (lua_pushnil(L); sandbox_next(L, -2);) {
        lua_pushvalue(L, -2);
        lua_resp_write(L, depth);
        if (is_map)
            lua_resp_write(L, depth);
        else
            lua_pop(L, 1);
    }
}

static void write_array(lua_State *L, struct resp *out, unsigned depth)
{
    int n = -1;

    for (bool is_nil = false; !is_nil; lua_pop(L, 1)) {
        sandbox_charge_lookups(L, -1, 2);
        lua_rawgeti(L, -1, ++n + 1);
        is_nil = lua_isnil(L, -1);
    }
    resp_array(out, n);
    for (int i = 1; i <= n; i++) {
        lua_rawgeti(L, -1, i);
        lua_resp_write(L, depth);
    }
}

static void write_table(lua_State *L, struct resp *out, unsigned depth)
{
    if (depth > DEPTH_MAX || !lua_checkstack(L, LEVEL_SLOTS))
        sandbox_abort(sandbox_of(L), "returned tables nested more than 100 deep");
    if (sandbox_field(L, "err", LUA_TSTRING))
        resp_error(out, "%.*s", (int)LIMIT_ERROR_TEXT_BYTES, c_string(L));
    else if (sandbox_field(L, "ok", LUA_TSTRING))
        write_line(out, "+", slice_str(c_string(L)));
    else if (sandbox_field(L, "double", LUA_TNUMBER))
        write_double(L, out);
    else if (sandbox_field(L, "big_number", LUA_TSTRING))
        write_line(out, out->version == 3 ? "(" : "$", line_text(L));
    else if (write_verbatim(L, out))
        return;
    else if (sandbox_field(L, "map", LUA_TTABLE))
        write_pairs(L, out, true, depth);
    else if (sandbox_field(L, "set", LUA_TTABLE))
        write_pairs(L, out, false, depth);
    else
        write_array(L, out, depth);
}

/* Out of range it gives what Redis does on x86-64. */
static int64_t to_integer(double number)
{
    return fabs(number) < -(double)INT64_MIN ? (int64_t)number : INT64_MIN;
}

void lua_resp_write(lua_State *L, unsigned depth)
{
    const struct sandbox *s = sandbox_of(L);
    int top = lua_gettop(L), type = lua_type(L, top);
    bool is_true = lua_toboolean(L, top);

    sandbox_charge(L, COST_ELEMENT);
    if (type == LUA_TSTRING)
        resp_bulk(s->out, sandbox_text(L, top));
    else if (type == LUA_TNUMBER)
        resp_integer(s->out, to_integer(lua_tonumber(L, top)));
    else if (type == LUA_TTABLE)
        write_table(L, s->out, depth + 1);
    else if (type != LUA_TBOOLEAN || (s->version == 2 && !is_true))
        resp_null(s->out);
    else if (s->version == 3 && s->out->version == 3)
        write_line(s->out, "#", slice_str(is_true ? "t" : "f"));
    else
        resp_integer(s->out, is_true);
    lua_settop(L, top - 1);
}
