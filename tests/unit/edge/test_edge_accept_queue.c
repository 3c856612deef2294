/* test_edge_accept_queue: which connection of the HTTPS port comes in when. */
#include "server/edge/monitor/accept_queue.h"

#include "tests/unit/test.h"

#include <netinet/in.h>
#include <unistd.h>

#define CALLS_MAX 64u

struct rig {
    struct accept_queue accept_queue;
    int ends[CALLS_MAX]; /* the callers' */
    size_t n_calls;
};

static int set_up(void **state)
{
    struct rig *r = calloc(1, sizeof(*r));

    assert_non_null(r);
    assert_int_equal(accept_queue_init(&r->accept_queue), 0);
    *state = r;
    return 0;
}

static int tear_down(void **state)
{
    struct rig *r = *state;

    accept_queue_deinit(&r->accept_queue);
    for (size_t i = 0; i < r->n_calls; i++)
        close(r->ends[i]);
    free(r);
    return 0;
}

/* At time 0. Returns the caller's end. */
static int call(struct rig *r, uint32_t host, const char *says)
{
    struct sockaddr_storage from = {.ss_family = AF_INET};
    int fds[2];

    ((struct sockaddr_in *)&from)->sin_addr.s_addr = host;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
    assert_int_equal(write(fds[0], says, strlen(says)), strlen(says));
    accept_queue_add(&r->accept_queue, fds[1], &from, 0);
    r->ends[r->n_calls++] = fds[0];
    return fds[0];
}

static unsigned n_entering(struct rig *r, uint64_t now_ms, bool is_tls)
{
    struct accept_queue_entry guest;
    unsigned n = 0;

    for (; accept_queue_next(&r->accept_queue, now_ms, &guest); n++) {
        char first;

        assert_int_equal(guest.is_tls, is_tls);
        assert_int_equal(recv(guest.fd, &first, 1, MSG_DONTWAIT), 1); /* it is still there */
        close(guest.fd);
    }
    return n;
}

static bool is_closed(int fd)
{
    return recv(fd, &(char){0}, 1, MSG_DONTWAIT) == 0;
}

static void the_first_byte_tells_and_silence_has_an_end(void **state)
{
    struct rig *r = *state;
    int late = call(r, 1, ""), silent = call(r, 1, "");

    shutdown(call(r, 1, ""), SHUT_WR);
    call(r, 1, "GET");
    assert_int_equal(n_entering(r, 0, false), 1);
    assert_int_equal(r->accept_queue.n_guests, 2);
    assert_int_equal(write(late, "\x16", 1), 1);
    assert_int_equal(n_entering(r, ACCEPT_QUEUE_WAIT_MS - 1, true), 1);
    assert_false(is_closed(silent));
    assert_int_equal(n_entering(r, ACCEPT_QUEUE_WAIT_MS, true), 0);
    assert_true(is_closed(silent));
}

static void handshakes_are_rationed_by_round_and_by_address(void **state)
{
    struct rig *r = *state;

    for (unsigned i = 0; i < ACCEPT_QUEUE_HANDSHAKES_MAX; i++)
        call(r, 1, "\x16");
    assert_int_equal(n_entering(r, 0, true), ACCEPT_QUEUE_PER_ADDRESS_MAX);
    for (unsigned i = 0; i < ACCEPT_QUEUE_HANDSHAKES_MAX; i++)
        call(r, 2 + i, "\x16");
    assert_int_equal(n_entering(r, 0, true),
                     ACCEPT_QUEUE_HANDSHAKES_MAX - ACCEPT_QUEUE_PER_ADDRESS_MAX);
    assert_int_equal(n_entering(r, ACCEPT_QUEUE_ROUND_MS - 1, true), 0);
    assert_int_equal(n_entering(r, ACCEPT_QUEUE_ROUND_MS, true), ACCEPT_QUEUE_HANDSHAKES_MAX);
}

static void a_crowd_from_one_address_pushes_out_its_own(void **state)
{
    struct rig *r = *state;
    int other = call(r, 2, ""), first = call(r, 1, "");

    for (unsigned i = 0; i < ACCEPT_QUEUE_ENTRIES_MAX; i++)
        call(r, 1, "");
    assert_true(is_closed(first));
    assert_false(is_closed(other));
    assert_int_equal(r->accept_queue.n_turned_away, 2);
}

#define RIG_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(the_first_byte_tells_and_silence_has_an_end),
        RIG_TEST(handshakes_are_rationed_by_round_and_by_address),
        RIG_TEST(a_crowd_from_one_address_pushes_out_its_own),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
