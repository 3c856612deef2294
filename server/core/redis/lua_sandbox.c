/* lua_sandbox: see lua_sandbox.h.
 *
 * Counting instructions is not enough: a single one can compare two strings for 10 ms, or walk a
 * chain of colliding keys, since Lua 5.1 has no hash seed. So a hook prices each instruction by its
 * operands. Changing a price changes which scripts are aborted.
 */
#include "server/core/redis/lua_sandbox.h"

#include "proto/base/err.h"
#include "server/core/redis/lua_layout.h"

#include <ctype.h>
#include <math.h>

/* All that a script allocates, garbage included. Touching more would use up its work. */
#define MEMORY_BYTES_MAX (4u << 20)
#define TOO_MUCH_MEMORY "allocated more than 4 MiB"
#define TOO_MUCH_WORK "exceeded the work limit of a few milliseconds"
/* Words of a script. Compiling more could use up its work. */
#define WORDS_MAX 1500
#define READ_ONLY "Attempt to modify a readonly table"

enum {
    COST_INSTRUCTION = 36,
    COST_ALLOCATION = 80, /* and 1 for each byte, which may be on a fresh page */
    COST_ARITHMETIC = 50, /* subnormal numbers are slow */
    COST_POWER = 200,
    COST_HASH_SLOT = 4,
    COST_CHAINED_STRING = 8,
    COST_COMPARED_BYTE = 16, /* strcoll is called again after each zero byte */
    COST_PARSED_NUMBER = 300,
    COST_PARSED_BYTE = 16,
    COST_PRINTED_NUMBER = 900,
    COST_PRINTED_EXPONENT = 2, /* for each power of two */
    COST_SOURCE_BYTE = 50
};

struct sandbox *sandbox_of(lua_State *L)
{
    void *s;

    lua_getallocf(L, &s);
    return s;
}

void sandbox_abort(struct sandbox *s, const char *limit)
{
    s->limit = limit;
    longjmp(s->exit, 1);
}

static void charge(struct sandbox *s, uint64_t cost)
{
    *s->in->work += min_u64(cost, INTERPRETER_WORK_MAX + 1);
    if (*s->in->work > INTERPRETER_WORK_MAX)
        sandbox_abort(s, TOO_MUCH_WORK);
}

/* If Lua has one more string, then that is the last block, and heads its hash chain. */
static void measure_chain(struct sandbox *s)
{
    uint64_t n = 0;

    if (!s->vm || s->vm->strings->n == s->n_strings)
        return;
    s->n_strings = s->vm->strings->n;
    for (const struct vm_string *string = s->last_block; string; string = string->next)
        n++;
    s->longest_chain = max_u64(s->longest_chain, n);
    charge(s, n * COST_CHAINED_STRING);
}

static void *allocate(void *context, void *old, size_t old_len, size_t len)
{
    struct sandbox *s = context;
    void *block;

    if (len <= old_len)
        return len ? old : NULL;
    measure_chain(s);
    if (len > minus_u64(MEMORY_BYTES_MAX, s->arena.used))
        sandbox_abort(s, TOO_MUCH_MEMORY);
    charge(s, COST_ALLOCATION + len + s->rehash_cost);
    block = arena_alloc(&s->arena, len);
    if (!block) {
        s->out->error = -ERR_NO_MEMORY;
        sandbox_abort(s, NULL);
    }
    slice_put(block, slice_of(old, old_len));
    s->last_block = block;
    return block;
}

static uint64_t string_cost(const struct sandbox *s, uint64_t len)
{
    return (s->longest_chain + 4) * (COST_CHAINED_STRING + len / 32);
}

static uint64_t conversion_cost(const struct sandbox *s, const struct vm_value *v, int type)
{
    int exponent = 0;

    if (v->type == LUA_TSTRING && type == LUA_TNUMBER)
        return COST_PARSED_NUMBER + v->string->len * COST_PARSED_BYTE;
    if (v->type != LUA_TNUMBER || type != LUA_TSTRING)
        return 0;
    if (isfinite(v->number))
        (void)frexp(v->number, &exponent);
    return COST_PRINTED_NUMBER + COST_PRINTED_EXPONENT * (exponent < 0 ? -exponent : exponent) +
           string_cost(s, 0);
}

static uint64_t comparison_cost(const struct vm_value *a, const struct vm_value *b)
{
    if (a->type != LUA_TSTRING || b->type != LUA_TSTRING)
        return 0;
    return (1 + min_u64(a->string->len, b->string->len)) * COST_COMPARED_BYTE;
}

static uint64_t concat_cost(const struct sandbox *s, const struct vm_value *v, size_t n)
{
    uint64_t cost = 0, len = 0;

    for (size_t i = 0; i < n; i++) {
        cost += conversion_cost(s, &v[i], LUA_TSTRING);
        len += v[i].type == LUA_TSTRING ? v[i].string->len : LUAI_MAXNUMBER2STR;
    }
    return cost + string_cost(s, len);
}

