/* terminal: screen output and keyboard input. The only file that uses ncurses.
 *
 * All text is escaped here, so no key or name can inject control sequences. Widths are terminal
 * columns: a character may take two. Without a UTF-8 locale only ASCII is written. Output is
 * clipped to the screen, so callers need not check its size.
 */
#ifndef QUOIT_CLIENT_TERMINAL_H
#define QUOIT_CLIENT_TERMINAL_H

#include <stdbool.h>

/* Of a text: room for a key and a sort key with every byte escaped. A longer one is cut. */
#define TERMINAL_TEXT_BYTES 4096

/* A style only stresses what the words say: NO_COLOR and some terminals show no colour. */
enum style {
    STYLE_PLAIN,
    STYLE_GOOD,
    STYLE_WARNING,
    STYLE_BAD,
    STYLE_ACCENT,
    STYLE_FAINT,
    STYLE_STRONG,
    STYLE_CHOSEN
};

/* Other keys are their ASCII codes. */
enum press {
    PRESS_NONE = 0,
    PRESS_CTRL_C = 3,
    PRESS_CTRL_L = 12,
    PRESS_CTRL_Z = 26,
    PRESS_ESCAPE = 27,
    PRESS_ENTER = 256,
    PRESS_BACK,
    PRESS_UP,
    PRESS_DOWN,
    PRESS_LEFT,
    PRESS_RIGHT,
    PRESS_PAGE_UP,
    PRESS_PAGE_DOWN,
    PRESS_HOME,
    PRESS_END,
    PRESS_OTHER
};

/* Where the next line goes. Only the lines from `top` to before `end` are drawn, but all are
 * counted: so a pen scrolls if it begins above `top`, and a zeroed pen measures. */
struct pen {
    int y, top, end;
};

struct terminal;

/* Takes over the terminal of stdin and stdout. NULL: TERM names none that can place its cursor. */
struct terminal *terminal_open(void);
void terminal_close(struct terminal *t);
/* Gives the terminal back until the next terminal_show. */
void terminal_leave(void);
/* Adopts the terminal's size. The next terminal_show draws everything anew. */
void terminal_measure(void);
/* The next key that was typed, or PRESS_NONE. Never waits. Ctrl-C and Ctrl-Z are keys. */
int terminal_press(void);

int terminal_width(void);
int terminal_height(void);
int terminal_columns(const char *text);

void terminal_erase(void);
/* Draws the text in at most `width` columns; a longer one ends in an ellipsis. Returns the column
 * behind it. */
int terminal_put(int y, int x, int width, enum style style, const char *text);
/* Draws the label, and behind `indent` columns the text, wrapped. If the pen ends before the text
 * does, its last line ends in an ellipsis. */
void terminal_words(struct pen *pen, enum style style, const char *label, int indent,
                    const char *text);
/* A bar that fills this fraction of `width` columns, from the left. */
void terminal_bar(int y, int x, int width, enum style style, double fraction);
/* A bar that fills this fraction of `height` lines, upwards from line y; at least a stroke. */
void terminal_pillar(int y, int x, int height, enum style style, double fraction);
/* Gives one style to what has been drawn in the first `width` columns of the line. */
void terminal_restyle(int y, int width, enum style style);
/* One character that points up or down. */
const char *terminal_sort_mark(bool rises);
void terminal_show(void);

#endif
