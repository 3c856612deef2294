/* Connections with TLS: the policy, moving between loops, the bounds, and crowds of handshakes.
 * The test plays the other end with a session of its own, and runs both loops in its thread. */
#include "tests/unit/test.h"

#include "proto/base/err.h"
#include "proto/wire/frame.h"
#include "server/edge/loop/conn_impl.h"
#include "tests/unit/proto/tls_rig.h"
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#define FAR_MS 600000u
#define WAIT_MS 60000u

/* The first byte of a frame tells the handler what to do besides echoing it. */
#define MOVE 'm'
#define HOLD 'h'
#define GAP 'g' /* all but the first and the last byte are echoed from where they lie */

struct end {
    struct conn *conn; /* NULL once closed */
    unsigned n_frames, n_opens, n_moves, n_gaps;
    int broken, closed_with;
    char why[TLS_WHY_BYTES], other[LIMIT_NAME_BYTES + 1];

    int fd; /* the test's side */
    struct tls_session *session;
    int rc;
    bool eof;
    struct buf wire_out, got;
};

struct peer {
    struct conn conn; /* first */
    struct end *end;
};

static struct loop loops[2];
static struct logger logger;
static struct tls_files *n1, *ann;
static const struct tls_expect any_node;
static const struct conn_handler handler;

/* ---- the loops' side ----------------------------------------------------------------------- */

static struct conn *conn_for(struct end *e)
{
    struct peer *p = calloc(1, sizeof(*p));

    assert_non_null(p);
    p->end = e;
    e->conn = &p->conn;
    return e->conn;
}

static void add_frame(struct buf *to, struct slice body)
{
    uint8_t header[LIMIT_FRAME_HEADER_BYTES];

    frame_header(header, (uint32_t)body.len);
    assert_int_equal(buf_append(to, header, sizeof(header)), 0);
    assert_int_equal(buf_append_slice(to, body), 0);
}

/* The value is overwritten afterwards: it is borrowed only for the call. */
static void echo_with_gap(struct conn *c, struct slice body)
{
    struct buf *out = conn_out(c);
    struct blob *value = blob_copy(slice_of(body.data + 1, body.len - 2));
    uint8_t around[] = {0, 0, 0, 0, body.data[0], body.data[body.len - 1]};

    frame_header(around, (uint32_t)body.len);
    assert_int_equal(buf_append(out, around, sizeof(around)), 0);
    conn_sent_gap(c, (struct wire_gap){out->len - 1, blob_slice(value)});
    memset(value->data, 0, value->len);
    blob_unref(value);
}

static void on_open(struct conn *c)
{
    ((struct peer *)c)->end->n_opens++;
}

static enum conn_verdict on_frame(struct conn *c, struct slice body)
{
    struct end *e = ((struct peer *)c)->end;

    if (body.data[0] == MOVE && c->loop == &loops[0])
        return CONN_MOVE_WITH;
    e->n_frames++;
    snprintf(e->other, sizeof(e->other), "%s", c->other ? c->other->name : "plain");
    if (body.data[0] == HOLD) {
        conn_hold(c, HOLD_LOGIN);
        return CONN_NEXT;
    }
    if (body.data[0] == GAP && conn_takes_gap(c)) {
        e->n_gaps++;
        echo_with_gap(c, body);
        return CONN_NEXT;
    }
    add_frame(conn_out(c), body);
    conn_sent(c);
    return CONN_NEXT;
}

static void on_move(struct conn *c, struct slice unread)
{
    struct end *e = ((struct peer *)c)->end;
    struct letter *letter = conn_move_out(c, unread);

    assert_non_null(letter);
    e->n_moves++;
    memset(c->loop->receive, 0, 2 * (size_t)LOOP_RECEIVE_BYTES); /* the letter has all it needs */
    assert_int_equal(conn_move_in(conn_for(e), &loops[1], &handler, letter), 0);
    letter_free(letter);
}

static void on_broken(struct conn *c, int error, uint64_t limit, uint64_t actual)
{
    ((struct peer *)c)->end->broken = error;
    add_frame(conn_out(c), slice_str(conn_why(c)));
    conn_sent(c);
}

static void on_closed(struct conn *c)
{
    struct end *e = ((struct peer *)c)->end;

    if (e->conn == c) {
        e->closed_with = c->error;
        snprintf(e->why, sizeof(e->why), "%s", conn_why(c));
        e->conn = NULL;
    }
    free(c);
}

static const struct conn_handler handler = {.on_open = on_open,
                                            .on_frame = on_frame,
                                            .on_move = on_move,
                                            .on_broken = on_broken,
                                            .on_closed = on_closed,
                                            .idle_closes = true,
                                            .pauses = true};

