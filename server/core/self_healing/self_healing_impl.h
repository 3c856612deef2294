/* self_healing_impl: the state of one round. Private to this folder. */
#ifndef QUOIT_CORE_SELF_HEALING_IMPL_H
#define QUOIT_CORE_SELF_HEALING_IMPL_H

#include "server/core/placement/job.h"
#include "server/core/ring/parked.h"
#include "server/core/self_healing/self_healing.h"

/* The requester of the jobs that self-healing starts. */
#define HEALING_REQUESTER "self-healing"

/* What a round has found out about one member. */
struct healing_case {
    bool is_gone; /* down, and out or overdue */
    bool is_lost; /* gone, and no guard holds all its replicas */
    bool is_late; /* overdue, but the outage that held it is just ending, so not gone */
    bool is_back; /* out but up again, and no guard holds: only unfinished replicas are rebuilt */
    enum wire_heal_guard guard;
    uint32_t guard_partition;
    uint32_t n_open;    /* if it is gone: its slots that no operator's step rebuilds */
    uint32_t n_planned; /* those of them that have a step now */
    uint32_t spare;     /* 1 + the member that this round has put in its place; 0: none */
};

struct healing_round {
    const struct ring *ring;
    const struct wire_ring *w; /* of `ring` */
    const struct healing_view *view;
    struct job_edit edit;
    uint64_t *bytes; /* per partition: what one replica takes on a disk, estimated */
    struct healing_case cases[LIMIT_MEMBERS_MAX];
    /* The rebuilds that have not begun, the most urgent first, and how many of them are new. */
    struct wire_step *steps;
    size_t n_steps, n_new;
};

static inline bool healing_is_gone(const struct wire_member *m, const struct healing_member *seen)
{
    return !seen->is_up &&
           (m->parked == PARKED_OUT || (m->parked == PARKED_NONE && seen->is_overdue));
}

/* True if the member is out, and no spare has taken its place. */
static inline bool healing_keeps_share(const struct wire_member *m)
{
    return m->parked == PARKED_OUT && m->comeback == COMEBACK_SHARE;
}

static inline bool healing_can_copy_from(const struct healing_view *view, uint32_t member)
{
    return view->members[member].is_up && !(view->disks && view->disks[member].is_faulty);
}

/* The bytes that a member may still take in. */
uint64_t healing_room_bytes(const struct healing_view *view, uint32_t member);

/* self_healing.c: adds an entry about the member to the history. Returns as the rest: 0 or
 * -ERR_NO_MEMORY. */
__attribute__((format(printf, 4, 5))) int healing_record(struct healing_round *h, struct slice name,
                                                         const char *what, const char *why, ...);

/* guards.c: what the guards need to know of the whole cluster. It is the same for all members. */
struct healing_survey {
    enum wire_heal_guard guard;
    uint32_t n_in_use; /* members with a weight */
    bool has_spare;    /* that is up */
    uint64_t wall_ms;
};

struct healing_survey healing_survey(const struct ring *ring, const struct healing_view *view);
/* The guard that holds all replicas of a member that is down, or GUARD_NONE. */
enum wire_heal_guard healing_guard(const struct healing_survey *s, const struct wire_member *m);
/* The members other than `member` that have a weight. */
uint32_t healing_count_others(const struct wire_member *members, size_t n, uint32_t member);

/* rebuild_plan.c: fills `bytes`, `steps` and the rest of `cases`, and puts spares to use. */
int healing_plan_rebuilds(struct healing_round *h);

/* comeback.c. The edit must be unchanged so far. */
bool healing_comeback_is_due(const struct wire_ring *w, const struct healing_view *view,
                             uint32_t member);
/* True for a spare, and for a member that is out but due to come back. */
bool healing_can_stand_in(const struct wire_ring *w, const struct healing_view *view,
                          uint32_t member);
int healing_comeback_or_replan(struct healing_round *h);

/* status_text.c: the guard as a clause, such as "self-healing is off". */
const char *healing_guard_text(enum wire_heal_guard guard);

#endif
