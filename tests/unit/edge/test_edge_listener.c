/* Listening on all that a host name stands for, on one port. */
#include "tests/unit/test.h"

#include "server/edge/loop/listener.h"
#include <errno.h>
#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <unistd.h>

static void add(struct address_answers *to, const char *ip, uint16_t port)
{
    struct address a = {.port = port};
    socklen_t len;

    snprintf(a.host, sizeof(a.host), "%s", ip);
    assert_int_equal(address_numeric(&a, &to->list[to->n++], &len), 0);
}

static bool can_reach(const char *ip, uint16_t port)
{
    struct address_answers at = {0};
    int fd, rc;

    add(&at, ip, port);
    fd = socket(at.list[0].ss_family, SOCK_STREAM, 0);
    rc = connect(fd, (struct sockaddr *)&at.list[0], address_sockaddr_len(&at.list[0]));
    close(fd);
    return rc == 0;
}

static void all_answers_get_the_same_free_port(void **state)
{
    struct address_answers at = {0};
    struct listener_fds fds;
    uint16_t port;

    add(&at, "127.0.0.1", 0);
    add(&at, "127.0.0.2", 0);
    assert_int_equal(listener_bind(&at, false, &fds), 0);
    assert_int_equal(fds.n, 2);
    port = address_sockaddr_port(&at.list[0]);
    assert_int_not_equal(port, 0);
    assert_int_equal(address_sockaddr_port(&at.list[1]), port);
    assert_true(can_reach("127.0.0.1", port));
    assert_true(can_reach("127.0.0.2", port));
    listener_close_fds(&fds);
    assert_false(can_reach("127.0.0.2", port));
}

/* 192.0.2.1 is kept free for documents: no machine has it. */
static void an_answer_that_this_machine_does_not_have_is_left_out(void **state)
{
    struct address_answers at = {0}, none = {0};
    struct listener_fds fds;

    add(&at, "192.0.2.1", 0);
    add(&at, "127.0.0.1", 0);
    assert_int_equal(listener_bind(&at, false, &fds), 0);
    assert_int_equal(fds.n, 1);
    assert_int_equal(at.n, 1);
    assert_true(can_reach("127.0.0.1", address_sockaddr_port(&at.list[0])));
    listener_close_fds(&fds);

    add(&none, "192.0.2.1", 0);
    assert_int_equal(listener_bind(&none, false, &fds), -1);
    assert_int_equal(errno, EADDRNOTAVAIL);
}

static void an_answer_that_somebody_else_has_fails_them_all(void **state)
{
    struct address_answers other = {0}, at = {0};
    struct listener_fds others, fds;
    uint16_t port;

    add(&other, "127.0.0.2", 0);
    assert_int_equal(listener_bind(&other, false, &others), 0);
    port = address_sockaddr_port(&other.list[0]);
    add(&at, "127.0.0.3", port);
    add(&at, "127.0.0.2", port);
    assert_int_equal(listener_bind(&at, false, &fds), -1);
    assert_int_equal(errno, EADDRINUSE);
    assert_int_equal(fds.refused, 1);
    assert_false(can_reach("127.0.0.3", port));
    listener_close_fds(&others);
}

/* A network with nothing but a loopback device, for the rest of this process. */
static bool enter_empty_network(void)
{
    struct ifreq lo = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    int fd, rc;

    if (unshare(CLONE_NEWNET) < 0 && unshare(CLONE_NEWUSER | CLONE_NEWNET) < 0)
        return false;
    fd = socket(AF_INET, SOCK_DGRAM, 0);
    rc = ioctl(fd, SIOCSIFFLAGS, &lo);
    close(fd);
    return rc == 0;
}

static void all_of_ipv6_is_all_of_ipv4_too(void **state)
{
    struct address_answers at = {0};
    struct listener_fds fds;

    if (!enter_empty_network())
        test_skip("no permission to create a network namespace");
    add(&at, "::", 0);
    if (listener_bind(&at, false, &fds) < 0) {
        assert_int_equal(errno, EAFNOSUPPORT);
        test_skip("the kernel has no IPv6");
    }
    assert_true(can_reach("127.0.0.1", address_sockaddr_port(&at.list[0])));
    listener_close_fds(&fds);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_answers_get_the_same_free_port),
        cmocka_unit_test(an_answer_that_this_machine_does_not_have_is_left_out),
        cmocka_unit_test(an_answer_that_somebody_else_has_fails_them_all),
        cmocka_unit_test(all_of_ipv6_is_all_of_ipv4_too), /* the last: changes the network */
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