static void nothing(struct loop *l)
{
}

/* ---- the test's side ----------------------------------------------------------------------- */

static void turn(void)
{
    struct pollfd ready[2] = {{uv_backend_fd(&loops[0].uv), POLLIN},
                              {uv_backend_fd(&loops[1].uv), POLLIN}};

    if (loops[0].handshake_thread.n_jobs + loops[1].handshake_thread.n_jobs > 0)
        poll(ready, 2, 1); /* leaves the core to the handshake thread */
    uv_run(&loops[0].uv, UV_RUN_NOWAIT);
    uv_run(&loops[1].uv, UV_RUN_NOWAIT);
}

/* Writes up to `most` of the bytes that wait. */
static void say(struct end *e, size_t most)
{
    size_t len = e->wire_out.len < most ? e->wire_out.len : most;
    ssize_t n = len > 0 ? write(e->fd, e->wire_out.data, len) : 0;

    if (n > 0)
        buf_consume(&e->wire_out, (size_t)n);
}

static void hear(struct end *e)
{
    static uint8_t bytes[1u << 16];
    ssize_t n_read = read(e->fd, bytes, sizeof(bytes));
    struct slice in = slice_of(bytes, n_read > 0 ? (size_t)n_read : 0);
    size_t room = in.len + TLS_RECORD_BYTES_MAX, n;

    e->eof |= n_read == 0;
    if (!e->session) {
        assert_int_equal(buf_append_slice(&e->got, in), 0);
        return;
    }
    if (e->rc == 0)
        e->rc = tls_session_shake(e->session, &in, &e->wire_out);
    if (e->rc == 1) {
        assert_int_equal(buf_reserve(&e->got, room), 0);
        int rc =
            tls_session_read(e->session, &in, e->got.data + e->got.len, room, &n, &e->wire_out);
        e->got.len += n;
        e->rc = rc < 0 ? rc : 1;
    }
}

/* Does `step` and turns the loops until the condition holds. */
#define UNTIL(condition, step)                                                                     \
    do {                                                                                           \
        uint64_t end_ns_ = uv_hrtime() + (uint64_t)WAIT_MS * 1000000;                              \
        while (!(condition)) {                                                                     \
            assert_true(uv_hrtime() < end_ns_);                                                    \
            step;                                                                                  \
            turn();                                                                                \
        }                                                                                          \
    } while (0)
#define TALK(e, condition) UNTIL(condition, (say(e, SIZE_MAX), hear(e)))

static uint64_t soon_ms(void)
{
    return loop_wall_ms(&loops[0]) + FAR_MS;
}

