/* move_time: what distance means for a job: how many steps run at a time, and how long it takes.
 *
 * The estimate counts round trips. It knows nothing of a link's bandwidth, and assumes that this is
 * above the rate of fills.
 */
#ifndef QUOIT_CORE_MOVE_TIME_H
#define QUOIT_CORE_MOVE_TIME_H

#include "server/core/placement/plan.h"

/* Most begun steps per target node on a local network. Enough that the node, which copies a few
 * slots at a time, never waits for a ring; few enough that a pause or a cancel takes effect
 * soon. */
#define MOVE_BEGUN_NEAR 32u
/* Bytes a second that a node is assumed to take in while it serves clients. It is the rate of one
 * worker (upkeep/fill.h); nodes with more workers are faster. */
#define MOVE_BYTES_PER_S (32u << 20)

/* The factor, from 1, by which more steps may be begun for slots of this size on the shared ring.
 * rtt_ms: from the driver to the farthest member. It is for slots that join. A MOVE would only wait
 * for its turn to seal, and fall behind meanwhile. */
uint32_t move_begun_factor(uint32_t rtt_ms, uint64_t slot_bytes);

/* The round trip between two members of a plan; 0: not known. */
typedef uint32_t move_rtt_ms_fn(void *ctx, const struct wire_member *a,
                                const struct wire_member *b);

/* The time that round trips add to a plan. */
uint64_t move_latency_ms(const struct plan *plan, move_rtt_ms_fn *between, void *ctx);
uint64_t move_cross_zone_bytes(const struct plan *plan);

#endif
