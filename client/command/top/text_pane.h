/* text_pane: a full-screen pane of labelled lines: the details of a row, or the help.
 *
 * It is a `struct buf` of alternating labels and texts, each NUL-terminated, so it outlives the
 * response that it was built from.
 */
#ifndef QUOIT_CLIENT_TEXT_PANE_H
#define QUOIT_CLIENT_TEXT_PANE_H

#include "client/command/top/terminal.h"
#include "proto/base/slice.h"

/* A label in capitals stands out. Without memory the line is left out. */
void text_pane_line(struct buf *pane, const char *label, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void text_pane_gap(struct buf *pane);
/* Bytes of a user, uncut, and as hexadecimal too if they are no plain text. */
void text_pane_bytes(struct buf *pane, const char *label, struct slice bytes);
void text_pane_draw(const struct buf *pane, struct pen *pen);

#endif
