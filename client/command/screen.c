/* screen: see screen.h. */
#include "client/command/screen.h"

#include <assert.h>
#include <stdarg.h>

#include "client/command/text/text.h"

/* Of a row or a sentence: room for a key with every byte escaped, or two sentences of a node. */
#define LINE_BYTES 4096

static bool is_last(const struct table *t, size_t i)
{
    return i + 1 == TABLE_COLUMNS_MAX || !t->columns[i + 1].title;
}

/* The last column takes the rest of the row. */
static int cell_bytes(const struct table *t, size_t i, const char *cell)
{
    return (int)strcspn(cell, is_last(t, i) ? "" : "\t");
}

/* Bytes of a cell that take no column: all but the first of each character. */
static int hidden_bytes(const char *cell, int n)
{
    int n_hidden = 0;

    for (int i = 0; i < n && cell[i]; i++)
        n_hidden += ((unsigned char)cell[i] & 0xc0) == 0x80;
    return n_hidden;
}

static void print_cell(const struct table *t, size_t i, const char *cell, int n, bool ends_line)
{
    const struct column *c = &t->columns[i];
    int width;

    assert(c->title); /* a table has at least one column */
    width = c->width > (int)strlen(c->title) ? c->width : (int)strlen(c->title);
    width += hidden_bytes(cell, n);
    if (i > 0)
        fputs(c->flags & COLUMN_CLOSE ? " " : "  ", stdout);
    if (!(c->flags & COLUMN_RIGHT))
        width = ends_line ? 0 : -width;
    printf("%*.*s%s", width, n, cell, ends_line ? "\n" : "");
}

static void print_row(const struct table *t, const char *cell)
{
    for (size_t i = 0;; i++) {
        int n = cell_bytes(t, i, cell), most = t->columns[i].width_max;

        if (most) /* text_shown always leaves room for "...", also for a cell that fits */
            print_cell(t, i, text_shown(slice_of(cell, n), n > most ? most + 1 : TEXT_BYTES).s,
                       most, !cell[n]);
        else
            print_cell(t, i, cell, n, !cell[n]);
        if (!cell[n])
            return;
        cell += n + 1;
    }
}

static void grow(struct table *t, const char *cell)
{
    for (size_t i = 0; *cell; i++) {
        struct column *c = &t->columns[i];
        int n = cell_bytes(t, i, cell),
            width = c->width_max && n > c->width_max ? c->width_max : n - hidden_bytes(cell, n);

        if (c->flags & COLUMN_GROWS && width > c->width)
            c->width = width;
        cell += n + (cell[n] == '\t');
    }
}

void table_row(struct table *t, const char *format, ...)
{
    char row[LINE_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(row, sizeof(row), format, args);
    va_end(args);
    grow(t, row);
    if (buf_append(&t->rows, row, strlen(row) + 1) < 0)
        print_row(t, row); /* without memory it comes too early, but it is not lost */
}

void table_print(struct table *t)
{
    const char *rows = (const char *)t->rows.data;

    for (size_t i = 0; i < TABLE_COLUMNS_MAX && t->columns[i].title; i++)
        print_cell(t, i, t->columns[i].title, SCREEN_COLUMNS, is_last(t, i));
    for (size_t at = 0; at < t->rows.len; at += strlen(rows + at) + 1)
        print_row(t, rows + at);
    buf_deinit(&t->rows);
}

void screen_words_to(FILE *to, const char *label, int indent, const char *text)
{
    int column = indent;

    fprintf(to, "%-*s", indent, label);
    while (*text) {
        int len = (int)strcspn(text, " ");

        if (column > indent && column + 1 + len > SCREEN_COLUMNS) {
            fprintf(to, "\n%*s", indent, "");
            column = indent;
        } else if (column > indent) {
            fputc(' ', to);
            column++;
        }
        fprintf(to, "%.*s", len, text);
        column += len;
        text += len + (text[len] == ' ');
    }
    fputc('\n', to);
}

void screen_words(const char *label, int indent, const char *format, ...)
{
    char text[LINE_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    screen_words_to(stdout, label, indent, text);
}
