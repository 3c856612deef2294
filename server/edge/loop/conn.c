/* conn: one framed connection, of a client or of a peer.
 *
 * The states of a connection are drawn above conn_set_state.
 *
 * In: bytes are read into the loop's shared buffer and whole frames are handled where they lie;
 * only an incomplete frame makes the connection own memory: a small one is kept in `in` and put in
 * front of the next read, a large one gets a buffer of its final size, into which the kernel then
 * writes. A frame begins with its length, unless the handler finds its end (find_end).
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
 * Large frames that come in: conn_large.c. Large values that go out: conn_zero_copy.c. Opening,
 * moving and closing: conn_lifecycle.c. With TLS, conn_tls.c stands between the socket and all of
 * the above.
 *
 * Time-outs: conn_sweep closes a connection that sends a frame too slowly, reads its replies too
 * slowly, or is idle.
 *
 * conn_close may be called at any time, even inside a callback of the same connection: memory is
 * freed only in libuv's close callback.
 */
#include "server/edge/loop/conn.h"
#include "proto/base/err.h"
#include "proto/base/number.h"
#include "proto/wire/frame.h"
#include "server/edge/loop/congestion.h"
#include "server/edge/loop/conn_impl.h"
#include <assert.h>
#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/ioctl.h>

static size_t conn_left(const struct conn *c);

/* ---- states -------------------------------------------------------------------------------- */

/*
 *   conn_dial_node            conn_open, conn_accept, conn_move_in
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
void conn_set_state(struct conn *c, enum conn_state to)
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
    if (c->holds == 0 && c->state == CONN_OPEN)
        conn_resume_soon(c);
}

bool conn_takes_answer(const struct conn *c, size_t size)
{
    size_t all = c->loop->unsent_bytes;

    if (size <= CONN_ANSWER_SMALL_BYTES)
        return true;
    if (loop_has_too_much_unsent(c->loop))
        return c->unsent + size <= CONN_OUT_RESUME_BYTES;
    /* a connection that reads its replies is not to blame */
    if (all > c->loop->bounds.unsent_bytes)
        return c->unsent <= CONN_OUT_RESUME_BYTES;
    return c->unsent <= CONN_OUT_REFUSE_BYTES + (c->reads_late ? CONN_OUT_UNREAD_BYTES : 0);
}

/* ---- turns --------------------------------------------------------------------------------- */

/* A connection gets one turn per wake-up, however often it is read; one more if the loop's clock
 * has had to catch up. */
static void turn_begin(struct conn *c, uint64_t now_ns)
{
    uint64_t now_ms = loop_now_ms(c->loop);

    if (c->turn_ms == now_ms)
        return;
    c->turn_ms = now_ms;
    c->turn_ns = now_ns;
}

void conn_turn_check(struct conn *c)
{
    c->n_quick = 0;
    if (uv_hrtime() - c->turn_ns < CONN_TURN_NS)
        return;
    conn_hold(c, HOLD_TURN);
    conn_resume_soon(c);
}

/* ---- bytes that wait ----------------------------------------------------------------------- */

void conn_in_drop(struct conn *c)
{
    c->loop->kept_bytes -= c->in.cap;
    buf_deinit(&c->in);
    buf_init(&c->in);
}

int conn_in_append(struct conn *c, struct slice bytes)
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
    if (!c->tls && at.data[0] == TLS_FIRST_BYTE && at.data[1] == TLS_SECOND_BYTE) {
        conn_handshake_refuse(
            c, "this node has no TLS: connect without --tls, or start it with --tls");
        return;
    }
    bool too_large = rc == -ERR_FRAME_TOO_LARGE;
    c->handler->on_broken(c, -rc, too_large ? LIMIT_FRAME_BYTES : 0, too_large ? actual : 0);
    conn_finish(c);
}

