/* rebalancer_report: nodes report the progress of their fillings to the driver. Its reply is a
 * permit: the time within which they may seal their sources.
 *
 *   node                                              driver
 *    |-- REPORT (all its fillings) --------------------->|   once a second; and when a filling is
 *    |<------------------- REPORT_REPLY (seal_ms) -------|   caught up, ready or stuck: at once,
 *    |                                                   |   or shortly if others are sealed
 *    |                                                   |
 *    |<------------------- REPORT_REPLY (seal_ms) -------|   again, when the register has answered
 *
 * A report lists all fillings of the node, and a reply needs no matching report, so any of these
 * messages may be lost. A filling is identified by its incarnation; one that is not in the ring is
 * ignored.
 *
 * An empty report says that an order on its sender has lost against another ring. A busy driver
 * would win every time, because it is the first to know each ring. So it yields: it begins no step
 * until another node's ring is decided, or REBALANCER_YIELD_MS have passed. Begun steps still
 * finish, since their slots may be sealed. Drivers of 0.3 and earlier do not yield.
 */
#include "server/core/rebalancer/rebalancer_impl.h"

#include <assert.h>

/* ---- sending reports --------------------------------------------------------------------- */

/* True for the phases on which the driver must act. */
static bool is_news(enum wire_fill_phase phase)
{
    return phase == FILL_CAUGHT_UP || phase == FILL_READY || phase == FILL_STUCK;
}

static void report_by(struct rebalancer *r, uint64_t ms)
{
    if (r->report_ms > ms)
        r->report_ms = ms;
}

/* True if a filling is sealed. It will be ready in a moment, and should go into the same ring: a
 * further ring would have to wait until the first is decided. */
static bool has_sealed(const struct rebalancer *r)
{
    for (uint32_t i = 0; i < r->n_fillings; i++)
        if (r->fillings[i].phase == FILL_SEALED)
            return true;
    return false;
}

void report_filling(struct rebalancer *r, const struct wire_filling *filling)
{
    uint32_t i = 0;
    bool is_new;

    while (i < r->n_fillings && r->fillings[i].incarnation != filling->incarnation)
        i++;
    if (filling->phase == FILL_PHASE_NONE) {
        if (i < r->n_fillings)
            r->fillings[i] = r->fillings[--r->n_fillings];
        return;
    }
    if (i == r->n_fillings) {
        if (r->n_fillings == LIMIT_FILLINGS_MAX)
            return; /* the worker reports it again, when there may be room */
        r->fillings[r->n_fillings++].phase = FILL_PHASE_NONE;
    }
    is_new = filling->phase != r->fillings[i].phase && is_news(filling->phase);
    r->fillings[i] = *filling;
    if (!is_new)
        report_by(r, r->now_ms + REBALANCER_REPORT_MS);
    else if (has_sealed(r))
        report_by(r, r->now_ms + REBALANCER_GATHER_MS);
    else
        r->report_ms = r->now_ms;
}

void report_order_lost(struct rebalancer *r)
{
    const struct wire_id *driver = rebalancer_driver(r);
    struct rebalancer_effect *e;

    if (!driver || wire_id_equal(driver, &r->self) || ring_wire(r->ring)->n_steps == 0)
        return;
    e = rebalancer_emit(r, REBALANCER_SEND);
    e->to = *driver;
    e->msg = (struct wire_peer){.type = PEER_REPORT};
}

static void permit(struct rebalancer *r)
{
    struct rebalancer_effect *e = rebalancer_emit(r, REBALANCER_PERMIT);

    e->permit = r->permit;
}

static void may_seal(struct rebalancer *r, uint32_t ms)
{
    if (ms == 0)
        return;
    r->permit.seal_until_ms = r->now_ms + (ms < REBALANCER_SEAL_MS ? ms : REBALANCER_SEAL_MS);
    permit(r);
}

void report_recv_reply(struct rebalancer *r, const struct wire_peer *msg)
{
    may_seal(r, msg->u.report_reply_seal_ms);
}

void report_ring(struct rebalancer *r)
{
    const struct wire_job *job = ring_job(r->ring);
    uint64_t limit_per_s = job ? job->bounds.limit * 1000000ull : 0;
    uint64_t least_per_s = job ? job->bounds.least * 1000000ull : 0;

    if (limit_per_s == r->permit.limit_per_s && least_per_s == r->permit.least_per_s)
        return;
    r->permit.limit_per_s = limit_per_s;
    r->permit.least_per_s = least_per_s;
    permit(r);
}

/* ---- receiving reports ------------------------------------------------------------------- */

