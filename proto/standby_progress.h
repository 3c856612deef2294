/* standby_progress: the phase and the lag of a standby, as operators see them. Pure.
 *
 * The mirror reports into the standby's ring, and the reader compares that with its clock. So the
 * lag grows when the mirror is dead, and survives a restart of the nodes.
 */
#ifndef QUOIT_PROTO_STANDBY_PROGRESS_H
#define QUOIT_PROTO_STANDBY_PROGRESS_H

#include "proto/base/limits.h"
#include "proto/base/number.h"

#include <stdbool.h>

/* A report counts as current for this long, so that the next one may be late. */
#define STANDBY_REPORT_VALID_MS (2ull * LIMIT_MIRROR_REPORT_MS)

/* The mirror id with which a restore or a bucket copy fills a tenant that has moved away. It is
 * always the same, so that a second attempt can continue the first, and is none that a program
 * would choose for its own mirror. */
#define STANDBY_LOADER UINT64_C(0x6c6f61646572a95d)

/* Up to PROMOTING, these have the numbers of the standby's states. */
enum standby_phase {
    STANDBY_PHASE_NONE, /* promoted, or never a standby */
    STANDBY_PHASE_FOLLOWING,
    STANDBY_PHASE_DRAINING,
    STANDBY_PHASE_DIVERGED,
    STANDBY_PHASE_PROMOTING,
    STANDBY_PHASE_COPYING,
    STANDBY_PHASE_DETACHED, /* the source of a switchover, until a mirror starts */
    STANDBY_PHASE_COUNT
};

/* These two take a struct quoit_standby or a struct wire_write_fence. */
#define STANDBY_PHASE(s)                                                                           \
    standby_phase((s)->state, (s)->is_confirmed, (s)->mirror, (s)->caught_up_ms)
#define STANDBY_LAG_MS(s, now_ms) standby_lag_ms((s)->reported_ms, (s)->caught_up_ms, now_ms)

static inline enum standby_phase standby_phase(unsigned state, bool is_confirmed, uint64_t mirror,
                                               uint64_t caught_up_ms)
{
    if (state == STANDBY_PHASE_FOLLOWING && !caught_up_ms)
        return mirror && mirror != STANDBY_LOADER ? STANDBY_PHASE_COPYING : STANDBY_PHASE_DETACHED;
    if (state > STANDBY_PHASE_PROMOTING || (state == STANDBY_PHASE_PROMOTING && is_confirmed))
        return STANDBY_PHASE_NONE;
    return (enum standby_phase)state;
}

static inline const char *standby_phase_word(enum standby_phase phase)
{
    static const char *const words[STANDBY_PHASE_COUNT] = {
        "", "following", "draining", "diverged", "promoting", "copying", "detached"};

    return words[phase];
}

/* A tenant that has moved away expects no mirror. */
static inline bool standby_has_lag(enum standby_phase phase, bool is_tenant)
{
    return phase == STANDBY_PHASE_FOLLOWING || phase == STANDBY_PHASE_COPYING ||
           (phase == STANDBY_PHASE_DETACHED && !is_tenant);
}

/* Before the first catch-up, the time since it became a standby. A report from the future counts as
 * old, or a clock that was set back would hide a dead mirror. */
static inline uint64_t standby_lag_ms(uint64_t reported_ms, uint64_t caught_up_ms, uint64_t now_ms)
{
    uint64_t age_ms = max_u64(now_ms, reported_ms) - min_u64(now_ms, reported_ms);

    if (!caught_up_ms)
        return age_ms;
    return minus_u64(reported_ms, caught_up_ms) + (age_ms > STANDBY_REPORT_VALID_MS ? age_ms : 0);
}

#endif