/* As frame_next. */
static int conn_next(struct conn *c, struct slice in, struct slice *ret_body, size_t *ret_used,
                     size_t *ret_want)
{
    if (!c->handler->find_end)
        return frame_next(in, ret_body, ret_used, ret_want);
    if (!c->handler->find_end(c, in, ret_want))
        return 0;
    *ret_body = slice_of(in.data, *ret_want);
    *ret_used = *ret_want;
    return 1;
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
        if (c->handler->on_frames && ((used = c->handler->on_frames(c, rest)) || c->holds)) {
            if ((at += used) < in.len)
                conn_turn_check(c);
            continue;
        }
        int rc = conn_next(c, rest, &body, &used, &want);
        if (rc < 0) {
            conn_break(c, rc, rest);
            break;
        }
        if (rc == 0) {
            *ret_want = want;
            break;
        }
        enum conn_verdict verdict = c->handler->on_frame(c, body);
        if (verdict == CONN_AGAIN)
            break;
        at += used;
        if (verdict >= CONN_MOVE) {
            c->handler->on_move(c, verdict == CONN_MOVE_WITH ? rest : slice_from(in, at));
            break;
        }
        if (verdict != CONN_QUICK || ++c->n_quick >= CONN_QUICK_FRAMES)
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
    if (conn_in_append(c, rest) < 0)
        conn_close(c, -ERR_NO_MEMORY);
}

static void drain_kept(struct conn *c)
{
    size_t want, used = conn_drain(c, buf_slice(&c->in), &want);

    if (c->state != CONN_OPEN)
        return;
    buf_consume(&c->in, used);
    conn_keep(c, buf_slice(&c->in), want, used > 0);
}

void conn_resume(struct conn *c)
{
    c->holds &= (uint8_t)~HOLD_TURN;
    if (c->state != CONN_OPEN || c->holds)
        return;
    turn_begin(c, loop_catch_up(c->loop));
    c->waited_ms = loop_now_ms(c->loop) - c->active_ms;
    c->queued_ms = c->waited_ms + c->socket_ms;
    if (c->large && !c->handler->find_end)
        conn_large_received(c, 0); /* it is whole after CONN_AGAIN */
    else if (c->in.len > 0)
        drain_kept(c);
    c->waited_ms = 0;
    if (c->tls && c->state == CONN_OPEN)
        conn_tls_resume(c);
    if (c->frame_ms)
        c->frame_ms = loop_now_ms(c->loop); /* time under a hold is not the sender's fault */
    if (c->state == CONN_OPEN && !c->holds && !c->eof)
        conn_read_start(c);
}

/* ---- reading ------------------------------------------------------------------------------- */

uv_buf_t conn_in_room(struct conn *c)
{
    size_t front = c->state == CONN_OPEN ? c->in.len : 0;

    if (c->state == CONN_OPEN && c->large)
        return (uv_buf_t){.base = (char *)c->large->data + c->large_len, .len = conn_large_room(c)};
    if (front > 0)
        memcpy(c->loop->receive, c->in.data, front);
    return (uv_buf_t){.base = (char *)c->loop->receive + front, .len = LOOP_RECEIVE_BYTES - front};
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *ret)
{
    struct conn *c = handle->data;
    const struct loop *l = c->loop;

    *ret = c->tls ? conn_tls_room(c) : conn_in_room(c);
    if (l->kept_bytes <= l->bounds.kept_bytes)
        return;
    size_t most = CONN_READ_SCARCE_BYTES + (c->large ? conn_large_room(c) : 0);
    if (ret->len > most)
        ret->len = most;
}

/* A read or write has failed. True if c is closed for that. */
static bool conn_fails(struct conn *c, int os_error)
{
    c->os_error = os_error;
    if (c->handler->outlives && c->state == CONN_OPEN && !conn_is_shaking(c))
        return false;
    conn_close(c, -ERR_CLOSED);
    return true;
}

void conn_eof(struct conn *c, ssize_t nread)
{
    c->eof = true;
    if (nread != UV_EOF && conn_fails(c, (int)nread))
        return;
    if (c->state == CONN_FINISHING || (!conn_owes(c) && conn_unsent(c) == 0)) {
        conn_close(c, c->error);
    } else {
        uv_read_stop(&c->stream); /* half-closed: it still gets its answers */
        c->reading = false;
    }
}

