/* grid: the rows of a query as a table for people. Pure.
 *
 * A result may have no end, so only its first rows are held, and decide the widths of the columns.
 * A later cell that is wider pushes the rest of its row aside. A column whose first rows have only
 * numbers and NULL stands at the right. Cells are escaped as by text_shown, which cuts very long
 * ones.
 */
#ifndef QUOIT_CLIENT_GRID_H
#define QUOIT_CLIENT_GRID_H

#include "client/quoit.h"
#include "proto/slice.h"

struct grid_column;

/* All zero is empty. */
struct grid {
    struct grid_column *columns;
    size_t n_columns;
    struct buf held; /* cells, each ended by a 0 */
    bool is_fixed;   /* the widths are decided, and no row is held any more */
};

/* `names` is NULL for a table without a heading. All functions return 0 or -ERR_NO_MEMORY. */
int grid_init(struct grid *g, const char *const *names, size_t n_columns);
void grid_deinit(struct grid *g);

/* Holds the row, or appends it to `out`, behind those that were held. */
int grid_add(struct grid *g, const struct quoit_value *row, struct buf *out);
/* Decides the widths now, and appends what is held. */
int grid_release(struct grid *g, struct buf *out);

#endif
