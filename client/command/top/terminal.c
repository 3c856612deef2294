/* terminal: see terminal.h. */
#include "client/command/top/terminal.h"

#define NCURSES_WIDECHAR 1
#include <curses.h>
#include <langinfo.h>
#include <locale.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <term.h>
#include <unistd.h>
#include <wchar.h>

#include "proto/base/utf8.h"
#include "proto/text/text.h"

#define ESCAPE_WAIT_MS 30 /* for the rest of an arrow key's bytes; a person does not notice it */
#define EIGHTHS 8         /* of a cell: the steps of Unicode's blocks */

struct wide {
    wchar_t s[TERMINAL_TEXT_BYTES];
    int n;
};

/* ---- taking and giving back ---------------------------------------------------------------- */

static void choose_colours(void)
{
    static const short colours[] = {[STYLE_GOOD] = COLOR_GREEN,
                                    [STYLE_WARNING] = COLOR_YELLOW,
                                    [STYLE_BAD] = COLOR_RED,
                                    [STYLE_ACCENT] = COLOR_CYAN};

    if (getenv("NO_COLOR") || !has_colors() || start_color() == ERR)
        return;
    use_default_colors();
    for (int style = STYLE_GOOD; style <= STYLE_ACCENT; style++)
        init_pair((short)style, colours[style], -1);
}

/* The name of the terminal's description, or NULL if it cannot move its cursor. A server often
 * lacks the description of a new emulator, and those all understand xterm's. Asked before newterm,
 * which leaks memory if it does not know the name. */
static const char *choose_description(void)
{
    const char *names[] = {getenv("TERM"), "xterm", "vt100"};
    int status;

    for (size_t i = 0; names[0] && *names[0] && i < sizeof(names) / sizeof(names[0]); i++) {
        if (setupterm(names[i], STDOUT_FILENO, &status) != OK)
            continue;
        bool can = tigetstr("cup") != NULL;

        del_curterm(cur_term);
        return can ? names[i] : NULL;
    }
    return NULL;
}

/* False if the terminal does not know its size, like a serial console. */
static bool read_size(struct winsize *ret)
{
    return ioctl(STDOUT_FILENO, TIOCGWINSZ, ret) == 0 && ret->ws_row > 0 && ret->ws_col > 0;
}

struct terminal *terminal_open(void)
{
    struct winsize size;
    const char *name;
    SCREEN *screen;

    setlocale(LC_CTYPE, "");
    use_env(false);               /* LINES and COLUMNS do not follow a resize */
    use_tioctl(read_size(&size)); /* ncurses 6.5 would fail at a size of 0 */
    name = choose_description();
    screen = name ? newterm(name, stdout, stdin) : NULL;
    if (!screen)
        return NULL;
    signal(SIGTSTP, SIG_DFL); /* instead of the handler of ncurses */
    raw();
    noecho();
    keypad(stdscr, true);
    nodelay(stdscr, true);
    set_escdelay(ESCAPE_WAIT_MS);
    typeahead(-1);
    curs_set(0);
    choose_colours();
    return (struct terminal *)screen;
}

void terminal_leave(void)
{
    if (!isendwin())
        endwin();
}

void terminal_close(struct terminal *t)
{
    terminal_leave();
    delscreen((SCREEN *)t);
}

void terminal_measure(void)
{
    struct winsize size;

    if (read_size(&size))
        resize_term(size.ws_row, size.ws_col);
    clearok(curscr, true);
}

int terminal_press(void)
{
    static const int keys[][2] = {{ERR, PRESS_NONE},           {'\n', PRESS_ENTER},
                                  {'\r', PRESS_ENTER},         {KEY_ENTER, PRESS_ENTER},
                                  {KEY_BACKSPACE, PRESS_BACK}, {127, PRESS_BACK},
                                  {KEY_UP, PRESS_UP},          {'k', PRESS_UP},
                                  {KEY_DOWN, PRESS_DOWN},      {'j', PRESS_DOWN},
                                  {KEY_LEFT, PRESS_LEFT},      {KEY_BTAB, PRESS_LEFT},
                                  {KEY_RIGHT, PRESS_RIGHT},    {'\t', PRESS_RIGHT},
                                  {KEY_PPAGE, PRESS_PAGE_UP},  {KEY_NPAGE, PRESS_PAGE_DOWN},
                                  {KEY_HOME, PRESS_HOME},      {'g', PRESS_HOME},
                                  {KEY_END, PRESS_END},        {'G', PRESS_END}};
    int key = getch();

    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        if (keys[i][0] == key)
            return keys[i][1];
    return key > 0 && key < 127 ? key : PRESS_OTHER;
}

int terminal_width(void)
{
    return COLS;
}

int terminal_height(void)
{
    return LINES;
}

void terminal_erase(void)
{
    erase();
}

void terminal_show(void)
{
    refresh();
}

/* ---- text ---------------------------------------------------------------------------------- */

static bool has_utf8(void)
{
    return !strcmp(nl_langinfo(CODESET), "UTF-8");
}

