/* slow_trace: breaks down the latency of a slow request: queue, disk, a replica or the leader.
 *
 * A request is slow if it has spent worker.slow_ms on this node when it is answered. Its reply then
 * comes with an EFFECT_SLOW. A fast request pays only for the comparisons in this file. An
 * operation is traced once it is older than a fraction of the threshold, and from then on each of
 * its events attributes the time since the previous one to whatever it was waiting for.
 *
 * Replicas are asked in parallel, so a round's time is attributed to the one that completes it. A
 * replica that was asked late, in place of a silent one, is charged only from then on. Time in
 * which this thread was stalled (worker_stood_still) is no replica's fault, and counts as queueing.
 */
#ifndef QUOIT_CORE_SLOW_TRACE_H
#define QUOIT_CORE_SLOW_TRACE_H

#include "server/core/request/op.h"

/* In place of a slot: the event is no reply. */
#define SLOW_TRACE_NO_SLOT UINT32_MAX

/* slow_ms: as in struct worker_config. */
void slow_trace_init(struct worker *w, uint32_t slow_ms);
void slow_trace_charge(const struct worker *w, struct op *op, uint32_t slot);
/* asker: the operation that has asked the slots, which is `op` unless that shares its question. */
void slow_trace_tell(const struct worker *w, const struct op *op, const struct op *asker,
                     const struct wire_response *res, struct effects *out);
/* For a request without an operation: adds its wait for that node's slot, which ends now. */
void slow_trace_add_wait(const struct worker *w, struct slow *s, uint64_t since_ms, uint32_t node);
/* For a request that was answered at once, without an operation, after worker.queued_ms. */
void slow_trace_tell_queued(const struct worker *w, uint64_t conn, const struct wire_request *req,
                            const struct wire_response *res, struct effects *out);

/* Call before an operation handles an event. slot: the one whose reply it is. */
static inline void slow_trace_note(const struct worker *w, struct op *op, uint32_t slot)
{
    if (w->now_ms >= op->watch_ms)
        slow_trace_charge(w, op, slot);
}

static inline bool slow_trace_is_slow(const struct worker *w, const struct op *op)
{
    return w->now_ms - op->begun_ms + op->queued_ms >= w->slow_ms;
}

#endif
