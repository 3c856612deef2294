/* history: the file in which lines outlive the shell, one line of text for each.
 *
 * Each line is appended when it is entered, under a lock, so shells can share the file and a killed
 * one loses nothing. A file that is full loses its older half. The file has mode 0600; one that
 * belongs to somebody else, or is no regular file, is left alone. Whether a line may be written at
 * all is for history_filter.h to say.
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