void conn_received(struct conn *c, size_t n)
{
    size_t want;

    if (c->large)
        n = conn_large_received(c, n);
    if (n == 0)
        return;
    size_t skipped = n < c->skip ? n : c->skip;
    c->skip -= skipped;
    struct slice in = slice_of(c->loop->receive + skipped, c->in.len + n - skipped);
    size_t used = conn_drain(c, in, &want);
    if (c->state == CONN_OPEN)
        conn_keep(c, slice_of(in.data + used, in.len - used), want, used > 0);
}

/* The least time for which the bytes that were just read have lain in the socket. The kernel is
 * asked only if this loop has not polled for a while: it was held up, or has time to spare. The
 * last poll does not count: that of a process which was stopped ends without events. */
static uint64_t socket_ms(const struct conn *c)
{
    uint64_t now_ms = loop_now_ms(c->loop);
    struct tcp_info info;
    socklen_t len = sizeof(info);
    uv_os_fd_t fd;

    if (now_ms - c->loop->polled_before_ms <= LOOP_LAG_MS || uv_fileno(&c->handle, &fd) < 0 ||
        getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) < 0)
        return 0;
    return info.tcpi_last_data_recv > LOOP_LAG_MS ? info.tcpi_last_data_recv : 0;
}

static void on_read(uv_stream_t *stream, ssize_t nread, const uv_buf_t *buf)
{
    struct conn *c = stream->data;

    if (c->state == CONN_CLOSING || nread == 0)
        return;
    if (nread < 0) {
        if (conn_is_shaking(c))
            conn_handshake_eof(c);
        else
            conn_eof(c, nread);
        return;
    }
    loop_note_awake(c->loop);
    uint64_t now_ns = loop_catch_up(c->loop);
    c->active_ms = loop_now_ms(c->loop);
    if (!c->was_read_full)
        c->backlog_ms = c->active_ms;
    c->was_read_full = (size_t)nread == buf->len && !c->large;
    c->queued_ms = c->socket_ms = socket_ms(c);
    if (conn_is_shaking(c)) {
        conn_handshake_received(c, slice_of(buf->base, (size_t)nread));
        return;
    }
    if (c->state != CONN_OPEN)
        return; /* finishing: thrown away */
    turn_begin(c, now_ns);
    if (c->tls)
        conn_tls_received(c, slice_of(buf->base, (size_t)nread));
    else
        conn_received(c, (size_t)nread);
}

void conn_read_start(struct conn *c)
{
    if (c->reading || (c->holds & HOLD_HANDSHAKE))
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
void conn_count_unsent(struct conn *c)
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

    if (c->reads_late && c->loop->unsent_bytes < c->loop->bounds.unsent_bytes / 2)
        return unsent > CONN_OUT_PAUSE_BYTES + CONN_OUT_UNREAD_BYTES;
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
    conn_flush_soon(c);
    if (conn_unsent_too_much(c) && c->handler->pauses)
        conn_hold(c, HOLD_OUT);
}

void conn_uncork(struct conn *c)
{
    c->n_awaited = 0;
    if (list_empty(&c->dirty))
        return;
    list_remove(&c->dirty);
    conn_flush_soon(c);
}

int conn_respond(struct conn *c, const struct wire_response *res, size_t size)
{
    struct buf *out = conn_out(c);

    if (c->handler->on_response) {
        c->handler->on_response(c, res);
        return 0;
    }
    if (!out)
        return -ERR_CLOSED;
    if (!conn_takes_answer(c, size))
        return -ERR_OVERLOADED;
    if (size >= CONN_ZERO_COPY_BYTES && c->handler->encode_gap && conn_takes_gap(c))
        return conn_respond_gap(c, res);
    int rc = c->handler->encode(res, out);
    if (rc == 0)
        conn_sent(c);
    return rc;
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
    } else if (c->state == CONN_OPEN && c->eof && !conn_owes(c)) {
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
    if (uv_is_closing(&c->handle))
        return;
    if (status < 0 && conn_fails(c, status))
        return;
    c->progress_ms = loop_now_ms(c->loop);
    conn_flush_soon(c); /* also when out is empty: conn_drained is due */
}

