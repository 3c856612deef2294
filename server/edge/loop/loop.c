/* loop: one thread's uv loop, its wake-up and its flush.
 *
 *      timers --> prepare: flush --> poll: sockets --> check: letters, flush --> closing --> timers
 *
 * Handlers in a wake-up (frames, the store's outcomes, letters, timers) only append: to
 * out-buffers, to the batch for the store, to the outboxes. The flush then does the work once:
 * resume held connections, on_flush (store, mailboxes), one write per dirty connection, on_flushed.
 * It runs in both libuv hooks, because timers fire before the poll and sockets during it. So sixty
 * requests that arrive together cost one submit and one write each way. Only a large value does not
 * wait for the flush (conn_zero_copy.c). A connection that awaits replies from other workers is
 * corked: it is written when the last has come, or after LOOP_CORK_MS.
 *
 * Waking from other threads: an eventfd behind uv_poll, which is an order of magnitude cheaper than
 * uv_async when both threads share a core. It is written only for a loop that may be asleep, and
 * only by the first of several wakes.
 *
 * A connection's id encodes loop, generation and slot, so a late reply to a closed connection finds
 * no connection instead of the slot's next user.
 */
#include "server/edge/loop/loop.h"
#include "proto/base/err.h"
#include "proto/os/clocks.h"
#include "server/edge/loop/conn.h"
#include <assert.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <unistd.h>

#define NO_SLOT UINT32_MAX

void loop_read_wall_clock(struct loop *l)
{
    l->wall_ms = clock_wall_ms();
    l->wall_at_ms = loop_now_ms(l);
}

uint64_t loop_catch_up(struct loop *l)
{
    uint64_t now_ns = uv_hrtime();

    if (now_ns / 1000000 <= loop_now_ms(l) + LOOP_LAG_MS)
        return now_ns;
    if (!l->woke_ms)
        l->woke_ms = loop_now_ms(l);
    uv_update_time(&l->uv);
    return now_ns;
}

/* ---- wake-up and flush --------------------------------------------------------------------- */

void loop_set_timer(uv_timer_t *timer, uv_timer_cb on_due, uint64_t due_ms)
{
    uint64_t now_ms = uv_now(timer->loop);

    if (due_ms == UINT64_MAX)
        uv_timer_stop(timer);
    else
        uv_timer_start(timer, on_due, due_ms > now_ms ? due_ms - now_ms : 0, 0);
}

static void wake(struct loop *l, unsigned why)
{
    static const uint64_t one = 1;
    if (atomic_fetch_or(&l->wake_state, why) == 0) {
        ssize_t n = write(l->wake_fd, &one, sizeof(one));
        (void)n; /* the counter cannot be full: one write per read */
    }
}

void loop_wake(struct loop *l)
{
    wake(l, LOOP_WOKEN);
}

static void on_wake(uv_poll_t *handle, int status, int events)
{
    struct loop *l = handle->data;
    uint64_t count;
    ssize_t n = read(l->wake_fd, &count, sizeof(count));
    (void)n;
}

/* False: the loop has been closed. */
static bool take_wake(struct loop *l)
{
    /* Cleared first, so that a later letter wakes again. */
    unsigned why = atomic_exchange(&l->wake_state, LOOP_AWAKE) & ~LOOP_AWAKE;

    l->is_awake = true;
    if (!why)
        return true;
    l->is_only_posted = why == LOOP_POSTED;
    uv_idle_stop(&l->no_sleep);
    if (l->handshake_thread.n_jobs > 0)
        conn_handshake_collect(l);
    l->hooks->on_woken(l);
    return !uv_is_closing((const uv_handle_t *)&l->check);
}

static void on_uncork(uv_timer_t *timer)
{
    struct loop *l = timer->data;

    while (!list_empty(&l->corked))
        conn_uncork(list_entry(l->corked.next, struct conn, dirty));
}

static void cork(struct loop *l, struct conn *c)
{
    list_append(&l->corked, &c->dirty);
    if (!uv_is_active((const uv_handle_t *)&l->uncork))
        uv_timer_start(&l->uncork, on_uncork, LOOP_CORK_MS, 0);
}

/* These two are not inlined, so that a flush without work does not pay for their stack frames. */
static __attribute__((noinline)) void resume_conns(struct loop *l)
{
    struct list batch;

    list_init(&batch);
    list_splice(&batch, &l->resume);
    while (!list_empty(&batch)) {
        struct conn *c = list_entry(batch.next, struct conn, resume);
        list_remove(&c->resume);
        conn_resume(c);
    }
}

static __attribute__((noinline)) void write_conns(struct loop *l)
{
    while (!list_empty(&l->dirty)) {
        struct conn *c = list_entry(l->dirty.next, struct conn, dirty);
        list_remove(&c->dirty);
        if (c->n_awaited > 0 && c->out.len < CONN_OUT_KEEP_BYTES)
            cork(l, c);
        else
            conn_flush(c);
    }
}

