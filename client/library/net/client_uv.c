/* client_uv: the turns of the edge. See client_uv.h, and client_link.h for its other files.
 *
 * After a pause, a turn polls the sockets before it sends. If a connection has closed meanwhile,
 * that must be seen before a write goes into it, or the write's outcome would be unknown. Requests
 * that are only queued can still move to another connection.
 *
 * libuv registers a new interest (a connect, an unfinished write) with the kernel only inside
 * uv_run. Until then `unseen` is set, and a program's own loop must not sleep on the descriptor;
 * client_uv_pending tells it so.
 *
 * A node on the same machine answers a get in less time than a thread needs to sleep and wake. So
 * while replies come that quickly, a lone request polls for its reply. Over a network, with a disk
 * or on a busy machine they do not, and the thread sleeps.
 */
#include "client/library/net/client_uv.h"

#include <assert.h>
#include <fcntl.h>
#include <stdalign.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/library/net/client_link.h"
#include "proto/os/file.h"
#include "proto/wire/frame.h"

#define READ_BYTES_KEEP (256u << 10) /* a larger read buffer goes to the buffer pool when empty */
#define ACTIONS_PER_TURN 16384u      /* actions before the sockets are polled again */
#define PAUSE_NS 1000000u            /* after this time without a poll, poll before sending */
#define LOOKS_MAX 4                  /* polls to read the last replies and the end of the stream */
#define QUICK_NS 50000u              /* the longest time of polling for a reply */
#define QUICK_IN_A_ROW 16u           /* quick replies before that: a poll in vain costs 3 us each */

/* ---- replies ----------------------------------------------------------------------------- */

/* A program may read a value as a struct. So one that lies in the link's buffer is moved down to
 * where malloc could have put it, over bytes that are unpacked already. */
static void align_value(struct link *l, struct slice *value)
{
    uintptr_t at = (uintptr_t)value->data - (uintptr_t)l->in.data;

    if (at < l->in.len && at % alignof(max_align_t) != 0)
        value->data = memmove(l->in.data + at - at % alignof(max_align_t), value->data, value->len);
}

static int answer(struct link *l, struct slice body)
{
    struct client_uv *e = l->edge;
    struct wire_response res;
    struct session_done done;
    int r;

    /* a ring unpacks into far more than its frame */
    arena_reset(&e->arena, WIRE_ARENA_BUDGET_ANY(body.len));
    r = wire_response_unpack(body, &e->arena, &res);
    if (r == 0 && res.error.code == ERR_LOGIN && e->files)
        client_tls_look(e); /* the session renews the connection if they have changed */
    if (r == 0 && res.error.code == 0 && res.type == RESULT_GET)
        align_value(l, &res.u.get.value);
    if (r == 0 && res.error.code == 0 && res.type == RESULT_UPDATE)
        align_value(l, &res.u.update.value);
    if (r == 0 && res.id >= SESSION_PING_ID)
        session_timed(e->session, uv_now(&e->loop), l->conn, &res,
                      (e->looked_ns - l->timed_ns) / 1000);
    if (r == 0)
        r = session_answer(e->session, uv_now(&e->loop), l->conn, &res, &done);
    if (r == 1) {
        e->n_done++;
        e->answering = l;
        e->done(e->ctx, &done);
        e->answering = NULL;
    }
    return r;
}

bool client_uv_take_reply(struct client_uv *e, const void *within, struct buf *ret)
{
    struct link *l = e->answering;

    if (!l || l->in_used < l->in.len || (uintptr_t)within - (uintptr_t)l->in.data >= l->in.len)
        return false;
    *ret = l->in;
    buf_init(&l->in);
    return true;
}

static void drain(struct link *l)
{
    struct slice body;
    size_t used, want;
    int r = 0;

    session_received(l->edge->session, uv_now(&l->edge->loop), l->conn);
    while (r >= 0 && !l->closing && l->in.data) {
        r = frame_next(slice_of(l->in.data + l->in_used, l->in.len - l->in_used), &body, &used,
                       &want);
        if (r <= 0)
            break;
        l->in_used += used;
        r = answer(l, body);
    }
    if (r < 0) {
        client_link_break(l, r == -ERR_NO_MEMORY ? "out of memory" : "no quoit node answers there");
        return;
    }
    if (l->in_used < l->in.len) {
        buf_consume(&l->in, l->in_used);
    } else {
        l->in.len = 0;
        if (l->in.cap > READ_BYTES_KEEP)
            buffer_pool_release(&l->edge->session->buffer_pool, &l->in);
    }
    l->in_used = 0;
}

