/* fences: the calls for write fences and archive marks (quoit_api/fences.h). */
#ifndef QUOIT_CLIENT_FENCES_H
#define QUOIT_CLIENT_FENCES_H

#include "proto/api/quoit.h"
#include "proto/wire/wire.h"

/* Returns 0. */
int fences_fill(const struct wire_fence_result *from, struct quoit_fence *theirs);

#endif
