/* trash: converts requests for the trash, and its list, between messages and public structs. */
#ifndef QUOIT_CLIENT_TRASH_H
#define QUOIT_CLIENT_TRASH_H

#include "proto/api/quoit.h"
#include "proto/wire/wire.h"

/* Fills the program's struct, with its list in the arena. 0 or -ERR_NO_MEMORY. */
int trash_fill(const struct wire_trash_result *from, struct arena *arena,
               struct quoit_trash *theirs);

#endif
