/* program_format: the first byte of a program, and the cluster level that it needs. Pure. */
#ifndef QUOIT_PROTO_QUERY_PROGRAM_FORMAT_H
#define QUOIT_PROTO_QUERY_PROGRAM_FORMAT_H

#include "proto/base/slice.h"
#include "proto/level.h"

#define PROGRAM_FORMAT 1u
#define PROGRAM_FORMAT_FUNCTIONS 2u /* each item and group also has a function */

/* Takes bytes from outside. */
static inline uint32_t program_level(struct slice bytes)
{
    return bytes.len > 0 && bytes.data[0] == PROGRAM_FORMAT_FUNCTIONS ? LEVEL_GROUP_FUNCTIONS
                                                                      : LEVEL_QUERIES;
}

#endif
