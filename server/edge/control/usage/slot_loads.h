/* slot_loads: completes this node's per-slot report for load balancing. The workers supply each
 * slot's request rate; this module adds its size (holdings.h) and the rate of its hottest key
 * (traffic.h). The report contains no keys. Control thread. */
#ifndef QUOIT_EDGE_SLOT_LOADS_H
#define QUOIT_EDGE_SLOT_LOADS_H

#include "proto/wire/wire.h"

struct usage_tracker;

/* all: [n] by partition, as the workers have left it. Moves the entries that tell anything to the
 * front, and returns their number. Without memory nothing is added. */
size_t slot_loads_end(struct usage_tracker *u, struct wire_served *all, uint32_t n);

#endif
