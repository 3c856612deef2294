/* tenant_limits: converts tenant limits between wire messages and the public structs. */
#ifndef QUOIT_CLIENT_TENANT_LIMITS_H
#define QUOIT_CLIENT_TENANT_LIMITS_H

#include "proto/api/quoit.h"
#include "proto/wire/wire.h"

/* Fills the program's struct, with lists and texts in the arena. 0 or -ERR_NO_MEMORY. */
int tenants_fill(const struct wire_limits_result *from, struct arena *arena,
                 struct quoit_limits *theirs);

#endif
