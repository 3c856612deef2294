/* worker_loop: one worker thread: a loop, a core worker, and its queue of the store.
 *
 *   sockets, timers, letters, the store's outcomes --> event --> worker_step --> effects
 *        ^                                               ^                          |
 *        |                                               +---- dones (reads) <------+
 *        +---------- flush: submit, outboxes, writes <------ appended <-------------+
 *
 * The thread owns all of it; nothing here is locked. Other threads reach it in two ways: letters in
 * the loop's mailbox, and the store's notify, both of which wake the loop.
 *
 * Stopping has three steps. LETTER_STOP closes the listener; the core finishes requests in flight
 * and refuses new ones. The worker reports LETTER_IDLE when the core is idle, everything is
 * written, and either no client has asked for STOP_QUIET_MS or STOP_REFUSE_MS has passed. It goes
 * on refusing clients and serving its siblings. LETTER_FINISH sends clients a goodbye and finishes
 * every connection; the worker reports again when all are gone or CONN_LINGER_MS has passed.
 * LETTER_CLOSE may come at any time and waits for nothing.
 */
#include "server/edge/worker/worker_loop.h"
#include "proto/base/err.h"
#include "proto/base/number.h"
#include "proto/os/clocks.h"
#include "server/core/health/verdict.h"
#include "server/core/report/slot_load.h"
#include "server/core/ring/floor_facts.h"
#include "server/core/ring/ring.h"
#include "server/core/seam/turns.h"
#include "server/edge/loop/conn.h"
#include "server/edge/loop/loop_resolve.h"
#include "server/edge/worker/client.h"
#include "server/edge/worker/question.h"
#include "server/edge/worker/usage_walk.h"
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define REAP_MAX BATCH_ITEMS_MAX
#define NEVER_MS UINT64_MAX

/* ---- the core ------------------------------------------------------------------------------ */

static void step_long(struct worker_loop *wl, struct event *event)
{
    if (event->type == EVENT_PEER && turns_times_message(event->u.peer.msg->type))
        worker_loop_time_read(wl);
    wl->owes_step = event->is_in_batch = event->type != EVENT_TICK && event->type != EVENT_MORE;
    int more = worker_step(wl->core, event, wl->effects);
    worker_effects_run(wl, wl->effects);
    while (more == STEP_MORE) {
        struct event again = {
            .type = EVENT_MORE, .now_ms = event->now_ms, .wall_ms = event->wall_ms};
        more = worker_step(wl->core, &again, wl->effects);
        worker_effects_run(wl, wl->effects);
    }
}

static inline void set_times(struct worker_loop *wl, struct event *event)
{
    event->now_ms = loop_now_ms(&wl->loop);
    event->wall_ms = loop_wall_ms(&wl->loop);
}

static void step_once(struct worker_loop *wl, struct event *event)
{
    assert(!wl->stepping);
    wl->stepping = wl->is_timer_stale = true;
    worker_loop_note_overdue(wl);
    set_times(wl, event);
    step_long(wl, event);
    wl->stepping = false;
}

static void feed_dones(struct worker_loop *wl)
{
    struct done done;
    struct wire_peer msg;

    while (dones_take(&wl->dones, &done)) {
        if (done.event.type == EVENT_PEER) {
            refusal_message(&done.refusal, &msg);
            done.event.u.peer.msg = &msg;
        }
        step_once(wl, &done.event);
        dones_release(&wl->dones, &done);
    }
    if (wl->reads_ns) {
        if (turns_charge(wl->core, (uv_hrtime() - wl->reads_ns) / 1000))
            stretch_watch(&wl->stretches);
        wl->reads_ns = 0;
    }
}

void worker_loop_feed(struct worker_loop *wl, struct event *event)
{
    step_once(wl, event);
    if (wl->dones.n > 0 || wl->reads_ns)
        feed_dones(wl);
}

/* ---- batches: core/seam/batch_step.h ------------------------------------------------------- */

static bool is_cold(const struct worker_loop *wl)
{
    struct store *s = wl->node->store;

    return s->ops->is_cold && s->ops->is_cold(s, wl->index);
}

static void run_batch_effects(struct worker_loop *wl)
{
    assert(!wl->stepping);
    wl->stepping = true;
    worker_effects_run(wl, wl->effects);
    wl->stepping = false;
}