/* files: NULL for a client in plain text. With TLS, its hello then waits in wire_out. */
static void arrive(struct end *e, struct conn_policy policy, struct tls_files *files)
{
    int fds[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    *e = (struct end){.fd = fds[0]};
    assert_int_equal(conn_accept(conn_for(e), &loops[0], &handler, fds[1], &policy), 0);
    if (files) {
        assert_int_equal(tls_session_dial(files, &any_node, &e->session), 0);
        hear(e);
    }
}

/* The last bytes of its handshake then wait in wire_out. */
static void shake(struct end *e)
{
    arrive(e, (struct conn_policy){n1}, ann);
    TALK(e, e->rc != 0);
    assert_int_equal(e->rc, 1);
}

static void send_bytes(struct end *e, struct slice plain)
{
    assert_int_equal(e->session ? tls_session_write(e->session, plain, &e->wire_out)
                                : buf_append_slice(&e->wire_out, plain),
                     0);
}

static void send_frame(struct end *e, const char *body)
{
    struct buf frame = {0};

    add_frame(&frame, slice_str(body));
    send_bytes(e, buf_slice(&frame));
    buf_deinit(&frame);
}

static void leave(struct end *e)
{
    if (e->fd > 0)
        close(e->fd);
    e->fd = 0;
    if (e->conn && e->conn->holds & HOLD_LOGIN)
        conn_close(e->conn, 0);
    UNTIL(!e->conn, (void)0);
    tls_session_free(e->session);
    buf_deinit(&e->wire_out);
    buf_deinit(&e->got);
}

static bool got_text(const struct end *e, const char *part)
{
    return e->got.len > 0 && memmem(e->got.data, e->got.len, part, strlen(part));
}

/* Appends frames of random bytes that ask the handler for nothing. */
static void add_frames(struct buf *to, const size_t *lens, size_t n)
{
    struct test_random random = {n};

    for (size_t i = 0; i < n; i++) {
        uint8_t *body = calloc(1, lens[i]);

        assert_non_null(body);
        for (size_t k = 1; k < lens[i]; k++)
            body[k] = (uint8_t)test_random_u64(&random);
        add_frame(to, slice_of(body, lens[i]));
        free(body);
    }
}

static void assert_echoed(struct end *e, const struct buf *sent)
{
    TALK(e, e->got.len >= sent->len);
    assert_true(slice_equal(buf_slice(&e->got), buf_slice(sent)));
}

static int begin(void **state)
{
    static const struct loop_hooks hooks = {nothing, nothing, nothing};
    const struct loop_limits limits = {FAR_MS, FAR_MS, FAR_MS, 0};

    log_init(&logger, LOG_ERROR, 2);
    return loop_init(&loops[0], 0, &hooks, &limits, &logger) ||
           loop_init(&loops[1], 1, &hooks, &limits, &logger);
}

static int finish(void **state)
{
    bool is_clean = true;

    for (size_t i = 0; i < ARRAY_LEN(loops); i++) {
        struct loop *l = &loops[i];

        loop_close_all(l);
        loop_run(l);
        is_clean &= l->kept_bytes == 0 && l->unsent_bytes == 0 &&
                    l->handshake_limiter.n_waiting == 0 && l->handshake_limiter.n_under_way == 0;
        loop_deinit(l);
    }
    log_deinit(&logger);
    return !is_clean;
}

/* ---- the policy ---------------------------------------------------------------------------- */

static void frames_of_all_sizes_pass_and_an_idle_connection_keeps_nothing(void **state)
{
    static const size_t lens[] = {1, 16380, 16384, CONN_LARGE_BYTES, 3, 3u << 20, 70000, 70000, 9};
    struct buf sent = {0};
    struct end e;

    add_frames(&sent, lens, ARRAY_LEN(lens));
    shake(&e);
    send_bytes(&e, buf_slice(&sent));
    assert_echoed(&e, &sent);
    assert_string_equal(e.other, "ann");
    assert_int_equal(loops[0].shakes.n_done, 1);
    assert_true(loops[0].kept_bytes == 0 && e.conn->frame_ms == 0);
    conn_sweep(e.conn, loop_now_ms(&loops[0]) + FAR_MS);
    assert_int_equal(e.conn->state, CONN_CLOSING);
    leave(&e);
    buf_deinit(&sent);
}

static void a_refused_certificate_gets_its_alert_and_no_frame_is_handled(void **state)
{
    struct end e;

    arrive(&e, (struct conn_policy){n1, true, soon_ms()}, ann);
    TALK(&e, e.rc != 0);
    send_frame(&e, "as a node");
    TALK(&e, e.eof);
    assert_non_null(strstr(tls_session_why(e.session), "it is not a node's"));
    leave(&e);
    assert_true(e.n_frames == 0 && e.broken == 0 && e.closed_with == -ERR_TLS);
    assert_non_null(strstr(e.why, "of user ann is a user's"));
    assert_true(loops[0].shakes.n_failed == 1 && loops[0].shakes.n_done == 0);
}

static void plain_text_at_a_tls_port_gets_a_sentence_and_nothing_else(void **state)
{
    struct end e;

    arrive(&e, (struct conn_policy){n1, false, loop_wall_ms(&loops[0])}, NULL);
    add_frame(conn_out(e.conn), slice_str("secret"));
    conn_sent(e.conn);
    turn();
    send_frame(&e, "hello");
    TALK(&e, e.eof);
    assert_true(got_text(&e, "accepts only TLS") && !got_text(&e, "secret"));
    leave(&e);
    assert_true(e.n_frames == 0 && e.broken == ERR_TLS && e.closed_with == -ERR_TLS);
    assert_int_equal(loops[0].shakes.n_refused, 1);
}

static void tls_at_a_plain_port_is_answered_in_plain_text(void **state)
{
    struct end e;

    arrive(&e, (struct conn_policy){0}, ann);
    TALK(&e, e.eof);
    assert_true(tls_session_met_plain(e.session));
    leave(&e);
    assert_int_equal(e.broken, ERR_TLS);
    assert_non_null(strstr(e.why, "this node has no TLS"));
}

static void plain_text_ends_at_its_time_even_after_a_move(void **state)
{
    uint64_t until_ms = soon_ms();
    struct end e;

    arrive(&e, (struct conn_policy){n1, false, until_ms}, NULL);
    send_frame(&e, "move");
    TALK(&e, got_text(&e, "move"));
    assert_true(e.n_moves == 1 && strcmp(e.other, "plain") == 0);
    conn_sweep(e.conn, loop_now_ms(&loops[1]));
    assert_int_equal(e.conn->state, CONN_OPEN);
    loop_wall_ms(&loops[1]);
    loops[1].wall_ms = until_ms;
    conn_sweep(e.conn, loop_now_ms(&loops[1]));
    TALK(&e, e.eof);
    assert_true(e.broken == ERR_TLS && got_text(&e, "--plain-until"));
    leave(&e);
}

static void last_words_wait_for_the_handshake(void **state)
{
    struct end e;

    arrive(&e, (struct conn_policy){n1}, ann);
    add_frame(conn_out(e.conn), slice_str("too many"));
    conn_sent(e.conn);
    conn_finish(e.conn);
    e.conn->must_ms = 0; /* a slow machine may need longer than it lingers */
    TALK(&e, e.rc != 0);
    send_frame(&e, "hello");
    TALK(&e, e.eof);
    assert_true(got_text(&e, "too many") && e.rc == -ERR_CLOSED && e.n_frames == 0);
    leave(&e);
}

/* ---- dialling ------------------------------------------------------------------------------ */

/* Dials a socket of the test's own on loopback, and returns that socket. */
static int dial(struct end *e, struct conn_policy policy, const char *name)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    socklen_t len = sizeof(at);

    assert_true(fd >= 0 && bind(fd, (struct sockaddr *)&at, len) == 0 && listen(fd, 4) == 0 &&
                getsockname(fd, (struct sockaddr *)&at, &len) == 0);
    *e = (struct end){0};
    assert_int_equal(conn_dial_node(conn_for(e), &loops[1], &handler, (struct sockaddr *)&at, 0,
                                    &policy, &(struct tls_expect){.name = name}),
                     0);
    return fd;
}

