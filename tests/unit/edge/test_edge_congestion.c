/* When a link leaves BBR, and when it returns. The test stands in for the kernel. */
#include "server/edge/loop/congestion.h"
#include "tests/unit/test.h"

#include <linux/inet_diag.h>
#include <linux/tcp.h>
#include <stdio.h>
#include <sys/socket.h>

static struct kernel {
    struct tcp_info info;
    struct tcp_bbr_info bbr;
    char name[16];
    bool allows_cubic;
} kernel;

int getsockopt(int fd, int level, int optname, void *optval, socklen_t *optlen)
{
    const void *info = optname == TCP_INFO ? (const void *)&kernel.info : &kernel.bbr;

    memcpy(optval, optname == TCP_CONGESTION ? kernel.name : info, *optlen);
    return 0;
}

int setsockopt(int fd, int level, int optname, const void *optval, socklen_t optlen)
{
    if (!kernel.allows_cubic && strncmp(optval, "cubic", optlen) == 0)
        return -1;
    snprintf(kernel.name, sizeof kernel.name, "%.*s", (int)optlen, (const char *)optval);
    return 0;
}

static const struct kernel rerouted = {
    .info = {.tcpi_rtt = 80000, .tcpi_min_rtt = 50, .tcpi_unacked = 136, .tcpi_notsent_bytes = 1},
    .bbr.bbr_min_rtt = 50,
    .name = "bbr"};

static void a_link_leaves_bbr_until_its_minimum_is_right_again(void **state)
{
    for (int allows = 0; allows < 2; allows++) {
        kernel = rerouted;
        kernel.allows_cubic = allows;
        assert_true(congestion_review(0, false));
        assert_true(congestion_review(0, true));
        assert_string_equal(kernel.name, allows ? "cubic" : "reno");
        kernel.info.tcpi_min_rtt = 79000;
        assert_false(congestion_review(0, true));
        assert_string_equal(kernel.name, "bbr");
    }
}

static void other_links_are_left_alone(void **state)
{
    struct kernel cases[] = {rerouted, rerouted, rerouted, rerouted, rerouted};

    cases[0].info.tcpi_notsent_bytes = 0;
    cases[1].info.tcpi_unacked = 0; /* the peer does not read */
    cases[2].info.tcpi_rtt = 5000;
    cases[3].bbr.bbr_min_rtt = 30000;
    cases[4].name[3] = '2';
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        kernel = cases[i];
        assert_false(congestion_review(0, false));
        assert_string_equal(kernel.name, cases[i].name);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_link_leaves_bbr_until_its_minimum_is_right_again),
        cmocka_unit_test(other_links_are_left_alone),
    };

    return cmocka_run_group_tests_name("edge_congestion", tests, NULL, NULL);
}
