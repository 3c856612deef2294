/* timeline: compares the points in a change feed on which a majority of replicas have agreed
 * (Timeline in quoit.proto). Consumers and nodes use the same rules. A zeroed one means none.
 * server/core/upkeep/feed_timeline.h explains them.
 */
#ifndef QUOIT_PROTO_WIRE_TIMELINE_H
#define QUOIT_PROTO_WIRE_TIMELINE_H

#include "proto/wire/wire.h"

/* The one with the higher watermark, whatever their ids. */
static inline struct wire_timeline timeline_later(struct wire_timeline a, struct wire_timeline b)
{
    return b.watermark > a.watermark ? b : a;
}

/* None unless the watermark is above the hlc: a time that all replicas agree on serves better. */
static inline struct wire_timeline timeline_above(struct wire_timeline t, uint64_t hlc)
{
    return t.watermark > hlc ? t : (struct wire_timeline){0};
}

/* True if a replica that is at `held` has no record up to the consumer's watermark that the
 * consumer lacks. */
static inline bool timeline_covers(struct wire_timeline held, struct wire_timeline consumer)
{
    return held.id == consumer.id && held.watermark >= consumer.watermark;
}

#endif