static int take_call(int listener)
{
    int fd = -1;

    UNTIL(fd >= 0, fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK));
    return fd;
}

static void answer(struct end *e, int listener, struct conn_policy policy)
{
    int fd = take_call(listener);

    *e = (struct end){0};
    assert_int_equal(conn_accept(conn_for(e), &loops[0], &handler, fd, &policy), 0);
}

static void a_dialled_connection_opens_only_to_the_right_node(void **state)
{
    struct conn_policy policy = {n1, true, soon_ms()};
    struct end out, in;
    int listener = dial(&out, policy, "n1");

    answer(&in, listener, policy);
    assert_null(conn_out(out.conn));
    assert_int_equal(in.conn->remote.ss_family, AF_INET);
    UNTIL(out.n_opens == 1, (void)0);
    assert_string_equal(out.conn->other->name, "n1");
    add_frame(conn_out(out.conn), slice_str("hold"));
    conn_sent(out.conn);
    UNTIL(in.n_frames == 1, (void)0);
    assert_string_equal(in.other, "n1");
    leave(&in);
    leave(&out);
    close(listener);

    listener = dial(&out, policy, "n2"); /* plain text is allowed, but no way round a refusal */
    answer(&in, listener, policy);
    leave(&out);
    leave(&in);
    assert_true(out.n_opens == 0 && out.closed_with == -ERR_TLS && in.closed_with == -ERR_TLS);
    assert_true(strstr(out.why, "address of node n2") && strstr(in.why, "another name"));
    close(listener);
}

static void a_node_without_tls_is_dialled_again_only_while_that_is_allowed(void **state)
{
    for (int i = 0; i < 4; i++) {
        bool is_allowed = i & 1, is_old = i & 2;
        struct end out, in = {0};
        int listener = dial(&out, (struct conn_policy){n1, true, is_allowed ? soon_ms() : 0}, "n1");

        if (is_old)
            close(take_call(listener));
        else
            answer(&in, listener, (struct conn_policy){0});
        UNTIL(!out.conn || out.n_opens > 0, (void)0);
        leave(&in);
        assert_int_equal(out.n_opens, is_allowed);
        if (is_allowed) {
            assert_true(!out.conn->other && out.conn->plain_until_ms > 0);
            answer(&in, listener, (struct conn_policy){0});
            add_frame(conn_out(out.conn), slice_str("hold"));
            conn_sent(out.conn);
            UNTIL(in.n_frames == 1, (void)0);
            leave(&in);
        } else {
            assert_non_null(strstr(out.why, is_old ? "did not answer TLS" : "has no TLS"));
        }
        leave(&out);
        close(listener);
    }
}

/* ---- moving -------------------------------------------------------------------------------- */