/* All keys of a table may be in one chain. */
static uint64_t lookup_cost(const struct vm_value *v)
{
    return v->type == LUA_TTABLE ? (uint64_t)COST_HASH_SLOT << v->table->log2_hash_slots : 0;
}

/* To visit each slot of a table, and look up each key that is hashed. */
static uint64_t rehash_cost(const struct vm_value *v)
{
    return (lookup_cost(v) << v->table->log2_hash_slots) / 2 + 2u * v->table->n_array_slots;
}

/* Lua searches by bisection, but linearly if the hashed keys include many powers of two. */
static uint64_t length_cost(const struct vm_value *v)
{
    if (v->type != LUA_TTABLE)
        return 0;
    return 32 * lookup_cost(v) + (v->table->log2_hash_slots > 3 ? rehash_cost(v) : 0);
}

/* `level` is that of the script's function on the call stack. */
static void refuse(lua_State *L, int level, const char *message)
{
    luaL_where(L, level);
    lua_pushstring(L, message);
    lua_concat(L, 2);
    lua_error(L);
}

static uint64_t write_cost(lua_State *L, int level, const struct vm_value *v, int key_type)
{
    if (v->type != LUA_TTABLE)
        return 0;
    if (v->table->metatable) /* only the globals and the libraries have one */
        refuse(L, level, READ_ONLY);
    /* These are hashed by address, which would decide the order of iteration. */
    if (key_type == LUA_TTABLE || key_type == LUA_TFUNCTION)
        refuse(L, level, "quoit does not support tables or functions as table keys");
    sandbox_of(L)->rehash_cost = rehash_cost(v);
    return lookup_cost(v);
}

static const struct vm_value *operand(const struct vm *vm, uint32_t n)
{
    if (n < VM_FIRST_CONSTANT)
        return &vm->base[n];
    return &vm->frame->function->function->prototype->constants[n - VM_FIRST_CONSTANT];
}

static uint64_t operands_cost(lua_State *L, const struct sandbox *s, uint32_t instruction)
{
    uint32_t a = VM_A(instruction), b = VM_B(instruction), c = VM_C(instruction);
    const struct vm *vm = s->vm;

    switch (VM_OPCODE(instruction)) {
    case VM_GETTABLE:
    case VM_SELF:
        return lookup_cost(operand(vm, b));
    case VM_SETGLOBAL:
        refuse(L, 0, READ_ONLY);
        return 0;
    case VM_SETTABLE:
        return write_cost(L, 0, operand(vm, a), operand(vm, b)->type);
    case VM_SETLIST:
        return write_cost(L, 0, operand(vm, a), LUA_TNUMBER);
    case VM_ADD ... VM_POW:
        return (VM_OPCODE(instruction) == VM_POW ? COST_POWER : COST_ARITHMETIC) +
               conversion_cost(s, operand(vm, b), LUA_TNUMBER) +
               conversion_cost(s, operand(vm, c), LUA_TNUMBER);
    case VM_UNM:
        return 2 * conversion_cost(s, operand(vm, b), LUA_TNUMBER);
    case VM_FORPREP:
        return conversion_cost(s, operand(vm, a), LUA_TNUMBER) +
               conversion_cost(s, operand(vm, a + 1), LUA_TNUMBER) +
               conversion_cost(s, operand(vm, a + 2), LUA_TNUMBER);
    case VM_LEN:
        return length_cost(operand(vm, b));
    case VM_CONCAT:
        return concat_cost(s, operand(vm, b), c - b + 1);
    case VM_LT:
    case VM_LE:
        return comparison_cost(operand(vm, b), operand(vm, c));
    case VM_CLOSURE: /* each upvalue is searched among those of the frame */
        return (uint64_t)(vm->top - vm->base) * 2 * LUAI_MAXUPVALUES;
    default:
        return 0;
    }
}

/* Calls, returns and `...` copy or clear up to a frame of values. */
static void before_instruction(lua_State *L, lua_Debug *unused)
{
    struct sandbox *s = sandbox_of(L);
    uint64_t n_values = (uint64_t)(s->vm->top - s->vm->base);

    s->rehash_cost = 0;
    charge(s, COST_INSTRUCTION + 2 * n_values + operands_cost(L, s, s->vm->pc[-1]));
}

static bool enter(struct sandbox *s, lua_CFunction body)
{
    lua_State *L;

    if (setjmp(s->exit))
        return false;
    L = lua_newstate(allocate, s);
    lua_gc(L, LUA_GCSTOP, 0);
    s->vm = (const struct vm *)L;
    s->n_strings = s->vm->strings->n;
    lua_sethook(L, before_instruction, LUA_MASKCOUNT, 1);
    if (lua_cpcall(L, body, NULL) != 0)
        sandbox_abort(s, "returned a value that cannot be converted");
    return !s->out->error;
}

