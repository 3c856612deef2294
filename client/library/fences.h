/* fences: calls for write fences, archive marks and standbys (quoit_api/fences.h, standby.h). */
#ifndef QUOIT_CLIENT_FENCES_H
#define QUOIT_CLIENT_FENCES_H

#include "proto/api/quoit.h"
#include "proto/wire/wire.h"

/* Returns 0. */
int fences_fill(const struct wire_fence_result *from, struct quoit_fence *theirs);
/* 0 or -ERR_NO_MEMORY. */
int fences_fill_standbys(const struct wire_standby_result *from, struct arena *arena,
                         struct quoit_standbys *theirs);

#endif
