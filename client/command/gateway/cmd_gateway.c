/* cmd_gateway: `quoit gateway`: checks the options, and opens the listening socket. */
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <sched.h>
#include <unistd.h>

#include "client/command/gateway/landlock.h"
#include "client/command/gateway/pool.h"
#include "client/command/gateway/server.h"
#include "client/command/shared/cli/login.h"
#include "proto/base/address.h"
#include "proto/base/number.h"
#include "proto/os/file.h"

#define DEFAULT_PORT 7480
#define LOOPS_MAX 64u
#define LOOPS_DEFAULT_MAX 8u /* each loop has its own connections to every node */
#define TOKEN_BYTES_MIN 16u  /* guesses at the token are not throttled */
#define READ_TIMEOUT_US 10000000u
#define READ_TIMEOUT_US_MIN (SERVER_TICK_MS * 1000ull)
#define READ_TIMEOUT_US_MAX 60000000u

/* Refuses an entry that no request could match. */
static int check_names(const struct cli *cli, enum opt_id id, const char *rule)
{
    const char *list = cli->opt.of[id];
    struct slice entry;
    int rc = 0;

    while ((rc = address_next(&list, &entry)) == 1) {
        struct text name = text_shown(entry, TEXT_BYTES);
        const char *host = strstr(name.s, "://");

        if (id == OPT_ALLOW_HOST ? strpbrk(name.s, "*/: ") != NULL
                                 : !host || !host[3] || strpbrk(host + 3, "*/ "))
            break;
    }
    return rc == 0 ? CLI_OK : report_usage(cli, "--%s takes %s", opt_find(id)->name, rule);
}

static int read_lists(const struct cli *cli, struct gateway_config *config)
{
    const char *proxies = cli->opt.of[OPT_TRUSTED_PROXY];

    for (const enum opt_id *id = cli->verb->options; *id != OPT_END; id++)
        if (cli->opt.is_repeated[*id] && strchr(opt_find(*id)->arg, ','))
            return report_usage(cli, "give --%s once, with commas between its values",
                                opt_find(*id)->name);
    if (proxies && cidr_list_add(&config->proxies, proxies) < 0)
        return report_usage(cli, "--trusted-proxy: " CIDR_LIST_RULE);
    config->origins = cli->opt.of[OPT_ALLOW_ORIGIN];
    config->hosts = cli->opt.of[OPT_ALLOW_HOST];
    if (check_names(cli, OPT_ALLOW_HOST, "host names without a port or wildcard") != CLI_OK)
        return CLI_USAGE;
    return check_names(cli, OPT_ALLOW_ORIGIN,
                       "origins without a path or wildcard, such as https://app.example.com");
}

static int read_token(const struct cli *cli, struct password *ret)
{
    const char *path = cli->opt.of[OPT_TOKEN_FILE];

    if (!path && cli->opt.of[OPT_USER])
        return report_usage(cli, "--user or QUOIT_USER needs --token-file: only callers with that "
                                 "token may act as the user");
    int code = path ? password_from_file("--token-file", path, ret) : CLI_OK;

    if (code == CLI_OK && path && strlen(ret->text) < TOKEN_BYTES_MIN)
        return report_usage(cli,
                            "--token-file: a token needs at least %u characters; "
                            "`openssl rand -hex 32` makes one",
                            TOKEN_BYTES_MIN);
    return code;
}

