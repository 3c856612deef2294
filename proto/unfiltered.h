/* unfiltered: marks a read of a command that copies data. */
#ifndef QUOIT_PROTO_UNFILTERED_H
#define QUOIT_PROTO_UNFILTERED_H

#include <stdint.h>

/* As Request.mirror: the node answers DENIED instead of omitting keys that the user may not read.
 * Nodes before 0.4 ignore it. From 0.5 on it also exempts a user who may read all buckets from all
 * rate limits but its own. */
#define MIRROR_UNFILTERED UINT64_MAX

#endif
