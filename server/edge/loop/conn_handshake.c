/* conn_handshake: the states of a connection whose policy allows TLS, until its handshake is
 * complete.
 *
 *   accepted         first byte 16          a whole record
 *   -------> SILENT ---------------> HELLO ----------------> QUEUED
 *               | any other byte                                | its turn
 *               v                                               v
 *   plain text: c->tls is freed,                 dialled --> LISTENING <--> COMPUTING --> RECORDS
 *   and the policy decides                                                      |
 *                                                                               +-------> FAILED
 *
 * The loop does the I/O, and the handshake thread the computation. A connection has no TLS session
 * until its turn, so a silent or slow one costs no more than in plain text. It is still read while
 * queued, so no work is spent on it if its client gives up. New handshakes start only while the
 * handshake thread has little to do, so that those in progress finish first. Outgoing connections
 * never wait.
 *
 * An accepted connection is OPEN throughout. Frames that its owner appends wait for the end of the
 * handshake, even after conn_finish, so that "too many connections" reaches a client over TLS.
 */
#include "proto/base/err.h"
#include "server/edge/loop/conn_impl.h"
#include <assert.h>
#include <stdlib.h>

/* New handshakes begin only while the handshake thread has fewer jobs: enough to keep it busy until
 * the loop's next wake-up. */
#define JOBS_AHEAD 8u
/* Steps of one handshake. A real one has a dozen at most, if each record arrives by itself. */
#define STEPS_MAX 32u
/* Bytes that a connection may send before it is answered: its hello, which is one record. */
#define HELLO_BYTES_MAX (2 * (size_t)TLS_RECORD_BYTES_MAX)
/* Interval at which the limiter is tried again while handshakes wait. */
#define TURN_AGAIN_MS 10u
#define RECORD_TYPE_FIRST 20u
#define RECORD_TYPE_LAST 23u

static const bool stage_moves[STAGE_FAILED + 1][STAGE_FAILED + 1] = {
    [STAGE_SILENT] = {[STAGE_HELLO] = true},
    [STAGE_HELLO] = {[STAGE_QUEUED] = true},
    [STAGE_QUEUED] = {[STAGE_LISTENING] = true},
    [STAGE_LISTENING] = {[STAGE_COMPUTING] = true},
    [STAGE_COMPUTING] = {[STAGE_LISTENING] = true, [STAGE_RECORDS] = true},
};

/* Every change of stage but a failure goes through here. */
static void set_stage(struct conn_tls *t, enum conn_stage to)
{
    assert(stage_moves[t->stage][to]);
    t->stage = to;
}

static void count(atomic_uint_fast64_t *n)
{
    atomic_fetch_add_explicit(n, 1, memory_order_relaxed);
}

int conn_handshake_prepare(struct conn *c, const struct conn_policy *policy,
                           const struct tls_expect *expect)
{
    struct conn_tls *t = calloc(1, sizeof(*t));

    if (!t)
        return -ERR_NO_MEMORY;
    c->tls = t;
    t->conn = c;
    t->policy = *policy;
    t->dials = expect != NULL;
    t->stage = t->dials ? STAGE_LISTENING : STAGE_SILENT;
    t->arrived_ms = loop_now_ms(c->loop);
    list_init(&t->turn);
    return t->dials ? tls_session_dial(policy->tls, expect, &t->session) : 0;
}

void conn_handshake_leave(struct conn *c)
{
    struct conn_tls *t = c->tls;

    handshake_limiter_leave(&c->loop->handshake_limiter, &t->turn, t->stage != STAGE_QUEUED);
    if (t->job)
        t->job->conn = NULL;
    t->job = NULL;
}

static void end_by_limit(struct conn *c, const char *why)
{
    count(&c->loop->shakes.n_refused);
    c->why = why;
    conn_close(c, -ERR_SLOW);
}

/* ---- plain text ---------------------------------------------------------------------------- */

static bool allows_plain(struct conn *c)
{
    return loop_wall_ms(c->loop) < c->tls->policy.plain_until_ms;
}

static void turn_plain(struct conn *c)
{
    c->plain_until_ms = c->tls->policy.plain_until_ms;
    conn_tls_free(conn_tls_detach(c));
}

void conn_handshake_refuse(struct conn *c, const char *why)
{
    count(&c->loop->shakes.n_refused);
    c->error = -ERR_TLS;
    c->why = why;
    if (c->state == CONN_OPEN)
        c->handler->on_broken(c, ERR_TLS, 0, 0);
    conn_finish(c);
}