/* Milliseconds left in which the register's last answer permits sealing. */
static uint32_t seal_left_ms(const struct rebalancer *r)
{
    uint64_t ago_ms = r->now_ms - r->put.answered_ms;

    return r->put.answered_ms && ago_ms < REBALANCER_SEAL_MS
               ? (uint32_t)(REBALANCER_SEAL_MS - ago_ms)
               : 0;
}

bool report_wants_answer(const struct rebalancer *r)
{
    return r->n_owed > 0 && seal_left_ms(r) < REBALANCER_SEAL_LEAST_MS;
}

static void reply(struct rebalancer *r, const struct wire_id *to)
{
    struct rebalancer_effect *e;

    if (wire_id_equal(to, &r->self)) {
        may_seal(r, seal_left_ms(r));
        return;
    }
    e = rebalancer_emit(r, REBALANCER_SEND);
    e->to = *to;
    e->msg =
        (struct wire_peer){.type = PEER_REPORT_REPLY, .u.report_reply_seal_ms = seal_left_ms(r)};
}

static struct rebalancer_begun *find_begun(struct rebalancer *r, uint64_t incarnation)
{
    uint32_t low = 0, high = r->n_begun;

    while (low < high) {
        uint32_t mid = low + (high - low) / 2;

        if (r->begun[mid].incarnation == incarnation)
            return &r->begun[mid];
        if (r->begun[mid].incarnation < incarnation)
            low = mid + 1;
        else
            high = mid;
    }
    return NULL;
}

/* Records a reported filling. Returns true if it waits for a permit. */
static bool take_filling(struct rebalancer *r, uint32_t from, const struct wire_filling *filling)
{
    struct rebalancer_begun *begun = find_begun(r, filling->incarnation);

    if (!begun || ring_wire(r->ring)->steps[begun->step].member != from)
        return false;
    r->is_due |= begun->phase != filling->phase &&
                 (filling->phase == FILL_READY || filling->phase == FILL_STUCK);
    begun->phase = filling->phase;
    return filling->phase == FILL_CAUGHT_UP;
}

static void take_report(struct rebalancer *r, const struct wire_id *from,
                        const struct wire_filling *fillings, size_t n)
{
    int member = r->ring ? ring_member_of(r->ring, from) : -1;
    bool waits = false;

    if (member < 0)
        return;
    if (n == 0)
        r->yield_ms = r->now_ms + REBALANCER_YIELD_MS;
    for (size_t i = 0; i < n; i++)
        waits |= take_filling(r, (uint32_t)member, &fillings[i]);
    if (waits && seal_left_ms(r) < REBALANCER_SEAL_LEAST_MS) {
        r->n_owed += !r->owed[member];
        r->owed[member] = true;
    }
    reply(r, from);
}

void report_recv(struct rebalancer *r, const struct wire_id *from, const struct wire_peer *msg)
{
    take_report(r, from, msg->u.report.fillings, msg->u.report.n_fillings);
}

/* ---- going on ---------------------------------------------------------------------------- */

static void send_report(struct rebalancer *r)
{
    const struct wire_id *driver = rebalancer_driver(r);
    struct rebalancer_effect *e;

    r->report_ms = r->n_fillings ? r->now_ms + REBALANCER_REPORT_MS : REBALANCER_NEVER;
    if (!driver || r->n_fillings == 0)
        return;
    if (wire_id_equal(driver, &r->self)) {
        take_report(r, &r->self, r->fillings, r->n_fillings);
        return;
    }
    e = rebalancer_emit(r, REBALANCER_SEND);
    e->to = *driver;
    e->msg = (struct wire_peer){.type = PEER_REPORT,
                                .u.report = {.fillings = r->fillings, .n_fillings = r->n_fillings}};
}

/* Sends the permits that are owed. Leaves room for the step's other effects: an outcome and a
 * change. */
static void pay_owed(struct rebalancer *r)
{
    const struct wire_ring *w = ring_wire(r->ring);

    for (size_t i = 0; i < w->n_members && r->n_owed > 0 && rebalancer_room(r, 4); i++)
        if (r->owed[i]) {
            r->owed[i] = false;
            r->n_owed--;
            reply(r, &w->members[i].id);
        }
}

void report_go_on(struct rebalancer *r, bool is_tick)
{
    const struct wire_id *driver = rebalancer_driver(r);

    if (driver && !wire_id_equal(driver, &r->driver)) {
        r->driver = *driver;
        if (r->n_fillings > 0)
            report_by(r, r->now_ms);
    }
    if (is_tick && r->now_ms >= r->report_ms)
        send_report(r);
    if (r->n_owed > 0 && !report_wants_answer(r))
        pay_owed(r);
}

uint64_t report_deadline_ms(const struct rebalancer *r)
{
    return r->n_owed > 0 && !report_wants_answer(r) ? r->now_ms : r->report_ms;
}
