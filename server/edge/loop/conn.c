/* conn: one framed connection, of a client or of a peer.
 *
 * The states of a connection are drawn above conn_set_state.
 *
 * In: bytes are read into the loop's shared buffer and whole frames are handled where they lie;
 * only an incomplete frame makes the connection own memory: a small one is kept in `in` and put in
 * front of the next read, a large one gets a buffer of its final size, into which the kernel then
 * writes.
 *
 * Out: frames are appended to `out`; the loop's flush writes what a wake-up collected with one
 * call. What the kernel does not take moves into a write request and `out` starts anew behind it.
 *
 * Back-pressure: a connection on hold is not read, so the other side's writes stall. Only the bytes
 * of the last read stay buffered here, and reads become small when many connections buffer input.
 * Releasing the last hold puts the connection on the loop's resume list; the flush then handles the
 * buffered bytes first. Requests read before a hold are still answered, so the hold is set early,
 * by the number of replies owed times the size of recent replies. conn_takes_answer covers a burst
 * that arrives before any reply size is known.
 *
 * Volume alone never closes a connection: a client that retries would only start over. But when the
 * whole loop has too many unsent bytes, the slowest readers are closed so that the rest go on.
 *
 * Turns: libuv reads a connection repeatedly while the kernel has data, and small requests can be
 * expensive. After CONN_TURN_NS the remaining frames wait until other connections had their turn.
 *
 * Large frames: conn_large.c.
 *
 * Time-outs: conn_sweep closes a connection that sends a frame too slowly, reads its replies too
 * slowly, or is idle.
 *
 * conn_close may be called at any time, even inside a callback of the same connection: memory is
 * freed only in libuv's close callback.
 */
#include "server/edge/loop/conn.h"
#include "proto/err.h"
#include "proto/frame.h"
#include "server/edge/loop/conn_impl.h"
#include <assert.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

struct conn_write {
    uv_write_t req;
    struct conn *conn;
    uint8_t *data;
    size_t len;
    uint64_t begun_ms;
    size_t begun_left; /* conn_left at begun_ms */
};

static void conn_read_start(struct conn *c);
static size_t conn_left(const struct conn *c);

/* ---- states -------------------------------------------------------------------------------- */

/*
 *   conn_dial                 conn_open
 *       |                         |
 *       v          connected      v    conn_finish
 *   CONNECTING ---------------> OPEN ---------------> FINISHING
 *       |                         |                       |
 *       +-------------------------+-----------------------+
 *                                 | conn_close
 *                                 v
 *                              CLOSING --> on_closed
 */
static const bool conn_moves[CONN_CLOSING + 1][CONN_CLOSING + 1] = {
    [CONN_CONNECTING] = {[CONN_OPEN] = true, [CONN_CLOSING] = true},
    [CONN_OPEN] = {[CONN_FINISHING] = true, [CONN_CLOSING] = true},
    [CONN_FINISHING] = {[CONN_CLOSING] = true},
};

/* Every change of state after conn_begin goes through here. */
static void conn_set_state(struct conn *c, enum conn_state to)
{
    assert(conn_moves[c->state][to]);
    c->state = to;
}

/* ---- holds --------------------------------------------------------------------------------- */

void conn_hold(struct conn *c, enum conn_hold why)
{
    c->holds |= (uint8_t)why;
    if (c->reading && c->state == CONN_OPEN) {
        uv_read_stop(&c->stream);
        c->reading = false;
    }
}

void conn_release(struct conn *c, enum conn_hold why)
{
    if (!(c->holds & why))
        return;
    c->holds &= (uint8_t)~why;
    if (c->holds == 0 && c->state == CONN_OPEN && list_empty(&c->resume))
        list_append(&c->loop->resume, &c->resume);
}

void conn_owe_answer(struct conn *c)
{
    c->n_answers++;
    if (c->n_answers >= CONN_ANSWERS_MAX || c->n_answers * c->answer_size > CONN_OWED_BYTES_MAX)
        conn_hold(c, HOLD_ANSWERS);
}

