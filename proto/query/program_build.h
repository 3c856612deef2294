/* program_build: writes the bytes of a program. Pure; it copies what it is given.
 *
 * For `SELECT city, count(*) WHERE age > 30 AND NOT gone = true GROUP BY city`:
 *
 *     item(PATH, city) item(COUNT_ALL) test(GT, age, 30) test(EQ, gone, true) logic(NOT) logic(AND)
 *     group(city) finish
 *
 * Only calls of one kind have an order. A call that returns false has set `why`; all later calls
 * then fail too.
 */
#ifndef QUOIT_PROTO_QUERY_PROGRAM_BUILD_H
#define QUOIT_PROTO_QUERY_PROGRAM_BUILD_H

#include "proto/query/program.h"

struct program_builder {
    const char *why; /* a static sentence for the user, such as the limit that was passed */
    uint64_t limit;  /* the caller may set it; PROGRAM_NO_LIMIT at first */
    bool is_full;    /* `why` is a limit on the constants */

    uint8_t n_paths, n_instructions, n_items, n_groups, n_orders;
    size_t n_constants, constant_bytes, code_bytes;
    struct path paths[LIMIT_PROGRAM_PATHS];
    uint8_t code[4 * PROGRAM_INSTRUCTIONS_MAX + PROGRAM_CONSTANT_BYTES_MAX];
    struct program_item items[PROGRAM_ITEMS_MAX];
    uint8_t groups[LIMIT_PROGRAM_PATHS], group_functions[LIMIT_PROGRAM_PATHS];
    struct program_order orders[PROGRAM_ORDERS_MAX];
};

void program_build_init(struct program_builder *b);
/* Begins with the paths of a program, and with_output also with all else but its condition. */
void program_build_like(struct program_builder *b, const struct program *p, bool with_output);

/* Sorts constants, and moves the distinct ones to the front. Returns their number. */
size_t program_sort_list(struct datum *constants, size_t n);
/* The constants of PROGRAM_IN may come in any order and repeat; see program_sort_list. */
bool program_build_test(struct program_builder *b, enum program_op op, struct slice path,
                        struct datum *constants, size_t n_constants);
bool program_build_logic(struct program_builder *b, enum program_op op);
/* The path is ignored for a kind that has none. */
bool program_build_item(struct program_builder *b, enum program_item_kind kind, struct slice path);
/* These two take a function of scalar.h. Such an item must also be a group. */
bool program_build_item_of(struct program_builder *b, uint8_t function, struct slice path);
bool program_build_group_of(struct program_builder *b, uint8_t function, struct slice path);
/* By the index of an item. To order by what is not shown, add it as a last item. */
bool program_build_order(struct program_builder *b, size_t item, bool is_descending);

/* Appends bytes that program_read accepts. 0, -ERR_NO_MEMORY, or -ERR_BAD_REQUEST with `why`. */
int program_build_finish(struct program_builder *b, struct buf *out);
/* The same into an arena. */
int program_build_keep(struct program_builder *b, struct arena *arena, struct slice *ret);

#endif
