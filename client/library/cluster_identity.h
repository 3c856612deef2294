/* cluster_identity: tells two clusters apart, which of them is the standby, and whether a member is
 * out. For the command; libquoit does not export it. */
#ifndef QUOIT_CLIENT_CLUSTER_IDENTITY_H
#define QUOIT_CLIENT_CLUSTER_IDENTITY_H

#include "proto/api/quoit.h"

/* Of the cluster that has answered the handle. Unlike its id, this differs for a cluster that was
 * rebuilt with the same certificates. */
uint64_t cluster_identity_of(const struct quoit *q);
/* True if the last quoit_ping has found a bucket that is a standby as a whole. */
bool cluster_has_standby(const struct quoit *q);
/* True if self-healing has marked a member out, as of the last quoit_ring. */
bool cluster_has_member_out(const struct quoit *q);
/* About how many descriptors the handle has open, which grows with the size of the cluster. */
unsigned cluster_count_descriptors(const struct quoit *q);

#endif
