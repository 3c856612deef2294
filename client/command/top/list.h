/* list: a sortable, scrollable table with one selected row.
 *
 * A `struct list_kind` defines the rows; a `struct list` holds the UI state. The rows are rebuilt
 * for each frame. The selection follows its row when the order changes.
 */
#ifndef QUOIT_CLIENT_LIST_H
#define QUOIT_CLIENT_LIST_H

#include "client/command/top/poller.h"
#include "client/command/top/terminal.h"

#define LIST_COLUMNS_MAX 14
#define LIST_CELL_BYTES 256 /* the details have the whole of a longer text */

enum list_flag {
    LIST_FIGURE = 0, /* stands right, and sorts by its figure, the highest first */
    LIST_WORDS = 1,  /* stands left, sorts by its text, and grows if there is room */
    LIST_EXTRA = 2,  /* is left out if there is no room */
    LIST_BAR = 4 /* the last column: its figure as a bar in the room left; the highest fills it */
};

struct list_column {
    const char *title;
    int width; /* the least */
    unsigned flags;
    enum quoit_ranking ranking; /* what the nodes choose the rows by while it is sorted by this */
};

struct list_row {
    uint64_t id;      /* the same in every answer; see list_identify */
    enum style alarm; /* rows with STYLE_BAD stand first, then those with STYLE_WARNING */
    int n_cells;
    uint64_t figures[LIST_COLUMNS_MAX];
    char cells[LIST_COLUMNS_MAX][LIST_CELL_BYTES];
};

struct list_kind {
    const char *name;
    struct list_column columns[LIST_COLUMNS_MAX];
    int first_sort; /* a column */
    size_t (*count)(const struct poller *f);
    void (*fill)(const struct poller *f, size_t i, struct list_row *row);
    /* Adds the details of row i with text_pane_line. */
    void (*describe)(const struct poller *f, size_t i, struct buf *pane);
    uint32_t part;     /* of the activity, that has the rows; 0: the status has them */
    const char *empty; /* stands in the place of no rows */
};

struct list {
    const struct list_kind *kind;
    int sort; /* a column */
    bool is_reversed;
    int at, first; /* places in the order: of the chosen row, and of the first on the screen */
    bool is_held;  /* the user has chosen the row `id`; else the choice stays at its place */
    uint64_t id;
    int n_rows, n_drawn; /* of the last picture */
    unsigned left_out;   /* a bit for each column that the last picture had no room for */
};

/* For `fill`: the next cell, and bytes that tell the row from the others. */
void list_cell(struct list_row *row, uint64_t figure, const char *text);
void list_blank(struct list_row *row, int n_cells); /* of figures that are not known */
void list_identify(struct list_row *row, const void *bytes, size_t n);

/* Draws the titles and the rows that fit, and moves the pen behind them. */
void list_draw(struct list *l, const struct poller *f, struct pen *pen, bool shows_choice);
/* Chooses the row that is n places further down, or the nearest. False: there are no rows. */
bool list_move(struct list *l, const struct poller *f, int n);
/* Sorts by the next column on the screen to the right (1) or left (-1). */
void list_sort_next(struct list *l, int step);
/* Replaces the pane by the details of the row `id`. False: it is gone, and the pane is kept. */
bool list_describe(const struct list *l, const struct poller *f, struct buf *pane);

#endif
