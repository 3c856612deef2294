/* cmd_dev: `quoit dev` runs a throwaway node with a gateway and a Redis port.
 *
 * Each port is chosen by binding a socket that never listens. The server then binds the same port,
 * which SO_REUSEADDR allows, and the kernel gives it to nobody else in between.
 */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/command/dev/children.h"
#include "client/command/shared/cli/cli.h"
#include "proto/os/clocks.h"

#define IDEMPOTENCY_BUCKET "idempotency"
#define START_MS 60000u /* it takes a fraction of a second, unless the machine is overloaded */
#define CHECK_MS 5      /* between two checks whether a server is ready */
#define LOG_BYTES 8192u
#define ADDRESS_BYTES 24u

enum port {
    PORT_CLIENTS,
    PORT_PEERS,
    PORT_CONSOLE,
    PORT_REDIS,
    PORT_GATEWAY,
    N_PORTS
};

struct dev {
    struct cli *cli;
    struct children children;
    char self[FILE_PATH_BYTES], quoitd[FILE_PATH_BYTES];
    char addresses[N_PORTS][ADDRESS_BYTES];
    int sockets[N_PORTS];
    struct text gateway_url;
};

/* ---- preparing ----------------------------------------------------------------------------- */

/* The daemon that belongs to this program: installed beside it, or in the same build. */
static int find_programs(struct dev *d)
{
    static const char *const places[] = {"quoitd", "../server/quoitd"};
    char dir[FILE_PATH_BYTES];

    if (readlink("/proc/self/exe", d->self, sizeof(d->self) - 1) < 0)
        return report_exit(CLI_ERROR, "dev: cannot read /proc/self/exe: %s", strerror(errno));
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++)
        if (file_path(dirname(memcpy(dir, d->self, sizeof(dir))), places[i], d->quoitd) == 0 &&
            access(d->quoitd, X_OK) == 0)
            return CLI_OK;
    snprintf(d->quoitd, sizeof(d->quoitd), "quoitd");
    return CLI_OK;
}