static void step_batch(struct worker_loop *wl)
{
    struct event times;

    set_times(wl, &times);
    batch_step(wl->core, &times, wl->effects);
    run_batch_effects(wl);
}

static bool has_large_value(const struct store_reads *reads)
{
    for (const struct store_read *read = reads->found; read < reads->found + reads->n; read++)
        if (!read->error && read->state.value.len > CONN_ANSWER_SMALL_BYTES)
            return true;
    return false;
}

static void read_batches(struct worker_loop *wl)
{
    for (struct store_reads *reads; (reads = batch_wants_reads(wl->core)); step_batch(wl)) {
        bool must_wait = is_cold(wl);

        for (uint32_t i = 0; must_wait && i < reads->n; i++)
            reads->found[i].error = -ERR_NOT_YET;
        if (!must_wait)
            store_get_many(wl->node->store, wl->index, reads);
        wl->read = true;
        if (wl->forward.requests)
            forward_tell_waiting(wl, reads);
        if (has_large_value(reads)) {
            wl->has_read_large = true;
            client_postpone_gets(wl, reads);
        }
    }
}

static void end_batch_steps(struct worker_loop *wl)
{
    wl->owes_step |= batch_owes_step(wl->core);
    if (wl->dones.n > 0)
        feed_dones(wl);
}

void worker_loop_read_batches(struct worker_loop *wl)
{
    read_batches(wl);
    end_batch_steps(wl);
}

static void flush_batches(struct worker_loop *wl)
{
    for (read_batches(wl); batch_has_work(wl->core); read_batches(wl)) {
        step_batch(wl);
        wl->is_timer_stale = true;
    }
    end_batch_steps(wl);
}

enum batch_taken worker_loop_feed_request(struct worker_loop *wl, struct event *event)
{
    enum batch_taken taken = BATCH_NOT_TAKEN;

    assert(!wl->stepping);
    set_times(wl, event);
    if (wl->stopping && !wl->finishing)
        wl->quiet_ms = event->now_ms;
    if (event->u.request.request->op != OP_GET || !is_cold(wl))
        taken = batch_take(wl->core, event);
    if (taken == BATCH_NOT_TAKEN)
        worker_loop_feed(wl, event);
    else if (taken == BATCH_FULL)
        flush_batches(wl);
    return taken;
}

void worker_loop_feed_run(struct worker_loop *wl, struct event *events, size_t n)
{
    for (size_t at = 0; at < n;) {
        set_times(wl, &events[at]);
        at += batch_step_run(wl->core, &events[at], n - at, wl->effects);
        run_batch_effects(wl);
        worker_loop_read_batches(wl);
    }
    wl->is_timer_stale |= wl->owes_step;
}

/* ---- the core's timer ---------------------------------------------------------------------- */

/* Logs records healed and fetched from other replicas, at most once per REPAIRS_TELL_MS. */
static void tell_repairs(struct worker_loop *wl)
{
    uint64_t now_ms = loop_now_ms(&wl->loop);
    uint64_t n_healed = worker_counters(wl->core)->n_healed - wl->heals_told;
    uint64_t n_pulled = worker_counters(wl->core)->n_pulled - wl->repairs_told;
    struct worker_stats stats;

    if ((!n_healed && !n_pulled) || now_ms - wl->repairs_told_ms < REPAIRS_TELL_MS)
        return;
    worker_stats(wl->core, &stats);
    if (n_healed)
        log_info(&wl->node->log, "damaged records were repaired from other replicas",
                 "worker=%u records=%" PRIu64 " records_since_start=%" PRIu64, wl->index, n_healed,
                 stats.n_healed);
    if (n_pulled)
        log_info(&wl->node->log, "fetched from other replicas what was missing here",
                 "worker=%u records=%" PRIu64 " records_since_start=%" PRIu64
                 " replicas_that_differ=%" PRIu64,
                 wl->index, n_pulled, stats.n_pulled, stats.n_pairs_differ);
    wl->heals_told = stats.n_healed;
    wl->repairs_told = stats.n_pulled;
    wl->repairs_told_ms = now_ms;
}

static void on_core_timer(uv_timer_t *timer)
{
    struct worker_loop *wl = timer->data;
    struct event tick = {.type = EVENT_TICK};

    worker_loop_feed(wl, &tick);
    wl->armed_ms = NEVER_MS;
    for (struct blob *read; (read = turns_take(wl->core)); feed_dones(wl))
        worker_range_read_again(wl, read);
    tell_repairs(wl);
}

