/* lua_layout: the leading fields of Lua 5.1's private structures, and its instruction format.
 *
 * The public API does not tell which instruction is next, or how large a hash table is, and
 * lua_sandbox.c needs both to bound the cost of an instruction. It only reads them. Lua 5.1.5 is
 * the final release of its line, and the build accepts no other.
 */
#ifndef QUOIT_CORE_REDIS_LUA_LAYOUT_H
#define QUOIT_CORE_REDIS_LUA_LAYOUT_H

#include <stddef.h>
#include <stdint.h>

struct vm_string {
    const struct vm_string *next; /* in its hash chain */
    uint8_t unused[8];
    size_t len;
};

struct vm_table {
    const void *next;
    uint8_t unused[3], log2_hash_slots;
    const void *metatable, *unused_pointers[4];
    int n_array_slots;
};

struct vm_prototype {
    const void *unused[2];
    const struct vm_value *constants;
};

struct vm_function {
    const void *unused[4];
    const struct vm_prototype *prototype;
};

struct vm_value {
    union {
        double number;
        const struct vm_string *string;
        const struct vm_table *table;
        const struct vm_function *function;
    };
    int type;
};

struct vm_frame {
    const struct vm_value *base, *function;
};

struct vm_strings {
    const void *chains;
    uint32_t n;
};

/* A lua_State. */
struct vm {
    const void *unused[2];
    const struct vm_value *top, *base;
    const struct vm_strings *strings;
    const struct vm_frame *frame;
    const uint32_t *pc; /* in a hook, one past the instruction that is about to run */
};

_Static_assert(sizeof(void *) == 8, "the layout is that of 64-bit systems");

#define VM_OPCODE(instruction) ((instruction) % 64)
#define VM_A(instruction) (((instruction) >> 6) % 256)
#define VM_C(instruction) (((instruction) >> 14) % 512)
#define VM_B(instruction) ((instruction) >> 23)
/* Operands below this are registers. */
#define VM_FIRST_CONSTANT 256u

/* The instructions whose cost depends on their operands. */
enum vm_opcode {
    VM_GETTABLE = 6,
    VM_SETGLOBAL = 7,
    VM_SETTABLE = 9,
    VM_SELF = 11,
    VM_ADD = 12,
    VM_POW = 17,
    VM_UNM = 18,
    VM_LEN = 20,
    VM_CONCAT = 21,
    VM_LT = 24,
    VM_LE = 25,
    VM_FORPREP = 32,
    VM_SETLIST = 34,
    VM_CLOSURE = 36
};

#endif
