/* history: the shell's history file, with one entry per line.
 *
 * Each line is appended under a lock as it is entered, so several shells can share the file and a
 * killed shell loses nothing. When the file is full, its older half is dropped. It has mode 0600; a
 * file that belongs to another user, or is not a regular file, is left alone. history_filter.h
 * decides whether a line may be saved at all.
 */
#ifndef QUOIT_CLIENT_HISTORY_H
#define QUOIT_CLIENT_HISTORY_H

#include <limits.h>

#include "proto/base/slice.h"

#define HISTORY_FILE_BYTES_MAX (128u << 10)
#define HISTORY_LINE_BYTES_MAX 4096u

struct history_file {
    char path[PATH_MAX]; /* "": there is no history */
    size_t given_len;    /* directories are made only behind this many bytes of the path */
};

/* Takes the values of QUOIT_HISTORY, XDG_STATE_HOME and HOME; NULL for one that is not set. */
void history_file_init(struct history_file *h, const char *named, const char *state,
                       const char *home);
/* Appends the newest whole lines of the file to `out`; none if it cannot be read. */
void history_file_read(const struct history_file *h, struct buf *out);
/* Leaves out a line that is too long or has a newline. 0, or a negative errno. */
int history_file_add(const struct history_file *h, struct slice line);

#endif
