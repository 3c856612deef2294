/* heal_settings: converts the settings of self-healing between wire messages and public structs. */
#ifndef QUOIT_CLIENT_HEAL_SETTINGS_H
#define QUOIT_CLIENT_HEAL_SETTINGS_H

#include "proto/api/quoit.h"
#include "proto/wire/wire.h"

/* Fills the program's struct, with its lists in the arena. 0 or -ERR_NO_MEMORY. */
int heal_settings_fill(const struct wire_heal_result *from, struct arena *arena,
                       struct quoit_heal_settings *theirs);

#endif
