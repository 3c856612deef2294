/* long_numbers: the numbers in JSON texts that SQLite rounds when it extracts them. Pure. */
#ifndef QUOIT_CLIENT_SQL_LONG_NUMBERS_H
#define QUOIT_CLIENT_SQL_LONG_NUMBERS_H

#include "proto/query/datum.h"

/* Zeroed: empty. */
struct long_numbers {
    double *sorted;
    size_t n, cap;
    bool is_full; /* some were not kept, so any real may be one of them */
};

void long_numbers_deinit(struct long_numbers *set);
void long_numbers_clear(struct long_numbers *set);
/* Adds those of a text, which need not be valid. It is cheap if the text has none. */
void long_numbers_add(struct long_numbers *set, struct slice json);
/* True if SQLite may have read one of them as *real, which then becomes the nearest double. */
bool long_numbers_find(const struct long_numbers *set, double *real);

#endif