void conn_answered(struct conn *c, size_t size)
{
    size_t faded = c->answer_size - c->answer_size / 8;

    c->answer_size = size > faded ? size : faded;
    if (c->n_answers > 0)
        c->n_answers--;
    if (c->n_answers <= CONN_ANSWERS_RESUME &&
        c->n_answers * c->answer_size <= CONN_OWED_BYTES_MAX / 2)
        conn_release(c, HOLD_ANSWERS);
}

bool conn_takes_answer(const struct conn *c, size_t size)
{
    size_t all = c->loop->unsent_bytes;

    if (size <= CONN_ANSWER_SMALL_BYTES)
        return true;
    if (all > c->loop->bounds.unsent_bytes_refuse)
        return c->unsent + size <= CONN_OUT_RESUME_BYTES;
    /* a connection that reads its replies is not to blame */
    if (all > c->loop->bounds.unsent_bytes)
        return c->unsent <= CONN_OUT_RESUME_BYTES;
    return c->unsent <= CONN_OUT_REFUSE_BYTES;
}

/* ---- turns --------------------------------------------------------------------------------- */

/* A connection gets one turn per wake-up, however often it is read; one more if the loop's clock
 * has had to catch up. */
static void turn_begin(struct conn *c)
{
    uint64_t now_ms = loop_now_ms(c->loop);

    if (c->turn_ms == now_ms)
        return;
    c->turn_ms = now_ms;
    c->turn_ns = uv_hrtime();
}

/* After each frame. */
void conn_turn_check(struct conn *c)
{
    if (uv_hrtime() - c->turn_ns < CONN_TURN_NS)
        return;
    conn_hold(c, HOLD_TURN);
    if (list_empty(&c->resume))
        list_append(&c->loop->resume, &c->resume);
}

/* ---- bytes that wait ----------------------------------------------------------------------- */

void conn_in_drop(struct conn *c)
{
    c->loop->kept_bytes -= c->in.cap;
    buf_deinit(&c->in);
    buf_init(&c->in);
}

static int in_append(struct conn *c, struct slice bytes)
{
    size_t before = c->in.cap;
    int rc = buf_append_slice(&c->in, bytes);

    c->loop->kept_bytes += c->in.cap - before;
    return rc;
}

/* ---- frames -------------------------------------------------------------------------------- */

static void conn_break(struct conn *c, int rc, struct slice at)
{
    uint64_t actual = 0;
    for (size_t i = 0; i < LIMIT_FRAME_HEADER_BYTES && i < at.len; i++)
        actual = actual << 8 | at.data[i];
    bool too_large = rc == -ERR_FRAME_TOO_LARGE;
    c->handler->on_broken(c, -rc, too_large ? LIMIT_FRAME_BYTES : 0, too_large ? actual : 0);
    conn_finish(c);
}

/* Handles the whole frames at the front of `in`; returns the bytes consumed. *ret_want: the size of
 * the incomplete frame that follows, 0 if unknown. */
static size_t conn_drain(struct conn *c, struct slice in, size_t *ret_want)
{
    size_t at = 0;

    *ret_want = 0;
    while (c->state == CONN_OPEN && c->holds == 0 && at < in.len) {
        struct slice body, rest = slice_of(in.data + at, in.len - at);
        size_t used, want;
        int rc = frame_next(rest, &body, &used, &want);
        if (rc < 0) {
            conn_break(c, rc, rest);
            break;
        }
        if (rc == 0) {
            *ret_want = want;
            break;
        }
        enum conn_verdict verdict = c->handler->on_frame(c, body);
        size_t keep = verdict == CONN_MOVE_WITH ? at : at + used;
        at += used;
        if (verdict != CONN_NEXT) {
            c->handler->on_move(c, slice_of(in.data + keep, in.len - keep));
            break;
        }
        conn_turn_check(c);
    }
    return c->state == CONN_OPEN ? at : in.len;
}

