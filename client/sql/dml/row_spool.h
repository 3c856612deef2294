/* row_spool: holds the rows that a statement has found until they are written.
 *
 * All rows are added first, and then taken once, in no particular order. Memory holds one chunk of
 * them, and the others wait in a temporary file.
 */
#ifndef QUOIT_CLIENT_SQL_DML_ROW_SPOOL_H
#define QUOIT_CLIENT_SQL_DML_ROW_SPOOL_H

#include "client/sql/temp_vfs.h"
#include "proto/base/slice.h"

#define ROW_SPOOL_CHUNK_BYTES (8u << 20) /* some 200,000 rows need no disk */

struct spooled_row {
    struct slice key, sort;
    struct slice digest;   /* of the value that was evaluated */
    struct slice assigned; /* of assignments_pack */
    size_t value_bytes;    /* of that value */
};

/* Zeroed at first, but for disk.bytes_max. */
struct row_spool {
    struct buf chunk;
    size_t taken_bytes; /* of the chunk */
    struct temp_vfs disk;
    struct temp_file file; /* each chunk, followed by its size */
};

void row_spool_deinit(struct row_spool *s);

/* These two return 0, -ERR_NO_MEMORY, or -ERR_IO, which temp_vfs_failure explains. */
int row_spool_add(struct row_spool *s, const struct spooled_row *row);
/* If the chunk is used up, replaces it with another, if any. That ends the life of its rows. */
int row_spool_refill(struct row_spool *s);
/* False: the chunk is used up. */
bool row_spool_take(struct row_spool *s, struct spooled_row *ret);

#endif
