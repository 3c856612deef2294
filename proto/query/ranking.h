/* ranking: the first rows in the order of a program, up to its limit; a part of fold.h. Pure.
 *
 * An entry is packed data: some that break ties, and then a row.
 */
#ifndef QUOIT_PROTO_QUERY_RANKING_H
#define QUOIT_PROTO_QUERY_RANKING_H

#include "proto/query/program.h"

struct ranking_entry;

struct ranking {
    const struct program *program;
    size_t n_ties;
    /* In any order until there are as many as the limit; then a heap with the last row on top. */
    struct ranking_entry **entries;
    size_t n, cap;
    size_t bytes; /* the memory of the entries */
};

void ranking_deinit(struct ranking *r);
/* Copies an entry, if it is among the first. 0 or -ERR_NO_MEMORY. */
int ranking_add(struct ranking *r, struct slice entry);
/* Nothing can be added afterwards. */
void ranking_sort(struct ranking *r);
struct slice ranking_entry(const struct ranking *r, size_t i);
struct slice ranking_row(const struct ranking *r, size_t i);

#endif