/* Keeps the unconsumed `rest` for the next read. used: bytes before it were consumed. */
static void conn_keep(struct conn *c, struct slice rest, size_t want, bool used)
{
    if (rest.len == 0)
        c->frame_ms = 0;
    else if (used || c->frame_ms == 0)
        c->frame_ms = loop_now_ms(c->loop);
    if (rest.len == 0 || (want && conn_large_begin(c, rest, want))) {
        conn_in_drop(c);
        return;
    }
    if (rest.data == c->in.data)
        return;
    c->in.len = 0;
    if (in_append(c, rest) < 0)
        conn_close(c, -ERR_NO_MEMORY);
}

void conn_resume(struct conn *c)
{
    size_t want;

    c->holds &= (uint8_t)~HOLD_TURN;
    if (c->state != CONN_OPEN || c->holds)
        return;
    turn_begin(c);
    if (c->in.len > 0) {
        c->waited_ms = loop_now_ms(c->loop) - c->active_ms;
        size_t used = conn_drain(c, buf_slice(&c->in), &want);
        c->waited_ms = 0;
        if (c->state != CONN_OPEN)
            return;
        buf_consume(&c->in, used);
        conn_keep(c, buf_slice(&c->in), want, used > 0);
    }
    if (c->frame_ms)
        c->frame_ms = loop_now_ms(c->loop); /* time under a hold is not the sender's fault */
    if (c->state == CONN_OPEN && !c->holds && !c->eof)
        conn_read_start(c);
}

/* ---- reading ------------------------------------------------------------------------------- */

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *ret)
{
    struct conn *c = handle->data;
    struct loop *l = c->loop;

    if (c->state == CONN_OPEN && c->large) {
        *ret = uv_buf_init((char *)c->large->data + c->large_len,
                           (unsigned)(c->large->len - c->large_len));
        return;
    }
    size_t front = c->state == CONN_OPEN ? c->in.len : 0;
    size_t room = LOOP_RECEIVE_BYTES - front;
    if (front > 0)
        memcpy(l->receive, c->in.data, front);
    if (l->kept_bytes > l->bounds.kept_bytes && room > CONN_READ_SCARCE_BYTES)
        room = CONN_READ_SCARCE_BYTES;
    *ret = uv_buf_init((char *)l->receive + front, (unsigned)room);
}

static void conn_eof(struct conn *c, ssize_t nread)
{
    c->eof = true;
    if (nread != UV_EOF) {
        c->os_error = (int)nread;
        conn_close(c, -ERR_CLOSED);
    } else if (c->state == CONN_FINISHING || (c->n_answers == 0 && conn_unsent(c) == 0)) {
        conn_close(c, c->error);
    } else {
        uv_read_stop(&c->stream); /* half-closed: it still gets its answers */
        c->reading = false;
    }
}

static void on_read(uv_stream_t *stream, ssize_t nread, const uv_buf_t *buf)
{
    struct conn *c = stream->data;
    size_t want;

    if (c->state == CONN_CLOSING || nread == 0)
        return;
    if (nread < 0) {
        conn_eof(c, nread);
        return;
    }
    loop_catch_up(c->loop);
    c->active_ms = loop_now_ms(c->loop);
    if (c->state != CONN_OPEN)
        return; /* finishing: thrown away */
    turn_begin(c);
    if (c->large) {
        conn_large_received(c, (size_t)nread);
        return;
    }
    size_t skipped = (size_t)nread < c->skip ? (size_t)nread : c->skip;
    c->skip -= skipped;
    struct slice in = slice_of(c->loop->receive + skipped, c->in.len + (size_t)nread - skipped);
    size_t used = conn_drain(c, in, &want);
    if (c->state == CONN_OPEN)
        conn_keep(c, slice_of(in.data + used, in.len - used), want, used > 0);
}

static void conn_read_start(struct conn *c)
{
    if (c->reading)
        return;
    c->reading = true;
    uv_read_start(&c->stream, on_alloc, on_read);
}