static int configure(struct cli *cli, struct password *token, struct gateway_config *config)
{
    const char *bucket = cli->opt.of[OPT_IDEMPOTENCY_BUCKET];
    uint64_t read_us = READ_TIMEOUT_US;

    if (read_lists(cli, config) != CLI_OK || (bucket && cli_bucket_name(cli, bucket) != CLI_OK) ||
        cli_duration_us(cli, OPT_READ_TIMEOUT, &read_us) != CLI_OK)
        return CLI_USAGE;
    if (read_us < READ_TIMEOUT_US_MIN || read_us > READ_TIMEOUT_US_MAX)
        return report_usage(cli, "--read-timeout is between 100ms and 60s");
    config->requires_idempotency_key = cli->opt.of[OPT_REQUIRE_IDEMPOTENCY_KEY] != NULL;
    if (config->requires_idempotency_key && !bucket)
        return report_usage(cli, "--require-idempotency-key needs --idempotency-bucket");
    cli->config.client = "quoit gateway " QUOIT_VERSION;
    config->cluster = cli->config;
    /* cli->q only pings. It may have no user, so fetching the ring would be refused and audited. */
    cli->config.direct = true;
    int code = read_token(cli, token);

    if (code == CLI_OK)
        code = cli_connect(cli);
    config->zone = cli->opt.of[OPT_ZONE];
    config->idempotency_bucket = bucket;
    config->token = *token->text ? token->text : NULL;
    config->https_dir = cli->opt.of[OPT_HTTPS];
    config->read_timeout_ms = read_us / 1000;
    config->needs_login = cli_logs_in(cli) || config->token;
    config->logs_requests = cli->verbose;
    return code == CLI_OK ? login_security(cli, &config->security) : code;
}

static bool is_loopback(const struct sockaddr *at)
{
    struct cidr_list loopback = {0};
    struct in6_addr ip;

    return cidr_list_add(&loopback, "127.0.0.0/8,::1") == 0 && cidr_ip_of_sockaddr(at, &ip) &&
           cidr_list_has(&loopback, &ip);
}

static int listen_at(const struct cli *cli, const struct gateway_config *config, const char *name,
                     const struct addrinfo *at, int *ret_fd)
{
    const int on = 1;

    if (!is_loopback(at->ai_addr) && !(config->https_dir && config->needs_login)) {
        if (!cli->opt.of[OPT_INSECURE])
            return report_usage(cli,
                                "other machines can reach %s, so it needs --https, and logins by "
                                "--tls or --token-file. On a trusted network, give --insecure",
                                name);
        monitoring_log("warn", "other machines can reach %s without %s", name,
                       config->needs_login ? "HTTPS" : "a login");
    }
    int fd = socket(at->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd >= 0 && (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 ||
                    bind(fd, at->ai_addr, at->ai_addrlen) < 0 || listen(fd, SOMAXCONN) < 0))
        fd = file_close_after(fd, -1);
    if (fd < 0)
        return report_exit(CLI_ERROR, "cannot listen on %s: %s", name, strerror(errno));
    *ret_fd = fd;
    return CLI_OK;
}

static int open_listener(const struct cli *cli, const struct gateway_config *config, int *ret_fd)
{
    const char *given = cli->opt.of[OPT_LISTEN] ? cli->opt.of[OPT_LISTEN] : "127.0.0.1";
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found = NULL;
    char name[ADDRESS_TEXT_BYTES];
    struct address a;

    /* The resolver would take a bare port for an IPv4 address. But 0 is short for 0.0.0.0. */
    if (address_parse(slice_str(given), DEFAULT_PORT, &a) < 0 ||
        (given[0] != '0' && !given[strspn(given, "0123456789")]))
        return report_usage(cli, "--listen takes HOST:PORT, such as 127.0.0.1:7480 or [::1]:7480");
    address_text(&a, name);
    int rc = getaddrinfo(a.host, text_format("%u", a.port).s, &hints, &found);

    if (rc != 0 || !found)
        return report_exit(CLI_ERROR, "cannot listen on %s: %s", name, gai_strerror(rc));
    const struct addrinfo *ipv4 = found; /* preferred, since more clients try it */

    while (ipv4 && ipv4->ai_family != AF_INET)
        ipv4 = ipv4->ai_next;
    rc = listen_at(cli, config, name, ipv4 ? ipv4 : found, ret_fd);
    freeaddrinfo(found);
    return rc;
}

