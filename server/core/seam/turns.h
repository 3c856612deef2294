/* turns: gives a worker's background work its turns, under the scheduler (proto/base/scheduler.h).
 *
 * Background work consists of range reads (EFFECT_SCAN, _LEAVES, _SUM and _INFO) and the steps that
 * take their results. The parts of the core emit these reads freely. The code that executes effects
 * asks here before each one, and reports the time, because the core has no clock:
 *
 *     before a range read     turns_admit     it runs now, or waits in its class's queue
 *     after each tick         turns_take      a queued read whose turn has come
 *     after the steps         turns_charge    how long the read and its steps took
 *     before each poll        turns_end       the turn is over, and the next may begin
 *
 * All classes together get one turn between two polls. So a client waits for one turn, however much
 * work is queued. A scan ends by the clock, early enough to leave time for what follows it.
 */
#ifndef QUOIT_CORE_TURNS_H
#define QUOIT_CORE_TURNS_H

#include "server/core/seam/event.h"

struct worker;

/* A request of a peer that has lasted this long no longer waits for its share of the time. The
 * asker gives up after PURGE_ANSWER_MS or more, and would then ask again for ever. */
#define TURNS_PATIENCE_MS 500u

/* True: the read may run now, and *e has its time limit. False: a copy is queued. running_us: the
 * time of reads that have begun, and are not charged yet. */
bool turns_admit(struct worker *w, struct effect *e, uint64_t running_us);
/* A read that may run now (kept_read.h), whose reference the caller gets; or NULL. */
struct blob *turns_take(struct worker *w);

/* True for the messages of peers that may be background work. */
static inline bool turns_times_message(enum wire_peer_type type)
{
    return 1ull << type &
           (1u << PEER_SCAN_REPLY | 1u << PEER_PULL | 1u << PEER_PULL_REPLY | 1u << PEER_COMPARE |
            1u << PEER_COMPARE_REPLY | 1u << PEER_PURGE | 1u << PEER_PURGE_REPLY);
}

/* Reports the time of range reads, or of such a message, with the steps that followed. True: it
 * has used some of the turn. */
bool turns_charge(struct worker *w, uint64_t took_us);
/* The same for background work that the caller has done by itself. */
void turns_charge_class(struct worker *w, enum work_class work, uint64_t now_ms, uint64_t took_us);
/* What is left of the present turn. */
uint32_t turns_left_us(const struct worker *w, uint64_t now_ms);
/* stretch_us: the thread's CPU time since the last poll, or 0 if that is not known. If no client
 * was served, all of it is charged: the system calls may cost more than the work. The call may be
 * left out if nothing was charged since the last one. */
void turns_end(struct worker *w, uint64_t stretch_us);

#endif