static inline void loop_flush(struct loop *l)
{
    if (!list_empty(&l->resume))
        resume_conns(l);
    l->hooks->on_flush(l);
    if (!list_empty(&l->dirty))
        write_conns(l);
    l->hooks->on_flushed(l);
    if (!list_empty(&l->resume)) /* released while flushing: do not sleep on it */
        loop_wake(l);
}

static void on_no_sleep(uv_idle_t *handle)
{
}

static void on_prepare(uv_prepare_t *handle)
{
    struct loop *l = handle->data;
    unsigned unwoken = LOOP_AWAKE;

    l->polled = false;
    loop_flush(l);
    l->woke_ms = 0;
    l->is_awake = !atomic_compare_exchange_strong(&l->wake_state, &unwoken, 0);
    if (l->is_awake && !uv_is_closing((const uv_handle_t *)&l->no_sleep))
        uv_idle_start(&l->no_sleep, on_no_sleep);
}

static void on_check(uv_check_t *handle)
{
    struct loop *l = handle->data;

    if (!take_wake(l))
        return;
    l->polled = true;
    l->polled_before_ms = l->polled_ms;
    l->polled_ms = l->woke_ms ? l->woke_ms : loop_now_ms(l);
    loop_flush(l);
}

static void on_sweep(uv_timer_t *handle)
{
    struct loop *l = handle->data;
    uint64_t now_ms = loop_now_ms(l);

    /* conn_sweep may close the connection, which leaves the list only in its close callback. */
    for (struct list *at = l->conns.next; at != &l->conns; at = at->next)
        conn_sweep(list_entry(at, struct conn, all), now_ms);
    for (struct list *at = l->conns.next; at != &l->conns; at = at->next)
        if (conn_is_waited_for(list_entry(at, struct conn, all)))
            conn_sweep_large(list_entry(at, struct conn, all), l->polled_ms);
    for (struct list *at = l->conns.next;
         at != &l->conns && l->unsent_bytes > l->bounds.unsent_bytes; at = at->next)
        conn_sweep_unsent(list_entry(at, struct conn, all), l->polled_ms);
    if (list_empty(&l->conns))
        uv_timer_stop(&l->sweep);
}

static uint64_t sweep_ms(const struct loop_limits *limits)
{
    uint32_t ms = limits->idle_ms;
    if (limits->frame_ms < ms)
        ms = limits->frame_ms;
    if (limits->stall_ms < ms)
        ms = limits->stall_ms;
    ms /= 4;
    return ms < LOOP_SWEEP_MIN_MS   ? LOOP_SWEEP_MIN_MS
           : ms > LOOP_SWEEP_MAX_MS ? LOOP_SWEEP_MAX_MS
                                    : ms;
}

/* ---- life ---------------------------------------------------------------------------------- */

static void start_handles(struct loop *l)
{
    uv_prepare_init(&l->uv, &l->prepare);
    uv_check_init(&l->uv, &l->check);
    uv_idle_init(&l->uv, &l->no_sleep);
    uv_timer_init(&l->uv, &l->sweep);
    uv_timer_init(&l->uv, &l->turn);
    uv_timer_init(&l->uv, &l->uncork);
    l->uncork.data = l;
    l->turn.data = l->wake.data = l->prepare.data = l->check.data = l->sweep.data = l;
    uv_poll_start(&l->wake, UV_READABLE, on_wake);
    uv_prepare_start(&l->prepare, on_prepare);
    uv_check_start(&l->check, on_check);
}

static void wake_for_handshake_thread(void *loop)
{
    loop_wake(loop);
}

static size_t part_of(size_t bytes, unsigned percent)
{
    return bytes * percent / 100;
}

static void set_bounds(struct loop *l)
{
    uint64_t memory = l->limits.memory_bytes;
    unsigned percent = 100;

    if (memory > 0 && memory < LOOP_BYTES_ALL)
        percent = (unsigned)(memory * 100 / LOOP_BYTES_ALL);
    if (percent < LOOP_PERCENT_LEAST)
        percent = LOOP_PERCENT_LEAST;
    l->bounds =
        (struct loop_bounds){.kept_bytes = part_of(LOOP_KEPT_BYTES_MAX, percent),
                             .unsent_bytes = part_of(LOOP_UNSENT_BYTES_MAX, percent),
                             .unsent_bytes_refuse = part_of(LOOP_UNSENT_BYTES_REFUSE, percent)};
    frame_budgets_init(l->rooms, percent);
}