static int load_http(struct server *s)
{
    const char *why = http_library_load(), *dir = s->config.https_dir;

    if (why)
        return report_exit(CLI_ERROR,
                           "the gateway needs libmicrohttpd (in Debian, the package "
                           "libmicrohttpd12): %s",
                           why);
    why = dir ? https_load(&s->https, dir) : NULL;
    return why ? report_exit(CLI_USAGE, "--https: cannot use tls.crt and tls.key in %s: %s", dir,
                             why)
               : CLI_OK;
}

static int prepare(struct server *s)
{
    if (!landlock_is_available())
        monitoring_log("warn",
                       "Landlock is not available (%s), so the processes that run SQLite can "
                       "read the gateway's files",
                       strerror(errno));
    server_set_limits(s);
    s->config.pool = pool_new();
    s->config.shares = shares_new(s->connections_max);
    return s->config.pool && s->config.shares ? CLI_OK
                                              : report_exit(CLI_ERROR, "gateway: out of memory");
}

static uint32_t default_loops(void)
{
    cpu_set_t cpus;
    int n = sched_getaffinity(0, sizeof(cpus), &cpus) == 0 ? CPU_COUNT(&cpus) : 1;

    return min_u32((uint32_t)(n + 1) / 2, LOOPS_DEFAULT_MAX);
}

static int cmd_gateway(struct cli *cli)
{
    CLEANUP(password_wipe) struct password token = {0};
    struct server s = {.https.lock = PTHREAD_MUTEX_INITIALIZER};
    uint64_t n_loops = default_loops();
    int fd = -1, code = cli_number(cli, OPT_THREADS, 1, LOOPS_MAX, &n_loops);

    file_fill_standard(O_RDWR);
    if (code == CLI_OK)
        code = configure(cli, &token, &s.config);
    if (code == CLI_OK)
        code = load_http(&s);
    if (code == CLI_OK)
        code = prepare(&s);
    if (code == CLI_OK)
        code = open_listener(cli, &s.config, &fd);
    if (code == CLI_OK)
        code = server_run(&s, (unsigned)n_loops, fd, cli->q);
    pool_free(s.config.pool);
    shares_free(s.config.shares);
    https_release(s.https.current);
    return code;
}

const struct verb verb_gateway = {
    .name = "gateway",
    .usage = "",
    .summary = "Serve the HTTP/JSON API.",
    .about = "The gateway is stateless: run it beside an application, or several behind a load\n"
             "balancer. /v1/openapi.json describes its routes.\n\n"
             "With --tls, callers log in with Basic credentials, which the nodes check. Those\n"
             "who send the bearer token of --token-file act as the gateway's own user: that of\n"
             "its certificate, or --user. Beyond loopback it requires --https and logins.\n\n"
             "SIGHUP reloads the certificate of --https. SIGTERM gives open requests 30 s.",
    .examples = "  quoit gateway                      then: curl localhost:7480/v1/buckets\n"
                "  quoit gateway --tls certs/app --token-file token       as a sidecar\n"
                "  quoit gateway --tls certs/ca --https certs/web --listen 0.0.0.0:7480\n",
    .options = OPTIONS(OPT_LISTEN, OPT_HTTPS, OPT_TOKEN_FILE, OPT_INSECURE, OPT_ALLOW_ORIGIN,
                       OPT_ALLOW_HOST, OPT_TRUSTED_PROXY, OPT_IDEMPOTENCY_BUCKET,
                       OPT_REQUIRE_IDEMPOTENCY_KEY, OPT_READ_TIMEOUT, OPT_THREADS),
    .common =
        OPTIONS(OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_DIRECT, OPT_ZONE, OPT_VERBOSE),
    .wordings = WORDINGS({OPT_THREADS, "N", "event loops [half the cores, up to 8]"},
                         {OPT_VERBOSE, NULL, "log every request on stderr"}),
    .exits = "0 stopped by SIGTERM or Ctrl-C; 1 it cannot start",
    .see_also = "quoit admin user, quoit cert user",
    .run = cmd_gateway,
};
