/* members: whether the members of a cluster can hold a definition. Pure. */
#ifndef QUOIT_CLIENT_SCHEMA_MEMBERS_H
#define QUOIT_CLIENT_SCHEMA_MEMBERS_H

#include "client/command/shared/schema/definition.h"

/* The members that may hold a partition with this tag, or with none (""); with NULL, any. */
uint32_t members_count(const struct quoit_status *s, const char *tag);
/* A tag of the bucket's pins or indexes that too few nodes have, or NULL. */
const char *members_missing_tag(const struct definition *d, const struct quoit_status *s);
/* How many more partitions the cluster has room for. */
size_t members_free_partitions(const struct quoit_status *s);
/* A member that is not up, or NULL. */
const struct quoit_member *members_absent(const struct quoit_status *s);

#endif