/* Escapes what text_show does, and also each character that this locale cannot place. */
static void widen(const char *text, struct wide *ret)
{
    char shown[TERMINAL_TEXT_BYTES];

    text_show(slice_str(text), shown, sizeof(shown));
    ret->n = 0;
    for (struct slice rest = slice_str(shown); rest.len > 0 && ret->n + 5 < TERMINAL_TEXT_BYTES;) {
        uint32_t code;
        size_t n = utf8_read(rest, &code);

        if (n == 1 || (n > 1 && has_utf8() && wcwidth((wchar_t)code) >= (ret->n == 0))) {
            ret->s[ret->n++] = (wchar_t)code;
        } else {
            n = 1;
            ret->n += swprintf(ret->s + ret->n, 5, L"\\x%02x", rest.data[0]);
        }
        rest = slice_from(rest, n);
    }
}

/* How many of the n characters fit into `width` columns. */
static int n_fitting(const wchar_t *s, int n, int width)
{
    int i = 0;

    while (i < n && (width -= wcwidth(s[i])) >= 0)
        i++;
    return i;
}

static attr_t attributes_of(enum style style)
{
    static const attr_t attributes[] = {
        [STYLE_GOOD] = A_BOLD, [STYLE_WARNING] = A_BOLD, [STYLE_BAD] = A_BOLD,
        [STYLE_FAINT] = A_DIM, [STYLE_STRONG] = A_BOLD,  [STYLE_CHOSEN] = A_REVERSE};

    return attributes[style];
}

static short pair_of(enum style style)
{
    return (short)((int)style <= STYLE_ACCENT && COLOR_PAIRS > STYLE_ACCENT ? style : 0);
}

static int put_wide(int y, int x, int width, enum style style, const wchar_t *s, int n)
{
    const wchar_t *ellipsis = has_utf8() ? L"\u2026" : L"...";
    int n_dots = 0, n_drawn;

    width = width < COLS - x ? width : COLS - x;
    if (width <= 0)
        return x;
    if (n_fitting(s, n, width) < n)
        n_dots = (int)wcslen(ellipsis) < width ? (int)wcslen(ellipsis) : width;
    n_drawn = n_fitting(s, n, width - n_dots);
    if (move(y, x) == OK) {
        attr_set(attributes_of(style), pair_of(style), NULL);
        addnwstr(s, n_drawn);
        addnwstr(ellipsis, n_dots);
    }
    return x + wcswidth(s, (size_t)n_drawn) + n_dots;
}

int terminal_columns(const char *text)
{
    struct wide w;

    widen(text, &w);
    return wcswidth(w.s, (size_t)w.n);
}

int terminal_put(int y, int x, int width, enum style style, const char *text)
{
    struct wide w;

    widen(text, &w);
    return put_wide(y, x, width, style, w.s, w.n);
}

/* The characters of the next line: up to the last blank that fits, or else as many as fit. */
static int n_in_line(const wchar_t *s, int n, int width)
{
    int n_most = n_fitting(s, n, width);

    for (int i = n_most; n_most < n && i > 0; i--)
        if (s[i] == L' ')
            return i;
    return n_most > 0 || n == 0 ? n_most : 1;
}

void terminal_words(struct pen *pen, enum style style, const char *label, int indent,
                    const char *text)
{
    struct wide w;
    int at = 0;

    widen(text, &w);
    do {
        int n = n_in_line(w.s + at, w.n - at, COLS - indent);

        if (pen->y >= pen->top && pen->y < pen->end) {
            terminal_put(pen->y, 0, indent, style, at == 0 ? label : "");
            put_wide(pen->y, indent, COLS, STYLE_PLAIN, w.s + at,
                     pen->y + 1 == pen->end ? w.n - at : n);
        }
        at += n + (at + n < w.n && w.s[at + n] == L' ');
        pen->y++;
    } while (at < w.n);
}

void terminal_restyle(int y, int width, enum style style)
{
    mvchgat(y, 0, width, attributes_of(style), pair_of(style), NULL);
}

const char *terminal_sort_mark(bool rises)
{
    if (has_utf8())
        return rises ? "\u25b4" : "\u25be";
    return rises ? "^" : "v";
}

/* ---- bars ---------------------------------------------------------------------------------- */

/* The part of cell number i that a bar of n_cells fills, in eighths. Never 0 in the first cell. */
static int eighths_at(int i, int n_cells, double fraction)
{
    int n = (int)((fraction < 1 ? fraction : 1) * n_cells * EIGHTHS + 0.5) - i * EIGHTHS;

    return n > EIGHTHS ? EIGHTHS : n > 0 ? n : i == 0;
}

void terminal_bar(int y, int x, int width, enum style style, double fraction)
{
    const wchar_t *blocks =
        has_utf8() ? L" \u258f\u258e\u258d\u258c\u258b\u258a\u2589\u2588" : L"    #####";

    for (int i = 0; fraction > 0 && i < width; i++)
        put_wide(y, x + i, 1, style, blocks + eighths_at(i, width, fraction), 1);
}

void terminal_pillar(int y, int x, int height, enum style style, double fraction)
{
    const wchar_t *blocks =
        has_utf8() ? L" \u2581\u2582\u2583\u2584\u2585\u2586\u2587\u2588" : L" _..:::##";

    for (int i = 0; i < height; i++)
        put_wide(y - i, x, 1, style, blocks + eighths_at(i, height, fraction), 1);
}
