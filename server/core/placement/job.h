/* job: the changes that a job makes to the ring. Pure.
 *
 * A ring is replaced as a whole, so all changes that are due go into one new ring: open an edit of
 * the decided ring, change it, close it. The result is the ring of the next epoch. It lives in the
 * arena, and borrows strings from the base ring (the one that was opened) and from the plan.
 *
 *     job_open(&edit, ring, &arena);
 *     job_finish(&edit, 3);
 *     job_begin(&edit, 7, up);
 *     next = job_close(&edit);
 *
 * A step is named by its index in the ring's list of steps. Finishing or dropping a step changes no
 * index until the edit is closed.
 */
#ifndef QUOIT_CORE_JOB_H
#define QUOIT_CORE_JOB_H

#include "server/core/placement/plan.h"
#include "server/core/ring/ring.h"
#include "server/core/ring/voters.h"

/* Bytes that an edit may allocate: the largest ring, a second copy of its table and steps if
 * members change, and a claim of its primaries. */
#define JOB_ARENA_BUDGET (48u << 20)

struct job_edit {
    const struct ring *ring; /* the base ring */
    struct arena *arena;
    struct wire_ring next; /* the new ring; points to the arrays below */
    struct wire_member *members;
    uint32_t *voters, *fence, *primary, *slot_member, *slot_state;
    uint64_t *slot_incarnation;
    struct wire_step *steps; /* kind STEP_NONE: the step is done or dropped */
    struct wire_job *jobs;
    size_t n_left;  /* steps that are neither done nor dropped */
    bool is_edited; /* the edit differs from the base ring */
};

/* Opens an edit of `ring`, which must outlive it. Returns 0 or -ERR_NO_MEMORY. */
int job_open(struct job_edit *e, const struct ring *ring, struct arena *arena);
/* Goes on from `next`, which partitions.h has made of the base ring. 0 or -ERR_NO_MEMORY. */
int job_reopen(struct job_edit *e, const struct wire_ring *next);
/* Removes the steps that are done or dropped, and returns the new ring. */
const struct wire_ring *job_close(struct job_edit *e);

/* Starts a new job with the plan's members, slots and steps. The plan must have been made for the
 * base ring. A job under way ends: its steps that the plan keeps continue ahead of the new steps,
 * its other begun steps are given up, and its bounds carry over. text: the operator's request; by:
 * who made it. A plan that takes effect at once only edits the ring. Returns 0 or
 * -ERR_NO_MEMORY. */
int job_commit(struct job_edit *e, const struct plan *plan, struct slice text, struct slice by,
               uint64_t wall_ms);
/* Gives the job under way, which has no step left, the members, slots and steps of a plan that was
 * made for the base ring. That ends its healing. Returns 0 or -ERR_NO_MEMORY. */
int job_replan(struct job_edit *e, const struct plan *plan);
/* Starts a job without a plan or steps, while none is under way. It ends the steward's steps. */
struct wire_job *job_start(struct job_edit *e, struct slice text, struct slice by,
                           uint64_t wall_ms);
/* Puts n steps ahead of those that are left, which changes the indices of these, and corrects the
 * job's totals. No step may have been finished in this edit. bytes: per partition. Returns 0 or
 * -ERR_NO_MEMORY. */
int job_prepend_steps(struct job_edit *e, const struct wire_step *first, size_t n,
                      const uint64_t *bytes);
/* The job under way, for editing; NULL if there is none. */
struct wire_job *job_of(struct job_edit *e);
void job_set_state(struct job_edit *e, enum wire_job_state state);
void job_set_bounds(struct job_edit *e, struct wire_job_bounds bounds);
/* Drops the steps that have not begun, and restores the weights that members had before the job.
 * up: one flag per member. A member that is down and has neither a slot nor a vote keeps its new
 * weight, and so leaves if that is 0. A newcomer stays, with the slots that it has received. */
void job_cancel(struct job_edit *e, const bool *up);

/* Begins a step. If a REPLACE hits the primary's slot, another READY slot becomes primary, on a
 * node that is up if possible. up: one flag per member. */
void job_begin(struct job_edit *e, size_t step, const bool *up);
void job_finish(struct job_edit *e, size_t step);
/* Restarts a begun step; the data copied for it is discarded. A MOVE goes back to waiting, and its
 * source serves. */
void job_begin_anew(struct job_edit *e, size_t step);
/* Drops a step unfinished. If it has begun, a GROW's slot is removed, and a REPLACE's slot stays
 * REPLACING, for the next plan to replace. */
void job_give_up(struct job_edit *e, size_t step);
/* True if the job under way moves a pinned partition only to even out shares: no pin, drain or
 * merge asks for that step, so only a claim would plan it again. */
bool job_evens_pinned(const struct ring *ring);

/* Sets a member's addresses. The strings are borrowed until the ring is packed. */
void job_set_addresses(struct job_edit *e, uint32_t member, struct slice client, struct slice peer);

void job_vote(struct job_edit *e, struct voters_step change);
/* Removes the members that have no weight, not even a parked one, no slot and no vote, and are the
 * target of no step. A voter of the base ring stays for one more ring, because it may be asked to
 * accept this one. Returns the number of members that stay only for that reason. */
uint32_t job_drop_leavers(struct job_edit *e);
/* Ends the job, which must have no step left, merges what it has aligned, and balances the
 * primaries, unless the job is a balance by load or size. */
void job_end(struct job_edit *e, uint64_t wall_ms);

/* ---- job_restore_weights.c: weights from before a job ---------------------------------------- */

/* Builds the job's list of earlier weights: one entry for each member whose weight in the edit
 * differs from its weight before the job. before: the list of the job being replaced. Returns 0 or
 * -ERR_NO_MEMORY. */
int job_note_weights(struct job_edit *e, struct slice before, struct slice *ret);
/* Restores the weights from before the job under way; see job_cancel. */
void job_restore_weights(struct job_edit *e, const bool *up);

/* ---- job_wait.c: what a step waits for ---------------------------------------------------- */

enum job_wait {
    JOB_WAIT_NOT = 0,
    JOB_WAIT_TARGET, /* the target is down */
    JOB_WAIT_SOURCE, /* MOVE: the source is down, or its slot is not READY */
    JOB_WAIT_OTHERS, /* too few other holders are up; *ret_member is one that is missing */
    JOB_WAIT_ENTRY   /* another step has to come first */
};

/* Whether the step could begin in this ring if no other step of its partition were under way.
 * *ret_member is the member that the step waits for. */
enum job_wait job_waits(const struct wire_ring *ring, const struct wire_step *step, const bool *up,
                        uint32_t *ret_member);
/* Whether a begun step can finish with the nodes that are up. */
bool job_can_end(const struct wire_ring *ring, const struct wire_step *step, const bool *up);

#endif
