/* redis_link: see redis_link.h. */
#include "client/command/import/redis_link.h"

#include <ctype.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#define SCHEME "redis://"
#define URL_FORM SCHEME "[USER:PASSWORD@]HOST[:PORT][/DB]"
#define PORT_DEFAULT 6379
#define PASSWORD_VARIABLE "REDISCLI_AUTH" /* as for redis-cli */

void redis_link_fail(struct redis_link *l, const char *what)
{
    if (l->is_over)
        return;
    l->is_over = l->has_failed = true;
    progress_clear(l->progress);
    report("import: Redis at %s %s.", text_safe(l->name).s, text_safe(what).s);
}

void redis_link_send(struct redis_link *l, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    if (!l->is_over && redisvAppendCommand(l->context, format, args) != REDIS_OK)
        redis_link_fail(l, "cannot be asked: out of memory");
    va_end(args);
}

/* Writes what is queued, and waits for the socket once. */
static void exchange(struct redis_link *l)
{
    struct pollfd fd = {.fd = l->context->fd, .events = POLLIN};
    uint64_t timeout_ms = l->cli->config.timeout_ms;
    int is_written = 0;

    if (redisBufferWrite(l->context, &is_written) != REDIS_OK)
        return;
    fd.events = is_written ? POLLIN : POLLIN | POLLOUT;
    if (!l->wait(l->ctx, &fd, clock_ns() + timeout_ms * 1000000))
        l->is_over = true;
    else if (fd.revents)
        redisBufferRead(l->context);
    else
        redis_link_fail(l, text_format("has not answered for %s; --timeout gives it more time",
                                       text_us(timeout_ms * 1000).s)
                               .s);
}

const redisReply *redis_link_read(struct redis_link *l)
{
    void *reply = NULL;

    freeReplyObject(l->reply);
    while (!l->is_over && !reply) {
        if (l->context->err == REDIS_ERR_PROTOCOL)
            redis_link_fail(l, "does not speak the protocol of Redis: check the port");
        else if (l->context->err)
            redis_link_fail(l, text_format("cannot be reached: %s", l->context->errstr).s);
        else if (redisGetReplyFromReader(l->context, &reply) == REDIS_OK && !reply)
            exchange(l);
    }
    return l->reply = reply;
}

bool redis_link_expects(struct redis_link *l, const redisReply *reply, int type)
{
    if (!reply || reply->type == type)
        return reply != NULL;
    if (redis_reply_is_error(reply, "NOAUTH"))
        redis_link_fail(l, "asks for a password: set " PASSWORD_VARIABLE ", or give " URL_FORM);
    else if (reply->type == REDIS_REPLY_ERROR)
        redis_link_fail(l, text_format("answers: %s", reply->str).s);
    else
        redis_link_fail(l, "has given an answer of the wrong type");
    return false;
}

bool redis_link_is_url(const char *arg)
{
    size_t n = strcspn(arg, ":/");
    /* Another scheme with a login counts too: "no such file" would repeat its password. */
    bool is_meant = !strncasecmp(arg, "redis", 5) || strchr(arg + n, '@');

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
static void log_in(struct redis_link *l, char *login)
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
        redis_link_send(l, "AUTH %b %b", user.data, user.len, password.data, password.len);
    else if (password.len > 0)
        redis_link_send(l, "AUTH %b", password.data, password.len);
    else
        return;
    reply = redis_link_read(l);
    if (redis_reply_is_error(reply, "WRONGPASS") || redis_reply_is_error(reply, "ERR"))
        redis_link_fail(l, "refuses the login: the user or password is wrong, or it has none. They "
                           "come from the URL, or else from " PASSWORD_VARIABLE);
    redis_link_expects(l, reply, REDIS_REPLY_STATUS);
}

/* HOST[:PORT][/DB] */
static bool parse_place(struct redis_link *l, const char *place, struct address *ret)
{
    size_t n = strcspn(place, "/?#");
    const char *digits = place + n + (place[n] == '/');

    l->database = strtoull(digits, NULL, 10);
    return digits[strspn(digits, "0123456789")] == '\0' && l->database <= INT32_MAX &&
           address_parse(slice_of((const uint8_t *)place, n), PORT_DEFAULT, ret) == 0;
}

int redis_link_open(struct redis_link *l, const char *url)
{
    const char *rest = url + strlen(SCHEME), *at;
    struct address address;
    char *login;

    if (!strncasecmp(url, "rediss:", 7))
        return report_usage(l->cli, "import has no TLS towards Redis: start a tunnel to it, as "
                                    "with stunnel, and give redis://127.0.0.1:PORT");
    at = strrchr(url, '@');
    if (strncasecmp(url, SCHEME, strlen(SCHEME)) != 0 ||
        !parse_place(l, at ? at + 1 : rest, &address))
        return report_usage(l->cli, "a Redis is named as " URL_FORM);
    signal(SIGPIPE, SIG_IGN); /* a write to a closed connection is to fail */
    address_text(&address, l->name);
    login = strndup(rest, at ? (size_t)(at - rest) : 0);
    l->context = redisConnectNonBlock(address.host, address.port);
    if (!login || !l->context)
        redis_link_fail(l, "cannot be asked: out of memory");
    else /* a failure to connect shows at the first reply */
        log_in(l, login);
    free(login);
    return l->is_over ? CLI_ERROR : CLI_OK;
}

void redis_link_close(struct redis_link *l)
{
    freeReplyObject(l->reply);
    redisFree(l->context);
}