/* A tick may come early, so the timer is never put off: each request would move it twice. */
static void arm_timer(struct worker_loop *wl)
{
    uint64_t due_ms = worker_deadline_ms(wl->core);

    wl->is_timer_stale = false;
    if (due_ms >= wl->armed_ms || wl->closing)
        return;
    wl->armed_ms = due_ms;
    wl->armed_at_ms = loop_now_ms(&wl->loop);
    loop_set_timer(&wl->timer, on_core_timer, due_ms);
}

/* ---- woken by other threads ---------------------------------------------------------------- */

static void reap(struct worker_loop *wl)
{
    struct store *s = wl->node->store;
    struct store_done done[REAP_MAX];
    struct event events[REAP_MAX];
    size_t n;

    do {
        n = s->ops->reap(s, wl->index, done, REAP_MAX);
        for (size_t i = 0; i < n; i++) {
            events[i].type = EVENT_STORED;
            events[i].u.stored = done[i];
        }
        worker_loop_feed_run(wl, events, n);
    } while (n == REAP_MAX);
    do {
        n = worker_effects_fetched(wl);
        feed_dones(wl);
    } while (n == FETCHED_MAX);
    uint64_t durable = s->ops->durable(s);
    if (durable != wl->durable) {
        struct event event = {.type = EVENT_DURABLE, .u.durable.lsn = durable};
        if (wl->given > wl->durable) {
            meter_add(&wl->meters.sync_wait_ms, loop_now_ms(&wl->loop) - wl->moved_ms);
            meter_add(&wl->meters.sync_waits, 1);
        }
        wl->durable = durable;
        wl->moved_ms = loop_now_ms(&wl->loop);
        worker_loop_feed(wl, &event);
    }
}

static void take_ring(struct worker_loop *wl, struct ring *ring)
{
    struct event event = {.type = EVENT_RING, .u.ring.ring = ring};
    struct floor_facts facts;
    int rc = floor_facts_read(wl->node->store, wl->index, ring, worker_ring(wl->core), 0, wl->index,
                              wl->node->n_workers, &facts);

    wl->read = true;
    if (rc < 0) /* without them deleted values could come back */
        log_die("the purge watermarks in %s cannot be read: %s.", wl->node->disk.dir,
                err_text(-rc));
    client_keep_routes(wl);
    ring_unref(wl->ring);
    wl->ring = ring_ref(ring);
    auth_doorway_follow(&wl->doorway);
    event.u.ring.facts = facts.list;
    event.u.ring.n_facts = facts.n;
    worker_loop_feed(wl, &event);
    floor_facts_free(&facts);
    peers_set_ring(&wl->peers, ring);
    usage_walk_note_ring(wl);
}

static void take_peer(struct worker_loop *wl, const struct letter *letter)
{
    uint64_t now_ms = loop_now_ms(&wl->loop), sent_ms = letter->u.peer.sent_ms;
    struct event event = {.type = EVENT_PEER,
                          .u.peer = {.from = {.kind = ADDR_WORKER, .worker = letter->from},
                                     .msg = &letter->u.peer.msg,
                                     .owner = letter->u.peer.owner,
                                     .waited_ms = now_ms > sent_ms ? now_ms - sent_ms : 0}};
    worker_loop_feed(wl, &event);
    atomic_fetch_sub(&wl->node->letter_bytes[wl->index], letter->u.peer.payload);
}

/* Only wakes the loop, so that on_flushed checks again. */
static void on_stop_tick(uv_timer_t *timer)
{
}

static void take_event(struct worker_loop *wl, struct event *event)
{
    if (event->type == EVENT_NODE_SEEN)
        peers_seen(&wl->peers, event->u.node_seen.node, verdict_is_up(event->u.node_seen.state));
    worker_loop_feed(wl, event);
}

static void take_stop(struct worker_loop *wl)
{
    struct event event = {.type = EVENT_STOP};

    wl->stopping = true;
    wl->stopping_ms = wl->quiet_ms = loop_now_ms(&wl->loop);
    uv_timer_start(&wl->tick, on_stop_tick, STOP_TICK_MS, STOP_TICK_MS);
    listener_finish(&wl->listener);
    listener_finish(&wl->redis_listener);
    list_splice(&wl->wakes.now, &wl->wakes.later); /* requests that pause get their answer now */
    worker_loop_feed(wl, &event);
}

