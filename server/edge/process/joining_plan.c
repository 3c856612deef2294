/* joining_plan: the options that follow from a join token. See joining.h. */
#include "proto/err.h"
#include "proto/tls/secret_file.h"
#include "server/edge/process/joining.h"
#include <errno.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

/* A token, with room for the blanks and line ends that a mail adds. */
#define TOKEN_FILE_BYTES_MAX (4 * (size_t)JOIN_TOKEN_TEXT_BYTES)
/* A word of this length without a slash is more likely a piece of a token than a file's name. */
#define NAME_BYTES_SHOWN 40u

__attribute__((format(printf, 2, 3))) static int refuse(char why[CONFIG_WHY_BYTES], const char *fmt,
                                                        ...)
{
    va_list args;

    va_start(args, fmt);
    vsnprintf(why, CONFIG_WHY_BYTES, fmt, args);
    va_end(args);
    return -ERR_CONFIG;
}

int joining_refuse_token(const char *text, char why[CONFIG_WHY_BYTES])
{
    const char *token = strstr(text, JOIN_TOKEN_PREFIX);

    if (!token || strcspn(token, "/") <= NAME_BYTES_SHOWN)
        return 0;
    return refuse(why, "a join token does not belong among the options, where others can see it. "
                       "Put it into a file and give --join-token FILE, or give --join-token - and "
                       "send it to standard input. If somebody may have seen it, make a new one");
}

static int read_token(struct config *c, char why[CONFIG_WHY_BYTES])
{
    bool is_input = strcmp(c->join_token, "-") == 0;
    bool may_show = strchr(c->join_token, '/') || strlen(c->join_token) <= NAME_BYTES_SHOWN;
    const char *name = is_input ? "standard input" : may_show ? c->join_token : "that file";
    struct buf text = {0};
    const char *fault;

    if (is_input && isatty(STDIN_FILENO))
        fputs("Paste the join token, then press Enter and Ctrl-D.\n", stderr);
    if ((is_input ? secret_file_read_fd(STDIN_FILENO, TOKEN_FILE_BYTES_MAX, &text)
                  : secret_file_read(c->join_token, TOKEN_FILE_BYTES_MAX, &text)) < 0)
        return refuse(why,
                      "--join-token: cannot read %.200s: %s. It takes a file with the token that "
                      "`quoit cert token` makes",
                      name, strerror(errno));
    fault = join_token_read(buf_slice(&text), &c->token);
    secret_file_forget(&text);
    return fault ? refuse(why, "--join-token: %.200s: %s", name, fault) : 0;
}

/* Others cannot dial a wildcard address, so they are given the host of the certificate. */
static void advertise_host(const char *host, const struct address *listen, struct address *to)
{
    struct sockaddr_storage at;
    socklen_t len;

    if (to->host[0] || address_numeric(listen, &at, &len) != 0 || !address_is_wildcard(&at))
        return;
    snprintf(to->host, sizeof(to->host), "%s", host);
    to->port = listen->port;
}

static int take_defaults(struct config *c, const char *host, char why[CONFIG_WHY_BYTES])
{
    if (c->insecure)
        return refuse(why, "a node that joins with a token always uses TLS: leave --insecure out");
    if (!c->tls[0] && secret_file_path(c->data, "tls", c->tls) < 0)
        return refuse(why, "the path of the data directory is too long");
    if (!c->has_listen)
        snprintf(c->listen.host, sizeof(c->listen.host), "%s", host);
    if (!c->has_peer_listen && !c->plain_until_ms)
        memcpy(c->peer_listen.host, c->listen.host, sizeof(c->listen.host));
    advertise_host(host, &c->listen, &c->advertise);
    advertise_host(c->advertise.host[0] ? c->advertise.host : host, &c->peer_listen,
                   &c->peer_advertise);
    return 0;
}

static int plan_first_start(struct config *c, char why[CONFIG_WHY_BYTES])
{
    const struct join_token *t = &c->token;
    int rc = read_token(c, why);

    if (rc < 0)
        return rc;
    if (c->cluster.n > 0)
        return refuse(why, "--cluster forms a new cluster and --join-token joins one: give one of "
                           "them");
    if (c->name[0] && strcmp(c->name, t->name) != 0)
        return refuse(why, "--name is %s, but the join token is for node %s: leave --name out",
                      c->name, t->name);
    if (c->join.n == 0) {
        for (size_t i = 0; i < t->n_members; i++)
            c->join.list[c->join.n++] = t->members[i].peer;
    }
    c->has_token = true;
    return take_defaults(c, t->host, why);
}

/* The peers keep a node that was stopped before it got its first ring from forming a cluster. */
static int plan_later_start(struct config *c, const char *file, char why[CONFIG_WHY_BYTES])
{
    json_t *note = json_load_file(file, 0, NULL);
    const char *host = "", *peers = "";
    int rc = json_unpack(note, "{s:s, s:s}", "host", &host, "peers", &peers);

    if (rc == 0 && c->join.n == 0 && c->cluster.n == 0)
        rc = config_set(c, KEY_JOIN, peers, why);
    if (rc == 0 && host[0] && strlen(host) <= LIMIT_ADDRESS_BYTES)
        rc = take_defaults(c, host, why);
    else
        rc = refuse(why,
                    "%.200s cannot be read, or is damaged. Remove it, and give --tls, --listen and "
                    "--join in place of --join-token",
                    file);
    json_decref(note);
    return rc;
}

int joining_plan(struct config *c, char why[CONFIG_WHY_BYTES])
{
    char file[SECRET_PATH_BYTES];

    if (!c->data[0])
        return 0; /* config_check says so */
    if (secret_file_path(c->data, JOINING_FILE_DONE, file) == 0 && access(file, F_OK) == 0)
        return plan_later_start(c, file, why);
    return c->join_token[0] ? plan_first_start(c, why) : 0;
}