static void received_plain(struct conn *c, struct slice bytes)
{
    bool is_allowed = allows_plain(c), of_node = c->tls->policy.needs_node;

    turn_plain(c);
    conn_flush_soon(c);
    if (!is_allowed) {
        c->out.len = 0;
        conn_handshake_refuse(c, of_node
                                     ? "this address accepts only nodes with TLS: start the node "
                                       "that dials with --tls and its own certificate"
                                     : "this node accepts only TLS: connect with --tls DIR, where "
                                       "DIR is a directory that `quoit cert user` created");
    } else if (conn_in_append(c, bytes) < 0) {
        conn_close(c, -ERR_NO_MEMORY);
    } else {
        conn_resume(c);
    }
}

/* The dialled node has no TLS. False: plain text is not allowed. */
static bool fall_back(struct conn *c)
{
    if (!c->tls->dials || !allows_plain(c))
        return false;
    turn_plain(c);
    conn_dial_again(c);
    return true;
}

/* ---- steps --------------------------------------------------------------------------------- */

/* Bytes at the front that the session can use: whole records only, so that what is left begins with
 * a header. All of them if some are no record: the session says what is wrong with those. */
static size_t usable_bytes(struct slice in)
{
    size_t at = 0;

    while (at < in.len) {
        const uint8_t *header = in.data + at;
        size_t len = TLS_HEADER_BYTES;

        if (in.len - at >= TLS_HEADER_BYTES)
            len += (size_t)header[TLS_HEADER_BYTES - 2] << 8 | header[TLS_HEADER_BYTES - 1];
        if (header[0] < RECORD_TYPE_FIRST || header[0] > RECORD_TYPE_LAST ||
            len > TLS_RECORD_BYTES_MAX)
            return in.len;
        if (len > in.len - at)
            break;
        at += len;
    }
    return at;
}

static void compute(struct conn *c)
{
    struct conn_tls *t = c->tls;
    struct handshake_thread_job *job;

    if (++t->n_steps > STEPS_MAX) {
        end_by_limit(c, "the other side sent its TLS handshake in too many pieces");
        return;
    }
    job = calloc(1, sizeof(*job));
    if (!job) {
        conn_close(c, -ERR_NO_MEMORY);
        return;
    }
    *job = (struct handshake_thread_job){
        .conn = c, .session = t->session, .in = t->in, .n_given = usable_bytes(buf_slice(&t->in))};
    if (handshake_thread_give(&c->loop->handshake_thread, job, t->dials) < 0) {
        free(job);
        conn_close(c, -ERR_NO_MEMORY);
        return;
    }
    set_stage(t, STAGE_COMPUTING);
    t->job = job;
    t->session = NULL;
    buf_init(&t->in);
    c->holds |= HOLD_HANDSHAKE; /* not conn_hold, which stops reading only in the state OPEN */
    c->reading = false;
    uv_read_stop(&c->stream);
}

static void complete(struct conn *c)
{
    struct conn_tls *t = c->tls;

    count(&c->loop->shakes.n_done);
    conn_handshake_leave(c);
    set_stage(t, STAGE_RECORDS);
    c->other = tls_session_other(t->session);
    c->active_ms = loop_now_ms(c->loop);
    if (c->state == CONN_FINISHING) {
        conn_read_start(c);
        return;
    }
    conn_resume_soon(c);
    if (t->dials) {
        conn_set_state(c, CONN_OPEN);
        c->handler->on_open(c);
    }
}

static void computed(struct conn *c, struct handshake_thread_job *job)
{
    struct conn_tls *t = c->tls;
    int rc = job->rc;

    t->job = NULL;
    t->session = job->session;
    job->session = NULL;
    t->in = job->in;
    buf_init(&job->in);
    c->holds &= (uint8_t)~HOLD_HANDSHAKE;
    if (buf_append_slice(&t->out, buf_slice(&job->out)) < 0)
        rc = -ERR_NO_MEMORY;
    conn_tls_count(c);
    conn_flush_soon(c);
    if (rc > 0) {
        complete(c);
    } else if (rc == 0) {
        set_stage(t, STAGE_LISTENING);
        conn_read_start(c);
    } else if (!tls_session_met_plain(t->session) || !fall_back(c)) {
        count(tls_session_met_plain(t->session) ? &c->loop->shakes.n_refused
                                                : &c->loop->shakes.n_failed);
        conn_tls_fail(c, rc);
    }
}

/* ---- turns --------------------------------------------------------------------------------- */

/* Ends the oldest handshake that has had its time and waits for the other side. */
static void make_room(struct loop *l)
{
    struct list *under_way = &l->handshake_limiter.under_way;

    for (struct list *at = under_way->next; at != under_way; at = at->next) {
        struct conn_tls *t = list_entry(at, struct conn_tls, turn);

        if (loop_now_ms(l) - t->begun_ms < HANDSHAKE_LIMITER_YIELDS_MS)
            return;
        if (t->stage == STAGE_LISTENING) {
            end_by_limit(
                t->conn,
                "the other side did not continue its TLS handshake, and others were waiting");
            return;
        }
    }
}