static void take_finish(struct worker_loop *wl)
{
    wl->finishing = true;
    wl->idle_told = false;
    wl->quiet_ms = loop_now_ms(&wl->loop);
    peers_stop(&wl->peers);
    for (struct list *at = wl->loop.conns.next; at != &wl->loop.conns; at = at->next) {
        struct conn *c = list_entry(at, struct conn, all);

        if (c->handler->peer)
            conn_finish(c);
        else
            client_goodbye(c);
    }
}

static void take_close(struct worker_loop *wl)
{
    wl->closing = true;
    listener_stop(&wl->listener);
    listener_stop(&wl->redis_listener);
    peers_stop(&wl->peers);
    loop_resolve_cancel(&wl->loop.uv);
    loop_close_all(&wl->loop);
}

/* Copies figures that only this thread may read into the meters, for control. */
static void take_look(struct worker_loop *wl)
{
    struct meters *m = &wl->meters;
    struct worker_stats core;
    struct store_stats store;

    worker_stats(wl->core, &core);
    meter_set_core(m, &core);
    for (size_t i = 0; i < WORK_CLASSES; i++)
        meter_set(&m->work_us[i], worker_scheduler(wl->core)->used_us[i]);
    meter_set(&m->conns, wl->loop.n_conns);
    if (loop_wall_ms(&wl->loop) < wl->node->config.plain_until_ms)
        meter_set(&m->plain_conns, loop_count_plain(&wl->loop));
    meter_set(&m->unsent_bytes, wl->loop.unsent_bytes);
    meter_set(&m->store_waiting, wl->batch.n);
    meter_set(&m->clock_off, worker_clock_is_off(wl->core, loop_wall_ms(&wl->loop)));
    meter_set(&m->keeps_expired, worker_keeps_expired(wl->core));
    meter_set(&m->clean_epoch, max_u64(meter_get(&m->clean_epoch), worker_clean_epoch(wl->core)));
    if (wl->node->store->ops->stats(wl->node->store, wl->index, &store) == 0)
        meter_set(&m->records_in_memory, store.n_in_memory);
    meter_set(&m->unsynced_ms, wl->given > wl->durable ? wl->moved_ms : 0);
    meter_set(&m->looked_ms, loop_now_ms(&wl->loop));
}

static void end_times(struct worker_loop *wl)
{
    if (wl->tally.n_timed > 0)
        request_counts_end_times(&wl->tally, uv_hrtime() / 1000);
}

/* Sends control the sheet of this second. Once control has only empty ones, it is not woken. */
static void end_second(struct worker_loop *wl)
{
    uint64_t now_ms = loop_now_ms(&wl->loop);
    struct letter *letter = NULL;
    struct blob *sheet;

    request_sampler_sweep(&wl->recorder, now_ms);
    if (now_ms < wl->tally.begin_ms + SHEET_MIN_MS)
        return;
    end_times(wl);
    if (!(sheet = request_counts_turn(&wl->tally, wl->ring, now_ms)))
        return;
    if (sheet_of(sheet)->n_rows[SHEET_BUCKETS] > 0 || sheet_of(sheet)->n_scans > 0)
        wl->n_idle_sheets = 0;
    else if (wl->n_idle_sheets <= RECENT_SHEETS)
        wl->n_idle_sheets++;
    if (wl->n_idle_sheets > RECENT_SHEETS || !(letter = letter_new(LETTER_SHEET, wl->index))) {
        blob_unref(sheet);
        return;
    }
    letter->u.sheet = sheet;
    loop_post_one(wl->node->control_loop, letter);
}