/* Three records that end inside frames, behind the last bytes of the handshake. */
static void a_move_loses_nothing_wherever_the_bytes_are_split(void **state)
{
    static const size_t lens[] = {5, 1, 20};
    struct buf sent = {0};
    size_t records_len = 1;

    add_frame(&sent, slice_str("move"));
    add_frames(&sent, lens, ARRAY_LEN(lens));
    /* from the end of the stream back into the handshake */
    for (size_t late = 0; late <= records_len + 8; late++) {
        size_t before;
        struct end e;

        shake(&e);
        before = e.wire_out.len;
        send_bytes(&e, slice_of(sent.data, 3));
        send_bytes(&e, slice_of(sent.data + 3, 16));
        send_bytes(&e, slice_of(sent.data + 19, sent.len - 19));
        records_len = e.wire_out.len - before;
        say(&e, e.wire_out.len - late);
        turn();
        UNTIL(loops[0].handshake_thread.n_jobs == 0, (void)0);
        turn();
        assert_echoed(&e, &sent);
        assert_true(e.n_moves == 1 && strcmp(e.other, "ann") == 0 && loops[0].kept_bytes == 0);
        leave(&e);
    }
    buf_deinit(&sent);
}

/* The hold lets a read's worth pile up, decrypted and not, before the frame that moves. */
static void a_move_after_a_hold_takes_a_long_pipeline_along(void **state)
{
    static const size_t lens[] = {100, 30000, 200000, 7, 60000};
    struct buf sent = {0}, all = {0};
    struct end e;

    add_frame(&sent, slice_str("move"));
    add_frames(&sent, lens, ARRAY_LEN(lens));
    add_frame(&all, slice_str("hold"));
    assert_int_equal(buf_append_slice(&all, buf_slice(&sent)), 0);
    shake(&e);
    send_bytes(&e, buf_slice(&all));
    TALK(&e, e.n_frames == 1);
    assert_int_equal(e.n_moves, 0);
    conn_release(e.conn, HOLD_LOGIN);
    assert_echoed(&e, &sent);
    assert_int_equal(e.n_moves, 1);
    leave(&e);
    buf_deinit(&sent);
    buf_deinit(&all);
}

/* ---- bounds -------------------------------------------------------------------------------- */

/* The large frame's buffer takes no more than its own bytes, so the hold finds the rest of one
 * record inside the session, and further records outside. */
static void what_a_hold_leaves_undecrypted_is_counted_and_handled_later(void **state)
{
    static char large[CONN_LARGE_BYTES + 100] = {HOLD};
    struct buf all = {0};
    struct end e;

    add_frame(&all, slice_of(large, sizeof(large)));
    add_frame(&all, slice_str("one"));
    shake(&e);
    send_bytes(&e, slice_of(all.data, 50));
    TALK(&e, e.conn->large);
    send_bytes(&e, slice_of(all.data + 50, all.len - 50));
    send_frame(&e, "move");
    tls_session_end(e.session, &e.wire_out);
    TALK(&e, e.n_frames > 0);
    turn();
    assert_true(e.n_frames == 1 && e.conn->in.len == 0);
    assert_true(loops[0].kept_bytes >= TLS_RECORD_BYTES_MAX);
    conn_release(e.conn, HOLD_LOGIN);
    TALK(&e, e.eof); /* it has said goodbye, and still gets its answers */
    assert_true(e.n_frames == 3 && got_text(&e, "move"));
    leave(&e);
    buf_deinit(&all);
}

static void a_goodbye_waits_for_the_frames_before_it(void **state)
{
    struct end e;

    shake(&e);
    send_frame(&e, "hold");
    send_frame(&e, "last");
    tls_session_end(e.session, &e.wire_out);
    TALK(&e, e.n_frames > 0);
    turn();
    assert_non_null(e.conn);
    conn_release(e.conn, HOLD_LOGIN);
    TALK(&e, e.eof);
    assert_true(got_text(&e, "last"));
    leave(&e);
}

static void each_orderly_close_says_goodbye(void **state)
{
    enum {
        IDLE,
        ASKED,
        STOPPING,
        WAYS
    };

    for (int way = IDLE; way < WAYS; way++) {
        struct end e;

        shake(&e);
        send_frame(&e, "one");
        TALK(&e, got_text(&e, "one"));
        if (way == IDLE)
            conn_sweep(e.conn, loop_now_ms(&loops[0]) + loops[0].limits.idle_ms);
        else if (way == ASKED)
            tls_session_end(e.session, &e.wire_out);
        else
            conn_close(e.conn, -ERR_SHUTTING_DOWN);
        TALK(&e, e.eof);
        assert_int_equal(e.rc, -ERR_CLOSED);
        leave(&e);
    }
}

