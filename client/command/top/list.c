/* list: see list.h. */
#include "client/command/top/list.h"

#include <stdio.h>
#include <stdlib.h>

#define MARGIN 2       /* columns for the mark of the chosen row */
#define GAP 2          /* between columns */
#define WORDS_WIDTH 28 /* up to this, words get room before extra columns do */
#define BAR_WIDTH_MAX 30
#define HOT_LINES_FEW 5 /* a list of the activity spends none of so few lines on "1 to 4 of 128" */

/* A row's place in the order. */
struct entry {
    size_t index;
    uint64_t id, figure;
    int urgency;
    char words[LIST_CELL_BYTES];
};

struct order {
    struct entry *entries;
    int n;
    int widest[LIST_COLUMNS_MAX];
    uint64_t bar_max; /* the highest figure of the last column */
};

void list_cell(struct list_row *row, uint64_t figure, const char *text)
{
    row->figures[row->n_cells] = figure;
    text_show(slice_str(text), row->cells[row->n_cells++], LIST_CELL_BYTES);
}

void list_blank(struct list_row *row, int n_cells)
{
    while (n_cells-- > 0)
        list_cell(row, 0, "-");
}

/* FNV-1a */
void list_identify(struct list_row *row, const void *bytes, size_t n)
{
    for (size_t i = 0; i < n; i++)
        row->id = (row->id ^ ((const uint8_t *)bytes)[i]) * 0x100000001b3u;
}

static int n_columns(const struct list *l)
{
    int n = 0;

    while (n < LIST_COLUMNS_MAX && l->kind->columns[n].title)
        n++;
    return n;
}

static void fill(const struct list *l, const struct poller *f, size_t i, struct list_row *ret)
{
    *ret = (struct list_row){.id = 0xcbf29ce484222325u};
    l->kind->fill(f, i, ret);
}

static int clamp(int n, int least, int most)
{
    n = n < most ? n : most;
    return n > least ? n : least;
}

/* ---- the order ----------------------------------------------------------------------------- */

static int compare(const void *a, const void *b, void *ctx)
{
    const struct entry *x = a, *y = b;
    const struct list *l = ctx;
    int r = (x->figure < y->figure) - (x->figure > y->figure);

    if (x->urgency != y->urgency)
        return y->urgency - x->urgency;
    if (l->kind->columns[l->sort].flags & LIST_WORDS)
        r = strverscmp(x->words, y->words);
    if (r == 0)
        r = (x->index > y->index) - (x->index < y->index);
    return l->is_reversed ? -r : r;
}

/* Sorts the rows, and finds the chosen one among them. Without memory there are none. */
static struct order put_in_order(struct list *l, const struct poller *f)
{
    size_t n = l->kind->count(f);
    struct order o = {.entries = calloc(n + 1, sizeof(*o.entries))};
    struct list_row row;

    if (!o.entries || n == 0)
        return o;
    for (size_t i = 0; i < n; i++) {
        struct entry *e = &o.entries[o.n++];

        fill(l, f, i, &row);
        *e = (struct entry){.index = i,
                            .id = row.id,
                            .figure = row.figures[l->sort],
                            .urgency = (row.alarm == STYLE_BAD) * 2 + (row.alarm == STYLE_WARNING)};
        memcpy(e->words, row.cells[l->sort], sizeof(e->words));
        if (row.figures[row.n_cells - 1] > o.bar_max)
            o.bar_max = row.figures[row.n_cells - 1];
        for (int c = 0; c < row.n_cells; c++)
            o.widest[c] = clamp(terminal_columns(row.cells[c]), o.widest[c], INT_MAX);
    }
    qsort_r(o.entries, n, sizeof(*o.entries), compare, l);
    l->at = clamp(l->at, 0, o.n - 1);
    for (int i = 0; l->is_held && o.entries[l->at].id != l->id && i < o.n; i++)
        if (o.entries[i].id == l->id)
            l->at = i;
    return o;
}

bool list_move(struct list *l, const struct poller *f, int n)
{
    struct order o = put_in_order(l, f);

    if (o.n > 0) {
        l->is_held = l->at + n >= 0; /* beyond the top: whichever row is the first */
        l->at = clamp(l->at + n, 0, o.n - 1);
        l->id = o.entries[l->at].id;
    }
    free(o.entries);
    return o.n > 0;
}

void list_sort_next(struct list *l, int step)
{
    int n = n_columns(l);

    for (int i = 0; i < n; i++) {
        l->sort = (l->sort + n + step) % n;
        if (!(l->left_out >> l->sort & 1) && !(l->kind->columns[l->sort].flags & LIST_BAR))
            break;
    }
    l->is_reversed = l->is_held = false;
    l->at = 0;
}

bool list_describe(const struct list *l, const struct poller *f, struct buf *pane)
{
    struct list_row row;

    for (size_t i = 0; i < l->kind->count(f); i++) {
        fill(l, f, i, &row);
        if (row.id == l->id) {
            pane->len = 0;
            l->kind->describe(f, i, pane);
            return true;
        }
    }
    return false;
}

/* ---- the picture --------------------------------------------------------------------------- */

