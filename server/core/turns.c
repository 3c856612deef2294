/* turns: see seam/turns.h.
 *
 * The clock can end a scan, but not the step that takes its page, which may run a query's program
 * or begin a put for each record. So the sizes are learned: a scan's time limit, and the records of
 * a batch, shrink after a turn that took too long, and grow slowly otherwise.
 *
 * A page that an index or a key range has narrowed costs no more than a get, and should not make
 * the next one wait. So a short last page of a query uses up no turn.
 */
#include "proto/base/number.h"
#include "server/core/replica/query_filter.h"
#include "server/core/replica/replica.h"
#include "server/core/request/scan_query.h"
#include "server/core/seam/kept_read.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/fill.h"
#include "server/core/upkeep/purge.h"

/* The learned sizes are in parts of a whole: of a turn for a scan, and for a batch of one record in
 * each microsecond of a turn. Below the least, the fixed cost of a page would be nearly all. */
#define PARTS_WHOLE 256u
#define PARTS_LEAST 32u
/* The least time for which pressing reads go on between two polls. A sealed slot serves nobody
 * meanwhile, and on a saturated worker each poll adds to its pause. */
#define PRESSING_US 128u

static struct kept_read *first_of(const struct worker *w, enum work_class work)
{
    return list_entry(w->turns.queues[work].next, struct kept_read, link);
}

static struct blob *dequeue(struct worker *w, enum work_class work)
{
    struct kept_read *k = first_of(w, work);

    list_remove(&k->link);
    w->turns.n_queued--;
    return k->blob;
}

void turns_init(struct worker *w)
{
    struct turns *t = &w->turns;

    t->stretch_work = t->piece.work = WORK_CLASSES;
    for (enum work_class work = 0; work < WORK_CLASSES; work++) {
        list_init(&t->queues[work]);
        t->scan_parts[work] = t->batch_parts[work] = PARTS_WHOLE / 2;
    }
}

void turns_deinit(struct worker *w)
{
    for (enum work_class work = 0; work < WORK_CLASSES; work++)
        while (!list_empty(&w->turns.queues[work]))
            blob_unref(dequeue(w, work));
}

/* ---- what a read is for -------------------------------------------------------------------- */

struct purpose {
    enum work_class work; /* WORK_CLASSES: a client's, or nobody's any more */
    uint64_t overdue_ms;  /* from then on it does not wait for its share */
    bool is_pressing;     /* it gets longer turns: its slot is sealed, or its move lags */
};

static struct purpose purpose_of_pending(const struct worker *w, const struct pending *p)
{
    struct purpose purpose = {p->work, p->overdue_ms, false};

    if (p->lags || (p->fills && fill_is_sealed(w, p->replica.partition)))
        return (struct purpose){p->work, 0, true};
    if ((p->fills && fill_is_hurried(w)) ||
        (p->kind == PENDING_PURGE && purge_is_pressed(w, p->replica.partition)))
        purpose.overdue_ms = 0;
    return purpose;
}

static struct purpose purpose_of(struct worker *w, uint64_t cookie, bool is_scan)
{
    uint64_t overdue_ms = w->now_ms + TURNS_PATIENCE_MS;
    const struct comparison *s;
    const struct pending *p;
    uint32_t number;

    switch (id_owner(cookie)) {
    case OWNER_PENDING:
        p = pending_of(w, cookie);
        return p ? purpose_of_pending(w, p) : (struct purpose){.work = WORK_CLASSES};
    case OWNER_COMPARISON:
        s = comparison_of_cookie(w, cookie, &number);
        return (struct purpose){is_scan || (s && s->filling) ? WORK_STREAMING : WORK_REPAIR,
                                s && comparison_is_hurried(w, s) ? 0 : overdue_ms,
                                s && (s->sealed || (s->filling && fill_lags(w, s->partition)))};
    case OWNER_HEAL:
        return (struct purpose){.work = WORK_REPAIR};
    default:
        return (struct purpose){WORK_CLEANUP, overdue_ms, false};
    }
}

static struct purpose purpose_of_read(struct worker *w, const struct effect *e)
{
    uint64_t cookie = e->type == EFFECT_SCAN     ? e->u.scan.cookie
                      : e->type == EFFECT_LEAVES ? e->u.leaves.cookie
                      : e->type == EFFECT_SUM    ? e->u.sum.cookie
                                                 : e->u.info.cookie;