int loop_init(struct loop *l, uint32_t index, const struct loop_hooks *hooks,
              const struct loop_limits *limits, struct logger *log)
{
    uint64_t seed;

    memset(l, 0, sizeof(*l));
    l->wake_fd = -1;
    l->index = index;
    l->hooks = hooks;
    l->limits = *limits;
    l->log = log;
    l->free_slot = NO_SLOT;
    list_init(&l->conns);
    list_init(&l->dirty);
    list_init(&l->corked);
    list_init(&l->resume);
    set_bounds(l);
    mailbox_init(&l->mailbox);
    handshake_thread_init(&l->handshake_thread, wake_for_handshake_thread, l);
    arena_init(&l->arena, 0);
    atomic_init(&l->wake_state, LOOP_AWAKE);
    if (getrandom(&seed, sizeof(seed), 0) != sizeof(seed))
        return -ERR_IO;
    prng_init(&l->prng, seed);
    handshake_limiter_init(&l->handshake_limiter, prng_next(&l->prng));
    l->receive = malloc(2 * (size_t)LOOP_RECEIVE_BYTES);
    l->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (!l->receive)
        return -ERR_NO_MEMORY;
    if (l->wake_fd < 0 || uv_loop_init(&l->uv) < 0)
        return -ERR_IO;
    if (uv_poll_init(&l->uv, &l->wake, l->wake_fd) < 0) {
        uv_loop_close(&l->uv);
        return -ERR_IO;
    }
    start_handles(l);
    return 0;
}

void loop_run(struct loop *l)
{
    uv_run(&l->uv, UV_RUN_DEFAULT);
    int rc = uv_loop_close(&l->uv);
    assert(rc == 0); /* a handle that was not closed would be a leak */
}

static void close_handle(uv_handle_t *handle, void *arg)
{
    if (!uv_is_closing(handle))
        uv_close(handle, NULL);
}

void loop_close_all(struct loop *l)
{
    for (struct list *at = l->conns.next; at != &l->conns; at = at->next)
        conn_close(list_entry(at, struct conn, all), -ERR_SHUTTING_DOWN);
    uv_walk(&l->uv, close_handle, NULL);
}

void loop_deinit(struct loop *l)
{
    handshake_thread_deinit(&l->handshake_thread);
    buf_deinit(&l->sealed);
    if (l->wake_fd >= 0)
        close(l->wake_fd);
    mailbox_deinit(&l->mailbox);
    arena_deinit(&l->arena);
    free(l->receive);
    free(l->slots);
}

/* ---- letters ------------------------------------------------------------------------------- */

void loop_post(struct loop *to, struct list *batch)
{
    if (mailbox_post(&to->mailbox, batch))
        wake(to, LOOP_POSTED);
}

void loop_post_one(struct loop *to, struct letter *letter)
{
    struct list batch;
    list_init(&batch);
    list_append(&batch, &letter->link);
    loop_post(to, &batch);
    assert(list_empty(&batch));
}

/* ---- connections by id --------------------------------------------------------------------- */

static int grow_slots(struct loop *l)
{
    uint32_t n = l->n_slots ? 2 * l->n_slots : 64;
    if (n > LOOP_CONNS_MAX)
        return -ERR_TOO_MANY_CONNECTIONS;
    struct loop_slot *slots = realloc(l->slots, n * sizeof(*slots));
    if (!slots)
        return -ERR_NO_MEMORY;
    for (uint32_t i = n; i-- > l->n_slots;) {
        slots[i] = (struct loop_slot){.next_free = l->free_slot};
        l->free_slot = i;
    }
    l->slots = slots;
    l->n_slots = n;
    return 0;
}

int loop_add_conn(struct loop *l, struct conn *c, uint64_t *ret_id)
{
    if (l->free_slot == NO_SLOT) {
        int rc = grow_slots(l);
        if (rc < 0)
            return rc;
    }
    uint32_t i = l->free_slot;
    struct loop_slot *slot = &l->slots[i];
    l->free_slot = slot->next_free;
    slot->conn = c;
    slot->generation++;
    *ret_id = (uint64_t)l->index << LOOP_CONN_ID_BITS |
              (uint64_t)slot->generation << LOOP_CONN_SLOT_BITS | i;
    list_append(&l->conns, &c->all);
    l->n_conns++;
    if (!uv_is_active((const uv_handle_t *)&l->sweep) &&
        !uv_is_closing((const uv_handle_t *)&l->sweep))
        uv_timer_start(&l->sweep, on_sweep, sweep_ms(&l->limits), sweep_ms(&l->limits));
    return 0;
}

void loop_remove_conn(struct loop *l, struct conn *c, uint64_t id)
{
    uint32_t i = (uint32_t)(id & ((1u << LOOP_CONN_SLOT_BITS) - 1));
    assert(l->slots[i].conn == c);
    l->slots[i].conn = NULL;
    l->slots[i].next_free = l->free_slot;
    l->free_slot = i;
    list_remove(&c->all);
    l->n_conns--;
}

uint32_t loop_count_plain(const struct loop *l)
{
    uint32_t n = 0;

    for (const struct list *at = l->conns.next; at != &l->conns; at = at->next) {
        const struct conn *c = list_entry(at, struct conn, all);

        n += c->state == CONN_OPEN && c->plain_until_ms != 0 && !c->tls;
    }
    return n;
}