static void a_close_that_drops_replies_says_no_goodbye(void **state)
{
    struct end e;

    shake(&e);
    TALK(&e, e.conn->other);
    add_frame(conn_out(e.conn), slice_str("lost"));
    conn_close(e.conn, -ERR_SLOW);
    TALK(&e, e.eof);
    assert_int_equal(e.rc, 1);
    leave(&e);
}

static void half_a_record_has_the_time_limit_of_a_frame(void **state)
{
    for (size_t len = 1; len <= TLS_HEADER_BYTES + 1; len++) {
        struct end e;

        shake(&e);
        TALK(&e, e.conn->other);
        send_frame(&e, "slow");
        say(&e, len);
        UNTIL(e.conn->frame_ms, (void)0);
        assert_int_equal(loops[0].kept_bytes, TLS_RECORD_BYTES_MAX);
        conn_sweep(e.conn, loop_now_ms(&loops[0]) + FAR_MS);
        assert_int_equal(e.broken, ERR_SLOW);
        leave(&e);
    }
}

/* A turn that began long ago is over, whatever the machine's speed. */
static void records_that_complete_no_frame_end_a_turn(void **state)
{
    struct buf sent = {0};
    struct end e;

    add_frames(&sent, &(size_t){9}, 1);
    shake(&e);
    TALK(&e, e.conn->other);
    send_bytes(&e, slice_of(sent.data, 1));
    e.conn->turn_ms = loop_now_ms(&loops[0]);
    e.conn->turn_ns = 0;
    conn_tls_received(e.conn, buf_slice(&e.wire_out));
    e.wire_out.len = 0;
    assert_true(e.n_frames == 0 && e.conn->holds & HOLD_TURN);
    send_bytes(&e, slice_of(sent.data + 1, sent.len - 1));
    assert_echoed(&e, &sent);
    leave(&e);
    buf_deinit(&sent);
}

static void who_reads_no_replies_is_not_read(void **state)
{
    size_t lens[200];
    struct buf sent = {0};
    struct end e;

    for (size_t i = 0; i < ARRAY_LEN(lens); i++)
        lens[i] = 20000;
    add_frames(&sent, lens, ARRAY_LEN(lens));
    shake(&e);
    send_bytes(&e, buf_slice(&sent));
    UNTIL(e.conn->holds & HOLD_OUT, say(&e, SIZE_MAX));
    assert_true(e.wire_out.len > 0 && loops[0].unsent_bytes > CONN_OUT_RESUME_BYTES);
    assert_true(loops[0].unsent_bytes < CONN_OUT_PAUSE_BYTES + 2 * LOOP_RECEIVE_BYTES);
    assert_echoed(&e, &sent);
    leave(&e);
    buf_deinit(&sent);
}

static void reads_are_small_while_memory_is_short(void **state)
{
    static const size_t lens[] = {60000, 200000};
    struct buf sent = {0};
    struct end e;

    shake(&e);
    TALK(&e, e.conn->other);
    loops[0].kept_bytes += LOOP_KEPT_BYTES_MAX + 1;
    add_frames(&sent, lens, ARRAY_LEN(lens));
    send_frame(&e, "hold");
    send_bytes(&e, buf_slice(&sent));
    TALK(&e, e.n_frames == 1);
    assert_int_equal(e.conn->in.len, 0); /* no further record was complete */
    conn_release(e.conn, HOLD_LOGIN);
    assert_echoed(&e, &sent);
    loops[0].kept_bytes -= LOOP_KEPT_BYTES_MAX + 1;
    leave(&e);
    buf_deinit(&sent);
}

/* ---- gaps, with TLS and without ------------------------------------------------------------ */

static void greet(struct end *e, bool with_tls)
{
    if (with_tls)
        shake(e);
    else
        arrive(e, (struct conn_policy){0}, NULL);
    send_frame(e, "first");
    TALK(e, got_text(e, "first"));
    e->got.len = 0;
}

static void add_gap_frame(struct buf *to, size_t len)
{
    add_frames(to, &len, 1);
    to->data[to->len - len] = GAP;
}

static void frames_with_gaps_arrive_whole_and_in_order(void **state)
{
    static const size_t lens[] = {2, 3, 70000, (256u << 10) + 2, 3u << 20, 9, 600000, 600000};
    static const size_t small = 5;
    struct buf sent = {0};
    struct end e;

    for (size_t i = 0; i < ARRAY_LEN(lens); i++) {
        add_frames(&sent, &small, 1);
        add_gap_frame(&sent, lens[i]);
    }
    for (int with_tls = 0; with_tls < 2; with_tls++) {
        greet(&e, with_tls);
        send_bytes(&e, buf_slice(&sent));
        assert_echoed(&e, &sent);
        assert_true(e.n_gaps >= 3);
        leave(&e);
    }
    buf_deinit(&sent);
}

