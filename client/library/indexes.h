/* indexes: the calls for indexes, and their results as the structs of quoit.h. */
#ifndef QUOIT_CLIENT_INDEXES_H
#define QUOIT_CLIENT_INDEXES_H

#include "proto/api/quoit.h"
#include "proto/wire/wire.h"

/* Fills the program's struct up to its `size` field. 0, or -ERR_NO_MEMORY with nothing written. */
int indexes_fill(const struct wire_index_result *from, struct arena *arena,
                 struct quoit_indexes *theirs);

#endif