/* ---- a turn ------------------------------------------------------------------------------ */

static void send_one(struct client_uv *e, const struct session_action *a)
{
    struct link *l = e->links[a->conn];

    assert(l && l->connected);
    if (session_pack(e->session, uv_now(&e->loop), a->slot, &l->out) < 0)
        return;
    client_link_mark_dirty(l);
    if (l->out.len >= OUT_BYTES_HIGH)
        client_link_note_room(l);
}

static void ping(struct link *l)
{
    l->timed_ns = uv_hrtime();
    if (session_ping(l->edge->session, uv_now(&l->edge->loop), l->conn, &l->out) == 0)
        client_link_mark_dirty(l);
}

static void log_in(struct link *l)
{
    l->has_password = true;
    if (session_login(l->edge->session, &l->out) < 0)
        client_link_break(l, "out of memory");
    else
        client_link_mark_dirty(l);
}

static void act(struct client_uv *e)
{
    struct session_action a;
    uint32_t n;

    uv_update_time(&e->loop); /* callbacks may have been slow, and requests carry the time left */
    for (n = 0; n < ACTIONS_PER_TURN && session_next(e->session, uv_now(&e->loop), &a); n++) {
        switch (a.type) {
        case SESSION_CONNECT:
            client_dial(e, a.conn, a.address);
            break;
        case SESSION_CLOSE:
            if (a.conn < e->n_links && e->links[a.conn])
                client_link_close(e->links[a.conn]);
            break;
        case SESSION_SEND:
            send_one(e, &a);
            break;
        case SESSION_PROBE:
            if (session_probe(&e->links[a.conn]->out) == 0)
                client_link_mark_dirty(e->links[a.conn]);
            break;
        case SESSION_PING:
            ping(e->links[a.conn]);
            break;
        case SESSION_LOGIN:
            log_in(e->links[a.conn]);
            break;
        case SESSION_DONE:
            e->n_done++;
            e->done(e->ctx, &a.done);
            uv_update_time(&e->loop);
            break;
        }
    }
    client_link_flush_all(e);
}

/* Handles the bytes and failures that libuv's callbacks have noted. */
static void collect(struct client_uv *e)
{
    struct link *l;

    while ((l = e->ready)) {
        e->ready = l->next_ready;
        l->in_ready = false;
        if (l->in.len > l->in_used || (l->is_shaken && !l->broken)) /* a part of a record counts */
            drain(l); /* answers first: they may have come with the end of the stream */
        if (l->closing || !l->broken)
            continue;
        if (l->has_tls_failed)
            session_tls_failed(e->session, uv_now(&e->loop), l->conn, l->broken);
        else
            session_lost(e->session, uv_now(&e->loop), l->conn, l->broken);
        client_link_close(l);
    }
}

/* Stops the run, or it would block: libuv fires due timers first and then waits for the next timer,
 * which may not exist. */
static void on_turn_timer(uv_timer_t *timer)
{
    ((struct client_uv *)timer->data)->armed_ms = 0;
    uv_stop(timer->loop);
}

/* Makes the timer fire at `at_ms` or earlier. An earlier timer is left as it is: it costs one extra
 * turn, while moving it would cost time in every turn. */
static void arm(struct client_uv *e, uint64_t at_ms)
{
    uint64_t now = uv_now(&e->loop);

    if (e->armed_ms && e->armed_ms <= at_ms)
        return;
    e->armed_ms = at_ms;
    uv_timer_start(&e->timer, on_turn_timer, at_ms > now ? at_ms - now : 0, 0);
}

static void run(struct client_uv *e, uv_run_mode mode)
{
    e->unseen = false;
    uv_run(&e->loop, mode);
    e->looked_ns = uv_hrtime();
}

/* After a pause, reads replies and notices closed connections before anything is sent. */
static void look(struct client_uv *e)
{
    int n;

    if (!session_has_to_send(e->session) || uv_hrtime() - e->looked_ns < PAUSE_NS)
        return;
    for (n = 0; n < LOOKS_MAX; n++) {
        run(e, UV_RUN_NOWAIT);
        if (!e->ready)
            break;
        collect(e);
    }
}

/* May return before `deadline_ms` although nothing has come. */
static void await(struct client_uv *e, uint64_t deadline_ms)
{
    bool is_lone = e->session->n_pending == 1;
    uint64_t quick_ns = is_lone ? uv_hrtime() + QUICK_NS : 0;

    if (is_lone && e->n_quick == QUICK_IN_A_ROW) {
        do
            run(e, UV_RUN_NOWAIT);
        while (!e->ready && e->looked_ns < quick_ns);
    } else {
        arm(e, deadline_ms);
        run(e, UV_RUN_ONCE);
    }
    if (e->looked_ns >= quick_ns)
        e->n_quick = 0;
    else if (e->n_quick < QUICK_IN_A_ROW)
        e->n_quick++;
}