static int reserve_ports(struct dev *d)
{
    const int on = 1;

    for (size_t i = 0; i < N_PORTS; i++) {
        struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
        socklen_t len = sizeof(at);
        int fd = d->sockets[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

        if (fd < 0 || bind(fd, (struct sockaddr *)&at, len) < 0 ||
            setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 ||
            getsockname(fd, (struct sockaddr *)&at, &len) < 0)
            return report_exit(CLI_ERROR, "dev: no free port on 127.0.0.1: %s", strerror(errno));
        snprintf(d->addresses[i], ADDRESS_BYTES, "127.0.0.1:%u", ntohs(at.sin_port));
    }
    return CLI_OK;
}

/* The settings for a real cluster must reach neither the servers nor the command. */
static void reset_environment(const struct dev *d)
{
    static const enum opt_id ids[] = {OPT_TLS,  OPT_USER,    OPT_PASSWORD_FILE, OPT_PASSWORD_FD,
                                      OPT_ZONE, OPT_ARCHIVE, OPT_BUCKET};

    for (size_t i = 0; i < sizeof(ids) / sizeof(ids[0]); i++)
        unsetenv(opt_find(ids[i])->env);
    unsetenv("QUOIT_PASSWORD");
    unsetenv("NOTIFY_SOCKET");
    setenv("QUOIT_ENDPOINTS", d->addresses[PORT_CLIENTS], 1);
}

/* ---- starting ------------------------------------------------------------------------------ */

static const char *read_log(const struct dev *d, const char *name, char ret[LOG_BYTES])
{
    char path[FILE_PATH_BYTES];

    if (file_path(d->children.dir, name, path) < 0 ||
        file_read_text(AT_FDCWD, path, ret, LOG_BYTES) < 0)
        *ret = '\0';
    return ret;
}

static int report_ended(const struct dev *d, const char *name, const struct child *child)
{
    char log[LOG_BYTES];

    fputs(read_log(d, name, log), stderr);
    return report_exit(CLI_ERROR, "dev: %s %s%s.", name, child->pid ? "is not ready" : "has ended",
                       child->exit_code == 127 ? "; it comes with the package quoit-server" : "");
}

/* Starts a server, and waits until its log has this text. */
static int start_server(struct dev *d, struct child *child, const char *const *argv,
                        const char *name, const char *ready)
{
    uint64_t until_ms = clock_ms() + START_MS;
    char log[LOG_BYTES];

    children_start(&d->children, child, argv, name);
    while (!strstr(read_log(d, name, log), ready)) {
        if (d->children.signal)
            return CLI_INTERRUPTED;
        if (!child->pid || clock_ms() > until_ms)
            return report_ended(d, name, child);
        children_wait(&d->children, CHECK_MS);
    }
    return CLI_OK;
}

static int run_command(struct dev *d, const char *const *argv)
{
    struct children *c = &d->children;

    children_start(c, &c->command, argv, NULL);
    while (c->command.pid)
        children_wait(c, -1);
    return c->command.exit_code;
}

static int start_node(struct dev *d)
{
    char data[FILE_PATH_BYTES] = "";
    /* clang-format off */
    const char *const node[] = {
        d->quoitd, "--data", data, "--name", "dev", "--throwaway", "--workers", "1",
        "--listen", d->addresses[PORT_CLIENTS], "--peer-listen", d->addresses[PORT_PEERS],
        "--http-listen", d->addresses[PORT_CONSOLE], "--redis-listen", d->addresses[PORT_REDIS],
        NULL};
    const char *const create[] = {
        d->self, "admin", "bucket", "create", IDEMPOTENCY_BUCKET, "--kind", "strong",
        "--timeout", "60s", "--quiet", "--output", "table", NULL};
    /* clang-format on */
    int code;

    file_path(d->children.dir, "data", data);
    code = start_server(d, &d->children.node, node, "quoitd", "quoitd: serving");
    return code == CLI_OK ? run_command(d, create) : code;
}

static int start_gateway(struct dev *d)
{
    const char *listen = d->cli->opt.of[OPT_LISTEN], *origins = d->cli->opt.of[OPT_ALLOW_ORIGIN];
    /* clang-format off */
    const char *const gateway[] = {
        d->self, "gateway", "--listen", listen ? listen : d->addresses[PORT_GATEWAY],
        "--idempotency-bucket", IDEMPOTENCY_BUCKET, "--threads", "1",
        origins ? "--allow-origin" : NULL, origins, NULL};
    /* clang-format on */
    char log[LOG_BYTES];
    const char *url;
    int code = start_server(d, &d->children.gateway, gateway, "gateway", "listening on ");

    url = strstr(read_log(d, "gateway", log), "http://");
    d->gateway_url = text_format("%.*s", url ? (int)strcspn(url, " \"\n") : 0, url ? url : "");
    return code;
}

static int apply_schema(struct dev *d)
{
    /* clang-format off */
    const char *const apply[] = {
        d->self, "admin", "schema", "apply", "--yes", "--single-node", "--timeout", "60s",
        "--quiet", "--output", "table", "--", d->cli->opt.of[OPT_SCHEMA], NULL};
    /* clang-format on */

    return d->cli->opt.of[OPT_SCHEMA] ? run_command(d, apply) : CLI_OK;
}

/* ---- running ------------------------------------------------------------------------------- */

/* A command keeps stdout to itself. */
static int announce(const struct dev *d, bool has_command)
{
    struct text redis = text_format("redis://%s", d->addresses[PORT_REDIS]);
    struct text console = text_format("http://%s/", d->addresses[PORT_CONSOLE]);
    FILE *to = has_command ? stderr : stdout;

    setenv("QUOIT_GATEWAY", d->gateway_url.s, 1);
    setenv("REDIS_URL", redis.s, 1);
    if (cli_is_json(d->cli)) {
        json_auto_t *json =
            FIELDS({field_text("endpoints", d->addresses[PORT_CLIENTS]),
                    field_text("gateway", d->gateway_url.s), field_text("redis", redis.s),
                    field_text("console", console.s), field_text("directory", d->children.dir)});

        json_dumpf(json, to, JSON_COMPACT);
        fputc('\n', to);
    } else if (!has_command || !d->cli->quiet) {
        fprintf(to, "export QUOIT_ENDPOINTS=%s\nexport QUOIT_GATEWAY=%s\nexport REDIS_URL=%s\n",
                d->addresses[PORT_CLIENTS], d->gateway_url.s, redis.s);
        fprintf(to, "# The web console is at %s\n", console.s);
    }
    if (!has_command && cli_talks(d->cli))
        fputs("# Ctrl-C stops the node, and deletes its data.\n", to);
    return fflush(to) == 0 || has_command ? CLI_OK : CLI_ERROR;
}

/* The words end with NULL only in the program's own argv, from which options have been taken. */
static int serve(struct dev *d)
{
    const struct opt_values *o = &d->cli->opt;
    struct children *c = &d->children;
    const char **argv = calloc((size_t)o->n_args, sizeof(const char *));
    int code = argv ? announce(d, o->n_args > 1) : report_exit(CLI_ERROR, "dev: out of memory");

    if (argv && code == CLI_OK && o->n_args > 1)
        code = run_command(d, memcpy(argv, o->args + 1, (size_t)(o->n_args - 1) * sizeof(*argv)));
    free(argv);
    while (code == CLI_OK && o->n_args == 1 && !c->signal && c->node.pid && c->gateway.pid)
        children_wait(c, -1);
    if (!c->signal && (!c->node.pid || !c->gateway.pid)) {
        report_ended(d, c->node.pid ? "gateway" : "quoitd", c->node.pid ? &c->gateway : &c->node);
        return code == CLI_OK ? CLI_ERROR : code;
    }
    return code;
}

static int cmd_dev(struct cli *cli)
{
    static int (*const steps[])(struct dev * d) = {start_node, apply_schema, start_gateway, serve};
    struct dev d = {.cli = cli, .sockets = {-1, -1, -1, -1, -1}};
    int code;

    if (cli->opt.n_plain != 1)
        return report_usage(cli, "dev needs `--` before the command");
    if (opt_is_typed(&cli->opt, OPT_ENDPOINTS) || opt_is_typed(&cli->opt, OPT_TLS) ||
        opt_is_typed(&cli->opt, OPT_USER))
        return report_usage(cli, "dev starts its own node, on a free port and without logins");
    file_fill_standard(O_RDWR);
    code = children_init(&d.children) == 0
               ? find_programs(&d)
               : report_exit(CLI_ERROR, "dev: cannot create a directory in %s: %s",
                             text_safe(file_temporary_dir()).s, strerror(errno));
    if (code == CLI_OK)
        code = reserve_ports(&d);
    reset_environment(&d);
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]) && code == CLI_OK; i++)
        code = d.children.signal ? CLI_INTERRUPTED : steps[i](&d);
    children_deinit(&d.children);
    for (size_t i = 0; i < N_PORTS; i++)
        if (d.sockets[i] >= 0)
            close(d.sockets[i]);
    return code;
}

