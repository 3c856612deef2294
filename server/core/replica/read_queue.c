/* read_queue: see read_queue.h.
 *
 * A page that an index or a key range has narrowed costs no more than a get, and should not wait
 * like a full one. Nobody knows the cost in advance, so a page is taken to be like the last.
 */
#include "server/core/replica/read_queue.h"

#include "proto/base/number.h"
#include "server/core/replica/query_filter.h"

/* What a worker reads and filters in a microsecond, and the least that a record counts for. */
#define PAGE_BYTES_PER_US 256u
#define RECORD_BYTES_MIN 128u

/* A slot that follows reads as far as the first one has. */
static void read_page(struct worker *w, struct pending *p, struct effects *out)
{
    struct query_filter *s = query_filter_of(p);
    struct effect *e = worker_emit_scan(out, pending_cookie(w, p), s->what.cursor);
    uint32_t bytes = scheduler_turn_us(&w->scheduler, w->now_ms) * PAGE_BYTES_PER_US;

    e->u.scan.what = s->what;
    e->u.scan.what.range = ring_range(w->ring, p->replica.partition); /* it borrows from the ring */
    e->u.scan.n_max = s->n_max;
    if (s->asked.follows || bytes >= s->what.bytes_max)
        return;
    e->u.scan.what.bytes_max = bytes;
    e->u.scan.n_max = bytes / RECORD_BYTES_MIN;
}

static void enqueue(struct worker *w, struct pending *p, enum work_class work, bool goes_first)
{
    struct list *queue = &w->read_queues[work];

    list_append(goes_first ? queue->next : queue, &p->gated);
    w->has_queued_reads = true;
}

static bool page_needs_tick(const struct worker *w)
{
    return w->was_page_long && scheduler_load(&w->scheduler, w->now_ms) > 0;
}

void read_queue_page(struct worker *w, struct pending *p, struct effects *out)
{
    p->overdue_ms = UINT64_MAX;
    if (list_empty(&w->read_queues[WORK_QUERY]) && !page_needs_tick(w) &&
        scheduler_next_ms(&w->scheduler, WORK_QUERY, w->now_ms) <= w->now_ms)
        read_page(w, p, out);
    else
        enqueue(w, p, WORK_QUERY, false);
}

void read_queue_resume(struct worker *w, struct pending *p, bool is_urgent)
{
    if (is_urgent)
        p->overdue_ms = w->now_ms;
    enqueue(w, p, p->kind == PENDING_PURGE ? WORK_CLEANUP : WORK_REPAIR, is_urgent);
}

static struct pending *first_of(const struct worker *w, enum work_class work)
{
    return list_entry(w->read_queues[work].next, struct pending, gated);
}

static uint64_t due_ms(const struct worker *w, enum work_class work)
{
    if (list_empty(&w->read_queues[work]))
        return UINT64_MAX;
    return min_u64(scheduler_next_ms(&w->scheduler, work, w->now_ms),
                   first_of(w, work)->overdue_ms);
}

uint64_t read_queue_deadline_ms(const struct worker *w)
{
    uint64_t at_ms = UINT64_MAX;

    for (enum work_class work = 0; work < WORK_CLASSES; work++)
        at_ms = min_u64(at_ms, due_ms(w, work));
    return at_ms;
}

static void read_next(struct worker *w, struct pending *p, struct effects *out)
{
    list_remove(&p->gated);
    if (p->kind == PENDING_PURGE)
        replica_purge_go_on(w, p, out);
    else if (p->kind == PENDING_COMPARE)
        replica_compare_go_on(w, p, out);
    else if (!pending_gives_up(w, p, pending_check_read(w, p, 0), out))
        read_page(w, p, out);
}

static bool may_read(const struct worker *w, enum work_class work, enum event_type step)
{
    return step == EVENT_TICK || (step == EVENT_MORE && work == WORK_QUERY && !page_needs_tick(w));
}

bool read_queue_drain(struct worker *w, enum event_type step, struct effects *out)
{
    bool has_more = false;

    for (enum work_class work = 0; work < WORK_CLASSES; work++) {
        if (may_read(w, work, step) && due_ms(w, work) <= w->now_ms) {
            if (!worker_room(w, out))
                return false;
            read_next(w, first_of(w, work), out);
        }
        has_more |= !list_empty(&w->read_queues[work]);
    }
    w->has_queued_reads = has_more;
    return true;
}
