/* background: the time of background work, and the check that none of it starves.
 *
 * A step takes no virtual time, but each long read is charged a drawn time to the worker's
 * scheduler. The draws leave the run's generator alone.
 *
 * With --busy, every worker serves clients in every millisecond, and its edge counts records
 * whenever the scheduler allows, ahead of all other work. So each class has only its minimum share.
 *
 *   - In every run, the first request of a read queue gets its turn within WAIT_MAX_MS.
 *   - What a run demands at its end must hold on those shares too: queries are answered, replicas
 *     converge, slots move, indexes are built, and tombstones and moved records are gone.
 */
#include "tests/sim/sim.h"

#include "proto/base/number.h"
#include "server/core/replica/read_queue.h"

#define WAIT_MAX_MS (2 * READ_QUEUE_PATIENCE_MS)
/* One turn in this many takes far longer than it should, as after a page fault. */
#define LONG_TURNS 128u

static uint64_t draw_turn_us(const struct world *w)
{
    uint64_t random = mix_u64(w->hash);

    return (random >> 32) % (random % LONG_TURNS ? SCHEDULER_TURN_MIN_US : SCHEDULER_TURN_MAX_US);
}

void background_before_step(struct world *w, struct node *n, uint32_t worker)
{
    struct scheduler *s = worker_scheduler(n->workers[worker]);
    uint64_t now_ms = node_mono_ms(w, n);

    if (!w->options.busy)
        return;
    scheduler_note_clients(s, now_ms, SCHEDULER_WINDOW_MS);
    while (scheduler_next_ms(s, WORK_COUNTING, now_ms) <= now_ms)
        scheduler_charge(s, WORK_COUNTING, now_ms, SCHEDULER_TURN_MIN_US);
}

/* A node that was paused has not had its tick yet, and then wants one at once. */
static void check_queue(struct world *w, struct node *n, uint32_t worker, enum work_class work)
{
    struct worker *core = n->workers[worker];
    struct list *queue = &core->read_queues[work];
    struct queue_head *head = &n->queue_heads[worker][work];
    uint64_t cookie = list_empty(queue)
                          ? 0
                          : pending_cookie(core, list_entry(queue->next, struct pending, gated));

    if (head->cookie != cookie)
        *head = (struct queue_head){cookie, core->now_ms};
    if (cookie && worker_deadline_ms(core) > max_u64(core->now_ms, head->since_ms + WAIT_MAX_MS))
        sim_fail(w, "%s.%u: work of class %d starves", n->name, worker, work);
}

void background_after_step(struct world *w, struct node *n, uint32_t worker)
{
    worker_charge_reads(n->workers[worker], draw_turn_us(w));
    for (enum work_class work = 0; work < WORK_CLASSES; work++)
        check_queue(w, n, worker, work);
}
