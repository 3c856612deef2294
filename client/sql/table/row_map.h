/* row_map: a multimap from keys to rows, for the inner side of a join.
 *
 * It is a hash table while all maps of the statement fit their memory. The one that passes the
 * limit moves to an indexed table of the spill database. Functions that return int return a failure
 * as in run.h.
 */
#ifndef QUOIT_CLIENT_SQL_TABLE_ROW_MAP_H
#define QUOIT_CLIENT_SQL_TABLE_ROW_MAP_H

#include "client/sql/run.h"

/* With the page caches of two connections, a statement caches 64 MiB. */
#define ROW_MAPS_BYTES_MAX ((size_t)32 << 20)

/* What the maps of a statement share. */
struct row_maps {
    struct sql_run *run;
    uint64_t seed; /* users control the keys, so the hash is keyed */
    size_t bytes, bytes_max;
    unsigned n_spilled;
};

/* Zeroed, with `all` set: empty. */
struct row_map {
    struct row_maps *all;
    struct arena arena;
    struct row_map_key **slots; /* open addressing; at most half are used */
    size_t n_keys, n_slots, bytes;
    const struct row_map_row *next;

    sqlite3 *db; /* NULL: it has not spilled */
    unsigned number;
    sqlite3_stmt *insert, *select;
    int step;      /* the latest outcome of `select` */
    bool is_given; /* its row has been returned */
};

/* Leaves it empty. */
void row_map_clear(struct row_map *m);
/* Copies both, and ends the rows of the latest seek. An empty row only makes the key known. */
int row_map_add(struct row_map *m, struct slice key, struct slice row);
/* 0, or QUOIT_NOT_FOUND if the key is unknown. */
int row_map_seek(struct row_map *m, struct slice key);
/* 0 with that key's next row, oldest first and valid until the next call; or QUOIT_END. */
int row_map_next(struct row_map *m, struct slice *ret);

#endif
