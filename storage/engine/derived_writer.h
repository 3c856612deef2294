/* derived_writer: keeps the entries of indexes in step with their records, within one transaction
 * of the apply thread.
 *
 * The marks in the data file alone say which indexes are kept, and how far. So in every snapshot,
 * and after every crash, the records that a mark covers have their entries, whatever the store has
 * been told meanwhile. An entry too many does no harm: that of a damaged record may stay for as
 * long as its index. */
#ifndef QUOIT_STORAGE_DERIVED_WRITER_H
#define QUOIT_STORAGE_DERIVED_WRITER_H

#include "storage/lmdb/store_lmdb_derived.h"

/* Zeroed: ready. It serves one transaction after the other. */
struct derived_writer {
    struct lmdb_txn *txn;       /* NULL: the present transaction has not needed it */
    struct derived_marks marks; /* as in that transaction */
    int rc;                     /* the first LMDB code that was not 0; later calls do nothing */
};

/* Reads the marks, unless this transaction has. */
void derived_writer_open(struct derived_writer *w, struct lmdb_txn *txn);
/* Call before a record changes from old to new; either may be STATE_NONE. */
void derived_writer_change(struct derived_writer *w, struct lmdb_txn *txn, uint32_t bucket,
                           struct slice store_key, const struct state *old,
                           const struct state *new);
/* Adds the entry of a record to one of w->marks. state NULL: the record is damaged. */
void derived_writer_add(struct derived_writer *w, struct derived_mark *mark, struct slice store_key,
                        const struct state *state);
/* Call before each transaction ends. rc: the result of its other work. Writes the marks that have
 * changed, and returns the first failure of all. */
int derived_writer_close(struct derived_writer *w, int rc);

#endif
