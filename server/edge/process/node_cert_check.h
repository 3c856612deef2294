/* node_cert_check: checks that this node's own TLS certificate matches the cluster of its data
 * directory, its name in the stored ring, and its advertised hosts. Only for a node with TLS. */
#ifndef QUOIT_EDGE_NODE_CERT_CHECK_H
#define QUOIT_EDGE_NODE_CERT_CHECK_H

#include "server/edge/process/node.h"

/* Call after disk_open. A directory without a cluster takes the certificate's name; any other must
 * have the certificate's cluster. Sets n->certified_cluster. 0, or negative with a sentence. */
int certificate_check_disk(struct node *n, char why[DISK_WHY_BYTES]);
/* Call before the workers run. Other nodes know this one by the name in the stored ring, so the
 * certificate must have that name. 0, or negative with a sentence. */
int certificate_check_ring(struct node *n, const struct wire_ring *ring, char why[DISK_WHY_BYTES]);

/* Logs `msg`, a literal, with what the certificate says. */
void certificate_tell(struct node *n, const char *msg);
/* Warns of each advertised host that the certificate does not name. */
void certificate_check_hosts(struct node *n);

#endif
