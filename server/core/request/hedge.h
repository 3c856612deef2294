/* hedge: which slots a read asks first, and when it asks one more. Private to server/core. See
 * hedge.c. */
#ifndef QUOIT_CORE_HEDGE_H
#define QUOIT_CORE_HEDGE_H

#include "server/core/request/op.h"

/* Bounds of the hedge delay, which is the recent p95. A shorter delay would hedge against single
 * wake-ups of a busy node; a longer one exceeds any client's patience. HEDGE_UNKNOWN_MS is used
 * while no p95 is known. The node's distance is added to all three. */
#define HEDGE_MIN_MS 4u
#define HEDGE_MAX_MS 100u
#define HEDGE_UNKNOWN_MS 50u
/* At most this share of reads may hedge, beyond a burst. So hedging adds little work to a cluster
 * in which all nodes are slow. */
#define HEDGE_SHARE_PERCENT 5u
#define HEDGE_BURST 16u
/* A node is slow after HEDGE_LATE_MIN late replies in a row that span at least HEDGE_LATE_MS (a
 * pause of its process or disk is shorter). It is then asked last for HEDGE_SLOW_MS, and tried
 * again. */
#define HEDGE_LATE_MIN 4u
#define HEDGE_LATE_MS 20u
#define HEDGE_SLOW_MS 1000u
/* For this time after a node left a read unanswered, one late reply makes it slow again. */
#define HEDGE_SILENT_MS 10000u

void hedge_init(struct worker *w);
/* Adds the credit that one new read earns. */
void hedge_earn(struct worker *w);
/* Takes the credit for one hedge. False: there is not enough. */
bool hedge_take(struct worker *w);

/* True if reads ask the node after the others, because its replies have been late. */
static inline bool hedge_is_slow(const struct node_state *n, uint64_t now_ms)
{
    return now_ms < n->reads.slow_until_ms;
}

/* Whether `slot` is asked before `other`. Both are reachable. */
bool hedge_prefers(struct worker *w, const struct op *op, uint32_t slot, uint32_t other);
/* The same for two nodes, and a get that prefers no primary. */
bool hedge_prefers_node(struct worker *w, uint32_t node, uint32_t other);
/* Time to wait for the replies to a get before this node is asked too. */
uint32_t hedge_get_delay_ms(const struct worker *w, uint32_t node);
/* Time to wait for a reply before one more slot is asked. UINT32_MAX: no slot is left to ask. */
uint32_t hedge_delay_ms(const struct worker *w, const struct op *op);
/* True if the hedge delay has passed for a request sent at asked_ms. */
bool hedge_is_due(const struct worker *w, const struct op *op, uint64_t asked_ms);
/* True if no node that the read waits for has answered any read since, while the node of `other`
 * has. A hedge to that slot needs no credit. */
bool hedge_finds_stopped(const struct worker *w, const struct op *op, uint32_t other);
/* Notes that the slot has not replied within the hedge delay. Counts once per read. */
void hedge_late(struct worker *w, struct op *op, uint32_t slot);
/* Notes that the slot stayed silent, and another was asked in its place. */
void hedge_silent(struct worker *w, const struct op *op, uint32_t slot);
/* The slot has answered a read. */
void hedge_answered(struct worker *w, struct op *op, uint32_t slot);
/* The node has answered this many reads before their hedge delay was over. */
void hedge_answered_in_time(struct worker *w, uint32_t node, uint64_t took_ms, uint32_t n_reads);
/* At the end of a read: for each late slot that has not replied, records the time until now as its
 * latency. */
void hedge_ended(struct worker *w, const struct op *op);

#endif
