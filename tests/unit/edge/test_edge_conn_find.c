/* Frames whose end the handler finds: they take, wait for and give back room like the others. */
#include "tests/unit/test.h"

#include "server/core/redis/request_parser.h"
#include "server/core/redis/resp_writer.h"
#include "server/edge/loop/conn_impl.h"
#include <sys/socket.h>
#include <unistd.h>

#define TURNS_MAX 20000
/* Three strings of this size fit the first room, and four do not. */
#define STRING_BYTES (100u << 10)

struct test {
    struct conn conn; /* first */
    struct loop loop;
    struct logger log;
    struct request_reader reader;
    struct buf sent, got; /* got: the frames that were not dropped */
    size_t n_sent;
    unsigned n_frames;
    int fd;
};

static bool find_end(struct conn *c, struct slice in, size_t *ret_len)
{
    return request_find_end(&((struct test *)c)->reader, in, ret_len);
}

static enum conn_verdict on_frame(struct conn *c, struct slice body)
{
    struct test *t = (struct test *)c;

    assert_int_equal(t->reader.flaw, REQUEST_SOUND);
    if (!t->reader.is_dropped)
        assert_int_equal(buf_append_slice(&t->got, body), 0);
    t->reader = (struct request_reader){0};
    t->n_frames++;
    return CONN_NEXT;
}

static bool on_crowded(struct conn *c, struct slice head, uint64_t waited_ms)
{
    if (waited_ms < 1000000)
        return false;
    request_drop(&((struct test *)c)->reader, c->want);
    return true;
}

static void on_closed(struct conn *c)
{
}

static void nothing(struct loop *l)
{
}

/* Sends what the socket takes, and runs the loop, until the condition holds. */
#define UNTIL(t, condition)                                                                        \
    for (int turns_ = 0; !(condition); turns_++) {                                                 \
        ssize_t n_ = write((t)->fd, (t)->sent.data + (t)->n_sent, (t)->sent.len - (t)->n_sent);    \
        assert_true(turns_ < TURNS_MAX);                                                           \
        (t)->n_sent += n_ > 0 ? (size_t)n_ : 0;                                                    \
        uv_run(&(t)->loop.uv, UV_RUN_NOWAIT);                                                      \
    }

/* A request of six strings, with PING behind it, waits in the first room for the second. */
static void begin(struct test *t)
{
    static const struct conn_handler handler = {.find_end = find_end,
                                                .on_frame = on_frame,
                                                .on_crowded = on_crowded,
                                                .on_closed = on_closed};
    static const struct loop_hooks hooks = {nothing, nothing, nothing};
    static const struct loop_limits limits = {600000, 600000, 600000, 0};
    static uint8_t string[STRING_BYTES];
    struct resp out = {.buf = &t->sent, .version = 2};
    int fds[2];

    *t = (struct test){0};
    log_init(&t->log, LOG_ERROR, 2);
    assert_int_equal(loop_init(&t->loop, 0, &hooks, &limits, &t->log), 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    t->fd = fds[0];
    assert_int_equal(conn_open(&t->conn, &t->loop, &handler, fds[1], (struct slice){0}), 0);
    resp_array(&out, 6);
    for (int i = 0; i < 6; i++) {
        memset(string, 'a' + i, sizeof(string));
        resp_bulk(&out, slice_of(string, sizeof(string)));
    }
    resp_raw(&out, slice_str("PING\r\n"));
    t->loop.rooms[1].bytes = t->loop.rooms[1].bytes_max;
    UNTIL(t, t->conn.holds & HOLD_LARGE);
    assert_int_equal(t->loop.rooms[0].bytes, t->loop.rooms[0].frame_bytes_max);
}

static void end(struct test *t)
{
    close(t->fd);
    loop_close_all(&t->loop);
    loop_run(&t->loop);
    assert_int_equal(t->loop.rooms[0].bytes + t->loop.kept_bytes, 0);
    assert_true(list_empty(&t->loop.rooms[1].waiting));
    loop_deinit(&t->loop);
    log_deinit(&t->log);
    buf_deinit(&t->sent);
    buf_deinit(&t->got);
}

static void a_frame_that_outgrows_its_room_moves_when_the_next_has_space(void **state)
{
    struct test t;
    struct conn other = {0};

    begin(&t);
    t.loop.rooms[1].bytes = 0;
    other.loop = &t.loop;
    conn_large_drop(&other); /* as at the end of its frame */
    assert_int_equal(t.loop.rooms[0].bytes, 0);
    assert_int_equal(t.loop.rooms[1].bytes, t.loop.rooms[1].frame_bytes_max);
    UNTIL(&t, t.n_frames == 2);
    assert_true(slice_equal(buf_slice(&t.got), buf_slice(&t.sent)));
    assert_int_equal(t.loop.rooms[1].bytes, 0);
    end(&t);
}

static void one_that_is_refused_meanwhile_gives_its_room_back(void **state)
{
    struct test t;

    begin(&t);
    conn_sweep(&t.conn, loop_now_ms(&t.loop) + 1000000);
    assert_int_equal(t.loop.rooms[0].bytes, 0);
    UNTIL(&t, t.n_frames == 2);
    assert_true(slice_equal(buf_slice(&t.got), slice_str("PING\r\n")));
    end(&t);
}

static void so_does_one_that_is_closed(void **state)
{
    struct test t;

    begin(&t);
    end(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_frame_that_outgrows_its_room_moves_when_the_next_has_space),
        cmocka_unit_test(one_that_is_refused_meanwhile_gives_its_room_back),
        cmocka_unit_test(so_does_one_that_is_closed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
