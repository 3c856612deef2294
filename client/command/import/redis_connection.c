/* redis_connection: see redis_connection.h. */
#include "client/command/import/redis_connection.h"

#include <ctype.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#define URL_FORM "redis://[USER:PASSWORD@]HOST[:PORT][/DB]"
#define PORT_DEFAULT 6379
#define PASSWORD_VARIABLE "REDISCLI_AUTH" /* as for redis-cli */

void redis_connection_fail(struct redis_connection *l, const char *what)
{
    if (l->is_over)
        return;
    l->is_over = l->has_failed = true;
    progress_clear(l->progress);
    report("import: Redis at %s %s.", text_safe(l->name).s, text_safe(what).s);
}

/* len: as hiredis returns it for the command that it has formatted. */
static void queue(struct redis_connection *l, char *command, long long len)
{
    if (len < 0 || (!l->is_over && buf_append(&l->out, command, (size_t)len) < 0))
        redis_connection_fail(l, "cannot be asked: out of memory");
    redisFreeCommand(command);
}

void redis_connection_send(struct redis_connection *l, const char *format, ...)
{
    char *command = NULL;
    va_list args;
    int len;

    va_start(args, format);
    len = redisvFormatCommand(&command, format, args);
    va_end(args);
    queue(l, command, len);
}

void redis_connection_send_words(struct redis_connection *l, size_t n, const char **words,
                                 const size_t *lens)
{
    char *command = NULL;
    long long len = redisFormatCommandArgv(&command, (int)n, words, lens);

    queue(l, command, len);
}

/* A port with TLS and one without look alike: both fail before the first reply. */
static void lose(struct redis_connection *l, struct text why)
{
    if (!l->has_answered && !strstr(why.s, "refused"))
        text_append(&why, l->socket.ssl ? ". If it has no TLS, write redis://. If it wants a "
                                          "client certificate, give --redis-tls DIR"
                                        : ". If it needs TLS, write rediss://");
    redis_connection_fail(l, why.s);
}

/* Writes what is queued, and waits for the socket once. */
static void exchange(struct redis_connection *l)
{
    struct pollfd fd = {.fd = l->context->fd};
    uint64_t timeout_ms = l->cli->config.timeout_ms;
    char bytes[REDIS_SOCKET_READ_BYTES];
    size_t len;

    if (!redis_socket_write(&l->socket, &l->out)) {
        lose(l, l->socket.why);
        return;
    }
    fd.events = redis_socket_is_full(&l->socket) ? POLLIN | POLLOUT : POLLIN;
    if (!l->wait(l->ctx, &fd, clock_ns() + timeout_ms * 1000000))
        l->is_over = true;
    else if (!fd.revents)
        lose(l, text_format("has not answered for %s; --timeout gives it more time",
                            text_us(timeout_ms * 1000).s));
    else if (!redis_socket_read(&l->socket, bytes, &len))
        lose(l, l->socket.why);
    else if (redisReaderFeed(l->context->reader, bytes, len) != REDIS_OK)
        redis_connection_fail(l, "cannot be read: out of memory");
}

const redisReply *redis_connection_read(struct redis_connection *l)
{
    void *reply = NULL;

    freeReplyObject(l->reply);
    while (!l->is_over && !reply) {
        if (l->context->err == REDIS_ERR_PROTOCOL)
            lose(l, text_format("does not speak the protocol of Redis: check the port"));
        else if (l->context->err)
            redis_connection_fail(l, text_format("cannot be read: %s", l->context->errstr).s);
        else if (redisGetReplyFromReader(l->context, &reply) == REDIS_OK && !reply)
            exchange(l);
    }
    l->has_answered |= reply != NULL;
    return l->reply = reply;
}

redisReply *redis_connection_keep(struct redis_connection *l)
{
    redisReply *reply = l->reply;

    l->reply = NULL;
    return reply;
}

bool redis_connection_expects(struct redis_connection *l, const redisReply *reply, int type)
{
    if (!reply || reply->type == type)
        return reply != NULL;
    if (redis_reply_is_error(reply, "NOAUTH"))
        redis_connection_fail(l,
                              "asks for a password: set " PASSWORD_VARIABLE ", or give " URL_FORM);
    else if (reply->type == REDIS_REPLY_ERROR)
        redis_connection_fail(l, text_format("answers: %s", reply->str).s);
    else
        redis_connection_fail(l, "has given an answer of the wrong type");
    return false;
}

