/* program_build: collects the parts of a program, and serializes them; see program_build.h.
 *
 * It has error messages for mistakes that a user can make, and relies on program_read for all other
 * checks.
 */
#include "proto/query/program_build.h"

#include "proto/base/bytes.h"
#include "proto/base/err.h"
#include "proto/query/row_codec.h"
#include "proto/query/scalar.h"

#include <stdlib.h>

_Static_assert(LIMIT_PROGRAM_PATHS == 16 && PROGRAM_INSTRUCTIONS_MAX == 64 &&
                   PROGRAM_CONSTANTS_MAX == 1024 && PROGRAM_CONSTANT_BYTES_MAX == 4096 &&
                   PROGRAM_ITEMS_MAX == 32 && PROGRAM_ORDERS_MAX == 8,
               "the sentences name the limits");

void program_build_init(struct program_builder *b)
{
    *b = (struct program_builder){.limit = PROGRAM_NO_LIMIT};
}

/* Returns whether all is still well. The first failure keeps its sentence. */
static bool require(struct program_builder *b, bool holds, const char *why)
{
    if (!holds && !b->why)
        b->why = why;
    return !b->why;
}

static bool add_path(struct program_builder *b, struct slice path, uint8_t *ret)
{
    uint8_t i = 0;

    while (i < b->n_paths && !slice_equal(path_slice(&b->paths[i]), path))
        i++;
    if (!require(b, path_is_sound(path), "a path is malformed") ||
        !require(b, i < LIMIT_PROGRAM_PATHS, "a query can name at most 16 different fields"))
        return false;
    if (i == b->n_paths) {
        b->paths[b->n_paths++].len = (uint16_t)path.len;
        slice_put(b->paths[i].bytes, path);
    }
    *ret = i;
    return true;
}

void program_build_like(struct program_builder *b, const struct program *p, bool with_output)
{
    uint8_t index;

    program_build_init(b);
    for (size_t i = 0; i < p->n_paths; i++)
        add_path(b, p->paths[i], &index);
    if (!with_output)
        return;
    b->n_items = p->n_items;
    b->n_groups = p->n_groups;
    b->n_orders = p->n_orders;
    b->limit = p->limit;
    memcpy(b->items, p->items, sizeof(b->items));
    memcpy(b->groups, p->groups, sizeof(b->groups));
    memcpy(b->group_functions, p->group_functions, sizeof(b->group_functions));
    memcpy(b->orders, p->orders, sizeof(b->orders));
}

bool program_build_logic(struct program_builder *b, enum program_op op)
{
    if (!require(b, b->n_instructions < PROGRAM_INSTRUCTIONS_MAX,
                 "a condition can have at most 64 parts, AND, OR and NOT included; a list after "
                 "IN is one part"))
        return false;
    b->n_instructions++;
    b->code[b->code_bytes++] = (uint8_t)op;
    return true;
}

static int by_order(const void *a, const void *b)
{
    return datum_compare(a, b);
}

size_t program_sort_list(struct datum *constants, size_t n)
{
    size_t n_distinct = n > 0;

    if (n > 1)
        qsort(constants, n, sizeof(*constants), by_order);
    for (size_t i = 1; i < n; i++)
        if (datum_compare(&constants[n_distinct - 1], &constants[i]) != 0)
            constants[n_distinct++] = constants[i];
    return n_distinct;
}

static bool add_constant(struct program_builder *b, const struct datum *constant)
{
    size_t len = row_datum_bytes(constant);

    if (!require(b, constant->type <= DATUM_STRING, "an array or object cannot be a constant"))
        return false;
    b->is_full =
        !require(b, b->n_constants < PROGRAM_CONSTANTS_MAX,
                 "a query can have at most 1024 constants: divide it into several") ||
        !require(b, len <= PROGRAM_CONSTANT_BYTES_MAX - b->constant_bytes,
                 "the constants of a query can take at most 4 KiB: divide it into several");
    if (b->is_full)
        return false;
    row_put(b->code + b->code_bytes, constant);
    b->n_constants++;
    b->constant_bytes += len;
    b->code_bytes += len;
    return true;
}

bool program_build_test(struct program_builder *b, enum program_op op, struct slice path,
                        struct datum *constants, size_t n_constants)
{
    size_t n_before = b->n_constants;
    uint8_t index, *head;

    if (!add_path(b, path, &index) || !program_build_logic(b, op))
        return false;
    head = b->code + b->code_bytes;
    b->code_bytes += 3;
    if (op == PROGRAM_IN)
        n_constants = program_sort_list(constants, n_constants);
    for (size_t i = 0; i < n_constants; i++) {
        if (!add_constant(b, &constants[i]))
            return false;
    }
    head[0] = index;
    bytes_put_be(head + 1, b->n_constants - n_before, 2);
    return true;
}

