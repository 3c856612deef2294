/* compaction: converts the state of a manual compaction from its wire message. */
#ifndef QUOIT_CLIENT_COMPACTION_H
#define QUOIT_CLIENT_COMPACTION_H

#include "proto/api/quoit.h"
#include "proto/wire/wire.h"

/* Fills the program's struct, with its text in the arena. 0 or -ERR_NO_MEMORY. */
int compaction_fill(const struct wire_compact_result *from, struct arena *arena,
                    struct quoit_compaction *theirs);

#endif
