/* backpressure: see seam/backpressure.h. */
#include "server/core/seam/backpressure.h"
#include "proto/base/number.h"
#include "server/core/request/coordinator.h"

/* This many requests must end for each one that goes ahead of its queue. */
#define ENDS_PER_BYPASS 4u

/* Both kinds together leave room for a transaction (txn/admit.c). Each can get half. */
static uint32_t room_of(const struct worker *w, bool is_write)
{
    uint32_t n_own = is_write ? w->n_writes : w->ops_used - w->n_writes;
    uint64_t n_both_max = minus_u64(admission_share(w->ops_max), LIMIT_TXN_SMALL_ITEMS);
    uint64_t n_max = max_u64(n_both_max / 2, minus_u64(n_both_max, w->ops_used - n_own));

    n_max = min_u64(n_max, admission_share(is_write ? w->writes.limit : w->reads.limit));
    return (uint32_t)minus_u64(n_max, n_own);
}

static uint64_t n_ended(const struct worker *w)
{
    return w->reads.n_ended + w->writes.n_ended;
}

static bool bypasses(struct held_queue *q, const struct admission *a,
                     const struct backpressure_ask *ask)
{
    uint64_t n_spent = max_u64(
        q->n_ends_spent, minus_u64(a->n_ended, (uint64_t)BACKPRESSURE_QUANTUM * ENDS_PER_BYPASS));

    if (ask->since_ms < ask->now_ms || ask->n_in_flight >= BACKPRESSURE_QUIET ||
        !list_empty(ask->link) || n_spent + ENDS_PER_BYPASS > a->n_ended)
        return false;
    q->n_ends_spent = n_spent + ENDS_PER_BYPASS;
    return true;
}

static bool passes(struct worker *w, bool is_write, const struct backpressure_ask *ask)
{
    struct held_queue *q = &w->held[is_write];
    bool has_turn = w->turn.link == ask->link && w->turn.n_sent < BACKPRESSURE_QUANTUM;

    if (coordinator_is_overloaded(w, ask->request)) { /* perhaps for lack of memory */
        q->n_ended_min = n_ended(w) + 1;
        return false;
    }
    if (!((has_turn || list_empty(&q->conns)) && room_of(w, is_write) > 0) &&
        !bypasses(q, is_write ? &w->writes : &w->reads, ask))
        return false;
    w->turn.n_sent += has_turn;
    return true;
}

static uint64_t wait_until_ms(struct worker *w, bool is_write, const struct backpressure_ask *ask)
{
    uint64_t due_ms = ask->since_ms + worker_patience_ms(ask->request) / ADMISSION_LATE_PART;
    uint64_t stall_ms =
        admission_note_full(is_write ? &w->writes : &w->reads, ask->now_ms) + BACKPRESSURE_STALL_MS;

    ask->request->is_overdue = due_ms <= ask->now_ms;
    return min_u64(due_ms, stall_ms);
}

static uint64_t hold(struct worker *w, const struct backpressure_ask *ask)
{
    bool is_write = op_writes(ask->request->op);
    bool keeps_place = w->turn.link == ask->link && w->turn.n_sent == 0;
    struct list *queue = &w->held[is_write].conns;
    uint64_t until_ms = 0;

    if (op_touches_records(ask->request->op) && !w->stopping && !passes(w, is_write, ask))
        until_ms = wait_until_ms(w, is_write, ask);
    if (until_ms <= ask->now_ms) {
        list_remove(ask->link);
        return 0;
    }
    if (list_empty(ask->link)) {
        list_append(keeps_place && w->turn.is_write == is_write ? queue->next : queue, ask->link);
        w->stats.n_held++;
    }
    return until_ms;
}

bool backpressure_has_queued(const struct worker *w)
{
    return !list_empty(&w->held[false].conns) || !list_empty(&w->held[true].conns);
}

bool backpressure_may_hold(const struct worker *w)
{
    bool is_far_from_limits = w->ops_used < admission_share(ADMISSION_MIN) &&
                              w->inflight_bytes < w->inflight_bytes_max / 4;

    return !is_far_from_limits || backpressure_has_queued(w);
}

uint64_t backpressure_hold(struct worker *w, const struct backpressure_ask *ask)
{
    return backpressure_may_hold(w) ? hold(w, ask) : 0;
}

struct list *backpressure_next(struct worker *w)
{
    w->turn = (struct held_turn){0};
    for (uint32_t is_write = 0; is_write < 2; is_write++) {
        struct held_queue *q = &w->held[is_write];

        if (list_empty(&q->conns) || n_ended(w) < q->n_ended_min ||
            room_of(w, is_write) < BACKPRESSURE_QUANTUM)
            continue;
        w->turn = (struct held_turn){.link = q->conns.next, .is_write = is_write};
        list_remove(w->turn.link);
        break;
    }
    return w->turn.link;
}