static void take_letter(struct worker_loop *wl, struct letter *letter)
{
    if (letter->type == LETTER_QUESTION) { /* passed on, not freed */
        usage_walk_take(wl, letter);
        return;
    }
    switch (letter->type) {
    case LETTER_PEER:
        take_peer(wl, letter);
        break;
    case LETTER_FORWARD: /* kept, not freed */
        forward_receive(wl, letter);
        return;
    case LETTER_SOCKET:
        if (wl->closing || wl->finishing)
            break;
        if (letter->u.socket.kind == SOCKET_CLIENT)
            client_take(wl, letter);
        else
            link_accept(wl, letter);
        break;
    case LETTER_YIELD:
        client_optional_yield(wl, letter->from);
        break;
    case LETTER_RING:
        take_ring(wl, letter->u.ring.ring);
        forward_follow_ring(wl);
        break;
    case LETTER_DIAL:
        peers_nudge(&wl->peers, letter->u.dial.node);
        break;
    case LETTER_EVENT:
        take_event(wl, &letter->u.event.event);
        break;
    case LETTER_STOP:
        take_stop(wl);
        break;
    case LETTER_FINISH:
        take_finish(wl);
        break;
    case LETTER_CLOSE:
        take_close(wl);
        break;
    case LETTER_LOOK:
        take_look(wl);
        usage_walk_look(wl);
        if (letter->u.look.ends_second) {
            end_second(wl);
            slot_load_turn(wl->core, loop_now_ms(&wl->loop));
        }
        break;
    case LETTER_CENSUS: /* sent back, not freed */
        usage_walk_take(wl, letter);
        return;
    case LETTER_CLIENTS: /* sent back, not freed */
        letter->u.clients.list = client_list(wl);
        loop_post_one(wl->node->control_loop, letter);
        return;
    case LETTER_SAMPLE: /* likewise */
        letter->u.sample.rc = request_sampler_take(&wl->recorder, &letter->u.sample.request,
                                                   prng_next(&wl->loop.prng),
                                                   loop_now_ms(&wl->loop), &letter->u.sample.taken);
        request_counts_time_next(&wl->tally);
        loop_post_one(wl->node->control_loop, letter);
        return;
    case LETTER_LOGIN:
        client_password_checked(wl, letter);
        break;
    case LETTER_ANSWER:
        question_answered(wl, letter);
        break;
    case LETTER_QUESTION:
    case LETTER_IDLE:
    case LETTER_FILLING:
    case LETTER_DEMAND:
    case LETTER_USAGE:
    case LETTER_SHEET:
        break; /* control's */
    }
    letter_free(letter);
}

static void on_woken(struct loop *l)
{
    struct worker_loop *wl = (struct worker_loop *)l;
    bool is_only_forwarded = l->is_only_posted;
    struct list letters;

    list_init(&letters);
    loop_take_letters(l, &letters);
    while (!list_empty(&letters)) {
        struct letter *letter = letters_pop(&letters);

        is_only_forwarded &= letter->type == LETTER_FORWARD;
        take_letter(wl, letter);
    }
    if (is_only_forwarded) /* as for requests from a socket, the store has no news */
        return;
    wl->is_timer_stale = true;
    reap(wl);
}

/* ---- flush --------------------------------------------------------------------------------- */

/* The sibling's mailbox was full: feeds the core OVERLOADED replies in the sibling's name. */
static __attribute__((noinline)) void bounce_outbox(struct worker_loop *wl, uint32_t to)
{
    struct list refused;

    list_init(&refused);
    list_splice(&refused, &wl->outboxes[to]);
    while (!list_empty(&refused)) {
        struct letter *letter = letters_pop(&refused);
        struct wire_peer reply;
        struct event event = {
            .type = EVENT_PEER,
            .u.peer = {.from = {.kind = ADDR_WORKER, .worker = to}, .msg = &reply}};

        peer_refusal(&letter->u.peer.msg, ERR_OVERLOADED, &reply);
        worker_loop_feed(wl, &event);
        atomic_fetch_sub(&wl->node->letter_bytes[to], letter->u.peer.payload);
        letter_free(letter);
    }
}

/* Returns whether any request was bounced. */
static bool post_outboxes(struct worker_loop *wl)
{
    bool bounced = false;

    for (uint64_t left = wl->outbox_set; left; left &= left - 1) {
        uint32_t i = (uint32_t)__builtin_ctzll(left);

        wl->outbox_set &= ~(1ull << i);
        forward_batch_close(wl, i);
        loop_post(&wl->node->workers[i]->loop, &wl->outboxes[i]);
        if (!list_empty(&wl->outboxes[i])) {
            bounce_outbox(wl, i);
            bounced = true;
        }
    }
    return bounced;
}