static void of_a_gap_only_what_the_kernel_leaves_is_kept_and_counted(void **state)
{
    struct buf fits = {0}, large = {0};
    struct end e;

    add_gap_frame(&fits, CONN_ZERO_COPY_BYTES);
    add_gap_frame(&large, 4u << 20);
    for (int with_tls = 0; with_tls < 2; with_tls++) {
        greet(&e, with_tls);
        echo_with_gap(e.conn, slice_from(buf_slice(&fits), LIMIT_FRAME_HEADER_BYTES));
        assert_true(loops[0].unsent_bytes == 0 && e.conn->out.cap < CONN_ZERO_COPY_BYTES);
        assert_echoed(&e, &fits);
        e.got.len = 0;
        echo_with_gap(e.conn, slice_from(buf_slice(&large), LIMIT_FRAME_HEADER_BYTES));
        assert_in_range(conn_unsent(e.conn), CONN_OUT_PAUSE_BYTES,
                        large.len - CONN_ZERO_COPY_BYTES);
        assert_true(loops[0].unsent_bytes >= conn_unsent(e.conn) && e.conn->holds == HOLD_OUT);
        assert_false(conn_takes_gap(e.conn)); /* the rest would be copied again */
        turn();
        assert_false(conn_takes_gap(e.conn));
        assert_echoed(&e, &large);
        leave(&e);
    }
    buf_deinit(&fits);
    buf_deinit(&large);
}

static void a_gap_for_a_client_that_has_gone_closes_the_connection(void **state)
{
    struct buf frame = {0};
    struct end e;

    add_gap_frame(&frame, 1u << 20);
    for (int with_tls = 0; with_tls < 2; with_tls++) {
        greet(&e, with_tls);
        shutdown(e.fd, SHUT_RD);
        echo_with_gap(e.conn, slice_from(buf_slice(&frame), LIMIT_FRAME_HEADER_BYTES));
        UNTIL(!e.conn, (void)0);
        assert_int_equal(e.closed_with, -ERR_CLOSED);
        leave(&e);
    }
    buf_deinit(&frame);
}

/* ---- the unfriendly ------------------------------------------------------------------------ */

static void a_handshake_has_a_time_limit_and_silence_costs_no_session(void **state)
{
    static const size_t said[] = {0, 1, 100, SIZE_MAX};

    for (size_t i = 0; i < ARRAY_LEN(said); i++) {
        struct end e;

        arrive(&e, (struct conn_policy){n1}, ann);
        say(&e, said[i]);
        turn();
        assert_int_equal(loops[0].handshake_limiter.n_under_way, said[i] == SIZE_MAX);
        conn_sweep(e.conn, loop_now_ms(&loops[0]) + FAR_MS / 2);
        assert_int_equal(e.conn->state, CONN_OPEN);
        conn_sweep(e.conn, loop_now_ms(&loops[0]) + FAR_MS); /* the last one's job is still out */
        leave(&e);
        assert_true(e.closed_with == -ERR_SLOW && loops[0].shakes.n_refused == i + 1);
    }
}

static void a_stalled_handshake_gives_way_when_all_places_are_taken(void **state)
{
    struct handshake_limiter *gate = &loops[0].handshake_limiter;
    struct end stalled, gone, next;

    arrive(&stalled, (struct conn_policy){n1}, ann);
    TALK(&stalled, stalled.rc != 0);
    gate->n_under_way += HANDSHAKE_LIMITER_UNDER_WAY_MAX - 1;
    arrive(&gone, (struct conn_policy){n1}, ann);
    arrive(&next, (struct conn_policy){n1}, ann);
    UNTIL(gate->n_waiting == 2 || !stalled.conn, (say(&gone, SIZE_MAX), say(&next, SIZE_MAX)));
    leave(&gone);
    UNTIL(!stalled.conn, poll(NULL, 0, 10));
    assert_non_null(strstr(stalled.why, "others were waiting"));
    TALK(&next, next.conn->other);
    gate->n_under_way -= HANDSHAKE_LIMITER_UNDER_WAY_MAX - 1;
    leave(&next);
    leave(&stalled);
}

