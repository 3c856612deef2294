/* hlc_estimate: estimates the cluster's current hybrid logical clock (HLC). Each attempt of a
 * strong write carries the estimate as its *mark* (proto/wire/write_retry_rule.h). Pure.
 *
 * Any mark is safe, but a bad one has a cost. A mark below the leader's term, or far ahead of its
 * clock, is rejected and costs a round trip. A mark below the key's last write makes that write
 * look like a later one by someone else, so the outcome cannot be recovered if the response is
 * lost.
 *
 * The estimate is the clock of the node that receives the request: its last reading plus the time
 * elapsed. If that is far from the median of the nodes' clocks, the median is used instead. With an
 * even number of clocks the earlier half decides, unless a leader has specified a mark. Finally,
 * the estimate is raised to the highest version that the handle has seen, if a correct clock could
 * have produced that version.
 */
#ifndef QUOIT_CLIENT_HLC_ESTIMATE_H
#define QUOIT_CLIENT_HLC_ESTIMATE_H

#include "client/library/session/pool.h"

#define HLC_ESTIMATE_CLOCKS_MAX 5u     /* nodes whose clocks are compared */
#define HLC_ESTIMATE_FORGET_MS 600000u /* age at which another node's reading no longer counts */

/* Zeroed at first. */
struct hlc_estimate {
    uint64_t told;              /* highest version that was told and believed */
    struct pool_reading leader; /* the mark that a leader named last */
};

/* What the clock reads at now_ms at the least; 0 if it was never read. */
uint64_t hlc_estimate_advance(struct pool_reading reading, uint64_t now_ms);
/* The mark for a request to this target; 0 if no node has told its clock. */
uint64_t hlc_estimate_mark(const struct hlc_estimate *m, const struct pool *p, uint32_t target,
                           uint64_t now_ms);
/* The mark for the attempt after a refusal in which the leader has named one: that mark plus the
 * time since, unless it is far ahead of the clocks. */
uint64_t hlc_estimate_retry_mark(const struct hlc_estimate *m, const struct pool *p,
                                 uint32_t target, uint64_t now_ms, struct pool_reading named);
/* Notes a version in an answer of this target. */
void hlc_estimate_note_version(struct hlc_estimate *m, const struct pool *p, uint32_t target,
                               uint64_t now_ms, uint64_t hlc);
/* Notes the mark that a leader has named in a refusal, which came from this target. */
void hlc_estimate_note_leader(struct hlc_estimate *m, const struct pool *p, uint32_t target,
                              uint64_t now_ms, uint64_t hlc);

#endif