    return purpose_of(w, cookie, e->type == EFFECT_SCAN);
}

/* ---- when it runs -------------------------------------------------------------------------- */

uint32_t turns_left_us(const struct worker *w, uint64_t now_ms)
{
    return (uint32_t)minus_u64(scheduler_turn_us(&w->scheduler, now_ms), w->turns.all_spent_us);
}

/* A read begins only in the first half of a turn. */
static bool has_time(const struct worker *w, uint64_t running_us)
{
    return 2 * (w->turns.all_spent_us + running_us) < scheduler_turn_us(&w->scheduler, w->now_ms);
}

static uint64_t due_ms(const struct worker *w, enum work_class work, uint64_t overdue_ms)
{
    return min_u64(scheduler_next_ms(&w->scheduler, work, w->now_ms), overdue_ms);
}

static uint64_t queue_due_ms(const struct worker *w, enum work_class work)
{
    return list_empty(&w->turns.queues[work]) ? UINT64_MAX
                                              : due_ms(w, work, first_of(w, work)->overdue_ms);
}

uint64_t turns_deadline_ms(const struct worker *w)
{
    uint64_t at_ms = UINT64_MAX;

    for (enum work_class work = 0; w->turns.n_queued > 0 && work < WORK_CLASSES; work++)
        at_ms = min_u64(at_ms, queue_due_ms(w, work));
    return at_ms;
}

/* A slot that follows in a query has to read as far as the first one has, which took a turn. */
static bool may_end_early(struct worker *w, const struct effect *e)
{
    const struct pending *p =
        id_owner(e->u.scan.cookie) == OWNER_PENDING ? pending_of(w, e->u.scan.cookie) : NULL;

    return !p || p->work != WORK_QUERY || !query_filter_of(p)->asked.follows;
}

/* Without load, the size of a page bounds a scan well enough. */
static void set_limit(struct worker *w, struct effect *e, struct purpose purpose)
{
    uint64_t turn_us = scheduler_turn_us(&w->scheduler, w->now_ms);

    if (purpose.work == WORK_CLASSES || purpose.is_pressing || turn_us == SCHEDULER_TURN_MAX_US)
        return;
    if (e->type == EFFECT_SUM)
        e->u.sum.budget = max_u64(turn_us, DIGEST_SUMS_TURN_MIN);
    if (e->type != EFFECT_SCAN || !may_end_early(w, e))
        return;
    e->u.scan.what.time_max_ns = turn_us * 1000 * w->turns.scan_parts[purpose.work] / PARTS_WHOLE;
    w->turns.piece.is_timed = true;
}

/* The reads of the oldest request go first, so requests end one by one, and not all late. */
static void enqueue(struct worker *w, struct kept_read *k, struct purpose purpose)
{
    struct list *queue = &w->turns.queues[purpose.work], *at = queue;

    k->overdue_ms = purpose.overdue_ms;
    while (at->prev != queue &&
           list_entry(at->prev, struct kept_read, link)->overdue_ms > k->overdue_ms)
        at = at->prev;
    list_append(at, &k->link);
    w->turns.n_queued++;
}

static bool must_wait(const struct worker *w, struct purpose purpose, uint64_t running_us)
{
    if (purpose.work == WORK_CLASSES)
        return false;
    if (purpose.is_pressing)
        return !has_time(w, running_us) && w->turns.all_spent_us + running_us >= PRESSING_US;
    return !has_time(w, running_us) || due_ms(w, purpose.work, purpose.overdue_ms) > w->now_ms ||
           turns_deadline_ms(w) <= w->now_ms;
}

bool turns_admit(struct worker *w, struct effect *e, uint64_t running_us)
{
    struct purpose purpose = purpose_of_read(w, e);
    struct blob *kept = must_wait(w, purpose, running_us) ? kept_read_new(e) : NULL;

    if (kept)
        enqueue(w, kept_read_in(kept), purpose);
    else /* also if there is no memory to wait */
        set_limit(w, e, purpose);
    return !kept;
}

struct blob *turns_take(struct worker *w)
{
    struct turns *t = &w->turns;

    for (uint32_t i = 1; t->n_queued > 0 && has_time(w, 0) && i <= WORK_CLASSES; i++) {
        enum work_class work = (t->served + i) % WORK_CLASSES;

        if (queue_due_ms(w, work) <= w->now_ms) {
            struct effect *e = &first_of(w, work)->effect;

            t->served = work;
            set_limit(w, e, purpose_of_read(w, e));
            return dequeue(w, work);
        }
    }
    return NULL;
}