static void a_damaged_handshake_never_lets_a_frame_through(void **state)
{
    struct test_random random = {24};

    for (unsigned i = 0; i < 60; i++) {
        struct end e;

        if (i % 2)
            shake(&e);
        else
            arrive(&e, (struct conn_policy){n1}, ann);
        /* every third in the header of a record; its version is not protected */
        e.wire_out.data[i % 3 ? 11 + test_random_below(&random, e.wire_out.len - 11)
                              : 3 + test_random_below(&random, 2)] ^= 0x40;
        if (e.rc == 1)
            send_frame(&e, "x");
        say(&e, SIZE_MAX);
        shutdown(e.fd, SHUT_WR);
        UNTIL(!e.conn, (void)0);
        assert_int_equal(e.n_frames, 0);
        leave(&e);
    }
}

static void the_turnstile_keeps_the_rate_and_is_fair_to_addresses(void **state)
{
    static struct list flood[HANDSHAKE_LIMITER_UNDER_WAY_MAX + 1];
    struct sockaddr_storage from = {.ss_family = AF_INET6};
    struct in6_addr *ip = &((struct sockaddr_in6 *)&from)->sin6_addr;
    struct handshake_limiter t;
    struct list other;
    uint64_t now_ms = 5000;

    handshake_limiter_init(&t, 1);
    for (size_t i = 0; i < ARRAY_LEN(flood); i++) {
        ip->s6_addr[15] = (uint8_t)i; /* one network */
        handshake_limiter_wait(&t, &flood[i], &from);
    }
    for (size_t i = 0; i < HANDSHAKE_LIMITER_BURST; i++)
        assert_ptr_equal(handshake_limiter_pass(&t, now_ms), &flood[i]);
    assert_null(handshake_limiter_pass(&t, now_ms));
    ip->s6_addr[0] = 0xfd;
    handshake_limiter_wait(&t, &other, &from);
    now_ms += HANDSHAKE_LIMITER_GAP_MS;
    assert_ptr_equal(handshake_limiter_pass(&t, now_ms), &other);
    assert_null(handshake_limiter_pass(&t, now_ms));
    do
        now_ms += HANDSHAKE_LIMITER_GAP_MS;
    while (handshake_limiter_pass(&t, now_ms));
    assert_true(t.n_under_way == HANDSHAKE_LIMITER_UNDER_WAY_MAX && t.n_waiting == 2);
    handshake_limiter_leave(&t, &other, true);
    assert_non_null(handshake_limiter_pass(&t, now_ms));
}

static int make_files(void **state)
{
    const struct rig_cert *ca = rig_authority();

    signal(SIGPIPE, SIG_IGN);
    n1 = rig_open(rig_folder(rig_node(ca, "n1"), ca), TLS_OF_NODE);
    ann = rig_open(rig_folder(rig_user(ca, "ann"), ca), TLS_OF_CLIENT);
    return 0;
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, finish)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(frames_of_all_sizes_pass_and_an_idle_connection_keeps_nothing),
        CASE(a_refused_certificate_gets_its_alert_and_no_frame_is_handled),
        CASE(plain_text_at_a_tls_port_gets_a_sentence_and_nothing_else),
        CASE(tls_at_a_plain_port_is_answered_in_plain_text),
        CASE(plain_text_ends_at_its_time_even_after_a_move),
        CASE(last_words_wait_for_the_handshake),
        CASE(a_dialled_connection_opens_only_to_the_right_node),
        CASE(a_node_without_tls_is_dialled_again_only_while_that_is_allowed),
        CASE(a_move_loses_nothing_wherever_the_bytes_are_split),
        CASE(a_move_after_a_hold_takes_a_long_pipeline_along),
        CASE(what_a_hold_leaves_undecrypted_is_counted_and_handled_later),
        CASE(a_goodbye_waits_for_the_frames_before_it),
        CASE(each_orderly_close_says_goodbye),
        CASE(a_close_that_drops_replies_says_no_goodbye),
        CASE(half_a_record_has_the_time_limit_of_a_frame),
        CASE(records_that_complete_no_frame_end_a_turn),
        CASE(who_reads_no_replies_is_not_read),
        CASE(reads_are_small_while_memory_is_short),
        CASE(frames_with_gaps_arrive_whole_and_in_order),
        CASE(of_a_gap_only_what_the_kernel_leaves_is_kept_and_counted),
        CASE(a_gap_for_a_client_that_has_gone_closes_the_connection),
        CASE(a_handshake_has_a_time_limit_and_silence_costs_no_session),
        CASE(a_stalled_handshake_gives_way_when_all_places_are_taken),
        CASE(a_damaged_handshake_never_lets_a_frame_through),
        cmocka_unit_test(the_turnstile_keeps_the_rate_and_is_fair_to_addresses),
    };
    return cmocka_run_group_tests(tests, make_files, rig_end);
}