/* ---- writing ------------------------------------------------------------------------------- */

size_t conn_unsent(const struct conn *c)
{
    return c->out.len + (c->writing ? uv_stream_get_write_queue_size(&c->stream) : 0);
}

/* Updates loop.unsent_bytes. It counts memory, so a partly written buffer counts in full. */
static void conn_count_unsent(struct conn *c)
{
    size_t unsent = c->out.len + (c->writing ? c->writing->len : 0);

    if (c->state == CONN_CLOSING)
        unsent = 0;
    c->loop->unsent_bytes += unsent - c->unsent;
    c->unsent = unsent;
}

static bool conn_unsent_too_much(const struct conn *c)
{
    size_t unsent = conn_unsent(c);
    return unsent > CONN_OUT_PAUSE_BYTES ||
           (unsent > CONN_OUT_RESUME_BYTES && c->loop->unsent_bytes > c->loop->bounds.unsent_bytes);
}

struct buf *conn_out(struct conn *c)
{
    return c->state == CONN_OPEN ? &c->out : NULL;
}

void conn_sent(struct conn *c)
{
    conn_count_unsent(c);
    if (list_empty(&c->dirty))
        list_append(&c->loop->dirty, &c->dirty);
    if (conn_unsent_too_much(c) && c->handler->pauses)
        conn_hold(c, HOLD_OUT);
}

/* All that was packed has gone to the kernel. */
static void on_shutdown(uv_shutdown_t *req, int status)
{
    struct conn *c = req->handle->data;
    if (c->state != CONN_CLOSING && (status < 0 || c->eof))
        conn_close(c, c->error);
}

static void conn_drained(struct conn *c)
{
    if (c->out.cap > CONN_OUT_KEEP_BYTES) {
        buf_deinit(&c->out);
        buf_init(&c->out);
    }
    if (c->state == CONN_FINISHING && !c->shut) {
        c->shut = true;
        if (uv_shutdown(&c->shutdown, &c->stream, on_shutdown) < 0)
            conn_close(c, c->error);
    } else if (c->state == CONN_OPEN && c->eof && c->n_answers == 0) {
        conn_close(c, 0);
    }
}

static void on_written(uv_write_t *req, int status)
{
    struct conn_write *w = (struct conn_write *)req;
    struct conn *c = w->conn;

    free(w->data);
    free(w);
    c->writing = NULL;
    if (c->state == CONN_CLOSING)
        return;
    if (status < 0) {
        c->os_error = status;
        conn_close(c, -ERR_CLOSED);
        return;
    }
    c->progress_ms = loop_now_ms(c->loop);
    if (list_empty(&c->dirty)) /* also when out is empty: conn_drained is due */
        list_append(&c->loop->dirty, &c->dirty);
}

/* The kernel took `done` bytes and no more: queue the rest from a buffer that the request owns. */
static void conn_queue(struct conn *c, size_t done)
{
    struct conn_write *w = malloc(sizeof(*w));
    if (!w) {
        conn_close(c, -ERR_NO_MEMORY);
        return;
    }
    w->conn = c;
    w->data = c->out.data;
    w->len = c->out.len;
    c->writing = w;
    uv_buf_t rest = uv_buf_init((char *)w->data + done, (unsigned)(c->out.len - done));
    buf_init(&c->out);
    int rc = uv_write(&w->req, &c->stream, &rest, 1, on_written);
    if (rc < 0) {
        c->writing = NULL;
        free(w->data);
        free(w);
        c->os_error = rc;
        conn_close(c, -ERR_CLOSED);
        return;
    }
    w->begun_ms = loop_now_ms(c->loop);
    w->begun_left = c->progress_left = conn_left(c);
}