bool redis_connection_is_url(const char *arg)
{
    size_t n = strcspn(arg, ":/");
    /* Another scheme with a login counts too: "no such file" would repeat its password. */
    bool is_meant =
        !strncasecmp(arg, "redis", 5) || !strncasecmp(arg, "valkey", 6) || strchr(arg + n, '@');

    return is_meant && !strncmp(arg + n, ":/", 2) && access(arg, F_OK) != 0;
}

/* Turns each %HH into its byte, in place. */
static struct slice decode(char *text)
{
    size_t len = 0;

    for (const char *at = text; *at; at++, len++) {
        bool is_code = *at == '%' && isxdigit((uint8_t)at[1]) && isxdigit((uint8_t)at[2]);

        text[len] = (char)(is_code ? strtol((char[]){at[1], at[2], 0}, NULL, 16) : *at);
        at += is_code ? 2 : 0;
    }
    return slice_of((const uint8_t *)text, len);
}

/* login: USER:PASSWORD or :PASSWORD; one word is the user if the variable has a password. */
static void log_in(struct redis_connection *l, char *login)
{
    const char *variable = getenv(PASSWORD_VARIABLE);
    struct slice user = {0}, password = slice_str(variable ? variable : "");
    char *colon = strchr(login, ':');
    const redisReply *reply;

    if (colon)
        *colon = '\0';
    if (colon || password.len > 0)
        user = decode(login);
    if (colon ? colon[1] != '\0' : password.len == 0)
        password = decode(colon ? colon + 1 : login);
    if (user.len > 0)
        redis_connection_send(l, "AUTH %b %b", user.data, user.len, password.data, password.len);
    else if (password.len > 0)
        redis_connection_send(l, "AUTH %b", password.data, password.len);
    else
        return;
    reply = redis_connection_read(l);
    if (redis_reply_is_error(reply, "WRONGPASS") || redis_reply_is_error(reply, "ERR"))
        redis_connection_fail(
            l, "refuses the login: the user or password is wrong, or it has none. They "
               "come from the URL, or else from " PASSWORD_VARIABLE);
    redis_connection_expects(l, reply, REDIS_REPLY_STATUS);
}

/* HOST[:PORT][/DB] */
static bool parse_place(struct redis_connection *l, const char *place, struct address *ret)
{
    size_t n = strcspn(place, "/?#");
    const char *digits = place + n + (place[n] == '/');

    l->database = strtoull(digits, NULL, 10);
    return digits[strspn(digits, "0123456789")] == '\0' && l->database <= INT32_MAX &&
           address_parse(slice_of((const uint8_t *)place, n), PORT_DEFAULT, ret) == 0;
}

/* What follows the scheme, or NULL. */
static const char *parse_scheme(const char *url, bool *ret_has_tls)
{
    static const char *const schemes[] = {"redis://", "rediss://", "valkey://", "valkeys://"};

    for (size_t i = 0; i < sizeof(schemes) / sizeof(schemes[0]); i++) {
        *ret_has_tls = i % 2;
        if (!strncasecmp(url, schemes[i], strlen(schemes[i])))
            return url + strlen(schemes[i]);
    }
    return NULL;
}

int redis_connection_open(struct redis_connection *l, const char *url)
{
    bool has_tls;
    const char *rest = parse_scheme(url, &has_tls), *at = strrchr(url, '@');
    const char *dir = l->cli->opt.of[OPT_REDIS_TLS];
    struct address address;
    char *login;

    if (!rest || !parse_place(l, at ? at + 1 : rest, &address))
        return report_usage(l->cli, "a Redis is named as " URL_FORM ", or with rediss:// for TLS");
    if (dir && !has_tls)
        return report_usage(l->cli, "--redis-tls is for a URL that begins with rediss://");
    signal(SIGPIPE, SIG_IGN); /* a write to a closed connection is to fail */
    address_text(&address, l->name);
    login = strndup(rest, at ? (size_t)(at - rest) : 0);
    l->context = redisConnectNonBlock(address.host, address.port);
    if (!login || !l->context)
        redis_connection_fail(l, "cannot be asked: out of memory");
    else if (l->context->err)
        redis_connection_fail(l, text_format("cannot be reached: %s", l->context->errstr).s);
    else if (!redis_socket_open(&l->socket, l->context->fd) ||
             (has_tls && !redis_socket_use_tls(&l->socket, address.host, dir)))
        redis_connection_fail(l, l->socket.why.s);
    else /* a later failure to connect shows at the first reply */
        log_in(l, login);
    free(login);
    return l->is_over ? CLI_ERROR : CLI_OK;
}

void redis_connection_close(struct redis_connection *l)
{
    freeReplyObject(l->reply);
    buf_deinit(&l->out);
    redis_socket_close(&l->socket);
    redisFree(l->context);
}