uint32_t turns_batch(const struct worker *w, enum work_class work, uint32_t n_max)
{
    return min_u32(n_max, scheduler_turn_us(&w->scheduler, w->now_ms) * w->turns.batch_parts[work] /
                              PARTS_WHOLE);
}

/* ---- what it has cost ---------------------------------------------------------------------- */

void turns_note_read(struct worker *w, uint64_t cookie, bool is_scan)
{
    enum work_class work = purpose_of(w, cookie, is_scan).work;

    if (work != WORK_CLASSES)
        w->turns.piece.work = work;
}

void turns_note_message(struct worker *w, const struct wire_peer *msg)
{
    if (msg->type == PEER_PULL || msg->type == PEER_PULL_REPLY)
        w->turns.piece.work = WORK_STREAMING;
    else if (msg->type == PEER_COMPARE || msg->type == PEER_COMPARE_REPLY)
        w->turns.piece.work = WORK_REPAIR;
    else if (msg->type == PEER_PURGE || msg->type == PEER_PURGE_REPLY)
        w->turns.piece.work = WORK_CLEANUP;
}

/* A worker's own scans either build an index, or look for its stale entries. */
void turns_note_page(struct worker *w, const struct op *op, const struct wire_peer *reply)
{
    struct turns_piece *piece = &w->turns.piece;

    if (op->is_inside && (op->scan.match || op->scan.catch_up)) {
        piece->work = op->scan.match ? WORK_CLEANUP : WORK_INDEX;
        piece->is_batch = true;
    } else if (op_sieves(op)) {
        piece->work = WORK_QUERY;
        piece->goes_on |= !reply->error && reply->u.scan_reply.cursor.len > 0;
    }
}

static void fit(uint32_t *parts, uint64_t took_us, uint64_t turn_us)
{
    *parts = took_us > turn_us ? *parts - *parts / 8 : *parts + 1;
    *parts = (uint32_t)max_u64(min_u32(*parts, PARTS_WHOLE), PARTS_LEAST);
}

void turns_charge_class(struct worker *w, enum work_class work, uint64_t now_ms, uint64_t took_us)
{
    w->turns.begun_ms = now_ms;
    w->turns.spent_us[work] += took_us;
    w->turns.all_spent_us += took_us;
    w->turns.stretch_work = work;
}

/* The puts or gets of a batch cost each replica about as much as their coordinator. Other workers
 * cause as much here, where it cannot be told from other requests. So it is charged at once. */
bool turns_charge(struct worker *w, uint64_t took_us)
{
    struct turns *t = &w->turns;
    struct turns_piece piece = t->piece;
    uint64_t turn_us = scheduler_turn_us(&w->scheduler, w->now_ms);

    t->piece = (struct turns_piece){.work = WORK_CLASSES};
    if (piece.work == WORK_CLASSES)
        return false;
    if (piece.work == WORK_QUERY && !piece.goes_on && took_us < SCHEDULER_TURN_FREE_US) {
        scheduler_charge(&w->scheduler, piece.work, w->now_ms, took_us);
        return false;
    }
    if (piece.is_timed)
        fit(&t->scan_parts[piece.work], took_us, turn_us);
    if (piece.is_batch) {
        fit(&t->batch_parts[piece.work], took_us, turn_us);
        t->spent_us[piece.work] += took_us * ring_wire(w->ring)->n_replicas;
    }
    turns_charge_class(w, piece.work, w->now_ms, took_us);
    return true;
}

void turns_end(struct worker *w, uint64_t stretch_us)
{
    struct turns *t = &w->turns;

    if (t->stretch_work != WORK_CLASSES && t->n_requests == w->scheduler.n_requests)
        t->spent_us[t->stretch_work] += minus_u64(stretch_us, t->all_spent_us);
    for (enum work_class work = 0; t->stretch_work != WORK_CLASSES && work < WORK_CLASSES; work++) {
        scheduler_charge(&w->scheduler, work, t->begun_ms, t->spent_us[work]);
        t->spent_us[work] = 0;
    }
    t->all_spent_us = 0;
    t->stretch_work = WORK_CLASSES;
    t->n_requests = w->scheduler.n_requests;
}