void conn_flush(struct conn *c)
{
    if (c->state == CONN_CLOSING || c->state == CONN_CONNECTING || c->writing)
        return;
    if (c->out.len > 0) {
        uv_buf_t all = uv_buf_init((char *)c->out.data, (unsigned)c->out.len);
        int n = uv_try_write(&c->stream, &all, 1);
        if (n < 0 && n != UV_EAGAIN) {
            c->os_error = n;
            conn_close(c, -ERR_CLOSED);
            return;
        }
        c->progress_ms = loop_now_ms(c->loop);
        if (n >= 0 && (size_t)n == c->out.len)
            c->out.len = 0;
        else
            conn_queue(c, n < 0 ? 0 : (size_t)n);
    }
    if (c->state == CONN_CLOSING)
        return;
    conn_count_unsent(c);
    if (conn_unsent(c) <= CONN_OUT_RESUME_BYTES)
        conn_release(c, HOLD_OUT);
    if (!c->writing)
        conn_drained(c);
}

/* ---- limits in time ------------------------------------------------------------------------ */

/* Bytes of the pending write that the other side has not taken, including those in the kernel's
 * buffer: the kernel frees room in steps of a MiB, too coarse to show a slow reader's progress. */
static size_t conn_left(const struct conn *c)
{
    uv_os_fd_t fd;
    int in_kernel = 0;

    if (!c->writing)
        return 0;
    if (uv_fileno(&c->handle, &fd) == 0)
        ioctl(fd, SIOCOUTQ, &in_kernel);
    return uv_stream_get_write_queue_size(&c->stream) + (size_t)in_kernel;
}

static bool conn_stalled(struct conn *c, uint64_t now_ms)
{
    size_t left = conn_left(c);

    if (left == 0 || left != c->progress_left) {
        c->progress_left = left;
        c->progress_ms = now_ms;
        return false;
    }
    return now_ms - c->progress_ms >= c->loop->limits.stall_ms;
}

static void conn_end_slow(struct conn *c, uint64_t limit_ms, uint64_t actual_ms)
{
    c->error = -ERR_SLOW;
    c->handler->on_broken(c, ERR_SLOW, limit_ms, actual_ms);
    conn_finish(c);
}

/* Time limit for receiving or sending `len` bytes. */
static uint64_t bytes_limit_ms(const struct conn *c, size_t len)
{
    return c->loop->limits.frame_ms + ((uint64_t)len * CONN_FRAME_MS_PER_MIB >> 20);
}

/* Time limit of the frame being received. */
static uint64_t frame_limit_ms(const struct conn *c)
{
    return bytes_limit_ms(c, c->large ? c->large->len : 0);
}

/* Time limit for the first `done` of `len` bytes while other connections wait. */
static uint64_t pace_limit_ms(const struct conn *c, size_t done, size_t len)
{
    return CONN_PACE_GRACE_MS + bytes_limit_ms(c, len) * done / len;
}

/* On hold, or released and not yet resumed: the frame's time limit is not running. */
static bool conn_waits(const struct conn *c)
{
    return c->holds || !list_empty(&c->resume);
}

void conn_sweep_unsent(struct conn *c, uint64_t polled_ms)
{
    const struct conn_write *w = c->writing;
    size_t left, done;

    if (c->state == CONN_CLOSING || !w || c->handler->peer || c->unsent <= CONN_OUT_RESUME_BYTES)
        return;
    left = conn_left(c);
    if (left == 0)
        return; /* all was taken; libuv says so in a moment */
    done = left < w->begun_left ? w->begun_left - left : 0;
    if (polled_ms <= w->begun_ms + pace_limit_ms(c, done, w->begun_left))
        return;
    log_warn(c->loop->log, "closed a connection that reads its replies too slowly: memory is short",
             "unsent_bytes=%zu all_bytes=%zu", c->unsent, c->loop->unsent_bytes);
    conn_close(c, -ERR_SLOW);
}

void conn_sweep_large(struct conn *c, uint64_t polled_ms)
{
    uint64_t due_ms;

    if (c->state != CONN_OPEN || !c->large || c->handler->trusted)
        return;
    if (c->holds & HOLD_OUT) /* it is not read, but only because it does not read its replies */
        conn_sweep_unsent(c, polled_ms);
    if (conn_waits(c))
        return;
    due_ms = pace_limit_ms(c, c->large_len, c->large->len);
    if (polled_ms <= c->frame_ms + due_ms)
        return;
    conn_end_slow(c, due_ms, polled_ms - c->frame_ms);
    conn_large_drop(c);
}