const struct verb verb_dev = {
    .name = "dev",
    .usage = "[-- COMMAND...]",
    .summary = "Run a throwaway node for development and tests.",
    .about = "Starts one node, with an HTTP gateway and a Redis port, on free ports of\n"
             "127.0.0.1. Its data is in a temporary directory, which is deleted at the end.\n"
             "The gateway keeps idempotency keys in the bucket `idempotency`. There are no\n"
             "logins.\n\n"
             "Without a COMMAND, it prints the addresses and runs until Ctrl-C. With one, it\n"
             "runs that with QUOIT_ENDPOINTS, QUOIT_GATEWAY and REDIS_URL in its environment,\n"
             "and prints the addresses on stderr.\n\n"
             "--schema applies a schema file, but ignores its pins and replicas.",
    .examples = "  quoit dev\n"
                "  quoit dev --schema quoit.yaml -- go test -count=1 ./...\n"
                "  quoit dev --listen 127.0.0.1:7480 -o json\n",
    .outputs = "table|json|jsonl",
    .options = OPTIONS(OPT_SCHEMA, OPT_LISTEN, OPT_ALLOW_ORIGIN),
    .common = OPTIONS(OPT_OUTPUT, OPT_QUIET),
    .wordings = WORDINGS({OPT_LISTEN, "HOST:PORT", "the gateway's address [a free port]"}),
    .exits = "that of COMMAND, or 0 after Ctrl-C without one; 1 it cannot start,\n"
             "      2 a mistake in the schema file, 126 COMMAND cannot be run, 127 not found",
    .see_also = "quoit admin schema, quoit gateway",
    .max_args = INT_MAX,
    .run = cmd_dev,
};
