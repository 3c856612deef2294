/* page_files: the files of the folder page/, which embed.py puts into the program. */
#ifndef QUOIT_EDGE_PAGE_FILES_H
#define QUOIT_EDGE_PAGE_FILES_H

#include "proto/base/slice.h"

struct page_file {
    const char *path; /* as in a request; NULL ends the table */
    const char *type;
    struct slice bytes;
};

extern const struct page_file page_files[];

#endif