/* The kernel holds input that this thread has not read yet. */
static bool conn_has_unread(const struct conn *c)
{
    uv_os_fd_t fd;
    int n = 0;

    return uv_fileno(&c->handle, &fd) == 0 && ioctl(fd, SIOCINQ, &n) == 0 && n > 0;
}

bool conn_is_idle(const struct conn *c, uint64_t now_ms, uint64_t for_ms)
{
    return c->state == CONN_OPEN && !c->frame_ms && c->n_answers == 0 && !c->writing &&
           now_ms - c->active_ms >= for_ms && !conn_has_unread(c);
}

void conn_sweep(struct conn *c, uint64_t now_ms)
{
    if (c->state == CONN_CLOSING)
        return;
    if (c->must_ms && now_ms >= c->must_ms) {
        conn_close(c, c->state == CONN_FINISHING ? c->error : -ERR_SLOW);
    } else if (conn_stalled(c, now_ms)) {
        log_warn(c->loop->log, "closed a connection that has stopped reading",
                 "peer=%d unsent_bytes=%zu answers=%u", c->handler->peer, conn_unsent(c),
                 c->n_answers);
        conn_close(c, -ERR_SLOW);
    } else if (c->state != CONN_OPEN) {
        return;
    } else if (c->holds & HOLD_LARGE) {
        conn_large_crowded(c, now_ms);
    } else if (c->frame_ms && !conn_waits(c) && now_ms - c->frame_ms >= frame_limit_ms(c)) {
        conn_end_slow(c, frame_limit_ms(c), now_ms - c->frame_ms);
    } else if (c->handler->idle_closes && conn_is_idle(c, now_ms, c->loop->limits.idle_ms)) {
        conn_close(c, 0);
    }
}

/* ---- life ---------------------------------------------------------------------------------- */

static int conn_begin(struct conn *c, struct loop *l, const struct conn_handler *handler,
                      enum conn_state state)
{
    c->loop = l;
    c->handler = handler;
    list_init(&c->all);
    list_init(&c->dirty);
    list_init(&c->resume);
    list_init(&c->room);
    buf_init(&c->in);
    buf_init(&c->out);
    int rc = loop_add_conn(l, c, &c->id);
    if (rc < 0)
        return rc;
    c->state = state;
    uv_tcp_init(&l->uv, &c->tcp);
    c->handle.data = c;
    c->active_ms = c->progress_ms = loop_now_ms(l);
    return 0;
}

static void conn_tune(struct conn *c)
{
    uv_os_fd_t fd;
    unsigned timeout_ms = CONN_USER_TIMEOUT_MS;
    int again_s = CONN_KEEPALIVE_AGAIN_S;

    uv_tcp_nodelay(&c->tcp, 1); /* frames are coalesced per wake-up: nothing to wait for */
    if (!c->handler->peer)
        return;
    uv_tcp_keepalive(&c->tcp, 1, CONN_KEEPALIVE_S);
    if (uv_fileno(&c->handle, &fd) < 0)
        return;
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &again_s, sizeof(again_s));
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof(timeout_ms));
}

int conn_open(struct conn *c, struct loop *l, const struct conn_handler *handler, int fd,
              struct slice unread)
{
    int rc = conn_begin(c, l, handler, CONN_OPEN);
    if (rc < 0) {
        close(fd);
        return rc;
    }
    rc = uv_tcp_open(&c->tcp, fd);
    if (rc < 0) {
        close(fd);
        c->os_error = rc;
        conn_close(c, -ERR_CLOSED);
        return 0;
    }
    conn_tune(c);
    if (unread.len == 0) {
        conn_read_start(c);
    } else if (in_append(c, unread) < 0) {
        conn_close(c, -ERR_NO_MEMORY);
    } else { /* handled in the flush, then reading starts */
        list_append(&l->resume, &c->resume);
    }
    return 0;
}

