/* background: the turns of background work, and the check that none of it starves.
 *
 * A step takes no virtual time, but each is reported with a drawn time, and the worker's polls come
 * at drawn points. These draws leave the run's generator alone. A scan ends after a drawn number of
 * records (disk.c), as it would by the clock.
 *
 * With --busy, every worker serves clients in every millisecond, and its edge counts records
 * whenever the scheduler allows, ahead of all other work. So each class has only its minimum share.
 *
 *   - Each class that has had no time for the longest pause may have a turn, with work or without.
 *   - A queue of reads has a timer within WAIT_MAX_MS. Once it is due, each other queue is served
 *     at most once before it.
 *   - What a run demands at its end must hold on those shares too: queries are answered, replicas
 *     converge, slots move, indexes are built, and tombstones and moved records are gone.
 */
#include "tests/sim/sim.h"

#include "proto/base/number.h"
#include "server/core/seam/core.h"
#include "server/core/seam/kept_read.h"

#define WAIT_MAX_MS (2 * TURNS_PATIENCE_MS)
/* One turn in this many takes far longer than it should, as after a page fault. */
#define LONG_TURNS 128u

static uint64_t draw_turn_us(const struct world *w, uint64_t salt)
{
    uint64_t random = mix_u64(w->hash + salt);

    return (random >> 32) %
           (random % LONG_TURNS ? 2 * SCHEDULER_TURN_MIN_US : SCHEDULER_TURN_MAX_US);
}

void background_before_step(struct world *w, struct node *n, uint32_t worker)
{
    struct scheduler *s = worker_scheduler(n->workers[worker]);
    uint64_t now_ms = node_mono_ms(w, n);

    if (!w->options.busy)
        return;
    scheduler_note_clients(s, now_ms, SCHEDULER_WINDOW_MS);
    while (scheduler_next_ms(s, WORK_COUNTING, now_ms) <= now_ms)
        scheduler_charge(s, WORK_COUNTING, now_ms, 2 * SCHEDULER_TURN_MIN_US);
}

void background_read(struct world *w, struct node *n, uint32_t worker, const struct effect *e)
{
    struct effect read = *e;

    if (turns_admit(n->workers[worker], &read,
                    draw_turn_us(w, (uint64_t)(e - w->effects.list)) / 2))
        disk_read(w, n, worker, &read, NULL);
}

static bool is_due(const struct worker *core, enum work_class work)
{
    const struct list *queue = &core->turns.queues[work];

    return !list_empty(queue) &&
           (scheduler_next_ms(&core->scheduler, work, core->now_ms) <= core->now_ms ||
            list_entry(queue->next, struct kept_read, link)->overdue_ms <= core->now_ms);
}

static void take_read(struct world *w, struct node *n, uint32_t worker)
{
    struct worker *core = n->workers[worker];
    struct blob *kept;

    turns_end(core, draw_turn_us(w, 1));
    kept = turns_take(core);
    for (enum work_class work = 0; work < WORK_CLASSES; work++) {
        struct class_seen *seen = &n->classes_seen[worker][work];
        bool is_served = kept && core->turns.served == work;

        seen->n_passed = !is_served && is_due(core, work) ? seen->n_passed + 1 : 0;
        if (is_served)
            seen->waits_ms = 0;
        if (seen->n_passed >= WORK_CLASSES)
            sim_fail(w, "%s.%u: reads of class %d are passed over", n->name, worker, work);
    }
    if (kept)
        disk_read(w, n, worker, &kept_read_in(kept)->effect, kept);
}

/* A node that was paused has not had its tick yet, and then wants one at once. */
static void check_class(struct world *w, struct node *n, uint32_t worker, enum work_class work)
{
    struct worker *core = n->workers[worker];
    const struct scheduler *s = &core->scheduler;
    struct class_seen *seen = &n->classes_seen[worker][work];

    if (seen->used_us != s->used_us[work] || !seen->used_ms) {
        seen->used_us = s->used_us[work];
        seen->used_ms = core->now_ms;
    }
    if (core->now_ms > seen->used_ms + s->policy->pause_max_ms &&
        scheduler_next_ms(s, work, core->now_ms) > core->now_ms)
        sim_fail(w, "%s.%u: work of class %d has no share", n->name, worker, work);
    if (is_due(core, work) && worker_deadline_ms(core) > core->now_ms)
        sim_fail(w, "%s.%u: a read of class %d is due, but no tick", n->name, worker, work);
    if (list_empty(&core->turns.queues[work]))
        seen->waits_ms = 0;
    else if (!seen->waits_ms)
        seen->waits_ms = core->now_ms;
    else if (worker_deadline_ms(core) > max_u64(core->now_ms, seen->waits_ms + WAIT_MAX_MS))
        sim_fail(w, "%s.%u: work of class %d starves", n->name, worker, work);
}

void background_after_step(struct world *w, struct node *n, uint32_t worker, bool was_tick)
{
    turns_charge(n->workers[worker], draw_turn_us(w, 0));
    if (was_tick)
        take_read(w, n, worker);
    else if (draw_turn_us(w, 2) % 2)
        turns_end(n->workers[worker], 0);
    for (enum work_class work = 0; work < WORK_CLASSES; work++)
        if (work != WORK_COMPACTION && work != WORK_SCRUB) /* those are the store's */
            check_class(w, n, worker, work);
}