int client_uv_turn(struct client_uv *e, uint64_t timeout_ms)
{
    uint64_t now, deadline;

    e->n_done = 0;
    look(e);
    act(e);
    now = uv_now(&e->loop);
    deadline = client_uv_deadline(e);
    if (e->n_done > 0 || e->ready || timeout_ms == 0 || deadline <= now)
        run(e, UV_RUN_NOWAIT);
    else
        await(e, deadline < now + timeout_ms ? deadline : now + timeout_ms);
    collect(e);
    client_dial_leave_silent(e);
    session_tick(e->session, uv_now(&e->loop));
    look(e); /* callbacks may have taken long */
    act(e);
    if (e->session->n_pending == 0)
        buffer_pool_free_all(&e->session->buffer_pool);
    return e->n_done;
}

uint64_t client_uv_deadline(const struct client_uv *e)
{
    uint64_t deadline = session_deadline(e->session);

    return deadline < e->next_ms ? deadline : e->next_ms;
}

int client_uv_flush(struct client_uv *e)
{
    e->n_done = 0;
    act(e);
    return e->n_done;
}

bool client_uv_pending(const struct client_uv *e)
{
    return e->unseen || e->ready;
}

uint64_t client_uv_now(const struct client_uv *e)
{
    return uv_now(&e->loop);
}

void client_uv_refresh(struct client_uv *e)
{
    uv_update_time(&e->loop);
}

uint64_t client_uv_clock(void)
{
    return uv_hrtime() / 1000000; /* as libuv counts a loop's time */
}

int client_uv_fd(const struct client_uv *e)
{
    return uv_backend_fd(&e->loop);
}

uint64_t client_uv_seed(void)
{
    uint64_t seed;

    if (uv_random(NULL, NULL, &seed, sizeof(seed), 0, NULL) < 0)
        seed = uv_hrtime() ^ (uint64_t)getpid() << 42;
    return seed;
}

/* ---- life -------------------------------------------------------------------------------- */

/* Called from the thread of a lookup. */
static void wake(void *ctx)
{
    uv_async_send(&((struct client_uv *)ctx)->names);
}

int client_uv_new(struct session *session, client_uv_done done, void *ctx, struct client_uv **ret)
{
    struct client_uv *e = calloc(1, sizeof(*e));

    if (!e)
        return -ERR_NO_MEMORY;
    e->session = session;
    e->next_ms = SESSION_WAIT_FOREVER;
    e->done = done;
    e->ctx = ctx;
    arena_init(&e->arena, WIRE_ARENA_BUDGET_RING);
    file_fill_standard(O_PATH); /* which can be neither read nor written */
    if (uv_loop_init(&e->loop) < 0) {
        arena_deinit(&e->arena);
        free(e);
        return -ERR_IO;
    }
    uv_timer_init(&e->loop, &e->timer);
    e->timer.data = e;
    uv_async_init(&e->loop, &e->names,
                  client_dial_on_names); /* cannot fail: the loop has one itself */
    e->names.data = e;
    e->lookups = (struct lookups){.wake = wake, .ctx = e};
    *ret = e;
    return 0;
}

int client_uv_fork(struct client_uv *e)
{
    uint32_t i;

    /* Drops the lookups untouched: their threads exist only in the parent, and one may have held a
     * lock at the fork. */
    e->lookups.first = NULL;
    for (i = 0; i < e->n_links; i++) {
        if (e->links[i])
            e->links[i]->lookup = NULL;
    }
    file_fill_standard(O_PATH); /* which can be neither read nor written */
    return uv_loop_fork(&e->loop) < 0 ? -ERR_IO : 0;
}

void client_uv_free(struct client_uv *e)
{
    uint32_t i;

    if (!e)
        return;
    for (i = 0; i < e->n_links; i++) {
        if (e->links[i])
            client_link_close(e->links[i]);
    }
    lookups_tidy(&e->lookups, true);
    uv_close((uv_handle_t *)&e->names, NULL);
    uv_close((uv_handle_t *)&e->timer, NULL);
    while (uv_run(&e->loop, UV_RUN_DEFAULT) != 0)
        ;
    uv_loop_close(&e->loop);
    arena_deinit(&e->arena);
    tls_files_close(e->files);
    free(e->sealed);
    free(e->links);
    free(e);
}