bool program_build_item(struct program_builder *b, enum program_item_kind kind, struct slice path)
{
    struct program_item item = {.kind = (uint8_t)kind};

    if (!require(b, b->n_items < PROGRAM_ITEMS_MAX, "a query can have at most 32 columns") ||
        (program_item_has_path(kind) && !add_path(b, path, &item.path)))
        return false;
    b->items[b->n_items++] = item;
    return true;
}

bool program_build_item_of(struct program_builder *b, uint8_t function, struct slice path)
{
    if (!program_build_item(b, ITEM_PATH, path))
        return false;
    b->items[b->n_items - 1].function = function;
    return true;
}

bool program_build_group_of(struct program_builder *b, uint8_t function, struct slice path)
{
    uint8_t index;

    if (!add_path(b, path, &index))
        return false;
    for (size_t i = 0; i < b->n_groups; i++)
        if (b->groups[i] == index && b->group_functions[i] == function)
            return true;
    if (!require(b, b->n_groups < LIMIT_PROGRAM_PATHS, "GROUP BY takes at most 16 fields"))
        return false;
    b->groups[b->n_groups] = index;
    b->group_functions[b->n_groups++] = function;
    return true;
}

bool program_build_order(struct program_builder *b, size_t item, bool is_descending)
{
    if (!require(b, b->n_orders < PROGRAM_ORDERS_MAX, "ORDER BY can name at most 8 columns") ||
        !require(b, item < PROGRAM_ITEMS_MAX, "ORDER BY names no column"))
        return false;
    b->orders[b->n_orders++] = (struct program_order){(uint8_t)item, is_descending};
    return true;
}

static bool check_groups(struct program_builder *b)
{
    bool is_grouped = b->n_groups > 0, has_loose = b->n_items == 0;

    for (size_t i = 0; i < b->n_items; i++) {
        const struct program_item *item = &b->items[i];

        is_grouped |= item->kind >= ITEM_COUNT_ALL;
        has_loose |= item->kind == ITEM_STORED ||
                     (item->kind == ITEM_PATH && !memchr(b->groups, item->path, b->n_groups));
    }
    return require(
        b, !is_grouped || !has_loose,
        "with count, sum, min, max, avg or GROUP BY, each plain column must be named in GROUP BY");
}

static uint8_t *put_program(const struct program_builder *b, uint8_t *to)
{
    bool has_functions = false;

    for (size_t i = 0; i < b->n_items; i++)
        has_functions |= b->items[i].function != SCALAR_NONE;
    for (size_t i = 0; i < b->n_groups; i++)
        has_functions |= b->group_functions[i] != SCALAR_NONE;
    *to++ = has_functions ? PROGRAM_FORMAT_FUNCTIONS : PROGRAM_FORMAT;
    *to++ = b->n_paths;
    for (size_t i = 0; i < b->n_paths; i++) {
        bytes_put_be(to, b->paths[i].len, 2);
        to = slice_put(to + 2, path_slice(&b->paths[i]));
    }
    *to++ = b->n_instructions;
    to = slice_put(to, slice_of(b->code, b->code_bytes));
    *to++ = b->n_items;
    for (size_t i = 0; i < b->n_items; i++) {
        *to++ = b->items[i].kind;
        *to++ = b->items[i].path;
        if (has_functions)
            *to++ = b->items[i].function;
    }
    *to++ = b->n_groups;
    for (size_t i = 0; i < b->n_groups; i++) {
        *to++ = b->groups[i];
        if (has_functions)
            *to++ = b->group_functions[i];
    }
    *to++ = b->n_orders;
    for (size_t i = 0; i < b->n_orders; i++) {
        *to++ = b->orders[i].item;
        *to++ = b->orders[i].is_descending;
    }
    bytes_put_be(to, b->limit, 8);
    return to + 8;
}

int program_build_finish(struct program_builder *b, struct buf *out)
{
    uint8_t bytes[LIMIT_PROGRAM_BYTES];
    struct program checked;
    struct slice program;

    if (!check_groups(b))
        return -ERR_BAD_REQUEST;
    program = slice_of(bytes, (size_t)(put_program(b, bytes) - bytes));
    if (!require(b, program_read(program, &checked), "the parts of the query do not fit together"))
        return -ERR_BAD_REQUEST;
    return buf_append_slice(out, program);
}

int program_build_keep(struct program_builder *b, struct arena *arena, struct slice *ret)
{
    struct buf bytes = {0};
    int e = program_build_finish(b, &bytes);
    uint8_t *to = e < 0 ? NULL : arena_alloc(arena, bytes.len);

    if (to)
        *ret = slice_keep(&to, buf_slice(&bytes));
    buf_deinit(&bytes);
    return e < 0 || to ? e : -ERR_NO_MEMORY;
}