static void on_turn(uv_timer_t *timer);

static void let_in(struct loop *l)
{
    struct handshake_limiter *gate = &l->handshake_limiter;

    while (gate->n_waiting > 0 && l->handshake_thread.n_jobs < JOBS_AHEAD) {
        struct conn_tls *t;
        struct list *entry;

        if (gate->n_under_way >= HANDSHAKE_LIMITER_UNDER_WAY_MAX)
            make_room(l);
        entry = handshake_limiter_pass(gate, loop_now_ms(l));
        if (!entry) {
            if (!uv_is_active((uv_handle_t *)&l->turn))
                uv_timer_start(&l->turn, on_turn, TURN_AGAIN_MS, 0);
            return;
        }
        t = list_entry(entry, struct conn_tls, turn);
        set_stage(t, STAGE_LISTENING);
        t->begun_ms = loop_now_ms(l);
        if (tls_session_accept(t->policy.tls, t->policy.needs_node, &t->session) < 0)
            conn_close(t->conn, -ERR_NO_MEMORY);
        else
            compute(t->conn);
    }
}

static void on_turn(uv_timer_t *timer)
{
    let_in(timer->data);
}

void conn_handshake_collect(struct loop *l)
{
    struct handshake_thread_job *job;

    while ((job = handshake_thread_take(&l->handshake_thread))) {
        if (job->conn)
            computed(job->conn, job);
        handshake_thread_job_free(job);
    }
    let_in(l);
}

/* ---- what the socket brings ---------------------------------------------------------------- */

/* A node's time for its hello does not cover the handshake. On a busy machine, handshakes would end
 * half done, and their repetitions would keep it busy. */
static void extend_hello_time(struct conn *c)
{
    if (c->must_ms && c->state != CONN_FINISHING)
        c->must_ms += c->loop->limits.frame_ms;
}

void conn_handshake_connected(struct conn *c)
{
    extend_hello_time(c);
    compute(c);
}

void conn_handshake_received(struct conn *c, struct slice bytes)
{
    struct conn_tls *t = c->tls;

    if (t->stage == STAGE_SILENT && bytes.data[0] != TLS_FIRST_BYTE) {
        received_plain(c, bytes);
        return;
    }
    if (t->stage == STAGE_SILENT) {
        set_stage(t, STAGE_HELLO);
        if (allows_plain(c)) /* its silence had no time limit */
            t->arrived_ms = loop_now_ms(c->loop);
    }
    t->has_heard = true;
    if (t->stage == STAGE_QUEUED && t->in.len + bytes.len > HELLO_BYTES_MAX) {
        end_by_limit(c, "the other side sent more than a TLS hello before it was answered");
        return;
    }
    if (buf_append_slice(&t->in, bytes) < 0) {
        conn_close(c, -ERR_NO_MEMORY);
        return;
    }
    conn_tls_count(c);
    if (t->stage == STAGE_QUEUED || usable_bytes(buf_slice(&t->in)) == 0)
        return;
    if (t->stage == STAGE_LISTENING) {
        compute(c);
        return;
    }
    set_stage(t, STAGE_QUEUED);
    extend_hello_time(c);
    handshake_limiter_wait(&c->loop->handshake_limiter, &t->turn, &c->remote);
    let_in(c->loop);
}

/* A node of a version without TLS closes its peer address without a word. */
void conn_handshake_eof(struct conn *c)
{
    const struct conn_tls *t = c->tls;

    if (!t->has_heard && fall_back(c))
        return;
    if (t->has_heard)
        c->why = "the other side closed the connection during the TLS handshake: see its log";
    else if (t->dials)
        c->why = "the other side closed the connection and did not answer TLS: if it is a node of "
                 "an older version, upgrade it, or allow plain text here with --plain-until";
    if (c->why)
        count(&c->loop->shakes.n_failed);
    conn_close(c, c->why ? -ERR_CLOSED : 0);
}

/* ---- limits in time ------------------------------------------------------------------------ */

bool conn_handshake_sweep(struct conn *c, uint64_t now_ms)
{
    if (c->plain_until_ms && loop_wall_ms(c->loop) >= c->plain_until_ms) {
        conn_handshake_refuse(c, "the time for plain text (--plain-until) has passed: from now on "
                                 "clients and nodes need --tls");
        return true;
    }
    if (!conn_is_shaking(c) || now_ms - c->tls->arrived_ms < c->loop->limits.frame_ms ||
        (c->tls->stage == STAGE_SILENT && allows_plain(c)))
        return false;
    end_by_limit(c, "the TLS handshake took longer than frame-timeout");
    return true;
}
