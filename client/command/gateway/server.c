/* server: the main thread, which accepts connections, takes signals and pings the cluster. */
#include "client/command/gateway/server.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "client/command/gateway/pool.h"
#include "client/command/shared/cli/cli.h"
#include "client/library/cluster_identity.h"
#include "proto/base/number.h"
#include "proto/os/clocks.h"

#define DRAIN_MS 30000u /* from SIGTERM until the remaining connections are closed */
#define PING_MS 1000u
#define WARN_MS 60000u /* between two warnings that no connection can be accepted */

struct acceptor {
    struct server *server;
    int listen_fd, signal_fd;
    struct quoit *probe;
    uint64_t ping_ms, warn_ms; /* when the next one is due */
    bool has_pinged;
};

/* Half of the descriptors are left for the connections to the nodes, and idle handles may have
 * half of those: a quarter of that in the pool, and the rest in the login caches. */
void server_set_limits(struct server *s)
{
    struct rlimit limit = {0};

    getrlimit(RLIMIT_NOFILE, &limit);
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
    getrlimit(RLIMIT_NOFILE, &limit);
    unsigned n = (unsigned)min_u64(GATEWAY_CONNECTIONS_MAX, limit.rlim_cur / 2);

    if (n < GATEWAY_CONNECTIONS_MAX)
        monitoring_log("warn", "the limit on open files (ulimit -n) allows only %u connections", n);
    s->connections_max = n;
    s->idle_descriptors_max = (unsigned)min_u64((limit.rlim_cur - n) / 2, INT_MAX);
}

/* The loop with the fewest connections. NULL: even those for refusals are used up. */
static struct event_loop *choose_loop(const struct server *s)
{
    struct event_loop *best = s->loops;
    unsigned total = 0;

    for (unsigned i = 0; i < s->n_loops; i++) {
        total += s->loops[i].n_connections;
        if (s->loops[i].n_connections < best->n_connections)
            best = &s->loops[i];
    }
    return total < s->connections_max + s->connections_max / 8 ? best : NULL;
}

/* False: the backlog must wait. */
static bool accept_all(struct acceptor *a)
{
    for (unsigned i = 0; i < SOMAXCONN; i++) {
        struct event_loop *loop = choose_loop(a->server);
        int fd = loop ? accept4(a->listen_fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC) : -1;

        if (fd < 0 && loop && (errno == EAGAIN || errno == ECONNABORTED))
            break;
        if (fd < 0 && clock_ms() >= a->warn_ms) {
            monitoring_log("warn", "new connections must wait: %s",
                           loop ? strerror(errno) : "the limit is reached");
            a->warn_ms = clock_ms() + WARN_MS;
        }
        if (fd < 0)
            return false;
        loop->n_connections++;
        if (!event_loop_send(loop, fd)) {
            loop->n_connections--;
            close(fd);
        }
    }
    return true;
}

static void on_ping(struct quoit *q, const struct quoit_result *result, void *ctx)
{
    struct acceptor *a = ctx;
    bool is_ready = result->code == 0 && result->serving;

    if (result->code == -QUOIT_ERR_CLOSED)
        return;
    if (!is_ready && (a->server->is_ready || !a->has_pinged))
        monitoring_log("warn", "not ready: %s",
                       result->code ? result->text : "the node is in no ring");
    else if (is_ready && !a->server->is_ready)
        monitoring_log("info", "ready: %s answers", result->node);
    a->server->has_standby = cluster_has_standby(q);
    a->server->is_ready = is_ready;
    a->has_pinged = true;
    a->ping_ms = clock_ms() + (is_ready ? PING_MS : SERVER_TICK_MS);
}

static void reload(struct server *s)
{
    const char *why = https_load(&s->https, s->config.https_dir);

    if (why)
        monitoring_log("error", "cannot reload the certificate, so the old one stays: %s", why);
    else
        monitoring_log("info", "reloaded the certificate");
}

static void serve(struct acceptor *a)
{
    struct signalfd_siginfo received;

    for (;;) {
        if (clock_ms() >= a->ping_ms && quoit_ping_async(a->probe, &cli_at_once, on_ping, a) == 0)
            a->ping_ms = UINT64_MAX;
        quoit_poll(a->probe, 0);
        pool_trim(a->server->config.pool, a->server->idle_descriptors_max / 4);
        struct pollfd fds[] = {{.fd = a->signal_fd, .events = POLLIN},
                               {.fd = quoit_fd(a->probe), .events = POLLIN},
                               {.fd = accept_all(a) ? a->listen_fd : -1, .events = POLLIN}};

        poll(fds, 3, (int)min_u32((uint32_t)quoit_wait_ms(a->probe), SERVER_TICK_MS));
        if (!fds[0].revents || read(a->signal_fd, &received, sizeof(received)) < 0)
            continue;
        if (received.ssi_signo != SIGHUP)
            break;
        if (a->server->config.https_dir)
            reload(a->server);
    }
    accept_all(a); /* closing the listener would reset these */
    quoit_cancel(a->probe, on_ping, a);
    quoit_poll(a->probe, 0);
}

static void announce(const struct acceptor *a)
{
    struct sockaddr_storage at = {0};
    socklen_t len = sizeof(at);
    char host[NI_MAXHOST] = "", port[NI_MAXSERV] = "";

    getsockname(a->listen_fd, (struct sockaddr *)&at, &len);
    getnameinfo((struct sockaddr *)&at, len, host, sizeof(host), port, sizeof(port),
                NI_NUMERICHOST | NI_NUMERICSERV);
    printf(at.ss_family == AF_INET6 ? "listening on %s://[%s]:%s\n" : "listening on %s://%s:%s\n",
           a->server->config.https_dir ? "https" : "http", host, port);
    fflush(stdout);
}

int server_run(struct server *s, unsigned n_loops, int listen_fd, struct quoit *probe)
{
    struct acceptor a = {.server = s, .listen_fd = listen_fd, .probe = probe};
    sigset_t signals;

    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGHUP);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    s->anonymous = share_open(s->config.shares, "");
    a.signal_fd = signalfd(-1, &signals, SFD_CLOEXEC);
    s->loops = calloc(n_loops, sizeof(*s->loops));
    s->metrics = monitoring_new();
    while (a.signal_fd >= 0 && s->loops && s->metrics && s->anonymous && s->n_loops < n_loops &&
           event_loop_start(&s->loops[s->n_loops], s, n_loops))
        s->n_loops++;
    if (s->n_loops == n_loops) {
        announce(&a);
        serve(&a);
    } else {
        report("cannot start the gateway's threads: %s", strerror(errno));
    }
    close(listen_fd);
    close(a.signal_fd);
    s->stop_at_ms = clock_ms() + DRAIN_MS;
    monitoring_log("info", "stopping after %s", text_counted(s->n_requests, "open request").s);
    sigdelset(&signals, SIGTERM);
    sigdelset(&signals, SIGHUP);
    pthread_sigmask(SIG_UNBLOCK, &signals, NULL); /* another Ctrl-C ends the process at once */
    for (unsigned i = 0; s->loops && i < s->n_loops; i++)
        event_loop_join(&s->loops[i]);
    free(s->loops);
    free(s->metrics);
    share_close(s->anonymous);
    return s->n_loops == n_loops ? CLI_OK : CLI_ERROR;
}
