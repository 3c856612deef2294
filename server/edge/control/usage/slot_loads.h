/* slot_loads: completes this node's figures for a balance. The workers tell what their slots serve;
 * control knows the sizes (holdings.h) and what clients ask of the hottest keys (traffic.h). No key
 * leaves the node this way. Control thread.
 */
#ifndef QUOIT_EDGE_SLOT_LOADS_H
#define QUOIT_EDGE_SLOT_LOADS_H

#include "proto/wire.h"

struct usage_tracker;

/* all: [n] by partition, as the workers have left it. Moves the entries that tell anything to the
 * front, and returns their number. Without memory nothing is added. */
size_t slot_loads_end(struct usage_tracker *u, struct wire_served *all, uint32_t n);

#endif
