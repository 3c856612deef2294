/* audit_file: the file of --audit-log. For one thread, which it may block. */
#ifndef QUOIT_EDGE_AUDIT_FILE_H
#define QUOIT_EDGE_AUDIT_FILE_H

#include "proto/base/slice.h"

struct audit_file {
    const char *path; /* borrowed */
    int fd;           /* -1: not open */
    bool is_torn;     /* it ends in half a line */
};

/* These two return 0 or a negative errno. A new file has mode 0600. "-" is standard output. */
int audit_file_open(struct audit_file *f, const char *path);
/* Appends a line to the file that has the path now, which after a rotation is a new one. */
int audit_file_append(struct audit_file *f, struct slice line, bool syncs);
void audit_file_close(struct audit_file *f);

#endif