bool sandbox_run(const struct interpreter_input *in, struct resp *out, lua_CFunction body)
{
    struct sandbox s = {.in = in, .out = out, .version = 2, .random = mix_u64(in->seed)};
    size_t old_len = out->buf->len;
    bool has_ended;

    arena_init(&s.arena, SIZE_MAX);
    has_ended = enter(&s, body);
    if (s.limit) {
        out->buf->len = old_len;
        resp_error(out, "ERR the script %s, so it was aborted and wrote nothing", s.limit);
    }
    arena_deinit(&s.arena);
    buf_deinit(&s.args);
    buf_deinit(&s.reply);
    return has_ended;
}

/* No hook runs in the compiler, which is quadratic in names, constants and jumps. Each of those
 * takes a word or the opening of a string. */
bool sandbox_compile(lua_State *L, struct slice source)
{
    uint64_t n_words = 0;
    bool was_in_word = false;

    for (size_t i = 0; i < source.len; i++) {
        uint8_t c = source.data[i];
        bool opens = c == '"' || c == '\'' || c == '[', is_in_word = isalnum(c) || c == '_';

        n_words += opens || (is_in_word && !was_in_word);
        was_in_word = opens || is_in_word;
    }
    sandbox_charge(L, source.len * COST_SOURCE_BYTE);
    if (n_words > WORDS_MAX) {
        lua_pushfstring(L, "a script can have at most %d words, including comments", WORDS_MAX);
        return false;
    }
    sandbox_charge(L, n_words * n_words * 3 / 2);
    if (slice_begins(source, slice_of(LUA_SIGNATURE, 1))) { /* CVE-2015-4335 */
        lua_pushliteral(L, "user_script:1: bytecode is not accepted");
        return false;
    }
    return luaL_loadbuffer(L, (const char *)source.data, source.len, "@user_script") == 0;
}

static const struct vm_value *value_at(lua_State *L, int index)
{
    static const struct vm_value none = {.type = LUA_TNONE};
    const struct vm *vm = (const struct vm *)L;

    if (index > vm->top - vm->base)
        return &none;
    return index > 0 ? vm->base + index - 1 : vm->top + index;
}

void sandbox_charge(lua_State *L, uint64_t cost)
{
    charge(sandbox_of(L), cost);
}

void sandbox_charge_string(lua_State *L, uint64_t len)
{
    sandbox_charge(L, string_cost(sandbox_of(L), len));
}

void sandbox_charge_conversion(lua_State *L, int index, int type)
{
    sandbox_charge(L, conversion_cost(sandbox_of(L), value_at(L, index), type));
}

void sandbox_charge_comparison(lua_State *L, int a, int b)
{
    sandbox_charge(L, comparison_cost(value_at(L, a), value_at(L, b)));
}

void sandbox_charge_lookups(lua_State *L, int table, uint64_t n)
{
    sandbox_charge(L, n * (COST_INSTRUCTION + lookup_cost(value_at(L, table))));
}

void sandbox_charge_write(lua_State *L, int table, int key)
{
    sandbox_charge(L, write_cost(L, 1, value_at(L, table), key ? lua_type(L, key) : LUA_TNUMBER));
}

int sandbox_int(lua_State *L, int index)
{
    sandbox_charge_conversion(L, index, LUA_TNUMBER);
    return luaL_checkint(L, index);
}

uint64_t sandbox_length(lua_State *L, int table)
{
    luaL_checktype(L, table, LUA_TTABLE);
    sandbox_charge(L, length_cost(value_at(L, table)));
    return lua_objlen(L, table);
}

/* The index of the key in the table's array part, or else the size of that part. */
static int array_index(const struct vm_table *table, const struct vm_value *key)
{
    if (key->type == LUA_TNUMBER && key->number >= 1 && key->number <= table->n_array_slots &&
        key->number == floor(key->number))
        return (int)key->number;
    return table->n_array_slots;
}

bool sandbox_next(lua_State *L, int table)
{
    const struct vm_table *t = value_at(L, table)->table;
    int from = lua_isnil(L, -1) ? 0 : array_index(t, value_at(L, -1));
    bool has_more;

    sandbox_charge_lookups(L, table, 1);
    has_more = lua_next(L, table);
    /* It has skipped the empty slots between the two keys. */
    sandbox_charge(L, (has_more ? array_index(t, value_at(L, -2)) : t->n_array_slots) - from);
    return has_more;
}

void sandbox_push(lua_State *L, struct slice bytes)
{
    sandbox_charge_string(L, bytes.len);
    lua_pushlstring(L, bytes.len ? (const char *)bytes.data : "", bytes.len);
}

struct slice sandbox_text(lua_State *L, int index)
{
    struct slice text = {0};

    sandbox_charge_conversion(L, index, LUA_TSTRING);
    text.data = (const uint8_t *)lua_tolstring(L, index, &text.len);
    sandbox_charge(L, COST_INSTRUCTION + text.len); /* for the caller's copy */
    return text;
}

bool sandbox_field(lua_State *L, const char *name, int type)
{
    if (!lua_istable(L, -1))
        return false;
    sandbox_charge_lookups(L, -1, 1);
    sandbox_push(L, slice_str(name));
    lua_rawget(L, -2);
    if (lua_type(L, -1) == type)
        return true;
    lua_pop(L, 1);
    return false;
}
