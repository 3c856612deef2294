/* unfiltered: marks a scan or watch that needs all keys of its range. */
#ifndef QUOIT_PROTO_UNFILTERED_H
#define QUOIT_PROTO_UNFILTERED_H

#include <stdint.h>

/* As Request.mirror: the node answers DENIED instead of omitting keys that the user may not read.
 * Nodes before 0.4 ignore it. */
#define MIRROR_UNFILTERED UINT64_MAX

#endif