/* Not inlined, so that a flush without work does not pay for its stack frame. */
static __attribute__((noinline)) void flush_rounds(struct worker_loop *wl)
{
    bool again = true;

    for (unsigned round = 0; again && round < FLUSH_ROUNDS_MAX; round++) {
        if (!list_empty(&wl->wakes.now))
            client_wakes_run(wl);
        if (batch_has_work(wl->core))
            flush_batches(wl);
        if (wl->owes_step)
            worker_loop_feed(wl, &(struct event){.type = EVENT_MORE});
        if (wl->batch.n > 0)
            worker_effects_submit(wl);
        again = wl->dones.n > 0;
        if (again)
            feed_dones(wl);
        again |= post_outboxes(wl) || wl->owes_step || batch_has_work(wl->core) ||
                 !list_empty(&wl->wakes.now);
    }
    if (again)
        loop_wake(&wl->loop);
}

static void on_flush(struct loop *l)
{
    struct worker_loop *wl = (struct worker_loop *)l;

    if (wl->has_held)
        client_wakes_release(wl);
    if (batch_has_work(wl->core))
        flush_batches(wl);
    if (wl->owes_step || wl->batch.n > 0 || wl->dones.n > 0 || !list_empty(&wl->wakes.now) ||
        (wl->outbox_set && post_outboxes(wl)))
        flush_rounds(wl);
}

static bool all_written(const struct loop *l)
{
    for (struct list *at = l->conns.next; at != &l->conns; at = at->next)
        if (conn_unsent(list_entry(at, struct conn, all)) > 0)
            return false;
    return true;
}

/* Whether the current step of stopping is done. Quiet counts only right after a poll: a thread that
 * was held up would otherwise find the time over while requests wait unread. */
static bool stop_step_done(struct worker_loop *wl)
{
    uint64_t polled_ms = wl->loop.polled_ms;

    if (wl->finishing)
        return wl->loop.n_conns == 0 || loop_now_ms(&wl->loop) - wl->quiet_ms >= CONN_LINGER_MS;
    return (polled_ms >= wl->quiet_ms + STOP_QUIET_MS ||
            polled_ms >= wl->stopping_ms + STOP_REFUSE_MS) &&
           wl->loop.polled && worker_idle(wl->core) && wl->forward.n_owed == 0 &&
           wl->batch.n == 0 && all_written(&wl->loop);
}

static void tell_idle(struct worker_loop *wl)
{
    struct letter *letter = letter_new(LETTER_IDLE, wl->index);

    if (letter) /* else the time limit ends the wait */
        loop_post_one(wl->node->control_loop, letter);
}

static __attribute__((noinline)) void end_stretch(struct worker_loop *wl)
{
    turns_end(wl->core, stretch_note(&wl->stretches, clock_thread_ns()) / 1000);
}

static void on_flushed(struct loop *l)
{
    struct worker_loop *wl = (struct worker_loop *)l;
    struct store *s = wl->node->store;

    if (wl->read)
        s->ops->read_end(s, wl->index);
    wl->read = false;
    if (l->polled)
        wl->slow.has_answered = wl->meters.n_pending > 0;
    if (wl->meters.n_pending > 0 || wl->meters.began_us)
        meter_flush(&wl->meters);
    end_times(wl);
    if (wl->closing)
        return;
    if (!l->polled && loop_now_ms(l) - l->polled_ms > LOOP_LAG_MS)
        slow_report_wake_up(wl);
    if (!l->polled && stretch_is_wanted(&wl->stretches))
        end_stretch(wl);
    if (wl->owes_step) /* a connection that was held has been read during the flush */
        loop_wake(l);
    if (wl->is_timer_stale)
        arm_timer(wl);
    if (wl->stopping && !wl->idle_told && stop_step_done(wl)) {
        wl->idle_told = true;
        tell_idle(wl);
    }
}

/* ---- life ---------------------------------------------------------------------------------- */

static const struct loop_hooks hooks = {
    .on_woken = on_woken, .on_flush = on_flush, .on_flushed = on_flushed};

