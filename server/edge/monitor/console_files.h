/* console_files: the files of the folder console/, which embed.py puts into the program. */
#ifndef QUOIT_EDGE_CONSOLE_FILES_H
#define QUOIT_EDGE_CONSOLE_FILES_H

#include "proto/base/slice.h"

struct console_file {
    const char *path; /* as in a request; NULL ends the table */
    const char *type;
    struct slice bytes;
};

extern const struct console_file console_files[];

#endif
