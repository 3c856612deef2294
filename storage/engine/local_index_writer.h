/* local_index_writer: keeps local index entries consistent with their records, within one
 * transaction of the apply thread.
 *
 * Only the marks in the data file determine which indexes are maintained, and how far. So in every
 * snapshot and after every crash, the records that a mark covers have their entries, whatever
 * definitions the store has received since. A surplus entry is harmless: that of a damaged record
 * may stay as long as its index does.
 */
#ifndef QUOIT_STORAGE_LOCAL_INDEX_WRITER_H
#define QUOIT_STORAGE_LOCAL_INDEX_WRITER_H

#include "storage/lmdb/store_lmdb_local_index.h"
#include "storage/runs/layers_txn.h"

/* Zeroed: ready. It serves one transaction after the other. */
struct local_index_writer {
    struct layers_txn *txn;         /* NULL: the present transaction has not needed it */
    struct local_index_marks marks; /* as in that transaction */
    int rc;                         /* the first LMDB code that was not 0; later calls do nothing */
};

/* Reads the marks, unless this transaction has. */
void local_index_writer_open(struct local_index_writer *w, struct layers_txn *txn);
/* Call before a record changes from old to new; either may be STATE_NONE. */
void local_index_writer_change(struct local_index_writer *w, struct layers_txn *txn,
                               uint32_t bucket, struct slice store_key, const struct state *old,
                               const struct state *new);
/* Adds the entry of a record to one of w->marks. state NULL: the record is damaged. */
void local_index_writer_add(struct local_index_writer *w, struct local_index_mark *mark,
                            struct slice store_key, const struct state *state);
/* Call before each transaction ends. rc: the result of its other work. Writes the marks that have
 * changed, and returns the first failure of all. */
int local_index_writer_close(struct local_index_writer *w, int rc);

#endif
