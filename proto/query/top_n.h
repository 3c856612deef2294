/* top_n: keeps the first rows in a program's order, up to its limit (ORDER BY ... LIMIT). Used by
 * partial_result.h. Pure.
 *
 * An entry is a sequence of packed values: the tie-breakers, and then a row.
 */
#ifndef QUOIT_PROTO_QUERY_TOP_N_H
#define QUOIT_PROTO_QUERY_TOP_N_H

#include "proto/query/program.h"

struct top_n_entry;

struct top_n {
    const struct program *program;
    size_t n_ties;
    /* In any order until there are as many as the limit; then a heap with the last row on top. */
    struct top_n_entry **entries;
    size_t n, cap;
    size_t bytes; /* the memory of the entries */
};

void top_n_deinit(struct top_n *r);
/* Copies an entry, if it is among the first. 0 or -ERR_NO_MEMORY. */
int top_n_add(struct top_n *r, struct slice entry);
/* Nothing can be added afterwards. */
void top_n_sort(struct top_n *r);
struct slice top_n_entry(const struct top_n *r, size_t i);
struct slice top_n_row(const struct top_n *r, size_t i);

#endif
