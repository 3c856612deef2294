/* congestion: see congestion.h. */
#include "server/edge/loop/congestion.h"

#include <linux/inet_diag.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>

/* A minimum is stale if round trips take this many times as long. BBR's own queue explains a factor
 * of three. */
#define STALE_FACTOR 8u
/* Shorter round trips than this may come from a busy machine. */
#define STALE_RTT_US_MIN 10000u

static bool is_stale(uint32_t min_rtt_us, uint32_t rtt_us)
{
    return rtt_us >= STALE_RTT_US_MIN && rtt_us / STALE_FACTOR > min_rtt_us;
}

static bool get(int fd, int option, void *ret, socklen_t len)
{
    return getsockopt(fd, IPPROTO_TCP, option, ret, &len) == 0;
}

static bool use(int fd, const char *name)
{
    return setsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, name, (socklen_t)strlen(name)) == 0;
}

static bool has_stale_bbr(int fd, uint32_t rtt_us)
{
    struct tcp_bbr_info bbr = {0};
    char name[sizeof "bbr"] = "";

    return get(fd, TCP_CONGESTION, name, sizeof name) && memcmp(name, "bbr", sizeof name) == 0 &&
           get(fd, TCP_CC_INFO, &bbr, sizeof bbr) && is_stale(bbr.bbr_min_rtt, rtt_us);
}

bool congestion_review(int fd, bool has_left_bbr)
{
    struct tcp_info info = {0};

    if (!get(fd, TCP_INFO, &info, sizeof info))
        return has_left_bbr;
    if (has_left_bbr)
        return is_stale(info.tcpi_min_rtt, info.tcpi_rtt) || !use(fd, "bbr");
    /* Delayed acknowledgements lengthen the round trips of a link with little to send. */
    if (info.tcpi_notsent_bytes == 0 || info.tcpi_unacked == 0 ||
        !has_stale_bbr(fd, info.tcpi_rtt) || !use(fd, "reno"))
        return false;
    /* Only a new BBR resets the slow start threshold, which the old one has set for the old route.
     * Reno is always permitted; CUBIC may need privileges. */
    return !use(fd, "bbr") || use(fd, "cubic") || use(fd, "reno");
}
