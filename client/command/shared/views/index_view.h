/* index_view: prints indexes as a table, as sentences and as JSON. */
#ifndef QUOIT_CLIENT_INDEX_VIEW_H
#define QUOIT_CLIENT_INDEX_VIEW_H

#include "client/command/shared/cli/cli.h"

/* The index of a bucket that has this name, or NULL. */
const struct quoit_index *index_find(const struct quoit_indexes *told, uint32_t bucket,
                                     const char *name);
/* "local" or "global" */
const char *index_kind(const struct quoit_index *index);
/* Its fields and its order: "_key, .status order by .created". */
struct text index_definition(const struct quoit_index *index);
/* The names of a bucket's indexes, as a JSON array. */
json_t *index_names_json(const struct quoit_indexes *told, uint32_t bucket);
/* "the index by_age", "the indexes by_age, by_mail" */
struct text index_names(const struct quoit_indexes *told);

json_t *index_json(const struct quoit_index *index);
/* Prints one row for each index. */
void index_print_table(const struct quoit_indexes *told);
/* Prints all that is known of one. */
void index_print(const struct quoit_index *index);

#endif
