/* text_pane: see text_pane.h. */
#include "client/command/top/text_pane.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>

#include "proto/text/text.h"

#define LABEL_COLUMNS 12

void text_pane_line(struct buf *pane, const char *label, const char *format, ...)
{
    char text[TERMINAL_TEXT_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (buf_reserve(pane, strlen(label) + strlen(text) + 2) < 0)
        return;
    buf_append(pane, label, strlen(label) + 1);
    buf_append(pane, text, strlen(text) + 1);
}

void text_pane_gap(struct buf *pane)
{
    text_pane_line(pane, "", "%s", "");
}

void text_pane_bytes(struct buf *pane, const char *label, struct slice bytes)
{
    char text[TERMINAL_TEXT_BYTES];

    text_show(bytes, text, sizeof(text));
    text_pane_line(pane, label, "%s", text);
    if (strlen(text) != bytes.len)
        text_pane_line(pane, "with --hex", "%s", text_hex(bytes.data, bytes.len).s);
}

void text_pane_draw(const struct buf *pane, struct pen *pen)
{
    for (size_t at = 0; at < pane->len;) {
        const char *label = (const char *)pane->data + at, *text = label + strlen(label) + 1;
        bool stands_out = strlen(label) > 1 && isupper((unsigned char)label[1]);

        terminal_words(pen, stands_out ? STYLE_WARNING : STYLE_ACCENT, label, LABEL_COLUMNS, text);
        at += strlen(label) + strlen(text) + 2;
    }
}
