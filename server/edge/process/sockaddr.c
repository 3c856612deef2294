/* sockaddr: an address (proto/base/address.h) as a socket address. */
#include "server/edge/process/sockaddr.h"
#include "proto/base/err.h"
#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int address_numeric(const struct address *a, struct sockaddr_storage *ret, socklen_t *ret_len)
{
    struct sockaddr_in ip4 = {.sin_family = AF_INET, .sin_port = htons(a->port)};
    struct sockaddr_in6 ip6 = {.sin6_family = AF_INET6, .sin6_port = htons(a->port)};

    if (inet_pton(AF_INET, a->host, &ip4.sin_addr) == 1) {
        memset(ret, 0, sizeof(*ret));
        memcpy(ret, &ip4, sizeof(ip4));
        *ret_len = sizeof(ip4);
        return 0;
    }
    if (inet_pton(AF_INET6, a->host, &ip6.sin6_addr) == 1) {
        memset(ret, 0, sizeof(*ret));
        memcpy(ret, &ip6, sizeof(ip6));
        *ret_len = sizeof(ip6);
        return 0;
    }
    return 1;
}

static bool answers_have(const struct address_answers *answers, const struct addrinfo *a)
{
    for (uint32_t i = 0; i < answers->n; i++)
        if (memcmp(&answers->list[i], a->ai_addr, a->ai_addrlen) == 0)
            return true;
    return false;
}

int address_resolve(const struct address *a, struct address_answers *ret)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *list;
    socklen_t len;
    char port[8];

    memset(ret, 0, sizeof(*ret));
    if (address_numeric(a, &ret->list[0], &len) == 0) {
        ret->n = 1;
        return 0;
    }
    snprintf(port, sizeof(port), "%u", a->port);
    int rc = getaddrinfo(a->host, port, &hints, &list);
    if (rc == EAI_AGAIN || rc == EAI_FAIL || rc == EAI_MEMORY || rc == EAI_SYSTEM)
        return -ERR_NOT_YET;
    if (rc != 0)
        return -ERR_UNREACHABLE;
    for (struct addrinfo *at = list; at && ret->n < ADDRESS_ANSWERS_MAX; at = at->ai_next)
        if (!answers_have(ret, at)) /* /etc/hosts may name it twice */
            memcpy(&ret->list[ret->n++], at->ai_addr, at->ai_addrlen);
    freeaddrinfo(list);
    return 0;
}

bool address_all_loopback(const struct address_answers *answers)
{
    for (uint32_t i = 0; i < answers->n; i++)
        if (!address_is_loopback(&answers->list[i]))
            return false;
    return true;
}

bool address_any_wildcard(const struct address_answers *answers)
{
    for (uint32_t i = 0; i < answers->n; i++)
        if (address_is_wildcard(&answers->list[i]))
            return true;
    return false;
}

socklen_t address_sockaddr_len(const struct sockaddr_storage *ss)
{
    return ss->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
}

uint16_t address_sockaddr_port(const struct sockaddr_storage *ss)
{
    return ntohs(ss->ss_family == AF_INET6 ? ((const struct sockaddr_in6 *)ss)->sin6_port
                                           : ((const struct sockaddr_in *)ss)->sin_port);
}

void address_sockaddr_set_port(struct sockaddr_storage *ss, uint16_t port)
{
    if (ss->ss_family == AF_INET6)
        ((struct sockaddr_in6 *)ss)->sin6_port = htons(port);
    else
        ((struct sockaddr_in *)ss)->sin_port = htons(port);
}

void address_sockaddr_text(const struct sockaddr_storage *ss, char out[ADDRESS_TEXT_BYTES])
{
    struct address a = {.port = address_sockaddr_port(ss)};

    if (getnameinfo((const struct sockaddr *)ss, address_sockaddr_len(ss), a.host, sizeof(a.host),
                    NULL, 0, NI_NUMERICHOST) != 0)
        snprintf(a.host, sizeof(a.host), "?");
    address_text(&a, out);
}

bool address_is_loopback(const struct sockaddr_storage *ss)
{
    if (ss->ss_family == AF_INET)
        return ntohl(((const struct sockaddr_in *)ss)->sin_addr.s_addr) >> 24 == 127;
    const struct in6_addr *ip6 = &((const struct sockaddr_in6 *)ss)->sin6_addr;
    return IN6_IS_ADDR_LOOPBACK(ip6) || (IN6_IS_ADDR_V4MAPPED(ip6) && ip6->s6_addr[12] == 127);
}

bool address_is_wildcard(const struct sockaddr_storage *ss)
{
    if (ss->ss_family == AF_INET)
        return ((const struct sockaddr_in *)ss)->sin_addr.s_addr == htonl(INADDR_ANY);
    return IN6_IS_ADDR_UNSPECIFIED(&((const struct sockaddr_in6 *)ss)->sin6_addr);
}
