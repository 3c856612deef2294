/* address: "host:port" and lists of it, as text.
 *
 *   name:7400   10.0.0.1:7400   [::1]:7400   [fe80::1%eth0]:7400   and the same without a port
 *
 * An IPv6 address stands in brackets, as in URLs: without them "::1:7400" could mean two things, so
 * it is refused. Entries of a list are separated by commas, with blanks around them or without.
 *
 * An address stays text until it is used: rings carry text, and a name is looked up at each
 * connect, so that a node that moves is found.
 */
#include "proto/base/address.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "proto/base/err.h"

static int port_parse(struct slice text, uint16_t *ret)
{
    uint32_t port = 0;

    if (text.len == 0 || text.len > 5)
        return -ERR_CONFIG;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return -ERR_CONFIG;
        port = port * 10 + (uint32_t)(text.data[i] - '0');
    }
    if (port > UINT16_MAX)
        return -ERR_CONFIG;
    *ret = (uint16_t)port;
    return 0;
}

/* Whether the host is valid and fits LIMIT_ADDRESS_BYTES with brackets and any port. */
static int host_parse(struct slice text, struct address *ret)
{
    if (text.len == 0 || text.len + 10 > LIMIT_ADDRESS_BYTES)
        return -ERR_CONFIG;
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i] <= ' ' || text.data[i] >= 127 || strchr("[],\"", text.data[i]))
            return -ERR_CONFIG;
    memcpy(ret->host, text.data, text.len);
    ret->host[text.len] = '\0';
    return 0;
}

/* With or without a zone, "%eth0". */
static bool is_ip6(const char *host)
{
    char ip[INET6_ADDRSTRLEN];
    size_t len = strcspn(host, "%");
    struct in6_addr unused;

    if (len >= sizeof(ip) || (host[len] && !host[len + 1]))
        return false;
    memcpy(ip, host, len);
    ip[len] = '\0';
    return inet_pton(AF_INET6, ip, &unused) == 1;
}

int address_parse(struct slice text, uint16_t default_port, struct address *ret)
{
    struct address out = {.port = default_port};
    bool bracketed = text.len > 0 && text.data[0] == '[';
    const uint8_t *end = text.len > 0 ? memchr(text.data, bracketed ? ']' : ':', text.len) : NULL;
    size_t host_len = end ? (size_t)(end - text.data) : text.len;
    struct slice host = slice_of(text.data, host_len), rest;

    if (bracketed) {
        if (!end)
            return -ERR_CONFIG;
        host = slice_of(text.data + 1, host_len - 1);
        host_len++;
    }
    if (host_parse(host, &out) < 0 || (bracketed && !is_ip6(out.host)))
        return -ERR_CONFIG;
    rest = slice_of(text.data + host_len, text.len - host_len); /* ":port", or nothing */
    if (rest.len == 0 ? default_port == 0
                      : rest.data[0] != ':' ||
                            port_parse(slice_of(rest.data + 1, rest.len - 1), &out.port) < 0)
        return -ERR_CONFIG;
    *ret = out;
    return 0;
}

void address_text(const struct address *a, char out[ADDRESS_TEXT_BYTES])
{
    snprintf(out, ADDRESS_TEXT_BYTES, strchr(a->host, ':') ? "[%s]:%u" : "%s:%u", a->host,
             (unsigned)a->port);
}

static bool is_blank(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

int address_next(const char **cursor, struct slice *ret_entry)
{
    const char *at = *cursor;
    size_t len;

    if (!at)
        return 0;
    len = strcspn(at, ",");
    *cursor = at[len] ? at + len + 1 : NULL;
    for (; len > 0 && is_blank(at[0]); len--)
        at++;
    while (len > 0 && is_blank(at[len - 1]))
        len--;
    if (len == 0)
        return -ERR_CONFIG;
    *ret_entry = slice_of(at, len);
    return 1;
}