static int core_new(struct worker_loop *wl, uint64_t clock_bound_ms)
{
    const struct node *node = wl->node;
    uint64_t share = node->machine.memory_bytes / WORKER_KNOWN_PARTS / node->n_workers;
    size_t journal_bytes = min_u64(max_u64(share, WORKER_JOURNAL_BYTES_MIN), WORKER_JOURNAL_BYTES);
    struct worker_config config = {.node_id = node->disk.node_id,
                                   .node = 0,
                                   .worker = wl->index,
                                   .n_workers = node->n_workers,
                                   .boot = node->disk.boot,
                                   .clock_bound_ms = clock_bound_ms,
                                   .clock_watched = true,
                                   .was_suspect = node->was_suspect,
                                   .voted_epoch = &node->voted_epoch,
                                   .awaits_witnesses = &node->awaits_witnesses,
                                   .seed = prng_next(&wl->loop.prng),
                                   .name = slice_str(node->disk.name),
                                   .software = slice_str("quoitd " QUOIT_VERSION),
                                   .compare_ms = WORKER_COMPARE_MS,
                                   .known_bytes = share < WORKER_KNOWN_BYTES ? (size_t)share : 0,
                                   .journal_bytes = journal_bytes,
                                   .refuses_scripts = !node->config.redis_scripts,
                                   .slow_ms = node->config.slow_ms,
                                   .round_ms = node->config.steward_every_ms,
                                   .purge_age_ms = node->config.purge_age_ms,
                                   .outcome_ms = node->config.outcome_ms,
                                   .clock_trust_ms = node->config.clock_trust_ms};
    wl->core = worker_new(&config);
    return wl->core ? 0 : -ERR_NO_MEMORY;
}

int worker_loop_new(struct node *node, uint32_t index, struct listener_fds *fds,
                    uint64_t clock_bound_ms, struct worker_loop **ret)
{
    struct loop_limits limits = {.idle_ms = node->config.idle_ms,
                                 .frame_ms = node->config.frame_ms,
                                 .stall_ms = node->config.stall_ms,
                                 .memory_bytes = node_loop_bytes(node)};
    struct worker_loop *wl = calloc(1, sizeof(*wl));

    *ret = wl;
    if (!wl) {
        listener_close_fds(fds);
        return -ERR_NO_MEMORY;
    }
    wl->node = node;
    wl->index = index;
    wl->armed_ms = NEVER_MS;
    auth_doorway_init(&wl->doorway, node);
    wl->outboxes = calloc(node->n_workers, sizeof(*wl->outboxes));
    for (uint32_t i = 0; wl->outboxes && i < node->n_workers; i++)
        list_init(&wl->outboxes[i]);
    int rc = loop_init(&wl->loop, index, &hooks, &limits, &node->log);
    if (rc < 0 || !wl->outboxes || worker_effects_init(wl) < 0 ||
        request_counts_init(&wl->tally, prng_next(&wl->loop.prng), loop_now_ms(&wl->loop)) < 0 ||
        core_new(wl, clock_bound_ms) < 0 || forward_init(wl) < 0 || usage_walk_new(wl) < 0) {
        listener_close_fds(fds);
        return rc < 0 ? rc : -ERR_NO_MEMORY;
    }
    peers_init(&wl->peers, wl);
    list_init(&wl->optional);
    client_wakes_init(wl);
    uv_timer_init(&wl->loop.uv, &wl->timer);
    uv_timer_init(&wl->loop.uv, &wl->tick);
    wl->timer.data = wl->tick.data = wl;
    return listener_start(&wl->listener, &wl->loop, fds, client_accept_frames, wl);
}

static void thread_main(void *arg)
{
    struct worker_loop *wl = arg;
    char name[16]; /* the kernel's limit */

    snprintf(name, sizeof(name), "worker-%u", wl->index);
    pthread_setname_np(pthread_self(), name);
    loop_run(&wl->loop);
}

int worker_loop_start(struct worker_loop *wl)
{
    return uv_thread_create(&wl->thread, thread_main, wl) < 0 ? -ERR_IO : 0;
}

void worker_loop_join(struct worker_loop *wl)
{
    uv_thread_join(&wl->thread);
}

void worker_loop_free(struct worker_loop *wl)
{
    if (!wl)
        return;
    peers_deinit(&wl->peers);
    worker_free(wl->core);
    worker_effects_deinit(wl);
    forward_deinit(&wl->forward);
    spares_deinit(&wl->spare_jobs);
    spares_deinit(&wl->spare_requests);
    request_counts_deinit(&wl->tally);
    request_sampler_sweep(&wl->recorder, UINT64_MAX);
    auth_doorway_deinit(&wl->doorway);
    ring_unref(wl->ring);
    for (uint32_t i = 0; wl->outboxes && i < wl->node->n_workers; i++)
        letters_free(&wl->outboxes[i]);
    free(wl->outboxes);
    usage_walk_free(wl);
    loop_deinit(&wl->loop);
    free(wl);
}