static void on_connected(uv_connect_t *req, int status)
{
    struct conn *c = req->handle->data;

    if (c->state != CONN_CONNECTING)
        return;
    if (status < 0) {
        c->os_error = status;
        conn_close(c, -ERR_UNREACHABLE);
        return;
    }
    conn_set_state(c, CONN_OPEN);
    c->active_ms = loop_now_ms(c->loop);
    conn_tune(c);
    conn_read_start(c);
    c->handler->on_open(c);
}

int conn_dial(struct conn *c, struct loop *l, const struct conn_handler *handler,
              const struct sockaddr *to, uint64_t must_ms)
{
    int rc = conn_begin(c, l, handler, CONN_CONNECTING);
    if (rc < 0)
        return rc;
    c->must_ms = must_ms;
    rc = uv_tcp_connect(&c->connect, &c->tcp, to, on_connected);
    if (rc < 0) {
        c->os_error = rc;
        conn_close(c, -ERR_UNREACHABLE);
    }
    return 0;
}

void conn_finish(struct conn *c)
{
    if (c->state == CONN_CONNECTING)
        conn_close(c, 0);
    if (c->state != CONN_OPEN)
        return;
    conn_set_state(c, CONN_FINISHING);
    c->must_ms = loop_now_ms(c->loop) + CONN_LINGER_MS;
    c->frame_ms = 0;
    if (list_empty(&c->dirty))
        list_append(&c->loop->dirty, &c->dirty);
    if (!c->eof)
        conn_read_start(c);
}

static void on_close(uv_handle_t *handle)
{
    struct conn *c = handle->data;

    loop_remove_conn(c->loop, c, c->id);
    list_remove(&c->dirty);
    list_remove(&c->resume);
    list_remove(&c->room);
    conn_large_drop(c);
    conn_in_drop(c);
    buf_deinit(&c->out);
    c->handler->on_closed(c);
}

void conn_close(struct conn *c, int error)
{
    if (c->state == CONN_CLOSING)
        return;
    conn_set_state(c, CONN_CLOSING);
    c->error = error;
    conn_count_unsent(c);
    uv_close(&c->handle, on_close);
}

const char *conn_why(const struct conn *c)
{
    if (c->os_error)
        return uv_strerror(c->os_error);
    return c->error ? err_text(c->error) : "closed by the other side";
}

struct letter *conn_move_out(struct conn *c, struct slice unread)
{
    struct letter *letter = letter_new(LETTER_SOCKET, c->loop->index);
    uv_os_fd_t fd;

    if (!letter)
        return NULL;
    letter->u.socket.fd = uv_fileno(&c->handle, &fd) == 0 ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
    letter->u.socket.unread = blob_copy(unread);
    if (letter->u.socket.fd < 0 || !letter->u.socket.unread) {
        letter_free(letter);
        return NULL;
    }
    conn_close(c, 0);
    return letter;
}

int conn_move_in(struct conn *c, struct loop *l, const struct conn_handler *handler,
                 struct letter *letter)
{
    int fd = letter->u.socket.fd;

    letter->u.socket.fd = -1;
    return conn_open(c, l, handler, fd, blob_slice(letter->u.socket.unread));
}

int conn_accept(struct conn *c, struct loop *l, const struct conn_handler *handler, int fd,
                const struct conn_policy *policy)
{
    if (!policy->tls)
        return conn_open(c, l, handler, fd, (struct slice){0});
    close(fd);
    return -ERR_TLS;
}

int conn_dial_node(struct conn *c, struct loop *l, const struct conn_handler *handler,
                   const struct sockaddr *to, uint64_t must_ms, const struct conn_policy *policy,
                   const struct tls_expect *expect)
{
    return policy->tls ? -ERR_TLS : conn_dial(c, l, handler, to, must_ms);
}