/* The kernel took `done` bytes and no more: queue the rest from a buffer that the request owns. */
static void conn_queue(struct conn *c, struct buf *wire, size_t done)
{
    struct conn_write *w = malloc(sizeof(*w));
    if (!w) {
        conn_close(c, -ERR_NO_MEMORY);
        return;
    }
    w->conn = c;
    w->len = wire->len;
    /* the loop's buffer for records may be far larger than what this connection is charged */
    w->data = c->tls ? realloc(wire->data, wire->len) : NULL;
    if (!w->data)
        w->data = wire->data;
    c->writing = w;
    uv_buf_t rest = uv_buf_init((char *)w->data + done, (unsigned)(w->len - done));
    buf_init(wire);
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

void conn_write(struct conn *c, struct buf *wire)
{
    uv_buf_t all = {.base = (char *)wire->data, .len = wire->len};
    int n = uv_try_write(&c->stream, &all, 1);
    bool has_failed = n < 0 && n != UV_EAGAIN;

    if (has_failed && conn_fails(c, n))
        return;
    conn_count_sent(c, wire->len);
    c->progress_ms = loop_now_ms(c->loop);
    if (has_failed || (n >= 0 && (size_t)n == wire->len))
        wire->len = 0;
    else
        conn_queue(c, wire, n < 0 ? 0 : (size_t)n);
}

void conn_flush(struct conn *c)
{
    if (c->state == CONN_CLOSING || c->writing)
        return;
    if (c->tls) {
        if (conn_tls_seal(c))
            conn_write(c, &c->loop->sealed);
        conn_tls_sealed(c->loop);
    } else if (c->out.len > 0) {
        conn_write(c, &c->out);
    }
    if (c->state == CONN_CLOSING)
        return;
    conn_count_unsent(c);
    if (conn_unsent(c) <= CONN_OUT_RESUME_BYTES)
        conn_release(c, HOLD_OUT);
    if (!c->writing && !conn_is_shaking(c))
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
    if (c->reads_late) /* it is still writing */
        c->progress_ms = max_u64(c->progress_ms, c->active_ms);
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
    return c->state == CONN_OPEN && !c->frame_ms && !conn_owes(c) && !c->writing &&
           now_ms - c->active_ms >= for_ms && !conn_has_unread(c);
}

void conn_sweep(struct conn *c, uint64_t now_ms)
{
    uv_os_fd_t fd;

    if (c->state == CONN_CLOSING)
        return;
    if (c->handler->peer && now_ms - c->active_ms < LOOP_SWEEP_MAX_MS &&
        uv_fileno(&c->handle, &fd) == 0)
        c->has_left_bbr = congestion_review(fd, c->has_left_bbr);
    if (c->state == CONN_FINISHING && c->reads_late && c->writing)
        c->must_ms = now_ms + CONN_LINGER_MS; /* the replies before a QUIT; conn_stalled applies */
    if (c->must_ms && now_ms >= c->must_ms) {
        conn_close(c, c->state == CONN_FINISHING ? c->error : -ERR_SLOW);
    } else if (conn_stalled(c, now_ms)) {
        log_warn(c->loop->log, "closed a connection that has stopped reading",
                 "peer=%d unsent_bytes=%zu answers=%u", c->handler->peer, conn_unsent(c),
                 c->n_answers);
        conn_close(c, -ERR_SLOW);
    } else if (c->state != CONN_OPEN || conn_handshake_sweep(c, now_ms)) {
        return;
    } else if (c->holds & HOLD_LARGE) {
        conn_large_crowded(c, now_ms);
    } else if (c->frame_ms && !conn_waits(c) && now_ms - c->frame_ms >= frame_limit_ms(c)) {
        conn_end_slow(c, frame_limit_ms(c), now_ms - c->frame_ms);
    } else if (c->handler->idle_closes && conn_is_idle(c, now_ms, c->loop->limits.idle_ms)) {
        conn_close(c, 0);
    }
}