/* Widens the columns that are shown towards their widest cells. Returns the room that is left. */
static int grow(const struct list *l, const struct order *o, int most, int room, int *widths)
{
    for (int c = 0; c < n_columns(l); c++) {
        int wanted = clamp(o->widest[c], 0, most) - widths[c];
        int n = widths[c] > 0 ? clamp(wanted, 0, room) : 0;

        widths[c] += n;
        room -= n;
    }
    return room;
}

/* A column that is left out has the width 0. */
static void lay_out(struct list *l, const struct order *o, int *widths)
{
    const struct list_column *columns = l->kind->columns;
    int room = terminal_width() - MARGIN + GAP - 1, n = n_columns(l); /* 1: for a sort mark */

    for (int c = 0; c < n; c++) {
        if (!(columns[c].flags & (LIST_EXTRA | LIST_BAR)) || c == l->sort) {
            widths[c] = columns[c].width;
            room -= widths[c] + GAP;
        }
    }
    room = grow(l, o, WORDS_WIDTH, room, widths);
    for (int c = 0; c < n; c++) {
        int width = clamp(o->widest[c], columns[c].width, WORDS_WIDTH);

        if (widths[c] == 0 && columns[c].flags & LIST_EXTRA && room >= width + GAP) {
            widths[c] = width;
            room -= width + GAP;
        }
    }
    room = grow(l, o, INT_MAX, room, widths);
    if (n > 0 && columns[n - 1].flags & LIST_BAR && room - GAP >= columns[n - 1].width)
        widths[n - 1] = clamp(room - GAP, 0, BAR_WIDTH_MAX);
    l->left_out = 0;
    for (int c = 0; c < n; c++)
        l->left_out |= (unsigned)(widths[c] == 0) << c;
}

/* Returns the column behind the text. */
static int draw_cell(const struct list_column *column, int y, int x, int width, enum style style,
                     const char *text)
{
    int indent = column->flags & LIST_WORDS ? 0 : clamp(width - terminal_columns(text), 0, width);

    return terminal_put(y, x + indent, width - indent, style, text);
}

static void draw_titles(const struct list *l, int y, const int *widths)
{
    for (int c = 0, x = MARGIN; c < n_columns(l); x += widths[c] ? widths[c] + GAP : 0, c++) {
        const struct list_column *column = &l->kind->columns[c];
        bool rises = l->is_reversed != (bool)(column->flags & LIST_WORDS);
        int end = draw_cell(column, y, x, widths[c], c == l->sort ? STYLE_STRONG : STYLE_FAINT,
                            column->title);

        if (c == l->sort)
            terminal_put(y, end, 1, STYLE_ACCENT, terminal_sort_mark(rises));
    }
}

static void draw_row(const struct list *l, const struct list_row *row, int y, const int *widths,
                     uint64_t bar_max, bool is_chosen)
{
    if (is_chosen)
        terminal_put(y, 0, 1, STYLE_CHOSEN, ">");
    for (int c = 0, x = MARGIN; c < row->n_cells; x += widths[c] ? widths[c] + GAP : 0, c++) {
        const struct list_column *column = &l->kind->columns[c];

        if (column->flags & LIST_BAR) {
            terminal_bar(y, x, widths[c], STYLE_ACCENT,
                         (double)row->figures[c] / (double)(bar_max + 1));
            continue;
        }
        draw_cell(column, y, x, widths[c], row->alarm, row->cells[c]);
        if (is_chosen && widths[c] > 0)
            terminal_restyle(y, x + widths[c] + 1, STYLE_CHOSEN);
    }
}

void list_draw(struct list *l, const struct poller *f, struct pen *pen, bool shows_choice)
{
    struct order o = put_in_order(l, f);
    int widths[LIST_COLUMNS_MAX] = {0}, n_lines = pen->end - pen->y - 1;
    bool is_cut = o.n > n_lines && n_lines > (l->kind->part ? HOT_LINES_FEW : 2);
    struct list_row row;

    n_lines = clamp(n_lines - is_cut, 0, o.n);
    l->first = clamp(clamp(l->first, l->at - n_lines + 1, l->at), 0, o.n - n_lines);
    lay_out(l, &o, widths);
    if (pen->y < pen->end)
        draw_titles(l, pen->y++, widths);
    for (int i = l->first; i < l->first + n_lines; i++) {
        fill(l, f, o.entries[i].index, &row);
        draw_row(l, &row, pen->y++, widths, o.bar_max, shows_choice && i == l->at);
    }
    if (o.n == 0 && pen->y < pen->end)
        terminal_put(pen->y++, MARGIN, INT_MAX, STYLE_FAINT,
                     l->kind->part & ~f->parts_heard ? "Not known yet." : l->kind->empty);
    if (is_cut)
        terminal_put(pen->y++, MARGIN, INT_MAX, STYLE_FAINT,
                     text_format("%s %d to %d of %s%d", l->kind->name, l->first + 1,
                                 l->first + n_lines,
                                 l->kind->part && o.n == POLLER_ROWS ? "the first " : "", o.n)
                         .s);
    l->n_rows = o.n;
    l->n_drawn = n_lines;
    free(o.entries);
}
