/* config_check: constraints between options. Resolves the listen addresses, because any that is not
 * loopback needs --tls or --insecure.
 *
 * Some checks also depend on the machine: its resolver and its clock. After a power cut
 * these may come up later than the node. Such a failure is -ERR_NOT_YET, so that the service
 * manager tries again. */
#include "proto/base/err.h"
#include "proto/os/file.h"
#include "server/edge/process/config.h"
#include <stdio.h>
#include <time.h>

int config_exit_status(int error)
{
    return error == -ERR_NOT_YET || error == -ERR_NO_MEMORY ? 1 : 2;
}

/* The error for something that the configuration names and the machine lacks. At a first start that
 * is most likely a typing error; if the node has run before, the machine is not ready. */
static int missing(const struct config *c)
{
    return !c->check_config && file_exists(c->data, "quoit.json") ? -ERR_NOT_YET : -ERR_CONFIG;
}

/* Drops the non-loopback addresses of a name that has both kinds. */
static void keep_loopback(struct address_answers *at)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < at->n; i++)
        if (address_is_loopback(&at->list[i]))
            at->list[n++] = at->list[i];
    at->n = n;
}

static int check_listen(const struct config *c, const struct address *a,
                        struct address_answers *ret, const char *option, char why[CONFIG_WHY_BYTES])
{
    bool may_be_open = c->insecure || c->tls[0];
    char text[ADDRESS_TEXT_BYTES];
    int rc = address_resolve(a, ret);

    address_text(a, text);
    if (rc == -ERR_NOT_YET) {
        snprintf(why, CONFIG_WHY_BYTES,
                 "--%s %.200s: the name cannot be looked up now. Start again when the resolver "
                 "answers, or put the name into /etc/hosts",
                 option, text);
        return rc;
    }
    if (rc < 0) {
        snprintf(why, CONFIG_WHY_BYTES, "--%s %.200s: there is no such host", option, text);
        return missing(c);
    }
    if (!address_is_loopback(&ret->list[0]) && !may_be_open)
        return config_refuse(
            why,
            "--%s %.80s can be reached from other machines, and nothing is encrypted or "
            "authenticated: anybody there could read and change all data. Run `quoit cert "
            "init n1 %.80s`, and start quoitd with `--tls quoit-certs/nodes/n1`. Or use a "
            "loopback address, or add --insecure on a network that you trust",
            option, text, address_any_wildcard(ret) ? "HOST" : a->host);
    if (!may_be_open)
        keep_loopback(ret);
    return 0;
}

/* The advertised address must be one that others can dial. */
static int check_advertise(const struct address_answers *at, const struct address *advertise,
                           const char *listen, const char *option, char why[CONFIG_WHY_BYTES])
{
    if (address_any_wildcard(at) && !advertise->host[0])
        return config_refuse(why,
                             "--%s is a wildcard address, which others cannot dial: "
                             "add --%s HOST:PORT",
                             listen, option);
    if (advertise->host[0] && advertise->port == 0)
        return config_refuse(why, "--%s: port 0 cannot be dialled", option);
    return 0;
}

static int check_cluster(const struct config *c, char why[CONFIG_WHY_BYTES])
{
    if (c->cluster.n == 0 || c->join.n == 0)
        return 0;
    return config_refuse(why,
                         "--cluster forms a new cluster and --join joins one: give one of them");
}

static int check_security(const struct config *c, char why[CONFIG_WHY_BYTES])
{
    uint64_t latest_ms = ((uint64_t)time(NULL) + CONFIG_PLAIN_DAYS_MAX * 86400ull) * 1000;

    if (c->tls[0] && c->insecure)
        return config_refuse(
            why, "--tls and --insecure exclude each other: leave --insecure out. To accept plain "
                 "text while a running cluster migrates to TLS, give --plain-until DATE");
    if (c->plain_until_ms && !c->tls[0])
        return config_refuse(why,
                             "--plain-until is for a node that is migrating to TLS: add --tls DIR");
    if (c->plain_until_ms > latest_ms)
        return config_refuse(why,
                             "--plain-until is more than %u days ahead, and until then anybody can "
                             "read and change all data: give an earlier date",
                             CONFIG_PLAIN_DAYS_MAX);
    return 0;
}

/* With TLS the peer port lets only nodes in, so by default it is on the host of --listen: then one
 * address is enough for a node that others can join. Not with --plain-until, which would open that
 * port to anybody. */
static void follow_listen(struct config *c)
{
    if (!c->tls[0] || c->plain_until_ms || c->given.peer_listen ||
        address_all_loopback(&c->listen_at))
        return;
    memcpy(c->peer_listen.host, c->listen.host, sizeof(c->listen.host));
    if (c->advertise.host[0] && !c->peer_advertise.host[0]) {
        c->peer_advertise = c->advertise;
        c->peer_advertise.port = c->peer_listen.port;
    }
}

static int check_listens(struct config *c, char why[CONFIG_WHY_BYTES])
{
    int rc = check_listen(c, &c->listen, &c->listen_at, "listen", why);

    if (rc < 0)
        return rc;
    follow_listen(c);
    rc = check_listen(c, &c->peer_listen, &c->peer_listen_at, "peer-listen", why);
    if (rc == 0 && c->http_listen.host[0])
        rc = check_listen(c, &c->http_listen, &c->http_listen_at, "http-listen", why);
    if (rc == 0 && c->redis_listen.host[0])
        rc = check_listen(c, &c->redis_listen, &c->redis_listen_at, "redis-listen", why);
    return rc;
}

int config_check(struct config *c, char why[CONFIG_WHY_BYTES])
{
    int rc = 0;

    if (!c->data[0])
        return config_refuse(why, "--data DIR is needed: where this node keeps its data");
    rc = check_security(c, why);
    if (rc == 0)
        rc = check_listens(c, why);
    if (rc == 0)
        rc = check_advertise(&c->listen_at, &c->advertise, "listen", "advertise", why);
    if (rc == 0)
        rc = check_advertise(&c->peer_listen_at, &c->peer_advertise, "peer-listen",
                             "peer-advertise", why);
    if (rc == 0)
        rc = check_cluster(c, why);
    return rc;
}

int config_open_tls(const struct config *c, struct tls_files **ret, char why[CONFIG_WHY_BYTES])
{
    char what[TLS_WHY_BYTES] = "out of memory";
    struct tls_files *tls;
    struct tls_state state;

    *ret = NULL;
    if (!c->tls[0])
        return 0;
    int rc = tls_files_open(c->tls, TLS_OF_NODE, &tls, what);
    if (rc < 0) {
        snprintf(why, CONFIG_WHY_BYTES, "--tls: %s", what);
        return rc == -ERR_CLOCK ? missing(c) : rc;
    }
    tls_files_state(tls, &state);
    if (c->name[0] && strcmp(c->name, state.self.name) != 0) {
        snprintf(why, CONFIG_WHY_BYTES,
                 "--name is %s, but the certificate in %.200s is that of node %s: leave --name "
                 "out, or give --tls this node's own directory",
                 c->name, c->tls, state.self.name);
        tls_files_close(tls);
        return -ERR_CONFIG;
    }
    *ret = tls;
    return 0;
}

bool config_is_local(const struct config *c)
{
    return address_all_loopback(&c->listen_at) && address_all_loopback(&c->peer_listen_at) &&
           (!c->http_listen.host[0] || address_all_loopback(&c->http_listen_at)) &&
           (!c->redis_listen.host[0] || address_all_loopback(&c->redis_listen_at));
}
