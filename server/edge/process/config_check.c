/* config_check: constraints between options. Resolves the listen addresses, because any that is not
 * loopback needs --insecure. */
#include "proto/err.h"
#include "server/edge/process/config.h"
#include <stdio.h>

/* Drops the non-loopback addresses of a name that has both kinds: they need --insecure. */
static void keep_loopback(struct address_answers *at)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < at->n; i++)
        if (address_is_loopback(&at->list[i]))
            at->list[n++] = at->list[i];
    at->n = n;
}

static int check_listen(const struct address *a, struct address_answers *ret, const char *option,
                        bool insecure, char why[CONFIG_WHY_BYTES])
{
    char text[ADDRESS_TEXT_BYTES];

    address_text(a, text);
    if (address_resolve(a, ret) < 0) {
        snprintf(why, CONFIG_WHY_BYTES, "--%s %.200s: there is no such host", option, text);
        return -ERR_CONFIG;
    }
    if (!address_is_loopback(&ret->list[0]) && !insecure) {
        snprintf(why, CONFIG_WHY_BYTES,
                 "--%s %.200s can be reached from other machines, and nothing is encrypted or "
                 "authenticated: anybody there could read and change all data. Use a loopback "
                 "address, or add --insecure on a network that you trust",
                 option, text);
        return -ERR_CONFIG;
    }
    if (!insecure)
        keep_loopback(ret);
    return 0;
}

/* The advertised address must be one that others can dial. */
static int check_advertise(const struct address_answers *at, const struct address *advertise,
                           const char *listen, const char *option, char why[CONFIG_WHY_BYTES])
{
    if (address_any_wildcard(at) && !advertise->host[0]) {
        snprintf(why, CONFIG_WHY_BYTES,
                 "--%s is a wildcard address, which others cannot dial: "
                 "add --%s HOST:PORT",
                 listen, option);
        return -ERR_CONFIG;
    }
    if (advertise->host[0] && advertise->port == 0) {
        snprintf(why, CONFIG_WHY_BYTES, "--%s: port 0 cannot be dialled", option);
        return -ERR_CONFIG;
    }
    return 0;
}

static int check_cluster(const struct config *c, char why[CONFIG_WHY_BYTES])
{
    if (c->cluster.n == 0 || c->join.n == 0)
        return 0;
    snprintf(why, CONFIG_WHY_BYTES,
             "--cluster forms a new cluster and --join joins one: give one of them");
    return -ERR_CONFIG;
}

int config_check(struct config *c, char why[CONFIG_WHY_BYTES])
{
    int rc = 0;

    if (!c->data[0]) {
        snprintf(why, CONFIG_WHY_BYTES, "--data DIR is needed: where this node keeps its data");
        return -ERR_CONFIG;
    }
    rc = check_listen(&c->listen, &c->listen_at, "listen", c->insecure, why);
    if (rc == 0)
        rc = check_listen(&c->peer_listen, &c->peer_listen_at, "peer-listen", c->insecure, why);
    if (rc == 0 && c->http_listen.host[0])
        rc = check_listen(&c->http_listen, &c->http_listen_at, "http-listen", c->insecure, why);
    if (rc == 0)
        rc = check_advertise(&c->listen_at, &c->advertise, "listen", "advertise", why);
    if (rc == 0)
        rc = check_advertise(&c->peer_listen_at, &c->peer_advertise, "peer-listen",
                             "peer-advertise", why);
    if (rc == 0)
        rc = check_cluster(c, why);
    return rc;
}

bool config_is_local(const struct config *c)
{
    return address_all_loopback(&c->listen_at) && address_all_loopback(&c->peer_listen_at) &&
           (!c->http_listen.host[0] || address_all_loopback(&c->http_listen_at));
}
